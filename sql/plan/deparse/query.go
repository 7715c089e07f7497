package deparse

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// queryForm describes the context of a query.
type queryForm struct {
	// names are the column names of a view, which replace those of the query.
	names []string
	// visible means that readers of the query see its column names, as with a view. An unnamed column is then printed with AS
	// "?column?".
	visible bool
	// types are the result types if a set operation determines them.
	types []*types.T
}

// subquery prints a prefix and the query of a subquery in parentheses.
func (p *printer) subquery(prefix string, q *ast.Select) {
	p.w(prefix, "(")
	p.query(q, queryForm{})
	p.w(")")
}

// query prints a query and restores the indentation.
func (p *printer) query(q *ast.Select, form queryForm) {
	if p.err != nil {
		return
	}
	indent, qualify, shadowed := p.indent, p.qualify, p.shadowed
	defer func() { p.indent, p.qualify, p.shadowed = indent, qualify, shadowed }()
	core, _ := q.Body.(*ast.SelectCore)
	var from []ast.TableExpr
	if core != nil {
		from = core.From
	}
	// Columns need no qualifier in an outermost query with one FROM item.
	if p.qualify = len(p.scopes) > 0 || p.function != nil || len(from) != 1; !p.qualify {
		_, p.qualify = from[0].(*ast.Join)
	}
	p.pushScope(from)
	defer p.popScope()
	if q.With != nil {
		p.with(q.With)
	}
	p.body(q.Body, form)
	if len(q.OrderBy) > 0 {
		p.line(" ORDER BY ", -stepStd, stepStd, 1)
		if core == nil {
			p.positions(q.OrderBy, q.Body)
		} else {
			p.sortKeys(q.OrderBy, core)
		}
	}
	p.clause(" OFFSET ", 0, q.Offset, types.Int8)
	switch {
	case q.Limit == nil:
	case q.WithTies:
		p.clause(" FETCH FIRST (", 0, q.Limit, types.Int8)
		p.w(") ROWS WITH TIES")
	case ast.Is[*ast.Null](q.Limit):
		p.line(" LIMIT ALL", -stepStd, stepStd, 0)
	default:
		p.clause(" LIMIT ", 0, q.Limit, types.Int8)
	}
	for _, l := range q.Locking {
		for _, it := range p.scopes[len(p.scopes)-1] {
			if len(l.Of) > 0 && !slices.ContainsFunc(l.Of, func(n ast.ObjectName) bool { return n.Name == it.name }) {
				continue
			}
			p.line(" "+l.Strength.String(), -stepStd, stepStd, 0)
			p.w(" OF ", quote.Ident(it.printed), [...]string{ast.LockSkipLocked: " SKIP LOCKED", ast.LockNoWait: " NOWAIT"}[l.Wait])
		}
	}
	p.asWritten(func() { p.clause(" AS OF SYSTEM TIME ", 0, q.AsOf, nil) })
}

func (p *printer) with(w *ast.With) {
	p.indent += stepStd
	p.space(" ", "")
	word := "WITH "
	if w.Recursive {
		word = "WITH RECURSIVE "
	}
	for _, c := range w.CTEs {
		p.ctes = append(p.ctes, c.Name)
	}
	for _, c := range w.CTEs {
		p.w(word)
		word = ", "
		p.ident(c.Name)
		p.nameList(c.Columns)
		p.w(" AS ", [...]string{ast.MaterializeAlways: "MATERIALIZED ", ast.MaterializeNever: "NOT MATERIALIZED "}[c.Materialize], "(")
		p.line("", 0, 0, 0)
		if q, ok := c.Statement.(*ast.Select); ok {
			p.query(q, queryForm{visible: true})
		} else {
			p.change(c.Statement)
		}
		p.line("", 0, 0, 0)
		p.w(")")
		p.traversal(c)
	}
	p.indent -= stepStd
	p.space("", " ")
	p.line("", 0, 0, 0)
}

// traversal prints the SEARCH and CYCLE clauses of a WITH query.
func (p *printer) traversal(c *ast.CTE) {
	names := func(ns []ast.Name) { p.list(len(ns), func(i int) { p.ident(ns[i].Text) }) }
	if s := c.Search; s != nil {
		p.w(" SEARCH ")
		if s.Breadth {
			p.w("BREADTH")
		} else {
			p.w("DEPTH")
		}
		p.w(" FIRST BY ")
		names(s.Columns)
		p.w(" SET ", quote.Ident(s.Sequence))
	}
	if y := c.Cycle; y != nil {
		p.w(" CYCLE ")
		names(y.Columns)
		p.w(" SET ", quote.Ident(y.Mark))
		if y.Found != nil {
			t := p.typeOf(y.Found)
			if t == nil || t.OID == types.OIDUnknown {
				t = p.typeOf(y.Other)
			}
			if t == nil || t.OID == types.OIDUnknown {
				t = types.Text
			}
			p.w(" TO ")
			p.expr(operand{e: y.Found, to: t}, nil)
			p.w(" DEFAULT ")
			p.expr(operand{e: y.Other, to: t}, nil)
		}
		p.w(" USING ", quote.Ident(y.Path))
	}
}

// body prints the part of a query before ORDER BY.
func (p *printer) body(b ast.QueryBody, form queryForm) {
	switch b := b.(type) {
	case *ast.SelectCore:
		p.core(b, form)
	case *ast.Values:
		p.indent += stepStd
		p.space(" ", "")
		p.values(b)
	case *ast.SetOp:
		if form.types == nil {
			form.types = p.bodyTypes(b)
		}
		p.setOp(b, form)
	case *ast.Select:
		p.query(b, form)
	default:
		p.fail("query %T", b)
	}
}

func (p *printer) setOp(b *ast.SetOp, form queryForm) {
	left, right := ast.Unwrapped(b.Left), ast.Unwrapped(b.Right)
	if l, ok := left.(*ast.SetOp); ok && (l.Kind != b.Kind || l.All != b.All) {
		p.w("(")
		p.line("", stepStd, 0, 0)
		p.branch(left, form)
		p.line(") ", -stepStd, 0, 0)
	} else {
		p.branch(left, form)
		p.space("", " ")
		p.line("", 0, 0, 0)
	}
	p.w([...]string{ast.Union: "UNION ", ast.Intersect: "INTERSECT ", ast.Except: "EXCEPT "}[b.Kind])
	p.wIf(b.All, "ALL ")
	step := 0
	_, need := right.(*ast.SetOp)
	if need {
		p.w("(")
		step = stepStd
	}
	p.line("", step, 0, 0)
	form.visible = false // the left side determines the names
	p.branch(right, form)
	p.indent -= step
	if need {
		p.line(")", 0, 0, 0)
	}
}

// branch prints one side of a set operation.
func (p *printer) branch(b ast.QueryBody, form queryForm) {
	if s, ok := b.(*ast.SetOp); ok {
		p.setOp(s, form)
		return
	}
	q, complete := b.(*ast.Select)
	if !complete {
		q = &ast.Select{Body: b}
	}
	p.wIf(complete, "(")
	p.query(q, form)
	p.wIf(complete, ")")
}

// bodyTypes returns the types of a query's columns.
func (p *printer) bodyTypes(b ast.QueryBody) []*types.T {
	switch b := ast.Unwrapped(b).(type) {
	case *ast.Select:
		return p.bodyTypes(b.Body)
	case *ast.SetOp:
		l, r := p.bodyTypes(b.Left), p.bodyTypes(b.Right)
		for i := range l {
			if i < len(r) {
				if t, err := expr.CommonTypeOf("UNION", l[i], r[i]); err == nil {
					l[i] = t
				}
			}
		}
		return l
	case *ast.Values:
		var out []*types.T
		for i := range b.Rows[0] {
			col := lists.Map(b.Rows, func(row []ast.Expr) *types.T { return p.typeOf(row[i]) })
			t, err := expr.CommonTypeOf("VALUES", col...)
			if err != nil {
				t = types.Text
			}
			out = append(out, t)
		}
		return out
	case *ast.SelectCore:
		var out []*types.T
		for _, t := range b.Targets {
			if cols, ok := p.notes.Columns[t.Expr]; ok && ast.Is[*ast.Star](t.Expr) {
				for _, c := range cols {
					out = append(out, c.T)
				}
				continue
			}
			out = append(out, p.typeOf(t.Expr))
		}
		return out
	}
	return nil
}

func (p *printer) values(v *ast.Values) {
	ts := p.bodyTypes(v)
	p.w("VALUES ")
	p.list(len(v.Rows), func(r int) {
		p.w("(")
		for i, e := range v.Rows[r] {
			p.wIf(i > 0, ",")
			p.expr(operand{e: e, to: ts[i]}, nil)
			p.wholeRow(e)
		}
		p.w(")")
	})
}

// shadowedColumns returns the names of the output columns that are not the input column with the same name.
func (p *printer) shadowedColumns(c *ast.SelectCore, form queryForm) (names []string) {
	for i, t := range p.expand(c) {
		name := t.name
		if i < len(form.names) {
			name = form.names[i]
		}
		if column := p.columnOf(t); column == nil || p.columnName(*column) != name {
			names = append(names, name)
		}
	}
	return names
}

func (p *printer) core(c *ast.SelectCore, form queryForm) {
	shadowed := p.shadowedColumns(c, form)
	p.shadowed = shadowed
	p.indent += stepStd
	p.space(" ", "")
	p.w("SELECT")
	switch {
	case len(c.DistinctOn) > 0:
		p.w(" DISTINCT ON (")
		p.list(len(c.DistinctOn), func(i int) { p.groupKey(c.DistinctOn[i], c) })
		p.w(")")
	case c.Distinct:
		p.w(" DISTINCT")
	}
	p.targets(c, form)
	p.from(" FROM ", c.From)
	p.where(c.Where)
	if len(c.GroupBy) > 0 {
		p.line(" GROUP BY ", -stepStd, stepStd, 1)
		p.wIf(c.GroupDistinct, "DISTINCT ")
		var keys []ast.Expr
		for _, e := range c.GroupBy {
			if row, ok := e.(*ast.Row); ok && !row.Explicit { // (a, b) means a, b
				keys = append(keys, row.Elems...)
			} else {
				keys = append(keys, e)
			}
		}
		p.shadowed = nil // GROUP BY prefers input columns
		p.list(len(keys), func(i int) { p.grouping(keys[i], c) })
		p.shadowed = shadowed
	}
	p.clause(" HAVING ", 0, c.Having, types.Bool)
	for i, w := range c.Windows {
		if i == 0 {
			p.line(" WINDOW ", -stepStd, stepStd, 1)
		} else {
			p.w(", ")
		}
		p.ident(w.Name)
		p.w(" AS ")
		p.window(w)
	}
}

func (p *printer) grouping(e ast.Expr, c *ast.SelectCore) {
	set, ok := e.(*ast.GroupingSet)
	if !ok {
		if row, isRow := e.(*ast.Row); isRow && !row.Explicit {
			p.w("(")
			p.list(len(row.Elems), func(i int) { p.groupKey(row.Elems[i], c) })
			p.w(")")
			return
		}
		p.groupKey(e, c)
		return
	}
	p.w([...]string{ast.GroupingRollup: "ROLLUP", ast.GroupingCube: "CUBE", ast.GroupingSets: "GROUPING SETS "}[set.Kind], "(")
	p.list(len(set.Items), func(i int) {
		item := set.Items[i]
		if row, isRow := item.(*ast.Row); set.Kind == ast.GroupingSets && !ast.Is[*ast.GroupingSet](item) && (!isRow || row.Explicit) {
			p.w("(")
			p.groupKey(item, c)
			p.w(")")
			return
		}
		p.grouping(item, c)
	})
	p.w(")")
}

// target is a select list item: an expression, or one column of an expanded star.
type target struct {
	e     ast.Expr
	noted *storedtree.NotedColumn
	name  string // name of the column
}

// expand returns the select list with expanded stars.
func (p *printer) expand(c *ast.SelectCore) []target {
	var out []target
	for _, t := range c.Targets {
		switch e := t.Expr.(type) {
		case *ast.Star:
			if p.unbound {
				out = append(out, target{e: e})
			}
			cols := p.notes.Columns[e]
			for i := range cols {
				out = append(out, target{noted: &cols[i], name: cols[i].Name})
			}
		default:
			name := t.As
			if name == "" {
				name = ast.OutputName(e)
			}
			out = append(out, target{e: e, name: name})
		}
	}
	return out
}

func (p *printer) targets(c *ast.SelectCore, form queryForm) {
	list := p.expand(c)
	if p.unbound {
		form.names = nil // ORDER BY may use the written names
	}
	if form.names != nil && len(list) > len(form.names) {
		list = list[:len(form.names)] // skip columns that were added after the view was created
	}
	for i, t := range list {
		if i == 0 {
			p.w(" ")
		} else {
			p.w(", ")
		}
		own := "" // the name that the column would have without AS
		text := p.aside(func() {
			if c := p.columnOf(t); c != nil {
				p.noted(*c)
				own = p.columnName(*c)
			} else {
				o := operand{e: t.e, implicit: true}
				if i < len(form.types) && isLiteral(t.e) {
					o.to = form.types[i]
				}
				p.expr(o, nil)
				p.wholeRow(t.e)
				if !form.visible {
					own = "?column?"
				}
			}
			name := t.name
			if i < len(form.names) {
				name = form.names[i]
			}
			if (own == "" || own != name) && !ast.Is[*ast.Star](t.e) && !ast.Is[*ast.FieldStar](t.e) {
				p.w(" AS ", quote.Ident(name))
			}
		})
		if strings.HasPrefix(text, "\n") {
			p.buf = bytes.TrimRight(p.buf, " ")
		} else if i > 0 {
			p.line("", -stepStd, stepStd, stepVar)
		}
		p.w(text)
	}
}

// columnOf returns the column of a select list item, or nil if the item is another expression.
func (p *printer) columnOf(t target) *storedtree.NotedColumn {
	if t.noted != nil {
		return t.noted
	}
	if cols := p.notes.Columns[p.unwrap(t.e)]; len(cols) == 1 && !ast.Is[*ast.Star](p.unwrap(t.e)) {
		return &cols[0]
	}
	return nil
}

// selectItem resolves a position or an output name in GROUP BY or ORDER BY. It returns the expression in the select list.
func (p *printer) selectItem(e ast.Expr, c *ast.SelectCore) ast.Expr {
	list := p.expand(c)
	switch k := e.(type) {
	case *ast.Number:
		n, err := strconv.Atoi(k.Text)
		if err != nil || n < 1 || n > len(list) {
			p.fail("position %s", k.Text)
			return e
		}
		return p.asExpr(list[n-1])
	case *ast.ColumnRef:
		if len(k.Parts) != 1 || len(p.notes.Columns[k]) == 1 {
			return e
		}
		for _, t := range list {
			if t.name == k.Parts[0] {
				return p.asExpr(t)
			}
		}
	}
	return e
}

// asExpr returns a select list item as an expression.
func (p *printer) asExpr(t target) ast.Expr {
	if t.e != nil {
		return t.e
	}
	ref := &ast.ColumnRef{Parts: []string{t.noted.Item, t.noted.Name}}
	p.notes.Columns[ref], p.notes.Exprs[ref] = []storedtree.NotedColumn{*t.noted}, &expr.ColumnRef{T: t.noted.T}
	return ref
}

// firstBranch returns the leftmost SELECT or VALUES of a query.
func firstBranch(b ast.QueryBody) ast.QueryBody {
	switch b := b.(type) {
	case *ast.SetOp:
		return firstBranch(b.Left)
	case *ast.Select:
		return firstBranch(b.Body)
	}
	return b
}

// positions prints the ORDER BY of a set operation, which consists of positions.
func (p *printer) positions(keys []*ast.SortBy, b ast.QueryBody) {
	first := firstBranch(b)
	var names []string
	if c, ok := first.(*ast.SelectCore); ok {
		for _, t := range p.expand(c) {
			names = append(names, t.name)
		}
	}
	p.list(len(keys), func(i int) {
		k, position := keys[i], ""
		switch e := k.Expr.(type) {
		case *ast.Number:
			position = e.Text
		case *ast.ColumnRef:
			for j, name := range names {
				if name == e.Parts[len(e.Parts)-1] {
					position = strconv.Itoa(j + 1)
				}
			}
		}
		if position == "" || p.unbound {
			p.asWritten(func() { p.sortKeys(keys[i:i+1], nil) })
			return
		}
		p.w(position)
		p.order(k.Direction == ast.SortDesc, k.Nulls)
	})
}

func (p *printer) from(keyword string, items []ast.TableExpr) {
	for i, it := range items {
		if i == 0 {
			p.line(keyword, -stepStd, stepStd, 2)
			p.item(it)
			continue
		}
		p.w(", ")
		text := p.aside(func() { p.item(it) })
		p.line("", -stepStd, stepStd, stepVar)
		p.w(text)
	}
}

// item prints a FROM item.
func (p *printer) item(te ast.TableExpr) {
	if p.err != nil {
		return
	}
	switch t := te.(type) {
	case *ast.TableRef:
		p.wIf(t.Only, "ONLY ")
		name := p.relationName(t)
		if p.notes.Relations[t] != nil && name == quote.Ident(t.Name.Name) && slices.Contains(p.ctes, t.Name.Name) {
			p.w(quote.Ident(t.Name.Schema), ".")
		}
		p.w(name)
		if printed := p.printedName(t); t.Alias.Name != "" || printed != t.Name.Name || p.columns[t] != nil && p.columns[t].Listed {
			p.w(" ", quote.Ident(printed))
		}
		p.aliasColumns(t, t.Alias)
		if t.Sample != nil {
			p.sample(t.Sample)
		}
	case *ast.SubqueryTable:
		p.wIf(t.Lateral, "LATERAL ")
		p.w("(")
		p.query(t.Query, queryForm{visible: true})
		p.w(") ", quote.Ident(p.printedName(t)))
		p.aliasColumns(t, t.Alias)
	case *ast.FuncTable:
		p.funcTable(t)
	case *ast.Join:
		p.join(t)
	default:
		p.fail("FROM item %T", te)
	}
}

// relationName returns the printed name of a relation or a WITH query.
func (p *printer) relationName(t *ast.TableRef) string {
	if rel := p.notes.Relations[t]; rel != nil {
		return p.Names.RelationName(rel)
	}
	return t.Name.SQL()
}

func (p *printer) sample(t *ast.TableSample) {
	p.w(" TABLESAMPLE ", p.Names.FunctionName(&ast.FuncCall{Name: t.Method}, nil), " (")
	p.list(len(t.Args), func(i int) { p.inner(operand{e: t.Args[i]}, inCast) })
	p.w(")")
	if t.Repeatable != nil {
		p.w(" REPEATABLE (")
		p.expr(operand{e: t.Repeatable}, nil)
		p.w(")")
	}
}

// aliasColumns prints the column names of an alias, if they are necessary.
func (p *printer) aliasColumns(te ast.TableExpr, written ast.Alias) {
	if n := p.columns[te]; n == nil {
		p.nameList(written.Columns)
	} else if n.Listed {
		p.w("(")
		p.list(len(n.Columns), func(i int) { p.ident(n.Columns[i]) })
		p.w(")")
	}
}

// nameList prints names in parentheses, if there are any.
func (p *printer) nameList(names []ast.Name) {
	if len(names) > 0 {
		p.w("(")
		p.list(len(names), func(i int) { p.ident(names[i].Text) })
		p.w(")")
	}
}

// usesItems reports whether an expression refers to columns of the current query's FROM items.
func (p *printer) usesItems(e ast.Expr) (uses bool) {
	scope := p.scopes[len(p.scopes)-1]
	ast.EachNode(e, func(n any) {
		if c, ok := n.(*ast.ColumnRef); ok && len(p.notes.Columns[c]) == 1 {
			uses = uses || slices.ContainsFunc(scope, func(it scopeItem) bool { return it.te == p.notes.Columns[c][0].From })
		}
	})
	return uses
}

func (p *printer) funcTable(t *ast.FuncTable) {
	funcs := separateFunctions(t)
	lateral := t.Lateral
	for _, f := range funcs {
		lateral = lateral || p.usesItems(f.Func)
	}
	p.wIf(lateral, "LATERAL ")
	if call, ok := funcs[0].Func.(*ast.FuncCall); ok && call.IsJSON(ast.JSONTable) {
		p.jsonTable(t, call)
		return
	}
	// A column definition list does not include the ordinality column. With both, PostgreSQL requires ROWS FROM.
	single := len(funcs) == 1 && (len(funcs[0].ColumnDefs) == 0 || !t.Ordinality)
	switch {
	case single:
		c, isCast := funcs[0].Func.(*ast.Cast)
		p.wIf(isCast, "CAST(")
		p.expr(operand{e: funcs[0].Func, implicit: true}, nil)
		if isCast {
			p.w(" AS ", p.typeName(p.typeOf(c)), ")")
		}
	case !slices.ContainsFunc(funcs, func(f ast.FuncTableItem) bool { return !isUnnest(f.Func) }):
		p.w("UNNEST(")
		p.list(len(funcs), func(i int) { p.expr(operand{e: funcs[i].Func.(*ast.FuncCall).Args[0], implicit: true}, inCall) })
		p.w(")")
	default:
		p.w("ROWS FROM(")
		p.list(len(funcs), func(i int) {
			p.expr(operand{e: funcs[i].Func, implicit: true}, nil)
			if len(funcs[i].ColumnDefs) > 0 {
				p.w(" AS ")
				p.columnDefs(funcs[i].ColumnDefs)
			}
		})
		p.w(")")
	}
	p.wIf(t.Ordinality, " WITH ORDINALITY")
	p.w(" ", quote.Ident(p.printedName(t)))
	if single && len(funcs[0].ColumnDefs) > 0 {
		p.columnDefs(funcs[0].ColumnDefs)
		return
	}
	if p.unbound {
		p.nameList(t.Alias.Columns)
		return
	}
	p.w("(")
	cols := p.columns[t].Columns
	for labels := p.notes.Items[t].Labels; len(cols) > 1 && labels[len(cols)-1] == ""; {
		cols = cols[:len(cols)-1] // the column is newer than the query
	}
	p.list(len(cols), func(i int) { p.ident(cols[i]) })
	p.w(")")
}

func isUnnest(e ast.Expr) bool {
	f, ok := e.(*ast.FuncCall)
	return ok && f.IsUnnest() && len(f.Args) > 0
}

// separateFunctions returns the functions of a FROM item. It replaces unnest(a, b) by unnest(a) and unnest(b).
func separateFunctions(t *ast.FuncTable) []ast.FuncTableItem {
	var out []ast.FuncTableItem
	for _, f := range t.Funcs {
		if len(f.ColumnDefs) == 0 {
			f.ColumnDefs = t.ColumnDefs
		}
		if !isUnnest(f.Func) || len(f.Func.(*ast.FuncCall).Args) == 1 {
			out = append(out, f)
			continue
		}
		for _, arg := range f.Func.(*ast.FuncCall).Args {
			one := *f.Func.(*ast.FuncCall)
			one.Args = []ast.Expr{arg}
			out = append(out, ast.FuncTableItem{Func: &one})
		}
	}
	return out
}

// columnDefs prints a column definition list.
func (p *printer) columnDefs(defs []ast.ColumnType) {
	p.w("(")
	p.list(len(defs), func(i int) {
		p.ident(defs[i].Name)
		p.w(" ", p.typeName(p.namedType(defs[i].Type)))
		if c := defs[i].Collation; !c.IsZero() {
			p.w(" COLLATE ", quote.Ident(c.Name))
		}
	})
	p.w(")")
}

func (p *printer) join(j *ast.Join) {
	if j.Natural {
		p.fail("NATURAL JOIN")
		return
	}
	alias := j.Alias.Name != ""
	p.wIf(!p.Pretty || alias, "(")
	p.item(j.Left)
	word := [...]string{ast.InnerJoin: " JOIN ", ast.LeftJoin: " LEFT JOIN ", ast.RightJoin: " RIGHT JOIN ", ast.FullJoin: " FULL JOIN ", ast.CrossJoin: " CROSS JOIN "}[j.Kind]
	p.line(word, -stepStd, stepStd, stepJoin)
	right, nested := j.Right.(*ast.Join)
	nested = nested && p.Pretty && right.Alias.Name == ""
	p.wIf(nested, "(")
	p.item(j.Right)
	p.wIf(nested, ")")
	switch {
	case len(j.Using) > 0:
		using := slices.Clone(j.Using)
		for i := 0; i < len(using) && !p.unbound; i++ {
			using[i].Text = p.columns[j].Using[i]
		}
		p.w(" USING ")
		p.nameList(using)
		if j.UsingAlias != "" && !ast.IsHidden(j.UsingAlias) {
			p.w(" AS ", quote.Ident(j.UsingAlias))
		}
	case j.On != nil:
		p.w(" ON ")
		p.paren("(")
		p.expr(operand{e: j.On, to: types.Bool}, nil)
		p.paren(")")
	case j.Kind != ast.InnerJoin && j.Kind != ast.CrossJoin:
		p.w(" ON TRUE")
	}
	p.wIf(!p.Pretty || alias, ")")
	if alias {
		p.w(" ", quote.Ident(p.printedName(j)))
		p.aliasColumns(j, j.Alias)
	}
}
