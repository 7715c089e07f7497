package web

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/server/console/backend"
	"github.com/spanlite/spanlite/server/internal/diagnosis"
	"github.com/spanlite/spanlite/server/internal/drain"
	"github.com/spanlite/spanlite/server/internal/lifecycle"
	"github.com/spanlite/spanlite/server/internal/sqllayer"
	"github.com/spanlite/spanlite/server/login"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/server/version"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Commands has the administrative commands that the console offers. admin.Service implements it.
type Commands interface {
	Drain(ctx context.Context, node uint32) error
	Decommission(ctx context.Context, node uint32) error
	Recommission(ctx context.Context, node uint32) error
}

// Node holds the components of a fully started node that its HTTP pages use. It implements backend.Node for the web console.
type Node struct {
	State     *lifecycle.State
	Cluster   *topology.View
	SQL       *sqllayer.Layer
	Wire      *pgwire.Server
	Drainer   *drain.Drainer
	Diagnosis *diagnosis.Collector
	Commands
	// Console returns the pages of the console. It is nil in a node without one.
	Console func(backend.Node) map[string]http.Handler
}

// Dial implements backend.Node.
func (n *Node) Dial(peer pgwire.Peer) (*pgwire.Pipe, error) {
	if n.State.Draining.Load() {
		return nil, lifecycle.ErrDraining
	}
	return n.Wire.Dial(peer), nil
}

// Logins implements backend.Node.
func (n *Node) Logins() *login.Authenticator { return n.SQL.Auth }

// RoleWithoutPassword implements backend.Node.
func (n *Node) RoleWithoutPassword(peer pgwire.Peer) string {
	role := cmp.Or(peer.Certificate, sql.RootUser)
	ch, err := n.Logins().KnownChallenge(pgwire.Login{User: role, Database: sql.DefaultDatabase, Peer: peer})
	if err != nil || ch.Method != pgwire.Trust && ch.Method != pgwire.Certificate {
		return ""
	}
	return role
}

// Rights implements backend.Node.
func (n *Node) Rights(ctx context.Context, name string) func() backend.Rights {
	roles := func() *catalog.Collection { return catalog.NewCollection(n.SQL.Catalog, nil, nil) }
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
		case present.Password != "" && login.Expired(present, n.Cluster.Clock.Date()):
			return backend.None
		case now.Rights().IsSuperuser(role.ID) && (role.ID == catalog.RoleRoot || n.SQL.Catalog.Check() == nil):
			return backend.Act
		case now.Rights().HasRightsOf(role.ID, catalog.RoleMonitor):
			return backend.Look
		}
		return backend.None
	}
}

// Status implements backend.Node.
func (n *Node) Status(ctx context.Context) (any, error) {
	nodes, err := n.Cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(n topology.NodeInfo) bool { return n.State == liveness.Decommissioned.String() })
	return map[string]any{
		"node": n.Cluster.Identity.Node, "cluster": n.Cluster.Identity.Cluster.String(), "version": version.Release, "nodes": nodes, "findings": n.Diagnosis.Findings(ctx),
	}, nil
}

// Audit implements backend.Node.
func (n *Node) Audit(role string, peer pgwire.Peer, action string, node uint32) {
	n.SQL.Audit.Record(role, "console action", slog.String("user", role), slog.String("client", peer.Addr.String()),
		slog.String("action", action), slog.String("subject", keys.NodeID(node).String()))
}
