package history

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/kv/tick"
)

// Config has what a node needs to record its history.
type Config struct {
	Node keys.NodeID
	DB   DB
	// Metrics has the metrics of the node. BusyRanges returns the load of its leases.
	Metrics    prometheus.Gatherer
	BusyRanges func() []store.RangeLoad
	// Maintains reports whether this node rolls up and removes the rows of all nodes. It should be true on one live node.
	Maintains func() bool
	// Version delays all writes until the cluster has the feature clusterversion.Monitoring.
	Version *clusterversion.Gate
	Logger  *slog.Logger
}

const (
	// maintenanceInterval is the time between two roll-ups.
	maintenanceInterval = 5 * time.Minute
	// roundTimeout limits the requests after a sample, so that they do not delay the next sample.
	roundTimeout = sampleInterval - 2*time.Second
	// earlyMax is how much earlier than planned the timer may fire, according to the wall clock.
	earlyMax = 100 * time.Millisecond
)

// recorder is the state of Record.
type recorder struct {
	Config
	// last has the metrics at the last sample. end is the end of its interval.
	last NodeSample
	end  time.Time
	// nodeRows and rangeRows wait to be written. Their age is limited by the finest tiers, and this bounds their number.
	nodeRows  []Row[NodeSample]
	rangeRows []Row[RangeSample]
	// maintained is the multiple of maintenanceInterval up to which the last roll-up went.
	maintained time.Time
}

// Record records the history of a node until ctx ends.
func Record(ctx context.Context, cfg Config) {
	r := &recorder{Config: cfg, end: time.Now().Truncate(time.Millisecond)}
	r.last, r.maintained = r.gather(), r.end.Truncate(maintenanceInterval)
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.After(sampleInterval):
		}
		r.sample(time.Now().Add(earlyMax).Truncate(sampleInterval))
		if !r.Version.Active(clusterversion.Monitoring) {
			continue
		}
		// The log has messages about a lost quorum already, and the next round tries again.
		if err := r.store(ctx); err != nil && ctx.Err() == nil {
			r.Logger.Debug("cannot store the history of metrics; retrying later", "error", err)
		}
	}
}

func (r *recorder) gather() NodeSample {
	families, err := r.Metrics.Gather()
	if err != nil { // families has the metrics that did not fail
		r.Logger.Debug("the history lacks some metrics", "error", err)
	}
	return readMetrics(families)
}

// sample adds the rows for the interval that ends at end. If the process was suspended, the counts include the missed intervals.
func (r *recorder) sample(end time.Time) {
	if !end.After(r.end) {
		return // the clock was set back; the next new interval gets the counts
	}
	now, covered := r.gather(), min(end.Sub(r.end), sampleInterval)
	r.nodeRows = append(nodeSeries.recent(r.nodeRows, end), Row[NodeSample]{end, r.Node, covered, now.since(r.last)})
	r.last, r.end = now, end

	var busy RangeSample
	for _, l := range r.BusyRanges() {
		busy = append(busy, RangeWork{l.Span, fromSeconds(l.Load / 1000 * covered.Seconds()), int64(l.QPS*covered.Seconds() + 0.5)})
	}
	if r.rangeRows = rangeSeries.recent(r.rangeRows, end); len(busy) > 0 {
		busiest := slices.Clone(mergeRangeSamples([]RangeSample{busy}))
		r.rangeRows = append(r.rangeRows, Row[RangeSample]{end, r.Node, covered, busiest})
	}
}

// recent removes the rows that are too old for the finest tier.
func (s series[S]) recent(rows []Row[S], now time.Time) []Row[S] {
	return slices.DeleteFunc(rows, func(r Row[S]) bool { return now.Sub(r.End) >= s.tiers[0].keep })
}

// store writes the waiting rows. It also maintains the table if this is due.
func (r *recorder) store(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	var puts []kv.Op
	for _, row := range r.nodeRows {
		puts = append(puts, nodeSeries.put(0, row))
	}
	for _, row := range r.rangeRows {
		puts = append(puts, rangeSeries.put(0, row))
	}
	written, err := write(ctx, r.DB, puts)
	ofNode := min(written, len(r.nodeRows))
	r.nodeRows, r.rangeRows = slices.Delete(r.nodeRows, 0, ofNode), slices.Delete(r.rangeRows, 0, written-ofNode)
	if err != nil {
		return err
	}

	// The roll-up stays one interval behind, because the other nodes are still writing their last samples.
	upTo := r.end.Add(-sampleInterval).Truncate(maintenanceInterval)
	if !upTo.After(r.maintained) {
		return nil
	}
	if r.maintained = upTo; !r.Maintains() {
		return nil
	}
	return errors.Join(nodeSeries.maintain(ctx, r.DB, upTo), rangeSeries.maintain(ctx, r.DB, upTo))
}
