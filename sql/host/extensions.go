package host

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// withoutColumn removes a column from the result of a function.
func withoutColumn(column int, body setBody) setBody {
	return func(s *Session, ec *expr.EvalContext, args []types.Datum) ([]types.Row, error) {
		rows, err := body(s, ec, args)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
		return rows, err
	}
}

// updatePaths implements pg_extension_update_paths.
func updatePaths(s *Session, ec *expr.EvalContext, args []types.Datum) (rows []types.Row, err error) {
	e, err := catalog.FindExtension(s.Extensions(), args[0].Str())
	if err != nil {
		return nil, err
	}
	if e == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "extension %q is not available", args[0].Str())
	}
	versions := e.Versions()
	for _, from := range versions {
		for _, to := range versions {
			row := types.Row{types.NewString(from), types.NewString(to), types.Null}
			if path := e.UpdatePath(from, to); path != nil {
				row[2] = types.NewString(strings.Join(path, "--"))
			}
			if from != to {
				rows = append(rows, row)
			}
		}
		if err := ec.Canceled(); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// dumpExtensionTable implements pg_extension_config_dump.
func dumpExtensionTable(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	if s.State.Installing == 0 {
		return types.Null, sqlstate.New(sqlstate.FeatureNotSupported,
			"pg_extension_config_dump() can only be called from an SQL script executed by CREATE EXTENSION")
	}
	coll, table := s.State.Catalog(), catalog.DumpedTable{ID: catalog.ID(args[0].OID()), Condition: strings.Clone(args[1].Str())}
	rel, ok := coll.ByID(table.ID).(catalog.Relation)
	if !ok {
		return types.Null, sqlstate.New(sqlstate.UndefinedTable, "OID %d does not refer to a table", table.ID)
	}
	d, err := coll.Mutable(ec.Ctx, s.State.Installing)
	if err != nil {
		return types.Null, err
	}
	e, ok := d.(*catalog.Extension)
	if !ok || e.Script.Member(table.ID) == nil {
		return types.Null, sqlstate.New(sqlstate.ObjectNotInPrereqState, "table %q is not a member of the extension being created", rel.Head().Name)
	}
	if i := slices.IndexFunc(e.Script.Dumped, func(t catalog.DumpedTable) bool { return t.ID == table.ID }); i >= 0 {
		e.Script.Dumped[i] = table
	} else {
		e.Script.Dumped = append(e.Script.Dumped, table)
	}
	return types.NewString(""), coll.Put(ec.Ctx, e)
}
