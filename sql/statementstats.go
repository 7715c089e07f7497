package sql

import (
	"cmp"
	"context"
	"hash/fnv"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/explain"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// This file collects the data for pg_stat_statements and spanlite_statements: the number and duration of executions of each
// statement, regardless of its constants. A cached plan has a pointer to its counters. Counting therefore costs only two clock
// readings and an uncontended lock.

// StatementKey identifies a statement.
type StatementKey struct {
	User     catalog.ID `json:"user"`
	Database catalog.ID `json:"database"`
	ID       int64      `json:"id"`
}

// StatementStats contains the statistics of a statement, for one or several nodes.
type StatementStats struct {
	StatementKey
	Text  string `json:"text"`
	Calls int64  `json:"calls"`
	Rows  int64  `json:"rows"`
	// These are execution times in milliseconds, including the commit if the statement ended the transaction. Squares is the sum
	// of the squared differences from the mean.
	Total   float64 `json:"total"`
	Min     float64 `json:"min"`
	Max     float64 `json:"max"`
	Squares float64 `json:"squares"`
	// Retries is the number of conflicts of the statement after which the server has repeated it, or its whole transaction.
	Retries int64 `json:"retries,omitempty"`
	// Plan is the EXPLAIN text without constants of the execution at time Planned. It is empty if there is no plan.
	Plan    string    `json:"plan,omitempty"`
	Planned time.Time `json:"planned,omitzero"`
}

// add adds an execution (Welford, 1962).
func (s *StatementStats) add(took time.Duration, rows int64) {
	ms := took.Seconds() * 1000
	before := s.Mean()
	s.Calls++
	s.Rows += rows
	s.Total += ms
	if s.Calls == 1 {
		s.Min = ms
	} else {
		s.Squares += (ms - before) * (ms - s.Mean())
	}
	s.Min, s.Max = min(s.Min, ms), max(s.Max, ms)
}

// merge adds the statistics of another node (Chan et al., 1979).
func (s *StatementStats) merge(o *StatementStats) {
	if d := o.Mean() - s.Mean(); s.Calls+o.Calls > 0 {
		s.Squares += o.Squares + d*d*float64(s.Calls)*float64(o.Calls)/float64(s.Calls+o.Calls)
	}
	s.Calls += o.Calls
	s.Rows += o.Rows
	s.Total += o.Total
	s.Min, s.Max = min(s.Min, o.Min), max(s.Max, o.Max)
	s.Retries += o.Retries
	if o.Planned.After(s.Planned) {
		s.Plan, s.Planned = o.Plan, o.Planned
	}
}

// Mean returns the average time of an execution in milliseconds.
func (s *StatementStats) Mean() float64 {
	if s.Calls == 0 {
		return 0
	}
	return s.Total / float64(s.Calls)
}

// Deviation returns the population standard deviation of the execution times in milliseconds.
func (s *StatementStats) Deviation() float64 {
	if s.Calls < 2 {
		return 0
	}
	return math.Sqrt(s.Squares / float64(s.Calls))
}

// statementCounter contains the counters of one statement.
type statementCounter struct {
	// removed means that the counter was removed from the registry. The plan must then look up the statement again.
	removed atomic.Bool

	mu    sync.Mutex
	stats StatementStats
	// usage decreases with every clean-up, so that unused statements are removed first.
	usage float64
	// sampled is the epoch of the plan in stats, or 0 if there is none.
	sampled uint64
}

// Limits of the registry, with PostgreSQL's defaults: the number of statements, the fraction that is removed to make room for new
// ones, and the factor by which usage decreases at that time.
//
// PostgreSQL stores the texts in a file, but they are in memory here. INSERT statements with different numbers of rows count as
// different statements. Therefore statementTextMax limits the size of each text in bytes, and statementPlanMax that of its plan.
const (
	statementsMax       = 5000
	statementTextMax    = 16 << 10
	statementPlanMax    = 8 << 10
	statementsGoShare   = 0.05
	statementsUsageFall = 0.99
)

// statementRegistry contains the statistics of a node's statements. It is safe for concurrent use.
type statementRegistry struct {
	mu       sync.RWMutex
	counters map[StatementKey]*statementCounter
	// evictions counts the calls of makeRoomLocked since reset. reset is the time at which all statistics were last removed.
	evictions int64
	reset     time.Time
}

func newStatementRegistry() *statementRegistry {
	return &statementRegistry{counters: map[StatementKey]*statementCounter{}, reset: time.Now()}
}

// counter returns the counters of a statement. It calls text only for a new statement.
func (r *statementRegistry) counter(key StatementKey, text func() string) *statementCounter {
	r.mu.RLock()
	c := r.counters[key]
	r.mu.RUnlock()
	if c != nil {
		return c
	}
	t := text()
	// Copy the text, because it may be part of a larger one.
	t = strings.ToValidUTF8(strings.Clone(t[:min(len(t), statementTextMax)]), "")
	r.mu.Lock()
	defer r.mu.Unlock()
	if c = r.counters[key]; c != nil {
		return c
	}
	if len(r.counters) >= statementsMax {
		r.makeRoomLocked()
	}
	c = &statementCounter{usage: 1}
	c.stats.StatementKey, c.stats.Text = key, t
	r.counters[key] = c
	return c
}

// makeRoomLocked removes the least used statements.
func (r *statementRegistry) makeRoomLocked() {
	type used struct {
		key   StatementKey
		usage float64
	}
	all := make([]used, 0, len(r.counters))
	for key, c := range r.counters {
		c.mu.Lock()
		c.usage *= statementsUsageFall
		all = append(all, used{key, c.usage})
		c.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b used) int { return cmp.Compare(a.usage, b.usage) })
	for _, u := range all[:max(10, int(float64(len(all))*statementsGoShare))] {
		r.removeLocked(u.key)
	}
	r.evictions++
}

func (r *statementRegistry) removeLocked(key StatementKey) {
	r.counters[key].removed.Store(true)
	delete(r.counters, key)
}

// forget removes the statements that match a key. Zero fields match all values.
func (r *statementRegistry) forget(which StatementKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key := range r.counters {
		if (which.User == 0 || key.User == which.User) && (which.Database == 0 || key.Database == which.Database) && (which.ID == 0 || key.ID == which.ID) {
			r.removeLocked(key)
		}
	}
	if which == (StatementKey{}) {
		r.evictions, r.reset = 0, time.Now()
	}
}

// evicted returns how often statements were removed to make room, and since when this is counted.
func (r *statementRegistry) evicted() (count int64, since time.Time) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.evictions, r.reset
}

// all returns a copy of all statistics, with or without the plans.
func (r *statementRegistry) all(plans bool) []StatementStats {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := make([]StatementStats, 0, len(r.counters))
	for _, c := range r.counters {
		c.mu.Lock()
		st := c.stats
		c.mu.Unlock()
		if !plans {
			st.Plan, st.Planned = "", time.Time{}
		}
		if st.Calls > 0 {
			out = append(out, st)
		}
	}
	return out
}

// count adds a finished execution to the counters c, unless c is nil. executed is its plan, or nil.
//
// The first execution also leaves its plan as a sample, and so does the first one after each change of the catalog or of the
// planner's statistics. These executions have just been planned, which costs much more than printing the plan.
func (s *Session) count(c *statementCounter, executed *compiled, tag Tag, took time.Duration) {
	if c == nil {
		return
	}
	rows := int64(0)
	if tag.HasCount {
		rows = tag.Count
	}
	c.mu.Lock()
	c.stats.add(took, rows)
	c.usage++
	sample := executed != nil && !executed.call && executed.epoch() > c.sampled
	if sample {
		c.sampled = executed.epoch()
	}
	c.mu.Unlock()
	if sample {
		text, now := s.samplePlan(executed.plan), time.Now()
		c.mu.Lock()
		c.stats.Plan, c.stats.Planned = text, now
		c.mu.Unlock()
	}
}

// epoch returns a positive number that grows whenever plans become invalid.
func (c *compiled) epoch() uint64 { return 1 + c.generation + c.statistics }

// samplePlan returns the text of a plan for spanlite_statements.
func (s *Session) samplePlan(p *plan.Physical) string {
	text := s.printSafely(func() string {
		opt := explain.Options{Costs: true, NoConstants: true, PartsMax: statementPlanMax / partBytes, IndexColumn: execHost{s}.IndexColumn}
		return strings.Join(explain.Text(p, opt), "\n")
	})
	return shorten(text, statementPlanMax)
}

// countRetry adds a retry to the session's latest statement, and to the metrics.
func (s *Session) countRetry(conflict error) {
	s.srv.metrics.retried(conflict)
	if c := s.counter; c != nil {
		c.mu.Lock()
		c.stats.Retries++
		c.mu.Unlock()
	}
}

// counterOf returns the counters of a portal's statement, or nil if it is not counted. It is called when the statement begins.
func (s *Session) counterOf(p *portal) *statementCounter {
	c := s.findCounter(p)
	if s.counter = c; c != nil {
		s.activity.queryID.Store(c.stats.ID)
	}
	return c
}

func (s *Session) findCounter(p *portal) *statementCounter {
	key := StatementKey{User: s.userID, Database: s.database}
	if p.compiled == nil {
		switch p.stmt.AST.(type) {
		case *ast.Prepare, *ast.Execute, *ast.Deallocate:
			return nil // the executed statement is counted instead
		}
		text, h := utilityText(p.stmt), fnv.New64a()
		h.Write([]byte(text))
		key.ID = int64(h.Sum64())
		return s.srv.statements.counter(key, func() string { return text })
	}
	c := p.compiled.counter.Load()
	if c == nil || c.removed.Load() {
		text := p.stmt.Text
		if p.compiled.shared != nil {
			text = p.text // the client's text, including its constants
		}
		var shown string
		key.ID, shown = parser.Fingerprint(text)
		c = s.srv.statements.counter(key, func() string { return shown })
		p.compiled.counter.Store(c)
	}
	return c
}

// utilityText returns a statement without a plan, and hides its constants.
func utilityText(st *parser.Statement) string {
	hidden := func(set *ast.Set) *ast.Set {
		c := *set
		c.Values = []ast.Expr{&ast.String{}}
		return &c
	}
	text := st.Text
	switch st := st.AST.(type) {
	case *ast.Begin:
		if st.Modes.AsOf == nil && !strings.ContainsAny(text, "-/") {
			return text // frequent, and has neither constants nor comments
		}
	case *ast.Commit:
		if !strings.ContainsAny(text, "-/") {
			return text
		}
	case *ast.Set: // the value can also be a bare word
		text = ast.Format(hidden(st))
	case *ast.AlterSetting:
		if st.Set != nil {
			c := *st
			c.Set = hidden(st.Set)
			text = ast.Format(&c)
		}
	}
	return parser.WithoutConstants(text, statementTextMax)
}

// Statements returns the statistics of the statements of all nodes that answer, with or without the plans.
func (srv *Server) Statements(ctx context.Context, plans bool) []StatementStats {
	at := map[StatementKey]int{}
	var all []StatementStats
	for _, node := range srv.statistics(ctx, StatisticsRequest{Statements: true, Plans: plans}) {
		for i := range node.Statements {
			o := &node.Statements[i]
			if k, ok := at[o.StatementKey]; ok {
				all[k].merge(o)
				continue
			}
			at[o.StatementKey] = len(all)
			all = append(all, *o)
		}
	}
	return all
}

// StatementStatistics implements system.Host.
func (h *viewHost) StatementStatistics(emit func(system.Statement) error) error {
	s := (*Session)(h)
	all, coll := s.srv.Statements(&s.ctx, false), s.collection()
	for i := range all {
		st := &all[i]
		out := system.Statement{
			User: st.User, Database: st.Database, ID: st.ID, Text: st.Text, Known: s.mayWatch(coll, st.User), Calls: st.Calls, Rows: st.Rows,
			Total: st.Total, Min: st.Min, Max: st.Max, Mean: st.Mean(), Deviation: st.Deviation(),
		}
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}

// StatementEvictions implements system.Host.
func (h *viewHost) StatementEvictions() (count int64, since time.Time) {
	for _, node := range h.srv.statistics(&h.ctx, StatisticsRequest{}) {
		count += node.Evictions
		if node.Since.After(since) {
			since = node.Since
		}
	}
	return count, since
}

// TableStatistics implements system.Host.
func (h *viewHost) TableStatistics(ctx context.Context, id catalog.ID) *stats.Table {
	return h.srv.analyst.table(ctx, id)
}

// LoadStatistics implements system.Host.
func (h *viewHost) LoadStatistics(ctx context.Context) error { return h.srv.analyst.loadAll(ctx) }

// Usage implements system.Host.
func (h *viewHost) Usage() *stats.Usage {
	var sum *stats.Usage
	for _, node := range h.srv.statistics(&h.ctx, StatisticsRequest{Usage: true}) {
		switch {
		case node.Usage == nil:
		case sum == nil:
			sum = node.Usage
		default:
			sum.Add(node.Usage)
		}
	}
	return sum
}

// forgetStatements implements pg_stat_statements_reset.
func (s *Session) forgetStatements(which StatementKey) {
	s.srv.statistics(&s.ctx, StatisticsRequest{Forget: &which})
}
