package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// diskCategory labels the writes of this package in the file system's statistics.
const diskCategory = vfs.DiskWriteCategory("raft-log")

// maxFramePayload is the size in bytes above which an append is split into several frames.
const maxFramePayload = 1 << 20

// Options configures a Log.
type Options struct {
	FS  vfs.FS
	Dir string
	// SegmentSize is the size of a segment in bytes. A segment is larger if a single frame needs more. Default 64 MB.
	SegmentSize int64
	// CacheBytes limits the memory for recently appended frames. Default 32 MB.
	CacheBytes int64
	// Fatal is called once if a write or sync fails.
	Fatal func(error)
	// Synced is called after each sync, with its duration and the number of entries that it has made durable. It must not block.
	// May be nil.
	Synced func(took time.Duration, entries int)
	// SlowSync is called after a sync that took longer than SlowSyncTime.
	SlowSync     func(time.Duration)
	SlowSyncTime time.Duration
}

// Pos is a position in the log. Later positions are larger. Zero is before the first frame.
type Pos uint64

// Log is an open log. Its methods are safe for concurrent use.
type Log struct {
	opts      Options
	chunkSize int
	dir       vfs.File

	mu struct {
		sync.Mutex
		// syncDone wakes the goroutines that wait for a sync of the log. The waiters for the running sync and those for the next sync use
		// different condition variables: sync number n uses syncDone[n%2]. So the end of a sync wakes only the goroutines whose writes are
		// now durable, plus one other waiter, which starts the next sync.
		syncDone [2]sync.Cond

		groups map[keys.RangeID]*Group
		blobs  map[uint64]blob

		segments []*segment // oldest first, with consecutive numbers; the last one is the tail
		free     []string   // names of recycled files
		// tail is the offset at which the next frame will be written in the newest segment.
		tail int64
		// The field appended counts the bytes of all records that were added to the log in memory. The field durable counts those that were
		// also synced to disk. Invariant: durable <= appended.
		appended, durable Pos
		// entries counts the Raft entries that were appended since the last sync began, for Options.Synced.
		entries int
		syncing bool
		// The field syncs counts the completed syncs. The field target is the log position that the running sync will make durable.
		syncs  uint64
		target Pos
		// The segment with number durableSeg is known to be durable up to offset durableOff.
		durableSeg uint64
		durableOff int64
		err        error // set when the log is closed or has failed, and never cleared

		chunk  *chunk   // chunk for the next frames; belongs to the tail segment
		dirty  []*chunk // chunks with bytes that are not written yet, oldest first
		cached []*chunk // all chunks in memory, oldest first
		cacheN int64
	}
	// syncBegan is the start time of the current sync, or nil if there is none.
	syncBegan atomic.Pointer[time.Time]
	// durable is a copy of mu.durable.
	durable atomic.Uint64
	// writes and out are scratch buffers. Only the goroutine that syncs uses them.
	writes []write
	out    []byte
	// reclaim is a semaphore that permits only one call of Log.Reclaim or Log.Close at a time. These calls wait for the disk. The channel
	// is full while one runs.
	reclaim chan struct{}
}

type blob struct {
	data    []byte
	segment uint64
}

// segment is one file of the log. Log.mu guards its fields, except the file handle (segment.file). The goroutine that syncs sets this
// handle before any reader can need it.
type segment struct {
	segmentHeader
	size   int64 // capacity, which includes room for the seal
	file   vfs.File
	name   string
	chunks []*chunk // chunks in memory, ordered by offset
	// filled is the number of bytes of the file that have been written at least once. Only the goroutine that syncs uses it.
	filled int64
	// preallocate is true if the segment's file should get its full size in advance. It is false for the first segment after the log was
	// opened, so that a store with few writes uses little disk space.
	preallocate bool
}

// chunk is a part of a segment in memory. It first serves as a write buffer, and then as a cache for reads. Its bytes never change once
// they are encoded, and its array is never reallocated. So Raft entries whose Data points into a chunk stay valid.
type chunk struct {
	seg *segment
	off int64 // offset of buf[0] in the segment
	buf []byte
	// buf[:written] has been passed to a write, and buf[:durable] is synced.
	written, durable int
}

var errClosed = errors.New("logstore: closed")

// Err returns the error that has stopped the log, or nil.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.err
}

// appendFrame appends one record (frame) to the log in memory. It calls the given function to encode the record's payload, which must have
// at most size bytes. appendFrame returns the segment and the offset of the payload. The caller holds mu.
func (l *Log) appendFrame(kind frameKind, group uint64, size int, payload func(dst []byte) []byte) (seg *segment, off int64) {
	need := align(int64(frameHeaderSize + size))
	seg = l.tailFor(need)
	c := l.mu.chunk
	if c == nil || c.seg != seg || int64(cap(c.buf)-len(c.buf)) < need {
		c = l.newChunk(seg, need)
	}
	if len(c.buf) == c.written {
		l.mu.dirty = append(l.mu.dirty, c)
	}
	start := len(c.buf)
	var synced uint32
	if l.mu.durableSeg == seg.number {
		synced = uint32(l.mu.durableOff)
	}
	c.buf = c.buf[:start+frameHeaderSize]
	clear(c.buf[start:])
	if payload != nil {
		b := payload(c.buf)
		if len(b) > start+frameHeaderSize+size {
			panic(fmt.Sprintf("logstore: payload of %d bytes announced as %d", len(b)-start-frameHeaderSize, size))
		}
		c.buf = b
	}
	end := finishFrame(c.buf[start:], kind, group, seg.generation, synced)
	c.buf = c.buf[:start+len(end)]
	l.mu.tail += int64(len(end))
	l.mu.appended += Pos(len(end))
	return seg, c.off + int64(start) + frameHeaderSize
}

// tailFor returns the segment to which a frame of size bytes should be appended. This is the newest segment, if the frame and the final end
// marker still fit into it. Otherwise, or if that segment has an outdated format, tailFor begins a new segment. The caller holds mu.
func (l *Log) tailFor(size int64) *segment {
	number, follows := uint64(1), false
	if n := len(l.mu.segments); n > 0 {
		tail := l.mu.segments[n-1]
		if l.mu.tail+size+frameHeaderSize <= tail.size && tail.version == versionRandom {
			return tail
		}
		number = tail.number + 1
		if l.mu.tail < tail.size { // not sealed yet
			l.seal(tail)
			follows = true
		}
	}
	seg := &segment{
		preallocate:   follows,
		segmentHeader: randomHeader(number),
		size:          max(l.opts.SegmentSize, segmentHeaderSize+size+frameHeaderSize),
		name:          l.segmentName(number),
	}
	l.mu.segments = append(l.mu.segments, seg)
	l.mu.tail = segmentHeaderSize
	return seg
}

// seal appends the frame that ends a segment. Each segment has room for it.
func (l *Log) seal(seg *segment) {
	c := l.mu.chunk
	if c == nil || c.seg != seg || cap(c.buf)-len(c.buf) < frameHeaderSize {
		c = l.newChunk(seg, frameHeaderSize)
	}
	if len(c.buf) == c.written {
		l.mu.dirty = append(l.mu.dirty, c)
	}
	start := len(c.buf)
	c.buf = c.buf[:start+frameHeaderSize]
	clear(c.buf[start:])
	finishFrame(c.buf[start:], kindSeal, 0, seg.generation, 0)
	l.mu.tail += frameHeaderSize
	l.mu.appended += frameHeaderSize
}

func (l *Log) newChunk(seg *segment, need int64) *chunk {
	c := &chunk{seg: seg, off: l.mu.tail, buf: make([]byte, 0, max(int64(l.chunkSize), need))}
	l.mu.chunk = c
	l.mu.cached = append(l.mu.cached, c)
	l.mu.cacheN += int64(cap(c.buf))
	seg.chunks = append(seg.chunks, c)
	l.evict()
	return c
}

// evict removes the oldest durable chunks from the cache until the cache is small enough.
func (l *Log) evict() {
	n := 0
	for l.mu.cacheN > l.opts.CacheBytes && n < len(l.mu.cached)-1 {
		c := l.mu.cached[n]
		if c.durable < len(c.buf) {
			break
		}
		l.mu.cacheN -= int64(cap(c.buf))
		if i := slices.Index(c.seg.chunks, c); i >= 0 {
			c.seg.chunks = slices.Delete(c.seg.chunks, i, i+1)
		}
		n++
	}
	l.mu.cached = slices.Delete(l.mu.cached, 0, n)
}

// Appended returns the position after the last appended frame.
func (l *Log) Appended() Pos {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.appended
}

// Durable returns the position up to which all frames are durable.
func (l *Log) Durable() Pos { return Pos(l.durable.Load()) }

// Syncing returns how long the current sync has been running, or 0 if there is none.
func (l *Log) Syncing() time.Duration {
	if began := l.syncBegan.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// Sync waits until all records before the position pos are durable. It returns an error if a write or a sync of the log has failed. After
// such a failure, no further record becomes durable (invariant L2 in doc.go).
func (l *Log) Sync(pos Pos) error {
	if l.Durable() >= pos {
		return nil
	}
	l.mu.Lock()
	for l.mu.err == nil && l.mu.durable < pos {
		switch {
		case !l.mu.syncing:
			l.syncOnce()
		case pos <= l.mu.target:
			l.mu.syncDone[l.mu.syncs%2].Wait()
		default:
			l.mu.syncDone[(l.mu.syncs+1)%2].Wait()
		}
	}
	err := l.mu.err
	if l.mu.durable >= pos {
		err = nil
	}
	l.mu.Unlock()
	return err
}

// AwaitSync waits until the current sync, if any, has ended.
func (l *Log) AwaitSync() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := l.mu.syncs; l.mu.syncing && l.mu.syncs == n; {
		l.mu.syncDone[n%2].Wait()
	}
}

// write is a part of a chunk to be written.
type write struct {
	c  *chunk
	b  []byte
	to int // offset in the chunk after the last byte of b
}

// syncOnce writes and syncs all frames that have been appended so far. The caller holds mu. syncOnce unlocks it during the I/O.
func (l *Log) syncOnce() {
	l.mu.syncing = true
	writes := l.writes[:0]
	for _, c := range l.mu.dirty {
		writes = append(writes, write{c, c.buf[c.written:], len(c.buf)})
		c.written = len(c.buf)
	}
	l.mu.dirty = l.mu.dirty[:0]
	l.mu.target = l.mu.appended
	entries := l.mu.entries
	l.mu.entries = 0
	last := writes[len(writes)-1]
	end := last.c.off + int64(last.to)
	l.mu.Unlock()

	start := time.Now()
	l.syncBegan.Store(&start)
	err := l.writeOut(writes)
	l.syncBegan.Store(nil)
	took := time.Since(start)
	if l.opts.Synced != nil {
		l.opts.Synced(took, entries)
	}
	if l.opts.SlowSync != nil && took > l.opts.SlowSyncTime {
		l.opts.SlowSync(took)
	}

	l.mu.Lock()
	l.mu.syncing = false
	fatal := false
	switch {
	case err == nil:
		l.mu.durable = l.mu.target
		l.durable.Store(uint64(l.mu.durable))
		l.mu.durableSeg, l.mu.durableOff = last.c.seg.number, end
		for _, w := range writes {
			w.c.durable = w.to
		}
	case l.mu.err == nil:
		l.mu.err = fmt.Errorf("logstore: %w", err)
		fatal = true
	}
	clear(writes)
	l.writes = writes[:0]
	l.mu.syncDone[l.mu.syncs%2].Broadcast()
	l.mu.syncs++
	if l.mu.err == nil {
		l.mu.syncDone[l.mu.syncs%2].Signal()
	} else {
		l.mu.syncDone[l.mu.syncs%2].Broadcast()
	}
	if fatal && l.opts.Fatal != nil {
		err := l.mu.err
		l.mu.Unlock()
		l.opts.Fatal(err)
		l.mu.Lock()
	}
}

// writeOut writes the buffered parts of the log to their segment files, in order, and syncs. A full segment ends with an end marker, and
// writeOut syncs this marker before it creates the next file. So after a crash, only the newest file can lack the marker. In any other
// file, a missing marker means corruption.
func (l *Log) writeOut(writes []write) error {
	var seg *segment
	size := 0
	for _, w := range writes {
		if w.c.seg != seg {
			if seg != nil {
				if err := seg.file.SyncData(); err != nil {
					return err
				}
			}
			seg = w.c.seg
			if seg.file == nil {
				if err := l.createSegment(seg); err != nil {
					return err
				}
			}
		}
		// Write a copy. vfs.File.Write may modify its argument, and w.b also serves as the cache.
		l.out = append(l.out[:0], w.b...)
		if _, err := seg.file.Write(l.out); err != nil {
			return err
		}
		seg.filled = max(seg.filled, w.c.off+int64(w.to))
		size += len(w.b)
	}
	last := writes[len(writes)-1]
	if err := l.fillAhead(seg, last.c.off+int64(last.to), size); err != nil {
		return err
	}
	if invariant.Mutated(invariant.SkipSync) {
		return nil
	}
	return seg.file.SyncData()
}

// encryptedFile is a file of package encryption, which uses AES in counter mode. Overwriting encrypted bytes would use their key stream
// twice, which is insecure. So the log uses these methods when it recycles a file or fills it ahead of its writes.
type encryptedFile interface {
	// Renew gives the file a new key. The old contents become undefined, but keep their disk space.
	Renew() error
	// Extend allocates n bytes at off without encrypting them. Their contents are undefined until they are written.
	Extend(off, n int64) error
}

// A sync is faster if the file's length has not changed, so the log extends a new segment file with zeros ahead of its writes (fillAhead).
// Each extension is 1/fillSteps of the segment. If fewer than fillSyncs writes of the current size would fit into an extension, the log
// does not extend the file. Writing the zeros would then cost more than it saves.
const (
	fillSteps = 256
	fillSyncs = 16
)

// fillAhead extends a segment file with zeros if the last write has reached the end of the file. Later writes then only overwrite allocated
// blocks, and do not change the length of the file. Syncing such a write takes a third less time, because no file system metadata has
// changed. The parameters end and size are the end offset and the length of the last write.
func (l *Log) fillAhead(seg *segment, end int64, size int) error {
	step := min(seg.size/fillSteps, seg.size-end)
	if end < seg.filled || step < int64(fillSyncs*size) {
		return nil
	}
	seg.filled = end + step
	if f, ok := seg.file.(encryptedFile); ok {
		return f.Extend(end, step)
	}
	l.out = append(l.out[:0], make([]byte, step)...)
	_, err := seg.file.WriteAt(l.out, end)
	return err
}

// createSegment creates the file of a segment. It makes the header and the directory entry durable before any record is written. It leaves
// the file's write position just after the header.
func (l *Log) createSegment(seg *segment) error {
	l.mu.Lock()
	recycled := ""
	if n := len(l.mu.free); n > 0 && seg.size == l.opts.SegmentSize {
		recycled = l.mu.free[n-1]
		l.mu.free = l.mu.free[:n-1]
	}
	l.mu.Unlock()

	path := l.path(seg.name)
	if recycled != "" {
		if err := l.opts.FS.Rename(l.path(recycled), path); err != nil {
			return err
		}
	}
	f, err := l.opts.FS.OpenReadWrite(path, diskCategory)
	if err != nil {
		return err
	}
	if recycled != "" {
		seg.filled = seg.size
	} else if seg.preallocate {
		// Ignore the error: if a file system cannot preallocate, the file grows as it is written.
		_ = f.Preallocate(0, seg.size)
	}
	// Make the file's new name durable before writing the new header. Otherwise a crash could leave a recycled file that has the new
	// header, but still its old name.
	err = l.dir.Sync()
	if e, ok := f.(encryptedFile); ok && err == nil {
		err = e.Renew()
	}
	if err == nil {
		_, err = f.Write(seg.encode())
	}
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.mu.Lock()
	seg.file = f
	l.mu.Unlock()
	return nil
}

// segment returns the segment with the given number. The caller holds mu.
func (l *Log) segment(number uint64) *segment {
	return l.mu.segments[number-l.mu.segments[0].number]
}

// fromCache returns n bytes at offset off of a segment if they are in memory. The caller holds mu.
func (s *segment) fromCache(off, n int64) ([]byte, bool) {
	i, found := slices.BinarySearchFunc(s.chunks, off, func(c *chunk, off int64) int { return cmp.Compare(c.off, off) })
	if !found {
		i--
	}
	if i < 0 {
		return nil, false
	}
	c := s.chunks[i]
	from := off - c.off
	if from+n > int64(len(c.buf)) {
		return nil, false
	}
	return c.buf[from : from+n : from+n], true
}

// SetBlob appends a record that belongs to the store and not to a group. It replaces the previous record with this key. The record is
// durable once Sync has reached the returned position.
func (l *Log) SetBlob(key uint64, data []byte) Pos {
	l.mu.Lock()
	defer l.mu.Unlock()
	data = slices.Clone(data)
	seg, _ := l.appendFrame(kindBlob, key, len(data), func(dst []byte) []byte { return append(dst, data...) })
	l.mu.blobs[key] = blob{data, seg.number}
	return l.mu.appended
}

// Blobs returns the latest record of SetBlob for each key.
func (l *Log) Blobs() map[uint64][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := make(map[uint64][]byte, len(l.mu.blobs))
	for k, b := range l.mu.blobs {
		m[k] = b.data
	}
	return m
}

// Size returns the total size of all segments in bytes.
func (l *Log) Size() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var n int64
	for i, s := range l.mu.segments {
		if i == len(l.mu.segments)-1 {
			n += l.mu.tail
		} else {
			n += s.size
		}
	}
	return n
}

// Close syncs the appended frames and closes the files. Later calls return an error.
func (l *Log) Close() error {
	l.reclaim <- struct{}{}
	defer func() { <-l.reclaim }()
	err := l.Sync(l.Appended())
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.mu.syncing {
		l.mu.syncDone[l.mu.syncs%2].Wait()
	}
	if errors.Is(l.mu.err, errClosed) {
		return nil
	}
	l.mu.err = errors.Join(errClosed, l.mu.err)
	l.mu.syncDone[0].Broadcast()
	l.mu.syncDone[1].Broadcast()
	for _, s := range l.mu.segments {
		if s.file != nil {
			err = errors.Join(err, s.file.Close())
			s.file = nil
		}
	}
	return errors.Join(err, l.dir.Close())
}

// encodeEntries appends Raft entries to the log, in as many records (frames) of the given kind as they need. For each entry, it calls the
// callback put with the location of the entry's header. The caller holds Group.mu and Log.mu.
func (l *Log) encodeEntries(kind frameKind, group uint64, hs HardState, entries []*raftpb.Entry, put func(e *raftpb.Entry, r entryRef)) {
	for len(entries) > 0 {
		n, size := 0, appendHeaderSize
		for n < len(entries) && (n == 0 || size+entryHeaderSize+len(entries[n].Data) <= maxFramePayload) {
			size += entryHeaderSize + len(entries[n].Data)
			n++
		}
		seg, off := l.appendFrame(kind, group, size, func(dst []byte) []byte {
			dst = appendHardState(dst, hs)
			for _, e := range entries[:n] {
				dst = appendEntry(dst, e)
			}
			return dst
		})
		off += appendHeaderSize
		for _, e := range entries[:n] {
			put(e, entryRef{term: e.GetTerm(), segment: uint32(seg.number), offset: uint32(off), length: uint32(len(e.Data))})
			off += entryHeaderSize + int64(len(e.Data))
		}
		entries = entries[n:]
		l.mu.entries += n
	}
}
