package mvcc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/rowcache"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// Intent is a provisional write of a transaction that has neither committed nor aborted yet, as far as this range knows.
type Intent struct {
	Key keys.Key
	// Txn contains those fields of the writing transaction that other transactions need: ID, Epoch, Anchor, StartTS, Isolation and
	// GatewayNode. Its WriteTS is the timestamp of the intent.
	Txn kv.TxnMeta
	// Overwrites is true if the key's newest committed version is a value, not a tombstone. With this flag, the resolution of the intent
	// can update the range's count of keys without reading that version.
	Overwrites bool
	// Writes are the transaction's writes of this key in this epoch, by ascending sequence number. The last one takes effect. The
	// others are kept in case ROLLBACK TO SAVEPOINT undoes it.
	Writes []IntentWrite
	// Passed lists the committed transactions whose unresolved intents on this key were replaced by this intent.
	//
	// Suppose that T1 has committed with a parallel commit, but its record still says STAGING. A later writer T2 need not wait: it turns
	// T1's intent into a version, and writes its own intent. If T1's coordinator now dies, the recovery checks that all of T1's intents
	// exist, and would abort T1 if one were missing. So T2's intent keeps T1's id in this list, as proof that T1's intent has existed. The
	// id stays until T1's intents are resolved.
	//
	// If T2 ends first, its intent stays without Writes, only to hold this list. Reads and writes ignore such an intent.
	Passed []PassedIntent
}

// PassedIntent identifies a committed transaction whose unresolved intent was replaced by the intent of a later transaction
// (Intent.Passed).
type PassedIntent struct {
	ID    kv.TxnID
	Epoch uint32
}

// HasPassed reports whether this intent has replaced an unresolved intent of the given committed transaction (Intent.Passed). Only an
// intent from that transaction's current attempt (epoch) counts.
func (i *Intent) HasPassed(t *kv.TxnMeta) bool {
	return slices.Contains(i.Passed, PassedIntent{t.ID, t.Epoch})
}

// IntentWrite is one write of an intent.
type IntentWrite struct {
	Seq     uint32
	Deleted bool
	Value   []byte
	// valueFlags is the flags byte of the version that this write becomes at the commit. It is unused for a deletion.
	valueFlags byte
}

func (w *IntentWrite) flags() byte {
	if w.Deleted {
		return flagTombstone
	}
	return w.valueFlags
}

func newIntentWrite(seq uint32, flags byte, value []byte) IntentWrite {
	if flags == flagTombstone {
		return IntentWrite{Seq: seq, Deleted: true, Value: value}
	}
	return IntentWrite{Seq: seq, Value: value, valueFlags: flags}
}

// Current returns the latest write of the intent that was not rolled back to a savepoint, or nil if all were. The rolled-back sequence
// numbers come from txn.IgnoredSeqs. Current also returns nil if the intent is from another epoch than txn.
func (i *Intent) Current(txn *kv.TxnMeta) *IntentWrite {
	if i.Txn.Epoch != txn.Epoch {
		return nil
	}
	for k := len(i.Writes) - 1; k >= 0; k-- {
		if !txn.Ignored(i.Writes[k].Seq) {
			return &i.Writes[k]
		}
	}
	return nil
}

// Conflict returns a description of the intent and its transaction, for use in an error. The result shares no memory with i.
func (i *Intent) Conflict() kv.Conflict {
	holder := i.Txn
	if holder.Anchor != nil {
		holder.Anchor = keys.Clone(holder.Anchor)
	}
	return kv.Conflict{Key: keys.Clone(i.Key), Holder: holder, Since: i.Txn.WriteTS}
}

// The value of an intent's engine key has this format:
//
//	+------------+------------+-----------------+-----------+-------------+
//	| version u8 | flags u8   | txn id 16 bytes | epoch u32 | writeTS u64 |
//	+------------+------------+-----------------+-----------+-------------+
//	| startTS u64 | isolation u8 | gateway u32 | anchorLen uvarint | anchor |
//	+-------------+--------------+-------------+-------------------+--------+
//	| count uvarint | { seq u32 | flags u8   | valueLen uvarint | value } ...
//	+---------------+------------------------------------------------+
//	| [ count uvarint | { txn id 16 bytes | epoch u32 } ... ] |
//	+---------------------------------------------------------+
//
// Integers are little-endian. Flag bit 0 is Overwrites. Flag bit 1 says that the last part, Passed, is present. The flags
// of a write are those of a version.
const (
	intentVersion        = 1
	intentFlagOverwrites = 1 << 0
	intentFlagPassed     = 1 << 1
	intentFixedLen       = 1 + 1 + 16 + 4 + 8 + 8 + 1 + 4
)

func (i *Intent) encode(dst []byte) []byte {
	t := &i.Txn
	flags := byte(0)
	if i.Overwrites {
		flags |= intentFlagOverwrites
	}
	if len(i.Passed) > 0 {
		flags |= intentFlagPassed
	}
	dst = append(dst, intentVersion, flags)
	dst = append(dst, t.ID[:]...)
	dst = binary.LittleEndian.AppendUint32(dst, t.Epoch)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(t.WriteTS))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(t.StartTS))
	dst = append(dst, byte(t.Isolation))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(t.GatewayNode))
	dst = binary.AppendUvarint(dst, uint64(len(t.Anchor)))
	dst = append(dst, t.Anchor...)
	dst = binary.AppendUvarint(dst, uint64(len(i.Writes)))
	for k := range i.Writes {
		w := &i.Writes[k]
		dst = binary.LittleEndian.AppendUint32(dst, w.Seq)
		dst = append(dst, w.flags())
		dst = binary.AppendUvarint(dst, uint64(len(w.Value)))
		dst = append(dst, w.Value...)
	}
	if len(i.Passed) > 0 {
		dst = binary.AppendUvarint(dst, uint64(len(i.Passed)))
		for k := range i.Passed {
			dst = append(dst, i.Passed[k].ID[:]...)
			dst = binary.LittleEndian.AppendUint32(dst, i.Passed[k].Epoch)
		}
	}
	return dst
}

// decodeIntent decodes an intent's value. The result shares no memory with b.
func decodeIntent(key keys.Key, b []byte) (*Intent, error) {
	i := new(Intent)
	if err := i.decode(keys.Clone(key), append([]byte(nil), b...)); err != nil {
		return nil, err
	}
	return i, nil
}

// decode sets i to the intent on key with the encoded value b. i aliases both. decode reuses the memory of i's lists.
func (i *Intent) decode(key keys.Key, b []byte) error {
	size := len(b)
	bad := func() error {
		return &storage.CorruptionError{Path: "state engine", Cause: fmt.Errorf("mvcc: malformed intent of %d bytes on %x", size, key)}
	}
	if len(b) < intentFixedLen || b[0] != intentVersion || b[1] > intentFlagOverwrites|intentFlagPassed {
		return bad()
	}
	*i = Intent{Key: key, Overwrites: b[1]&intentFlagOverwrites != 0, Writes: i.Writes[:0], Passed: i.Passed[:0]}
	hasPassed := b[1]&intentFlagPassed != 0
	t := &i.Txn
	copy(t.ID[:], b[2:])
	t.Epoch = binary.LittleEndian.Uint32(b[18:])
	t.WriteTS = hlc.Timestamp(binary.LittleEndian.Uint64(b[22:]))
	t.StartTS = hlc.Timestamp(binary.LittleEndian.Uint64(b[30:]))
	t.Isolation = kv.Isolation(b[38])
	t.GatewayNode = keys.NodeID(binary.LittleEndian.Uint32(b[39:]))
	rest := b[intentFixedLen:]
	anchor, rest, ok := takeBytes(rest)
	if !ok {
		return bad()
	}
	if len(anchor) > 0 {
		t.Anchor = anchor
	}
	count, n := binary.Uvarint(rest)
	// Each write has at least 6 bytes.
	if n <= 0 || count == 0 && !hasPassed || count > uint64(len(rest)/6) {
		return bad()
	}
	rest = rest[n:]
	i.Writes = slices.Grow(i.Writes, int(count))[:count]
	for k := range i.Writes {
		w := &i.Writes[k]
		if len(rest) < 5 || rest[4] > flagExclusive {
			return bad()
		}
		*w = newIntentWrite(binary.LittleEndian.Uint32(rest), rest[4], nil)
		if w.Value, rest, ok = takeBytes(rest[5:]); !ok {
			return bad()
		}
		if k > 0 && w.Seq <= i.Writes[k-1].Seq {
			return bad()
		}
	}
	if hasPassed {
		count, n := binary.Uvarint(rest)
		if n <= 0 || count == 0 || count > uint64(len(rest)/passedLen) {
			return bad()
		}
		rest = rest[n:]
		i.Passed = slices.Grow(i.Passed, int(count))[:count]
		for k := range i.Passed {
			if len(rest) < passedLen {
				return bad()
			}
			copy(i.Passed[k].ID[:], rest)
			i.Passed[k].Epoch = binary.LittleEndian.Uint32(rest[16:])
			rest = rest[passedLen:]
		}
	}
	if len(rest) != 0 {
		return bad()
	}
	return nil
}

// passedLen is the length of an encoded PassedIntent.
const passedLen = 16 + 4

func takeBytes(b []byte) (v, rest []byte, ok bool) {
	l, n := binary.Uvarint(b)
	if n <= 0 || l > uint64(len(b)-n) {
		return nil, nil, false
	}
	b = b[n:]
	return b[:l:l], b[l:], true
}

// IntentRequest describes a write for WriteIntent or WriteSpilled.
type IntentRequest struct {
	Key     keys.Key
	Value   []byte
	Deleted bool
	Seq     uint32
	Txn     *kv.TxnMeta
	Lineage kv.Lineage
	// Strength and NoIntents apply only to a large transaction, which writes an uncommitted version instead of an intent (WriteSpilled).
	// That version also acts as a row lock, and Strength is the strength of this lock. NoIntents is set if the caller knows that the key
	// has no intent.
	Strength  kv.LockStrength
	NoIntents bool
	// MinTS is a lower bound for the intent's timestamp, in addition to Txn.WriteTS. The caller sets it just above the newest read of the
	// key by another transaction (kv/tscache).
	MinTS hlc.Timestamp
	// Bare lets WriteIntent write without reading the key first. The caller sets it if it knows that the key has no intent, and passes the
	// key's newest version in IntentRequest.Newest. It can know both if the transaction has read the key earlier, and has held its lock
	// since.
	Bare   bool
	Newest Newest
	// Blind lets WriteIntent skip the read of the key's versions, and use the caller's IntentRequest.Newest instead. WriteIntent still
	// looks for an intent on the key, and ignores this flag if it finds one. The larger of Newest.TS and MinTS must be at or above all
	// versions of the key.
	Blind bool
	// IfAbsent makes WriteIntent fail with ErrExists if the key has a value. This check reads the key, so IfAbsent must not be combined
	// with the flag Bare, which skips all reads.
	IfAbsent bool
}

func (r *IntentRequest) flags() byte {
	return flagsOf(r.Deleted, r.Lineage.Replaced != 0, r.Lineage.UnderLockUpdate)
}

// ErrExists means that a write which required its key to be absent (IntentRequest.IfAbsent) has found a value. Nothing was written.
var ErrExists = errors.New("mvcc: key exists")

// WriteIntent writes an intent and returns its timestamp. This is the lowest timestamp that is above the newest version and not below
// Txn.WriteTS and MinTS. If it is above Txn.WriteTS, the transaction must move its commit timestamp up to it.
//
// If the key has an intent of another transaction, WriteIntent usually returns a *kv.IntentError. There is one exception: that transaction
// is known to have committed (Cursor.Committed), and the write batch has room. WriteIntent then turns the old intent into a version, and
// records the old transaction's id in the new intent (Intent.Passed).
//
// An intent of an older epoch of the same transaction is replaced. Repeating a write changes nothing.
//
// If WriteIntent fails with ErrExists, it also returns the timestamp of the existing value. This timestamp is zero if the transaction has
// written the value itself.
func WriteIntent(c *Cursor, w *storage.Batch, req *IntentRequest, d *Stats) (hlc.Timestamp, error) {
	var old *Intent
	oldLen, newest := 0, req.Newest
	if !req.Bare {
		var err error
		if old, oldLen, err = c.intent(req.Key); err != nil {
			return 0, err
		}
		if !req.Blind || old != nil {
			newest, err = c.Newest(req.Key)
		}
		if err != nil {
			return 0, err
		}
	}
	if req.IfAbsent {
		if ts, ok := c.exists(req, old, newest); ok {
			return ts, ErrExists
		}
	}
	var one [1]IntentWrite // avoids an allocation for the first write of a key
	next, flags := Intent{Key: req.Key, Txn: *req.Txn, Writes: one[:0]}, req.flags()
	if old != nil {
		next.Passed = old.Passed
		if len(old.Writes) == 0 {
			old = nil
		} else if old.Txn.ID != req.Txn.ID {
			version, ts := c.committedWrite(old)
			if ts == 0 || version != nil && w.Len()+len(version.Value) > resolveBytesMax {
				return 0, &kv.IntentError{Intents: []kv.Conflict{old.Conflict()}}
			}
			if version != nil {
				putResolved(w, old, version, ts, d)
				newest = Newest{TS: ts, HasVersions: true, Deleted: version.Deleted}
			}
			next.Passed = append(next.Passed, PassedIntent{old.Txn.ID, old.Txn.Epoch})
			old = nil
		}
	}
	next.Overwrites = newest.isValue()
	next.Txn.WriteTS = max(req.Txn.WriteTS, req.MinTS, newest.TS+1)
	if old != nil {
		switch {
		case old.Txn.Epoch > req.Txn.Epoch:
			return 0, &kv.TxnAbortedError{ID: req.Txn.ID, Reason: "a later epoch has already written this key"}
		case old.Txn.Epoch == req.Txn.Epoch:
			next.Txn.WriteTS = max(next.Txn.WriteTS, old.Txn.WriteTS)
			for _, o := range old.Writes {
				if o.Seq == req.Seq {
					return old.Txn.WriteTS, nil // the write was repeated
				}
				if req.Txn.Ignored(o.Seq) {
					continue
				}
				if o.Seq < req.Seq {
					flags = mergeFlags(o.flags(), flags)
				}
				next.Writes = append(next.Writes, o)
			}
		}
	}
	// Keep the writes sorted by sequence number. The new write usually has the highest number, but not always. For example, the coordinator
	// still buffers write 3, sends write 5, and then rolls write 5 back to a savepoint. Write 3 then arrives after write 5.
	at := len(next.Writes)
	for at > 0 && next.Writes[at-1].Seq > req.Seq {
		at--
	}
	next.Writes = slices.Insert(next.Writes, at, newIntentWrite(req.Seq, flags, req.Value))
	c.put(w, &next, oldLen, d)
	return next.Txn.WriteTS, nil
}

// PassIntent turns the intent on key into a version, if its transaction is known to have committed (Cursor.Committed). It returns the new
// version. The transaction may be in a parallel commit, whose recovery checks that all its intents exist. So PassIntent leaves an empty
// intent with the transaction's id on the key, as proof of the write (Intent.Passed). It does nothing and returns false if the key has no
// such committed write, or if the write batch is full.
func PassIntent(c *Cursor, w *storage.Batch, key keys.Key, d *Stats) (n Newest, ok bool, err error) {
	i, size, err := c.intent(key)
	if err != nil || i == nil {
		return n, false, err
	}
	version, ts := c.committedWrite(i)
	if version == nil || w.Len()+len(version.Value) > resolveLongBytesMax {
		return n, false, nil
	}
	putResolved(w, i, version, ts, d)
	c.put(w, &Intent{Key: key, Passed: append(i.Passed, PassedIntent{i.Txn.ID, i.Txn.Epoch})}, size, d)
	return Newest{TS: ts, HasVersions: true, Live: !version.Deleted, Deleted: version.Deleted}, true, nil
}

// exists reports whether a key already has a value, for a write that requires the key to be absent (IntentRequest.IfAbsent). It also
// returns the timestamp of the value. If an earlier attempt of the same request has written the value, the result is false, so that a retry
// succeeds. The result is also false if the key has an intent of another transaction whose outcome is unknown. The write then waits for
// that transaction.
func (c *Cursor) exists(req *IntentRequest, i *Intent, newest Newest) (hlc.Timestamp, bool) {
	switch {
	case i == nil || len(i.Writes) == 0:
	case i.Txn.ID != req.Txn.ID:
		w, ts := c.committedWrite(i)
		if ts == 0 || w != nil {
			return ts, w != nil && !w.Deleted
		}
	default:
		if w := i.Current(req.Txn); w != nil {
			return 0, w.Seq < req.Seq && !w.Deleted
		}
	}
	return newest.TS, newest.Live
}

// put writes an intent. oldLen is the size of the engine key and value that it replaces, or zero if there is none.
func (c *Cursor) put(w *storage.Batch, i *Intent, oldLen int, d *Stats) {
	c.key = keys.Intent(c.key[:0], i.Key)
	c.val = i.encode(c.val[:0])
	w.Put(c.key, c.val)
	if oldLen == 0 {
		d.Intents++
	}
	d.IntentBytes += int64(len(c.key) + 1 + len(c.val) - oldLen)
}

func (c *Cursor) clear(w *storage.Batch, key keys.Key) {
	c.key = keys.Intent(c.key[:0], key)
	w.Clear(c.key)
}

// Resolution describes what happened to a transaction: it committed, aborted or was pushed. ResolveIntent applies this to an intent of the
// transaction.
type Resolution struct {
	// Txn provides the transaction's ID, its final Epoch, its WriteTS and its IgnoredSeqs. WriteTS is the commit timestamp or, for a
	// pending transaction, the timestamp to which it was pushed.
	Txn *kv.TxnMeta
	// Status is TxnCommitted, TxnAborted, or TxnPending for a push.
	Status kv.TxnStatus
	// Later is an output. It becomes true if an intent was resolved at a higher timestamp (Txn.WriteTS) than the one at which it was
	// written.
	Later bool
}

// ResolveIntent applies the commit, push or abort of a transaction to its intent on key. The intent becomes a version, moves to a later
// timestamp, or is deleted. The result found reports whether the transaction had an intent there.
func ResolveIntent(c *Cursor, w *storage.Batch, key keys.Key, r *Resolution, d *Stats) (found bool, err error) {
	i, size, err := c.intent(key)
	if err != nil || i == nil {
		return false, err
	}
	found, empty := c.resolve(w, i, size, r, d)
	if empty {
		c.clear(w, key)
	}
	return found, nil
}

// These constants limit the size of a batch that resolves intents. Resolving an intent writes its whole row again, and the batch becomes
// one Raft command, of which a node holds several copies in memory. The lower limit applies if the values average at least longValueBytes,
// as the chunks of large objects do. Such values need little work for each byte, so larger batches would gain little.
const (
	resolveBytesMax     = 4 << 20
	resolveLongBytesMax = 1 << 20
	longValueBytes      = 64 << 10
)

// ResolveFull reports whether the batch w has reached its size limit, so that no more intents should be resolved in it.
func ResolveFull(w *storage.Batch) bool {
	return w.Len() >= resolveBytesMax || w.Len() >= resolveLongBytesMax && w.Len() >= w.Count()*longValueBytes
}

// ResolveIntents applies the commit, push or abort of a transaction to its intents in [start, end). It stops after limit intents (0 means
// no limit), or once the batch w is full (ResolveFull). The result resume is nil if no intents are left. The caller must prevent other
// requests from writing intents in the span.
func ResolveIntents(c *Cursor, w *storage.Batch, start, end keys.Key, r *Resolution, limit int, d *Stats) (n int, resume keys.Key, err error) {
	err = c.eachIntent(start, end, false, func(i *Intent, size int) bool {
		if limit > 0 && n == limit || ResolveFull(w) {
			resume = keys.Clone(i.Key)
			return false
		}
		found, empty := c.resolve(w, i, size, r, d)
		if found {
			n++
		}
		if empty {
			c.clear(w, i.Key)
		}
		return true
	})
	return n, resume, err
}

// resolve applies the commit, push or abort of a transaction to one intent. The result found is true if the intent belongs to this
// transaction. It is also true if the transaction has ended, and the intent had replaced one of its intents (Intent.Passed). The result
// empty is true if nothing is left of the intent, so that the caller must delete it.
func (c *Cursor) resolve(w *storage.Batch, i *Intent, size int, r *Resolution, d *Stats) (found, empty bool) {
	if i.Txn.ID != r.Txn.ID || len(i.Writes) == 0 {
		// This intent does not belong to the transaction that we are resolving, but it may have replaced one of that transaction's intents.
		// It then holds the transaction's id (Intent.Passed), as proof of the write for the recovery of a parallel commit. Remove the id
		// once the transaction's outcome is final.
		n := len(i.Passed)
		i.Passed = slices.DeleteFunc(i.Passed, func(p PassedIntent) bool { return p.ID == r.Txn.ID })
		switch {
		case len(i.Passed) == n || !r.Status.Final():
			return false, false
		case len(i.Writes) == 0:
			return true, c.remove(w, i, size, d)
		}
		c.put(w, i, size, d)
		return true, false
	}
	r.Later = r.Later || i.Txn.WriteTS < r.Txn.WriteTS
	switch {
	case r.Status == kv.TxnCommitted:
		if cur := i.Current(r.Txn); cur != nil {
			putResolved(w, i, cur, r.Txn.WriteTS, d)
		}
	case r.Status == kv.TxnPending && i.Txn.Epoch >= r.Txn.Epoch:
		if r.Txn.WriteTS > i.Txn.WriteTS {
			i.Txn.WriteTS = r.Txn.WriteTS
			c.put(w, i, size, d)
		}
		return true, false
	}
	// The transaction has committed or aborted, or the intent is from an epoch that did not commit.
	return true, c.remove(w, i, size, d)
}

// putResolved writes the version for an intent whose transaction has committed at ts.
//
// If a reader has moved the intent above the commit timestamp, putResolved writes a second version at the intent's timestamp. This happens
// only with some system keys, whose readers do not wait for a prepared transaction (participant.Config.Unordered). For example:
//
//  1. A reader at timestamp 20 meets the intent of a prepared transaction. It moves the intent to 21, and reads the old value.
//  2. The transaction nevertheless commits at 15.
//  3. The reader later asks for the changes above 20 (ScanOptions.Changes).
//
// With a version only at 15, the reader would never learn of the write. So putResolved also writes the version at 21.
func putResolved(w *storage.Batch, i *Intent, write *IntentWrite, ts hlc.Timestamp, d *Stats) {
	put := func(ts hlc.Timestamp, prev Newest) { putVersion(w, i.Key, ts, write.flags(), write.Value, prev, d) }
	// Do not read the key's previous version. Writing the new version needs only an upper bound on the previous version's timestamp. The
	// intent provides this bound, because all versions of a key are below its intent.
	put(ts, Newest{TS: min(i.Txn.WriteTS, ts) - 1, HasVersions: i.Overwrites})
	if i.Txn.WriteTS > ts {
		put(i.Txn.WriteTS, Newest{TS: ts, HasVersions: true, Deleted: write.Deleted})
	}
}

// remove discards the writes of an intent. It returns true if the caller should now delete the intent.
//
// The intent must stay if it has replaced an unresolved intent of another, committed transaction. The list Intent.Passed is then the only
// proof that this other transaction has written the key, and the recovery of its parallel commit may need that proof. So in this case,
// remove stores an intent that holds only this list, and returns false.
func (c *Cursor) remove(w *storage.Batch, i *Intent, size int, d *Stats) (empty bool) {
	if len(i.Passed) > 0 {
		c.put(w, &Intent{Key: i.Key, Passed: i.Passed}, size, d)
		return false
	}
	d.Intents--
	d.IntentBytes -= int64(size)
	return true
}

// GetIntent returns the intent on key, or nil if there is none.
func GetIntent(c *Cursor, key keys.Key) (*Intent, error) {
	i, _, err := c.intent(key)
	return i, err
}

// ScanIntents calls fn for the intents in [start, end) until fn returns false. An intent is valid only during the call.
func ScanIntents(c *Cursor, start, end keys.Key, fn func(*Intent) bool) error {
	return c.eachIntent(start, end, false, func(i *Intent, _ int) bool { return fn(i) })
}

// intent returns the intent on key and the size of its engine key and value.
func (c *Cursor) intent(key keys.Key) (*Intent, int, error) {
	if c.isBare(key) {
		return nil, 0, nil
	}
	c.key = keys.Intent(c.key[:0], key)
	size := len(c.key) + 1
	v, ok, err := c.lookUpIntent()
	if !ok || err != nil {
		return nil, 0, err
	}
	i, err := decodeIntent(key, v)
	return i, size + len(v), err
}

// lookUpIntent returns the encoded intent at c.key.
//
// It usually uses a Get instead of an iterator. The intent of a frequently written row may have been set and deleted thousands of
// times since the last flush. A Get reads only the newest of these entries, but an iterator steps over all of them.
func (c *Cursor) lookUpIntent() (v []byte, ok bool, err error) {
	if c.intentIt == nil {
		if e, known := c.cachedEntry(c.key); known && (e.Key == nil || !e.Withheld()) {
			return e.Value, e.Key != nil, nil
		}
		c.encoded, ok, err = c.r.Get(c.encoded[:0], c.key)
		return c.encoded, ok, err
	}
	c.encoded = storage.AppendKey(c.encoded[:0], c.key)
	if !c.intentIt.SeekPrefixGE(c.encoded) {
		return nil, false, storage.ReadError(c.intentIt.Error())
	}
	v, err = c.intentIt.ValueAndErr()
	return v, err == nil, storage.ReadError(err)
}

// eachIntent calls fn for the intents in [start, end) with their sizes, until fn returns false. An intent is valid only during
// the call. fn may use the cursor's buffers but must not move the cursor.
func (c *Cursor) eachIntent(start, end keys.Key, reverse bool, fn func(i *Intent, size int) bool) (err error) {
	i := new(Intent)
	_, err = c.eachStretch(keys.IntentSpan(start, end), hlc.Max, reverse, func(span keys.Span, _ *rowcache.Entry) (done bool, err error) {
		more, err := c.readIntents(span, reverse, func(k keys.Key, v []byte) (bool, error) {
			c.waste.live(k)
			return visitIntent(i, k, v, fn)
		})
		return !more, err
	})
	return err
}

// readIntents calls visit for each encoded intent in a span of engine keys, until visit returns false. It reads the row cache as far as
// possible, and the rest with the iterator.
func (c *Cursor) readIntents(span keys.Span, reverse bool, visit func(k keys.Key, v []byte) (more bool, err error)) (more bool, err error) {
	more = true
	span = c.cachedEntries(span, reverse, c.waste.emptyPage, func(e *rowcache.Entry) bool {
		more, err = visit(e.Key, e.Value)
		return more
	})
	if !more || isEmpty(span) {
		return more, err
	}
	if err := c.open(); err != nil {
		return false, err
	}
	c.setBounds(span.Start, span.End)
	first, next := (*pebble.Iterator).First, (*pebble.Iterator).Next
	if reverse {
		first, next = (*pebble.Iterator).Last, (*pebble.Iterator).Prev
	}
	for valid := first(c.it); valid; valid = next(c.it) {
		ek := c.it.Key()
		v, err := c.it.ValueAndErr()
		if err != nil {
			return false, storage.ReadError(err)
		}
		if more, err := visit(ek[:len(ek)-1], v); !more {
			return false, err
		}
	}
	return true, storage.ReadError(c.it.Error())
}

// visitIntent decodes the stored intent with the engine key k and the value v into i, and calls fn for it. It returns fn's result, or false
// after an error.
func visitIntent(i *Intent, k keys.Key, v []byte, fn func(i *Intent, size int) bool) (more bool, err error) {
	key, err := keys.DecodeIntent(i.Key[:0], k)
	if err != nil {
		return false, &storage.CorruptionError{Path: "state engine", Cause: err}
	}
	if err := i.decode(key, v); err != nil {
		return false, err
	}
	return fn(i, len(k)+1+len(v)), nil
}
