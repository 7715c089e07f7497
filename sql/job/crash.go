package job

import (
	"bytes"
	"context"
	"regexp"
	"runtime/pprof"
	"strconv"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file keeps a job from ending one node after the other.
//
// Package guard recovers from panics, but Go cannot recover from some errors, such as a stack overflow. The runtime then prints the stack
// of the failed goroutine. The goroutines of a job have a label with its ID, so the next process can tell which job was at fault.
// It counts the crash when it claims this job. Other nodes do not know of the crash until then. A kill or a power failure leaves no
// such report, and counts for no job.

// crashesMax is the number of crashes after which a job is paused.
const crashesMax = 2

// Start has the facts that a new process needs before it claims jobs.
type Start struct {
	// Culprit is the job that has ended the previous process of the node, or 0.
	Culprit uint64
	// PauseAll makes the process pause the jobs of other processes instead of continuing them.
	PauseAll bool
	// Gateway says that the process is a gateway node. It runs only the schema changes of its own sessions.
	Gateway bool
}

// Work calls fn with the label of the job. The goroutines that fn starts inherit the label, and the report of a crash shows it.
func (j *Job) Work(ctx context.Context, fn func() error) (err error) {
	pprof.Do(ctx, pprof.Labels("job", strconv.FormatUint(j.ID, 10)), func(context.Context) { err = fn() })
	return err
}

var (
	goroutineHeader = regexp.MustCompile(`(?m)^goroutine \d+ .*:$`)
	jobLabel        = regexp.MustCompile(`\] \{.*\bjob: (\d+)`)
)

// Culprit returns the job whose goroutine has failed, or 0. output ends with the runtime's report of a crash, in which this goroutine
// comes first.
func Culprit(output []byte) uint64 {
	output = append([]byte("\n"), output...)
	start := max(bytes.LastIndex(output, []byte("\nfatal error: ")), bytes.LastIndex(output, []byte("\npanic: ")))
	if start < 0 || bytes.LastIndex(output, []byte("\nSIG")) > start { // a signal from outside has caused the last report
		return 0
	}
	m := jobLabel.FindSubmatch(goroutineHeader.Find(output[start:]))
	if m == nil {
		return 0
	}
	id, _ := strconv.ParseUint(string(m[1]), 10, 64) // 0 after an error
	return id
}

// takeOver makes this process the owner of j. It pauses j if the job has ended too many processes, or if the operator has asked for
// it. The caller writes the row, and then calls tookOver.
func (q *Queue) takeOver(j *Job) {
	inherited := j.Node != q.node || j.Process != q.process
	j.Node, j.Process = q.node, q.process
	if !inherited || !j.Kind.Pausable() || j.Status != Running {
		return
	}
	if j.Flags&OfGateway != 0 && j.Kind.SchemaChange() {
		j.Status = Cancelling // its expressions may have ended the gateway node
		return
	}
	if j.ID == q.culprit.Load() {
		j.Crashes++
	}
	if j.Crashed() || q.pauseAll {
		j.Status = Paused
		j.explainPause()
	}
}

// tookOver notes that the crash of a job has been counted.
func (q *Queue) tookOver(j *Job) { q.culprit.CompareAndSwap(j.ID, 0) }

// Crashed reports whether the job has ended so many processes that it must not run.
func (j *Job) Crashed() bool { return j.Crashes >= crashesMax }

// pausedAtStart is the error of a job that Start.PauseAll has paused. Stored jobs contain the text, so it must not change.
const pausedAtStart = "a node was started with --pause-jobs"

// PausedAtStart reports whether the job is paused because of Start.PauseAll.
func (j *Job) PausedAtStart() bool { return j.Status == Paused && j.Error == pausedAtStart }

// explainPause sets the error of a job that takeOver has paused.
func (j *Job) explainPause() {
	j.Code, j.Error = sqlstate.QueryCanceled, pausedAtStart
	if j.Crashed() {
		j.Code, j.Error = sqlstate.InternalError, "the job has ended its node twice"
	}
}
