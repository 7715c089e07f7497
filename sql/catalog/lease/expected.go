package lease

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// expected lists the transactions that may have committed, although the snapshot lacks their changes of the catalog. See "Changes with rows" in
// the package comment.
type expected struct {
	mu sync.Mutex
	// deadlines has the last timestamp at which each transaction can commit. count is its length.
	deadlines map[kv.TxnID]hlc.Timestamp
	count     atomic.Int32
}

// Expect records that a transaction with changes of the catalog may commit at any timestamp up to deadline. ExpectsChange is true until
// Forget is called, or until the snapshot has reached the deadline.
func (s *Source) Expect(id kv.TxnID, deadline hlc.Timestamp) {
	e := &s.expected
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.deadlines == nil {
		e.deadlines = map[kv.TxnID]hlc.Timestamp{}
	}
	e.deadlines[id] = max(e.deadlines[id], deadline)
	e.count.Store(int32(len(e.deadlines)))
}

// Expectation has the arguments of a call of Expect.
type Expectation struct {
	Txn      kv.TxnID      `json:"txn"`
	Deadline hlc.Timestamp `json:"deadline"`
}

// Expectations returns the commits that the node expects, in no particular order.
func (s *Source) Expectations() (all []Expectation) {
	e := &s.expected
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, deadline := range e.deadlines {
		all = append(all, Expectation{id, deadline})
	}
	return all
}

// Forget ends the effect of Expect. The snapshot must have the changes of the transaction.
func (s *Source) Forget(id kv.TxnID) {
	s.expected.remove(func(other kv.TxnID, _ hlc.Timestamp) bool { return other == id })
}

// ExpectsChange reports whether new snapshots of rows may be ahead of the catalog. Their readers must then call RefreshTo. It is one atomic
// load.
func (s *Source) ExpectsChange() bool { return s.expected.count.Load() > 0 }

func (e *expected) remove(selected func(kv.TxnID, hlc.Timestamp) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.deadlines, selected)
	e.count.Store(int32(len(e.deadlines)))
}
