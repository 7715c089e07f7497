// Package locks connects the lock tables of a node with those of the others. It searches for deadlocks that involve several nodes, and
// for locks that were lost with a leaseholder.
package locks

// The calls of this package.
const (
	CallProbe  = "lock.probe"  // Prober.HandleProbe
	CallVictim = "lock.victim" // Prober.HandleVictim
	CallHeld   = "txn.locks"   // []keys.Span -> []txn.HeldLock
)
