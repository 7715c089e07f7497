package host

import (
	"context"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements spanlite_txn_id and spanlite_txn_outcome. With these, a client can find out how its transaction has ended
// after a lost connection or the error 40003.

// transactionName returns the ID of the current transaction in the form that clients see.
func (s *Session) transactionName() types.Datum {
	t := s.State.EnsureTxn()
	t.Announce()
	return types.NewString(t.Handle().String())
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
	out, err := s.Node.Cluster.TxnOutcome(ctx, h)
	if err != nil {
		return nil, err
	}
	row := types.Row{types.NewString(out.Outcome.String()), types.Null}
	if out.Outcome == txn.Committed {
		row[1] = types.NewInt(types.TimestampFromTime(out.TS.Time()))
	}
	return []types.Row{row}, nil
}
