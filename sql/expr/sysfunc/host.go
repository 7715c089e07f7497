package sysfunc

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/types"
)

// Host is the session that calls a function.
type Host interface {
	// Context returns the context of the running statement.
	Context() context.Context
	// Catalog returns the catalog as the session sees it.
	Catalog() *catalog.Collection
	// QueryCatalog returns the catalog at the snapshot of the running query. As in PostgreSQL, only comments, views and rules come from it.
	QueryCatalog() (*catalog.Collection, error)
	Registry() *expr.Registry
	Settings() *types.Settings
	// Role returns the current role.
	Role() catalog.ID
	// PastRights returns the catalog with the rights of the time that the transaction reads, or nil if only the present ones count.
	PastRights() *catalog.Collection
	// PlanContext returns a context for binding stored queries.
	PlanContext(*catalog.Collection) *bind.Context
	// HidesRows reports whether row-level security restricts the current role's access to a table.
	HidesRows(*catalog.Table) bool
	// Event returns the event of the running event trigger, or nil.
	Event() *catalog.Event
	// TableSize returns the size of a table with its history.
	TableSize(ctx context.Context, t *catalog.Table) stats.Size
}

// NamesOf returns the Names of a session.
func NamesOf(host Host) Names { return Names{host} }

// DefinitionsOf returns the Definitions of a session.
func DefinitionsOf(host Host) Definitions { return Definitions{host} }
