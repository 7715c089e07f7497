package sql

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file writes statements, their durations and errors, and connections to the log of the node, if the settings ask for it.
// autoexplain.go adds plans, and lockwatch.go waits for locks. As in PostgreSQL, the unit is a message of the client: a simple
// query with several statements is one line.
//
// The message of a line is the beginning of PostgreSQL's message. Everything that a client can choose is an attribute, because
// all handlers of package slog escape attributes. So a client cannot forge a line.

// messageStep is the kind of a client's message, as the log calls it.
type messageStep string

const (
	stepQuery   messageStep = "statement"
	stepParse   messageStep = "parse"
	stepBind    messageStep = "bind"
	stepExecute messageStep = "execute"
	stepCall    messageStep = "fastpath function call"
	stepSync    messageStep = "sync"
)

// message is the message that a session is handling. It is zero between messages.
type message struct {
	step messageStep
	text string
	// name is the name of the prepared statement. portal has the parameters, and may be nil.
	name   string
	portal *portal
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

// beginMessage is called before the statements of a message begin. The caller must call endMessage afterwards.
func (s *Session) beginMessage(step messageStep, text string) {
	if s.reloads != s.srv.reloads.Load() && s.txn.block == blockNone {
		s.reloadSettings()
	}
	s.handling.step, s.handling.text, s.handling.failed = step, text, false
	if (step == stepParse || step == stepBind) && s.logsDurations() {
		s.handling.start = time.Now()
	}
}

// uses records the portal that the message binds or executes.
func (m *message) uses(p *portal) {
	m.text, m.portal, m.name = p.text, p, p.name
	if p.ps != nil {
		m.name = p.ps.name
	}
}

// executes records that the message names a prepared statement in EXECUTE. The arguments are as secret as that statement.
func (m *message) executes(ps *preparedStatement) {
	if m.step == "" {
		return
	}
	if !ps.inspected {
		ps.secret, ps.inspected = hasSecrets(ps.text), true
	}
	m.prepared, m.secret = cmp.Or(ps.source, ps.text), m.secret || ps.secret
	if m.watched != nil && m.secret {
		m.watched.secret.Store(true)
	}
}

// hasSecrets reports whether the constants and parameters of the message must be hidden.
func (m *message) hasSecrets() bool { return m.secret || hasSecrets(m.text) }

// beginObserved prepares auto_explain and log_lock_waits for a statement that begins now.
func (s *Session) beginObserved(now time.Time) {
	if s.handling.step == "" {
		return
	}
	s.sampleStatement()
	s.unwatchLocks()
	if s.vars.Log.LockWaits {
		s.watchLocks(now)
	}
}

// endMessage logs the duration of the message, if it has succeeded.
func (s *Session) endMessage() {
	s.unwatchLocks()
	if s.logsDurations() && !s.handling.failed && s.handling.step != stepSync {
		s.logDuration()
	}
	s.handling = message{}
}

func (s *Session) logsDurations() bool { return s.vars.Log.Duration || s.vars.Log.MinDuration >= 0 }

func (s *Session) logDuration() {
	m, l := &s.handling, &s.vars.Log
	start := s.activity.queryStart
	if m.step == stepParse || m.step == stepBind {
		if start = m.start; start.IsZero() {
			return
		}
	}
	took := time.Since(start)
	switch slow := l.MinDuration >= 0 && took >= l.MinDuration; {
	case slow && !m.logged:
		text, details := s.loggedMessage()
		s.log(durationText(took)+"  "+string(m.step), append(details, loggedText("statement", text))...)
	case slow || l.Duration:
		s.log(durationText(took))
	}
}

func durationText(d time.Duration) string { return "duration: " + milliseconds(d) + " ms" }

// logQuery logs a simple query before it runs, if log_statement selects one of its statements.
func (s *Session) logQuery(statements []parser.Statement) {
	if s.vars.Log.Statements == settings.NoStatements {
		return
	}
	class := settings.AllStatements
	for i := range statements {
		class = min(class, s.classOf(statements[i].AST))
	}
	s.logStatement(class)
}

// logPortal is like logQuery, for a message that executes a portal.
func (s *Session) logPortal(p *portal) {
	if s.vars.Log.Statements == settings.NoStatements {
		return
	}
	class := settings.AllStatements
	if p.stmt != nil {
		class = s.classOf(p.stmt.AST)
	}
	s.logStatement(class)
}

// logStatement logs the message if log_statement includes a class. A long text continues in further lines, so that a client
// cannot hide a statement behind padding.
func (s *Session) logStatement(class settings.StatementClass) {
	if class > s.vars.Log.Statements {
		return
	}
	s.handling.logged = true
	text, details := s.loggedMessage()
	for msg := string(s.handling.step); text != ""; msg, details = "statement continues", nil {
		part := prefix(text, loggedBytesMax)
		s.log(msg, append(details, slog.String("statement", part))...)
		text = text[len(part):]
	}
}

// classOf returns the lowest value of log_statement that logs a statement. It follows PostgreSQL's GetCommandLogLevel.
func (s *Session) classOf(st ast.Statement) settings.StatementClass {
	switch st := st.(type) {
	case *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge, *ast.Truncate:
		return settings.ModStatements
	case *ast.Select:
		if st.Into != nil {
			return settings.DDLStatements
		}
	case *ast.Copy:
		if st.From {
			return settings.ModStatements
		}
	case *ast.Prepare:
		return s.classOf(st.Query)
	case *ast.Execute:
		ps, err := s.executed(st)
		if err != nil || ps.stmt == nil {
			break
		}
		if stackdepth.Check() != nil { // a Parse message can prepare an EXPLAIN of its own execution
			return settings.DDLStatements
		}
		return s.classOf(ps.stmt.AST)
	case *ast.Explain:
		class := s.classOf(st.Statement)
		if x, err := readExplainOptions(st); err == nil && x.analyze {
			return class
		}
	case *ast.CreateTableAs:
		s.classOf(st.Query) // EXECUTE may have secret arguments
		return settings.DDLStatements
	case *ast.Restore, *ast.CreateChangefeed, *ast.CreateSchedule, *ast.DropSchedule:
		return settings.DDLStatements
	case *ast.Reindex:
	default:
		if schemachange.Handles(st) {
			return settings.DDLStatements
		}
	}
	return settings.AllStatements
}

// loggedMessage returns the text of the message without secrets, and the attributes that PostgreSQL has in its DETAIL.
func (s *Session) loggedMessage() (text string, details []slog.Attr) {
	m := &s.handling
	text, prepared, secret := m.text, m.prepared, m.hasSecrets()
	if secret {
		text, prepared = hideStrings(text), hideStrings(prepared)
	}
	if m.step != stepQuery && m.step != stepCall {
		details = append(details, loggedText("name", cmp.Or(m.name, "<unnamed>")))
	}
	if p := m.portal; p != nil && len(p.params) > 0 && s.vars.Log.ParameterBytes != 0 {
		details = append(details, loggedText("parameters", s.loggedParameters(p, secret)))
	}
	if prepared != "" {
		details = append(details, loggedText("prepare", prepared))
	}
	return text, details
}

// loggedParameters returns a text such as: $1 = '5', $2 = NULL. secret hides all values.
func (s *Session) loggedParameters(p *portal, secret bool) string {
	var b strings.Builder
	for i, d := range p.params {
		if b.Len() > loggedBytesMax {
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "$%d = %s", i+1, s.loggedValue(p.parameterType(i), d, secret))
	}
	return b.String()
}

func (s *Session) loggedValue(t *types.T, d types.Datum, secret bool) string {
	switch {
	case d.IsNull():
		return "NULL"
	case d.Size() > types.LargeBytes:
		return fmt.Sprintf("(about %d bytes)", d.Size())
	}
	text := types.TextOf(t, d, &s.vars.Conversion)
	if limit := s.vars.Log.ParameterBytes; secret || hasSecrets(text) {
		text = hiddenPassword
	} else if limit > 0 {
		text = shorten(text, limit)
	}
	return quote.Literal(text)
}

// logError logs an error or a warning with its statement, if log_min_error_statement asks for it. text is the statement, or ""
// for that of the message.
func (s *Session) logError(e *sqlstate.Error, text string) {
	severity := cmp.Or(e.Severity, "ERROR")
	if !s.vars.Log.Errors(severity) {
		return
	}
	text = cmp.Or(text, s.handling.text)
	said, detail := e.Message, e.Detail
	if s.handling.secret || hasSecrets(text) {
		said, detail = hiddenPassword, "" // messages quote parts of the statement
		if e.Code == sqlstate.SyntaxError {
			text = hideMistyped(text)
		} else {
			text = hideStrings(text)
		}
	}
	if hasSecrets(said) || hasSecrets(detail) {
		said, detail = hiddenPassword, ""
	}
	attrs := []slog.Attr{slog.String("sqlstate", string(e.Code)), loggedText("error", said)}
	if detail != "" {
		attrs = append(attrs, loggedText("detail", detail))
	}
	s.log("statement caused "+severity, append(attrs, loggedText("statement", text))...)
}

func (s *Session) logConnection() {
	if s.vars.Log.Connections {
		s.log("connection authorized", slog.String("client", s.args.RemoteAddr), slog.Bool("tls", s.args.Encrypted))
	}
}

func (s *Session) logDisconnection() {
	if s.vars.Log.Disconnections {
		d := time.Since(s.activity.started)
		msg := fmt.Sprintf("disconnection: session time: %d:%02d:%02d.%03d", d/time.Hour, d/time.Minute%60, d/time.Second%60, d/time.Millisecond%1000)
		s.log(msg, slog.String("client", s.args.RemoteAddr))
	}
}

// log writes a line about the session. The node's own sessions are silent.
func (s *Session) log(msg string, attrs ...slog.Attr) {
	if !s.args.subscriber && !s.args.maintenance {
		s.logAs(s.vars.ApplicationName, msg, attrs)
	}
}

// logAs writes a line about the session, whose application_name is application. It is safe for concurrent use.
func (s *Session) logAs(application, msg string, attrs []slog.Attr) {
	who := []slog.Attr{
		slog.String("user", s.args.User), slog.String("database", s.args.Database), slog.Uint64("pid", uint64(s.args.PID)),
		slog.String("application", application),
	}
	s.srv.cfg.StatementLog.LogAttrs(context.Background(), slog.LevelInfo, msg, slices.Concat(who, attrs)...)
}

// loggedText returns an attribute with a text of any length.
func loggedText(key, text string) slog.Attr { return slog.String(key, shorten(text, loggedBytesMax)) }

// shorten cuts a text after at most n bytes, and marks the cut with dots.
func shorten(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return prefix(text, n) + "..."
}

// prefix returns at most the first n bytes of a text. It does not divide a character.
func prefix(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for i := 1; i < utf8.UTFMax && n > 0 && !utf8.RuneStart(text[n]); i++ {
		n--
	}
	return text[:n]
}
