package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations about privileges, roles and their settings. Those of information_schema show only information
// about roles whose rights the reader has.

// hasRightsOf reports whether the reader has the rights of a role.
func (r *reader) hasRightsOf(role catalog.ID) bool {
	return r.cat.Path.Role == 0 || r.cat.Rights().HasRightsOf(r.cat.Path.Role, role)
}

// maySee reports whether information_schema shows an object to the reader. The reader must own it, or have a privilege on it or
// on one of its columns.
func (r *reader) maySee(d catalog.Descriptor) bool {
	if r.hasRightsOf(d.Head().OwnerID()) {
		return true
	}
	have, _ := r.cat.Rights().Privileges(r.cat.Path.Role, d)
	return have&^catalog.PrivMaintain != 0 || r.cat.Rights().AnyColumnPrivileges(r.cat.Path.Role, d) != 0
}

// maySeeColumn is like maySee, but for a column.
func (r *reader) maySeeColumn(rel catalog.Relation, num catalog.AttNum) bool {
	if r.hasRightsOf(rel.Head().OwnerID()) {
		return true
	}
	have, _ := r.cat.Rights().Privileges(r.cat.Path.Role, rel)
	column, _ := r.cat.Rights().ColumnPrivileges(r.cat.Path.Role, rel, num)
	return have&catalog.ColumnRights|column != 0
}

// eachGrant calls f for those privileges in a list that the reader may see. It first sets the columns grantor, grantee,
// privilege_type and is_grantable.
func eachGrant(r *reader, owner catalog.ID, list []catalog.Grant, enabled bool, f func(privilege uint32)) {
	for _, g := range list {
		mine := r.hasRightsOf(g.Grantor) || g.Grantee != 0 && r.hasRightsOf(g.Grantee)
		if !mine && (enabled || g.Grantee != 0) {
			continue
		}
		for i, name := range types.ACLPrivileges {
			bit := uint32(1) << i
			if g.Privileges&bit == 0 || bit == catalog.PrivMaintain { // the standard lacks MAINTAIN
				continue
			}
			grantee := "PUBLIC"
			if g.Grantee != 0 {
				grantee = roleName(r, g.Grantee)
			}
			r.set("grantor", text(roleName(r, g.Grantor)))
			r.set("grantee", text(grantee))
			r.set("privilege_type", text(name))
			r.set("is_grantable", yesNo(g.GrantOption&bit != 0 || g.Grantee != 0 && r.cat.Rights().HasRightsOf(g.Grantee, owner)))
			f(bit)
		}
	}
}

func isTablePrivileges(r *reader) { tablePrivileges(r, false) }
func isRoleTableGrants(r *reader) { tablePrivileges(r, true) }

func tablePrivileges(r *reader, enabled bool) {
	visibleRelations(r, func(rel catalog.Relation, h *catalog.Header) {
		eachGrant(r, h.OwnerID(), objectGrants(rel, 0), enabled, func(privilege uint32) {
			r.setName("table", h.Schema, h.Name)
			r.set("with_hierarchy", yesNo(privilege == catalog.PrivSelect))
			r.emit()
		})
	})
}

// objectGrants returns the entries of an object's list that apply to a column, or to the object itself if column is 0.
func objectGrants(d catalog.Descriptor, column catalog.AttNum) []catalog.Grant {
	var list []catalog.Grant
	for _, g := range catalog.ACL(d) {
		if g.Column == column {
			list = append(list, g)
		}
	}
	return list
}

func isColumnPrivileges(r *reader) { columnPrivileges(r, false) }
func isRoleColumnGrants(r *reader) { columnPrivileges(r, true) }

func columnPrivileges(r *reader, enabled bool) {
	visibleRelations(r, func(rel catalog.Relation, h *catalog.Header) {
		whole := objectGrants(rel, 0)
		for _, c := range rel.Cols() {
			if c.Dropped || c.Hidden {
				continue
			}
			list := mergeGrants(whole, objectGrants(rel, c.Num))
			eachGrant(r, h.OwnerID(), list, enabled, func(uint32) {
				r.setName("table", h.Schema, h.Name)
				r.set("column_name", text(c.Name))
				r.emit()
			})
		}
	})
}

// mergeGrants returns the grants that apply to a column: those on its table, and those on the column itself.
func mergeGrants(table, column []catalog.Grant) []catalog.Grant {
	var out []catalog.Grant
	for _, g := range append(append(out, table...), column...) {
		g.Column, g.Privileges, g.GrantOption = 0, g.Privileges&catalog.ColumnRights, g.GrantOption&catalog.ColumnRights
		out = catalog.MergeGrant(out, g)
	}
	return out
}

func isUsagePrivileges(r *reader) { usagePrivileges(r, false) }
func isRoleUsageGrants(r *reader) { usagePrivileges(r, true) }

func usagePrivileges(r *reader, enabled bool) {
	each(r, func(s *catalog.Sequence) {
		eachGrant(r, s.OwnerID(), objectGrants(s, 0), enabled, func(privilege uint32) {
			if privilege != catalog.PrivUsage {
				return
			}
			r.setName("object", s.Schema, s.Name)
			r.set("object_type", text("SEQUENCE"))
			r.emit()
		})
	})
}

func isRoutinePrivileges(r *reader) { routinePrivileges(r, false) }
func isRoleRoutineGrants(r *reader) { routinePrivileges(r, true) }

func routinePrivileges(r *reader, enabled bool) {
	eachWithExtensions(r, func(f *catalog.Function) {
		eachGrant(r, f.OwnerID(), objectGrants(f, 0), enabled, func(uint32) {
			r.setName("specific", f.Schema, specificName(&f.Header))
			r.setName("routine", f.Schema, f.Name)
			r.emit()
		})
	})
}

func isUDTPrivileges(r *reader) { udtPrivileges(r, false) }
func isRoleUDTGrants(r *reader) { udtPrivileges(r, true) }

// udtPrivileges lists the privileges on composite types, and on the row types of relations.
func udtPrivileges(r *reader, enabled bool) {
	emit := func(t *catalog.Type) {
		eachGrant(r, t.OwnerID(), objectGrants(t, 0), enabled, func(uint32) {
			r.setName("udt", t.Schema, t.Name)
			r.set("privilege_type", text("TYPE USAGE"))
			r.emit()
		})
	}
	each(r, func(t *catalog.Type) {
		if t.Composite != nil {
			emit(t)
		}
	})
	r.relations("", "", func(rel catalog.Relation) {
		if h := rel.Head(); rel.RelKind() != 'S' {
			emit(&catalog.Type{Header: catalog.Header{Schema: h.Schema, Name: h.Name, Owner: h.OwnerID()}})
		}
	})
}

func isApplicableRoles(r *reader)    { applicableRoles(r, false) }
func isAdministrableRoles(r *reader) { applicableRoles(r, true) }

func applicableRoles(r *reader, adminOnly bool) {
	emit := func(member, group catalog.ID, admin bool) {
		if adminOnly && !admin || !r.hasRightsOf(member) {
			return
		}
		r.set("grantee", text(roleName(r, member)))
		r.set("role_name", text(roleName(r, group)))
		r.set("is_grantable", yesNo(admin))
		r.emit()
	}
	if db := r.cat.CurrentDatabase(); db != nil {
		emit(db.OwnerID(), catalog.RoleDatabaseOwner, false)
	}
	eachRole(r, func(d *catalog.Role) {
		for _, m := range d.MemberOf {
			emit(d.ID, m.Role, m.Admin)
		}
	})
}

func isEnabledRoles(r *reader) {
	eachRole(r, func(d *catalog.Role) {
		if !r.hasRightsOf(d.ID) {
			return
		}
		r.set("role_name", text(d.Name))
		r.emit()
	})
}

func pgDBRoleSetting(r *reader) {
	emit := func(database, role catalog.ID, list []catalog.Param) {
		if len(list) == 0 {
			return
		}
		r.set("setdatabase", oid(database))
		r.set("setrole", oid(role))
		r.set("setconfig", optionsOf(list))
		r.emit()
	}
	if c, ok := r.cat.ByID(catalog.ClusterSettings).(*catalog.Cluster); ok {
		emit(0, 0, c.Settings)
	}
	each(r, func(d *catalog.Database) { emit(d.ID, 0, d.Settings) })
	each(r, func(d *catalog.Role) {
		emit(0, d.ID, d.Settings)
		for _, s := range d.DatabaseSettings {
			emit(s.Database, d.ID, s.Settings)
		}
	})
}

func pgDefaultACL(r *reader) {
	emit := func(schema catalog.ID, list []catalog.DefaultGrants) {
		for _, g := range list {
			r.set("oid", oid(g.OID))
			r.set("defaclrole", oid(g.Role))
			r.set("defaclnamespace", oid(schema))
			r.set("defaclobjtype", char(g.Kind))
			r.set("defaclacl", aclText(r, g.Grants, 0))
			r.emit()
		}
	}
	if db := r.cat.CurrentDatabase(); db != nil {
		emit(0, db.Defaults)
	}
	each(r, func(d *catalog.Schema) { emit(d.ID, d.Defaults) })
}

func pgParameterACL(r *reader) {
	each(r, func(p *catalog.ParameterGrants) {
		r.set("oid", oid(p.ID))
		r.set("parname", text(p.Name))
		r.set("paracl", aclOf(r, &p.Header))
		r.emit()
	})
}

// pgHBAFileRules returns the cluster's authentication rules, or the built-in ones if there are none.
func pgHBAFileRules(r *reader) {
	rules, err := hba.Parse(catalog.SystemSetting(r.cat.ByID(catalog.ClusterSettings), hba.Setting))
	if r.fail(err) { // the rules were validated when they were set
		return
	}
	names := func(list []hba.Name) types.Datum {
		out := make([]string, len(list))
		for i, n := range list {
			out[i] = n.Text
		}
		return texts(types.Text, out)
	}
	for i := range rules {
		rule := &rules[i]
		address, mask := rule.Network()
		r.set("rule_number", number(int64(i+1)))
		r.set("line_number", number(int64(rule.Line)))
		r.set("type", text(rule.Type))
		r.set("database", names(rule.Databases))
		r.set("user_name", names(rule.Users))
		r.set("address", textOrNull(address))
		r.set("netmask", textOrNull(mask))
		r.set("auth_method", text(string(rule.Method)))
		var options []string
		for _, o := range rule.Options {
			options = append(options, o.Name+"="+o.Value) // secrets are sealed
		}
		if options != nil {
			r.set("options", texts(types.Text, options))
		}
		r.emit()
	}
}

// pgIdentFileMappings returns the cluster's maps of names.
func pgIdentFileMappings(r *reader) {
	maps, err := hba.ParseMaps(catalog.SystemSetting(r.cat.ByID(catalog.ClusterSettings), hba.MapsSetting))
	if r.fail(err) { // the maps were validated when they were set
		return
	}
	for i, m := range maps {
		r.set("map_number", number(int64(i+1)))
		r.set("line_number", number(int64(m.Line)))
		r.set("map_name", text(m.Map))
		r.set("sys_name", text(m.Name.Text))
		r.set("pg_username", text(m.Role.Text))
		r.emit()
	}
}
