package observe

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/explain"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file logs the plans of slow statements, like PostgreSQL's library auto_explain.

// partBytes is a low estimate of the text for each node and expression of a plan.
const partBytes = 8

// sampleStatement decides whether auto_explain observes a statement of the client, together with those of its functions.
func (r *Recorder) sampleStatement() {
	a := &r.state.Vars.AutoExplain
	r.handling.unsampled = a.On() && rand.Float64() >= a.SampleRate
}

// Explains reports whether auto_explain observes a plan that starts now. As in PostgreSQL, a plan is nested only if another plan
// is running. So the statements of a DO block are not nested.
func (r *Recorder) Explains() bool {
	a := &r.state.Vars.AutoExplain
	return a.On() && !r.handling.unsampled && (a.Nested || len(r.state.Active) == 0)
}

// Observe makes the execution of p with the context x log its plan if it is slow. It returns x. text is the statement.
func (r *Recorder) Observe(x *exec.Context, p *plan.Physical, text string) *exec.Context {
	if r.Explains() {
		x.Analyze = r.state.Vars.AutoExplain.Analyze
		// A cursor may end during a later message.
		secret := r.handling.secret || text != r.handling.text && HasSecrets(r.handling.text)
		o := &exec.Observer{Plan: p, Done: func(took time.Duration, stats []run.NodeStats) {
			r.LogPlan(p, text, secret, took, stats)
		}}
		if x.Observer != nil {
			o.Worked = x.Observer.Worked
		}
		x.Observer = o
	}
	return x
}

// LogPlan logs the plan of a finished execution, if it was slow. secret hides its constants even if text has no secrets. stats may
// be nil.
func (r *Recorder) LogPlan(p *plan.Physical, text string, secret bool, took time.Duration, stats []run.NodeStats) {
	a := &r.state.Vars.AutoExplain
	if !a.On() || took < a.MinDuration {
		return
	}
	var facts []explain.Fact
	if changed := r.state.Vars.Explained(); a.Settings && len(changed) > 0 {
		facts = append(facts, explain.Fact{Key: "Settings", Settings: changed})
	}
	opt := explain.Options{
		Costs: true, Verbose: a.Verbose, Stats: stats, Timing: a.Timing, PartsMax: loggedBytesMax / partBytes, IndexColumn: r.indexColumn,
	}
	render := func() string {
		return explain.Logged(a.Format, sqlstate.Shorten(text, loggedBytesMax/2), p, opt, facts)
	}
	// The plan may have secrets that the text has not, such as the values of parameters.
	shown := r.printSafely(render)
	if secret || HasSecrets(text) || HasSecrets(shown) {
		text, opt.NoConstants = hideStrings(text), true
		shown = r.printSafely(render)
	}
	msg := durationText(took) + "  plan"
	r.logAt(a.Level, msg, loggedText("plan", shown))
	if !r.state.Closed {
		severity := strings.ToUpper(strings.TrimRight(a.Level, "12345"))
		r.state.Tell(&sqlstate.Error{Severity: severity, Code: sqlstate.SuccessfulCompletion, Message: msg + ":\n" + shown})
	}
}

// printSafely returns the result of print, which prints a plan or a statement that no client has asked for. A defect in print must
// not end the session, because its statement may have committed.
func (r *Recorder) printSafely(print func() string) (text string) {
	err := guard.Run(func() error {
		text = print()
		return nil
	})
	if err != nil {
		guard.Log(r.state.Node.Logger, err, "the printing of a plan")
		return "(cannot be printed)"
	}
	return text
}

// Milliseconds returns a duration as PostgreSQL prints it, without the unit.
func Milliseconds(d time.Duration) string { return fmt.Sprintf("%.3f", float64(d.Microseconds())/1000) }
