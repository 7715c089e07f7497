package query

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CompileReplicated returns the plan for a change that a subscription makes in the table target. No other session may use the plan,
// so it is not cached.
func (pl *Planner) CompileReplicated(st ast.Statement, declared []*types.T, target catalog.ID) (*Plan, error) {
	// Rows must be found by their keys, even if the statistics date from before the copy.
	defer func(p settings.Planner) { pl.state.Vars.Planner = p }(pl.state.Vars.Planner)
	pl.state.Vars.Planner.NoSeqScan, pl.state.Vars.Planner.NoHashJoin, pl.state.Vars.Planner.NoMergeJoin = true, true, true
	pl.state.Vars.Planner.NoIndexScan, pl.state.Vars.Planner.NoNestLoop = false, false
	coll := pl.state.Catalog()
	pc := pl.ContextExempting(coll, declared, target)
	pc.Purpose = bind.Replicate
	c, err := pl.Optimize(coll, pc, st)
	if err == nil {
		c.Plan.NoStatementTriggers = true
	}
	return c, err
}

// ContextExempting is like Context, but the statement needs no privileges on one table or its schema, and ignores its policies.
// exempt is the ID of this table, or 0 for none.
//
// The statement also needs no EXECUTE on functions that give it no rights. All other checks remain, because it includes the defaults
// and constraints of the table, which its owner has written. The statements of functions and triggers get their own contexts.
func (pl *Planner) ContextExempting(coll *catalog.Collection, declared []*types.T, exempt catalog.ID) *bind.Context {
	pc := pl.Context(coll, declared)
	if exempt == 0 {
		return pc
	}
	pc.Catalog.Relations = exemptingRelations{pc.Catalog.Relations, coll, exempt}
	pc.Auth.Privileges = func(a *plan.Access) error {
		if a.Rel.Head().ID == exempt {
			return nil
		}
		return pl.access.CheckAccess(a)
	}
	pc.Auth.Policies = func(t *catalog.Table, role catalog.ID) ([]*catalog.Policy, bool, error) {
		if t.ID == exempt {
			return nil, false, nil
		}
		return pl.access.Policies(t, role)
	}
	pc.Auth.MayExecute = pl.mayExecuteReplicated
	return pc
}

// mayExecuteReplicated implements bind.Authorizer.MayExecute for the expressions that a subscription's statement evaluates.
func (pl *Planner) mayExecuteReplicated(f *catalog.Function, role catalog.ID) error {
	if givesNoRights(f) {
		return nil
	}
	return pl.access.MayExecute(f, role)
}

// givesNoRights reports whether any role could get the effect of a function from a copy of its source, which is public. Stored
// trees find their objects without the privilege USAGE on a schema, so the function's trees must not depend on any object.
func givesNoRights(f *catalog.Function) bool {
	namesObjects := f.Standard != 0 && len(f.DependsOn) > 0 ||
		slices.ContainsFunc(f.Params, func(p catalog.FunctionParam) bool { return p.Default != nil && len(p.Default.DependsOn) > 0 })
	return (f.Language == catalog.LanguageSQL || f.Language == catalog.LanguagePLpgSQL) && f.ID >= catalog.FirstUserID &&
		!f.SecurityDefiner && f.Aggregate == nil && !namesObjects &&
		!slices.ContainsFunc(f.Settings, func(p catalog.Param) bool { return p.Name != "search_path" })
}

// exemptingRelations finds one table by its qualified name, even if the role may not use its schema.
type exemptingRelations struct {
	bind.Relations
	coll   *catalog.Collection
	exempt catalog.ID
}

// ResolveRelation implements bind.Relations.
func (r exemptingRelations) ResolveRelation(ctx context.Context, name catalog.Name) (catalog.Relation, error) {
	if t := r.coll.Table(r.exempt); t != nil && t.Name == name.Name && r.coll.SchemaName(t.Schema) == name.Schema {
		return t, nil
	}
	return r.Relations.ResolveRelation(ctx, name)
}
