// Package backend declares what the console needs from its node. The node imports this package and not the console, so that a
// program without a console does not link it.
package backend

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/server/login"
)

// Rights says what a role may do in the console. Each value includes the lower ones.
type Rights int

// These are the levels of rights in the web console. Members of pg_monitor have the level Look, and can view the pages. Superusers have the
// level Act, and can also run actions such as draining a node.
const (
	None Rights = iota
	Look
	Act
)

// Node is what the console needs from its node.
type Node interface {
	// Dial opens an SQL connection for a browser. The node closes it when it drains or stops.
	Dial(peer pgwire.Peer) (*pgwire.Pipe, error)
	// Logins returns the node's authenticator, for single sign-on.
	Logins() *login.Authenticator
	// RoleWithoutPassword returns the role as which a browser can log in without a password, or "".
	RoleWithoutPassword(peer pgwire.Peer) string
	// Rights looks up a role, and returns a function that reports the current rights of this role, even after a rename. The function
	// returns None once the role may not log in, or its password has changed or expired. Rights needs no quorum. But a node without
	// a catalog lease may have missed a change of the role, so only root may act there.
	Rights(ctx context.Context, role string) func() Rights
	// Status returns the state of the cluster, in the JSON form that the type Status in web/src/api.ts declares. It needs no quorum.
	Status(ctx context.Context) (any, error)
	// Drain, Decommission and Recommission start the operation of the same name on a node. They return before the operation has finished.
	Drain(ctx context.Context, node uint32) error
	Decommission(ctx context.Context, node uint32) error
	Recommission(ctx context.Context, node uint32) error
	// Audit records in the audit log that a role has asked to drain, decommission or recommission a node.
	Audit(role string, peer pgwire.Peer, action string, node uint32)
}

// PeerOf returns the address and TLS state of the client of an HTTP request. The address is always a TCP address, even if it cannot be
// parsed, because pgwire skips authentication for other kinds of connections.
func PeerOf(r *http.Request) pgwire.Peer {
	addr, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value matches no address of an access rule
	return pgwire.NewPeer(net.TCPAddrFromAddrPort(addr), r.TLS)
}
