package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Row-level security is implemented by the binder, which adds the conditions of policies to the query.
//
// Rows that are read pass a Filter above the scan. The Filter is a Barrier, so no other condition of the statement sees a row
// before the policies have admitted it. Rows that are written must satisfy TargetWrite.RowChecks, which are similar to CHECK
// constraints.
//
// The applicable policies depend on the complete statement: SELECT FOR UPDATE and an UPDATE that reads columns need more
// policies, for example. So enforce adds the conditions after the statement has been bound.

// guard is one use of a table whose policies restrict the role.
type guard struct {
	rel *plan.Relation
	// command is the use of the table: a value of pg_policy.polcmd, or 'm' for MERGE.
	command byte
	// role is the role that uses the table. all are the policies of the table that apply to this role.
	all  []*catalog.Policy
	role catalog.ID
	// filter receives the conditions for rows that are read. It is nil for INSERT.
	filter *plan.Filter
	// write and conflict receive the conditions for rows that are written. They are nil if the table is only read.
	write    *plan.TargetWrite
	conflict *plan.Conflict
	// merge receives the conditions for MERGE. Each action is checked against the policies of its command.
	merge *plan.Merge
	// within is the guard whose policies read this table in a subquery, or nil.
	within *guard
}

// guard records the use of a table if policies restrict the role. Otherwise it returns nil.
func (b *binder) guard(r *plan.Relation, command byte) (*guard, error) {
	if b.pc.Auth.Skips(Policies) || r.Table == nil {
		return nil, nil
	}
	policies, restricted, err := b.pc.Auth.Policies(r.Table, b.role)
	if err != nil || !restricted {
		return nil, err
	}
	for g := b.guarding; g != nil; g = g.within {
		if g.rel.Table.ID == r.Table.ID {
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "infinite recursion detected in policy for relation %q", r.Table.Name)
		}
	}
	g := &guard{rel: r, command: command, all: policies, role: b.role, within: b.guarding}
	b.guards = append(b.guards, g)
	return g, nil
}

// read returns a node with those rows of a table that the role may read or change.
func (b *binder) read(r *plan.Relation, command byte) (plan.Node, error) {
	if err := b.partitions(r, command != 'r'); err != nil {
		return nil, err
	}
	g, err := b.guard(r, command)
	if g == nil || err != nil {
		return &plan.Scan{Rel: r}, err
	}
	g.filter = &plan.Filter{Input: &plan.Scan{Rel: r}, Barrier: true}
	return g.filter, nil
}

// guardWrites makes enforce add the policy checks for written rows to w and conflict.
func (b *binder) guardWrites(w *plan.TargetWrite, conflict *plan.Conflict) {
	for _, g := range b.guards {
		if g.rel == w.Rel {
			g.write, g.conflict = w, conflict
		}
	}
}

// enforce adds the policy conditions for all guards. Binding the subqueries of a policy can add more guards.
func (b *binder) enforce() error {
	for i := 0; i < len(b.guards); i++ {
		g := b.guards[i]
		b.guarding = g
		err := b.enforceOne(g)
		b.guarding = nil
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *binder) enforceOne(g *guard) error {
	// If the statement reads columns, in RETURNING or in a condition, the SELECT policies apply as well. A written row that
	// violates them is an error.
	selects := func(sets ...policySet) []policySet {
		if g.rel.Access.Privileges&catalog.PrivSelect != 0 {
			return append(sets, g.policies('r', true))
		}
		return sets
	}
	if g.filter != nil {
		var sets []policySet
		switch {
		case g.command == 'm':
		case g.command != 'r':
			sets = append(sets, g.policies(g.command, true))
		case g.rel.Access.Privileges&catalog.PrivUpdate != 0: // SELECT FOR UPDATE and similar
			sets = append(sets, g.policies('w', true))
		}
		checks, err := b.checks(g, g.rel.Cols, selects(sets...))
		if err != nil {
			return err
		}
		for _, c := range checks {
			g.filter.Conds = append(g.filter.Conds, expr.Conjuncts(c.Expr)...)
		}
	}
	if m := g.merge; m != nil {
		m.Visible = slices.Concat(g.filter.Conds, m.Visible)
		inserted := []policySet{g.policies('a', false)}
		if m.Returning != nil {
			inserted = selects(inserted...)
		}
		for _, c := range []struct {
			to   *[]plan.Check
			sets []policySet
		}{
			{&m.UpdateUsing, []policySet{g.policies('w', true)}},
			{&m.DeleteUsing, []policySet{g.policies('d', true)}},
			{&m.UpdateChecks, selects(g.policies('w', false))},
			{&m.RowChecks, inserted},
		} {
			checks, err := b.checks(g, m.New, c.sets)
			if err != nil {
				return err
			}
			*c.to = checks
		}
		return nil
	}
	if g.write == nil || g.command == 'd' {
		return nil
	}
	var err error
	if g.write.RowChecks, err = b.checks(g, g.write.New, selects(g.policies(g.command, false))); err != nil || g.conflict == nil || !g.conflict.DoUpdate {
		return err
	}
	if g.conflict.Using, err = b.checks(g, g.conflict.Existing, selects(g.policies('w', true))); err != nil {
		return err
	}
	if g.conflict.Where != nil {
		if g.conflict.Visible, err = b.checks(g, g.conflict.Existing, selects()); err != nil {
			return err
		}
	}
	g.conflict.RowChecks, err = b.checks(g, g.write.New, selects(g.policies('w', false)))
	return err
}

// policySet holds the policy conditions for one command. A row must satisfy at least one permissive condition and all restrictive
// conditions.
type policySet struct {
	permissive  []*catalog.Expr
	restrictive []restriction
}

type restriction struct {
	policy string
	cond   *catalog.Expr
}

// policies returns the conditions for a command: the USING conditions for existing rows if using is set, else the WITH CHECK
// conditions for new rows.
func (g *guard) policies(command byte, using bool) (set policySet) {
	for _, p := range g.all {
		cond := p.Check
		if cond == nil || using {
			cond = p.Using
		}
		switch {
		case cond == nil || !p.For(command):
		case p.Restrictive:
			set.restrictive = append(set.restrictive, restriction{p.Name, cond})
		default:
			set.permissive = append(set.permissive, cond)
		}
	}
	slices.SortFunc(set.restrictive, func(a, b restriction) int { return cmp.Compare(a.policy, b.policy) })
	return set
}

// checks binds sets of policies over a row and skips conditions that an earlier set contains. The permissive conditions of a set
// become one Check without a name. If a set has no permissive condition, no row satisfies this Check.
func (b *binder) checks(g *guard, row []plan.ColID, sets []policySet) ([]plan.Check, error) {
	var out []plan.Check
	for i, set := range sets {
		earlier := sets[:i]
		if !slices.ContainsFunc(earlier, func(s policySet) bool { return slices.Equal(s.permissive, set.permissive) }) {
			or := &expr.BoolOp{Op: expr.Or}
			for _, cond := range set.permissive {
				x, err := b.policy(g, cond.SQL, row)
				if err != nil {
					return nil, err
				}
				or.Args = append(or.Args, x)
			}
			switch len(or.Args) {
			case 0:
				out = append(out, plan.Check{Expr: expr.NewConst(types.Bool, types.False)})
			case 1:
				out = append(out, plan.Check{Expr: or.Args[0]})
			default:
				out = append(out, plan.Check{Expr: or})
			}
		}
		if len(set.permissive) == 0 {
			continue
		}
		for _, r := range set.restrictive {
			if slices.ContainsFunc(earlier, func(s policySet) bool { return len(s.permissive) > 0 && slices.Contains(s.restrictive, r) }) {
				continue
			}
			x, err := b.policy(g, r.cond.SQL, row)
			if err != nil {
				return nil, err
			}
			out = append(out, plan.Check{Name: r.policy, Expr: x})
		}
	}
	return out, nil
}

// policy binds the condition of a policy over a row. Subqueries run with the privileges of the role that uses the table. Names
// are resolved as they were when the policy was created.
func (b *binder) policy(g *guard, sql string, row []plan.ColID) (expr.Expr, error) {
	q, err := b.pc.Trees().Query(b.ctx, sql)
	if err != nil {
		return nil, err
	}
	core := q.Body.(*ast.SelectCore)
	cond, it := core.Where, b.rowItem(g.rel.Table, "", row, g.rel)
	b.nameItem(it, core.From[0].(*ast.TableRef))
	cat, role := b.cat, b.role
	b.role = g.role
	if b.pc.ViewCatalog != nil {
		b.cat = b.pc.ViewCatalog(nil)
	}
	b.viewDepth++
	x, err := b.storedTree(cond, inPolicy, g.rel.Table, it)
	b.viewDepth--
	b.cat, b.role = cat, role
	if err != nil {
		return nil, err
	}
	return expr.ToBool(b.s, x, "POLICY")
}
