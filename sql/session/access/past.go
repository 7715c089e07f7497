package access

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// This file has the rules of access for reads of the past. Such a read uses old definitions. It must not bring back access that has
// been removed, and a new grant must not expose what was removed before it. So a role needs two permissions for each row: that of the
// present catalog, and that of the catalog of the past with its own roles and memberships. A superuser needs only the first one.

// PastRights returns the catalog with the rights of the time that the transaction reads. It returns nil if these do not matter.
func (ch *Checker) PastRights(role catalog.ID) *catalog.Collection {
	if ch.state.Txn.AsOf == 0 {
		return nil
	}
	// A view or a SECURITY DEFINER function must not gain from its owner's promotion, unless the client is a superuser, too.
	if coll := ch.state.Catalog(); !coll.Rights().IsSuperuser(role) || !coll.Rights().IsSuperuser(ch.state.ClientRoleID) {
		return coll.WithPastRights()
	}
	return nil
}

// present returns the current catalog and the object's current version. If the object has been dropped since the time that the
// transaction reads, it returns the last version.
func (ch *Checker) present(d catalog.Descriptor) (*catalog.Collection, catalog.Descriptor, error) {
	if ch.state.Txn.AsOf == 0 {
		return ch.state.Catalog(), d, nil
	}
	coll := ch.presentCatalog(nil)
	now, err := coll.Object(ch.state.Ctx, d.Head().ID), error(nil)
	if now == nil && d.Head().ID >= catalog.FirstUserID && !catalog.IsExtensionObject(d.Head().ID) {
		now, err = ch.cfg.LastVersion(ch.state.Ctx, d, ch.state.Txn.AsOf)
	}
	if now == nil || now.DescKind() != d.DescKind() {
		now = d
	}
	return coll, now, err
}

// presentCatalog returns the committed catalog. t is needed only for large objects.
func (ch *Checker) presentCatalog(t catalog.Txn) *catalog.Collection {
	coll := catalog.NewCollection(ch.state.Node.Catalog, nil, t)
	coll.Path.Database = ch.state.Database
	return coll
}

// PresentLargeObject is like present, but for a large object. It returns o itself if the object has been deleted.
func (ch *Checker) PresentLargeObject(o *catalog.LargeObject) (*catalog.LargeObject, error) {
	if ch.state.Txn.AsOf == 0 || ch.state.IsSuperuser() {
		return o, nil
	}
	t := ch.state.Node.DB.Begin(txn.Options{Isolation: kv.RepeatableRead, Name: ch.state.Vars.ApplicationName, Session: ch.state.ID})
	defer t.Close()
	defer t.Rollback(ch.state.Ctx)
	t.SetLockTimeout(ch.state.Vars.Timeouts.Lock)
	coll := ch.presentCatalog(session.CatalogTxn{Txn: t})
	defer coll.Release()
	now, err := coll.LargeObjects().Lookup(ch.state.Ctx, o.ID, kv.LockNone)
	if now == nil {
		return o, err
	}
	return now, nil
}

// permission reports whether a catalog permits something on a version of an object.
type permission func(*catalog.Collection, catalog.Descriptor) bool

// ThenAndNow reports whether a role has a permission on the present version of an object, and had it on the version that a
// statement reads. coll has the present rights.
func (ch *Checker) ThenAndNow(coll *catalog.Collection, role catalog.ID, then, now catalog.Descriptor, permits permission) bool {
	past := ch.PastRights(role)
	return permits(coll, now) && (past == nil || past.ByID(role) != nil && permits(past, then) && ch.couldAssume(coll, past))
}

// couldAssume reports whether the session's user could use SET ROLE for the client's role in the past.
func (ch *Checker) couldAssume(present, past *catalog.Collection) bool {
	return present.Rights().IsSuperuser(ch.state.SessionUserID) || past.Rights().MaySet(ch.state.SessionUserID, ch.state.ClientRoleID)
}

// Holds returns the permission of a role that has all of the given privileges on an object.
func Holds(role catalog.ID, privileges uint32) permission {
	return func(coll *catalog.Collection, d catalog.Descriptor) bool {
		have, _ := coll.Rights().Privileges(role, d)
		return have&privileges == privileges
	}
}

// checkReached returns an error if a role could not name an object at the time that the transaction reads.
func (ch *Checker) checkReached(role catalog.ID, d catalog.Descriptor) error {
	past := ch.PastRights(role)
	if past == nil {
		return nil
	}
	if db := past.CurrentDatabase(); role == ch.state.LoginUserID && db != nil && !Holds(role, catalog.PrivConnect)(past, db) {
		return catalog.PermissionDenied(db)
	}
	schema, ok := past.ByID(d.Head().Schema).(*catalog.Schema)
	if ok && schema.ID != past.Path.TempSchema && !Holds(role, catalog.PrivUsage)(past, schema) {
		return catalog.PermissionDenied(schema)
	}
	return nil
}

// checkViewRights returns an error if a view no longer reads with the same rights, and the client lacks those of its owners.
func (ch *Checker) checkViewRights(coll *catalog.Collection, then, now *catalog.View) error {
	same := func(option string) bool { return then.IsSet(option) == now.IsSet(option) }
	if then.OwnerID() == now.OwnerID() && same("security_invoker") && same("security_barrier") ||
		coll.Rights().Owns(ch.state.ClientRoleID, &then.Header) && coll.Rights().Owns(ch.state.ClientRoleID, &now.Header) {
		return nil
	}
	return catalog.PermissionDenied(then).WithDetail("The owner or the security options of the view have changed since the requested time.")
}

// pastPolicies returns the policies for a read of the past. list and restricted are the result for the present version of the table.
// A row must pass the policies of both times. If both restrict the role in different ways, the read is refused.
func (ch *Checker) pastPolicies(role catalog.ID, then, now *catalog.Table, list []*catalog.Policy, restricted bool) ([]*catalog.Policy, bool, error) {
	past := ch.PastRights(role)
	if past == nil {
		return list, restricted, nil
	}
	earlier, wasRestricted, err := ch.policiesIn(past, then, role)
	switch {
	case err != nil:
		return nil, false, err
	case !restricted:
		return earlier, wasRestricted, nil
	case wasRestricted && !slices.Equal(readConditions(earlier), readConditions(list)):
		return nil, false, catalog.PermissionDenied(then).WithDetail("The row-level security policies for the role have changed since the requested time.")
	}
	return list, true, ch.checkPoliciesApply(then, now, list)
}

// readConditions returns the conditions that policies have for SELECT, in a form for comparisons.
func readConditions(policies []*catalog.Policy) (conds []string) {
	for _, p := range policies {
		if p.Using != nil && p.For('r') {
			conds = append(conds, strconv.FormatBool(p.Restrictive)+p.Using.SQL)
		}
	}
	slices.Sort(conds)
	return conds
}

// checkMoved returns an error if an object has been moved to a schema that the role may not use. If that schema has been dropped,
// only the owner of the object has access.
func checkMoved(coll *catalog.Collection, role catalog.ID, then, now catalog.Descriptor) error {
	if now.Head().Schema == then.Head().Schema {
		return nil
	}
	switch schema := coll.ByID(now.Head().Schema); {
	case schema == nil && !coll.Rights().Owns(role, now.Head()):
		return catalog.PermissionDenied(then)
	case schema != nil && !Holds(role, catalog.PrivUsage)(coll, schema):
		return catalog.PermissionDenied(schema)
	}
	return nil
}

// checkSuperseded returns an error if a function has been redefined or dropped, and the client lacks the rights of its owners. Any
// function may guard data, because a policy, a view or a SECURITY DEFINER function may call it. The current role does not count, since
// it can be the owner of such a caller.
func (ch *Checker) checkSuperseded(coll *catalog.Collection, then, now *catalog.Function) error {
	if coll.ByID(then.ID) != nil && sameBehavior(then, now) {
		return nil
	}
	if coll.Rights().Owns(ch.state.ClientRoleID, &then.Header) && coll.Rights().Owns(ch.state.ClientRoleID, &now.Header) {
		return nil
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
func (ch *Checker) checkPoliciesApply(then, now *catalog.Table, policies []*catalog.Policy) error {
	pc := ch.cfg.BindContext(ch.state.Catalog())
	for _, p := range policies {
		if p.Using == nil || !p.For('r') {
			continue
		}
		_, err := pc.Trees().Query(ch.state.Ctx, p.Using.SQL)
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
