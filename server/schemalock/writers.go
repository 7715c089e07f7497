package schemalock

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/sql/catalog"
)

// AwaitWriters calls Config.Writers on every node that may use the catalog, after the node has updated its snapshot. The cluster
// version must have clusterversion.Journal.
func (m *Manager) AwaitWriters(ctx context.Context, database catalog.ID) error {
	targets, err := m.CatalogUsers(ctx, m.catalog)
	if err != nil {
		return err
	}
	if err := m.catalog.Refresh(ctx); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	generation := m.catalog.Generation()
	group.Go(func() error { return m.cfg.Writers(ctx, database, generation) })
	for _, to := range targets {
		group.Go(func() error { return m.drainedAt(ctx, to, database, callWriters, database, func() bool { return false }) })
	}
	return group.Wait()
}

func (m *Manager) handleWriters(ctx context.Context, database catalog.ID) (lockReply, error) {
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	if err := m.catalog.Refresh(ctx); err != nil {
		return lockReply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	return lockReply{Drained: m.cfg.Writers(ctx, database, m.catalog.Generation()) == nil}, nil
}
