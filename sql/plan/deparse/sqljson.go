package deparse

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// looksLikeCall reports whether an expression needs no parentheses as the element of an index.
func looksLikeCall(e ast.Expr) bool {
	c, ok := e.(*ast.FuncCall)
	return ok && (c.JSON == nil || c.IsJSON(ast.JSONExists, ast.JSONValue, ast.JSONQuery))
}

// sqlJSON prints a construct of SQL/JSON other than JSON_TABLE.
func (p *printer) sqlJSON(e *ast.FuncCall) {
	j, t := e.JSON, p.typeOf(e)
	if p.unbound && j.Returning != nil {
		t = p.namedType(j.Returning)
	}
	typed := t.OID != types.OIDUnknown
	switch j.Op {
	case ast.JSONIs:
		p.test(p.jsonText(e.Args[0]), "JSON"+j.Options(), false)
		return
	case ast.JSONArrayQuery:
		p.expr(operand{e: e.Args[0]}, nil)
		return
	case ast.JSONExists, ast.JSONValue, ast.JSONQuery:
		p.w(j.Op.String(), "(")
		p.jsonDocumentAndPath(e)
		p.wIf(len(j.Passing) > 0, " PASSING ")
		p.list(len(j.Passing), func(i int) { p.jsonVariable(e, i) })
		p.wIf(typed && j.Op != ast.JSONExists, " RETURNING "+p.typeName(t))
		p.jsonQueryClauses(j, j.Op, t)
		p.w(")")
		return
	}
	p.w(j.Op.String(), "(")
	for i, a := range e.Args {
		p.w(j.Separator(i))
		if i%2 == 0 && e.IsJSON(ast.JSONObject, ast.JSONObjectAgg) && ast.Is[*ast.String](a) {
			p.expr(operand{e: a, to: types.Any}, inCall) // a key remains without a type
		} else {
			p.jsonArg(e, i)
		}
	}
	if len(e.OrderBy) > 0 {
		p.w(" ORDER BY ")
		p.sortKeys(e.OrderBy, nil)
	}
	p.wIf(len(e.Args) > 0, j.Options())
	if typed && !e.IsJSON(ast.JSONParse, ast.JSONScalar) {
		p.w(" RETURNING ", p.typeName(t))
		p.wIf(t.OID == types.OIDJSONB, j.Format.String())
	}
	p.w(")")
	p.filterAndOver(e)
}

// jsonText returns an operand that is converted to text if it has another string type.
func (p *printer) jsonText(e ast.Expr) operand {
	if p.typeOf(e).Category == types.CatString {
		return operand{e, types.Text, true}
	}
	return operand{e: e, implicit: true}
}

// jsonArg prints an argument with its FORMAT clause, which has no effect on json and jsonb.
func (p *printer) jsonArg(e *ast.FuncCall, i int) {
	p.expr(operand{e: e.Args[i], implicit: true}, inCall)
	t := p.typeOf(e.Args[i])
	p.wIf(t.OID != types.OIDJSON && t.OID != types.OIDJSONB, e.JSON.ArgFormat(i).String())
}

func (p *printer) jsonDocumentAndPath(e *ast.FuncCall) {
	p.jsonArg(e, 0)
	p.w(", ")
	p.jsonPath(e.Args[1])
}

// jsonPath prints a path. A constant has no cast.
func (p *printer) jsonPath(e ast.Expr) {
	if c, ok := e.(*ast.Cast); ok && p.typeOf(c).OID == types.OIDJSONPath && isLiteral(c.X) {
		e = c.X
	}
	switch k := p.unwrap(e).(type) {
	case *ast.String:
		p.constantOf(k.Value, types.JSONPath, false)
	case *ast.Const:
		p.typed(k, false)
	default:
		p.expr(operand{e: e, to: types.JSONPath}, inCall)
	}
}

func (p *printer) jsonVariable(e *ast.FuncCall, i int) {
	p.jsonArg(e, 2+i)
	p.w(" AS ", quote.Ident(e.JSON.Passing[i].Text))
}

// jsonQueryClauses prints the clauses at the end of the function op or a column. t is the type of the result.
func (p *printer) jsonQueryClauses(j *ast.JSONClauses, op ast.JSONOp, t *types.T) {
	if op == ast.JSONQuery {
		p.w(" ", string(cmp.Or(j.Wrapper, ast.WithoutWrapper)), " ", string(cmp.Or(j.Quotes, ast.KeepQuotes)))
	}
	for i, on := range []*ast.JSONBehavior{j.OnEmpty, j.OnError} {
		if on == nil || on.Kind == op.DefaultBehavior() {
			continue
		}
		p.w(" ", string(on.Kind))
		if on.Default != nil {
			p.w(" ")
			p.jsonDefault(on.Default, t)
		}
		p.w([]string{" ON EMPTY", " ON ERROR"}[i])
	}
}

// jsonDefault prints the expression after DEFAULT. A conversion of a computed value to a type with a modifier is left out, because
// a cast would cut the value.
func (p *printer) jsonDefault(e ast.Expr, t *types.T) {
	from := p.typeOf(e)
	switch {
	case ast.Is[*ast.String](e) && t.Basic().Typmod != -1:
		p.literal(e.(*ast.String).Value)
		p.w("::", p.typeName(t.Basic()))
	case isLiteral(e):
		p.expr(operand{e: e, to: t.Basic()}, inCall)
	case from.OID == types.OIDJSONB || from.OID == types.OIDBool || t.Basic().Typmod != -1:
		p.expr(operand{e: e}, inCall)
	default:
		p.expr(operand{e, t, true}, inCall)
	}
}

// jsonTable prints a FROM item whose function is JSON_TABLE.
func (p *printer) jsonTable(item *ast.FuncTable, e *ast.FuncCall) {
	j := e.JSON
	p.w("JSON_TABLE(")
	p.indent += stepVar
	p.line("", 0, 0, 0)
	p.jsonDocumentAndPath(e)
	columns := jsonColumnPrinter{p: p}
	columns.pathName(j)
	if len(j.Passing) > 0 {
		p.w(" ")
		p.line("PASSING ", 0, stepVar, 0)
		p.list(len(j.Passing), func(i int) {
			p.line("", 0, 0, 0)
			p.jsonVariable(e, i)
		})
		p.indent -= stepVar
	}
	columns.list(j)
	p.jsonQueryClauses(j, ast.JSONTable, nil)
	p.line(")", -stepVar, 0, 0)
	if printed := p.printedName(item); item.Alias.Name != "" || printed != bind.ItemName(item) {
		p.w(" ", quote.Ident(printed))
		if p.unbound {
			p.nameList(item.Alias.Columns)
		} else if names := p.columns[item].Columns; !slices.EqualFunc(names, p.typeOf(e).Fields, func(n string, f types.Field) bool { return n == f.Name }) {
			p.w("(")
			p.list(len(names), func(i int) { p.ident(names[i]) })
			p.w(")")
		}
	}
}

// jsonColumnPrinter prints the columns of JSON_TABLE. Nested paths follow the other columns, as in the result.
type jsonColumnPrinter struct {
	p     *printer
	paths int // the number of names that were generated for paths
}

func (c *jsonColumnPrinter) pathName(j *ast.JSONClauses) {
	name := j.PathName.Text
	if name == "" {
		name = "json_table_path_" + strconv.Itoa(c.paths)
		c.paths++
	}
	c.p.w(" AS ", quote.Ident(name))
}

func (c *jsonColumnPrinter) list(j *ast.JSONClauses) {
	p := c.p
	p.w(" ")
	p.line("COLUMNS (", 0, stepVar, 0)
	var own, nested []*ast.JSONColumn
	for _, col := range j.Columns {
		if col.Clauses.Op == ast.JSONTable {
			nested = append(nested, col)
		} else {
			own = append(own, col)
		}
	}
	p.list(len(j.Columns), func(i int) {
		p.line("", 0, 0, 0)
		if i < len(own) {
			c.column(own[i])
			return
		}
		col := nested[i-len(own)]
		p.w("NESTED PATH ")
		p.jsonPath(col.Path)
		c.pathName(col.Clauses)
		c.list(col.Clauses)
	})
	p.line(")", -stepVar, 0, 0)
}

func (c *jsonColumnPrinter) column(col *ast.JSONColumn) {
	p, t := c.p, types.Int4
	if col.Clauses.Returning != nil {
		t = p.namedType(col.Clauses.Returning)
	}
	p.ident(col.Name)
	op := bind.JSONColumnOp(col.Clauses, t)
	if op == ast.JSONOrdinality {
		p.w(" FOR ORDINALITY")
		return
	}
	p.w(" ", p.typeName(t))
	p.wIf(op == ast.JSONExists, " EXISTS")
	p.wIf(op == ast.JSONQuery && t.Category == types.CatString, " FORMAT JSON")
	p.w(" PATH ")
	p.jsonPath(col.Path)
	p.jsonQueryClauses(col.Clauses, op, t)
}
