package bind

import (
	"cmp"
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// INSERT, UPDATE, DELETE and MERGE can have a simple view as their target. They then write the underlying table. A view is simple
// if it satisfies PostgreSQL's conditions for automatically updatable views (view_query_is_auto_updatable). The statement uses
// the view's column names, and can only change rows that the view shows.

// writeTarget is the target of INSERT, UPDATE, DELETE or MERGE: a table, or a view over a table.
type writeTarget struct {
	// table is the table that is written. access records its use. role needs the privileges on it (see Access.Role).
	//
	// If instead is set, it is this view, and table has its columns. The view has INSTEAD OF triggers or rules for the statement.
	table   *catalog.Table
	instead *catalog.View
	access  *plan.Access
	role    catalog.ID
	// only says that the statement or the lowest view names the table with ONLY.
	only bool
	// merges says that the statement is a MERGE.
	merges bool
	// names is a copy of table with the name, column names and defaults of the view. Without a view it is table itself.
	names *catalog.Table
	// cols are the view's columns. It is nil for a table.
	cols []viewColumn
	// views are the views between the statement and the table, the lowest first.
	views []viewAbove
}

// viewAbove is one of the views through which a table is written.
type viewAbove struct {
	view   *catalog.View
	access *plan.Access
	core   *ast.SelectCore
}

// viewColumn is a column of a view.
type viewColumn struct {
	name string
	num  catalog.AttNum
	// ord is the ordinal of the table column, or -1 if the view column cannot be written.
	ord int
	// readOnlyView is the view that makes the column read-only, and readOnlyColumn is the column's name in that view. why is the
	// reason, for the error message.
	why, readOnlyView, readOnlyColumn string
	// nums are the numbers of the column in each of writeTarget.views.
	nums []catalog.AttNum
	// byDefault is the default that a view defines for the column. If several nested views do, the default of the outermost one
	// is used. If none does, byDefault is nil and the table's default is used.
	byDefault *catalog.Expr
}

// viewTarget finds the table that a write to a view changes.
func (b *binder) viewTarget(v *catalog.View, te *ast.TableRef, privileges uint32) (*writeTarget, error) {
	done, err := b.expandView(v, te.Pos)
	if err != nil {
		return nil, err
	}
	defer done()
	q, err := b.pc.Trees().Query(b.ctx, v.Query)
	if err != nil {
		return nil, err
	}
	var core *ast.SelectCore
	var why string
	err = b.within(v, func() error {
		core, why, err = b.updatable(q)
		return err
	})
	if err != nil {
		return nil, err
	}
	if why != "" {
		return nil, b.notUpdatable(v, te, privileges, why)
	}
	access := b.access(v, privileges)
	var t *writeTarget
	err = b.within(v, func() error {
		t, err = b.target(core.From[0].(*ast.TableRef), privileges)
		return err
	})
	if err != nil {
		return nil, err
	}
	below := t.columns()
	from := &nsItem{}
	for i, c := range below {
		from.cols = append(from.cols, nsCol{name: c.name, id: plan.ColID(i), num: int16(c.num)})
	}
	ref := core.From[0].(*ast.TableRef)
	from.cols = labelled(from.cols, ref.Source)
	if err := b.aliasColumns(from, ref.Alias); err != nil {
		return nil, err
	}
	t.cols = nil
	t.names = &catalog.Table{Header: v.Header, Columns: slices.Clone(t.table.Columns)}
	for i := range t.names.Columns {
		t.names.Columns[i].Name, t.names.Columns[i].Hidden = "", true
	}
	writable := false
	for i, c := range v.Columns {
		col := viewColumn{ord: -1, why: "are not columns of their base relation", readOnlyView: v.Name, readOnlyColumn: c.Name}
		if ref, ok := core.Targets[i].Expr.(*ast.ColumnRef); ok {
			if at, n := from.find(ref.Parts[len(ref.Parts)-1]); n == 1 {
				col, writable = below[at], true
			}
		}
		col.nums = append(slices.Clip(col.nums), c.Num)
		if c.Default != nil {
			col.byDefault = c.Default
		}
		col.name, col.num = c.Name, c.Num
		if col.ord >= 0 {
			if n := &t.names.Columns[col.ord]; n.Hidden {
				n.Name, n.Hidden = c.Name, false
				if col.byDefault != nil {
					n.Default = col.byDefault
				}
			}
		}
		t.cols = append(t.cols, col)
	}
	if !writable && privileges != catalog.PrivDelete {
		return nil, b.notUpdatable(v, te, privileges, "that have no updatable columns")
	}
	t.views = append(t.views, viewAbove{view: v, access: access, core: core})
	return t, nil
}

// UpdatableColumns returns the writable columns of a view. If the view has none, it returns an error whose Detail is the reason.
func UpdatableColumns(ctx context.Context, pc *Context, v *catalog.View) ([]catalog.AttNum, error) {
	b := newBinder(ctx, pc)
	_, pop := b.push()
	defer pop()
	w, err := b.viewTarget(v, &ast.TableRef{Pos: ast.NoPos}, catalog.PrivUpdate)
	if err != nil {
		return nil, err
	}
	var out []catalog.AttNum
	for i, c := range w.cols {
		if c.ord >= 0 {
			out = append(out, v.Columns[i].Num)
		}
	}
	return out, nil
}

const allEvents = catalog.TriggerInsert | catalog.TriggerUpdate | catalog.TriggerDelete

// UpdatableEvents returns the kinds of changes that a relation supports. A table supports all. A view supports those for which it
// has an unconditional DO INSTEAD rule, and those that its query allows. If triggers is set, INSTEAD OF triggers count as well.
// cols are the columns that may be changed. Nil means all.
func UpdatableEvents(ctx context.Context, pc *Context, rel catalog.Relation, triggers bool, cols []catalog.AttNum) catalog.TriggerType {
	b := newBinder(ctx, pc)
	_, pop := b.push()
	defer pop()
	return b.updatableEvents(rel, triggers, cols)
}

func (b *binder) updatableEvents(rel catalog.Relation, triggers bool, cols []catalog.AttNum) catalog.TriggerType {
	if t, ok := rel.(*catalog.Table); ok && !t.Materialized() {
		return allEvents
	}
	v, ok := rel.(*catalog.View)
	if !ok {
		return 0
	}
	events := v.AsTable().Replaced(triggers)
	if events == allEvents {
		return events
	}
	b.belowView(v, func(core *ast.SelectCore, below catalog.Relation) {
		te := core.From[0].(*ast.TableRef)
		from := &nsItem{}
		for _, c := range below.Cols() {
			if !c.Dropped && !c.Hidden {
				from.cols = append(from.cols, nsCol{name: c.Name, id: plan.ColID(c.Num), num: int16(c.Num)})
			}
		}
		from.cols = labelled(from.cols, te.Source)
		if b.aliasColumns(from, te.Alias) != nil {
			return // the view's query cannot be written
		}
		used := []catalog.AttNum{}
		for i, c := range v.Columns {
			if ref, ok := core.Targets[i].Expr.(*ast.ColumnRef); ok && (cols == nil || slices.Contains(cols, c.Num)) {
				if num, n := from.find(ref.Parts[len(ref.Parts)-1]); n == 1 {
					used = append(used, catalog.AttNum(num))
				}
			}
		}
		byQuery := allEvents
		if len(used) == 0 {
			byQuery = catalog.TriggerDelete
		}
		events |= byQuery & b.updatableEvents(below, triggers, used)
	})
	return events
}

// belowView calls fn within a view, with its SELECT and the relation that it reads. It does nothing if the view's query cannot be
// written, which includes a query with errors.
func (b *binder) belowView(v *catalog.View, fn func(core *ast.SelectCore, below catalog.Relation)) {
	done, err := b.expandView(v, ast.NoPos)
	if err != nil {
		return
	}
	defer done()
	q, err := b.pc.Trees().Query(b.ctx, v.Query)
	if err != nil {
		return
	}
	_ = b.within(v, func() error { // after an error, fn has not been called
		core, why, err := b.updatable(q)
		if err != nil || why != "" {
			return err
		}
		below, err := b.cat.ResolveRelation(b.ctx, ObjectName(core.From[0].(*ast.TableRef).Name))
		if err == nil {
			fn(core, below)
		}
		return err
	})
}

// updatable returns the SELECT of a view's query if the view can be written. Otherwise why is the reason, in PostgreSQL's words.
func (b *binder) updatable(q *ast.Select) (core *ast.SelectCore, why string, err error) {
	core, ok := q.Body.(*ast.SelectCore)
	if !ok {
		if _, ok := q.Body.(*ast.SetOp); ok {
			return nil, "containing UNION, INTERSECT, or EXCEPT", nil
		}
		return nil, "that do not select from a single table or view", nil
	}
	calls, err := b.callsOf(core.Targets, q.OrderBy)
	if err != nil {
		return nil, "", err
	}
	switch {
	case core.Distinct:
		return nil, "containing DISTINCT", nil
	case len(core.GroupBy) > 0:
		return nil, "containing GROUP BY", nil
	case core.Having != nil:
		return nil, "containing HAVING", nil
	case q.With != nil:
		return nil, "containing WITH", nil
	case q.Limit != nil || q.Offset != nil:
		return nil, "containing LIMIT or OFFSET", nil
	case calls[expr.AggregateFunction]:
		return nil, "that return aggregate functions", nil
	case calls[expr.WindowFunction]:
		return nil, "that return window functions", nil
	case calls[expr.SetFunction]:
		return nil, "that return set-returning functions", nil
	}
	if len(core.From) == 1 {
		if te, ok := core.From[0].(*ast.TableRef); ok {
			if te.Sample != nil {
				return nil, "containing TABLESAMPLE", nil
			}
			rel, err := b.cat.ResolveRelation(b.ctx, ObjectName(te.Name))
			if t, isTable := rel.(*catalog.Table); err != nil || rel.DescKind() != catalog.KindSequence && !(isTable && t.Materialized()) {
				core.Targets = withoutStars(core.Targets, te)
				return core, "", err
			}
		}
	}
	return nil, "that do not select from a single table or view", nil
}

// callsOf returns the kinds of the functions that the given parts of a query call. It does not look into subqueries.
func (b *binder) callsOf(parts ...any) (calls map[expr.FunctionKind]bool, err error) {
	calls, below := map[expr.FunctionKind]bool{}, map[any]bool{}
	ast.EachNode(parts, func(node any) {
		switch node := node.(type) {
		case *ast.Select:
			ast.EachNode(node, func(n any) { below[n] = true })
		case *ast.FuncCall:
			if below[node] {
				return
			}
			if node.Over != nil {
				calls[expr.WindowFunction] = true
				return
			}
			if node.IsJSON(ast.JSONArrayAgg, ast.JSONObjectAgg) {
				calls[expr.AggregateFunction] = true
			}
			fns, usersOnly, cause := b.userFunctions(node)
			if !usersOnly {
				fns = append(fns, b.pc.Registry.Functions(node.Name.Name)...)
			}
			for _, f := range fns {
				calls[f.Kind] = true
			}
			err = cmp.Or(err, cause)
		}
	})
	return calls, err
}

// notUpdatable returns the error for a view that the statement cannot write.
func (b *binder) notUpdatable(v *catalog.View, te *ast.TableRef, privileges uint32, why string) *sqlstate.Error {
	if m := b.level.merge; m != nil {
		return m.notUpdatable(v, why)
	}
	return notUpdatable(v, te, privileges, why)
}

// viewVerbs has the words for each kind of change in the errors about views.
var viewVerbs = map[uint32][3]string{
	catalog.PrivInsert: {"insert into", "inserting into", "INSERT"},
	catalog.PrivUpdate: {"update", "updating", "UPDATE"},
	catalog.PrivDelete: {"delete from", "deleting from", "DELETE"},
}

func notUpdatable(v *catalog.View, te *ast.TableRef, privileges uint32, why string) *sqlstate.Error {
	what := viewVerbs[privileges]
	return errorf(sqlstate.ObjectNotInPrereqState, ast.NoPos, "cannot %s view %q", what[0], v.Name).
		WithDetail("Views %s are not automatically updatable.", why).
		WithHint("To enable %s the view, provide an INSTEAD OF %s trigger or an unconditional ON %s DO INSTEAD rule.", what[1], what[2], what[2])
}

// columns returns the columns that the statement sees.
func (t *writeTarget) columns() []viewColumn {
	if t.cols != nil {
		return t.cols
	}
	var out []viewColumn
	for i, c := range t.table.Live {
		out = append(out, viewColumn{name: c.Name, num: c.Num, ord: i})
	}
	return out
}

// namedColumn returns the column whose default SET name = DEFAULT assigns to c. Unlike INSERT, it ignores the defaults below the view
// that the statement names, as in PostgreSQL. An identity column that accepts no other value keeps its default.
func (t *writeTarget) namedColumn(c *catalog.Column, name string) *catalog.Column {
	if len(t.views) == 0 || c.Identity == 'a' {
		return c
	}
	columns := t.views[len(t.views)-1].view.Columns
	return &columns[slices.IndexFunc(columns, func(c catalog.Column) bool { return c.Name == name })]
}

// column finds the target column of an INSERT or UPDATE. privilege is PrivInsert or PrivUpdate.
func (t *writeTarget) column(c *ast.InsertColumn, privilege uint32) (int, error) {
	for _, col := range t.columns() {
		if col.name == c.Name {
			return t.writes(&col, privilege)
		}
	}
	if privilege == catalog.PrivUpdate && t.cols == nil && catalog.SystemColumn(c.Name) != nil {
		return 0, errorf(sqlstate.FeatureNotSupported, c.Pos, "cannot assign to system column %q", c.Name)
	}
	e := errorf(sqlstate.UndefinedColumn, c.Pos, "column %q of relation %q does not exist", c.Name, t.names.Name)
	if privilege == catalog.PrivUpdate && len(c.Indirection) > 0 && c.Name == t.names.Name {
		e.Hint = "SET target columns cannot be qualified with the relation name."
	}
	return 0, e
}

// writes returns the table ordinal of a column that the statement writes. It fails if the view column is read-only. It also
// records that the privilege is needed on the column in each view.
func (t *writeTarget) writes(c *viewColumn, privilege uint32) (int, error) {
	if c.ord < 0 {
		verb := "update"
		if privilege == catalog.PrivInsert {
			verb = "insert into"
		}
		if t.merges {
			verb = "merge into"
		}
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "cannot %s column %q of view %q", verb, c.readOnlyColumn, c.readOnlyView).
			WithDetail("View columns that %s are not updatable.", c.why)
	}
	for i, num := range c.nums {
		t.views[i].access.Writes(num, privilege)
	}
	return c.ord, nil
}

// writesFirst calls writes for the first n columns, if an INSERT has no column list.
func (t *writeTarget) writesFirst(s *ast.Insert, n int) error {
	if len(s.Columns) > 0 {
		return nil
	}
	cols := t.columns()
	for i := range min(n, len(cols)) {
		ord, err := t.writes(&cols[i], catalog.PrivInsert)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(cols[:i], func(c viewColumn) bool { return c.ord == ord }) {
			return assignedTwice(t.table, ord)
		}
	}
	return nil
}

// needs adds required privileges on the table and the views.
func (t *writeTarget) needs(privileges uint32) {
	t.access.Needs(privileges)
	for i := range t.views {
		t.views[i].access.Needs(privileges)
	}
}

// item returns a FROM item for a row of the table, with the columns and names that the statement sees. te is the target.
func (t *writeTarget) item(b *binder, te *ast.TableRef, cols []plan.ColID, r *plan.Relation) (*nsItem, error) {
	it, err := b.through(t, cols, r, nil)
	if err == nil {
		b.nameItem(it, te)
	}
	return it, err
}

// through returns a FROM item for a table row as the highest view shows it. If visit is not nil, it is called for each view, the
// lowest first. from is the FROM item of the view's query.
func (b *binder) through(t *writeTarget, cols []plan.ColID, r *plan.Relation, visit func(v *viewAbove, from *nsItem) error) (*nsItem, error) {
	it := b.rowItem(t.table, t.table.Name, cols, r)
	for i := range t.views {
		v := &t.views[i]
		ref := v.core.From[0].(*ast.TableRef)
		from := *it
		from.table, from.cols = ref.Name.Name, slices.Clone(it.cols)
		b.nameItem(&from, ref)
		if err := b.aliasColumns(&from, ref.Alias); err != nil {
			return nil, err
		}
		if visit != nil {
			if err := visit(v, &from); err != nil {
				return nil, err
			}
		}
		it = &nsItem{table: v.view.Name, schema: v.view.Schema, source: v.view, rel: r, view: true, relVisible: true, colsVisible: true}
		for j, c := range v.view.Columns {
			it.cols = append(it.cols, nsCol{name: c.Name, id: b.shownColumn(v, j, &from, it), num: int16(c.Num)})
		}
	}
	return it, nil
}

// shownAs identifies a column of a view.
type shownAs struct {
	view catalog.ID
	num  catalog.AttNum
}

// shownColumn returns the ColID of column i of a view. from is the FROM item of the view's query. before contains the preceding
// columns of the view.
func (b *binder) shownColumn(v *viewAbove, i int, from, before *nsItem) plan.ColID {
	c, target := &v.view.Columns[i], v.core.Targets[i].Expr
	id := plan.NoCol
	if ref, ok := target.(*ast.ColumnRef); ok {
		if found, n := from.find(ref.Parts[len(ref.Parts)-1]); n == 1 && !slices.ContainsFunc(before.cols, func(c nsCol) bool { return c.id == found }) {
			id = found
		}
	}
	if id == plan.NoCol {
		id = b.newColumn(plan.Column{Name: c.Name, T: c.ValueType()})
		b.compute(id, func() (x expr.Expr, err error) {
			err = b.over(v, from, inTargets, func() error {
				if x, err = b.expr(target); err == nil {
					x = expr.ToKnown(b.s, x)
				}
				return err
			})
			return x, err
		})
	}
	col := &b.md.Columns[id]
	col.View, col.ViewNum = v.view.ID, c.Num
	b.showsAs(id, v.access, c.Num)
	return id
}

// over calls fn to bind a part of a view's query. from is the FROM item of that query.
func (b *binder) over(v *viewAbove, from *nsItem, c clause, fn func() error) error {
	defer b.level.see(from)()
	return unplaced(b.within(v.view, func() error { return b.in(c, fn) }))
}

// value returns a reference to a column. For a computed column of a written view, it returns the expression.
func (b *binder) value(id plan.ColID, pos ast.Pos) (expr.Expr, error) {
	if it := b.written; it != nil && slices.ContainsFunc(it.cols, func(c nsCol) bool { return c.id == id }) {
		return nil, errorf(sqlstate.InvalidColumnReference, pos, "invalid reference to FROM-clause entry for table %q", it.name).
			WithHint("There is an entry for table %q, but it cannot be referenced from this part of the query.", it.name)
	}
	if compute, ok := b.computed[id]; ok {
		b.selects(id)
		x, err := compute()
		if virtualColumn(x) == id {
			b.positions.Refs[x.(*expr.Cast).Column] = pos
		}
		if err == nil {
			b.shown[x] = shownAs{b.md.Columns[id].View, b.md.Columns[id].ViewNum}
		}
		return x, err
	}
	return b.ref(id, pos), nil
}

// targetRows returns a node with the rows that UPDATE, DELETE or MERGE may change. If the target is a view, these are the rows
// that the view shows. command is 'w', 'd' or 'm'.
func (b *binder) targetRows(t *writeTarget, te *ast.TableRef, command byte) (*plan.Relation, *nsItem, plan.Node, error) {
	if t.instead != nil {
		return b.insteadRows(t, te)
	}
	ref := te
	if t.views != nil {
		ref = &ast.TableRef{Pos: te.Pos, Name: ast.ObjectName{Name: t.table.Name}, Only: t.only}
	}
	r, it := b.newRelation(t.table, ref)
	r.Access = t.access
	b.hidden(r, plan.RowKeyOrd)
	b.hidden(r, plan.RowValueOrd)
	node, err := b.readTarget(t, r, command)
	if err == nil && t.views != nil {
		it, node, err = b.shownRows(t, te, r, node)
	}
	return r, it, node, err
}

// shownRows filters the rows of the target by the conditions of the views above it. It returns a FROM item for the highest view.
func (b *binder) shownRows(t *writeTarget, te *ast.TableRef, r *plan.Relation, node plan.Node) (*nsItem, plan.Node, error) {
	it, err := b.through(t, r.Cols, r, func(v *viewAbove, from *nsItem) error {
		x, err := b.condition(v, from)
		if x != nil {
			node = &plan.Filter{Input: node, Conds: expr.Conjuncts(x), Barrier: v.view.IsSet("security_barrier")}
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	b.nameItem(it, te)
	return it, node, nil
}

// insteadRows is like targetRows for a view with INSTEAD OF triggers or rules.
func (b *binder) insteadRows(t *writeTarget, te *ast.TableRef) (*plan.Relation, *nsItem, plan.Node, error) {
	ref := te
	if t.views != nil {
		ref = &ast.TableRef{Pos: te.Pos, Name: ast.ObjectName{Name: t.table.Name}}
	}
	role := b.role
	b.role = t.role
	node, items, err := b.viewRef(t.instead, ref, t.access)
	b.role = role
	if err != nil {
		return nil, nil, nil, err
	}
	it := items[0]
	r := &plan.Relation{ID: len(b.md.Relations), Source: t.table, Table: t.table, Alias: it.name, Access: t.access}
	for _, col := range it.cols {
		r.Cols = append(r.Cols, col.id)
	}
	b.md.Relations = append(b.md.Relations, r)
	if t.views != nil {
		it, node, err = b.shownRows(t, te, r, node)
	}
	return r, it, node, err
}

// changed returns the relation whose rules or triggers apply to a change of rel. If rel is an updatable view without its own, this
// is the relation below it.
func (b *binder) changed(rel catalog.Relation, event catalog.TriggerType) catalog.Relation {
	v, ok := rel.(*catalog.View)
	if !ok || hasInstead(v, event) || len(b.pc.rulesFor(v.AsTable(), event)) > 0 {
		return rel
	}
	b.belowView(v, func(_ *ast.SelectCore, below catalog.Relation) { rel = b.changed(below, event) })
	return rel
}

// readTarget calls read for the target table, as the role that needs the privileges on it.
func (b *binder) readTarget(t *writeTarget, r *plan.Relation, command byte) (plan.Node, error) {
	role := b.role
	b.role = t.role
	node, err := b.read(r, command)
	b.role = role
	return node, err
}

// condition binds the WHERE clause of a view. It returns nil if there is none.
func (b *binder) condition(v *viewAbove, from *nsItem) (x expr.Expr, err error) {
	if v.core.Where == nil {
		return nil, nil
	}
	err = b.over(v, from, inWhere, func() error {
		x, err = b.boolExpr(v.core.Where, "WHERE")
		return err
	})
	return x, err
}

// checkOption adds the conditions of views WITH CHECK OPTION to w. CASCADED also includes the conditions of the views below.
func (b *binder) checkOption(t *writeTarget, w *plan.TargetWrite) error {
	checked, cascaded := make(map[*viewAbove]bool), false
	for i := range slices.Backward(t.views) {
		v := &t.views[i]
		option := v.view.Option("check_option")
		cascaded = cascaded || option == "cascaded"
		checked[v] = cascaded || option == "local"
	}
	if len(checked) == 0 {
		return nil
	}
	_, err := b.through(t, w.New, w.Rel, func(v *viewAbove, from *nsItem) error {
		if !checked[v] {
			return nil
		}
		x, err := b.condition(v, from)
		if x != nil {
			w.ViewChecks = append(w.ViewChecks, plan.Check{Name: v.view.Name, Expr: x})
		}
		return err
	})
	return err
}
