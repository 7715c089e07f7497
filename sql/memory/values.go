package memory

import (
	"runtime"
	"sync"
	"sync/atomic"
	"weak"
)

// values tracks the large results of a session's functions. No operator owns them: they may be in vectors, in arguments of other
// functions, or already garbage. So weak pointers show when the garbage collector has freed a value. Until then the value counts
// as used memory.
//
// A session that reaches its limit forces a garbage collection, unless it has created few values since the last one.
type values struct {
	mu    sync.Mutex
	held  []heldValue
	bytes int64 // total size of the values in held
	made  int64 // bytes created since the last forced collection
	look  int   // length of held at which to look for garbage
	// room is the number of bytes that the last call of Room has reserved in the pool for a value that a function is creating.
	room atomic.Int64
}

type heldValue struct {
	p weak.Pointer[byte]
	n int64
}

// Made looks for garbage only if there are more than valuesLook held values.
const valuesLook = 256

// Made implements types.Memory.
func (p *Pool) Made(b *byte, n int64) error {
	p.giveRoom()
	err := p.grow(n)
	if err != nil {
		return err
	}
	v := &p.values
	v.mu.Lock()
	defer v.mu.Unlock()
	v.held = append(v.held, heldValue{weak.Make(b), n})
	v.bytes += n
	v.made += n
	if len(v.held) > max(v.look, valuesLook) {
		p.sweepLocked()
		v.look = 2 * len(v.held)
	}
	return nil
}

// Room implements types.Memory. It reserves the bytes until the value has been created. So sessions that create values at the
// same time do not all count on the same free memory.
func (p *Pool) Room(n int64) error {
	p.giveRoom()
	if err := p.grow(n); err != nil {
		return err
	}
	p.values.room.Add(n)
	return nil
}

// giveRoom releases the bytes that Room has reserved. It reports whether there were any.
func (p *Pool) giveRoom() bool {
	n := p.values.room.Swap(0)
	p.quota.Give(n)
	return n > 0
}

// sweepLocked releases the memory of values that are garbage.
func (p *Pool) sweepLocked() {
	v := &p.values
	kept, freed := v.held[:0], int64(0)
	for _, h := range v.held {
		if h.p.Value() == nil {
			freed += h.n
		} else {
			kept = append(kept, h)
		}
	}
	clear(v.held[len(kept):])
	v.held = kept
	v.bytes -= freed
	p.quota.Give(freed)
}

// collections lets sessions that need a garbage collection at the same time share one.
var collections struct {
	sync.Mutex // held during a collection
	ended      atomic.Uint64
}

// collectGarbage makes sure that values which are garbage now are freed. It waits for the end of a collection that begins after
// the call.
func collectGarbage() {
	before := collections.ended.Load()
	collections.Lock()
	defer collections.Unlock()
	// If two collections have ended since the call, the second one started after it. The first one may have started before.
	if collections.ended.Load() < before+2 {
		runtime.GC()
		collections.ended.Add(1)
	}
}

// collect looks for values that are garbage, in order to satisfy a request for n bytes. It reports whether it has released any
// memory.
func (p *Pool) collect(n int64) bool {
	gave := p.giveRoom() // release the reservation of a function that has returned without a large value
	v := &p.values
	v.mu.Lock()
	defer v.mu.Unlock()
	before := v.bytes
	if before == 0 {
		return gave
	}
	p.sweepLocked()
	if before-v.bytes >= n {
		return true
	}
	// The cost of a collection is proportional to the live heap. Avoid it if few values could be freed.
	if v.made < max(p.Used(), n)/4 {
		return gave || v.bytes < before
	}
	v.made = 0
	collectGarbage()
	p.sweepLocked()
	return gave || v.bytes < before
}

// Forget releases the memory of all values. No statement of the session may be running, because it could still use them.
func (p *Pool) Forget() {
	if p == nil {
		return
	}
	p.giveRoom()
	v := &p.values
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.held) == 0 {
		return
	}
	p.quota.Give(v.bytes)
	clear(v.held)
	v.held, v.bytes, v.made, v.look = v.held[:0], 0, 0, 0
	if cap(v.held) > valuesLook {
		v.held = nil
	}
}
