package server

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/types"
)

// statementsView returns spanlite_statements. It has the main columns of pg_stat_statements, the retries and a sample plan.
func (c *cluster) statementsView() *catalog.Virtual {
	v := view(statementsViewID, "spanlite_statements",
		column("queryid", types.Int8), column("userid", types.Oid), column("dbid", types.Oid), column("query", types.Text),
		column("calls", types.Int8), column("rows", types.Int8), column("total_exec_time", types.Float8),
		column("mean_exec_time", types.Float8), column("max_exec_time", types.Float8), column("retries", types.Int8),
		column("plan", types.Text))
	v.Readers = catalog.RoleReadAllStats
	v.Scan = func(ctx context.Context, _ *catalog.VirtualEnv, _ catalog.Lookup, emit func(types.Row) error) error {
		return emitEach(emit, c.sql.Statements(ctx, true), func(s *observe.StatementStats) types.Row {
			return types.Row{
				types.NewInt(s.ID), types.NewOID(types.OID(s.User)), types.NewOID(types.OID(s.Database)), types.NewString(s.Text),
				types.NewInt(s.Calls), types.NewInt(s.Rows), types.NewFloat(s.Total),
				types.NewFloat(s.Mean()), types.NewFloat(s.Max), types.NewInt(s.Retries),
				textOrNull(s.Plan),
			}
		})
	}
	return v
}
