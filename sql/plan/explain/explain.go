package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/types"
)

// Options selects what EXPLAIN shows.
type Options struct {
	Costs   bool
	Verbose bool
	// Stats holds the statistics of an execution (exec.Cursor.Stats) for EXPLAIN ANALYZE. Otherwise it is nil.
	Stats  []run.NodeStats
	Timing bool
	// RunsOn names the nodes of the cluster that run a part of the plan, by the ID of its root.
	RunsOn map[int]string
	// NoConstants prints a question mark instead of each constant, because constants may be secret.
	NoConstants bool
	// ParamsAreLiterals does the same for parameters. They stand for the literals of the client's text, which has no numbers for them.
	ParamsAreLiterals bool
	// PartsMax limits the number of nodes and expressions, and so the time that a huge plan takes. Dots stand for the others. 0
	// means no limit.
	PartsMax int
	// Names resolves the names of objects in constants of types such as regclass. If it is nil, OIDs are printed.
	Names types.Names
	// IndexColumn returns the text of the n-th key of an index, which is an expression. n begins at 1.
	IndexColumn func(t *catalog.Table, x *catalog.Index, n int) string
}

// Text returns the lines of a plan in PostgreSQL's layout.
func Text(p *plan.Physical, opt Options) []string {
	if p.Ruled {
		return ruledText(p, opt)
	}
	e := &explainer{opt: opt, p: p, settings: types.DefaultSettings(), shown: make(map[*plan.PCTE]bool), subNos: make(map[int]int)}
	e.settings.Names = opt.Names
	e.qualify = countRelations(p.Root, false) > 1
	e.together = e.qualify && countRelations(p.Root, true) == 1
	for _, c := range p.CTEs {
		if countRelations(c.Plan, false) > 0 {
			e.qualify, e.together = e.qualify || countRelations(p.Root, false)+countRelations(c.Plan, false) > 1, false
		}
	}
	e.node(p.Root, topNode, "")
	return e.lines
}

// ruledText returns the plans of the statements that result from rules. They have no statistics.
func ruledText(p *plan.Physical, opt Options) (lines []string) {
	opt.Stats = nil
	for i, step := range p.Steps {
		if i > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, Text(step.Physical, opt)...)
	}
	if lines == nil {
		return []string{"Query rewrites to nothing"}
	}
	return lines
}

// countRelations returns the number of relations that a plan reads, including subqueries. If together is set, the partitions of a
// table count as one relation.
func countRelations(n plan.PhysNode, together bool) int {
	count := 0
	if a, ok := n.(*plan.PAppend); ok && a.Partitions && together {
		return 1
	}
	switch n := n.(type) {
	case *plan.PTableScan, *plan.PVirtualScan, *plan.PCTEScan, *plan.PWorkTable, *plan.PFuncScan:
		count++
	case *plan.PLookupJoin:
		if !n.Late {
			count++
		}
	case *plan.PValues:
		if n.Alias != "" {
			count++
		}
	}
	for _, k := range n.Kids() {
		count += countRelations(k, together)
	}
	plan.EachSubquery(n, func(s *expr.Subquery) { count += countRelations(s.Plan.(*plan.Subplan).Phys, together) })
	return count
}

type explainer struct {
	p        *plan.Physical
	opt      Options
	settings *types.Settings
	lines    []string
	qualify  bool
	// together is set if all relations are partitions of one table.
	together bool
	shown    map[*plan.PCTE]bool
	// outer holds the columns of the outer rows, for correlated references.
	outer [][]plan.PhysCol
	// subNos has the printed number of each subquery by its ID.
	subNos map[int]int
	// parts counts the nodes and expressions so far.
	parts int
	// runsOn is the entry of Options.RunsOn for the next node that is printed.
	runsOn string
	// filter is the filter that is being printed as a property of its input, or nil. The input then shows the rows that pass it.
	filter *plan.PFilter
}

// omits counts a node or an expression, and reports whether it exceeds Options.PartsMax.
func (e *explainer) omits() bool {
	e.parts++
	return e.opt.PartsMax > 0 && e.parts > e.opt.PartsMax
}

// body returns the indentation of a node's properties and of its children's arrows. at is the indentation of the node's own
// arrow, or topNode.
func body(at int) int {
	if at < 0 {
		return 2
	}
	return at + 6
}

// topNode stands for the indentation of the top node, which has no arrow.
const topNode = -1

func (e *explainer) line(at int, format string, args ...any) {
	e.lines = append(e.lines, strings.Repeat(" ", body(at))+fmt.Sprintf(format, args...))
}

func (e *explainer) head(n plan.PhysNode, at int, label, title string) {
	b := n.Phys()
	if e.filter != nil && e.filter.Input == n {
		b = e.filter.Phys()
	}
	s := title
	if e.opt.Costs {
		s += fmt.Sprintf("  (cost=%.2f..%.2f rows=%.0f width=%d)", b.Startup, max(b.Total, b.Startup), b.Rows, b.Width)
	}
	if e.opt.Stats != nil {
		st := e.opt.Stats[b.ID]
		if st.Loops == 0 {
			s += " (never executed)"
		} else {
			loops := float64(st.Loops)
			ms := func(d time.Duration) float64 { return float64(d) / 1e6 / loops }
			if e.opt.Timing {
				s += fmt.Sprintf(" (actual time=%.3f..%.3f rows=%.2f loops=%d)", ms(st.Startup), ms(st.Total), float64(st.Rows)/loops, st.Loops)
			} else {
				s += fmt.Sprintf(" (actual rows=%.2f loops=%d)", float64(st.Rows)/loops, st.Loops)
			}
		}
	}
	if label != "" {
		e.lines = append(e.lines, strings.Repeat(" ", at-2)+label)
	}
	if at < 0 {
		e.lines = append(e.lines, s)
	} else {
		e.lines = append(e.lines, strings.Repeat(" ", at)+"->  "+s)
	}
	if e.runsOn != "" {
		e.line(at, "Runs On: %s", e.runsOn)
		e.runsOn = ""
	}
	if cols := n.Phys().Cols; e.opt.Verbose && len(cols) > 0 {
		e.line(at, "Output: %s", lists.Join(cols, ", ", e.column))
	}
}

// measured appends the statistics of an execution to the properties of a node.
func (e *explainer) measured(n plan.PhysNode, props []string) []string {
	if e.opt.Stats == nil {
		return props
	}
	st := e.opt.Stats[n.Phys().ID]
	if st.SortMethod != "" {
		where := "Memory"
		if st.SortDisk {
			where = "Disk"
		}
		props = append(props, fmt.Sprintf("Sort Method: %s  %s: %dkB", st.SortMethod, where, (st.SortBytes+1023)>>10))
	}
	if m := st.Memo; m != nil {
		props = append(props, fmt.Sprintf("Hits: %d  Misses: %d  Evictions: %d  Overflows: %d  Memory Usage: %dkB", m.Hits, m.Misses, m.Evictions, m.Overflows, (m.PeakBytes+1023)>>10))
	}
	if m := st.Merge; m != nil && *m != (run.MergeStats{}) {
		tuples := "Tuples:"
		for _, c := range []struct {
			name string
			n    int64
		}{{"inserted", m.Inserted}, {"updated", m.Updated}, {"deleted", m.Deleted}, {"skipped", m.Skipped}} {
			if c.n > 0 {
				tuples += fmt.Sprintf(" %s=%d", c.name, c.n)
			}
		}
		props = append(props, tuples)
	}
	if st.Unjoined > 0 {
		props = append(props, fmt.Sprintf("Rows Removed by Join Filter: %.0f", float64(st.Unjoined)/float64(max(st.Loops, 1))))
	}
	if st.Removed > 0 {
		props = append(props, fmt.Sprintf("Rows Removed by Filter: %.0f", float64(st.Removed)/float64(max(st.Loops, 1))))
	}
	return props
}

// node prints a node and the nodes below it.
func (e *explainer) node(n plan.PhysNode, at int, label string) {
	e.runsOn = cmp.Or(e.opt.RunsOn[n.Phys().ID], e.runsOn)
	if e.omits() {
		e.head(n, at, label, "...")
		return
	}
	switch n := n.(type) {
	case *plan.PTableScan:
		if n.Bounds != nil && n.Bounds.Keys != nil {
			e.initPlans(n, at, func() { e.bitmapScan(n, at, label) })
			return
		}
		if e.together {
			e.qualify = false
			defer func() { e.qualify = true }()
		}
	case *plan.PSort:
		if n.Nearest && len(n.Keys) == 1 && isScan(n.Input) { // in PostgreSQL, the scan of the index orders its rows
			e.node(n.Input, at, label)
			return
		}
	case *plan.PFilter:
		if !n.Once && e.foldable(n) { // PostgreSQL shows the condition at the node below
			e.withFilter(n, at, label)
			return
		}
	case *plan.PProject:
		e.project(n, at, label)
		return
	case *plan.PHashJoin:
		e.hashJoin(n, at, label)
		return
	case *plan.PNestLoop:
		e.nestedLoop(n, at, label)
		return
	case *plan.PLookupJoin:
		e.lookupJoin(n, at, label)
		return
	}
	title, props := e.describe(n)
	props = e.measured(n, props)
	e.initPlans(n, at, func() {
		e.head(n, at, label, title)
		for _, p := range props {
			e.line(at, "%s", p)
		}
	})
	for _, k := range n.Kids() {
		if l, ok := k.(*plan.PLockRows); ok && changesRows(n) {
			k = l.Input // PostgreSQL locks each row when it changes it
		}
		e.node(k, body(at), "")
	}
}

func changesRows(n plan.PhysNode) bool {
	switch n.(type) {
	case *plan.PUpdate, *plan.PDelete:
		return true
	}
	return false
}

// project prints a projection. PostgreSQL has no node for projections. So project prints only the node below, unless the
// projection has subqueries of its own.
func (e *explainer) project(n *plan.PProject, at int, label string) {
	if v, ok := n.Input.(*plan.PValues); ok && v.Alias == "" {
		e.initPlans(n, at, func() { e.head(n, at, label, "Result") })
		return
	}
	if !hasSubplan(n) {
		e.node(n.Input, at, label)
		return
	}
	e.initPlans(n, at, func() { e.head(n, at, label, "Projection") })
	e.node(n.Input, body(at), "")
}

// conds appends a list of conditions to the properties of a node, unless it is empty.
func (e *explainer) conds(props []string, name string, conds []expr.Expr, cols []plan.PhysCol) []string {
	if len(conds) == 0 {
		return props
	}
	return append(props, name+": "+e.conj(conds, cols))
}

// describe returns the title and the properties of a node.
func (e *explainer) describe(n plan.PhysNode) (title string, props []string) {
	input := func() []plan.PhysCol { return n.Kids()[0].Phys().Cols }
	switch n := n.(type) {
	case *plan.PTableScan:
		title = e.scanTitle(n)
		if n.FindsNearest() {
			props = append(props, "Order By: "+e.text(n.Bounds.Near.Distance, n.Cols))
		} else if c := e.bounds(n); c != "" {
			props = append(props, condName(n.Bounds.Ctid)+c)
		}
		props = e.conds(e.distinctKey(props, n), "Filter", n.Filter, n.Cols)
	case *plan.PVirtualScan:
		title = "Seq Scan on " + aliased(n.Rel.Head().Name, n.Alias)
		props = e.conds(props, "Filter", n.Filter, n.Cols)
	case *plan.PValues:
		title = "Result"
		if n.Alias == "" && len(n.Rows) == 0 {
			props = append(props, "One-Time Filter: false")
		}
		if n.Alias != "" && len(n.Rows) != 1 {
			title = `Values Scan on "*VALUES*"`
		}
	case *plan.PFuncScan:
		name := "rows from"
		if c, ok := n.Funcs[0].Call.(*expr.Call); ok {
			name = c.Fn.Name
		}
		title = "Function Scan on " + aliased(name, n.Alias)
	case *plan.PFilter:
		name := "Filter"
		title = name
		if n.Once {
			title, name = "Result", "One-Time Filter"
		}
		props = e.conds(props, name, n.Conds, input())
	case *plan.PProjectSet:
		title = "ProjectSet"
	case *plan.PMergeJoin:
		title = "Merge " + joinWord(n.Kind)
		both := bothCols(n.Left, n.Right.Phys().Cols)
		conds := make([]string, len(n.KeyConds))
		for i, c := range n.KeyConds {
			args := c.(*expr.Call).Args
			conds[i] = "(" + e.computed(args[0], both) + " = " + e.computed(args[1], both) + ")"
		}
		props = append(props, "Merge Cond: "+conjunction(conds))
		props = e.conds(props, "Join Filter", n.On, both)
	case *plan.PAggregate:
		title = [...]string{"Aggregate", "HashAggregate", "GroupAggregate"}[n.Strategy]
		if n.Sets != nil {
			title = "MixedAggregate"
		}
		if len(n.Keys) > 0 {
			props = append(props, "Group Key: "+e.list(n.Keys, input()))
		}
		props = e.conds(props, "Filter", n.Having, n.Cols)
	case *plan.PMemoize:
		title = "Memoize"
		props = append(props, "Cache Key: "+e.list(n.Keys, nil), "Cache Mode: binary")
	case *plan.PSort:
		title = "Sort"
		if n.Prefix > 0 {
			title = "Incremental Sort"
		}
		props = append(props, "Sort Key: "+e.keys(n.Keys, n.Input))
		if n.Prefix > 0 {
			props = append(props, "Presorted Key: "+e.keys(n.Keys[:n.Prefix], n.Input))
		}
	case *plan.PLimit:
		title = "Limit"
	case *plan.PDistinct:
		title = "HashAggregate"
		if n.Sorted {
			title = "Unique"
		} else {
			props = append(props, "Group Key: "+lists.Join(n.On, ", ", func(o int) string { return e.column(input()[o]) }))
		}
	case *plan.PAppend:
		title = "Append"
		if n.Order != nil {
			title = "Merge Append"
			props = append(props, "Sort Key: "+e.keys(n.Order, n))
		}
	case *plan.PSetOp:
		title = "HashSetOp " + [...]string{plan.Intersect: "Intersect", plan.Except: "Except"}[n.Kind]
		if n.All {
			title += " All"
		}
	case *plan.PWindow:
		title = "WindowAgg"
	case *plan.PCTEScan:
		title = "CTE Scan on " + aliased(n.CTE.Name, n.Alias)
	case *plan.PWorkTable:
		title = "WorkTable Scan on " + aliased(n.CTE.Name, n.Alias)
	case *plan.PLockRows:
		title = "LockRows"
	case *plan.PInsert:
		title = "Insert on " + aliased(n.Table.Name, n.Alias)
		if c := n.Conflict; c != nil {
			props = append(props, "Conflict Resolution: "+map[bool]string{true: "UPDATE", false: "NOTHING"}[c.DoUpdate])
			if len(c.Arbiters) > 0 {
				names := lists.Join(c.Arbiters, ", ", func(a *catalog.Index) string { return a.Name })
				props = append(props, "Conflict Arbiter Indexes: "+names)
			}
		}
	case *plan.PUpdate:
		title = "Update on " + aliased(n.Table.Name, n.Alias)
		props = append(props, changedParts("Update on ", n.Parts, n.Input)...)
	case *plan.PDelete:
		title = "Delete on " + aliased(n.Table.Name, n.Alias)
		props = append(props, changedParts("Delete on ", n.Parts, n.Input)...)
	case *plan.PMerge:
		title = "Merge on " + aliased(n.Table.Name, n.Alias)
	case *plan.PInsteadOf:
		title = map[catalog.TriggerType]string{catalog.TriggerInsert: "Insert", catalog.TriggerUpdate: "Update", catalog.TriggerDelete: "Delete"}[n.Event] +
			" on " + aliased(n.Table.Name, n.Alias)
	default:
		title = fmt.Sprintf("%T", n)
	}
	return title, props
}

// changedParts lists the child tables that a statement changes. They are the ones that its input reads.
func changedParts[P plan.Writer](what string, parts []P, n plan.PhysNode) (lines []string) {
	if len(parts) == 0 {
		return nil
	}
	if s, ok := n.(*plan.PTableScan); ok && slices.ContainsFunc(parts, func(p P) bool { return p.Target().ID == s.Table.ID }) {
		return []string{what + aliased(s.Table.Name, s.Alias)}
	}
	for _, k := range n.Kids() {
		lines = append(lines, changedParts(what, parts, k)...)
	}
	return lines
}

// hashNode represents a line for which PostgreSQL has a node and this plan does not, such as the Hash line of a hash join.
type hashNode struct{ plan.PhysBase }

func (*hashNode) Kids() []plan.PhysNode { return nil }

// foldable reports whether the filter's condition can be shown with the node below.
func (e *explainer) foldable(n *plan.PFilter) bool {
	switch n.Input.(type) {
	case *plan.PHashJoin, *plan.PMergeJoin, *plan.PNestLoop, *plan.PLookupJoin, *plan.PCTEScan, *plan.PWorkTable, *plan.PFuncScan, *plan.PValues, *plan.PTableScan:
		return true
	}
	return false
}

// withFilter prints the node below a filter, with the condition as one of its properties.
func (e *explainer) withFilter(n *plan.PFilter, at int, label string) {
	first := len(e.lines)
	e.initPlans(n, at, func() {})
	subs := append([]string(nil), e.lines[first:]...)
	e.lines = e.lines[:first]
	outer := e.filter
	e.filter = n
	e.node(n.Input, at, label)
	e.filter = outer
	// Insert the condition after the node's own properties, before the nodes below.
	end := first + 1
	if label != "" {
		end++
	}
	for end < len(e.lines) && !isBelow(e.lines[end]) {
		end++
	}
	below := slices.Clone(e.lines[end:])
	e.lines = e.lines[:end]
	for _, p := range e.measured(n, e.conds(nil, "Filter", n.Conds, n.Input.Phys().Cols)) {
		e.line(at, "%s", p)
	}
	e.lines = slices.Concat(e.lines, subs, below)
}

// isBelow reports whether a line is the first one of a node, subquery or WITH query below the current node.
func isBelow(line string) bool {
	line = strings.TrimLeft(line, " ")
	for _, p := range []string{"->", "CTE ", "InitPlan ", "SubPlan "} {
		if strings.HasPrefix(line, p) {
			return true
		}
	}
	return false
}

func aliased(name, alias string) string {
	name = quote.Ident(name)
	if alias != "" && alias != name && quote.Ident(alias) != name {
		return name + " " + quote.Ident(alias)
	}
	return name
}
