package txn

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Handle identifies a transaction for clients. It can be used from any node, also after the transaction has ended. Its text is
// "gateway-start-id": the number of the gateway, and the start timestamp and the id in hexadecimal.
type Handle struct {
	Gateway keys.NodeID
	StartTS hlc.Timestamp
	ID      kv.TxnID
}

// Handle returns the identifier with which a client can ask for the transaction's outcome. It changes when the transaction restarts after
// an abort or a deadlock.
func (t *Txn) Handle() Handle {
	return Handle{Gateway: t.meta.GatewayNode, StartTS: t.meta.StartTS, ID: t.meta.ID}
}

// String returns the text form.
func (h Handle) String() string {
	return fmt.Sprintf("%d-%x-%s", uint32(h.Gateway), uint64(h.StartTS), h.ID)
}

// ParseHandle parses the text that String returns.
func ParseHandle(s string) (h Handle, err error) {
	parts := strings.Split(s, "-")
	bad := fmt.Errorf("malformed transaction id %q", s)
	if len(parts) != 3 || len(parts[2]) != 2*len(h.ID) {
		return h, bad
	}
	node, err := strconv.ParseUint(parts[0], 10, 32)
	if err != nil {
		return h, bad
	}
	start, err := strconv.ParseUint(parts[1], 16, 64)
	if err != nil {
		return h, bad
	}
	if _, err := hex.Decode(h.ID[:], []byte(parts[2])); err != nil {
		return h, bad
	}
	h.Gateway, h.StartTS = keys.NodeID(node), hlc.Timestamp(start)
	return h, nil
}

// UnknownOutcomeError means that it is not known whether a commit has succeeded. It wraps the *kv.AmbiguousError, and adds an identifier of
// the transaction (type Handle), with which the client can ask for the outcome later.
type UnknownOutcomeError struct {
	Txn   Handle
	Cause error
}

func (e *UnknownOutcomeError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *UnknownOutcomeError) Unwrap() error { return e.Cause }

// Outcome says whether a transaction has committed, as far as the cluster still knows.
type Outcome uint8

// The outcomes. Committed and Aborted are final.
const (
	// Forgotten means that the transaction may have committed, and that no node remembers it.
	Forgotten Outcome = iota
	InProgress
	Committed
	Aborted
)

// String returns the outcome in words.
func (o Outcome) String() string {
	return [...]string{"forgotten", "in progress", "committed", "aborted"}[o]
}

// LocalOutcome returns the outcome of a transaction that has begun on this node, as far as the node remembers it. If the transaction has
// committed, ts is its commit timestamp.
func (db *DB) LocalOutcome(id kv.TxnID) (out Outcome, ts hlc.Timestamp) {
	if _, ok := db.Lookup(id); ok {
		return InProgress, 0
	}
	if o, ok := db.registry.ended.Get(id); ok {
		if o.Status() == kv.TxnCommitted {
			return Committed, o.TS
		}
		return Aborted, 0
	}
	return Forgotten, 0
}

// RangesOutcome asks ranges for the outcome of a transaction, if its gateway does not know the outcome. The parameter ranges lists one key
// of each range to ask.
//
// The parameter ended is true if the caller knows that the transaction's coordinator has stopped. RangesOutcome then forces a final
// outcome: it decides an undecided transaction, and a delayed commit request can no longer succeed. The result is Aborted only if the
// transaction record says so, or if all ranges are sure that they have seen no commit.
//
// If the coordinator may still be running, the ranges change nothing, and a transaction that has not committed counts as in progress.
func (db *DB) RangesOutcome(ctx context.Context, h Handle, ranges []keys.Key, ended bool) (out Outcome, ts hlc.Timestamp, err error) {
	meta := kv.TxnMeta{ID: h.ID, StartTS: h.StartTS, GatewayNode: h.Gateway}
	b := kv.Batch{GatewayNode: db.cfg.Node, Ops: make([]kv.Op, len(ranges))}
	for i, key := range ranges {
		b.Ops[i] = kv.Op{Kind: kv.OpQueryOutcome, Key: key, PushTxn: &meta, TS: h.StartTS}
		if !ended {
			b.Ops[i].PushKind = kv.PushTouch
		}
	}
	if err := db.cfg.Sender.Send(ctx, &b); err != nil {
		return Forgotten, 0, err
	}
	out = Aborted
	if !ended {
		out = InProgress
	}
	for i := range b.Ops {
		o := &b.Ops[i]
		r := rangeOutcome{o.TxnStatus, o.PushedTS, o.Record}
		if r.record != nil && ended {
			m := r.record.Txn
			if r, err = db.decide(ctx, &m, r); err != nil {
				return Forgotten, 0, err
			}
		}
		switch r.status {
		case kv.TxnCommitted:
			return Committed, r.ts, nil
		case kv.TxnAborted:
			if r.record != nil {
				return Aborted, 0, nil
			}
		case kv.TxnUnknown:
			out = Forgotten
		}
	}
	return out, 0, nil
}
