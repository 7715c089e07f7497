package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup/transport"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/certs"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/internal/locks"
	"github.com/spanlite/spanlite/server/internal/membership"
	"github.com/spanlite/spanlite/server/internal/nodelog"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/internal/socket"
	"github.com/spanlite/spanlite/server/internal/sqllayer"
	"github.com/spanlite/spanlite/server/roster"
	"github.com/spanlite/spanlite/server/version"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/txn"
)

// network holds the gRPC server and the connections to other nodes. It starts before the node has a cluster id and a node id, because the
// node needs the network to join a cluster or to receive 'spanlite init'.
type network struct {
	proc *process
	disk *disk

	grpc      *grpc.Server
	service   *rpc.Service
	transport *transport.GRPC
	dialer    *rpc.Dialer
	// stranger is the dialer for calls to nodes that may belong to another cluster. It sends no cluster id with its calls, so such nodes do
	// not reject them.
	stranger *rpc.Dialer
	roster   *roster.Roster
	scans    *scan.RemoteScans
	// joinTokens issues the tokens with which new nodes get their certificates. It is nil if this node does not have the private key of the
	// certificate authority.
	joinTokens *certs.JoinTokens

	// entry is the component through which this node joins or creates a cluster. It holds the ids of the cluster, the node and the store
	// once the method network.introduce has returned.
	entry       *membership.Entry
	clockKeeper clock.Keeper
}

// allowanceMin is the minimum memory, in bytes, that the requests of one gateway node may occupy on this node. It leaves room for two rows
// of the maximum size.
const allowanceMin = 32 << 20

// openNetwork starts the server for other nodes.
func openNetwork(p *process, d *disk) *network {
	nw := &network{proc: p, disk: d}
	var clientCreds credentials.TransportCredentials
	opts := rpc.ServerOptions()
	if p.certs != nil {
		var serverCreds credentials.TransportCredentials
		serverCreds, nw.joinTokens = p.certs.ServerCredentials()
		opts = append(opts, grpc.Creds(serverCreds))
		clientCreds = p.certs.NodeCredentials()
	}
	nw.scans = exec.NewRemoteScans(p.cfg.registry(), p.memory, p.log)
	nw.scans.OnlyBounded = p.traits.onlyBoundedScans
	nw.stranger = socket.AnonymousDialer(p.cfg.Network.Dial, clientCreds)
	nw.roster = roster.New(roster.Config{FS: p.folder.FS, Dir: p.folder.Dir, Join: p.joinAddrs(), Send: nw.stranger.CallAddr, Met: p.upper.met, Log: p.log})
	nw.service = rpc.NewService(rpc.ServiceConfig{
		Clock: d.clock, Ticket: nw.roster.NodeTicket, Codec: nw.scans.Codec(), Starting: p.errStarting,
		Limited:        func(node keys.NodeID) bool { return nw.roster.Member(node).Gateway }, // the roster knows each node that has a ticket
		AllowanceBytes: 2 * max(p.cfg.SQLMemoryBytes/8, allowanceMin),
	})
	nw.transport = transport.NewGRPC(transport.GRPCConfig{
		Clock: d.clock, Credentials: clientCreds, Dial: p.cfg.Network.Dial,
		Resolve: nw.roster.StoreAddr, Ticket: nw.roster.StoreTicket,
	})
	nw.dialer = rpc.NewDialer(rpc.Config{
		Clock: d.clock, Credentials: clientCreds, Dial: socket.Dialer(p.cfg.Network.Dial), Codec: nw.scans.Codec(),
		Identity: func() storage.Identity { return nw.entry.Identity }, Nodes: p.upper.otherNodes,
		Silent: p.upper.silent, Impaired: p.upper.impaired, SickFor: p.upper.sickFor, Unfit: p.upper.unfit,
		Resolve: nw.roster.NodeAddr, Ticket: nw.roster.NodeTicket,
	})
	nw.entry = membership.NewEntry(membership.EntryConfig{
		State: p.State, Logs: p.logs, Folder: p.folder, Engine: d.engine, Clock: d.clock, Dialer: nw.dialer, Roster: nw.roster,
		Record: nw.record, Starting: p.errStarting, Join: p.cfg.Join, Others: p.joinAddrs(),
		ClusterName: p.cfg.ClusterName, Fork: p.cfg.Fork, MaxVersion: p.cfg.MaxVersion, RefusesEncryptedRows: p.traits.refusesEncryptedRows,
	})
	nw.registerCalls()
	nw.grpc = grpc.NewServer(opts...)
	nw.service.Register(nw.grpc)
	nw.transport.Register(nw.grpc)
	if p.sockets.Nodes != nil {
		p.Spawn(func(context.Context) {
			if err := nw.grpc.Serve(p.sockets.Nodes); err != nil && p.Context().Err() == nil {
				p.fatal(fmt.Errorf("serve nodes: %w", err))
			}
		})
	}
	return nw
}

// registerCalls registers the RPC handlers that must work even before the node belongs to a cluster.
func (nw *network) registerCalls() {
	p, calls := nw.proc, nw.service
	calls.Handle(rpc.CallRelay, nw.dialer.Relay)
	peer.Handle(calls, roster.Call, nw.roster.Handle)
	peer.Handle(calls, membership.CallInit, func(ctx context.Context, _ peer.None) (string, error) { return p.role.initialise(ctx, nw.entry) })
	peer.Handle(calls, admin.CallJoinToken, func(context.Context, peer.None) (string, error) {
		if nw.joinTokens == nil {
			return "", errors.New("the node does not have the authority's key (ca.key in --certs-dir)")
		}
		nodelog.AuditAction(p.upper.auditLog(), "node join-token", "cluster")
		return nw.joinTokens.New(), nil
	})
	peer.Handle(calls, locks.CallHeld, func(_ context.Context, spans []keys.Span) ([]txn.HeldLock, error) {
		return p.upper.heldLocks(spans), nil
	})
	sqllayer.AnswerWhileStarting(calls)
}

// introduce determines the ids of the node and its cluster, and starts the node's clock. If the node already has a store, the other nodes
// first verify that this store is not an outdated copy. If the store is empty, the node gets its ids by joining or creating a cluster.
func (nw *network) introduce(ctx context.Context) error {
	for _, step := range []func(context.Context) error{nw.entry.Resume, nw.entry.Identify, nw.openClock} {
		if err := cmp.Or(step(ctx), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// openClock starts the clock above all timestamps that the node has used before.
func (nw *network) openClock(ctx context.Context) error {
	p := nw.proc
	known, err := nw.entry.KnownAddrs()
	if err != nil {
		return p.folder.Wrap(err)
	}
	nw.clockKeeper = clock.Keeper{
		Clock: nw.disk.clock, FS: p.folder.FS, Dir: p.folder.Dir, DiskWatch: &nw.disk.diskWatch, Engine: nw.disk.engine, Send: nw.dialer.CallAddr, Log: p.log,
	}
	if err := nw.clockKeeper.Open(ctx, known); err != nil {
		return err
	}
	p.Spawn(func(context.Context) {
		if err := nw.clockKeeper.KeepBound(p.Context()); err != nil {
			p.fatal(err)
		}
	})
	return nil
}

// record returns the record with which this node describes itself to others.
func (nw *network) record() liveness.Record {
	p := nw.proc
	locality, _ := liveness.ParseLocality(p.cfg.Locality) // Config.Validate has checked it
	r := liveness.Record{
		Node: nw.entry.Identity.Node, Store: nw.entry.Identity.Store, Locality: locality, State: liveness.Live, Gateway: p.traits.gateway,
		Encrypted: p.folder.Encrypted != nil, Version: version.Release, StartedMicros: nw.disk.clock.Physical(),
	}
	if p.sockets.Nodes != nil {
		r.Addr = p.sockets.Advertised()
	}
	r.SQLAddr, r.HTTPAddr = p.sockets.SQLAddr(), p.sockets.HTTPAddr()
	return r
}
