package server

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/types"
)

// upgradePause is the time between two attempts to upgrade the catalog.
const upgradePause = 10 * time.Second

// upgradeCatalog converts the expressions and queries that earlier releases have stored. Nodes of these releases
// cannot read the new format, so it waits until all nodes have the present release.
func (n *Node) upgradeCatalog(ctx context.Context) {
	pause := time.NewTicker(upgradePause)
	defer pause.Stop()
	for {
		old := n.oldDatabases()
		if len(old) == 0 {
			return
		}
		if n.upgradedEverywhere(ctx) {
			for _, name := range old {
				if err := n.sql.Maintain(ctx, name, "REINDEX SYSTEM "+types.QuoteIdent(name)); err == nil {
					n.log.Info("definitions converted to the format of this release", "database", name)
				} else if ctx.Err() == nil {
					n.log.Warn("some definitions are still stored in the format of an earlier release", "database", name, "error", err)
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-pause.C:
		}
	}
}

// oldDatabases returns the names of the databases that have expressions or queries in the format of an earlier release.
func (n *Node) oldDatabases() (names []string) {
	s := n.catalog.Snapshot()
	seen := map[catalog.ID]bool{}
	for d := range s.All {
		id := d.Head().Database
		if seen[id] || !schemachange.IsOutdated(d) {
			continue
		}
		seen[id] = true
		if db, ok := s.ByID(id).(*catalog.Database); ok {
			names = append(names, db.Name)
		}
	}
	return names
}

// upgradedEverywhere reports whether all nodes of the cluster have the present release.
func (n *Node) upgradedEverywhere(ctx context.Context) bool {
	if n.registry.Refresh(ctx, n.dist) != nil {
		return false
	}
	for _, s := range n.registry.Snapshot() {
		if s.State != liveness.Decommissioned && s.Version != release {
			return false
		}
	}
	return true
}
