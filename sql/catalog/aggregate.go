package catalog

import "github.com/spanlite/spanlite/sql/types"

// Aggregate is the definition of a user-defined aggregate, as in pg_aggregate. Functions may be built-in or user-defined. 0 means
// none.
type Aggregate struct {
	AggregateState `d:"1"`
	// Moving is the state for moving window frames.
	Moving *AggregateState `d:"2"`
	// Inverse is the function that removes a row from the state Moving.
	Inverse ID `d:"3"`
	Combine ID `d:"4"`
	// SortOperator is the OID of an operator, or 0. If the values are sorted by this operator, the first one is the result, as
	// for min and max.
	SortOperator ID `d:"5"`
	// Builtin is set if the state has the type internal. It is the built-in aggregate with the same functions, which computes the result.
	Builtin ID `d:"6"`
	// Kind is 'o' for an ordered-set aggregate, 'h' for a hypothetical-set aggregate, and 0 otherwise. Direct is the number of
	// parameters before ORDER BY.
	Kind   byte  `d:"7"`
	Direct int32 `d:"8"`
	// Serial and Deserial convert a state of the type internal to bytes and back. They are never called.
	Serial   ID `d:"9"`
	Deserial ID `d:"10"`
}

// AggregateState describes a state and the function that updates it for each row.
type AggregateState struct {
	Type  *types.T `d:"1"`
	Step  ID       `d:"2"`
	Final ID       `d:"3"`
	// FinalExtra means that Final has an additional NULL parameter for each argument of the aggregate. FinalModify says whether
	// the state can be used after Final: 'r' without restrictions, 's' only for other final functions, 'w' not at all.
	FinalExtra  bool `d:"4"`
	FinalModify byte `d:"5"`
	// Space is the user's estimate of the size of the state in bytes, or 0 for the default.
	Space int32 `d:"6"`
	// Initial is the text of the initial state. Without HasInitial, the initial state is NULL.
	Initial    string `d:"7"`
	HasInitial bool   `d:"8"`
}

// SetAggregate makes f an aggregate and sets its dependencies.
func (f *Function) SetAggregate(a *Aggregate) {
	ids := []ID{a.Step, a.Final, a.Combine, a.Inverse, a.Serial, a.Deserial, a.SortOperator}
	if a.Moving != nil {
		ids = append(ids, a.Moving.Step, a.Moving.Final)
	}
	f.Aggregate, f.DependsOn = a, dependOnObjects(ids...)
}

// Types returns all types in the definition of f: of its parameters, its result and an aggregate's states.
func (f *Function) Types() []*types.T {
	out := []*types.T{f.Result}
	for _, p := range f.Params {
		out = append(out, p.Type)
	}
	if a := f.Aggregate; a != nil {
		out = append(out, a.Type)
		if a.Moving != nil {
			out = append(out, a.Moving.Type)
		}
	}
	return out
}

// FunctionByID returns the user-defined function with the ID, with resolved types, or nil if there is none.
func (c *Collection) FunctionByID(id ID) (*Function, error) {
	f, ok := c.ByID(id).(*Function)
	if !ok {
		return nil, nil
	}
	return c.ResolveFunction(f)
}
