package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func (b *binder) insert(s *ast.Insert) (*boundQuery, error) {
	w, err := b.target(s.Table, catalog.PrivInsert)
	if err != nil {
		return nil, err
	}
	t, access := w.table, w.access
	r := &plan.Relation{ID: len(b.md.Relations), Source: t, Table: t, Alias: cmp.Or(s.Table.Alias.Name, t.Name), Access: access}
	b.md.Relations = append(b.md.Relations, r)
	ins := &plan.Insert{Rel: r}
	ins.New = b.newRow(r)
	r.Cols = ins.New
	role := b.role
	b.role = w.role
	_, err = b.guard(r, 'a')
	b.role = role
	if err != nil {
		return nil, err
	}
	if s, err = b.insertRows(ins, w, s); err != nil {
		return nil, err
	}
	after := func(ord int) expr.Expr {
		if ins.From[ord] == plan.NoCol {
			return nil
		}
		return b.md.Ref(ins.From[ord])
	}
	if ins.Source, err = b.leaveOut(ins.Source, t, nil, after); err != nil {
		return nil, err
	}
	if b.pc.Where != nil {
		if ins.Source, err = b.copyWhere(ins.Source, r, after); err != nil {
			return nil, err
		}
	}
	if err := b.fillWrite(&ins.TargetWrite, nil); err != nil {
		return nil, err
	}
	if err := b.checkOption(w, &ins.TargetWrite); err != nil {
		return nil, err
	}
	if s.OnConflict != nil {
		if s.OnConflict.DoUpdate {
			w.needs(catalog.PrivUpdate)
		}
		if err := b.onConflict(ins, w, s); err != nil {
			return nil, err
		}
		access.Updates(t, ins.Conflict.Set)
	}
	b.guardWrites(&ins.TargetWrite, ins.Conflict)
	it, err := w.item(b, s.Table, ins.New, r)
	if err != nil {
		return nil, err
	}
	cols, err := b.returning(&ins.TargetWrite, w, s, []*nsItem{it})
	if err != nil {
		return nil, err
	}
	return &boundQuery{node: ins, cols: cols}, nil
}

// insertRows binds the columns and the source of an INSERT. It returns the result of withSelect.
func (b *binder) insertRows(ins *plan.Insert, w *writeTarget, s *ast.Insert) (*ast.Insert, error) {
	targets, err := insertColumns(w, s)
	if err != nil {
		return nil, err
	}
	if s, err = b.withSelect(s); err != nil {
		return nil, err
	}
	return s, b.insertSource(ins, w, s, targets)
}

// insertColumns returns the table ordinals of INSERT's column list.
func insertColumns(w *writeTarget, s *ast.Insert) ([]int, error) {
	var ords []int
	for _, c := range w.columns() {
		if c.ord < 0 && c.byDefault != nil {
			_, err := w.writes(&c, catalog.PrivInsert)
			return nil, err
		}
	}
	if len(s.Columns) == 0 {
		for _, c := range w.columns() {
			ords = append(ords, c.ord) // insertSource checks the number of columns
		}
		return ords, nil
	}
	for _, c := range s.Columns {
		ord, err := w.column(c, catalog.PrivInsert)
		if err != nil {
			return nil, err
		}
		if earlier := slices.Index(ords, ord); earlier >= 0 && (c.Indirection == nil || s.Columns[earlier].Indirection == nil) {
			if c.Name != s.Columns[earlier].Name {
				return nil, assignedTwice(w.table, ord)
			}
			return nil, errorf(sqlstate.DuplicateColumn, c.Pos, "column %q specified more than once", c.Name)
		}
		ords = append(ords, ord)
	}
	return ords, nil
}

// assignment converts value i of an INSERT to the type of its column. It leaves values for parts of a column, such as a[1], to
// wholeColumns.
func (b *binder) assignment(c *catalog.Column, s *ast.Insert, i int, value expr.Expr) (expr.Expr, error) {
	if i < len(s.Columns) && s.Columns[i].Indirection != nil {
		return value, nil
	}
	return expr.NewAssignment(b.s, value, c.Type, c.Name)
}

// wholeColumns combines the values that INSERT gives for parts of a column, such as a[1] and a[2], into one value. It returns
// each column once, with its value.
func (b *binder) wholeColumns(t *catalog.Table, s *ast.Insert, targets []int, values []expr.Expr) ([]int, []expr.Expr, error) {
	if !slices.ContainsFunc(s.Columns, func(c *ast.InsertColumn) bool { return c.Indirection != nil }) {
		return targets[:len(values)], values, nil
	}
	var whole []int
	var out []expr.Expr
	parts := map[int]bool{}
	for i, v := range values {
		ord, at := targets[i], len(out)
		if s.Columns[i].Indirection != nil {
			parts[ord] = true
			c := &t.Columns[ord]
			var container expr.Expr = &expr.Const{T: c.Type.Basic()}
			if earlier := slices.Index(whole, ord); earlier >= 0 {
				at, container = earlier, out[earlier]
			}
			var err error
			if v, err = b.partOf(c, s.Columns[i], container, v); err != nil {
				return nil, nil, err
			}
		}
		if at == len(out) {
			whole, out = append(whole, ord), append(out, v)
			continue
		}
		out[at] = v
	}
	for i, ord := range whole {
		if parts[ord] { // the domain checks the complete value
			var err error
			if out[i], err = expr.NewAssignment(b.s, out[i], t.Columns[ord].Type, t.Columns[ord].Name); err != nil {
				return nil, nil, err
			}
		}
	}
	return whole, out, nil
}

// withSelect replaces VALUES by SELECT if it has a single row that calls a set-returning function. As in PostgreSQL, the function
// then determines the number of rows. withSelect returns other statements as they are.
func (b *binder) withSelect(s *ast.Insert) (*ast.Insert, error) {
	v := s.Values()
	if v == nil || len(v.Rows) > 1 {
		return s, nil
	}
	if calls, err := b.callsOf(v.Rows[0]); err != nil || !calls[expr.SetFunction] {
		return s, err
	}
	core := &ast.SelectCore{Pos: v.Pos}
	for _, e := range v.Rows[0] {
		core.Targets = append(core.Targets, &ast.Target{Pos: e.Position(), Expr: e})
	}
	out := *s
	out.Source = &ast.Select{Pos: s.Source.Pos, Body: core}
	return &out, nil
}

// partOf binds an assignment to a part of a column. It returns the value of the whole column: container with this part replaced.
func (b *binder) partOf(c *catalog.Column, col *ast.InsertColumn, container, value expr.Expr) (expr.Expr, error) {
	var steps []expr.AssignStep
	for rest := col.Indirection; len(rest) > 0; {
		if f := rest[0].Field; f != "" {
			steps, rest = append(steps, expr.AssignStep{Field: f}), rest[1:]
			continue
		}
		var indexes []ast.Index
		for ; len(rest) > 0 && rest[0].Field == ""; rest = rest[1:] {
			indexes = append(indexes, rest[0].Index)
		}
		index, err := b.subscripts(indexes)
		if err != nil {
			return nil, err
		}
		steps = append(steps, expr.AssignStep{Index: index})
	}
	if b.storing() {
		storedtree.IdentifyParts(col, c.Type)
	}
	x, err := expr.NewPartAssign(b.s, container, value, steps, c.Name)
	if sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported {
		return nil, err // PostgreSQL reports no position for subscripts that a type does not support
	}
	return x, at(err, col.Pos)
}

// insertSource binds the rows to be inserted. The source has a column for each table column with a value or a default.
func (b *binder) insertSource(ins *plan.Insert, w *writeTarget, s *ast.Insert, targets []int) error {
	t := w.table
	ins.From = make([]plan.ColID, len(t.Columns))
	for i := range ins.From {
		ins.From[i] = plan.NoCol
	}
	var given []int // target ordinals in the order of the source's columns
	var source *boundQuery
	var rows [][]expr.Expr
	if s.Source == nil {
		rows = [][]expr.Expr{{}}
	} else if v := s.Values(); v != nil {
		v = b.expandValues(v)
		err := w.writesFirst(s, len(v.Rows[0]))
		if err != nil {
			return err
		}
		if rows, err = b.insertValues(w.names, s, v, targets); err != nil {
			return err
		}
		for i := range rows {
			if given, rows[i], err = b.wholeColumns(t, s, targets, rows[i]); err != nil {
				return err
			}
		}
	} else {
		var err error
		if s.Source == b.past {
			source, err = b.pastSource(s.Source, t, targets)
		} else {
			source, err = b.query(s.Source, queryOptions{keepUnknown: true})
		}
		if err != nil {
			return err
		}
		if err := checkWidth(len(source.cols), len(targets), s.Columns, s.Source.Position()); err != nil {
			return err
		}
		if err := w.writesFirst(s, len(source.cols)); err != nil {
			return err
		}
		given = targets[:len(source.cols)]
		if b.storing() {
			b.pc.Notes.Widths[s.Table] = len(given)
		}
	}
	ins.Rel.Access.Inserts(t, given)
	// Add the defaults of the columns without a value.
	var defaults []plan.Computed
	for i := range t.Columns {
		c := &w.names.Columns[i] // for a view, names has the view's defaults
		if c.Dropped || t.Columns[i].Hidden || c.Generated != nil || c.Default == nil && !c.Type.IsDomain() || slices.Contains(given, i) {
			continue
		}
		d, err := b.defaultExpr(c)
		if err != nil {
			return err
		}
		defaults = append(defaults, plan.Computed{Ord: i, Expr: d})
	}
	column := func(ord int) plan.ColID {
		id := b.newColumn(plan.Column{Name: t.Columns[ord].Name, T: t.Columns[ord].ValueType()})
		ins.From[ord] = id
		return id
	}
	if source == nil {
		v := &plan.Values{}
		for _, ord := range given {
			v.Cols = append(v.Cols, column(ord))
		}
		for _, d := range defaults {
			v.Cols = append(v.Cols, column(d.Ord))
		}
		const exprBytes = 16
		if err := b.pc.Eval.MeterOrNil().Room(exprBytes * int64(len(rows)) * int64(len(defaults))); err != nil {
			return err
		}
		for _, row := range rows {
			row = slices.Grow(row, len(defaults))
			for _, d := range defaults {
				row = append(row, d.Expr)
			}
			v.Rows = append(v.Rows, row)
		}
		if len(rows) == 1 {
			inTableOrder(v, ins.From)
		}
		// VALUES can only contain DEFAULT for a generated column. The executor computes it.
		for i, c := range t.Columns {
			if c.Generated != nil {
				ins.From[i] = plan.NoCol
			}
		}
		ins.Source = v
		return nil
	}
	p := &plan.Project{Input: source.node}
	values := make([]expr.Expr, 0, len(t.Columns))
	for i, ord := range given {
		c := &t.Columns[ord]
		if err := checkAssignable(c, s, false); err != nil {
			return err
		}
		src := expr.Expr(b.md.Ref(source.cols[i].id))
		if lit := unknownSource(source.node, source.cols[i].id); lit != nil {
			src = lit
		}
		x, err := b.assignment(c, s, i, src)
		if err != nil {
			return at(err, columnPosition(s.Source, i))
		}
		b.pc.Notes.CastInSelectList(src, s.Source, i)
		if c.Identity != 0 && s.Overriding == ast.OverridingUser {
			if x, err = b.defaultExpr(c); err != nil {
				return err
			}
		}
		values = append(values, x)
	}
	given, values, err := b.wholeColumns(t, s, given, values)
	if err != nil {
		return err
	}
	for i, ord := range given {
		p.Items = append(p.Items, plan.Item{ID: column(ord), Expr: values[i]})
	}
	for _, d := range defaults {
		p.Items = append(p.Items, plan.Item{ID: column(d.Ord), Expr: d.Expr})
	}
	ins.Source = p
	return nil
}

// inTableOrder sorts the columns of a single row as in plan.Insert.From. PostgreSQL evaluates them in this order, so lastval() sees the
// serial default of an earlier column.
func inTableOrder(v *plan.Values, from []plan.ColID) {
	cols := slices.DeleteFunc(slices.Clone(from), func(id plan.ColID) bool { return id == plan.NoCol })
	row := lists.Map(cols, func(id plan.ColID) expr.Expr { return v.Rows[0][slices.Index(v.Cols, id)] })
	v.Cols, v.Rows[0] = cols, row
}

func checkWidth(have, want int, columns []*ast.InsertColumn, pos ast.Pos) error {
	if have > want {
		return errorf(sqlstate.SyntaxError, pos, "INSERT has more expressions than target columns")
	}
	if len(columns) > 0 && have < want {
		return errorf(sqlstate.SyntaxError, columns[have].Pos, "INSERT has more target columns than expressions")
	}
	return nil
}

// checkAssignable refuses values for generated and identity columns.
func checkAssignable(c *catalog.Column, s *ast.Insert, isDefault bool) error {
	if isDefault && (c.Generated == nil || c.Default == nil) { // a view may give a generated column a default
		return nil
	}
	if c.Generated != nil {
		return sqlstate.New(sqlstate.GeneratedAlways, "cannot insert a non-DEFAULT value into column %q", c.Name).
			WithDetail("Column %q is a generated column.", c.Name)
	}
	if c.Identity == 'a' && s.Overriding == ast.OverridingNone {
		return sqlstate.New(sqlstate.GeneratedAlways, "cannot insert a non-DEFAULT value into column %q", c.Name).
			WithDetail("Column %q is an identity column defined as GENERATED ALWAYS.", c.Name).
			WithHint("Use OVERRIDING SYSTEM VALUE to override.")
	}
	return nil
}

// insertValues binds the rows of INSERT ... VALUES and converts each value to the type of its column.
func (b *binder) insertValues(t *catalog.Table, s *ast.Insert, v *ast.Values, targets []int) ([][]expr.Expr, error) {
	var rows [][]expr.Expr
	err := b.in(inValues, func() error {
		for _, r := range v.Rows {
			if len(r) != len(v.Rows[0]) {
				return errorf(sqlstate.SyntaxError, r[0].Position(), "VALUES lists must all be the same length")
			}
			pos := v.Pos
			if len(r) > len(targets) {
				pos = r[len(targets)].Position()
			}
			if err := checkWidth(len(r), len(targets), s.Columns, pos); err != nil {
				return err
			}
			row := make([]expr.Expr, 0, len(r))
			for i, e := range r {
				c := &t.Columns[targets[i]]
				marker, isDefault := e.(*ast.Default)
				if isDefault && marker.If != nil {
					x, err := b.defaultIf(c, marker)
					if err != nil {
						return err
					}
					row = append(row, x)
					continue
				}
				if err := checkAssignable(c, s, isDefault); err != nil {
					return err
				}
				if isDefault && i < len(s.Columns) && s.Columns[i].Indirection != nil {
					return errPartDefault(s.Columns[i])
				}
				if isDefault || c.Identity != 0 && s.Overriding == ast.OverridingUser {
					d, err := b.defaultExpr(c)
					if err != nil {
						return err
					}
					row = append(row, d)
					continue
				}
				x, err := b.expr(e)
				if err != nil {
					return err
				}
				if x, err = b.assignment(c, s, i, x); err != nil {
					return at(err, location(e))
				}
				row = append(row, x)
			}
			rows = append(rows, row)
		}
		return nil
	})
	return rows, err
}

// defaultIf binds a value of COPY that may stand for the default of its column.
func (b *binder) defaultIf(c *catalog.Column, e *ast.Default) (expr.Expr, error) {
	xs, err := b.exprs([]ast.Expr{e.If, e.Else})
	if err != nil {
		return nil, err
	}
	value, err := expr.NewAssignment(b.s, xs[1], c.Type, c.Name)
	if err != nil {
		return nil, err
	}
	d, err := b.defaultExpr(c)
	if err != nil {
		return nil, err
	}
	return &expr.Case{Whens: []expr.When{{Cond: xs[0], Result: d}}, Else: value, T: c.Type}, nil
}

// excludedName is the name of the row that ON CONFLICT DO UPDATE could not insert.
const excludedName = "excluded"

// refersTo returns a reference to a column of the named table in one of the trees, or nil.
func refersTo(table string, trees ...any) (found *ast.ColumnRef) {
	for _, tree := range trees {
		ast.EachNode(tree, func(n any) {
			if c, ok := n.(*ast.ColumnRef); ok && found == nil && len(c.Parts) == 2 && c.Parts[0] == table {
				found = c
			}
		})
	}
	return found
}

func (b *binder) onConflict(ins *plan.Insert, w *writeTarget, s *ast.Insert) error {
	t, oc := w.table, s.OnConflict
	c := &plan.Conflict{DoUpdate: oc.DoUpdate}
	switch {
	case oc.Constraint != "":
		for x := range t.AllIndexes {
			if x.Name == oc.Constraint && x.Constraint != 0 && x.State.Readable() {
				if x.Excludes() && oc.DoUpdate {
					return errorf(sqlstate.WrongObjectType, ast.NoPos, "ON CONFLICT DO UPDATE not supported with exclusion constraints")
				}
				c.Arbiters = append(c.Arbiters, x)
				if b.storing() {
					oc.Index = ast.OID(x.OID)
					b.use(x.ConstraintOID)
				}
				for _, k := range x.Columns {
					if k.Num != 0 {
						b.selects(ins.New[t.MustOrdinal(k.Num)])
					}
				}
			}
		}
		if c.Arbiters == nil {
			return errorf(sqlstate.UndefinedObject, ast.NoPos, "constraint %q for table %q does not exist", oc.Constraint, t.Name)
		}
	case len(oc.Elems) > 0:
		var err error
		if c.Arbiters, err = b.inferArbiters(ins, w, s); err != nil {
			return err
		}
	case oc.DoUpdate:
		return errorf(sqlstate.SyntaxError, oc.Pos, "ON CONFLICT DO UPDATE requires inference specification or constraint name").
			WithHint("For example, ON CONFLICT (column_name).")
	}
	if oc.DoUpdate {
		if s.Table.ItemName() == excludedName {
			if ref := refersTo(excludedName, oc.Set, oc.UpdateWhere); ref != nil {
				return errorf(sqlstate.AmbiguousAlias, ref.Pos, "table reference %q is ambiguous", excludedName)
			}
		}
		c.Existing = b.newRow(ins.Rel)
		existing, err := w.item(b, s.Table, c.Existing, ins.Rel)
		if err != nil {
			return err
		}
		excluded, err := w.item(b, s.Table, ins.New, nil)
		if err != nil {
			return err
		}
		excluded.name, excluded.colsVisible = excludedName, false // an unqualified name refers to the target
		restore := b.level.see(existing, excluded)
		c.Set, err = b.assignments(w, c.Existing, oc.Set)
		if err == nil && oc.UpdateWhere != nil {
			c.Where, err = b.conditionIn(inWhere, oc.UpdateWhere, "WHERE")
		}
		restore()
		if err != nil {
			return err
		}
		if ins.Rel.Hidden(plan.XminOrd) != plan.NoCol || ins.Rel.Hidden(plan.CtidOrd) != plan.NoCol {
			return sqlstate.Unsupported("xmin or ctid in ON CONFLICT DO UPDATE")
		}
	}
	if len(oc.Elems) > 0 && len(c.Arbiters) == 0 && b.pc.Purpose.runs() {
		err := errorf(sqlstate.InvalidColumnReference, ast.NoPos, "there is no unique or exclusion constraint matching the ON CONFLICT specification")
		if !b.md.NeedsParams {
			return err
		}
		b.md.Failure = err
	}
	ins.Conflict = c
	return nil
}

// conflictKey is a column or an expression in ON CONFLICT. The collation and the operator class are optional.
type conflictKey struct {
	num       catalog.AttNum
	expr      string
	collation types.OID
	class     string
}

// conflictOptions sets the collation and the operator class of k.
func (b *binder) conflictOptions(e *ast.IndexElem, k *conflictKey) error {
	if !e.Collation.IsZero() {
		c, err := LookupCollation(b.ctx, b.cat, e.Collation)
		if err != nil {
			return err
		}
		if b.storing() && c.ID >= catalog.FirstUserID {
			e.Collation.Schema = b.cat.SchemaName(c.Schema) // a stored statement must not depend on the search path
		}
		k.collation = types.OID(c.ID)
	}
	if e.OpClass.IsZero() || b.pc.OpClass == nil {
		return nil
	}
	k.class = e.OpClass.Name
	if _, _, exists := b.pc.OpClass(k.class, nil); !exists {
		return sqlstate.New(sqlstate.UndefinedObject, "operator class %q does not exist for access method \"btree\"", ObjectName(e.OpClass).String())
	}
	return nil
}

// hasOptions reports whether an index column has the collation of k, and an operator class that is equivalent to that of k.
func (b *binder) hasOptions(t *catalog.Table, c *catalog.IndexColumn, k conflictKey) bool {
	if k.collation != 0 && c.ValueType(t).CollationOf() != k.collation {
		return false
	}
	if k.class == "" {
		return true
	}
	family, takes, _ := b.pc.OpClass(k.class, nil)
	ownFamily, ownTakes, _ := b.pc.OpClass(c.OpClass, c.ValueType(t))
	return family == ownFamily && takes == ownTakes
}

// uniqueIndexHasExpr reports whether a unique index of t has an expression with the given expr.Key. An inlined call can be a bare column.
func uniqueIndexHasExpr(ins *plan.Insert, t *catalog.Table, key string) bool {
	for i, exprs := range ins.IndexExprs {
		if t.Indexes[i].Unique && slices.ContainsFunc(exprs, func(e expr.Expr) bool { return e != nil && expr.Key(e) == key }) {
			return true
		}
	}
	return false
}

// inferArbiters returns the unique indexes on exactly the columns and expressions in ON CONFLICT, with the options given there.
func (b *binder) inferArbiters(ins *plan.Insert, w *writeTarget, s *ast.Insert) ([]*catalog.Index, error) {
	t, oc := w.table, s.OnConflict
	columns, cols := w.columns(), map[catalog.AttNum]bool{}
	exprs := map[string]bool{}
	var keys []conflictKey
	key := func(e *ast.IndexElem, k conflictKey) error {
		err := b.conflictOptions(e, &k)
		keys = append(keys, k)
		return err
	}
	it, err := w.item(b, s.Table, ins.New, nil)
	if err != nil {
		return nil, err
	}
	defer b.level.see(it)()
	for _, e := range oc.Elems {
		if e.Column != "" {
			at := slices.IndexFunc(columns, func(c viewColumn) bool { return c.name == e.Column })
			if at < 0 {
				return nil, errorf(sqlstate.UndefinedColumn, e.Pos, "column %q does not exist", e.Column)
			}
			if columns[at].ord < 0 {
				return nil, nil // an expression of a view, which no index contains
			}
			c := &t.Columns[columns[at].ord]
			cols[c.Num] = true
			if err := key(e, conflictKey{num: c.Num}); err != nil {
				return nil, err
			}
			b.selects(ins.New[columns[at].ord]) // a conflict reveals the value, so SELECT is required
			continue
		}
		x, err := b.exprIn(inIndexKey, e.Expr)
		if err != nil {
			return nil, err
		}
		k := conflictKey{expr: expr.Key(x)}
		if ref, ok := x.(*expr.ColumnRef); ok && slices.Contains(ins.New, plan.ColID(ref.Ordinal)) && !uniqueIndexHasExpr(ins, t, k.expr) {
			k = conflictKey{num: t.Columns[slices.Index(ins.New, plan.ColID(ref.Ordinal))].Num} // a column in parentheses
			cols[k.num] = true
		} else {
			exprs[k.expr] = true
		}
		if err := key(e, k); err != nil {
			return nil, err
		}
	}
	var where expr.Expr
	if oc.Where != nil {
		if where, err = b.conditionIn(inIndexPred, oc.Where, "WHERE"); err != nil {
			return nil, err
		}
		if where, _, err = expr.Fold(b.pc.Eval, where); err != nil {
			return nil, err
		}
	}
	preds := slices.Clone(ins.IndexPreds)
	for i := range preds {
		if preds[i] == nil || !t.Indexes[i].Unique && !t.Indexes[i].Deferrable {
			continue
		}
		if preds[i], _, err = expr.Fold(b.pc.Eval, preds[i]); err != nil {
			return nil, err
		}
	}
	var out []*catalog.Index
	match := func(x *catalog.Index, i int) {
		// An index that is still being built would miss conflicts.
		if !x.Unique && !x.Deferrable || x.Excludes() || !catalog.IndexValid(b.cat.Table, t, x) {
			return
		}
		if i >= 0 && preds[i] != nil && (where == nil || !plan.Implies(where, preds[i])) {
			b.md.NeedsParams = b.md.NeedsParams || plan.Contains(where, plan.Is[*expr.Param])
			return
		}
		for j, ic := range x.Columns {
			if ic.Num == 0 {
				if !exprs[expr.Key(ins.IndexExprs[i][j])] {
					return
				}
			} else if !cols[ic.Num] {
				return
			}
		}
		for _, k := range keys {
			found := false
			for j := range x.Columns {
				ic := &x.Columns[j]
				found = found || ic.Num == k.num && b.hasOptions(t, ic, k) &&
					(k.num != 0 || expr.Key(ins.IndexExprs[i][j]) == k.expr)
			}
			if !found {
				return
			}
		}
		out = append(out, x)
	}
	if !t.HasRowID() {
		match(&t.Primary, -1)
	}
	for i := range t.Indexes {
		match(&t.Indexes[i], i)
	}
	return out, nil
}

// columnPosition returns the position of column i of an INSERT's query in the text. If the query has no list of columns, it returns
// the position of the query.
func columnPosition(q *ast.Select, i int) ast.Pos {
	core, ok := q.Body.(*ast.SelectCore)
	if !ok || i >= len(core.Targets) || slices.ContainsFunc(core.Targets, func(t *ast.Target) bool { return ast.Is[*ast.Star](t.Expr) }) {
		return q.Position()
	}
	return location(core.Targets[i].Expr)
}
