package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file summarizes the symptoms that SQL clients see, such as slow statements and errors, and attaches them to the finding that is
// their likely cause.

const (
	// SlowStatement is the time above which a statement, or a wait for a lock, counts as slow.
	SlowStatement = 500 * time.Millisecond
	// These thresholds count slow or failing statements. The doctor reports such statements only if there are at least sufferersMin, and if
	// they are at least 1% of all statements. Fewer slow statements are usually just analytical queries or maintenance. If there are at
	// least sufferersWarn, the report is at least a warning.
	sufferersMin, sufferersWarn = 5, 20
	// A node's statistics about recent statements (type Service) cover a period of at least ServiceTime. If ServiceWatch.Observe is called
	// every ServiceTime, they cover at most twice that period.
	ServiceTime = recentTime
)

// Service holds statistics about the SQL statements of a node's clients in a period: their number, latency and errors.
type Service struct {
	// Statements counts the queries, writes and commits that have ended. It leaves out the kinds that are often long, such as COPY.
	Statements int64 `json:"statements,omitempty"`
	// Slower maps each of several latency thresholds to the number of statements that took longer. The lowest threshold is SlowStatement.
	Slower map[time.Duration]int64 `json:"slower,omitempty"`
	// Errors counts the errors by SQLSTATE. It contains only known codes, so a user cannot get arbitrary text into a finding by raising an
	// error.
	Errors map[string]int64 `json:"errors,omitempty"`
	// LockWaiters counts the transactions that are waiting for a lock on this node, and have waited for at least the duration
	// SlowStatement.
	LockWaiters int64 `json:"lock_waiters,omitempty"`
}

// plus returns s + sign*o.
func (s Service) plus(o Service, sign int64) Service {
	return Service{
		Statements: s.Statements + sign*o.Statements, LockWaiters: s.LockWaiters + sign*o.LockWaiters,
		Slower: addCounts(s.Slower, o.Slower, sign), Errors: addCounts(s.Errors, o.Errors, sign),
	}
}

func addCounts[K comparable](a, b map[K]int64, sign int64) map[K]int64 {
	sum := map[K]int64{}
	maps.Copy(sum, a)
	for k, n := range b {
		sum[k] += sign * n
	}
	maps.DeleteFunc(sum, func(_ K, n int64) bool { return n <= 0 })
	return sum
}

// ServiceWatch computes the statement statistics of the last 10 to 20 seconds from the cumulative counters of a node. The zero value is
// ready for use. It is safe for concurrent use.
type ServiceWatch struct {
	mu sync.Mutex
	// The first two fields are readings of the node's statement counters, taken at least ServiceTime apart. The third field is the time of
	// the newer reading.
	older, newer Service
	at           time.Time
}

// Observe takes the cumulative counts since the start of the node, and returns the counts of the recent period.
func (w *ServiceWatch) Observe(now time.Time, total Service) Service {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.at) >= ServiceTime*9/10 { // a timer with this interval may fire a little earlier than the last time
		w.older, w.newer, w.at = w.newer, total, now
	}
	return total.plus(w.older, -1)
}

// faultCodes are the SQLSTATEs, or their classes, that report a problem of the cluster: a lost connection, an unknown outcome, a lack
// of resources, a timeout, a node that cannot serve, and bugs. Conflicts and violated constraints are a normal part of applications.
var faultCodes = []string{"08", "40003", "53", timeoutCode, "57P03", "58", "XX"}

const timeoutCode = "57014"

// codeCauses maps a SQLSTATE to the name of the check whose finding explains errors with this code.
var codeCauses = map[string]string{"53100": "disk-full", "53300": "connections"}

// suffering summarizes the problems that the clients of all nodes see: slow statements, failed statements and waits for locks. A count is 0
// if it is below the threshold for reporting.
type suffering struct {
	slow, failed, lockWaiters int64
	// code is the most frequent SQLSTATE of the failed statements.
	code string
	// text describes these problems to the operator, with one sentence for each count that is not 0.
	text string
}

func (e *exam) suffering() (s suffering) {
	var sum Service
	for _, n := range e.serving() {
		sum = sum.plus(n.Vitals.Service, 1)
	}
	matters := func(n int64) bool { return n >= sufferersMin && n*100 >= sum.Statements }
	var sentences []string

	var failed int64
	var code string
	for _, c := range slices.Sorted(maps.Keys(sum.Errors)) {
		if slices.ContainsFunc(faultCodes, func(class string) bool { return strings.HasPrefix(c, class) }) {
			failed += sum.Errors[c]
			if sum.Errors[c] > sum.Errors[code] {
				code = c
			}
		}
	}
	if matters(failed) {
		s.failed, s.code = failed, code
		sentences = append(sentences, fmt.Sprintf("Clients have just got %d errors, mostly %s.", failed, code))
	}
	if slow := sum.Slower[SlowStatement]; matters(slow) {
		longest := SlowStatement
		for d, n := range sum.Slower {
			if matters(n) {
				longest = max(longest, d)
			}
		}
		s.slow = slow
		sentences = append(sentences, fmt.Sprintf("%d %% of the statements take longer than %s.", 100*sum.Slower[longest]/max(sum.Statements, slow), period(longest)))
	}
	if sum.LockWaiters >= sufferersMin {
		s.lockWaiters = sum.LockWaiters
		sentences = append(sentences, fmt.Sprintf("%d transactions wait for locks.", sum.LockWaiters))
	}
	s.text = strings.Join(sentences, " ")
	return s
}

const listStatements = "SELECT calls, total_exec_time, query FROM pg_stat_statements ORDER BY 2 DESC LIMIT 10"

// checkOverload reports that statements are slow because the load exceeds the capacity of the cluster's processors or disks. The finding
// blames no node, even if only one is busy. That node is not faulty, and another node would do no better with the same load.
func checkOverload(e *exam) {
	s := e.suffering()
	if s.slow == 0 && s.code != timeoutCode || slices.ContainsFunc(e.found, func(f Finding) bool { return f.harmsClients && f.reaches >= allRanges }) {
		return
	}
	most := func(nodes []Node) bool { return len(nodes) > max(len(e.Nodes)/2, 1) }
	having := func(is func(*Vitals) bool) []Node {
		return slices.DeleteFunc(e.serving(), func(n Node) bool { return !is(n.Vitals) })
	}
	busy := having(func(v *Vitals) bool { return v.CPU.busy() })
	var lack, more string
	switch {
	case most(having(func(v *Vitals) bool { return v.CPU.busy() || v.CPU.Recent.waits(1) })), len(busy) == len(e.all):
		lack, more = "its nodes have no processor time left", "add nodes or processors"
	case len(busy) > 0:
		lack, more = "the load takes all processors of "+names(busy), "add processors. 'spanlite range list' shows whether one range has most of the load"
	case most(having(func(v *Vitals) bool { return v.Disk.Usual >= slowSync })):
		lack, more = "the disks of most nodes do not keep up", "use faster disks"
	default:
		return
	}
	e.report(Notice, "overload", 0, "The cluster is overloaded: %s.", lack).cause(allMachines).harms(true).
		statement(listStatements).hint("The command lists the statements that take the most time. Make them cheaper, use smaller pools, or %s.", more)
}

// leadWithClients makes the doctor's report begin with what clients notice. If statements are slow or failing, it picks the finding that is
// the most likely cause, such as a slow disk. It prefixes that finding's message with the symptoms, and moves the finding to the top of the
// list. A finding of the lowest severity (Notice) moves only ahead of the other notices. The findings must already be sorted by severity.
func (e *exam) leadWithClients() {
	s := e.suffering()
	if s.text == "" {
		return
	}
	i := slices.IndexFunc(e.found, func(f Finding) bool { return f.Check == codeCauses[s.code] })
	if i < 0 {
		i = slices.IndexFunc(e.found, func(f Finding) bool { return f.harmsClients })
	}
	if i < 0 {
		i = len(e.found)
		e.reportUnexplained(s)
	}
	f := e.found[i]
	f.Message = s.text + " " + f.Message
	if f.Severity == Notice && max(s.slow, s.failed, s.lockWaiters) >= sufferersWarn {
		f.Severity = Warning
	}
	e.found = slices.Delete(e.found, i, i+1)
	place := 0
	if f.Severity == Notice {
		place, _ = slices.BinarySearchFunc(e.found, Notice, func(o Finding, s Severity) int { return cmp.Compare(o.Severity.rank(), s.rank()) })
	}
	e.found = slices.Insert(e.found, place, f)
}

// reportUnexplained adds a finding for lock waits, slow statements or errors that no fault of a node explains.
func (e *exam) reportUnexplained(s suffering) {
	switch {
	case s.lockWaiters > 0:
		e.report(Notice, "lock-waits", 0, "Transactions compete for the same rows.").
			statement("SELECT pid, pg_blocking_pids(pid), now() - xact_start AS open_for, query FROM pg_stat_activity WHERE wait_event_type = 'Lock'").
			hint("The command lists the waiting sessions and their blockers. Make the transactions shorter, or use smaller pools.")
	case s.slow > 0:
		e.report(Notice, "statements-slow", 0, "No fault of a node explains this.").
			statement(listStatements).hint("The command lists the statements that take the most time. Look at their plans with EXPLAIN ANALYZE.")
	default:
		e.report(Notice, "statements-fail", 0, "No fault of a node explains this.").
			remedy("tail --lines=50 /var/log/spanlite/spanlite.log").hint("Look for the errors in the log of the application, and for their cause in those of the nodes.")
	}
}
