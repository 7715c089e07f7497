package sql

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED. Package txn stores the transaction
// (txn/prepare.go). A row in the catalog (catalog.Prepared) lets every node find it, and blocks others from using its tables.

// gidBytesMax is the maximum length of an identifier in bytes, PostgreSQL's GIDSIZE - 1.
const gidBytesMax = 199

// prepareTransaction executes PREPARE TRANSACTION.
func (s *Session) prepareTransaction(st *ast.PrepareTransaction) (Tag, error) {
	switch s.txn.block {
	case blockNone, blockImplicit:
		s.warning(sqlstate.NoActiveSQLTransaction, "there is no transaction in progress")
		// As in PostgreSQL, the earlier statements of the same Query message are prepared.
		if s.txn.block == blockNone || !s.txn.oneMessage {
			return Tag{Name: "ROLLBACK"}, nil
		}
	case blockFailed:
		s.abortTransaction()
		return Tag{Name: "ROLLBACK"}, nil
	}
	if err := s.prepareAs(st.ID); err != nil {
		if kv.IsAmbiguous(err) {
			s.auditOutcome(auditUnknown, 0)
		}
		s.abortTransaction()
		return Tag{}, err
	}
	t, coll := s.txn.kv, s.txn.coll
	s.auditOutcome(auditPrepare, 0, slog.String("gid", st.ID))
	s.srv.cfg.Schema.AfterPrepare(coll)
	coll.Release()
	s.transactionEnded(true)
	t.Close()
	return Tag{Name: "PREPARE TRANSACTION"}, nil
}

func (s *Session) prepareAs(gid string) error {
	if len(gid) > gidBytesMax {
		return sqlstate.New(sqlstate.InvalidParameterValue, "transaction identifier \"%s\" is too long", gid)
	}
	t := s.ensureTxn()
	switch {
	case s.srv.maxPrepared() == 0:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "prepared transactions are disabled").
			WithHint("Set max_prepared_transactions to a nonzero value.")
	case s.notices.Pending():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY")
	case s.holdsCursor():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a transaction that has created a cursor WITH HOLD")
	case s.txn.coll.UsesTemporary():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a transaction that has operated on temporary objects")
	case s.holdsAdvisoryTwice():
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE while holding both session-level and transaction-level locks on the same object")
	case s.txn.asOf != 0:
		return sqlstate.Unsupported("PREPARE TRANSACTION with AS OF SYSTEM TIME")
	}
	s.closeCursors()
	if err := s.prepareCommit(); err != nil {
		return err
	}
	if err := t.Delete(&s.ctx, catalog.PreparedMarker(gid, t.ID())); err != nil {
		return err
	}
	var row *catalog.Prepared
	err := s.endLeased(t, func() error {
		return t.Prepare(&s.ctx, s.txn.coll.LockedShared(), func(ctx context.Context, id kv.TxnID, anchor keys.Key) error {
			row = &catalog.Prepared{
				GID: gid, ID: id, Owner: s.userID, Database: s.database, At: time.Now(), Anchor: anchor,
				Changes: s.txn.coll.HasChanges(), Tables: s.txn.coll.PreparedTables(), Marks: s.advisoryMarks(id),
			}
			return s.srv.reserveGID(ctx, row)
		})
	})
	if err != nil && row != nil && !kv.IsAmbiguous(err) {
		// Make the identifier available for the next attempt at once. If this fails, its reservation expires soon
		// (catalog.Prepared.Stands).
		ctx, cancel := context.WithTimeout(context.WithoutCancel(&s.ctx), time.Second)
		defer cancel()
		_ = s.srv.forgetGID(ctx, row)
	}
	return err
}

// holdsCursor reports whether the session has a cursor WITH HOLD. Cursors of earlier transactions count too.
func (s *Session) holdsCursor() bool {
	for _, p := range s.portals {
		if p.cursor != nil && p.cursor.held {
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
			rec, err := old.Record(ctx, srv.catalogDB())
			if err != nil {
				return err
			}
			if old.ID != p.ID && old.Stands(rec) {
				return sqlstate.New(sqlstate.DuplicateObject, "transaction identifier \"%s\" is already in use", p.GID)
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
	return settings.PreparedLimit(catalog.SystemSetting(srv.cfg.Catalog.Snapshot().ByID(catalog.ClusterSettings), settings.MaxPrepared))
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
	rows, err := catalog.PreparedTransactions(ctx, srv.catalogDB())
	if err != nil || len(rows) < limit {
		return err
	}
	count := 0
	for _, row := range rows {
		rec, err := row.Record(ctx, srv.catalogDB())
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
func (s *Session) finishPrepared(gid string, commit bool) error {
	if s.txn.block == blockOpen || s.txn.block == blockImplicit && s.txn.queried {
		what := "ROLLBACK PREPARED"
		if commit {
			what = "COMMIT PREPARED"
		}
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "%s cannot run inside a transaction block", what)
	}
	unknown := sqlstate.New(sqlstate.UndefinedObject, "prepared transaction with identifier \"%s\" does not exist", gid)
	row, err := s.srv.prepared(&s.ctx, gid)
	if err != nil {
		return err
	}
	if row == nil {
		return unknown
	}
	rec, err := row.Record(&s.ctx, s.srv.catalogDB())
	switch {
	case err != nil:
		return err
	case rec == nil, rec.Status == kv.TxnPending, rec.Status == kv.TxnAborted && commit, rec.Status == kv.TxnCommitted && !commit:
		return unknown
	case !s.isSuperuser() && s.userID != row.Owner:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to finish prepared transaction").
			WithHint("Must be superuser or the user that prepared the transaction.")
	case row.Database != s.database:
		return sqlstate.New(sqlstate.FeatureNotSupported, "prepared transaction belongs to another database").
			WithHint("Connect to the database where the transaction was prepared to finish it.")
	}
	defer s.noteWrite()
	if err := s.srv.cfg.DB.FinishPrepared(&s.ctx, rec, commit); err != nil {
		if _, decided := errors.AsType[*kv.TxnAbortedError](err); decided {
			return unknown // another session has decided the transaction in the opposite way
		}
		return err
	}
	s.srv.cfg.Schema.AfterPrepared(&s.ctx, row)
	if row.Changes {
		outcome := auditRollback
		if commit {
			outcome = auditCommit
		}
		s.srv.cfg.Audit.Record(s.args.User, outcome+" prepared", s.auditAttrs(slog.String("gid", gid))...)
	}
	if commit && row.Changes {
		s.logChange(schemaEvent, quote.Ident(s.args.Database), "committed a prepared transaction that changes the schema or roles")
	}
	return s.srv.forgetGID(&s.ctx, row)
}

// prepared returns the catalog row of the prepared transaction with an identifier, or nil if there is none.
func (srv *Server) prepared(ctx context.Context, gid string) (p *catalog.Prepared, err error) {
	err = srv.cfg.DB.Run(ctx, txn.Options{Isolation: kv.Serializable, Name: "prepared transactions"}, func(ctx context.Context, t *txn.Txn) error {
		value, ok, err := t.Get(ctx, catalog.PreparedKey(gid), txn.Locking{})
		if p = nil; err != nil || !ok {
			return err
		}
		p, err = catalog.DecodePrepared(gid, value)
		return err
	})
	return p, err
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

// SequenceRows implements system.Host for pg_sequences.
func (h *viewHost) SequenceRows(ctx context.Context, seqs []*catalog.Sequence) ([]types.Row, error) {
	return h.srv.cfg.Schema.SequenceRows(ctx, seqs)
}

// preparedTransactions returns the transactions of all databases that are prepared and not decided yet.
func (srv *Server) preparedTransactions(ctx context.Context) ([]*catalog.Prepared, error) {
	rows, err := catalog.PreparedTransactions(ctx, srv.catalogDB())
	if err != nil {
		return nil, err
	}
	undecided := rows[:0]
	for _, row := range rows {
		rec, err := row.Record(ctx, srv.catalogDB())
		if err != nil {
			return nil, err
		}
		if rec != nil && rec.Status == kv.TxnPrepared {
			undecided = append(undecided, row)
		}
	}
	return undecided, nil
}

// Prepared implements system.Host for pg_prepared_xacts.
func (h *viewHost) Prepared(emit func(system.PreparedTransaction) error) error {
	s := (*Session)(h)
	list, err := s.srv.preparedTransactions(&s.ctx)
	if err != nil {
		return err
	}
	coll := s.collection()
	name := func(id catalog.ID) string {
		if d := coll.ByID(id); d != nil {
			return d.Head().Name
		}
		return ""
	}
	for _, row := range list {
		if err := emit(system.PreparedTransaction{
			XID: row.ID.XID(), GID: row.GID, Prepared: row.At, Owner: name(row.Owner), Database: name(row.Database),
		}); err != nil {
			return err
		}
	}
	return nil
}
