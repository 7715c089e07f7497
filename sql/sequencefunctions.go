package sql

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// sequenceFunctions read the state of a sequence, as pg_dump and monitoring tools do. They return NULL if the role lacks the privilege.
var sequenceFunctions = map[string]func(*viewHost, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"pg_get_sequence_data(sequence_oid regclass) volatile returns (last_value int8, is_called bool)": (*viewHost).sequenceData,

	"pg_sequence_last_value(regclass) volatile returns int8": (*viewHost).sequenceLastValue,
}

func (h *viewHost) sequenceData(ec *expr.EvalContext, args []types.Datum) (_ types.Datum, err error) {
	last, called := types.Null, types.Null
	if s, ok := h.state.Catalog().ByID(catalog.ID(args[0].OID())).(*catalog.Sequence); ok {
		last, called, err = h.sequenceState(ec, s, catalog.PrivSelect)
	}
	r := &types.Record{}
	r.Append("last_value", types.Int8, last)
	r.Append("is_called", types.Bool, called)
	return types.NewRecordDatum(r), err
}

func (h *viewHost) sequenceLastValue(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	s, err := sequence.Of(h.state.Catalog(), args[0].OID())
	if err != nil {
		return types.Null, err
	}
	last, called, err := h.sequenceState(ec, s, catalog.PrivSelect|catalog.PrivUsage)
	if called.IsNull() || !called.Bool() {
		return types.Null, err
	}
	return last, nil
}

// sequenceState returns last_value and is_called of a sequence, or NULLs if the role has none of the privileges.
func (h *viewHost) sequenceState(ec *expr.EvalContext, s *catalog.Sequence, privileges uint32) (last, called types.Datum, _ error) {
	if have, _ := h.state.Catalog().Rights().Privileges(h.state.UserID, s); have&privileges == 0 {
		return types.Null, types.Null, nil
	}
	rows, err := h.SequenceRows(ec.Ctx, []*catalog.Sequence{s})
	if err != nil {
		return types.Null, types.Null, err
	}
	return rows[0][0], rows[0][2], nil
}
