package topology

import (
	"context"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/keyname"
)

// RangeInfo is a row of spanlite_ranges.
type RangeInfo struct {
	Range      keys.RangeID `json:"range"`
	Start      keys.Key     `json:"start"`
	End        keys.Key     `json:"end"`
	Generation uint64       `json:"generation"`
	// Replicas lists the nodes with a voting replica of the range. Learners lists the nodes with a non-voting Raft learner replica.
	Replicas []keys.NodeID `json:"replicas"`
	Learners []keys.NodeID `json:"learners,omitempty"`
	// Leaseholder is the node with the range's lease. It is 0 if no leaseholder has answered, and the following statistics are then 0 too.
	Leaseholder keys.NodeID `json:"leaseholder"`
	Bytes       int64       `json:"bytes"`
	Keys        int64       `json:"keys"`
	Intents     int64       `json:"intents"`
	Locks       int         `json:"locks"`
	QPS         float64     `json:"qps"`
	Error       string      `json:"error,omitempty"`
	// Load is the estimated CPU time of the range's requests, in ms per second. LastChange describes the range's last move or split, with
	// its reason.
	Load       float64 `json:"load"`
	LastChange string  `json:"last_change,omitempty"`
	// Crossing is about the commits that write both to this range and to a range whose leaseholder is on another node. Such commits are
	// slower. It gives their share of the range's commits, and the reason why the cluster has not moved the leases involved to one node.
	Crossing store.Crossing `json:"crossing,omitzero"`
}

// Table returns the ID of the table to which all keys of the range belong, or 0 if there is none.
func (r *RangeInfo) Table() uint32 {
	start, _, ok := keys.DecodeTable(r.Start)
	if !ok {
		return 0
	}
	end, rest, ok := keys.DecodeTable(r.End)
	if ok && (end == start || end == start+1 && len(rest) == 0) {
		return start
	}
	return 0
}

// Ranges returns all ranges in key order. It reads their descriptors from the range directory (the table of all range descriptors), and
// asks the stores for their sizes and loads.
func (c *View) Ranges(ctx context.Context) ([]RangeInfo, error) {
	figures := c.LeaderFigures(ctx)
	nodes := map[keys.StoreID]keys.NodeID{}
	for _, s := range c.Registry.Snapshot() {
		nodes[s.Store] = s.Node
	}
	var list []RangeInfo
	err := c.Store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		r := RangeInfo{Range: d.RangeID, Start: d.Start, End: d.End, Generation: d.Generation}
		for _, rep := range d.Replicas {
			if rep.Role == kv.Learner {
				r.Learners = append(r.Learners, rep.Node)
			} else {
				r.Replicas = append(r.Replicas, rep.Node)
			}
		}
		if f, ok := figures[d.RangeID]; ok {
			r.Leaseholder = nodes[f.Store]
			r.Bytes, r.Keys = max(f.Bytes, 0), max(f.Keys, 0) // a split can leave an estimate below zero
			r.Intents, r.Locks, r.QPS, r.Error = f.Intents, f.Locks, f.QPS, f.Error
			r.Load, r.LastChange, r.Crossing = f.Load, f.LastChange, f.Crossing
		} else {
			r.Error = "no leaseholder answers"
		}
		list = append(list, r)
		return true
	})
	return list, err
}

// LeaderFigures returns the size and the load of each range, as its leaseholder reports them. It asks all live stores, and omits ranges
// whose leaseholder does not answer. QPS and Load also include the reads that followers have served.
func (c *View) LeaderFigures(ctx context.Context) map[keys.RangeID]store.RangeInfo {
	ctx, cancel := context.WithTimeout(ctx, peer.GatherTimeout)
	defer cancel()
	var mu sync.Mutex
	figures := map[keys.RangeID]store.RangeInfo{}
	var replicas []store.RangeInfo
	var wg sync.WaitGroup
	for _, s := range c.Registry.DataNodes() {
		if !s.Alive {
			continue
		}
		wg.Go(func() {
			reply, err := c.AdminAt(ctx, s.Node, &store.AdminRequest{Verb: store.VerbInfo})
			if err != nil {
				return // its ranges are shown without figures
			}
			mu.Lock()
			defer mu.Unlock()
			replicas = append(replicas, reply.Ranges...)
			for _, r := range reply.Ranges {
				if r.Leads {
					figures[r.Desc.RangeID] = r
				}
			}
		})
	}
	wg.Wait()
	for _, r := range replicas {
		if f, ok := figures[r.Desc.RangeID]; ok {
			f.QPS, f.Load = f.QPS+r.FollowerQPS, f.Load+r.FollowerLoad
			figures[r.Desc.RangeID] = f
		}
	}
	return figures
}

// AdminAt sends an administrative request to a node, which may be this one.
func (c *View) AdminAt(ctx context.Context, id keys.NodeID, req *store.AdminRequest) (*store.AdminReply, error) {
	if id == c.Identity.Node {
		return c.Store.Admin(ctx, req)
	}
	return c.Dialer.Admin(ctx, id, req)
}

// Descriptors returns the descriptors of all ranges, which it reads from the range directory.
func (c *View) Descriptors(ctx context.Context) (list []*kv.RangeDescriptor, err error) {
	err = c.Store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		list = append(list, d)
		return true
	})
	return list, err
}

// NamedTables returns the tables of all databases, ordered by id. It returns nil until the node has read the catalog.
func (c *View) NamedTables() []keyname.Table {
	if source := c.Catalog(); source != nil {
		return keyname.Tables(source.Snapshot())
	}
	return nil
}

// censusTimeout limits the read of the range directory in KnownRanges.
const censusTimeout = 3 * time.Second

// KnownRanges returns the descriptors of all ranges. If the range that stores these descriptors has no quorum, it returns only the ranges
// with a replica on this node, and its second result is true. It implements clusterwatch.Config.Ranges.
func (c *View) KnownRanges(ctx context.Context) (list []*kv.RangeDescriptor, local bool, err error) {
	if c.CutOff() {
		return c.Store.Descriptors(), true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, censusTimeout)
	defer cancel()
	list, err = c.Descriptors(ctx)
	return list, false, err
}
