package backfill

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// A batch of a Follower has at most followEntriesMax entries, and ends after followBytesMax.
	followEntriesMax = 1000
	followBytesMax   = 1 << 20
	// Approach ends after a round that is shorter than shortRound, or after roundsMax rounds.
	shortRound = 50 * time.Millisecond
	roundsMax  = 10
)

// Follower keeps the result of a Rewrite up to date while others write the old table. The new indexes are called the copy. Nobody
// else can access the copy, so writers do no additional work.
//
// The copy equals the result of a rewrite at one timestamp. Each round moves this timestamp to the present. It reads the rows that
// have changed in between (package changes), and first removes the entries of all their old versions. Then it adds those of the new
// versions. So a key that is still taken is a duplicate, which the table really had at the end of the round.
type Follower struct {
	r       *Rewrite
	h       BuildHost
	db      *Direct
	history kv.Sender
	// at is the timestamp of the copy.
	at hlc.Timestamp

	oldCodec, codec *rowenc.Codec
	encoders        []*indexEncoder
	load            func(old types.Row, at hlc.Timestamp) error
	convert         func(old types.Row) (types.Row, error)
	old             types.Row
	// batch has the entries that have not been written yet. size is their number of bytes, including the old rows.
	batch []entry
	size  int
}

// entry is a row of the copy, or one of its index entries.
type entry struct {
	key, value []byte
	// from is the row of the old table.
	from pair
}

// pair is an encoded row at a timestamp. A nil value means that the row does not exist.
type pair struct {
	key, value []byte
	at         hlc.Timestamp
}

// MayFollow reports whether a Follower can maintain an index. A Follower compares rows only by their keys, and cannot change the
// graphs of a vector index.
func MayFollow(ix *catalog.Index) bool {
	return !ix.Vector() && !ix.Deferrable && !ix.Excludes()
}

// Follow is like Run for a table that others may write. It copies a snapshot of the rows. The caller must keep the table's
// definition from changing, and call CatchUp once it has a schema lock. lockTimeout limits each wait for a writer, unless it is 0.
//
// The host must be able to write outside of its transaction, and MayFollow must be true for all indexes.
func (r *Rewrite) Follow(ctx context.Context, h BuildHost, lockTimeout time.Duration) (*Follower, error) {
	db := h.Direct()
	f := &Follower{
		r: r, h: h, db: db, history: changes.Impatient{Sender: db, Wait: lockTimeout}, at: db.Now(),
		oldCodec: rowenc.Of(r.Old), codec: rowenc.Of(r.New), convert: r.converter(ctx, h), old: make(types.Row, len(r.Old.Columns)),
	}
	f.load = func(old types.Row, at hlc.Timestamp) error {
		return f.oldCodec.LoadRow(ctx, catalog.PastTxn{Sender: f.history, At: at}, old)
	}
	b, err := r.builder(ctx, h)
	if err != nil {
		return nil, err
	}
	if err := b.out.guard(ctx); err != nil { // the rounds may write even if the snapshot has no rows
		return nil, err
	}
	if err := r.write(ctx, b, catalog.PastTxn{Sender: f.history, At: f.at}); err != nil {
		return nil, err
	}
	f.encoders = b.encoders
	for _, enc := range f.encoders {
		enc.unique = uniqueKeys{} // frees the memory
	}
	return f, nil
}

// Approach runs rounds until the next one will be short. It gives up if the writers are faster than the rounds.
func (f *Follower) Approach(ctx context.Context) error {
	for range roundsMax {
		began := time.Now()
		if err := f.CatchUp(ctx); err != nil || time.Since(began) < shortRound {
			return err
		}
	}
	return nil
}

// CatchUp runs one round. It sets ValidFrom of the new table, and moves the transaction's snapshot there.
func (f *Follower) CatchUp(ctx context.Context) error {
	now := f.db.Now()
	if err := f.pass(ctx, now, func(was, _ pair) pair { return was }, f.remove); err != nil {
		return err
	}
	if err := f.pass(ctx, now, func(_, is pair) pair { return is }, f.insert); err != nil {
		return err
	}
	f.at, f.r.New.ValidFrom = now, f.db.Now()
	return f.db.CatchUp(f.r.New.ValidFrom)
}

// pass computes the entries of one version of each row that has changed up to a timestamp, and writes them in batches. op returns
// the write for an entry. stored is the present value of its key, or nil.
func (f *Follower) pass(ctx context.Context, upTo hlc.Timestamp, version func(was, is pair) pair, op func(e *entry, stored []byte) (kv.Op, error)) error {
	err := f.eachChanged(ctx, upTo, func(was, is pair) error {
		from := version(was, is)
		if from.value == nil {
			return nil
		}
		f.size += len(from.value)
		return f.entries(from, func(e entry, _ func() error) error {
			e.key, e.value = bytes.Clone(e.key), bytes.Clone(e.value)
			f.batch, f.size = append(f.batch, e), f.size+len(e.key)+len(e.value)
			if len(f.batch) < followEntriesMax && f.size < followBytesMax {
				return nil
			}
			return f.flush(ctx, op)
		})
	})
	if err != nil {
		return err
	}
	return f.flush(ctx, op)
}

// eachChanged calls fn for each row of the old table that has changed after f.at, with its versions at f.at and at upTo.
func (f *Follower) eachChanged(ctx context.Context, upTo hlc.Timestamp, fn func(was, is pair) error) error {
	var was, is pair
	old := f.r.Old
	err := changes.Read(ctx, f.history, rowenc.RowSpan(old), f.at, upTo, func(c changes.Change) error {
		if c.EndKey != nil {
			return fmt.Errorf("the rows of table %q were dropped while they were copied", old.Name)
		}
		if !bytes.Equal(c.Key, was.key) {
			if err := fn(was, is); err != nil {
				return err
			}
			was = pair{bytes.Clone(c.Key), bytes.Clone(c.Previous), f.at}
		}
		is = pair{was.key, bytes.Clone(c.Value), upTo}
		return nil
	})
	if err != nil {
		return err
	}
	return fn(was, is)
}

// entries converts and verifies a row of the old table, and calls fn for each of its entries in the copy. The key and the value
// are valid only during the call. duplicate returns the error for another row with the same key.
func (f *Follower) entries(from pair, fn func(e entry, duplicate func() error) error) error {
	t := f.r.New
	if err := f.oldCodec.DecodeRow(f.old, from.key, from.value); err != nil {
		return err
	}
	if err := f.load(f.old, from.at); err != nil {
		return err
	}
	row, err := f.convert(f.old)
	if err != nil {
		return err
	}
	if err := f.r.Conditions.row(f.h, t, row); err != nil {
		return err
	}
	key, err := f.codec.AppendRowKey(nil, row)
	if err != nil {
		return err
	}
	duplicate := func() error { return duplicateRow(f.h, t, row) }
	stored, external := f.codec.Externalize(key, row)
	err = fn(entry{key, f.codec.AppendRow(nil, stored), from}, duplicate)
	for i := 0; i < len(external) && err == nil; i++ {
		err = fn(entry{external[i].Key, external[i].Data, from}, duplicate)
	}
	for i := 0; i < len(f.encoders) && err == nil; i++ {
		w := f.encoders[i]
		err = w.entries(row, func() error {
			return fn(entry{w.key, w.value, from}, func() error { return w.duplicate(w.values) })
		})
	}
	return err
}

// flush writes the batch.
func (f *Follower) flush(ctx context.Context, op func(e *entry, stored []byte) (kv.Op, error)) error {
	if len(f.batch) == 0 {
		return nil
	}
	keys := make([][]byte, len(f.batch))
	for i := range f.batch {
		keys[i] = f.batch[i].key
	}
	var b kv.Batch
	earlier := map[string]bool{}
	err := catalog.PastTxn{Sender: f.db, At: f.db.Now()}.GetMany(ctx, keys, kv.LockNone, func(i int, stored []byte) error {
		e := &f.batch[i]
		if earlier[string(e.key)] {
			return f.duplicate(e)
		}
		earlier[string(e.key)] = true
		o, err := op(e, stored)
		b.Ops = append(b.Ops, o)
		return err
	})
	if err != nil {
		return err
	}
	f.batch, f.size = nil, 0
	return f.db.retryIfAmbiguous(f.db.Send(ctx, &b))
}

// errNotRepeatable is the error for a row whose entries differ when they are computed again. This can happen if a stable function
// depends on the catalog, as the cast of regclass to text does.
func (f *Follower) errNotRepeatable() error {
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to concurrent update").
		WithDetail("The conversion of a row of table %q has given different results.", f.r.New.Name).
		WithHint("Run the statement again, or run it in a transaction block.")
}

// remove returns the write that removes an entry.
func (f *Follower) remove(e *entry, stored []byte) (kv.Op, error) {
	if !bytes.Equal(stored, e.value) {
		return kv.Op{}, f.errNotRepeatable()
	}
	return kv.Op{Kind: kv.OpDelete, Key: e.key}, nil
}

// insert returns the write that adds an entry.
func (f *Follower) insert(e *entry, stored []byte) (kv.Op, error) {
	if stored != nil {
		return kv.Op{}, f.duplicate(e)
	}
	return kv.Op{Kind: kv.OpPut, Key: e.key, Value: e.value}, nil
}

// duplicate returns the error for an entry whose key is taken. It computes the values of the key again. The entries of a row begin
// with its primary key, so the first key that is taken is always that of a unique index.
func (f *Follower) duplicate(taken *entry) error {
	err := f.entries(taken.from, func(e entry, duplicate func() error) error {
		if bytes.Equal(e.key, taken.key) {
			return duplicate()
		}
		return nil
	})
	return cmp.Or(err, f.errNotRepeatable())
}
