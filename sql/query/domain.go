package query

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/types"
)

// domains checks the values of domains with the constraints that the session's transaction sees.
type domains struct {
	state    *session.State
	planner  *Planner
	typeName func(*types.T) string
}

// CheckDomain implements types.Domains.
func (c domains) CheckDomain(t *types.T, d types.Datum) error {
	if c.state.Txn.Catalog != nil && c.state.Txn.Catalog.HasChanges() {
		// t may be from a plan or table that is older than an ALTER DOMAIN of this transaction.
		if now := c.state.Txn.Catalog.TypeByOID(t.OID); now != nil && now.IsDomain() {
			t = now
		}
	}
	if !t.HasConstraints() {
		return nil
	}
	if d.IsNull() {
		for u := t; u.IsDomain(); u = u.Domain.Base {
			if u.Domain.NotNull {
				e := sqlstate.New(sqlstate.NotNullViolation, "domain %s does not allow null values", c.typeName(t))
				e.Schema, e.DataType = t.Schema, t.Name
				return e
			}
		}
	}
	return c.check(t, t, d)
}

// check evaluates the CHECK constraints of the base domains and then those of t.
func (c domains) check(t, outer *types.T, d types.Datum) error {
	if !t.IsDomain() || !c.state.RunsUserCode() {
		return nil
	}
	if err := c.check(t.Domain.Base, outer, d); err != nil || len(t.Domain.Checks) == 0 {
		return err
	}
	// A constraint can contain a cast to its own domain, through a function that the binder has inlined.
	if err := stackdepth.Check(); err != nil {
		return err
	}
	// Each constraint can check other domains several times, so the work can grow exponentially.
	if err := c.state.Eval.Step(100); err != nil {
		return err
	}
	conditions, err := c.conditions(t)
	if err != nil {
		return types.FromUserCode(err)
	}
	// A literal such as '{1}'::d[] is checked during planning. If the result can change, other statements must not get the plan.
	if c.state.Vars.Conversion.Literals != nil && expr.TraitsOf(conditions...).Any(expr.Mutable) {
		c.state.Txn.Calls++
	}
	for i, cond := range conditions {
		ok, err := cond.Eval(c.state.Eval, types.Row{d})
		if err != nil {
			return types.FromUserCode(err)
		}
		if !ok.IsNull() && !ok.Bool() {
			e := sqlstate.New(sqlstate.CheckViolation, "value for domain %s violates check constraint \"%s\"", c.typeName(outer), t.Domain.Checks[i].Name)
			e.Schema, e.DataType, e.Constraint = outer.Schema, outer.Name, t.Domain.Checks[i].Name
			return e
		}
	}
	return nil
}

// domainChecks are the bound constraints of a domain, which sessions share. They may call functions. They are therefore valid
// only for one state of the catalog, and for the role whose privilege to call these functions was checked.
type domainChecks struct {
	conditions []expr.Expr
	generation uint64
	role       catalog.ID
	// applying is session.Frame.Applying, which waives some privileges.
	applying bool
}

// conditions returns the bound constraints of t.
func (c domains) conditions(t *types.T) ([]expr.Expr, error) {
	coll := c.state.Catalog()
	generation := coll.Generation()
	if k, ok := t.Domain.Compiled.Load().(*domainChecks); ok && k.generation == generation && k.role == c.state.UserID && k.applying == c.state.Applying &&
		!coll.HasChanges() {
		return k.conditions, nil
	}
	pc := c.planner.Context(coll, nil)
	if c.state.Applying {
		pc.Auth.MayExecute = c.planner.mayExecuteReplicated
	}
	pc.Auth.Skip |= bind.Privileges | bind.Policies
	pc.NoInlining = true // the meaning of a function's body depends on the session, for example on its search path
	bound := make([]expr.Expr, len(t.Domain.Checks))
	for i, k := range t.Domain.Checks {
		if k.Holds != nil {
			bound[i] = builtinCheck(t.Domain.Base, k)
			continue
		}
		e, err := pc.Trees().Tree(c.state.Ctx, catalog.ValueRow(t.Domain.Base), k.SQL)
		if err != nil {
			return nil, err
		}
		if bound[i], err = bind.BindDomainCheck(c.state.Ctx, pc, t.Domain.Base, e); err != nil {
			return nil, err
		}
	}
	if !coll.HasChanges() {
		t.Domain.Compiled.Store(&domainChecks{bound, generation, c.state.UserID, c.state.Applying})
	}
	return bound, nil
}

// builtinCheck returns the condition for a constraint of an extension's domain. It is NULL for NULL, like most others.
func builtinCheck(base *types.T, k types.DomainCheck) expr.Expr {
	f := expr.Func1(k.Name, types.Bool, base, func(_ *expr.EvalContext, d types.Datum) (types.Datum, error) {
		return types.NewBool(k.Holds(d)), nil
	})
	return &expr.Call{Fn: f, Args: []expr.Expr{&expr.ColumnRef{T: base}}, T: types.Bool}
}
