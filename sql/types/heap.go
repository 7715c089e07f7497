package types

import (
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Meter accounts for most large values, but not for each copy of one. A statement that copies a value thousands of times could
// therefore take all memory of the process. This file is the backstop: it looks at the real heap, whoever has filled it.

// heap is global, because all nodes of a process share one.
var heap struct {
	exhausted atomic.Bool
	// requested counts the bytes that were requested while the heap was exhausted.
	requested atomic.Int64
}

// refusalBytes is the distance between two refusals in heap.requested.
const refusalBytes = 4 << 20

// SetHeapExhausted says whether the live heap of the process is close to its limit. Meanwhile, Meter.Room refuses some requests, and some
// copies of values panic with HeapExhausted.
func SetHeapExhausted(on bool) { heap.exhausted.Store(on) }

// heapRefuses reports whether a request for n bytes must fail. The chance grows with n. So a statement that fills the heap soon fails, even
// if its values are small, and most others continue.
func heapRefuses(n int64) bool {
	return heap.exhausted.Load() && heap.requested.Add(n)%refusalBytes < n
}

// HeapExhausted is the panic of a copy that has no way to return an error. The copy has changed nothing. Package guard turns the panic
// into an error of the statement.
type HeapExhausted struct{}

// Err returns the error for the client.
func (HeapExhausted) Err() *sqlstate.Error {
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").WithDetail("The heap of the node is close to its limit.")
}

// String is for the log.
func (HeapExhausted) String() string { return "memory without accounting has filled the heap" }

// beforeCopy must precede the allocation of n bytes for copies of values.
func beforeCopy(n int64) {
	if heapRefuses(n) {
		panic(HeapExhausted{})
	}
}
