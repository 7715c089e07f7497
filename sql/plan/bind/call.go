package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// call binds any function call. For an aggregate, window or set-returning call, it adds the call to the query level and returns a
// reference to its result column.
func (b *binder) call(e *ast.FuncCall) (expr.Expr, error) {
	if e.JSON != nil {
		return b.sqlJSON(e)
	}
	x, err := b.callAny(e)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedFunction && (e.Name.Schema == "" || e.Name.Schema == catalog.PgCatalogName) && len(b.pc.Registry.Functions(e.Name.Name)) == 0 {
		// A function of PostgreSQL that Spanlite lacks gets the error "not supported".
		if b.pc.inPostgres(e.Name.Name) {
			return nil, at(sqlstate.Unsupported("function %s", e.Name.Name), e.Pos)
		}
	}
	if e.Name.Schema == expr.TestSchema && sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName {
		err = new(*sqlstate.From(err)).WithHint("Only servers for tests have it: 'spanlite test-server', or in Go spanlitetest.OpenWithClock.")
	}
	return x, err
}

func (b *binder) callAny(e *ast.FuncCall) (expr.Expr, error) {
	kind, mixed := b.kindOf(e)
	if mixed && e.Over == nil && !e.Star && aggregateClause(e) == "" {
		// The types of the arguments decide. An aggregate binds them again, so its kind is remembered for nested calls.
		if _, known := b.kinds[e]; !known {
			args, opt, err := b.callArgs(e)
			if err != nil {
				return nil, err
			}
			f := b.pc.Registry.Choose(b.s, e.Name.Name, args, opt)
			if f == nil || !readsRows(f.Kind) {
				return b.apply(e, args, opt)
			}
			if b.kinds == nil {
				b.kinds = map[*ast.FuncCall]expr.FunctionKind{}
			}
			b.kinds[e] = f.Kind
		}
		kind = b.kinds[e]
	}
	switch kind {
	case expr.AggregateFunction:
		if e.Over == nil {
			return b.aggregate(e)
		}
		return b.windowCall(e)
	case expr.WindowFunction:
		if e.Over == nil {
			return nil, errNeedsOver(e)
		}
		return b.windowCall(e)
	}
	if (e.Over != nil || aggregateClause(e) != "") && len(b.functions(e)) > 0 {
		return nil, errNoAggregate(e)
	}
	args, opt, err := b.callArgs(e)
	if err != nil {
		return nil, err
	}
	return b.apply(e, args, opt)
}

// readsRows reports whether the functions of a kind compute their results from several rows.
func readsRows(k expr.FunctionKind) bool {
	return k == expr.AggregateFunction || k == expr.WindowFunction
}

// aggregateClause returns the name of a clause of the call that only aggregates can have, or "" if there is none.
func aggregateClause(e *ast.FuncCall) string {
	switch {
	case e.Distinct:
		return "DISTINCT"
	case e.WithinGroup:
		return "WITHIN GROUP"
	case len(e.OrderBy) > 0:
		return "ORDER BY"
	case e.Filter != nil:
		return "FILTER"
	}
	return ""
}

// errNoAggregate returns the error for a scalar or set-returning function that is called like an aggregate or a window function.
func errNoAggregate(e *ast.FuncCall) error {
	if e.Over != nil {
		return errorf(sqlstate.WrongObjectType, e.Pos, "OVER specified, but %s is not a window function nor an aggregate function", ObjectName(e.Name))
	}
	return errorf(sqlstate.WrongObjectType, e.Pos, "%s specified, but %s is not an aggregate function", cmp.Or(aggregateClause(e), e.Name.Name+"(*)"), ObjectName(e.Name))
}

func errNeedsOver(e *ast.FuncCall) error {
	return errorf(sqlstate.WrongObjectType, e.Pos, "window function %s requires an OVER clause", ObjectName(e.Name))
}

// apply binds a call of a scalar or set-returning function with bound arguments.
func (b *binder) apply(e *ast.FuncCall, args []expr.Expr, opt expr.CallOptions) (expr.Expr, error) {
	x, err := b.pc.Registry.Call(b.s, e.Name.Name, args, opt)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedFunction && len(args) == 1 && e.Name.Schema == "" && args[0].Type().Family == types.FamRecord {
		// In PostgreSQL's functional notation, f(row) is the column row.f.
		if field, err := b.fieldSelect(args[0], e.Name.Name, e.Pos); err == nil {
			if len(e.Args) == 1 {
				b.pc.Notes.NoteMeaning(e, &ast.Field{Pos: e.Pos, X: e.Args[0], Name: e.Name.Name, Attribute: storedtree.AttributeOf(args[0].Type(), e.Name.Name)})
			}
			return field, nil
		}
	}
	if err != nil {
		if cast, err := b.functionStyleCast(e, args, opt); cast != nil || err != nil {
			return cast, err
		}
		return nil, at(b.callError(e, err), e.Pos)
	}
	if c, ok := x.(*expr.Call); ok {
		if x, err = b.userCall(e, c); err != nil {
			return nil, err
		}
		if c.Fn.Kind == expr.SetFunction {
			b.pc.Notes.NoteCall(e, c)
			return b.setCall(c, e.Pos)
		}
	}
	return x, nil
}

// fieldFunction binds (x).f as f(x), if a scalar or set-returning function f fits the value. Otherwise it returns nil.
func (b *binder) fieldFunction(value expr.Expr, f *ast.Field) (expr.Expr, error) {
	pos := f.X.Position()
	e := &ast.FuncCall{Pos: pos, Name: ast.ObjectName{Pos: pos, Name: f.Name}, Args: []ast.Expr{f.X}}
	b.pc.Notes.NoteMeaning(f, e)
	fns, only, err := b.userFunctions(e)
	if kind, _ := b.kindOf(e); err != nil || readsRows(kind) {
		return nil, err
	}
	x, err := b.apply(e, []expr.Expr{value}, expr.CallOptions{Users: fns, UsersOnly: only, Default: b.parameterDefault})
	if code := sqlstate.CodeOf(err); code == sqlstate.UndefinedFunction || code == sqlstate.AmbiguousFunction {
		return nil, nil
	}
	return x, err
}

// kindOf returns the kind of the functions with the name of a call. Aggregates and window functions take precedence. mixed says
// that there is such a function and one of another kind, and that a user has defined some of the overloads.
func (b *binder) kindOf(e *ast.FuncCall) (kind expr.FunctionKind, mixed bool) {
	fns := b.functions(e)
	for _, f := range fns {
		if f.Kind == expr.AggregateFunction && (e.WithinGroup || e.Over == nil && aggregateClause(e) != "") {
			return f.Kind, false // rank and similar functions are window functions, too
		}
		if readsRows(f.Kind) || kind == expr.ScalarFunction {
			kind = f.Kind
		}
	}
	return kind, readsRows(kind) && slices.ContainsFunc(fns, func(f *expr.Function) bool { return f.Kind != kind }) &&
		slices.ContainsFunc(fns, func(f *expr.Function) bool { return f.Routine != nil })
}

func (b *binder) callArgs(e *ast.FuncCall) ([]expr.Expr, expr.CallOptions, error) {
	opt := expr.CallOptions{Variadic: e.Variadic, Star: e.Star, Default: b.parameterDefault}
	var args []expr.Expr
	var err error
	if opt.Users, opt.UsersOnly, err = b.userFunctions(e); err != nil {
		return nil, opt, at(err, e.Pos)
	}
	if len(opt.Users) > 0 && !opt.UsersOnly && len(b.pc.Registry.Functions(e.Name.Name)) > 0 {
		path, err := b.cat.SearchSchemas(b.ctx, false)
		if err != nil {
			return nil, opt, err
		}
		opt.BeforeCatalog = catalog.SchemasBeforeCatalog(path)
	}
	for _, a := range e.Args {
		switch a := a.(type) {
		case *ast.NamedArg:
			if slices.Contains(opt.ArgNames, a.Name) {
				return nil, opt, errorf(sqlstate.SyntaxError, a.Pos, "argument name %q used more than once", a.Name)
			}
			if opt.ArgNames == nil {
				opt.ArgNames = make([]string, len(args))
			}
			x, err := b.expr(a.Value)
			if err != nil {
				return nil, opt, err
			}
			opt.ArgNames = append(opt.ArgNames, a.Name)
			args = append(args, x)
		case *ast.Star:
			if len(a.Parts) == 0 {
				return nil, opt, errorf(sqlstate.SyntaxError, a.Pos, "syntax error at or near \"*\"")
			}
			row, err := b.expr(a)
			if err != nil {
				return nil, opt, err
			}
			args = append(args, row)
		default:
			if opt.ArgNames != nil {
				return nil, opt, errorf(sqlstate.SyntaxError, a.Position(), "positional argument cannot follow named argument")
			}
			x, err := b.expr(a)
			if err != nil {
				return nil, opt, err
			}
			// As in PostgreSQL, a parameter of type void is no argument. Drivers send one for each OUT parameter of a function.
			if !isParam(a) || x.Type().OID != types.OIDVoid {
				args = append(args, x)
			}
		}
	}
	return args, opt, nil
}

// isParam reports whether an expression is a parameter, with or without a cast.
func isParam(e ast.Expr) bool {
	if c, ok := e.(*ast.Cast); ok {
		e = c.X
	}
	_, ok := e.(*ast.Param)
	return ok
}

// setCall adds a set-returning call to the select list.
func (b *binder) setCall(c *expr.Call, pos ast.Pos) (expr.Expr, error) {
	lv := b.level
	if err := lv.clause.admitSet(pos); err != nil {
		return nil, err
	}
	at := 0
	plan.FreeOf(c, func(arg plan.ColID) {
		for i, s := range lv.sets {
			if slices.ContainsFunc(s, func(f plan.FuncItem) bool { return f.Cols[0] == arg }) {
				at = max(at, i+1)
			}
		}
	})
	if at == len(lv.sets) {
		lv.sets = append(lv.sets, nil)
	}
	if !expr.Has(c, expr.Immovable) {
		key := expr.Key(c)
		if i := slices.IndexFunc(lv.sets[at], func(f plan.FuncItem) bool { return expr.Key(f.Call) == key }); i >= 0 {
			return b.ref(lv.sets[at][i].Cols[0], pos), nil
		}
	}
	id := b.newColumn(plan.Column{Name: c.Fn.Name, T: c.T, Collated: anyCollated(b.md, c)})
	lv.sets[at] = append(lv.sets[at], plan.FuncItem{Call: c, Cols: []plan.ColID{id}, Whole: true})
	return b.ref(id, pos), nil
}

// projectSets adds the set-returning functions with the given columns to node, after those in their arguments. It removes them
// from the level's list.
func (lv *level) projectSets(node plan.Node, used plan.ColSet) plan.Node {
	now := make([][]plan.FuncItem, len(lv.sets))
	for i := len(lv.sets) - 1; i >= 0; i-- {
		var later []plan.FuncItem
		for _, f := range lv.sets[i] {
			if !used.Has(f.Cols[0]) {
				later = append(later, f)
				continue
			}
			now[i] = append(now[i], f)
			used.AddUsed(f.Call)
		}
		lv.sets[i] = later
	}
	return projectLists(node, now)
}

// aggregate binds a plain aggregate call.
func (b *binder) aggregate(e *ast.FuncCall) (expr.Expr, error) {
	lv := b.level
	if lv.clause.inside&aggregateCalls != 0 {
		return nil, lv.clause.admitAggregate(e.Pos)
	}
	ac, err := b.aggCallAs(aggregateCalls, e)
	if err != nil {
		return nil, err
	}
	// The aggregate belongs to the innermost level whose columns it uses.
	target := b.levelOf(ac.EachExpr)
	if pos, ok := target.aggregateIn(ac); ok {
		return nil, errorf(sqlstate.GroupingError, pos, "aggregate function calls cannot be nested")
	}
	if err := target.clause.admitAggregate(e.Pos); err != nil {
		return nil, err
	}
	target.hasAggs = true
	if target.aggPos == ast.NoPos {
		target.aggPos = e.Pos
	}
	key := plan.AggKey(ac)
	if id, ok := target.aggKeys[key]; ok {
		return b.ref(id, ast.NoPos), nil
	}
	id := b.newColumn(plan.Column{Name: e.Name.Name, T: ac.Call.T, Collated: anyCollated(b.md, ac.Call)})
	b.owner[id] = target
	if target.aggKeys == nil {
		target.aggKeys = make(map[string]plan.ColID)
	}
	volatile := false
	ac.EachExpr(func(e expr.Expr) { volatile = volatile || expr.Immovable.In(e) })
	if !volatile {
		target.aggKeys[key] = id
	}
	target.aggs = append(target.aggs, plan.AggItem{ID: id, Call: ac})
	return b.ref(id, ast.NoPos), nil
}

// aggregateIn reports whether a call uses a GROUPING or an aggregate of the level, and returns its position if that is known.
func (lv *level) aggregateIn(ac *plan.AggCall) (ast.Pos, bool) {
	used := plan.ColSet{}
	ac.EachExpr(func(e expr.Expr) { used.AddUsed(e) })
	for _, u := range lv.grouping {
		if used.Has(u.id) {
			return u.pos, true
		}
	}
	return ast.NoPos, slices.ContainsFunc(lv.aggs, func(a plan.AggItem) bool { return used.Has(a.ID) })
}

// levelOf finds the query level that an aggregate or GROUPING with the given expressions belongs to.
func (b *binder) levelOf(each func(func(expr.Expr))) *level {
	depth := make(map[*level]int)
	for l, d := b.level, 0; l != nil; l, d = l.parent, d+1 {
		depth[l] = d
	}
	best, bestDepth := b.level, -1
	visit := func(id plan.ColID) {
		l := b.owner[id]
		d, ok := depth[l]
		if ok && (bestDepth < 0 || d < bestDepth) {
			best, bestDepth = l, d
		}
	}
	each(func(e expr.Expr) { plan.FreeOf(e, visit) })
	return best
}

// aggCall binds arguments, ORDER BY and FILTER of an aggregate or window function.
func (b *binder) aggCall(e *ast.FuncCall) (*plan.AggCall, error) {
	name, args, opt, err := b.aggArgs(e)
	if err != nil {
		return nil, err
	}
	ac := &plan.AggCall{Distinct: e.Distinct, Star: e.Star}
	order, err := b.sortExprs(e.OrderBy)
	if err != nil {
		return nil, err
	}
	if e.WithinGroup {
		all := slices.Clone(args)
		for _, o := range order {
			all = append(all, o.Expr)
		}
		switch f := b.pc.Registry.Choose(b.s, e.Name.Name, all, opt); {
		case f == nil || !f.OrderedSet:
		case e.Over != nil:
			return nil, errorf(sqlstate.FeatureNotSupported, e.Pos, "OVER is not supported for ordered-set aggregate %s", ObjectName(e.Name))
		case !f.Hypothetical:
			if want := directArguments(f); len(args) != want {
				return nil, errNoOrderedSet(e, all).WithHint("There is an ordered-set aggregate %s, but it requires %d direct argument%s, not %d.",
					e.Name.Name, want, map[bool]string{false: "s"}[want == 1], len(args))
			}
		default:
			if args, err = b.hypotheticalArgs(e, args, order); err != nil {
				return nil, err
			}
			// Sort directions other than the default are passed as an additional argument, with two bits for each column.
			directions := int64(0)
			for i, o := range order {
				if o.Desc {
					directions |= 1 << (2 * i)
				}
				if o.NullsFirst {
					directions |= 2 << (2 * i)
				}
			}
			if directions != 0 {
				args = append([]expr.Expr{expr.NewConst(types.Int8, types.NewInt(directions))}, args...)
			}
		}
		for _, o := range order {
			args = append(args, o.Expr)
		}
	}
	x, err := b.pc.Registry.Call(b.s, name, args, opt)
	if err != nil {
		return nil, at(b.callError(e, err), e.Pos)
	}
	c, ok := x.(*expr.Call)
	if !ok {
		return nil, errorf(sqlstate.WrongObjectType, e.Pos, "%s is not an aggregate function", e.Name.Name)
	}
	switch f, _ := c.Fn.Routine.(*catalog.Function); {
	case !readsRows(c.Fn.Kind):
		return nil, errNoAggregate(e)
	case c.Fn.Kind == expr.AggregateFunction && len(c.Args) == 0 && !e.Star:
		return nil, errorf(sqlstate.WrongObjectType, e.Pos, "%s(*) must be used to call a parameterless aggregate function", ObjectName(e.Name))
	case c.Fn.Kind == expr.WindowFunction && e.Over == nil && !e.WithinGroup:
		return nil, errNeedsOver(e)
	case f != nil && f.Window && f.Language != catalog.LanguageInternal:
		return nil, at(sqlstate.Unsupported("a window function in language %s", f.Language), e.Pos)
	}
	b.pc.Notes.NoteCall(e, c)
	if opt.ArgNames != nil && c.Fn.Kind == expr.AggregateFunction {
		return nil, errorf(sqlstate.FeatureNotSupported, e.Pos, "aggregates cannot use named arguments")
	}
	if c.Fn.OrderedSet && !e.WithinGroup {
		return nil, errorf(sqlstate.WrongObjectType, e.Pos, "WITHIN GROUP is required for ordered-set aggregate %s", e.Name.Name)
	}
	if !c.Fn.OrderedSet && e.WithinGroup {
		return nil, errorf(sqlstate.WrongObjectType, e.Pos, "%s is not an ordered-set aggregate, so it cannot have WITHIN GROUP", e.Name.Name)
	}
	if e.WithinGroup {
		n := len(order)
		ac.Direct = len(c.Args) - n
		for i := range order {
			order[i].Expr = c.Args[len(c.Args)-n+i]
		}
	}
	if e.Distinct && !e.WithinGroup {
		for i, a := range c.Args {
			if t := a.Type(); i < len(e.Args) && !t.Equatable() {
				return nil, errorf(sqlstate.UndefinedFunction, location(e.Args[i]), "could not identify an equality operator for type %s", t.Plain())
			} else if i < len(e.Args) && !t.Orderable() {
				return nil, errorf(sqlstate.UndefinedFunction, location(e.Args[i]), "could not identify an ordering operator for type %s", t.Plain()).
					WithDetail("Aggregates with DISTINCT must be able to sort their inputs.")
			}
		}
		for i, o := range order {
			at := slices.IndexFunc(c.Args, func(a expr.Expr) bool {
				if cast, ok := a.(*expr.Cast); ok && cast.Implicit {
					a = cast.Arg // without the conversion to the type of the parameter
				}
				return expr.Key(a) == expr.Key(o.Expr)
			})
			if at < 0 {
				return nil, errorf(sqlstate.InvalidColumnReference, location(e.OrderBy[i].Expr), "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list")
			}
			order[i].Expr = c.Args[at]
		}
	}
	for i, a := range c.Args {
		if _, ok := a.(*expr.Param); !ok {
			c.Args[i] = expr.ToKnown(b.s, a)
		}
	}
	if err := b.userAggregate(e, c); err != nil {
		return nil, err
	}
	if e.Distinct && len(order) == 0 && !e.WithinGroup && (c.Fn.OrderMatters || c.Fn.Routine != nil) {
		// PostgreSQL removes duplicates by sorting, so DISTINCT determines the order of the input.
		for _, a := range c.Args {
			if a.Type().Orderable() {
				order = append(order, plan.SortExpr{Expr: a})
			}
		}
	}
	ac.Call, ac.OrderBy = c, order
	if e.Filter != nil {
		ac.Filter, err = b.conditionIn(inFilter, e.Filter, "FILTER")
	}
	return ac, err
}

// aggArgs returns the name of the function that an aggregate or window call applies, and its arguments.
func (b *binder) aggArgs(e *ast.FuncCall) (name string, args []expr.Expr, opt expr.CallOptions, err error) {
	if e.JSON != nil {
		name, args, err = b.jsonAggregateArgs(e)
		return name, args, opt, err
	}
	args, opt, err = b.callArgs(e)
	return e.Name.Name, args, opt, err
}

// directArguments returns the number of arguments before WITHIN GROUP of an ordered-set aggregate that is not hypothetical.
func directArguments(f *expr.Function) int {
	if user, ok := f.Routine.(*catalog.Function); ok {
		return int(user.Aggregate.Direct)
	}
	return len(f.Args) - 1
}

// errNoOrderedSet returns the error for an ordered-set aggregate whose arguments are divided in the wrong place.
func errNoOrderedSet(e *ast.FuncCall, args []expr.Expr) *sqlstate.Error {
	return errorf(sqlstate.UndefinedFunction, e.Pos, "function %s(%s) does not exist", ObjectName(e.Name), typeList(args))
}

// typeList returns the types of arguments for an error message.
func typeList(args []expr.Expr) string {
	return lists.Join(args, ", ", func(a expr.Expr) string { return a.Type().Plain() })
}

// hypotheticalArgs converts each direct argument and the ORDER BY expression that it is compared with to a common type.
func (b *binder) hypotheticalArgs(e *ast.FuncCall, args []expr.Expr, order []plan.SortExpr) ([]expr.Expr, error) {
	if len(args) != len(order) {
		for _, o := range order {
			args = append(args, o.Expr)
		}
		return nil, errNoOrderedSet(e, args).
			WithHint("To use the hypothetical-set aggregate %s, the number of hypothetical direct arguments (here %d) must match the number of ordering columns (here %d).",
				e.Name.Name, len(args)-len(order), len(order))
	}
	for i := range args {
		pair := []expr.Expr{args[i], order[i].Expr}
		t, err := expr.CommonTypeOf("WITHIN GROUP", order[i].Expr.Type(), args[i].Type())
		if err == nil {
			pair, err = b.coerceAll("WITHIN GROUP", pair, t, location(e.Args[i]))
		}
		if err != nil {
			return nil, at(err, location(e.Args[i]))
		}
		args[i], order[i].Expr = pair[0], pair[1]
	}
	return args, nil
}

// sortExprs binds the ORDER BY of an aggregate or a window.
func (b *binder) sortExprs(list []*ast.SortBy) (order []plan.SortExpr, err error) {
	for _, o := range list {
		x, err := b.expr(o.Expr)
		if err != nil {
			return nil, err
		}
		k := plan.SortExpr{Expr: expr.ToKnown(b.s, x)}
		if err := b.checkOrderOperator(o, k.Expr.Type()); err != nil {
			return nil, err
		}
		if k.Desc, k.NullsFirst, err = sortDirection(o); err != nil {
			return nil, err
		}
		k.Expr = cmp.Or(patternOrder(b, o, k.Expr), k.Expr)
		order = append(order, k)
	}
	return order, nil
}

// patternOrder returns x with the collation C if a key uses an operator of text_pattern_ops, which compares bytes. It returns nil if
// x needs no change.
func patternOrder(b *binder, o *ast.SortBy, x expr.Expr) expr.Expr {
	if o.Direction != ast.SortUsing || !strings.HasPrefix(o.Using.Name, "~") || !b.hasCollations() {
		return nil
	}
	return expr.NewCollate(x, types.CollationC)
}

func sortDirection(o *ast.SortBy) (desc, nullsFirst bool, err error) {
	switch o.Direction {
	case ast.SortDesc:
		desc = true
	case ast.SortUsing:
		switch o.Using.Name {
		case "<", "~<~":
		case ">", "~>~":
			desc = true
		default:
			return false, false, errNoOrderOperator(o)
		}
	}
	switch o.Nulls {
	case ast.NullsFirst:
		nullsFirst = true
	case ast.NullsDefault:
		nullsFirst = desc
	}
	return desc, nullsFirst, nil
}

// windowSpec is a resolved window.
type windowSpec struct {
	partition []expr.Expr
	order     []plan.SortExpr
	frame     *ast.Frame
	pos       ast.Pos
}

func (b *binder) windowCall(e *ast.FuncCall) (expr.Expr, error) {
	lv := b.level
	if err := lv.clause.admitWindow(e.Pos); err != nil {
		return nil, err
	}
	if e.Distinct {
		return nil, errorf(sqlstate.FeatureNotSupported, e.Pos, "DISTINCT is not implemented for window functions")
	}
	if len(e.OrderBy) > 0 && !e.WithinGroup {
		return nil, errorf(sqlstate.FeatureNotSupported, e.Pos, "aggregate ORDER BY is not implemented for window functions")
	}
	ac, err := b.aggCallAs(windowCalls, e)
	if err != nil {
		return nil, err
	}
	if ac.Call.Fn.Kind == expr.WindowFunction && ac.Filter != nil {
		return nil, errorf(sqlstate.FeatureNotSupported, e.Pos, "FILTER is not implemented for non-aggregate window functions")
	}
	spec, err := b.window(e.Over)
	if err != nil {
		return nil, err
	}
	item := plan.WindowItem{Call: ac}
	if err := b.frame(spec, &item); err != nil {
		return nil, err
	}
	useMovingState(&item)
	item.ID = b.newColumn(plan.Column{Name: e.Name.Name, T: ac.Call.T, Collated: anyCollated(b.md, ac.Call)})
	lv.windows = append(lv.windows, windowUse{spec: spec, item: item})
	return b.ref(item.ID, ast.NoPos), nil
}

// errUndefinedWindow is the error for a reference of w to a window that is not defined.
func errUndefinedWindow(w *ast.Window) error {
	return errorf(sqlstate.UndefinedObject, w.Pos, "window %q does not exist", w.Ref)
}

// window resolves a window definition.
func (b *binder) window(w *ast.Window) (*windowSpec, error) {
	spec := &windowSpec{frame: w.Frame, pos: w.Pos}
	if w.Ref != "" {
		def := b.level.named[w.Ref]
		if def == nil {
			return nil, errUndefinedWindow(w)
		}
		if err := cmp.Or(stackdepth.Check(), b.pc.Eval.Step(1)); err != nil { // a chain of references can be long
			return nil, err
		}
		base, err := b.window(def)
		if err != nil {
			return nil, err
		}
		if w.Bare {
			return base, nil
		}
		switch {
		case len(w.PartitionBy) > 0:
			return nil, errorf(sqlstate.WindowingError, w.Pos, "cannot override PARTITION BY clause of window %q", w.Ref)
		case len(w.OrderBy) > 0 && len(base.order) > 0:
			return nil, errorf(sqlstate.WindowingError, w.Pos, "cannot override ORDER BY clause of window %q", w.Ref)
		case base.frame != nil:
			return nil, errorf(sqlstate.WindowingError, w.Pos, "cannot copy window %q because it has a frame clause", w.Ref)
		}
		spec.partition, spec.order = base.partition, base.order
	}
	err := b.in(inWindowDef, func() error {
		if err := checkTargetCount(len(w.PartitionBy) + len(w.OrderBy)); err != nil {
			return err
		}
		for _, p := range w.PartitionBy {
			x, err := b.expr(p)
			if err != nil {
				return err
			}
			x = expr.ToKnown(b.s, x)
			if err := checkEquatable(x.Type(), location(p)); err != nil {
				return err
			}
			spec.partition = append(spec.partition, x)
		}
		order, err := b.sortExprs(w.OrderBy)
		for i, o := range order {
			err = cmp.Or(err, checkOrderable(o.Expr.Type(), location(w.OrderBy[i].Expr)))
		}
		spec.order = append(spec.order, order...)
		return err
	})
	return spec, err
}

var frameModes = [...]string{"RANGE", "ROWS", "GROUPS"}

// frame resolves the frame clause for one function.
func (b *binder) frame(spec *windowSpec, item *plan.WindowItem) error {
	f := spec.frame
	if f == nil {
		item.Frame = plan.Frame{Mode: uint8(ast.FrameRange), Start: uint8(ast.UnboundedPreceding), End: uint8(ast.CurrentRow)}
		return nil
	}
	item.Frame = plan.Frame{Mode: uint8(f.Mode), Start: uint8(f.Start.Kind), End: uint8(f.End.Kind), Exclude: uint8(f.Exclude)}
	switch {
	case f.Start.Kind == ast.UnboundedFollowing:
		return errorf(sqlstate.WindowingError, f.Pos, "frame start cannot be UNBOUNDED FOLLOWING")
	case f.End.Kind == ast.UnboundedPreceding:
		return errorf(sqlstate.WindowingError, f.Pos, "frame end cannot be UNBOUNDED PRECEDING")
	case f.Start.Kind == ast.CurrentRow && f.End.Kind == ast.OffsetPreceding:
		return errorf(sqlstate.WindowingError, f.Pos, "frame starting from current row cannot have preceding rows")
	case f.Start.Kind == ast.OffsetFollowing && (f.End.Kind == ast.CurrentRow || f.End.Kind == ast.OffsetPreceding):
		return errorf(sqlstate.WindowingError, f.Pos, "frame starting from following row cannot have preceding rows")
	}
	if f.Mode == ast.FrameGroups && len(spec.order) == 0 {
		return errorf(sqlstate.WindowingError, spec.pos, "GROUPS mode requires an ORDER BY clause")
	}
	for i, bound := range []ast.FrameBound{f.Start, f.End} {
		if bound.Kind != ast.OffsetPreceding && bound.Kind != ast.OffsetFollowing {
			continue
		}
		x, err := b.exprIn(clause{name: "window " + frameModes[f.Mode], frame: true}, bound.Offset)
		if err != nil {
			return err
		}
		switch f.Mode {
		case ast.FrameRange:
			if len(spec.order) != 1 {
				return errorf(sqlstate.WindowingError, spec.pos, "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column")
			}
			kt := spec.order[0].Expr.Type()
			if kt.Category != types.CatNumeric && kt.Category != types.CatDateTime && kt.Category != types.CatTimespan {
				return errorf(sqlstate.FeatureNotSupported, bound.Offset.Position(),
					"RANGE with offset PRECEDING/FOLLOWING is not supported for column type %s", kt.Plain())
			}
			want := kt
			switch {
			case kt.Category == types.CatDateTime:
				want = types.IntervalT
			case x.Type().OID == types.OIDUnknown: // a literal gets the type of the key
			case kt.Family == types.FamInt && kt.OID != types.OIDInt8:
				want = types.Int8
			case kt.Family == types.FamFloat:
				want = types.Float8
			}
			c, ok, err := expr.Coerce(b.s, x, want, types.CastImplicit)
			if err != nil {
				return at(err, bound.Offset.Position())
			}
			if !ok {
				return errorf(sqlstate.FeatureNotSupported, bound.Offset.Position(),
					"RANGE with offset PRECEDING/FOLLOWING is not supported for column type %s and offset type %s",
					kt.Plain(), x.Type().Plain()).WithHint("Cast the offset value to an appropriate type.")
			}
			x = c
		default:
			if x, err = expr.ToInt8(b.s, x, frameModes[f.Mode]); err != nil {
				return at(err, bound.Offset.Position())
			}
		}
		if err := b.refuseVariables(x, bound.Offset.Position(), frameModes[f.Mode]); err != nil {
			return err
		}
		item.Offset[i] = x
	}
	return nil
}

// refuseVariables returns an error if an argument of a clause contains columns of the current query.
func (b *binder) refuseVariables(x expr.Expr, pos ast.Pos, clause string) error {
	local := false
	plan.FreeOf(x, func(id plan.ColID) { local = local || b.owner[id] == b.level })
	if local {
		return errorf(sqlstate.InvalidColumnReference, pos, "argument of %s must not contain variables", clause)
	}
	return nil
}

// groupingCall binds GROUPING(...), which is resolved after the grouping keys are known.
func (b *binder) groupingCall(e *ast.Grouping) (expr.Expr, error) {
	args, err := b.exprs(e.Args)
	if err != nil {
		return nil, err
	}
	lv := b.levelOf(func(fn func(expr.Expr)) {
		for _, a := range args {
			fn(a)
		}
	})
	if lv.clause.permits&aggregateCalls == 0 {
		return nil, errorf(sqlstate.GroupingError, e.Pos, "grouping operations are not allowed in %s", lv.clause.name)
	}
	lv.hasAggs = true
	id := b.newColumn(plan.Column{Name: "grouping", T: types.Int4})
	b.owner[id] = lv
	lv.grouping = append(lv.grouping, groupingUse{id: id, pos: e.Pos, args: args, exprs: e.Args, below: lv != b.level})
	return b.ref(id, e.Pos), nil
}
