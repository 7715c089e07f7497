package postings

import (
	"container/list"
	"slices"
	"sync"
)

// Account counts memory against the limit of the node.
type Account interface {
	Grow(bytes int64) error
	Shrink(bytes int64)
}

// Cache has the posting lists that the searches of a node have read most recently. It identifies a list by the common prefix of
// its keys. It is safe for concurrent use.
type Cache struct {
	bytesMax int64
	mu       struct {
		sync.Mutex
		account Account
		bytes   int64
		byKey   map[string]*list.Element
		recent  list.List // of *cached, most recently used first
	}
}

type cached struct {
	key string
	List
}

func (c *cached) size() int64 {
	const overheadBytes = 256
	return overheadBytes + int64(len(c.key)+len(c.End)) + c.bytes
}

// NewCache returns an empty cache of at most bytesMax, which it takes from account.
func NewCache(bytesMax int64, account Account) *Cache {
	c := &Cache{bytesMax: bytesMax}
	c.mu.account, c.mu.byKey = account, map[string]*list.Element{}
	return c
}

// ListBytesMax returns the size at which Put truncates a list, so that it cannot displace all others.
func (c *Cache) ListBytesMax() int64 { return c.bytesMax / 4 }

// Get returns the list of a key.
func (c *Cache) Get(key []byte) (l List, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.mu.byKey[string(key)]
	if e == nil {
		return l, false
	}
	c.mu.recent.MoveToFront(e)
	return e.Value.(*cached).List, true
}

// Put stores the list of a key, unless the cache has a newer one or there is no memory.
func (c *Cache) Put(key []byte, l List) {
	l.limit(c.ListBytesMax())
	l.Blocks = slices.Clip(l.Blocks) // so that Extend does not write to the shared array
	entry := &cached{string(key), l}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.mu.byKey[entry.key]; e != nil {
		if e.Value.(*cached).At > l.At {
			return
		}
		c.removeLocked(e)
	}
	if entry.size() > c.bytesMax {
		return
	}
	for c.mu.bytes+entry.size() > c.bytesMax {
		c.removeLocked(c.mu.recent.Back())
	}
	if c.mu.account.Grow(entry.size()) == nil {
		c.mu.bytes += entry.size()
		c.mu.byKey[entry.key] = c.mu.recent.PushFront(entry)
	}
}

// Remove removes the list of a key, if there is one.
func (c *Cache) Remove(key []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.mu.byKey[string(key)]; e != nil {
		c.removeLocked(e)
	}
}

func (c *Cache) removeLocked(e *list.Element) {
	entry := c.mu.recent.Remove(e).(*cached)
	delete(c.mu.byKey, entry.key)
	c.mu.bytes -= entry.size()
	c.mu.account.Shrink(entry.size())
}
