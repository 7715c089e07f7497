package backupjob

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/schemachange/clone"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file spreads a large restore over several nodes. The node that owns the job divides the rows into tasks. Each node that can open the
// backup location runs one task after another. For each task, a new, empty range is split off, and its lease moves to that node. So the
// node writes the rows locally, and only Raft replication sends them over the network.
//
// A failed task is never retried with the same destination keys. A node that does not answer may still be writing, and could overwrite
// changes that clients make after the restore. So the whole attempt fails, and the next attempt writes to new keys.

// ingestTask is a contiguous part of a restore, which one node copies. start is the first destination key of this part.
type ingestTask struct {
	start keys.Key
	parts []clone.Part
}

// ingestRequest asks a node to copy parts of a backup.
type ingestRequest struct {
	Place Place         `json:"place"`
	At    hlc.Timestamp `json:"at"`
	Parts []clone.Part  `json:"parts"`
}

type ingestReply struct {
	Tally clone.Tally `json:"tally"`
	// Now is the node's clock after its last write.
	Now hlc.Stamp `json:"now"`
	// Code and Message describe an error that makes the restore job fail, such as a damaged backup file.
	Code    sqlstate.Code `json:"code,omitempty"`
	Message string        `json:"message,omitempty"`
}

// IngestForPeer handles the RPC with which the owner of a restore job asks this node to copy some rows from the backup into the cluster.
func (b *Service) IngestForPeer(ctx context.Context, req ingestRequest) (reply ingestReply, err error) {
	loc, err := b.open(ctx, req.Place)
	if err != nil {
		return reply, err
	}
	defer loc.Close()
	snapshot, err := loc.At(ctx, req.At)
	if err != nil {
		return reply, err
	}
	reply.Tally, err = clone.CopyParts(ctx, b.Schema.Config.DB, backupOrigin{b, req.Place, loc, snapshot}, req.Parts)
	if e, ok := clone.FinalError(err); ok && ctx.Err() == nil {
		reply.Code, reply.Message, err = e.Code, e.Message, nil
	}
	reply.Now = b.Clock.Stamp()
	return reply, err
}

// Spread implements clone.Backup.
func (o backupOrigin) Spread(ctx context.Context, parts []clone.Part, tally *clone.Tally, advance func(done, all int) error) (bool, error) {
	tasks := planIngest(parts, o.snapshot.Cuts(o.b.RangeMaxBytes/4))
	if len(tasks) < 2 {
		return false, nil
	}
	nodes := []keys.NodeID{o.b.Peers.Self}
	// Send an empty request to find the nodes that can read the backup at this timestamp. A node may see no such folder, or only an
	// outdated copy of it.
	peer.Ask(ctx, o.b.Peers, o.b.Peers.LiveWithData(), peer.Timeout, CallIngest, ingestRequest{Place: o.place, At: o.snapshot.Time},
		func(n keys.NodeID, _ ingestReply) { nodes = append(nodes, n) })
	if len(nodes) > 1 {
		o.b.prepareRange(ctx, keys.TablePrefix(nil, parts[len(parts)-1].Table+1), 0) // later tables stay where they are
	}
	return true, o.runTasks(ctx, tasks, nodes, tally, advance)
}

// runTasks gives each task to the next idle node.
func (o backupOrigin) runTasks(ctx context.Context, tasks []ingestTask, idle []keys.NodeID, tally *clone.Tally, advance func(done, all int) error) error {
	type result struct {
		node  keys.NodeID
		tally clone.Tally
		err   error
	}
	results := make(chan result, len(idle))
	var wg sync.WaitGroup
	// After an error, wait for the running tasks and do not cancel them. A cancelled task on another node could still write after the job
	// has cleaned up.
	defer wg.Wait()
	shared := len(idle) > 1
	for started, done := 0, 0; done < len(tasks); {
		if err := advance(done, len(tasks)); err != nil {
			return err
		}
		if len(results) == 0 && len(idle) > 0 && started < len(tasks) {
			node, task := idle[0], tasks[started]
			if idle, started = idle[1:], started+1; shared {
				o.b.prepareRange(ctx, task.start, node)
			}
			wg.Go(func() {
				copied, err := o.ingestOn(ctx, node, task.parts)
				results <- result{node, copied, err}
			})
			continue
		}
		select {
		case r := <-results:
			if r.err != nil {
				return r.err
			}
			idle, done = append(idle, r.node), done+1
			tally.Add(r.tally)
		case <-time.After(time.Second): // advance omits reports that follow each other closely
		}
	}
	return nil
}

// prepareRange splits off a range at start, and moves its lease to the node that will load the rows. It only logs a failure, because the
// restore then still works, but more slowly.
func (b *Service) prepareRange(ctx context.Context, start keys.Key, node keys.NodeID) {
	store, err := b.Peers.StoreOf(node)
	if err == nil {
		err = b.PrepareRange(ctx, start, store)
	}
	if err != nil {
		b.Log.Debug("a part of a restore gets no range of its own", "other", node, "error", err)
	}
}

func (o backupOrigin) ingestOn(ctx context.Context, node keys.NodeID, parts []clone.Part) (none clone.Tally, _ error) {
	if node == o.b.Peers.Self {
		return clone.CopyParts(ctx, o.b.Schema.Config.DB, o, parts)
	}
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	reply, err := peer.Call[ingestReply](ctx, o.b.Peers.Send, node, CallIngest, ingestRequest{o.place, o.snapshot.Time, parts})
	if err == nil {
		err = o.b.Clock.Receive(reply.Now)
	}
	if err != nil {
		return none, fmt.Errorf("restore a part on %s: %w", node, err)
	}
	if reply.Message != "" {
		return none, sqlstate.New(reply.Code, "%s", reply.Message)
	}
	return reply.Tally, nil
}

// planIngest divides the key spans of a restore into tasks, and begins a new task at each of the given split keys (cuts). Both slices must
// be in ascending key order. Split keys outside of the restored indexes have no effect.
func planIngest(parts []clone.Part, cuts []keys.Key) (tasks []ingestTask) {
	if len(parts) == 0 {
		return nil
	}
	task := ingestTask{start: keys.TablePrefix(nil, parts[0].Table)}
	for _, p := range parts {
		for ; len(cuts) > 0 && bytes.Compare(cuts[0], p.Span.End) < 0; cuts = cuts[1:] {
			start, ok := p.Rename(nil, cuts[0])
			if !ok || bytes.Compare(cuts[0], p.Span.Start) <= 0 {
				continue
			}
			head := p
			head.Span.End, p.Span.Start = cuts[0], cuts[0]
			task.parts = append(task.parts, head)
			tasks, task = append(tasks, task), ingestTask{start: start}
		}
		task.parts = append(task.parts, p)
	}
	return append(tasks, task)
}
