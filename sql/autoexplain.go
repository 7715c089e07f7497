package sql

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan/explain"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file logs the plans of slow statements, like PostgreSQL's library auto_explain.

// partBytes is a low estimate of the text for each node and expression of a plan.
const partBytes = 8

// load executes LOAD.
func (s *Session) load(st *ast.Load) error {
	if !s.isSuperuser() && !strings.HasPrefix(st.File, "$libdir/plugins/") {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "access to library \"%s\" is not allowed", st.File)
	}
	return s.vars.Load(st.File)
}

// sampleStatement decides whether auto_explain observes a statement of the client, together with those of its functions.
func (s *Session) sampleStatement() {
	a := &s.vars.AutoExplain
	s.handling.unsampled = a.On() && rand.Float64() >= a.SampleRate
}

// explains reports whether auto_explain observes a plan that starts now. As in PostgreSQL, a plan is nested only if another plan
// is running. So the statements of a DO block are not nested.
func (s *Session) explains() bool {
	a := &s.vars.AutoExplain
	return a.On() && !s.handling.unsampled && (a.Nested || len(s.active) == 0)
}

// observe makes the execution of c with the context x log its plan if it is slow. It returns x. text is the statement, unless c
// belongs to a routine.
func (s *Session) observe(x *exec.Context, c *compiled, text string) *exec.Context {
	if s.explains() && !c.call {
		x.Analyze = s.vars.AutoExplain.Analyze
		// A cursor may end during a later message.
		secret := s.handling.secret || text != s.handling.text && hasSecrets(s.handling.text)
		x.Observer = &exec.Observer{Plan: c.plan, Done: func(took time.Duration, stats []exec.NodeStats) {
			s.logPlan(c, text, secret, took, stats)
		}}
	}
	return x
}

// logPlan logs the plan of a finished execution, if it was slow. secret hides its constants even if text has no secrets. stats may
// be nil.
func (s *Session) logPlan(c *compiled, text string, secret bool, took time.Duration, stats []exec.NodeStats) {
	a := &s.vars.AutoExplain
	if !a.On() || took < a.MinDuration {
		return
	}
	if c.source != nil {
		text = s.printSafely(func() string { return ast.Format(c.source) })
	}
	var facts []explain.Fact
	if changed := s.vars.Explained(); a.Settings && len(changed) > 0 {
		facts = append(facts, explain.Fact{Key: "Settings", Settings: changed})
	}
	opt := explain.Options{
		Costs: true, Verbose: a.Verbose, Stats: stats, Timing: a.Timing, PartsMax: loggedBytesMax / partBytes, IndexColumn: execHost{s}.IndexColumn,
	}
	render := func() string { return explain.Logged(a.Format, shorten(text, loggedBytesMax/2), c.plan, opt, facts) }
	// The plan may have secrets that the text has not, such as the values of parameters.
	plan := s.printSafely(render)
	if secret || hasSecrets(text) || hasSecrets(plan) {
		text, opt.NoConstants = hideStrings(text), true
		plan = s.printSafely(render)
	}
	msg := durationText(took) + "  plan"
	if a.Level == "log" || a.Level == "warning" { // log_min_messages is always warning
		s.log(msg, loggedText("plan", plan))
	}
	if !s.closed {
		severity := strings.ToUpper(strings.TrimRight(a.Level, "12345"))
		s.tell(&sqlstate.Error{Severity: severity, Code: sqlstate.SuccessfulCompletion, Message: msg + ":\n" + plan})
	}
}

// printSafely returns the result of print, which prints a plan or a statement that no client has asked for. A defect in print must
// not end the session, because its statement may have committed.
func (s *Session) printSafely(print func() string) (text string) {
	err := guard.Run(func() error {
		text = print()
		return nil
	})
	if guard.Log(s.srv.cfg.Logger, err, "the printing of a plan") {
		return "(cannot be printed)"
	}
	return text
}
