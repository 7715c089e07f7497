// Package encryption encrypts the files of a node. FS lies below the state engine, the Raft log and Raft snapshots. Scratch does the same
// for temporary files, which have no name and end with their process.
//
// # Keys
//
//	store key (from a file or a command) ── AES-256-GCM ──> key ring: all data keys, in the file RingFile
//	data key + random salt of a file     ── HKDF-SHA256 ──> file key
//	file key + offset                    ── AES-256-CTR ──> contents
//
// # Files
//
//	 0            8             16     48      500   504          512
//	+------------+-------------+------+-------+-----+------------+----------
//	| "SPANENC1" | data key ID | salt | zeros | CRC | "SPANENC1" | contents
//	+------------+-------------+------+-------+-----+------------+----------
//
// The header fills a sector, and is durable before any contents are written. So a longer file without a valid header is damaged, and never
// the result of a crash. A file carries its header through renames and links, so there is no registry of files to keep consistent.
//
// The counter mode maps each byte to one byte. A torn write thus harms the same bytes as without encryption, and an append rewrites
// nothing. But two texts must never use the same part of a key stream. Files are therefore only appended to, with these exceptions:
//
//   - The log recycles a segment. It calls Renew, which draws a new salt.
//   - The log fills a segment ahead of its writes. It calls Extend, which writes zeros without the key stream.
//   - Recovery seals a segment. This overwrites at most the header of a torn frame, which has no data of users.
//   - Temporary tables overwrite their pages. Scratch gives each such write a new key stream.
//
// # Rotation
//
// Rotate adds a data key, and replaces the ring atomically with one that only the new store key opens. Convert then copies each older file
// and renames the copy, also if the file is open. A plain store begins to encrypt in the same way. A crash leaves the old or the new form of
// each file, and the ring opens both. Data keys are never removed, so no mistake in this bookkeeping can lose data.
//
// # Not done here
//
// The contents are not authenticated, because tags would need whole blocks or another framing. The checksums of the engine and the log
// detect damage, but not a deliberate change. Names and sizes of files are visible.
package encryption
