package scan

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/search"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The format of a program that a pushdown sends, version 1, in the terms of expr.Encoder:
//
//	version u8 | settings | table descriptor | index id | columns: (ordinal, wanted)* | conditions
//	| flag: aggregates | [keys | aggregates: (call, flag, [condition])*] | [limit | sort keys: (column, descending, nulls first)*]
//
// The response consists of rows of a kv.Rows without a key. Each has up to a batch of results (resultRows, resultGroups, resultDropped):
//
//	1 | rows removed uvarint | rows uvarint | the wanted columns, see run.AppendVec
//	2 | rows removed uvarint | rows aggregated uvarint | groups uvarint | key columns | per group the state of each aggregate
//	3 | rows beyond the limit uvarint
//
// "rows removed" is the number of rows since the last result that did not satisfy the conditions.
const (
	programVersion = 2

	resultRows    byte = 1
	resultGroups  byte = 2
	resultDropped byte = 3
)

// resultCounter implements kv.RowPacker for these results. A group counts as a row.
type resultCounter struct{}

func (resultCounter) RowsIn(result []byte) int {
	if len(result) == 0 || result[0] == resultDropped {
		return 0
	}
	r := bytes.NewReader(result[1:])
	_, _ = binary.ReadUvarint(r) // the scan reports a malformed result
	n, _ := binary.ReadUvarint(r)
	if result[0] == resultGroups {
		n, _ = binary.ReadUvarint(r)
	}
	return int(n)
}

// remoteHeldBytesMax is the maximum size of the groups or best rows of a page. When it is exceeded, the groups are sent and new ones are
// started.
const remoteHeldBytesMax = 4 << 20

// fillBytes is the size at which the collected rows are evaluated, however few they are. A page can end only after an evaluation.
const fillBytes = 512 << 10

// groupingTrial is the number of rows after which the leaseholder decides whether grouping is worthwhile.
const groupingTrial = 8 * types.BatchSize

// RemoteScans runs the programs of scans at the leaseholder.
type RemoteScans struct {
	Registry *expr.Registry
	// OnlyBounded keeps the scans of this node from sending programs that could need much memory (bounded.go).
	OnlyBounded bool
	memory      *memory.Pool
	log         *slog.Logger
	newGrouper  func(*run.State, *plan.PAggregate) Grouper
}

// NewRemoteScans returns a RemoteScans that accounts for its memory in the given pool.
func NewRemoteScans(r *expr.Registry, memory *memory.Pool, log *slog.Logger, newGrouper func(*run.State, *plan.PAggregate) Grouper) *RemoteScans {
	return &RemoteScans{Registry: r, memory: memory, log: log, newGrouper: newGrouper}
}

// Grouper computes the partial aggregates of a program.
type Grouper interface {
	// Reset drops all groups, and releases their memory. restart also prepares for rows.
	Reset()
	Restart() error
	// Take adds the rows of a batch to their groups.
	Take(b *types.Batch) error
	// GroupCount and held return the number of groups and their size in bytes.
	GroupCount() int
	Held() int64
	// AppendGroups encodes the keys and states of n groups. from is a multiple of types.BatchSize.
	AppendGroups(buf []byte, from, n int) []byte
}

// guarded does work for a program. It runs on a goroutine of the KV layer, which a panic would end together with the node.
func (s *RemoteScans) guarded(work func() error) error {
	err := run.Guarded(work)
	guard.Log(s.log, err, "the conditions or aggregates of a scan, which the gateway evaluates instead")
	return err
}

// Codec returns the functions with which package kv encodes and decodes row filters and their errors.
func (s *RemoteScans) Codec() kv.Codec {
	return kv.Codec{
		DecodeFilter: func(src []byte) (kv.RowFilter, error) {
			if len(src) > 0 && src[0] == search.PackerProgram {
				return search.DecodePacker(src[1:])
			}
			if len(src) > 0 && src[0] == seekProgram {
				return decodeSeekFilter(src)
			}
			return s.decode(src)
		},
		EncodeError: func(dst []byte, err error) ([]byte, bool) {
			e, ok := errors.AsType[*sqlstate.Error](err)
			if !ok {
				return dst, false
			}
			for _, f := range []string{string(e.Code), e.Message, e.Detail, e.Hint, e.DataType} {
				dst = append(binary.AppendUvarint(dst, uint64(len(f))), f...)
			}
			return dst, true
		},
		DecodeError: func(src []byte) (error, error) {
			var f [5]string
			for i := range f {
				n, k := binary.Uvarint(src)
				if k <= 0 || n > uint64(len(src)-k) {
					return nil, run.ErrMalformed
				}
				f[i], src = string(src[k:k+int(n)]), src[k+int(n):]
			}
			return &sqlstate.Error{Code: sqlstate.Code(f[0]), Message: f[1], Detail: f[2], Hint: f[3], DataType: f[4]}, nil
		},
	}
}

// remoteScan runs a program on the rows of one range. It implements kv.RowFilter.
type remoteScan struct {
	resultCounter
	// prefix is that of the index in the program.
	prefix  keys.Key
	s       *RemoteScans
	program []byte
	run     run.State
	dec     *run.Decoder
	wanted  []bool
	agg     Grouper   // nil if the program returns rows
	best    *bestRows // nil if the program has no limit
	grouped int64     // number of rows in the current groups
	removed int64     // number of rows since the last result that did not satisfy the conditions
	plain   bool      // grouping is not worthwhile, so the rest of the page is sent as rows
	// buffers is nil between pages.
	buffers *scanBuffers
	// share is the memory pool for values created by functions.
	share *memory.Pool
	// fill is the number of rows that are processed together. It starts small, because the reader may need only a few rows.
	fill int
	// sent is the number of rows and groups in the results for this page.
	sent int
}

// scanBuffers is the memory with which a remoteScan processes a page. Most instances see only one page, so they share a pool.
type scanBuffers struct {
	// rows has the rows that have not been evaluated yet, and result the result that is being encoded.
	rows   kv.Rows
	result []byte
}

var scanBufferPool = sync.Pool{New: func() any { return new(scanBuffers) }}

// decode returns a remoteScan for a program.
func (s *RemoteScans) decode(program []byte) (r *remoteScan, err error) {
	err = s.guarded(func() (err error) {
		r, err = s.load(program)
		return err
	})
	return r, err
}

func (s *RemoteScans) load(program []byte) (*remoteScan, error) {
	d := expr.NewDecoder(program, s.Registry, nil)
	if v := d.Version(); v != programVersion {
		return nil, fmt.Errorf("exec: remote scan has version %d, but this release supports only version %d", v, programVersion)
	}
	ec, err := readSettings(d)
	if err != nil {
		return nil, err
	}
	d.SetSettings(ec.Settings)
	desc, err := catalog.DecodeDescriptor(d.Bytes())
	if err != nil {
		return nil, err
	}
	t, ok := desc.(*catalog.Table)
	if !ok {
		return nil, run.ErrMalformed
	}
	x := &t.Primary
	if id := uint32(d.Int()); id != x.ID {
		if len(t.Indexes) != 1 {
			return nil, run.ErrMalformed
		}
		x = &t.Indexes[0]
	}
	r := &remoteScan{s: s, program: program, prefix: keys.IndexPrefix(nil, uint32(t.ID), x.ID), wanted: make([]bool, d.Count())}
	ords, ts := make([]int, len(r.wanted)), make([]*types.T, len(r.wanted))
	for i := range ords {
		ords[i], r.wanted[i] = d.Int(), d.Bool()
		if ords[i] >= 0 && ords[i] < len(t.Columns) {
			ts[i] = t.Columns[ords[i]].Type
			continue
		}
		ts[i] = plan.HiddenType(ords[i])
		if ts[i] == nil || ords[i] == plan.XminOrd {
			return nil, run.ErrMalformed
		}
	}
	filter := d.Exprs()
	var agg *plan.PAggregate
	if d.Bool() {
		agg = &plan.PAggregate{Strategy: plan.AggHashed, Keys: d.Exprs(), Aggs: make([]plan.AggCall, d.Count())}
		for i := range agg.Aggs {
			agg.Aggs[i].Call = d.Call()
			if agg.Aggs[i].Call.Fn.Agg == nil {
				return nil, run.ErrMalformed
			}
			if d.Bool() {
				agg.Aggs[i].Filter = d.Expr()
			}
		}
	}
	if agg == nil && d.More() {
		if r.best, err = decodeBestRows(d, ts, r.wanted); err != nil {
			return nil, err
		}
	}
	if err := d.Err(); err != nil {
		return nil, err
	}
	for _, e := range filter {
		if err := checkColumns(e, ts); err != nil {
			return nil, err
		}
	}
	r.share = s.memory.SessionShare()
	ec.Settings.Meter = &types.Meter{Interrupted: ec.Canceled, Memory: r.share}
	// A program only decodes and aggregates rows. It has no transaction and no session, so any use of them would panic.
	r.run = run.State{Ctx: ec.Ctx, Context: &run.Context{Eval: ec, Mem: s.memory.NewAccount()}, Eval: ec}
	r.dec = run.NewDecoder(t, x, ords, ts, filter)
	if agg != nil {
		r.agg = s.newGrouper(&r.run, agg)
	}
	return r, nil
}

// checkColumns returns an error if a program refers to a column that does not exist.
func checkColumns(e expr.Expr, ts []*types.T) (err error) {
	expr.Walk(e, func(e expr.Expr) bool {
		if c, ok := e.(*expr.ColumnRef); ok && (c.Ordinal < 0 || c.Ordinal >= len(ts)) {
			err = run.ErrMalformed
		}
		return err == nil
	})
	return err
}

// Encode implements kv.RowFilter. It is needed if the range has moved to another node.
func (r *remoteScan) Encode(dst []byte) []byte { return append(dst, r.program...) }

// Clone implements kv.RowFilter.
func (r *remoteScan) Clone() kv.RowFilter {
	c, err := r.s.decode(r.program)
	if err != nil {
		return failedScan{r.program, err} // the program has been decoded before, so memory is short
	}
	return c
}

// failedScan is a kv.RowFilter whose program could not be decoded.
type failedScan struct {
	program []byte
	err     error
}

func (f failedScan) Within(context.Context)                        {}
func (f failedScan) Begin()                                        {}
func (f failedScan) Next(keys.Key, []byte, *kv.Rows) (bool, error) { return false, f.err }
func (f failedScan) Finish(*kv.Rows) error                         { return f.err }
func (f failedScan) Encode(dst []byte) []byte                      { return append(dst, f.program...) }
func (f failedScan) Clone() kv.RowFilter                           { return f }

// Within implements kv.RowFilter.
func (r *remoteScan) Within(ctx context.Context) { r.run.Ctx, r.run.Eval.Ctx = ctx, ctx }

// Begin implements kv.RowFilter.
func (r *remoteScan) Begin() {
	if r.buffers == nil {
		r.buffers = scanBufferPool.Get().(*scanBuffers)
	}
	r.buffers.rows.Reset()
	r.fill, r.plain, r.removed, r.sent = 64, false, 0, 0
	r.dropGroups()
	if r.best != nil {
		r.best.reset()
	}
}

func (r *remoteScan) dropGroups() {
	if r.agg != nil {
		r.agg.Reset()
	}
	r.grouped = 0
}

// Next implements kv.RowFilter. It leaves a row to the gateway if the program needs its external values, which may be in other ranges.
func (r *remoteScan) Next(key keys.Key, value []byte, out *kv.Rows) (bool, error) {
	plain := r.dec.ExternalSize(value) > 0
	if rows := &r.buffers.rows; !plain {
		if rows.Append(key, value, 0); rows.Count < r.fill && len(rows.Buf) < fillBytes {
			return false, nil
		}
	}
	r.fill = min(2*r.fill, types.BatchSize)
	err := r.s.guarded(func() error { return r.work(out) })
	if err != nil {
		r.release() // the caller does not call Finish
	} else if plain {
		out.Append(key, value, 0)
	}
	return false, err
}

// process runs the program on a page of rows, and appends the results to out. It returns false if it has failed, or if the page
// contains results or needs external values. The remoteScan must then not be used again.
func (r *remoteScan) process(page, out *kv.Rows) bool {
	defer r.release()
	r.Begin()
	for pos := 0; pos < len(page.Buf); {
		for r.dec.Begin(); !r.dec.Full() && pos < len(page.Buf); {
			key, value, ts, next, ok := page.Next(pos)
			if !ok || len(key) == 0 || r.dec.ExternalSize(value) > 0 {
				return false
			}
			r.dec.Add(key, value, ts)
			pos = next
		}
		if r.evaluate(out) != nil || r.run.Canceled() != nil {
			return false
		}
	}
	return r.Finish(out) == nil
}

// release returns the memory of a page to the pool.
func (r *remoteScan) release() {
	if r.agg != nil {
		r.agg.Reset()
	}
	if b := r.buffers; b != nil && cap(b.rows.Buf)+cap(b.result) <= run.PageBytesMax {
		scanBufferPool.Put(b)
	}
	r.buffers = nil
	r.share.Forget()
	r.run.Mem.Close()
}

// work evaluates the collected rows.
func (r *remoteScan) work(out *kv.Rows) error {
	rows := &r.buffers.rows
	if rows.Count == 0 {
		return nil
	}
	rows.Relabel(0, r.prefix, 0) // the results may contain keys; see kv.RowFilter
	r.dec.Begin()
	for pos := 0; ; {
		key, value, ts, next, ok := rows.Next(pos)
		if !ok {
			break
		}
		r.dec.Add(key, value, ts)
		pos = next
	}
	rows.Reset() // the decoder aliases this memory, which stays valid until the next row is added
	return r.evaluate(out)
}

// evaluate applies the conditions to the rows in the decoder. It adds the remaining rows to their groups or to out.
func (r *remoteScan) evaluate(out *kv.Rows) error {
	count := r.dec.Len()
	b, err := r.dec.Decode(&r.run)
	if err != nil {
		return err
	}
	r.removed += int64(count - b.Len())
	if b.Len() == 0 {
		return nil
	}
	if r.best != nil {
		if r.best.add(b); r.best.size() > remoteHeldBytesMax {
			r.sendBest(out)
		}
		return nil
	}
	if r.agg == nil || r.plain {
		r.appendRows(out, b)
		return nil
	}
	if r.grouped == 0 {
		if err := r.agg.Restart(); err != nil {
			return err
		}
	}
	r.grouped += int64(b.Len())
	if err := r.agg.Take(b); err != nil {
		return err
	}
	// If the groups are small, their states are as large as the rows. Grouping here would then only be additional work.
	r.plain = r.grouped > groupingTrial && int64(r.agg.GroupCount()) > r.grouped/4
	if r.plain || r.agg.Held() > remoteHeldBytesMax {
		return r.sendGroups(out)
	}
	return nil
}

// Finish implements kv.RowFilter.
func (r *remoteScan) Finish(out *kv.Rows) error {
	defer r.release()
	return r.s.guarded(func() error { return r.finish(out) })
}

func (r *remoteScan) finish(out *kv.Rows) error {
	if err := r.work(out); err != nil {
		return err
	}
	if r.grouped > 0 {
		return r.sendGroups(out)
	}
	if r.best != nil && r.best.rows.N > 0 {
		r.sendBest(out)
	}
	if r.removed > 0 {
		r.appendRows(out, &types.Batch{Cols: r.dec.Out.Cols, Sel: []uint16{}})
	}
	return nil
}

// result returns the header of a result.
func (r *remoteScan) result(kind byte) []byte {
	buf := binary.AppendUvarint(append(r.buffers.result[:0], kind), uint64(r.removed))
	r.removed = 0
	return buf
}

func (r *remoteScan) appendRows(out *kv.Rows, b *types.Batch) {
	r.sent += b.Len()
	buf := binary.AppendUvarint(r.result(resultRows), uint64(b.Len()))
	for i, v := range b.Cols {
		if r.wanted[i] {
			buf = run.AppendVec(buf, v, b)
		}
	}
	out.Append(nil, buf, 0)
	r.buffers.result = buf
}

// sendBest appends the best rows to out, and starts again without any.
func (r *remoteScan) sendBest(out *kv.Rows) {
	r.best.trim()
	r.appendRows(out, r.best.rows)
	out.Append(nil, binary.AppendUvarint([]byte{resultDropped}, uint64(r.best.dropped)), 0)
	r.best.reset()
}

// sendGroups appends the groups to out and starts new ones.
func (r *remoteScan) sendGroups(out *kv.Rows) error {
	a := r.agg
	grouped := r.grouped
	r.sent += a.GroupCount()
	for from := 0; from < a.GroupCount(); from += types.BatchSize {
		n := min(a.GroupCount()-from, types.BatchSize)
		buf := binary.AppendUvarint(r.result(resultGroups), uint64(grouped))
		grouped = 0
		buf = binary.AppendUvarint(buf, uint64(n))
		out.Append(nil, a.AppendGroups(buf, from, n), 0)
	}
	r.dropGroups()
	return nil
}
