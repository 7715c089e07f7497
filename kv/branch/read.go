package branch

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// piece is a part of an operation's span that can be read from one place: either entirely from the branch, or entirely from its origin.
type piece struct {
	keys.Span
	// inherited is set if the branch has not copied these rows yet, so that they must be read from its origin. It points to the branch's
	// index. It is nil if the rows are read from the branch itself.
	inherited *index
}

// reader executes one batch of reads on a branch. It divides the batch into smaller batches, which go either to the branch or to its
// origin.
type reader struct {
	*request
	// rows and bytes count what the scans have returned so far. stopped is set once a count has reached the batch's MaxRows or MaxBytes.
	rows, bytes int64
	stopped     bool
}

// read executes a read-only batch on a branch. Rows that the branch has already copied are read in the branch itself, and all other rows
// are read in its origin. Some kinds of reads cannot be divided in this way (see inPieces). For these, the caller must first copy the whole
// span to the branch.
func (r *request) read(ctx context.Context) error {
	b := r.b
	// This read is split into several batches, which must all use the same timestamp. So do not let the leaseholder of one batch move the
	// read to a later timestamp.
	b.Fresh, b.Observed = false, 0
	first, err := r.firstPieces(ctx)
	if err != nil {
		return err
	}
	rd := reader{request: r}
	var run []int // whole operations for one side
	flush := func() error {
		if len(run) == 0 {
			return nil
		}
		defer func() { run = run[:0] }()
		return rd.readWhole(ctx, run, first[run[0]].inherited)
	}
	for _, i := range r.order(first) {
		o := &b.Ops[i]
		whole := o.EndKey == nil || bytes.Equal(first[i].Start, o.Key) && bytes.Equal(first[i].End, o.EndKey)
		if len(run) > 0 && (!whole || first[i].inherited != first[run[0]].inherited) {
			if err := flush(); err != nil {
				return err
			}
		}
		if whole {
			run = append(run, i)
		} else if err := rd.readPieces(ctx, o, first[i]); err != nil {
			return err
		}
	}
	return flush()
}

// order returns the positions of the batch's operations, in the order in which to execute them. If the batch contains a scan, the order
// stays as it is, because the batch's row limit applies in that order. Otherwise, the reads of rows that the branch has not copied yet move
// to the end, so that they can share a batch to the origin.
func (r *request) order(first []piece) []int {
	scans := slices.ContainsFunc(r.b.Ops, func(o kv.Op) bool { return o.Kind == kv.OpScan })
	order := make([]int, 0, len(first))
	for _, later := range []bool{false, true} {
		for i := range first {
			if later == (!scans && first[i].inherited != nil) {
				order = append(order, i)
			}
		}
	}
	return order
}

// firstPieces finds out, for each operation, whether its first keys must be read from the branch or from the origin. It first records the
// reads in the branch's timestamp cache. Otherwise another node could copy a row and write it below the read timestamp, just after this
// read has decided to use the origin.
func (r *request) firstPieces(ctx context.Context) ([]piece, error) {
	b := r.b
	first, probes := make([]piece, len(b.Ops)), make([]*probe, len(b.Ops))
	note := kv.Batch{Header: r.header(r.ts, 0)}
	var asked []*probe
	for i := range b.Ops {
		o := &b.Ops[i]
		if first[i].Span = o.Span(); !inPieces(o) || !r.mayInherit(o) {
			continue
		}
		// Skip the timestamp cache if the read comes from a clone of this branch (PinnedFor is set). Such a read uses the timestamp at
		// which the clone was created, and Definition.Prepare has already recorded a read at that timestamp.
		if o.Lock == kv.LockNone && b.PinnedFor == 0 {
			note.Ops = append(note.Ops, kv.Op{Kind: kv.OpNoteRead, Key: o.Key, EndKey: o.EndKey})
		}
		if first[i], probes[i] = r.begin(o.Span(), o.Reverse); probes[i] != nil {
			asked = append(asked, probes[i])
		}
	}
	if len(note.Ops) > 0 {
		note.Txn, note.Observations = b.Txn, b.Observations
		if err := r.Next.Send(ctx, &note); err != nil {
			return nil, err
		}
	}
	err := r.probe(ctx, asked...)
	for i := 0; i < len(probes) && err == nil; i++ {
		if probes[i] != nil {
			first[i], err = r.pieceOf(ctx, &b.Ops[i], probes[i])
		}
	}
	return first, err
}

// begin decides where to read the first keys of a span, in scan order. If these keys belong to no lazily copied index, they can be read
// directly, and begin returns their span. Otherwise begin returns a lookup (probe). The caller must run the lookup to learn whether the
// branch has copied the keys yet.
func (r *request) begin(s keys.Span, reverse bool) (piece, *probe) {
	list := r.l.overlapping(s)
	if len(list) == 0 {
		return piece{Span: s}, nil
	}
	x := list[0]
	if reverse {
		if x = list[len(list)-1]; less(x.End, s.End) {
			return piece{Start: x.End, End: s.End}, nil
		}
	} else if less(s.Start, x.Start) {
		return piece{Start: s.Start, End: x.Start}, nil
	}
	return piece{}, &probe{x: x, span: x.clip(s), reverse: reverse}
}

// pieceOf returns the next part of a scan to read, and whether to read it from the branch or from the origin. The finished lookup p tells
// which keys are already copied. A locking scan must lock rows of the branch, so pieceOf first copies them there. It copies only about as
// many rows as the scan's limits let it return.
func (r *request) pieceOf(ctx context.Context, o *kv.Op, p *probe) (piece, error) {
	switch {
	case p.filled:
		return piece{Span: p.part}, nil
	case o.Lock == kv.LockNone:
		return piece{Span: p.part, inherited: p.x}, nil
	}
	limit := fillBytes
	if o.MaxRows > 0 {
		limit = int(min(o.MaxRows, fillBytes/rowBytesGuess)) * rowBytesGuess
	}
	f := r.newFiller()
	filled, err := f.copy(ctx, p.x, p.part, p.reverse, limit)
	if err == nil {
		err = f.flush(ctx)
	}
	p.setFilled(filled)
	return piece{Span: p.part}, err
}

// rowBytesGuess is the assumed size of a row. pieceOf uses it to estimate how many bytes to copy for a locking scan with a row limit.
const rowBytesGuess = 128

// readWhole executes the operations at the given positions of the batch, without dividing their spans. If an index is given, the operations
// read the origin from which that index was cloned. If the index is nil, they read the branch itself.
func (r *reader) readWhole(ctx context.Context, numbers []int, inherited *index) error {
	ops := make([]kv.Op, 0, len(numbers))
	for _, i := range numbers {
		ops = append(ops, r.b.Ops[i])
	}
	if err := r.execute(ctx, ops, inherited); err != nil {
		return err
	}
	for k, i := range numbers {
		r.b.Ops[i] = ops[k]
	}
	return nil
}

// readPieces executes a scan that covers both copied and uncopied keys. It reads each piece from the branch or from the origin, beginning
// with p, until the span ends or the scan reaches a limit.
func (r *reader) readPieces(ctx context.Context, o *kv.Op, p piece) error {
	if o.Rows == nil {
		o.Rows = new(kv.Rows)
	}
	o.Reply = kv.Reply{}
	rest, rows, bytes := o.Span(), r.rows, r.bytes
	for first := true; ; first = false {
		ops := []kv.Op{*o}
		part := &ops[0]
		part.Key, part.EndKey, part.AnyOrder = p.Start, p.End, false
		part.MaxRows, part.MaxBytes = left(o.MaxRows, r.rows-rows), left(o.MaxBytes, r.bytes-bytes)
		if err := r.execute(ctx, ops, p.inherited); err != nil {
			return err
		}
		o.Combine(part, first)
		if o.Resume = part.Resume; o.Resume != nil {
			return nil
		}
		if o.Reverse {
			rest.End = p.Start
		} else {
			rest.Start = p.End
		}
		if !less(rest.Start, rest.End) {
			return nil
		}
		if r.stopped || reached(o.MaxRows, r.rows-rows) || reached(o.MaxBytes, r.bytes-bytes) {
			o.Resume = keys.Clone(beginning(rest, o.Reverse))
			return nil
		}
		var next *probe
		if p, next = r.begin(rest, o.Reverse); next != nil {
			err := r.probe(ctx, next)
			if err == nil {
				p, err = r.pieceOf(ctx, o, next)
			}
			if err != nil {
				return err
			}
		}
	}
}

// left returns limit minus used, which must be positive. As an exception, a limit of 0 means no limit, and left then returns 0.
func left(limit, used int64) int64 {
	if limit == 0 {
		return 0
	}
	return limit - used
}

func reached(limit, used int64) bool { return limit > 0 && used >= limit }

// beginning returns the resume key for a scan that has not read any part of s yet.
func beginning(s keys.Span, reverse bool) keys.Key {
	if reverse {
		return s.End
	}
	return s.Start
}

// rowsMark records the length of a kv.Rows before a batch, so that the rows that the batch appends can be found afterwards.
type rowsMark struct {
	rows         *kv.Rows
	count, bytes int
}

// execute sends a batch of reads. If an index is given, the reads go to the origin from which that index was cloned. If the index is nil,
// they go to the branch itself. Rows and bytes that earlier calls have returned count against the batch's limits.
func (r *reader) execute(ctx context.Context, ops []kv.Op, inherited *index) (err error) {
	if r.stopped {
		return r.executeGets(ctx, ops, inherited)
	}
	var marks []rowsMark
	for i := range ops {
		if o := &ops[i]; o.Kind == kv.OpScan {
			if o.Rows == nil {
				o.Rows = new(kv.Rows)
			}
			if len(marks) == 0 || marks[len(marks)-1].rows != o.Rows {
				marks = append(marks, rowsMark{o.Rows, o.Rows.Count, len(o.Rows.Buf)})
			}
		}
	}
	b := kv.Batch{Header: r.b.Header, Ops: ops}
	if b.Txn == nil {
		b.ReadTS = r.ts
	}
	b.MaxRows, b.MaxBytes = left(b.MaxRows, r.rows), left(b.MaxBytes, r.bytes)
	if inherited == nil {
		err = r.Next.Send(ctx, &b)
	} else {
		err = r.readOrigin(ctx, inherited, &b, marks)
	}
	if err != nil {
		return err
	}
	for _, m := range marks {
		r.rows, r.bytes = r.rows+int64(m.rows.Count-m.count), r.bytes+int64(len(m.rows.Buf)-m.bytes)
	}
	r.stopped = reached(r.b.MaxRows, r.rows) || reached(r.b.MaxBytes, r.bytes)
	return nil
}

// executeGets handles the remaining operations of a batch that has reached its limit on rows or bytes. It still executes the point reads.
// Each scan returns only a resume key.
func (r *reader) executeGets(ctx context.Context, ops []kv.Op, inherited *index) error {
	for i := range ops {
		if o := &ops[i]; o.Kind == kv.OpScan {
			o.Reply = kv.Reply{Resume: keys.Clone(beginning(o.Span(), o.Reverse))}
		} else if err := (&reader{request: r.request}).execute(ctx, ops[i:i+1], inherited); err != nil {
			return err
		}
	}
	return nil
}

// readOrigin executes non-locking reads of one index of the branch by reading the origin at the time of the copy. It translates the keys
// and timestamps in the results, so that the rows seem to come from the branch.
func (r *request) readOrigin(ctx context.Context, x *index, b *kv.Batch, marks []rowsMark) error {
	from := kv.Batch{Header: r.header(r.l.ts, r.readerTS), Ops: slices.Clone(b.Ops)}
	from.MaxRows, from.MaxBytes = b.MaxRows, b.MaxBytes
	for i := range from.Ops {
		o := &from.Ops[i]
		invariant.Check(o.Kind.Effect() == kv.ReadsRows && o.Lock == kv.LockNone, "a branch locks or writes its origin")
		invariant.Check(x.encloses(o.Span()), "a read of the origin leaves its index")
		if o.KeyList != nil {
			listed := o.KeysInSpan()
			o.KeyList = make([]keys.Key, len(listed))
			for k, key := range listed {
				o.KeyList[k] = x.toOrigin(key)
			}
		}
		o.Key, o.EndKey, o.RefreshFrom = x.toOrigin(o.Key), x.toOrigin(o.EndKey), 0
	}
	if err := r.send(ctx, r.l.origin, &from); err != nil {
		return err
	}
	for i := range from.Ops {
		o, result := &b.Ops[i], &from.Ops[i]
		o.Reply, o.Value, o.TS = result.Reply, result.Value, result.TS
		if o.Resume = x.fromOrigin(o.Resume); o.TS != 0 {
			o.TS = r.l.ts
		}
		for k, s := range o.Rest {
			o.Rest[k] = keys.Span{Start: x.fromOrigin(s.Start), End: x.fromOrigin(s.End)}
		}
	}
	for _, m := range marks {
		m.rows.Relabel(m.bytes, x.Start, r.l.ts)
	}
	return nil
}
