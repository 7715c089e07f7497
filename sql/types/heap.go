package types

import (
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Meter accounts for most large values, but not for each copy of one. A statement that copies a value thousands of times could
// therefore take all memory of the process. This file is the backstop: it looks at the real heap, whoever has filled it.

// heap is global, because all nodes of a process share one.
var heap struct {
	// ration is the argument of RationHeap, and requested counts the bytes that were requested while it was not 0.
	ration, requested atomic.Int64
}

// RationHeap makes one request for memory fail for every n bytes that are requested. A Meter then returns an error, and a copy of a value
// panics with HeapExhausted. 0 ends this. The process calls it while its live heap is close to the limit.
func RationHeap(n int64) { heap.ration.Store(n) }

// heapRefuses reports whether a request for n bytes must fail. The chance grows with n. So a statement that fills the heap soon fails, even
// if its values are small, and most others continue.
func heapRefuses(n int64) bool {
	ration := heap.ration.Load()
	return ration != 0 && heap.requested.Add(n)%ration < n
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
