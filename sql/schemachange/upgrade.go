package schemachange

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Earlier releases stored expressions and queries with the names of objects (ast.IsOutdated). REINDEX SYSTEM converts them, and a
// node runs it after an upgrade. Until then, a rename could change their meaning. So a statement that changes names first converts
// all outdated objects.

// changesNames reports whether a statement can rename something, or change the columns of a relation or type.
func changesNames(stmt ast.Statement) bool {
	switch stmt := stmt.(type) {
	case *ast.Rename, *ast.AlterSchema, *ast.AlterEnum, *ast.AlterComposite:
		return true
	case *ast.CreateView:
		return stmt.OrReplace
	case *ast.AlterTable:
		return slices.ContainsFunc(stmt.Actions, func(a *ast.AlterAction) bool { return a.Kind == ast.AddColumn || a.Kind == ast.DropColumn })
	}
	return false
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

// IsOutdated reports whether a descriptor has expressions or queries in the format of an earlier release.
func IsOutdated(d catalog.Descriptor) (outdated bool) {
	eachRowExpr(d, func(e *catalog.Expr, _ *catalog.Table, _ *types.T) { outdated = outdated || ast.IsOutdated(e.SQL) })
	return outdated || slices.ContainsFunc(keptBy(d), func(k keptText) bool { return ast.IsOutdated(*k.text) })
}

// outdated returns the outdated objects of the current database.
func (x *statement) outdated() (ids []catalog.ID) {
	for d := range x.coll.All {
		if d.Head().Database == x.coll.Path.Database && IsOutdated(d) {
			ids = append(ids, d.Head().ID)
		}
	}
	return ids
}

// upgradeAll converts the outdated objects of the current database in the statement's transaction. It returns those that cannot be
// bound. They must not prevent changes of unrelated objects.
func (x *statement) upgradeAll() (broken []catalog.Descriptor, err error) {
	for _, id := range x.outdated() {
		if d := x.coll.ByID(id); x.convert(d.Clone()) != nil && x.ctx.Err() == nil {
			broken = append(broken, d)
			continue
		}
		x.upgraded = true
		if err := x.upgrade(id); err != nil {
			return nil, err
		}
	}
	return broken, nil
}

// checkBrokenUsers returns an error if the statement has changed a relation to which a broken object still refers by name.
// broken is the result of upgradeAll. before has the changes that the transaction made before the statement.
func (x *statement) checkBrokenUsers(broken []catalog.Descriptor, before map[catalog.ID]catalog.Descriptor) error {
	for _, d := range broken {
		after := changes(x.coll)
		for _, k := range keptBy(d) {
			for _, dep := range *k.deps {
				used := x.coll.ByID(dep.ID)
				if _, ok := used.(catalog.Relation); !ok {
					continue
				}
				if schema := used.Head().Schema; after[dep.ID] != before[dep.ID] || after[schema] != before[schema] {
					return sqlstate.Unsupported("this change of %s while %s depends on it", x.describe(used), x.describe(d)).
						WithDetail("An earlier release has stored the definition of %s, and it is no longer valid.", x.describe(d)).
						WithHint("Drop the invalid definition and create it again.")
				}
			}
		}
	}
	return nil
}

// upgradeEach converts each outdated object of the current database in a separate transaction. An object that cannot be bound
// stays as it is.
func (x *statement) upgradeEach() error {
	var errs []error
	for _, id := range x.outdated() {
		err := x.e.transact(x.ctx, x.s, func(y *statement) error {
			y.authorized = true // the owner of the database may do this for all objects in it
			return y.upgrade(id)
		})
		if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedObject { // dropped in the meantime
			errs = append(errs, err)
		}
		if err := x.ctx.Err(); err != nil {
			return err
		}
	}
	return errors.Join(errs...)
}

// upgrade converts the outdated expressions and queries of an object.
func (x *statement) upgrade(id catalog.ID) error {
	d, err := x.lock(id)
	if err != nil || !IsOutdated(d) {
		return err
	}
	if err := x.convert(d); err != nil {
		return fmt.Errorf("%s %q: %w", d.DescKind(), d.Head().Name, err)
	}
	return x.coll.Put(x.ctx, d)
}

// convert is like upgrade, but modifies d in memory and does not write it.
func (x *statement) convert(d catalog.Descriptor) (err error) {
	eachRowExpr(d, func(e *catalog.Expr, row *catalog.Table, to *types.T) {
		if err == nil && ast.IsOutdated(e.SQL) {
			err = x.upgradeExpr(e, row, to)
		}
	})
	for _, k := range keptBy(d) {
		if err == nil && ast.IsOutdated(*k.text) {
			err = x.upgradeKept(k)
		}
	}
	return err
}

// upgradeContext returns the context in which outdated texts are bound. It checks no privileges, because the texts belong to other
// roles and are not executed.
func (x *statement) upgradeContext(searchPath []string) *bind.Context {
	pc := *x.s.PlanContext()
	pc.ImplicitCasts, pc.Privileges, pc.Policies, pc.MayExecute, pc.ParamTypes = false, nil, nil, nil, nil
	if pc.ViewCatalog != nil {
		pc.Catalog = pc.ViewCatalog(searchPath)
	}
	return &pc
}

func (x *statement) upgradeExpr(e *catalog.Expr, row *catalog.Table, to *types.T) error {
	tree, err := x.tree(row, e)
	if err != nil {
		return err
	}
	if to != nil { // the types of parameters are not resolved in descriptors
		if now := x.coll.TypeByOID(to.OID); now != nil {
			to = now.WithTypmod(to.Typmod)
		}
	}
	if row != nil {
		row = bare(row)
	}
	stored, uses, err := bind.Analyze(x.ctx, x.upgradeContext(x.coll.Path.Schemas), row, tree, to)
	if err == nil {
		e.SQL, e.DependsOn = stored, dependOnAll(e.DependsOn, uses) // release 0.1 did not record all dependencies
	}
	return err
}

func (x *statement) upgradeKept(k keptText) error {
	if k.path == nil {
		k.path = new([]string)
	}
	pc := x.upgradeContext(*k.path)
	trees, err := x.keptTrees(pc, k)
	if err != nil {
		return err
	}
	var texts []string
	for _, tree := range trees {
		stored, deps, err := x.bindAgain(pc, k, tree)
		if err != nil {
			return err
		}
		texts, *k.deps = append(texts, stored), withDependencies(*k.deps, deps)
	}
	*k.text, *k.path = ast.JoinTrees(texts), nil
	return nil
}

// keptTrees returns the statements of a stored text, or the condition of a rule.
func (x *statement) keptTrees(pc *bind.Context, k keptText) (trees []ast.Node, err error) {
	switch {
	case k.row != nil:
		q, err := bind.PolicyQuery(x.ctx, pc, k.row, *k.text)
		return []ast.Node{q}, err
	case k.condition:
		cond, err := bind.Tree(x.ctx, pc, nil, *k.text)
		return []ast.Node{cond}, err
	}
	list, err := bind.Statements(x.ctx, pc, *k.text)
	for _, st := range list {
		trees = append(trees, st)
	}
	return trees, err
}

// bindAgain returns the present stored form of a result of keptTrees.
func (x *statement) bindAgain(pc *bind.Context, k keptText, tree ast.Node) (stored string, deps []catalog.Dependency, err error) {
	in := *pc
	switch {
	case k.rule != nil:
		_, stored, deps, err = x.bindRule(pc, k.relation, k.rule.Event, tree, false)
		return stored, deps, err
	case k.trigger != nil:
		_, stored, deps, err = x.bindTrigger(pc, k.trigger, tree.(ast.Statement))
		return stored, deps, err
	case k.function != nil:
		f, err := x.coll.ResolveFunction(k.function)
		if err != nil {
			return "", nil, err
		}
		in = *bind.RoutineContext(pc, f, f.InputTypes())
	case k.row != nil:
		in.Policy = true
	}
	_, stored, deps, err = x.bindKept(&in, tree.(ast.Statement))
	return stored, deps, err
}
