package host

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/types"
)

// Catalog implements sysfunc.Host.
type Catalog struct {
	Node     *Node
	State    *session.State
	Access   *access.Checker
	Planner  *query.Planner
	Executor *query.Executor
}

var _ sysfunc.Host = (*Catalog)(nil)

// Context implements sysfunc.Host.
func (h *Catalog) Context() context.Context { return h.State.Ctx }

// Catalog implements sysfunc.Host.
func (h *Catalog) Catalog() *catalog.Collection { return h.State.Catalog() }

// QueryCatalog implements sysfunc.Host.
func (h *Catalog) QueryCatalog() (*catalog.Collection, error) { return h.Executor.QueryCatalog() }

// Settings implements sysfunc.Host.
func (h *Catalog) Settings() *types.Settings { return &h.State.Vars.Conversion }

// Role implements sysfunc.Host.
func (h *Catalog) Role() catalog.ID { return h.State.UserID }

// PastRights implements sysfunc.Host.
func (h *Catalog) PastRights() *catalog.Collection { return h.Access.PastRights(h.State.UserID) }

// Event implements sysfunc.Host.
func (h *Catalog) Event() *catalog.Event { return h.State.Event }

// HidesRows implements sysfunc.Host.
func (h *Catalog) HidesRows(t *catalog.Table) bool { return h.Access.HidesRows(t) }

// PlanContext implements sysfunc.Host. Any role may have written the definitions, so the context can run no user-defined code.
func (h *Catalog) PlanContext(coll *catalog.Collection) *bind.Context {
	pc := h.Planner.Context(coll, nil)
	settings := *pc.Eval.Settings
	pc.Eval = pc.Eval.Nested(nil) // a copy, because a running statement may use the session's context
	pc.Eval.Settings, pc.Eval.Routines, settings.Domains = &settings, nil, nil
	return pc
}

// TableSize implements sysfunc.Host.
func (h *Catalog) TableSize(ctx context.Context, t *catalog.Table) stats.Size {
	_ = h.State.RequireGateway() // the estimates differ between nodes
	return h.Node.size(ctx, t)
}

// Registry implements sysfunc.Host.
func (h *Catalog) Registry() *expr.Registry { return h.Node.Queries.Registry }
