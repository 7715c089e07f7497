package observe

import (
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// This file adds the work of a session to the distributed traces of its client. Each traced message has a span, with children for
// planning and the commit. The statement's context has the current span, so the layers below can add their requests to it.

// Tracer records distributed traces. Package server/tracing implements it.
type Tracer interface {
	// Statement begins the span of a statement, below a span of the client. It returns nil if the role has caused too many spans.
	Statement(parent kv.TraceParent, role string) StatementSpan
}

// StatementSpan is the span of a statement.
type StatementSpan interface {
	kv.TraceSpan
	// Describe sets the name and the attributes of the span.
	Describe(TracedStatement)
	// Parent names the span for its children on other nodes.
	Parent() kv.TraceParent
}

// TracedStatement describes a statement that has ended.
type TracedStatement struct {
	// Operation is the command, such as SELECT. It is BATCH for a message with several statements.
	Operation string
	// Text has no constants and no comments. It is empty after a syntax error.
	Text     string
	Database string
	PID      uint32
	// QueryID is the queryid in pg_stat_statements, or 0.
	QueryID int64
	// Code is the SQLSTATE if the statement has failed.
	Code sqlstate.Code
}

// tracedTextMax limits the text of a statement in a span, in bytes.
const tracedTextMax = 2048

// tracing is the state of a session for distributed traces.
type tracing struct {
	// parent is that of the latest message. The other messages of its transaction inherit it, because drivers add no comment to
	// COMMIT, and Sync has no text.
	parent kv.TraceParent
	// span is that of the current message, or nil. statement is its description so far.
	span      StatementSpan
	statement TracedStatement
}

// TraceMessage begins the span of a message if the client traces it. operation names the span, unless a statement is executed. If
// TraceMessage returns true, the caller must call EndTrace.
func (r *Recorder) TraceMessage(operation, text string) bool {
	if r.node.cfg.Tracer == nil {
		return false
	}
	t := &r.tracing
	if parent, ok := kv.ParseTraceParent(token.CommentTag(text, "traceparent")); ok {
		t.parent = parent
	} else if r.state.Vars.TraceParent != (kv.TraceParent{}) || r.state.Txn.Block == session.BlockNone {
		t.parent = r.state.Vars.TraceParent
	}
	if !t.parent.Sampled {
		return false
	}
	t.span = r.node.cfg.Tracer.Statement(t.parent, r.state.Args.User)
	if t.span == nil {
		return false
	}
	text = strings.ToValidUTF8(token.WithoutConstants(text, tracedTextMax), "?") // OTLP refuses a batch with invalid UTF-8
	t.statement = TracedStatement{Operation: operation, Text: text, Database: r.state.Args.Database, PID: r.state.Args.PID}
	r.state.Ctx.SetSpan(t.span)
	return true
}

// NameTrace names the span of the message after a statement, if there is a span. alone means that the message has no other
// statement. counter has the statistics of the statement, and may be nil.
func (r *Recorder) NameTrace(st ast.Statement, alone bool, counter *Counter) {
	switch t := &r.tracing; {
	case t.span == nil:
	case !alone:
		t.statement.Operation = "BATCH"
	case counter == nil:
		t.statement.Operation = st.Tag()
	default:
		t.statement.Operation, t.statement.QueryID = st.Tag(), counter.stats.ID
	}
}

// EndTrace ends the span that TraceMessage has begun.
func (r *Recorder) EndTrace() {
	t := &r.tracing
	r.state.Ctx.SetSpan(nil)
	if t.statement.Code == sqlstate.SyntaxError {
		t.statement.Text = "" // a secret may lack its quotes
	}
	t.span.Describe(t.statement)
	t.span.End(nil)
	t.span = nil
}

// traceStep is a part of a traced statement. The zero value is for statements that are not traced.
type traceStep struct{ span, outer kv.TraceSpan }

// BeginStep begins a child of the current span, and makes it the current span until EndStep.
func (r *Recorder) BeginStep(name string) traceStep {
	if r.tracing.span == nil {
		return traceStep{}
	}
	outer := kv.CurrentTraceSpan(r.state.Ctx)
	span := outer.Step(name)
	if span != nil {
		r.state.Ctx.SetSpan(span)
	}
	return traceStep{span, outer}
}

// EndStep ends the span that BeginStep has begun.
func (r *Recorder) EndStep(step traceStep, err error) {
	if step.span != nil {
		r.state.Ctx.SetSpan(step.outer)
		step.span.End(err)
	}
}
