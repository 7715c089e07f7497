package observe

import (
	"slices"
	"sync"
)

// Ring keeps the last values that were added to it. It is safe for concurrent use.
type Ring[T any] struct {
	// Capacity is the number of values to keep. It must be positive, and must not change.
	Capacity int

	mu     sync.Mutex
	values []T
	oldest int
}

// Add adds a value. If the ring is full, it replaces the oldest one.
func (r *Ring[T]) Add(v T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.values) < r.Capacity {
		r.values = append(r.values, v)
		return
	}
	r.values[r.oldest] = v
	r.oldest = (r.oldest + 1) % r.Capacity
}

// All returns a copy of the values, oldest first.
func (r *Ring[T]) All() []T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.values[r.oldest:], r.values[:r.oldest])
}

// Find returns a copy of any value that matches, or nil.
func (r *Ring[T]) Find(match func(*T) bool) *T {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.values {
		if match(&r.values[i]) {
			return new(r.values[i])
		}
	}
	return nil
}
