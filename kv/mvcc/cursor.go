package mvcc

import (
	"bytes"
	"cmp"
	"math"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/gaps"
	"github.com/spanlite/spanlite/kv/internal/rowcache"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// Cursor reads versions and intents from one storage.Reader, with a single Pebble iterator. One goroutine uses a cursor for one request,
// and then closes it.
//
// The iterator sees the engine as of the cursor's first read. Look-ups of single intents, and reads from the row cache (NewCachedCursor),
// bypass the iterator and see the current state. The results are still consistent, because the caller's latches keep these keys from being
// written while the cursor is open.
type Cursor struct {
	// Spills lists the large transactions that wrote versions to the range before their commit (spilled versions), with their outcomes. The
	// cursor needs it to decide whether such a version is visible.
	Spills *Spills
	// Progress holds what the leaseholder has learned about other transactions with uncommitted writes in the range, such as a commit or a
	// push. This information is newer than the range's stored state. The map must not change while the cursor is open.
	Progress map[kv.TxnID]Progress
	// Committed, if set, is called for unresolved intents. If the intent's transaction is known to have committed, it returns this
	// transaction, with the commit timestamp in WriteTS. Otherwise it returns nil. Reads treat the intent of a committed transaction as a
	// version.
	Committed func(*Intent) *kv.TxnMeta
	// ExpectsKeys tells the cursor that most of the keys that it will look up exist. The cursor then skips the bloom filters of Pebble's
	// last level, which help only for missing keys. Set it before the first read.
	ExpectsKeys bool
	// Filtered counts the rows that the cursor's scans have passed to a kv.RowFilter. It also counts the versions that the method
	// Cursor.History has examined in its search for changes.
	Filtered int

	r  storage.Reader
	it *pebble.Iterator
	o  pebble.IterOptions
	// cached is the storage engine whose row cache the cursor may read, or nil if it must not use the row cache. If it is set, it equals
	// the field r.
	cached *storage.Engine

	// These fields let a request with many keys skip the look-up of each key. Cursor.Survey sets them, by scanning the span of the keys
	// once. The field bare is a span without intents. The field vacant lists the parts of this span that have no versions either, in key
	// order.
	bare   keys.Span
	vacant []keys.Span
	// intentIt is a second iterator, for look-ups of intents. A request with very many ascending keys opens it (Cursor.Survey), because one
	// iterator is then faster than a Get for each key.
	intentIt *pebble.Iterator

	bounded    bool // the iterator has bounds
	rangeKeys  bool // the iterator returns range tombstones
	metIntents bool // the last Get or Scan has found an intent, or a spilled version of the reader
	spilled    spilledReads

	gaps  gaps.View
	waste waste
	// visited measures the work of the cursor's scans. It is the number of keys that they have read, plus one for each separate span, and
	// one for each cached span that had no keys.
	visited int

	// The fields below are reused scratch memory.
	key, upper []byte
	val        []byte
	encoded    []byte // current encoded intent
	last       []byte // current user key
	resume     []byte
	covers     []hlc.Timestamp // range tombstones at the current position, newest first
	intents    []scanIntent
	run        rowcache.Run
	entry      rowcache.Entry // current entry of run
	intentMem  []byte         // keys and values of intents
}

var cursors = sync.Pool{New: func() any { return new(Cursor) }}

// NewCursor returns a cursor that reads the keys of one range from r. The second argument is the range's list of large transactions that
// have stored versions there before their commit. The cursor does not access r before the first read.
func NewCursor(r storage.Reader, spills *Spills) *Cursor {
	c := cursors.Get().(*Cursor)
	c.r, c.Spills = r, spills
	return c
}

// Refresh makes later reads see the present state of the Reader. This includes commits to the engine and writes to an indexed
// batch since the first read. Results that alias the cursor become invalid.
func (c *Cursor) Refresh() error {
	if c.it == nil {
		return nil
	}
	err := c.closeIterators()
	c.it, c.bare, c.vacant = nil, keys.Span{}, c.vacant[:0]
	c.bounded, c.rangeKeys = false, false
	return storage.ReadError(err)
}

// maxScratch is the maximum size of a buffer that a pooled cursor keeps.
const maxScratch = 64 << 10

// Close releases the cursor. Results that alias it become invalid.
func (c *Cursor) Close() error {
	var err error
	if c.it != nil {
		err = c.closeIterators()
	}
	c.r, c.it, c.Committed, c.bare = nil, nil, nil, keys.Span{}
	c.cached, c.gaps, c.visited = nil, gaps.View{}, 0
	c.Spills, c.Progress = nil, nil
	clear(c.spilled.writers[:])
	clear(c.vacant)
	c.vacant = c.vacant[:0]
	c.bounded, c.rangeKeys, c.ExpectsKeys, c.Filtered = false, false, false, 0
	c.forgetIntents()
	if cap(c.intentMem) > maxScratch {
		c.intentMem = nil
	}
	if cap(c.val) > maxScratch {
		c.val = nil
	}
	if cap(c.encoded) > maxScratch {
		c.encoded = nil
	}
	cursors.Put(c)
	return storage.ReadError(err)
}

// closeIterators closes c.it, which must be open, and c.intentIt, if there is one.
func (c *Cursor) closeIterators() error {
	err := c.it.Close()
	if c.intentIt != nil {
		err = cmp.Or(err, c.intentIt.Close())
		c.intentIt = nil
	}
	return err
}

// keep copies b into the cursor's scratch memory. The copy stays valid until the cursor discards its loaded intents (forgetIntents).
func (c *Cursor) keep(b []byte) []byte {
	if cap(c.intentMem)-len(c.intentMem) < len(b) {
		// Allocate new memory rather than growing the old one, because earlier results alias it.
		c.intentMem = make([]byte, 0, max(2*cap(c.intentMem), 4<<10, len(b)))
	}
	at := len(c.intentMem)
	c.intentMem = append(c.intentMem, b...)
	return c.intentMem[at:len(c.intentMem):len(c.intentMem)]
}

func (c *Cursor) forgetIntents() {
	clear(c.intents)
	c.intents, c.intentMem = c.intents[:0], c.intentMem[:0]
}

func (c *Cursor) open() error {
	if c.it != nil {
		return nil
	}
	// The bloom filters of the last level are useful for uniqueness checks and look-ups of intents, because most of these find
	// nothing. They are wasted on keys that exist.
	c.o = pebble.IterOptions{UseL6Filters: !c.ExpectsKeys}
	if c.r.MayHaveRangeTombstones() {
		c.o.KeyTypes = pebble.IterKeyTypePointsAndRanges
		c.rangeKeys = true
	}
	c.gaps = c.r.Gaps()
	it, err := c.r.NewIter(&c.o)
	if err != nil {
		return storage.ReadError(err)
	}
	c.it = it
	return nil
}

// setBounds limits the iterator to the engine keys of [start, end).
func (c *Cursor) setBounds(start, end []byte) {
	c.key = storage.AppendKey(c.key[:0], start)
	c.upper = storage.AppendKey(c.upper[:0], end)
	c.it.SetBounds(c.key, c.upper)
	c.bounded = true
}

func (c *Cursor) unbound() {
	if c.bounded {
		c.it.SetBounds(nil, nil)
		c.bounded = false
	}
}

// ReadOptions determine what a read sees.
type ReadOptions struct {
	// TS is the read timestamp. hlc.Max reads the newest version.
	TS hlc.Timestamp
	// UncertaintyLimit is the end of the uncertainty interval. A version in (TS, UncertaintyLimit] causes a *kv.UncertaintyError. If the
	// limit is at or below TS, there is no uncertainty.
	UncertaintyLimit hlc.Timestamp
	// Snapshot is the transaction's snapshot timestamp. Only a read of the newest version (TS is hlc.Max) needs it. The newest version may
	// be an uncommitted write of a large transaction. If that writer can only commit above Snapshot, the read skips the version. The writer
	// still holds the row's lock, so the caller must check for it with Cursor.SpilledLock.
	Snapshot hlc.Timestamp
	// Txn is the reading transaction, or nil. It sees its own writes at any timestamp, except for intents of earlier epochs.
	Txn *kv.TxnMeta
	// NoIntents is set by a caller who knows that the span contains no intents (Stats.Intents == 0). The read then does not look for them.
	NoIntents bool
	// Inconsistent makes the read ignore the intents of other transactions, and the uncertainty interval.
	Inconsistent bool
	// SkipConflicts skips keys with an intent of another transaction at any timestamp, instead of returning an error (SKIP
	// LOCKED).
	SkipConflicts bool
}

// isOwn reports whether an intent belongs to the reading transaction.
func (o *ReadOptions) isOwn(i *Intent) bool { return o.Txn != nil && i.Txn.ID == o.Txn.ID }

// horizon returns the highest commit timestamp that matters to the read: its own timestamp, or the end of its uncertainty interval.
func (o *ReadOptions) horizon() hlc.Timestamp {
	if o.Inconsistent {
		return o.TS
	}
	return max(o.TS, o.UncertaintyLimit)
}

// spillHorizon returns the timestamp up to which the uncommitted versions of large transactions (spilled versions) conflict with the read.
// The read may ignore such a version only if its transaction is certain to commit above this timestamp.
func (o *ReadOptions) spillHorizon() hlc.Timestamp {
	if o.TS == hlc.Max || o.Inconsistent {
		return o.Snapshot
	}
	return o.horizon()
}

// ceiling returns the highest version timestamp that the read must examine. Usually this is the end of its uncertainty interval. But it is
// hlc.Max if the reader is a large transaction, which stores its writes as versions before it commits. These versions can be above the
// transaction's own snapshot, and it must still see them.
func (o *ReadOptions) ceiling() hlc.Timestamp {
	if o.Txn != nil && o.Txn.Spilled {
		return hlc.Max
	}
	return o.horizon()
}

// Result is the result of Get.
type Result struct {
	// Value aliases the cursor's memory and is valid until the cursor's next use.
	Value []byte
	Found bool
	// TS is the timestamp of the version or tombstone that was read. It is zero if the key has none at or below the read's
	// timestamp, or if the value is the reader's own write.
	TS hlc.Timestamp
	// Unresolved is true if the value comes from the unresolved intent of another transaction that is known to have committed
	// (Cursor.Committed).
	Unresolved bool
}

// Get reads key. The package comment lists its errors.
func (c *Cursor) Get(key keys.Key, o *ReadOptions) (Result, error) {
	c.metIntents = false
	if c.isVacant(key) {
		return Result{}, nil
	}
	if !o.NoIntents && (!o.Inconsistent || o.Txn != nil) {
		own, skip, err := c.checkIntent(key, o)
		if err != nil || skip {
			return Result{}, err
		}
		if own != nil {
			return *own, nil
		}
	}
	return c.getVersion(key, o)
}

// checkIntent determines how an intent on key affects a point read. There are three outcomes besides an error:
//
//   - The read must return the intent's value. The first result then holds this value.
//   - The read must skip the key (SKIP LOCKED). The second result is then true.
//   - The intent does not matter. Both results are then unset, and the caller reads the key's versions.
func (c *Cursor) checkIntent(key keys.Key, o *ReadOptions) (seen *Result, skip bool, err error) {
	i, _, err := c.intent(key)
	if err != nil || i == nil {
		return nil, false, err
	}
	c.metIntents = true
	w, act := c.classify(i, o)
	switch act {
	case intentVisible:
		r := &Result{Value: w.Value, Found: !w.Deleted}
		if !o.isOwn(i) {
			r.TS, r.Unresolved = i.Txn.WriteTS, true
		}
		return r, false, nil
	case intentConflict:
		return nil, false, &kv.IntentError{Intents: []kv.Conflict{i.Conflict()}}
	case intentUncertain:
		return nil, false, uncertain(key, i.Txn.WriteTS)
	case intentSkip:
		return nil, true, nil
	}
	return nil, false, nil
}

// MetIntents reports whether the last Get or Scan has found any intent, even one that was irrelevant to it.
func (c *Cursor) MetIntents() bool { return c.metIntents }

type intentAction uint8

const (
	intentIgnore intentAction = iota
	intentVisible
	intentConflict
	intentUncertain
	intentSkip
)

// committedWrite checks whether the transaction of an intent is known to have committed. If so, it returns the write that takes effect, and
// the commit timestamp. The result w is nil if the transaction rolled the write back. If the transaction is not known to have committed, ts
// is zero.
func (c *Cursor) committedWrite(i *Intent) (w *IntentWrite, ts hlc.Timestamp) {
	if c.Committed == nil {
		return nil, 0
	}
	t := c.Committed(i)
	if t == nil {
		return nil, 0
	}
	return i.Current(t), t.WriteTS
}

// classify decides whether a read ignores an intent, returns its value, or conflicts with it. If the intent's transaction has committed,
// classify also changes the intent's timestamp to the commit timestamp.
func (c *Cursor) classify(i *Intent, o *ReadOptions) (*IntentWrite, intentAction) {
	if len(i.Writes) == 0 {
		return nil, intentIgnore
	}
	if o.isOwn(i) {
		if w := i.Current(o.Txn); w != nil {
			return w, intentVisible
		}
		return nil, intentIgnore
	}
	if o.Inconsistent {
		return nil, intentIgnore
	}
	if w, ts := c.committedWrite(i); ts != 0 {
		i.Txn.WriteTS = ts
		switch {
		case w == nil || ts > o.horizon():
			return nil, intentIgnore
		case ts > o.TS:
			return nil, intentUncertain
		}
		return w, intentVisible
	}
	switch {
	case o.SkipConflicts:
		return nil, intentSkip
	case c.EarliestCommit(i) <= o.horizon():
		return nil, intentConflict
	}
	return nil, intentIgnore
}

// EarliestCommit returns the lowest timestamp at which the transaction of a pending intent can still commit.
func (c *Cursor) EarliestCommit(i *Intent) hlc.Timestamp {
	return max(i.Txn.WriteTS, c.Progress[i.Txn.ID].TS)
}

// find returns the newest version of key that a read can see, or that lies in its uncertainty interval. The result v is the stored value,
// with its flags byte, or nil if there is no such version. The timestamp is zero for the reader's own write. find also sets c.covers to the
// range tombstones that cover key.
func (c *Cursor) find(key keys.Key, o *ReadOptions) (ts hlc.Timestamp, v []byte, err error) {
	horizon := o.horizon()
	if e, known := c.cachedEntry(key); known && (e.Key == nil || !e.Withheld()) {
		if c.covers = c.covers[:0]; e.Key == nil {
			return 0, nil, nil
		}
		if ts, v, err = c.interpret(key, e.TS, e.Value, o); v != nil && ts <= horizon || err != nil {
			return ts, v, err
		}
		if older, known := e.Older(); known && older.TS == 0 {
			return 0, nil, nil
		} else if known {
			if ts, v, err = c.interpret(key, older.TS, older.Value, o); v != nil && ts <= horizon || err != nil {
				return ts, v, err
			}
		}
	}
	// Search the key's versions from newer to older. Usually the search begins at the highest timestamp that the read can see (horizon).
	// But if the reader is a large transaction, its own uncommitted version may be stored above the horizon. Such a reader therefore begins
	// at the key's newest version. If it then meets another transaction's version above the horizon, it restarts the search at the horizon.
	for from, again := o.ceiling(), true; again && err == nil; from = horizon {
		ts, v, again = 0, nil, false
		err = c.eachVersionFrom(key, from, func(stored hlc.Timestamp, value []byte) (more bool, err error) {
			if ts, v, err = c.interpret(key, stored, value, o); ts > horizon {
				ts, v, again = 0, nil, stored > horizon
			}
			return v == nil && !again, err
		})
	}
	return ts, v, err
}

// getVersion reads key and ignores intents.
func (c *Cursor) getVersion(key keys.Key, o *ReadOptions) (Result, error) {
	ts, v, err := c.find(key, o)
	if err != nil {
		return Result{}, err
	}
	switch own, cover := v != nil && ts == 0, c.coverAt(o.horizon()); {
	case own:
	case cover > o.TS:
		return Result{}, uncertain(key, cover)
	case ts > o.TS:
		return Result{}, uncertain(key, ts)
	case ts <= cover:
		return Result{TS: cover}, nil
	}
	v, deleted, err := payload(key, v)
	return Result{Value: v, Found: !deleted, TS: ts}, err
}

// readCovers stores the timestamps of the range tombstones at the iterator's position in c.covers.
func (c *Cursor) readCovers() error {
	c.covers = c.covers[:0]
	for _, rk := range c.it.RangeKeys() {
		ts, err := storage.DecodeSuffix(rk.Suffix)
		if err != nil {
			return &storage.CorruptionError{Path: "state engine", Cause: err}
		}
		c.covers = append(c.covers, ts)
	}
	return nil
}

// coverAt returns the timestamp of the newest range tombstone on the current key that is at or below ts, or zero if there is none. It uses
// the tombstones that were last loaded into c.covers.
func (c *Cursor) coverAt(ts hlc.Timestamp) hlc.Timestamp {
	for _, t := range c.covers { // newest first
		if t <= ts {
			return t
		}
	}
	return 0
}

func uncertain(key keys.Key, ts hlc.Timestamp) error {
	return &kv.UncertaintyError{Key: keys.Clone(key), ValueTS: ts}
}

// Newest describes the newest committed version of key. It ignores intents.
func (c *Cursor) Newest(key keys.Key) (Newest, error) { return c.newest(key, committedOnly) }

// newest returns the newest version of key. Unlike Cursor.Newest, it also finds an uncommitted version that the reading transaction has
// stored itself. For such a version, the timestamp in the result is zero.
func (c *Cursor) newest(key keys.Key, o *ReadOptions) (n Newest, err error) {
	if c.isVacant(key) {
		return n, nil
	}
	if len(c.Spills.all) == 0 { // the timestamp is enough, so a large value need not be read
		if e, known := c.cachedEntry(key); known {
			n = Newest{TS: e.TS, HasVersions: e.Key != nil, Deleted: isTombstone(e.Value)}
			n.Live = n.isValue()
			return n, nil
		}
	}
	ts, v, err := c.find(key, o)
	cover := c.coverAt(hlc.Max)
	if v == nil || err != nil {
		return Newest{TS: cover}, err
	}
	n = Newest{TS: cover, HasVersions: true}
	if _, n.Deleted, err = payload(key, v); ts > cover || ts == 0 {
		n.TS, n.Live = ts, !n.Deleted
	}
	return n, err
}

// NewestInSpan returns the timestamp of the newest committed version or range tombstone in [start, end), or zero if there is none above
// floor. It ignores intents.
func (c *Cursor) NewestInSpan(start, end keys.Key, floor hlc.Timestamp) (newest hlc.Timestamp, err error) {
	err = c.eachChange(keys.Span{Start: start, End: end}, floor, committedOnly, func(_ keys.Key, ts hlc.Timestamp) bool {
		newest = max(newest, ts)
		return true
	})
	return newest, err
}

// Refresh checks that other transactions have not changed span in the interval (from, to]. The parameter id identifies the transaction that
// refreshes. Refresh returns a *kv.RefreshFailedError if the span has a version in this interval, or an intent of another transaction at or
// below its end. An intent whose transaction is known to have committed counts as a version.
func Refresh(c *Cursor, span keys.Span, from, to hlc.Timestamp, id kv.TxnID, noIntents bool) (err error) {
	// A refresh must not fail because of the transaction's own writes. To hide them from the read, pretend that the transaction has rolled
	// back all its writes to a savepoint.
	o := &ReadOptions{TS: to, Txn: &kv.TxnMeta{ID: id, IgnoredSeqs: []kv.SeqRange{{To: math.MaxUint32}}}, NoIntents: noIntents}
	if span.IsPoint() {
		err = c.refreshPoint(span.Start, from, o)
	} else {
		err = c.refreshSpan(span, from, o)
	}
	if spilled, ok := err.(*kv.IntentError); ok {
		return &kv.RefreshFailedError{Conflict: spilled.Intents[0]}
	}
	return err
}

func (c *Cursor) refreshSpan(span keys.Span, from hlc.Timestamp, o *ReadOptions) error {
	if !o.NoIntents {
		var failed *kv.RefreshFailedError
		err := c.eachIntent(span.Start, span.End, false, func(i *Intent, _ int) bool {
			if c.changed(i, from, o.TS, o.Txn.ID) {
				failed = &kv.RefreshFailedError{Conflict: i.Conflict()}
			}
			return failed == nil
		})
		if err != nil {
			return err
		}
		if failed != nil {
			return failed
		}
	}
	var failed *kv.RefreshFailedError
	err := c.eachChange(span, from, o, func(key keys.Key, ts hlc.Timestamp) bool {
		failed = &kv.RefreshFailedError{Conflict: kv.Conflict{Key: keys.Clone(key), Since: ts}}
		return false
	})
	if err == nil && failed != nil {
		return failed
	}
	return err
}

// changed reports whether i may be a change by another transaction in (from, to].
func (c *Cursor) changed(i *Intent, from, to hlc.Timestamp, id kv.TxnID) bool {
	if i.Txn.ID == id || c.EarliestCommit(i) > to || len(i.Writes) == 0 {
		return false
	}
	w, ts := c.committedWrite(i)
	return ts == 0 || w != nil && from < ts && ts <= to
}

func (c *Cursor) refreshPoint(key keys.Key, from hlc.Timestamp, o *ReadOptions) error {
	if !o.NoIntents {
		i, _, err := c.intent(key)
		if err != nil {
			return err
		}
		if i != nil && c.changed(i, from, o.TS, o.Txn.ID) {
			return &kv.RefreshFailedError{Conflict: i.Conflict()}
		}
	}
	r, err := c.getVersion(key, o)
	if err != nil {
		return err
	}
	if r.TS > from {
		return &kv.RefreshFailedError{Conflict: kv.Conflict{Key: keys.Clone(key), Since: r.TS}}
	}
	return nil
}

// eachChange calls fn for the versions and range tombstones of a span in (after, read.TS], until fn returns false. To save time, it skips
// each SSTable block and each known span of deleted keys that has no version in this interval. It returns a *kv.IntentError if a large
// transaction has an uncommitted version in the span that may still commit in the interval.
func (c *Cursor) eachChange(span keys.Span, after hlc.Timestamp, read *ReadOptions, fn func(key keys.Key, ts hlc.Timestamp) bool) error {
	r, from := c.r, c.earliestChange(span, after, read.TS, read)
	if from >= read.TS {
		return nil
	}
	o := pebble.IterOptions{
		LowerBound:      storage.AppendKey(nil, span.Start),
		UpperBound:      storage.AppendKey(nil, span.End),
		PointKeyFilters: storage.TimeFilter(from, read.TS),
	}
	if r.MayHaveRangeTombstones() {
		// Range tombstones are not filtered, because there are few.
		o.KeyTypes = pebble.IterKeyTypePointsAndRanges
	}
	view := r.Gaps()
	it, err := r.NewIter(&o)
	if err != nil {
		return storage.ReadError(err)
	}
	for rest, more := span, true; more && !isEmpty(rest); {
		var stretch keys.Span
		var row *rowcache.Entry
		if stretch, rest, row = view.Next(rest, after, false); row != nil || isEmpty(stretch) {
			continue
		}
		// It is safe to overwrite the buffers of the bounds, because the iterator keeps its own copies.
		o.LowerBound, o.UpperBound = storage.AppendKey(o.LowerBound[:0], stretch.Start), storage.AppendKey(o.UpperBound[:0], stretch.End)
		it.SetBounds(o.LowerBound, o.UpperBound)
		more, err = c.visitChanges(it, from, after, read, fn)
	}
	return cmp.Or(err, storage.ReadError(it.Close()))
}

// visitChanges calls fn for the versions and range tombstones that were committed in (after, o.TS], within the bounds of the iterator. It
// returns false if fn has returned false, or after an error.
//
// The parameter from is the stored timestamp above which visitChanges examines versions. It can be below the start of the interval, because
// a large transaction may store a version at 20 and commit it at 35 (see earliestChange).
func (c *Cursor) visitChanges(it *pebble.Iterator, from, after hlc.Timestamp, o *ReadOptions, fn func(keys.Key, hlc.Timestamp) bool) (more bool, err error) {
	for valid, first := it.First(), true; valid; first = false {
		hasPoint, hasRange := it.HasPointAndRange()
		if hasRange && (first || it.RangeKeyChanged()) {
			start, _ := it.RangeBounds()
			key := start[:len(start)-1]
			for _, rk := range it.RangeKeys() {
				ts, err := storage.DecodeSuffix(rk.Suffix)
				if err != nil {
					return false, &storage.CorruptionError{Path: "state engine", Cause: err}
				}
				if after < ts && ts <= o.TS && !fn(key, ts) {
					return false, nil
				}
			}
		}
		if !hasPoint {
			valid = it.Next()
			continue
		}
		key, ts, err := splitVersion(it.Key())
		if err == nil && ts <= from {
			valid = it.NextPrefix()
			continue
		}
		if err == nil && ts <= o.TS {
			_, ts, _, err = c.versionAt(it, o)
		}
		if err != nil || after < ts && ts <= o.TS && !fn(key, ts) {
			return false, err
		}
		valid = it.Next()
	}
	return it.Error() == nil, storage.ReadError(it.Error())
}

// sameKey reports whether ek, the engine key of a version, belongs to the user key k.
func sameKey(ek []byte, k keys.Key) bool {
	n := len(ek) - versionOverhead
	return n == len(k) && ek[len(ek)-1] == 9 && bytes.Equal(ek[:n], k)
}
