package expr

import "github.com/spanlite/spanlite/sql/types"

// Exclusion has the operators of an exclusion constraint, one for each column of its index.
type Exclusion []func(ec *EvalContext, a, b types.Datum) (bool, error)

// Excluding returns e with a further column, which has the type t and is compared with a built-in operator.
func (r *Registry) Excluding(e Exclusion, s *types.Settings, operator string, t *types.T) (Exclusion, error) {
	if operator == "=" || operator == "<>" { // as the index compares, which also covers the types of extensions
		equal := operator == "="
		return append(e, func(_ *EvalContext, a, b types.Datum) (bool, error) { return types.Equal(a, b) == equal, nil }), nil
	}
	call, err := r.Operator(s, operator, &ColumnRef{Ordinal: 0, T: t}, &ColumnRef{Ordinal: 1, T: t})
	if err != nil {
		return nil, err
	}
	return append(e, func(ec *EvalContext, a, b types.Datum) (bool, error) {
		d, err := call.Eval(ec, types.Row{a, b})
		return err == nil && !d.IsNull() && d.Bool(), err
	}), nil
}

// Conflict reports whether two rows with these values violate the constraint.
func (e Exclusion) Conflict(ec *EvalContext, a, b []types.Datum) (bool, error) {
	if err := ec.Canceled(); err != nil {
		return false, err
	}
	for i, holds := range e {
		if a[i].IsNull() || b[i].IsNull() {
			return false, nil
		}
		if ok, err := holds(ec, a[i], b[i]); !ok {
			return false, err
		}
	}
	return true, nil
}
