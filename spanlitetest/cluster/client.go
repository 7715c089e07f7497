package cluster

import (
	"context"
	"net"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
)

// baseConfig is parsed once, because parsing looks for files on the real disk.
var baseConfig = sync.OnceValues(func() (*pgconn.Config, error) {
	return pgconn.ParseConfig("host=h port=1 user=root sslmode=disable")
})

// ConnConfig returns a configuration with which a client on the host ClientName connects to a database on a node.
func (c *Cluster) ConnConfig(node int, database string) (*pgconn.Config, error) {
	base, err := baseConfig()
	if err != nil {
		return nil, err
	}
	cfg := base.Copy()
	cfg.Host, cfg.Database, cfg.TLSConfig, cfg.Fallbacks = HostName(node), database, nil, nil
	cfg.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return c.clients[node-1].Dial(ctx, sqlAddr(node))
	}
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	return cfg, nil
}
