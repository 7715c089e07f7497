package types

import (
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Meter accounts for most large values, but not for each copy of one. A statement that copies a value thousands of times could
// therefore take all memory of the process. This file is the backstop: it looks at the real heap, whoever has filled it.

// heapExhausted is global, because all nodes of a process share its heap.
var heapExhausted atomic.Bool

// SetHeapExhausted says whether the live heap of the process is close to its limit. Meanwhile, Meter.Room refuses values of LargeBytes
// or more, and a copy of such a value panics with HeapExhausted.
func SetHeapExhausted(on bool) { heapExhausted.Store(on) }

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
func beforeCopy(n int) {
	if n >= LargeBytes && heapExhausted.Load() {
		panic(HeapExhausted{})
	}
}
