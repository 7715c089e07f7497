package mvcc

import (
	"bytes"
	"cmp"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/gaps"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/rowcache"
	"github.com/spanlite/spanlite/kv/storage"
)

// Cursor reads versions and intents from one storage.Reader with a single Pebble iterator. It sees the state at the time of its
// first read. The exception is a look-up of a single intent, which sees the present state; the caller has a latch on the key. The
// same holds for all reads that the row cache answers (NewCachedCursor). One goroutine uses a cursor for one request and then closes it.
type Cursor struct {
	// Committed, if set, returns the transaction of an unresolved intent if it is known to have committed, and nil otherwise. Its
	// WriteTS is the commit timestamp. Reads treat such an intent as a version.
	Committed func(*Intent) *kv.TxnMeta
	// ExpectsKeys says that most keys that are looked up exist. The cursor then skips the bloom filters of the last level. It must
	// be set before the first read.
	ExpectsKeys bool
	// Filtered counts the rows that scans have passed to filters.
	Filtered int

	r  storage.Reader
	it *pebble.Iterator
	o  pebble.IterOptions
	// cached is r if the cursor reads its row cache, and otherwise nil.
	cached *storage.Engine

	// Survey sets these fields. bare is a span without intents. vacant lists those parts of bare that have no versions either, in
	// key order.
	bare   keys.Span
	vacant []keys.Span
	// intentIt is an iterator for look-ups of intents outside of bare. Survey opens it for a very large number of keys.
	intentIt *pebble.Iterator

	bounded    bool // the iterator has bounds
	rangeKeys  bool // the iterator returns range tombstones
	metIntents bool // the last Get or Scan has found an intent
	// unresolved counts the intents that the last Scan treated as versions. firstUnresolved describes the first of them.
	unresolved      int
	firstUnresolved kv.Conflict

	gaps  gaps.View
	waste waste
	// visited counts the stretches, keys and empty pages that scans have read.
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

// NewCursor returns a cursor on r. It does not access r before the first read.
func NewCursor(r storage.Reader) *Cursor {
	c := cursors.Get().(*Cursor)
	c.r = r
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

// keep returns a copy of b that is valid until forgetIntents.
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
	// UncertaintyLimit is the end of the uncertainty interval. A version in (TS, UncertaintyLimit] causes an UncertaintyError. If
	// the limit is at or below TS, there is no uncertainty.
	UncertaintyLimit hlc.Timestamp
	// Txn is the reading transaction, or nil. It sees its own intents of the same epoch at any timestamp.
	Txn *kv.TxnMeta
	// NoIntents says that the span has no intents (Stats.Intents == 0).
	NoIntents bool
	// Inconsistent ignores intents of other transactions, and uncertainty.
	Inconsistent bool
	// SkipConflicts skips keys with an intent of another transaction at any timestamp, instead of returning an error (SKIP
	// LOCKED).
	SkipConflicts bool
}

// isOwn reports whether an intent belongs to the reading transaction.
func (o *ReadOptions) isOwn(i *Intent) bool { return o.Txn != nil && i.Txn.ID == o.Txn.ID }

// horizon returns the greatest timestamp that is relevant to the read.
func (o *ReadOptions) horizon() hlc.Timestamp {
	if o.Inconsistent {
		return o.TS
	}
	return max(o.TS, o.UncertaintyLimit)
}

// Result is the result of Get.
type Result struct {
	// Value aliases the cursor's memory and is valid until the cursor's next use.
	Value []byte
	Found bool
	// TS is the timestamp of the version or tombstone that was read. It is zero if the key has none at or below the read's
	// timestamp, or if the value is the reader's own write.
	TS hlc.Timestamp
	// Unresolved says that the value is from another transaction's intent, which was treated as a version (see Cursor.Committed).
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

// checkIntent reads the intent on key. If the intent has the value to return, seen is the result. If the key must be skipped,
// skip is set.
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

// Unresolved returns the number of other transactions' intents that the last Scan treated as versions (see Committed), and
// describes one of them.
func (c *Cursor) Unresolved() (n int, example kv.Conflict) { return c.unresolved, c.firstUnresolved }

type intentAction uint8

const (
	intentIgnore intentAction = iota
	intentVisible
	intentConflict
	intentUncertain
	intentSkip
)

// committedWrite returns the write of another transaction's intent that takes effect, and its commit timestamp. w is nil if the
// write was rolled back. If the transaction is not known to have committed, ts is zero.
func (c *Cursor) committedWrite(i *Intent) (w *IntentWrite, ts hlc.Timestamp) {
	if c.Committed == nil {
		return nil, 0
	}
	t := c.Committed(i)
	if t == nil {
		return nil, 0
	}
	if t.Epoch == i.Txn.Epoch {
		w = i.Current(t)
	}
	return w, t.WriteTS
}

// classify determines how a read treats an intent. If the intent's transaction has committed, classify changes the intent's
// timestamp to the commit timestamp.
func (c *Cursor) classify(i *Intent, o *ReadOptions) (*IntentWrite, intentAction) {
	if len(i.Writes) == 0 {
		return nil, intentIgnore
	}
	if o.isOwn(i) {
		if i.Txn.Epoch == o.Txn.Epoch {
			if w := i.Current(o.Txn); w != nil {
				return w, intentVisible
			}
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
	case i.Txn.WriteTS <= o.horizon():
		return nil, intentConflict
	}
	return nil, intentIgnore
}

// getVersion reads key and ignores intents.
func (c *Cursor) getVersion(key keys.Key, o *ReadOptions) (Result, error) {
	switch e, known := c.cachedEntry(key); {
	case known && e.Key == nil:
		return Result{}, nil
	case known && e.TS <= o.TS && !e.Withheld():
		v, deleted, err := payload(key, e.Value)
		return Result{Value: v, Found: !deleted, TS: e.TS}, err
	}
	if err := c.open(); err != nil {
		return Result{}, err
	}
	c.unbound()
	c.key = storage.AppendVersion(c.key[:0], key, o.horizon())
	valid := c.it.SeekPrefixGE(c.key)
	if c.rangeKeys {
		return c.getCovered(key, o, valid)
	}
	for ; valid; valid = c.it.Next() {
		ek := c.it.Key()
		_, ts, err := splitVersion(ek)
		if err != nil {
			return Result{}, err
		}
		if ts > o.TS {
			if !o.Inconsistent && ts <= o.UncertaintyLimit {
				return Result{}, uncertain(key, ts)
			}
			continue
		}
		v, err := c.it.ValueAndErr()
		if err != nil {
			return Result{}, storage.ReadError(err)
		}
		v, deleted, err := payload(ek, v)
		if err != nil {
			return Result{}, err
		}
		return Result{Value: v, Found: !deleted, TS: ts}, nil
	}
	return Result{}, storage.ReadError(c.it.Error())
}

// getCovered is like getVersion, but for data that may have range tombstones.
func (c *Cursor) getCovered(key keys.Key, o *ReadOptions, valid bool) (Result, error) {
	c.covers = c.covers[:0]
	cover := hlc.Timestamp(0) // newest range tombstone at or below o.TS
	for first := true; valid; valid = c.it.Next() {
		hasPoint, hasRange := c.it.HasPointAndRange()
		// Range tombstones begin and end between keys, so all versions of a key lie within the same ones.
		if hasRange && first {
			first = false
			if err := c.readCovers(); err != nil {
				return Result{}, err
			}
			for _, ts := range c.covers {
				if ts > o.TS && ts <= o.UncertaintyLimit && !o.Inconsistent {
					return Result{}, uncertain(key, ts)
				}
			}
			cover = c.coverAt(o.TS)
		}
		if !hasPoint {
			continue
		}
		ek := c.it.Key()
		_, ts, err := splitVersion(ek)
		if err != nil {
			return Result{}, err
		}
		if ts > o.TS {
			if !o.Inconsistent && ts <= o.UncertaintyLimit {
				return Result{}, uncertain(key, ts)
			}
			continue
		}
		if ts <= cover {
			return Result{TS: cover}, nil
		}
		v, err := c.it.ValueAndErr()
		if err != nil {
			return Result{}, storage.ReadError(err)
		}
		v, deleted, err := payload(ek, v)
		if err != nil {
			return Result{}, err
		}
		return Result{Value: v, Found: !deleted, TS: ts}, nil
	}
	return Result{TS: cover}, storage.ReadError(c.it.Error())
}

// readCovers reads the range tombstones at the iterator's position.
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

// coverAt returns the newest range tombstone at or below ts, or zero if there is none.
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

// Newest describes the newest version of key. It ignores intents.
func (c *Cursor) Newest(key keys.Key) (n Newest, err error) {
	if c.isVacant(key) {
		return n, nil
	}
	if e, known := c.cachedEntry(key); known {
		n = Newest{TS: e.TS, HasVersions: e.Key != nil, Deleted: isTombstone(e.Value)}
		n.Live = n.isValue()
		return n, nil
	}
	if err := c.open(); err != nil {
		return n, err
	}
	c.unbound()
	c.key = storage.AppendKey(c.key[:0], key)
	cover, first := hlc.Timestamp(0), true
	for valid := c.it.SeekPrefixGE(c.key); valid; valid = c.it.Next() {
		if c.rangeKeys {
			hasPoint, hasRange := c.it.HasPointAndRange()
			if hasRange && first {
				first = false
				if err := c.readCovers(); err != nil {
					return n, err
				}
				cover = c.coverAt(hlc.Max)
			}
			if !hasPoint {
				continue
			}
		}
		ek := c.it.Key()
		_, ts, err := splitVersion(ek)
		if err != nil {
			return n, err
		}
		v, err := c.it.ValueAndErr()
		if err != nil {
			return n, storage.ReadError(err)
		}
		if _, n.Deleted, err = payload(ek, v); err != nil {
			return n, err
		}
		if n.HasVersions = true; ts <= cover {
			break
		}
		n.TS, n.Live = ts, !n.Deleted
		return n, nil
	}
	n.TS = cover
	return n, storage.ReadError(c.it.Error())
}

// NewestInSpan returns the timestamp of the newest version or range tombstone in [start, end), or zero if there is none above
// floor. It ignores intents.
func NewestInSpan(r storage.Reader, start, end keys.Key, floor hlc.Timestamp) (newest hlc.Timestamp, err error) {
	err = eachChange(r, start, end, floor, hlc.Max, func(_ keys.Key, ts hlc.Timestamp) bool {
		newest = max(newest, ts)
		return true
	})
	return newest, err
}

// Refresh checks that other transactions have not changed span in (from, to]. It returns a *kv.RefreshFailedError if there is a
// version in this interval, or an intent of another transaction at or below the end of the interval. An intent whose transaction
// is known to have committed counts as a version. id is the refreshing transaction.
func Refresh(c *Cursor, span keys.Span, from, to hlc.Timestamp, id kv.TxnID, noIntents bool) error {
	if span.IsPoint() {
		return c.refreshPoint(span.Start, from, to, id, noIntents)
	}
	if !noIntents {
		var failed *kv.RefreshFailedError
		err := c.eachIntent(span.Start, span.End, false, func(i *Intent, _ int) bool {
			if c.changed(i, from, to, id) {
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
	err := eachChange(c.r, span.Start, span.End, from, to, func(key keys.Key, ts hlc.Timestamp) bool {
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
	if i.Txn.ID == id || i.Txn.WriteTS > to || len(i.Writes) == 0 {
		return false
	}
	w, ts := c.committedWrite(i)
	return ts == 0 || w != nil && from < ts && ts <= to
}

func (c *Cursor) refreshPoint(key keys.Key, from, to hlc.Timestamp, id kv.TxnID, noIntents bool) error {
	if !noIntents {
		i, _, err := c.intent(key)
		if err != nil {
			return err
		}
		if i != nil && c.changed(i, from, to, id) {
			return &kv.RefreshFailedError{Conflict: i.Conflict()}
		}
	}
	r, err := c.getVersion(key, &ReadOptions{TS: to})
	if err != nil {
		return err
	}
	if r.TS > from {
		return &kv.RefreshFailedError{Conflict: kv.Conflict{Key: keys.Clone(key), Since: r.TS}}
	}
	return nil
}

// eachChange calls fn for the versions and range tombstones of [start, end) in (after, upTo], until fn returns false. It skips
// blocks and gaps that have no versions in this interval.
func eachChange(r storage.Reader, start, end keys.Key, after, upTo hlc.Timestamp, fn func(key keys.Key, ts hlc.Timestamp) bool) error {
	if after >= upTo {
		return nil
	}
	o := pebble.IterOptions{
		LowerBound:      storage.AppendKey(nil, start),
		UpperBound:      storage.AppendKey(nil, end),
		PointKeyFilters: storage.TimeFilter(after, upTo),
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
	for rest, more := (keys.Span{Start: start, End: end}), true; more && !isEmpty(rest); {
		var stretch keys.Span
		var row *rowcache.Entry
		if stretch, rest, row = view.Next(rest, after, false); row != nil || isEmpty(stretch) {
			continue
		}
		// The iterator has copies of its bounds.
		o.LowerBound, o.UpperBound = storage.AppendKey(o.LowerBound[:0], stretch.Start), storage.AppendKey(o.UpperBound[:0], stretch.End)
		it.SetBounds(o.LowerBound, o.UpperBound)
		more, err = visitChanges(it, after, upTo, fn)
	}
	return cmp.Or(err, storage.ReadError(it.Close()))
}

// visitChanges is eachChange within the bounds of an iterator. more is false after an error.
func visitChanges(it *pebble.Iterator, after, upTo hlc.Timestamp, fn func(key keys.Key, ts hlc.Timestamp) bool) (more bool, err error) {
	for valid, first := it.First(), true; valid; first = false {
		hasPoint, hasRange := it.HasPointAndRange()
		if hasRange && (first || it.RangeKeyChanged()) {
			from, _ := it.RangeBounds()
			key := from[:len(from)-1]
			for _, rk := range it.RangeKeys() {
				ts, err := storage.DecodeSuffix(rk.Suffix)
				if err != nil {
					return false, &storage.CorruptionError{Path: "state engine", Cause: err}
				}
				if after < ts && ts <= upTo && !fn(key, ts) {
					return false, nil
				}
			}
		}
		if !hasPoint {
			valid = it.Next()
			continue
		}
		key, ts, err := splitVersion(it.Key())
		if err != nil {
			return false, err
		}
		switch {
		case ts > upTo:
			valid = it.Next()
			continue
		case ts > after:
			if !fn(key, ts) {
				return false, nil
			}
			valid = it.Next()
			continue
		}
		valid = it.NextPrefix()
	}
	return it.Error() == nil, storage.ReadError(it.Error())
}

// sameKey reports whether ek, the engine key of a version, belongs to the user key k.
func sameKey(ek []byte, k keys.Key) bool {
	n := len(ek) - versionOverhead
	return n == len(k) && ek[len(ek)-1] == 9 && bytes.Equal(ek[:n], k)
}
