// Package invariant has the assertions of the data path. It imports no other package of Spanlite.
//
// Cheap assertions always run. Check and Failf panic with a message that has the values, because a program in an impossible state
// must not continue. Expensive assertions are guarded by
//
//	if invariant.Expensive { ... }
//
// This constant is true only with the build tag "invariants". Otherwise, the compiler removes the code. The race detector does not
// imply it, because applications use the race detector for their own tests.
//
// Assertions are for bugs. Anything that a user, another node or a disk can cause is an error.
package invariant

import "fmt"

// Violation is the value with which Check and Failf panic.
type Violation struct{ Message string }

// Error makes a Violation an error, so that code that recovers from the panic can report it.
func (v *Violation) Error() string { return "invariant violated: " + v.Message }

// Failf panics with a Violation.
func Failf(format string, args ...any) {
	panic(&Violation{Message: fmt.Sprintf(format, args...)})
}

// Check panics with a Violation if ok is false. It allocates its arguments even if ok is true. On a hot path, use "if !ok {
// Failf(...) }" instead.
func Check(ok bool, format string, args ...any) {
	if !ok {
		Failf(format, args...)
	}
}
