package change

import (
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
)

// firstAttempt is how long SchemaLockAfter first waits for the lock before it prepares again.
const firstAttempt = time.Second

// SchemaLockAfter is like SchemaLock, but calls prepare shortly before it takes the lock. prepare does work in advance that would
// otherwise need the lock. It runs when the present users have ended, and again whenever the wait for the lock is long.
func (x *Txn) SchemaLockAfter(id catalog.ID, prepare func() error) error {
	for wait := firstAttempt; ; wait *= 2 {
		if err := x.AwaitUsers(id); err != nil {
			return err
		}
		if err := prepare(); err != nil {
			return err
		}
		if limit := x.lockWait(); limit > 0 && limit <= wait {
			return x.SchemaLock(id)
		}
		if err := x.WithMode(Mode{LockWait: wait}).SchemaLock(id); !TableInUse(err) {
			return err
		}
	}
}

// AwaitPrepared waits for the prepared transactions that use a table or depend on its definition, and then reads their changes of the
// catalog. A lock on the descriptor does not do this, because they have released their shared locks.
func (x *Txn) AwaitPrepared(id catalog.ID) error {
	ctx, cancel := catalog.LimitWait(x.Ctx, x.Catalog.Locks.Time, id, x.lockWait())
	defer cancel()
	if err := catalog.AwaitPrepared(ctx, x.Node.Config.DB, id, catalog.UseDefinition, 0); err != nil {
		return causeOf(ctx, err)
	}
	return x.Node.Config.Source.Refresh(x.Ctx)
}
