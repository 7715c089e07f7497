package system

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations about schemas, databases and roles, and all comments.

func pgNamespace(r *reader) error {
	for _, sc := range r.schemas() {
		r.set("oid", oid(sc.ID))
		r.set("nspname", text(sc.Name))
		r.set("nspowner", oid(sc.OwnerID()))
		r.set("nspacl", aclOf(r, &sc.Header))
		if err := r.emit(); err != nil {
			return err
		}
	}
	return nil
}

// pgInitPrivs returns the initial privileges of system objects. pg_dump omits these.
func pgInitPrivs(r *reader) error {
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
		if err := r.emit(); err != nil {
			return err
		}
	}
	return nil
}

func pgDatabase(r *reader) error {
	return each(r, func(d *catalog.Database) error {
		r.set("oid", oid(d.ID))
		r.set("datname", text(d.Name))
		r.set("datdba", oid(d.OwnerID()))
		r.set("encoding", number(6)) // UTF8
		r.set("datlocprovider", char('c'))
		r.set("datistemplate", boolean(d.Template))
		r.set("datallowconn", boolean(!d.NoConnections))
		r.set("datconnlimit", number(int64(d.ConnLimit)))
		r.set("dattablespace", oid(1663))
		r.set("datcollate", text("C"))
		r.set("datctype", text("C"))
		r.set("datacl", aclOf(r, &d.Header))
		return r.emit()
	})
}

// each calls f for every descriptor of type T, except those of other databases.
func each[T catalog.Descriptor](r *reader, f func(T) error) error {
	var err error
	r.cat.All(func(d catalog.Descriptor) bool {
		if t, ok := d.(T); ok && r.here(d) {
			err = f(t)
		}
		return err == nil
	})
	return err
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
	if d.ValidUntil != 0 {
		r.set("rolvaliduntil", number(d.ValidUntil))
	}
}

func pgRoles(r *reader) error {
	return eachRole(r, func(d *catalog.Role) error {
		roleRow(r, d)
		r.set("rolpassword", text("********"))
		r.set("rolconfig", settingTexts(d.Settings))
		return r.emit()
	})
}

func pgAuthid(r *reader) error {
	return eachRole(r, func(d *catalog.Role) error {
		roleRow(r, d)
		r.set("rolpassword", textOrNull(d.Password))
		return r.emit()
	})
}

func pgShadow(r *reader) error {
	return loginRoles(r, func(d *catalog.Role) types.Datum { return textOrNull(d.Password) })
}

func pgUser(r *reader) error {
	return loginRoles(r, func(*catalog.Role) types.Datum { return text("********") })
}

// loginRoles emits the rows of pg_shadow and pg_user.
func loginRoles(r *reader, password func(*catalog.Role) types.Datum) error {
	return each(r, func(d *catalog.Role) error {
		if !d.Login {
			return nil
		}
		r.set("usename", text(d.Name))
		r.set("usesysid", oid(d.ID))
		r.set("usecreatedb", boolean(d.CreateDB))
		r.set("usesuper", boolean(d.Superuser))
		r.set("userepl", boolean(d.Replication))
		r.set("usebypassrls", boolean(d.BypassRLS))
		r.set("passwd", password(d))
		if d.ValidUntil != 0 {
			r.set("valuntil", number(d.ValidUntil))
		}
		r.set("useconfig", settingTexts(d.Settings))
		return r.emit()
	})
}

func pgAuthMembers(r *reader) error {
	return eachRole(r, func(d *catalog.Role) error {
		for _, m := range d.MemberOf {
			r.set("roleid", oid(m.Role))
			r.set("member", oid(d.ID))
			r.set("grantor", oid(m.Grantor))
			r.set("admin_option", boolean(m.Admin))
			if err := r.emit(); err != nil {
				return err
			}
		}
		return nil
	})
}

// aclOf returns an object's access control list, or NULL if it is the default.
func aclOf(r *reader, h *catalog.Header) types.Datum {
	return aclOfPart(r, h, 0)
}

// aclOfPart is like aclOf, but for a column of the object, or for the object itself if column is 0.
func aclOfPart(r *reader, h *catalog.Header, column catalog.AttNum) types.Datum {
	return aclText(r, h.Grants, column)
}

// aclText returns the entries of a list that apply to a column, or to the object itself if column is 0. It returns NULL if there
// are none.
func aclText(r *reader, grants []catalog.Grant, column catalog.AttNum) types.Datum {
	items, listed := []string{}, false
	for _, g := range grants {
		if g.Column != column {
			continue
		}
		if listed = true; g.Privileges == 0 {
			continue
		}
		item := types.ACLItem{Grantor: roleName(r, g.Grantor), Privileges: g.Privileges, GrantOption: g.GrantOption}
		if g.Grantee != 0 {
			item.Grantee = roleName(r, g.Grantee)
		}
		items = append(items, item.String())
	}
	if !listed {
		return types.Null
	}
	return texts(types.Aclitem, items)
}

func pgDescription(r *reader) error {
	if err := builtinDescriptions(r); err != nil {
		return err
	}
	emit := func(obj, class catalog.ID, sub catalog.AttNum, comment string) error {
		if comment == "" {
			return nil
		}
		r.set("objoid", oid(obj))
		r.set("classoid", oid(class))
		r.set("objsubid", number(int64(sub)))
		r.set("description", text(comment))
		return r.emit()
	}
	for _, e := range catalog.BuiltinExtensions {
		if err := emit(e.ID, classPgExtension, 0, e.Comment); err != nil {
			return err
		}
	}
	var err error
	visit := func(d catalog.Descriptor) bool {
		h := d.Head()
		if !r.here(d) {
			return true
		}
		switch d := d.(type) {
		case *catalog.Schema:
			err = emit(h.ID, classPgNamespace, 0, h.Comment)
		case *catalog.Type:
			err = emit(h.ID, classPgType, 0, h.Comment)
			for i := 0; d.Domain != nil && i < len(d.Domain.Checks) && err == nil; i++ {
				err = emit(d.Domain.Checks[i].OID, classPgConstraint, 0, d.Domain.Checks[i].Comment)
			}
			if err != nil || d.Composite == nil {
				break
			}
			for _, c := range d.Composite.Columns {
				if err = emit(d.Composite.RelOID, classPgClass, c.Num, c.Comment); err != nil {
					break
				}
			}
		case *catalog.Function:
			err = emit(h.ID, classPgProc, 0, h.Comment)
		case *catalog.Extension:
			err = emit(h.ID, classPgExtension, 0, h.Comment)
			for i := 0; i < len(d.Altered) && err == nil; i++ {
				err = emit(d.Altered[i].Function, classPgProc, 0, d.Altered[i].Comment)
			}
		case *catalog.Collation:
			err = emit(h.ID, classPgCollation, 0, h.Comment)
		case *catalog.TextSearchConfig:
			err = emit(h.ID, classPgTSConfig, 0, h.Comment)
		case *catalog.TextSearchDict:
			err = emit(h.ID, classPgTSDict, 0, h.Comment)
		case *catalog.Subscription, *catalog.Operator, *catalog.OperatorGroup, *catalog.Publication:
			err = emit(h.ID, classOf(d), 0, h.Comment)
		case *catalog.EventTrigger:
			err = emit(h.ID, classPgEventTrigger, 0, h.Comment)
		case catalog.Relation:
			if err = emit(h.ID, classPgClass, 0, h.Comment); err != nil {
				return false
			}
			for i := range d.Cols() {
				c := &d.Cols()[i]
				if err = emit(h.ID, classPgClass, c.Num, c.Comment); err != nil {
					return false
				}
			}
			if t := catalog.Written(d); t != nil {
				err = tableComments(t, emit)
			}
		}
		return err == nil
	}
	ofLargeObject := func(o *catalog.LargeObject) error { return emit(o.ID, classPgLargeobject, 0, o.Comment) }
	if ids, ok := r.wantsIDs("objoid"); ok {
		for _, id := range ids {
			if o, err := r.cat.LargeObjects().Lookup(r.ctx, id, kv.LockNone); err != nil {
				return err
			} else if o != nil {
				if err := ofLargeObject(o); err != nil {
					return err
				}
			}
			d := r.cat.Object(r.ctx, id)
			if d == nil {
				d = r.cat.Owner(id)
			}
			if d != nil && !visit(d) {
				return err
			}
		}
		return err
	}
	if r.cat.All(visit); err != nil {
		return err
	}
	return r.cat.LargeObjects().Visible(r.ctx, r.database(), ofLargeObject)
}

// builtinComments are the comments on PostgreSQL's own objects.
var builtinComments = fromStatic(nil)

// builtinDescriptions emits the comments on built-in objects. It returns early if the look-up is for user-defined objects.
func builtinDescriptions(r *reader) error {
	if ids, ok := r.wantsIDs("objoid"); ok && (len(ids) == 0 || ids[0] >= catalog.FirstUserID) {
		return nil
	}
	return builtinComments(r)
}

// tableComments emits the comments on a table's indexes and constraints.
func tableComments(t *catalog.Table, emit func(obj, class catalog.ID, sub catalog.AttNum, comment string) error) error {
	for x := range t.AllIndexes {
		if err := emit(x.OID, classPgClass, 0, x.Comment); err != nil {
			return err
		}
		if err := emit(x.ConstraintOID, classPgConstraint, 0, x.ConstraintComment); err != nil {
			return err
		}
	}
	for i := range t.Checks {
		if err := emit(t.Checks[i].OID, classPgConstraint, 0, t.Checks[i].Comment); err != nil {
			return err
		}
	}
	for i := range t.ForeignKeys {
		if err := emit(t.ForeignKeys[i].OID, classPgConstraint, 0, t.ForeignKeys[i].Comment); err != nil {
			return err
		}
	}
	for i := range t.Triggers {
		if err := emit(t.Triggers[i].OID, classPgTrigger, 0, t.Triggers[i].Comment); err != nil {
			return err
		}
	}
	for i := range t.Statistics {
		if err := emit(t.Statistics[i].OID, classPgStatisticExt, 0, t.Statistics[i].Comment); err != nil {
			return err
		}
	}
	for i := range t.Rules {
		if err := emit(t.Rules[i].OID, classPgRewrite, 0, t.Rules[i].Comment); err != nil {
			return err
		}
	}
	for i := range t.Policies {
		if err := emit(t.Policies[i].OID, classPgPolicy, 0, t.Policies[i].Comment); err != nil {
			return err
		}
	}
	return nil
}

func pgShdescription(r *reader) error {
	var err error
	r.cat.All(func(d catalog.Descriptor) bool {
		h := d.Head()
		class := catalog.ID(0)
		switch d.(type) {
		case *catalog.Database:
			class = classPgDatabase
		case *catalog.Role:
			class = classPgAuthid
		}
		if class == 0 || h.Comment == "" {
			return true
		}
		r.set("objoid", oid(h.ID))
		r.set("classoid", oid(class))
		r.set("description", text(h.Comment))
		err = r.emit()
		return err == nil
	})
	return err
}
