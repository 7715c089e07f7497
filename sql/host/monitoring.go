package host

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the functions that monitoring tools call instead of the views.

// statementUsage has the result of Session.Usage for one statement. A query calls a function for each table, and must not ask all nodes
// each time.
type statementUsage struct {
	start  int64
	tables map[catalog.ID]stats.TableUsage
}

// tableCounter implements a function such as pg_stat_get_vacuum_count(table).
func tableCounter(of func(stats.TableUsage) int64) scalarBody {
	return func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		if s.usage.tables == nil || s.usage.start != ec.StmtTime {
			s.usage = statementUsage{ec.StmtTime, s.Usage().Tables}
		}
		return types.NewInt(of(s.usage.tables[catalog.ID(args[0].OID())])), nil
	}
}

// tableTime is like tableCounter for a time. 0 means never.
func tableTime(of func(stats.TableUsage) int64) scalarBody {
	counter := tableCounter(of)
	return func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		d, err := counter(s, ec, args)
		if err != nil || d.Int() == 0 {
			return types.Null, err
		}
		return d, nil
	}
}

// neverVacuumed stands for autovacuum, which does not exist. The stores delete old versions by their age.
func neverVacuumed(stats.TableUsage) int64 { return 0 }

// temporaryFiles implements pg_ls_tmpdir([tablespace]). The temporary files of a node have no names, so one row has their total size.
func temporaryFiles(s *Session, ec *expr.EvalContext, args []types.Datum) ([]types.Row, error) {
	const defaultTablespace, globalTablespace = 1663, 1664
	switch {
	case !s.State.Catalog().Rights().HasRightsOf(s.State.UserID, catalog.RoleMonitor):
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function pg_ls_tmpdir")
	case len(args) > 0 && args[0].OID() != defaultTablespace && args[0].OID() != globalTablespace:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "tablespace with OID %d does not exist", args[0].OID())
	}
	used := s.Node.Temp.Used()
	if used == 0 {
		return nil, nil
	}
	return []types.Row{{types.NewString("spanlite-spill"), types.NewInt(used), types.NewInt(ec.StmtTime)}}, nil
}
