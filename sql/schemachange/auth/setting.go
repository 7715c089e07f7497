package auth

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// AlterSetting executes ALTER ROLE, ALTER DATABASE and ALTER SYSTEM with SET or RESET. New sessions start with these values. They
// are stored in the descriptor of the role or database. Values for all databases are stored in the descriptor of the cluster.
func AlterSetting(x *change.Txn, stmt *ast.AlterSetting) error {
	var database catalog.ID
	if stmt.Database != "" {
		db, err := x.Catalog.Database(x.Ctx, stmt.Database)
		if err != nil {
			return err
		}
		database = db.ID
	}
	switch {
	case stmt.System:
		// Session.Setting checks the privilege on a single parameter.
		if stmt.Reset != nil && stmt.Reset.Name == "" && !x.Superuser() {
			return change.Denied("permission denied to perform ALTER SYSTEM RESET ALL")
		}
		name, _, err := x.Session.Setting(stmt)
		if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
			return err // before the lock on the descriptor
		}
		return changeCluster(x, func(c *catalog.Cluster) error {
			if err := changeWithPlacement(x, stmt, c, &c.System); err != nil {
				return err
			}
			return checkAndSealAccess(x, c, name)
		})
	case stmt.Role != nil:
		return alterRoleSetting(x, stmt, database)
	case stmt.AllRoles && !x.Superuser():
		return change.Denied("permission denied to alter setting").WithDetail("Only roles with the SUPERUSER attribute may alter settings globally.")
	case database == 0:
		return changeCluster(x, func(c *catalog.Cluster) error { return changeWithPlacement(x, stmt, c, &c.Settings) })
	}
	return change.EditOwned(x, x.Catalog.ByID(database), func(d catalog.Descriptor) error {
		return changeWithPlacement(x, stmt, d, &d.(*catalog.Database).Settings)
	})
}

func alterRoleSetting(x *change.Txn, stmt *ast.AlterSetting, database catalog.ID) error {
	role, err := alterableRole(x, *stmt.Role)
	if err != nil {
		return err
	}
	if role.ID != x.Session.UserID() {
		if err := requireManager(x, role.ID, "alter"); err != nil {
			return err
		}
	}
	x.MarkAuthorized()
	d, err := x.Lock(role.ID)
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
	if err := x.ChangeSettings(stmt, list); err != nil {
		return err
	}
	r.DatabaseSettings = slices.DeleteFunc(r.DatabaseSettings, func(s catalog.DatabaseSettings) bool { return len(s.Settings) == 0 })
	return x.Catalog.Put(x.Ctx, r)
}

// ForgetDatabase removes the settings that roles have for a database, which the statement drops.
func ForgetDatabase(x *change.Txn, database catalog.ID) error {
	for role := range catalog.Referring[*catalog.Role](x.Catalog, database) {
		d, err := x.Catalog.Mutable(x.Ctx, role.ID)
		if r, ok := d.(*catalog.Role); ok && err == nil {
			r.DatabaseSettings = slices.DeleteFunc(r.DatabaseSettings, func(s catalog.DatabaseSettings) bool { return s.Database == database })
			err = x.Catalog.Put(x.Ctx, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changeCluster lets edit change the cluster's descriptor, which it creates if necessary.
func changeCluster(x *change.Txn, edit func(*catalog.Cluster) error) error {
	x.MarkAuthorized()
	d, err := x.Catalog.Mutable(x.Ctx, catalog.ClusterSettings)
	if err != nil {
		return err
	}
	c, ok := d.(*catalog.Cluster)
	if !ok {
		c = &catalog.Cluster{ID: catalog.ClusterSettings}
	}
	if err := edit(c); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, c)
}

// changeWithPlacement changes a list of settings in d, which can be a part of its placement policy.
func changeWithPlacement(x *change.Txn, stmt *ast.AlterSetting, d catalog.Descriptor, list *[]catalog.Param) error {
	was := catalog.Clone(d)
	if err := x.ChangeSettings(stmt, list); err != nil {
		return err
	}
	return tabledef.CheckPlacement(x, was, d)
}

// AlterDatabase runs ALTER DATABASE with options.
func AlterDatabase(x *change.Txn, stmt *ast.AlterDatabase) error {
	old, err := x.Catalog.Database(x.Ctx, stmt.Name)
	if err != nil {
		return err
	}
	if err := x.RequireOwner(old); err != nil {
		return err
	}
	if stmt.RefreshCollation { // the order of a locale is the same in all releases
		x.Notice(sqlstate.SuccessfulCompletion, "version has not changed")
		return nil
	}
	d, err := x.Lock(old.ID)
	if err != nil {
		return err
	}
	db := d.(*catalog.Database)
	for _, o := range stmt.Options {
		if known, err := DatabaseOption(db, o); err != nil {
			return err
		} else if !known {
			return change.UnsupportedAt(o.Pos, "ALTER DATABASE with option %q", o.Name)
		}
		if o.Name == "allow_connections" && db.NoConnections {
			if err := keepOwnOpen(x, db); err != nil {
				return err
			}
		}
	}
	return x.Catalog.Put(x.Ctx, db)
}

// keepOwnOpen returns an error unless the session's database still allows connections after the transaction has closed db.
// Otherwise, sessions in two databases could close each other's, and nobody could log in to open one again.
func keepOwnOpen(x *change.Txn, db *catalog.Database) error {
	if db.ID == x.Catalog.Path.Database {
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot disallow connections for current database")
	}
	d, err := x.Lock(x.Catalog.Path.Database)
	if own, _ := d.(*catalog.Database); err == nil && (own == nil || own.NoConnections) {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot disallow connections for database %q while the current database does not allow them", db.Name)
	}
	return err
}

// DatabaseOption applies an option of CREATE or ALTER DATABASE. It returns false if the option is not common to both.
func DatabaseOption(db *catalog.Database, o ast.Option) (known bool, err error) {
	flag := func() (bool, error) {
		switch change.OptionText(o.Value) {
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
