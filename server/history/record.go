package history

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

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
	Logger    *slog.Logger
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
	// waiting has the rows that are not written yet. They expire like those of the finest tiers, which bounds their number.
	waiting []waitingRow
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
	r.waiting = slices.DeleteFunc(r.waiting, func(w waitingRow) bool { return !end.Before(w.expires) })
	r.waiting = append(r.waiting, nodeSeries.waiting(Row[NodeSample]{end, r.Node, covered, now.since(r.last)}))
	r.last, r.end = now, end

	var busy RangeSample
	for _, l := range r.BusyRanges() {
		busy = append(busy, RangeWork{l.Span, fromSeconds(l.Load / 1000 * covered.Seconds()), int64(l.QPS*covered.Seconds() + 0.5)})
	}
	if len(busy) > 0 {
		r.waiting = append(r.waiting, rangeSeries.waiting(Row[RangeSample]{end, r.Node, covered, mergeRangeSamples([]RangeSample{busy})}))
	}
}

// waitingRow is an encoded row of a finest tier.
type waitingRow struct {
	row     encodedRow
	expires time.Time
}

func (s series[S]) waiting(r Row[S]) waitingRow {
	return waitingRow{s.encoded(0, r), r.End.Add(s.tiers[0].keep)}
}

// store writes the waiting rows. It also maintains the table if this is due.
func (r *recorder) store(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	rows := make([]encodedRow, len(r.waiting))
	for i, w := range r.waiting {
		rows[i] = w.row
	}
	written, err := write(ctx, r.DB, rows)
	r.waiting = slices.Delete(r.waiting, 0, written)
	if err != nil {
		return err
	}

	// The roll-up stays one interval behind, because the other nodes are still writing their last samples.
	upTo := r.end.Add(-sampleInterval).Truncate(maintenanceInterval)
	if !upTo.After(r.maintained) {
		return nil
	}
	r.maintained = upTo
	if !r.Maintains() {
		return nil
	}
	return errors.Join(nodeSeries.maintain(ctx, r.DB, upTo), rangeSeries.maintain(ctx, r.DB, upTo))
}
