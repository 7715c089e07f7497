package system

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the cumulative statistics (chapter 28.2 of PostgreSQL's manual): the operations on tables, indexes and
// databases since each node started, and pg_stat_statements. The stores do not count blocks by table, so
// these counts are zero.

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

func pgStatStatements(r *reader) {
	h := r.host()
	if h == nil {
		return
	}
	r.fail(h.Statistics().StatementStatistics(callback(r, func(s Statement) {
		row := pgStatStatementsRow{
			userid: oid(s.User), dbid: oid(s.Database), toplevel: boolean(true), query: text("<insufficient privilege>"),
			calls: number(s.Calls), totalExecTime: float(s.Total), minExecTime: float(s.Min), maxExecTime: float(s.Max),
			meanExecTime: float(s.Mean), stddevExecTime: float(s.Deviation), rows: number(s.Rows),
		}
		if s.Known {
			row.queryid = number(s.ID)
			row.query = text(s.Text)
		}
		row.emit(r)
	})))
}

func pgStatStatementsInfo(r *reader) {
	h := r.host()
	if h == nil {
		return
	}
	count, since := h.Statistics().StatementEvictions()
	pgStatStatementsInfoRow{dealloc: number(count), statsReset: timestamp(since)}.emit(r)
}

// eachUsed calls f for each table of the database. It passes the table's usage counts, and those of all indexes.
func eachUsed(r *reader, f func(*catalog.Table, stats.TableUsage, stats.IndexesUsage)) {
	h := r.host()
	if h == nil {
		return
	}
	u, ok := r.env.Collected.(*collectedUsage)
	if !ok {
		all := h.Statistics().Usage()
		u = &collectedUsage{all.Tables, all.ByIndex()}
		r.env.Collected = u
	}
	r.tables("relid", "relname", func(t *catalog.Table) {
		f(t, u.tables[t.ID], u.indexes)
	})
}

// collectedUsage is VirtualEnv.Collected. The counts come from all nodes, for all tables. A join may look up each table separately.
type collectedUsage struct {
	tables  map[catalog.ID]stats.TableUsage
	indexes stats.IndexesUsage
}

func micros(us int64) types.Datum {
	if us == 0 {
		return types.Null
	}
	return types.NewInt(us)
}

func pgStatTables(r *reader) {
	eachUsed(r, func(t *catalog.Table, u stats.TableUsage, indexes stats.IndexesUsage) {
		row := pgStatAllTablesRow{
			relid: oid(t.ID), schemaname: text(r.cat.SchemaName(t.Schema)), relname: text(t.Name), nTupIns: number(u.Inserted),
			nTupUpd: number(u.Updated), nTupDel: number(u.Deleted), nLiveTup: number(u.LiveRows()), nModSinceAnalyze: number(u.Changed),
			lastAnalyze: micros(u.Analyzed), lastAutoanalyze: micros(u.AutoAnalyzed), analyzeCount: number(u.Analyses),
			autoanalyzeCount: number(u.AutoAnalyses), lastVacuum: micros(u.Vacuumed), vacuumCount: number(u.Vacuums),
		}
		reads := indexes.Reads(t)
		row.seqScan = number(reads.Full)
		row.seqTupRead = number(reads.FullRows)
		for x := range t.AllIndexes {
			if !x.Hidden {
				row.idxScan = number(reads.Scans)
				row.idxTupFetch = number(reads.Rows)
			}
		}
		row.emit(r)
	})
}

func pgStatIndexes(r *reader) {
	eachUsed(r, func(t *catalog.Table, _ stats.TableUsage, indexes stats.IndexesUsage) {
		for x := range t.AllIndexes {
			if x.Hidden {
				continue
			}
			used := indexes.Of(t, x)
			pgStatAllIndexesRow{
				relid: oid(t.ID), schemaname: text(r.cat.SchemaName(t.Schema)), relname: text(t.Name), indexrelid: oid(x.OID),
				indexrelname: text(x.Name), idxScan: number(used.Scans), idxTupRead: number(used.Rows), idxTupFetch: number(used.Rows),
			}.emit(r)
		}
	})
}

func pgStatioTables(r *reader) {
	r.tables("relid", "relname", func(t *catalog.Table) {
		pgStatioAllTablesRow{relid: oid(t.ID), schemaname: text(r.cat.SchemaName(t.Schema)), relname: text(t.Name)}.emit(r)
	})
}

func pgStatioSequences(r *reader) {
	r.relations("relid", "relname", func(rel catalog.Relation) {
		if rel.RelKind() != 'S' {
			return
		}
		pgStatioAllSequencesRow{
			relid: oid(rel.Head().ID), schemaname: text(r.cat.SchemaName(rel.Head().Schema)), relname: text(rel.Head().Name),
		}.emit(r)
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
	const msPerMicro, rowsPerBlock = 1e-3, 64
	each(r, func(d *catalog.Database) {
		used := u.Databases[d.ID]
		// The stores count the blocks of all databases together. They do not count reads from the row cache and the memtables, so
		// the database's own rows stand for these hits. PostgreSQL would visit a block for each row that an index finds.
		hits := u.BlocksHit + used.Fetched + (used.Returned-used.Fetched+rowsPerBlock-1)/rowsPerBlock
		pgStatDatabaseRow{
			blksHit: number(hits), blksRead: number(u.BlocksRead),
			datid: oid(d.ID), datname: text(d.Name), numbackends: number(backends[d.ID]), xactCommit: number(used.Commits),
			xactRollback: number(used.Rollbacks), tupReturned: number(used.Returned), tupFetched: number(used.Fetched),
			tupInserted: number(used.Inserted), tupUpdated: number(used.Updated), tupDeleted: number(used.Deleted),
			deadlocks: number(used.Deadlocks), sessionTime: float(float64(used.SessionTime) * msPerMicro),
			activeTime: float(float64(used.ActiveTime) * msPerMicro), idleInTransactionTime: float(float64(used.IdleInTxnTime) * msPerMicro),
			sessions: number(used.Sessions),
		}.emit(r)
	})
}

// noActivity emits the only row of a view about a background process of PostgreSQL. Its counters are 0, because a node has no
// such process. Monitoring tools expect the row.
func noActivity(r *reader) { r.emit() }

func pgStatioIndexes(r *reader) {
	r.tables("relid", "relname", func(t *catalog.Table) {
		for x := range t.AllIndexes {
			if !x.Hidden {
				pgStatioAllIndexesRow{
					relid: oid(t.ID), schemaname: text(r.cat.SchemaName(t.Schema)), relname: text(t.Name), indexrelid: oid(x.OID), indexrelname: text(x.Name),
				}.emit(r)
			}
		}
	})
}

// nullableCounters are NULL, and not 0, if they do not apply.
var nullableCounters = strings.Fields("queryid idx_scan idx_tup_fetch toast_blks_read toast_blks_hit tidx_blks_read tidx_blks_hit checksum_failures")

// zeroCounter is like zeroOf, for a relation with source.counters.
func zeroCounter(c catalog.Column) types.Datum {
	switch t := c.Type.OID; {
	case slices.Contains(nullableCounters, c.Name):
	case t == types.OIDInt8:
		return number(0)
	case t == types.OIDFloat8:
		return float(0)
	case t == types.OIDNumeric:
		return types.NewNumeric(types.NumericFromInt(0))
	}
	return types.Null
}
