package backup

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/job"
)

// Counters, such as those of sequences, change outside of transactions. A transaction can draw a number and then commit with an
// earlier timestamp. So the rows at a time T can contain numbers that their counter has not reached at T, and a restored cluster
// would repeat these numbers.
//
// All transactions of a layer have drawn their numbers by the time at which its files are written. So the writer then adds the
// versions of the counters since the end of the layer (Manifest.Later). A snapshot advances each counter to the furthest value
// that its last layer knows after T.

// CounterSpans returns the keys of all counters whose numbers appear in rows, in key order.
func CounterSpans() []keys.Span {
	point := func(k keys.Key) keys.Span { return keys.Span{Start: k, End: keys.Next(k)} }
	return []keys.Span{
		point(catalog.IDCounterKey()), point(job.CounterKey()), catalog.SystemSpan(catalog.SysSequences), catalog.SystemSpan(catalog.SysRowIDs),
	}
}

// counter is the furthest value of a counter after the time of a snapshot.
type counter struct {
	key        keys.Key
	descending bool
	value      int64
	known      bool // whether value is set
}

// include moves the value of c to a stored value, if this is further.
func (c *counter) include(stored []byte) {
	if v, err := strconv.ParseInt(string(stored), 10, 64); err == nil && (!c.known || v < c.value == c.descending) {
		c.value, c.known = v, true
	}
}

// advancedCounters returns the counters that have changed after the time of the snapshot, in key order.
func (s *Snapshot) advancedCounters(ctx context.Context, layers []*Manifest) ([]counter, error) {
	if known := s.counters.Load(); known != nil {
		return *known, nil
	}
	last := layers[len(layers)-1]
	later := run{s.loc, last.Later, s.Time.Next(), hlc.Max}
	if s.Time < last.UpTo {
		later.files = slices.Concat(last.Files, last.Later)
	}
	spans := CounterSpans()
	span := keys.Span{Start: spans[0].Start, End: spans[len(spans)-1].End}
	if len(later.split(span)) == 0 {
		return nil, nil
	}
	counters, err := s.existingCounters(ctx, layers)
	if err != nil {
		return nil, err
	}
	err = later.each(ctx, span, func(r *Record) {
		if counter := counters[string(r.Key)]; counter != nil && r.Op == Put {
			counter.include(r.Value)
		}
	})
	if err != nil {
		return nil, err
	}
	var advanced []counter
	for _, key := range slices.Sorted(maps.Keys(counters)) {
		if c := counters[key]; c.known {
			advanced = append(advanced, *c)
		}
	}
	s.counters.Store(&advanced)
	return advanced, nil
}

// existingCounters returns the counters of the objects in the snapshot, by key. It leaves out sequences that cycle, because they
// have no furthest value.
func (s *Snapshot) existingCounters(ctx context.Context, layers []*Manifest) (map[string]*counter, error) {
	counters := map[string]*counter{}
	add := func(key keys.Key, descending bool) {
		counters[string(key)] = &counter{key: key, descending: descending}
	}
	add(catalog.IDCounterKey(), false)
	add(job.CounterKey(), false)
	descriptors := keys.Span{Start: catalog.DescriptorKey(0), End: keys.Next(catalog.DescriptorKey(^catalog.ID(0)))}
	return counters, s.rows(ctx, layers, descriptors, func(_ keys.Key, value []byte) error {
		d, _ := catalog.DecodeDescriptor(value) // an unreadable object draws no numbers
		switch d := d.(type) {
		case *catalog.Table:
			add(catalog.SystemKey(catalog.SysRowIDs, uint64(d.ID)), false)
		case *catalog.Sequence:
			if !d.Cycle {
				add(sequence.Key(d.ID, d.Incarnation), d.Increment < 0)
			}
		}
		return nil
	})
}

// advancedRows is like rows, but advances the counters.
func (s *Snapshot) advancedRows(ctx context.Context, layers []*Manifest, span keys.Span, fn func(keys.Key, []byte) error) error {
	if !slices.ContainsFunc(CounterSpans(), span.Overlaps) {
		return s.rows(ctx, layers, span, fn)
	}
	counters, err := s.advancedCounters(ctx, layers)
	if err != nil {
		return err
	}
	counters = slices.DeleteFunc(slices.Clone(counters), func(c counter) bool { return !span.Contains(c.key) })
	emitBefore := func(end keys.Key) error {
		for ; len(counters) > 0 && bytes.Compare(counters[0].key, end) < 0; counters = counters[1:] {
			if err := fn(counters[0].key, strconv.AppendInt(nil, counters[0].value, 10)); err != nil {
				return err
			}
		}
		return nil
	}
	err = s.rows(ctx, layers, span, func(key keys.Key, value []byte) error {
		if err := emitBefore(key); err != nil {
			return err
		}
		if len(counters) > 0 && bytes.Equal(counters[0].key, key) {
			counters[0].include(value)
			return nil
		}
		return fn(key, value)
	})
	if err != nil {
		return err
	}
	return emitBefore(span.End)
}
