package server

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/server/console/backend"
	"github.com/spanlite/spanlite/server/login"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
)

// consoleNode gives the console access to a node.
type consoleNode struct{ n *Node }

// Dial implements backend.Node.
func (c consoleNode) Dial(peer pgwire.Peer) (*pgwire.Pipe, error) {
	if c.n.proc.draining.Load() {
		return nil, errDraining
	}
	return c.n.clients.wire.Dial(peer), nil
}

// Logins implements backend.Node.
func (c consoleNode) Logins() *login.Authenticator { return c.n.gateway.auth }

// RoleWithoutPassword implements backend.Node.
func (c consoleNode) RoleWithoutPassword(peer pgwire.Peer) string {
	role := cmp.Or(peer.Certificate, sql.RootUser)
	ch, err := c.Logins().Challenge(pgwire.Login{User: role, Database: sql.DefaultDatabase, Peer: peer})
	if err != nil || ch.Method != pgwire.Trust && ch.Method != pgwire.Certificate {
		return ""
	}
	return role
}

// Rights implements backend.Node.
func (c consoleNode) Rights(ctx context.Context, name string) func() backend.Rights {
	roles := func() *catalog.Collection { return catalog.NewCollection(c.n.gateway.catalog, nil, nil) }
	role, err := roles().Role(ctx, name)
	return func() backend.Rights {
		if err != nil {
			return backend.None
		}
		now := roles()
		present, _ := now.ByID(role.ID).(*catalog.Role)
		switch {
		case present == nil || !present.Login || present.Password != role.Password || present.Lockouts != role.Lockouts:
			return backend.None
		case present.Password != "" && login.Expired(present, c.n.disk.clock.Date()):
			return backend.None
		case now.Rights().IsSuperuser(role.ID):
			return backend.Act
		case now.Rights().HasRightsOf(role.ID, catalog.RoleMonitor):
			return backend.Look
		}
		return backend.None
	}
}

// Status implements backend.Node.
func (c consoleNode) Status(ctx context.Context) (any, error) {
	nodes, err := c.n.cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(n NodeInfo) bool { return n.State == liveness.Decommissioned.String() })
	return map[string]any{
		"node": c.n.net.identity.Node, "cluster": c.n.ClusterID(), "version": release, "nodes": nodes, "findings": c.n.diagnosis.findings(ctx),
	}, nil
}

// Drain implements backend.Node.
func (c consoleNode) Drain(ctx context.Context, node uint32) error {
	_, err := c.n.admin.handleDrain(ctx, nodeRequest{keys.NodeID(node)})
	return err
}

// Decommission implements backend.Node.
func (c consoleNode) Decommission(ctx context.Context, node uint32) error {
	n, id := c.n, keys.NodeID(node)
	if _, err := n.admin.handleDecommission(ctx, decommissionRequest{nodeRequest: nodeRequest{id}}); err != nil {
		return err
	}
	n.proc.spawn(func(ctx context.Context) { n.admin.finishDecommission(ctx, id) })
	return nil
}

// Recommission implements backend.Node.
func (c consoleNode) Recommission(ctx context.Context, node uint32) error {
	_, err := c.n.admin.handleRecommission(ctx, nodeRequest{keys.NodeID(node)})
	return err
}

// Audit implements backend.Node.
func (c consoleNode) Audit(role string, peer pgwire.Peer, action string, node uint32) {
	c.n.gateway.audit.Record(role, "console action", slog.String("user", role), slog.String("client", peer.Addr.String()),
		slog.String("action", action), slog.String("subject", keys.NodeID(node).String()))
}
