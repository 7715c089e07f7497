package explain

import (
	"encoding/hex"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/types"
)

// array prints a list of constants as an array literal, and other lists as ARRAY[...].
func (e *explainer) array(vs []expr.Expr) string {
	elems := make([]types.Datum, 0, len(vs))
	for _, v := range vs {
		c, ok := v.(*expr.Const)
		if !ok {
			return "ARRAY[" + e.list(vs, nil) + "]"
		}
		elems = append(elems, c.Value)
	}
	if e.opt.NoConstants {
		return "?"
	}
	t := vs[0].Type()
	at := types.ArrayOf(t.WithTypmod(-1))
	if at == nil {
		return "?"
	}
	d := types.NewArrayDatum(types.NewArray(t, elems))
	return "'" + e.textOf(at, d) + "'::" + at.String()
}

func (e *explainer) keys(ks []plan.POrder, in plan.PhysNode) string {
	out := make([]string, len(ks))
	for i, k := range ks {
		s := e.column(in.Phys().Cols[k.Ord])
		if p, ok := in.(*plan.PProject); ok {
			s = e.computed(p.Exprs[k.Ord], p.Input.Phys().Cols)
		}
		if k.Desc {
			s += " DESC"
		}
		if k.NullsFirst != k.Desc {
			s += map[bool]string{true: " NULLS FIRST", false: " NULLS LAST"}[k.NullsFirst]
		}
		out[i] = s
	}
	return strings.Join(out, ", ")
}

func (e *explainer) column(c plan.PhysCol) string {
	if c.Qualifier != "" && e.qualify {
		return quote.Ident(c.Qualifier) + "." + quote.Ident(c.Name)
	}
	if c.Name == "?column?" {
		return "(expression)"
	}
	return quote.Ident(c.Name)
}

// texts prints each expression.
func (e *explainer) texts(es []expr.Expr, cols []plan.PhysCol) []string {
	parts := make([]string, len(es))
	for i, x := range es {
		parts[i] = e.text(x, cols)
	}
	return parts
}

func (e *explainer) list(es []expr.Expr, cols []plan.PhysCol) string {
	return strings.Join(e.texts(es, cols), ", ")
}

func (e *explainer) conj(conds []expr.Expr, cols []plan.PhysCol) string {
	return conjunction(e.texts(conds, cols))
}

func conjunction(conds []string) string {
	if len(conds) == 1 {
		return conds[0]
	}
	return "(" + strings.Join(conds, " AND ") + ")"
}

// computed prints an expression that a node below has computed. Like PostgreSQL, it adds parentheses.
func (e *explainer) computed(x expr.Expr, cols []plan.PhysCol) string {
	if _, ok := x.(*expr.ColumnRef); ok {
		return e.text(x, cols)
	}
	return "(" + e.text(x, cols) + ")"
}

// text prints an expression as PostgreSQL's EXPLAIN does.
func (e *explainer) text(x expr.Expr, cols []plan.PhysCol) string {
	if e.omits() {
		return "..."
	}
	switch x := x.(type) {
	case *expr.Const:
		return e.constant(x)
	case *expr.ColumnRef:
		if x.Ordinal < len(cols) {
			return e.column(cols[x.Ordinal])
		}
		return x.Name
	case *expr.OuterRef:
		if i := len(e.outer) - x.Level; i >= 0 && x.Ordinal < len(e.outer[i]) {
			return e.column(e.outer[i][x.Ordinal])
		}
		return x.Name
	case *expr.Param:
		return "$" + strconv.Itoa(x.N)
	case *expr.Call:
		if x.Op != nil {
			if len(x.Args) == 1 {
				return "(" + x.Op.Name + " " + e.text(x.Args[0], cols) + ")"
			}
			return "(" + e.text(x.Args[0], cols) + " " + x.Op.Name + " " + e.text(x.Args[1], cols) + ")"
		}
		return quote.Ident(x.Fn.Name) + "(" + e.list(x.Args, cols) + ")"
	case *expr.BoolOp:
		if x.Op == expr.Not {
			return "(NOT " + e.text(x.Args[0], cols) + ")"
		}
		word := " AND "
		if x.Op == expr.Or {
			word = " OR "
		}
		return "(" + strings.Join(e.texts(x.Args, cols), word) + ")"
	case *expr.Cast:
		if x.Implicit && x.Arg.Type().Family == x.T.Family {
			if _, ok := x.Arg.(*expr.ColumnRef); !ok {
				return e.text(x.Arg, cols)
			}
		}
		return "(" + e.text(x.Arg, cols) + ")::" + x.T.String()
	case *expr.IsNull:
		return "(" + e.text(x.Arg, cols) + is(x.Not) + "NULL)"
	case *expr.IsTruth:
		return "(" + e.text(x.Arg, cols) + is(x.Not) + [...]string{"TRUE", "FALSE", "UNKNOWN"}[x.Want] + ")"
	case *expr.IsDistinct:
		return "(" + e.text(x.Eq.Args[0], cols) + is(x.Not) + "DISTINCT FROM " + e.text(x.Eq.Args[1], cols) + ")"
	case *expr.InList:
		vs := make([]expr.Expr, len(x.List))
		for i, d := range x.List {
			vs[i] = expr.NewConst(x.ElemT, d)
		}
		if x.HasNull {
			vs = append(vs, expr.NewConst(x.ElemT, types.Null))
		}
		op := " = ANY ("
		if x.Not {
			op = " <> ALL ("
		}
		return "(" + e.text(x.Arg, cols) + op + e.array(vs) + "))"
	case *expr.ScalarArray:
		q := " ANY ("
		if x.All {
			q = " ALL ("
		}
		return "(" + e.text(x.Left, cols) + " " + x.Op.Name + q + e.text(x.Right, cols) + "))"
	case *expr.ArrayExpr:
		return "ARRAY[" + e.list(x.Elems, cols) + "]"
	case *expr.RowExpr:
		return "ROW(" + e.list(x.Fields, cols) + ")"
	case *expr.Coalesce:
		return "COALESCE(" + e.list(x.Args, cols) + ")"
	case *expr.MinMax:
		return map[bool]string{true: "GREATEST(", false: "LEAST("}[x.Greatest] + e.list(x.Args, cols) + ")"
	case *expr.NullIf:
		return "NULLIF(" + e.list(x.Eq.Args, cols) + ")"
	case *expr.Case:
		var b strings.Builder
		b.WriteString("CASE")
		if x.Operand != nil {
			b.WriteString(" " + e.text(x.Operand, cols))
		}
		for _, w := range x.Whens {
			cond := w.Cond
			if c, ok := cond.(*expr.Call); ok && x.Operand != nil {
				cond = c.Args[1]
			}
			b.WriteString(" WHEN " + e.text(cond, cols) + " THEN " + e.text(w.Result, cols))
		}
		if x.Else != nil {
			b.WriteString(" ELSE " + e.text(x.Else, cols))
		}
		return b.String() + " END"
	case *expr.Deferred:
		return e.text(x.Arg, cols)
	case *expr.FieldSelect:
		return "(" + e.text(x.Arg, cols) + ")." + quote.Ident(x.Name)
	case *expr.Subscript:
		return e.text(x.Arg, cols) + "[...]"
	case *expr.Subquery:
		n := strconv.Itoa(e.number(x))
		switch {
		case x.Kind == expr.SubExists:
			return "EXISTS(SubPlan " + n + ")"
		case x.Kind != expr.SubAny && x.Kind != expr.SubAll && !x.Correlated:
			return "(InitPlan " + n + ")"
		}
		return "(SubPlan " + n + ")"
	}
	return "?"
}

// is returns the words before the right side of a test such as IS NOT NULL.
func is(not bool) string {
	if not {
		return " IS NOT "
	}
	return " IS "
}

// textOf returns the text of a constant, and counts a long one as several parts. A plan can have one constant in each of its branches.
func (e *explainer) textOf(t *types.T, d types.Datum) string {
	const bytesPerPart = 32
	text := types.TextOf(t, d, e.settings)
	e.parts += len(text) / bytesPerPart
	return text
}

func (e *explainer) constant(c *expr.Const) string {
	if e.opt.NoConstants {
		return "?"
	}
	if c.Value.IsNull() {
		return "NULL::" + c.T.String()
	}
	text := e.textOf(c.T, c.Value)
	switch c.T.OID {
	case types.OIDBool:
		return strconv.FormatBool(c.Value.Bool())
	case types.OIDInt4:
		if strings.HasPrefix(text, "-") {
			return "'" + text + "'::integer"
		}
		return text
	}
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") { // a collation key, or the end of a range of prefixes
		text = `\x` + hex.EncodeToString([]byte(text))
	}
	return quote.Literal(text) + "::" + c.T.String()
}
