package txn

import (
	"bytes"
	"context"
	"fmt"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// unverifiedInserts describes the writes from a call of Insert to the next call of VerifyInserts. They succeed or are rolled back
// together. So a buffer that has only such writes can spill in the background, while the statement fills the next one. The zero
// value means that there are none.
type unverifiedInserts struct {
	// first is the sequence number of the first write.
	first uint32
	// ownsBuffer is true if the buffer has no earlier writes.
	ownsBuffer bool
	// spilling is the spill in the background, or nil.
	spilling *backgroundSpill
	// spillingBytes is the size of the last buffer that has spilled in the background.
	spillingBytes int64
}

// backgroundSpill is a goroutine that sends the writes of a buffer. It sets writeTS and err before it closes done.
type backgroundSpill struct {
	ops     []kv.Op
	cancel  context.CancelFunc
	done    chan struct{}
	writeTS hlc.Timestamp
	err     error
}

// ExistsError means that a key passed to Insert already has a value. Value is the value that Insert should have written, or nil
// if the transaction has deleted the key since.
type ExistsError struct{ Key, Value []byte }

func (e *ExistsError) Error() string { return fmt.Sprintf("txn: key %x exists", e.Key) }

// Insert is like Put, for a key that must not exist. It is for statements that write many rows, because it needs neither a read
// nor a lock: the leaseholder checks the key when it writes the intent.
//
// So the *ExistsError for a key can come from a later write, or from VerifyInserts. After any error, the caller must roll back to
// a savepoint before the first unverified Insert.
func (t *Txn) Insert(ctx context.Context, key, value []byte) error {
	own, buffered := t.buf.get(key)
	if buffered && own.value != nil {
		return &ExistsError{bytes.Clone(key), bytes.Clone(value)}
	}
	if value == nil {
		value = []byte{}
	}
	if t.inserts.first == 0 {
		t.inserts.first = t.meta.Seq + 1
	}
	return t.write(ctx, bufferedWrite{key: key, value: value, ifAbsent: !buffered})
}

// VerifyInserts returns an *ExistsError if a key passed to Insert exists.
func (t *Txn) VerifyInserts(ctx context.Context) error {
	if t.inserts.first == 0 {
		return nil
	}
	if err := t.spill(ctx); err != nil {
		return err
	}
	t.inserts, t.reads.inserted = unverifiedInserts{}, t.meta.Seq
	return nil
}

// checkInserted returns the error for the earliest write in ops whose key exists, or nil if there is none.
func (t *Txn) checkInserted(ctx context.Context, ops []kv.Op) error {
	var first *kv.Op
	for i := range ops {
		if o := &ops[i]; o.Exists && (first == nil || o.Seq < first.Seq) {
			first = o
		}
	}
	if first == nil {
		return nil
	}
	// The error reveals the row, so the isolation level decides as for a locking read.
	if err := t.catchUp(ctx, first.TS, first.Key, false); err != nil {
		return err
	}
	// The transaction can continue after a rollback to a savepoint. The leaseholder has not recorded this read.
	if first.TS != 0 && t.meta.Isolation != kv.ReadCommitted {
		t.noteRead(first.Key, nil)
		t.noteUnrecorded(unrecordedRead{span: keys.Span{Start: first.Key}, upTo: first.TS})
	}
	return &ExistsError{bytes.Clone(first.Key), bytes.Clone(first.Value)}
}

// spillInBackground is like spill, but does not wait for the answers.
func (t *Txn) spillInBackground(ctx context.Context) error {
	ops, err := t.beginSpill(ctx)
	if err != nil {
		return err
	}
	t.inserts.spillingBytes = t.buf.size
	t.buf.mem = arena{} // ops refers to the old memory
	t.buf.forgetWrites()
	// The spill may outlive the statement and its context, until the rollback.
	ctx, cancel := context.WithCancel(context.Background())
	s := &backgroundSpill{ops: ops, cancel: cancel, done: make(chan struct{})}
	t.inserts.spilling = s
	db, meta, lockTimeout := t.db, detachedMeta(&t.meta), t.lockTimeout
	go func() {
		defer close(s.done)
		defer cancel()
		s.writeTS, s.err = db.layIntents(ctx, meta, lockTimeout, ops)
	}()
	return nil
}

// awaitSpill waits for the spill in the background, if there is one. Reads need this to see its writes. It does not return the
// error of the spill, because a function could catch the error of a read.
func (u *unverifiedInserts) awaitSpill(ctx context.Context) error {
	s := u.spilling
	if s == nil {
		return nil
	}
	select {
	case <-s.done:
		return nil
	case <-ctx.Done():
		s.cancel()
		return context.Cause(ctx)
	}
}

// collectSpill waits for the spill in the background, if there is one, and returns its error. Later calls return the error again.
func (t *Txn) collectSpill(ctx context.Context) error {
	s := t.inserts.spilling
	if err := t.inserts.awaitSpill(ctx); s == nil || err != nil {
		return err
	}
	if err := t.applySpillResults(ctx, s.ops, s.writeTS, s.err); err != nil {
		return err
	}
	t.inserts.spilling = nil
	return nil
}

// abandonInserts forgets the unverified inserts, because they are rolled back. It stops the spill in the background.
func (t *Txn) abandonInserts() {
	if s := t.inserts.spilling; s != nil {
		s.cancel()
		<-s.done
		t.meta.WriteTS = max(t.meta.WriteTS, s.writeTS)
	}
	t.inserts = unverifiedInserts{}
}
