package scan

import (
	"bytes"
	"context"
	"math/big"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// parallelScan divides a long scan of this node's ranges into pieces, which are tasks for the statement's worker pool. A task reads its piece
// and does the work that a scan would push down to another node: conditions and partial aggregation.
//
//	──── taken ────┼─ piece ─┼─ piece ─┤  ├─ piece ─┼──── rest of the scan ────
//	                                    ↑
//	                                 no rows
//
// The scan does not know where the rows are. It treats keys as numbers, and assumes that they continue as densely as in the last
// page. Each piece begins at an existing key, so gaps cost nothing.
//
// A serial page is one that the scan reads without a task (spanSource.next). If a piece has more rows than fit in a page, or if its
// task fails, the scan drops the later pieces. It then reads a serial page and begins again. It also reads serial pages while no
// processor is idle.
//
// The answer does not depend on these decisions:
//
//   - The scan takes the pieces in key order.
//   - Aggregates that round are not computed in parts.
//   - If the program fails, the scan processes the rows itself. So it reports the error only if the query needs the row.
//
// The program is the encoded conditions and aggregation (program.go). It contains no user-defined or volatile functions.
type parallelScan struct {
	r    *State
	in   *spanSource
	push *scanPushdown
	// serial is set if the scan must not be divided.
	serial bool
	// batches is the value of run.State.Returned when the scan began.
	batches int

	pieces []*piece
	// width and bytes estimate the density of the keys: the last page or piece spanned width (keyDistance) and had this many bytes
	// of rows. width is nil if the scan is not being divided.
	width *big.Int
	bytes int64
	// taken counts the pieces since the last serial page. Their size and number start small, because the estimate may be wrong.
	taken int
	// program is nil if the pieces return plain rows. chosen is set once pieceScan has decided on the program. grouped says that the
	// program aggregates. free has its instances that no task uses.
	program *pushdown
	chosen  bool
	grouped bool
	free    []*remoteScan
}

// piece is a span of a scan. While its task runs, the task owns all fields except span, task and outdated.
type piece struct {
	span keys.Span
	task *run.Task
	// outdated is set if the scan has changed its program since it has started the piece.
	outdated bool

	page   *kv.Rows
	resume []byte
	// scan is an instance of the program, and results is its output for page. Both are nil if there is no program. ok is set if the
	// program has succeeded, so that results can replace page.
	scan    *remoteScan
	results *kv.Rows
	ok      bool
}

// open makes p read from in.
func (p *parallelScan) open(in *spanSource) {
	n := in.n
	*p = parallelScan{r: in.r, in: in, push: in.push, batches: in.r.Returned, serial: n.Reverse || n.Limit > 0 || n.Lock != nil}
}

func (p *parallelScan) Next() (run.Page, error) {
	if err := p.cutPieces(); err != nil {
		return run.Page{}, err
	}
	if len(p.pieces) > 0 {
		return p.takePiece(), nil
	}
	p.width = nil
	page, err := p.in.Next()
	if page.Rows == nil || err != nil {
		return run.Page{}, err
	}
	p.in.local = p.divide(page.Rows)
	return page, nil
}

// streams reports whether the rows of the scan go directly to the client.
func (p *parallelScan) streams() bool { return p.batches != p.r.Returned }

// replaceProgram makes later pieces use a new program. Pieces that are being read keep the earlier one.
func (p *parallelScan) replaceProgram() {
	p.chosen, p.program, p.free = false, nil, nil
	for _, x := range p.pieces {
		x.outdated = true
	}
}

// divide reports whether pieces should follow the serial page that has just been read. If so, it estimates the density of the
// keys.
func (p *parallelScan) divide(page *kv.Rows) bool {
	rest := p.in.rest()
	if rest.End == nil || p.serial {
		return false
	}
	// Without a program, a scan whose rows go directly to the client gains nothing.
	if !p.r.ForceParallel && !p.push.selects() && p.streams() {
		return false
	}
	first, _, _, _, _ := page.Next(0)
	if len(first) == 0 || !p.r.MayFork(rest.Start, rest.End) {
		return false
	}
	width := keyDistance(first, rest.Start)
	if width.Sign() <= 0 {
		return false
	}
	p.width, p.bytes, p.taken = width, int64(len(page.Buf)), 0
	return true
}

// keyDigits is the number of bytes of a key that count when it is treated as a number.
const keyDigits = 128

// keyNumber returns the first keyDigits bytes of key as a big-endian number. It pads a shorter key with zeros.
func keyNumber(key []byte) *big.Int {
	var digits [keyDigits]byte
	copy(digits[:], key)
	return new(big.Int).SetBytes(digits[:])
}

// keyDistance returns keyNumber(to) - keyNumber(from).
func keyDistance(from, to []byte) *big.Int {
	n := keyNumber(to)
	return n.Sub(n, keyNumber(from))
}

// keyAfter returns the key that is about width after the start of a span. The result is after the start and at most the end.
func keyAfter(s keys.Span, width *big.Int) []byte {
	n := keyNumber(s.Start)
	if n.Add(n, width).BitLen() > 8*keyDigits {
		return s.End
	}
	key := n.FillBytes(make([]byte, keyDigits))
	if short := key[:min(len(s.Start)+1, keyDigits)]; bytes.Compare(short, s.Start) > 0 {
		key = short
	}
	if bytes.Compare(key, s.Start) <= 0 || bytes.Compare(key, s.End) > 0 {
		return s.End
	}
	return key
}

// pieceGrowth limits how much wider a piece is than the span from which it is estimated.
const pieceGrowth = 4

// cutPieces starts tasks for the next pieces.
func (p *parallelScan) cutPieces() error {
	for p.width != nil && len(p.pieces) < min(3+p.taken, 2*(p.r.Workers+1)) && p.r.MayGetWorker() {
		rest := p.in.rest()
		if bytes.Compare(rest.Start, rest.End) >= 0 {
			return nil
		}
		// A piece may have several times the expected size before it exceeds a page.
		size := min(p.r.FirstPageBytes()<<min(1+p.taken, 8), p.r.FullPageBytes()/4)
		width := new(big.Int).Mul(p.width, big.NewInt(size))
		width.Quo(width, big.NewInt(max(p.bytes, size/pieceGrowth, 1)))
		end := keyAfter(rest, width)
		if !p.startPiece(keys.Span{Start: rest.Start, End: end}) {
			return nil
		}
		next, err := p.firstKey(keys.Span{Start: end, End: rest.End})
		if err != nil {
			return err
		}
		p.in.continueAt(next)
	}
	return nil
}

// firstKey returns the key at which the rows of a span begin, or the end of the span if it has no rows.
func (p *parallelScan) firstKey(span keys.Span) ([]byte, error) {
	if bytes.Equal(span.Start, span.End) {
		return span.End, nil
	}
	var row kv.Rows
	resume, err := p.r.AtSnapshot().Scan(p.r.Ctx, span.Start, span.End, txn.ScanOptions{MaxRows: 1}, &row)
	if key, _, _, _, ok := row.Next(0); ok {
		resume = key
	}
	if resume == nil {
		return span.End, err
	}
	return bytes.Clone(resume), err
}

// startPiece queues the task for a span. It returns false if that is not possible now.
func (p *parallelScan) startPiece(span keys.Span) bool {
	x := &piece{span: span, scan: p.pieceScan()}
	limit := p.r.FullPageBytes()
	x.task = p.r.StartTask(span.Start, span.End, limit, func(ctx context.Context, t txn.View) error {
		x.page = run.EmptyPage()
		resume, err := t.Scan(ctx, span.Start, span.End, txn.ScanOptions{MaxBytes: limit}, x.page)
		x.resume = bytes.Clone(resume)
		if err == nil && x.scan != nil {
			x.results = run.EmptyPage()
			x.scan.Within(ctx)
			x.ok = x.scan.process(x.page, x.results)
		}
		return err
	})
	if x.task != nil {
		p.pieces = append(p.pieces, x)
	} else if x.scan != nil {
		p.free = append(p.free, x.scan)
	}
	return x.task != nil
}

// pieceScan returns an instance of the program, or nil if there is none. Its memory counts for the session.
func (p *parallelScan) pieceScan() *remoteScan {
	if !p.chosen && p.push.enabled {
		p.grouped = p.push.mayGroup() && !rounds(p.push.agg.Node()) && p.push.program(true) != nil
		if p.grouped || p.push.selects() {
			p.program = p.push.program(p.grouped)
		}
	}
	p.chosen = true
	if p.program == nil {
		return nil
	}
	var scan *remoteScan
	if n := len(p.free); n > 0 {
		scan, p.free = p.free[n-1], p.free[:n-1]
	} else {
		scans := *p.r.remote
		scans.memory = p.r.Mem.Pool()
		scan, _ = scans.decode(p.program.program)
		if scan == nil {
			p.program = nil
			return nil
		}
	}
	scan.run.Eval.Turn = p.r.Eval.Turn.Helper()
	return scan
}

// rounds reports whether the result of an aggregation depends on how its input is divided. This is so for sums of floats,
// and may be so for the aggregates of extensions.
func rounds(n *plan.PAggregate) bool {
	return slices.ContainsFunc(n.Aggs, func(a plan.AggCall) bool {
		return (a.Call.T.Family == types.FamFloat || a.Call.Fn.Extension != "") && !a.Call.Fn.IsMinMax()
	})
}

// takePiece returns the results of the first piece. If they are of no use, it returns the piece's rows. If the task has
// failed, the page is empty.
func (p *parallelScan) takePiece() run.Page {
	x := p.pieces[0]
	valid := p.r.FinishTask(x.task)
	p.pieces = slices.Delete(p.pieces, 0, 1)
	defer x.release()
	page := &p.in.page
	page.Empty()
	switch {
	case !valid:
		p.dropPieces()
		p.in.continueAt(x.span.Start)
		return run.Page{Rows: page.Rows}
	case x.resume != nil:
		p.dropPieces()
		p.in.continueAt(x.resume)
	case p.width != nil:
		p.width, p.bytes = keyDistance(x.span.Start, x.span.End), int64(len(x.page.Buf))
		p.taken++
	}
	usable := x.ok && !(p.grouped && !p.push.mayGroup())
	// A program that discards less than half of the rows is not worth it. Its results cost the scan about as much as the rows.
	weak := usable && x.page.Count >= types.BatchSize && 2*x.scan.sent > x.page.Count && !p.r.ForceParallel
	switch {
	case x.outdated: // the piece says nothing about the present program
	case !usable || weak:
		p.program = nil
	default:
		p.free = append(p.free, x.scan)
	}
	if usable {
		page.Rows, x.results = x.results, page.Rows
	} else {
		page.Rows, x.page = x.page, page.Rows
	}
	return run.Page{Rows: page.Rows, Groups: usable}
}

// release returns the buffers of the piece to their pool.
func (x *piece) release() {
	run.RecyclePage(x.page)
	run.RecyclePage(x.results)
}

// dropPieces stops the tasks and discards their pages.
func (p *parallelScan) dropPieces() {
	for _, x := range slices.Backward(p.pieces) { // so that a worker does not go on to the next one
		p.r.DropTask(x.task)
		x.release()
	}
	p.pieces, p.width = nil, nil
}
