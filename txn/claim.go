package txn

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// A new key needs a locking read, which shows that the key is absent and keeps it so. A claim postpones this read, so that it can share
// the round trip of a later request:
//
//   - TryGetMany adds the reads to its batch.
//   - A one-phase commit checks the keys under the latches of its writes. It needs no locks for them.
//
// Neither waits, and both fail without effect if a key exists or is locked. Then, and before any other request, VerifyClaims sends the
// locking reads. So the transaction neither reads nor waits with an unverified claim, and only VerifyClaims reports a duplicate.
//
// The lock of a claim has the sequence number of its write, so a rollback to a savepoint releases both or neither.

// Claimant is the caller of Claim.
type Claimant interface {
	// Duplicate returns the error for a key that exists. value is the transaction's value, or nil if it has deleted the key since.
	// Duplicate may read the transaction.
	Duplicate(ctx context.Context, key, value []byte) error
}

// claim is a write whose key has not been read yet.
type claim struct {
	key []byte
	seq uint32
	by  Claimant
	// failure is the result of Duplicate. A claim that has failed is the only one, and fails all requests until it is rolled back.
	failure error
}

// claimsMax is the number of claims at which Claim verifies them.
const claimsMax = 4096

// Claim is like Put, for a key that must not exist. If it does, the error of by is the result of this call, of a later request, or of
// Commit. The caller must then roll back to a savepoint before the call.
func (t *Txn) Claim(ctx context.Context, key, value []byte, by Claimant) error {
	own, buffered := t.buf.get(key)
	if own.value != nil || len(t.claims) == claimsMax {
		if err := t.VerifyClaims(ctx); err != nil {
			return err
		}
	}
	if own.value != nil {
		return by.Duplicate(ctx, key, value)
	}
	if buffered {
		return t.Put(ctx, key, value) // the transaction has deleted the key
	}
	if value == nil {
		value = []byte{}
	}
	if err := t.buffer(bufferedWrite{key: key, value: value}); err != nil {
		return err
	}
	t.claims = append(t.claims, claim{key: t.mem.copy(key), seq: t.meta.Seq, by: by})
	return t.spillIfFull(ctx)
}

// HasClaims reports whether a key passed to Claim has not been verified yet. It is false for a nil Txn.
func (t *Txn) HasClaims() bool { return t != nil && len(t.claims) > 0 }

// VerifyClaims locks the keys passed to Claim. It returns the error of the earliest one that exists.
func (t *Txn) VerifyClaims(ctx context.Context) error {
	if len(t.claims) == 0 {
		return nil
	}
	if err := t.claims[0].failure; err != nil {
		return err
	}
	b := t.extraBatch(0)
	b.Ops = t.appendClaimReads(make([]kv.Op, 0, len(t.claims)))
	if err := t.sendNow(ctx, b); err != nil {
		return err
	}
	return t.noteClaimReads(ctx, b.Ops)
}

// appendClaimReads appends a locking read for each claim.
func (t *Txn) appendClaimReads(ops []kv.Op) []kv.Op {
	t.requestLocks()
	for i := range t.claims {
		c := &t.claims[i]
		ops = append(ops, kv.Op{Kind: kv.OpGet, Key: c.key, Lock: kv.LockUpdate, Seq: c.seq, MaxBytes: 1})
	}
	return ops
}

// noteClaimReads takes the results of the reads of all claims.
func (t *Txn) noteClaimReads(ctx context.Context, ops []kv.Op) error {
	claims, aside := t.claims, t.aside
	t.claims, t.aside = nil, false // Duplicate may send requests
	defer func() { t.aside = aside }()
	failed := claim{seq: claims[0].seq}
	if failed.failure = t.noteLockedGets(ctx, ops, ForUpdate); failed.failure == nil {
		at := slices.IndexFunc(ops, func(o kv.Op) bool { return o.Found })
		if at < 0 {
			clear(claims)
			t.claims = claims[:0]
			return nil
		}
		own, _ := t.buf.get(claims[at].key)
		failed = claim{seq: claims[at].seq, failure: claims[at].by.Duplicate(ctx, claims[at].key, bytes.Clone(own.value))}
	}
	clear(claims)
	t.claims = append(claims[:0], failed)
	return failed.failure
}

// mayCarryClaims reports whether there are claims that another request may verify.
func (t *Txn) mayCarryClaims() bool { return len(t.claims) > 0 && t.claims[0].failure == nil }

// claimsHold reports whether the reads of claims have found nothing that could fail the transaction or move its snapshot.
func claimsHold(ops []kv.Op, readTS hlc.Timestamp) bool {
	return !slices.ContainsFunc(ops, func(o kv.Op) bool { return o.Found || o.TS > readTS })
}

// requireAbsent makes the claimed keys a condition of the one-phase commit b.
func requireAbsent(b *kv.Batch, claims []claim) {
	writes := writeFinder{writes: b.Ops[:len(b.Ops)-1]}
	for i := range claims {
		at, _ := writes.find(claims[i].key) // a spill verifies the claims, so the buffer has all of them
		b.Ops[at].IfAbsent, b.Wait = true, kv.WaitError
	}
}

// claimsUpTo removes the claims after the sequence number seq.
func claimsUpTo(claims []claim, seq uint32) []claim {
	return slices.DeleteFunc(claims, func(c claim) bool { return c.seq > seq })
}
