package largeobject

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
)

const (
	// windowBytes is the size of the part of an object that is read at once.
	windowBytes = catalog.LargeObjectChunk
	// windowsMax is the number of objects that a transaction can read alternately without reading a chunk twice.
	windowsMax = 4
)

// Cache has the parts of objects that a transaction has read last. The zero value is empty.
type Cache struct {
	windows []*window // the most recently used one is last
	rows    kv.Rows   // reused by all scans
}

// Bytes returns the memory of the cache, which never shrinks.
func (c *Cache) Bytes() int64 {
	n := cap(c.rows.Buf)
	for _, w := range c.windows {
		n += cap(w.data)
	}
	return int64(n)
}

// window is a part of an object, as one reader has seen it.
type window struct {
	// reader is nil if the window is unused.
	reader *Object
	// data begins at the offset start. It has at most windowBytes.
	start int64
	data  []byte
	// next is the offset at which the last read has ended.
	next int64
}

// fillTo appends zeros up to an offset in the object.
func (w *window) fillTo(offset int64) {
	if n := offset - w.start - int64(len(w.data)); n > 0 {
		w.data = append(w.data, make([]byte, n)...)
	}
}

// continued returns the window from which o may read at an offset, or nil. Other transactions can change an object that is not
// frozen. So its window only serves a read that continues the previous one.
func (c *Cache) continued(o *Object, offset int64) *window {
	i := slices.IndexFunc(c.windows, func(w *window) bool { return w.reader == o })
	if i < 0 {
		return nil
	}
	w := c.windows[i]
	if w.next < 0 || offset < w.start || offset >= w.start+int64(len(w.data)) || !o.frozen && offset != w.next {
		return nil
	}
	return c.use(i)
}

// claim returns a window for o to fill. It prefers the one that o already has, then an unused one, and then the oldest.
func (c *Cache) claim(o *Object) *window {
	i := slices.IndexFunc(c.windows, func(w *window) bool { return w.reader == o })
	if i < 0 {
		i = slices.IndexFunc(c.windows, func(w *window) bool { return w.reader == nil })
	}
	if i < 0 && len(c.windows) < windowsMax {
		i, c.windows = len(c.windows), append(c.windows, new(window))
	}
	w := c.use(max(i, 0))
	w.reader = o
	return w
}

// use makes a window the most recently used one.
func (c *Cache) use(i int) *window {
	w := c.windows[i]
	c.windows = append(slices.Delete(c.windows, i, i+1), w)
	return w
}

func (c *Cache) forget(stale func(*window) bool) {
	for _, w := range c.windows {
		if w.reader != nil && stale(w) {
			w.reader = nil
		}
	}
}

// changed discards the windows that a write to an object may change.
func (c *Cache) changed(id catalog.ID) {
	c.forget(func(w *window) bool { return !w.reader.frozen && w.reader.desc.ID == id })
}

// RolledBack discards the windows that a rollback to a savepoint may change.
func (c *Cache) RolledBack() { c.forget(func(w *window) bool { return !w.reader.frozen }) }
