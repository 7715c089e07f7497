package branch

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Sender is a kv.Sender for a key space with branches. The rows that one batch reads and writes must not be in two branches, and no
// span may reach into a branch from outside. Sender is safe for concurrent use.
type Sender struct {
	// Next executes the batches.
	Next  kv.Sender
	Clock *hlc.Clock
	// Find returns the branch that may have a table, or nil.
	Find func(table uint32) *Branch
}

// Sender returns a Sender for a key space that has at most this branch, such as that of the past. d may be nil.
func (d *Definition) Sender(next kv.Sender, clock *hlc.Clock) kv.Sender {
	if d == nil {
		return next
	}
	only := New(d)
	return &Sender{Next: next, Clock: clock, Find: func(uint32) *Branch { return only }}
}

var errTwoBranches = errors.New("branch: a batch uses two branches")

// Send implements kv.Sender.
func (s *Sender) Send(ctx context.Context, b *kv.Batch) error {
	var found *Branch
	var last uint32
	for i := range b.Ops {
		o := &b.Ops[i]
		table, _, ok := keys.DecodeTable(o.Key)
		if !ok || table < keys.FirstUserTable || table == last || !usesRows(o) {
			continue
		}
		last = table
		if br := s.Find(table); br != nil && br != found {
			if found != nil {
				return errTwoBranches
			}
			found = br
		}
	}
	if found == nil || b.Inconsistent {
		return s.Next.Send(ctx, b)
	}
	b.Early = false // a read of a branch has several steps
	return s.send(ctx, found.top(), b)
}

// usesRows reports whether an operation needs the inherited rows. The others concern transactions, look only for changes, or
// delete data that was dropped.
func usesRows(o *kv.Op) bool {
	return o.Kind.Effect() == kv.ReadsRows || o.Kind.RowUse() == kv.WritesRow || o.Kind.Effect() == kv.AddsRows
}

// request is the work for one batch on one level.
type request struct {
	*Sender
	l *level
	b *kv.Batch
	// ts is the timestamp at which markers are read. readerTS is that of the read for which the origin is pinned.
	ts, readerTS hlc.Timestamp
	// began is a time before any marker was read.
	began hlc.Timestamp
}

// send executes a batch on a level, which may be nil.
func (s *Sender) send(ctx context.Context, l *level, b *kv.Batch) error {
	if l == nil {
		return s.Next.Send(ctx, b)
	}
	b.AnyReplica, b.LocalReplica = false, false
	r := request{Sender: s, l: l, b: b}
	reads, needed := true, false
	for i := range b.Ops {
		reads = reads && b.Ops[i].Kind.Effect() == kv.ReadsRows
		needed = needed || r.mayInherit(&b.Ops[i])
	}
	if !needed {
		return s.Next.Send(ctx, b)
	}
	r.began = s.Clock.Now()
	r.ts = r.began
	if reads && b.Txn != nil {
		r.ts = b.Txn.ReadTS
	} else if reads && b.ReadTS != 0 {
		r.ts = b.ReadTS
	}
	if r.readerTS = max(r.ts, b.PinnedFor); r.ts < l.ts && kv.PlainReads(b.Ops) {
		return s.Next.Send(ctx, b) // the branch did not exist yet
	}
	var spans []keys.Span
	for i := range b.Ops {
		if o := &b.Ops[i]; r.mayInherit(o) && !(reads && inPieces(o)) {
			spans = append(spans, o.Span())
		}
	}
	if err := r.fill(ctx, spans); err != nil {
		return err
	}
	if !reads {
		return s.Next.Send(ctx, b)
	}
	return r.read(ctx)
}

// mayInherit reports whether an operation uses rows that are not known to be filled.
func (r *request) mayInherit(o *kv.Op) bool {
	if !usesRows(o) || o.Kind == kv.OpScan && o.Lock == kv.LockNone && o.RefreshFrom >= r.l.ts {
		return false
	}
	for _, x := range r.l.overlapping(o.Span()) {
		if !x.covers(o.Span()) {
			return true
		}
	}
	return false
}

// inPieces reports whether request.read can execute a read without a fill of its whole span.
func inPieces(o *kv.Op) bool {
	if o.Kind == kv.OpScan {
		return o.Mode == kv.ScanRows || o.Mode == kv.ScanKeys
	}
	return o.Lock == kv.LockNone
}

// header returns the header for a batch outside of the transaction.
func (r *request) header(ts, pinnedFor hlc.Timestamp) kv.Header {
	b := r.b
	return kv.Header{ReadTS: ts, PinnedFor: pinnedFor, GatewayNode: b.GatewayNode, LockTimeoutMicros: b.LockTimeoutMicros,
		Trace: b.Trace, TraceParent: b.TraceParent, TraceSpan: b.TraceSpan}
}

// probe sets the results of the probes, with at most one batch.
func (r *request) probe(ctx context.Context, probes ...*probe) error {
	b := kv.Batch{Header: r.header(max(r.ts, r.l.ts), r.b.PinnedFor)}
	var asked []*probe
	for _, p := range probes {
		if !p.fromCache() {
			asked, b.Ops = append(asked, p), p.appendScans(b.Ops)
		}
	}
	if len(asked) == 0 {
		return nil
	}
	err := r.Next.Send(ctx, &b)
	for i, ops := 0, b.Ops; i < len(asked) && err == nil; i++ {
		ops, err = asked[i].takeScans(ops)
	}
	return err
}

// Local implements kv.Locator.
func (s *Sender) Local(start, end keys.Key, reads bool) bool {
	if table, _, ok := keys.DecodeTable(start); reads && ok && table >= keys.FirstUserTable {
		br := s.Find(table)
		reads = br == nil || br.top() == nil // send keeps the reads of a branch from followers
	}
	next, ok := s.Next.(kv.Locator)
	return ok && next.Local(start, end, reads)
}
