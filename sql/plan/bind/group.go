package bind

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// grouping is the GROUP BY of one query.
type grouping struct {
	b     *binder
	keys  []plan.Item
	byKey map[string]groupKey // by expr.Key
	// bySyntax has the keys with subqueries, by ast.Encode. expr.Key does not find them, because each subquery has its own plan.
	bySyntax map[string]expr.Expr
	declared int     // the keys after these only depend on a primary key
	sets     [][]int // nil means one set with all keys
	// hasSets means that the query has ROLLUP, CUBE or GROUPING SETS. outputs has the expr.Key of each output column, and byOutput
	// the results of outputKey. Both are nil until its first call.
	hasSets  bool
	outputs  []string
	byOutput map[int]int
	agg      *plan.Aggregate
	// plain are the keys that are plain columns.
	plain plan.ColSet
	made  plan.ColSet // columns that the Aggregate node produces
}

// groupKey is a grouped expression: its position in grouping.keys, and the column that replaces it above the aggregation.
type groupKey struct {
	position int
	column   plan.ColID
}

// maxGroupingSets is PostgreSQL's limit.
const maxGroupingSets = 4096

// checkSetCount returns an error if n grouping sets are too many. Callers ask before they build the sets.
func checkSetCount(n int, e ast.Expr) error {
	if n > maxGroupingSets {
		return errorf(sqlstate.StatementTooComplex, e.Position(), "too many grouping sets present (maximum %d)", maxGroupingSets)
	}
	return nil
}

// groupBy binds the GROUP BY clause. It returns nil if there is none.
func (b *binder) groupBy(core *ast.SelectCore, targets []target) (*grouping, error) {
	if len(core.GroupBy) == 0 {
		return nil, nil
	}
	g := &grouping{b: b, byKey: make(map[string]groupKey), bySyntax: map[string]expr.Expr{}}
	g.hasSets = slices.ContainsFunc(core.GroupBy, func(e ast.Expr) bool { _, ok := e.(*ast.GroupingSet); return ok })
	sets := [][]int{{}}
	for _, e := range core.GroupBy {
		alt, err := g.expand(e, targets)
		if err != nil {
			return nil, err
		}
		if err := checkSetCount(len(sets)*len(alt), e); err != nil {
			return nil, err
		}
		if err := b.pc.Eval.Step(len(sets) * len(alt) * len(g.keys)); err != nil {
			return nil, err
		}
		var product [][]int
		for _, s := range sets {
			for _, a := range alt {
				product = append(product, union(s, a))
			}
		}
		sets = product
	}
	g.declared = len(g.keys)
	if core.GroupDistinct {
		sets = distinctSets(sets)
	}
	if g.hasSets && (len(sets) > 1 || len(sets[0]) < len(g.keys)) {
		g.sets = sets
	}
	return g, nil
}

// keySet is a set of positions in grouping.keys. It fits the keys of a GROUP BY clause, because grouping.columns limits them.
type keySet [targetsMax]bool

func makeKeySet(keys []int) (has keySet) {
	for _, key := range keys {
		has[key] = true
	}
	return has
}

// union returns the keys of a, followed by the other keys of b.
func union(a, b []int) []int {
	has, out := makeKeySet(a), slices.Clone(a)
	for _, key := range b {
		if !has[key] {
			has[key], out = true, append(out, key)
		}
	}
	return out
}

func distinctSets(sets [][]int) [][]int {
	seen := map[keySet]bool{}
	return slices.DeleteFunc(sets, func(s []int) bool {
		has := makeKeySet(s)
		repeated := seen[has]
		seen[has] = true
		return repeated
	})
}

// expand returns the grouping sets of a GROUP BY item, each as positions in keys.
func (g *grouping) expand(e ast.Expr, targets []target) ([][]int, error) {
	gs, ok := e.(*ast.GroupingSet)
	if !ok {
		s, err := g.columns(e, targets)
		return [][]int{s}, err
	}
	switch gs.Kind {
	case ast.GroupingEmpty:
		return [][]int{{}}, nil
	case ast.GroupingSets:
		var out [][]int
		for _, it := range gs.Items {
			alt, err := g.expand(it, targets)
			if err != nil {
				return nil, err
			}
			if err := checkSetCount(len(out)+len(alt), gs); err != nil {
				return nil, err
			}
			out = append(out, alt...)
		}
		return out, nil
	}
	parts := make([][]int, len(gs.Items))
	for i, it := range gs.Items {
		s, err := g.columns(it, targets)
		if err != nil {
			return nil, err
		}
		parts[i] = s
	}
	var out [][]int
	if gs.Kind == ast.GroupingRollup {
		if err := checkSetCount(len(parts)+1, gs); err != nil {
			return nil, err
		}
		out = append(out, nil)
		for i, p := range parts {
			out = append(out, union(out[i], p))
		}
		slices.Reverse(out)
		return out, nil
	}
	if len(parts) > 12 {
		return nil, errorf(sqlstate.TooManyColumns, gs.Pos, "CUBE is limited to 12 elements")
	}
	for mask := 1<<len(parts) - 1; mask >= 0; mask-- {
		var s []int
		for i, p := range parts {
			if mask&(1<<(len(parts)-1-i)) != 0 {
				s = union(s, p)
			}
		}
		out = append(out, s)
	}
	return out, nil
}

// columns adds the grouping key of an item, or several keys for a row in parentheses.
func (g *grouping) columns(e ast.Expr, targets []target) ([]int, error) {
	if row, ok := e.(*ast.Row); ok && !row.Explicit {
		var out []int
		for _, el := range row.Elems {
			s, err := g.columns(el, targets)
			if err != nil {
				return nil, err
			}
			out = union(out, s)
		}
		return out, nil
	}
	b := g.b
	output := -1
	var err error
	switch e := e.(type) {
	case *ast.Number:
		if output, err = position(e, len(targets), "GROUP BY"); err != nil {
			return nil, err
		}
	case *ast.String, *ast.Bool, *ast.Null, *ast.BitString:
		return nil, errorf(sqlstate.SyntaxError, e.Position(), "non-integer constant in GROUP BY")
	case *ast.ColumnRef:
		// In GROUP BY, a name refers to an input column first and to an output column second.
		isInput := func(it *nsItem) bool {
			_, n := it.find(e.Parts[0])
			return n > 0 && it.colsVisible
		}
		if len(e.Parts) == 1 && !slices.ContainsFunc(b.level.items, isInput) {
			output = slices.IndexFunc(targets, func(t target) bool { return t.name == e.Parts[0] })
		}
	}
	var x expr.Expr
	if output >= 0 {
		x = targets[output].x
	} else {
		if x, err = b.exprIn(inGroupBy, e); err != nil {
			return nil, err
		}
		x = expr.ToKnown(b.s, x)
		if i := sameSubqueries(e, x, targets); i >= 0 {
			x = targets[i].x
			for j := i + 1; j < len(targets); j++ {
				if sameSubqueries(e, x, targets[j:j+1]) == 0 {
					targets[j].x = x
				}
			}
		}
	}
	if source := e; plan.HasSubquery(x) {
		if output >= 0 && targets[output].source != nil {
			source = targets[output].source
		}
		g.bySyntax[ast.Encode(source)] = x
	}
	used := b.level.inputsOf(x)
	if slices.ContainsFunc(b.level.aggs, func(a plan.AggItem) bool { return used.Has(a.ID) }) {
		return nil, errorf(sqlstate.GroupingError, b.level.aggPos, "aggregate functions are not allowed in GROUP BY")
	}
	for _, call := range b.level.grouping {
		if used.Has(call.id) {
			return nil, errorf(sqlstate.GroupingError, call.pos, "aggregate functions are not allowed in GROUP BY")
		}
	}
	if slices.ContainsFunc(b.level.windows, func(w windowUse) bool { return used.Has(w.item.ID) }) {
		return nil, errorf(sqlstate.WindowingError, e.Position(), "window functions are not allowed in GROUP BY")
	}
	if err := checkEquatable(x.Type(), e.Position()); err != nil {
		return nil, err
	}
	if g.hasSets || expr.Has(x, expr.CallsVolatile) {
		return []int{g.outputKey(x, output, targets)}, checkTargetCount(len(g.keys))
	}
	keys := []int{g.key(x)}
	if row, ok := x.(*expr.RowExpr); ok && row.WholeRow { // a subquery refers to such a row by its columns
		keys = union(keys, lists.Map(row.Fields, g.key))
	}
	return keys, checkTargetCount(len(g.keys))
}

// inputsOf returns the columns that x uses, including those in the arguments of its set-returning calls.
func (lv *level) inputsOf(x expr.Expr) plan.ColSet {
	used := plan.UsedBy(x)
	for _, calls := range slices.Backward(lv.sets) {
		for _, f := range calls {
			if used.Has(f.Cols[0]) {
				used.AddUsed(f.Call)
			}
		}
	}
	return used
}

// sameSubqueries returns the first target that is written like e, if e has a subquery. Otherwise it returns -1. x is the bound form
// of e. expr.Key does not find such targets, because each subquery has its own plan.
func sameSubqueries(e ast.Expr, x expr.Expr, targets []target) int {
	if !plan.HasSubquery(x) {
		return -1
	}
	tree := ast.Encode(e)
	return slices.IndexFunc(targets, func(t target) bool { return t.source != nil && plan.HasSubquery(t.x) && ast.Encode(t.source) == tree })
}

func (g *grouping) key(x expr.Expr) int {
	k := expr.Key(x)
	if known, ok := g.byKey[k]; ok {
		return known.position
	}
	id := plan.NoCol
	if ref, ok := x.(*expr.ColumnRef); ok && g.b.owner[ref.Ordinal] == g.b.level {
		id = plan.ColID(ref.Ordinal)
	} else {
		id = g.b.columnFor("?column?", x)
	}
	g.byKey[k] = groupKey{len(g.keys), id}
	g.keys = append(g.keys, plan.Item{ID: id, Expr: x})
	return len(g.keys) - 1
}

// outputKey is like key for a volatile item, or one of grouping sets. output is the output column that the item names by its alias or
// position. If it is -1, the item stands for the first output column with its expression.
//
// As in PostgreSQL, two output columns with the same expression are two keys, so a grouping set can omit one of them. Other uses of
// the expression get the value of the leftmost such column, but GROUPING reports on the one that GROUP BY names first.
func (g *grouping) outputKey(x expr.Expr, output int, targets []target) int {
	if g.byOutput == nil {
		g.byOutput = map[int]int{}
		for _, t := range targets {
			g.outputs = append(g.outputs, expr.Key(t.x))
		}
	}
	k := expr.Key(x)
	if output < 0 {
		if output = slices.Index(g.outputs, k); output < 0 {
			return g.key(x)
		}
	}
	if i, ok := g.byOutput[output]; ok {
		return i
	}
	i := g.key(x)
	for other, otherKey := range g.outputs {
		if leftmost, ok := g.byOutput[other]; ok && otherKey == k {
			i = len(g.keys)
			column := g.b.md.Columns[g.keys[leftmost].ID]
			g.keys = append(g.keys, plan.Item{ID: g.b.newColumn(column.ShownAs(column.Name)), Expr: x})
			if output < other {
				g.keys[i].ID, g.keys[leftmost].ID = g.keys[leftmost].ID, g.keys[i].ID
			}
			break
		}
	}
	g.byOutput[output] = i
	return i
}

func checkEquatable(t *types.T, pos ast.Pos) error {
	if t.Equatable() {
		return nil
	}
	return errorf(sqlstate.UndefinedFunction, pos, "could not identify an equality operator for type %s", t.Plain())
}

// apply adds the Aggregate node above node, and rewrites the expressions that are evaluated above it. It only checks the unused ones.
func (g *grouping) apply(node plan.Node, targets []target, order, on []sortItem, having expr.Expr, unused []expr.Expr) (plan.Node, error) {
	b := g.b
	lv := b.level
	keys := plan.ColSet{}
	for _, k := range g.keys {
		keys.AddUsed(k.Expr)
	}
	node = lv.projectSets(node, keys)
	g.agg = &plan.Aggregate{Input: node, Keys: g.keys, Sets: g.sets, GroupingID: plan.NoCol}
	g.plain, g.made = plan.ColSet{}, plan.ColSet{}
	for _, k := range g.keys {
		g.made.Add(k.ID)
		if _, ok := k.Expr.(*expr.ColumnRef); ok {
			g.plain.Add(k.ID)
		}
	}
	for _, a := range lv.aggs {
		g.made.Add(a.ID)
	}
	for _, w := range lv.windows {
		g.made.Add(w.item.ID)
	}
	for _, s := range lv.sets {
		for _, f := range s {
			g.made.Add(f.Cols...)
		}
	}
	if len(g.sets) > 0 {
		g.agg.GroupingID = b.newColumn(plan.Column{Name: "grouping", T: types.Int8, NotNull: true})
		g.made.Add(g.agg.GroupingID)
	}
	var below []plan.Item // the values of GROUPING in subqueries
	inHaving := plan.ColSet{}
	if having != nil {
		inHaving.AddUsed(having)
	}
	for _, u := range lv.grouping {
		// PostgreSQL reports a wrong GROUPING before an ungrouped column, but examines HAVING after all other clauses.
		x, err := g.groupingValue(u)
		if err != nil && (u.below || !inHaving.Has(u.id)) {
			return nil, err
		}
		if u.below {
			below = append(below, plan.Item{ID: u.id, Expr: x})
			g.made.Add(u.id)
		}
	}
	var err error
	rewrite := func(x expr.Expr) expr.Expr {
		if x == nil || err != nil {
			return x
		}
		var r expr.Expr
		r, err = g.rewrite(x)
		return r
	}
	// A key by which rows are sorted stands for the grouping key, even if it is a constant.
	rewriteKey := func(x expr.Expr) expr.Expr {
		if x != nil && g.hasSets {
			if key, ok := g.byKey[expr.Key(x)]; ok {
				return b.md.Ref(key.column)
			}
		}
		return rewrite(x)
	}
	for i := range targets {
		if key, ok := g.byOutput[i]; ok {
			targets[i].x = b.md.Ref(g.keys[key].ID)
		} else {
			targets[i].x = rewrite(targets[i].x)
		}
	}
	having = rewrite(having)
	for i := range order {
		order[i].x = rewriteKey(order[i].x)
	}
	for i := range on {
		on[i].x = rewriteKey(on[i].x)
	}
	for i := range lv.windows {
		u := &lv.windows[i]
		u.item.Call = u.item.Call.MapExprs(rewrite)
		spec := *u.spec
		spec.order = plan.MapSort(spec.order, rewriteKey)
		spec.partition = plan.MapAll(spec.partition, rewriteKey)
		u.spec = &spec
	}
	for _, x := range unused {
		rewriteKey(x)
	}
	for i := range lv.sets {
		lv.sets[i] = plan.MapFuncs(lv.sets[i], rewrite)
	}
	if err != nil {
		return nil, err
	}
	for _, a := range lv.aggs {
		if err := g.checkDirectArgs(a.Call); err != nil {
			return nil, err
		}
	}
	// Binding ORDER BY may have added aggregates to the list.
	g.agg.Aggs, g.agg.Keys = lv.aggs, g.keys
	node = g.agg
	if len(g.keys)+len(lv.aggs) == 0 && g.sets == nil { // the result is one row, whatever the tables contain
		g.agg.Input = &plan.Limit{Input: g.agg.Input, Count: expr.NewConst(types.Int8, types.NewInt(0))}
	}
	if len(below) > 0 {
		below = append(below, b.md.PassAll(g.agg.Columns(nil))...)
		node = &plan.Project{Input: node, Items: below}
	}
	if having != nil {
		node = &plan.Filter{Input: node, Conds: expr.Conjuncts(having)}
	}
	return node, nil
}

// rewrite replaces grouping keys in e by references to the aggregate's columns. It fails if e uses an ungrouped column.
func (g *grouping) rewrite(e expr.Expr) (expr.Expr, error) {
	b := g.b
	if key, ok := g.byKey[expr.Key(e)]; ok {
		if g.hasSets && isConstantKey(e) {
			return e, nil // a grouping set that omits a constant does not change its other uses
		}
		return b.md.Ref(key.column), nil
	}
	if id := virtualColumn(e); id != plan.NoCol && b.owner[id] == b.level && g.primaryKey(id) == nil {
		return nil, g.errUngrouped(id, b.positions.Refs[e.(*expr.Cast).Column], false)
	}
	switch e := e.(type) {
	case *expr.ColumnRef:
		id := plan.ColID(e.Ordinal)
		for _, u := range b.level.grouping {
			if u.id == id {
				return g.groupingValue(u)
			}
		}
		if b.owner[id] != b.level || g.made.Has(id) || g.dependent(id) {
			return e, nil
		}
		return nil, g.errUngrouped(id, b.positions.Refs[e], false)
	case *expr.Subquery:
		return g.rewriteSubquery(e)
	}
	children := e.Children()
	if len(children) == 0 {
		return e, nil
	}
	out := make([]expr.Expr, len(children))
	changed := false
	for i, c := range children {
		x, err := g.rewrite(c)
		if err != nil {
			return nil, err
		}
		out[i] = x
		changed = changed || x != c
	}
	if !changed {
		return e, nil
	}
	return e.WithChildren(out), nil
}

// isConstantKey reports whether e consists of constants and parameters. A virtual column is a column, whatever its expression is.
func isConstantKey(e expr.Expr) bool {
	constant := !expr.Has(e, expr.PerExecution&^expr.ReadsParams)
	expr.Walk(e, func(part expr.Expr) bool {
		constant = constant && virtualColumn(part) == plan.NoCol
		return constant
	})
	return constant
}

// rewriteSubquery is rewrite for a subquery. The query itself may only use grouped columns. The left side of IN, ANY or ALL may also
// use grouped expressions.
func (g *grouping) rewriteSubquery(e *expr.Subquery) (expr.Expr, error) {
	b := g.b
	if e.Test != nil {
		test, err := g.rewrite(e.Test)
		if err != nil {
			return nil, err
		}
		if test != e.Test {
			changed := *e
			changed.Test, e = test, &changed
		}
	}
	for id := range plan.FreeColumns(e.Plan.(*plan.Subplan).Root) {
		if b.owner[id] != b.level || g.made.Has(id) || g.dependent(id) {
			continue
		}
		return nil, g.errUngrouped(id, b.lastUse(id, ast.NoPos), true)
	}
	return e, nil
}

// primaryKey returns the primary key of a column's table if all grouping sets include it. Otherwise it returns nil.
func (g *grouping) primaryKey(id plan.ColID) *catalog.Index {
	c := &g.b.md.Columns[id]
	if c.Rel == nil || c.Rel.Table == nil || g.b.owner[id] != g.b.level {
		return nil
	}
	pk := c.Rel.Table.PrimaryKey()
	if pk == nil || pk.Deferrable {
		return nil
	}
	for _, pc := range pk.Columns {
		ord := c.Rel.Table.MustOrdinal(pc.Num)
		key := c.Rel.Cols[ord]
		if !g.plain.Has(key) || slices.ContainsFunc(g.sets, func(set []int) bool {
			return !slices.ContainsFunc(set, func(i int) bool {
				ref, ok := g.keys[i].Expr.(*expr.ColumnRef)
				return ok && plan.ColID(ref.Ordinal) == key
			})
		}) {
			return nil
		}
	}
	return pk
}

// dependent reports whether a column functionally depends on the keys, because they include the primary key of its table. If so,
// it adds the column to the keys.
func (g *grouping) dependent(id plan.ColID) bool {
	c, pk := &g.b.md.Columns[id], g.primaryKey(id)
	if pk == nil {
		return false
	}
	g.b.use(pk.ConstraintOID) // without the primary key, the query would be invalid
	if !c.Rel.Only && len(c.Rel.Table.InheritedBy) > 0 {
		// The key is not unique over the children. As in PostgreSQL, the column has the value of any row of the group.
		x, err := g.b.pc.Registry.Call(g.b.s, "spanlite_first", []expr.Expr{g.b.md.Ref(id)}, expr.CallOptions{})
		if err != nil {
			return false
		}
		g.b.level.aggs = append(g.b.level.aggs, plan.AggItem{ID: id, Call: &plan.AggCall{Call: x.(*expr.Call)}})
		g.made.Add(id)
		return true
	}
	at := g.key(g.b.md.Ref(id))
	for i, set := range g.sets {
		if !slices.Contains(set, at) { // the key may be beyond the size of a keySet
			g.sets[i] = append(set, at)
		}
	}
	g.made.Add(id)
	return true
}

func (g *grouping) errUngrouped(id plan.ColID, pos ast.Pos, sub bool) error {
	c := &g.b.md.Columns[id]
	name := c.Name
	for _, it := range g.b.level.items {
		for _, nc := range it.cols {
			if nc.id == id && it.shownName() != "" {
				name = it.shownName() + "." + nc.name
			}
		}
	}
	if sub {
		return errorf(sqlstate.GroupingError, pos, "subquery uses ungrouped column %q from outer query", name)
	}
	return errorf(sqlstate.GroupingError, pos, "column %q must appear in the GROUP BY clause or be used in an aggregate function", name)
}

// groupingValue returns the value of GROUPING(...): an integer with one bit for each argument. A bit is set if the argument is
// not in the row's grouping set.
func (g *grouping) groupingValue(u groupingUse) (expr.Expr, error) {
	b := g.b
	int4 := func(n int) expr.Expr { return expr.NewConst(types.Int4, types.NewInt(int64(n))) }
	op := func(name string, l, r expr.Expr) expr.Expr {
		x, err := b.pc.Registry.Operator(b.s, name, l, r)
		if err != nil {
			panic("plan: no operator " + name + " for grouping: " + err.Error())
		}
		return x
	}
	var out expr.Expr = int4(0)
	for k, a := range u.args {
		if plan.HasSubquery(a) {
			a = cmp.Or(g.bySyntax[ast.Encode(u.exprs[k])], a)
		}
		key, ok := g.byKey[expr.Key(a)]
		if !ok || key.position >= g.declared {
			return nil, errorf(sqlstate.GroupingError, location(u.exprs[k]), "arguments to GROUPING must be grouping expressions of the associated query level")
		}
		if g.agg.GroupingID == plan.NoCol {
			continue
		}
		bit, err := expr.NewCast(b.s, op("&", op(">>", b.md.Ref(g.agg.GroupingID), int4(key.position)), expr.NewConst(types.Int8, types.NewInt(1))), types.Int4)
		if err != nil {
			return nil, err
		}
		out = op("|", op("<<", out, int4(1)), bit)
	}
	return out, nil
}

// checkDirectArgs checks that the direct arguments of an ordered-set aggregate have one value in each group.
func (g *grouping) checkDirectArgs(c *plan.AggCall) error {
	for _, arg := range c.Call.Args[:c.Direct] {
		x, err := g.rewrite(arg)
		if e, ok := errors.AsType[*sqlstate.Error](err); ok {
			return e.WithDetail("Direct arguments of an ordered-set aggregate must use only grouped columns.")
		} else if err != nil {
			return err
		}
		used := plan.UsedBy(x)
		for i, key := range g.keys {
			if used.Has(key.ID) && slices.ContainsFunc(g.sets, func(set []int) bool { return !slices.Contains(set, i) }) {
				return sqlstate.Unsupported("a direct argument of an ordered-set aggregate that a grouping set omits")
			}
		}
	}
	return nil
}
