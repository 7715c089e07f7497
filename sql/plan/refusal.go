package plan

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
)

// A write binds the expressions of each table that it may change, including partitions and referencing tables. Only the execution
// shows which of them are evaluated, and as which role. So the binder does not fail if a role may not execute a function in them.
// It keeps the error for the executor.

// Refusals has the errors of the roles that must not evaluate a group of expressions. The key is the owner that runs the action of
// a foreign key, or 0 for the role of the statement.
type Refusals map[catalog.ID]error

// AnyRole is the key of an error that applies to all roles.
const AnyRole = ^catalog.ID(0)

// Of returns the error for a role, or nil if the role may evaluate the expressions.
func (r Refusals) Of(role catalog.ID) error {
	if r == nil {
		return nil
	}
	return cmp.Or(r[AnyRole], r[role])
}

// Add records err unless it is nil or the role already has an error.
func (r *Refusals) Add(role catalog.ID, err error) {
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
