package schemachange

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// alterIndex executes ALTER INDEX.
func (x *statement) alterIndex(stmt *ast.AlterTable) error {
	name := bind.ObjectName(stmt.Name)
	old, ix, err := x.coll.ResolveIndex(x.ctx, name)
	if err != nil {
		return err
	}
	if ix == nil {
		oid, err := x.coll.LookupOID(x.ctx, name)
		switch {
		case err != nil:
			return err
		case oid != 0:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", name.Name)
		case stmt.IfExists:
			x.notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", name.String())
			return nil
		}
		return unplaced(catalog.UndefinedRelation(name))
	}
	if err := x.requireIndexOwner(old, ix); err != nil {
		return err
	}
	if act := stmt.Actions[0]; act.Kind == ast.AttachPartition {
		return x.attachIndex(old, ix, act)
	}
	t, err := x.mutableTable(old.ID)
	if err != nil {
		return err
	}
	ix = t.IndexByOID(ix.OID)
	for _, act := range stmt.Actions {
		switch act.Kind {
		case ast.SetStorageOptions, ast.ResetStorageOptions:
			options, err := alteredOptions(indexOptions[ix.Method], ix.Options, act)
			if err == nil {
				err = checkIndexOptions(ix.Method, options)
			}
			if err != nil {
				return err
			}
			ix.Options = options
		case ast.AlterColumnStatistics:
			if err := x.indexStatistics(t, ix, act); err != nil {
				return err
			}
		case ast.SetTableSpace:
			if err := checkTablespace(act.Value); err != nil {
				return err
			}
		case ast.ChangeOwner:
			x.warning(sqlstate.WrongObjectType, "cannot change owner of index %q", ix.Name)
		default:
			return sqlstate.New(sqlstate.WrongObjectType, "ALTER action cannot be performed on relation %q", ix.Name).
				WithDetail("This operation is not supported for indexes.")
		}
	}
	return x.coll.Put(x.ctx, t)
}

// indexStatistics executes ALTER INDEX ... ALTER COLUMN n SET STATISTICS. Only the keys that are expressions have statistics of
// their own.
func (x *statement) indexStatistics(t *catalog.Table, ix *catalog.Index, act *ast.AlterAction) error {
	n, err := strconv.Atoi(act.Name)
	if err != nil {
		return unsupportedAt(act.Pos, "ALTER INDEX with the name of a column")
	}
	if n <= 0 || n > len(ix.Columns)+len(ix.Include) {
		return sqlstate.New(sqlstate.UndefinedColumn, "column number %d of relation %q does not exist", n, ix.Name)
	}
	if n > len(ix.Columns) {
		c := t.Column(ix.Include[n-1-len(ix.Columns)])
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter statistics on included column %q of index %q", c.Name, ix.Name)
	}
	at := n - 1
	if ix.Declared != nil {
		at = int(ix.Declared[at])
	}
	key := &ix.Columns[at]
	if key.Num != 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter statistics on non-expression column %q of index %q", t.Column(key.Num).Name, ix.Name).
			WithHint("Alter statistics on table column instead.")
	}
	key.StatTarget, err = x.statTarget(act)
	return err
}
