package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// FOR UPDATE and the other locking clauses lock rows of the tables in FROM, also in subqueries and views. The enclosing query
// locks the rows of a simple subquery, because it may return only some of them. A subquery with ORDER BY, LIMIT or a locking
// clause locks the rows that it returns.

// lockableBody returns an error if a locking clause applies to a query that is not a plain SELECT.
func lockableBody(q *ast.Select, opt queryOptions) error {
	clauses := slices.Concat(q.Locking, opt.locks)
	if len(clauses) == 0 {
		return nil
	}
	name := clauses[0].Strength
	switch q.Body.(type) {
	case *ast.SetOp:
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not allowed with UNION/INTERSECT/EXCEPT", name)
	case *ast.Values:
		if len(q.Locking) > 0 {
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot be applied to VALUES", name)
		}
	}
	return nil
}

// merges reports whether PostgreSQL merges a subquery in FROM into the enclosing query.
func merges(q *ast.Select, p *plan.Project) bool {
	return q.With == nil && len(q.OrderBy) == 0 && q.Limit == nil && q.Offset == nil &&
		!slices.ContainsFunc(p.Items, func(it plan.Item) bool { return expr.Has(it.Expr, expr.Immovable) })
}

// itemLocks returns the locking clauses of the current query that apply to a FROM item.
func (b *binder) itemLocks(name string) (out []*ast.Locking) {
	for _, l := range b.level.locking {
		if len(l.Of) == 0 || slices.ContainsFunc(l.Of, func(of ast.ObjectName) bool { return of.Name == name }) {
			all := *l
			all.Of = nil
			out = append(out, &all)
		}
	}
	return out
}

// lockTargets resolves the locking clauses of the current query.
func (b *binder) lockTargets(core *ast.SelectCore) ([]plan.LockTarget, error) {
	lv := b.level
	var targets []plan.LockTarget
	add := func(t plan.LockTarget) {
		for i := range targets {
			if have := &targets[i]; have.Rel == t.Rel {
				have.Strength = max(have.Strength, t.Strength)
				if have.Wait != kv.WaitError && t.Wait != kv.WaitBlock { // NOWAIT has precedence over SKIP LOCKED
					have.Wait = t.Wait
				}
				return
			}
		}
		targets = append(targets, t)
	}
	for _, l := range lv.locking {
		b.locks = true
		name := l.Strength
		if what := b.unlockable(core); what != "" {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s is not allowed with %s", name, what)
		}
		lock := rowLock(l)
		apply := func(it *nsItem) error {
			if it.rel == nil && !it.locked {
				return nil
			}
			if it.side != nil {
				return sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot be applied to the nullable side of an outer join", name)
			}
			if it.rel == nil {
				return nil
			}
			it.rel.Access.Needs(catalog.PrivUpdate)
			switch kind := catalog.KindName(it.rel.Source); {
			case kind == "sequence" || kind == "materialized view":
				b.unlockableRel = cmp.Or(b.unlockableRel, sqlstate.New(sqlstate.WrongObjectType, "cannot lock rows in %s \"%s\"", kind, it.rel.Source.Head().Name))
			case it.rel.Table != nil:
				add(plan.LockTarget{Rel: it.rel, RowLock: lock})
			}
			return nil
		}
		if len(l.Of) == 0 {
			for _, it := range lv.items {
				if err := apply(it); err != nil {
					return nil, err
				}
			}
			continue
		}
		for _, of := range l.Of {
			if of.Schema != "" {
				return nil, errorf(sqlstate.SyntaxError, of.Pos, "%s must specify unqualified relation names", name)
			}
			i := slices.IndexFunc(lv.items, func(it *nsItem) bool { return it.relVisible && it.name == of.Name })
			if i < 0 { // (a JOIN b) AS x hides a and b from expressions, but not from locking clauses
				i = slices.IndexFunc(lv.items, func(it *nsItem) bool { return it.name != "" && it.name == of.Name })
			}
			if i < 0 {
				return nil, errorf(sqlstate.UndefinedTable, of.Pos, "relation %q in %s clause not found in FROM clause", of.Name, name)
			}
			it := lv.items[i]
			if it.kind != "" {
				return nil, errorf(sqlstate.FeatureNotSupported, of.Pos, "%s cannot be applied to a %s", name, it.kind)
			}
			if err := apply(it); err != nil {
				return nil, err
			}
		}
	}
	for _, it := range lv.items {
		for _, t := range it.locks {
			add(t)
		}
	}
	return targets, nil
}

func rowLock(l *ast.Locking) plan.RowLock {
	out := plan.RowLock{Strength: [...]kv.LockStrength{ast.ForKeyShare: kv.LockKeyShare, ast.ForShare: kv.LockShare,
		ast.ForNoKeyUpdate: kv.LockNoKeyUpdate, ast.ForUpdate: kv.LockUpdate}[l.Strength], NoWrite: true}
	switch l.Wait {
	case ast.LockNoWait:
		out.Wait = kv.WaitError
	case ast.LockSkipLocked:
		out.Wait = kv.WaitSkipLocked
	}
	return out
}

// unlockable returns the name of a clause that makes locking impossible, because result rows no longer correspond to table rows.
// It returns "" if there is none.
func (b *binder) unlockable(core *ast.SelectCore) string {
	lv := b.level
	switch {
	case core.Distinct:
		return "DISTINCT clause"
	case len(core.GroupBy) > 0:
		return "GROUP BY clause"
	case core.Having != nil:
		return "HAVING clause"
	case lv.hasAggs:
		return "aggregate functions"
	case len(lv.windows) > 0:
		return "window functions"
	case len(lv.sets) > 0:
		return "set-returning functions in the target list"
	}
	return ""
}

// carry adds the row key of a relation to the projections above its scan. It reports whether the query reads the relation.
func (b *binder) carry(n plan.Node, rel *plan.Relation) bool {
	if s, ok := n.(*plan.Scan); ok {
		return s.Rel == rel
	}
	found := slices.ContainsFunc(n.Inputs(), func(in plan.Node) bool { return b.carry(in, rel) })
	if p, ok := n.(*plan.Project); ok && found {
		id := b.hidden(rel, plan.RowKeyOrd)
		b.md.PassOn(p, id)
	}
	return found
}
