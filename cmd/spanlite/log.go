package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/spanlite/spanlite/server/logfile"
)

// logOptions has the flags for the log of a node.
type logOptions struct {
	level, format, file string
	fileBytes           byteSize
	keep                int
}

func (o *logOptions) addFlags(f *pflag.FlagSet) {
	o.fileBytes = 100e6
	f.StringVar(&o.level, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&o.format, "log-format", "text", "text or json")
	f.StringVar(&o.file, "log-file", "", "file for the log (default: standard error)")
	f.Var(&o.fileBytes, "log-file-size", "size at which --log-file is renamed to FILE.1 and a new one begins; 0 for never")
	f.IntVar(&o.keep, "log-file-keep", 5, "number of renamed log files that are kept")
}

func (o *logOptions) validate(f *pflag.FlagSet) error {
	switch {
	case o.file == "" && (f.Changed("log-file-size") || f.Changed("log-file-keep")):
		return errors.New("--log-file-size and --log-file-keep need --log-file")
	case o.keep < 0:
		return errors.New("--log-file-keep must not be negative")
	}
	_, err := newLogger(o.level, o.format)
	return err
}

func (o *logOptions) limits() logfile.Limits {
	return logfile.Limits{Bytes: int64(o.fileBytes), Keep: o.keep}
}

// outputPatience is how long the process waits for a blocked log, standard output or standard error.
const outputPatience = 3 * time.Second

// processLog is the log of a node's process. Only flush and close wait for the file or for standard error.
type processLog struct {
	*slog.Logger
	level slog.LevelVar
	// node is the name of the node in the lines of the process.
	node  atomic.Pointer[string]
	queue *logfile.Queue
	// out belongs to the goroutine of the queue.
	out logOutput
}

// openLog opens the log. The caller must close it.
func openLog(o logOptions, node string) (*processLog, error) {
	l := new(processLog)
	l.node.Store(&node)
	direct, err := newLoggerTo(&l.out, slog.LevelWarn, o.format)
	if err != nil {
		return nil, err
	}
	if o.file != "" {
		// The runtime writes the stacks of a crash to the current file, in addition to standard error.
		copyCrashes := func(f *os.File) { _ = debug.SetCrashOutput(f, debug.CrashOptions{}) }
		if l.out.file, err = logfile.Open(o.file, o.limits(), copyCrashes); err != nil {
			return nil, fmt.Errorf("--log-file: %w", err)
		}
	}
	l.queue = logfile.NewQueue(&l.out, func(dropped int) {
		direct.Warn("lines of the log were dropped, because its file or pipe was blocked or too slow; check it, or log fewer statements",
			"node", *l.node.Load(), "dropped", dropped)
	})
	// The format has been checked above.
	ordinary, _ := newLoggerTo(l.queue.Ordinary(), &l.level, o.format)
	urgent, _ := newLoggerTo(l.queue.Urgent(), &l.level, o.format)
	l.Logger = slog.New(byUrgency{ordinary.Handler(), urgent.Handler()})
	l.adopt(o)
	return l, nil
}

// own returns the logger for the lines of the process. It names the node as the node does.
func (l *processLog) own() *slog.Logger { return l.With("node", *l.node.Load()) }

// adopt applies the level and the limits of valid options.
func (l *processLog) adopt(o logOptions) {
	level, _ := parseLevel(o.level)
	l.level.Set(level)
	l.withFile(func(f *logfile.File) { f.SetLimits(o.limits()) })
}

func (l *processLog) reopen() {
	l.withFile(func(f *logfile.File) {
		if err := f.Reopen(); err != nil {
			l.own().Warn("the log file cannot be reopened; the previous one stays in use", "error", err)
		}
	})
}

// withFile calls do after the lines that wait now, if the log has a file. It does not wait.
func (l *processLog) withFile(do func(*logfile.File)) {
	if f := l.out.file; f != nil {
		l.queue.Do(func() { do(f) })
	}
}

// flush waits until the present lines are written, but at most for outputPatience.
func (l *processLog) flush() {
	done := make(chan struct{})
	l.queue.Do(func() { close(done) })
	awaitOutput(done)
}

// close writes the lines that wait, but gives up after patience. The process must then exit, which closes the file.
func (l *processLog) close(patience time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_ = l.queue.Close(ctx) // there is no place to report the error
}

// logOutput is the destination of the log. Its writes can block.
type logOutput struct {
	// file is nil if the log goes to standard error. failing is true while writes to the file fail.
	file    *logfile.File
	failing bool
}

// Write writes a line. If the file does not accept it, for example on a full disk, the line goes to standard error.
func (o *logOutput) Write(line []byte) (int, error) {
	if o.file == nil {
		return os.Stderr.Write(line)
	}
	n, err := o.file.Write(line)
	if err != nil && !o.failing {
		fmt.Fprintf(os.Stderr, "spanlite: --log-file: %v\n", err)
	}
	o.failing = err != nil
	if n < len(line) {
		return os.Stderr.Write(line)
	}
	return n, nil
}

// byUrgency is a slog.Handler that passes warnings and errors to urgent, and other records to ordinary.
type byUrgency struct{ ordinary, urgent slog.Handler }

// Enabled implements slog.Handler. Both handlers have the same level.
func (h byUrgency) Enabled(ctx context.Context, level slog.Level) bool {
	return h.ordinary.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h byUrgency) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		return h.urgent.Handle(ctx, r)
	}
	return h.ordinary.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h byUrgency) WithAttrs(attrs []slog.Attr) slog.Handler {
	return byUrgency{h.ordinary.WithAttrs(attrs), h.urgent.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h byUrgency) WithGroup(name string) slog.Handler {
	return byUrgency{h.ordinary.WithGroup(name), h.urgent.WithGroup(name)}
}

// tryPrint prints a text that is no line of the log. It gives up after outputPatience, because f may be a full pipe. The write then
// remains until the pipe has room or the process exits.
func tryPrint(f *os.File, text string) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		fmt.Fprint(f, text)
	}()
	awaitOutput(done)
}

func awaitOutput(done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(outputPatience):
	}
}

// newLogger returns a logger that writes to standard error.
func newLogger(level, format string) (*slog.Logger, error) {
	l, err := parseLevel(level)
	if err != nil {
		return nil, err
	}
	return newLoggerTo(os.Stderr, l, format)
}

func newLoggerTo(w io.Writer, level slog.Leveler, format string) (*slog.Logger, error) {
	opts := &slog.HandlerOptions{Level: level}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return nil, fmt.Errorf("--log-format=%s: want text or json", format)
}

func parseLevel(text string) (level slog.Level, err error) {
	if level.UnmarshalText([]byte(text)) != nil {
		return 0, fmt.Errorf("--log-level=%s: want debug, info, warn or error", text)
	}
	return level, nil
}
