package encryption

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/spanlite/spanlite/kv/storage"
)

// copyFile is the name of an incomplete copy, in the folder of its original.
const copyFile = "converting.tmp"

// Rotate makes the first key the store key, unless it is already. Convert has work afterwards. The present key must be among the others,
// because a restart just before the rotation would need it.
func (e *FS) Rotate(keys []Key) error {
	e.copying.Lock()
	defer e.copying.Unlock()
	r := e.ring.Load()
	if len(r.Keys) > 0 {
		if present, err := findKey(keys, r.storeKey.id()); err != nil || present == keys[0] {
			return err
		}
	}
	e.names.Lock()
	defer e.names.Unlock()
	if err := e.markOld(); err != nil {
		return err
	}
	used := len(e.oldFiles()) > 0
	return e.save(&ring{storeKey: keys[0], Keys: append([]Key{NewKey()}, r.Keys...), Converting: used, Plain: r.Plain && used})
}

func (e *FS) save(r *ring) error {
	err := storage.ReplaceFile(e.FS, e.dir, RingFile, r.encode())
	if err == nil {
		e.ring.Store(r)
	}
	return err
}

func (e *FS) walkFolders(visit func(string, vfs.FileInfo) error) (err error) {
	for _, folder := range e.folders {
		err = errors.Join(err, e.walk(e.PathJoin(e.dir, folder), visit))
	}
	return err
}

// markOld marks all files that have bytes. A lock file has none, and must stay as it is.
func (e *FS) markOld() error {
	return e.walkFolders(func(path string, info vfs.FileInfo) error {
		if !info.IsDir() && info.Size() > 0 {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.entryLocked(path).old = true
		}
		return nil
	})
}

func (e *FS) oldFiles() (names []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, entry := range e.entries {
		if entry.old {
			names = append(names, name)
		}
	}
	return names
}

// Status describes the encryption of a store.
type Status struct {
	// State is "encrypting" while there may be plain files, "rotating" while files may have an earlier key, or "encrypted".
	State string
	// Key is the ID of the store key.
	Key string
	// FilesLeft is the number of files that Convert has yet to visit.
	FilesLeft int
}

// Status returns the present status. It does not wait for the disk.
func (e *FS) Status() Status {
	r := e.ring.Load()
	s := Status{State: "encrypted", Key: r.storeKey.ID(), FilesLeft: len(e.oldFiles())}
	if r.Plain {
		s.State = "encrypting"
	} else if r.Converting {
		s.State = "rotating"
	}
	return s
}

// Converting reports whether Convert has work.
func (e *FS) Converting() bool { return e.ring.Load().Converting }

// Convert gives all files the newest key. It calls pause after each file, with the time that it took. An error of pause ends the work.
// A later call continues it.
func (e *FS) Convert(pause func(took time.Duration) error) error {
	for e.Converting() {
		var failed error
		for _, name := range slices.Sorted(slices.Values(e.oldFiles())) {
			began := time.Now()
			if err := e.convert(name); err != nil { // one damaged file must not keep the others plain
				failed = fmt.Errorf("encrypt %s: %w", name, err)
			}
			if err := pause(time.Since(began)); err != nil {
				return err
			}
		}
		if err := cmp.Or(failed, e.finish()); err != nil {
			return err
		}
	}
	return nil
}

// finish records the end of the conversion, if no file is left.
func (e *FS) finish() error {
	e.copying.Lock()
	defer e.copying.Unlock()
	if len(e.oldFiles()) > 0 {
		return nil
	}
	// A crash must not bring back a plain file that its owner has removed.
	if err := e.walkFolders(func(path string, info vfs.FileInfo) error {
		if !info.IsDir() {
			return nil
		}
		return storage.SyncDir(e.FS, path)
	}); err != nil {
		return err
	}
	e.names.Lock()
	defer e.names.Unlock()
	r := e.ring.Load()
	return e.save(&ring{storeKey: r.storeKey, Keys: r.Keys})
}

// conversion replaces a file by a copy with the newest key.
type conversion struct {
	fs              *FS
	name, temporary string
	entry           *entry
	from, to        contents
	// changes is the count of the entry at the start. writer is the handle that was appending then, or nil.
	changes int64
	writer  *file
	// copied is the number of bytes that the copy has.
	copied int64
}

// convert converts one file. If its owner interferes, the file stays old.
func (e *FS) convert(name string) (err error) {
	e.copying.Lock()
	defer e.copying.Unlock()
	c := conversion{fs: e, name: name, temporary: e.PathJoin(e.PathDir(name), copyFile)}
	if name == c.temporary {
		return e.RemoveAll(name)
	}
	defer c.close()
	if needed, err := c.begin(); !needed {
		return err
	}
	if err := c.to.writeHeader(e.ring.Load()); err != nil {
		return err
	}
	for range 2 { // the second round leaves little for the time in which the writer waits
		if err := c.copy(); err != nil {
			return err
		}
	}
	return c.replace()
}

// begin opens the original and the copy, if the file needs one.
func (c *conversion) begin() (needed bool, err error) {
	c.fs.names.Lock()
	defer c.fs.names.Unlock()
	raw, err := c.fs.FS.Open(c.name)
	if errors.Is(err, fs.ErrNotExist) {
		c.fs.forget(c.name)
		return false, nil
	} else if err != nil {
		return false, err
	}
	c.from.raw = raw
	r := c.fs.ring.Load()
	if err := c.from.readHeader(r, c.name); err != nil {
		return false, err
	}
	needed = c.from.dataKey != r.Keys[0]
	c.fs.mu.Lock()
	c.entry = c.fs.entryLocked(c.name)
	c.entry.old, c.changes, c.writer = needed, c.entry.changes.Load(), appender(c.entry.open)
	c.fs.mu.Unlock()
	if !needed {
		return false, nil
	}
	if raw, err = c.fs.FS.Create(c.temporary, vfs.WriteCategoryUnspecified); err != nil {
		return false, err
	}
	c.to.raw = raw
	return true, nil
}

// appender returns the handle that has called Write, or nil.
func appender(open []*file) *file {
	if i := slices.IndexFunc(open, func(f *file) bool { return f.written.Load() > 0 }); i >= 0 {
		return open[i]
	}
	return nil
}

// syncBytes limits the unwritten part of a copy, which could delay the syncs of the log.
const syncBytes = 1 << 20

// copy brings the copy up to date, durably. It omits the undefined bytes ahead of a writer, whose key stream must stay unused.
func (c *conversion) copy() error {
	info, err := c.from.stat()
	if err != nil {
		return err
	}
	end := info.Size()
	if c.writer != nil {
		end = c.writer.written.Load()
	}
	for c.copied < end {
		n := min(end-c.copied, syncBytes)
		if _, err := io.CopyN(io.NewOffsetWriter(&c.to, c.copied), io.NewSectionReader(&c.from, c.copied, n), n); err != nil {
			return err
		}
		if err := c.to.raw.SyncData(); err != nil {
			return err
		}
		c.copied += n
	}
	return nil
}

// replace renames the copy, and moves all handles to it. So the space of the original becomes free at once.
func (c *conversion) replace() error {
	c.fs.names.Lock()
	defer c.fs.names.Unlock()
	c.fs.mu.Lock()
	open, exists := c.entry.open, c.fs.entries[c.name] == c.entry
	c.fs.mu.Unlock()
	for _, f := range open {
		f.use.Lock()
		defer f.use.Unlock()
	}
	if !exists || c.entry.changes.Load() != c.changes || appender(open) != c.writer {
		return nil
	}
	if err := c.copy(); err != nil {
		return err
	}
	// others has the new handles. After the swap, it has the old ones, so the deferred calls close those that are not in use.
	others := make([]contents, len(open))
	for i, f := range open {
		var err error
		others[i] = c.to
		if f.writable {
			others[i].raw, err = c.fs.FS.OpenReadWrite(c.temporary, vfs.WriteCategoryUnspecified, f.opts...)
		} else {
			others[i].raw, err = c.fs.FS.Open(c.temporary, f.opts...)
		}
		if err != nil {
			return err
		}
		defer func() { _ = others[i].raw.Close() }()
	}
	if err := c.fs.FS.Rename(c.temporary, c.name); err != nil {
		return err
	}
	err := storage.SyncDir(c.fs.FS, c.fs.PathDir(c.name))
	for i, f := range open {
		f.c, others[i], f.lost = others[i], f.c, err
	}
	c.fs.mu.Lock()
	defer c.fs.mu.Unlock()
	c.entry.old = false
	return err
}

// close ignores errors, because the copy is either durable or not needed.
func (c *conversion) close() {
	if c.from.raw != nil {
		_ = c.from.raw.Close()
	}
	if c.to.raw != nil {
		_ = c.to.raw.Close()
		_ = c.fs.Remove(c.temporary)
	}
}
