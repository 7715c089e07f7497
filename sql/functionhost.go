package sql

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/largeobject"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// catalogHost implements sysfunc.Host.
type catalogHost struct {
	queries *query.Node
	state   *session.State
	access  *access.Checker
	planner *query.Planner
}

var _ sysfunc.Host = (*catalogHost)(nil)

func (h *catalogHost) Context() context.Context     { return h.state.Ctx }
func (h *catalogHost) Catalog() *catalog.Collection { return h.state.Catalog() }
func (h *catalogHost) Registry() *expr.Registry     { return h.queries.Registry }
func (h *catalogHost) Settings() *types.Settings    { return &h.state.Vars.Conversion }
func (h *catalogHost) Role() catalog.ID             { return h.state.UserID }

// PastRights implements sysfunc.Host.
func (h *catalogHost) PastRights() *catalog.Collection { return h.access.PastRights(h.state.UserID) }
func (h *catalogHost) Event() *catalog.Event           { return h.state.Event }
func (h *catalogHost) HidesRows(t *catalog.Table) bool { return h.access.HidesRows(t) }

// PlanContext implements sysfunc.Host. Any role may have written the definitions, so the context can run no user-defined code.
func (h *catalogHost) PlanContext(coll *catalog.Collection) *bind.Context {
	pc := h.planner.Context(coll, nil)
	settings := *pc.Eval.Settings
	pc.Eval = pc.Eval.Nested(nil) // a copy, because a running statement may use the session's context
	pc.Eval.Settings, pc.Eval.Routines, settings.Domains = &settings, nil, nil
	return pc
}

func (h *catalogHost) TableStats(ctx context.Context, table catalog.ID) *stats.Table {
	return h.queries.Analyst.Table(ctx, table)
}

// systemFunctions implements expr.System. Functions that read the catalog are in package sysfunc. Functions that use the
// session's state or ask other nodes are in this file.
type systemFunctions struct{ s *Session }

// CallSystem implements expr.System.
func (f systemFunctions) CallSystem(ec *expr.EvalContext, fn *expr.Function, args []types.Datum) (types.Datum, error) {
	if run := sessionFunctions[fn.Name]; run != nil {
		return run(f.s, ec, args)
	}
	if run := largeobject.Functions[fn.Name]; run != nil {
		return run(f.s.files, ec, args)
	}
	if run := advisory.Functions[fn.Name]; run != nil {
		return run(f.s.advisory, ec, args)
	}
	if d, ok, err := sysfunc.New(f.s.catalog).Call(ec, fn, args); ok {
		return d, err
	}
	return types.Null, sqlstate.Unsupported("function %s()", fn.Name)
}

// CallSystemSet implements expr.System.
func (f systemFunctions) CallSystemSet(ec *expr.EvalContext, fn *expr.Function, args []types.Datum) (expr.SetIter, error) {
	switch fn.Name {
	case "spanlite_txn_outcome":
		rows, err := f.s.txnOutcome(ec.Ctx, args[0])
		return &expr.RowSet{Rows: rows}, err
	case "pg_show_all_settings":
		return f.s.systemView(ec, "pg_settings")
	case "pg_timezone_names", "pg_timezone_abbrevs":
		return f.s.systemView(ec, fn.Name)
	case "pg_event_trigger_dropped_objects":
		rows, err := sysfunc.New(f.s.catalog).DroppedObjects(ec)
		return &expr.RowSet{Rows: rows}, err
	case "pg_get_publication_tables":
		rows, err := sysfunc.New(f.s.catalog).PublicationTables(ec, args[0].Str())
		return &expr.RowSet{Rows: rows}, err
	case "pg_logical_slot_get_changes", "pg_logical_slot_get_binary_changes", "pg_logical_slot_peek_changes", "pg_logical_slot_peek_binary_changes":
		return f.s.sender.slotChanges(fn.Name, args)
	case "ts_stat":
		mem := f.s.state.Memory.NewMonitor()
		defer mem.Close()
		return sysfunc.TextSearchStatistics(ec, mem.Grow, args)
	case "pg_listening_channels":
		return &expr.RowSet{Rows: f.s.listeningChannels()}, nil
	}
	if rows, ok := sysfunc.New(f.s.catalog).CallSet(ec, fn, args); ok {
		return &expr.RowSet{Rows: rows}, nil
	}
	return nil, sqlstate.Unsupported("function %s()", fn.Name)
}

// systemView returns the rows of a system view, for the function on which PostgreSQL defines the view.
func (s *Session) systemView(ec *expr.EvalContext, name string) (expr.SetIter, error) {
	coll, set := s.state.Catalog(), &expr.RowSet{}
	v, _ := coll.Source().Virtual().Relation(catalog.SchemaPgCatalog, name)
	return set, v.Scan(ec.Ctx, &catalog.VirtualEnv{Catalog: coll, Host: s.views}, catalog.Lookup{}, func(row types.Row) error {
		set.Rows = append(set.Rows, slices.Clone(row))
		return nil
	})
}

// sessionFunctions are the functions that use the session's state or ask other nodes.
var sessionFunctions = map[string]func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"pg_notify": (*Session).pgNotify,
	"ts_rewrite": func(_ *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return sysfunc.RewriteTextSearch(ec, args)
	},
	"pg_notification_queue_usage": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		usage := 0.0
		s.srv.eachSession(func(o *Session) { usage = max(usage, o.notifications.Usage()) })
		return types.NewFloat(usage), nil
	},
	"pg_cancel_backend": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.signal(uint32(args[0].Int()), false)
	},
	"pg_terminate_backend": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.signal(uint32(args[0].Int()), true)
	},
	"pg_blocking_pids": func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.srv.blockingPIDs(ec.Ctx, uint32(args[0].Int()))
	},
	"pg_stat_statements_reset": (*Session).resetStatements,
	"pg_reload_conf":           (*Session).requestReload,

	"spanlite_txn_id": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return s.transactionName(), nil
	},
	"txid_current":                   (*Session).currentTransaction,
	"pg_current_xact_id":             (*Session).currentTransaction,
	"txid_current_if_assigned":       (*Session).assignedTransaction,
	"pg_current_xact_id_if_assigned": (*Session).assignedTransaction,
	"txid_status":                    (*Session).transactionStatus,
	"pg_xact_status":                 (*Session).transactionStatus,
	"pg_export_snapshot":             (*Session).exportSnapshot,
	"pg_settings_get_flags": func(_ *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		names, ok := settings.Flags(args[0].Str())
		if !ok {
			return types.Null, nil
		}
		return types.NewTextArray(names), nil
	},
	"pg_is_in_recovery": func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error) {
		return types.False, nil
	},

	"pg_create_logical_replication_slot": ofSender((*walSender).createLogicalSlot),
	"pg_drop_replication_slot":           ofSender((*walSender).dropSlot),
	"pg_replication_slot_advance":        ofSender((*walSender).advanceSlot),
	"pg_current_wal_lsn":                 ofSender((*walSender).currentLSN),
	"pg_current_wal_insert_lsn":          ofSender((*walSender).currentLSN),
	"pg_current_wal_flush_lsn":           ofSender((*walSender).currentLSN),
	"pg_last_wal_receive_lsn":            notInRecovery,
	"pg_last_wal_replay_lsn":             notInRecovery,
	"pg_last_xact_replay_timestamp":      notInRecovery,

	"spanlite_current_of": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		key, t, err := s.portals.currentRow(args)
		if t == nil || err != nil {
			return types.Null, err
		}
		return rowenc.Of(t).Tid(key), nil
	},
	"spanlite_current_partition": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		_, t, err := s.portals.currentRow(args)
		if t == nil || err != nil {
			return types.Null, err
		}
		return types.NewOID(types.OID(t.ID)), nil
	},

	"pg_my_temp_schema": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return types.NewOID(types.OID(s.state.Temp.Schema)), nil
	},
	"pg_is_other_temp_schema": func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error) {
		return types.False, nil
	},
	"pg_trigger_depth": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return types.NewInt(int64(len(s.state.Firing))), nil
	},
	"pg_conf_load_time":        (*Session).startTime,
	"pg_postmaster_start_time": (*Session).startTime,
}

func (s *Session) startTime(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	return types.NewInt(types.TimestampFromTime(s.srv.started)), nil
}

// resetStatements implements pg_stat_statements_reset([role, database, statement]).
func (s *Session) resetStatements(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	if !s.state.IsSuperuser() {
		return types.Null, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function pg_stat_statements_reset")
	}
	var which observe.StatementKey
	for i, d := range args {
		switch i {
		case 0:
			which.User = catalog.ID(d.OID())
		case 1:
			which.Database = catalog.ID(d.OID())
		case 2:
			which.ID = d.Int()
		}
	}
	s.forgetStatements(which)
	return types.NewString(""), nil
}

// requestReload implements pg_reload_conf. The sessions of all nodes that answer then adopt the values of ALTER SYSTEM.
func (s *Session) requestReload(ec *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
	switch {
	case !s.state.IsSuperuser():
		return types.Null, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function pg_reload_conf")
	case s.state.Catalog().HasChanges():
		return types.Null, sqlstate.New(sqlstate.ActiveSQLTransaction, "pg_reload_conf cannot run in a transaction that has changed the catalog").
			WithHint("Commit ALTER SYSTEM first.")
	}
	req := SignalRequest{Reload: true}
	s.srv.Signal(req)
	s.srv.cfg.Cluster.Signal(ec.Ctx, req)
	return types.True, nil
}

// forgetStatements implements pg_stat_statements_reset.
func (s *Session) forgetStatements(which observe.StatementKey) {
	s.srv.statistics(s.state.Ctx, observe.StatisticsRequest{Forget: &which})
}

// ofSender adapts a function of the session's walSender.
func ofSender(run func(*walSender, *expr.EvalContext, []types.Datum) (types.Datum, error)) func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error) {
	return func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return run(s.sender, ec, args)
	}
}
