package expr

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// UserAggregate is a user-defined aggregate, resolved for the types of one call. In its expressions, $1 is the state, and $2 and
// so on are the arguments of the aggregate.
type UserAggregate struct {
	// Initial is the state before the first row.
	Initial Expr
	// Step computes the next state. If it is Strict, rows with a NULL are skipped. If there is also no initial state, the first
	// argument of the first remaining row becomes the state.
	Step   Expr
	Strict bool
	// Final computes the result from the state. If it is nil, the state is the result.
	Final Expr
	// Inverse undoes Step for the oldest row of a moving frame. It returns NULL if it cannot. It is nil for other states.
	Inverse Expr
}

// States implements Function.Agg.
func (a *UserAggregate) States(c *Call) AggState {
	if c.Collation != 0 {
		a = a.collated(c.Collation)
	}
	s := &userStates{a: a, appends: a.appends()}
	if a.Inverse != nil {
		return movingStates{s}
	}
	return s
}

// collated returns a copy that calls its user-defined functions with a collation.
func (a UserAggregate) collated(collation types.OID) *UserAggregate {
	for _, e := range []*Expr{&a.Step, &a.Final, &a.Inverse} {
		if c, ok := (*e).(*Call); ok && c.Fn.Routine != nil {
			call := *c
			call.Collation = collation
			*e = &call
		}
	}
	return &a
}

// appends reports whether the step only appends the argument to an array. Such a state grows in place. Copying it for each row would take
// quadratic time.
func (a *UserAggregate) appends() Appending {
	c, ok := a.Step.(*Call)
	if !ok || c.Fn.Appends == 0 {
		return 0
	}
	state, ok := c.Args[0].(*Param)
	elem, ok2 := c.Args[1].(*Param)
	if !ok || !ok2 || state.N != 1 || elem.N != 2 {
		return 0
	}
	return c.Fn.Appends
}

type userState struct {
	value types.Datum
	// begun is set once value holds a state.
	begun bool
	size  int64
	// rows counts the rows that were not skipped.
	rows int
}

type userStates struct {
	a       *UserAggregate
	appends Appending
	groups  []userState
	row     []types.Datum
	held    int64
}

func (s *userStates) Grow(n int) {
	for len(s.groups) < n {
		s.groups = append(s.groups, userState{})
	}
}

func (s *userStates) AddBatch(ec *EvalContext, groups []uint32, args []*types.Vec, sel []uint16, n int) error {
	row := make([]types.Datum, len(args))
	for _, i := range Selected(sel, n) {
		for k, v := range args {
			row[k] = v.Get(int(i))
		}
		group := 0
		if groups != nil {
			group = int(groups[i])
		}
		if err := s.Add(ec, group, row); err != nil {
			return err
		}
	}
	return nil
}

func (s *userStates) Add(ec *EvalContext, group int, args []types.Datum) error {
	g := &s.groups[group]
	if s.skips(args) {
		return nil
	}
	g.rows++
	if !g.begun {
		d, err := s.a.Initial.Eval(ec, nil)
		if err != nil {
			return err
		}
		g.begun = true
		if d.IsNull() && s.a.Strict && len(args) > 0 {
			s.set(g, args[0].Clone())
			return nil
		}
		s.set(g, d.Clone())
	}
	if g.value.IsNull() && s.a.Strict {
		return nil // once a strict function has returned NULL, the state stays NULL
	}
	switch {
	case g.value.IsNull():
	case s.appends == AppendsElement && s.push(g, args[0]):
		return nil
	case s.appends == AppendsArray && !args[0].IsNull() && isOneBased(args[0].ArrayDims()) && s.push(g, args[0].Array().Elems...):
		return ec.Step(args[0].ArrayLen())
	}
	s.row = append(append(s.row[:0], g.value), args...)
	d, err := evalWith(ec, s.a.Step, s.row)
	if err != nil {
		return err
	}
	if d.IsNull() && s.a.Inverse != nil {
		return sqlstate.New(sqlstate.NullValueNotAllowed, "moving-aggregate transition function must not return null")
	}
	s.set(g, d.Clone())
	return nil
}

func (s *userStates) skips(args []types.Datum) bool {
	return s.a.Strict && slices.ContainsFunc(args, types.Datum.IsNull)
}

// movingStates implements MovingState.
type movingStates struct{ *userStates }

func (s movingStates) Remove(ec *EvalContext, group int, args []types.Datum) (bool, error) {
	g := &s.groups[group]
	switch {
	case s.skips(args):
		return true, nil
	case g.rows == 1:
		s.Reset(group)
		return true, nil
	}
	s.row = append(append(s.row[:0], g.value), args...)
	d, err := evalWith(ec, s.a.Inverse, s.row)
	if err != nil || d.IsNull() {
		return false, err
	}
	g.rows--
	s.set(g, d.Clone())
	return true, nil
}

// push appends to the state's array in place, which is safe because the state owns it. Earlier results share the array but do not
// see elements beyond their length. push returns false if the array has several dimensions or another lower bound than 1.
func (s *userStates) push(g *userState, more ...types.Datum) bool {
	a := g.value.Array()
	if !isOneBased(a.Dims) {
		return false
	}
	elems := a.Elems
	for _, d := range more {
		d = d.Clone()
		elems = append(elems, d)
		g.size += d.Size()
		s.held += d.Size()
	}
	g.value = types.NewArrayDatum(types.NewArray(a.Elem, elems))
	return true
}

// isOneBased reports whether an array is empty, or has one dimension that begins at 1.
func isOneBased(dims []types.ArrayDim) bool {
	return len(dims) == 0 || len(dims) == 1 && dims[0].Lower == 1
}

func (s *userStates) set(g *userState, d types.Datum) {
	size := d.Size()
	s.held += size - g.size
	g.value, g.size = d, size
}

// evalWith evaluates an expression with its own parameters.
func evalWith(ec *EvalContext, e Expr, params []types.Datum) (types.Datum, error) {
	outer := ec.Params
	ec.Params = params
	d, err := e.Eval(ec, nil)
	ec.Params = outer
	return d, err
}

func (s *userStates) Result(ec *EvalContext, group int) (types.Datum, error) {
	value := s.groups[group].value
	if !s.groups[group].begun {
		var err error
		if value, err = s.a.Initial.Eval(ec, nil); err != nil {
			return types.Null, err
		}
	}
	if s.a.Final == nil {
		return value, nil
	}
	return evalWith(ec, s.a.Final, []types.Datum{value})
}

func (s *userStates) Reset(group int) {
	s.held -= s.groups[group].size
	s.groups[group] = userState{}
}

func (s *userStates) Size() int64 { return s.held + int64(cap(s.groups))*64 }

// AppendPartial implements AggState. There are no partial states, because user-defined functions run only on the gateway.
func (s *userStates) AppendPartial(dst []byte, _ int) ([]byte, bool) { return dst, false }

func (s *userStates) MergePartial(*EvalContext, int, []byte) ([]byte, error) {
	return nil, sqlstate.New(sqlstate.InternalError, "this aggregate has no partial state")
}

// Find returns the function that a call with these argument types resolves to. Polymorphic argument types match only themselves.
func (r *Registry) Find(name string, args []*types.T, opt CallOptions) (*Function, error) {
	opt.declared = true
	best, ambiguous := selectCandidate(nil, r.candidates(name, args, opt), args)
	if ambiguous {
		return nil, errAmbiguousFunction(name, args, CallOptions{})
	}
	if best == nil {
		return nil, errNoFunction(name, args, opt)
	}
	return best.fn, nil
}

// CallOf returns a call of a given function, without choosing among overloads.
func CallOf(s *types.Settings, fn *Function, args []Expr) (*Call, error) {
	e, err := makeCall(s, &candidate{fn: fn, args: fn.Args}, args, CallOptions{Variadic: fn.Variadic})
	if err != nil {
		return nil, err
	}
	return e.(*Call), nil
}

// ActualType returns the type that t, a declared type of a function, has in a call. params are the declared types of the
// parameters, and args are the types of the arguments.
func ActualType(t *types.T, params, args []*types.T) (*types.T, error) {
	if !t.IsPolymorphic() {
		return t, nil
	}
	g, err := resolveGenerics(params, args)
	if err != nil {
		return nil, err
	}
	if err := g.missing(t); err != nil {
		return nil, err
	}
	return g.actual(t), nil
}
