package system

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
)

// LockLister is a Host that provides the row locks for which other transactions wait.
type LockLister interface {
	// Locks calls emit for every row lock of the cluster that has waiters, and for each of its waiters.
	Locks(ctx context.Context, emit func(Lock) error) error
}

// Lock is a row of pg_locks.
type Lock struct {
	Relation catalog.ID // zero if it is not a lock on a row or table
	Database catalog.ID // of Relation
	Whole    bool       // the lock is on the whole relation
	Txn      string     // ID of the transaction
	PID      int64      // 0 if unknown
	Mode     string
	Granted  bool
	// Since is the start of the wait, or zero for a holder.
	Since time.Time
	// Advisory is set for advisory locks.
	Advisory *AdvisoryKey
	// XID is set for the lock of a transaction on its own number.
	XID uint32
}

// AdvisoryKey identifies an advisory lock as pg_locks does.
type AdvisoryKey struct {
	Database catalog.ID
	// If ObjSubID is 1, ClassID and ObjID are the halves of a 64-bit key. If it is 2, they are two keys.
	ClassID, ObjID uint32
	ObjSubID       uint8
}

// pgLocks lists table locks, advisory locks, the table locks of prepared transactions, and row locks for which others wait, with
// their waiters. Row locks without waiters are only in the memory of the leaseholders and are not listed. PostgreSQL does not
// list them either, because it stores them in tuples.
func pgLocks(r *reader) {
	l, ok := r.env.Host.(LockLister)
	if !ok {
		return
	}
	r.fail(l.Locks(r.ctx, callback(r, func(k Lock) {
		row := pgLocksRow{
			locktype: text("tuple"), virtualtransaction: text(k.Txn), mode: text(k.Mode), granted: boolean(k.Granted),
			fastpath: boolean(false), waitstart: timestamp(k.Since),
		}
		if k.Whole {
			row.locktype = text("relation")
		}
		if a := k.Advisory; a != nil {
			row.locktype = text("advisory")
			row.database = oid(a.Database)
			row.classid = oid(catalog.ID(a.ClassID))
			row.objid = oid(catalog.ID(a.ObjID))
			row.objsubid = number(int64(a.ObjSubID))
		} else if k.XID != 0 {
			row.locktype = text("transactionid")
			row.transactionid = number(int64(k.XID))
		} else {
			row.relation, row.database = oid(k.Relation), oid(k.Database)
		}
		if k.PID != 0 {
			row.pid = number(k.PID)
		}
		row.emit(r)
	})))
}
