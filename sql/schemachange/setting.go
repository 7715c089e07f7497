package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// alterSetting executes ALTER ROLE, ALTER DATABASE and ALTER SYSTEM with SET or RESET. New sessions start with these values. They
// are stored in the descriptor of the role or database. Values for all databases are stored in the descriptor of the cluster.
func (x *statement) alterSetting(stmt *ast.AlterSetting) error {
	var database catalog.ID
	if stmt.Database != "" {
		db, err := x.coll.Database(x.ctx, stmt.Database)
		if err != nil {
			return err
		}
		database = db.ID
	}
	switch {
	case stmt.System:
		if !x.superuser() {
			name := ""
			if stmt.Set != nil {
				name = stmt.Set.Name
			} else {
				name = stmt.Reset.Name
			}
			return denied("permission denied to set parameter %q", name)
		}
		return x.clusterSettings(stmt, func(c *catalog.Cluster) *[]catalog.Param { return &c.System })
	case stmt.Role != nil:
		return x.alterRoleSetting(stmt, database)
	case stmt.AllRoles && !x.superuser():
		return denied("must be superuser to alter settings globally")
	case database == 0:
		return x.clusterSettings(stmt, func(c *catalog.Cluster) *[]catalog.Param { return &c.Settings })
	}
	if err := x.requireOwner(x.coll.ByID(database)); err != nil {
		return err
	}
	d, err := x.lock(database)
	if err != nil {
		return err
	}
	was := d.Clone()
	if err := x.changeSettings(stmt, &d.(*catalog.Database).Settings); err != nil {
		return err
	}
	if err := x.checkPlacement(was, d); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, d)
}

func (x *statement) alterRoleSetting(stmt *ast.AlterSetting, database catalog.ID) error {
	ids, err := x.roleIDs([]ast.RoleSpec{*stmt.Role})
	if err != nil {
		return err
	}
	id := ids[0]
	switch {
	case id < catalog.FirstUserID && x.coll.Original(id) == nil:
		return sqlstate.New(sqlstate.ReservedName, "role name %q is reserved", x.roleName(id)).WithDetail("Cannot alter reserved roles.")
	case x.coll.IsSuperuser(id) && !x.superuser():
		return denied("must be superuser to alter superusers")
	case !x.mayCreateRoles() && id != x.s.UserID():
		return denied("permission denied")
	}
	x.authorized = true
	d, err := x.lock(id)
	if err != nil {
		return err
	}
	r := d.(*catalog.Role)
	list := &r.Settings
	if database != 0 {
		i := slices.IndexFunc(r.DatabaseSettings, func(s catalog.DatabaseSettings) bool { return s.Database == database })
		if i < 0 {
			i = len(r.DatabaseSettings)
			r.DatabaseSettings = append(r.DatabaseSettings, catalog.DatabaseSettings{Database: database})
		}
		list = &r.DatabaseSettings[i].Settings
	}
	if err := x.changeSettings(stmt, list); err != nil {
		return err
	}
	r.DatabaseSettings = slices.DeleteFunc(r.DatabaseSettings, func(s catalog.DatabaseSettings) bool { return len(s.Settings) == 0 })
	return x.coll.Put(x.ctx, r)
}

// clusterSettings changes a list of settings in the cluster's descriptor, which it creates if necessary.
func (x *statement) clusterSettings(stmt *ast.AlterSetting, list func(*catalog.Cluster) *[]catalog.Param) error {
	x.authorized = true
	d, err := x.coll.Mutable(x.ctx, catalog.ClusterSettings)
	if err != nil {
		return err
	}
	c, ok := d.(*catalog.Cluster)
	if !ok {
		c = &catalog.Cluster{Header: catalog.Header{ID: catalog.ClusterSettings}}
	}
	was := c.Clone()
	if err := x.changeSettings(stmt, list(c)); err != nil {
		return err
	}
	if err := x.checkPlacement(was, c); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, c)
}

// changeSettings applies SET or RESET to a list of settings.
func (x *statement) changeSettings(stmt *ast.AlterSetting, list *[]catalog.Param) error {
	if stmt.Reset != nil && stmt.Reset.Name == "" {
		// Other users must not remove what a superuser has set for them, such as log_statement.
		*list = slices.DeleteFunc(*list, func(p catalog.Param) bool {
			v, known := settings.Lookup(p.Name)
			return !known || v.Context != settings.Superuser || x.superuser()
		})
		return nil
	}
	name, value, err := x.s.Setting(stmt)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(*list, func(p catalog.Param) bool { return p.Name == name })
	switch {
	case stmt.Reset != nil || stmt.Set.Default:
		if i >= 0 {
			*list = slices.Delete(*list, i, i+1)
		}
	case i >= 0:
		(*list)[i].Value = value
	default:
		*list = append(*list, catalog.Param{Name: name, Value: value})
	}
	return nil
}

func (x *statement) alterDatabase(stmt *ast.AlterDatabase) error {
	old, err := x.coll.Database(x.ctx, stmt.Name)
	if err != nil {
		return err
	}
	if err := x.requireOwner(old); err != nil {
		return err
	}
	if stmt.RefreshCollation { // databases order texts by bytes, and this order has no versions
		x.notice(sqlstate.SuccessfulCompletion, "version has not changed")
		return nil
	}
	d, err := x.lock(old.ID)
	if err != nil {
		return err
	}
	db := d.(*catalog.Database)
	for _, o := range stmt.Options {
		if known, err := databaseOption(db, o); err != nil {
			return err
		} else if !known {
			return unsupportedAt(o.Pos, "ALTER DATABASE with option %q", o.Name)
		}
	}
	return x.coll.Put(x.ctx, db)
}

// databaseOption applies an option of CREATE or ALTER DATABASE. It returns false if the option is not common to both.
func databaseOption(db *catalog.Database, o ast.Option) (known bool, err error) {
	flag := func() (bool, error) {
		switch optionText(o.Value) {
		case "true", "on", "yes", "1":
			return true, nil
		case "false", "off", "no", "0":
			return false, nil
		}
		return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
	}
	switch o.Name {
	case "connection_limit":
		db.ConnLimit, err = connectionLimit(o)
	case "allow_connections":
		var allow bool
		allow, err = flag()
		db.NoConnections = !allow
	case "is_template":
		db.Template, err = flag()
	default:
		return false, nil
	}
	return true, err
}
