package sql

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file avoids parsing and planning simple queries each time. It replaces the literals in a statement by parameters.
// Statements that differ only in their literals can then share a plan. This is done only for point statements. The best plan of
// other statements may depend on the literals.

// sharedStatement is a statement with parameters instead of literals.
type sharedStatement struct {
	stmt     parser.Statement
	declared []*types.T
}

// queryShared runs a simple query with a shared plan. If there is none, it returns false without any effect, and the caller runs
// the original text. It does the same if the statement has an error, because the error's position must refer to the client's
// text.
func (s *Session) queryShared(text string) (bool, error) {
	if !s.fastPaths() || s.txn.block == blockFailed || len(text) > planTextMax || !s.normalizer.Normalize(text) {
		return false, nil
	}
	c := s.sharedPlan()
	if c == nil {
		return false, nil
	}
	s.beginStatement()
	defer s.ctx.finish()
	p := &s.unnamedPortal
	p.params, p.formats = p.params[:0], p.formats[:0]
	for i := range s.normalizer.Literals {
		d, err := types.ParseText(c.params[i], s.normalizer.Literals[i].Text, &s.vars.Conversion)
		if err != nil {
			return false, nil
		}
		p.params = append(p.params, d)
	}
	ps := &s.shared
	ps.text, ps.stmt, ps.declared, ps.compiled = text, &c.shared.stmt, c.shared.declared, c
	p.text, p.stmt, p.ps = text, ps.stmt, ps
	p.compiled, p.columns, p.done, p.open = c, c.columns, false, true
	defer s.closePortal(p)
	s.logPortal(p)
	if err := s.executePortal(p, 0, execution{alone: true, last: true}); err != nil {
		if e := sqlstate.From(err); e.ByteOffset > 0 {
			copied := *e
			copied.ByteOffset = 0 // the position refers to the text with parameters
			err = &copied
		}
		return true, s.failed(err, text)
	}
	return true, nil
}

// sharedPlan returns the plan of the last normalized statement, or nil if it is not a point statement. It also returns nil the first
// time that it sees a key with a string literal.
func (s *Session) sharedPlan() *compiled {
	s.useRole() // the statement has not begun yet
	n := &s.normalizer
	path := s.pathKey()
	s.srv.plans.mu.RLock() // a call of get would allocate the text of the key
	c := s.srv.plans.m[planKey{text: string(n.Key), path: path, user: s.user, database: uint32(s.database), temp: uint32(s.tempSchema)}]
	s.srv.plans.mu.RUnlock()
	if c != nil && s.fresh(c) {
		if c.point == nil {
			return nil
		}
		s.srv.metrics.PlanHits.Add(1)
		return c
	}
	if s.txn.coll != nil && s.txn.coll.Private() || s.txn.asOf != 0 {
		return nil
	}
	// A string that stays in the key, such as the words of a search, may differ each time. Each such statement would be planned twice.
	if c == nil && n.KeepsStrings && !s.srv.plans.recent.seenBefore(string(n.Key)) {
		return nil
	}
	statements, err := parser.Parse(string(n.Text()))
	if err != nil || len(statements) != 1 {
		return nil
	}
	shared := &sharedStatement{stmt: statements[0]}
	for i := range n.Literals {
		var t *types.T
		switch n.Literals[i].Kind {
		case parser.LiteralInt4:
			t = types.Int4
		case parser.LiteralInt8:
			t = types.Int8
		case parser.LiteralNumeric:
			t = types.NumericT
		}
		shared.declared = append(shared.declared, t)
	}
	s.beginStatement()
	defer s.ctx.finish()
	c, err = s.bindAndOptimize(shared.stmt.AST, shared.declared)
	if err != nil || c.private {
		return nil
	}
	c.shared = shared
	if len(c.params) != len(n.Literals) {
		c.point = nil
	}
	s.srv.plans.put(planKey{text: string(n.Key), path: path, user: s.user, database: uint32(s.database), temp: uint32(s.tempSchema)}, c)
	if c.point == nil {
		return nil
	}
	return c
}

// recentKeys remembers the hashes of statements. Each hash replaces an earlier one. It is safe for concurrent use.
type recentKeys [planCacheSize]atomic.Uint64

var recentKeysSeed = maphash.MakeSeed()

// seenBefore remembers a key, and reports whether it was remembered already.
func (r *recentKeys) seenBefore(key string) bool {
	hash := maphash.String(recentKeysSeed, key)
	return r[hash%planCacheSize].Swap(hash) == hash
}
