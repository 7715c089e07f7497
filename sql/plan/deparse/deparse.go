// Package deparse prints expressions and queries of the catalog in PostgreSQL's format. All names are resolved, and all types and
// operators are explicit. The functions pg_get_expr, pg_get_viewdef, pg_get_constraintdef and pg_get_indexdef use it. Clients
// depend on the exact text: migration generators compare it, ORMs parse it, and pg_dump sends it to another server.
//
//	original    mood IN ('sad', 'ok') AND price > 0
//	printed     ((mood = ANY (ARRAY['sad'::mood, 'ok'::mood])) AND (price > (0)::numeric))
//	pretty      (mood = ANY (ARRAY['sad'::mood, 'ok'::mood])) AND price > 0::numeric
//
// # How it works
//
// The catalog stores expressions and queries as syntax trees, which get their present names from storedtree.Codec.Tree and storedtree.Codec.Query. To
// print one, the package binds the tree. The binder records in storedtree.Notes what each node of the syntax tree means. The printer
// walks the syntax tree and gets types, columns and calls from the notes. It cannot use the logical plan, which no longer has the
// form of the query.
//
// The layout follows PostgreSQL's ruleutils.c. Clauses and CASE begin on new lines, and a view has one column per line.
// Parentheses surround every operation, or with Pretty only those that need them. Package internal/suite/clienttest compares the output
// with PostgreSQL's.
//
// A definition may no longer bind, for example because its table has changed. The printer then has no notes, and prints the tree as it was
// written (unbound.go). It returns an error only for a damaged tree.
package deparse

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Names prints the names of objects. A name includes the schema if the session's search path requires it.
type Names interface {
	// TypeName prints a type with its modifier. A typmod of -1 means no modifier.
	TypeName(t *types.T, typmod int32) string
	// RelationName prints a relation.
	RelationName(rel catalog.Relation) string
	// FunctionName prints the name of a called function. c is the bound call, which may be nil.
	FunctionName(call *ast.FuncCall, c *expr.Call) string
	// OperatorName prints an operator of an extension or, if extension is empty, a built-in operator. left is nil for a prefix
	// operator.
	OperatorName(op, extension string, left, right *types.T) string
	// UserOperatorName prints a user-defined operator.
	UserOperatorName(id catalog.ID) string
	// CollationName prints the name of a collation.
	CollationName(n ast.ObjectName) string
}

// Printer prints expressions and queries of the catalog. It must not be used concurrently.
type Printer struct {
	// Plan is the context for binding.
	Plan  *bind.Context
	Names Names
	// Pretty omits unnecessary parentheses.
	Pretty bool
	// neverBinds is for tests.
	neverBinds bool
}

// unknownError reports a construct that the package cannot print.
type unknownError struct{ what string }

func (e *unknownError) Error() string { return "deparse: " + e.what }

// printer is the state of printing one expression or query.
type printer struct {
	*Printer
	notes *storedtree.Notes
	// unbound means that notes is empty.
	unbound bool
	buf     []byte
	// indent is the indentation of the current clause in columns.
	indent int
	// flat means that the text has no line breaks and no indentation.
	flat bool
	// qualify means that column names are printed with the name of their FROM item.
	qualify bool
	// shadowed are the names that would mean an output column in a sort key, so that input columns need their qualifier there.
	shadowed []string
	// sortKey means that the column being printed is a whole sort key.
	sortKey bool
	// function is the function whose body is printed, or nil.
	function *catalog.Function
	// value means that the only column is printed as VALUE, as in a CHECK constraint of a domain.
	value bool
	// scopes has the FROM items of each enclosing query, the outermost first.
	scopes [][]scopeItem
	// ctes has the names of the WITH queries that have been printed. Relations with these names need their schema.
	ctes []string
	// columns has the printed names of the columns of FROM items.
	columns map[ast.TableExpr]*itemNames
	err     error
}

// scratchName is the name of the table over which an expression is bound. No other table can have it.
const scratchName = "\x00row"

// rowCatalog is a catalog with an additional table named scratchName.
type rowCatalog struct {
	bind.Relations
	t *catalog.Table
}

func (c rowCatalog) ResolveRelation(ctx context.Context, name catalog.Name) (catalog.Relation, error) {
	if name.Name == scratchName {
		return c.t, nil
	}
	return c.Relations.ResolveRelation(ctx, name)
}

// Expr prints a stored expression over a row of t, which may be nil. If to is set, the expression is converted to that type by
// assignment, like a default.
func (p *Printer) Expr(ctx context.Context, t *catalog.Table, text string, to *types.T) (string, error) {
	tree, err := p.Plan.Trees().Decode(ctx, t, text)
	if err != nil {
		return "", err
	}
	e, ok := tree.(ast.Expr)
	if !ok {
		return p.policy(ctx, tree)
	}
	pc := *p.Plan
	out := &printer{Printer: p}
	core := &ast.SelectCore{Targets: []*ast.Target{{Pos: ast.NoPos, Expr: e}}}
	if t != nil {
		out.value = t.Name == catalog.ValueRowName
		// Omit everything but the columns, so that binding does not involve the table's other expressions.
		row := &catalog.Table{Header: t.Header, Primary: catalog.Index{ID: 1, Hidden: true}}
		for _, c := range t.Columns {
			c.Default, c.Generated, c.Virtual = nil, nil, false
			row.Columns = append(row.Columns, c)
		}
		pc.Catalog.Relations = rowCatalog{pc.Catalog.Relations, row}
		core.From = []ast.TableExpr{&ast.TableRef{Name: ast.ObjectName{Name: scratchName, Pos: ast.NoPos}, Alias: ast.Alias{Name: t.Name}}}
	}
	out.bind(ctx, &pc, &ast.Select{Body: core})
	if to != nil && to.Typmod != -1 {
		to = to.WithTypmod(-1)
	}
	out.expr(operand{e: e, to: to}, nil)
	return string(out.buf), out.err
}

// policy prints the condition of a policy (see storedtree.Codec.RowsWhere).
func (p *Printer) policy(ctx context.Context, tree ast.Node) (string, error) {
	q, _ := tree.(*ast.Select)
	if q == nil {
		return "", &unknownError{"a statement as an expression"}
	}
	core, _ := q.Body.(*ast.SelectCore)
	if core == nil || core.Where == nil || len(core.Targets) > 0 {
		return "", &unknownError{"a query as an expression"}
	}
	pc := *p.Plan
	pc.Policy = true
	pc.UseViewCatalog(nil)
	out := &printer{Printer: p}
	out.bind(ctx, &pc, q)
	out.pushScope(core.From)
	out.expr(operand{e: core.Where, to: types.Bool}, nil)
	return string(out.buf), out.err
}

// View prints the query of a view and a semicolon.
func (p *Printer) View(ctx context.Context, v *catalog.View) (string, error) {
	q, err := p.Plan.Trees().Query(ctx, v.Query)
	if err != nil {
		return "", err
	}
	pc := *p.Plan
	pc.UseViewCatalog(v.SearchPath)
	out := &printer{Printer: p}
	out.bind(ctx, &pc, q)
	names := lists.Map(v.Columns, func(c catalog.Column) string { return c.Name })
	out.query(q, queryForm{names: names, visible: true})
	out.w(";")
	return string(out.buf), out.err
}

// TriggerCondition prints the WHEN condition of a trigger. It is stored as a query over old and new.
func (p *Printer) TriggerCondition(ctx context.Context, t *catalog.Table, g *catalog.Trigger) (string, error) {
	q, err := p.Plan.Trees().Query(ctx, g.When.SQL)
	if err != nil {
		return "", err
	}
	row := catalog.RowType(t)
	pc := *p.Plan
	pc.Routine, pc.ParamTypes = bind.TriggerScope(row)
	out := &printer{Printer: p, qualify: true}
	out.bind(ctx, &pc, q)
	out.expr(operand{e: q.Body.(*ast.SelectCore).Targets[0].Expr, to: types.Bool}, nil)
	return string(out.buf), out.err
}

// Body prints a statement in the body of an SQL-standard function, without a semicolon.
func (p *Printer) Body(ctx context.Context, f *catalog.Function, st ast.Statement) (string, error) {
	pc := *bind.RoutineContext(p.Plan, f, f.InputTypes())
	out := &printer{Printer: p, function: f, qualify: true, indent: 1}
	out.bind(ctx, &pc, st)
	q, isQuery := st.(*ast.Select)
	switch {
	case !isQuery:
		out.change(st)
	case f.Standard == 'r':
		out.flat = true
		out.w("RETURN ")
		out.expr(operand{e: q.Body.(*ast.SelectCore).Targets[0].Expr, to: f.Result}, nil)
	default:
		out.query(q, queryForm{})
	}
	return string(out.buf), out.err
}

// fail records the first construct that cannot be printed.
func (p *printer) fail(format string, args ...any) {
	if p.err == nil {
		p.err = &unknownError{fmt.Sprintf(format, args...)}
	}
}

func (p *printer) w(parts ...string) {
	for _, s := range parts {
		p.buf = append(p.buf, s...)
	}
}

// wIf writes s if cond is true.
func (p *printer) wIf(cond bool, s string) {
	if cond {
		p.w(s)
	}
}

func (p *printer) ident(s string) { p.w(quote.Ident(s)) }

// paren writes a parenthesis, unless Pretty is set.
func (p *printer) paren(s string) { p.wIf(!p.Pretty, s) }

// Indentation steps in columns.
const (
	stepStd  = 8
	stepJoin = 4
	stepVar  = 4
	// indentMax is the maximum indentation. Deeper nesting does not increase it.
	indentMax = 40
)

// line begins a new line with s. The indentation changes by step before this line, and by nextStep after it. plus is additional
// indentation of this line only.
func (p *printer) line(s string, step, nextStep, plus int) {
	if p.flat {
		p.w(s)
		return
	}
	p.indent += step
	p.buf = bytes.TrimRight(p.buf, " ")
	n := max(p.indent, 0)
	if n >= indentMax {
		n = indentMax + (n-indentMax)%(indentMax/stepStd)
	}
	p.w("\n", strings.Repeat(" ", n+plus), s)
	p.indent = max(p.indent+nextStep, 0)
}

// space writes indented if the text has line breaks, and flat otherwise.
func (p *printer) space(indented, flat string) {
	if p.flat {
		p.w(flat)
	} else {
		p.w(indented)
	}
}

// aside returns the output of print instead of writing it.
func (p *printer) aside(print func()) string {
	saved := p.buf
	p.buf = nil
	print()
	text := string(p.buf)
	p.buf = saved
	return text
}

// list prints n items with commas between them.
func (p *printer) list(n int, item func(i int)) {
	for i := range n {
		p.wIf(i > 0, ", ")
		item(i)
	}
}

// typeName prints a type with its modifier.
func (p *printer) typeName(t *types.T) string { return p.Names.TypeName(t, t.Typmod) }

func (p *printer) literal(s string) { p.w(quote.Literal(s)) }

func oneOf[T comparable](v T, list ...T) bool { return slices.Contains(list, v) }
