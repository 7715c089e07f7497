package sql

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/txn"
)

// This file implements PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED. Package txn stores the transaction
// (txn/prepare.go). A row in the catalog (catalog.Prepared) lets every node find it, and blocks others from using its tables.

// gidBytesMax is the maximum length of an identifier in bytes, PostgreSQL's GIDSIZE - 1.
const gidBytesMax = 199

// prepareTransaction executes PREPARE TRANSACTION.
func (b *block) prepareTransaction(st *ast.PrepareTransaction) (session.Tag, error) {
	switch b.state.Txn.Block {
	case session.BlockNone, session.BlockImplicit:
		b.state.Warning(sqlstate.NoActiveSQLTransaction, "there is no transaction in progress")
		// As in PostgreSQL, the earlier statements of the same Query message or pipeline are prepared.
		if !b.state.Txn.InBlock() {
			return session.Tag{Name: "ROLLBACK"}, nil
		}
	case session.BlockFailed:
		b.abort()
		return session.Tag{Name: "ROLLBACK"}, nil
	}
	if err := b.prepareAs(st.ID); err != nil {
		if kv.IsAmbiguous(err) {
			b.recorder.AuditOutcome(observe.AuditUnknown, 0)
		}
		b.abort()
		return session.Tag{}, err
	}
	t, coll := b.state.Txn.KV, b.state.Txn.Catalog
	b.recorder.AuditOutcome(observe.AuditPrepare, 0, slog.String("gid", st.ID))
	b.srv.cfg.Schema.AfterPrepare(coll)
	coll.Release()
	b.ended(true)
	t.Close()
	return session.Tag{Name: "PREPARE TRANSACTION"}, nil
}

func (b *block) prepareAs(gid string) error {
	if len(gid) > gidBytesMax {
		return sqlstate.New(sqlstate.InvalidParameterValue, "transaction identifier \"%s\" is too long", gid)
	}
	t := b.state.EnsureTxn()
	if err := b.checkDeferred(); err != nil { // first, because a trigger can do what the checks below refuse
		return err
	}
	switch {
	case b.state.InRecovery():
		return session.ReadOnlyError("PREPARE TRANSACTION")
	case b.srv.maxPrepared() == 0:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "prepared transactions are disabled").
			WithHint("Set max_prepared_transactions to a nonzero value.")
	case b.portals.holdsCursor():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a transaction that has created a cursor WITH HOLD")
	case b.state.Txn.Catalog.UsesTemporary(), t.WroteTemporary():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a transaction that has operated on temporary objects")
	case b.notifications.Pending():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY")
	case b.advisory.HeldTwice():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE while holding both session-level and transaction-level locks on the same object")
	case b.state.Args.BeforeCommit != nil:
		return sqlstate.Unsupported("PREPARE TRANSACTION in scheduled SQL")
	case b.state.Txn.AsOf != 0:
		return sqlstate.Unsupported("PREPARE TRANSACTION with AS OF SYSTEM TIME")
	}
	b.portals.closeCursors()
	b.srv.cfg.Catalog.EndSole()
	if err := b.prepareCommit(); err != nil {
		return err
	}
	if err := change.CheckPreparable(b.state.Txn.Catalog); err != nil {
		return err
	}
	if err := t.Delete(b.state.Ctx, catalog.PreparedMarker(gid, t.ID())); err != nil {
		return err
	}
	number := t.Announce()
	var row *catalog.Prepared
	err := b.endLeased(t, b.commitDeadline, func() error {
		return t.Prepare(b.state.Ctx, b.state.Txn.Catalog.LockedShared(), func(ctx context.Context, id kv.TxnID, anchor keys.Key) error {
			row = &catalog.Prepared{
				GID: gid, ID: id, Owner: b.state.UserID, Database: b.state.Database, At: time.Now(), Anchor: anchor, Number: uint64(number),
				Changes: b.state.Txn.Catalog.HasChanges(), Tables: b.state.Txn.Catalog.PreparedTables(), Marks: b.advisory.PreparedMarks(id),
			}
			return b.srv.reserveGID(ctx, row)
		})
	})
	if err == nil && b.state.Txn.Defined {
		b.recorder.LogPreparedDrops(b.state.Txn.Catalog)
	}
	if err != nil && row != nil && !kv.IsAmbiguous(err) {
		b.releaseGID(row)
	}
	return err
}

// releaseGID makes the identifier of row available at once, even if the statement was cancelled. If this fails, the reservation expires
// soon (catalog.Prepared.Stands).
func (b *block) releaseGID(row *catalog.Prepared) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.state.Ctx), time.Second)
	defer cancel()
	_ = b.srv.forgetGID(ctx, row)
}

// holdsCursor reports whether the transaction has created a cursor WITH HOLD.
func (ps *portals) holdsCursor() bool {
	for _, p := range ps.named {
		if p.cursor != nil && p.cursor.held && !p.cursor.kept && !p.failed {
			return true
		}
	}
	return false
}

// reserveGID writes p, the catalog row of a transaction, before the transaction is prepared.
func (srv *Server) reserveGID(ctx context.Context, p *catalog.Prepared) error {
	return srv.cfg.DB.Run(ctx, txn.Options{Isolation: kv.Serializable, Name: "prepare transaction"}, func(ctx context.Context, t *txn.Txn) error {
		value, ok, err := t.Get(ctx, catalog.PreparedKey(p.GID), txn.Locking{Strength: kv.LockUpdate})
		if err != nil {
			return err
		}
		if ok {
			old, err := catalog.DecodePrepared(p.GID, value)
			if err != nil {
				return err
			}
			if old.ID != p.ID {
				switch free, err := old.Evict(ctx, srv.node.CatalogDB()); {
				case err != nil:
					return err
				case !free:
					return sqlstate.New(sqlstate.DuplicateObject, "transaction identifier \"%s\" is already in use", p.GID)
				}
			}
			if err := removeMarks(ctx, t, old); err != nil {
				return err
			}
		}
		if err := srv.checkPreparedLimit(ctx, t, p.GID); err != nil {
			return err
		}
		for _, key := range p.Marks {
			if err := t.Put(ctx, key, []byte(p.GID)); err != nil {
				return err
			}
		}
		return t.Put(ctx, catalog.PreparedKey(p.GID), p.Encode())
	})
}

// maxPrepared returns the setting max_prepared_transactions. It uses the newest catalog, so that the setting also applies to
// transactions that began before its change.
func (srv *Server) maxPrepared() int {
	return settings.PreparedLimit(srv.node.SystemSetting(settings.MaxPrepared))
}

// checkPreparedLimit returns an error if the cluster has no room for the row that t is about to write for gid.
func (srv *Server) checkPreparedLimit(ctx context.Context, t *txn.Txn, gid string) error {
	limit := srv.maxPrepared()
	if limit == settings.PreparedUnlimited {
		return nil
	}
	if _, _, err := t.Get(ctx, catalog.PreparedCountKey(), txn.Locking{Strength: kv.LockUpdate}); err != nil {
		return err
	}
	// This read is not a part of t, so it sees the rows of all earlier holders of the lock.
	rows, err := catalog.PreparedTransactions(ctx, srv.node.CatalogDB())
	if err != nil || len(rows) < limit {
		return err
	}
	count := 0
	for _, row := range rows {
		rec, err := row.Record(ctx, srv.node.CatalogDB())
		if err != nil {
			return err
		}
		if row.GID != gid && row.Stands(rec) {
			count++
		}
	}
	if count < limit {
		return nil
	}
	return sqlstate.New(sqlstate.OutOfMemory, "maximum number of prepared transactions reached").
		WithHint("Increase max_prepared_transactions (currently %d).", limit)
}

// finishPrepared executes COMMIT PREPARED and ROLLBACK PREPARED.
func (b *block) finishPrepared(gid string, commit bool) error {
	if b.state.Txn.Block == session.BlockOpen || b.state.Txn.Block == session.BlockImplicit && b.state.Txn.Queried {
		what := "ROLLBACK PREPARED"
		if commit {
			what = "COMMIT PREPARED"
		}
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "%s cannot run inside a transaction block", what)
	}
	if commit && b.state.InRecovery() {
		return session.ReadOnlyError("COMMIT PREPARED")
	}
	unknown := sqlstate.New(sqlstate.UndefinedObject, "prepared transaction with identifier \"%s\" does not exist", gid)
	row, err := b.srv.host.PreparedNamed(b.state.Ctx, gid)
	if err != nil {
		return err
	}
	if row == nil {
		return unknown
	}
	rec, err := row.Record(b.state.Ctx, b.state.Node.CatalogDB())
	switch {
	case err != nil:
		return err
	case rec == nil, rec.Status == kv.TxnPending, rec.Status == kv.TxnAborted && commit, rec.Status == kv.TxnCommitted && !commit:
		return unknown
	case !b.state.IsSuperuser() && b.state.UserID != row.Owner:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to finish prepared transaction").
			WithHint("Must be superuser or the user that prepared the transaction.")
	case row.Database != b.state.Database:
		return sqlstate.New(sqlstate.FeatureNotSupported, "prepared transaction belongs to another database").
			WithHint("Connect to the database where the transaction was prepared to finish it.")
	}
	ctx := context.WithValue(b.state.Ctx, lease.WritesKey{}, commit) // the node may not know yet that its cluster was replaced
	if commit && row.Changes {
		if err := b.srv.cfg.Schema.ExpectPrepared(b.state.Ctx, row); err != nil {
			return err
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, change.PreparedPeriod)
		defer cancel()
	}
	defer b.state.NoteWrite()
	if err := b.decidePrepared(ctx, rec, commit); err != nil {
		if _, decided := errors.AsType[*kv.TxnAbortedError](err); decided {
			return unknown // another session has decided the transaction in the opposite way
		}
		if ctx.Err() != nil && b.state.Ctx.Err() == nil && !kv.IsAmbiguous(err) {
			return &kv.AmbiguousError{Cause: err} // the decision may have arrived before the end of PreparedPeriod
		}
		return err
	}
	if warning := b.srv.cfg.Schema.AfterPrepared(b.state.Ctx, row); warning != nil {
		b.state.Notice(warning)
	}
	if row.Changes {
		b.recorder.FinishedPrepared(gid, commit)
	}
	// The transaction is decided, so the statement must not fail any more.
	if b.srv.forgetGID(b.state.Ctx, row) != nil {
		b.releaseGID(row)
	}
	return nil
}

// decidePrepared commits or aborts a prepared transaction while the session certainly has its advisory locks. Such a lock may elect the one
// session that decides.
func (b *block) decidePrepared(ctx context.Context, rec *kv.TxnRecord, commit bool) error {
	for attempt := 0; ; attempt++ {
		deadline, err := b.advisory.Verify(ctx)
		if err != nil {
			return err
		}
		err = b.state.Node.DB.FinishPrepared(ctx, rec, commit, deadline)
		if !kv.IsLate(err) || attempt == query.RetriesMax {
			return err
		}
	}
}

// forgetGID deletes the catalog row p, because its transaction was decided or could not be prepared.
func (srv *Server) forgetGID(ctx context.Context, p *catalog.Prepared) error {
	return srv.cfg.DB.Run(ctx, txn.Options{Isolation: kv.Serializable, Name: "finish prepared"}, func(ctx context.Context, t *txn.Txn) error {
		value, ok, err := t.Get(ctx, catalog.PreparedKey(p.GID), txn.Locking{Strength: kv.LockUpdate})
		if err != nil || !ok {
			return err
		}
		if now, err := catalog.DecodePrepared(p.GID, value); err != nil || now.ID != p.ID {
			return err
		}
		if err := removeMarks(ctx, t, p); err != nil {
			return err
		}
		return t.Delete(ctx, catalog.PreparedKey(p.GID))
	})
}

func removeMarks(ctx context.Context, t *txn.Txn, p *catalog.Prepared) error {
	for _, key := range p.Marks {
		if err := t.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}
