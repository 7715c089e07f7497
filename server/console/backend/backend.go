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

// Members of pg_monitor may look, and superusers may act.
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
	// Rights looks up a role. The result returns the present rights of this role, also after a rename. These are None
	// once the role may not log in, or its password has changed or expired. It needs no quorum.
	Rights(ctx context.Context, role string) func() Rights
	// Status returns the type Status of web/src/api.ts. It needs no quorum.
	Status(ctx context.Context) (any, error)
	// Drain, Decommission and Recommission start the operation of the same name. It continues after the call.
	Drain(ctx context.Context, node uint32) error
	Decommission(ctx context.Context, node uint32) error
	Recommission(ctx context.Context, node uint32) error
	// Audit records that a role has asked for one of these operations.
	Audit(role string, peer pgwire.Peer, action string, node uint32)
}

// PeerOf returns the client of a request. It always has a TCP address, because other kinds of connections need no authentication.
func PeerOf(r *http.Request) pgwire.Peer {
	addr, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value matches no address of an access rule
	return pgwire.NewPeer(net.TCPAddrFromAddrPort(addr), r.TLS)
}
