// Package logstore implements the write-ahead log of a store. It is one append-only sequence of frames. The frames have the
// entries and hard states of all Raft groups of the store, and a few records of the store itself.
//
// It replaces a log inside an LSM tree. One sync serves all goroutines that wait, nothing is ever compacted, and whole files are
// removed when the state engine no longer needs them. Compare TiKV's raft-engine, and Ongaro's thesis, section 4.1, for what a
// log must keep.
//
// # Writing
//
// Appending encodes frames into memory, in log order, and returns a Pos. Sync waits until a Pos is durable. If no other goroutine
// is syncing, the caller writes everything that has been appended so far, and syncs once. Then it wakes the goroutines whose
// positions are durable, and one of the others for the next sync. There is no delay timer and no background goroutine. The frames
// in memory also serve as the cache of entries, so nothing is copied twice.
//
// # Files
//
// A segment is a file NNNNNNNNNN.log of Options.SegmentSize bytes. Files are recycled. A new one is preallocated, unless
// it is the first since Open. Numbers are consecutive. Each
// segment has a random generation, which is in all of its frames. So the old contents of a recycled file are not mistaken for
// frames, even if a user has chosen them. In version 1 of the format, the generation is the low half of the number, and its field
// in the header is 0. A new file may have zeros after its last frame. All integers are little-endian.
//
//	segment:  header(32) frame* seal          (the newest has no seal)
//
//	header:
//	 0             8           12       20           28    32
//	+-------------+-----------+--------+------------+-----+
//	| "SPANLOG\n" | version 2 | number | generation | CRC |   CRC32C of bytes 0..27
//	+-------------+-----------+--------+------------+-----+
//
//	frame, at a multiple of 8, padded with zeros to one:
//	 0     4        8            12     13  16      24       28           32
//	+-----+--------+------------+------+---+-------+--------+------------+---------
//	| CRC | length | generation | kind | 0 | group | synced | generation | payload
//	|     |        | (low half) |      |   |       |        | (high)     |
//	+-----+--------+------------+------+---+-------+--------+------------+---------
//	CRC covers everything from offset 4 to the end of the payload (CRC32C).
//	length is the size of the payload. synced is the size of the part of this
//	file that was known to be durable when the frame was encoded.
//
// # Payloads
//
//	append   (1)  hard state, then entries: replaces the group's entries from the
//	              first entry's index on
//	state    (2)  the group's state except its entries: flags(4)
//	              replica(4) hard state  truncated index(8) term(8)
//	              fortified term(8) leader(4) 0(4) epoch(8). Flag 1: all entries
//	              before this frame are void (a Raft snapshot was installed).
//	relocate (3)  like append, but replaces nothing: copies of entries whose old
//	              segment is about to be freed
//	remove   (4)  empty: the group was removed
//	blob     (5)  a record of the store, with its key in the field "group";
//	              replaces the previous record with this key
//	seal     (6)  empty: the segment ends here, and there is a next one unless
//	              the process crashed before it was created
//
//	hard state:   term(8) vote(8) commit(8)
//	entry:        CRC(4) length(4) term(8) index(8) type(1) flags(1) 0(6) data
//	              CRC32C of the rest of the entry, so that one entry can be read
//	              back and checked without its frame. Flag 1 is reserved for data
//	              that name a side-loaded file instead of holding the command.
//
// # Recovery
//
// Open reads the segments in order. Each segment except the newest must end with a seal, because a segment is synced with its
// seal before the next one is created.
//
// In the newest segment, the log normally ends at the first invalid frame. But if a later frame says that this place had been
// durable (the field synced), the file is damaged. Then, and for damage in any other segment, Open returns a *CorruptionError
// with the file and the offset, and the process must not start.
//
// Recovery seals the newest segment, and writing continues in a new one. So an incomplete frame from the crash is never followed
// by new frames.
//
// # Truncation
//
// Group.Truncate changes only memory. Reclaim frees the oldest segment once no group needs entries in it. First it copies the
// states, the blobs and a few remaining entries to the end of the log. Segments are freed one at a time, with a sync of the
// directory after each. So recovery always finds consecutive segments.
//
// # Invariants
//
//   - L1. A crash never loses anything that Sync has acknowledged (I1 in ARCHITECTURE.md).
//   - L2. After a failed write or sync, nothing is acknowledged any more. The Log returns the error for all further calls, and
//     it has called Options.Fatal.
//   - L3. The entries truncated+1 to last of a group are present without a gap.
//   - L4. A segment is freed only after everything that is still needed from it is durable in later segments.
//
// The caller must keep other processes out of the directory. The lock of the state engine does this.
package logstore
