package cluster

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/spanlite/spanlite/pgwire/client"
)

// connectTimeout is how long a client waits for one node before it tries the next.
const connectTimeout = 2 * time.Second

// DB returns a new connection pool with the configuration of Config. It is closed with the cluster. The pool checks a connection
// before each use, so a statement fails only if a fault meets the statement or its transaction.
func (c *Cluster) DB(nodes ...int) *sql.DB {
	never := func(context.Context, stdlib.ShouldPingParams) bool { return false } // the ping of pgx has no timeout
	cfg := c.Config(nodes...)
	check := func(ctx context.Context, conn *pgx.Conn) error {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		if cfg.ValidateConnect != nil && cfg.ValidateConnect(ctx, conn.PgConn()) != nil || conn.Ping(ctx) != nil {
			return driver.ErrBadConn
		}
		return nil
	}
	db := stdlib.OpenDB(*cfg, stdlib.OptionShouldPing(never), stdlib.OptionResetSession(check))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pools = append(c.pools, db)
	return db
}

// Config returns a configuration with which pgx connects to the database defaultdb as root. A new connection tries the nodes in
// the given order, for at most 2 s each. Without arguments, it tries all nodes. If there is a choice, it skips nodes that
// have noticed that they are cut off from the majority, as the health check of a load balancer does.
func (c *Cluster) Config(nodes ...int) *pgx.ConnConfig {
	if len(nodes) == 0 {
		nodes = c.all()
	}
	cfg := c.client.Copy()
	cfg.Host, cfg.ConnectTimeout = HostName(nodes[0]), connectTimeout
	for _, node := range nodes[1:] {
		cfg.Fallbacks = append(cfg.Fallbacks, &pgconn.FallbackConfig{Host: HostName(node), Port: cfg.Port})
		cfg.ValidateConnect = c.avoidMinority
	}
	return cfg
}

func (c *Cluster) avoidMinority(_ context.Context, conn *pgconn.PgConn) error {
	node, err := nodeAt(conn.Conn().RemoteAddr().String())
	if err != nil {
		return err
	}
	if n := c.Node(node); n != nil && n.CutOff() {
		return fmt.Errorf("node %d is cut off from the majority", node)
	}
	return nil
}

// nodeAt returns the number of the node that has an address.
func nodeAt(addr string) (int, error) {
	host, _, _ := strings.Cut(addr, ":")
	return strconv.Atoi(strings.TrimPrefix(host, "n"))
}

// newClientConfig returns the part of Config that is the same for all nodes.
func (c *Cluster) newClientConfig() (*pgx.ConnConfig, error) {
	cfg, err := client.Config("root", "defaultdb", nil)
	if err != nil {
		return nil, err
	}
	cfg.DialFunc = func(ctx context.Context, _, addr string) (net.Conn, error) {
		node, err := nodeAt(addr)
		if err != nil {
			return nil, err
		}
		return c.dial(ctx, node)
	}
	return cfg, nil
}

// dial connects to the SQL address of a node, from the host ClientName. It ends with the cluster, because pgx dials in the
// background to cancel statements, and a bubble must not end while a goroutine waits for time to pass.
func (c *Cluster) dial(ctx context.Context, node int) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	return c.member(node).clients.Dial(ctx, sqlAddr(node))
}
