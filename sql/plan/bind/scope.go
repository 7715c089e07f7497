package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// level holds the state of one query while it is bound: its FROM items, and the calls that its expressions contain.
type level struct {
	parent *level
	// items are the FROM items that names can refer to at present.
	items []*nsItem
	// clause is the clause of the expression that is being bound. It says which functions are allowed.
	clause clause
	// stored is the table whose stored expression is being bound, or nil.
	stored *catalog.Table
	// aggs, windows and sets collect the aggregate, window and set-returning calls of the query.
	aggs    []plan.AggItem
	aggKeys map[string]plan.ColID
	aggPos  ast.Pos
	windows []windowUse
	sets    [][]plan.FuncItem // in the order of evaluation: arguments of a call are in earlier lists
	// lateSets says that the set-returning functions run after ORDER BY.
	lateSets bool
	named    map[string]*ast.Window
	hasAggs  bool
	grouping []groupingUse
	// barred are the items that the current clause cannot refer to. lateral are those of them that LATERAL would make visible. Both
	// are for error messages.
	barred, lateral []*nsItem
	// locking are the locking clauses that apply to the query: its own and those of enclosing queries.
	locking []*ast.Locking
	// merge is set if the level is a MERGE.
	merge *mergeState
	// subqueryNames has the column name of each scalar subquery, which a select list inherits.
	subqueryNames map[*ast.Subquery]string
}

// groupingUse is a call of GROUPING(...). It is resolved after the grouping keys are known.
type groupingUse struct {
	pos  ast.Pos
	id   plan.ColID
	args []expr.Expr
	// exprs are the arguments in the syntax tree.
	exprs []ast.Expr
	// below says that the call is in a subquery.
	below bool
}

// windowUse is a window function call with its window.
type windowUse struct {
	spec *windowSpec
	item plan.WindowItem
}

// see makes names refer to other FROM items, until restore is called.
func (lv *level) see(items ...*nsItem) (restore func()) {
	old := lv.items
	lv.items = items
	return func() { lv.items = old }
}

// push starts a new query level. The returned function ends it.
func (b *binder) push() (*level, func()) {
	old := b.level
	b.level = &level{parent: old, clause: inOther, aggPos: ast.NoPos}
	oldCTEs := b.ctes
	return b.level, func() { b.level, b.ctes = old, oldCTEs }
}

// nsItem is a FROM item for name resolution. It corresponds to PostgreSQL's ParseNamespaceItem.
type nsItem struct {
	name, table string
	schema      catalog.ID // of the table or view
	// schemaLabel is the name of the schema in a stored query, or empty.
	schemaLabel string
	cols        []nsCol
	rel         *plan.Relation
	// relVisible says that the item's name can be used as a qualifier. colsVisible says that its columns can be used without a
	// qualifier.
	relVisible, colsVisible bool
	// view says that the item is a view over rel. It has no system columns.
	view bool
	// version says that the item is the row old or new of RETURNING.
	version bool
	// scalar says that the item is a function that returns a single scalar column. The item's name, used as a value, then refers
	// to that column.
	scalar bool
	// source is the view if the item is a view. row is the composite type of the rows if the item is a function that returns one.
	source catalog.Relation
	row    *types.T
	// te is the syntax tree of the item. It is only set for Notes.
	te ast.TableExpr
	// computes says that the item is a join with merged columns whose values are neither those of the left nor of the right side.
	computes bool
	// side is the nullable side of an outer join that contains the item, or nil.
	side *optionalSide
	// kind is "function", "join" or "WITH query" if a locking clause cannot name the item. Otherwise it is empty.
	kind string
	// locked says that a locking clause applies to this subquery or view. The current query then locks the rows of the tables in
	// locks.
	locked bool
	locks  []plan.LockTarget
}

// optionalSide is the nullable side of an outer join: the join fills its columns with NULLs if it has no matching row.
type optionalSide struct {
	node *plan.Node
	// present is a column that tells real rows from rows that the join has filled with NULLs. It is true in real rows and NULL in
	// the others. It is NoCol until presence adds it.
	present plan.ColID
}

type nsCol struct {
	name string
	id   plan.ColID
	// hidden columns are not part of *.
	hidden bool
	// num is the number of the column in its relation or composite type, or 0. rowType is the OID of this type if the column
	// belongs to the result of a function, or to the row old or new.
	num     int16
	rowType types.OID
	// present is the name that the catalog now has for a column with a label (see ast.Source). It is empty if there is no label,
	// or if an alias has replaced it.
	present string
	// added says that the column is newer than the stored query. It has no name, and is only part of the whole row.
	added bool
}

// shown returns the name of the column in the text of a stored query.
func (c *nsCol) shown() string { return cmp.Or(c.present, c.name) }

// UnnamedSubquery is the name of a subquery without an alias in messages and in the text of a stored query.
const UnnamedSubquery = "unnamed_subquery"

// shownName returns the name of the item for messages.
func (it *nsItem) shownName() string {
	if it.name == "" && it.relVisible && it.table == "" {
		return UnnamedSubquery
	}
	return it.name
}

// find returns a column with the given name, and the number of columns with that name.
func (it *nsItem) find(name string) (id plan.ColID, n int) {
	id = plan.NoCol
	for i := range it.cols {
		if it.cols[i].name == name {
			if n == 0 {
				id = it.cols[i].id
			}
			n++
		}
	}
	return id, n
}

func (b *binder) bindColumnRef(e *ast.ColumnRef) (expr.Expr, error) {
	parts := e.Parts
	switch len(parts) {
	case 1:
		id, err := b.findUnqualified(parts[0], e.Pos)
		if err != nil {
			return nil, err
		}
		n := b.pc.Routine.param("", parts[0])
		if id != plan.NoCol && n > 0 && b.pc.Routine.Conflicts == ConflictsFail {
			err := errorf(sqlstate.AmbiguousColumn, e.Pos, "column reference %q is ambiguous", parts[0])
			return nil, err.WithDetail("It could refer to either a PL/pgSQL variable or a table column.")
		}
		if id != plan.NoCol && (n == 0 || b.pc.Routine.Conflicts != VariablesFirst) {
			return b.value(id, e.Pos)
		}
		it := b.findItem("", parts[0])
		if it != nil && (n == 0 || b.pc.Routine.Conflicts == ColumnsFirst) {
			return b.wholeRow(it, e)
		}
		if it != nil && it.version && b.pc.Routine.Conflicts == ConflictsFail {
			err := errorf(sqlstate.AmbiguousColumn, e.Pos, "column reference %q is ambiguous", parts[0])
			return nil, err.WithDetail("It could refer to either a PL/pgSQL variable or a table column.")
		}
		if n > 0 {
			return b.param(&ast.Param{Pos: e.Pos, Number: n})
		}
		if c := catalog.SystemColumn(parts[0]); c != nil && c.Num == catalog.TableOIDNum && b.level.stored != nil {
			return TableOID(b.level.stored), nil
		}
		return nil, b.errNoColumn(parts[0], e.Pos)
	default:
		if len(parts) > 4 {
			return nil, errorf(sqlstate.SyntaxError, e.Pos, "improper qualified name (too many dotted names): %s", strings.Join(parts, "."))
		}
		col, tab, schema := parts[len(parts)-1], parts[len(parts)-2], ""
		if len(parts) >= 3 {
			schema = parts[len(parts)-3]
		}
		it := b.versionOrVariable(b.findItem(schema, tab), col)
		if it == nil {
			if n := b.pc.Routine.param(tab, col); n > 0 && len(parts) == 2 {
				return b.param(&ast.Param{Pos: e.Pos, Number: n})
			}
			if n := b.pc.Routine.param(schema, tab); n > 0 && len(parts) <= 3 {
				p, err := b.param(&ast.Param{Pos: e.Pos, Number: b.pc.Routine.holderOf(n, col)})
				if err != nil {
					return nil, err
				}
				return b.fieldSelect(p, col, e.Pos)
			}
			return nil, b.errNoItem(tab, e.Pos)
		}
		id, n := it.find(col)
		if n > 1 {
			return nil, errorf(sqlstate.AmbiguousColumn, e.Pos, "column reference %q is ambiguous", col)
		}
		if n == 0 {
			if id := b.systemColumn(it, col); id != plan.NoCol {
				return b.ref(id, e.Pos), nil
			}
			if x, err := b.attribute(e, col); x != nil || err != nil {
				return x, err
			}
			return nil, errorf(sqlstate.UndefinedColumn, e.Pos, "column %s.%s does not exist", quote.Ident(tab), quote.Ident(col))
		}
		return b.value(id, e.Pos)
	}
}

// TableOID returns the value of tableoid in the constraints and generated columns of t. It is constant, because partitions and
// tables that inherit have their own copies of these.
func TableOID(t *catalog.Table) expr.Expr {
	return expr.NewConst(types.Oid, types.NewOID(types.OID(t.ID)))
}

// attribute binds item.f as f(item), if there is a function f for the rows of the item. Otherwise it returns nil.
func (b *binder) attribute(e *ast.ColumnRef, name string) (expr.Expr, error) {
	row := &ast.Star{Pos: e.Pos, Parts: e.Parts[:len(e.Parts)-1]}
	call := &ast.FuncCall{Pos: e.Pos, Name: ast.ObjectName{Pos: e.Pos, Name: name}, Args: []ast.Expr{row}}
	if !slices.ContainsFunc(b.functions(call), func(f *expr.Function) bool { return len(f.Args) == 1 && mayBeRow(f.Args[0]) }) {
		return nil, nil
	}
	b.pc.Notes.NoteMeaning(e, call)
	x, err := b.call(call)
	if code := sqlstate.CodeOf(err); code == sqlstate.UndefinedFunction || code == sqlstate.AmbiguousFunction {
		return nil, nil
	}
	return x, err
}

// mayBeRow reports whether a parameter of type t can accept a row.
func mayBeRow(t *types.T) bool {
	return t.Family == types.FamRecord || t.OID == types.OIDAny || t.IsPolymorphic()
}

// findUnqualified finds a column in the current level or else in the nearest enclosing level.
func (b *binder) findUnqualified(name string, pos ast.Pos) (plan.ColID, error) {
	for l := b.level; l != nil; l = l.parent {
		found := plan.NoCol
		for _, it := range l.items {
			if !it.colsVisible {
				continue
			}
			id, n := it.find(name)
			if n == 0 {
				continue
			}
			if n > 1 || found != plan.NoCol {
				return plan.NoCol, errorf(sqlstate.AmbiguousColumn, pos, "column reference %q is ambiguous", name)
			}
			found = id
		}
		if found != plan.NoCol {
			return found, nil
		}
		for _, it := range l.items {
			if !it.relVisible || !it.colsVisible || it.version { // a join has no system columns
				continue
			}
			switch id := b.systemColumn(it, name); {
			case id == plan.NoCol:
			case found != plan.NoCol:
				return plan.NoCol, errorf(sqlstate.AmbiguousColumn, pos, "column reference %q is ambiguous", name)
			default:
				found = id
			}
		}
		if found != plan.NoCol {
			return found, nil
		}
	}
	return plan.NoCol, nil
}

// systemColumn returns a system column of a table, or NoCol if there is none with this name.
func (b *binder) systemColumn(it *nsItem, name string) plan.ColID {
	if it.rel == nil || it.view {
		return plan.NoCol
	}
	if v, ok := it.rel.Source.(*catalog.Virtual); ok && v.Kind != 'r' {
		return plan.NoCol // a view
	}
	c := catalog.SystemColumn(name)
	if c == nil {
		return plan.NoCol
	}
	return b.hidden(it.rel, int(c.Num))
}

// findItem finds a FROM item by name. Inner levels have precedence.
func (b *binder) findItem(schema, name string) *nsItem {
	for l := b.level; l != nil; l = l.parent {
		for _, it := range l.items {
			if it.relVisible && it.name == name && (schema == "" || it.table == name && b.isIn(it, schema)) {
				return it
			}
		}
	}
	return nil
}

// isIn reports whether an item is a table or view in the schema.
func (b *binder) isIn(it *nsItem, schema string) bool {
	if it.schema == 0 {
		return false
	}
	name := cmp.Or(it.schemaLabel, b.cat.SchemaName(it.schema))
	return name == schema || schema == "pg_temp" && strings.HasPrefix(name, catalog.TempSchemaPrefix)
}

// wholeRow binds the name of a FROM item that is used as a value. The result is a record of the item's columns.
func (b *binder) wholeRow(it *nsItem, name ast.Expr) (expr.Expr, error) {
	pos := name.Position()
	b.pc.Notes.NoteRow(name, it.name, it.te)
	if it.scalar && len(it.cols) >= 1 {
		return b.ref(it.cols[0].id, pos), nil
	}
	defer func(outer bool) { b.inRow = outer }(b.inRow)
	b.inRow = true
	row := &expr.RowExpr{WholeRow: true}
	var fields []types.Field
	for _, c := range it.cols {
		if c.hidden || c.added && it.kind == "join" {
			continue
		}
		x, err := b.value(c.id, pos)
		if err != nil {
			return nil, err
		}
		row.Fields = append(row.Fields, x)
		fields = append(fields, types.Field{Name: cmp.Or(c.name, c.present), Type: x.Type()})
	}
	row.T = types.NewRecord(fields)
	if t := it.rowType(); t != nil && t.Kind == 'c' && len(t.Fields) == len(fields) {
		row.T = t
	}
	if it.side == nil {
		return row, nil
	}
	// A missing row is NULL rather than a record of NULLs.
	missing := &expr.IsNull{Arg: b.ref(b.presence(it), ast.NoPos)}
	x := &expr.Case{Whens: []expr.When{{Cond: missing, Result: &expr.Const{T: row.T}}}, Else: row, T: row.T}
	if b.optionalRows == nil {
		b.optionalRows = make(map[expr.Expr]*expr.RowExpr)
	}
	b.optionalRows[x] = row
	return x, nil
}

// rowType returns the composite type of the item's rows, or nil if they are anonymous records.
func (it *nsItem) rowType() *types.T {
	switch {
	case it.source != nil:
		return catalog.RowType(it.source)
	case it.rel != nil && !it.view:
		return catalog.RowType(it.rel.Source)
	}
	return it.row
}

// presence returns a column that is NULL if and only if an outer join has no row for the item.
func (b *binder) presence(it *nsItem) plan.ColID {
	if it.rel != nil {
		for _, id := range it.rel.Cols {
			if id != plan.NoCol && b.md.Columns[id].NotNull {
				return id
			}
		}
	}
	s := it.side
	if s.present == plan.NoCol {
		p := &plan.Project{Input: *s.node, Items: b.md.PassAll((*s.node).Columns(nil))}
		s.present = b.newColumn(plan.Column{Name: "present", T: types.Bool, NotNull: true})
		p.Items = append(p.Items, plan.Item{ID: s.present, Expr: &expr.Const{T: types.Bool, Value: types.NewBool(true)}})
		*s.node = p
	}
	return s.present
}

func (b *binder) errNoColumn(name string, pos ast.Pos) *sqlstate.Error {
	e := errorf(sqlstate.UndefinedColumn, pos, "column %q does not exist", name)
	// As PostgreSQL does, mention a column that exists but cannot be used here, or one with a similar name.
	joined := 0 // tables in joins, which have a system column of this name
	for l := b.level; l != nil; l = l.parent {
		for _, it := range l.items {
			if it.colsVisible || !it.relVisible || it.version {
				continue
			}
			if _, n := it.find(name); n > 0 {
				return e
			}
			if b.systemColumn(it, name) != plan.NoCol {
				joined++
			}
		}
	}
	if joined > 1 {
		return e.WithDetail("There are columns named %q, but they are in tables that cannot be referenced from this part of the query.", name).
			WithHint("Try using a table-qualified name.")
	}
	for l := b.level; l != nil; l = l.parent {
		for _, it := range l.barred {
			if _, n := it.find(name); n > 0 {
				e = e.WithDetail("There is a column named %q in table %q, but it cannot be referenced from this part of the query.", name, it.shownName())
				if slices.Contains(l.lateral, it) {
					e.Hint = "To reference that column, you must mark this subquery with LATERAL."
				}
				return e
			}
		}
	}
	best, bestDist := "", len(name)/2+1
	ties := 0
	for l := b.level; l != nil; l = l.parent {
		for _, it := range l.items {
			if !it.relVisible || it.version {
				continue
			}
			for _, c := range it.cols {
				if c.hidden {
					continue
				}
				d := editDistance(name, c.name)
				if d > 3 || d > bestDist || d*2 > len(name) {
					continue
				}
				if d < bestDist {
					best, bestDist, ties = it.shownName()+"."+c.name, d, 1
				} else {
					ties++
				}
			}
		}
	}
	if best != "" && ties == 1 {
		e.Hint = "Perhaps you meant to reference the column \"" + best + "\"."
	}
	return e
}

func (b *binder) errNoItem(name string, pos ast.Pos) error {
	for l := b.level; l != nil; l = l.parent {
		for _, it := range append(l.items[:len(l.items):len(l.items)], l.barred...) {
			if it.table == name && it.name != name {
				return errorf(sqlstate.UndefinedTable, pos, "invalid reference to FROM-clause entry for table %q", name).
					WithHint("Perhaps you meant to reference the table alias %q.", it.name)
			}
			if it.name == name {
				e := errorf(sqlstate.UndefinedTable, pos, "invalid reference to FROM-clause entry for table %q", name).
					WithDetail("There is an entry for table %q, but it cannot be referenced from this part of the query.", it.name)
				if slices.Contains(l.lateral, it) {
					e.Hint = "To reference that table, you must mark this subquery with LATERAL."
				}
				return e
			}
		}
	}
	return errorf(sqlstate.UndefinedTable, pos, "missing FROM-clause entry for table %q", name)
}

// editDistance returns the Levenshtein distance.
func editDistance(a, b string) int {
	prev := make([]int, len(b)+1)
	cur := make([]int, len(b)+1)
	for j := range prev {
		prev[j] = j
	}
	for i := range len(a) {
		cur[0] = i + 1
		for j := range len(b) {
			d := prev[j]
			if a[i] != b[j] {
				d++
			}
			cur[j+1] = min(d, prev[j+1]+1, cur[j]+1)
		}
		prev, cur = cur, prev
	}
	return prev[len(b)]
}
