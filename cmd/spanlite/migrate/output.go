package migrate

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// severity says what a finding means for the migration.
type severity string

const (
	// note is for information.
	note severity = "note"
	// difference stops the migration until it is removed or accepted.
	difference severity = "difference"
	// obstacle stops the migration until it is removed.
	obstacle severity = "obstacle"
)

// output prints lines, and a status that the next line replaces.
type output struct {
	w        io.Writer
	terminal bool
	// shown is the time of the last status or line. pending is true while a status is on the terminal.
	shown   time.Time
	pending bool
	// stoppers counts the findings that stop the migration.
	stoppers int
}

func (o *output) line(format string, args ...any) {
	o.clear()
	o.shown = time.Now()
	fmt.Fprintf(o.w, format+"\n", args...)
}

func (o *output) clear() {
	if o.pending {
		fmt.Fprint(o.w, "\r\x1b[K")
		o.pending = false
	}
}

// status shows what the command is doing. A file gets a line every few seconds.
func (o *output) status(format string, args ...any) {
	const terminalInterval, fileInterval, width = 100 * time.Millisecond, 5 * time.Second, 79
	switch since := time.Since(o.shown); {
	case o.terminal && since >= terminalInterval:
		fmt.Fprintf(o.w, "\r\x1b[K%.*s", width, fmt.Sprintf(format, args...))
		o.shown, o.pending = time.Now(), true
	case since >= fileInterval:
		o.line(format, args...)
	}
}

func (o *output) finding(s severity, format string, args ...any) {
	if s != note {
		o.stoppers++
	}
	o.line("  %-10s  %s", s, fmt.Sprintf(format, args...))
}

// progress estimates when a step will end.
type progress struct {
	out   *output
	verb  string
	began time.Time
	// first is the work that was done before the first report, such as that of an earlier run.
	first int64
}

func (p *progress) report(done, total int64, details ...string) {
	if p.began.IsZero() {
		p.began, p.first = time.Now(), done
	}
	text := p.verb + " " + bar(done, total, done-p.first, time.Since(p.began))
	p.out.status("%s", strings.Join(append([]string{text}, details...), ", "))
}

// bar draws the progress of a step that has done the recent part of its work in the elapsed time. The total is an estimate, so the
// bar never reaches its end.
func bar(done, total, recent int64, elapsed time.Duration) string {
	const width = 24
	share := min(float64(done)/float64(max(total, 1)), 0.99)
	filled := int(share * width)
	text := fmt.Sprintf("[%s%s] %2.0f%%", strings.Repeat("#", filled), strings.Repeat("-", width-filled), 100*share)
	if recent > total/50 && done < total { // less is no basis for an estimate
		left := time.Duration(float64(elapsed) * float64(total-done) / float64(recent))
		text += fmt.Sprintf(", %s left", max(left.Round(time.Second), time.Second))
	}
	return text
}
