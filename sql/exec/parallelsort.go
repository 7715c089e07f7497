package exec

import (
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
)

// A sort gives a part to another goroutine only if it has between sortPartMin and sortPartMax rows. Smaller parts are not worth
// a goroutine. Larger ones are divided first, so that a statement holds a further processor for a few milliseconds only.
const (
	sortPartMin = 2 << 10
	sortPartMax = 32 << 10
)

// parallelSort lets idle processors sort the parts into which quicksort divides the rows. The parts are independent, so equal rows get
// the same order as with one goroutine.
type parallelSort struct {
	op      *sortOp
	running atomic.Int32
	wg      sync.WaitGroup
	// failed is the first error of a goroutine.
	failed atomic.Pointer[error]
}

// sort sorts the entries of the operator. All goroutines have ended when it returns or panics.
func (p *parallelSort) sort() {
	defer p.wg.Wait()
	quicksort(p.op.order, p.op.comparison(p.op.r.Eval), p.offer)
	p.wg.Wait()
	if err := p.failed.Load(); err != nil {
		run.Abort(*err)
	}
}

// offer starts a goroutine for a part, or returns false.
func (p *parallelSort) offer(part []sortEntry, depth int) bool {
	r := p.op.r
	if int(p.running.Load()) >= r.Workers || !r.Eval.Turn.MayHaveHelpers() {
		return false
	}
	if !r.ForceParallel && (len(part) < sortPartMin || len(part) > sortPartMax || run.IdleProcessors(r.Eval.Turn) <= 0) {
		return false
	}
	ec := &expr.EvalContext{Ctx: r.Ctx, Turn: r.Eval.Turn.Helper()}
	p.running.Add(1)
	p.wg.Go(func() {
		defer p.running.Add(-1)
		err := run.Guarded(func() error {
			quicksortPart(part, p.op.comparison(ec), depth, nil)
			return nil
		})
		if err != nil {
			p.failed.CompareAndSwap(nil, &err)
		}
	})
	return true
}
