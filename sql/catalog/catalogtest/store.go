// Package catalogtest has a catalog.DB in memory, for tests of packages that use the catalog without a cluster.
package catalogtest

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Store implements catalog.DB without versions. Transactions buffer their writes and read the newest state, so they never
// conflict. It is safe for concurrent use.
type Store struct {
	mu       sync.Mutex
	data     map[string][]byte
	clock    hlc.Timestamp
	refuse   func(kv.OpKind) error
	onCommit func(writes int) error
}

// New returns an empty store whose clock starts at now.
func New(now hlc.Timestamp) *Store { return &Store{data: map[string][]byte{}, clock: now} }

// Refuse sets a function that may return an error for each read, and for each operation of Send. nil removes it.
func (s *Store) Refuse(f func(kv.OpKind) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuse = f
}

// OnCommit sets a function that is called before a transaction of Run commits, with the number of its writes. If it returns an
// error, the transaction does not commit. nil removes the function.
func (s *Store) OnCommit(f func(writes int) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onCommit = f
}

// Advance moves the clock forward.
func (s *Store) Advance(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock = s.clock.Add(d)
}

// Now implements catalog.DB. Each call returns another timestamp.
func (s *Store) Now() hlc.Timestamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock++
	return s.clock
}

// Entries returns the number of keys in a span.
func (s *Store) Entries(span keys.Span) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k := range s.data {
		if span.Contains(keys.Key(k)) {
			n++
		}
	}
	return n
}

// Run implements catalog.DB.
func (s *Store) Run(ctx context.Context, fn func(context.Context, catalog.Txn) error) error {
	t := s.Begin()
	if err := fn(ctx, t); err != nil {
		return err
	}
	s.mu.Lock()
	onCommit := s.onCommit
	s.mu.Unlock()
	if onCommit != nil {
		if err := onCommit(len(t.writes)); err != nil {
			return err
		}
	}
	t.Commit()
	return nil
}

// Increment implements catalog.DB.
func (s *Store) Increment(ctx context.Context, key []byte, by, _ int64, _ bool) (int64, hlc.Timestamp, error) {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpIncrement, Key: key, Delta: by}}}
	err := s.Send(ctx, &b)
	return b.Ops[0].Result, 0, err
}

// Send implements catalog.DB.
func (s *Store) Send(_ context.Context, b *kv.Batch) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range b.Ops {
		op := &b.Ops[i]
		if err := s.refusedLocked(op.Kind); err != nil {
			return err
		}
		switch op.Kind {
		case kv.OpPut:
			s.data[string(op.Key)] = bytes.Clone(op.Value)
		case kv.OpPutRows:
			rows := kv.Rows{Buf: op.Value}
			for key, value := range rows.Pairs {
				s.data[string(key)] = bytes.Clone(value)
			}
		case kv.OpGet:
			op.Value, op.Found = s.data[string(op.Key)]
		case kv.OpIncrement:
			n, _ := strconv.ParseInt(string(s.data[string(op.Key)]), 10, 64)
			if op.Result = n; op.Expected == nil || string(op.Expected) == strconv.FormatInt(n, 10) {
				op.Result += op.Delta
			}
			s.data[string(op.Key)] = strconv.AppendInt(nil, op.Result, 10)
		case kv.OpDelete:
			delete(s.data, string(op.Key))
		case kv.OpScan:
			scan(s.data, op.Key, op.EndKey, 0, op.Rows)
		case kv.OpDeleteRange:
			maps.DeleteFunc(s.data, func(k string, _ []byte) bool { return k >= string(op.Key) && k < string(op.EndKey) })
		case kv.OpCompareAndPut:
			if present, ok := s.data[string(op.Key)]; ok != (op.Expected != nil) || !bytes.Equal(present, op.Expected) {
				return &kv.ConditionFailedError{Actual: present}
			}
			s.data[string(op.Key)] = bytes.Clone(op.Value)
		}
	}
	return nil
}

func (s *Store) refusedLocked(kind kv.OpKind) error {
	if s.refuse == nil {
		return nil
	}
	return s.refuse(kind)
}

// scan appends the pairs of [start, end) to dst, at most maxRows unless it is 0. It returns the start of the rest, or nil.
func scan(data map[string][]byte, start, end []byte, maxRows int64, dst *kv.Rows) []byte {
	n := int64(0)
	for _, k := range slices.Sorted(maps.Keys(data)) {
		if k < string(start) || k >= string(end) {
			continue
		}
		if n++; maxRows > 0 && n > maxRows {
			return []byte(k)
		}
		dst.Append([]byte(k), data[k], 1)
	}
	return nil
}

// Begin returns a transaction. The caller commits it with Commit, or drops it.
func (s *Store) Begin() *Txn { return &Txn{s: s, writes: map[string][]byte{}, ts: s.Now()} }

// Txn implements catalog.Txn. Only one goroutine may use it at a time.
type Txn struct {
	catalog.NoControl
	s      *Store
	writes map[string][]byte // nil means deleted
	ts     hlc.Timestamp
}

// KeepsSnapshot returns false. The snapshot can move, like that of a *txn.Txn at READ COMMITTED.
func (t *Txn) KeepsSnapshot() bool { return false }

// BeforeFirstSnapshot returns false.
func (t *Txn) BeforeFirstSnapshot() bool { return false }

// ReadTimestamp implements catalog.Txn.
func (t *Txn) ReadTimestamp() hlc.Timestamp { return t.ts }

// Advance moves the snapshot to the present, as *txn.Txn does.
func (t *Txn) Advance(context.Context) error {
	t.ts = t.s.Now()
	return nil
}

// Get implements catalog.Txn.
func (t *Txn) Get(_ context.Context, key []byte, _ kv.LockStrength) ([]byte, bool, error) {
	if v, ok := t.writes[string(key)]; ok {
		return v, v != nil, nil
	}
	t.s.mu.Lock()
	defer t.s.mu.Unlock()
	v, ok := t.s.data[string(key)]
	return v, ok, t.s.refusedLocked(kv.OpGet)
}

// pageRows is the size of a page if the caller does not choose it. It is small, so that scans have several pages.
const pageRows = 7

// CommitNotBefore implements catalog.Txn. The store has no history.
func (*Txn) CommitNotBefore(hlc.Timestamp) {}

// AtSnapshot implements catalog.Txn.
func (t *Txn) AtSnapshot() catalog.Txn { return t }

// ScanPage implements catalog.Txn.
func (t *Txn) ScanPage(_ context.Context, start, end []byte, maxRows int64, dst *kv.Rows) ([]byte, error) {
	t.s.mu.Lock()
	all, err := maps.Clone(t.s.data), t.s.refusedLocked(kv.OpScan)
	t.s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	apply(all, t.writes)
	if maxRows == 0 {
		maxRows = pageRows
	}
	return scan(all, start, end, maxRows, dst), nil
}

// Put implements catalog.Txn.
func (t *Txn) Put(_ context.Context, key, value []byte) error {
	t.writes[string(key)] = append([]byte{}, value...)
	return nil
}

// Delete implements catalog.Txn.
func (t *Txn) Delete(_ context.Context, key []byte) error {
	t.writes[string(key)] = nil
	return nil
}

// Commit writes the changes to the store.
func (t *Txn) Commit() {
	t.s.mu.Lock()
	defer t.s.mu.Unlock()
	apply(t.s.data, t.writes)
}

func apply(data, writes map[string][]byte) {
	for k, v := range writes {
		if v == nil {
			delete(data, k)
		} else {
			data[k] = v
		}
	}
}

// GetMany implements catalog.Txn.
func (t *Txn) GetMany(ctx context.Context, keys [][]byte, lock kv.LockStrength, fn func(int, []byte) error) error {
	return catalog.GetEach(ctx, t, keys, lock, fn)
}

// Control implements catalog.Txn.
func (t *Txn) Control() catalog.Control { return t }
