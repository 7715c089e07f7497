package history

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/lists"
)

// sampleInterval is how often each node samples its metrics. It is the finest resolution that is stored.
const sampleInterval = 10 * time.Second

// tier describes one resolution at which metric samples are stored, such as 10 s for 2 hours.
type tier struct {
	// id is stored in the keys.
	id uint64
	// step is the length of the interval that one sample covers. keep is the retention time of the samples.
	step, keep time.Duration
}

// series describes how one kind of sample (of nodes or of ranges) is encoded, merged and retained.
type series[S any] struct {
	// tiers lists the resolutions, finest first. The step of each tier is a multiple of the previous step.
	tiers        []tier
	appendSample func([]byte, S) []byte
	decodeSample func(*decoder) S
	// merge combines the samples of consecutive intervals of one node into one sample.
	merge func([]S) S
}

var (
	nodeSeries = series[NodeSample]{
		[]tier{{1, sampleInterval, 2 * time.Hour}, {2, 5 * time.Minute, 48 * time.Hour}, {3, time.Hour, 30 * 24 * time.Hour}},
		appendNodeSample, (*decoder).nodeSample, mergeNodeSamples,
	}
	rangeSeries = series[RangeSample]{
		[]tier{{4, sampleInterval, 10 * time.Minute}, {5, time.Minute, 6 * time.Hour}},
		appendRangeSample, (*decoder).rangeSample, mergeRangeSamples,
	}
)

// beginning is a time before all samples, for scans without a lower bound.
var beginning = time.Unix(0, 0)

// batchBytes is the approximate limit for the size of a request or a reply.
const batchBytes = 512 << 10

// stored reads the metric samples of one resolution (s.tiers[level]) from the cluster. It returns those whose intervals end in (after,
// upTo], ordered by time and node. It skips rows that it cannot decode, so that one damaged row does not stop the deletion of old samples.
func (s series[S]) stored(ctx context.Context, db DB, level int, after, upTo time.Time) (rows []Row[S], err error) {
	if !after.Before(upTo) {
		return nil, nil
	}
	for span := s.tiers[level].span(after, upTo); span.Start != nil; {
		page := new(kv.Rows)
		b := kv.Batch{
			ReadTS: db.Now(), MaxBytes: batchBytes,
			Ops: []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, Rows: page}},
		}
		if err := db.Send(ctx, &b); err != nil {
			return nil, err
		}
		for key, value := range page.Pairs {
			if r, err := s.decode(key, value); err == nil {
				rows = append(rows, r)
			}
		}
		span.Start = b.Ops[0].Resume
	}
	return rows, nil
}

// read returns the metric samples of one resolution whose intervals end in (after, upTo]. Recent intervals may not be stored at this
// resolution yet, so read computes them from the finer resolutions. The last of these intervals may end later than upTo. The lower bound
// must be a multiple of the resolution.
func (s series[S]) read(ctx context.Context, db DB, level int, after, upTo time.Time) ([]Row[S], error) {
	rows, err := s.stored(ctx, db, level, after, upTo)
	if err != nil || level == 0 {
		return rows, err
	}
	step := s.tiers[level].step
	if len(rows) > 0 {
		after = rows[len(rows)-1].End.Add(-step) // a roll-up may have written only a part of the last interval
	}
	finer, err := s.read(ctx, db, level-1, after, upTo)
	if err != nil {
		return nil, err
	}
	for _, r := range s.improvements(rows, finer, step) {
		if i, found := slices.BinarySearchFunc(rows, r, compareRows); found {
			rows[i] = r
		} else {
			rows = slices.Insert(rows, i, r)
		}
	}
	return rows, nil
}

func compareRows[S any](a, b Row[S]) int {
	return cmp.Or(a.End.Compare(b.End), cmp.Compare(a.Node, b.Node))
}

// improvements aggregates fine-grained metric samples into intervals of the given length. The first argument lists the aggregates that
// already exist. The result contains only the aggregates that are new, or more complete than the existing ones. For example, an aggregate
// of 5 minutes of samples replaces one that was computed when only 4 minutes had arrived. The inputs and the result are ordered by time and
// node.
func (s series[S]) improvements(coarse, finer []Row[S], step time.Duration) (better []Row[S]) {
	type interval struct {
		end  int64
		node keys.NodeID
	}
	groups := map[interval]Row[[]S]{}
	for _, r := range finer {
		end := r.End.Add(step - 1).Truncate(step)
		id := interval{end.Unix(), r.Node}
		g := groups[id]
		groups[id] = Row[[]S]{end, r.Node, g.Covered + r.Covered, append(g.Sample, r.Sample)}
	}
	for _, g := range slices.SortedFunc(maps.Values(groups), compareRows) {
		r := Row[S]{End: g.End, Node: g.Node, Covered: g.Covered}
		if i, found := slices.BinarySearchFunc(coarse, r, compareRows); !found || coarse[i].Covered < r.Covered {
			r.Sample = s.merge(g.Sample)
			better = append(better, r)
		}
	}
	return better
}

// maintain aggregates the samples of each resolution into the next coarser one, for the intervals that have ended by now. It also deletes
// expired samples. A sample is deleted only after it has been aggregated, even if the cluster was stopped for longer than its retention
// time.
func (s series[S]) maintain(ctx context.Context, db DB, now time.Time) error {
	for level, t := range s.tiers {
		expired := now.Add(-t.keep - t.step)
		if level+1 < len(s.tiers) {
			if err := s.rollUp(ctx, db, level, now); err != nil {
				return err
			}
			expired = expired.Truncate(s.tiers[level+1].step) // the parts of a coarser interval go together
		}
		// OpClear writes a range tombstone, and these slow down reads in the storage engine. So first check that there is something to
		// delete.
		old, err := s.stored(ctx, db, level, beginning, expired)
		if err == nil && len(old) > 0 {
			span := t.span(beginning, expired)
			err = db.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpClear, Key: span.Start, EndKey: span.End}}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rollUp aggregates the samples of s.tiers[level] into the next coarser tier, and stores the results. It covers the intervals that have
// ended by now.
func (s series[S]) rollUp(ctx context.Context, db DB, level int, now time.Time) error {
	next := s.tiers[level+1]
	upTo := now.Truncate(next.step)
	// Another node may be aggregating the same samples right now. It stores its aggregate first, and then deletes the fine-grained samples.
	// So read in the opposite order: the fine-grained samples first, and then the aggregates. If some samples were already deleted, the
	// second read then finds their aggregate, and this node does not overwrite it with an incomplete one.
	finer, err := s.stored(ctx, db, level, beginning, upTo)
	if err != nil || len(finer) == 0 {
		return err
	}
	coarse, err := s.stored(ctx, db, level+1, finer[0].End.Add(-time.Second), upTo)
	if err != nil {
		return err
	}
	rows := lists.Map(s.improvements(coarse, finer, next.step), func(r Row[S]) encodedRow { return s.encoded(level+1, r) })
	_, err = write(ctx, db, rows)
	return err
}

type encodedRow struct{ key, value []byte }

func (s series[S]) encoded(level int, r Row[S]) encodedRow {
	return encodedRow{s.tiers[level].key(r.End, r.Node), s.encode(r)}
}

// write stores rows in batches of bounded size, and returns how many rows it has certainly stored. After an error, it is safe to write the
// remaining rows again, because this writes the same values.
func write(ctx context.Context, db DB, rows []encodedRow) (written int, err error) {
	b, size := new(kv.Batch), 0
	for i, r := range rows {
		b.Ops = append(b.Ops, kv.Op{Kind: kv.OpPut, Key: r.key, Value: r.value})
		size += len(r.key) + len(r.value)
		if size < batchBytes && i+1 < len(rows) {
			continue
		}
		if err := db.Send(ctx, b); err != nil {
			return written, err
		}
		b, size, written = new(kv.Batch), 0, i+1
	}
	return written, nil
}
