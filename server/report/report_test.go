package report

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestScrub(t *testing.T) {
	for text, want := range map[string]string{
		"dial tcp 10.0.0.1:7433: connection refused":       "dial tcp 10.0.0.1:7433: connection refused",
		"the node's disk isn't there":                      "the node's disk isn't there",
		"read at 1798305731.123456789012345678 is too old": "read at 1798305731.123456789012345678 is too old",
		`invalid input for type integer: "hu"sh"`:          "invalid input for type integer: [hidden]",
		`cut off: "hush`:                                      "cut off: [hidden]",
		"bad value 'it''s hush' here":                         "bad value [hidden] here",
		"Key (a, b)=(1, hu) sh) already exists.":              "Key (a, b)=[hidden]",
		"open s3://key:hush@bucket/x?AWS_SECRET=hush: denied": "open s3://[hidden] denied",
		"connect host=a password=hush user=b":                 "connect host=a password=[hidden] user=b",
		"key 89000000680000000168757368 exists":               "key [hidden] exists",
		"r5:{89000000680000000168757368-ff} [n1] gen 2":       "r5:{[hidden]-ff} [n1] gen 2",
		"split at /Table/104/1/68757368":                      "split at /Table/104/1/[hidden]",
	} {
		require.Equal(t, want, Scrub(text))
	}
}

func writeLines(log *slog.Logger) {
	log = log.With("node", "n1")
	log.Info("run 'spanlite init'", "took", 1500*time.Millisecond, "bytes", 12, "unknown", "hush")
	log.Warn("read", "error", errors.New("key \"hush\"\nis gone"))
	log.Info("statement", "pid", 7, "statement", "SELECT 'hush'")
	log.With("subject", "job 4").Warn("failed", "error", "a trigger says hush")
	log.Error("bug", "panic", 4711)
}

var anyTime = regexp.MustCompile(`time=\S+ |took=\S+ `)

const wantLines = `level=INFO msg="run 'spanlite init'" node=n1 bytes=12 unknown=[hidden]
level=WARN msg=read node=n1 error="key [hidden]\nis gone"
level=WARN msg=failed node=n1 subject="job 4" error=[hidden]
level=ERROR msg=bug node=n1 panic=[hidden]
`

// TestLog checks that the tail in memory and the files of both formats lose the same secrets.
func TestLog(t *testing.T) {
	var tail Tail
	writeLines(slog.New(tail.Handler(slog.DiscardHandler)))
	require.Equal(t, wantLines, anyTime.ReplaceAllString(string(tail.Bytes()), ""))

	var text, json strings.Builder
	writeLines(slog.New(slog.NewTextHandler(&text, nil)))
	writeLines(slog.New(slog.NewJSONHandler(&json, nil)))
	path := filepath.Join(t.TempDir(), "log")
	require.NoError(t, os.WriteFile(path+".1", []byte(text.String()), 0o600))
	require.NoError(t, os.WriteFile(path, []byte(json.String()+"stray hush\npanic: bad \"hush\"\n"+string(debug.Stack())+"time=1 level=INFO msg=hush"), 0o600))
	got, err := ReadLog(path)
	require.NoError(t, err)
	crash, ok := strings.CutPrefix(anyTime.ReplaceAllString(string(got), ""), wantLines+wantLines)
	require.True(t, ok, "%s", got)
	require.Regexp(t, `^panic: bad \[hidden\]\ngoroutine \d+ \[running\]:\nruntime/debug.Stack\n\t\S+stack.go:\d+\n\S+report.TestLog\n`, crash)
	require.NotContains(t, crash, "hush")
	require.NotContains(t, crash, "0x")
}

func TestTailIsBounded(t *testing.T) {
	var tail Tail
	log := slog.New(tail.Handler(slog.DiscardHandler))
	for i := range 1500 {
		log.Info("line", strings.Repeat("k", 1000), i)
	}
	require.InDelta(t, tailBytes*3/4, len(tail.Bytes()), tailBytes/4)
	require.True(t, strings.HasSuffix(string(tail.Bytes()), "=1499\n"))
}

func FuzzCleanLog(f *testing.F) {
	f.Add(`time=1 level=INFO msg="a b" error=x`)
	f.Add(`{"time":"1","level":"INFO","msg":"a","x":{"y":1}}`)
	f.Fuzz(func(_ *testing.T, log string) { cleanLog(log) })
}

// TestCollect checks that a part that hangs or fails does not cost the others.
func TestCollect(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	release := make(chan struct{})
	defer close(release)
	started := 0
	spawn := func(f func(context.Context)) {
		if started++; started > 1 {
			f(t.Context())
			return
		}
		wg.Go(func() { f(t.Context()) })
	}
	files := Collect(ctx, spawn, []Part{
		{"hangs", func(context.Context) (any, error) { <-release; return nil, nil }},
		{"fails", func(context.Context) (any, error) { return nil, errors.New(`no "hush"`) }},
		{"json", func(context.Context) (any, error) { cancel(); return 1, nil }},
	})
	require.Equal(t, []File{{"hangs", nil, "it was not ready in time"}, {"fails", nil, "no [hidden]"}, {"json", []byte("1\n"), ""}}, files)
}
