// Package advisory implements advisory locks.
//
// An advisory lock is a lock on a key that has no value. It is in the same lock tables as row locks. So advisory locks exclude
// sessions on all nodes, and they are released when the session's node fails. A session holds its advisory locks through a
// separate transaction, which never writes. A fail-over or a pause can take a lock away, so commits verify the locks (verify.go).
//
// A session that holds advisory locks and waits for another lock uses two transactions. These are siblings (kv.TxnMeta), so that
// the deadlock detector finds cycles between advisory locks, and between advisory locks and row locks.
package advisory
