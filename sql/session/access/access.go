package access

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Checker checks the privileges of a session's roles.
type Checker struct {
	state *session.State
	cfg   Config
}

// Config has what a Checker needs for reads of the past.
type Config struct {
	// LastVersion returns the last version of an object that has been dropped after a time.
	LastVersion func(ctx context.Context, d catalog.Descriptor, after hlc.Timestamp) (catalog.Descriptor, error)
	// BindContext returns the context in which the policies of a catalog are bound.
	BindContext func(*catalog.Collection) *bind.Context
}

// New returns the checker of a session.
func New(s *session.State, cfg Config) *Checker { return &Checker{state: s, cfg: cfg} }

// CheckAccess checks the privileges for the use of a relation. The binder calls it for each relation that a statement uses.
func (ch *Checker) CheckAccess(a *plan.Access) error {
	coll, now, err := ch.present(a.Rel)
	if err != nil {
		return err
	}
	role := cmp.Or(a.Role, ch.state.UserID)
	if a.Direct {
		if err := cmp.Or(checkMoved(coll, role, a.Rel, now), ch.checkReached(role, a.Rel)); err != nil {
			return err
		}
	}
	if !ch.ThenAndNow(coll, role, a.Rel, now, func(c *catalog.Collection, rel catalog.Descriptor) bool { return ch.mayAccess(c, role, rel, a) }) {
		return catalog.PermissionDenied(a.Rel)
	}
	if v, ok := a.Rel.(*catalog.View); ok && ch.state.Txn.AsOf != 0 {
		if present, ok := now.(*catalog.View); ok {
			return ch.checkViewRights(coll, v, present)
		}
	}
	return nil
}

// mayAccess reports whether the grants of rel, which is a version of a.Rel, permit the access to a role.
func (ch *Checker) mayAccess(coll *catalog.Collection, role catalog.ID, rel catalog.Descriptor, a *plan.Access) bool {
	have, _ := coll.Rights().Privileges(role, rel)
	missing := a.Privileges &^ have
	if a.Rel.Head().ID == ch.state.Filling {
		missing &^= catalog.PrivInsert // CREATE TABLE AS needs no privilege on its own table
	}
	if missing&^(catalog.PrivSelect|catalog.PrivInsert|catalog.PrivUpdate) != 0 {
		return false
	}
	for _, need := range []struct {
		privilege uint32
		columns   []catalog.AttNum
	}{{catalog.PrivSelect, a.Selected}, {catalog.PrivInsert, a.Inserted}, {catalog.PrivUpdate, a.Updated}} {
		if missing&need.privilege == 0 {
			continue
		}
		if len(need.columns) == 0 && coll.Rights().AnyColumnPrivileges(role, rel)&need.privilege == 0 {
			return false
		}
		for _, num := range need.columns {
			if have, _ := coll.Rights().ColumnPrivileges(role, rel, num); have&need.privilege == 0 {
				return false
			}
		}
	}
	return true
}

// MaySelect reports whether the current role may read the column num of a table, or all columns if num is 0.
func (ch *Checker) MaySelect(t *catalog.Table, num catalog.AttNum) bool {
	coll, now, err := ch.present(t)
	return err == nil && ch.ThenAndNow(coll, ch.state.UserID, t, now, func(coll *catalog.Collection, d catalog.Descriptor) bool {
		have, _ := coll.Rights().Privileges(ch.state.UserID, d)
		column, _ := coll.Rights().ColumnPrivileges(ch.state.UserID, d, num)
		return (have|column)&catalog.PrivSelect != 0
	})
}

// Policies returns the row-level security policies that apply to the use of a table. The binder calls it for each table that a
// statement uses.
func (ch *Checker) Policies(t *catalog.Table, role catalog.ID) (list []*catalog.Policy, restricted bool, err error) {
	coll, rel, err := ch.present(t)
	if err != nil {
		return nil, false, err
	}
	now, role := rel.(*catalog.Table), cmp.Or(role, ch.state.UserID)
	if list, restricted, err = ch.policiesIn(coll, now, role); err != nil {
		return nil, false, err
	}
	return ch.pastPolicies(role, t, now, list, restricted)
}

// policiesIn is like policies, for one version of the table and the rights in one catalog.
func (ch *Checker) policiesIn(coll *catalog.Collection, t *catalog.Table, role catalog.ID) (list []*catalog.Policy, restricted bool, err error) {
	restricted, owner := coll.Rights().Subject(t, role)
	if !restricted {
		return nil, false, nil
	}
	if ch.state.Vars.NoRowSecurity {
		e := sqlstate.New(sqlstate.InsufficientPrivilege, "query would be affected by row-level security policy for table \"%s\"", t.Name)
		if owner {
			e = e.WithHint("To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.")
		}
		return nil, false, e
	}
	for i := range t.Policies {
		if coll.Rights().Concerns(&t.Policies[i], role) {
			list = append(list, &t.Policies[i])
		}
	}
	return list, true, nil
}

// HidesRows reports whether policies restrict the rows of a table that the current role can see.
func (ch *Checker) HidesRows(t *catalog.Table) bool {
	coll, now, err := ch.present(t)
	return err != nil || !ch.ThenAndNow(coll, ch.state.UserID, t, now, func(coll *catalog.Collection, d catalog.Descriptor) bool {
		subject, _ := coll.Rights().Subject(d.(*catalog.Table), ch.state.UserID)
		return !subject
	})
}

// CheckSequence returns an error if the current role has none of the given privileges on a sequence. It also returns an error if
// the ID does not belong to a sequence of this database.
func (ch *Checker) CheckSequence(id types.OID, privileges uint32) error {
	coll := ch.state.Catalog()
	seq, err := sequence.Of(coll, id)
	if err != nil {
		return err
	}
	if have, _ := coll.Rights().Privileges(ch.state.UserID, seq); have&privileges == 0 {
		return catalog.PermissionDenied(seq)
	}
	return nil
}

// MayExecute implements bind.Authorizer.MayExecute.
func (ch *Checker) MayExecute(f *catalog.Function, role catalog.ID) error {
	role = cmp.Or(role, ch.state.UserID)
	coll, now, err := ch.present(f)
	if err != nil {
		return err
	}
	if !ch.ThenAndNow(coll, role, f, now, Holds(role, catalog.PrivExecute)) {
		return catalog.PermissionDenied(f)
	}
	if ch.state.Txn.AsOf == 0 {
		return nil
	}
	if err := checkMoved(coll, role, f, now); err != nil {
		return err
	}
	return ch.checkSuperseded(coll, f, now.(*catalog.Function))
}
