package opt

import (
	"cmp"
	"reflect"
	"slices"
	"testing"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/plan/verify"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Config holds the inputs of Optimize other than the statement.
type Config struct {
	// Eval evaluates constant expressions.
	Eval *expr.EvalContext
	// Registry builds the comparisons that rules need.
	Registry *expr.Registry
	// Stats returns the statistics of a table, or nil if it has none. Stats itself may be nil.
	Stats func(catalog.ID) *stats.Table
	// NewShare returns the fraction of a table's rows that are newer than its statistics. It may be nil.
	NewShare func(catalog.ID) float64
	// CatalogObjects returns the number of descriptors in the database. It may be nil.
	CatalogObjects func() int
	// Disable has the methods that PostgreSQL's enable_* settings have disabled. The optimizer only uses them if there is no
	// other way.
	Disable Methods
	// DisabledRules are the rules that the optimizer must not apply.
	DisabledRules rule.Set
	// Seed, unless it is 0, perturbs estimates and costs (perturb.go).
	Seed uint64
	// Answers are those to the questions of earlier plans of the statement. They are nil for the generic plan.
	Answers plan.Answers
}

// Methods are the planner methods that can be disabled.
type Methods struct {
	HashJoin, MergeJoin, NestLoop, IndexScan, BitmapScan, VectorScan, SeqScan, HashAgg, Memoize, Sort bool
}

// costDisabled is added to the cost of a disabled method.
const costDisabled = 1e10

// optimizer is the state of planning one statement.
type optimizer struct {
	*shared
	est     *estimator
	indexes *indexMatcher
	rules   *normalizer

	ctes map[int]*plan.PCTE
	// cteList has the values of ctes in the order of their definition or first use.
	cteList []*plan.PCTE
	cteRows map[int]float64
	// singles counts the FROM items that singleRows has replaced by a CTE with a single row. Their IDs are -1, -2, ....
	singles int
	// keyColumns has the columns for merge join keys that are expressions. The input is sorted by these columns.
	keyColumns map[expr.Expr]plan.ColID
	// nearest is set while planNearest plans the input of a sort.
	nearest *nearest
	// groups is set while planGroups plans the input of a grouping.
	groups firstOfGroups
	// unlocked says that the statement does not lock rows while it reads them.
	unlocked bool
	// outer are the layouts of the outer rows of a subquery or lateral item, the nearest last.
	outer []layout
	// uncorrelated has the subqueries that are planned only once (see lowerSubquery).
	uncorrelated map[subqueryKey]sharedSubquery
	// nodes and subqueries count the IDs of the physical plan.
	nodes, subqueries int
	// evaluations is the number of rows for which the expressions that are being lowered will be evaluated, or 0 if unknown.
	evaluations float64
	// failure is the error of the first constant expression that has failed and is part of the plan.
	failure error
	// reads counts the nodes of the physical plan that read each table.
	reads map[catalog.ID]int
	// uses has the tables that the statement locks or changes.
	uses map[catalog.ID]catalog.UseMode
}

// applies reports whether a rule is enabled.
func (s *shared) applies(r rule.Rule) bool { return !s.cfg.DisabledRules.Has(r) }

// Optimize returns the physical plan for a bound statement. It returns an error with SQLSTATE 0A000 for an unsupported feature.
// An inconsistent plan is a bug. It gives the error XX000 rather than a panic, so that the node keeps running.
func Optimize(cfg *Config, l *plan.Logical) (p *plan.Physical, err error) {
	defer func() {
		switch e := recover().(type) {
		case nil:
		case *sqlstate.Error:
			p, err = nil, e
		case string:
			p, err = nil, sqlstate.New(sqlstate.InternalError, "%s", e)
		default:
			panic(e)
		}
	}()
	o := newOptimizer(cfg, l)
	p = &plan.Physical{Kind: l.Kind, Result: l.Result, Params: l.Params, Relations: l.Relations, ReadOnly: l.ReadOnly, AsOf: l.AsOf,
		Spare:  new(plan.SpareOperators),
		Traits: expr.MayWrite.If(l.CallsMayWrite), CallsMayWrite: l.CallsMayWrite, CurrentRows: l.CurrentRows, Reversible: l.Reversible}
	for _, r := range l.Relations {
		if t, ok := r.(*catalog.Table); ok {
			p.Tables = append(p.Tables, t)
		} else if v, ok := r.(*catalog.View); ok && catalog.Lockable(v) != nil {
			mode := catalog.UseRead
			if slices.Contains(l.Meta.WrittenViews, v.ID) {
				mode = catalog.UseWrite
			}
			p.Views, p.ViewUses = append(p.Views, catalog.Lockable(v)), append(p.ViewUses, mode)
		}
		if t := catalog.Written(r); t != nil {
			p.CallsMayWrite = p.CallsMayWrite || len(t.Triggers) > 0 && !l.ReadOnly
		}
	}
	for _, r := range l.Meta.Relations {
		o.est.noteWhole(r)
		o.rules.foldIndexes(r)
	}
	root := o.rules.normalize(l.Root, nil)
	// Run data-modifying WITH queries first, in the order of the statement, even if their rows are not read.
	for _, c := range l.Meta.CTEs {
		if c.Modifies {
			o.planCTE(c)
		}
	}
	if l.OutCols == nil {
		p.Root = o.plan(root, &request{cols: plan.ColSet{}}).node
	} else {
		ph := o.plan(root, &request{cols: plan.SetOf(l.OutCols)})
		if l.Cursor {
			ph = o.firstRows(root, l.OutCols, ph)
		}
		p.Root = o.arrange(ph, l.OutCols).node
	}
	p.CTEs = o.cteList
	o.number(p)
	if !p.CallsMayWrite && !p.Traits.Any(expr.ReadsSnapshot) {
		o.writeInPlace(p.Root)
	}
	p.Uses = make([]catalog.UseMode, len(p.Tables))
	var parents []catalog.ID
	for _, t := range p.Tables {
		if t.Partitioned() {
			parents = append(parents, t.ID)
		}
	}
	for i, t := range p.Tables {
		mode, noted := o.uses[t.ID]
		prunable := !t.Partitioned() && slices.Contains(parents, t.Parent)
		if !noted && !prunable || o.reads[t.ID] > 0 {
			mode = max(mode, catalog.UseRead)
		}
		p.Uses[i] = mode
	}
	if routesLate(p) {
		early, routed := slices.Clone(p.Uses), o.writesOf(p.Root, true)
		for i, t := range p.Tables {
			p.Uses[i] = max(p.Uses[i], routed[t.ID])
		}
		if !slices.Equal(early, p.Uses) {
			p.EarlyUses = early
		}
	}
	p.Subqueries, p.Failure = o.subqueries, cmp.Or(o.failure, l.Meta.Failure)
	p.Fit.Questions, p.Fit.NeedsParams = o.params.questions, l.Meta.NeedsParams
	p.Fit.Guessed = o.est.guessed || p.Fit.NeedsParams || len(p.Tables) >= plan.ManyTables && o.hasParams
	if testing.Testing() || invariant.Expensive || cfg.Seed != 0 {
		verify.Plan(p)
	}
	return p, nil
}

// routesLate reports whether the root of a plan may register a partition only when it routes the first row there.
func routesLate(p *plan.Physical) bool {
	w, ok := p.Root.(plan.Writer)
	return ok && w.Target().Partitioned() && !p.CallsMayWrite
}

// writesOf returns the uses of a node that writes, or nil. routed is as in plan.PInsert.Uses.
func (o *optimizer) writesOf(n plan.PhysNode, routed bool) map[catalog.ID]catalog.UseMode {
	switch n := n.(type) {
	case *plan.PInsert:
		return n.Uses(routed)
	case *plan.PUpdate:
		return n.Uses(o.reads, routed)
	case *plan.PDelete:
		return n.Uses(o.reads)
	case *plan.PMerge:
		return n.Uses(o.reads, routed)
	}
	return nil
}

// noteUses records the tables that a node of p locks or changes.
func (o *optimizer) noteUses(p *plan.Physical, n plan.PhysNode) {
	uses := o.writesOf(n, n != p.Root || !routesLate(p))
	switch n := n.(type) {
	case *plan.PTableScan:
		if n.Lock != nil {
			uses = map[catalog.ID]catalog.UseMode{n.Table.ID: catalog.UseLock}
		}
	case *plan.PLockRows:
		uses = make(map[catalog.ID]catalog.UseMode)
		for i := range n.Targets {
			uses[n.Targets[i].Table.ID] = catalog.UseLock
		}
	}
	for id, mode := range uses {
		if o.uses == nil {
			o.uses = make(map[catalog.ID]catalog.UseMode)
		}
		o.uses[id] = max(o.uses[id], mode)
	}
}

// number assigns the IDs of nodes, counts the reads of each table, and sets the traits of the plan.
func (o *optimizer) number(p *plan.Physical) {
	o.reads = make(map[catalog.ID]int)
	depth := 0 // of subqueries
	read := func(id catalog.ID) {
		o.reads[id]++
		_, written := o.uses[id] // a node that writes is visited before its subqueries
		p.RereadsWritten = p.RereadsWritten || written && depth > 0
	}
	var partitioned []plan.PhysNode // the nodes whose uses depend on the reads
	var visit func(n plan.PhysNode)
	var visitExpr func(e expr.Expr) bool
	visit = func(n plan.PhysNode) {
		o.noteUses(p, n)
		if w, ok := n.(plan.Writer); ok && w.Target().Partitioned() {
			partitioned = append(partitioned, n)
		}
		n.Phys().ID = o.nodes
		o.nodes++
		if o.hasParams {
			p.Fit.Outline = extendOutline(p.Fit.Outline, n)
		}
		switch n := n.(type) {
		case *plan.PTableScan:
			read(n.Table.ID)
		case *plan.PLookupJoin:
			read(n.Table.ID)
		case *plan.PVirtualScan:
			if v, ok := n.Rel.(*catalog.Virtual); ok && v.Definitions {
				p.ReadsDefinitions = true
			}
		case *plan.PLockRows:
			visit(n.Recheck)
		}
		for _, k := range n.Kids() {
			visit(k)
		}
		if depth == 0 { // the traits include those of subqueries
			own := plan.OwnPhysTraits(n)
			if p.Traits |= own; !own.Any(expr.RunsSubquery) {
				return
			}
		}
		plan.EachPhysExpr(n, func(e expr.Expr) { expr.Walk(e, visitExpr) })
	}
	visitExpr = func(e expr.Expr) bool {
		if q, ok := e.(*expr.Subquery); ok {
			expr.Walk(q.Test, visitExpr)
			depth++
			visit(q.Plan.(*plan.Subplan).Phys)
			depth--
		}
		return true
	}
	visit(p.Root)
	depth++ // a subquery may be the first to read a WITH query
	for _, c := range p.CTEs {
		visit(c.Plan)
		p.Traits |= plan.PhysTraits(c.Plan)
		if c.Rec != nil {
			visit(c.Rec)
			p.Traits |= plan.PhysTraits(c.Rec)
		}
	}
	for _, n := range partitioned {
		o.noteUses(p, n)
	}
	p.Nodes = o.nodes
}

// extendOutline adds a node to plan.Physical.Fit.Outline.
func extendOutline(outline uint64, n plan.PhysNode) uint64 {
	add := func(x uint64) { outline = (outline ^ x) * 1099511628211 } // as in FNV-1a
	for _, c := range reflect.TypeOf(n).String() {
		add(uint64(c))
	}
	switch n := n.(type) {
	case *plan.PTableScan:
		add(uint64(n.Table.ID)<<32 | uint64(n.Index.ID))
		add(uint64(len(n.Filter)))
		if b := n.Bounds; b != nil {
			add(uint64(len(b.Prefix)))
			if b.Lower != nil || b.Upper != nil {
				add(1)
			}
		}
	case *plan.PLookupJoin:
		add(uint64(n.Table.ID)<<32 | uint64(n.Index.ID))
	}
	return outline
}

// shared has what all parts of the optimizer share while it plans one statement.
type shared struct {
	cfg    *Config
	md     *plan.Metadata
	effort effort
	// constantsFail says that evaluating a constant expression has failed.
	constantsFail bool
	// hasParams says that the statement has parameters.
	hasParams bool
	// callsMayWrite is plan.Logical.CallsMayWrite.
	callsMayWrite bool
	params        asker
}

// estimator estimates numbers of rows and distinct values from statistics. It builds no plan nodes.
type estimator struct {
	*shared
	// cteEstimates has the results of estimateRows for WITH queries.
	cteEstimates map[*plan.CTE]float64
	// residual has the remaining selectivity of an OR after splitDisjunctions has derived conditions on single tables from it.
	residual map[expr.Expr]float64
	// narrow has the fraction of a column's distinct values that remain after a condition (see noteNarrowed).
	narrow map[plan.ColID]float64
	// guessed is the value for plan.Physical.Fit.Guessed.
	guessed bool
	// exprKeys has the results of indexedExprs.
	exprKeys map[*plan.Relation]map[string]indexedExpr
	// partitionedStats has the statistics of partitioned tables, which are computed from those of their partitions.
	partitionedStats map[catalog.ID]*stats.Table
	// inheritedStats has the statistics of relations whose table has descendants, by Relation.ID.
	inheritedStats map[int]*stats.Table
	// analyzed has the result of analyzedExprs. exprStats has the statistics of the columns that stand for these expressions.
	analyzed map[string]*analyzedExpr
	// guarded has the relations whose columns pass a filter with a Barrier.
	guarded   map[*plan.Relation]bool
	exprStats map[plan.ColID]*stats.Table
}

// indexMatcher finds out which conditions and orders an index can serve.
type indexMatcher struct {
	*shared
	est *estimator
	// computed has the expressions of columns for ordersBy.
	computed map[plan.ColID]expr.Expr
}

// normalizer applies the rules that rewrite a logical plan into an equivalent one.
type normalizer struct {
	*shared
	est     *estimator
	indexes *indexMatcher
}

// newOptimizer returns an optimizer for a statement. All its parts share one allocation.
func newOptimizer(cfg *Config, l *plan.Logical) *optimizer {
	all := new(struct {
		optimizer optimizer
		shared    shared
		est       estimator
		indexes   indexMatcher
		rules     normalizer
	})
	s := &all.shared
	*s = shared{cfg: cfg, md: l.Meta, hasParams: len(l.Params) > 0, callsMayWrite: l.CallsMayWrite, params: asker{eval: cfg.Eval, answers: cfg.Answers}}
	all.est = estimator{shared: s, cteEstimates: make(map[*plan.CTE]float64)}
	all.indexes = indexMatcher{shared: s, est: &all.est}
	all.rules = normalizer{shared: s, est: &all.est, indexes: &all.indexes}
	all.optimizer = optimizer{
		shared: s, est: &all.est, indexes: &all.indexes, rules: &all.rules,
		ctes: make(map[int]*plan.PCTE), cteRows: make(map[int]float64),
		unlocked: l.ReadOnly || l.Kind == plan.KindUpdate || l.Kind == plan.KindDelete,
	}
	return &all.optimizer
}
