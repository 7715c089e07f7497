package system

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations about schemas, databases and roles, and all comments.

func pgNamespace(r *reader) {
	row := func(sc *catalog.Schema) {
		r.set("oid", oid(sc.ID))
		r.set("nspname", text(sc.Name))
		r.set("nspowner", oid(sc.OwnerID()))
		if r.needs("nspacl") {
			r.set("nspacl", aclOf(r, &sc.Header))
		}
		r.emit()
	}
	ids, byID := r.wantsIDs("oid")
	if !byID {
		eachOf(r, slices.Values(r.schemas()), row)
	}
	for _, id := range ids {
		if sc, ok := r.cat.ByID(id).(*catalog.Schema); ok && r.here(sc) {
			row(sc)
		}
	}
}

// pgInitPrivs returns the initial privileges of system objects. pg_dump omits these.
func pgInitPrivs(r *reader) {
	each(r, func(e *catalog.Extension) { initialPrivileges(r, e) })
	for _, sc := range r.schemas() {
		if sc.Name != catalog.PublicSchemaName && sc.ID != catalog.SchemaPgCatalog {
			continue
		}
		owner := roleName(r, sc.OwnerID())
		r.set("objoid", oid(sc.ID))
		r.set("classoid", oid(classPgNamespace))
		r.set("objsubid", number(0))
		r.set("privtype", char('i'))
		r.set("initprivs", texts(types.Aclitem, []string{owner + "=UC/" + owner, "=U/" + owner}))
		r.emit()
	}
}

func pgDatabase(r *reader) {
	each(r, func(d *catalog.Database) {
		r.set("oid", oid(d.ID))
		r.set("datname", text(d.Name))
		r.set("datdba", oid(d.OwnerID()))
		r.set("encoding", number(6)) // UTF8
		r.set("datlocprovider", char(cmp.Or(d.Locale.Provider, catalog.CollationLibc)))
		if d.Locale.Provider != catalog.CollationLibc {
			r.set("datlocale", textOrNull(d.Locale.Locale))
		}
		r.set("datistemplate", boolean(d.Template))
		r.set("datallowconn", boolean(!d.NoConnections))
		r.set("datconnlimit", number(int64(d.ConnLimit)))
		r.set("dattablespace", oid(1663))
		r.set("datcollate", text(cmp.Or(d.Locale.Collate, "C")))
		r.set("datctype", text(cmp.Or(d.Locale.Ctype, "C")))
		r.set("datacl", aclOf(r, &d.Header))
		r.emit()
	})
}

// each calls f for every descriptor of type T that is in the scope of the scan. It omits those of other databases.
func each[T catalog.Descriptor](r *reader, f func(T)) {
	if r.scope != nil {
		for _, d := range r.scope {
			if t, ok := d.(T); ok && r.here(d) && r.err == nil {
				f(t)
			}
		}
		return
	}
	eachOf(r, catalog.Referring[T](r.cat, 0, r.database()), func(d T) {
		if r.here(d) {
			f(d)
		}
	})
}

// roleName returns a role's name.
func roleName(r *reader, id catalog.ID) string {
	if d := r.cat.ByID(id); d != nil {
		return d.Head().Name
	}
	return catalog.RootUser
}

func roleRow(r *reader, d *catalog.Role) {
	r.set("oid", oid(d.ID))
	r.set("rolname", text(d.Name))
	r.set("rolsuper", boolean(d.Superuser))
	r.set("rolinherit", boolean(d.Inherit))
	r.set("rolcreaterole", boolean(d.CreateRole))
	r.set("rolcreatedb", boolean(d.CreateDB))
	r.set("rolcanlogin", boolean(d.Login))
	r.set("rolreplication", boolean(d.Replication))
	r.set("rolbypassrls", boolean(d.BypassRLS))
	r.set("rolconnlimit", number(int64(d.ConnLimit)))
	if until, ok := d.Expiry(); ok {
		r.set("rolvaliduntil", number(until))
	}
}

func pgRoles(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		roleRow(r, d)
		r.set("rolpassword", text("********"))
		r.set("rolconfig", optionsOf(d.Settings))
		r.emit()
	})
}

func pgAuthid(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		roleRow(r, d)
		r.set("rolpassword", textOrNull(d.Password))
		r.emit()
	})
}

func pgShadow(r *reader) {
	loginRoles(r, func(d *catalog.Role) types.Datum { return textOrNull(d.Password) })
}

func pgUser(r *reader) {
	loginRoles(r, func(*catalog.Role) types.Datum { return text("********") })
}

// loginRoles emits the rows of pg_shadow and pg_user.
func loginRoles(r *reader, password func(*catalog.Role) types.Datum) {
	each(r, func(d *catalog.Role) {
		if !d.Login {
			return
		}
		r.set("usename", text(d.Name))
		r.set("usesysid", oid(d.ID))
		r.set("usecreatedb", boolean(d.CreateDB))
		r.set("usesuper", boolean(d.Superuser))
		r.set("userepl", boolean(d.Replication))
		r.set("usebypassrls", boolean(d.BypassRLS))
		r.set("passwd", password(d))
		if until, ok := d.Expiry(); ok {
			r.set("valuntil", number(until))
		}
		r.set("useconfig", optionsOf(d.Settings))
		r.emit()
	})
}

func pgAuthMembers(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		for _, m := range d.MemberOf {
			r.set("oid", oid(m.OID))
			r.set("roleid", oid(m.Role))
			r.set("member", oid(d.ID))
			r.set("grantor", oid(m.Grantor))
			r.set("admin_option", boolean(m.Admin))
			r.set("inherit_option", boolean(m.Inherit))
			r.set("set_option", boolean(m.Set))
			r.emit()
		}
	})
}

// aclOf returns an object's access control list, or NULL if it is the default.
func aclOf(r *reader, h *catalog.Header) types.Datum {
	return aclText(r, h.Grants, 0)
}

func aclText(r *reader, grants []catalog.Grant, column catalog.AttNum) types.Datum {
	return catalog.ACLArray(grants, column, func(id catalog.ID) string { return roleName(r, id) })
}

func pgDescription(r *reader) {
	ids, byID := r.wantsIDs("objoid")
	if !byID || len(ids) > 0 && ids[0] < catalog.FirstUserID {
		builtinComments(r)
	}
	for _, e := range catalog.BuiltinExtensions {
		r.comment(e.ID, classPgExtension, 0, e.Comment)
	}
	ofLargeObject := func(o *catalog.LargeObject) { r.comment(o.ID, classPgLargeobject, 0, o.Comment) }
	if !byID {
		each(r, r.comments)
		r.largeObjects(ofLargeObject)
		return
	}
	eachOf(r, slices.Values(ids), func(id catalog.ID) {
		r.largeObject(id, ofLargeObject)
		d := r.cat.Object(r.ctx, id)
		if d == nil {
			d = r.cat.Owner(id)
		}
		if d != nil && r.here(d) && id != catalog.SchemaPgCatalog { // builtinComments has that of pg_catalog
			r.comments(d)
		}
	})
}

// comment emits a row of pg_description, unless the comment is empty.
func (r *reader) comment(obj, class catalog.ID, sub catalog.AttNum, comment string) {
	if comment == "" {
		return
	}
	r.set("objoid", oid(obj))
	r.set("classoid", oid(class))
	r.set("objsubid", number(int64(sub)))
	r.set("description", text(comment))
	r.emit()
}

// comments emits the comments on an object and its parts.
func (r *reader) comments(d catalog.Descriptor) {
	switch d.(type) {
	case *catalog.Schema, *catalog.Type, *catalog.Function, *catalog.Extension, *catalog.Collation, *catalog.TextSearchConfig,
		*catalog.TextSearchDict, *catalog.Subscription, *catalog.Operator, *catalog.OperatorGroup, *catalog.Publication,
		*catalog.EventTrigger, *catalog.Cast, catalog.Relation:
		r.comment(d.Head().ID, classOf(d), 0, d.Head().Comment)
	}
	catalog.Parts(d, func(p catalog.Part) { r.comment(p.ID, classIDs()[p.Catalog], p.Column, p.Comment) })
	if e, ok := d.(*catalog.Extension); ok {
		for _, a := range e.Altered {
			r.comment(a.Function, classPgProc, 0, a.Comment)
		}
	}
}

// builtinComments are the comments on PostgreSQL's own objects.
var builtinComments = fromStatic(nil)

func pgShdescription(r *reader) {
	each(r, func(d catalog.Descriptor) {
		h, kind := d.Head(), d.DescKind()
		if kind != catalog.KindDatabase && kind != catalog.KindRole || h.Comment == "" {
			return
		}
		r.set("objoid", oid(h.ID))
		r.set("classoid", oid(classOf(d)))
		r.set("description", text(h.Comment))
		r.emit()
	})
}
