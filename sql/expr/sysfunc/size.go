package sysfunc

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// size implements pg_table_size and similar functions. The result is an estimate from the statistics of ANALYZE.
func (f Functions) size(ec *expr.EvalContext, coll *catalog.Collection, name string, arg types.Datum) (types.Datum, error) {
	id := catalog.ID(0)
	switch {
	case name == "pg_tablespace_size":
		if err := f.checkTablespace(coll, arg); err != nil {
			return null, err
		}
	case name == "pg_database_size":
		db, err := f.measuredDatabase(ec.Ctx, coll, arg)
		if err != nil {
			return null, err
		}
		id = db.ID
	default:
		id = catalog.ID(arg.OID())
	}
	sum := float64(0)
	switch d := coll.ByID(id).(type) {
	case *catalog.Table:
		st := f.host.TableStats(ec.Ctx, d.ID)
		if name != "pg_indexes_size" {
			sum += st.Bytes()
		}
		if name == "pg_indexes_size" || name == "pg_total_relation_size" {
			sum += st.AllIndexBytes(d)
		}
	case nil:
		t, ok := coll.Owner(id).(*catalog.Table)
		switch {
		case ok:
			sum = f.host.TableStats(ec.Ctx, t.ID).IndexBytes()
		case name != "pg_tablespace_size":
			return null, nil
		}
	}
	if name == "pg_database_size" || name == "pg_tablespace_size" {
		coll.All(func(d catalog.Descriptor) bool {
			if t, ok := d.(*catalog.Table); ok && (t.Database == id || name == "pg_tablespace_size") {
				st := f.host.TableStats(ec.Ctx, t.ID)
				sum += st.Bytes() + st.IndexBytes()
			}
			return true
		})
	}
	return types.NewInt(int64(sum)), nil
}

// measuredDatabase returns the database that the argument of pg_database_size names. The role must be allowed to connect to the
// database or to read all statistics.
func (f Functions) measuredDatabase(ctx context.Context, coll *catalog.Collection, arg types.Datum) (*catalog.Database, error) {
	var db *catalog.Database
	if arg.Family() == types.FamInt {
		db, _ = coll.ByID(catalog.ID(arg.OID())).(*catalog.Database)
		if db == nil {
			return nil, sqlstate.New(sqlstate.InvalidCatalogName, "database with OID %d does not exist", arg.OID())
		}
	} else {
		var err error
		if db, err = coll.Database(ctx, arg.Str()); err != nil {
			return nil, err
		}
	}
	if have, _ := coll.Rights().Privileges(f.host.Role(), db); have&catalog.PrivConnect == 0 && !coll.Rights().HasRightsOf(f.host.Role(), catalog.RoleReadAllStats) {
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
func (f Functions) checkTablespace(coll *catalog.Collection, arg types.Datum) error {
	byName := arg.Family() != types.FamInt
	switch {
	case byName && arg.Str() == "pg_default", !byName && arg.OID() == tablespaceDefault:
		return nil
	case byName && arg.Str() == "pg_global", !byName && arg.OID() == tablespaceGlobal:
		if coll.Rights().HasRightsOf(f.host.Role(), catalog.RoleReadAllStats) {
			return nil
		}
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for tablespace pg_global")
	case byName:
		return sqlstate.New(sqlstate.UndefinedObject, "tablespace \"%s\" does not exist", arg.Str())
	}
	return sqlstate.New(sqlstate.UndefinedObject, "tablespace with OID %d does not exist", arg.OID())
}
