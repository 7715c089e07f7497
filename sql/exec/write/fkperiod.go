package write

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// A foreign key with PERIOD references a key WITHOUT OVERLAPS. The referenced rows with equal values must together cover the period.
//
// A check locks the overlapping rows FOR KEY SHARE, like the single row of another foreign key. So a transaction that deletes or changes
// one of them waits for the check's transaction, and then finds its row. That transaction in turn computes the part of the old period
// that no row covers any more, locks the rows that cover the rest, and looks for references to the lost part.

// searchPeriod is search for a probe with a period. It returns txn.ErrContended for several probes, because it may wait.
func (q *constraintQueue) searchPeriod(probes []fkProbe) error {
	if len(probes) > 1 {
		return txn.ErrContended
	}
	p := &probes[0]
	if p.key == nil || len(p.ranges()) == 0 {
		return nil
	}
	if p.inSnapshot {
		gaps, _, err := q.gaps(q.r.WithWrites().View, p, txn.Locking{})
		if err != nil {
			return err
		}
		if err := q.readInSnapshot(p, nil, nil, len(gaps) == 0); !p.searching || err != nil {
			return err
		}
	}
	gaps, err := q.lockPeriod(p)
	p.found = len(gaps) == 0
	return err
}

func (p *fkProbe) ranges() []types.Range { return types.RangesOf(p.period[len(p.period)-1]) }

// lostPeriod returns the removed key of an action, in which the period is reduced to the parts that no row covers any more. It returns
// nil if there are none.
func (q *constraintQueue) lostPeriod(a fkAction, fk *catalog.ForeignKey, values []types.Datum) ([]types.Datum, error) {
	p := &fkProbe{check: &fkCheck{related: a.w.Related, fk: fk, values: values}, ref: a.w.Table}
	if err := q.locate(p, values); p.key == nil || err != nil {
		return values, err
	}
	gaps, err := q.lockPeriod(p)
	if len(gaps) == 0 || err != nil {
		return nil, err
	}
	return append(slices.Clone(values[:fk.Equalities()]), types.NewMultirangeOf(gaps)), nil
}

// lockPeriod locks the newest rows that overlap the period of a probe, and returns the parts of it that they do not cover.
func (q *constraintQueue) lockPeriod(p *fkProbe) (gaps []types.Range, err error) {
	// A transaction that has changed one of the rows may have covered its period with other rows.
	for changed := true; changed && err == nil; changed = changed && len(gaps) > 0 {
		gaps, changed, err = q.gaps(q.r.WithWrites().AtNewest().View, p, keyShare)
	}
	return gaps, err
}

// gaps returns the parts of a probe's period that no row covers. It takes a lock on the overlapping rows, and reports whether one of
// them has changed before it was locked.
func (q *constraintQueue) gaps(t txn.View, p *fkProbe, lock txn.Locking) (gaps []types.Range, changed bool, _ error) {
	codec := run.CodecOf(p.part)
	spans, err := codec.ExclusionSpans(p.x, p.period)
	if err != nil {
		return nil, false, err
	}
	var covered []types.Range
	cover := func(key, value []byte) error {
		rowKey, err := codec.RowKeyOfEntry(nil, p.x, key, value)
		if err != nil {
			return err
		}
		ranges, err := q.overlapping(t, p, rowKey, txn.Locking{})
		if ranges != nil && lock.Strength != kv.LockNone {
			was := types.NewMultirangeOf(ranges)
			ranges, err = q.overlapping(t, p, rowKey, lock)
			changed = changed || !types.Equal(was, types.NewMultirangeOf(ranges))
		}
		covered = append(covered, ranges...)
		return err
	}
	for _, span := range spans {
		if err := q.r.eachInSpan(t, span, txn.Locking{}, func(key, value []byte) (bool, error) { return true, cover(key, value) }); err != nil {
			return nil, false, err
		}
	}
	return types.DifferenceOf(p.ranges(), types.UnionOf(covered)), changed, q.r.Canceled()
}

// overlapping returns the period of a row if the row has the values of a probe and overlaps its period. Otherwise it returns nil.
func (q *constraintQueue) overlapping(t txn.View, p *fkProbe, rowKey []byte, lock txn.Locking) ([]types.Range, error) {
	value, ok, err := t.Get(q.r.Ctx, rowKey, lock)
	if !ok || err != nil {
		return nil, err
	}
	row := make(types.Row, len(p.part.Columns))
	if err := q.r.DecodeKeys(p.part, row, rowKey, bytes.Clone(value), oneOf(p.columns)); err != nil {
		return nil, err
	}
	var d types.Datum
	for i, c := range p.x.Columns {
		if d = row[p.part.MustOrdinal(c.Num)]; d.IsNull() || i < len(p.period)-1 && !types.Equal(d, p.period[i]) {
			return nil, nil
		}
	}
	if ranges := types.RangesOf(d); types.OverlapAny(ranges, p.ranges()) {
		return ranges, nil
	}
	return nil, nil
}
