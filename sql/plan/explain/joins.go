package explain

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
)

// hashJoin prints a hash join. The right input has a Hash node above it.
func (e *explainer) hashJoin(n *plan.PHashJoin, at int, label string) {
	title := "Hash " + joinWord(n.Kind)
	both := bothCols(n.Left, n.Right.Phys().Cols)
	props := e.conds(nil, "Hash Cond", n.KeyConds, both)
	e.joinHead(n, at, label, title, e.conds(props, "Join Filter", n.On, both))
	h := *n.Right.Phys()
	h.Startup = h.Total
	e.head(&hashNode{PhysBase: h}, body(at), "", "Hash")
	if e.opt.Stats != nil && e.opt.Stats[n.ID].Hash.Batches > 0 {
		st := e.opt.Stats[n.ID].Hash
		batches := strconv.Itoa(st.Batches)
		if st.Batches > 1 {
			batches += " (originally 1)"
		}
		e.line(body(at), "Buckets: %d  Batches: %s  Memory Usage: %dkB", st.Buckets, batches, (st.Bytes+1023)>>10)
	}
	e.node(n.Right, body(body(at)), "")
}

// joinHead prints a join with its properties, and its left input.
func (e *explainer) joinHead(n plan.PhysNode, at int, label, title string, props []string) {
	e.head(n, at, label, title)
	for _, p := range e.measured(n, props) {
		e.line(at, "%s", p)
	}
	e.node(n.Kids()[0], body(at), "")
}

// nestedLoop prints a nested loop join.
func (e *explainer) nestedLoop(n *plan.PNestLoop, at int, label string) {
	e.joinHead(n, at, label, loopTitle(n.Kind), e.conds(nil, "Join Filter", n.On, bothCols(n.Left, n.Right.Phys().Cols)))
	if n.Lateral {
		e.outer = append(e.outer, n.Left.Phys().Cols)
		defer func() { e.outer = e.outer[:len(e.outer)-1] }()
	}
	e.node(n.Right, body(at), "")
}

func loopTitle(k plan.JoinKind) string {
	if k == plan.InnerJoin {
		return "Nested Loop"
	}
	return "Nested Loop " + joinWord(k)
}

// batched follows the title of the scan in a look-up join.
const batched = " (batched)"

// lookupJoin prints a join that looks up the keys of its left input in an index. A late look-up is a single node, because the query
// has no join.
func (e *explainer) lookupJoin(n *plan.PLookupJoin, at int, label string) {
	if n.Late {
		e.head(n, at, label, "Heap Fetch on "+aliased(n.Table.Name, n.Alias))
		e.node(n.Left, body(at), "")
		return
	}
	e.joinHead(n, at, label, loopTitle(n.Kind), e.conds(nil, "Join Filter", n.On, bothCols(n.Left, n.RightCols)))
	name := "Index Scan using " + quote.Ident(n.Index.Name)
	switch {
	case n.Ctid:
		name = "Tid Scan"
	case n.Covering && n.Index != &n.Table.Primary:
		name = "Index Only Scan using " + quote.Ident(n.Index.Name)
	}
	e.lines = append(e.lines, strings.Repeat(" ", body(at))+"->  "+name+" on "+aliased(n.Table.Name, n.Alias)+batched)
	e.line(body(at), condName(n.Ctid)+"%s", e.conj(n.KeyConds, bothCols(n.Left, n.KeyCols)))
}

func joinWord(k plan.JoinKind) string {
	switch k {
	case plan.LeftJoin:
		return "Left Join"
	case plan.FullJoin:
		return "Full Join"
	case plan.SemiJoin:
		return "Semi Join"
	case plan.AntiJoin:
		return "Anti Join"
	}
	return "Join"
}

func bothCols(l plan.PhysNode, r []plan.PhysCol) []plan.PhysCol {
	cols := l.Phys().Cols
	return append(cols[:len(cols):len(cols)], r...)
}
