package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// file is a writer that can block or fail.
type file struct {
	mu      sync.Mutex
	text    strings.Builder
	blocked chan struct{}
	err     error
}

func (f *file) Write(p []byte) (int, error) {
	if f.blocked != nil {
		<-f.blocked
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		f.text.Write(p[:1])
		return 1, f.err
	}
	return f.text.Write(p)
}

func (f *file) String() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.text.String()
}

var megabyte = slog.String("statement", strings.Repeat("x", 1<<20))

func TestBlockedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, problems := &file{blocked: make(chan struct{})}, new(file)
		l := New(out, slog.New(slog.NewTextHandler(problems, nil)))
		start, lines := time.Now(), 0
		for ; l.Admit(t.Context(), "eve") == nil; lines++ {
			l.Record("eve", "statement", megabyte)
		}
		require.Equal(t, stallMax, time.Since(start), "only the first caller waits")
		require.ErrorIs(t, l.Err(), ErrBlocked)
		require.Contains(t, problems.String(), "cannot be written")

		close(out.blocked)
		synctest.Wait()
		require.NoError(t, l.Admit(t.Context(), "eve"))
		require.NoError(t, l.Close())
		require.Equal(t, lines, strings.Count(out.String(), "\n"))
		require.Contains(t, problems.String(), "written again")
	})
}

func TestFailingFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("no space")
		out := &file{err: full}
		l := New(out, slog.New(slog.DiscardHandler))
		l.Record("eve", "first")
		l.Record("eve", "second")
		require.ErrorIs(t, l.Err(), full)
		out.mu.Lock()
		out.err = nil
		out.mu.Unlock()
		require.NoError(t, l.Close())
		require.Regexp(t, `^\{"time[^{]*"first"}\n\{"time[^{]*"second"}\n$`, out.String())
	})
}

func TestFloods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := new(file)
		l := New(out, slog.New(slog.DiscardHandler))
		const attempts = 2000
		for range attempts {
			l.Limited("attacker", slog.LevelWarn, "login refused", slog.String("user", strings.Repeat("\x01", 9000)))
		}
		l.Limited("another", slog.LevelWarn, "not hidden")
		time.Sleep(2 * tick) // virtual time
		text := out.String()
		require.Less(t, len(text), 70<<10)
		require.Contains(t, text, "not hidden")
		require.Contains(t, text, fmt.Sprintf(`"source":"attacker","count":%d`, attempts-strings.Count(text, "login refused")))

		start := time.Now()
		for range 70 {
			require.NoError(t, l.Admit(t.Context(), "eve"))
			l.Record("eve", "statement", megabyte)
		}
		require.Greater(t, time.Since(start), 15*time.Second)
		start = time.Now()
		require.NoError(t, l.Admit(t.Context(), "ann"))
		require.Zero(t, time.Since(start))
		require.NoError(t, l.Close())
	})
}
