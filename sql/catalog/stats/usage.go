package stats

import (
	"github.com/spanlite/spanlite/sql/catalog"
)

// Usage is a copy of the activity of one or several nodes, for pg_stat_user_tables and similar views.
type Usage struct {
	Tables    map[catalog.ID]TableUsage    `json:"tables"`
	Indexes   []IndexUsage                 `json:"indexes"`
	Databases map[catalog.ID]DatabaseUsage `json:"databases"`
	// BlocksHit and BlocksRead are the numbers of blocks that the stores have found in their caches, and read from their disks.
	BlocksHit  int64 `json:"blocks_hit"`
	BlocksRead int64 `json:"blocks_read"`
}

// TableUsage contains the values of an Activity.
type TableUsage struct {
	Inserted int64 `json:"inserted"`
	Updated  int64 `json:"updated"`
	Deleted  int64 `json:"deleted"`
	Changed  int64 `json:"changed"`
	// Rows is the number of rows when the statistics were collected. Grown is the change since then.
	Rows         int64 `json:"rows"`
	Grown        int64 `json:"grown"`
	Analyses     int64 `json:"analyses"`
	AutoAnalyses int64 `json:"auto_analyses"`
	Analyzed     int64 `json:"analyzed"`
	AutoAnalyzed int64 `json:"auto_analyzed"`
	Vacuums      int64 `json:"vacuums"`
	Vacuumed     int64 `json:"vacuumed"`
}

// LiveRows estimates the current number of rows.
func (u TableUsage) LiveRows() int64 { return max(u.Rows+u.Grown, 0) }

// IndexUsage contains the values of a ScanActivity.
type IndexUsage struct {
	Index
	Scans    int64 `json:"scans"`
	Full     int64 `json:"full"`
	Rows     int64 `json:"rows"`
	FullRows int64 `json:"full_rows"`
}

// DatabaseUsage contains the values of a DatabaseActivity.
type DatabaseUsage struct {
	Sessions      int64 `json:"sessions"`
	Commits       int64 `json:"commits"`
	Rollbacks     int64 `json:"rollbacks"`
	Deadlocks     int64 `json:"deadlocks"`
	Returned      int64 `json:"returned"`
	Fetched       int64 `json:"fetched"`
	Inserted      int64 `json:"inserted"`
	Updated       int64 `json:"updated"`
	Deleted       int64 `json:"deleted"`
	SessionTime   int64 `json:"session_us"`
	ActiveTime    int64 `json:"active_us"`
	IdleInTxnTime int64 `json:"idle_in_txn_us"`
}

// Usage returns the current activity of the node.
func (c *Cache) Usage() *Usage {
	u := &Usage{Tables: map[catalog.ID]TableUsage{}, Databases: map[catalog.ID]DatabaseUsage{}}
	c.tables.Range(func(id, e any) bool {
		a, rows := &e.(*entry).Activity, int64(0)
		t, changed, grown := e.(*entry).since()
		if t != nil {
			rows = int64(t.Rows)
		}
		u.Tables[id.(catalog.ID)] = TableUsage{
			a.Inserted.Load(), a.Updated.Load(), a.Deleted.Load(), changed, rows, grown,
			a.Analyses.Load(), a.AutoAnalyses.Load(), a.Analyzed.Load(), a.AutoAnalyzed.Load(), a.Vacuums.Load(), a.Vacuumed.Load(),
		}
		return true
	})
	for i := range c.indexes {
		s := &c.indexes[i]
		s.mu.RLock()
		for x, a := range s.m {
			u.Indexes = append(u.Indexes, IndexUsage{x, a.Scans.Load(), a.Full.Load(), a.Rows.Load(), a.FullRows.Load()})
		}
		s.mu.RUnlock()
	}
	c.databases.Range(func(id, d any) bool {
		a := d.(*DatabaseActivity)
		u.Databases[id.(catalog.ID)] = DatabaseUsage{
			a.Sessions.Load(), a.Commits.Load(), a.Rollbacks.Load(), a.Deadlocks.Load(),
			a.Returned.Load(), a.Fetched.Load(), a.Inserted.Load(), a.Updated.Load(), a.Deleted.Load(),
			a.SessionTime.Load(), a.ActiveTime.Load(), a.IdleInTxnTime.Load(),
		}
		return true
	})
	return u
}

// Add adds the activity of another node.
func (u *Usage) Add(o *Usage) {
	for id, b := range o.Tables {
		a := u.Tables[id]
		a.Inserted += b.Inserted
		a.Updated += b.Updated
		a.Deleted += b.Deleted
		a.Changed += b.Changed
		a.Rows = max(a.Rows, b.Rows)
		a.Grown += b.Grown
		a.Analyses += b.Analyses
		a.AutoAnalyses += b.AutoAnalyses
		a.Analyzed = max(a.Analyzed, b.Analyzed)
		a.AutoAnalyzed = max(a.AutoAnalyzed, b.AutoAnalyzed)
		a.Vacuums += b.Vacuums
		a.Vacuumed = max(a.Vacuumed, b.Vacuumed)
		u.Tables[id] = a
	}
	u.Indexes = append(u.Indexes, o.Indexes...)
	u.BlocksHit += o.BlocksHit
	u.BlocksRead += o.BlocksRead
	for id, b := range o.Databases {
		a := u.Databases[id]
		a.Sessions += b.Sessions
		a.Commits += b.Commits
		a.Rollbacks += b.Rollbacks
		a.Deadlocks += b.Deadlocks
		a.Returned += b.Returned
		a.Fetched += b.Fetched
		a.Inserted += b.Inserted
		a.Updated += b.Updated
		a.Deleted += b.Deleted
		a.SessionTime += b.SessionTime
		a.ActiveTime += b.ActiveTime
		a.IdleInTxnTime += b.IdleInTxnTime
		u.Databases[id] = a
	}
}

// IndexesUsage has the total activity of each index.
type IndexesUsage map[Index]IndexUsage

// Of returns the activity of an index of t.
func (m IndexesUsage) Of(t *catalog.Table, x *catalog.Index) IndexUsage { return m[Index{t.ID, x.ID}] }

// Reads returns the complete scans of a table, and the sum of the other scans of its visible indexes.
func (m IndexesUsage) Reads(t *catalog.Table) IndexUsage {
	primary := m.Of(t, &t.Primary)
	sum := IndexUsage{Full: primary.Full, FullRows: primary.FullRows}
	for x := range t.AllIndexes {
		if !x.Hidden {
			used := m.Of(t, x)
			sum.Scans += used.Scans
			sum.Rows += used.Rows
		}
	}
	return sum
}

// ByIndex returns the total activity of each index.
func (u *Usage) ByIndex() IndexesUsage {
	m := make(IndexesUsage, len(u.Indexes))
	for _, b := range u.Indexes {
		a := m[b.Index]
		a.Index = b.Index
		a.Scans += b.Scans
		a.Full += b.Full
		a.Rows += b.Rows
		a.FullRows += b.FullRows
		m[b.Index] = a
	}
	return m
}
