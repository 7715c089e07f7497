package replica

import (
	"bytes"
	"fmt"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
)

// This file keeps the mvcc.Spills of a range, without which its spilled versions have no meaning. They are range-local items, so Raft
// snapshots and checksums include them. A split, a merge and a recovery pass them on together with their keys.

// Spills returns the transactions with spilled versions in the range, as of the applied index.
func (r *Replica) Spills() *mvcc.Spills { return r.spills.Load() }

func spillKey(id keys.RangeID, txn kv.TxnID) keys.Key {
	return append(keys.RangeLocal(id, suffixSpill), txn[:]...)
}

// loadSpills reads the Spills of a range.
func loadSpills(e storage.Reader, id keys.RangeID) (*mvcc.Spills, error) {
	var all []mvcc.SpillChange
	prefix := keys.RangeLocal(id, suffixSpill)
	err := storage.ScanUnversioned(e, keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}, func(_ keys.Key, value []byte) error {
		var s mvcc.Spill
		c := kv.NewDecoder(bytes.Clone(value))
		s.Code(c)
		all = append(all, mvcc.SpillChange{Spill: s})
		return c.Done()
	})
	if err != nil {
		return nil, fmt.Errorf("replica: spills of %s: %w", id, err)
	}
	return new(mvcc.Spills).With(all...), nil
}

// writeSpills adds changes of a range's Spills to b, and returns their result.
func writeSpills(b *storage.Batch, id keys.RangeID, old *mvcc.Spills, changes []mvcc.SpillChange) *mvcc.Spills {
	next := old.With(changes...)
	for i := range changes {
		txn := changes[i].Txn.ID
		if s := next.Get(txn); s != nil {
			var c kv.Coder
			s.Code(&c)
			b.Put(spillKey(id, txn), c.Buf)
		} else {
			b.Clear(spillKey(id, txn))
		}
	}
	return next
}

// changeSpills applies changes to the Spills. Readers see the result after the next commit.
func (a *applier) changeSpills(changes []mvcc.SpillChange) {
	if len(changes) > 0 {
		a.open()
		a.spills = writeSpills(a.batch, a.r.cfg.RangeID, a.spills, changes)
	}
}

// splitSpills removes the Spills for the right side of a split, and returns them.
func (a *applier) splitSpills(right *kv.RangeDescriptor) []mvcc.SpillChange {
	span := keys.Span{Start: bytes.Clone(right.Start), End: bytes.Clone(right.End)}
	moved := a.spills.Within(span)
	a.changeSpills(a.spills.RemovalsWithin(span))
	if invariant.Mutated(invariant.SplitWithoutSpills) {
		return nil
	}
	return moved
}
