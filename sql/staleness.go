package sql

import (
	"cmp"
	"math"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/settings"
)

// This file implements the setting and the table option max_staleness. A stale statement is an ordinary statement with an older
// snapshot, so that the nearest replica can serve it. In contrast to AS OF SYSTEM TIME, it uses the present catalog and cached plans.

// staleAgeMax limits the age of a stale snapshot, whatever max_staleness permits. Half of Config.GCTTL is another limit.
const staleAgeMax = time.Minute

// takeSnapshot starts a statement in the open transaction. Its snapshot is as old as max_staleness permits.
func (s *Session) takeSnapshot(c *compiled) {
	t, clock := s.txn.kv, s.srv.cfg.DB.Clock()
	// The clock of a writer may be ahead of this one, so its commit may look more recent than it is.
	age := min(s.stalenessOf(c), staleAgeMax, cmp.Or(s.srv.cfg.GCTTL/2, staleAgeMax)) - clock.MaxOffset()
	if age <= 0 {
		t.StepStatement()
		return
	}
	t.StepStale(max(clock.Now().Add(-age), s.lastWrite, s.srv.cfg.Catalog.Snapshot().TablesValidFrom(clock)))
}

// noteWrite makes all later snapshots of the session include the writes that it has committed.
func (s *Session) noteWrite() { s.lastWrite = s.srv.cfg.DB.Now() }

// stalenessOf returns how stale the snapshot of a statement may be.
func (s *Session) stalenessOf(c *compiled) time.Duration {
	switch {
	case s.txn.block == blockNone && onlyReadsTables(c.plan):
		return max(s.vars.MaxStaleness, c.staleness)
	case s.vars.MaxStaleness > 0 && s.staysReadOnly():
		return s.vars.MaxStaleness
	}
	return 0
}

// staysReadOnly reports whether the transaction is read-only until its end. The end of a savepoint restores the earlier mode.
func (s *Session) staysReadOnly() bool {
	return s.readOnly() && (len(s.txn.savepoints) == 0 || s.txn.savepoints[0].readOnly)
}

// onlyReadsTables reports whether a statement reads the tables of its plan, and neither reads nor changes anything else.
func onlyReadsTables(p *plan.Physical) bool {
	return p.Kind == plan.KindSelect && len(p.Tables) > 0 && !mayWrite(p) && !p.AsksSession
}

// tableStaleness returns the lowest max_staleness of the tables. The result is meaningless if there are none.
func tableStaleness(coll *catalog.Collection, tables []*catalog.Table) time.Duration {
	least := time.Duration(math.MaxInt64)
	for _, t := range tables {
		least = min(least, ownStaleness(coll, t))
	}
	return least
}

// ownStaleness returns the option max_staleness of a table. A partition without the option has that of its parent.
func ownStaleness(coll *catalog.Collection, t *catalog.Table) time.Duration {
	for ; t != nil; t = coll.Table(t.Parent) {
		for _, o := range t.Options {
			if o.Name == settings.StalenessOption {
				d, _ := settings.ParseStaleness(o.Value) // checked by CREATE and ALTER
				return d
			}
		}
	}
	return 0
}
