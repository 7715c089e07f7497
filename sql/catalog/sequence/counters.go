// Package sequence generates the numbers of sequences, and the hidden row IDs of tables without a primary key.
//
// A counter in the key-value store contains the last allocated number. It changes outside of transactions. Its key includes the
// incarnation of the sequence. ALTER SEQUENCE ... RESTART is transactional, because it starts a new incarnation. With CACHE n, a
// node allocates n numbers at a time. A Reservation does the same for the triggers of one statement.
//
// A transaction never commits below the stored counter that covers its numbers. So a copy or a backup of any moment repeats none.
//
// The counter alone cannot tell setval(5, false) from setval(4). So a second key, the mark, says how the counter was last set.
package sequence

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Counters allocates numbers on one node. It is safe for concurrent use.
type Counters struct {
	db        catalog.DB
	sequences numberCache
	rowIDs    numberCache
}

// New returns the counters of a node. The caller must call Close.
func New(db catalog.DB) *Counters { return &Counters{db: db} }

// numberCache contains blocks of numbers that this node has allocated.
type numberCache struct {
	mu      sync.Mutex
	entries map[cacheKey]*block
}

type cacheKey struct {
	id          catalog.ID
	incarnation uint32
}

// block is the unused part of an allocation. It contains the numbers next, next+step and so on. left is the number of unused
// numbers.
type block struct {
	// busy has an element while a caller uses the block. It is no mutex, because the caller may wait for an allocation.
	busy chan struct{}
	next int64
	step int64
	left int64
	// since is the timestamp from which the stored counter covers the numbers.
	since hlc.Timestamp
	// size is the number of numbers in the last allocation.
	size int64
	// demand counts the numbers of a sequence. It does not need busy.
	demand demand
}

// acquire waits until no other caller uses the block. The caller must then call release.
func (b *block) acquire(ctx context.Context) error {
	select {
	case b.busy <- struct{}{}:
		return nil
	default: // ctx.Done may allocate
	}
	select {
	case b.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *block) release() { <-b.busy }

func (c *numberCache) get(k cacheKey) *block {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[cacheKey]*block{}
	}
	b := c.entries[k]
	if b == nil {
		b = &block{busy: make(chan struct{}, 1)}
		c.entries[k] = b
	}
	return b
}

func (c *numberCache) drop(k cacheKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, k)
}

// Prune discards the numbers of objects that are not in s. It must run regularly, because a later object can get the same ID.
func (c *Counters) Prune(s *catalog.Snapshot) {
	for _, cache := range []*numberCache{&c.sequences, &c.rowIDs} {
		cache.mu.Lock()
		maps.DeleteFunc(cache.entries, func(k cacheKey, _ *block) bool { return s.ByID(k.id) == nil })
		cache.mu.Unlock()
	}
}

// Key returns the key of a sequence's counter.
func Key(id catalog.ID, incarnation uint32) keys.Key {
	return catalog.SystemKey(catalog.SysSequences, uint64(id), uint64(incarnation))
}

// MarkKey returns the key of a counter's mark, which follows the key of the counter. A counter that was never set has no mark.
func MarkKey(id catalog.ID, incarnation uint32) keys.Key {
	return catalog.SystemKey(catalog.SysSequences, uint64(id), uint64(incarnation), 0)
}

// mark returns the value of a mark: the counter and last_value as decimal numbers, such as "4 5". They differ if is_called is false.
// Marks are only compared, and never decoded.
func mark(counter, lastValue int64) []byte { return fmt.Appendf(nil, "%d %d", counter, lastValue) }

// putMark returns the operation that writes the mark of a sequence.
func putMark(seq *catalog.Sequence, counter, lastValue int64) kv.Op {
	return kv.Op{Kind: kv.OpPut, Key: MarkKey(seq.ID, seq.Incarnation), Value: mark(counter, lastValue)}
}

// Of returns the sequence with an OID. It returns an error for other objects.
func Of(coll *catalog.Collection, oid types.OID) (*catalog.Sequence, error) {
	if seq, ok := coll.ByID(catalog.ID(oid)).(*catalog.Sequence); ok {
		return seq, nil
	}
	name, kind, err := catalog.OpenRelation(coll, catalog.ID(oid))
	if err != nil {
		return nil, err
	}
	return nil, catalog.WrongKind(name, kind)
}

// toChange is like Of for a transaction that changes the counter. ALTER SEQUENCE and this transaction wait for each other.
func toChange(ctx context.Context, coll *catalog.Collection, oid types.OID) (*catalog.Sequence, error) {
	if _, err := Of(coll, oid); err != nil {
		return nil, err
	}
	if err := coll.UseRelation(ctx, catalog.ID(oid), catalog.UseWrite); err != nil {
		return nil, err
	}
	return Of(coll, oid)
}

// Nextval stores the next numbers of a sequence in out. It is not part of the transaction: no two calls return the same number,
// and numbers are lost if the transaction rolls back. r may be nil.
func (c *Counters) Nextval(ctx context.Context, coll *catalog.Collection, oid types.OID, out []int64, r *Reservation) error {
	seq, err := toChange(ctx, coll, oid)
	if err != nil {
		return err
	}
	if OfOtherSession(coll, seq) {
		return catalog.ErrOtherTemp()
	}
	b := c.sequences.get(cacheKey{seq.ID, seq.Incarnation})
	rate := &b.demand // b may be replaced below
	recent := rate.add(int64(len(out)), time.Now())
	size := seq.Cache
	if size > 1 {
		if err := b.acquire(ctx); err != nil {
			return err
		}
		defer b.release()
	} else {
		b, size = r.take(seq, len(out))
	}
	for i := range out {
		if b.left == 0 || b.step != seq.Increment { // with another step, the numbers would leave the allocation
			start := time.Now()
			if b.next, b.left, b.since, err = c.take(ctx, seq, max(size, int64(len(out)-i)), recent, coll.MayCommitInPast()); err != nil {
				return err
			}
			b.step = seq.Increment
			rate.waited(time.Since(start))
		}
		out[i] = b.next
		b.next += b.step
		b.left--
	}
	coll.CommitNotBefore(b.since)
	return nil
}

// OfOtherSession reports whether the counter of a sequence is in the store of another session.
func OfOtherSession(coll *catalog.Collection, seq *catalog.Sequence) bool {
	return seq.Schema != coll.Path.TempSchema && coll.IsTemporary(seq.Schema)
}

// When the leaseholder of a counter dies, the counter may skip numbers, as PostgreSQL's sequences do when the server dies. It
// skips at most the largest of numbersAhead, the numbers that were allocated at once, and the recent demand of one node. It never
// skips more than 1/lossPart of all numbers of the sequence.
const (
	numbersAhead = 32
	lossPart     = 1000
)

// take allocates up to n numbers from the counter. It returns the first one, their count and block.since.
// recent is the result of demand.add.
func (c *Counters) take(ctx context.Context, seq *catalog.Sequence, n, recent int64, backdate bool) (first, count int64, since hlc.Timestamp, err error) {
	key, step := Key(seq.ID, seq.Incarnation), uint64(max(seq.Increment, -seq.Increment))
	size := int64((uint64(seq.Max) - uint64(seq.Min)) / step / 2) // half of the sequence's numbers
	wanted := max(1, min(n, size))
	ahead := min(max(numbersAhead, wanted, recent), size/lossPart) * int64(step)
	for n = wanted; ; {
		var last int64
		last, since, err = c.db.Increment(ctx, key, n*seq.Increment, ahead, backdate)
		if full, ok := errors.AsType[*kv.ConditionFailedError](err); ok {
			if last, err = strconv.ParseInt(string(full.Actual), 10, 64); err != nil {
				return 0, 0, 0, sqlstate.New(sqlstate.DataCorrupted, "counter of sequence %q is damaged", seq.Name)
			}
			if left := steps(seq, last); left > 0 {
				n = min(n, left)
				continue
			}
			n = 0 // the sequence has no numbers left
		} else if err != nil {
			return 0, 0, 0, err
		}
		first = last - (n-1)*seq.Increment
		if count = min(n, steps(seq, first-seq.Increment)); count == n && n > 0 {
			return first, count, since, nil
		}
		if !seq.Cycle && n > 0 {
			if err := c.removeExcess(ctx, seq, last); err != nil && !kv.IsAmbiguous(err) {
				return 0, 0, 0, err
			}
		}
		switch {
		case count > 0:
			return first, count, since, nil
		case !seq.Cycle && seq.Increment > 0:
			return 0, 0, 0, sqlstate.New(sqlstate.SequenceGeneratorLimit, "nextval: reached maximum value of sequence %q (%d)", seq.Name, seq.Max)
		case !seq.Cycle:
			return 0, 0, 0, sqlstate.New(sqlstate.SequenceGeneratorLimit, "nextval: reached minimum value of sequence %q (%d)", seq.Name, seq.Min)
		}
		// The stored counter may be ahead of the last allocated number. An increment by 0 makes it exact.
		if last, _, err = c.db.Increment(ctx, key, 0, 0, false); err != nil {
			return 0, 0, 0, err
		}
		if last >= seq.Min && last <= seq.Max && steps(seq, last) > 0 {
			n = wanted
			continue // another node has wrapped the counter
		}
		start := seq.Min
		if seq.Increment < 0 {
			start = seq.Max
		}
		// The counter contains the last allocated number. If start has no predecessor in int64, store start and return it.
		before := start - seq.Increment
		whole := (before < start) != (seq.Increment > 0)
		if whole {
			before = start
		}
		b := kv.Batch{Ops: []kv.Op{
			{Kind: kv.OpCompareAndPut, Key: key, Expected: strconv.AppendInt(nil, last, 10), Value: strconv.AppendInt(nil, before, 10)},
			putMark(seq, start, start), // the counter will pass the value of the old mark again
		}}
		err = c.db.Send(ctx, &b)
		if err == nil && whole {
			return start, 1, c.db.Now(), nil
		}
		// A conflict means that another node has wrapped the counter. If the outcome is unknown, the next iteration determines
		// it.
		_, conflict := errors.AsType[*kv.ConditionFailedError](err)
		if err != nil && !conflict && !kv.IsAmbiguous(err) {
			return 0, 0, 0, err
		}
		n = wanted
	}
}

// removeExcess moves a counter that has passed the limit of its sequence back to the final number. last is the counter's latest known
// value. Each step is conditional, because setval may have moved the counter meanwhile. The sequence would then repeat numbers.
func (c *Counters) removeExcess(ctx context.Context, seq *catalog.Sequence, last int64) error {
	for n := excess(seq, last); n > 0; n = excess(seq, last) {
		b := kv.Batch{Ops: []kv.Op{
			{Kind: kv.OpIncrement, Key: Key(seq.ID, seq.Incarnation), Delta: -n * seq.Increment, Expected: strconv.AppendInt(nil, last, 10)},
		}}
		if err := c.db.Send(ctx, &b); err != nil {
			return err
		}
		last = b.Ops[0].Result
	}
	return nil
}

// excess returns by how many steps last is beyond the limit of a sequence.
func excess(seq *catalog.Sequence, last int64) int64 {
	switch {
	case seq.Increment > 0 && last > seq.Max:
		return int64((uint64(last)-uint64(seq.Max)-1)/uint64(seq.Increment) + 1)
	case seq.Increment < 0 && last < seq.Min:
		return int64((uint64(seq.Min)-uint64(last)-1)/uint64(-seq.Increment) + 1)
	}
	return 0
}

// steps returns how many numbers follow last in a sequence.
func steps(seq *catalog.Sequence, last int64) int64 {
	switch {
	case seq.Increment > 0 && last < seq.Max:
		return int64(min((uint64(seq.Max)-uint64(last))/uint64(seq.Increment), math.MaxInt64))
	case seq.Increment < 0 && last > seq.Min:
		return int64(min((uint64(last)-uint64(seq.Min))/uint64(-seq.Increment), math.MaxInt64))
	}
	return 0
}

// closeTimeout bounds Close.
const closeTimeout = time.Second

// Close stores the exact counters of the sequences that this node has used, so that a planned stop skips no numbers.
func (c *Counters) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	b := kv.Batch{}
	for k := range c.sequences.entries {
		b.Ops = append(b.Ops, kv.Op{Kind: kv.OpIncrement, Key: Key(k.id, k.incarnation)})
	}
	slices.SortFunc(b.Ops, func(x, y kv.Op) int { return bytes.Compare(x.Key, y.Key) })
	for some := range slices.Chunk(b.Ops, 1000) {
		if c.db.Send(ctx, &kv.Batch{Ops: some}) != nil {
			return // numbers are then skipped, as after a crash
		}
	}
}

// Set is like Setval, but checks and locks nothing. It discards the numbers that this node has cached.
func (c *Counters) Set(ctx context.Context, coll *catalog.Collection, seq *catalog.Sequence, value int64, isCalled bool) error {
	if OfOtherSession(coll, seq) {
		return catalog.ErrOtherTemp()
	}
	last := value
	if !isCalled {
		last -= seq.Increment
	}
	b := kv.Batch{Ops: []kv.Op{
		{Kind: kv.OpPut, Key: Key(seq.ID, seq.Incarnation), Value: strconv.AppendInt(nil, last, 10)},
		putMark(seq, last, value),
	}}
	if err := c.db.Send(ctx, &b); err != nil {
		return err
	}
	coll.CommitNotBefore(b.Ops[0].TS)
	c.DropCache(seq)
	return nil
}

// DropCache discards the numbers of a sequence that this node has cached.
func (c *Counters) DropCache(seq *catalog.Sequence) {
	c.sequences.drop(cacheKey{seq.ID, seq.Incarnation})
}

// Setval sets the result of the next Nextval: value if isCalled is false, and otherwise the number after it.
func (c *Counters) Setval(ctx context.Context, coll *catalog.Collection, oid types.OID, value int64, isCalled bool) error {
	seq, err := toChange(ctx, coll, oid)
	if err != nil {
		return err
	}
	if value < seq.Min || value > seq.Max {
		return sqlstate.New(sqlstate.NumericOutOfRange, "setval: value %d is out of bounds for sequence %q (%d..%d)", value, seq.Name, seq.Min, seq.Max)
	}
	return c.Set(ctx, coll, seq, value, isCalled)
}

// SequenceRow returns the row of a sequence read as a relation: last_value, log_cnt, is_called.
func (c *Counters) SequenceRow(ctx context.Context, seq *catalog.Sequence) (types.Row, error) {
	rows, err := c.SequenceRows(ctx, []*catalog.Sequence{seq})
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// SequenceRows is like SequenceRow, but for several sequences, with one request.
func (c *Counters) SequenceRows(ctx context.Context, seqs []*catalog.Sequence) ([]types.Row, error) {
	if len(seqs) == 0 {
		return nil, nil
	}
	b := kv.Batch{Ops: make([]kv.Op, 0, 2*len(seqs))}
	for _, seq := range seqs {
		b.Ops = append(b.Ops, Read(seq), ReadMark(seq))
	}
	if err := c.db.Send(ctx, &b); err != nil {
		return nil, err
	}
	rows := make([]types.Row, len(seqs))
	for i, seq := range seqs {
		rows[i] = sequenceRow(seq, b.Ops[2*i].Result, b.Ops[2*i+1].Value)
	}
	return rows, nil
}

// CoveredSince implements txn.Numbers for the permanent sequences of a database. Its reads do not keep a counter from being backdated.
func CoveredSince(ctx context.Context, db kv.Sender, s *catalog.Snapshot, database catalog.ID) (since hlc.Timestamp, err error) {
	var b kv.Batch
	for seq := range catalog.Referring[*catalog.Sequence](s, database) {
		if schema, _ := s.ByID(seq.Schema).(*catalog.Schema); seq.Database == database && schema != nil && !schema.Temporary() {
			b.Ops = append(b.Ops, Read(seq))
		}
	}
	if len(b.Ops) > 0 {
		err = db.Send(ctx, &b)
	}
	for i := range b.Ops {
		since = max(since, b.Ops[i].TS)
	}
	return since, err
}

// Read returns the operation that reads the last allocated number. The stored number may be greater.
func Read(seq *catalog.Sequence) kv.Op {
	return kv.Op{Kind: kv.OpIncrement, Key: Key(seq.ID, seq.Incarnation), Ahead: numbersAhead}
}

// ReadMark returns the operation that reads the mark of the counter.
func ReadMark(seq *catalog.Sequence) kv.Op {
	return kv.Op{Kind: kv.OpGet, Key: MarkKey(seq.ID, seq.Incarnation)}
}

// sequenceRow returns the row for the last allocated number and the stored mark, which is empty if there is none.
func sequenceRow(seq *catalog.Sequence, last int64, stored []byte) types.Row {
	if len(stored) == 0 {
		stored = mark(seq.Start-seq.Increment, seq.Start)
	}
	called := last >= seq.Min && last <= seq.Max && !bytes.Equal(stored, mark(last, last+seq.Increment))
	if !called {
		last += seq.Increment
	}
	return types.Row{types.NewInt(last), types.NewInt(0), types.NewBool(called)}
}

// The size of blocks of row IDs grows with use, from minRowIDs to maxRowIDs.
const (
	minRowIDs = 64
	maxRowIDs = 8192
)

// rowIDBlocksAhead is the number of further blocks that a write of the counter reserves. So a load rarely waits for a commit.
const rowIDBlocksAhead = 32

// RowID returns a new hidden row ID for a table without a primary key.
func (c *Counters) RowID(ctx context.Context, coll *catalog.Collection, t *catalog.Table) (int64, error) {
	b := c.rowIDs.get(cacheKey{id: t.ID})
	if err := b.acquire(ctx); err != nil {
		return 0, err
	}
	defer b.release()
	if b.left == 0 {
		n := max(minRowIDs, min(maxRowIDs, 2*b.size))
		end, since, err := c.db.Increment(ctx, catalog.SystemKey(catalog.SysRowIDs, uint64(t.ID)), n, rowIDBlocksAhead*n, coll.MayCommitInPast())
		if err != nil {
			return 0, err
		}
		b.next, b.left, b.size, b.since = end-n+1, n, n, since
	}
	coll.CommitNotBefore(b.since)
	v := b.next
	b.next++
	b.left--
	return v, nil
}
