package sql

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements pg_current_xact_id, pg_xact_status and their older names. The number of a transaction has 64 bits. The
// lower half equals the xmin of its rows. That half is random. The upper half is the second in which the transaction began. So numbers
// grow from second to second, but have no order within a second. A number is too short to find the transaction, so the gateway
// remembers the numbers that it has given to clients.

// numbersKept is the capacity of Server.numbers.
const numbersKept = 1 << 15

func numberOf(h txn.Handle) int64 { return h.StartTS.Micros()/1e6<<32 | int64(h.ID.XID()) }

// NumberedTxn returns the transaction of this node that has a number, or nil if the node does not remember one.
func (srv *Server) NumberedTxn(number int64) *txn.Handle {
	return srv.numbers.Find(func(h *txn.Handle) bool { return numberOf(*h) == number })
}

// currentTransaction implements pg_current_xact_id.
func (s *Session) currentTransaction(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	t := s.state.EnsureTxn()
	h := t.Handle()
	if n := numberOf(h); s.state.XactID.Swap(n) != n {
		t.Announce()
		s.srv.numbers.Add(h)
	}
	return types.NewInt(numberOf(h)), nil
}

// assignedTransaction implements pg_current_xact_id_if_assigned. It returns NULL unless the transaction has written something or
// has asked for its number.
func (s *Session) assignedTransaction(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	if t := s.state.EnsureTxn(); !t.HasWrites() && s.state.XactID.Load() != numberOf(t.Handle()) {
		return types.Null, nil
	}
	return s.currentTransaction(nil, nil)
}

// transactionStatus implements pg_xact_status. It returns NULL if the transaction is forgotten.
func (s *Session) transactionStatus(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	number, clock := args[0].Int(), s.state.Node.DB.Clock()
	switch {
	case number == 1, number == 2: // PostgreSQL reserves these numbers for rows that all transactions see
		return types.NewString(txn.Committed.String()), nil
	case uint64(number)>>32 > uint64(clock.Now().Add(clock.MaxOffset()).Micros()/1e6):
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "transaction ID %d is in the future", uint64(number))
	}
	h := s.srv.NumberedTxn(number)
	if h == nil {
		h = s.srv.cfg.Cluster.NumberedTxn(ec.Ctx, number)
	}
	if h == nil {
		return types.Null, nil
	}
	out, err := s.srv.cfg.Cluster.TxnOutcome(ec.Ctx, *h)
	if err != nil || out.Outcome == txn.Forgotten {
		return types.Null, err
	}
	return types.NewString(out.Outcome.String()), nil
}
