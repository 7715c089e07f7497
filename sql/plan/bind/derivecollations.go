package bind

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// collations derives the collation of each expression in a bound statement, by the rules of PostgreSQL (parse_collate.c). Then it
// removes the COLLATE clauses from the expressions.
//
// Operators compare texts by bytes. To order texts by another collation, the plan orders them by keys, which the function
// spanlite_collation_key computes. Different texts have different keys, so texts are equal only if their bytes are. A secondary
// B-tree index can store the same keys (catalog.IndexColumn.Collated). The primary index always orders texts by bytes.
//
// In a nondeterministic collation, texts with different bytes can be equal. Comparisons, groups and unique indexes then use the
// weights of texts (spanlite_collation_weights).
type collations struct {
	b   *binder
	err error
	// computed has the expressions of computed columns, and known the collations of columns. The collation 0 of a text says that
	// none could be determined.
	computed map[plan.ColID]func() collation
	known    map[plan.ColID]collation
	// keys maps columns in ORDER BY to the columns with their collation keys.
	keys     map[plan.ColID]plan.ColID
	subplans map[*plan.Subplan]*plan.Subplan
	// operands has the collations of the operands of the enclosing CASE expressions.
	operands []collation
}

// collation is the collation of an expression. If the strength is conflict, other is a second collation of the same precedence.
type collation struct {
	id, other types.OID
	strength  collationStrength
	pos       ast.Pos
}

type collationStrength uint8

const (
	noCollation collationStrength = iota
	implicitCollation
	conflictingCollations
	explicitCollation
)

// deriveCollations applies the collations to a statement. It does nothing if the statement uses only the default collation, and
// this is the locale C.
func (b *binder) deriveCollations(out *plan.Logical) error {
	if !b.collated && !hasLocale(b.cat) {
		return nil
	}
	c := b.newCollations()
	for _, cte := range b.md.CTEs {
		c.find(cte.Plan)
		c.find(cte.Rec)
	}
	c.find(out.Root)
	for _, cte := range b.md.CTEs {
		c.recursive(cte)
		cte.Plan, cte.Rec = c.node(cte.Plan), c.node(cte.Rec)
	}
	out.Root = c.node(out.Root)
	for _, r := range b.md.Relations {
		for id, e := range r.IndexPredicates {
			if e != nil {
				r.IndexPredicates[id] = c.expr(e)
			}
		}
		for _, keys := range r.IndexExprs {
			for i := range keys {
				keys[i] = c.expr(keys[i])
			}
		}
		for i := range r.PartitionKeys {
			r.PartitionKeys[i] = c.expr(r.PartitionKeys[i])
		}
	}
	for i := range out.Result {
		if r := &out.Result[i]; r.T.CollationOf() != 0 {
			r.Collation = catalog.ID(c.valueOf(out.OutCols[i]).id)
			r.NoCollation = r.Collation == 0
		}
	}
	return c.err
}

// recursive reports an error if the recursive term of a query changes the collation of a column.
func (c *collations) recursive(cte *plan.CTE) {
	for i, id := range cte.RecCols {
		first := c.column(cte.Cols[i])
		if all := c.merge(first, c.column(id)); all.id != first.id && c.err == nil {
			c.fail(sqlstate.New(sqlstate.CollationMismatch, "recursive query %q column %d has collation %q in non-recursive term but collation %q overall",
				cte.Name, i+1, c.name(first.id), c.name(all.id)).WithHint("Use the COLLATE clause to set the collation of the non-recursive term."), ast.NoPos)
		}
	}
}

// hasLocale reports whether the default collation has the rules of a language.
func hasLocale(cat CollationLookup) bool {
	l := cat.CollationByID(catalog.CollationIDDefault)
	_, cased := l.Casing()
	return cased || l.Order().ICU
}

func (b *binder) newCollations() *collations {
	return &collations{b: b, computed: map[plan.ColID]func() collation{}, known: map[plan.ColID]collation{}, keys: map[plan.ColID]plan.ColID{},
		subplans: map[*plan.Subplan]*plan.Subplan{}}
}

func (c *collations) fail(err *sqlstate.Error, pos ast.Pos) {
	if c.err == nil {
		c.err = err
		if pos >= 0 {
			c.err = err.At(int(pos))
		}
	}
}

func (c *collations) name(id types.OID) string {
	if l := c.b.cat.CollationByID(catalog.ID(id)); l != nil {
		return l.Name
	}
	return ""
}

// byBytes reports whether a collation orders by bytes.
func (c *collations) byBytes(id types.OID) bool {
	l := c.b.cat.CollationByID(catalog.ID(id))
	return l == nil || l.ByBytes()
}

// loose reports whether texts with different bytes can be equal in a collation.
func (c *collations) loose(s collation) bool {
	l := c.b.cat.CollationByID(catalog.ID(s.id))
	return l != nil && l.Nondeterministic
}

// find records the expressions of all columns that the tree computes.
func (c *collations) find(n plan.Node) {
	if n == nil {
		return
	}
	for _, in := range n.Inputs() {
		c.find(in)
	}
	plan.EachExpr(n, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if q, ok := e.(*expr.Subquery); ok {
				c.find(q.Plan.(*plan.Subplan).Root)
			}
			return true
		})
	})
	item := func(id plan.ColID, e expr.Expr) {
		if ref, ok := e.(*expr.ColumnRef); !ok {
			c.computed[id] = func() collation { return c.of(e) }
		} else if plan.ColID(ref.Ordinal) != id {
			c.computed[id] = func() collation { return c.column(plan.ColID(ref.Ordinal)) }
		}
	}
	funcs := func(items []plan.FuncItem) {
		for _, f := range items {
			if len(f.Cols) == 1 && f.Call.Type().Basic().Family != types.FamRecord {
				item(f.Cols[0], f.Call)
			}
		}
	}
	same := func(cols, as []plan.ColID) {
		for i := range min(len(cols), len(as)) {
			c.computed[cols[i]] = func() collation { return c.column(as[i]) }
		}
	}
	switch n := n.(type) {
	case *plan.Project:
		for _, it := range n.Items {
			item(it.ID, it.Expr)
		}
	case *plan.Aggregate:
		for _, it := range n.Keys {
			item(it.ID, it.Expr)
		}
		for _, a := range n.Aggs {
			item(a.ID, a.Call.Call)
		}
	case *plan.Window:
		for _, f := range n.Funcs {
			item(f.ID, f.Call.Call)
		}
	case *plan.Values:
		for i, id := range n.Cols {
			c.computed[id] = func() (out collation) {
				for _, r := range n.Rows {
					out = c.merge(out, c.of(r[i]))
				}
				return out
			}
		}
	case *plan.FuncScan:
		funcs(n.Funcs)
	case *plan.ProjectSet:
		funcs(n.Items)
	case *plan.SetOp:
		for i, id := range n.Cols {
			c.computed[id] = func() collation {
				s := c.merge(c.column(n.LeftCols[i]), c.column(n.RightCols[i]))
				if s.strength != conflictingCollations {
					return s
				}
				if n.Kind != plan.Union || !n.All {
					s.pos = c.b.setOpPos[id]
					c.mismatch(s)
				}
				return collation{}
			}
		}
	case *plan.CTEScan:
		same(n.Cols, n.CTE.Cols)
	case *plan.WorkTable:
		same(n.Cols, n.CTE.Cols)
	}
}

// column returns the collation of the expression that computes a column.
func (c *collations) column(id plan.ColID) collation {
	if s, ok := c.known[id]; ok {
		return s
	}
	col := &c.b.md.Columns[id]
	s := implicitOf(col.T)
	f := c.computed[id]
	if f == nil && col.Rel != nil && col.Ord >= 0 {
		s = implicitOf(col.Rel.Source.Cols()[col.Ord].ValueType())
	}
	s.pos = ast.NoPos
	c.known[id] = s // a recursive query refers to itself
	if f != nil && s.id != 0 {
		s = f()
		c.known[id] = s
	}
	return s
}

// valueOf returns the collation of a reference to a column. The reference has no collation if the expression of the column has
// conflicting ones.
func (c *collations) valueOf(id plan.ColID) collation {
	s := c.column(id)
	switch s.strength {
	case conflictingCollations:
		return collation{pos: ast.NoPos}
	case explicitCollation:
		s.strength = implicitCollation
	}
	s.pos = ast.NoPos
	return s
}

func implicitOf(t *types.T) collation {
	if id := t.CollationOf(); id != 0 {
		return collation{id: id, strength: implicitCollation, pos: ast.NoPos}
	}
	return collation{pos: ast.NoPos}
}

// merge combines the collations of two operands.
func (c *collations) merge(a, b collation) collation {
	switch {
	case b.strength > a.strength:
		return b
	case b.strength < a.strength || a.id == b.id || a.strength == conflictingCollations:
	case a.strength == explicitCollation:
		c.fail(sqlstate.New(sqlstate.CollationMismatch, "collation mismatch between explicit collations %q and %q", c.name(a.id), c.name(b.id)), b.pos)
	case a.id == types.CollationDefault:
		return b
	case b.id != types.CollationDefault:
		return collation{id: a.id, other: b.id, strength: conflictingCollations, pos: b.pos}
	}
	return a
}

// of returns the collation of an expression.
func (c *collations) of(e expr.Expr) collation {
	t := e.Type()
	switch e := e.(type) {
	case *expr.ColumnRef:
		s := c.valueOf(plan.ColID(e.Ordinal))
		if p, ok := c.b.refPos[e]; ok {
			s.pos = p
		}
		return s
	case *expr.CaseOperand:
		if n := len(c.operands); n > 0 && t.CollationOf() != 0 {
			return c.operands[n-1]
		}
		return implicitOf(t)
	case *expr.Const, *expr.Param, *expr.OuterRef, *expr.FieldSelect:
		return implicitOf(t)
	case *expr.RowExpr:
		for _, f := range e.Fields {
			c.of(f)
		}
		return collation{}
	case *expr.Subquery:
		if cols := e.Plan.(*plan.Subplan).Cols; (e.Kind == expr.SubScalar || e.Kind == expr.SubArray) && len(cols) > 0 {
			return c.valueOf(cols[0])
		}
		return implicitOf(t)
	case *expr.Cast:
		in := c.of(e.Arg)
		if e.Column != nil {
			return c.of(e.Column)
		}
		if e.Collation != 0 {
			pos, ok := c.b.collatePos[e]
			if !ok {
				pos = ast.NoPos
			}
			return collation{id: e.Collation, strength: explicitCollation, pos: pos}
		}
		if own := t.CollationOf(); own == 0 || t.IsDomain() && own != types.CollationDefault || in.strength == noCollation {
			return implicitOf(t)
		}
		return in
	}
	s := c.inputs(e)
	if t.CollationOf() == 0 {
		return collation{}
	}
	if s.strength == noCollation {
		return implicitOf(t)
	}
	return s
}

// inputs returns the combined collation of an expression's operands.
func (c *collations) inputs(e expr.Expr) (s collation) {
	children := e.Children()
	if k, ok := e.(*expr.Case); ok { // the conditions have no influence on the result
		children = nil
		defer c.enter(k)()
		for _, w := range k.Whens {
			c.of(w.Cond)
			children = append(children, w.Result)
		}
		if k.Else != nil {
			children = append(children, k.Else)
		}
	}
	for _, x := range children {
		s = c.merge(s, c.of(x))
	}
	return s
}

// enter notes the collation of the operand of a CASE expression. The function that it returns ends the expression.
func (c *collations) enter(k *expr.Case) (leave func()) {
	if k.Operand == nil {
		return func() {}
	}
	c.operands = append(c.operands, c.of(k.Operand))
	return func() { c.operands = c.operands[:len(c.operands)-1] }
}

// mismatch reports that an order, a group or a set operation has no single collation.
func (c *collations) mismatch(s collation) {
	c.fail(sqlstate.New(sqlstate.CollationMismatch, "collation mismatch between implicit collations %q and %q", c.name(s.id), c.name(s.other)).
		WithHint("You can choose the collation by applying the COLLATE clause to one or both expressions."), s.pos)
}

// determined reports an error if an operation on texts has no collation.
func (c *collations) determined(s collation, operation string) {
	if s.id == 0 || s.strength == conflictingCollations {
		c.fail(sqlstate.New(sqlstate.IndeterminateCollation, "could not determine which collation to use for %s", operation).
			WithHint("Use the COLLATE clause to set the collation explicitly."), ast.NoPos)
	}
}

// top reports conflicts between the COLLATE clauses of an expression. Then it does the work of expr.
func (c *collations) top(e expr.Expr) expr.Expr {
	if e == nil {
		return nil
	}
	c.of(e)
	return c.expr(e)
}

// expr removes COLLATE clauses from an expression, and replaces comparisons that do not order by bytes.
func (c *collations) expr(e expr.Expr) expr.Expr {
	if c.err != nil || e == nil {
		return e
	}
	switch x := e.(type) {
	case *expr.Cast:
		if x.Collation != 0 || x.Column != nil {
			return c.expr(x.Arg)
		}
	case *expr.Subquery:
		return c.subquery(x)
	}
	children := e.Children()
	if len(children) == 0 {
		return e
	}
	var s collation
	switch x := e.(type) {
	case *expr.Call, *expr.MinMax, *expr.ScalarArray, *expr.IsDistinct, *expr.NullIf, *expr.InList:
		s = c.inputs(e)
	case *expr.Case:
		defer c.enter(x)()
	}
	out := make([]expr.Expr, len(children))
	changed := false
	for i, x := range children {
		out[i] = c.expr(x)
		changed = changed || out[i] != x
	}
	if changed {
		e = e.WithChildren(out)
	}
	switch x := e.(type) {
	case *expr.Call:
		return c.call(x, s)
	case *expr.MinMax:
		if record := recordIn(x.T); record != nil {
			c.refuseCollatedFields(record)
		} else if x.T.CollationOf() != 0 {
			c.determined(s, "string comparison")
			if c.ordered(s, x.T) {
				return c.decoded(x.WithChildren(plan.MapAll(x.Args, func(a expr.Expr) expr.Expr { return c.reversibleKey(a, s) })), x.T)
			}
		}
	case *expr.ScalarArray:
		if id := s.ofCall(x.Op.Fn); id != 0 {
			call := *x
			call.Collation = id
			e = &call
		}
		if t := x.Left.Type(); t.CollationOf() == 0 {
			if op := x.Op.Compare; op != expr.CmpNone && op != expr.CmpEQ && op != expr.CmpNE && c.ordered(s, t) {
				keys := []expr.Expr{c.key(x.Left, s, false), c.function("spanlite_collation_keys", x.Right, c.localeOf(s))}
				return c.built(c.b.pc.Registry.NewScalarArray(c.b.s, op.String(), keys[0], keys[1], x.All))
			}
			break
		}
		c.determined(s, "string comparison")
		c.patterns(x.Op.Fn, s)
		if c.err == nil && x.Op.Compare != expr.CmpNone && c.keyed(s, x.Op.Compare) {
			keys := c.keysOf([]expr.Expr{x.Left, x.Right}, s, c.loose(s))
			return c.built(c.b.pc.Registry.NewScalarArray(c.b.s, x.Op.Compare.String(), keys[0], keys[1], x.All))
		}
	case *expr.InList:
		if x.Arg.Type().CollationOf() != 0 && c.loose(s) {
			return c.inList(x, s)
		}
	case *expr.IsDistinct:
		out := *x
		out.Eq = c.equality(x.Eq, s)
		return &out
	case *expr.NullIf:
		params := paramsOf([]*types.T{x.Eq.Args[0].Type(), x.Eq.Args[1].Type()})
		eq := c.equality(x.Eq.WithChildren(params).(*expr.Call), s)
		if eq.Args[0] != params[0] { // it compares keys, but the result is the argument itself
			return &expr.NullIf{Eq: x.Eq, Test: eq}
		}
		return &expr.NullIf{Eq: eq.WithChildren(x.Eq.Args).(*expr.Call)}
	}
	return e
}

// ofCall returns expr.Call.Collation for a call of f whose arguments have the collation s.
func (s collation) ofCall(f *expr.Function) types.OID {
	if f.Routine == nil || s.strength == conflictingCollations || s.id <= types.CollationDefault {
		return 0
	}
	return s.id
}

func (c *collations) call(x *expr.Call, s collation) expr.Expr {
	if id := s.ofCall(x.Fn); id != 0 {
		call := *x
		call.Collation = id
		x = &call
	}
	if len(x.Args) == 0 || x.Args[0].Type().CollationOf() == 0 && recordIn(x.Args[0].Type()) == nil && !isJSONB(x.Args[0].Type()) {
		return x
	}
	op := x.Fn.Compares
	if x.Op != nil {
		op = cmp.Or(x.Op.Compare, op)
	}
	if op == expr.CmpNone {
		return c.applied(x, s)
	}
	t := x.Args[0].Type()
	if t.CollationOf() != 0 {
		c.determined(s, "string comparison")
	}
	equality := op == expr.CmpEQ || op == expr.CmpNE
	if c.err != nil || equality && !c.loose(s) && !c.hasLooseField(t) || !c.ordered(s, t) {
		return x
	}
	keys := c.keysOf(x.Args, s, c.loose(s))
	return c.built(c.b.pc.Registry.Operator(c.b.s, op.String(), keys[0], keys[1]))
}

// applied applies a collation to a call that is not a comparison.
func (c *collations) applied(x *expr.Call, s collation) expr.Expr {
	use := x.Fn.UsesCollation
	if (use == expr.MatchesLike || use == expr.SearchesText) && x.Fn.InLocale != "" && c.loose(s) {
		return c.function(x.Fn.InLocale, append(slices.Clip(x.Args), c.localeOf(s))...)
	}
	if k, ok := x.Args[min(1, len(x.Args)-1)].(*expr.Const); !ok || !k.Value.IsNull() || x.Op != nil { // NULL separates characters
		c.patterns(x.Fn, s)
	}
	switch {
	case use == expr.ConvertsCase:
		c.determined(s, fmt.Sprintf("%s() function", x.Fn.Name))
	case use == expr.SortsElements && recordIn(x.T) != nil:
		c.refuseCollatedFields(recordIn(x.T))
	case use == expr.SortsElements && x.T.CollationOf() != 0:
		c.determined(s, "string comparison")
	case use == expr.NamesCollation && s.id != 0 && s.strength != conflictingCollations:
		return expr.NewConst(types.Text, types.NewString(quote.Ident(c.name(s.id))))
	}
	l := c.b.cat.CollationByID(catalog.ID(s.id))
	casing, cased := l.Casing()
	if c.err == nil && use == expr.ConvertsCase && cased {
		return c.function(x.Fn.InLocale, x.Args[0], expr.NewConst(types.Text, types.NewString(casing)))
	}
	if c.err != nil || c.byBytes(s.id) {
		return x
	}
	locale := c.localeOf(s)
	switch {
	case use == expr.SortsElements, use == expr.EditsElements && c.loose(s):
		return c.function(x.Fn.InLocale, append(slices.Clip(x.Args), locale)...)
	case (use == expr.MatchesILike || use == expr.MatchesNotILike) && x.Args[0].Type().Family == types.FamString &&
		cased && (s.id != types.CollationDefault || l.HasOwnCases()):
		// ILIKE converts to lower case by the rules of the language. Indexes serve only the plain operator.
		like := map[expr.CollationUse]string{expr.MatchesILike: "~~", expr.MatchesNotILike: "!~~"}[use]
		return c.built(c.b.pc.Registry.Operator(c.b.s, like, c.function("spanlite_lower", x.Args[0], locale), c.function("spanlite_lower", x.Args[1], locale)))
	case use == expr.MatchesElements && c.loose(s), use == expr.OrdersElements:
		// Only the first two arguments are texts.
		return x.WithChildren(append(c.keysOf(x.Args[:2], s, c.loose(s)), x.Args[2:]...))
	}
	return x
}

// equality returns an equality comparison that IS DISTINCT FROM or NULLIF contains.
func (c *collations) equality(eq *expr.Call, s collation) *expr.Call {
	if out, ok := c.call(eq, s).(*expr.Call); ok {
		return out
	}
	return eq
}

// patterns reports an error if an operator or function searches texts in a way that the collation does not permit.
func (c *collations) patterns(f *expr.Function, s collation) {
	what := ""
	switch f.UsesCollation {
	case expr.MatchesLike:
		c.determined(s, "LIKE")
		what = "LIKE"
	case expr.MatchesILike, expr.MatchesNotILike:
		c.determined(s, "ILIKE")
		what = "ILIKE"
	case expr.MatchesRegexp:
		c.determined(s, "regular expression")
		what = "regular expressions"
	case expr.SearchesRegexp:
		what = "regular expressions"
	case expr.SearchesText:
		what = "substring searches"
	}
	if what != "" && c.loose(s) {
		c.fail(sqlstate.New(sqlstate.FeatureNotSupported, "nondeterministic collations are not supported for %s", what), ast.NoPos)
	}
}

// keyed reports whether a comparison must compare keys or weights instead of texts.
func (c *collations) keyed(s collation, op expr.CompareOp) bool {
	if op == expr.CmpEQ || op == expr.CmpNE {
		return c.loose(s)
	}
	return s.id != 0 && !c.byBytes(s.id)
}

// inList compares weights with the constants of an IN list.
func (c *collations) inList(x *expr.InList, s collation) expr.Expr {
	if x.ElemT.Elem != nil {
		c.unsupported(s)
		return x
	}
	out := *x
	out.Arg, out.ElemT, out.List = c.key(x.Arg, s, true), types.Text, make([]types.Datum, len(x.List))
	for i, d := range x.List {
		key, err := c.key(expr.NewConst(x.ElemT, d), s, true).Eval(c.b.pc.Eval, nil)
		if err != nil {
			return c.built(x, err)
		}
		out.List[i] = key
	}
	return &out
}

// built returns e, or notes the error.
func (c *collations) built(e expr.Expr, err error) expr.Expr {
	if err != nil && c.err == nil {
		c.err = err
	}
	return e
}

func (c *collations) function(name string, args ...expr.Expr) expr.Expr {
	x, err := c.b.pc.Registry.Call(c.b.s, name, args, expr.CallOptions{})
	if err != nil {
		x = args[0]
	}
	return c.built(x, err)
}

func (c *collations) subquery(x *expr.Subquery) expr.Expr {
	sp := x.Plan.(*plan.Subplan)
	changed := c.subplans[sp]
	if changed == nil {
		changed = new(plan.Subplan)
		*changed = *sp
		c.subplans[sp] = changed
		changed.Root = c.node(sp.Root)
	}
	out := *x
	out.Plan, out.Test = changed, c.expr(x.Test)
	return &out
}
