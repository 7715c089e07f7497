package deparse

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// call prints a call of any kind of function.
func (p *printer) call(e *ast.FuncCall) {
	if e.JSON != nil {
		p.sqlJSON(e)
		return
	}
	c := p.notes.Calls[e]
	if c == nil {
		c, _ = p.notes.Exprs[e].(*expr.Call)
	}
	arg := func(i int) operand {
		o := operand{e: e.Args[i], implicit: true}
		if c != nil {
			o.to = p.argTarget(c, i)
			if e.Variadic {
				o.to = argType(c, i)
			}
		}
		return o
	}
	if e.Form != ast.FormPlain && p.specialCall(e, arg) {
		return
	}
	p.w(p.Names.FunctionName(e, c), "(")
	switch {
	case e.Star:
		p.w("*")
	case e.WithinGroup:
		first := 0 // a hypothetical-set aggregate may have the sort directions as an additional argument
		if c != nil {
			first = max(len(c.Args)-len(e.Args)-len(e.OrderBy), 0)
		}
		p.list(len(e.Args), func(i int) { p.expr(operand{e.Args[i], argType(c, first+i), true}, inCall) })
		p.w(") WITHIN GROUP (ORDER BY ")
		p.sortKeysAs(e.OrderBy, nil, func(i int) *types.T { return argType(c, first+len(e.Args)+i) })
	default:
		p.wIf(e.Distinct, "DISTINCT ")
		packed := packedFrom(e, c)
		p.list(len(e.Args), func(i int) {
			if e.Variadic && i == len(e.Args)-1 {
				p.w("VARIADIC ")
			} else if i == packed {
				p.w("VARIADIC ARRAY[")
			}
			switch a := e.Args[i].(type) {
			case *ast.NamedArg:
				p.ident(a.Name)
				p.w(" => ")
				p.expr(operand{e: a.Value, implicit: true}, inCall)
			case *ast.Star:
				p.row(a)
			default:
				p.expr(arg(i), inCall)
			}
		})
		p.wIf(packed < len(e.Args), "]")
		if len(e.OrderBy) > 0 {
			p.w(" ORDER BY ")
			p.sortKeys(e.OrderBy, nil)
		}
	}
	p.w(")")
	p.filterAndOver(e)
}

func (p *printer) filterAndOver(e *ast.FuncCall) {
	if e.Filter != nil {
		p.w(" FILTER (WHERE ")
		p.expr(operand{e: e.Filter, to: types.Bool}, inCall)
		p.w(")")
	}
	if e.Over != nil {
		p.w(" OVER ")
		if e.Over.Bare {
			p.ident(e.Over.Ref)
		} else {
			p.window(e.Over)
		}
	}
}

// argTarget returns the type to which an argument is converted. For a variadic function it is the element type.
func (p *printer) argTarget(c *expr.Call, i int) *types.T {
	if n := len(c.Fn.Args); c.Variadic && n > 0 && i >= n-1 && n-1 < len(c.Args) {
		if arr, ok := c.Args[n-1].(*expr.ArrayExpr); ok && c.Fn.Args[n-1].OID != types.OIDAny && i-(n-1) < len(arr.Elems) {
			return arr.Elems[i-(n-1)].Type()
		}
	}
	if n := len(c.Fn.Args); n > 0 && c.Fn.Args[min(i, n-1)].OID == types.OIDAny {
		return c.Fn.Args[min(i, n-1)]
	}
	return argType(c, i)
}

// specialCall prints a function call with special syntax, such as EXTRACT. It returns false for ordinary calls.
func (p *printer) specialCall(e *ast.FuncCall, arg func(int) operand) bool {
	n := len(e.Args)
	bare := func(i int) operand {
		o := arg(i)
		o.implicit = false
		return o
	}
	after := func(words string, i int) {
		p.w(words)
		p.expr(bare(i), inCall)
	}
	switch e.Form {
	case ast.FormExtract:
		field, ok := e.Args[0].(*ast.String)
		if !ok {
			return false
		}
		after("EXTRACT("+ast.ExtractField(field.Value)+" FROM ", 1)
		p.w(")")
	case ast.FormAtTimeZone:
		p.w("(")
		p.inner(bare(n-1), inCast)
		if n == 1 {
			p.w(" AT LOCAL)")
			break
		}
		p.w(" AT TIME ZONE ")
		p.inner(bare(0), inCast)
		p.w(")")
	case ast.FormSubstring, ast.FormSimilarSub:
		from, length := " FROM ", " FOR "
		if t := arg(1).to; t != nil && t.Category == types.CatString { // a regular expression
			if n == 2 {
				return false
			}
			from, length = " SIMILAR ", " ESCAPE "
		}
		after("SUBSTRING(", 0)
		after(from, 1)
		if n > 2 {
			after(length, 2)
		}
		p.w(")")
	case ast.FormPosition:
		after("POSITION((", 1)
		after(") IN (", 0)
		p.w("))")
	case ast.FormOverlay:
		after("OVERLAY(", 0)
		after(" PLACING ", 1)
		after(" FROM ", 2)
		if n > 3 {
			after(" FOR ", 3)
		}
		p.w(")")
	case ast.FormTrim:
		side := map[string]string{"btrim": "BOTH", "ltrim": "LEADING", "rtrim": "TRAILING"}[e.Name.Name]
		p.w("TRIM(", side)
		if n > 1 {
			after(" ", 1)
		}
		after(" FROM ", 0)
		p.w(")")
	case ast.FormCollationFor:
		after("COLLATION FOR (", 0)
		p.w(")")
	case ast.FormOverlaps:
		if n != 4 {
			return false
		}
		after("((", 0)
		after(", ", 1)
		after(") OVERLAPS (", 2)
		after(", ", 3)
		p.w("))")
	case ast.FormNormalize, ast.FormIsNormalized:
		form := ""
		if n > 1 {
			k, ok := e.Args[1].(*ast.String)
			if !ok {
				return false
			}
			form = k.Value
		}
		if e.Form == ast.FormIsNormalized {
			p.w("(")
			p.inner(bare(0), inCast)
			p.w(" IS ")
			if form != "" {
				p.w(form, " ")
			}
			p.w("NORMALIZED)")
			break
		}
		after("NORMALIZE(", 0)
		if form != "" {
			p.w(", ", form)
		}
		p.w(")")
	default:
		return false
	}
	return true
}

// sortKeys prints the items of an ORDER BY. core, if set, is the query whose select list they can refer to.
func (p *printer) sortKeys(keys []*ast.SortBy, core *ast.SelectCore) {
	p.sortKeysAs(keys, core, func(int) *types.T { return nil })
}

// sortKeysAs is like sortKeys, but for keys that are converted. keyType returns the target type of key i.
func (p *printer) sortKeysAs(keys []*ast.SortBy, core *ast.SelectCore, keyType func(i int) *types.T) {
	p.list(len(keys), func(i int) {
		k := keys[i]
		if o := (operand{k.Expr, keyType(i), true}); p.converted(o) != nil {
			p.enclosed(true, o, nil)
		} else {
			p.groupKey(k.Expr, core)
		}
		switch using := k.Using.Name; {
		case k.Direction != ast.SortUsing:
			p.order(k.Direction == ast.SortDesc, k.Nulls)
		case using == "<" || using == ">":
			p.order(using == ">", k.Nulls)
		case k.Nulls == ast.NullsFirst || k.Nulls == ast.NullsDefault && using == "~>~":
			p.w(" USING ", using, " NULLS FIRST")
		default:
			p.w(" USING ", using, " NULLS LAST")
		}
	})
}

// order prints the direction of a sort key and the position of NULLs, unless they are the default.
func (p *printer) order(desc bool, nulls ast.NullsOrder) {
	p.wIf(desc, " DESC")
	p.wIf(desc && nulls == ast.NullsLast, " NULLS LAST")
	p.wIf(!desc && nulls == ast.NullsFirst, " NULLS FIRST")
}

// groupKey prints an item of GROUP BY, ORDER BY, DISTINCT ON or PARTITION BY.
func (p *printer) groupKey(e ast.Expr, core *ast.SelectCore) {
	if core != nil && !p.unbound {
		e = p.selectItem(e, core)
	}
	if p.err != nil {
		return
	}
	switch k := p.unwrap(e).(type) {
	case *ast.ColumnRef:
		p.sortKey = true
		p.column(k)
		p.sortKey = false
		return
	case *ast.Number:
		p.number(k, true)
		return
	case *ast.String, *ast.Null:
		p.expr(operand{e: k, implicit: true}, nil)
		return
	}
	c, isCast := p.unwrap(e).(*ast.Cast)
	calls := ast.Is[*ast.FuncCall](p.unwrap(e)) || isCast && !isLiteral(c.X) && !relabels(p.typeOf(c.X), p.typeOf(c))
	p.enclosed(p.Pretty || calls, operand{e: e, implicit: true}, nil)
}

// window prints a window definition in parentheses.
func (p *printer) window(w *ast.Window) {
	p.w("(")
	space := ""
	if w.Ref != "" {
		p.ident(w.Ref)
		space = " "
	}
	if len(w.PartitionBy) > 0 {
		p.w(space, "PARTITION BY ")
		p.list(len(w.PartitionBy), func(i int) { p.groupKey(w.PartitionBy[i], nil) })
		space = " "
	}
	if len(w.OrderBy) > 0 {
		p.w(space, "ORDER BY ")
		p.sortKeys(w.OrderBy, nil)
		space = " "
	}
	if f := w.Frame; f != nil {
		p.w(space, [...]string{ast.FrameRange: "RANGE", ast.FrameRows: "ROWS", ast.FrameGroups: "GROUPS"}[f.Mode])
		if f.Short {
			p.w(" ")
			p.bound(f, f.Start)
		} else {
			p.w(" BETWEEN ")
			p.bound(f, f.Start)
			p.w(" AND ")
			p.bound(f, f.End)
		}
		p.w([...]string{ast.ExcludeCurrentRow: " EXCLUDE CURRENT ROW", ast.ExcludeGroup: " EXCLUDE GROUP", ast.ExcludeTies: " EXCLUDE TIES"}[f.Exclude])
	}
	p.w(")")
}

func (p *printer) bound(f *ast.Frame, b ast.FrameBound) {
	if b.Offset != nil {
		t := types.Int8
		if f.Mode == ast.FrameRange {
			t = p.typeOf(b.Offset)
			if t.OID == types.OIDUnknown {
				t = types.IntervalT
			}
		}
		p.expr(operand{e: b.Offset, to: t}, nil)
		p.w(" ")
	}
	p.w([...]string{
		ast.UnboundedPreceding: "UNBOUNDED PRECEDING", ast.OffsetPreceding: "PRECEDING", ast.CurrentRow: "CURRENT ROW",
		ast.OffsetFollowing: "FOLLOWING", ast.UnboundedFollowing: "UNBOUNDED FOLLOWING",
	}[b.Kind])
}

// packedFrom returns the position of the first argument that the call passes in the array of a variadic parameter. It returns the
// number of arguments if there is none. c can be nil.
func packedFrom(e *ast.FuncCall, c *expr.Call) int {
	if c != nil && c.Variadic && !e.Variadic {
		if last := len(c.Fn.Args) - 1; last >= 0 && last < len(c.Args) && c.Fn.Args[last].OID != types.OIDAny {
			if _, ok := c.Args[last].(*expr.ArrayExpr); ok {
				return last
			}
		}
	}
	return len(e.Args)
}
