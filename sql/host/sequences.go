package host

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// These functions read the state of a sequence, as pg_dump and monitoring tools do. They return NULL if the role lacks the privilege.

func (s *Session) sequenceData(ec *expr.EvalContext, args []types.Datum) (_ types.Datum, err error) {
	last, called := types.Null, types.Null
	if seq, ok := s.State.Catalog().ByID(catalog.ID(args[0].OID())).(*catalog.Sequence); ok {
		last, called, err = s.sequenceState(ec, seq, catalog.PrivSelect)
	}
	r := &types.Record{}
	r.Append("last_value", types.Int8, last)
	r.Append("is_called", types.Bool, called)
	return types.NewRecordDatum(r), err
}

func (s *Session) sequenceLastValue(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	seq, err := sequence.Of(s.State.Catalog(), args[0].OID())
	if err != nil {
		return types.Null, err
	}
	last, called, err := s.sequenceState(ec, seq, catalog.PrivSelect|catalog.PrivUsage)
	if called.IsNull() || !called.Bool() {
		return types.Null, err
	}
	return last, nil
}

// sequenceState returns last_value and is_called of a sequence, or NULLs if the role has none of the privileges.
func (s *Session) sequenceState(ec *expr.EvalContext, seq *catalog.Sequence, privileges uint32) (last, called types.Datum, _ error) {
	if have, _ := s.State.Catalog().Rights().Privileges(s.State.UserID, seq); have&privileges == 0 {
		return types.Null, types.Null, nil
	}
	rows, err := s.SequenceRows(ec.Ctx, []*catalog.Sequence{seq})
	if err != nil {
		return types.Null, types.Null, err
	}
	return rows[0][0], rows[0][2], nil
}
