package host

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements pg_current_xact_id, pg_xact_status, pg_current_snapshot and their older names, on top of txn.Number.

// currentTransaction implements txid_current.
func (s *Session) currentTransaction(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	number := s.State.EnsureTxn().Announce()
	s.State.Txn.Numbers.Asked = true
	return types.NewInt(int64(number)), nil
}

// assignedTransaction implements txid_current_if_assigned. It returns NULL unless the transaction has written something or
// has asked for its number.
func (s *Session) assignedTransaction(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	if t := s.State.EnsureTxn(); !t.HasWrites() && !t.WroteTemporary() && !s.State.Txn.Numbers.Asked {
		return types.Null, nil
	}
	return s.currentTransaction(nil, nil)
}

// transactionStatus implements txid_status. It returns NULL if the transaction is forgotten.
func (s *Session) transactionStatus(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	number, db := txn.Number(args[0].Int()), s.State.Node.DB
	switch {
	case number == 1, number == 2: // PostgreSQL reserves these numbers for rows that all transactions see
		return types.NewString(txn.Committed.String()), nil
	case number >= txn.FirstNumber(db.Now().Add(db.Clock().MaxOffset())):
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "transaction ID %d is in the future", number)
	}
	h := db.Numbered(number)
	if h == nil {
		h = s.Node.Cluster.NumberedTxn(ec.Ctx, number)
	}
	if h == nil {
		return types.Null, nil
	}
	out, err := s.Node.Cluster.TxnOutcome(ec.Ctx, *h)
	if err != nil || out.Outcome == txn.Forgotten {
		return types.Null, err
	}
	return types.NewString(out.Outcome.String()), nil
}

// currentSnapshot implements pg_current_snapshot. It fixes the snapshot of the statement, and asks all nodes which transactions
// were running then.
func (s *Session) currentSnapshot(ec *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
	t := s.State.EnsureTxn()
	if err := t.Settle(ec.Ctx, txn.ForTimestamp); err != nil {
		return types.Null, err
	}
	// The commits that are under way change the answer of the nodes, but all calls for one snapshot must agree.
	cached, ts := &s.State.Txn.Numbers, t.ReadTimestamp()
	if cached.SnapshotTS == ts {
		return cached.Snapshot, nil
	}
	running, err := s.Node.runningAt(ec.Ctx, ts)
	if err != nil {
		return types.Null, err
	}
	bound := uint64(txn.FirstNumber(ts))
	snapshot := types.Snapshot{Xmin: bound, Xmax: bound}
	own, _ := s.State.Node.DB.Lookup(t.ID())
	for _, n := range running {
		snapshot.Xmin = min(snapshot.Xmin, uint64(n))
		if n != own.Number { // PostgreSQL counts the own number for Xmin, but does not list it
			snapshot.Running = append(snapshot.Running, uint64(n))
		}
	}
	cached.SnapshotTS, cached.Snapshot = ts, snapshot.Datum()
	return cached.Snapshot, nil
}

// runningAt returns the numbers of the transactions of all nodes that were running or prepared at ts, in order.
func (node *Node) runningAt(ctx context.Context, ts hlc.Timestamp) ([]txn.Number, error) {
	running, err := node.Cluster.RunningAt(ctx, ts)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, sqlstate.New(sqlstate.SerializationFailure, "could not determine the running transactions: %v", err).
			WithHint("The transaction might succeed if retried.")
	}
	// A transaction that was prepared after ts is known to its gateway. All others had their row at ts.
	db := node.Shared.CatalogDB()
	then, err := catalog.PreparedTransactionsAt(ctx, db, ts)
	if err != nil {
		return nil, err
	}
	for _, p := range then {
		left, err := node.leftByCrash(ctx, p)
		if err != nil {
			return nil, err
		}
		if !left && txn.Number(p.Number) < txn.FirstNumber(ts) {
			running = append(running, txn.Number(p.Number))
		}
	}
	slices.Sort(running)
	return slices.Compact(running), nil
}

// leftByCrash reports whether the row p still exists although its transaction has ended long ago. Such a row must not hold back the
// snapshots for ever.
func (node *Node) leftByCrash(ctx context.Context, p *catalog.Prepared) (bool, error) {
	rec, err := p.Record(ctx, node.Shared.CatalogDB())
	if err != nil || rec != nil {
		return false, err
	}
	now, err := node.PreparedNamed(ctx, p.GID)
	return now != nil && now.ID == p.ID && !p.Stands(nil), err
}

// xid8Status implements pg_xact_status.
func (s *Session) xid8Status(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	return s.transactionStatus(ec, []types.Datum{types.NewInt(int64(args[0].Uint64()))})
}

// asXid8 converts the result of f from bigint to xid8.
func asXid8[F func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error)](f F) F {
	return func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		d, err := f(s, ec, args)
		if d.IsNull() {
			return d, err
		}
		return types.NewUint64(uint64(d.Int())), err
	}
}
