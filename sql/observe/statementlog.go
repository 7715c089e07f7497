package observe

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file writes statements, their durations and errors, and connections to the log of the node, if the settings ask for it.
// autoexplain.go adds plans, and lockwatch.go waits for locks. As in PostgreSQL, the unit is a message of the client: a simple
// query with several statements is one line.
//
// The message of a line is the beginning of PostgreSQL's message. Everything that a client can choose is an attribute, because
// all handlers of package slog escape attributes. So a client cannot forge a line.

// Step is the kind of a client's message, as the log calls it.
type Step string

// The kinds of messages.
const (
	StepQuery   Step = "statement"
	StepParse   Step = "parse"
	StepBind    Step = "bind"
	StepExecute Step = "execute"
	StepCall    Step = "fastpath function call"
	StepSync    Step = "sync"
)

// message is the message that a session is handling. It is zero between messages.
type message struct {
	step Step
	text string
	// name is the name of the prepared statement. portal has the parameters, and may be nil.
	name   string
	portal Portal
	// prepared is the source of the last statement that EXECUTE has named. secret means that such a statement has secrets.
	prepared string
	secret   bool
	// start is set for Parse and Bind, if durations are logged. The other messages have activity.queryStart.
	start time.Time
	// logged means that log_statement has logged the text. unsampled means that auto_explain skips the running statement.
	logged, failed, unsampled bool
	// watched is the running statement, if log_lock_waits is on.
	watched *watchedStatement
}

// loggedBytesMax limits each text in a line of the log.
const loggedBytesMax = 32 << 10

// BeginMessage is called before the statements of a message begin. The caller must call EndMessage afterwards.
func (r *Recorder) BeginMessage(step Step, text string) {
	r.handling.step, r.handling.text, r.handling.failed = step, text, false
	if (step == StepParse || step == StepBind) && r.logsDurations() {
		r.handling.start = time.Now()
	}
}

// Portal has the parameters of a statement.
type Portal interface {
	Parameters() []types.Datum
	ParameterType(i int) *types.T
}

// Uses records the statement that the message prepares, binds or executes. p is nil if it has no parameters yet.
func (r *Recorder) Uses(name, text string, p Portal) {
	r.handling.name, r.handling.text, r.handling.portal = name, text, p
}

// MessageText returns the text of the message that the session is handling.
func (r *Recorder) MessageText() string { return r.handling.text }

// Executes records that the message names a prepared statement in EXECUTE. The arguments are as secret as that statement.
func (r *Recorder) Executes(source string, secret bool) {
	m := &r.handling
	if m.step == "" {
		return
	}
	m.prepared, m.secret = source, m.secret || secret
	if m.watched != nil && m.secret {
		m.watched.secret.Store(true)
	}
}

// hasSecrets reports whether the constants and parameters of the message must be hidden.
func (m *message) hasSecrets() bool { return m.secret || HasSecrets(m.text) }

// BeginObserved prepares auto_explain and log_lock_waits for a statement that begins now.
func (r *Recorder) BeginObserved(now time.Time) {
	if r.handling.step == "" {
		return
	}
	r.sampleStatement()
	r.unwatchLocks()
	if l := &r.state.Vars.Log; l.LockWaits && l.Writes("log") {
		r.watchLocks(now)
	}
}

// Text returns the statements of the present message, without secrets.
func (r *Recorder) Text() string { return hideSecrets(r.handling.text) }

// EndMessage logs the duration of the message, if it has succeeded.
func (r *Recorder) EndMessage() {
	r.unwatchLocks()
	if r.logsDurations() && !r.handling.failed && r.handling.step != StepSync {
		r.logDuration()
	}
	r.handling = message{}
}

func (r *Recorder) logsDurations() bool {
	return r.state.Vars.Log.Duration || r.state.Vars.Log.MinDuration >= 0
}

func (r *Recorder) logDuration() {
	m, l := &r.handling, &r.state.Vars.Log
	start := r.activity.queryStart
	if m.step == StepParse || m.step == StepBind {
		start = m.start
		if start.IsZero() {
			return
		}
	}
	took := time.Since(start)
	switch slow := l.MinDuration >= 0 && took >= l.MinDuration; {
	case slow && !m.logged:
		text, details := r.loggedMessage()
		r.log(durationText(took)+"  "+string(m.step), append(details, loggedText("statement", text))...)
	case slow || l.Duration:
		r.log(durationText(took))
	}
}

func durationText(d time.Duration) string { return "duration: " + Milliseconds(d) + " ms" }

// LogStatement logs the message if log_statement includes a class. A long text continues in further lines, so that a client
// cannot hide a statement behind padding.
func (r *Recorder) LogStatement(class settings.StatementClass) {
	if class > r.state.Vars.Log.Statements {
		return
	}
	r.handling.logged = true
	text, details := r.loggedMessage()
	for msg := string(r.handling.step); text != ""; msg, details = "statement continues", nil {
		part := sqlstate.Clip(text, loggedBytesMax)
		r.log(msg, append(details, slog.String("statement", part))...)
		text = text[len(part):]
	}
}

// loggedMessage returns the text of the message without secrets, and the attributes that PostgreSQL has in its DETAIL.
func (r *Recorder) loggedMessage() (text string, details []slog.Attr) {
	m := &r.handling
	text, prepared, secret := m.text, m.prepared, m.hasSecrets()
	if secret {
		text, prepared = hideStrings(text), hideStrings(prepared)
	}
	if m.step != StepQuery && m.step != StepCall {
		details = append(details, loggedText("name", cmp.Or(m.name, "<unnamed>")))
	}
	if p := m.portal; p != nil && len(p.Parameters()) > 0 && r.state.Vars.Log.ParameterBytes != 0 {
		details = append(details, loggedText("parameters", r.loggedParameters(p, secret)))
	}
	if prepared != "" {
		details = append(details, loggedText("prepare", prepared))
	}
	return text, details
}

// loggedParameters returns a text such as: $1 = '5', $2 = NULL. secret hides all values.
func (r *Recorder) loggedParameters(p Portal, secret bool) string {
	var b strings.Builder
	for i, d := range p.Parameters() {
		if b.Len() > loggedBytesMax {
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "$%d = %s", i+1, r.loggedValue(p.ParameterType(i), d, secret))
	}
	return b.String()
}

func (r *Recorder) loggedValue(t *types.T, d types.Datum, secret bool) string {
	switch {
	case d.IsNull():
		return "NULL"
	case d.Size() > types.LargeBytes:
		return fmt.Sprintf("(about %d bytes)", d.Size())
	}
	text := types.ShownText(t, d, &r.state.Vars.Conversion, loggedBytesMax)
	if limit := r.state.Vars.Log.ParameterBytes; secret || HasSecrets(text) {
		text = hiddenPassword
	} else if limit > 0 {
		text = sqlstate.Shorten(text, limit)
	}
	return quote.Literal(text)
}

// logError logs an error or a warning with its statement, if log_min_error_statement asks for it. text is the statement, or ""
// for that of the message.
func (r *Recorder) logError(e *sqlstate.Error, text string) {
	severity := cmp.Or(e.Severity, "ERROR")
	if !r.state.Vars.Log.Errors(severity) {
		return
	}
	text = cmp.Or(text, r.handling.text)
	said, detail := e.Message, e.Detail
	if r.handling.secret || HasSecrets(text) {
		said, detail = hiddenPassword, "" // messages quote parts of the statement
		if e.Code == sqlstate.SyntaxError {
			text = hideMistyped(text)
		} else {
			text = hideStrings(text)
		}
	}
	if HasSecrets(said) || HasSecrets(detail) {
		said, detail = hiddenPassword, ""
	}
	attrs := []slog.Attr{slog.String("sqlstate", string(e.Code)), loggedText("error", said)}
	if detail != "" {
		attrs = append(attrs, loggedText("detail", detail))
	}
	r.logAt(severity, "statement caused "+severity, append(attrs, loggedText("statement", text))...)
}

func (r *Recorder) logConnection() {
	if r.state.Vars.Log.Connections {
		r.log("connection authorized", slog.String("client", r.state.Args.RemoteAddr), slog.Bool("tls", r.state.Args.Encrypted))
	}
}

func (r *Recorder) logDisconnection() {
	if r.state.Vars.Log.Disconnections {
		d := max(0, r.state.Eval.Clock.Date().Sub(r.activity.started))
		msg := fmt.Sprintf("disconnection: session time: %d:%02d:%02d.%03d", d/time.Hour, d/time.Minute%60, d/time.Second%60, d/time.Millisecond%1000)
		r.log(msg, slog.String("client", r.state.Args.RemoteAddr))
	}
}

// log writes a line about the session. The node's own sessions are silent.
func (r *Recorder) log(msg string, attrs ...slog.Attr) { r.logAt("log", msg, attrs...) }

// logAt is like log for a message with another severity than LOG.
func (r *Recorder) logAt(severity, msg string, attrs ...slog.Attr) {
	if r.state.Vars.Log.Writes(severity) && !r.state.Args.Subscriber && !r.state.Args.Maintenance {
		r.logAs(r.state.Vars.ApplicationName, msg, attrs)
	}
}

// logAs writes a line about the session, whose application_name is application. It is safe for concurrent use.
func (r *Recorder) logAs(application, msg string, attrs []slog.Attr) {
	who := []slog.Attr{
		slog.String("user", r.state.Args.User), slog.String("database", r.state.Args.Database), slog.Uint64("pid", uint64(r.state.Args.PID)),
		slog.String("application", application),
	}
	r.node.cfg.StatementLog.LogAttrs(context.Background(), slog.LevelInfo, msg, slices.Concat(who, attrs)...)
}

// loggedText returns an attribute with a text of any length.
func loggedText(key, text string) slog.Attr {
	return slog.String(key, sqlstate.Shorten(text, loggedBytesMax))
}
