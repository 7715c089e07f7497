package server

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange"
)

// upgradePause is the time between two attempts to upgrade the catalog.
const upgradePause = 10 * time.Second

// upgradeCatalog converts the expressions and queries that earlier releases have stored. Nodes of these releases
// cannot read the new format, so it waits until the upgrade is finalised.
func (n *Node) upgradeCatalog(ctx context.Context) {
	if n.version.Version() < n.cfg.MaxVersion {
		select {
		case <-n.finalized:
		case <-ctx.Done():
			return
		}
	}
	pause := time.NewTicker(upgradePause)
	defer pause.Stop()
	for {
		old := n.oldDatabases()
		if len(old) == 0 {
			return
		}
		for _, name := range old {
			if err := n.sql.Maintain(ctx, name, "REINDEX SYSTEM "+quote.Ident(name)); err == nil {
				n.log.Info("the definitions of a database are converted to the format of this release", "database", name)
			} else if ctx.Err() == nil {
				n.log.Warn("some definitions of a database keep the format of an earlier release; they still work, and the node retries", "database", name, "error", err)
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
