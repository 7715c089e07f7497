package bind

import (
	"cmp"
	"errors"
	"slices"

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

// from binds a FROM list into a cross product and makes its names visible in the current level. It returns a nil Node for an
// empty list.
func (b *binder) from(list []ast.TableExpr) (plan.Node, error) {
	var node plan.Node
	lv := b.level
	for _, te := range list {
		// LATERAL items may refer to the items before them.
		n, items, err := b.tableExpr(te, lv.items)
		if err != nil {
			return nil, err
		}
		if err := checkAliases(append(lv.items[:len(lv.items):len(lv.items)], items...), te.Position()); err != nil {
			return nil, err
		}
		lv.items = append(lv.items, items...)
		if node == nil {
			node = n
		} else {
			node = &plan.Join{Kind: plan.InnerJoin, Left: node, Right: n}
		}
	}
	return node, nil
}

func checkAliases(items []*nsItem, pos ast.Pos) error {
	for i, it := range items {
		if !it.relVisible || it.name == "" {
			continue
		}
		for _, o := range items[:i] {
			if o.relVisible && o.name == it.name && (o.schema == it.schema || o.rel == nil || it.rel == nil || o.name != o.table || it.name != it.table) {
				return sqlstate.New(sqlstate.DuplicateAlias, "table name %q specified more than once", it.name)
			}
		}
	}
	return nil
}

// tableExpr binds one FROM item. A LATERAL item may refer to the preceding items.
func (b *binder) tableExpr(te ast.TableExpr, preceding []*nsItem) (plan.Node, []*nsItem, error) {
	if err := stackdepth.Check(); err != nil {
		return nil, nil, err
	}
	if err := b.pc.Eval.Step(1000 + 10*len(preceding)); err != nil {
		return nil, nil, err
	}
	var node plan.Node
	var items []*nsItem
	var err error
	switch te := te.(type) {
	case *ast.TableRef:
		node, items, err = b.tableRef(te)
	case *ast.SubqueryTable:
		node, items, err = b.subqueryTable(te, preceding)
	case *ast.FuncTable:
		node, items, err = b.funcTable(te, preceding)
	case *ast.Join:
		return b.join(te, preceding)
	case *ast.RuleRows:
		return b.ruleRows(te.Rows().(*ruleRows))
	default:
		err = sqlstate.Unsupported("FROM item %T", te)
	}
	if err != nil {
		return nil, nil, err
	}
	b.noteItem(te, items[0])
	return node, items, nil
}

func (b *binder) tableRef(te *ast.TableRef) (plan.Node, []*nsItem, error) {
	if te.Name.Schema == "" && te.Name.Catalog == "" {
		if e := b.findCTE(te.Name.Name); e != nil {
			if te.Sample != nil {
				return nil, nil, errNoSample(te.Pos)
			}
			return b.cteRef(e, te)
		}
		if ft := b.tableParam(te); ft != nil {
			return b.funcTable(ft, nil)
		}
	}
	rel, err := b.cat.ResolveRelation(b.ctx, ObjectName(te.Name))
	if err != nil {
		if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.Code == sqlstate.UndefinedTable && te.Name.Schema == "" && slices.Contains(b.later, te.Name.Name) {
			c := *e
			err = c.WithDetail("There is a WITH item named %q, but it cannot be referenced from this part of the query.", te.Name.Name).
				WithHint("Use WITH RECURSIVE, or re-order the WITH items to remove forward references.")
		}
		return nil, nil, at(err, te.Pos)
	}
	b.addRelation(rel)
	access := b.access(rel, catalog.PrivSelect)
	b.pc.Notes.NoteRelation(te, rel)
	if _, ok := rel.(*catalog.Table); te.Sample != nil && !ok {
		return nil, nil, errNoSample(te.Pos)
	}
	if v, ok := rel.(*catalog.View); ok {
		return b.viewRef(v, te, access)
	}
	if v, ok := rel.(*catalog.Virtual); ok && v.Query != nil {
		node, items, err := b.viewRef(v.AsView(), te, access)
		if err == nil {
			items[0].source = v // for the type of the whole row
		}
		return node, items, err
	}
	if t, ok := rel.(*catalog.Table); ok && t.Materialized() {
		if t.ID == b.pc.Refresh && !te.Only {
			return b.viewRef(t.AsView(), te, access)
		}
		if err := t.CheckReadable(); err != nil && !b.storing() { // a query that is only stored may read it
			return nil, nil, err
		}
	}
	r, it := b.newRelation(rel, te)
	r.Access = access
	node, err := b.read(r, 'r')
	if err != nil {
		return nil, nil, err
	}
	if te.Sample != nil {
		if node, err = b.sample(node, r, te.Sample); err != nil {
			return nil, nil, err
		}
	}
	return node, []*nsItem{it}, b.aliasColumns(it, te.Alias)
}

// newRelation adds a table to the statement's relations. A table that is used twice is added twice.
func (b *binder) newRelation(rel catalog.Relation, te *ast.TableRef) (*plan.Relation, *nsItem) {
	h := rel.Head()
	r := &plan.Relation{ID: len(b.md.Relations), Source: rel, Alias: cmp.Or(te.Alias.Name, h.Name), Only: te.Only}
	r.Table, _ = rel.(*catalog.Table)
	it := &nsItem{schema: h.Schema, table: h.Name, rel: r, relVisible: true, colsVisible: true}
	cols := rel.Cols()
	r.Cols = make([]plan.ColID, len(cols))
	for i := range cols {
		c := &cols[i]
		r.Cols[i] = plan.NoCol
		if c.Dropped {
			continue
		}
		r.Cols[i] = b.newColumn(plan.Column{Name: c.Name, T: c.Type, Rel: r, Ord: i, NotNull: c.NotNull && !c.Virtual || c.Hidden})
		if !c.Hidden {
			it.cols = append(it.cols, nsCol{name: c.Name, id: r.Cols[i], num: int16(c.Num)})
		}
	}
	b.nameItem(b.expandVirtual(it, r.Table), te)
	b.md.Relations = append(b.md.Relations, r)
	b.indexExprs(r)
	return r, it
}

// indexExprs binds the predicates of partial indexes and the indexed expressions over the relation's columns. If binding fails
// for an index, that index is not used.
func (b *binder) indexExprs(r *plan.Relation) {
	if r.Table == nil {
		return
	}
	for i := range r.Table.Indexes {
		x := &r.Table.Indexes[i]
		if !x.State.Readable() {
			continue
		}
		// A child that is read through its parent lacks its own columns.
		lacks := func(n catalog.AttNum) bool { return r.Cols[r.Table.MustOrdinal(n)] == plan.NoCol }
		bind := func(e *catalog.Expr) expr.Expr {
			if slices.ContainsFunc(e.Columns, lacks) {
				return nil
			}
			bound, err := b.stored(e.SQL, inIndexPred, r.Table, b.rowItem(r.Table, r.Table.Name, r.Cols, nil))
			if err != nil {
				return nil
			}
			return bound
		}
		if x.Predicate != nil {
			if r.IndexPredicates == nil {
				r.IndexPredicates = make(map[uint32]expr.Expr)
			}
			r.IndexPredicates[x.ID] = bind(x.Predicate)
		}
		for j := range x.Columns {
			key := &x.Columns[j]
			if key.Expr == nil && !key.Collated() {
				continue
			}
			if r.IndexExprs == nil {
				r.IndexExprs = make(map[uint32][]expr.Expr)
			}
			if r.IndexExprs[x.ID] == nil {
				r.IndexExprs[x.ID] = make([]expr.Expr, len(x.Columns))
			}
			if key.Expr != nil {
				r.IndexExprs[x.ID][j] = bind(key.Expr)
				continue
			}
			if lacks(key.Num) {
				continue
			}
			args := []expr.Expr{b.md.Ref(r.Cols[r.Table.MustOrdinal(key.Num)]), expr.NewConst(types.Text, types.NewString(key.Order.Locale))}
			if call, err := b.pc.Registry.Call(b.s, "spanlite_collation_key", args, expr.CallOptions{}); err == nil {
				r.IndexExprs[x.ID][j] = call
			}
		}
	}
}

// hidden returns the ColID of a hidden column, which it adds to the relation if necessary.
func (b *binder) hidden(r *plan.Relation, ord int) plan.ColID {
	if r.Hidden(ord) == plan.NoCol {
		name := "rowkey"
		if ord > plan.RowKeyOrd {
			name = catalog.SystemColumns[-ord-1].Name
		} else if ord == plan.RowValueOrd {
			name = "rowvalue"
		}
		r.SetHidden(ord, b.newColumn(plan.Column{Name: name, T: plan.HiddenType(ord), Rel: r, Ord: ord, NotNull: true, IsCtid: ord == plan.CtidOrd}))
	}
	return r.Hidden(ord)
}

// aliasColumns renames the columns of an item.
func (b *binder) aliasColumns(it *nsItem, a ast.Alias) error {
	names := a.Columns
	for i := 0; i < len(it.cols) && len(names) > 0; i++ {
		if c := &it.cols[i]; !c.added {
			c.name, c.present, names = names[0].Text, "", names[1:]
		}
	}
	if len(names) > 0 {
		return errorf(sqlstate.InvalidColumnReference, ast.NoPos, "table %q has %d columns available but %d columns specified", it.name, len(it.cols), len(a.Columns))
	}
	return nil
}

// within binds a part of a view. Names resolve along the view's search path. Relations are used with the privileges of the view's
// owner, or of the current user if the view has security_invoker.
func (b *binder) within(v *catalog.View, fn func() error) error {
	ctes, cat, role := b.ctes, b.cat, b.role
	b.ctes = nil
	b.role = v.OwnerID()
	if v.IsSet("security_invoker") {
		b.role = 0 // the session's role, even if an outer view has another owner
	}
	if b.pc.ViewCatalog != nil {
		b.cat = b.pc.ViewCatalog(v.SearchPath)
	}
	defer b.hideRoutine()()
	b.viewDepth++
	err := fn()
	b.viewDepth--
	b.ctes, b.cat, b.role = ctes, cat, role
	return err
}

// viewRef binds the view's query as a subquery.
func (b *binder) viewRef(v *catalog.View, te *ast.TableRef, access *plan.Access) (plan.Node, []*nsItem, error) {
	if b.storing() && slices.Contains(b.expanding, v.ID) {
		return b.viewColumnsOnly(v, te) // a definition may refer to a view that reads itself
	}
	done, err := b.expandView(v, te.Pos)
	if err != nil {
		return nil, nil, err
	}
	defer done()
	q, err := b.pc.Trees().Query(b.ctx, v.Query)
	if err != nil {
		return nil, nil, err
	}
	var bq *boundQuery
	locks := b.itemLocks(te.ItemName())
	if len(locks) > 0 {
		access.Needs(catalog.PrivUpdate)
	}
	oldLevel := b.level
	b.level = nil
	err = b.within(v, func() error {
		bq, err = b.query(q, queryOptions{locks: locks, apart: v.IsSet("security_barrier")})
		return err
	})
	b.level = oldLevel
	if err != nil {
		return nil, nil, err
	}
	node, it := b.derived(bq, nil)
	if v.IsSet("security_barrier") {
		node = &plan.Filter{Input: node, Barrier: true}
	}
	it.locked = len(locks) > 0 && (!bq.merged || len(bq.locks) > 0)
	it.table, it.schema, it.source = v.Name, v.Schema, v
	// A star in a query of an earlier release may produce more columns now than when the view was created.
	it.cols = it.cols[:min(len(it.cols), len(v.Columns))]
	for i := range it.cols {
		it.cols[i].name, it.cols[i].num = v.Columns[i].Name, int16(v.Columns[i].Num)
		col := &b.md.Columns[it.cols[i].id]
		col.View, col.ViewNum = v.ID, v.Columns[i].Num
		b.showsAs(it.cols[i].id, access, v.Columns[i].Num)
	}
	b.nameItem(it, te)
	return node, []*nsItem{it}, b.aliasColumns(it, te.Alias)
}

// viewColumnsOnly binds a reference to a view as a FROM item without rows.
func (b *binder) viewColumnsOnly(v *catalog.View, te *ast.TableRef) (plan.Node, []*nsItem, error) {
	it := &nsItem{name: cmp.Or(te.Alias.Name, v.Name), table: v.Name, schema: v.Schema, source: v, relVisible: true, colsVisible: true}
	node := &plan.Values{}
	for _, c := range v.Columns {
		id := b.newColumn(plan.Column{Name: c.Name, T: c.ValueType(), View: v.ID, ViewNum: c.Num})
		node.Cols, it.cols = append(node.Cols, id), append(it.cols, nsCol{name: c.Name, id: id})
	}
	return node, []*nsItem{it}, b.aliasColumns(it, te.Alias)
}

// derived turns a bound query into a FROM item. The query's columns now belong to the current level.
func (b *binder) derived(bq *boundQuery, alias *ast.Alias) (plan.Node, *nsItem) {
	it := &nsItem{relVisible: true, colsVisible: true, locks: bq.locks}
	node := bq.node
	var items []plan.Item
	for _, c := range bq.cols {
		id := c.id
		// A column that occurs twice or belongs to an outer query gets a new ColID here.
		col := b.md.Columns[id].ShownAs(c.name)
		col.NotNull = b.md.Columns[id].NotNull
		nid := b.newColumn(col)
		items = append(items, plan.Item{ID: nid, Expr: b.md.Ref(id)})
		it.cols = append(it.cols, nsCol{name: c.name, id: nid})
	}
	if alias != nil {
		it.name = alias.Name
	}
	return &plan.Project{Input: node, Items: items}, it
}

func (b *binder) subqueryTable(te *ast.SubqueryTable, preceding []*nsItem) (plan.Node, []*nsItem, error) {
	var bq *boundQuery
	locks := b.itemLocks(te.Alias.Name)
	err := b.withLateral(te.Lateral, preceding, func() error {
		return b.in(inSubquery, func() (err error) {
			bq, err = b.query(te.Query, queryOptions{locks: locks})
			return err
		})
	})
	if err != nil {
		return nil, nil, err
	}
	node, it := b.derived(bq, &te.Alias)
	it.locked = len(locks) > 0 && (!bq.merged || len(bq.locks) > 0)
	return node, []*nsItem{it}, b.aliasColumns(it, te.Alias)
}

// withLateral calls fn to bind a FROM item. If the item is LATERAL, it can see the preceding items. It cannot see any other item
// of its level.
func (b *binder) withLateral(lateral bool, preceding []*nsItem, fn func() error) error {
	lv := b.level
	oldItems, oldBarred, oldLateral := lv.items, lv.barred, lv.lateral
	if !lateral {
		preceding, lv.barred, lv.lateral = nil, slices.Concat(lv.barred, preceding), preceding
	}
	defer b.enterLoop(preceding)()
	lv.items = preceding
	err := fn()
	lv.items, lv.barred, lv.lateral = oldItems, oldBarred, oldLateral
	return err
}

func (b *binder) funcTable(te *ast.FuncTable, preceding []*nsItem) (plan.Node, []*nsItem, error) {
	fs := &plan.FuncScan{Ordinality: plan.NoCol}
	it := &nsItem{relVisible: true, colsVisible: true, kind: "function"}
	// Functions in FROM are always lateral.
	err := b.withLateral(true, preceding, func() error {
		return b.in(inFrom, func() error {
			for i := range te.Funcs {
				f, first := &te.Funcs[i], len(it.cols)
				defs := f.ColumnDefs
				if defs == nil {
					defs = te.ColumnDefs
				}
				if err := b.funcItem(fs, it, f.Func, defs, te); err != nil {
					return err
				}
				b.noteResult(f, it.cols[first:])
				it.cols = append(it.cols[:first], labelled(it.cols[first:], f.Source)...)
			}
			return nil
		})
	})
	if err != nil {
		return nil, nil, err
	}
	if te.Ordinality {
		fs.Ordinality = b.newColumn(plan.Column{Name: "ordinality", T: types.Int8, NotNull: true})
		it.cols = append(it.cols, nsCol{name: "ordinality", id: fs.Ordinality})
		it.scalar = false
	}
	it.name = itemName(te, b.level.subqueryNames)
	if te.Alias.Name != "" && len(te.Funcs) == 1 && len(fs.Funcs) == 1 && len(fs.Funcs[0].Cols) == 1 && isScalarFunc(fs.Funcs[0]) {
		it.cols[0].name, it.cols[0].present = te.Alias.Name, ""
	}
	it.table = it.name
	fs.Alias = it.name
	node, err := b.inlineTable(fs)
	return node, []*nsItem{it}, cmp.Or(err, b.aliasColumns(it, te.Alias))
}

func isScalarFunc(f plan.FuncItem) bool {
	c, ok := f.Call.(*expr.Call)
	return !ok || len(c.Fn.RetFields) == 0 && c.T.Family != types.FamRecord
}

// funcItem adds one function of a FROM item. unnest with several arguments becomes several functions.
func (b *binder) funcItem(fs *plan.FuncScan, it *nsItem, e ast.Expr, defs []ast.ColumnType, te *ast.FuncTable) error {
	fc, isCall := e.(*ast.FuncCall)
	if isCall && fc.IsUnnest() && len(fc.Args) > 1 {
		for _, a := range fc.Args {
			one := *fc
			one.Name.Schema, one.Args = catalog.PgCatalogName, []ast.Expr{a} // a user's unnest must not take its place
			if err := b.funcItem(fs, it, &one, nil, te); err != nil {
				return err
			}
		}
		it.scalar = false
		return nil
	}
	var x expr.Expr
	var err error
	if isCall && slices.ContainsFunc(b.functions(fc), func(f *expr.Function) bool { return f.Kind == expr.SetFunction }) {
		var args []expr.Expr
		var opt expr.CallOptions
		if args, opt, err = b.callArgs(fc); err == nil {
			x, err = b.pc.Registry.Call(b.s, fc.Name.Name, args, opt)
			err = at(b.callError(fc, err), fc.Pos)
			if c, ok := x.(*expr.Call); ok && readsRows(c.Fn.Kind) {
				x, err = b.expr(e) // reports that FROM does not allow it
			} else if ok && err == nil {
				b.pc.Notes.NoteCall(fc, c)
				x, err = b.userCall(fc, c)
			}
		}
	} else {
		x, err = b.expr(e)
		if err == nil {
			x = expr.ToKnown(b.s, x)
		}
	}
	if err != nil {
		return err
	}
	if n := len(x.Type().Fields); isCall && fc.IsJSON(ast.JSONTable) && len(te.Alias.Columns) > n {
		return sqlstate.New(sqlstate.InvalidColumnReference, "JSON_TABLE function has %d columns available but %d columns specified", n, len(te.Alias.Columns))
	}
	item := plan.FuncItem{Call: x}
	name := ast.BoundOutputName(e, b.level.subqueryNames)
	add := func(name string, t *types.T) {
		id := b.newColumn(plan.Column{Name: name, T: t, Collated: anyCollated(b.md, x)})
		item.Cols = append(item.Cols, id)
		it.cols = append(it.cols, nsCol{name: name, id: id})
	}
	t := x.Type()
	switch {
	case len(defs) > 0:
		if t.OID != types.OIDRecord {
			return errorf(sqlstate.SyntaxError, te.Pos, "a column definition list is only allowed for functions returning \"record\"")
		}
		if c, ok := x.(*expr.Call); ok && len(c.Fn.RetFields) > 1 {
			return errorf(sqlstate.SyntaxError, defs[0].Position(), "a column definition list is redundant for a function with OUT parameters")
		}
		fields := make([]types.Field, len(defs))
		for i, d := range defs {
			ct, err := ResolveType(b.ctx, b.cat, d.Type)
			if err != nil {
				return err
			}
			b.useTypeName(d.Type, ct)
			switch id, err := Collation(b.ctx, b.cat, d.Collation, ct); {
			case err != nil:
				return err
			case b.storing() && id >= catalog.FirstUserID: // the stored tree would have only its name
				return sqlstate.Unsupported("a user-defined collation in the column definition list of a stored query").
					WithHint("Put the COLLATE clause into the select list.")
			case id != 0:
				ct = ct.WithCollation(types.OID(id))
			}
			fields[i] = types.Field{Name: d.Name, Type: ct}
			add(d.Name, ct)
		}
		// The type of the call tells the function which columns to return. A polymorphic function returns the columns of its
		// argument instead.
		if c, ok := x.(*expr.Call); ok && c.Fn.Ret.IsPolymorphic() && len(t.Fields) > 0 {
			if err := types.CheckRowTypes(fieldTypes(t.Fields), fieldTypes(fields)); err != nil {
				return err
			}
		} else if ok {
			nc := *c
			nc.T = types.NewRecord(fields)
			item.Call = &nc
		}
	case t.Family == types.FamRecord && len(t.Fields) > 0:
		for _, f := range t.Fields {
			add(f.Name, f.Type)
			if a := storedtree.AttributeOf(t, f.Name); a != nil {
				c := &it.cols[len(it.cols)-1]
				c.rowType, c.num = types.OID(a.Type), a.Num
			}
		}
		if len(te.Funcs) == 1 {
			it.row = t
		}
	case t.OID == types.OIDRecord:
		return errorf(sqlstate.SyntaxError, te.Pos, "a column definition list is required for functions returning \"record\"")
	default:
		if c, ok := x.(*expr.Call); ok && len(c.Fn.RetFields) == 1 {
			name = c.Fn.RetFields[0].Name
		}
		item.Whole = true
		add(name, t)
		it.scalar = len(te.Funcs) == 1
	}
	fs.Funcs = append(fs.Funcs, item)
	return nil
}

func fieldTypes(fields []types.Field) []*types.T {
	return lists.Map(fields, func(f types.Field) *types.T { return f.Type })
}

func (b *binder) join(te *ast.Join, preceding []*nsItem) (plan.Node, []*nsItem, error) {
	ln, litems, err := b.tableExpr(te.Left, preceding)
	if err != nil {
		return nil, nil, err
	}
	// LATERAL items on the right side may refer to the left side, except in RIGHT and FULL joins.
	rn, ritems, err := b.tableExpr(te.Right, append(preceding[:len(preceding):len(preceding)], litems...))
	if err != nil {
		return nil, nil, err
	}
	items := append(litems[:len(litems):len(litems)], ritems...)
	if err := checkAliases(items, te.Pos); err != nil {
		return nil, nil, err
	}
	if te.Kind == ast.RightJoin || te.Kind == ast.FullJoin {
		lcols := plan.ColumnsOf(ln)
		for id := range plan.FreeColumns(rn) {
			if lcols.Has(id) {
				pos := b.lastUse(id, te.Pos)
				return nil, nil, errorf(sqlstate.InvalidColumnReference, pos, "invalid reference to FROM-clause entry for table %q", litems[0].name).
					WithDetail("The combining JOIN type must be INNER or LEFT for a LATERAL reference.")
			}
		}
	}
	j := &plan.Join{Left: ln, Right: rn}
	switch te.Kind {
	case ast.LeftJoin:
		j.Kind = plan.LeftJoin
	case ast.RightJoin:
		j.Kind = plan.RightJoin
	case ast.FullJoin:
		j.Kind = plan.FullJoin
	}
	var node plan.Node = j
	joined := &nsItem{colsVisible: true, kind: "join"}
	using := te.Using
	if te.Natural {
		for _, lc := range visibleCols(litems) {
			for _, rc := range visibleCols(ritems) {
				if lc.name == rc.name && !slices.ContainsFunc(using, func(n ast.Name) bool { return n.Text == lc.name }) {
					using = append(using[:len(using):len(using)], ast.Name{Pos: te.Pos, Text: lc.name})
				}
			}
		}
		if b.storing() {
			b.pc.Notes.Merged[te] = using
		}
	}
	markOptional := func() {
		if j.Kind == plan.LeftJoin || j.Kind == plan.FullJoin {
			optional(&j.Right, ritems)
		}
		if j.Kind == plan.RightJoin || j.Kind == plan.FullJoin {
			optional(&j.Left, litems)
		}
	}
	if len(using) > 0 || te.Natural {
		markOptional() // the merged columns are computed above the join
		node, err = b.joinUsing(j, b.implied(&te.Implied), using, litems, ritems, joined)
	} else {
		joined.cols = append(visibleCols(litems), visibleCols(ritems)...)
		if te.On != nil {
			err = b.joinOn(j, te.On, items)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	for _, it := range items {
		it.colsVisible = false
	}
	markOptional()
	b.noteItem(te, joined)
	out := items
	if te.UsingAlias != "" {
		alias := &nsItem{name: te.UsingAlias, relVisible: true, kind: "join", te: te}
		alias.cols = joined.cols[:len(using)]
		out = append(out, alias)
	}
	if te.Alias.Name != "" {
		joined.name, joined.relVisible = te.Alias.Name, true
		if err := b.aliasColumns(joined, te.Alias); err != nil {
			return nil, nil, err
		}
		b.noteItem(te, joined)
		// (a JOIN b) AS x hides a and b. They stay in the list for the hints of error messages.
		for _, it := range items {
			it.relVisible = false
		}
		return node, append([]*nsItem{joined}, items...), nil
	}
	return node, append(out, joined), nil
}

// optional records that items belong to the nullable side of an outer join.
func optional(input *plan.Node, items []*nsItem) {
	side := &optionalSide{node: input, present: plan.NoCol}
	for _, it := range items {
		if it.side == nil {
			it.side = side
		}
	}
}

// visibleCols returns the columns that are visible without qualification.
func visibleCols(items []*nsItem) []nsCol {
	var cols []nsCol
	for _, it := range items {
		if it.colsVisible {
			cols = append(cols, it.cols...)
		}
	}
	return cols
}

// joinOn binds an ON condition. It can only refer to items, which are those of both sides of the join.
func (b *binder) joinOn(j *plan.Join, on ast.Expr, items []*nsItem) error {
	defer b.level.see(items...)()
	x, err := b.conditionIn(inJoinOn, on, "JOIN/ON")
	if err == nil {
		j.On = expr.Conjuncts(x)
	}
	return err
}

func (b *binder) joinUsing(j *plan.Join, registry *expr.Registry, using []ast.Name, litems, ritems []*nsItem, joined *nsItem) (plan.Node, error) {
	lcols, rcols := visibleCols(litems), visibleCols(ritems)
	find := func(cols []nsCol, n ast.Name, side string) (int, error) {
		at := -1
		for i, c := range cols {
			if c.name == n.Text {
				if at >= 0 {
					return 0, errorf(sqlstate.AmbiguousColumn, n.Pos, "common column name %q appears more than once in %s table", n.Text, side)
				}
				at = i
			}
		}
		if at < 0 {
			return 0, errorf(sqlstate.UndefinedColumn, ast.NoPos, "column %q specified in USING clause does not exist in %s table", n.Text, side)
		}
		return at, nil
	}
	usedL, usedR := make(map[int]bool), make(map[int]bool)
	var extra []plan.Item
	for _, n := range using {
		li, err := find(lcols, n, "left")
		if err != nil {
			return nil, err
		}
		ri, err := find(rcols, n, "right")
		if err != nil {
			return nil, err
		}
		usedL[li], usedR[ri] = true, true
		l, err := b.value(lcols[li].id, n.Pos)
		if err != nil {
			return nil, err
		}
		r, err := b.value(rcols[ri].id, n.Pos)
		if err != nil {
			return nil, err
		}
		t, err := expr.CommonType("JOIN/USING", []expr.Expr{l, r})
		if err != nil {
			return nil, at(err, n.Pos)
		}
		eq, err := b.op(registry, "=", l, r, n.Pos)
		if err != nil {
			return nil, err
		}
		if eq, err = expr.ToBool(b.s, eq, "JOIN/USING"); err != nil {
			return nil, err
		}
		if err := b.checkTids(eq); err != nil {
			return nil, err
		}
		j.On = append(j.On, eq)
		merged, err := b.coerceAll("JOIN/USING", []expr.Expr{l, r}, t, n.Pos)
		if err != nil {
			return nil, err
		}
		var m expr.Expr
		switch j.Kind {
		case plan.FullJoin:
			m = &expr.Coalesce{Args: merged, T: t}
		case plan.RightJoin:
			m = merged[1]
		default:
			m = merged[0]
			if _, plain := merged[1].(*expr.ColumnRef); plain && j.Kind == plan.InnerJoin && merged[0] != l {
				m = merged[1] // both columns are equal, and this one needs no conversion
			}
		}
		id := plan.NoCol
		if ref, ok := m.(*expr.ColumnRef); ok {
			id = plan.ColID(ref.Ordinal)
		} else if id = virtualColumn(m); id == plan.NoCol {
			id = b.newColumn(plan.Column{Name: n.Text, T: t, Collated: anyCollated(b.md, m)})
			extra = append(extra, plan.Item{ID: id, Expr: m})
		}
		joined.cols = append(joined.cols, nsCol{name: n.Text, id: id})
	}
	for i, c := range lcols {
		if !usedL[i] {
			joined.cols = append(joined.cols, c)
		}
	}
	for i, c := range rcols {
		if !usedR[i] {
			joined.cols = append(joined.cols, c)
		}
	}
	if len(extra) == 0 {
		return j, nil
	}
	joined.computes = true
	p := &plan.Project{Input: j, Items: b.md.PassAll(j.Columns(nil))}
	p.Items = append(p.Items, extra...)
	return p, nil
}

// starItem finds the FROM item of t.*.
func (b *binder) starItem(s *ast.Star) (*nsItem, error) {
	schema, name := "", s.Parts[len(s.Parts)-1]
	if len(s.Parts) > 1 {
		schema = s.Parts[len(s.Parts)-2]
	}
	it := b.findItem(schema, name)
	if it == nil {
		return nil, b.errNoItem(name, s.Pos)
	}
	return it, nil
}

// wholeStar binds t.* where it cannot be expanded to a list. It returns the whole row.
func (b *binder) wholeStar(s *ast.Star) (expr.Expr, error) {
	if n := b.starVariable(s); n > 0 {
		return b.param(&ast.Param{Pos: s.Pos, Number: n})
	}
	it, err := b.starItem(s)
	if err != nil {
		return nil, err
	}
	return b.wholeRow(it, s)
}

// expandStar returns the columns of * or t.*.
func (b *binder) expandStar(s *ast.Star) ([]nsCol, error) {
	if len(s.Parts) > 0 {
		it, err := b.starItem(s)
		if err != nil {
			return nil, err
		}
		return b.starColumns(s, it.cols), nil
	}
	if len(b.level.items) == 0 {
		return nil, errorf(sqlstate.SyntaxError, s.Pos, "SELECT * with no tables specified is not valid")
	}
	return b.starColumns(s, visibleCols(b.level.items)), nil
}

// starColumns returns those of the columns that a star stands for.
func (b *binder) starColumns(s *ast.Star, cols []nsCol) []nsCol {
	omitted := func(c nsCol) bool { return c.hidden || c.added }
	if slices.ContainsFunc(cols, omitted) {
		cols = slices.DeleteFunc(slices.Clone(cols), omitted)
	}
	b.noteStar(s, cols)
	return cols
}
