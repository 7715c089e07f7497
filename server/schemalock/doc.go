// Package schemalock implements schema locks on all nodes. A schema lock is the table lock of a schema change or of LOCK TABLE. It
// prevents transactions on all nodes from using the table in the modes with which it conflicts.
//
// The node that runs the schema change is the owner of the lock. The owner first records the lock in its own memory. Then it
// requests the lock from each node that is alive or has a catalog lease. A node that gets a catalog lease later asks all others
// for the locks that they own. It does so after its lease is visible, so one of the two nodes always sees the other.
//
// The owner releases the lock. If this fails, a node that still has the lock asks the owner every checkInterval whether the
// lock still exists. The node also releases the lock when the owner's catalog lease has expired, because the owner can no longer
// commit then (lease.Source.Check).
//
// If the transaction is prepared, its schema locks have no owner. All nodes keep them until the transaction is decided, including
// nodes that start later (prepared.go).
//
// owner.go has the owner's side of the protocol, and keeper.go that of the other nodes. A new replication slot waits for the
// transactions of all nodes in a similar way (Manager.AwaitWriters).
package schemalock
