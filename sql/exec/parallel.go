package exec

import (
	"context"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// parallelScan lets idle processors do the work that a scan would push down to another node: conditions and partial aggregation.
//
//	scan ── reads pages ──> jobs, in the order of the pages ──> scan ── results ──> operators
//	                          │
//	                 one goroutine each, which runs the pushdown's program
//
// The scan decides for each page. If a processor is idle, a new goroutine turns the page into results, and the scan reads on.
// Otherwise the scan processes the page itself. So a busy node pays nothing, and a statement holds a further processor for one page
// at most.
//
// The answer does not depend on these decisions:
//
//   - The scan takes the results in the order of the pages.
//   - Aggregates that round are not computed in parts.
//   - If a job fails, the scan processes its page in the usual way. So it reports the error only if the query needs the row.
//
// A job uses neither the transaction nor the session, and a program contains no user-defined or volatile functions. The scan owns
// the goroutines. It cancels them and waits for them when it is closed or opened again.
type parallelScan struct {
	jobs []*pageJob
	// program is nil before the first job. grouped says that it aggregates. free has its instances that no job uses.
	program *pushdown
	grouped bool
	free    []*remoteScan
	// ctx is the context of the goroutines. It is not that of the statement, because they may outlast a FETCH.
	ctx    context.Context
	cancel context.CancelFunc
	// ended is set if the last page has been read. off is set if further jobs are impossible or not worthwhile.
	ended, off bool
}

// pageJob is a page that waits for its turn.
type pageJob struct {
	page *kv.Rows
	// bytes is the memory that is accounted for the page.
	bytes int64
	// done is closed when the job has ended. Until then, the job's goroutine owns the fields below.
	done chan struct{}
	// results replace the page if ok is set. They and scan are nil if the page was not processed.
	scan     *remoteScan
	results  *kv.Rows
	ok       bool
	panicked any
}

// jobBytesMin is the minimum size of a page for which another goroutine is worth its cost.
const jobBytesMin = 192 << 10

// nextPage makes the next rows or results the current page. It returns false at the end of the scan.
func (s *scanOp) nextPage() (bool, error) {
	p := &s.parallel
	for {
		if len(p.jobs) > 0 && (p.ended || p.off || len(p.jobs) > 2*s.r.c.Workers || p.jobs[0].finished()) {
			return true, s.takeJob()
		}
		if p.ended {
			return false, nil
		}
		more, err := s.fetch()
		if err != nil {
			return false, err
		}
		if p.ended = !more; p.ended {
			continue
		}
		start := s.wantsWorker() && s.prepareJobs()
		if !start && len(p.jobs) == 0 {
			return true, nil
		}
		s.addJob(start)
	}
}

// wantsWorker reports whether another goroutine should process the current page.
func (s *scanOp) wantsWorker() bool {
	c := s.r.c
	if s.parallel.off || !s.pushes || s.found != nil || s.planned.Limit > 0 || c.Workers == 0 || !s.r.onlyReads() {
		return false
	}
	if c.ForceParallel {
		return true
	}
	if len(s.page.Buf) < jobBytesMin || s.done && len(s.parts) == 0 && s.cur >= len(s.spans)-1 {
		return false // the scan has nothing else to do during its last page
	}
	running := 0
	for _, j := range s.parallel.jobs {
		if !j.finished() {
			running++
		}
	}
	// A goroutine that reads ahead does not count as load, because it ends as soon as it has its page.
	own := 0
	if s.ahead != nil && !closed(s.ahead.done) {
		own = 1
	}
	return running < c.Workers && idleProcessors()+own > 0
}

// idleProcessors returns the number of processors minus that of the goroutines that run or want to. It includes all work of the node,
// such as replication and compactions.
func idleProcessors() int {
	samples := []metrics.Sample{
		{Name: "/sched/gomaxprocs:threads"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"},
	}
	metrics.Read(samples)
	return int(samples[0].Value.Uint64()) - int(samples[1].Value.Uint64()) - int(samples[2].Value.Uint64())
}

// prepareJobs chooses the program. It returns false if there is none.
func (s *scanOp) prepareJobs() bool {
	p := &s.parallel
	if p.program != nil {
		return true
	}
	if p.grouped = s.agg != nil && !s.agg.spills() && !rounds(s.agg.n) && s.filter(true) != nil; p.grouped || len(s.n.Filter) > 0 {
		p.program = s.filter(p.grouped)
	}
	if p.off = p.program == nil; !p.off {
		p.ctx, p.cancel = context.WithCancel(context.Background())
	}
	return !p.off
}

// rounds reports whether the result of an aggregation depends on how its input is divided. This is so for sums of floats.
func rounds(n *plan.PAggregate) bool {
	return slices.ContainsFunc(n.Aggs, func(a plan.PAgg) bool {
		return a.Call.T.Family == types.FamFloat && a.Call.Fn.Name != "min" && a.Call.Fn.Name != "max"
	})
}

// addJob queues the current page. If start is set, a new goroutine processes it. Otherwise this one does, instead of waiting for
// the earlier jobs.
func (s *scanOp) addJob(start bool) {
	p := &s.parallel
	j := &pageJob{page: s.page, bytes: int64(len(s.page.Buf)), done: make(chan struct{})}
	p.jobs, s.page = append(p.jobs, j), pages.Get().(*kv.Rows)
	s.page.Reset()
	if s.r.c.Mem.Grow(j.bytes) != nil {
		j.bytes = 0
	} else {
		j.scan = s.jobScan()
	}
	if p.off = j.scan == nil; p.off {
		close(j.done)
		return
	}
	j.results = pages.Get().(*kv.Rows)
	j.results.Reset()
	s.r.yieldWith(j.scan.run.ec)
	if start {
		j.scan.Within(p.ctx)
		go j.run()
	} else {
		j.scan.Within(s.r.ctx)
		j.run()
	}
}

// yieldWith makes the goroutine that uses ec yield the processor as the statement does.
func (r *run) yieldWith(ec *expr.EvalContext) {
	if !r.ec.Turn.IsZero() {
		ec.Turn, ec.Yielders = time.Now(), r.ec.Yielders
	}
}

// jobScan returns an instance of the program, or nil if it cannot be decoded. Its memory counts for the session.
func (s *scanOp) jobScan() *remoteScan {
	p := &s.parallel
	if n := len(p.free); n > 0 {
		scan := p.free[n-1]
		p.free = p.free[:n-1]
		return scan
	}
	scans := RemoteScans{registry: s.r.c.Remote.registry}
	if m := s.r.c.Mem; m != nil {
		scans.memory = m.pool
	}
	scan, _ := scans.decode(p.program.program)
	return scan
}

func (j *pageJob) run() {
	defer close(j.done)
	defer func() { j.panicked = recover() }()
	j.ok = j.scan.process(j.page, j.results)
}

func (j *pageJob) finished() bool { return closed(j.done) }

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// takeJob waits for the first job, and makes its results the current page. If they are of no use, it takes the job's rows.
func (s *scanOp) takeJob() error {
	p := &s.parallel
	j := p.jobs[0]
	select {
	case <-j.done:
	case <-s.r.ctx.Done():
		p.cancel()
		return s.r.canceled()
	}
	p.jobs = slices.Delete(p.jobs, 0, 1)
	defer s.releaseJob(j)
	if j.panicked != nil {
		panic(j.panicked)
	}
	s.pos = 0
	if !j.ok || p.grouped && s.agg.spills() {
		s.page, j.page, p.off = j.page, s.page, true
		return s.r.canceled()
	}
	// If the results are nearly as many as the rows, they cost the scan as much.
	p.off = p.off || 2*j.scan.sent > j.page.Count && !s.r.c.ForceParallel
	p.free = append(p.free, j.scan)
	s.page, j.results = j.results, s.page
	if err := s.mergeGroups(); err != nil {
		return err
	}
	return s.r.canceled()
}

func (s *scanOp) releaseJob(j *pageJob) {
	s.r.c.Mem.Shrink(j.bytes)
	for _, page := range []*kv.Rows{j.page, j.results} {
		if page != nil {
			page.Reset()
			pages.Put(page)
		}
	}
}

// dropJobs stops the goroutines and discards their pages.
func (s *scanOp) dropJobs() {
	p := &s.parallel
	if p.cancel != nil {
		p.cancel()
	}
	for _, j := range p.jobs {
		<-j.done
		s.releaseJob(j)
	}
	*p = parallelScan{}
}
