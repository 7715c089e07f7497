package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"sync/atomic"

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

// processLog is the log of a node's process.
type processLog struct {
	*slog.Logger
	level slog.LevelVar
	// file is nil if the log goes to standard error. failing is true while writes to the file fail.
	file    *logfile.File
	failing atomic.Bool
}

// openLog opens the log. The caller must close it.
func openLog(o logOptions) (l *processLog, err error) {
	l = new(processLog)
	if l.Logger, err = newLoggerTo(l, &l.level, o.format); err != nil {
		return nil, err
	}
	if o.file != "" {
		// The runtime writes the stacks of a crash to the current file, in addition to standard error.
		copyCrashes := func(f *os.File) { _ = debug.SetCrashOutput(f, debug.CrashOptions{}) }
		if l.file, err = logfile.Open(o.file, o.limits(), copyCrashes); err != nil {
			return nil, fmt.Errorf("--log-file: %w", err)
		}
	}
	l.adopt(o)
	return l, nil
}

// adopt applies the level and the limits of valid options.
func (l *processLog) adopt(o logOptions) {
	level, _ := parseLevel(o.level)
	l.level.Set(level)
	if l.file != nil {
		l.file.SetLimits(o.limits())
	}
}

// Write writes a line. If the file does not accept it, for example on a full disk, the line goes to standard error.
func (l *processLog) Write(line []byte) (int, error) {
	if l.file == nil {
		return os.Stderr.Write(line)
	}
	n, err := l.file.Write(line)
	if failed := l.failing.Swap(err != nil); err != nil && !failed {
		fmt.Fprintf(os.Stderr, "spanlite: --log-file: %v\n", err)
	}
	if n < len(line) {
		return os.Stderr.Write(line)
	}
	return n, nil
}

func (l *processLog) reopen() error {
	if l.file == nil {
		return nil
	}
	return l.file.Reopen()
}

func (l *processLog) close() {
	if l.file != nil {
		_ = l.file.Close() // each write has already reported its own error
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
