package sql

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// An advisory lock is a lock on a key that has no value. It is in the same lock tables as row locks. So advisory locks exclude
// sessions on all nodes, and they are released when the session's node fails. A session holds its advisory locks through a
// separate transaction, which never writes.
//
// A session that holds advisory locks and waits for another lock uses two transactions. These are siblings (kv.TxnMeta), so that
// the deadlock detector finds cycles between advisory locks, and between advisory locks and row locks.

// advisoryKey identifies an advisory lock within a database. A key of 64 bits is never the same lock as two keys of 32 bits.
type advisoryKey struct {
	space byte // number of keys: 1 or 2
	value uint64
}

func (k advisoryKey) encode(database catalog.ID) []byte {
	b := catalog.SystemKey(catalog.SysAdvisory, uint64(database))
	return binary.BigEndian.AppendUint64(append(b, k.space), k.value)
}

// shown returns the key in the form of pg_locks.
func (k advisoryKey) shown(database catalog.ID) *system.AdvisoryKey {
	return &system.AdvisoryKey{Database: database, ClassID: uint32(k.value >> 32), ObjID: uint32(k.value), ObjSubID: k.space}
}

// decodeAdvisory returns the advisory lock that a key represents, or nil for other keys.
func decodeAdvisory(key keys.Key) *system.AdvisoryKey {
	p := catalog.SystemSpan(catalog.SysAdvisory).Start
	if len(key) < len(p)+17 || !bytes.HasPrefix(key, p) {
		return nil
	}
	key = key[len(p):]
	k := advisoryKey{space: key[8], value: binary.BigEndian.Uint64(key[9:])}
	return k.shown(catalog.ID(binary.BigEndian.Uint64(key)))
}

// advisoryText returns PostgreSQL's name of the advisory lock that a key represents. It contains the database, two numbers, and
// the number of keys. For other keys it returns "".
func advisoryText(key keys.Key) string {
	k := decodeAdvisory(key)
	if k == nil {
		return ""
	}
	return fmt.Sprintf("advisory lock [%d,%d,%d,%d]", k.Database, k.ClassID, k.ObjID, k.ObjSubID)
}

// AdvisoryLock is an advisory lock that a session holds.
type AdvisoryLock struct {
	Key    system.AdvisoryKey `json:"key"`
	Shared bool               `json:"shared,omitempty"`
}

// advisoryLockMode returns PostgreSQL's name of a lock mode.
func advisoryLockMode(shared bool) string {
	if shared {
		return "ShareLock"
	}
	return "ExclusiveLock"
}

// advisoryShown returns the session's advisory locks. It is safe for concurrent use.
func (s *Session) advisoryShown() (out []AdvisoryLock) {
	s.advisoryMu.Lock()
	defer s.advisoryMu.Unlock()
	for mode := range s.advisory {
		for key := range s.advisory[mode] {
			out = append(out, AdvisoryLock{*key.shown(s.database), mode == advisoryShared})
		}
	}
	return out
}

// heldLock is an advisory lock that the session holds. It can be acquired several times.
type heldLock struct {
	holder *advisoryHolder
	// token is the number of the grant, or 0 if no token was ever requested for the key.
	token int64
	// session is the number of acquisitions that last until they are unlocked. txn is the number of those that last until the end
	// of the transaction.
	session, txn int
}

// advisoryHolder is a transaction that holds advisory locks.
type advisoryHolder struct {
	*txn.Txn
	// locks is the number of keys that it has locked.
	locks int
	// dropped are the keys whose locks the next call of freeAdvisory releases.
	dropped []keys.Key
}

// advisoryGrant is one acquisition of an advisory lock.
type advisoryGrant struct {
	key  advisoryKey
	mode int
}

// advisoryLocks are the session's exclusive and shared locks.
type advisoryLocks [2]map[advisoryKey]*heldLock

const (
	advisoryExclusive = iota
	advisoryShared
)

// advisoryState contains the advisory locks of the session.
type advisoryState struct {
	// advisoryMu protects advisory, because other goroutines read it.
	advisory   advisoryLocks
	advisoryMu sync.Mutex
	// holders are the transactions that hold the locks. New locks use the last of these transactions, if advisoryOpen is true.
	// There are several only if a leaseholder did not answer when a lock was released.
	holders      []*advisoryHolder
	advisoryOpen bool
	// lastingCalls is the number of calls that have acquired or released session-level locks, or have used replication slots. A
	// rollback does not undo them.
	lastingCalls int
	// advisoryGrants are the session-level locks that the current attempt to run a statement has acquired. irrevocableCalls is the
	// number of calls that even undoAdvisory cannot undo: releases of session-level locks, and uses of slots.
	advisoryGrants   []advisoryGrant
	irrevocableCalls int
}

// callAdvisory executes the pg_advisory functions. ok is false for other functions.
func (s *Session) callAdvisory(ec *expr.EvalContext, fn *expr.Function, args []types.Datum) (result types.Datum, ok bool, err error) {
	name, advisory := strings.CutPrefix(fn.Name, "pg_advisory_")
	try := false
	if !advisory {
		if name, try = strings.CutPrefix(fn.Name, "pg_try_advisory_"); !try {
			return types.Null, false, nil
		}
	}
	if !strings.HasPrefix(name, "xact") {
		s.lastingCalls++
	}
	if strings.HasPrefix(name, "unlock") {
		s.irrevocableCalls++
	}
	if name == "unlock_all" {
		s.unlockAllAdvisory()
		return types.NewString(""), true, nil
	}
	key := advisoryKeyOf(args)
	if name == "lock_token" {
		token, err := s.advisoryToken(ec.Ctx, key)
		return types.NewInt(token), true, err
	}
	mode := advisoryExclusive
	if strings.HasSuffix(name, "_shared") {
		mode = advisoryShared
	}
	if strings.HasPrefix(name, "unlock") {
		return types.NewBool(s.unlockAdvisory(key, mode)), true, nil
	}
	locked, err := s.lockAdvisory(ec.Ctx, key, mode, strings.HasPrefix(name, "xact"), try)
	if err != nil || !try {
		return types.NewString(""), true, err
	}
	return types.NewBool(locked), true, nil
}

// advisoryKeyOf returns the key for one or two numbers.
func advisoryKeyOf(args []types.Datum) advisoryKey {
	key := advisoryKey{space: byte(len(args))}
	for _, a := range args {
		if len(args) == 2 {
			key.value = key.value<<32 | uint64(uint32(a.Int()))
		} else {
			key.value = uint64(a.Int())
		}
	}
	return key
}

// lockAdvisory acquires a lock. If try is true, it returns false instead of waiting.
func (s *Session) lockAdvisory(ctx context.Context, key advisoryKey, mode int, forTxn, try bool) (bool, error) {
	held := s.advisory[mode][key]
	if held == nil {
		if err := s.retained.grow(advisoryBytes); err != nil {
			return false, err
		}
		var err error
		if held, err = s.grantAdvisory(ctx, key, mode, try); held == nil {
			_ = s.retained.grow(-advisoryBytes)
			return false, err
		}
		s.advisoryMu.Lock()
		if s.advisory[mode] == nil {
			s.advisory[mode] = map[advisoryKey]*heldLock{}
		}
		s.advisory[mode][key] = held
		s.advisoryMu.Unlock()
	}
	if forTxn {
		held.txn++
		s.txn.advisory = append(s.txn.advisory, advisoryGrant{key, mode})
	} else {
		held.session++
		s.advisoryGrants = append(s.advisoryGrants, advisoryGrant{key, mode})
	}
	return true, nil
}

// grantAdvisory obtains a lock that the session does not hold in this mode. If try is true, it returns nil instead of waiting.
func (s *Session) grantAdvisory(ctx context.Context, key advisoryKey, mode int, try bool) (*heldLock, error) {
	// Locks of one session do not conflict.
	other := s.advisory[1-mode][key]
	if other != nil && mode == advisoryShared {
		return &heldLock{holder: other.holder, token: other.token}, nil
	}
	strength := kv.LockUpdate
	if mode == advisoryShared {
		strength = kv.LockKeyShare
	}
	var h *advisoryHolder
	if other != nil {
		h = other.holder
	} else {
		h = s.openHolder()
		h.locks++
	}
	h.SetLockTimeout(s.vars.LockTimeout)
	h.SetSiblings(s.heldUp(h))
	ok, err := s.obtainAdvisory(ctx, h.Txn, key, strength, try)
	taken := ok || err != nil // a request that was cancelled may still have got the lock
	token := int64(0)
	if ok && err == nil {
		token, ok, err = s.noteGrant(ctx, h.Txn, key, mode, try)
	}
	if ok && err == nil {
		return &heldLock{holder: h, token: token}, nil
	}
	if other == nil {
		h.locks--
		if taken {
			h.dropped = append(h.dropped, key.encode(s.database))
		}
		s.freeAdvisory()
	}
	return nil, err
}

// openHolder returns the transaction for new locks.
func (s *Session) openHolder() *advisoryHolder {
	if n := len(s.holders); n > 0 && s.advisoryOpen && s.holders[n-1].Open() {
		return s.holders[n-1]
	}
	h := &advisoryHolder{Txn: s.srv.cfg.DB.Begin(txn.Options{Name: "advisory lock", Session: s.id, Isolation: kv.ReadCommitted})}
	s.holders, s.advisoryOpen = append(s.holders, h), true
	s.tellSiblings()
	return h
}

// freeAdvisory releases the locks that were dropped.
func (s *Session) freeAdvisory() {
	for i := len(s.holders) - 1; i >= 0; i-- {
		h := s.holders[i]
		switch {
		case h.locks == 0:
			s.holders = slices.Delete(s.holders, i, i+1)
			s.tellSiblings()
			h.Rollback(&s.ctx)
			h.Close()
		case len(h.dropped) > 0:
			if h.Unlock(&s.ctx, h.dropped) != nil && i == len(s.holders)-1 {
				s.advisoryOpen = false
			}
			h.dropped = nil
		}
	}
}

// advisoryMark is a position in the calls that acquire and release session-level locks.
type advisoryMark struct{ grants, unlocks int }

func (s *Session) markAdvisory() advisoryMark {
	return advisoryMark{len(s.advisoryGrants), s.irrevocableCalls}
}

// undoAdvisory releases the session-level locks that a statement has acquired since the mark, so that the statement can run
// again. It returns false if the statement has also released locks, because other sessions may hold them by now.
func (s *Session) undoAdvisory(m advisoryMark) bool {
	if s.irrevocableCalls != m.unlocks {
		return false
	}
	for _, g := range s.advisoryGrants[m.grants:] {
		held := s.advisory[g.mode][g.key]
		held.session--
		s.dropAdvisory(g.key, g.mode, held)
	}
	s.freeAdvisory()
	s.advisoryGrants = s.advisoryGrants[:m.grants]
	return true
}

// heldUp returns the transactions of the session that are blocked while h waits for an advisory lock.
func (s *Session) heldUp(h *advisoryHolder) (ids []kv.TxnID) {
	for _, other := range s.holders {
		if other != h {
			ids = append(ids, other.ID())
		}
	}
	if s.txn.kv != nil {
		ids = append(ids, s.txn.kv.ID())
	}
	return ids
}

// tellSiblings tells the open transaction which other transactions hold the session's advisory locks.
func (s *Session) tellSiblings() {
	if s.txn.kv != nil {
		var ids []kv.TxnID
		for _, h := range s.holders {
			ids = append(ids, h.ID())
		}
		s.txn.kv.SetSiblings(ids)
	}
}

// obtainAdvisory locks a key for t. If another transaction holds the lock and try is true, it returns false instead of waiting.
func (s *Session) obtainAdvisory(ctx context.Context, t *txn.Txn, key advisoryKey, strength kv.LockStrength, try bool) (bool, error) {
	wait := kv.WaitBlock
	if try {
		wait = kv.WaitError
	}
	_, _, err := t.Get(ctx, key.encode(s.database), txn.Locking{Strength: strength, Wait: wait})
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
func (k advisoryKey) counterKey(database catalog.ID) []byte {
	return append(k.encode(database), 'n')
}

// noteGrant is called when t has locked a key in a mode. It waits for prepared transactions that also hold the lock or, if try is
// true, returns ok = false instead. If the grants of the key are counted, token is the new number.
func (s *Session) noteGrant(ctx context.Context, t *txn.Txn, key advisoryKey, mode int, try bool) (token int64, ok bool, err error) {
	t.StepStatement() // read at a timestamp after the wait for the lock
	var rows kv.Rows
	counter := key.counterKey(s.database)
	if _, err := t.Scan(ctx, counter, keys.PrefixEnd(key.marks(s.database)), txn.ScanOptions{}, &rows); err != nil {
		return 0, false, err
	}
	counted := false
	for pos := 0; ; {
		k, gid, _, next, more := rows.Next(pos)
		if !more {
			break
		}
		pos = next
		if bytes.Equal(k, counter) {
			counted = true
			continue
		}
		held, id := int(k[len(counter)]), kv.TxnID(k[len(counter)+1:])
		if mode == advisoryShared && held == advisoryShared {
			continue
		}
		wait := kv.WaitBlock
		if try {
			wait = kv.WaitError
		}
		marker := catalog.PreparedMarker(string(gid), id)
		_, _, err := t.Get(ctx, marker, txn.Locking{Strength: kv.LockKeyShare, Wait: wait})
		_ = t.Unlock(ctx, []keys.Key{marker}) // if this fails, the marker stays locked until t ends
		if _, taken := errors.AsType[*kv.LockNotAvailableError](err); taken && try {
			return 0, false, nil
		}
		if err != nil {
			return 0, false, err
		}
	}
	if !counted {
		return 0, true, nil
	}
	token, err = s.srv.cfg.DB.Increment(ctx, counter, 1, 0)
	return token, err == nil, err
}

// marks returns the prefix of the keys by which prepared transactions hold a lock. The mode and the transaction's ID follow. The
// value is the transaction's identifier.
func (k advisoryKey) marks(database catalog.ID) []byte { return append(k.encode(database), 'p') }

// sharedMark reports whether a key of a prepared transaction represents a shared lock.
func sharedMark(mark keys.Key) bool { return mark[len(mark)-len(kv.TxnID{})-1] == advisoryShared }

// advisoryMarks returns the keys that represent the session's transaction-level locks after the transaction with this ID is
// prepared.
func (s *Session) advisoryMarks(id kv.TxnID) (ks []keys.Key) {
	for mode := range s.advisory {
		for key, held := range s.advisory[mode] {
			if held.txn > 0 {
				ks = append(ks, append(append(key.marks(s.database), byte(mode)), id[:]...))
			}
		}
	}
	return ks
}

// advisoryToken implements pg_advisory_lock_token. It returns the number of the session's grant.
func (s *Session) advisoryToken(ctx context.Context, key advisoryKey) (int64, error) {
	held := s.advisory[advisoryExclusive][key]
	if held == nil {
		return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "you don't own a lock of type ExclusiveLock")
	}
	if held.token == 0 {
		var err error
		if held.token, err = s.srv.cfg.DB.Increment(ctx, key.counterKey(s.database), 1, 0); err != nil {
			return 0, err
		}
	}
	return held.token, nil
}

// checkFence returns an error if the transaction has an old fencing token. It locks the counter until the transaction ends, so
// later grants must wait.
func (s *Session) checkFence() error {
	f := &s.vars.Fence
	t := s.txn.kv
	if !f.Set || !t.HasWrites() {
		return nil
	}
	key := advisoryKey{space: f.Keys, value: f.Key}.counterKey(s.database)
	t.StepStatement()
	value, ok, err := t.Get(&s.ctx, key, txn.Locking{Strength: kv.LockShare})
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
		return &kv.FenceError{Fence: kv.Fence{Key: key, Token: f.Token}, Actual: actual}
	}
	return nil
}

// unlockAdvisory releases one acquisition of a session-level lock. It returns false if there is none.
func (s *Session) unlockAdvisory(key advisoryKey, mode int) bool {
	held := s.advisory[mode][key]
	if held == nil || held.session == 0 {
		s.warning(sqlstate.Warning, "you don't own a lock of type %s", advisoryLockMode(mode == advisoryShared))
		return false
	}
	held.session--
	s.dropAdvisory(key, mode, held)
	s.freeAdvisory()
	return true
}

// holdsAdvisory reports whether the session holds advisory locks.
func (s *Session) holdsAdvisory() bool {
	return len(s.advisory[advisoryExclusive])+len(s.advisory[advisoryShared]) > 0
}

// holdsAdvisoryTwice reports whether both the session and its transaction hold the same lock. Such a transaction cannot be
// prepared.
func (s *Session) holdsAdvisoryTwice() bool {
	for mode := range s.advisory {
		for key, held := range s.advisory[mode] {
			if other := s.advisory[1-mode][key]; held.txn > 0 && (held.session > 0 || other != nil && other.session > 0) {
				return true
			}
		}
	}
	return false
}

// unlockAllAdvisory releases all session-level locks.
func (s *Session) unlockAllAdvisory() {
	s.releaseAdvisory(func(l *heldLock) { l.session = 0 })
}

// releaseTxnAdvisory releases the transaction-level locks except the first n. n is 0 at the end of a transaction, and larger for
// a rollback to a savepoint.
func (s *Session) releaseTxnAdvisory(n int) {
	for _, g := range s.txn.advisory[n:] {
		if held := s.advisory[g.mode][g.key]; held != nil && held.txn > 0 {
			held.txn--
			s.dropAdvisory(g.key, g.mode, held)
		}
	}
	s.freeAdvisory()
	s.txn.advisory = s.txn.advisory[:n]
}

func (s *Session) releaseAdvisory(f func(*heldLock)) {
	for mode := range s.advisory {
		for key, held := range s.advisory[mode] {
			f(held)
			s.dropAdvisory(key, mode, held)
		}
	}
	s.freeAdvisory()
}

// dropAdvisory removes a lock if it has no acquisitions left. The caller then calls freeAdvisory.
func (s *Session) dropAdvisory(key advisoryKey, mode int, held *heldLock) {
	if held.session+held.txn > 0 {
		return
	}
	s.advisoryMu.Lock()
	delete(s.advisory[mode], key)
	s.advisoryMu.Unlock()
	_ = s.retained.grow(-advisoryBytes)
	// If the session still has the lock in the other mode, the key stays locked with its present strength.
	if s.advisory[1-mode][key] == nil {
		held.holder.locks--
		held.holder.dropped = append(held.holder.dropped, key.encode(s.database))
	}
}
