package txn

import (
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/outcome"
)

// registry lists the running transactions of this gateway that others may ask about. These are the transactions that hold locks, may have
// written intents, or have a PostgreSQL-style id (type Number). A request that waits for a lock asks the holder's gateway whether the
// holder is still alive, and the gateway looks here. The registry is divided into shards by transaction id, because every UPDATE adds to
// it.
type registry struct {
	shards [registryShards]registryShard
	// ended remembers whether recent transactions of this gateway have committed or aborted. It has no entry for a commit whose outcome is
	// unknown.
	ended outcome.Memory
}

const registryShards = 64

type registryShard struct {
	mu   sync.Mutex
	txns map[kv.TxnID]registered
	// delegates lists the transactions of other gateways that are running a writing statement on this node, so that LocksIn can report
	// their locks.
	delegates map[*Txn]Info
}

// registered is the registry's entry for a running transaction. The entry is removed before its Txn is reused for another transaction.
type registered struct {
	Info
	txn *Txn
}

// registryEntry is the part of a Txn that records whether the transaction is in its gateway's list of running transactions. It also holds
// the transaction's PostgreSQL-style id (type Number).
type registryEntry struct {
	// registered is true if the transaction is in the registry.
	registered bool
	// announced is true if the transaction's PostgreSQL-style id (type Number) may have been shown to a client (Txn.Announce). The gateway
	// then remembers the id after the transaction has ended.
	announced bool
	// delegate is true if this Txn is a copy that runs one statement for a transaction of another gateway (delegate.go). Such a copy is
	// never listed among this gateway's own transactions (registryShard.txns).
	delegate bool
	number   Number
}

// Info describes a transaction to other nodes.
type Info struct {
	ID        kv.TxnID
	Gateway   keys.NodeID
	Number    Number
	ForClient bool // Options.ForClient
	Name      string
	Session   uint64 // Options.Session
	StartTS   hlc.Timestamp
	Isolation kv.Isolation
}

func (r *registry) init() {
	for i := range r.shards {
		r.shards[i].txns, r.shards[i].delegates = map[kv.TxnID]registered{}, map[*Txn]Info{}
	}
}

func (r *registry) shard(id kv.TxnID) *registryShard { return &r.shards[id[0]%registryShards] }

func (r *registry) add(t *Txn) {
	if t.entry.registered || t.entry.delegate {
		return
	}
	s := r.shard(t.meta.ID)
	s.mu.Lock()
	t.entry = registryEntry{registered: true, number: t.db.numbering.next(t.db.cfg.Clock.Peek(), t.db.cfg.Node)}
	s.txns[t.meta.ID] = registered{Info{ID: t.meta.ID, Gateway: t.meta.GatewayNode, Number: t.entry.number, ForClient: t.opts.ForClient,
		Name: t.opts.Name, Session: t.opts.Session, StartTS: t.meta.StartTS, Isolation: t.opts.Isolation}, t}
	s.mu.Unlock()
}

func (t *Txn) unregister() {
	if !t.entry.registered || t.entry.delegate {
		return
	}
	t.entry.registered = false
	if t.entry.announced {
		t.db.numbering.noteEnd(t)
	}
	// Store the outcome before removing the transaction from the list of running ones. In the other order, a concurrent question could find
	// the transaction neither running (DB.Lookup) nor ended (DB.LocalOutcome).
	switch t.status {
	case statusCommitted:
		t.db.registry.ended.Add(outcome.Outcome{ID: t.meta.ID, TS: t.commitTS, At: t.meta.StartTS})
	case statusAborted:
		t.db.registry.ended.Add(outcome.Outcome{ID: t.meta.ID, At: t.meta.StartTS})
	}
	s := t.db.registry.shard(t.meta.ID)
	s.mu.Lock()
	delete(s.txns, t.meta.ID)
	s.mu.Unlock()
}

func (r *registry) addDelegate(t *Txn) {
	s := r.shard(t.meta.ID)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delegates[t] = Info{ID: t.meta.ID, Gateway: t.meta.GatewayNode, StartTS: t.meta.StartTS, Isolation: t.meta.Isolation}
}

func (r *registry) removeDelegate(t *Txn) {
	s := r.shard(t.meta.ID)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.delegates, t)
}

// Lookup returns a running transaction of this gateway from the registry. If the second result is false, the transaction has ended, or has
// died with an earlier process of this node. Leaseholders may then release its in-memory locks.
func (db *DB) Lookup(id kv.TxnID) (Info, bool) {
	s := db.registry.shard(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.txns[id]
	return r.Info, ok
}

// Holders calls f for each running transaction of this gateway that has locked or written something, or that has been assigned a
// PostgreSQL-style id (type Number).
func (db *DB) Holders(f func(Info)) {
	for i := range db.registry.shards {
		s := &db.registry.shards[i]
		s.mu.Lock()
		all := make([]Info, 0, len(s.txns))
		for _, r := range s.txns {
			all = append(all, r.Info)
		}
		s.mu.Unlock()
		for _, info := range all {
			f(info)
		}
	}
}

// HeldLock describes a row lock and the transaction that holds it. It is an element of the result of DB.LocksIn, which leaves the field
// ReadTS unset.
type HeldLock struct {
	Info
	kv.LockedKey
}

// heldLocksMax is the maximum number of locks that LocksIn returns.
const heldLocksMax = 10_000

// LocksIn returns the row locks in spans that are held by transactions on this node, including those that run a statement for another
// gateway. A new leaseholder asks for these locks to rebuild the lock table that was lost with its predecessor. The result omits locks for
// which the transaction remembers only a span, and not the individual keys.
func (db *DB) LocksIn(spans []keys.Span) (held []HeldLock) {
	var lists [][]HeldLock
	for i := range db.registry.shards {
		s := &db.registry.shards[i]
		s.mu.Lock()
		for _, r := range s.txns {
			lists = append(lists, r.txn.locks.within(&r.Info, spans))
		}
		for t, info := range s.delegates {
			lists = append(lists, t.locks.within(&info, spans))
		}
		s.mu.Unlock()
	}
	// Small transactions come first, so that a large one does not use up the limit.
	slices.SortStableFunc(lists, func(a, b []HeldLock) int { return len(a) - len(b) })
	for _, list := range lists {
		held = append(held, list[:min(len(list), heldLocksMax-len(held))]...)
	}
	return held
}
