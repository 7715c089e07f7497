package sql

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// This file has the rules of access for reads of the past. Such a read uses old definitions. It must not bring back access that has
// been removed, and a new grant must not expose what was removed before it.

// present returns the current catalog and the object's current version. If the object has been dropped since the time that the
// transaction reads, it returns the last version.
func (s *Session) present(d catalog.Descriptor) (*catalog.Collection, catalog.Descriptor, error) {
	if s.txn.asOf == 0 {
		return s.collection(), d, nil
	}
	coll := s.presentCatalog(nil)
	now, err := coll.Object(&s.ctx, d.Head().ID), error(nil)
	if now == nil && d.Head().ID >= catalog.FirstUserID && !catalog.IsExtensionObject(d.Head().ID) {
		now, err = s.srv.cfg.Schema.LastVersion(&s.ctx, d, s.txn.asOf)
	}
	if now == nil || now.DescKind() != d.DescKind() {
		now = d
	}
	return coll, now, err
}

// presentCatalog returns the committed catalog. t is needed only for large objects.
func (s *Session) presentCatalog(t catalog.Txn) *catalog.Collection {
	coll := catalog.NewCollection(s.srv.cfg.Catalog, nil, t)
	coll.Path.Database = s.database
	return coll
}

// presentLargeObject is like present, but for a large object. It returns o itself if the object has been deleted.
func (s *Session) presentLargeObject(o *catalog.LargeObject) (*catalog.LargeObject, error) {
	if s.txn.asOf == 0 || s.isSuperuser() {
		return o, nil
	}
	t := s.srv.cfg.DB.Begin(txn.Options{Isolation: kv.RepeatableRead, Name: s.vars.ApplicationName, Session: s.id})
	defer t.Close()
	defer t.Rollback(&s.ctx)
	t.SetLockTimeout(s.vars.LockTimeout)
	t.ReadFor(s.txn.kv)
	coll := s.presentCatalog(catalogTxn{t})
	defer coll.Release()
	now, err := coll.LookupLargeObject(&s.ctx, o.ID, kv.LockNone)
	if now == nil {
		return o, err
	}
	return now, nil
}

// thenAndNow reports whether both the version of an object that a statement reads and its present version permit something to a
// role. The present owner needs only the permission of the present version.
func thenAndNow(coll *catalog.Collection, role catalog.ID, then, now catalog.Descriptor, permits func(catalog.Descriptor) bool) bool {
	return permits(now) && (then == now || coll.Owns(role, now.Head()) || permits(then))
}

// holds returns a function that reports whether a role has all of the given privileges on an object.
func holds(coll *catalog.Collection, role catalog.ID, privileges uint32) func(catalog.Descriptor) bool {
	return func(d catalog.Descriptor) bool {
		have, _ := coll.Privileges(role, d)
		return have&privileges == privileges
	}
}

// checkMoved returns an error if an object has been moved to a schema that the role may not use. If that schema has been dropped,
// only the owner of the object has access.
func checkMoved(coll *catalog.Collection, role catalog.ID, then, now catalog.Descriptor) error {
	if now.Head().Schema == then.Head().Schema {
		return nil
	}
	switch schema := coll.ByID(now.Head().Schema); {
	case schema == nil && !coll.Owns(role, now.Head()):
		return catalog.PermissionDenied(then)
	case schema != nil && !holds(coll, role, catalog.PrivUsage)(schema):
		return catalog.PermissionDenied(schema)
	}
	return nil
}

// checkSuperseded returns an error if a function has been redefined or dropped, and the client lacks the rights of its owners. Any
// function may guard data, because a policy, a view or a SECURITY DEFINER function may call it. The current role does not count, since
// it can be the owner of such a caller.
func (s *Session) checkSuperseded(coll *catalog.Collection, then, now *catalog.Function) error {
	if coll.ByID(then.ID) != nil && sameBehavior(then, now) {
		return nil
	}
	client, err := coll.Role(&s.ctx, s.clientRole())
	if err != nil || coll.Owns(client.ID, &then.Header) && coll.Owns(client.ID, &now.Header) {
		return err
	}
	return catalog.PermissionDenied(then).
		WithDetail("The function has been changed or dropped since the requested time. Only its owner may run the old definition.")
}

// sameBehavior reports whether two versions of a function run the same code with the same rights.
func sameBehavior(a, b *catalog.Function) bool {
	if a.Version == b.Version {
		return true
	}
	return a.Aggregate == nil && a.Language == b.Language && a.Body == b.Body && a.Strict == b.Strict && a.Leakproof == b.Leakproof &&
		a.SecurityDefiner == b.SecurityDefiner && (a.Owner == b.Owner || !a.SecurityDefiner) &&
		slices.Equal(a.Settings, b.Settings) && slices.EqualFunc(a.Params, b.Params, sameDefault)
}

func sameDefault(a, b catalog.FunctionParam) bool {
	return a.Default == b.Default || a.Default != nil && b.Default != nil && a.Default.SQL == b.Default.SQL
}

// checkPoliciesApply returns an error if one of the present policies cannot be applied to a table of the past.
func (s *Session) checkPoliciesApply(then, now *catalog.Table, policies []*catalog.Policy) error {
	pc := s.planContext(s.collection(), nil)
	for _, p := range policies {
		if p.Using == nil || !p.For('r') {
			continue
		}
		_, err := plan.PolicyQuery(&s.ctx, pc, then, p.Using.SQL)
		missing := err != nil && sqlstate.CodeOf(err) == sqlstate.DataCorrupted // the binder reports other errors
		if missing || !sameColumnNames(p.Using, then, now) {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "policy %q for table %q uses an object that did not exist at the requested time", p.Name, then.Name).
				WithHint("Read a later time, or use a role to which the policy does not apply.")
		}
	}
	return nil
}

// sameColumnNames reports whether the columns of its own table that a condition uses have the same names in both versions of the
// table. A policy refers to columns by name, so it could otherwise test the wrong one.
func sameColumnNames(cond *catalog.Expr, then, now *catalog.Table) bool {
	differs := func(num catalog.AttNum) bool {
		was, is := then.Column(num), now.Column(num)
		return is != nil && (was == nil || was.Name != is.Name)
	}
	return !slices.ContainsFunc(cond.DependsOn, func(d catalog.Dependency) bool {
		return d.ID == now.ID && slices.ContainsFunc(d.Columns, differs)
	})
}
