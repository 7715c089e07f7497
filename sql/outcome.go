package sql

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements spanlite_txn_id and spanlite_txn_outcome. With these, a client can find out how its transaction has ended
// after a lost connection or the error 40003.

// transactionName returns the ID of the current transaction in the form that clients see.
func (s *Session) transactionName() types.Datum {
	t := s.ensureTxn()
	t.Announce()
	return types.NewString(t.Handle().String())
}

// nameUnknown adds the transaction's ID and a hint to the error e if err leaves the outcome of the transaction unknown.
func nameUnknown(err error, e *sqlstate.Error) *sqlstate.Error {
	u, ok := errors.AsType[*txn.UnknownOutcomeError](err)
	if !ok {
		return e
	}
	out := *e
	out.Detail = "The transaction is " + u.Txn.String() + ". " + e.Detail
	out.Hint = "SELECT * FROM spanlite_txn_outcome('" + u.Txn.String() + "') tells the outcome while it is remembered."
	return &out
}

// txnOutcome returns one row that describes how a transaction has ended.
func (s *Session) txnOutcome(ctx context.Context, name types.Datum) ([]types.Row, error) {
	if name.IsNull() {
		return nil, nil
	}
	h, err := txn.ParseHandle(name.Str())
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "%v", err).
			WithHint("spanlite_txn_id() returns the id of the present transaction.")
	}
	out, err := s.outcomeOf(ctx, h)
	if err != nil {
		return nil, err
	}
	row := types.Row{types.NewString(out.Outcome.String()), types.Null}
	if out.Outcome == txn.Committed {
		row[1] = types.NewInt(types.TimestampFromTime(out.TS.Time()))
	}
	return []types.Row{row}, nil
}

// outcomeOf finds out how a transaction has ended.
func (s *Session) outcomeOf(ctx context.Context, h txn.Handle) (out TxnOutcome, err error) {
	if c := s.srv.cfg.Cluster; c != nil {
		return c.TxnOutcome(ctx, h)
	}
	out.Outcome, out.TS = s.srv.cfg.DB.LocalOutcome(h.ID)
	return out, nil
}
