package change

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Views, rules, policies, trigger conditions and functions with a body in standard SQL are stored as syntax trees that identify all
// objects by number (see storedtree.Codec.Resolve). So no rename, and no new or dropped column, has to change them.

// BindKept binds a statement to be stored, and returns its stored form and dependencies.
func (x *Txn) BindKept(pc *bind.Context, stmt ast.Statement) (l *plan.Logical, stored string, deps []catalog.Dependency, err error) {
	stmt = ast.Clone(stmt)
	return x.BindParts(pc, stmt, stmt)
}

// BindOnce is like BindKept, but accepts constants of type regrole. It is for a query that runs once, as in CREATE TABLE AS.
func (x *Txn) BindOnce(pc *bind.Context, stmt ast.Statement) (l *plan.Logical, stored string, deps []catalog.Dependency, err error) {
	stmt = ast.Clone(stmt)
	return x.bindParts(pc, stmt, stmt)
}

// BindParts binds statements that share the nodes of tree, and returns the stored form of tree. It modifies tree. l is the plan of
// the last statement. It must not be executed, because the privilege to call functions is only checked when tree is used.
func (x *Txn) BindParts(pc *bind.Context, tree ast.Node, parts ...ast.Statement) (l *plan.Logical, stored string, deps []catalog.Dependency, err error) {
	if l, stored, deps, err = x.bindParts(pc, tree, parts...); err != nil {
		return nil, "", nil, err
	}
	return l, stored, deps, refuseRoles(stored)
}

func (x *Txn) bindParts(pc *bind.Context, tree ast.Node, parts ...ast.Statement) (l *plan.Logical, stored string, deps []catalog.Dependency, err error) {
	in := pc.ForStoring()
	for _, st := range parts {
		var more []catalog.Dependency
		if l, more, err = x.bindUses(in, st); err != nil {
			return nil, "", nil, err
		}
		deps = WithDependencies(deps, more)
	}
	if err := requireTypes(x, deps); err != nil {
		return nil, "", nil, err
	}
	root := &struct {
		ast.Pos
		Tree ast.Node
	}{Tree: tree} // so that Resolve can replace a whole expression
	if err := in.Trees().Resolve(in.Notes, root); err != nil {
		return nil, "", nil, err
	}
	ast.EachNode(root, func(n any) {
		if target, columns := ast.TargetColumns(n); target != nil && target.Source != nil {
			for _, name := range columns {
				if num := target.Source.Num(*name); num != 0 {
					deps = dependOn(deps, catalog.ID(target.Source.OID), catalog.AttNum(num))
				}
			}
		}
	})
	stored = ast.Encode(root.Tree)
	for _, a := range ast.Attributes(stored) {
		if rel, ok := x.Catalog.Owner(catalog.ID(a.Type)).(catalog.Relation); ok {
			deps = dependOn(deps, rel.Head().ID, catalog.AttNum(a.Num))
		}
	}
	return l, stored, x.NamedIn(deps, stored), nil
}

// WithDependencies adds more to a list of dependencies.
func WithDependencies(deps, more []catalog.Dependency) []catalog.Dependency {
	for _, d := range more {
		deps = dependOn(deps, d.ID, d.Columns...)
	}
	return deps
}

// bindUses binds a statement and returns its dependencies.
func (x *Txn) bindUses(pc *bind.Context, stmt ast.Statement) (l *plan.Logical, deps []catalog.Dependency, err error) {
	in := *pc
	var uses []*plan.Access
	in.Auth.Skip &^= bind.Privileges
	in.Auth.Privileges = func(a *plan.Access) error {
		if a.Direct {
			uses = append(uses, a)
		}
		if pc.Auth.Skips(bind.Privileges) {
			return nil
		}
		return pc.Auth.Privileges(a)
	}
	if l, err = bind.Statement(x.Ctx, &in, stmt); err != nil {
		return nil, nil, err
	}
	for _, a := range uses {
		deps = dependOn(deps, a.Rel.Head().ID, a.Named()...)
	}
	return l, DependOnAll(deps, l.Uses), nil
}

// DependOnAll adds user-defined objects to a list of dependencies.
func DependOnAll(deps []catalog.Dependency, ids []catalog.ID) []catalog.Dependency {
	for _, id := range ids {
		deps = dependOn(deps, id)
	}
	return deps
}

// dependOn adds a user-defined object, and columns of it, to a list of dependencies.
func dependOn(deps []catalog.Dependency, id catalog.ID, columns ...catalog.AttNum) []catalog.Dependency {
	if id < catalog.FirstUserID {
		return deps
	}
	i := slices.IndexFunc(deps, func(d catalog.Dependency) bool { return d.ID == id })
	if i < 0 {
		i, deps = len(deps), append(deps, catalog.Dependency{ID: id})
	}
	d := &deps[i]
	for _, num := range columns {
		if at, found := slices.BinarySearch(d.Columns, num); !found {
			d.Columns = slices.Insert(d.Columns, at, num)
		}
	}
	return deps
}

// DependsOnColumn reports whether a view or function depends on a column.
func DependsOnColumn(d catalog.Descriptor, table catalog.ID, num catalog.AttNum) bool {
	return slices.ContainsFunc(Dependencies(d), func(dep catalog.Dependency) bool {
		return dep.ID == table && slices.Contains(dep.Columns, num)
	})
}

// keptText is the stored form of a view's query, a function's body, a policy, a rule or a trigger's condition.
type keptText struct {
	Text *string
	deps *[]catalog.Dependency
	Row  *catalog.Table // table whose rows the text filters, if the text is a condition
	// Rule is set if the text belongs to a rule.
	Rule *catalog.Rule
	// Trigger is the table of a trigger if the text is the trigger's condition. old and new in the text are rows of this table.
	Trigger *catalog.Table
}

// KeptBy returns the texts that a descriptor stores.
func KeptBy(d catalog.Descriptor) []keptText {
	switch d := d.(type) {
	case *catalog.View:
		return append(keptByRules(d), keptText{Text: &d.Query, deps: &d.DependsOn})
	case *catalog.Table:
		if d.Query != "" {
			return []keptText{{Text: &d.Query, deps: &d.QueryDeps}}
		}
		out := keptByRules(d)
		for i := range d.Triggers {
			if e := d.Triggers[i].When; e != nil {
				out = append(out, keptText{Text: &e.SQL, deps: &e.DependsOn, Trigger: d})
			}
		}
		for i := range d.Policies {
			p := &d.Policies[i]
			for e := range p.Exprs {
				out = append(out, keptText{Text: &e.SQL, deps: &e.DependsOn, Row: d})
			}
		}
		return out
	case *catalog.Function:
		if d.Standard != 0 {
			return []keptText{{Text: &d.Body, deps: &d.DependsOn}}
		}
	}
	return nil
}

// keptByRules returns the texts of a relation's rules.
func keptByRules(rel catalog.Relation) (out []keptText) {
	rules := catalog.Written(rel).Rules
	for i := range rules {
		r := &rules[i]
		if r.When != nil {
			out = append(out, keptText{Text: &r.When.SQL, deps: &r.When.DependsOn, Rule: r})
		}
		for j := range r.Actions {
			out = append(out, keptText{Text: &r.Actions[j], deps: &r.DependsOn, Rule: r})
		}
	}
	return out
}

// eachRowExpr calls fn for the stored expressions of d that are not queries. row and to are as in bind.Analyze.
func eachRowExpr(d catalog.Descriptor, fn func(e *catalog.Expr, row *catalog.Table, to *types.T)) {
	one := func(e *catalog.Expr, row *catalog.Table, to *types.T) {
		if e != nil {
			fn(e, row, to)
		}
	}
	switch d := d.(type) {
	case *catalog.Table:
		for i := range d.Columns {
			c := &d.Columns[i]
			one(c.Default, nil, c.Type)
			one(c.Generated, d, c.Type)
		}
		for i := range d.Checks {
			one(&d.Checks[i].Expr, d, types.Bool)
		}
		if p := d.Partitioning; p != nil {
			for i := range p.Keys {
				one(p.Keys[i].Expr, d, nil)
			}
		}
		for ix := range d.AllIndexes {
			one(ix.Predicate, d, types.Bool)
			for i := range ix.Columns {
				one(ix.Columns[i].Expr, d, nil)
			}
		}
	case *catalog.View:
		for _, c := range d.Columns {
			one(c.Default, nil, c.Type)
		}
	case *catalog.Function:
		for i := range d.Params {
			one(d.Params[i].Default, nil, d.Params[i].Type)
		}
	case *catalog.Type:
		if d.Domain == nil {
			return
		}
		one(d.Domain.Default, nil, d.Domain.Base)
		for i := range d.Domain.Checks {
			one(&d.Domain.Checks[i].Expr, d.ValueRow(), types.Bool)
		}
	}
}
