package function

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// aggregateOptions are the clauses of CREATE AGGREGATE by name. The options for moving frames have the prefix "m".
type aggregateOptions map[string]*ast.DefinitionItem

// text returns the value of an option as text.
func (o aggregateOptions) text(name string) string {
	if a := o[name]; a != nil {
		return change.OptionText(a.Value)
	}
	return ""
}

// CreateAggregate executes CREATE AGGREGATE.
func CreateAggregate(x *change.Txn, stmt *ast.CreateAggregate) error {
	schema, err := x.TargetSchema(stmt.Name)
	if err != nil {
		return err
	}
	opts := readAggregateOptions(x, stmt.Options)
	f := &catalog.Function{Volatility: 'i', Parallel: 'u'}
	f.Header = x.Header(0, stmt.Name.Name, schema)
	if err := aggregateParams(x, f, stmt, opts); err != nil {
		return err
	}
	if p := opts.text("parallel"); p != "" {
		if p != "safe" && p != "restricted" && p != "unsafe" {
			return sqlstate.New(sqlstate.SyntaxError, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE")
		}
		f.Parallel = p[0]
	}
	t, err := stateType(x, f, opts, "")
	if err != nil {
		return err
	}
	a := &catalog.Aggregate{Type: t}
	if first := slices.IndexFunc(stmt.Args.Args, func(p ast.FuncArg) bool { return p.Sorted }); first >= 0 {
		a.Kind, a.Direct = 'o', int32(first)
	}
	if opts["hypothetical"] != nil {
		if a.Kind == 0 {
			return badFunction("only ordered-set aggregates can be hypothetical")
		}
		a.Kind = 'h'
	}
	if t.OID == types.OIDInternal {
		err = borrowedAggregate(x, f, opts, a)
	} else {
		err = ownAggregate(x, f, opts, a)
	}
	if err != nil {
		return err
	}
	if o := opts["sortop"]; o != nil {
		in := f.InputTypes()
		if len(in) != 1 {
			return badFunction("sort operator can only be specified for single-argument aggregates")
		}
		if a.SortOperator, err = sortOperator(x, relatedName(o), in[0]); err != nil {
			return err
		}
	}
	f.SetAggregate(a)
	return putFunction(x, f, stmt.OrReplace)
}

// sortOperator returns the operator of the option SORTOP for an argument of type t.
func sortOperator(x *change.Txn, name ast.ObjectName, t *types.T) (catalog.ID, error) {
	if _, id, err := operatorWith(x, name, catalog.ID(t.OID), catalog.ID(t.OID)); id != 0 || err != nil {
		return id, err
	}
	op, err := x.Session.PlanContext().Registry.FindOperator(name.Name, t, t) // such as that of anyenum
	if err != nil {
		return 0, err
	}
	return catalog.ID(op.OID), nil
}

func readAggregateOptions(x *change.Txn, items []ast.DefinitionItem) aggregateOptions {
	opts := aggregateOptions{}
	for i := range items {
		o := &items[i]
		switch o.Name {
		case "sfunc1", "stype1", "initcond1":
			opts[strings.TrimSuffix(o.Name, "1")] = o
		case "sfunc", "stype", "initcond", "sspace", "finalfunc", "finalfunc_extra", "finalfunc_modify", "combinefunc", "parallel", "sortop", "basetype",
			"msfunc", "minvfunc", "mstype", "minitcond", "msspace", "mfinalfunc", "mfinalfunc_extra", "mfinalfunc_modify",
			"hypothetical", "serialfunc", "deserialfunc":
			opts[o.Name] = o
		default:
			x.Warning(sqlstate.SyntaxError, "aggregate attribute %q not recognized", o.Name)
		}
	}
	return opts
}

// ownAggregate completes an aggregate whose state is an ordinary value.
func ownAggregate(x *change.Txn, f *catalog.Function, opts aggregateOptions, a *catalog.Aggregate) (err error) {
	if opts["serialfunc"] != nil || opts["deserialfunc"] != nil {
		return badFunction("serialization functions may be specified only when the aggregate transition data type is internal")
	}
	if a.Kind != 0 {
		return sqlstate.Unsupported("an ordered-set aggregate with a state of type %s", a.Type.Plain())
	}
	if f.Result, err = aggregateState(x, f, opts, "", &a.AggregateState); err != nil {
		return err
	}
	if opts["msfunc"] != nil || opts["minvfunc"] != nil || opts["mstype"] != nil {
		if err := movingAggregate(x, f, opts, a); err != nil {
			return err
		}
	}
	if o := opts["combinefunc"]; o != nil {
		a.Combine, err = aggregateFunction(x, o.Func, []*types.T{a.Type, a.Type}, a.Type, "combine", nil)
	}
	return err
}

// borrowedAggregate completes an aggregate whose state has the type internal. Such a state is private to the functions of one built-in
// aggregate, so the definition must have the functions and the parameters of that aggregate.
func borrowedAggregate(x *change.Txn, f *catalog.Function, opts aggregateOptions, a *catalog.Aggregate) (err error) {
	if (opts["serialfunc"] == nil) != (opts["deserialfunc"] == nil) {
		return badFunction("must specify both or neither of serialization and deserialization functions")
	}
	for _, part := range []struct {
		option string
		id     *catalog.ID
		args   []types.OID
	}{
		{"combinefunc", &a.Combine, []types.OID{types.OIDInternal, types.OIDInternal}},
		{"serialfunc", &a.Serial, []types.OID{types.OIDInternal}},
		{"deserialfunc", &a.Deserial, []types.OID{types.OIDBytea, types.OIDInternal}},
	} {
		if o := opts[part.option]; o != nil {
			if *part.id, _, err = FunctionWith(x, o.Func, part.args); err != nil {
				return err
			}
		}
	}
	builtin := func(o *ast.DefinitionItem) string {
		if o == nil || !change.MayBeBuiltin(o.Func.Schema) {
			return ""
		}
		return o.Func.Name
	}
	var fn *expr.Function
	of := system.AggregateWith(builtin(opts["sfunc"]), builtin(opts["finalfunc"]), typeOIDs(f.InputTypes()))
	if of != nil && of.Kind == a.Kind && of.Direct == a.Direct && opts["mstype"] == nil && opts["initcond"] == nil {
		fn = x.Session.PlanContext().Registry.FunctionByOID(types.OID(of.Builtin))
	}
	if fn == nil {
		return sqlstate.Unsupported("this aggregate with a state of type internal").
			WithDetail("Its functions and parameters must be those of a built-in aggregate.")
	}
	f.Result, a.Builtin, a.Step, a.Final = fn.Ret, of.Builtin, of.Step, of.Final
	err = opts.stateOptions("", &a.AggregateState)
	if a.Kind != 0 && opts["finalfunc_modify"] == nil {
		a.FinalModify = 'w'
	}
	a.FinalExtra = of.FinalExtra
	return err
}

// declaredArgs returns the parameters in the signature of a routine. In an aggregate (VARIADIC t ORDER BY VARIADIC t), one parameter
// stands for both lists.
func declaredArgs(args []ast.FuncArg) []ast.FuncArg {
	if n := len(args); n > 1 && args[n-1].Sorted && !args[n-2].Sorted && args[n-1].Mode == ast.ArgVariadic && args[n-2].Mode == ast.ArgVariadic {
		return args[:n-1]
	}
	return args
}

func aggregateParams(x *change.Txn, f *catalog.Function, stmt *ast.CreateAggregate, opts aggregateOptions) error {
	args, base := stmt.Args.Args, opts["basetype"]
	switch {
	case !stmt.Args.Given && base == nil:
		return badFunction("aggregate input type must be specified")
	case stmt.Args.Given && base != nil:
		return badFunction("basetype is redundant with aggregate input type specification")
	case !stmt.Args.Given:
		if name := strings.ToLower(change.OptionText(base.Value)); base.Type == nil && (name == "any" || name == "\"any\"") {
			return nil
		}
		t, err := DefinedType(x, base)
		if err != nil {
			return err
		}
		f.Params = []catalog.FunctionParam{{Type: t, Mode: 'i'}}
		return nil
	}
	for _, a := range args {
		if a.Mode != ast.ArgIn && a.Mode != ast.ArgVariadic {
			return badFunction("aggregates cannot have output arguments")
		}
		if a.Type.SetOf {
			return badFunction("aggregates cannot accept set arguments")
		}
	}
	return functionParams(x, f, declaredArgs(args))
}

// DefinedType resolves an option whose value is a type, or a string that contains one.
func DefinedType(x *change.Txn, o *ast.DefinitionItem) (*types.T, error) {
	name := o.Type
	if name == nil {
		e, err := x.Node.Config.Parser.ParseExpr("NULL::" + change.OptionText(o.Value))
		if err != nil {
			return nil, change.WithoutPosition(err)
		}
		c, ok := e.(*ast.Cast)
		if !ok {
			return nil, sqlstate.New(sqlstate.SyntaxError, "invalid type name \"%s\"", change.OptionText(o.Value))
		}
		name = c.Type
	}
	t, err := x.UsableType(name)
	if err != nil {
		return nil, change.WithoutPosition(err)
	}
	return t.WithTypmod(-1), nil
}

// stateType returns the type of an aggregate's state. The names of the options begin with prefix, which is "m" for moving frames.
func stateType(x *change.Txn, f *catalog.Function, opts aggregateOptions, prefix string) (*types.T, error) {
	if opts[prefix+"stype"] == nil {
		return nil, badFunction("aggregate %sstype must be specified", prefix)
	}
	if opts[prefix+"sfunc"] == nil {
		return nil, badFunction("aggregate %ssfunc must be specified", prefix)
	}
	t, err := DefinedType(x, opts[prefix+"stype"])
	if err != nil {
		return nil, err
	}
	if e, ok := checkPolymorphicResult(f, t).(*sqlstate.Error); ok {
		return nil, badFunction("cannot determine transition data type").WithDetail("%s", e.Detail)
	}
	if t.Kind == 'p' && !t.IsPolymorphic() && (t.OID != types.OIDInternal || prefix != "" || !x.Superuser()) {
		return nil, badFunction("aggregate transition data type cannot be %s", t.Plain())
	}
	return t, nil
}

// stateOptions reads the options of a state that are not functions or values.
func (o aggregateOptions) stateOptions(prefix string, s *catalog.AggregateState) error {
	if space := o.text(prefix + "sspace"); space != "" {
		n, err := strconv.ParseInt(space, 10, 32)
		if err != nil {
			return sqlstate.New(sqlstate.SyntaxError, "%s requires an integer value", prefix+"sspace")
		}
		s.Space = int32(n)
	}
	_, s.FinalExtra = o[prefix+"finalfunc_extra"]
	s.FinalModify = 'r'
	if m := o.text(prefix + "finalfunc_modify"); m != "" {
		letters := map[string]byte{"read_only": 'r', "shareable": 's', "read_write": 'w'}
		s.FinalModify = letters[strings.ToLower(m)]
		if s.FinalModify == 0 {
			return sqlstate.New(sqlstate.SyntaxError, "parameter %q must be READ_ONLY, SHAREABLE, or READ_WRITE", prefix+"finalfunc_modify")
		}
	}
	return nil
}

// aggregateState reads the functions and the initial value of a state whose type is set, and returns the result type.
func aggregateState(x *change.Txn, f *catalog.Function, opts aggregateOptions, prefix string, s *catalog.AggregateState) (_ *types.T, err error) {
	t, in := s.Type, f.InputTypes()
	if o := opts[prefix+"initcond"]; o != nil {
		s.Initial, s.HasInitial = change.OptionText(o.Value), true
		if !t.IsPolymorphic() {
			sc := x.Session.EvalContext().Settings
			if _, err := expr.NewCast(sc, expr.NewConst(types.Unknown, types.NewString(s.Initial)), t); err != nil {
				return nil, change.WithoutPosition(err)
			}
		}
	}
	strict := false
	if s.Step, err = aggregateFunction(x, opts[prefix+"sfunc"].Func, append([]*types.T{t}, in...), t, "transition", &strict); err != nil {
		return nil, err
	}
	if strict && !s.HasInitial && len(in) > 0 && !relabels(in[0], t) {
		return nil, badFunction("must not omit initial value when transition function is strict and transition type is not compatible with input type")
	}
	if err := opts.stateOptions(prefix, s); err != nil {
		return nil, err
	}
	o := opts[prefix+"finalfunc"]
	if o == nil {
		return t, nil
	}
	finalArgs := []*types.T{t}
	if s.FinalExtra {
		finalArgs = append(finalArgs, in...)
	}
	fn, result, err := bind.FindFunction(x.Ctx, x.Session.PlanContext(), o.Func, finalArgs)
	if err != nil {
		return nil, err
	}
	if s.Final, err = aggregatePart(x, fn, finalArgs); err != nil {
		return nil, err
	}
	return result, checkPolymorphicResult(f, result)
}

// movingAggregate reads the options for moving frames.
func movingAggregate(x *change.Txn, f *catalog.Function, opts aggregateOptions, a *catalog.Aggregate) error {
	if opts["minvfunc"] == nil {
		return badFunction("aggregate minvfunc must be specified when mstype is specified")
	}
	if opts["mstype"] == nil {
		return badFunction("aggregate msfunc must not be specified without mstype")
	}
	t, err := stateType(x, f, opts, "m")
	if err != nil {
		return err
	}
	a.Moving = &catalog.AggregateState{Type: t}
	result, err := aggregateState(x, f, opts, "m", a.Moving)
	if err != nil {
		return err
	}
	if result.OID != f.Result.OID {
		return badFunction("moving-aggregate implementation returns type %s, but plain implementation returns type %s", result.Plain(), f.Result.Plain())
	}
	args := append([]*types.T{t}, f.InputTypes()...)
	var forward, inverse bool
	if _, err = aggregateFunction(x, opts["msfunc"].Func, args, t, "transition", &forward); err == nil {
		a.Inverse, err = aggregateFunction(x, opts["minvfunc"].Func, args, t, "inverse transition", &inverse)
	}
	if err == nil && forward != inverse {
		return badFunction("strictness of aggregate's forward and inverse transition functions must match")
	}
	return err
}

// aggregateFunction finds a function that computes the next state, and records whether it is strict.
func aggregateFunction(x *change.Txn, name ast.ObjectName, args []*types.T, state *types.T, what string, strict *bool) (catalog.ID, error) {
	fn, result, err := bind.FindFunction(x.Ctx, x.Session.PlanContext(), name, args)
	if err != nil {
		return 0, err
	}
	if result.OID != state.OID {
		return 0, sqlstate.New(sqlstate.DatatypeMismatch, "return type of %s function %s is not %s", what, change.NameText(name), state.Plain())
	}
	if strict != nil {
		*strict = !fn.NotStrict
	}
	return aggregatePart(x, fn, args)
}

// aggregatePart returns the ID of a function that an aggregate uses. It returns an error if fn is a procedure, aggregate or
// window function, if it returns a set, or if arguments of the types args need a conversion.
func aggregatePart(x *change.Txn, fn *expr.Function, args []*types.T) (catalog.ID, error) {
	signature := fmt.Sprintf("%s(%s)", fn.Name, typeNames(fn.Args))
	f, users := x.Catalog.Object(x.Ctx, catalog.ID(fn.OID)).(*catalog.Function)
	switch {
	case fn.Kind == expr.SetFunction:
		return 0, sqlstate.New(sqlstate.DatatypeMismatch, "function %s returns a set", signature)
	case fn.Kind != expr.ScalarFunction || users && f.Procedure:
		return 0, sqlstate.New(sqlstate.UndefinedFunction, "function %s does not exist", signature)
	case fn.OID == 0:
		return 0, sqlstate.Unsupported("an aggregate with function %s", signature)
	}
	for i, t := range fn.Args {
		if len(args) == len(fn.Args) && !slices.ContainsFunc(args, (*types.T).IsPolymorphic) {
			if actual, err := expr.ActualType(t, fn.Args, args); err == nil && actual != nil {
				t = actual
			}
		}
		if i >= len(args) || !t.IsPolymorphic() && t.OID != types.OIDAny && !relabels(args[i], t) {
			return 0, sqlstate.New(sqlstate.DatatypeMismatch, "function %s requires run-time type coercion", signature)
		}
	}
	if users && !x.Holds(f, catalog.PrivExecute) {
		return 0, catalog.PermissionDenied(f)
	}
	return catalog.ID(fn.OID), nil
}

// relabels reports whether PostgreSQL accepts values of the first type as values of the second without a conversion.
func relabels(from, to *types.T) bool {
	fn, context, ok := types.FindCast(from, to)
	return ok && fn == nil && context == types.CastImplicit && from.Len == to.Len
}
