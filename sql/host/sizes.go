package host

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/observe"
)

// measurementAge is how long a node reuses the measured sizes. A query such as psql's \dt+ asks for them once for each table.
const measurementAge = 2 * time.Second

// measurement has the sizes from all nodes that have answered.
type measurement struct {
	sizes stats.Stored
	at    time.Time
}

// size returns the size of a table.
func (node *Node) size(ctx context.Context, t *catalog.Table) stats.Size {
	m := node.measured.Load()
	if m == nil || time.Since(m.at) > measurementAge {
		m = &measurement{sizes: stats.Stored{}}
		for _, reply := range node.statistics(ctx, observe.StatisticsRequest{Stored: true}) {
			for table, indexes := range reply.Stored {
				for index, bytes := range indexes {
					m.sizes.Add(uint32(table), index, bytes)
				}
			}
		}
		if m.at = time.Now(); ctx.Err() == nil {
			node.measured.Store(m)
		}
	}
	return stats.Size{Table: t, Estimates: node.Queries.Analyst.Table(ctx, t.ID), Stored: m.sizes[t.ID]}
}
