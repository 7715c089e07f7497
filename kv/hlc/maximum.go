package hlc

import "sync/atomic"

// Maximum holds the highest Timestamp that it was given. The zero value holds zero. It is safe for concurrent use.
type Maximum struct{ value atomic.Uint64 }

// Raise sets the maximum to ts, unless it is higher already.
func (m *Maximum) Raise(ts Timestamp) {
	for old := m.value.Load(); old < uint64(ts) && !m.value.CompareAndSwap(old, uint64(ts)); {
		old = m.value.Load()
	}
}

// Load returns the maximum.
func (m *Maximum) Load() Timestamp { return Timestamp(m.value.Load()) }

// Store replaces the maximum, even by a lower one.
func (m *Maximum) Store(ts Timestamp) { m.value.Store(uint64(ts)) }
