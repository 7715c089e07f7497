package opt

import (
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// selNarrow is the least selectivity of a range with two ends. It is also the guess if the ends are unknown.
const selNarrow = 0.0001

// PostgreSQL's default selectivities (selfuncs.h).
const (
	selEqual   = 0.005
	selRange   = 1.0 / 3
	selBetween = 0.005
	selMatch   = 0.005
	selOther   = 0.5
	selNull    = 0.005
)

func (est *estimator) table(id catalog.ID) *stats.Table {
	if est.cfg.Stats == nil {
		return nil
	}
	if whole, ok := est.partitionedStats[id]; ok {
		return whole
	}
	return est.cfg.Stats(id)
}

// relation returns the statistics of all rows that a relation has.
func (est *estimator) relation(r *plan.Relation) *stats.Table {
	if all, ok := est.inheritedStats[r.ID]; ok {
		return all
	}
	return est.table(r.Table.ID)
}

func (est *estimator) tableRows(r *plan.Relation) float64 {
	if r.Table == nil {
		return est.virtualRows(r)
	}
	if s := est.relation(r); s != nil && s.Rows >= 1 {
		return est.perturbRows(s.Rows)
	}
	// An empty table will probably be filled soon.
	return est.perturbRows(defaultRows)
}

// column returns the statistics of a column and the number of rows of its table.
func (est *estimator) column(id plan.ColID) (*stats.Column, float64) {
	if s := est.exprStats[id]; s != nil {
		return s.Columns[0], s.Rows
	}
	c := &est.md.Columns[id]
	if c.Rel == nil || c.Ord < 0 {
		return nil, 0
	}
	if c.Rel.Table == nil {
		return est.virtualColumn(c)
	}
	s := est.relation(c.Rel)
	if s == nil {
		return nil, defaultRows
	}
	return s.Column(&c.Rel.Table.Columns[c.Ord]), max(s.Rows, 1)
}

// distinct estimates the number of distinct values of a column among rows.
func (est *estimator) distinct(id plan.ColID, rows float64) float64 {
	st, tableRows := est.column(id)
	if st != nil {
		return min(max(st.Distinct, 1), rows)
	}
	c := &est.md.Columns[id]
	if tableRows > 0 && c.Rel.Table != nil {
		if est.uniqueColumn(c) {
			return min(tableRows, max(rows, 1))
		}
	}
	if c.T.OID == types.OIDBool {
		return 2
	}
	return min(200, max(rows, 1))
}

// joined estimates the number of distinct values of a join column in the rows that satisfy the other conditions on this column.
func (est *estimator) joined(id plan.ColID) float64 {
	d := est.distinct(id, math.Inf(1))
	if share, ok := est.narrow[id]; ok {
		d *= share
	}
	return d
}

// uniqueColumn reports whether a column alone is a unique key.
func (est *estimator) uniqueColumn(c *plan.Column) bool {
	t := c.Rel.Table
	for x := range t.AllIndexes {
		if x.Unique && len(x.Columns) == 1 && x.Predicate == nil && x.State.Readable() && x.Columns[0].Expr == nil && t.MustOrdinal(x.Columns[0].Num) == c.Ord {
			return true
		}
	}
	return false
}

// selectivity estimates the fraction of rows that satisfy a condition.
func (est *estimator) selectivity(e expr.Expr) float64 {
	if s, ok := est.residual[e]; ok {
		return s
	}
	switch e := e.(type) {
	case *expr.Const:
		if e.Value.Bool() {
			return 1
		}
		return 0
	case *expr.BoolOp:
		switch e.Op {
		case expr.And:
			return est.conjunction(e.Args)
		case expr.Or:
			none := 1.0
			for _, a := range e.Args {
				none *= 1 - est.selectivity(a)
			}
			return 1 - none
		}
		return 1 - est.selectivity(e.Args[0])
	case *expr.IsNull:
		s := selNull
		if ref, ok := est.operand(e.Arg); ok {
			if st, _ := est.column(plan.ColID(ref.Ordinal)); st != nil {
				s = st.NullFrac
			}
			if est.md.Columns[ref.Ordinal].NotNull {
				s = 0
			}
		}
		if e.Not {
			return 1 - s
		}
		return s
	case *expr.IsTruth:
		if e.Want == expr.IsUnknown {
			return est.selectivity(&expr.IsNull{Arg: e.Arg, Not: e.Not})
		}
		s := est.selectivity(e.Arg)
		if (e.Want == expr.IsFalse) != e.Not {
			return 1 - s
		}
		return s
	case *expr.ColumnRef:
		if st, _ := est.column(plan.ColID(e.Ordinal)); st != nil {
			return st.Equal(types.True)
		}
		return selOther
	case *expr.Call:
		return est.callSelectivity(e)
	case *expr.InList:
		s := 0.0
		if ref, ok := est.operand(e.Arg); ok {
			for _, d := range e.List {
				s += est.equalSel(plan.ColID(ref.Ordinal), d, true)
			}
		} else {
			s = selEqual * float64(len(e.List))
		}
		s = min(s, 1)
		if e.Not {
			return 1 - s
		}
		return s
	case *expr.ScalarArray:
		if e.Op.Compare != expr.CmpEQ {
			if each := expandList(e, disjunctsMax); each != nil {
				return est.selectivity(each)
			}
		}
		n, values, array := est.params.arrayLength(e.Right), []expr.Expr(nil), e.Right
		if a, ok := array.(*expr.ArrayExpr); ok && !a.Nested {
			values, array = a.Elems, nil
		}
		each := selOther
		if e.Op.Compare == expr.CmpEQ {
			each = selEqual
			if ref, ok := est.operand(e.Left); ok {
				each = est.equalSel(plan.ColID(ref.Ordinal), types.Null, false) * est.skew(plan.ColID(ref.Ordinal), values, array)
			}
		}
		if e.All {
			return math.Pow(each, n)
		}
		return min(each*n, 1)
	}
	return selOther
}

func (est *estimator) equalSel(id plan.ColID, v types.Datum, known bool) float64 {
	st, rows := est.column(id)
	switch {
	case st != nil && known:
		return st.Equal(v)
	case st != nil:
		return st.EqualUnknown()
	case rows > 0 && est.uniqueColumn(&est.md.Columns[id]):
		return 1 / rows
	case est.md.Columns[id].T.OID == types.OIDBool:
		return 0.5
	}
	return selEqual
}

func (est *estimator) callSelectivity(e *expr.Call) float64 {
	if e.Fn.SamplesBlocks {
		return est.sampledShare(e)
	}
	if e.Op == nil || e.Op.Left == nil {
		return selOther
	}
	if e.Op.Compare == expr.CmpNone {
		if s, ok := est.textSelectivity(e); ok {
			return s
		}
		switch e.Op.Strategy() {
		case "~~", "~", "~~*", "~*", "@>", "<@", "&&", "?", "?|", "?&", "@", "@?", "@@", "%", "<%", "%>", "<<%", "%>>":
			return est.tried(e, selMatch)
		case "!~~", "!~", "!~~*", "!~*":
			return est.tried(e, 1-selMatch)
		}
		if slices.Contains(searchedOperators[e.Op.Left.OID], e.Op.Strategy()) {
			return est.tried(e, selMatch)
		}
		return selOther
	}
	l, r := stripRelabel(e.Args[0]), stripRelabel(e.Args[1])
	op := e.Op.Compare
	lc, lok := est.operand(l)
	rc, rok := est.operand(r)
	if lok && rok {
		if lc.Ordinal == rc.Ordinal && (op == expr.CmpEQ || op == expr.CmpLE || op == expr.CmpGE) { // the rest of x = coalesce(NULL, x)
			return est.selectivity(&expr.IsNull{Arg: lc, Not: true})
		}
		// This is a join condition.
		if op == expr.CmpEQ {
			return 1 / max(est.joined(plan.ColID(lc.Ordinal)), est.joined(plan.ColID(rc.Ordinal)), 1)
		}
		return selRange
	}
	if rok {
		lc, l, r, lok = rc, r, l, true
		op = op.Commuted()
	}
	if !lok {
		if op == expr.CmpEQ {
			return selEqual
		}
		return selRange
	}
	id := plan.ColID(lc.Ordinal)
	st, _ := est.column(id)
	if op == expr.CmpEQ || op == expr.CmpNE {
		k, known := r.(*expr.Const)
		s := 0.0
		if known {
			s = est.equalSel(id, k.Value, true)
		} else {
			s = est.equalSel(id, types.Null, false) * est.skew(id, []expr.Expr{r}, nil)
		}
		if op == expr.CmpNE {
			return max(1-s, 0)
		}
		return s
	}
	if st == nil {
		return selRange
	}
	lower, upper := r, expr.Expr(nil)
	if op == expr.CmpLT || op == expr.CmpLE {
		lower, upper = nil, r
	}
	if share, ok := est.rangeShare(id, lower, upper); ok {
		return share
	}
	v, known := est.estimated(r)
	if !known {
		return selRange
	}
	below := est.below(est.md.Columns[id].Rel, st, v, op == expr.CmpLE || op == expr.CmpGT)
	if op == expr.CmpLT || op == expr.CmpLE {
		return below
	}
	return max(1-st.NullFrac-below, 0)
}

// textSelectivity estimates a full-text search from the common lexemes of a column. It returns false if e is another condition, or
// if the lexemes or the query are unknown.
func (est *estimator) textSelectivity(e *expr.Call) (float64, bool) {
	if e.Op.Strategy() != "@@" && e.Op.Strategy() != "@@@" {
		return 0, false
	}
	for i, arg := range e.Args {
		ref, ok := est.operand(arg)
		if !ok || est.readsGuarded(ref) || ref.T.Basic().OID != types.OIDTSVector || e.Args[1-i].Type().OID != types.OIDTSQuery {
			continue
		}
		if st, _ := est.column(plan.ColID(ref.Ordinal)); st != nil && st.HasLexemes() {
			if query, ok := est.estimated(e.Args[1-i]); ok {
				return st.Matching(query), true
			}
		}
	}
	return 0, false
}

// triedMin is the minimum number of values in the statistics for an estimate by tried.
const triedMin = 10

// tried estimates the selectivity of a condition on one column by evaluating it for the column's values in the statistics. If
// there are too few values, it returns the given default.
func (est *estimator) tried(e *expr.Call, otherwise float64) float64 {
	other := 1 // the position of the operand that is not the column
	if _, ok := est.operand(e.Args[0]); !ok {
		other = 0
	}
	ref, ok := est.operand(e.Args[1-other])
	if !ok {
		est.estimated(e.Args[1]) // marks the plan as guessed if the value depends on parameters
		return otherwise
	}
	value, known := est.estimated(e.Args[other])
	if !known || e.Fn.Volatility == expr.Volatile || e.Op.UserDefined || est.readsGuarded(ref) {
		return otherwise
	}
	call := *e
	call.Args = slices.Clone(e.Args)
	call.Args[other] = expr.NewConst(e.Args[other].Type(), value)
	st, _ := est.column(plan.ColID(ref.Ordinal))
	if st == nil || len(st.Common)+len(st.Histogram) < triedMin {
		return otherwise
	}
	holds := func(v types.Datum) bool {
		call.Args[1-other] = expr.NewConst(e.Args[1-other].Type(), v)
		d, err := call.Eval(est.cfg.Eval, nil)
		return err == nil && d.Bool()
	}
	common, sel := 0.0, 0.0
	for _, c := range st.Common {
		common += c.Freq
		if holds(c.Value) {
			sel += c.Freq
		}
	}
	if n := len(st.Histogram); n > 0 {
		hits := 0.0
		for _, v := range st.Histogram {
			if holds(v) {
				hits++
			}
		}
		// A histogram has about a hundred values, too few to estimate a rare condition.
		share := min(max(hits/float64(n), otherwise/10), 1)
		sel += share * max(1-st.NullFrac-common, 0)
	}
	return min(max(sel, 1e-5), 1)
}

// conjunction estimates the selectivity of several conditions together. Two bounds on one column are treated as a range.
func (est *estimator) conjunction(es []expr.Expr) float64 {
	s := 1.0
	type bounds struct {
		lo, hi       *expr.Call
		lower, upper expr.Expr
	}
	ranges := map[plan.ColID]*bounds{}
	var done map[int]bool
	var dependent map[int]float64
	if len(es) > 1 {
		s, done = est.keyJoins(es)
		dependent = est.dependent(es)
	}
	for i, e := range es {
		if done[i] {
			continue
		}
		if factor, ok := dependent[i]; ok {
			s *= factor
			continue
		}
		if c, ok := e.(*expr.Call); ok && c.Op != nil && c.Op.Left != nil {
			op := c.Op.Compare
			ref, isRef := est.operand(c.Args[0])
			other := c.Args[1]
			if !isRef {
				ref, isRef = est.operand(c.Args[1])
				op, other = op.Commuted(), c.Args[0]
			}
			_, otherRef := est.operand(other)
			if isRef && !otherRef && op >= expr.CmpLT {
				id := plan.ColID(ref.Ordinal)
				b := ranges[id]
				if b == nil {
					b = &bounds{}
					ranges[id] = b
				}
				if op == expr.CmpLT || op == expr.CmpLE {
					b.hi, b.upper = c, other
				} else {
					b.lo, b.lower = c, other
				}
				continue
			}
		}
		s *= est.selectivity(e)
	}
	for id, b := range ranges {
		if b.lo == nil || b.hi == nil {
			s *= est.callSelectivity(cmp.Or(b.lo, b.hi))
		} else if share, ok := est.rangeShare(id, b.lower, b.upper); ok {
			s *= share
		} else if st, _ := est.column(id); st != nil {
			s *= max(est.callSelectivity(b.lo)+est.callSelectivity(b.hi)-1+st.NullFrac, selNarrow)
		} else {
			s *= selBetween
		}
	}
	return est.perturbShare(min(max(s, 0), 1))
}

// stripRelabel removes casts that change neither the representation nor the order of a value. Examples are casts between string
// types, from a narrow integer to a wide one, and between oid and its aliases.
func stripRelabel(e expr.Expr) expr.Expr {
	for {
		c, ok := e.(*expr.Cast)
		if !ok || !relabels(c.Arg.Type(), c.T) {
			return e
		}
		e = c.Arg
	}
}

func relabels(from, to *types.T) bool {
	if to.Typmod != -1 && to.Typmod != from.Typmod || from.Family != to.Family {
		return false
	}
	if fn, _, ok := types.FindCast(from, to); ok && fn == nil {
		return true
	}
	width := func(t *types.T) int {
		switch t.OID {
		case types.OIDInt2:
			return 2
		case types.OIDInt4:
			return 4
		case types.OIDInt8:
			return 8
		}
		return 0
	}
	text := func(t *types.T) bool {
		return t.OID == types.OIDText || t.OID == types.OIDVarchar || t.OID == types.OIDName
	}
	oid := func(t *types.T) bool { return t.OID == types.OIDOid || t.IsReg() }
	switch {
	case width(from) > 0 && width(to) >= width(from):
		return true
	case text(from) && to.OID == types.OIDText, from.OID == types.OIDText && to.OID == types.OIDVarchar && to.Typmod == -1:
		return true
	}
	return oid(from) && oid(to)
}

// rowsMax limits the estimates of WITH queries, so that their products stay finite. PostgreSQL has the same limit.
const rowsMax = 1e100

// estimateRows estimates the number of rows of a logical tree that has not been planned yet.
func (est *estimator) estimateRows(n plan.Node) float64 {
	est.step(10)
	switch n := n.(type) {
	case *plan.Scan:
		return est.tableRows(n.Rel)
	case *plan.Filter:
		return max(est.estimateRows(n.Input)*est.conjunction(n.Conds), 1)
	case *plan.Values:
		return float64(len(n.Rows))
	case *plan.FuncScan:
		return 100
	case *plan.Join:
		l, r := est.estimateRows(n.Left), est.estimateRows(n.Right)
		return joinRows(n.Kind, l, r, est.conjunction(n.On))
	case *plan.Aggregate:
		if len(n.Keys) == 0 {
			return 1
		}
		return est.groups(n.Keys, est.estimateRows(n.Input))
	case *plan.Limit:
		rows := est.estimateRows(n.Input)
		if c, ok := n.Count.(*expr.Const); ok && !c.Value.IsNull() {
			rows = min(rows, float64(c.Value.Int()))
		} else if !ok && n.Count != nil {
			rows = min(rows, est.params.rowCount(n.Count, unknownLimit, noLimit))
		}
		return max(rows, 1)
	case *plan.SetOp:
		return est.estimateRows(n.Left) + est.estimateRows(n.Right)
	case *plan.CTEScan:
		// Each WITH query may refer to the one before it several times.
		rows, ok := est.cteEstimates[n.CTE]
		if !ok {
			rows = min(est.estimateRows(n.CTE.Plan), rowsMax)
			est.cteEstimates[n.CTE] = rows
		}
		return rows
	case *plan.WorkTable:
		return 100
	}
	rows := 1.0
	for _, in := range n.Inputs() {
		rows *= est.estimateRows(in)
	}
	return rows
}

func joinRows(kind plan.JoinKind, l, r, sel float64) float64 {
	inner := l * r * sel
	switch kind {
	case plan.LeftJoin:
		return max(inner, l)
	case plan.FullJoin:
		return max(inner, l+r-min(l, r))
	case plan.SemiJoin:
		return max(min(l, inner), 1)
	case plan.AntiJoin:
		return max(l-min(l, inner), max(l*0.1, 1))
	}
	return max(inner, 1)
}

// groups estimates the number of distinct keys in this number of rows.
func (est *estimator) groups(keys []plan.Item, rows float64) float64 {
	n, done := 1.0, map[int]bool(nil)
	if len(keys) > 1 {
		n, done = est.knownGroups(keys)
	}
	for i, k := range keys {
		if done[i] {
			continue
		}
		d := 200.0
		if ref, ok := est.operand(k.Expr); ok {
			d = est.distinct(plan.ColID(ref.Ordinal), rows)
		} else if k.Expr.Type().OID == types.OIDBool {
			d = 2
		}
		n *= d
	}
	return max(min(n, rows), 1)
}
