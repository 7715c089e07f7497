package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the cumulative statistics (chapter 28.2 of PostgreSQL's manual): the operations on tables, indexes and
// databases since each node started, and pg_stat_statements. Spanlite has no shared buffers, so the block counts are zero.

// extensionRelations are the views of the extension pg_stat_statements. They exist even if the extension is not installed (see
// catalog.StatementStatistics). PostgreSQL assigns no fixed OIDs to them.
var extensionRelations = []definition{
	{"pg_catalog", "pg_stat_statements", 15905, 'v', 15906, 15909, "userid 26,dbid 26,toplevel 16,queryid 20,query 25,plans 20,total_plan_time 701,min_plan_time 701,max_plan_time 701,mean_plan_time 701,stddev_plan_time 701,calls 20,total_exec_time 701,min_exec_time 701,max_exec_time 701,mean_exec_time 701,stddev_exec_time 701,rows 20,shared_blks_hit 20,shared_blks_read 20,shared_blks_dirtied 20,shared_blks_written 20,local_blks_hit 20,local_blks_read 20,local_blks_dirtied 20,local_blks_written 20,temp_blks_read 20,temp_blks_written 20,blk_read_time 701,blk_write_time 701,temp_blk_read_time 701,temp_blk_write_time 701,wal_records 20,wal_fpi 20,wal_bytes 1700,jit_functions 20,jit_generation_time 701,jit_inlining_count 20,jit_inlining_time 701,jit_optimization_count 20,jit_optimization_time 701,jit_emission_count 20,jit_emission_time 701"},
	{"pg_catalog", "pg_stat_statements_info", 15907, 'v', 15908, 15911, "dealloc 20,stats_reset 1184"},
}

// allRelations are the definitions of all system relations.
var allRelations = slices.Concat(definitions, extensionRelations)

// Statement is a row of pg_stat_statements. Times are in milliseconds.
type Statement struct {
	User, Database                   catalog.ID
	ID                               int64
	Text                             string
	Known                            bool // the reader may see the text
	Calls, Rows                      int64
	Total, Min, Max, Mean, Deviation float64
}

// setZero sets the remaining numeric columns to 0. They count things that Spanlite does not have.
func (r *reader) setZero() {
	for i := range r.rel.virtual.Columns {
		c := &r.rel.virtual.Columns[i]
		if !r.row[i].IsNull() {
			continue
		}
		switch c.Type.OID {
		case types.OIDInt8:
			r.row[i] = number(0)
		case types.OIDFloat8:
			r.row[i] = float(0)
		}
	}
}

func pgStatStatements(r *reader) {
	h := r.host()
	if h == nil {
		return
	}
	r.fail(h.Statistics().StatementStatistics(callback(r, func(s Statement) {
		r.setZero()
		r.set("userid", oid(s.User))
		r.set("dbid", oid(s.Database))
		r.set("toplevel", boolean(true))
		r.set("queryid", types.Null)
		r.set("query", text("<insufficient privilege>"))
		if s.Known {
			r.set("queryid", number(s.ID))
			r.set("query", text(s.Text))
		}
		r.set("calls", number(s.Calls))
		r.set("total_exec_time", float(s.Total))
		r.set("min_exec_time", float(s.Min))
		r.set("max_exec_time", float(s.Max))
		r.set("mean_exec_time", float(s.Mean))
		r.set("stddev_exec_time", float(s.Deviation))
		r.set("rows", number(s.Rows))
		r.set("wal_bytes", types.NewNumeric(types.Numeric{}))
		r.emit()
	})))
}

func pgStatStatementsInfo(r *reader) {
	h := r.host()
	if h == nil {
		return
	}
	count, since := h.Statistics().StatementEvictions()
	r.set("dealloc", number(count))
	r.set("stats_reset", timestamp(since))
	r.emit()
}

// eachUsed calls f for each table of the database. It passes the table's usage counts, and those of all indexes.
func eachUsed(r *reader, f func(*catalog.Table, stats.TableUsage, stats.IndexesUsage)) {
	h := r.host()
	if h == nil {
		return
	}
	u := h.Statistics().Usage()
	indexes := u.ByIndex()
	r.tables("relid", "relname", func(t *catalog.Table) {
		f(t, u.Tables[t.ID], indexes)
	})
}

// setTable sets the columns that identify a table.
func (r *reader) setTable(t *catalog.Table) {
	r.set("relid", oid(t.ID))
	r.set("schemaname", text(r.cat.SchemaName(t.Schema)))
	r.set("relname", text(t.Name))
}

func micros(us int64) types.Datum {
	if us == 0 {
		return types.Null
	}
	return types.NewInt(us)
}

func pgStatTables(r *reader) {
	eachUsed(r, func(t *catalog.Table, u stats.TableUsage, indexes stats.IndexesUsage) {
		r.setZero()
		r.setTable(t)
		reads := indexes.Reads(t)
		r.set("seq_scan", number(reads.Full))
		r.set("seq_tup_read", number(reads.FullRows))
		r.set("idx_scan", types.Null)
		r.set("idx_tup_fetch", types.Null)
		for x := range t.AllIndexes {
			if !x.Hidden {
				r.set("idx_scan", number(reads.Scans))
				r.set("idx_tup_fetch", number(reads.Rows))
			}
		}
		r.set("n_tup_ins", number(u.Inserted))
		r.set("n_tup_upd", number(u.Updated))
		r.set("n_tup_del", number(u.Deleted))
		r.set("n_live_tup", number(u.LiveRows()))
		r.set("n_mod_since_analyze", number(u.Changed))
		r.set("last_analyze", micros(u.Analyzed))
		r.set("last_autoanalyze", micros(u.AutoAnalyzed))
		r.set("analyze_count", number(u.Analyses))
		r.set("autoanalyze_count", number(u.AutoAnalyses))
		r.emit()
	})
}

func pgStatIndexes(r *reader) {
	eachUsed(r, func(t *catalog.Table, _ stats.TableUsage, indexes stats.IndexesUsage) {
		for x := range t.AllIndexes {
			if x.Hidden {
				continue
			}
			used := indexes.Of(t, x)
			r.setZero()
			r.setTable(t)
			r.set("indexrelid", oid(x.OID))
			r.set("indexrelname", text(x.Name))
			if _, ok := r.rel.ord["idx_scan"]; ok {
				r.set("idx_scan", number(used.Scans))
				r.set("idx_tup_read", number(used.Rows))
				r.set("idx_tup_fetch", number(used.Rows))
			}
			r.emit()
		}
	})
}

func pgStatioTables(r *reader) {
	r.tables("relid", "relname", func(t *catalog.Table) {
		r.setZero()
		r.setTable(t)
		for _, c := range []string{"toast_blks_read", "toast_blks_hit", "tidx_blks_read", "tidx_blks_hit"} {
			r.set(c, types.Null)
		}
		r.emit()
	})
}

func pgStatioSequences(r *reader) {
	r.relations("relid", "relname", func(rel catalog.Relation) {
		if rel.RelKind() != 'S' {
			return
		}
		r.setZero()
		r.set("relid", oid(rel.Head().ID))
		r.set("schemaname", text(r.cat.SchemaName(rel.Head().Schema)))
		r.set("relname", text(rel.Head().Name))
		r.emit()
	})
}

func pgStatDatabase(r *reader) {
	h := r.host()
	if h == nil {
		return
	}
	backends := map[catalog.ID]int64{}
	eachOfHost(r, Host.Activity, func(a Activity) { backends[catalog.ID(a.DatabaseID)]++ })
	if r.err != nil {
		return
	}
	u := h.Statistics().Usage()
	const msPerMicro = 1e-3
	each(r, func(d *catalog.Database) {
		used := u.Databases[d.ID]
		r.setZero()
		r.set("datid", oid(d.ID))
		r.set("datname", text(d.Name))
		r.set("numbackends", number(backends[d.ID]))
		r.set("xact_commit", number(used.Commits))
		r.set("xact_rollback", number(used.Rollbacks))
		r.set("tup_returned", number(used.Returned))
		r.set("tup_fetched", number(used.Fetched))
		r.set("tup_inserted", number(used.Inserted))
		r.set("tup_updated", number(used.Updated))
		r.set("tup_deleted", number(used.Deleted))
		r.set("deadlocks", number(used.Deadlocks))
		r.set("checksum_failures", types.Null)
		r.set("session_time", float(float64(used.SessionTime)*msPerMicro))
		r.set("active_time", float(float64(used.ActiveTime)*msPerMicro))
		r.set("idle_in_transaction_time", float(float64(used.IdleInTxnTime)*msPerMicro))
		r.set("sessions", number(used.Sessions))
		r.emit()
	})
}

// noActivity emits the only row of a view about a background process of PostgreSQL. Its counters are 0, because a node has no
// such process. Monitoring tools expect the row.
func noActivity(r *reader) {
	for i, c := range r.rel.virtual.Columns {
		switch c.Type.OID {
		case types.OIDInt8:
			r.row[i] = types.NewInt(0)
		case types.OIDFloat8:
			r.row[i] = types.NewFloat(0)
		case types.OIDNumeric:
			r.row[i] = types.NewNumeric(types.NumericFromInt(0))
		}
	}
	r.emit()
}
