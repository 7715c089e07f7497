package sql

import (
	"cmp"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file checks the privileges of the session's role on the relations of a statement. The access
// control lists are in sql/catalog/acl.go. The privileges for schema changes are checked in sql/schemachange/permission.go.
//
// Privileges are checked when a statement is bound. The plan is valid only for this role and this state of the catalog. A REVOKE
// therefore also affects prepared statements and cached plans.

// noRole is the ID of a current role that the session may no longer use. It has only the privileges of PUBLIC.
const noRole = ^catalog.ID(0)

// isSuperuser reports whether the session's current role is a superuser.
func (s *Session) isSuperuser() bool { return s.collection().IsSuperuser(s.userID) }

// checkAccess checks the privileges for the use of a relation. The binder calls it for each relation that a statement uses.
func (s *Session) checkAccess(a *plan.Access) error {
	coll, now, err := s.present(a.Rel)
	if err != nil {
		return err
	}
	role := cmp.Or(a.Role, s.userID)
	if a.Direct {
		if err := cmp.Or(checkMoved(coll, role, a.Rel, now), s.checkReached(role, a.Rel)); err != nil {
			return err
		}
	}
	if !s.thenAndNow(coll, role, a.Rel, now, func(c *catalog.Collection, rel catalog.Descriptor) bool { return s.mayAccess(c, role, rel, a) }) {
		return catalog.PermissionDenied(a.Rel)
	}
	if v, ok := a.Rel.(*catalog.View); ok && s.txn.asOf != 0 {
		if present, ok := now.(*catalog.View); ok {
			return s.checkViewRights(coll, v, present)
		}
	}
	return nil
}

// mayAccess reports whether the grants of rel, which is a version of a.Rel, permit the access to a role.
func (s *Session) mayAccess(coll *catalog.Collection, role catalog.ID, rel catalog.Descriptor, a *plan.Access) bool {
	have, _ := coll.Privileges(role, rel)
	missing := a.Privileges &^ have
	if a.Rel.Head().ID == s.filling {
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
		if len(need.columns) == 0 && coll.AnyColumnPrivileges(role, rel)&need.privilege == 0 {
			return false
		}
		for _, num := range need.columns {
			if have, _ := coll.ColumnPrivileges(role, rel, num); have&need.privilege == 0 {
				return false
			}
		}
	}
	return true
}

// mayWatch reports whether the current role may see the activity of a user's sessions.
func (s *Session) mayWatch(coll *catalog.Collection, user catalog.ID) bool {
	return coll.HasRightsOf(s.userID, user) || coll.HasRightsOf(s.userID, catalog.RoleReadAllStats)
}

// maySelect reports whether the current role may read the column num of a table, or all columns if num is 0.
func (s *Session) maySelect(t *catalog.Table, num catalog.AttNum) bool {
	coll, now, err := s.present(t)
	return err == nil && s.thenAndNow(coll, s.userID, t, now, func(coll *catalog.Collection, d catalog.Descriptor) bool {
		have, _ := coll.Privileges(s.userID, d)
		column, _ := coll.ColumnPrivileges(s.userID, d, num)
		return (have|column)&catalog.PrivSelect != 0
	})
}

// policies returns the row-level security policies that apply to the use of a table. The binder calls it for each table that a
// statement uses.
func (s *Session) policies(t *catalog.Table, role catalog.ID) (list []*catalog.Policy, restricted bool, err error) {
	coll, rel, err := s.present(t)
	if err != nil {
		return nil, false, err
	}
	now, role := rel.(*catalog.Table), cmp.Or(role, s.userID)
	if list, restricted, err = s.policiesIn(coll, now, role); err != nil {
		return nil, false, err
	}
	return s.pastPolicies(role, t, now, list, restricted)
}

// policiesIn is like policies, for one version of the table and the rights in one catalog.
func (s *Session) policiesIn(coll *catalog.Collection, t *catalog.Table, role catalog.ID) (list []*catalog.Policy, restricted bool, err error) {
	restricted, owner := coll.Subject(t, role)
	if !restricted {
		return nil, false, nil
	}
	if s.vars.NoRowSecurity {
		e := sqlstate.New(sqlstate.InsufficientPrivilege, "query would be affected by row-level security policy for table \"%s\"", t.Name)
		if owner {
			e = e.WithHint("To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.")
		}
		return nil, false, e
	}
	for i := range t.Policies {
		if coll.Concerns(&t.Policies[i], role) {
			list = append(list, &t.Policies[i])
		}
	}
	return list, true, nil
}

// hidesRows reports whether policies restrict the rows of a table that the current role can see.
func (s *Session) hidesRows(t *catalog.Table) bool {
	coll, now, err := s.present(t)
	return err != nil || !s.thenAndNow(coll, s.userID, t, now, func(coll *catalog.Collection, d catalog.Descriptor) bool {
		subject, _ := coll.Subject(d.(*catalog.Table), s.userID)
		return !subject
	})
}

// checkSequence returns an error if the current role has none of the given privileges on a sequence. It also returns an error if
// the ID does not belong to a sequence of this database.
func (s *Session) checkSequence(id types.OID, privileges uint32) error {
	coll := s.collection()
	seq, err := sequence.Of(coll, id)
	if err != nil {
		return err
	}
	if have, _ := coll.Privileges(s.userID, seq); have&privileges == 0 {
		return catalog.PermissionDenied(seq)
	}
	return nil
}

// executeSchemaChange runs a DDL statement.
func (s *Session) executeSchemaChange(st ast.Statement, args routine.Arguments) (Tag, error) {
	tag := Tag{Name: st.Tag()}
	s.filled = nil
	used := s.tablesInUse()
	if err := s.checkIdle(st, used); err != nil {
		return tag, err
	}
	if c, ok := st.(*ast.CreateTableAs); ok {
		if ex, ok := c.Query.(*ast.Execute); ok {
			q, own, err := s.executedQuery(ex)
			if err != nil {
				return tag, err
			}
			filled := *c
			filled.Query, st, args = q, &filled, own
			if c.NoData {
				tag = Tag{Name: "SELECT", HasCount: true}
			}
		}
		var err error
		if st, err = s.withFixedTime(st.(*ast.CreateTableAs)); err != nil {
			return tag, err
		}
	}
	if err := s.srv.cfg.Audit.Admit(&s.ctx, s.args.User); err != nil {
		return tag, err
	}
	s.routines.Forget()
	defer func(outer routine.Arguments) { s.fillArguments = outer }(s.fillArguments)
	s.fillArguments = args
	err := s.auditSchemaChange(st, func() error {
		if err := s.srv.cfg.Schema.Execute(&s.ctx, (*schemaSession)(s), st); err != nil {
			return err
		}
		s.txn.apart = s.txn.kv != nil && (*schemaSession)(s).Alone() && !s.txn.kv.HasWrites() && !s.txn.coll.HasChanges()
		return s.checkDropped(used)
	})
	if err != nil {
		return tag, err
	}
	if s.txn.isolation == kv.RepeatableRead && s.txn.kv != nil {
		s.txn.kv.KeepSnapshot()
	}
	s.noteDefinition(st)
	if _, ok := st.(*ast.CreateTableAs); ok && s.filled != nil {
		tag = Tag{Name: "SELECT", Count: *s.filled, HasCount: true}
	}
	return tag, nil
}

// mayExecute implements bind.Context.MayExecute.
func (s *Session) mayExecute(f *catalog.Function, role catalog.ID) error {
	role = cmp.Or(role, s.userID)
	coll, now, err := s.present(f)
	if err != nil {
		return err
	}
	if !s.thenAndNow(coll, role, f, now, holds(role, catalog.PrivExecute)) {
		return catalog.PermissionDenied(f)
	}
	if s.txn.asOf == 0 {
		return nil
	}
	if err := checkMoved(coll, role, f, now); err != nil {
		return err
	}
	return s.checkSuperseded(coll, f, now.(*catalog.Function))
}
