package remote

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/explain"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/types"
)

// This file decides where a plan runs, by estimating network traffic.
//
// A join that reads 50 MB on n2 and returns 1 kB should run on n2. A scan that returns every row that it reads gains nothing from running
// there. So for each read of a table, the gateway estimates how many bytes would cross the network if the table were on another node. It
// sends a statement or a part of a plan to another node in two cases. Either all the tables are on that node, and the result is small. Or
// sending saves clearly more traffic than it causes (placer.gains).

const (
	// requestBytes is the cost of one extra request to another node, expressed as bytes of network traffic. Work that would save less
	// traffic than this stays on the gateway.
	requestBytes = 32 << 10
	// rowOverhead is the estimated number of bytes that a row needs on the network in addition to its values.
	rowOverhead = 24
	// writtenRowsMax is the estimated number of written rows above which a statement stays on the gateway. Another node may write and lock
	// only a limited amount for the gateway's transaction (txn.Delegation). A larger statement would probably exceed this limit, and then
	// run a second time on the gateway.
	writtenRowsMax = 4000
	// partsMax is the maximum number of parts into which a plan is divided. Each part needs one request to another node.
	partsMax = 64
)

// footprint holds the facts about a plan that decide on which node it runs, such as the tables that it reads and writes. It is immutable.
type footprint struct {
	// movable is false if the plan can only run in the client's session.
	movable  bool
	accesses []access
	writing
	// result lists the types of the result columns. The field signature is a hash of the result types and the parameter types. A node that
	// runs the statement for the gateway compares this hash with that of its own plan.
	result    []*types.T
	signature uint64
	// small is true if the plan's result rows and writes will probably fit into one answer from another node to the gateway.
	small bool
	// code is a hash of the user-defined functions that the plan calls, and of the plan's tables. A write to a table with triggers counts
	// as a call. The hash is 0 if the plan makes no such calls.
	code uint64
	// do is true for the placeholder plan of a DO statement (DoPlan).
	do bool
}

// isCall reports whether the plan itself uses no tables, but calls user-defined code that may, as in SELECT f().
func (f *footprint) isCall() bool { return f.code != 0 && len(f.accesses) == 0 }

// writing describes the writes of a statement.
type writing struct {
	// written is one key span that covers all tables that the statement writes. It is zero if the statement writes no table.
	written keys.Span
	// locks is true if the statement writes or locks rows.
	locks bool
	// defersKeys is true if the statement writes a table with a unique or exclusion constraint that is INITIALLY DEFERRED.
	defersKeys bool
}

func (w *writing) equal(other *writing) bool {
	return w.locks == other.locks && w.defersKeys == other.defersKeys &&
		bytes.Equal(w.written.Start, other.written.Start) && bytes.Equal(w.written.End, other.written.End)
}

// add merges other into w, so that w describes the writes of both.
func (w *writing) add(other writing) {
	w.locks, w.defersKeys = w.locks || other.locks, w.defersKeys || other.defersKeys
	if start := other.written.Start; start != nil && (w.written.Start == nil || bytes.Compare(start, w.written.Start) < 0) {
		w.written.Start = start
	}
	if bytes.Compare(other.written.End, w.written.End) > 0 {
		w.written.End = other.written.End
	}
}

// access describes a plan's use of one index or table. The field bytes estimates the network traffic of this use if the data is on another
// node.
type access struct {
	table catalog.ID
	span  keys.Span
	bytes float64
}

func footprintOf(c *query.Plan) *footprint {
	if f, ok := c.Footprint.Load().(*footprint); ok {
		return f
	}
	p := c.Plan
	plain := !p.Ruled && p.Failure == nil && p.AsOf == nil
	f := &footprint{movable: plain && !query.NeedsGateway(p) && !p.Traits.Any(expr.SetsConfig) && portable(c.Params)}
	f.locks = !p.ReadOnly
	for _, column := range c.Columns {
		f.result = append(f.result, column.Type)
	}
	for _, t := range slices.Concat(c.Params, f.result) {
		f.signature = mix(f.signature, uint64(t.OID))
	}
	if plain {
		f.addAccesses(p)
	}
	if f.movable {
		if p.MayCallUserCode() {
			f.code = codeOf(p)
		}
		f.small = portable(f.result) && bytesOf(p.Root) < payloadBytesMax/4 && (p.Kind == plan.KindSelect || p.Root.Kids()[0].Phys().Rows <= writtenRowsMax)
	}
	c.Footprint.Store(f)
	return f
}

// mix adds a number to a hash, like a step of FNV-1a.
func mix(hash, n uint64) uint64 { return (hash ^ n) * 1099511628211 }

func (f *footprint) addAccesses(p *plan.Physical) {
	f.accesses = accessesOf(p.Root)
	for _, cte := range p.CTEs {
		f.accesses = append(f.accesses, accessesOf(cte.Plan)...)
		if cte.Rec != nil {
			f.accesses = append(f.accesses, accessesOf(cte.Rec)...)
		}
	}
	for i, t := range p.Tables {
		if p.Uses[i] != catalog.UseWrite || t.Partitioned() {
			continue
		}
		span := t.Span()
		f.accesses = append(f.accesses, access{table: t.ID, span: span})
		f.add(writing{written: span, defersKeys: slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Deferred })})
	}
}

// accessesOf returns the indexes that a subtree of a plan reads, including those that its subqueries read.
func accessesOf(root plan.PhysNode) (all []access) {
	add := func(n plan.PhysNode, t *catalog.Table, x *catalog.Index, covering bool) {
		all = append(all, access{t.ID, t.IndexSpan(x), bytesOf(n)})
		if !covering {
			all = append(all, access{t.ID, t.IndexSpan(&t.Primary), bytesOf(n)})
		}
	}
	eachNode(root, func(n plan.PhysNode) {
		switch n := n.(type) {
		case *plan.PTableScan:
			add(n, n.Table, n.Index, n.Covering)
		case *plan.PLookupJoin:
			add(n, n.Table, n.Index, n.Covering)
		}
	})
	return all
}

// eachNode calls visit for the nodes of a subtree and of its subqueries.
func eachNode(n plan.PhysNode, visit func(plan.PhysNode)) {
	visit(n)
	for _, kid := range n.Kids() {
		eachNode(kid, visit)
	}
	plan.EachPhysExpr(n, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if q, ok := e.(*expr.Subquery); ok {
				eachNode(q.Plan.(*plan.Subplan).Phys, visit)
			}
			return true
		})
	})
}

func bytesOf(n plan.PhysNode) float64 { return n.Phys().Rows * float64(n.Phys().Width+rowOverhead) }

func totalBytes(accesses []access) (sum float64) {
	for _, a := range accesses {
		sum += a.bytes
	}
	return sum
}

// site is a place where work can run. Outside of tests, this is simply a node. The zero value means that the place is unknown.
type site struct {
	node keys.NodeID
	// pretendNode is the id of a simulated node. It lets tests treat one node as several, so that one process can run a distributed plan
	// (placer.always). It is 0 outside of tests.
	pretendNode uint64
}

// task assigns a statement, or a part of its plan, to the node that will run it.
type task struct {
	site
	part
	// subtree is the root of the part of the plan whose rows or aggregate groups the other node returns.
	subtree plan.PhysNode
}

// placer chooses the nodes on which a statement, or the parts of its plan, run in one execution.
type placer struct {
	Network
	self    keys.NodeID
	catalog *catalog.Snapshot
	// always is for tests, and sends statements to other nodes even if this saves nothing. If the field seed is not zero too, it assigns
	// each table to one of three simulated nodes. One process can then test plans that are divided among nodes.
	always bool
	seed   uint64
}

// siteOf returns the node that is the leaseholder of all the given tables and indexes. ok is false if they have different leaseholders.
func (p *placer) siteOf(accesses ...access) (common site, ok bool) {
	for _, a := range accesses {
		node, ok := p.Leaseholder(a.span)
		s := site{node: node}
		if p.always {
			s, ok = site{cmp.Or(node, p.self), 1}, true
			if p.seed != 0 {
				s.pretendNode = rand.NewPCG(p.seed, uint64(a.table)).Uint64() % 3
			}
		}
		if !ok || s != common && s.node != 0 && common.node != 0 {
			return site{}, false
		}
		common = cmp.Or(common, s)
	}
	return common, true
}

func (p *placer) isRemote(s site) bool { return s.node != 0 && s != site{node: p.self} }

// gains reports whether it is worthwhile to send work to another node. Its parameters are the network traffic that this would save, and the
// traffic that it would cause, both in bytes.
func (p *placer) gains(saved, caused float64) bool { return p.always || saved > 2*caused+requestBytes }

// place decides which work of a plan other nodes should run, and appends it to dst. It appends one task for the whole statement, or one
// task for each remote part of the plan. It appends nothing if the plan should run on this node.
func (p *placer) place(dst []task, physical *plan.Physical, f *footprint) []task {
	s, together := p.siteOf(f.accesses...)
	switch {
	case together && !p.isRemote(s):
		return dst
	case together && f.small:
		return append(dst, task{site: s, subtree: physical.Root})
	case !p.gains(totalBytes(f.accesses), 0):
		return dst
	}
	// Parts run before the rest of the plan, and in no fixed order. Also, the gateway takes over no table locks from a part.
	// So a part must not check a domain, whose constraint can call a function that reads a table.
	const pinning = expr.CallsVolatile | expr.CallsSession | expr.ChecksDomain
	if physical.Kind == plan.KindSelect && !session.MayWrite(physical) && len(physical.CTEs) == 0 && !physical.Traits.Any(pinning) {
		if parts := p.parts(physical.Root, false); len(parts) > 0 && len(parts) <= partsMax {
			return append(dst, parts...)
		}
	}
	if s, read := p.heaviest(f.accesses); f.small && p.isRemote(s) && p.gains(read, (totalBytes(f.accesses)-read)/2+bytesOf(physical.Root)) {
		return append(dst, task{site: s, subtree: physical.Root})
	}
	return dst
}

// heaviest returns the node from which the given table accesses read the most bytes, and the number of bytes that they read there.
func (p *placer) heaviest(accesses []access) (best site, bytes float64) {
	sums := map[site]float64{}
	for _, a := range accesses {
		s, _ := p.siteOf(a)
		if sums[s] += a.bytes; sums[s] > bytes {
			best, bytes = s, sums[s]
		}
	}
	return best, bytes
}

// parts returns tasks for the largest subtrees of the plan n that are worth running on another node. The parameter limited is true if a
// LIMIT higher in the plan may stop reading early. Another node would compute all rows in that case, including those that are never read.
// So parts then does not send n itself, and considers only its subtrees.
func (p *placer) parts(n plan.PhysNode, limited bool) (tasks []task) {
	inputs, reduces := n.Kids(), false
	switch n := n.(type) {
	case *plan.PAggregate:
		reduces, limited = true, limited && n.Strategy == plan.AggSorted
	case *plan.PSort:
		if limited = limited && n.Prefix > 0; n.Nearest {
			return nil
		}
	case *plan.PNestLoop:
		if reduces = true; n.Lateral {
			inputs = inputs[:1]
		}
	case *plan.PFilter:
		if n.Once {
			return nil
		}
	case *plan.PAppend:
		if n.Prune != nil {
			return nil
		}
	case *plan.PHashJoin, *plan.PMergeJoin, *plan.PLookupJoin, *plan.PDistinct, *plan.PSetOp, *plan.PLimit:
		reduces = true
	}
	if reduces && !limited && bytesOf(n) < payloadBytesMax/4 {
		accesses := accessesOf(n)
		s, together := p.siteOf(accesses...)
		if p.isRemote(s) && portable(n.Phys().Types()) && p.gains(totalBytes(accesses), bytesOf(n)) {
			return []task{{s, part{returns: nodeRows, root: n.Phys().ID}, n}}
		}
		if agg, ok := n.(*plan.PAggregate); ok && !together {
			tasks = p.divideGroups(agg)
		} else if limit, ok := n.(*plan.PLimit); ok && !together {
			tasks = p.divideLimit(limit)
		}
		if tasks != nil {
			return tasks
		}
	}
	_, limits := n.(*plan.PLimit)
	for _, in := range inputs {
		tasks = append(tasks, p.parts(in, limited || limits)...)
	}
	return tasks
}

// rewrite returns a copy of a plan subtree in which each plan node is replaced by the result of f, from the leaves upwards. f gets a copy
// of each node, and may change it.
func rewrite(n plan.PhysNode, f func(plan.PhysNode) plan.PhysNode) plan.PhysNode {
	copied := reflect.New(reflect.TypeOf(n).Elem())
	copied.Elem().Set(reflect.ValueOf(n).Elem())
	for i := range copied.Elem().NumField() {
		switch in := copied.Elem().Field(i).Addr().Interface().(type) {
		case *plan.PhysNode:
			*in = rewrite(*in, f)
		case *[]plan.PhysNode:
			*in = slices.Clone(*in)
			for k, kid := range *in {
				(*in)[k] = rewrite(kid, f)
			}
		}
	}
	return f(copied.Interface().(plan.PhysNode))
}

// without returns a copy of a plan subtree that omits the plan nodes with the given IDs. It replaces each of them with a node that returns
// no rows.
func without(root plan.PhysNode, omitted []int) plan.PhysNode {
	return rewrite(root, func(n plan.PhysNode) plan.PhysNode {
		if slices.Contains(omitted, n.Phys().ID) {
			return &exec.Received{PhysBase: *n.Phys()}
		}
		return n
	})
}

// withRoot returns a shallow copy of the plan p with another root node. The copy serves only one execution.
func withRoot(p *plan.Physical, root plan.PhysNode) *plan.Physical {
	copied := *p
	copied.Root, copied.Spare = root, nil
	return &copied
}

// digestOf returns a hash of a plan's operators and columns. The gateway and a remote executor each plan the statement, and compare their
// hashes to make sure that they have the same plan.
func digestOf(p *plan.Physical) []byte {
	h := sha256.New()
	options := explain.Options{Verbose: true, PartsMax: 1 << 16, IndexColumn: func(*catalog.Table, *catalog.Index, int) string { return "" }}
	fmt.Fprint(h, p.Nodes, explain.Text(p, options))
	eachNode(p.Root, func(n plan.PhysNode) { // EXPLAIN omits projections
		fmt.Fprintf(h, "%T", n)
		for _, c := range n.Phys().Cols {
			fmt.Fprint(h, c.ID, c.T.OID, ",")
		}
	})
	return h.Sum(nil)
}
