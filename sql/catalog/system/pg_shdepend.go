package system

import (
	"cmp"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// classIDs has the OIDs of the relations of pg_catalog by their names.
var classIDs = sync.OnceValue(func() map[string]catalog.ID {
	ids := map[string]catalog.ID{}
	for _, d := range definitions {
		if d.schema != catalog.InformationSchemaName {
			ids[d.name] = d.oid
		}
	}
	return ids
})

// classOf returns the OID of the catalog that contains an object. Without an object, it is pg_constraint: the OID belongs to a
// primary key, on which a view depends if its GROUP BY relies on it.
func classOf(d catalog.Descriptor) catalog.ID {
	if d == nil {
		return classPgConstraint
	}
	return cmp.Or(classIDs()[catalog.CatalogOf(d)], classPgClass)
}

// classOfID is like classOf, but also knows the types that have no descriptor, such as row types and array types.
func (r *reader) classOfID(id catalog.ID) catalog.ID {
	d := r.cat.Object(r.ctx, id)
	if d == nil && r.cat.TypeByOID(types.OID(id)) != nil {
		return classPgType
	}
	if t, ok := r.cat.Owner(id).(*catalog.Table); ok && t.IndexByOID(id) != nil {
		return classPgClass
	}
	return classOf(d)
}

// pgShdepend returns the dependencies on roles: of objects on their owners and on the roles in their access control lists, and of
// policies on the roles to which they apply. As in PostgreSQL, predefined roles are not listed, because nobody can drop them.
func pgShdepend(r *reader) {
	emit := func(database, class, obj catalog.ID, column catalog.AttNum, role catalog.ID, kind byte) {
		if role < catalog.FirstUserID {
			return
		}
		pgShdependRow{
			dbid: oid(database), classid: oid(class), objid: oid(obj), objsubid: number(int64(column)), refclassid: oid(classPgAuthid),
			refobjid: oid(role), deptype: char(kind),
		}.emit(r)
	}
	owned := func(database, class, obj, owner catalog.ID, grants []catalog.Grant) {
		emit(database, class, obj, 0, owner, 'o')
		type member struct {
			role   catalog.ID
			column catalog.AttNum
		}
		var members []member
		for _, g := range grants {
			for _, m := range []member{{g.Grantee, g.Column}, {g.Grantor, g.Column}} {
				if m.role == owner || slices.Contains(members, m) {
					continue
				}
				members = append(members, m)
				emit(database, class, obj, m.column, m.role, 'a')
			}
		}
	}
	all, err := catalog.AllDatabases(r.ctx, r.cat)
	if r.fail(err) {
		return
	}
	eachOf(r, all.All, func(d catalog.Descriptor) {
		h := d.Head()
		obj, grants := h.ID, h.Grants
		switch d := d.(type) {
		case *catalog.Role:
			for _, m := range d.MemberOf {
				emit(0, classIDs()["pg_auth_members"], m.OID, 0, m.Grantor, 'a')
			}
			return
		case *catalog.Cluster, *catalog.Cast:
			return
		case *catalog.LanguageGrants:
			obj = d.OID()
		case *catalog.Extension:
			grants = nil // they belong to its functions
			for _, a := range d.Altered {
				if f := d.AlteredFunction(a.Function); f != nil {
					owned(h.Database, classPgProc, f.ID, f.Owner, f.Grants)
				}
			}
		}
		owned(h.Database, classOf(d), obj, h.OwnerID(), grants)
		for _, g := range catalog.DefaultsOf(d) {
			owned(cmp.Or(h.Database, h.ID), classPgDefaultACL, g.OID, g.Role, g.Grants)
		}
		if t, ok := d.(*catalog.Table); ok {
			for _, p := range t.Policies {
				for _, role := range p.Roles {
					emit(h.Database, classPgPolicy, p.OID, 0, role, 'r')
				}
			}
		}
	})
	r.largeObjects(func(o *catalog.LargeObject) {
		owned(r.database(), classPgLargeobject, o.ID, o.OwnerID(), o.Grants)
	})
}
