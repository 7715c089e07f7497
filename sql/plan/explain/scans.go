package explain

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
)

// isScan reports whether n is printed as a single scan of a table.
func isScan(n plan.PhysNode) bool {
	switch n := n.(type) {
	case *plan.PProject:
		return isScan(n.Input)
	case *plan.PFilter:
		return isScan(n.Input)
	}
	_, ok := n.(*plan.PTableScan)
	return ok
}

// bitmapScan prints the scan of an inverted index, or a search for ranges. PostgreSQL shows such a scan as two nodes.
func (e *explainer) bitmapScan(n *plan.PTableScan, at int, label string) {
	e.head(n, at, label, "Bitmap Heap Scan on "+aliased(n.Table.Name, n.Alias))
	keyConds := conjunction(append(e.texts(n.Bounds.Answered, n.Bounds.AnsweredCols), e.texts(n.Filter[:n.Bounds.Rechecks], n.Cols)...))
	e.line(at, "Recheck Cond: %s", keyConds)
	if n.Covering {
		e.line(at, "Heap Fetches: 0")
	}
	if rest := n.Filter[n.Bounds.Rechecks:]; len(rest) > 0 {
		e.line(at, "Filter: %s", e.conj(rest, n.Cols))
	}
	for _, p := range e.measured(n, nil) {
		e.line(at, "%s", p)
	}
	found := n.PhysBase
	found.Cols, found.Startup, found.Width = nil, 0, 0
	if all := e.opt.Stats; all != nil {
		defer func() { e.opt.Stats = all }()
		e.opt.Stats = slices.Clone(all)
		e.opt.Stats[n.ID].Rows += all[n.ID].Removed
	}
	e.head(&hashNode{PhysBase: found}, body(at), "", "Bitmap Index Scan on "+quote.Ident(n.Index.Name))
	e.line(body(at), "Index Cond: %s", keyConds)
}

func (e *explainer) scanTitle(n *plan.PTableScan) string {
	on := " on " + aliased(n.Table.Name, n.Alias)
	switch {
	case n.Bounds == nil && n.Index == &n.Table.Primary && !n.Ordered:
		return "Seq Scan" + on
	case n.Bounds != nil && n.Bounds.Sample != nil:
		return "Sample Scan" + on
	case n.Bounds != nil && n.Bounds.Ctid:
		return "Tid Scan" + on
	}
	name := "Index Scan"
	if n.Covering && n.Index != &n.Table.Primary {
		name = "Index Only Scan"
	}
	if n.Reverse {
		name += " Backward"
	}
	return name + " using " + quote.Ident(n.Index.Name) + on
}

// condName returns the name of the conditions that bound a scan.
func condName(ctid bool) string {
	if ctid {
		return "TID Cond: "
	}
	return "Index Cond: "
}

// bounds prints the bounds of a scan as conditions.
func (e *explainer) bounds(n *plan.PTableScan) string {
	if n.Bounds == nil || n.Bounds.Sample != nil {
		return ""
	}
	name := func(i int) string { return e.keyName(n, i) }
	var conds []string
	end := func(k int, r *plan.RangeEnd, op string) {
		if r == nil {
			return
		}
		if r.Inclusive {
			op += "="
		}
		columns, values := name(k), e.text(r.Expr, nil)
		for i, v := range r.More {
			columns, values = columns+", "+name(k+1+i), values+", "+e.text(v, nil)
		}
		if len(r.More) > 0 {
			columns, values = "ROW("+columns+")", "ROW("+values+")"
		}
		conds = append(conds, "("+columns+" "+op+" "+values+")")
	}
	for i := range len(n.Bounds.Prefix) + 1 {
		switch p := n.Bounds.Part(i); {
		case p.NotNull:
			conds = append(conds, "("+name(i)+" IS NOT NULL)")
		case p.Skips:
			end(i, p.Lower, ">")
			end(i, p.Upper, "<")
		case p.IsNull:
			conds = append(conds, "("+name(i)+" IS NULL)")
		case p.Array != nil:
			conds = append(conds, "("+name(i)+" = ANY ("+e.text(p.Array, nil)+"))")
		case len(p.Values) == 1:
			conds = append(conds, "("+name(i)+" = "+e.text(p.Values[0], nil)+")")
		default:
			conds = append(conds, "("+name(i)+" = ANY ("+e.array(p.Values)+"))")
		}
	}
	if conds == nil {
		return ""
	}
	return conjunction(conds)
}

// keyName returns the name of a column in the bounds of a scan.
func (e *explainer) keyName(n *plan.PTableScan, i int) string {
	column := "ctid"
	if !n.Bounds.Ctid {
		if n.Index.Columns[i].Expr != nil {
			return e.opt.IndexColumn(n.Table, n.Index, i+1)
		}
		column = n.Table.Column(n.Index.Columns[i].Num).Name
	}
	if e.qualify {
		return quote.Ident(n.Alias) + "." + quote.Ident(column)
	}
	return quote.Ident(column)
}

// distinctKey appends the line for plan.Bounds.Distinct, which PostgreSQL does not have.
func (e *explainer) distinctKey(props []string, n *plan.PTableScan) []string {
	if n.Bounds == nil || n.Bounds.Distinct == 0 {
		return props
	}
	names := make([]string, n.Bounds.Distinct)
	for i := range names {
		names[i] = e.keyName(n, i)
	}
	return append(props, "First Of Each: "+strings.Join(names, ", "))
}
