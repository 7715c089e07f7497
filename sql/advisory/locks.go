package advisory

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// lockID identifies an advisory lock within a database. A key of 64 bits is never the same lock as two keys of 32 bits.
type lockID struct {
	space byte // number of keys: 1 or 2
	value uint64
}

func (k lockID) encode(database catalog.ID) []byte {
	b := catalog.SystemKey(catalog.SysAdvisory, uint64(database))
	return binary.BigEndian.AppendUint64(append(b, k.space), k.value)
}

// shown returns the key in the form of pg_locks.
func (k lockID) shown(database catalog.ID) *system.AdvisoryKey {
	return &system.AdvisoryKey{Database: database, ClassID: uint32(k.value >> 32), ObjID: uint32(k.value), ObjSubID: k.space}
}

// Decode returns the advisory lock that a key represents, or nil for other keys.
func Decode(key keys.Key) *system.AdvisoryKey {
	p := catalog.SystemSpan(catalog.SysAdvisory).Start
	if len(key) < len(p)+17 || !bytes.HasPrefix(key, p) {
		return nil
	}
	key = key[len(p):]
	k := lockID{space: key[8], value: binary.BigEndian.Uint64(key[9:])}
	return k.shown(catalog.ID(binary.BigEndian.Uint64(key)))
}

// Describe returns PostgreSQL's name of the advisory lock that a key represents. It contains the database, two numbers, and
// the number of keys. For other keys it returns "".
func Describe(key keys.Key) string {
	k := Decode(key)
	if k == nil {
		return ""
	}
	return fmt.Sprintf("advisory lock [%d,%d,%d,%d]", k.Database, k.ClassID, k.ObjID, k.ObjSubID)
}

// Lock is an advisory lock that a session holds.
type Lock struct {
	Key    system.AdvisoryKey `json:"key"`
	Shared bool               `json:"shared,omitempty"`
}

// ModeName returns PostgreSQL's name of a lock mode.
func ModeName(shared bool) string {
	if shared {
		return "ShareLock"
	}
	return "ExclusiveLock"
}

// List returns the session's advisory locks. It is safe for concurrent use.
func (ls *Locks) List() (out []Lock) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for mode := range ls.held {
		for key := range ls.held[mode] {
			out = append(out, Lock{*key.shown(ls.state.Database), mode == shared})
		}
	}
	return out
}

// lockBytes is the estimated memory of a lock, on this node and at the leaseholder.
const lockBytes = 500

// heldLock is an advisory lock that the session holds. It can be acquired several times.
type heldLock struct {
	holder *holder
	// token is the number of the grant, or 0 if no token was ever requested for the key.
	token int64
	// session is the number of acquisitions that last until they are unlocked. txn is the number of those that last until the end
	// of the transaction.
	session, txn int
	// sharedAt is the holder's sequence number before an exclusive lock has strengthened a shared one, or 0.
	sharedAt uint32
}

// holder is a transaction that holds advisory locks.
type holder struct {
	txn *txn.Txn
	// locks is the number of keys that it has locked.
	locks int
	// dropped has the keys whose locks must still be released or downgraded. The value is 0, or heldLock.sharedAt if a shared lock stays.
	dropped map[string]uint32
	// stalled means that the release of dropped has failed. It is repeated when dropped changes, when the session locks one of these
	// keys, and while the session is idle.
	stalled bool
	// retired means that the holder takes no new keys. It has lost a lock, or a release has failed. A late copy of that release would
	// unlock a key that the holder had locked again.
	retired bool
	// lost means that another session may have acquired one of its locks.
	lost bool
}

// drop adds a key to dropped.
func (h *holder) drop(key keys.Key, sharedAt uint32) {
	if h.dropped == nil {
		h.dropped = map[string]uint32{}
	}
	h.dropped[string(key)], h.stalled = sharedAt, false
}

// grant is one acquisition of an advisory lock.
type grant struct {
	key  lockID
	mode int
}

const (
	exclusive = iota
	shared
)

// Locks are the advisory locks of a session. Only its goroutine may use them, except for List.
type Locks struct {
	state *session.State
	// held has the exclusive and the shared locks. mu protects it, because other goroutines read it.
	held [2]map[lockID]*heldLock
	mu   sync.Mutex
	// holders are the transactions that hold the locks. New locks use the last one, unless it is retired.
	// There are several only if a leaseholder did not answer when a lock was released.
	holders []*holder
	idle    idleCheck
	// recent are the session-level locks that the running statement has acquired.
	recent []grant
	// Txn are the transaction-level locks, in the order of their acquisition.
	Txn Grants
}

// Grants is a list of acquisitions.
type Grants []grant

// New returns the locks of a session. The caller must call UnlockAll and ReleaseTxn before the session ends.
func New(s *session.State) *Locks { return &Locks{state: s} }

// BeginStatement makes the locks of earlier statements irrelevant to Undo.
func (ls *Locks) BeginStatement() { ls.recent = ls.recent[:0] }

// keyOf returns the key for one or two numbers.
func keyOf(args []types.Datum) lockID {
	key := lockID{space: byte(len(args))}
	for _, a := range args {
		if len(args) == 2 {
			key.value = key.value<<32 | uint64(uint32(a.Int()))
		} else {
			key.value = uint64(a.Int())
		}
	}
	return key
}

// lock acquires a lock. If try is true, it returns false instead of waiting.
func (ls *Locks) lock(ctx context.Context, key lockID, mode int, forTxn, try bool) (bool, error) {
	held := ls.held[mode][key]
	mayWait := held == nil && !try
	if held == nil {
		if err := ls.state.Memory.Retained.Grow(lockBytes); err != nil {
			return false, err
		}
		var err error
		if held, err = ls.grant(ctx, key, mode, try); held == nil {
			ls.state.Memory.Retained.Shrink(lockBytes)
			return false, err
		}
		ls.mu.Lock()
		if ls.held[mode] == nil {
			ls.held[mode] = map[lockID]*heldLock{}
		}
		ls.held[mode][key] = held
		ls.mu.Unlock()
	}
	if forTxn {
		held.txn++
		ls.Txn = append(ls.Txn, grant{key, mode})
	} else {
		held.session++
		ls.recent = append(ls.recent, grant{key, mode})
	}
	if mayWait {
		return true, ls.state.CatchUpAfterLock(ctx)
	}
	return true, nil
}

// grant obtains a lock that the session does not hold in this mode. If try is true, it returns nil instead of waiting.
func (ls *Locks) grant(ctx context.Context, key lockID, mode int, try bool) (*heldLock, error) {
	// Locks of one session do not conflict.
	other := ls.held[1-mode][key]
	if other != nil && mode == shared {
		return &heldLock{holder: other.holder, token: other.token}, nil
	}
	strength := kv.LockUpdate
	if mode == shared {
		strength = kv.LockKeyShare
	}
	encoded := key.encode(ls.state.Database)
	var h *holder
	var sharedAt uint32
	if other != nil {
		h = other.holder
		sharedAt = cmp.Or(h.dropped[string(encoded)], h.txn.Meta().Seq) // after a failed downgrade, the key may still be exclusive
	} else {
		if err := ls.releaseStalled(ctx, encoded); err != nil {
			return nil, err
		}
		h = ls.openHolder()
		h.locks++
	}
	h.txn.SetLockTimeout(ls.state.Vars.Timeouts.Lock)
	h.txn.SetSiblings(ls.heldUp(h))
	ok, err := obtain(ctx, h.txn, encoded, strength, try)
	taken := ok || err != nil // a request that was cancelled may still have got the lock
	token := int64(0)
	if ok && err == nil {
		token, ok, err = ls.noteGrant(ctx, h.txn, key, mode, try)
	}
	if ok && err == nil {
		delete(h.dropped, string(encoded))
		return &heldLock{holder: h, token: token, sharedAt: sharedAt}, nil
	}
	if other == nil {
		h.locks--
	}
	if taken {
		h.drop(encoded, sharedAt)
	}
	ls.free()
	return nil, err
}

// releaseStalled repeats a failed release of a key. The session would otherwise wait for its own earlier lock.
func (ls *Locks) releaseStalled(ctx context.Context, key keys.Key) error {
	for _, h := range ls.holders {
		if _, listed := h.dropped[string(key)]; listed {
			return h.release(ctx)
		}
	}
	return nil
}

// release releases the dropped locks.
func (h *holder) release(ctx context.Context) error {
	if len(h.dropped) > 0 && h.txn.Open() {
		if err := h.txn.Unlock(ctx, h.dropped); err != nil {
			h.stalled, h.retired = true, true
			return err
		}
	}
	h.dropped, h.stalled = nil, false
	return nil
}

// openHolder returns the transaction for new locks.
func (ls *Locks) openHolder() *holder {
	if n := len(ls.holders); n > 0 && !ls.holders[n-1].retired && ls.holders[n-1].txn.Open() {
		return ls.holders[n-1]
	}
	h := &holder{txn: ls.state.Node.DB.Begin(txn.Options{Name: "advisory lock", Session: ls.state.ID, Isolation: kv.ReadCommitted})}
	ls.holders = append(ls.holders, h)
	ls.holdersChanged()
	return h
}

// free releases the locks that were dropped.
func (ls *Locks) free() {
	for i := len(ls.holders) - 1; i >= 0; i-- {
		h := ls.holders[i]
		// Even the last locks need Unlock. After a rollback, the leaseholder would not remember that this session has had them.
		if !h.stalled {
			_ = h.release(ls.state.Ctx) // CheckIdle tries again
		}
		if h.locks == 0 {
			ls.holders = slices.Delete(ls.holders, i, i+1)
			ls.holdersChanged()
			h.txn.Rollback(ls.state.Ctx)
			h.txn.Close()
		}
	}
}

// Mark is a position in the calls that acquire and release session-level locks.
type Mark struct{ grants, irrevocable int }

// Mark returns the position for Undo.
func (ls *Locks) Mark() Mark {
	return Mark{len(ls.recent), ls.state.Effects.Irrevocable}
}

// Undo releases the session-level locks that a statement has acquired since the mark, so that the statement can run
// again. It returns false if the statement has had an effect that nothing can undo, such as the release of a lock.
func (ls *Locks) Undo(m Mark) bool {
	if ls.state.Effects.Irrevocable != m.irrevocable {
		return false
	}
	for _, g := range ls.recent[m.grants:] {
		held := ls.held[g.mode][g.key]
		held.session--
		ls.drop(g.key, g.mode, held)
	}
	ls.free()
	ls.recent = ls.recent[:m.grants]
	return true
}

// heldUp returns the transactions of the session that are blocked while h waits for an advisory lock.
func (ls *Locks) heldUp(h *holder) (ids []kv.TxnID) {
	for _, other := range ls.holders {
		if other != h {
			ids = append(ids, other.txn.ID())
		}
	}
	if ls.state.Txn.KV != nil {
		ids = append(ids, ls.state.Txn.KV.ID())
	}
	return ids
}

// holdersChanged tells the session which transactions hold its advisory locks.
func (ls *Locks) holdersChanged() {
	ls.scheduleIdleCheck()
	var ids []kv.TxnID
	for _, h := range ls.holders {
		ids = append(ids, h.txn.ID())
	}
	ls.state.SetSiblings(ids)
}

// obtain locks a key for t. If another transaction holds the lock and try is true, it returns false instead of waiting.
func obtain(ctx context.Context, t *txn.Txn, key keys.Key, strength kv.LockStrength, try bool) (bool, error) {
	wait := kv.WaitBlock
	if try {
		wait = kv.WaitError
	}
	_, _, err := t.Get(ctx, key, txn.Locking{Strength: strength, Wait: wait})
	if _, taken := errors.AsType[*kv.LockNotAvailableError](err); taken && try {
		return false, nil
	}
	return err == nil, err
}

// Fencing tokens protect against a lock holder that was considered dead but continues. For example, its node was disconnected,
// and another session has acquired its lock. Each grant of a lock therefore has a number, called token, which is greater than the
// previous ones. If a transaction has a token (setting spanlite.fence), it cannot commit after a newer grant. Grants of a key are
// counted only after the first request for a token. Other locks need no writes. See Kleppmann, "How to do distributed locking",
// 2016.

// counterKey returns the key of the counter of grants.
func (k lockID) counterKey(database catalog.ID) []byte {
	return append(k.encode(database), 'n')
}

// noteGrant is called when t has locked a key in a mode. It waits for prepared transactions that also hold the lock or, if try is
// true, returns ok = false instead. If the grants of the key are counted, token is the new number.
func (ls *Locks) noteGrant(ctx context.Context, t *txn.Txn, key lockID, mode int, try bool) (token int64, ok bool, err error) {
	t.StepStatement() // read at a timestamp after the wait for the lock
	var rows kv.Rows
	counter := key.counterKey(ls.state.Database)
	if _, err := t.Scan(ctx, counter, keys.PrefixEnd(key.marks(ls.state.Database)), txn.ScanOptions{}, &rows); err != nil {
		return 0, false, err
	}
	counted := false
	for k, gid := range rows.Pairs {
		if bytes.Equal(k, counter) {
			counted = true
			continue
		}
		held, id := int(k[len(counter)]), kv.TxnID(k[len(counter)+1:])
		if mode == shared && held == shared {
			continue
		}
		marker := catalog.PreparedMarker(string(gid), id)
		ended, err := obtain(ctx, t, marker, kv.LockKeyShare, try)
		_ = t.Unlock(ctx, map[string]uint32{string(marker): 0}) // if this fails, the marker stays locked until t ends
		if !ended {
			return 0, false, err
		}
	}
	if !counted {
		return 0, true, nil
	}
	token, err = ls.nextToken(ctx, key)
	return token, err == nil, err
}

// marks returns the prefix of the keys by which prepared transactions hold a lock. The mode and the transaction's ID follow. The
// value is the transaction's identifier.
func (k lockID) marks(database catalog.ID) []byte { return append(k.encode(database), 'p') }

// IsSharedMark reports whether a key of a prepared transaction represents a shared lock.
func IsSharedMark(mark keys.Key) bool { return mark[len(mark)-len(kv.TxnID{})-1] == shared }

// PreparedMarks returns the keys that represent the session's transaction-level locks after the transaction with this ID is
// prepared.
func (ls *Locks) PreparedMarks(id kv.TxnID) (ks []keys.Key) {
	for mode := range ls.held {
		for key, held := range ls.held[mode] {
			if held.txn > 0 {
				ks = append(ks, append(append(key.marks(ls.state.Database), byte(mode)), id[:]...))
			}
		}
	}
	return ks
}

// token implements pg_advisory_lock_token. It returns the number of the session's grant.
func (ls *Locks) token(ctx context.Context, key lockID) (int64, error) {
	held := ls.held[exclusive][key]
	if held == nil {
		return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "you don't own a lock of type ExclusiveLock")
	}
	if held.token == 0 {
		var err error
		if held.token, err = ls.nextToken(ctx, key); err != nil {
			return 0, err
		}
	}
	return held.token, nil
}

// nextToken increments the counter of a key that the session has locked.
//
// A session that has lost the lock must not get a token above that of the new holder. The first check spares that holder's token in most cases.
// The second one is necessary, because the lock can be lost in between.
func (ls *Locks) nextToken(ctx context.Context, key lockID) (int64, error) {
	if _, err := ls.Verify(ctx); err != nil {
		return 0, err
	}
	token, _, err := ls.state.Node.DB.Increment(ctx, key.counterKey(ls.state.Database), 1, 0, false)
	if err == nil {
		_, err = ls.Verify(ctx)
	}
	if err != nil {
		return 0, err
	}
	return token, nil
}

// CheckFence returns an error if the transaction has an old fencing token. It locks the counter until the transaction ends, so
// later grants must wait. Call it before a commit that has effects.
func (ls *Locks) CheckFence() error {
	f := &ls.state.Vars.Fence
	t := ls.state.Txn.KV
	if !f.Set {
		return nil
	}
	key := lockID{space: f.Keys, value: f.Key}.counterKey(ls.state.Database)
	t.StepStatement()
	value, ok, err := t.Get(ls.state.Ctx, key, txn.Locking{Strength: kv.LockShare})
	if err != nil {
		return err
	}
	actual := int64(0)
	if ok {
		if actual, err = strconv.ParseInt(string(value), 10, 64); err != nil {
			return sqlstate.New(sqlstate.DataCorrupted, "malformed counter of an advisory lock")
		}
	}
	if actual != f.Token {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "fencing token %d is stale", f.Token).
			WithDetail("The newest token of the lock is %d.", actual)
	}
	return nil
}

// unlock releases one acquisition of a session-level lock. It returns false if there is none.
func (ls *Locks) unlock(key lockID, mode int) bool {
	held := ls.held[mode][key]
	if held == nil || held.session == 0 {
		ls.state.Warning(sqlstate.Warning, "you don't own a lock of type %s", ModeName(mode == shared))
		return false
	}
	held.session--
	ls.drop(key, mode, held)
	ls.free()
	return true
}

// Any reports whether the session holds advisory locks.
func (ls *Locks) Any() bool {
	return len(ls.held[exclusive])+len(ls.held[shared]) > 0
}

// HeldTwice reports whether both the session and its transaction hold the same lock. Such a transaction cannot be
// prepared.
func (ls *Locks) HeldTwice() bool {
	for mode := range ls.held {
		for key, held := range ls.held[mode] {
			if other := ls.held[1-mode][key]; held.txn > 0 && (held.session > 0 || other != nil && other.session > 0) {
				return true
			}
		}
	}
	return false
}

// UnlockAll releases all session-level locks.
func (ls *Locks) UnlockAll() {
	for mode := range ls.held {
		for key, held := range ls.held[mode] {
			held.session = 0
			ls.drop(key, mode, held)
		}
	}
	ls.free()
}

// ReleaseTxn releases the transaction-level locks except the first n. n is 0 at the end of a transaction, and larger for
// a rollback to a savepoint.
func (ls *Locks) ReleaseTxn(n int) {
	for _, g := range ls.Txn[n:] {
		if held := ls.held[g.mode][g.key]; held != nil && held.txn > 0 {
			held.txn--
			ls.drop(g.key, g.mode, held)
		}
	}
	ls.free()
	ls.Txn = ls.Txn[:n]
}

// drop removes a lock if it has no acquisitions left. The caller then calls free.
func (ls *Locks) drop(key lockID, mode int, held *heldLock) {
	if held.session+held.txn > 0 {
		return
	}
	ls.mu.Lock()
	delete(ls.held[mode], key)
	ls.mu.Unlock()
	ls.state.Memory.Retained.Shrink(lockBytes)
	// If the session still has the lock in the other mode, the key stays locked. It becomes shared again if it was shared first.
	if ls.held[1-mode][key] == nil {
		held.holder.locks--
		held.holder.drop(key.encode(ls.state.Database), 0)
	} else if held.sharedAt != 0 {
		held.holder.drop(key.encode(ls.state.Database), held.sharedAt)
	}
}
