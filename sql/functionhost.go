package sql

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// functionHost implements sysfunc.Host.
type functionHost Session

var _ sysfunc.Host = (*functionHost)(nil)

func (h *functionHost) Context() context.Context     { return &h.ctx }
func (h *functionHost) Catalog() *catalog.Collection { return (*Session)(h).collection() }
func (h *functionHost) Registry() *expr.Registry     { return h.srv.cfg.Registry }
func (h *functionHost) Settings() *types.Settings    { return &h.vars.Conversion }
func (h *functionHost) Role() catalog.ID             { return h.userID }

// PastRights implements sysfunc.Host.
func (h *functionHost) PastRights() *catalog.Collection { return (*Session)(h).pastRights(h.userID) }
func (h *functionHost) Event() *catalog.Event           { return h.event }
func (h *functionHost) HidesRows(t *catalog.Table) bool { return (*Session)(h).hidesRows(t) }

// PlanContext implements sysfunc.Host. Any role may have written the definitions, so the context can run no user-defined code.
func (h *functionHost) PlanContext(coll *catalog.Collection) *bind.Context {
	pc := (*Session)(h).planContext(coll, nil)
	settings := *pc.Eval.Settings
	pc.Eval = pc.Eval.Nested(nil) // a copy, because a running statement may use the session's context
	pc.Eval.Settings, pc.Eval.Routines, settings.Domains = &settings, nil, nil
	return pc
}

func (h *functionHost) TableStats(ctx context.Context, table catalog.ID) *stats.Table {
	return h.srv.analyst.table(ctx, table)
}

// systemFunctions implements expr.System. Functions that read the catalog are in package sysfunc. Functions that use the
// session's state or ask other nodes are in this file.
type systemFunctions struct{ s *Session }

// CallSystem implements expr.System.
func (f systemFunctions) CallSystem(ec *expr.EvalContext, fn *expr.Function, args []types.Datum) (types.Datum, error) {
	if run := sessionFunctions[fn.Name]; run != nil {
		return run(f.s, ec, args)
	}
	if run := largeObjectFunctions[fn.Name]; run != nil {
		return run(f.s, ec, args)
	}
	if d, ok, err := sysfunc.New((*functionHost)(f.s)).Call(ec, fn, args); ok {
		return d, err
	}
	if d, ok, err := f.s.callAdvisory(ec, fn, args); ok {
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
		rows, err := sysfunc.New((*functionHost)(f.s)).DroppedObjects(ec)
		return &expr.RowSet{Rows: rows}, err
	case "pg_get_publication_tables":
		rows, err := sysfunc.New((*functionHost)(f.s)).PublicationTables(ec, args[0].Str())
		return &expr.RowSet{Rows: rows}, err
	case "pg_logical_slot_get_changes", "pg_logical_slot_get_binary_changes", "pg_logical_slot_peek_changes", "pg_logical_slot_peek_binary_changes":
		return f.s.slotChanges(fn.Name, args)
	case "ts_stat":
		return f.s.textSearchStatistics(ec, args)
	case "pg_listening_channels":
		return &expr.RowSet{Rows: f.s.listeningChannels()}, nil
	}
	if rows, ok := sysfunc.New((*functionHost)(f.s)).CallSet(ec, fn, args); ok {
		return &expr.RowSet{Rows: rows}, nil
	}
	return nil, sqlstate.Unsupported("function %s()", fn.Name)
}

// systemView returns the rows of a system view, for the function on which PostgreSQL defines the view.
func (s *Session) systemView(ec *expr.EvalContext, name string) (expr.SetIter, error) {
	coll, set := s.collection(), &expr.RowSet{}
	v, _ := coll.Source().Virtual().Relation(catalog.SchemaPgCatalog, name)
	return set, v.Scan(ec.Ctx, &catalog.VirtualEnv{Catalog: coll, Host: (*viewHost)(s)}, catalog.Lookup{}, func(row types.Row) error {
		set.Rows = append(set.Rows, slices.Clone(row))
		return nil
	})
}

// sessionFunctions are the functions that use the session's state or ask other nodes.
var sessionFunctions = map[string]func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"pg_notify":  (*Session).pgNotify,
	"ts_rewrite": (*Session).rewriteTextSearch,
	"pg_notification_queue_usage": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		usage := 0.0
		s.srv.eachSession(func(o *Session) { usage = max(usage, o.notices.Usage()) })
		return types.NewFloat(usage), nil
	},
	"pg_cancel_backend": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.signal(uint32(args[0].Int()), false)
	},
	"pg_terminate_backend": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.signal(uint32(args[0].Int()), true)
	},
	"pg_blocking_pids": func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.blockingPIDs(ec.Ctx, uint32(args[0].Int()))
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

	"pg_create_logical_replication_slot": (*Session).createLogicalSlot,
	"pg_drop_replication_slot":           (*Session).dropSlot,
	"pg_replication_slot_advance":        (*Session).advanceSlot,
	"pg_current_wal_lsn":                 (*Session).currentLSN,
	"pg_current_wal_insert_lsn":          (*Session).currentLSN,
	"pg_current_wal_flush_lsn":           (*Session).currentLSN,
	"pg_last_wal_receive_lsn":            notInRecovery,
	"pg_last_wal_replay_lsn":             notInRecovery,
	"pg_last_xact_replay_timestamp":      notInRecovery,

	"spanlite_current_of": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		key, t, err := s.currentRow(args)
		if t == nil || err != nil {
			return types.Null, err
		}
		return rowenc.Of(t).Tid(key), nil
	},
	"spanlite_current_partition": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		_, t, err := s.currentRow(args)
		if t == nil || err != nil {
			return types.Null, err
		}
		return types.NewOID(types.OID(t.ID)), nil
	},

	"pg_my_temp_schema": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return types.NewOID(types.OID(s.tempSchema)), nil
	},
	"pg_is_other_temp_schema": func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error) {
		return types.False, nil
	},
	"pg_trigger_depth": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return types.NewInt(int64(len(s.firing))), nil
	},
	"pg_conf_load_time":        (*Session).startTime,
	"pg_postmaster_start_time": (*Session).startTime,
}

func (s *Session) startTime(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	return types.NewInt(types.TimestampFromTime(s.srv.started)), nil
}

// resetStatements implements pg_stat_statements_reset([role, database, statement]).
func (s *Session) resetStatements(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	if !s.isSuperuser() {
		return types.Null, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function pg_stat_statements_reset")
	}
	var which StatementKey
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

// currentRow returns the current row of a cursor, for WHERE CURRENT OF. args are the cursor and the table. It returns the row's
// key and the table or partition that contains the row. If the table does not exist, both are nil.
func (s *Session) currentRow(args []types.Datum) (key keys.Key, t *catalog.Table, err error) {
	coll := s.collection()
	t = coll.Table(catalog.ID(args[1].OID()))
	if t == nil {
		return nil, nil, nil
	}
	if key, err = s.currentOf(args[0].Str(), t); err != nil {
		return nil, nil, err
	}
	id, _, _ := keys.DecodeTable(key)
	if part := coll.Table(catalog.ID(id)); part != nil {
		t = part
	}
	return key, t, nil
}
