package analyst

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// noSession implements write.Host and write.Triggers for background work that only reads a table. It permits nothing.
type noSession struct{}

var errNoSession = sqlstate.New(sqlstate.InternalError, "a background execution needs a session")

func (noSession) MaySelect(*catalog.Table, catalog.AttNum) bool                 { return false }
func (noSession) HidesRows(*catalog.Table) bool                                 { return true }
func (noSession) Firing(int, int)                                               {}
func (noSession) SchemaName(catalog.ID) string                                  { return "" }
func (noSession) IndexColumn(*catalog.Table, *catalog.Index, int) string        { return "" }
func (noSession) RowID(context.Context, *catalog.Table) (int64, error)          { return 0, errNoSession }
func (noSession) AsOwner(*expr.EvalContext, *catalog.Table, func() error) error { return errNoSession }
func (noSession) RunAction(*expr.EvalContext, *write.Action) error              { return errNoSession }
func (noSession) UseLate(*plan.TableWrite, bool) (bool, error)                  { return false, errNoSession }
func (noSession) UseForCheck(*catalog.Table) (*catalog.Table, error)            { return nil, errNoSession }
func (noSession) PlanActions(*catalog.Table) (*plan.TableWrite, error)          { return nil, errNoSession }
func (noSession) Reads(*write.TriggerEvent, int) bool                           { return false }
func (noSession) Wants(*write.TriggerEvent) (bool, error)                       { return false, errNoSession }
func (noSession) Fire(*write.TriggerEvent) (types.Row, error)                   { return nil, errNoSession }
func (noSession) SequenceRow(context.Context, *catalog.Sequence) (types.Row, error) {
	return nil, errNoSession
}
