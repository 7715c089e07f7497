package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// processDirectory writes a range's descriptor to the range directory, unless the directory already has it. It does nothing if this store
// is not the leaseholder.
func (s *Store) processDirectory(ctx context.Context, id keys.RangeID, h *handle) (time.Duration, error) {
	d := h.r.Desc()
	if d == nil || !h.leased.Load() || h.published.Load() == d.Generation {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if !s.seemsPublished(ctx, d) {
		if err := s.publish(ctx, d); err != nil {
			return 0, err
		}
	}
	h.published.Store(d.Generation)
	return 0, nil
}

// seemsPublished reports whether the range directory already contains d, and no other row for d's keys. This is the usual case for a new
// leaseholder.
//
// It reads the nearest replica of the directory, which may lag. That is safe. If even a lagging replica has d, then d was published, and
// only a newer descriptor can have replaced it since.
func (s *Store) seemsPublished(ctx context.Context, d *kv.RangeDescriptor) bool {
	var rows kv.Rows
	b := kv.Batch{Ops: []kv.Op{{
		Kind: kv.OpScan, Key: keys.Next(keys.Meta(d.Start)), EndKey: keys.Next(keys.Meta(d.End)), MaxRows: 1, Rows: &rows,
	}},
		Inconsistent: true}
	if s.cluster.Load().Sender.Send(ctx, &b) != nil {
		return false
	}
	_, first, _, _, ok := rows.Next(0)
	return ok && bytes.Equal(first, d.Encode(nil))
}

// publish updates the range directory with d. It does nothing if the directory has a newer descriptor for one of d's keys. See
// DESIGN.md, "The directory".
func (s *Store) publish(ctx context.Context, d *kv.RangeDescriptor) error {
	c := s.cluster.Load()
	if c == nil {
		return errors.New("store: not started")
	}
	for {
		rows, err := s.directoryRows(ctx, d)
		if err != nil {
			return fmt.Errorf("publish %s: %w", d, err)
		}
		b := kv.Batch{}
		var atEnd []byte
		for _, row := range rows {
			if row.desc.Generation > d.Generation && overlaps(row.desc, d) {
				return nil
			}
			switch {
			case bytes.Equal(row.desc.End, d.End):
				if row.desc.Generation == d.Generation && row.desc.RangeID == d.RangeID {
					atEnd = row.value // the row is up to date, but rows of merged ranges may remain
				} else if row.desc.Generation >= d.Generation {
					return nil
				} else {
					atEnd = row.value
				}
			case row.desc.Generation < d.Generation:
				// This row describes an older range that ends inside d, so that range was merged into d. Delete the row.
				b.Ops = append(b.Ops, kv.Op{Kind: kv.OpCompareAndPut, Key: keys.Meta(row.desc.End), Expected: row.value})
			}
		}
		if enc := d.Encode(nil); !bytes.Equal(enc, atEnd) {
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpCompareAndPut, Key: keys.Meta(d.End), Value: enc, Expected: atEnd})
		}
		if len(b.Ops) == 0 {
			return nil
		}
		err = c.Sender.Send(ctx, &b)
		if err == nil {
			s.metrics.DirectoryWrites.Add(1)
			return nil
		}
		_, raced := errors.AsType[*kv.ConditionFailedError](err)
		unknown := kv.IsAmbiguous(err)
		if !raced && !unknown || ctx.Err() != nil {
			return fmt.Errorf("publish %s: %w", d, err)
		}
	}
}

func overlaps(a, b *kv.RangeDescriptor) bool {
	return bytes.Compare(a.Start, b.End) < 0 && bytes.Compare(b.Start, a.End) < 0
}

type directoryRow struct {
	desc  *kv.RangeDescriptor
	value []byte
}

// directoryRows returns the rows of the range directory whose ranges end in (d.Start, d.End].
func (s *Store) directoryRows(ctx context.Context, d *kv.RangeDescriptor) ([]directoryRow, error) {
	var list []directoryRow
	err := s.scanDirectory(ctx, keys.Next(keys.Meta(d.Start)), keys.Next(keys.Meta(d.End)), 0, func(desc *kv.RangeDescriptor, value []byte) bool {
		list = append(list, directoryRow{desc, value})
		return true
	})
	return list, err
}

// scanDirectory calls fn for the rows of the range directory in order. The read is consistent. fn may keep desc and value.
func (s *Store) scanDirectory(ctx context.Context, start, end keys.Key, maxRows int64, fn func(desc *kv.RangeDescriptor, value []byte) bool) error {
	c := s.cluster.Load()
	if c == nil {
		return errors.New("store: not started")
	}
	for start != nil {
		var rows kv.Rows
		page := maxRows
		if page == 0 {
			page = 256
		}
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpScan, Key: start, EndKey: end, MaxRows: page, Rows: &rows}}}
		if err := c.Sender.Send(ctx, &b); err != nil {
			return err
		}
		for _, value := range rows.Pairs {
			d := new(kv.RangeDescriptor)
			if err := d.Decode(value); err != nil {
				return err
			}
			if !fn(d, value) {
				return nil
			}
		}
		if maxRows != 0 {
			return nil
		}
		start = bytes.Clone(b.Ops[0].Resume)
	}
	return nil
}

// DirectoryRow returns the descriptor of the range that has key, or nil if the directory has none.
func (s *Store) DirectoryRow(ctx context.Context, key keys.Key) (*kv.RangeDescriptor, error) {
	var found *kv.RangeDescriptor
	err := s.scanDirectory(ctx, keys.Next(keys.Meta(key)), keys.MetaMax, 1, func(d *kv.RangeDescriptor, _ []byte) bool {
		if d.Contains(key) {
			found = d
		}
		return false
	})
	return found, err
}

// Directory calls fn for each range in the range directory, in key order, until fn returns false.
func (s *Store) Directory(ctx context.Context, fn func(*kv.RangeDescriptor) bool) error {
	return s.scanDirectory(ctx, keys.MetaMin, keys.MetaMax, 0, func(d *kv.RangeDescriptor, _ []byte) bool { return fn(d) })
}

// Holds reports whether a node has replicas of any range. The range directory may be out of date, so Holds also asks the node, and returns
// an error if it does not answer. If the caller says that the node is dead, only the directory is used.
func (s *Store) Holds(ctx context.Context, n keys.NodeID, dead bool) (bool, error) {
	var rows []*kv.RangeDescriptor
	held := false
	err := s.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		for _, r := range d.Replicas {
			held = held || r.Node == n
		}
		rows = append(rows, d)
		return !held
	})
	if err != nil || held || dead {
		return held, err
	}
	reply, err := s.ask(ctx, n, &AdminRequest{Verb: VerbInfo})
	if err != nil {
		return false, err
	}
	for _, info := range reply.Ranges {
		if _, member := info.Desc.Replica(info.Store); !member {
			continue
		}
		at := slices.IndexFunc(rows, func(d *kv.RangeDescriptor) bool { return d.Contains(info.Desc.Start) })
		if at < 0 || rows[at].Generation < info.Desc.Generation {
			return true, nil
		}
	}
	return false, nil
}

// ReplicasOn returns the number of replicas on a node, according to the range directory.
func (s *Store) ReplicasOn(ctx context.Context, n keys.NodeID) (count int, err error) {
	err = s.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		for _, r := range d.Replicas {
			if r.Node == n {
				count++
			}
		}
		return true
	})
	return count, err
}
