package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// searchedTable returns the scan and the conditions of n, if n filters a table that has an index with positions. Otherwise s is nil.
func searchedTable(n plan.Node) (s *plan.Scan, conds []expr.Expr) {
	f, ok := n.(*plan.Filter)
	if !ok {
		return nil, nil
	}
	s, ok = f.Input.(*plan.Scan)
	if !ok || s.Rel.Table == nil || s.Rel.Divided() {
		return nil, nil
	}
	for x := range s.Rel.Table.AllIndexes {
		if inverted.HasPositions(x) {
			return s, f.Conds
		}
	}
	return nil, nil
}

// indexRanks returns the input and the items of a projection. It tries a search that returns an excerpt of each document, with items
// that compute their ranks from this excerpt. If that is impossible or more expensive, it returns usual and items unchanged.
func (o *optimizer) indexRanks(input plan.Node, items []plan.Item, req *request, usual *phys) (*phys, []plan.Item) {
	s, conds := searchedTable(input)
	if s == nil || len(usual.order) > 0 || !o.applies(rule.IndexRanks) {
		return usual, items
	}
	for x := range s.Rel.Table.AllIndexes {
		if !inverted.HasPositions(x) || !x.State.Readable() || x.Predicate != nil && !o.indexes.impliesPredicate(s.Rel, x, conds) {
			continue
		}
		if p, ranked := o.searchWithExcerpts(s, x, conds, items, req); p != nil && p.cost() <= usual.cost() {
			return p, ranked
		}
	}
	return usual, items
}

// searchWithExcerpts plans the search in one index. It returns nil if no rank can use its excerpts.
func (o *optimizer) searchWithExcerpts(s *plan.Scan, x *catalog.Index, conds []expr.Expr, items []plan.Item, req *request) (*phys, []plan.Item) {
	r := ranker{o: o, keyMatcher: newKeyMatcher(s, x), queries: map[string]bool{}, excerpt: plan.NoCol}
	var others []int
	for i, c := range conds {
		k, ok := r.match(c)
		if !ok {
			others = append(others, i)
		} else if r.answers(c) {
			k.Map(func(query expr.Expr) expr.Expr { r.queries[expr.Key(query)] = true; return query })
		}
	}
	if len(r.queries) == 0 {
		return nil, nil
	}
	tableRows := o.est.tableRows(s.Rel)
	rows := max(tableRows*o.est.conjunction(conds), 1)
	conds, items = slices.Clone(conds), slices.Clone(items)
	for _, i := range others {
		conds[i] = expr.Transform(conds[i], r.fromExcerpt)
	}
	sub := &request{cols: plan.ColSet{}, order: req.order, limit: req.limit}
	for i := range items {
		items[i].Expr = expr.Transform(items[i].Expr, r.fromExcerpt)
		sub.cols.AddUsed(items[i].Expr)
	}
	if r.excerpt == plan.NoCol {
		return nil, nil
	}
	r.own.Add(r.excerpt)
	p := o.invertedPath(r.keyMatcher, conds, sub.cols, tableRows)
	if p == nil {
		return nil, nil
	}
	p.excerpt = &r.excerpt
	return o.scanPath(s, conds, p, rows, sub), items
}

// ranker finds the ranks that can be computed from the excerpts of an index.
type ranker struct {
	o *optimizer
	*keyMatcher
	// queries has the keys (expr.Key) of the queries that the index answers. Excerpts have only their lexemes.
	queries map[string]bool
	// excerpt is the column with the excerpts. It is NoCol until a rank uses it.
	excerpt plan.ColID
}

// fromExcerpt replaces the document by its excerpt, if e is a rank for which this makes no difference.
func (r *ranker) fromExcerpt(e expr.Expr) expr.Expr {
	c, ok := e.(*expr.Call)
	if !ok || !c.Fn.Ranks {
		return e
	}
	at := slices.Index(c.Fn.Args, types.TSVector)
	if !r.is(stripRelabel(c.Args[at]), 0) || !r.queries[expr.Key(c.Args[at+1])] {
		return e
	}
	if len(c.Args) > at+2 {
		if n, ok := constInt(c.Args[at+2]); !ok || inverted.RanksByLength(int64(n)) {
			return e
		}
	}
	if r.excerpt == plan.NoCol {
		name := "?column?"
		if ref, ok := c.Args[at].(*expr.ColumnRef); ok {
			name = r.o.md.Columns[ref.Ordinal].Name
		}
		r.excerpt = r.o.md.NewColumn(plan.Column{Name: name, T: types.TSVector, NotNull: true})
	}
	args := slices.Clone(c.Args)
	args[at] = r.o.md.Ref(r.excerpt)
	return c.WithChildren(args)
}
