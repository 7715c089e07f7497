// Package invariant has the assertions of the storage and transaction layers. A replica that continued in an impossible state would
// spread wrong data, so an assertion stops it instead. The package imports no other package of Spanlite.
//
// Cheap assertions always run. Check and Failf panic, because a program in an impossible state must not continue. The panic message shows
// the values involved. Expensive assertions are guarded by
//
//	if invariant.Expensive { ... }
//
// This constant is true only with the build tag "invariants". Otherwise, the compiler removes the code. The race detector does not
// imply it, because applications use the race detector for their own tests.
//
// Assertions are for bugs. Anything that a user, another node or a disk can cause is an error.
//
// # Where the invariants of the architecture are verified
//
// One node cannot verify an invariant that is about several nodes. The simulator does this (internal/suite/sim). The mutations
// of this package are deliberate bugs that a test can turn on. They prove that the simulator notices a violation.
//
//   - I1. Group.processReady asserts that no vote or acknowledgement bypasses Group.afterSync. Only a crash shows whether a sync has worked.
//   - I2. Group.apply asserts that the entries are in the local log. Replica.Apply checks that they arrive without a gap.
//   - I3. Not asserted. Host.TruncateLog reads the limit from the durable state itself, so there is no second value to compare it with.
//   - I4. Stores compare checksums of their replicas (kv/store/consistency.go). applier.applyEntry has an expensive assertion that the
//     proposer applies the same writes as the others.
//   - I5. Not asserted, because late messages for removed replicas are normal. The store checks the tombstone before it creates a
//     replica.
//   - I6. Replica.lease checks each request, and evaluation.covered each write. A lease can expire at any time, so this is no assertion.
//   - I7. Not local: no node knows the leases of the others.
//   - I8. Group.publish asserts that the state machine has applied an entry of the lease's term.
//   - I9. applier.applyEntry checks the term on each replica, and gives a command of another term no effect.
//   - I10. Not local: a second attempt is a new command, possibly at another leaseholder. Op.Idempotent says what may be sent again.
//   - I11. evaluation.writeRecord asserts that a decided record keeps its status. The ranges with the intents cannot see the record.
//   - I12. evaluation.verifyReads and the refresh of the coordinator check it. A commit cannot see the reads in other ranges.
//   - I13. evaluation.verifyLocks checks it. The loss of a lock is normal, so the transaction retries.
//   - I14. Not local: only clients know what was reported. It follows from I11.
//   - I15. Not local: it relates the reads of one replica to the writes of another. The simulator checks the reads.
package invariant

import (
	"fmt"
	"runtime/debug"
)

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

// ExitOnPanic ends the process if the goroutine panics, even if a caller would recover. It must be deferred.
//
// SQL sessions recover from panics, and call the local store on their own goroutines. A request that panics there keeps its latches, so
// the node would hang instead of failing over.
func ExitOnPanic() {
	if p := recover(); p != nil {
		// No caller can recover a panic on a new goroutine. Unlike os.Exit, it writes the crash report. The goroutine inherits
		// the pprof labels, so the report names the job.
		report := fmt.Sprintf("%v\n\n%s", p, debug.Stack())
		go func() { panic(report) }()
		select {}
	}
}
