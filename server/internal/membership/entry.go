package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/internal/lifecycle"
	"github.com/spanlite/spanlite/server/internal/nodelog"
	"github.com/spanlite/spanlite/server/internal/storedir"
	"github.com/spanlite/spanlite/server/roster"
)

const (
	// RetryInterval is the pause between two attempts to reach nodes that may be starting, such as those at the join addresses.
	RetryInterval = 200 * time.Millisecond
	// joinTimeout limits one attempt to join the cluster through one address.
	joinTimeout = 5 * time.Second
	// joinLogPause is the minimum time between two log lines that report why the node has not joined a cluster yet.
	joinLogPause = 5 * time.Second
)

// CallInit makes a node the first one of a new cluster. The reply is the id of the cluster.
const CallInit = "init"

// ErrInitialised is the error of CallInit if the node already belongs to a cluster.
var ErrInitialised = errors.New("cluster is already initialised")

// EntryConfig has the dependencies and the options of an Entry.
type EntryConfig struct {
	State  *lifecycle.State
	Logs   *nodelog.Logs
	Folder *storedir.Folder
	Engine *storage.Engine
	Clock  *hlc.Clock
	Dialer *rpc.Dialer
	Roster *roster.Roster
	// Record returns the liveness record with which this node describes itself to the other nodes.
	Record func() liveness.Record
	// Starting returns an error until the node's SQL layer is open.
	Starting func() error

	// Join lists all addresses of --join. Others lists the same addresses without this node's own.
	Join, Others []string
	// ClusterName, Fork and MaxVersion are copies of the fields of server.Config with these names.
	ClusterName string
	Fork        bool
	MaxVersion  clusterversion.Version
	// RefusesEncryptedRows is true if the node must not receive the rows of an encrypted cluster, because it would store them unencrypted.
	// This is the case if the node has no encryption key, and the operator has not allowed unencrypted storage.
	RefusesEncryptedRows bool
}

// Entry gives a starting node its identity: the ids of its cluster, the node and its store. The node first calls Resume, which reads a
// stored identity. It then calls Identify, which joins or creates a cluster if there was none.
type Entry struct {
	EntryConfig
	// Identity holds the ids of the cluster, the node and its store. Admitted lists the cluster's nodes, as the reply to this node's join
	// request has described them. It is set only if the node has joined during this start. Neither field changes after Entry.Identify has
	// returned.
	Identity storage.Identity
	Admitted []liveness.Record

	// The channel initialise is closed when the command 'spanlite init' reaches this node. The channel identified is closed when the node
	// has got its ids, at the end of Entry.Identify.
	initialise, identified chan struct{}
	initOnce               sync.Once
}

// NewEntry returns an Entry without an identity.
func NewEntry(cfg EntryConfig) *Entry {
	return &Entry{EntryConfig: cfg, initialise: make(chan struct{}), identified: make(chan struct{})}
}

// Resume reads the node's identity from the engine, if the store has one. It then lets the other nodes verify that the store is not an
// outdated copy.
//
// Resume must run before the node's clock is opened. The clock's file contains a counter, by which other nodes recognise an outdated copy
// of the store: the copy's counter is below the last value that they have received. An open clock keeps raising this counter, so an
// outdated copy could reach that value and pass the check.
func (e *Entry) Resume(ctx context.Context) error {
	id, ok, err := e.Engine.Identity()
	if err != nil {
		return e.Folder.Wrap(err)
	}
	if !ok {
		if e.Fork && len(e.Join) == 0 {
			return fmt.Errorf("--fork: --store=%s is empty, and not a copy", e.Folder.Dir)
		}
		e.Roster.SetEmpty()
		return nil
	}
	e.Identity = id
	otherName := e.ClusterName != "" && e.ClusterName != id.ClusterName()
	if otherName && !e.Fork {
		return fmt.Errorf("--cluster-name=%s: --store=%s belongs to cluster %q; if it is a copy that should become a new cluster, add --fork",
			e.ClusterName, e.Folder.Dir, id.ClusterName())
	}
	if err := e.beginStart(ctx, otherName); err != nil {
		return err
	}
	return e.checkPlainRestart()
}

// beginStart lets the other nodes verify that this store is not an outdated copy, and records this start in the store (package roster). The
// node must already have its identity.
func (e *Entry) beginStart(ctx context.Context, fork bool) error {
	mark, err := clock.ReadMark(e.Folder.FS, e.Folder.Dir)
	if err != nil {
		return e.Folder.Wrap(err)
	}
	rec := e.Record()
	rec.StartedMicros = 0 // the clock is not checked yet, and heartbeats bring the time
	return e.Roster.Begin(ctx, roster.Self{Identity: e.Identity, Record: rec, Mark: mark, Fork: fork})
}

// Identify gives an identity to a node with an empty store. The node creates a new cluster if it has no join addresses, or if an operator
// runs 'spanlite init'. Otherwise, it joins the cluster at the join addresses.
func (e *Entry) Identify(ctx context.Context) error {
	defer close(e.identified)
	if e.Identity.Node != 0 {
		return nil
	}
	if e.Record().Gateway {
		e.State.WaitFor("The gateway waits until it reaches its cluster. During a switch to the standby, this takes a moment.")
	} else if len(e.Join) > 0 {
		e.State.WaitFor("The node waits for a cluster to join, or for \"spanlite init\" to make one.")
	}
	a, err := e.run(ctx)
	if err != nil {
		return err
	}
	id := a.Identity
	e.Identity, e.Admitted = id, a.Nodes
	e.Logs.SetNode(id.Node)
	if a.through == "" {
		e.Logs.Logger().Info(fmt.Sprintf("%s has created a new cluster", id.Node), events.About(events.Node, nil), "cluster", id.Cluster, "name", id.ClusterName())
	} else {
		e.Logs.Logger().Info(fmt.Sprintf("%s has joined the cluster", id.Node), events.About(events.Node, nil), "cluster", id.Cluster, "through", a.through)
	}
	return e.beginStart(ctx, false)
}

// admission describes how a new node entered its cluster. It includes the address of the node that admitted it, which is "" if the new node
// created the cluster.
type admission struct {
	store.JoinReply
	through string
}

// bootstrap makes this node the first one of a new cluster.
func (e *Entry) bootstrap() (*admission, error) {
	e.Clock.SetAlone()
	id, err := store.Bootstrap(e.Engine, e.Clock, e.ClusterName)
	if err == nil {
		err = e.Engine.RaiseClusterVersion(e.MaxVersion)
	}
	if err != nil {
		return nil, fmt.Errorf("initialise the cluster: %w", err)
	}
	return &admission{Identity: id}, nil
}

// run tries the join addresses until this node has joined a cluster, or until 'spanlite init' makes it create one. After 'spanlite init',
// it tries all addresses once more before it creates the cluster. So if an operator runs that command on a second node, this node joins the
// first one's cluster instead.
func (e *Entry) run(ctx context.Context) (*admission, error) {
	var lastLog time.Time
	var logged []string
	for {
		initialise := len(e.Join) == 0
		select {
		case <-e.initialise:
			initialise = true
		default:
		}
		a, problems, err := e.tryJoin(ctx)
		if a != nil || err != nil {
			return a, err
		}
		if initialise {
			return e.bootstrap()
		}
		if lastLog.IsZero() || time.Since(lastLog) >= joinLogPause && !slices.Equal(problems, logged) {
			lastLog, logged = time.Now(), problems
			e.Logs.Verbatim().Info("this node waits for a cluster to join, or for 'spanlite init' to create one", "tried", problems)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-e.initialise:
		case <-time.After(RetryInterval):
		}
	}
}

// tryJoin tries once to join the cluster through each join address. If no attempt succeeds, it returns a description of the failure at each
// address. It returns an error only if further attempts are useless.
func (e *Entry) tryJoin(ctx context.Context) (a *admission, problems []string, err error) {
	answers := e.Roster.Ask(ctx, e.Others)
	if err := checkOneCluster(answers, e.ClusterName); err != nil {
		return nil, nil, err
	}
	for _, addr := range e.Others {
		if i := slices.IndexFunc(answers, func(a roster.Answer) bool { return a.Addr == addr }); i >= 0 && answers[i].Phase != roster.Started {
			problems = append(problems, addr+" has no cluster yet")
			continue
		}
		callCtx, cancel := context.WithTimeout(ctx, joinTimeout)
		reply, err := e.Dialer.Join(callCtx, addr, store.JoinRequest{
			Record: e.Record(), Name: e.ClusterName, Supported: e.MaxVersion, RefusesEncryptedRows: e.RefusesEncryptedRows,
		})
		cancel()
		if ctx.Err() != nil {
			return nil, nil, ctx.Err()
		}
		if err != nil {
			problems = append(problems, describeJoinError(addr, err))
			continue
		}
		if reply.NeedsKey {
			return nil, nil, storedir.NeedsKey("the cluster at " + addr + " is encrypted")
		}
		if err := e.storeAdmission(reply); err != nil {
			return nil, nil, e.Folder.Wrap(err)
		}
		return &admission{reply, addr}, nil, nil
	}
	return nil, problems, nil
}

// checkOneCluster returns an error if the nodes at the join addresses belong to two different clusters. If a cluster name is given, it is
// also an error if their cluster has another name.
func checkOneCluster(answers []roster.Answer, name string) error {
	var first *roster.Answer
	for _, a := range answers {
		switch {
		case a.Phase != roster.Started:
		case name != "" && a.Identity.ClusterName() != name:
			return fmt.Errorf("--cluster-name=%s: --join names another cluster: the node at %s belongs to %s", name, a.Addr, a.Cluster())
		case first == nil:
			first = &a
		case first.Identity.Cluster.Family() != a.Identity.Cluster.Family():
			return fmt.Errorf("--join names two clusters: the node at %s belongs to %s, and that at %s to %s; name the nodes of only one",
				first.Addr, first.Cluster(), a.Addr, a.Cluster())
		}
	}
	return nil
}

// storeAdmission writes the cluster's storage format, its cluster version and this node's new identity to the engine. The identity comes
// last, because a store with an identity counts as fully initialised after a crash.
func (e *Entry) storeAdmission(reply store.JoinReply) error {
	if err := e.Engine.RaiseFormat(reply.Format); err != nil {
		return err
	}
	if err := e.Engine.RaiseClusterVersion(reply.Active); err != nil {
		return err
	}
	return e.Engine.SetIdentity(reply.Identity)
}

// describeJoinError says briefly why the node at addr did not accept this node.
func describeJoinError(addr string, err error) string {
	if e, ok := errors.AsType[*rpc.CallError](err); ok {
		return addr + " is unreachable: " + e.Cause.Error()
	}
	return addr + ": " + err.Error()
}

// KnownAddrs returns the addresses of the other nodes at a time when the node registry is not open yet. It takes them from the liveness
// records that the engine has saved, and from the reply to this node's join request.
func (e *Entry) KnownAddrs() ([]string, error) {
	id, ok, err := e.Engine.Identity()
	if err != nil {
		return nil, err
	}
	saved, err := liveness.Saved(e.Engine)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for _, r := range saved {
		if r.Node != id.Node && r.Addr != "" && r.State != liveness.Decommissioned {
			addrs = append(addrs, cmp.Or(e.Roster.Member(r.Node).Addr, r.Addr))
		}
	}
	if !ok {
		addrs = append(addrs, e.Others...)
	}
	for _, r := range e.Admitted {
		if r.Node != e.Identity.Node && r.State != liveness.Decommissioned {
			addrs = append(addrs, r.Addr)
		}
	}
	return addrs, nil
}

// Init handles 'spanlite init': it makes this node the first one of a new cluster, and returns the cluster's id. It returns ErrInitialised
// if this node, or a node at its join addresses, already belongs to a cluster.
func (e *Entry) Init(ctx context.Context) (string, error) {
	select {
	case <-e.identified:
		return "", ErrInitialised
	default:
	}
	first := false
	e.initOnce.Do(func() { first = true; close(e.initialise) })
	select {
	case <-e.identified:
	case <-ctx.Done():
		return "", ctx.Err()
	case <-e.State.Context().Done():
		return "", errors.New("node is stopping")
	}
	if !first || e.Identity.Node != 1 {
		return "", ErrInitialised
	}
	// Wait until the SQL layer is open, because the caller of 'spanlite init' usually connects a SQL client next.
	for e.Starting() != nil && e.State.Context().Err() == nil {
		if err := kv.Sleep(ctx, 10*time.Millisecond); err != nil {
			return "", err
		}
	}
	return e.Identity.Cluster.String(), nil
}

// checkPlainRestart refuses to restart a node without an encryption key if all other nodes of its cluster are encrypted. It runs before the
// node receives any rows.
//
// This check must never make a range lose its quorum. For example, an operator encrypts the existing nodes one by one, and a power failure
// restarts all nodes while two are still unencrypted. If both were refused, a range with replicas on both would be unavailable. So the
// check refuses only the last unencrypted node, and refuses no node in a cluster of two. New nodes face a stricter check
// (store.Store.Admit).
func (e *Entry) checkPlainRestart() error {
	if !e.RefusesEncryptedRows {
		return nil
	}
	saved, err := liveness.Saved(e.Engine)
	if err != nil {
		return err
	}
	records := map[keys.NodeID]liveness.Record{}
	for _, r := range saved {
		records[r.Node] = *r
	}
	for _, r := range append(e.Roster.Records(), e.Record()) { // these nodes may have got keys while this one was down
		r.State = records[r.Node].State
		records[r.Node] = r
	}
	if encrypted, plain := liveness.CountEncrypted(slices.Collect(maps.Values(records))); plain == 1 && encrypted > 1 {
		return storedir.NeedsKey(fmt.Sprintf("%d of the %d nodes of the cluster are encrypted", encrypted, encrypted+plain))
	}
	return nil
}
