package system

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations about schemas, databases and roles, and all comments.

func pgNamespace(r *reader) {
	emit := func(sc *catalog.Schema) {
		row := pgNamespaceRow{oid: oid(sc.ID), nspname: text(sc.Name), nspowner: oid(sc.OwnerID())}
		if r.needs("nspacl") {
			row.nspacl = aclOf(r, &sc.Header)
		}
		row.emit(r)
	}
	ids, byID := r.wantsIDs("oid")
	if !byID {
		eachOf(r, slices.Values(r.schemas()), emit)
	}
	for _, id := range ids {
		if sc, ok := r.cat.ByID(id).(*catalog.Schema); ok && r.here(sc) {
			emit(sc)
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
		pgInitPrivsRow{
			objoid: oid(sc.ID), classoid: oid(classPgNamespace), objsubid: number(0), privtype: char('i'),
			initprivs: texts(types.Aclitem, []string{owner + "=UC/" + owner, "=U/" + owner}),
		}.emit(r)
	}
}

func pgDatabase(r *reader) {
	each(r, func(d *catalog.Database) {
		row := pgDatabaseRow{
			oid: oid(d.ID), datname: text(d.Name), datdba: oid(d.OwnerID()), encoding: number(encodingUTF8),
			datlocprovider: char(cmp.Or(d.Locale.Provider, catalog.CollationLibc)), datistemplate: boolean(d.Template),
			datallowconn: boolean(!d.NoConnections), datconnlimit: number(int64(d.ConnLimit)), dattablespace: oid(1663),
			datcollate: text(cmp.Or(d.Locale.Collate, "C")), datctype: text(cmp.Or(d.Locale.Ctype, catalog.DefaultCtype)), datacl: aclOf(r, &d.Header),
		}
		if d.Locale.Provider != catalog.CollationLibc {
			row.datlocale = textOrNull(d.Locale.Locale)
		}
		row.emit(r)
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
	if id >= catalog.FirstUserID {
		return r.cat.Rights().RoleName(id)
	}
	return catalog.RootUser
}

func pgRoles(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		pgRolesRow{
			oid: oid(d.ID), rolname: text(d.Name), rolsuper: boolean(d.Superuser), rolinherit: boolean(d.Inherit),
			rolcreaterole: boolean(d.CreateRole), rolcreatedb: boolean(d.CreateDB), rolcanlogin: boolean(d.Login),
			rolreplication: boolean(d.Replication), rolbypassrls: boolean(d.BypassRLS), rolconnlimit: number(int64(d.ConnLimit)),
			rolvaliduntil: validUntil(d), rolpassword: text("********"), rolconfig: optionsOf(d.Settings),
		}.emit(r)
	})
}

func pgAuthid(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		pgAuthidRow{
			oid: oid(d.ID), rolname: text(d.Name), rolsuper: boolean(d.Superuser), rolinherit: boolean(d.Inherit),
			rolcreaterole: boolean(d.CreateRole), rolcreatedb: boolean(d.CreateDB), rolcanlogin: boolean(d.Login),
			rolreplication: boolean(d.Replication), rolbypassrls: boolean(d.BypassRLS), rolconnlimit: number(int64(d.ConnLimit)),
			rolvaliduntil: validUntil(d), rolpassword: textOrNull(d.Password),
		}.emit(r)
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
		pgUserRow{
			usename: text(d.Name), usesysid: oid(d.ID), usecreatedb: boolean(d.CreateDB), usesuper: boolean(d.Superuser),
			userepl: boolean(d.Replication), usebypassrls: boolean(d.BypassRLS), passwd: password(d), valuntil: validUntil(d),
			useconfig: optionsOf(d.Settings),
		}.emit(r)
	})
}

func pgAuthMembers(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		for _, m := range d.MemberOf {
			pgAuthMembersRow{
				oid: oid(m.OID), roleid: oid(m.Role), member: oid(d.ID), grantor: oid(m.Grantor), adminOption: boolean(m.Admin),
				inheritOption: boolean(m.Inherit), setOption: boolean(m.Set),
			}.emit(r)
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
	pgDescriptionRow{objoid: oid(obj), classoid: oid(class), objsubid: number(int64(sub)), description: text(comment)}.emit(r)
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
		pgShdescriptionRow{objoid: oid(h.ID), classoid: oid(classOf(d)), description: text(h.Comment)}.emit(r)
	})
}

func validUntil(d *catalog.Role) types.Datum {
	if until, ok := d.Expiry(); ok {
		return number(until)
	}
	return types.Null
}
