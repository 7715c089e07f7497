package bind

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func (b *binder) bindTopDML(out *plan.Logical, stmt ast.Statement, returning bool) error {
	bq, err := b.dml(stmt)
	if err != nil {
		return err
	}
	if !returning {
		out.Root = bq.node
		return nil
	}
	b.finish(out, bq)
	return nil
}

// dml binds INSERT, UPDATE, DELETE or MERGE. The result has no columns if there is no RETURNING.
func (b *binder) dml(stmt ast.Statement) (*boundQuery, error) {
	_, pop := b.push()
	defer pop()
	c, isChange := changeOf(stmt)
	with := c.with
	if s, ok := stmt.(*ast.Merge); ok {
		with = s.With
	}
	if with != nil {
		// WITH may contain data-modifying queries here, as at the top level.
		parent := b.level.parent
		b.level.parent = nil
		err := b.with(with)
		b.level.parent = parent
		if err != nil {
			return nil, err
		}
	}
	if isChange {
		if rel, err := b.cat.ResolveRelation(b.ctx, ObjectName(c.table.Name)); err == nil {
			// A stored command can have any view as its target, because the view may get rules or triggers later.
			if !b.storing() {
				rel = b.changed(rel, c.event)
			}
			if rules := b.pendingRules(rel, c.event); len(rules) > 0 {
				b.addRelation(rel)
				return b.replaceByRule(stmt, rules)
			}
			if v, ok := rel.(*catalog.View); ok && (hasInstead(v, c.event) || b.storing()) {
				return b.insteadOf(stmt, v)
			}
		}
	}
	switch s := stmt.(type) {
	case *ast.Insert:
		return b.insert(s)
	case *ast.Update:
		return b.update(s)
	case *ast.Delete:
		return b.delete(s)
	case *ast.Merge:
		return b.merge(s)
	}
	return nil, sqlstate.Unsupported("%s in WITH", stmt.Tag())
}

// target resolves the table or view that a statement writes.
func (b *binder) target(te *ast.TableRef, privileges uint32) (*writeTarget, error) {
	if te.Name.Schema == "" && b.viewDepth == 0 && b.scope == nil && b.tableParam(te) != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "relation %q cannot be the target of a modifying statement", te.Name.Name)
	}
	rel, err := b.cat.ResolveRelation(b.ctx, ObjectName(te.Name))
	if err != nil {
		return nil, at(err, te.Pos)
	}
	b.addRelation(rel)
	b.pc.Notes.NoteRelation(te, rel)
	switch rel := rel.(type) {
	case *catalog.Table:
		if rel.Materialized() && rel.ID != b.pc.Refresh {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot change materialized view %q", rel.Name)
		}
		return &writeTarget{table: rel, names: rel, access: b.access(rel, privileges), role: b.role, only: te.Only}, nil
	case *catalog.View:
		b.md.WrittenViews = append(b.md.WrittenViews, rel.ID)
		if rel.ID == b.instead {
			t := rel.AsTable()
			return &writeTarget{table: t, names: t, instead: rel, access: b.access(rel, privileges), role: b.role}, b.permitted(rel)
		}
		return b.viewTarget(rel, te, privileges)
	case *catalog.Sequence:
		return nil, errorf(sqlstate.WrongObjectType, te.Pos, "cannot change sequence %q", rel.Name)
	}
	return nil, errorf(sqlstate.InsufficientPrivilege, te.Pos, "permission denied for table %s", rel.Head().Name)
}

// newRow adds a column for each column of the table.
func (b *binder) newRow(r *plan.Relation) []plan.ColID {
	cols := make([]plan.ColID, len(r.Table.Columns))
	for i := range r.Table.Columns {
		c := &r.Table.Columns[i]
		cols[i] = plan.NoCol
		if !c.Dropped {
			cols[i] = b.newColumn(plan.Column{Name: c.Name, T: c.Type, Rel: r, Ord: i})
		}
	}
	return cols
}

// rowItem returns a FROM item for a row of the table, so that expressions can refer to its columns.
func (b *binder) rowItem(t *catalog.Table, name string, cols []plan.ColID, r *plan.Relation) *nsItem {
	it := &nsItem{name: name, table: t.Name, schema: t.Schema, rel: r, relVisible: true, colsVisible: true}
	for i := range t.Columns {
		if c := &t.Columns[i]; !c.Dropped && !c.Hidden {
			it.cols = append(it.cols, nsCol{name: c.Name, id: cols[i], num: int16(c.Num)})
		}
	}
	return b.expandVirtual(it, t)
}

// stored binds an expression from the catalog. If the expression refers to columns, table has these columns, and items contains a
// FROM item for a row of table. The statement does not depend on the functions and types in the expression, because the object with
// the expression does.
func (b *binder) stored(stored string, c clause, table *catalog.Table, items ...*nsItem) (expr.Expr, error) {
	e, err := b.pc.Trees().Tree(b.ctx, table, stored)
	if err != nil {
		return nil, err
	}
	return b.storedTree(e, c, table, items...)
}

// storedTree is like stored for an expression that has been decoded.
func (b *binder) storedTree(e ast.Expr, c clause, table *catalog.Table, items ...*nsItem) (expr.Expr, error) {
	defer b.hideRoutine()()
	if c == inIndexPred { // hideRoutine restores the context
		pc := *b.pc
		pc.ForKeys, b.pc = true, &pc
	}
	defer b.postponeDomains()()
	oldLevel, oldCTEs, oldTrusted, oldUses := b.level, b.ctes, b.trusted, b.uses
	b.level = &level{clause: c, aggPos: ast.NoPos, items: items, stored: table}
	b.ctes, b.trusted = nil, true
	x, err := b.expr(e)
	b.level, b.ctes, b.trusted, b.uses = oldLevel, oldCTEs, oldTrusted, oldUses
	if err != nil {
		return nil, unplaced(err)
	}
	return x, nil
}

// hideRoutine hides the variables of the routine that contains the statement, until show is called. Expressions of the catalog
// do not see them.
func (b *binder) hideRoutine() (show func()) {
	pc := b.pc
	if pc.Routine != nil {
		own := *pc
		own.Routine = nil
		b.pc = &own
	}
	return func() { b.pc = pc }
}

// unplaced removes the position from an error in stored text, because the position does not refer to the client's statement.
func unplaced(err error) error {
	if e, ok := err.(*sqlstate.Error); ok && e.ByteOffset != 0 {
		c := *e
		c.ByteOffset = 0
		return &c
	}
	return err
}

// defaultExpr returns the default of a column, or NULL if it has none.
func (b *binder) defaultExpr(c *catalog.Column) (expr.Expr, error) {
	var sql string
	switch {
	case c.Default != nil:
		sql = c.Default.SQL
	case !c.Type.IsDomain():
		return &expr.Const{T: c.Type}, nil
	case c.Type.Domain.Default == "":
		return expr.NewAssignment(b.s, expr.NewNull(), c.Type, c.Name) // the domain may reject NULL
	default:
		sql = c.Type.Domain.Default
	}
	x, err := b.stored(sql, inDefault, nil)
	if err != nil {
		return nil, err
	}
	if call, ok := x.(*expr.Call); ok && c.Identity != 0 && call.Fn.Variants.Identity != nil {
		identity := *call
		identity.Fn = call.Fn.Variants.Identity
		x = &identity
	}
	return b.assignStored(x, c.Type, c.Name)
}

// assignStored is like expr.NewAssignment for an expression from the catalog, which ignores user-defined casts.
func (b *binder) assignStored(x expr.Expr, to *types.T, column string) (expr.Expr, error) {
	return expr.NewAssignment(b.pc.Eval.Settings, x, to, column)
}

// generated binds the expression of a generated column of t. row is the FROM item of the new row.
func (b *binder) generated(t *catalog.Table, c *catalog.Column, row *nsItem) (expr.Expr, error) {
	x, err := b.stored(c.Generated.SQL, inDefault, t, row)
	if err != nil {
		return nil, err
	}
	return b.assignStored(x, c.Type, c.Name)
}

// fillWrite binds the stored expressions of the target. related holds the tables that foreign keys connect, so that each is added
// once.
func (b *binder) fillWrite(w *plan.TargetWrite, related map[catalog.ID]*plan.TargetWrite) error {
	t := w.Rel.Table
	w.Faults, w.Referencing = b.cat.IdentityFaults(t), b.referencing
	if err := b.fillExpressions(w); err != nil {
		return err
	}
	w.Related = related
	if related == nil {
		w.Related = make(map[catalog.ID]*plan.TargetWrite)
	}
	w.Related[t.ID] = w
	if t.Partitioned() {
		if err := b.divide(w, t, w.New); err != nil {
			return err
		}
		for _, p := range w.Parts {
			if err := b.fillWrite(p, w.Related); err != nil {
				return err
			}
		}
	}
	for _, fk := range t.ForeignKeys {
		if err := b.relate(fk.RefTable, w.Related, false); err != nil {
			return err
		}
	}
	inbound := t.Inbound
	// The other partitions matter only if a foreign key may find its key in them.
	referenced := slices.ContainsFunc(w.Above, func(lv plan.PartitionLevel) bool { return len(lv.Table.Inbound) > 0 })
	for _, lv := range w.Above {
		if referenced {
			if err := b.relate(lv.Table.ID, w.Related, false); err != nil {
				return err
			}
		} else if w.Related[lv.Table.ID] == nil {
			b.addRelated(lv.Table, w.Related)
		}
		inbound = append(slices.Clip(inbound), lv.Table.Inbound...)
	}
	for _, in := range inbound {
		if err := b.relate(in.Table, w.Related, true); err != nil {
			return err
		}
	}
	return nil
}

// fillExpressions binds the expressions that a write of one row may evaluate, and sets Refusals.
func (b *binder) fillExpressions(w *plan.TargetWrite) error {
	t := w.Rel.Table
	it := b.rowItem(t, t.Name, w.New, nil)
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Dropped || c.Generated == nil || c.Virtual && !c.RejectsNull() {
			continue
		}
		x, err := b.refusable(t, &w.Refusals.Row, func() (expr.Expr, error) { return b.generated(t, c, it) })
		if err != nil {
			return err
		}
		w.Generated = append(w.Generated, plan.Computed{Ord: i, Expr: x})
	}
	if err := b.fillChecksAndDefaults(w, it); err != nil {
		return err
	}
	if err := b.fillIndexes(w, it); err != nil {
		return err
	}
	return b.above(w)
}

// fillChecksAndDefaults sets Checks and Defaults. it is the item of the new row.
func (b *binder) fillChecksAndDefaults(w *plan.TargetWrite, it *nsItem) error {
	t := w.Rel.Table
	for _, k := range t.Checks {
		if k.NotEnforced {
			continue
		}
		x, err := b.refusable(t, &w.Refusals.Row, func() (expr.Expr, error) {
			x, err := b.stored(k.Expr.SQL, inCheck, t, it)
			if err != nil {
				return nil, err
			}
			return expr.ToBool(b.s, x, "CHECK")
		})
		if err != nil {
			return err
		}
		w.Checks = append(w.Checks, plan.Check{Name: k.Name, Expr: x})
	}
	// If several constraints fail, the first by name is reported.
	slices.SortFunc(w.Checks, func(a, b plan.Check) int { return strings.Compare(a.Name, b.Name) })
	for _, fk := range t.ForeignKeys {
		if fk.OnDelete != catalog.FKSetDefault && fk.OnUpdate != catalog.FKSetDefault {
			continue
		}
		from, key := b.declaredKey(t, &fk)
		for i, n := range fk.Columns {
			d, err := b.refusable(t, &w.Refusals.Defaults, func() (expr.Expr, error) { return b.defaultExpr(from.Column(key.Columns[i])) })
			if err != nil {
				return err
			}
			w.Defaults = append(w.Defaults, plan.Computed{Ord: t.MustOrdinal(n), Expr: d})
		}
	}
	return nil
}

// fillIndexes binds the expressions, predicates and operators of the target's indexes. it is the item of the new row.
func (b *binder) fillIndexes(w *plan.TargetWrite, it *nsItem) error {
	t := w.Rel.Table
	w.IndexPreds = make([]expr.Expr, len(t.Indexes))
	w.IndexExprs = make([][]expr.Expr, len(t.Indexes))
	for i := range t.Indexes {
		x := &t.Indexes[i]
		if x.Excludes() {
			if w.Exclusions == nil {
				w.Exclusions = map[int]expr.Exclusion{}
			}
			var err error
			if w.Exclusions[i], err = b.pc.Exclusion(x); err != nil {
				return err
			}
		}
		if x.Predicate != nil {
			p, err := b.refusable(t, &w.Refusals.Indexes, func() (expr.Expr, error) { return b.stored(x.Predicate.SQL, inIndexPred, t, it) })
			if err != nil {
				return err
			}
			w.IndexPreds[i] = p
		}
		for j, ic := range x.Columns {
			if ic.Expr == nil {
				continue
			}
			e, err := b.refusable(t, &w.Refusals.Indexes, func() (expr.Expr, error) {
				e, err := b.stored(ic.Expr.SQL, inIndexPred, t, it)
				if err != nil {
					return nil, err
				}
				return b.assignStored(e, ic.Type, "index")
			})
			if err != nil {
				return err
			}
			if w.IndexExprs[i] == nil {
				w.IndexExprs[i] = make([]expr.Expr, len(x.Columns))
			}
			w.IndexExprs[i][j] = e
		}
	}
	return nil
}

// Exclusion returns the operators of an exclusion constraint.
func (pc *Context) Exclusion(x *catalog.Index) (out expr.Exclusion, err error) {
	for _, c := range x.Columns {
		if out, err = pc.Registry.Excluding(out, pc.Eval.Settings, c.Exclude, c.Type); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// declaredKey returns the table on which a foreign key was declared, and the key there. If t is a partition, this may be an
// ancestor. Its defaults apply when SET DEFAULT changes a row.
func (b *binder) declaredKey(t *catalog.Table, fk *catalog.ForeignKey) (*catalog.Table, *catalog.ForeignKey) {
	for fk.Parent != 0 {
		up := b.cat.Table(t.Parent)
		if up == nil || up.ForeignKeyByOID(fk.Parent) == nil {
			break
		}
		t, fk = up, up.ForeignKeyByOID(fk.Parent)
	}
	return t, fk
}

// addRelated adds a table to related, without its expressions.
func (b *binder) addRelated(t *catalog.Table, related map[catalog.ID]*plan.TargetWrite) *plan.TargetWrite {
	b.addRelation(t)
	related[t.ID] = &plan.TargetWrite{Rel: &plan.Relation{ID: len(b.md.Relations), Source: t, Table: t, Alias: t.Name}}
	return related[t.ID]
}

// relate adds a table that a foreign key connects with the target. inbound says that the table references the target. Referential
// actions may write such a table, so all its expressions are bound.
func (b *binder) relate(id catalog.ID, related map[catalog.ID]*plan.TargetWrite, inbound bool) error {
	if w := related[id]; w != nil && (w.New != nil || !inbound) {
		b.md.Partitions.NeedAll(w.Rel.Table) // it may be the target, whose own rows need only some partitions
		return nil
	}
	t := b.cat.Table(id)
	if t == nil {
		if inbound {
			return nil // the descriptor is corrupt; only a change of a referenced key reports this
		}
		return sqlstate.New(sqlstate.DataCorrupted, "the table with OID %d, which a foreign key references, cannot be read", id)
	}
	w := b.addRelated(t, related)
	if t.Partitioned() && !inbound {
		// Referenced keys are looked up in the partitions.
		for _, p := range t.Partitioning.Partitions {
			if err := b.relate(p.Table, related, false); err != nil {
				return err
			}
		}
		return nil
	}
	if !inbound {
		return nil
	}
	w.New = b.newRow(w.Rel)
	w.Rel.Cols = w.New
	// The table has its own limits, so that its owner cannot use up those of the statement.
	referencing, size, expansions := b.referencing, b.size, b.expansions
	defer func() { b.referencing, b.size, b.expansions = referencing, size, expansions }()
	b.referencing, b.size, b.expansions = true, sizeLimit{}, new(int)
	return b.fillWrite(w, related)
}

// assignments binds SET. old are the columns of the old row.
func (b *binder) assignments(w *writeTarget, old []plan.ColID, list []*ast.Assignment) ([]plan.Computed, error) {
	defer b.level.leave(b.enter(inUpdate))
	t := w.names
	var out []plan.Computed
	parts := map[int]bool{} // columns with an assignment to a part, such as a[1]
	add := func(col *ast.InsertColumn, value ast.Expr, x expr.Expr, pos ast.Pos) error {
		_, isDefault := value.(*ast.Default)
		if !isDefault && x == nil {
			var err error
			if x, err = b.expr(value); err != nil {
				return err
			}
		}
		ord, err := w.column(col, catalog.PrivUpdate)
		if err != nil {
			return err
		}
		c := &t.Columns[ord]
		earlier := slices.IndexFunc(out, func(o plan.Computed) bool { return o.Ord == ord })
		if earlier >= 0 && (col.Indirection == nil || !parts[ord]) {
			return assignedTwice(w.table, ord)
		}
		switch {
		case !isDefault && c.Generated != nil:
			return errorf(sqlstate.GeneratedAlways, ast.NoPos, "column %q can only be updated to DEFAULT", c.Name).
				WithDetail("Column %q is a generated column.", c.Name)
		case !isDefault && c.Identity == 'a' && b.pc.Purpose != Replicate:
			return errorf(sqlstate.GeneratedAlways, ast.NoPos, "column %q can only be updated to DEFAULT", c.Name).
				WithDetail("Column %q is an identity column defined as GENERATED ALWAYS.", c.Name)
		case isDefault && col.Indirection != nil:
			return errPartDefault(col)
		case c.Generated != nil:
			return nil
		case isDefault:
			if x, err = b.defaultExpr(w.namedColumn(c, col.Name)); err != nil {
				return err
			}
		}
		if col.Indirection != nil {
			container := expr.Expr(b.ref(old[ord], ast.NoPos))
			if earlier >= 0 {
				container = out[earlier].Expr
			}
			if x, err = b.partOf(c, col, container, x); err != nil {
				return err
			}
			if x, err = expr.NewAssignment(b.s, x, c.Type, c.Name); err != nil { // the domain checks the complete value
				return err
			}
			parts[ord] = true
			if earlier >= 0 {
				out[earlier].Expr = x
				return nil
			}
			out = append(out, plan.Computed{Ord: ord, Expr: x})
			return nil
		}
		x, err = expr.NewAssignment(b.s, x, c.Type, c.Name)
		if err != nil {
			return at(err, pos)
		}
		out = append(out, plan.Computed{Ord: ord, Expr: x})
		return nil
	}
	for _, a := range list {
		if !a.Multi {
			if err := add(a.Columns[0], a.Value, nil, location(a.Value)); err != nil {
				return nil, err
			}
			continue
		}
		switch v := a.Value.(type) {
		case *ast.Row:
			values := make([]expr.Expr, len(v.Elems)) // nil if add binds the element, which may be DEFAULT
			if slices.ContainsFunc(v.Elems, ast.Is[*ast.Star]) {
				row, err := b.row(v)
				if err != nil {
					return nil, err
				}
				values = row.(*expr.RowExpr).Fields
			}
			if len(values) != len(a.Columns) {
				return nil, errorf(sqlstate.SyntaxError, v.Pos, "number of columns does not match number of values")
			}
			for i, col := range a.Columns {
				e := v.Elems[min(i, len(v.Elems)-1)]
				if err := add(col, e, values[i], location(e)); err != nil {
					return nil, err
				}
			}
		case *ast.Subquery:
			sp, bq, err := b.subplan(v.Query)
			if err != nil {
				return nil, err
			}
			if len(bq.cols) != len(a.Columns) {
				return nil, errorf(sqlstate.SyntaxError, v.Pos, "number of columns does not match number of values")
			}
			for i, x := range b.rowValue(sp, bq) {
				if err := add(a.Columns[i], nil, x, v.Pos); err != nil {
					return nil, err
				}
			}
		default:
			return nil, errorf(sqlstate.FeatureNotSupported, a.Value.Position(), "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression")
		}
	}
	// PostgreSQL evaluates the new values in the order of the columns.
	slices.SortFunc(out, func(a, b plan.Computed) int { return a.Ord - b.Ord })
	return out, nil
}

// errPartDefault returns the error for the assignment of DEFAULT to a part of a column.
func errPartDefault(col *ast.InsertColumn) error {
	if col.Indirection[0].Field != "" {
		return errorf(sqlstate.FeatureNotSupported, col.Pos, "cannot set a subfield to DEFAULT")
	}
	return errorf(sqlstate.FeatureNotSupported, col.Pos, "cannot set an array element to DEFAULT")
}

func assignedTwice(t *catalog.Table, ord int) error {
	return errorf(sqlstate.SyntaxError, ast.NoPos, "multiple assignments to same column %q", t.Columns[ord].Name)
}

func (b *binder) update(s *ast.Update) (*boundQuery, error) {
	w, err := b.target(s.Table, catalog.PrivUpdate)
	if err != nil {
		return nil, err
	}
	r, it, scan, err := b.targetRows(w, s.Table, 'w')
	if err != nil {
		return nil, err
	}
	up := &plan.Update{Rel: r}
	node, err := b.dmlSource(scan, it, s.From)
	if err != nil {
		return nil, err
	}
	if up.Set, err = b.assignments(w, r.Cols, s.Set); err != nil {
		return nil, err
	}
	w.access.Updates(w.table, up.Set)
	if up.Source, err = b.dmlWhere(node, s.Where); err != nil {
		return nil, err
	}
	rc := &rowChange{old: r.Cols, set: up.Set}
	if up.Source, err = b.leaveOut(up.Source, w.table, r.Cols, func(ord int) expr.Expr { return rc.after(b, ord) }); err != nil {
		return nil, err
	}
	up.New = b.newRow(r)
	if err := b.fillWrite(&up.TargetWrite, nil); err != nil {
		return nil, err
	}
	if err := b.descend(&up.TargetWrite); err != nil {
		return nil, err
	}
	if err := b.checkOption(w, &up.TargetWrite); err != nil {
		return nil, err
	}
	b.guardWrites(&up.TargetWrite, nil)
	now, err := w.item(b, s.Table, up.New, r)
	if err != nil {
		return nil, err
	}
	items := append([]*nsItem{now}, b.level.items[1:]...)
	cols, err := b.returning(&up.TargetWrite, w, s, items)
	if err != nil {
		return nil, err
	}
	return &boundQuery{node: up, cols: cols}, nil
}

// dmlSource joins the target with the FROM or USING items.
func (b *binder) dmlSource(scan plan.Node, it *nsItem, from []ast.TableExpr) (plan.Node, error) {
	lv := b.level
	lv.items = []*nsItem{it}
	if len(from) == 0 {
		return scan, nil
	}
	b.written = it
	node, err := b.from(from)
	b.written = nil
	if err != nil {
		return nil, err
	}
	return &plan.Join{Kind: plan.InnerJoin, Left: scan, Right: node}, nil
}

func (b *binder) dmlWhere(node plan.Node, where ast.Expr) (plan.Node, error) {
	if where == nil {
		return node, nil
	}
	x, err := b.conditionIn(inWhere, where, "WHERE")
	if err != nil {
		return nil, err
	}
	return &plan.Filter{Input: node, Conds: expr.Conjuncts(x)}, nil
}

func (b *binder) delete(s *ast.Delete) (*boundQuery, error) {
	w, err := b.target(s.Table, catalog.PrivDelete)
	if err != nil {
		return nil, err
	}
	r, it, scan, err := b.targetRows(w, s.Table, 'd')
	if err != nil {
		return nil, err
	}
	del := &plan.Delete{Rel: r, New: r.Cols}
	node, err := b.dmlSource(scan, it, s.Using)
	if err != nil {
		return nil, err
	}
	if del.Source, err = b.dmlWhere(node, s.Where); err != nil {
		return nil, err
	}
	if del.Source, err = b.leaveOut(del.Source, w.table, r.Cols, nil); err != nil {
		return nil, err
	}
	if err := b.fillWrite(&del.TargetWrite, nil); err != nil {
		return nil, err
	}
	if err := b.descend(&del.TargetWrite); err != nil {
		return nil, err
	}
	b.guardWrites(&del.TargetWrite, nil)
	cols, err := b.returning(&del.TargetWrite, w, s, b.level.items)
	if err != nil {
		return nil, err
	}
	return &boundQuery{node: del, cols: cols}, nil
}
