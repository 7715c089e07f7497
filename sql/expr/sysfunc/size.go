package sysfunc

import (
	"iter"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The parts of a table that relationSize counts.
const (
	ofTable = 1 << iota
	ofIndexes
)

// relationSize implements pg_table_size and similar functions.
func relationSize(parts int) body {
	return func(c *call) (types.Datum, error) {
		var sum int64
		switch d := c.coll.ByID(c.id(0)).(type) {
		case *catalog.Table:
			size := c.host.TableSize(c.ec.Ctx, d)
			if parts&ofTable != 0 {
				sum += size.Rows()
			}
			if parts&ofIndexes != 0 {
				sum += size.Indexes()
			}
		case nil: // an index has no descriptor
			t, ok := c.coll.Owner(c.id(0)).(*catalog.Table)
			if !ok {
				return null, nil
			}
			if x := t.IndexByOID(c.id(0)); x != nil && parts&ofTable != 0 {
				sum = c.host.TableSize(c.ec.Ctx, t).Index(x)
			}
		}
		return types.NewInt(sum), nil
	}
}

// databaseSize implements pg_database_size.
func (c *call) databaseSize() (types.Datum, error) {
	db, err := c.measuredDatabase(c.args[0])
	if err != nil {
		return null, err
	}
	coll, err := catalog.AllDatabases(c.ec.Ctx, c.coll)
	if err != nil {
		return null, err
	}
	return c.sizeOfTables(catalog.Referring[catalog.Descriptor](coll, db.ID), db.ID), nil
}

// tablespaceSize implements pg_tablespace_size.
func (c *call) tablespaceSize() (types.Datum, error) {
	if err := c.checkTablespace(c.args[0]); err != nil {
		return null, err
	}
	coll, err := catalog.AllDatabases(c.ec.Ctx, c.coll)
	if err != nil {
		return null, err
	}
	return c.sizeOfTables(coll.All, 0), nil
}

// sizeOfTables returns the size of the tables among some objects, with their indexes. It counts only those in database, unless
// that is 0.
func (c *call) sizeOfTables(objects iter.Seq[catalog.Descriptor], database catalog.ID) types.Datum {
	var sum int64
	for d := range objects {
		if t, ok := d.(*catalog.Table); ok && (database == 0 || t.Database == database) {
			size := c.host.TableSize(c.ec.Ctx, t)
			sum += size.Rows() + size.Indexes()
		}
	}
	return types.NewInt(sum)
}

// measuredDatabase returns the database that the argument of pg_database_size names. The role must be allowed to connect to the
// database or to read all statistics.
func (c *call) measuredDatabase(arg types.Datum) (*catalog.Database, error) {
	var db *catalog.Database
	if arg.Family() == types.FamInt {
		db, _ = c.coll.ByID(catalog.ID(arg.OID())).(*catalog.Database)
		if db == nil {
			return nil, sqlstate.New(sqlstate.UndefinedObject, "database with OID %d does not exist", arg.OID())
		}
	} else {
		var err error
		if db, err = c.coll.Database(c.ec.Ctx, arg.Str()); err != nil {
			return nil, err
		}
	}
	if have, _ := c.coll.Rights().Privileges(c.host.Role(), db); have&catalog.PrivConnect == 0 && !c.coll.Rights().HasRightsOf(c.host.Role(), catalog.RoleReadAllStats) {
		return nil, catalog.PermissionDenied(db)
	}
	return db, nil
}

// These are the OIDs of the only tablespaces.
const (
	tablespaceDefault = 1663
	tablespaceGlobal  = 1664
)

// checkTablespace checks the argument of pg_tablespace_size. Everybody may read the size of the default tablespace.
func (c *call) checkTablespace(arg types.Datum) error {
	byName := arg.Family() != types.FamInt
	switch {
	case byName && arg.Str() == "pg_default", !byName && arg.OID() == tablespaceDefault:
		return nil
	case byName && arg.Str() == "pg_global", !byName && arg.OID() == tablespaceGlobal:
		if c.coll.Rights().HasRightsOf(c.host.Role(), catalog.RoleReadAllStats) {
			return nil
		}
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for tablespace pg_global")
	case byName:
		return sqlstate.New(sqlstate.UndefinedObject, "tablespace \"%s\" does not exist", arg.Str())
	}
	return sqlstate.New(sqlstate.UndefinedObject, "tablespace with OID %d does not exist", arg.OID())
}
