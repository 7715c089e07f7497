package report

import (
	"context"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// line is a record of the log, with all values as text.
type line struct {
	time, level, message string
	attrs                []attr
}

type attr struct{ key, value string }

func (l *line) get(key string) (string, bool) {
	i := slices.IndexFunc(l.attrs, func(a attr) bool { return a.key == key })
	if i < 0 {
		return "", false
	}
	return l.attrs[i].value, true
}

func (l *line) has(key string) bool {
	_, ok := l.get(key)
	return ok
}

// sessionKey is the attribute that marks log lines about a SQL session: its statements, parameters, plans and errors. These can contain
// user data, so a diagnostic report omits such lines.
const sessionKey = "pid"

// aboutUsersWork reports whether a log line is about a job or a database. The error messages in such a line may come from a user's code,
// data or remote servers. So a diagnostic report must hide these messages.
func (l *line) aboutUsersWork() bool {
	event, _ := l.get("event")
	subject, _ := l.get("subject")
	return event == "job" || strings.HasPrefix(subject, "job ") || l.has("job") || l.has("database")
}

// A diagnostic report hides the text values of log attributes, because they may contain user data. These two lists name the exceptions.
// nameKeys lists the attributes whose values are names of objects, or fixed words of the program. errorKeys lists the attributes whose
// values are error messages. Even these values first pass through Scrub, which removes secrets.
var (
	nameKeys = strings.Fields(`node nodes other through from to owner lost address client range left right move last event subject kind status
		work release cluster user database table object name schedule file folder setting flag flags`)
	errorKeys = strings.Fields(`error reason cause detail tried`)
)

// number matches numbers, durations and the times of the log.
var number = regexp.MustCompile(`^(?:true|false|-?[\d.]+|-?(?:[\d.]+(?:h|m|s|ms|µs|ns))+|\d{4}-\d\d-\d\dT[\d:.+Z-]+)$`)

// valueBytesMax is the length at which the message and each attribute value of a log line are truncated.
const valueBytesMax = 8 << 10

// appendTo appends the line without secrets, in the text format of package slog.
func (l *line) appendTo(b []byte) []byte {
	if l.has(sessionKey) {
		return b
	}
	b = append(b, "time="+l.time+" level="+l.level...)
	b = appendAttr(b, "msg", ScrubMessage(l.message))
	for _, a := range l.attrs {
		value := Hidden
		switch {
		case slices.Contains(errorKeys, a.key):
			if !l.aboutUsersWork() {
				value = Scrub(a.value)
			}
		case a.key == "stack":
			value = stackOf(a.value)
		case a.key == "cluster":
			value = a.value // it looks like a key
		case slices.Contains(nameKeys, a.key):
			value = Scrub(a.value)
		case a.key != "panic" && number.MatchString(a.value):
			value = a.value
		}
		b = appendAttr(b, a.key, value)
	}
	return append(b, '\n')
}

func appendAttr(b []byte, key, value string) []byte {
	value = value[:min(len(value), valueBytesMax)]
	if quoted := strconv.Quote(value); value == "" || strings.ContainsAny(value, " =") || len(quoted) != len(value)+2 {
		value = quoted
	}
	return append(b, " "+key+"="+value...)
}

// stackLine matches a line of a stack trace of the Go runtime. It captures the line without the arguments of the call.
var stackLine = regexp.MustCompile(`^(?:(goroutine \d+ [^\[]*\[[\w ,.()]+\](?: \{job: \d+\})?:|created by \S+.*|\t\S+\.(?:go|s):\d+)|(\S+)\([0-9a-fx{}?_., ]*\)$)`)

// stackOf returns the functions and positions of a stack trace. It drops all other lines.
func stackOf(trace string) string {
	var b strings.Builder
	for text := range strings.SplitSeq(trace, "\n") {
		if m := stackLine.FindStringSubmatch(text); m != nil {
			b.WriteString(m[1] + m[2] + "\n")
		}
	}
	return b.String()
}

// tailBytes limits the lines that a Tail keeps.
const tailBytes = 1 << 20

// Tail keeps the last lines of a log in memory, with secrets removed. So a diagnostic report can include them regardless of where the log
// is written, and even if the disk hangs. It is safe for concurrent use. The zero value is ready for use.
type Tail struct {
	mu sync.Mutex
	// These two buffers hold the latest log lines. Lines are appended to the newer buffer. When it reaches half of tailBytes, it replaces
	// the older buffer, and an empty one takes its place.
	older, newer []byte
}

// Bytes returns the lines.
func (t *Tail) Bytes() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Concat(t.older, t.newer)
}

func (t *Tail) add(text []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.newer)+len(text) > tailBytes/2 {
		t.older, t.newer = t.newer, nil
	}
	t.newer = append(t.newer, text...)
}

// Handler returns a slog.Handler that passes records to out. It also copies the records of level Info and above to the Tail, even if out
// ignores them.
func (t *Tail) Handler(out slog.Handler) slog.Handler { return &tailHandler{tail: t, out: out} }

type tailHandler struct {
	tail  *Tail
	out   slog.Handler
	attrs []attr
}

// Enabled implements slog.Handler.
func (h *tailHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.out.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *tailHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := &tailHandler{h.tail, h.out.WithAttrs(attrs), slices.Clip(h.attrs)}
	for _, a := range attrs {
		c.attrs = append(c.attrs, attrOf(a))
	}
	return c
}

// WithGroup implements slog.Handler. The Tail does not show groups.
func (h *tailHandler) WithGroup(name string) slog.Handler {
	return &tailHandler{h.tail, h.out.WithGroup(name), h.attrs}
}

// Handle implements slog.Handler.
func (h *tailHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo {
		h.keep(r)
	}
	if !h.out.Enabled(ctx, r.Level) {
		return nil
	}
	return h.out.Handle(ctx, r)
}

const timeFormat = "2006-01-02T15:04:05.000Z07:00"

func (h *tailHandler) keep(r slog.Record) {
	for a := range r.Attrs {
		if a.Key == sessionKey {
			return // before any work, because each statement may cause such a line
		}
	}
	l := line{r.Time.Format(timeFormat), r.Level.String(), r.Message, slices.Clip(h.attrs)}
	for a := range r.Attrs {
		l.attrs = append(l.attrs, attrOf(a))
	}
	h.tail.add(l.appendTo(nil))
}

func attrOf(a slog.Attr) attr {
	v := a.Value.Resolve()
	if v.Kind() == slog.KindTime {
		return attr{a.Key, v.Time().Format(time.RFC3339)}
	}
	return attr{a.Key, v.String()}
}
