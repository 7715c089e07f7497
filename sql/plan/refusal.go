package plan

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A write binds the expressions of each table that it may change, including partitions and referencing tables. Only the execution
// shows which of them are evaluated, and as which role. So the binder does not fail if a role may not execute a function in them.
// It keeps the error for the executor.

// Refusals has the errors of the roles that must not evaluate a group of expressions. The key is the owner that runs the action of
// a foreign key, or 0 for the role of the statement.
type Refusals map[catalog.ID]error

// anyRole is the key of an error that applies to all roles.
const anyRole = ^catalog.ID(0)

// Of returns the error for a role, or nil if the role may evaluate the expressions.
func (r Refusals) Of(role catalog.ID) error {
	if r == nil {
		return nil
	}
	return cmp.Or(r[anyRole], r[role])
}

// add records err unless it is nil or the role already has an error.
func (r *Refusals) add(role catalog.ID, err error) {
	if err == nil || (*r)[role] != nil {
		return
	}
	if *r == nil {
		*r = Refusals{}
	}
	(*r)[role] = err
}

// WriteRefusals has the Refusals for the groups of expressions in a TargetWrite. Those of partition keys are in PartitionLevel.
type WriteRefusals struct {
	// Row is for generated columns and checks, and Defaults for the action SET DEFAULT.
	Row, Indexes, Defaults Refusals
}

// refusable calls bind, which binds an expression for the writes of t. It records in refusals which roles must not evaluate the
// result. The result is a placeholder if no role may.
func (b *binder) refusable(t *catalog.Table, refusals *Refusals, bind func() (expr.Expr, error)) (expr.Expr, error) {
	var own error // for the role of the statement
	if outer := b.pc; outer.MayExecute != nil {
		pc := *outer
		pc.MayExecute = func(f *catalog.Function, role catalog.ID) error {
			own = cmp.Or(own, outer.MayExecute(f, role))
			for i := range t.ForeignKeys {
				from, _ := b.declaredKey(t, &t.ForeignKeys[i])
				refusals.add(from.OwnerID(), outer.MayExecute(f, cmp.Or(role, from.OwnerID())))
			}
			return nil
		}
		b.pc = &pc
		defer func() { b.pc = outer }()
	}
	x, err := bind()
	switch {
	case err != nil && (!b.referencing || !isFaultOfExpression(err)):
		return nil, err
	case err == nil && (b.referencing || own == nil):
		refusals.add(0, own)
		return x, nil
	}
	// Unless the table is Referencing, the planner evaluates constant parts as the role of the statement. So it must not see x.
	refusals.add(anyRole, cmp.Or(err, own))
	return expr.NewNull(), nil
}

// isFaultOfExpression reports whether binding has failed because of the expression, and not because of the state of the session
// or the cluster.
func isFaultOfExpression(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.StatementTooComplex || code != sqlstate.InternalError && !code.Transient() && code[:2] != "40"
}
