package catalog

import (
	"context"
	"fmt"
	"slices"
)

// RoleDatabaseOwner is the predefined role that represents the owner of the current database. It owns the schema public.
const RoleDatabaseOwner ID = 6171

// Predefined roles with special privileges.
const (
	RoleReadAllData        ID = 6181
	RoleWriteAllData       ID = 6182
	RoleMonitor            ID = 3373
	RoleReadAllSettings    ID = 3374
	RoleReadAllStats       ID = 3375
	RoleStatScanTables     ID = 3377
	RoleSignalBackend      ID = 4200
	RoleCheckpoint         ID = 4544
	RoleMaintain           ID = 6337
	RoleCreateSubscription ID = 6304
	roleUseReserved        ID = 4550
	roleSignalAutovacuum   ID = 6392
	roleReadServerFiles    ID = 4569
	roleWriteServerFiles   ID = 4570
	roleExecuteProgram     ID = 4571
	// RoleReadPast may use AS OF SYSTEM TIME. PostgreSQL lacks this role, and its releases do not use the OID.
	RoleReadPast ID = 9471
	// RoleCreateBackup and RoleCreateChangefeed may create backups and change feeds. PostgreSQL lacks them too.
	RoleCreateBackup     ID = 9472
	RoleCreateChangefeed ID = 9473
)

// PredefinedRoles are PostgreSQL's predefined roles, in its order, and then those of Spanlite. They are not stored and cannot be changed.
var PredefinedRoles = []*Role{
	predefined(RoleDatabaseOwner, "pg_database_owner"),
	predefined(RoleReadAllData, "pg_read_all_data"),
	predefined(RoleWriteAllData, "pg_write_all_data"),
	predefined(RoleMonitor, "pg_monitor", RoleReadAllSettings, RoleReadAllStats, RoleStatScanTables),
	predefined(RoleReadAllSettings, "pg_read_all_settings"),
	predefined(RoleReadAllStats, "pg_read_all_stats"),
	predefined(RoleStatScanTables, "pg_stat_scan_tables"),
	predefined(roleReadServerFiles, "pg_read_server_files"),
	predefined(roleWriteServerFiles, "pg_write_server_files"),
	predefined(roleExecuteProgram, "pg_execute_server_program"),
	predefined(RoleSignalBackend, "pg_signal_backend"),
	predefined(RoleCheckpoint, "pg_checkpoint"),
	predefined(RoleMaintain, "pg_maintain"),
	predefined(roleUseReserved, "pg_use_reserved_connections"),
	predefined(RoleCreateSubscription, "pg_create_subscription"),
	predefined(roleSignalAutovacuum, "pg_signal_autovacuum_worker"),
	predefined(RoleReadPast, "pg_read_past"),
	predefined(RoleCreateBackup, "pg_create_backup"),
	predefined(RoleCreateChangefeed, "pg_create_changefeed"),
}

// firstMembership is the OID of the first membership of pg_monitor. No other predefined role is a member.
const firstMembership ID = 10308

func predefined(id ID, name string, memberOf ...ID) *Role {
	r := &Role{ID: id, Name: name, Version: 1, Inherit: true, ConnLimit: -1}
	for i, group := range memberOf {
		r.MemberOf = append(r.MemberOf, Membership{Role: group, Grantor: RoleRoot, OID: firstMembership + ID(i), Inherit: true, Set: true})
	}
	return r
}

// predefinedRole returns the first predefined role for which match returns true, or nil if there is none.
func predefinedRole(match func(*Role) bool) *Role {
	if i := slices.IndexFunc(PredefinedRoles, match); i >= 0 {
		return PredefinedRoles[i]
	}
	return nil
}

// Rights answers questions about roles and their privileges.
type Rights struct {
	objects interface {
		ByID(id ID) Descriptor
		CurrentDatabase() *Database
	}
	// past is set if objects are those of an earlier time. Roles and privileges then come from src.
	past *Snapshot
	src  Source
	// own are the changes of the transaction, which are newer than src.
	own map[ID]*change
}

// Rights returns the roles and privileges that apply to the transaction.
func (c *Collection) Rights() Rights {
	if c.pastRights {
		return Rights{objects: c}
	}
	return Rights{c, c.historical, c.src, c.changed}
}

// IsSuperuser reports whether a role is a superuser.
func (rs Rights) IsSuperuser(role ID) bool {
	r := rs.presentRole(role)
	return r != nil && r.Superuser
}

// MayReplicate reports whether a role may use replication slots.
func (rs Rights) MayReplicate(role ID) bool {
	r := rs.presentRole(role)
	return r != nil && (r.Superuser || r.Replication)
}

// IsMember reports whether role is group, or a direct or indirect member of it, with any options. This alone gives the role no
// rights, so it must not decide about access to objects.
func (rs Rights) IsMember(role, group ID) bool {
	return rs.reaches(role, group, anyMembership)
}

// MaySet reports whether role may act as group, with SET ROLE or by giving it an object. A superuser may act as every role.
func (rs Rights) MaySet(role, group ID) bool {
	return rs.IsSuperuser(role) || rs.reaches(role, group, func(m Membership) bool { return m.Set })
}

// MemberByName is like IsMember, but for names of roles. It returns false if one of them does not exist.
func (c *Collection) MemberByName(role, group string) bool {
	r, err := c.Role(context.Background(), role)
	if err != nil {
		return false
	}
	g, err := c.Role(context.Background(), group)
	return err == nil && c.Rights().IsMember(r.ID, g.ID)
}

// HasRightsOf reports whether role has the rights of group without SET ROLE. A superuser has
// the rights of every role.
func (rs Rights) HasRightsOf(role, group ID) bool {
	return rs.IsSuperuser(role) || rs.reaches(role, group, inherits)
}

func (rs Rights) reaches(role, group ID, through func(Membership) bool) bool {
	if role == group {
		return true
	}
	if group == RoleDatabaseOwner {
		db := rs.objects.CurrentDatabase()
		return db != nil && rs.reaches(role, rs.latest(db).Head().OwnerID(), through)
	}
	if r := rs.presentRole(role); r == nil || len(r.MemberOf) == 0 {
		return false
	}
	return slices.Contains(rs.groupsOf(role, through), group)
}

// groupsOf returns a role and the roles of which it is a direct or indirect member. It follows only the memberships
// for which through returns true.
func (rs Rights) groupsOf(role ID, through func(Membership) bool) []ID {
	return reachable(role, func(list []ID, id ID) []ID {
		return rs.presentRole(id).appendGroups(list, through)
	})
}

// HasLostRights reports whether a role, or one of the roles of which it was a member, has lost an attribute or a membership between two
// catalogs.
func HasLostRights(role ID, before, after *Snapshot) bool {
	if r, ok := after.ByID(role).(*Role); ok && r.Superuser || !after.Changed(before) {
		return false
	}
	groups := reachable(role, func(list []ID, id ID) []ID {
		r, _ := before.ByID(id).(*Role)
		return r.appendGroups(list, anyMembership)
	})
	return slices.ContainsFunc(groups, func(id ID) bool {
		was, _ := before.ByID(id).(*Role)
		is, _ := after.ByID(id).(*Role)
		return was != nil && was != is && (is == nil || !is.covers(was))
	})
}

// covers reports whether r has all attributes and memberships of an earlier version.
func (r *Role) covers(was *Role) bool {
	for _, old := range was.MemberOf {
		if !slices.ContainsFunc(r.MemberOf, func(m Membership) bool {
			return m.Role == old.Role && (m.Inherit || !old.Inherit) && (m.Set || !old.Set) && (m.Admin || !old.Admin)
		}) {
			return false
		}
	}
	return (r.Superuser || !was.Superuser) && (r.CreateDB || !was.CreateDB) && (r.CreateRole || !was.CreateRole) &&
		(r.Replication || !was.Replication) && (r.BypassRLS || !was.BypassRLS)
}

func anyMembership(Membership) bool { return true }
func inherits(m Membership) bool    { return m.Inherit }

// appendGroups appends the roles of those direct memberships for which through returns true. r may be nil.
func (r *Role) appendGroups(list []ID, through func(Membership) bool) []ID {
	if r != nil {
		for _, m := range r.MemberOf {
			if through(m) {
				list = append(list, m.Role)
			}
		}
	}
	return list
}

// IsAdminOf reports whether role has the option ADMIN on group, itself or through memberships with any options.
func (rs Rights) IsAdminOf(role, group ID) bool {
	return rs.IsSuperuser(role) || rs.admin(role, group, anyMembership) != 0
}

// MembershipGrantor returns the role in whose name role grants membership in group, or 0 if there is none. It is the nearest one that
// has the option ADMIN and whose rights role inherits.
func (rs Rights) MembershipGrantor(role, group ID) ID { return rs.admin(role, group, inherits) }

func (rs Rights) admin(role, group ID, through func(Membership) bool) ID {
	for _, id := range rs.groupsOf(role, through) {
		if r := rs.presentRole(id); r != nil && slices.ContainsFunc(r.MemberOf, func(m Membership) bool { return m.Role == group && m.Admin }) {
			return id
		}
	}
	return 0
}

// presentRole returns the role with the ID, or nil. A catalog of the past returns the role as it is now, because rights that have
// been revoked must not apply to any time.
func (rs Rights) presentRole(id ID) *Role {
	d := rs.objects.ByID(id)
	if rs.past != nil && rs.own[id] == nil && (d == nil || rs.past.ByID(id) != nil) {
		d = rs.src.Snapshot().ByID(id)
	}
	r, _ := d.(*Role)
	return r
}

// latest returns the present version of an object in a catalog of the past. It returns d itself in other catalogs, and if the
// object no longer exists.
func (rs Rights) latest(d Descriptor) Descriptor {
	if rs.past != nil && rs.own[d.Head().ID] == nil {
		if now := rs.src.Snapshot().ByID(d.Head().ID); now != nil && now.DescKind() == d.DescKind() {
			return now
		}
	}
	return d
}

// Present returns the present version of an object, also in a catalog of the past. It returns nil if the object has been dropped.
func (rs Rights) Present(id ID) Descriptor {
	if rs.past != nil && rs.own[id] == nil {
		return rs.src.Snapshot().ByID(id)
	}
	return rs.objects.ByID(id)
}

// WithPastRights returns a copy of a catalog of the past in which roles and privileges are those of that time, too.
func (c *Collection) WithPastRights() *Collection {
	then := c.WithPath(c.Path)
	then.pastRights = true
	return then
}

// RoleName returns the present name of a role. A role that no longer exists does not keep its name, because policies compare
// current_user with names, and another role may have got it.
func (rs Rights) RoleName(id ID) string {
	if r := rs.presentRole(id); r != nil {
		return r.Name
	}
	return fmt.Sprintf("unknown (OID=%d)", id)
}

// NoRole is the ID of a role with only the privileges of PUBLIC. For example, it replaces a role that a session may no longer
// use.
const NoRole = ^ID(0)

// LeastPrivileged returns the role as which the server runs code for several owners, such as a constraint of one role on the rows of
// another. Each owner controls the code or its input, so the result has no rights that one of them lacks. It may be NoRole.
func (rs Rights) LeastPrivileged(owners ...ID) ID {
	role := owners[0]
	gains := func(owner ID) bool {
		return !rs.HasRightsOf(owner, role) || rs.IsSuperuser(role) && !rs.IsSuperuser(owner)
	}
	for _, owner := range owners {
		if gains(owner) {
			role = owner
		}
	}
	if slices.ContainsFunc(owners, gains) {
		return NoRole
	}
	return role
}
