package encryption

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/semaphore"
)

// rwLock is like sync.RWMutex, but virtual time passes for its waiters. So it may be held during I/O.
type rwLock struct{ s *semaphore.Weighted }

const readersMax = math.MaxInt32

func newRWLock() rwLock { return rwLock{semaphore.NewWeighted(readersMax)} }

func (l rwLock) Lock()    { _ = l.s.Acquire(context.Background(), readersMax) } // the context never ends
func (l rwLock) Unlock()  { l.s.Release(readersMax) }
func (l rwLock) RLock()   { _ = l.s.Acquire(context.Background(), 1) }
func (l rwLock) RUnlock() { l.s.Release(1) }

// file implements vfs.File. Convert can replace its contents by a copy between two calls.
type file struct {
	fs       *FS
	entry    *entry
	writable bool
	opts     []vfs.OpenOption
	// read and written are the positions of Read and Write. The bytes after a positive written are undefined.
	read    int64
	written atomic.Int64

	// use guards the following fields.
	use rwLock
	c   contents
	// lost is set if a crash may bring back the contents that a copy has replaced.
	lost error
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.read)
	if f.read += int64(n); n > 0 && errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	f.use.RLock()
	defer f.use.RUnlock()
	return f.c.ReadAt(p, off)
}

func (f *file) Write(p []byte) (int, error) {
	f.use.RLock()
	defer f.use.RUnlock()
	n, err := f.c.WriteAt(p, f.written.Load())
	f.written.Add(int64(n))
	return n, err
}

// WriteAt must not overwrite secret bytes, or write such bytes over others: both would have the same key stream.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	f.use.RLock()
	defer f.use.RUnlock()
	defer f.entry.changes.Add(1)
	return f.c.WriteAt(p, off)
}

// Renew prepares a file that has just been opened for new contents. The old ones become undefined.
func (f *file) Renew() error {
	f.fs.names.RLock()
	defer f.fs.names.RUnlock()
	f.use.Lock()
	defer f.use.Unlock()
	defer f.entry.changes.Add(1)
	return f.c.writeHeader(f.fs.ring.Load())
}

// Extend occupies the n bytes at off, which Write has not reached yet.
func (f *file) Extend(off, n int64) error {
	f.use.RLock()
	defer f.use.RUnlock()
	return f.c.extend(off, n)
}

func (f *file) Preallocate(off, n int64) error {
	f.use.RLock()
	defer f.use.RUnlock()
	return f.c.raw.Preallocate(f.c.base+off, n)
}

func (f *file) Prefetch(off, n int64) error {
	f.use.RLock()
	defer f.use.RUnlock()
	return f.c.raw.Prefetch(f.c.base+off, n)
}

func (f *file) Stat() (vfs.FileInfo, error) {
	f.use.RLock()
	defer f.use.RUnlock()
	return f.c.stat()
}

func (f *file) Sync() error {
	f.use.RLock()
	defer f.use.RUnlock()
	return cmp.Or(f.lost, f.c.raw.Sync())
}

func (f *file) SyncData() error {
	f.use.RLock()
	defer f.use.RUnlock()
	return cmp.Or(f.lost, f.c.raw.SyncData())
}

func (f *file) SyncTo(n int64) (fullSync bool, err error) {
	f.use.RLock()
	defer f.use.RUnlock()
	fullSync, err = f.c.raw.SyncTo(f.c.base + n)
	return fullSync, cmp.Or(f.lost, err)
}

// Fd is only good for hints to the kernel.
func (f *file) Fd() uintptr {
	f.use.RLock()
	defer f.use.RUnlock()
	return f.c.raw.Fd()
}

func (f *file) Close() error {
	f.fs.names.RLock()
	defer f.fs.names.RUnlock()
	f.fs.mu.Lock()
	f.entry.open = slices.DeleteFunc(f.entry.open, func(other *file) bool { return other == f })
	if f.writable {
		f.entry.changes.Add(1)
	}
	f.fs.mu.Unlock()
	return f.c.raw.Close()
}
