package bind

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// boundQuery is a query with known columns. node may produce more columns than cols.
type boundQuery struct {
	node plan.Node
	cols []outCol
	// merged says that this query leaves the locking of rows to the enclosing query. locks are the tables to lock.
	merged bool
	locks  []plan.LockTarget
}

// outCol is a column of a query's result. Several columns may have the same id.
type outCol struct {
	name string
	id   plan.ColID
}

// queryOptions describe the place of a query in the statement.
type queryOptions struct {
	// keepUnknown leaves string literals in the select list untyped. The target column of an INSERT or the other side of a set
	// operation determines their type.
	keepUnknown bool
	// policy says that the WHERE clause is the condition of a row-level security policy.
	policy bool
	// locks are the locking clauses of the enclosing query that apply to this FROM item.
	locks []*ast.Locking
	// apart says that the query itself locks its rows. PostgreSQL does so for a view with security_barrier, which it never merges
	// into the enclosing query.
	apart bool
}

func (b *binder) bindTopSelect(q *ast.Select, out *plan.Logical) error {
	if q.AsOf != nil {
		x, err := b.exprAlone(q.AsOf)
		if err != nil {
			return err
		}
		out.AsOf, out.AsOfClause = x, q.AsOf
		present := *q
		present.AsOf = nil
		q = &present
	}
	bq, err := b.query(q, queryOptions{policy: b.pc.Policy})
	if err != nil {
		return err
	}
	b.finish(out, bq)
	return nil
}

// exprAlone binds an expression that cannot refer to columns.
func (b *binder) exprAlone(e ast.Expr) (expr.Expr, error) {
	_, pop := b.push()
	defer pop()
	b.level.clause = inLimit
	x, err := b.expr(e)
	if err != nil {
		return nil, err
	}
	return expr.ToKnown(b.s, x), nil
}

func (b *binder) finish(out *plan.Logical, bq *boundQuery) {
	out.Root = bq.node
	out.Result = make([]plan.ResultColumn, 0, len(bq.cols))
	for _, c := range bq.cols {
		out.OutCols = append(out.OutCols, c.id)
		col := &b.md.Columns[c.id]
		rc := plan.ResultColumn{Name: c.name, T: col.T}
		if col.View != 0 {
			rc.Table, rc.Num = col.View, col.ViewNum
		} else if col.Rel != nil && col.Ord > plan.RowKeyOrd {
			rc.Table = col.Rel.Source.Head().ID
			rc.Num = catalog.AttNum(col.Ord)
			if col.Ord >= 0 {
				rc.Num = col.Rel.Source.Cols()[col.Ord].Num
			}
		}
		out.Result = append(out.Result, rc)
	}
}

// query binds a query in a new level.
func (b *binder) query(q *ast.Select, opt queryOptions) (*boundQuery, error) {
	if err := stackdepth.Check(); err != nil {
		return nil, err
	}
	_, pop := b.push()
	defer pop()
	if err := refuseStatementClauses(q); err != nil {
		return nil, err
	}
	if q.With != nil {
		if err := b.with(q.With); err != nil {
			return nil, err
		}
	}
	if core, ok := q.Body.(*ast.SelectCore); ok {
		return b.selectCore(q, core, opt)
	}
	if err := lockableBody(q, opt); err != nil {
		return nil, err
	}
	bq, err := b.body(q.Body, opt)
	if err != nil {
		return nil, err
	}
	return b.tail(q, bq)
}

// refuseStatementClauses returns an error if a part of a statement has a clause that only a whole statement may have.
func refuseStatementClauses(q *ast.Select) error {
	if q.AsOf != nil {
		return sqlstate.Unsupported("AS OF SYSTEM TIME for a part of a statement").At(q.AsOf.Position().Offset())
	}
	if q.Into != nil {
		return errorf(sqlstate.SyntaxError, q.Into.Name.Pos, "SELECT ... INTO is not allowed here")
	}
	return nil
}

// body binds a query body, but not the ORDER BY and LIMIT after it, which tail applies. For a plain SELECT, query calls
// selectCore instead, which does both.
func (b *binder) body(body ast.QueryBody, opt queryOptions) (*boundQuery, error) {
	switch body := body.(type) {
	case *ast.SelectCore:
		return b.query(&ast.Select{Pos: body.Pos, Body: body}, opt)
	case *ast.Select:
		return b.query(body, opt)
	case *ast.Values:
		return b.values(body, opt)
	case *ast.SetOp:
		return b.setOp(body)
	}
	return nil, sqlstate.Unsupported("query body %T", body)
}

// tail applies ORDER BY and LIMIT to a set operation or VALUES. ORDER BY can only refer to result columns here.
func (b *binder) tail(q *ast.Select, bq *boundQuery) (*boundQuery, error) {
	var keys []plan.SortKey
	for _, o := range q.OrderBy {
		k := plan.SortKey{ID: plan.NoCol}
		var err error
		if k.Desc, k.NullsFirst, err = sortDirection(o); err != nil {
			return nil, err
		}
		switch e := o.Expr.(type) {
		case *ast.Number:
			i, err := position(e, len(bq.cols), "ORDER BY")
			if err != nil {
				return nil, err
			}
			k.ID = bq.cols[i].id
		case *ast.ColumnRef:
			if len(e.Parts) != 1 {
				break
			}
			if i := slices.IndexFunc(bq.cols, func(c outCol) bool { return c.name == e.Parts[0] }); i >= 0 {
				k.ID = bq.cols[i].id
			} else {
				err := b.errNoColumn(e.Parts[0], e.Pos)
				if n := armWith(q.Body, e.Parts[0]); n > 0 {
					err.Detail = fmt.Sprintf("There is a column named %q in table \"*SELECT* %d\", but it cannot be referenced from this part of the query.", e.Parts[0], n)
				}
				return nil, err
			}
		}
		if k.ID == plan.NoCol {
			if _, isValues := q.Body.(*ast.Values); !isValues {
				return nil, errorf(sqlstate.FeatureNotSupported, location(o.Expr), "invalid UNION/INTERSECT/EXCEPT ORDER BY clause").
					WithDetail("Only result column names can be used, not expressions or functions.").
					WithHint("Add the expression/function to every SELECT, or move the UNION into a FROM clause.")
			}
			if k.ID, err = b.orderExprOver(bq, o.Expr); err != nil {
				return nil, err
			}
		}
		if err := checkOrderable(b.md.Columns[k.ID].T, o.Expr.Position()); err != nil {
			return nil, err
		}
		if err := b.checkOrderOperator(o, b.md.Columns[k.ID].T); err != nil {
			return nil, err
		}
		keys = append(keys, k)
	}
	if len(keys) > 0 {
		bq.node = &plan.Sort{Input: bq.node, Keys: keys}
	}
	var err error
	bq.node, err = b.limit(q, bq.node, keys)
	return bq, err
}

// armWith returns which query of a set operation has a column with this name, counted from 1. It returns 0 if none has.
func armWith(body ast.QueryBody, name string) int {
	n, found := 0, 0
	var visit func(ast.QueryBody)
	visit = func(q ast.QueryBody) {
		switch q := q.(type) {
		case *ast.SetOp:
			visit(q.Left)
			visit(q.Right)
		case *ast.SelectCore:
			n++
			for _, t := range q.Targets {
				if found == 0 && (t.As == name || t.As == "" && ast.OutputName(t.Expr) == name) {
					found = n
				}
			}
		default:
			n++
		}
	}
	visit(body)
	return found
}

// orderExprOver projects an ORDER BY expression over a query's columns.
func (b *binder) orderExprOver(bq *boundQuery, e ast.Expr) (plan.ColID, error) {
	it := &nsItem{colsVisible: true}
	for _, c := range bq.cols {
		it.cols = append(it.cols, nsCol{name: c.name, id: c.id})
	}
	b.level.items = []*nsItem{it}
	x, err := b.expr(e)
	if err != nil {
		return plan.NoCol, err
	}
	p := &plan.Project{Input: bq.node, Items: b.md.PassAll(plan.Unique(bq.node.Columns(nil)))}
	id := b.newColumn(plan.Column{Name: "?column?", T: x.Type()})
	p.Items = append(p.Items, plan.Item{ID: id, Expr: x})
	bq.node = p
	return id, nil
}

// checkOrderable returns an error if values of a type cannot be sorted.
func checkOrderable(t *types.T, pos ast.Pos) error {
	if !t.Orderable() {
		return errorf(sqlstate.UndefinedFunction, pos, "could not identify an ordering operator for type %s", t.Plain()).
			WithHint("Use an explicit ordering operator or modify the query.")
	}
	return nil
}

// position reads a select list position in ORDER BY or GROUP BY.
func position(n *ast.Number, count int, clause string) (int, error) {
	if !n.IsInteger() {
		return 0, errorf(sqlstate.SyntaxError, n.Pos, "non-integer constant in %s", clause)
	}
	i, err := strconv.Atoi(n.Text)
	if err != nil || i < 1 || i > count {
		return 0, errorf(sqlstate.InvalidColumnReference, n.Pos, "%s position %s is not in select list", clause, n.Text)
	}
	return i - 1, nil
}

// limit adds LIMIT and OFFSET.
func (b *binder) limit(q *ast.Select, node plan.Node, keys []plan.SortKey) (plan.Node, error) {
	if q.Limit == nil && q.Offset == nil {
		return node, nil
	}
	l := &plan.Limit{Input: node}
	bind := func(e ast.Expr, c clause) (expr.Expr, error) {
		if _, isNull := e.(*ast.Null); isNull || e == nil {
			return nil, nil
		}
		x, err := b.exprIn(c, e)
		if err != nil {
			return nil, err
		}
		if x, err = expr.ToInt8(b.s, x, c.name); err != nil {
			return nil, at(err, e.Position())
		}
		return x, b.refuseVariables(x, e.Position(), c.name)
	}
	var err error
	if l.Count, err = bind(q.Limit, inLimit); err != nil {
		return nil, err
	}
	if l.Offset, err = bind(q.Offset, inOffset); err != nil {
		return nil, err
	}
	if q.WithTies {
		if len(keys) == 0 {
			return nil, errorf(sqlstate.SyntaxError, ast.NoPos, "WITH TIES cannot be specified without ORDER BY clause")
		}
		if slices.ContainsFunc(q.Locking, func(l *ast.Locking) bool { return l.Wait == ast.LockSkipLocked }) {
			return nil, errorf(sqlstate.SyntaxError, ast.NoPos, "SKIP LOCKED and WITH TIES options cannot be used together")
		}
		if l.Count == nil {
			return nil, errorf(sqlstate.InvalidRowCountInLimit, ast.NoPos, "row count cannot be null in FETCH FIRST ... WITH TIES clause")
		}
		l.TieKeys = keys
	}
	if l.Count == nil && l.Offset == nil {
		return node, nil
	}
	return l, nil
}

// values binds a VALUES list.
func (b *binder) values(v *ast.Values, opt queryOptions) (*boundQuery, error) {
	out := &plan.Values{}
	v = b.expandValues(v)
	width := len(v.Rows[0])
	if err := checkTargetCount(width); err != nil {
		return nil, err
	}
	for _, r := range v.Rows {
		if len(r) != width {
			pos := v.Pos
			if len(r) > 0 {
				pos = r[0].Position()
			}
			return nil, errorf(sqlstate.SyntaxError, pos, "VALUES lists must all be the same length")
		}
	}
	err := b.in(inValues, func() error {
		for _, r := range v.Rows {
			xs, err := b.exprs(r)
			if err != nil {
				return err
			}
			out.Rows = append(out.Rows, xs)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	bq := &boundQuery{node: out}
	for c := range width {
		column := lists.Map(out.Rows, func(row []expr.Expr) expr.Expr { return row[c] })
		t, err := expr.CommonType("VALUES", column)
		if err != nil {
			return nil, at(err, b.mismatch(v, column, c))
		}
		if !opt.keepUnknown || !allUnknown(column) {
			if column, err = b.coerceAll("VALUES", column, t, v.Rows[0][c].Position()); err != nil {
				return nil, err
			}
		} else {
			t = types.Unknown
		}
		for i := range out.Rows {
			out.Rows[i][c] = column[i]
		}
		name := "column" + strconv.Itoa(c+1)
		id := b.newColumn(plan.Column{Name: name, T: t, Collated: anyCollated(b.md, column...)})
		out.Cols = append(out.Cols, id)
		bq.cols = append(bq.cols, outCol{name: name, id: id})
	}
	return bq, nil
}

// mismatch returns the position of the first value in a VALUES column whose type differs from that of the first row.
func (b *binder) mismatch(v *ast.Values, column []expr.Expr, c int) ast.Pos {
	for i := 1; i < len(column); i++ {
		if !column[i].Type().Same(column[0].Type()) && column[i].Type().OID != types.OIDUnknown {
			return v.Rows[i][c].Position()
		}
	}
	return v.Pos
}

func allUnknown(es []expr.Expr) bool {
	return !slices.ContainsFunc(es, func(e expr.Expr) bool { return e.Type().OID != types.OIDUnknown })
}

// target is an item of the select list.
type target struct {
	name string
	x    expr.Expr
	pos  ast.Pos
	id   plan.ColID
	// source is the expression as it is written. It is nil for the columns of a star.
	source ast.Expr
}

// targets binds a select or RETURNING list.
func (b *binder) targets(list []*ast.Target) ([]target, error) {
	var out []target
	for _, t := range list {
		if err := checkTargetCount(len(out)); err != nil { // each * can add many
			return nil, err
		}
		switch e := t.Expr.(type) {
		case *ast.Star:
			if fields := b.fieldsOfVariable(e); fields != nil {
				for _, f := range fields {
					x, err := b.expr(f)
					if err != nil {
						return nil, err
					}
					out = append(out, target{name: ast.OutputName(f), x: x, pos: e.Pos})
				}
				continue
			}
			cols, err := b.expandStar(e)
			if err != nil {
				return nil, err
			}
			for _, c := range cols {
				x, err := b.value(c.id, e.Pos)
				if err != nil {
					return nil, err
				}
				out = append(out, target{name: c.name, x: x, pos: e.Pos})
			}
			continue
		case *ast.FieldStar:
			x, err := b.expr(e.X)
			if err != nil {
				return nil, err
			}
			if x.Type().Family != types.FamRecord || len(x.Type().Fields) == 0 {
				return nil, errorf(sqlstate.WrongObjectType, e.Pos, "type %s is not composite", x.Type().Plain())
			}
			for _, f := range x.Type().Fields {
				fx, err := b.fieldSelect(x, f.Name, e.Pos)
				if err != nil {
					return nil, err
				}
				out = append(out, target{name: f.Name, x: fx, pos: e.Pos})
			}
			continue
		}
		x, err := b.expr(t.Expr)
		if err != nil {
			return nil, err
		}
		name := t.As
		if name == "" {
			name = ast.BoundOutputName(t.Expr, b.level.subqueryNames)
			b.pc.Notes.NoteName(t, name)
		}
		out = append(out, target{name: name, x: x, pos: t.Expr.Position(), source: t.Expr})
	}
	return out, checkTargetCount(len(out))
}

// targetsMax is PostgreSQL's limit for the columns of a query, and for its grouping keys.
const targetsMax = 1664

func checkTargetCount(n int) error {
	if n > targetsMax {
		return sqlstate.New(sqlstate.TooManyColumns, "target lists can have at most %d entries", targetsMax)
	}
	return nil
}

// sortItem is an ORDER BY item of a query that is being bound. It is either a select list position or an expression.
type sortItem struct {
	target int // -1 if the item is an expression
	x      expr.Expr
	desc   bool
	first  bool
	pos    ast.Pos
}

// selectCore binds a plain SELECT with its ORDER BY and LIMIT.
func (b *binder) selectCore(q *ast.Select, core *ast.SelectCore, opt queryOptions) (*boundQuery, error) {
	lv := b.level
	lv.locking = slices.Concat(q.Locking, opt.locks)
	node, err := b.from(core.From)
	if err != nil {
		return nil, err
	}
	if node == nil {
		node = &plan.Values{Rows: [][]expr.Expr{{}}}
	}
	if len(core.Windows) > 0 {
		lv.named = make(map[string]*ast.Window)
		for _, w := range core.Windows {
			if lv.named[w.Name] != nil {
				return nil, errorf(sqlstate.WindowingError, w.Pos, "window %q is already defined", w.Name)
			}
			if w.Ref != "" && lv.named[w.Ref] == nil { // only an earlier window counts, so there are no cycles
				return nil, errUndefinedWindow(w)
			}
			lv.named[w.Name] = w
		}
	}
	lv.clause = inTargets
	targets, err := b.targets(core.Targets)
	if err != nil {
		return nil, err
	}
	for i := range targets {
		if opt.keepUnknown {
			targets[i].x = expr.CollatedAsText(b.s, targets[i].x)
		} else {
			targets[i].x = expr.ToKnown(b.s, targets[i].x)
		}
	}
	var where []expr.Expr
	if core.Where != nil {
		clause, name := inWhere, "WHERE"
		if opt.policy {
			clause, name = inPolicy, "POLICY"
		}
		x, err := b.conditionIn(clause, core.Where, name)
		if err != nil {
			return nil, err
		}
		where = expr.Conjuncts(x)
	}
	var having expr.Expr
	if core.Having != nil {
		if having, err = b.conditionIn(inHaving, core.Having, "HAVING"); err != nil {
			return nil, err
		}
	}
	order, err := b.orderBy(q.OrderBy, targets)
	if err != nil {
		return nil, err
	}
	g, err := b.groupBy(core, targets)
	if err != nil {
		return nil, err
	}
	var on []sortItem
	if len(core.DistinctOn) > 0 {
		list := lists.Map(core.DistinctOn, func(e ast.Expr) *ast.SortBy { return &ast.SortBy{Pos: e.Position(), Expr: e} })
		if on, err = b.orderBy(list, targets); err != nil {
			return nil, err
		}
	}
	unused, err := b.checkUnusedWindows(core.Windows)
	if err != nil {
		return nil, err
	}
	if len(where) > 0 {
		node = &plan.Filter{Input: node, Conds: where}
	}
	if g != nil || having != nil || lv.hasAggs {
		if g == nil {
			g = &grouping{}
		}
		g.b = b
		if node, err = g.apply(node, targets, order, on, having, unused); err != nil {
			return nil, err
		}
	}
	keys := plan.ColSet{}
	for _, u := range lv.windows {
		keys.AddUsed(u.spec.partition...)
		for _, o := range u.spec.order {
			keys.AddUsed(o.Expr)
		}
	}
	node = b.applyWindows(lv.projectSets(node, keys))
	lv.lateSets = lv.setsAfterSort(core, targets, order, on)
	if !lv.lateSets {
		node = projectLists(node, lv.sets)
	}
	return b.project(q, core, node, targets, order, on, opt)
}

// orderBy resolves ORDER BY. A single name refers to an output column first, and to an input column second.
func (b *binder) orderBy(list []*ast.SortBy, targets []target) ([]sortItem, error) {
	if err := checkTargetCount(len(list)); err != nil {
		return nil, err
	}
	var out []sortItem
	for _, o := range list {
		it := sortItem{target: -1, pos: location(o.Expr)}
		var err error
		if it.desc, it.first, err = sortDirection(o); err != nil {
			return nil, err
		}
		switch e := o.Expr.(type) {
		case *ast.Number:
			if it.target, err = position(e, len(targets), "ORDER BY"); err != nil {
				return nil, err
			}
		case *ast.String, *ast.Bool, *ast.Null, *ast.BitString:
			return nil, errorf(sqlstate.SyntaxError, e.Position(), "non-integer constant in ORDER BY")
		case *ast.ColumnRef:
			if len(e.Parts) == 1 {
				for i := range targets {
					if targets[i].name != e.Parts[0] {
						continue
					}
					if it.target >= 0 && expr.Key(targets[it.target].x) != expr.Key(targets[i].x) {
						return nil, errorf(sqlstate.AmbiguousColumn, e.Pos, "ORDER BY %q is ambiguous", e.Parts[0])
					}
					if it.target < 0 {
						it.target = i
					}
				}
			}
		}
		if it.target < 0 {
			if it.x, err = b.exprIn(inOrderBy, o.Expr); err != nil {
				return nil, err
			}
			it.x = expr.ToKnown(b.s, it.x)
			key := expr.Key(it.x)
			it.target = slices.IndexFunc(targets, func(t target) bool { return expr.Key(t.x) == key })
			if it.target < 0 {
				it.target = sameSubqueries(o.Expr, it.x, targets)
				if it.target >= 0 {
					it.x = targets[it.target].x
				}
			}
		}
		t := it.x
		if it.target >= 0 {
			t = targets[it.target].x
		}
		if err := b.checkOrderOperator(o, t.Type()); err != nil {
			return nil, err
		}
		if err := checkOrderable(t.Type(), it.pos); err != nil {
			return nil, err
		}
		if x := patternOrder(b, o, t); x != nil {
			it.x, it.target = x, -1
		}
		out = append(out, it)
	}
	return out, nil
}

// checkUnusedWindows resolves the definitions in WINDOW that no function uses. They have no effect, but can have errors, and the
// role needs the privileges on their columns. It returns their keys.
func (b *binder) checkUnusedWindows(defs []*ast.Window) (keys []expr.Expr, _ error) {
	for _, def := range defs {
		if slices.ContainsFunc(b.level.windows, func(u windowUse) bool { return u.spec.pos == def.Pos }) {
			continue
		}
		spec, err := b.window(def)
		if err != nil {
			return nil, err
		}
		if err := b.frame(spec, &plan.WindowItem{}); err != nil {
			return nil, err
		}
		for _, o := range spec.order {
			keys = append(keys, o.Expr)
		}
		keys = append(keys, spec.partition...)
	}
	return keys, nil
}
