package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
)

// The runtime writes the report of a crash to standard error, and to one more file. This is --log-file if there is one, and otherwise
// a file in the store. The next process passes the report to its node, which looks for the job that was at fault.

// crashFile is the name of the file in the store.
const crashFile = "crash.txt"

// crashBytesMax limits how much of the end of a file is read. A report has the stacks of all goroutines.
const crashBytesMax = 64 << 20

// lastCrash returns the end of the file to which the previous process has reported its crash, or nil if it has not crashed. The caller
// must not have written the log yet.
func lastCrash(o *startOptions) []byte {
	path := o.log.file
	if path == "" && !o.cfg.Gateway {
		path = filepath.Join(o.cfg.StoreDir, crashFile)
	}
	// The log may be a pipe, on which Open would block.
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	tail := func(n int64) []byte {
		b, _ := io.ReadAll(io.NewSectionReader(f, max(info.Size()-n, 0), n)) // an incomplete report names no job
		return b
	}
	// A report ends with the place of a call, which is indented, or with registers. No line of the log looks like these.
	end := bytes.TrimRight(tail(4<<10), "\n")
	if last := end[bytes.LastIndexByte(end, '\n')+1:]; !bytes.HasPrefix(last, []byte("\t")) && !bytes.Contains(last, []byte("    0x")) {
		return nil
	}
	return tail(crashBytesMax)
}

// reportCrashes makes the runtime report crashes to an empty file in the store, unless there is a log file.
func reportCrashes(o *startOptions) {
	if o.log.file != "" || o.cfg.Gateway || o.cfg.StoreDir == "" {
		return
	}
	f, err := os.OpenFile(filepath.Join(o.cfg.StoreDir, crashFile), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return // the node reports the problem of its store
	}
	defer f.Close()
	_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // it duplicates the descriptor
}
