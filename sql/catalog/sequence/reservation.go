package sequence

import (
	"context"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Reservation has numbers that one statement has allocated before it needs them. The statement runs the same code for many rows, as in
// a trigger, and would otherwise need a round trip for each. The numbers never outlive the statement. So a statement that begins after
// another one has ended still gets later numbers.
//
// The zero value reserves nothing. One goroutine at a time may use a Reservation.
type Reservation struct {
	// done and left count the runs of the code.
	done, left int64
	sequences  map[cacheKey]*reserved
}

// reserved is the part of a Reservation for one sequence.
type reserved struct {
	block
	// used is the number of numbers that the statement has taken.
	used int64
}

const (
	// runsLeftMin is the number of remaining runs below which nothing is reserved.
	runsLeftMin = 4
	// reservedMax bounds the numbers of one allocation.
	reservedMax = 1024
	// runsPerNumberMax keeps code that rarely takes a number from reserving any.
	runsPerNumberMax = 4
)

// Repeat says that the statement has run its code done times, and will run it left further times.
func (r *Reservation) Repeat(done, left int) { r.done, r.left = int64(done), int64(left) }

// Active reports whether Nextval may reserve numbers, or has done so.
func (r *Reservation) Active() bool { return r.left >= runsLeftMin || !r.Empty() }

// Empty reports whether no call of Nextval has used r yet. Afterwards, all calls must pass r, or their numbers would not ascend.
func (r *Reservation) Empty() bool { return r.sequences == nil }

// take returns the block for n further numbers of a sequence, and the size of its next allocation. r may be nil.
func (r *Reservation) take(seq *catalog.Sequence, n int) (b *block, size int64) {
	if r == nil || !r.Active() || seq.Cycle {
		return &block{}, 1
	}
	key := cacheKey{seq.ID, seq.Incarnation}
	s := r.sequences[key]
	if s == nil {
		if r.sequences == nil {
			r.sequences = map[cacheKey]*reserved{}
		}
		s = &reserved{}
		r.sequences[key] = s
	}
	if s.used += int64(n); s.used*runsPerNumberMax <= r.done {
		return &s.block, 1
	}
	return &s.block, min(r.left, reservedMax)
}

// Release gives the unused numbers of r back. If a counter has changed since the allocation, its sequence skips them instead.
func (c *Counters) Release(ctx context.Context, r *Reservation) {
	for k, s := range r.sequences {
		if s.left > 0 {
			c.giveBack(ctx, k, s.next+(s.left-1)*s.step, s.left*s.step)
		}
	}
	r.sequences = nil
}

// Undo gives the numbers from first to last back, like Release. The caller must have drawn all of them, and nobody may have seen them.
func (c *Counters) Undo(ctx context.Context, seq *catalog.Sequence, first, last int64) {
	c.giveBack(ctx, cacheKey{seq.ID, seq.Incarnation}, last, last-first+seq.Increment)
}

func (c *Counters) giveBack(ctx context.Context, k cacheKey, last, distance int64) {
	back := kv.Op{Kind: kv.OpIncrement, Key: Key(k.id, k.incarnation), Delta: -distance, Expected: strconv.AppendInt(nil, last, 10)}
	_ = c.db.Send(ctx, &kv.Batch{Ops: []kv.Op{back}})
}
