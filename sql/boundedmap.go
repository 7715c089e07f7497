package sql

import "sync"

// boundedMap is a cache with a limit on its memory. When it is full, it removes arbitrary entries. With thousands of
// entries, this is nearly as good as the best policy, and a hit needs no bookkeeping. It is safe for concurrent use.
type boundedMap[K sizedKey, V any] struct {
	mu    sync.RWMutex
	m     map[K]V
	bytes int64
}

// sizedKey is the key of a boundedMap.
type sizedKey interface {
	comparable
	// size returns the estimated memory of the key's entry.
	size() int64
}

// get returns the value of a key, or the zero value.
func (c *boundedMap[K, V]) get(k K) V {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.m[k]
}

// put sets the value of a key. It removes other entries until all fit into bytesMax.
func (c *boundedMap[K, V]) put(k K, v V, bytesMax int64) {
	size := k.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.m == nil {
		c.m = map[K]V{}
	}
	if _, ok := c.m[k]; !ok {
		c.bytes += size
		for old := range c.m {
			if c.bytes <= bytesMax {
				break
			}
			c.bytes -= old.size()
			delete(c.m, old)
		}
	}
	c.m[k] = v
}
