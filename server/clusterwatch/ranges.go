package clusterwatch

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/placement"
	"github.com/spanlite/spanlite/server/events"
)

const (
	// rangesPerSecond limits how many descriptors a Watcher reads on average while it follows a repair.
	rangesPerSecond = 500
	// stalledSlowdown is how much rarer it reads them while no repair is running.
	stalledSlowdown = 5
	// progressInterval is the time between two lines about the progress of a repair.
	progressInterval = 5 * time.Minute
)

// rangeStory is what the Watcher has reported about ranges.
type rangeStory struct {
	// told is the last reported census, and toldAt its time.
	told   census
	toldAt time.Time
	// lackingSince is the time since which ranges have lacked replicas, and lackingLooks the number of looks that have seen this.
	lackingSince time.Time
	lackingLooks int
	// toldBehind is true if replicas that catch up were reported.
	toldBehind bool
	// due is the time of the next census, or zero if none is needed.
	due time.Time
}

// census counts ranges by their state.
type census struct {
	total int
	// local says that only the ranges with a replica on this node were counted.
	local bool
	// silent names the nodes that do not answer.
	silent string
	// Each under-replicated range is in one of these counts. Waiting ranges are repaired when a silent node counts as dead. No
	// node can take a replica of a stuck range.
	unavailable, repairing, waiting, stuck int
}

func (c census) lacking() int { return c.unavailable + c.repairing + c.waiting + c.stuck }

// situation returns c without its exact numbers. Only a new situation is worth a line.
func (c census) situation() census {
	if c.lacking() == 0 {
		return census{}
	}
	return census{
		silent: c.silent, unavailable: min(c.unavailable, 1), repairing: min(c.repairing, 1), waiting: min(c.waiting, 1), stuck: min(c.stuck, 1),
	}
}

// lookAtRanges takes a census if the nodes have changed or one is due, and reports the result.
func (w *Watcher) lookAtRanges(ctx context.Context, all []liveness.Status, nodesChanged bool) {
	if nodesChanged {
		w.due = time.Now()
	}
	if w.due.IsZero() || time.Now().Before(w.due) {
		return
	}
	list, local, err := w.cfg.Ranges(ctx)
	if err != nil {
		return // the next look tries again
	}
	c := w.count(all, list)
	c.local = local
	if local && c.unavailable == 0 {
		return // the quorum is lost, but not all silent nodes have been reported yet
	}
	if c.lacking() == 0 {
		if w.told.lacking() > 0 && !w.caughtUp(ctx) {
			w.due = time.Now().Add(time.Duration(c.total) * time.Second / rangesPerSecond)
			return
		}
		w.reportWhole(c)
		w.rangeStory = rangeStory{}
		return
	}
	w.toldBehind = false
	w.lackingLooks++
	if w.lackingLooks == 1 {
		w.lackingSince = w.firstSilence(func(*node) bool { return true })
	}
	pause := time.Duration(c.total) * time.Second / rangesPerSecond
	if c.repairing == 0 {
		pause = max(pause, lookInterval) * stalledSlowdown
	}
	w.due = time.Now().Add(pause)
	progress := c.repairing > 0 && c != w.told && time.Since(w.toldAt) >= progressInterval
	if (c.silent != "" || w.lackingLooks >= looksToReport) && (c.situation() != w.told.situation() || progress) {
		w.reportLacking(c)
		w.told, w.toldAt = c, time.Now()
	}
}

// caughtUp reports whether all replicas are current. Otherwise, it says once which nodes are behind.
func (w *Watcher) caughtUp(ctx context.Context) bool {
	behind, err := w.cfg.Behind(ctx)
	if err != nil || len(behind) == 0 {
		return err == nil
	}
	if !w.toldBehind {
		w.toldBehind = true
		var parts []string
		for _, n := range slices.Sorted(maps.Keys(behind)) {
			parts = append(parts, fmt.Sprintf("%s in %s", n, ranges(behind[n])))
		}
		w.Logger(0).Info("replicas are still catching up, on "+strings.Join(parts, " and on ")+": ask 'spanlite node may-stop' before you stop a node",
			events.About(events.Redundancy, "cluster"))
	}
	return false
}

// count counts ranges. A node counts as alive until it is reported as silent, so that the lines about nodes and ranges agree.
func (w *Watcher) count(all []liveness.Status, list []*kv.RangeDescriptor) census {
	stores := placement.StoresOf(all, w.cfg.Placement)
	alive, dead := map[keys.StoreID]bool{}, map[keys.StoreID]bool{}
	var silent []string
	for i := range stores {
		s := &stores[i]
		n := w.nodes[s.Node]
		s.Alive, s.Dead = !n.silent() && s.State != liveness.Decommissioned, n.dead
		alive[s.Store], dead[s.Store] = s.Alive, n.dead || s.State == liveness.Decommissioning
		if n.silent() {
			silent = append(silent, s.Node.String())
		}
	}
	c, policies := census{total: len(list), silent: strings.Join(silent, ", ")}, w.cfg.Policies()
	for _, d := range list {
		if slices.ContainsFunc(d.Replicas, func(r kv.ReplicaDescriptor) bool { return w.nodes[r.Node] == nil }) {
			continue // a node has joined a moment ago, which causes the next census
		}
		r := placement.Range{Desc: d, Policy: policies.Of(d.Start, d.End)}
		switch {
		case !d.HasQuorum(alive):
			c.unavailable++
		case !placement.UnderReplicated(w.cfg.Placement, stores, r):
		case !placement.Repairable(w.cfg.Placement, stores, r):
			c.stuck++
		case slices.ContainsFunc(d.Replicas, func(r kv.ReplicaDescriptor) bool { return dead[r.Store] }),
			!slices.ContainsFunc(d.Replicas, func(r kv.ReplicaDescriptor) bool { return !alive[r.Store] }):
			c.repairing++
		default:
			c.waiting++
		}
	}
	return c
}

// firstSilence returns the earliest time since which one of the matching nodes is silent, or the present time.
func (w *Watcher) firstSilence(match func(*node) bool) time.Time {
	first := time.Now()
	for _, n := range w.nodes {
		if n.silent() && match(n) && n.silentSince.Before(first) {
			first = n.silentSince
		}
	}
	return first
}

// reportLacking says how many ranges lack replicas, whether they are available, and what happens next.
func (w *Watcher) reportLacking(c census) {
	level, head := slog.LevelInfo, fmt.Sprintf("%d of %d ranges", c.lacking(), c.total)
	if c.local {
		head += " on this node"
	}
	head += " are under-replicated since " + clock(w.lackingSince)
	remedy := "add a node or free disk space"
	if c.silent != "" {
		head, remedy = head+", without "+c.silent, "start "+c.silent+" again, or add a node"
	}
	if c.silent != "" || c.stuck > 0 {
		level = slog.LevelWarn
	}
	parts := []string{"all data are still available"}
	if c.unavailable > 0 {
		level = slog.LevelError
		action := "start " + c.silent + " again or repair the network; if the nodes are lost for good, see 'spanlite debug recover'"
		if slices.ContainsFunc(slices.Collect(maps.Keys(w.nodes)), w.cfg.Unfound) {
			action = "this node has a new address, so name the present addresses of " + c.silent + " in --join"
		}
		parts[0] = fmt.Sprintf("%s UNAVAILABLE, because this node reaches no majority of the replicas: %s", plural(c.unavailable, "range is", "ranges are"), action)
	}
	if c.repairing > 0 {
		parts = append(parts, fmt.Sprintf("the repair of %s is running", ranges(c.repairing)))
	}
	if c.waiting > 0 {
		begin := w.firstSilence(func(n *node) bool { return !n.dead }).Add(w.cfg.Placement.TimeUntilDead)
		parts = append(parts, fmt.Sprintf("the repair of %s starts at %s, unless the node returns", ranges(c.waiting), clock(begin)))
	}
	if c.stuck > 0 {
		parts = append(parts, fmt.Sprintf("%s cannot be repaired, because no other node can take a replica: %s", ranges(c.stuck), remedy))
	}
	w.Logger(0).Log(context.Background(), level, head+": "+strings.Join(parts, "; "), events.About(events.Redundancy, "cluster"))
}

// reportWhole reports the end of the story, if its beginning was reported.
func (w *Watcher) reportWhole(c census) {
	if w.told.lacking() == 0 {
		return
	}
	text := fmt.Sprintf("no range is under-replicated any more, after %s", since(w.lackingSince))
	if c.silent != "" {
		text = "the repair has ended: " + text + "; the data no longer depend on " + c.silent
	}
	w.Logger(0).Info(text, events.About(events.Redundancy, "cluster"), "ranges", c.total)
}

func ranges(n int) string { return plural(n, "range", "ranges") }

func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
