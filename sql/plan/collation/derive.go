package collation

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Catalog finds collations.
type Catalog interface {
	// CollationByID returns the collation with the ID. It returns nil if the collation does not exist.
	CollationByID(id catalog.ID) *catalog.Collation
}

// Config is the environment of a bound statement.
type Config struct {
	Catalog   Catalog
	Registry  *expr.Registry
	Eval      *expr.EvalContext
	Settings  *types.Settings
	Meta      *plan.Metadata
	Positions Positions
}

// Positions are places in the text of the statement, for errors.
type Positions struct {
	Refs map[*expr.ColumnRef]ast.Pos
	// SetOps has the position of a set operation's column in its second query.
	SetOps map[plan.ColID]ast.Pos
}

// collations is the state of Apply.
type collations struct {
	Config
	err error
	// computed has the expressions of computed columns, and known the collations of columns. The collation 0 of a text says that
	// none could be determined.
	computed map[plan.ColID]func() collation
	known    map[plan.ColID]collation
	// keys maps columns in ORDER BY to the columns with their collation keys.
	keys map[plan.ColID]plan.ColID
	// keyColumns has the columns that contain keys, and comparable the results of keyFor.
	keyColumns plan.ColSet
	comparable map[expr.Expr]bool
	// subplans and writes have the shared parts of the plan that are finished.
	writes   map[*plan.TargetWrite]bool
	subplans map[*plan.Subplan]*plan.Subplan
	// operands has the collations of the operands of the enclosing CASE expressions.
	operands []collation
}

// collation is the collation of an expression. If the strength is conflict, other is a second collation of the same precedence.
type collation struct {
	id, other types.OID
	strength  collationStrength
	pos       ast.Pos
	// fields has the collations of the fields of a record, or of the records in an array. It is nil if all texts have the default
	// collation. nested counts the fields at all levels.
	fields []collation
	nested int
}

// ofRecord returns the collation of a record whose fields have the given ones.
func ofRecord(fields []collation) collation {
	s := collation{pos: ast.NoPos}
	for i, f := range fields {
		fields[i].strength = min(f.strength, implicitCollation)
		if s.nested += 1 + f.nested; f.id > types.CollationDefault || f.fields != nil {
			s.fields = fields
		}
	}
	return s
}

type collationStrength uint8

const (
	noCollation collationStrength = iota
	implicitCollation
	conflictingCollations
	explicitCollation
)

// Apply applies the collations to a statement, and removes its COLLATE clauses.
func Apply(cfg Config, out *plan.Logical) error {
	c := newCollations(cfg)
	for _, cte := range c.Meta.CTEs {
		c.find(cte.Plan)
		c.find(cte.Rec)
	}
	c.find(out.Root)
	for _, cte := range c.Meta.CTEs {
		c.recursive(cte)
		cte.Plan, cte.Rec = c.node(cte.Plan), c.node(cte.Rec)
	}
	out.Root = c.node(out.Root)
	for _, r := range c.Meta.Relations {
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

// ApplyToExpr is like Apply for an expression without subqueries.
func ApplyToExpr(cfg Config, e expr.Expr) (expr.Expr, error) {
	c := newCollations(cfg)
	e = c.top(e)
	return e, c.err
}

// Of returns the collation of an expression without subqueries. It returns 0 if the expression has none, or conflicting ones.
func Of(cfg Config, e expr.Expr) types.OID {
	if s := newCollations(cfg).of(e); s.strength != conflictingCollations {
		return s.id
	}
	return 0
}

// recursive sets the keys of a recursive UNION. It reports an error if the recursive term changes the collation of a column.
func (c *collations) recursive(cte *plan.CTE) {
	if cte.Rec != nil && !cte.UnionAll && c.anyNeedsKey(cte.Cols) {
		for _, id := range cte.Cols {
			cte.Keys = append(cte.Keys, c.keyFor(c.Meta.Ref(id), c.column(id), equality))
		}
	}
	for i, id := range cte.RecCols {
		first := c.column(cte.Cols[i])
		if all := c.merge(first, c.column(id)); all.id != first.id && c.err == nil {
			c.fail(sqlstate.New(sqlstate.CollationMismatch, "recursive query %q column %d has collation %q in non-recursive term but collation %q overall",
				cte.Name, i+1, c.name(first.id), c.name(all.id)).WithHint("Use the COLLATE clause to set the collation of the non-recursive term."), ast.NoPos)
		}
	}
}

// HasLocale reports whether the default collation differs from the rules that functions and comparisons have by themselves.
func HasLocale(cat Catalog) bool {
	l := cat.CollationByID(catalog.CollationIDDefault)
	_, cased := l.Casing()
	return cased || l.Order().ICU || l.OnlyASCII()
}

// In reports whether a type, or one of its parts, has a collation of its own.
func In(t *types.T) bool {
	return t.ContainsFunc(func(t *types.T) bool { return t.Collation != 0 })
}

func newCollations(cfg Config) *collations {
	return &collations{Config: cfg, computed: map[plan.ColID]func() collation{}, known: map[plan.ColID]collation{}, keys: map[plan.ColID]plan.ColID{},
		keyColumns: plan.ColSet{}, comparable: map[expr.Expr]bool{}, writes: map[*plan.TargetWrite]bool{}, subplans: map[*plan.Subplan]*plan.Subplan{}}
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
	if l := c.Catalog.CollationByID(catalog.ID(id)); l != nil {
		return l.Name
	}
	return ""
}

// order returns the rules of a collation. Those of the ID 0 compare bytes.
func (c *collations) order(id types.OID) catalog.TextOrder {
	return c.Catalog.CollationByID(catalog.ID(id)).Order()
}

// nondeterministic reports whether values with different bytes can be equal in a collation.
func (c *collations) nondeterministic(s collation) bool {
	return c.order(s.id).Nondeterministic || slices.ContainsFunc(s.fields, c.nondeterministic)
}

// find records the expressions of all columns that the tree computes.
func (c *collations) find(n plan.Node) {
	if n == nil {
		return
	}
	for _, in := range n.Inputs() {
		c.find(in)
	}
	plan.EachExpr(n, c.findIn)
	item := func(id plan.ColID, e expr.Expr) {
		if ref, ok := e.(*expr.ColumnRef); !ok {
			c.computed[id] = func() collation { return c.of(e) }
		} else if plan.ColID(ref.Ordinal) != id {
			c.computed[id] = func() collation { return c.column(plan.ColID(ref.Ordinal)) }
		}
	}
	funcs := func(items []plan.FuncItem) {
		for _, f := range items {
			if len(f.Cols) == 1 && (f.Call.Type().Basic().Family != types.FamRecord || isAnonymous(c.Meta.Columns[f.Cols[0]].T)) {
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
					s.pos = c.Positions.SetOps[id]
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

// findIn is like find for the subqueries of an expression.
func (c *collations) findIn(e expr.Expr) {
	expr.Walk(e, func(e expr.Expr) bool {
		if q, ok := e.(*expr.Subquery); ok {
			c.find(q.Plan.(*plan.Subplan).Root)
			c.findIn(q.Test)
		}
		return true
	})
}

// column returns the collation of the expression that computes a column.
func (c *collations) column(id plan.ColID) collation {
	if s, ok := c.known[id]; ok {
		return s
	}
	col := &c.Meta.Columns[id]
	s := implicitOf(col.T)
	f := c.computed[id]
	if f == nil && col.Rel != nil && col.Ord >= 0 {
		s = implicitOf(col.Rel.Source.Cols()[col.Ord].ValueType())
	}
	s.pos = ast.NoPos
	c.known[id] = s // a recursive query refers to itself
	if f != nil && (s.id != 0 || isAnonymous(col.T)) {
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
	var fields []collation
	if record := recordIn(t); record != nil && In(record) {
		for _, f := range record.Fields {
			fields = append(fields, implicitOf(f.Type))
		}
	}
	return ofRecord(fields)
}

// merge combines the collations of two operands.
func (c *collations) merge(a, b collation) collation {
	if a.fields == nil { // PostgreSQL refuses to compare fields with different collations, so the first record can decide
		a.fields, a.nested = b.fields, b.nested
	}
	b.fields, b.nested = a.fields, a.nested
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
		if p, ok := c.Positions.Refs[e]; ok {
			s.pos = p
		}
		return s
	case *expr.CaseOperand:
		if n := len(c.operands); n > 0 && (t.CollationOf() != 0 || isAnonymous(t)) {
			return c.operands[n-1]
		}
		return implicitOf(t)
	case *expr.FieldSelect:
		if s := c.of(e.Arg); e.Index < len(s.fields) {
			return s.fields[e.Index]
		}
		return implicitOf(t)
	case *expr.RowExpr:
		fields := lists.Map(e.Fields, c.of)
		s := ofRecord(fields)
		if In(t) { // a column can replace the collation of its domain by the default
			s.fields = fields
		}
		if isAnonymous(t) && s.fields != nil {
			if c.err = cmp.Or(c.err, types.CheckNestedFields(s.nested)); c.err == nil {
				return s
			}
		}
		return implicitOf(t)
	case *recordKey:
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
			return collation{id: e.Collation, strength: explicitCollation, pos: ast.Pos(e.Pos - 1)}
		}
		if clause, ok := e.Arg.(*expr.Cast); ok && clause.Collation != 0 && t.CollationOf() != 0 {
			return in // PostgreSQL applies the cast first, so the clause overrides the collation of a domain
		}
		if own := t.CollationOf(); !isAnonymous(t) && (own == 0 || t.IsDomain() && own != types.CollationDefault || in.strength == noCollation) {
			return implicitOf(t)
		}
		return in
	}
	s := c.inputs(e)
	if isAnonymous(t) && s.fields != nil && !e.OwnTraits().Any(expr.CallsUserCode) {
		return collation{pos: ast.NoPos, fields: s.fields, nested: s.nested}
	}
	if t.CollationOf() == 0 || s.strength == noCollation {
		return implicitOf(t)
	}
	s.fields = nil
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
	call, _ := e.(*expr.Call)
	for i, x := range children {
		if call == nil || !slices.Contains(call.Omitted, i) {
			s = c.merge(s, c.of(x))
		}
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
	if s.undetermined() {
		c.fail(errUndetermined(operation), ast.NoPos)
	}
}

func (s collation) undetermined() bool { return s.id == 0 || s.strength == conflictingCollations }

func errUndetermined(operation string) *sqlstate.Error {
	return sqlstate.New(sqlstate.IndeterminateCollation, "could not determine which collation to use for %s", operation).
		WithHint("Use the COLLATE clause to set the collation explicitly.")
}
