package events

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
)

// output collects the lines of a Log, without their times.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, line, _ := bytes.Cut(b, []byte(" "))
	o.b.Write(line)
	return len(b), nil
}

func (o *output) take() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	defer o.b.Reset()
	return o.b.String()
}

func newLog(t *testing.T, level slog.Level) (*Log, *output) {
	o, j := new(output), NewJournal()
	j.SetNode(1)
	l := NewLog(slog.NewTextHandler(o, &slog.HandlerOptions{Level: level}), j, "n1")
	t.Cleanup(l.Close)
	return l, o
}

func TestLineAndEvent(t *testing.T) {
	l, o := newLog(t, slog.LevelWarn)
	l.Logger().With("took", 1500*time.Millisecond+1).Warn("slow", About(Disk, keys.RangeID(7)), "error", error(nil))
	l.Logger().Info("below the level\x00\xff", About(Node, nil))
	l.Logger().Error("no event")
	l.Witness().Warn("recorded elsewhere", About(Node, keys.NodeID(2)))
	require.Equal(t, `level=WARN msg=slow node=n1 took=1.5s event=disk subject=r7
level=ERROR msg="no event" node=n1
level=WARN msg="recorded elsewhere" node=n1 event=node subject=n2
`, o.take())
	var got []string
	list, _ := l.journal.unwritten()
	for _, e := range list {
		got = append(got, fmt.Sprintf("%s %s %s %s %s", e.Node, e.Severity, e.Kind, e.Subject, e.Message))
	}
	require.Equal(t, []string{"n1 warning disk r7 slow (took: 1.5s)", "n1 info node n1 below the level"}, got)
}

func TestRepetitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, o := newLog(t, slog.LevelInfo)
		for i := range 3600 {
			l.Logger().Warn("again", "i", i)
			time.Sleep(time.Second + time.Microsecond)
		}
		time.Sleep(3 * time.Hour)
		l.Logger().Warn("again")
		require.Equal(t, `level=WARN msg=again node=n1 i=0
level=WARN msg=again node=n1 i=299 repeated=299
level=WARN msg=again node=n1 i=899 repeated=600
level=WARN msg=again node=n1 i=2099 repeated=1200
level=WARN msg=again node=n1 i=3599 repeated=1500
level=WARN msg=again node=n1
`, o.take())
	})
}

func TestFloods(t *testing.T) {
	l, o := newLog(t, slog.LevelInfo)
	for i := range 10_000 {
		l.Logger().Info(fmt.Sprint("table ", i), About(Schema, i), userKey, "eve")
	}
	require.Equal(t, eventsPerPeriod, strings.Count(o.take(), "\n"))
	l.Logger().Info("another user", About(Schema, "t"), userKey, "root")
	require.Contains(t, o.take(), "another user")

	for i := range 10_000 {
		l.Logger().Info(fmt.Sprint("variable ", i))
	}
	require.LessOrEqual(t, len(l.limiter.periods), topicsMax+1)
	l.Logger().Error("worse")
	require.Contains(t, o.take(), "worse")
	l.Close()
	require.Contains(t, o.take(), `msg="table 9999" node=n1 event=schema subject=9999 user=eve repeated=9950`)
}

// failingDB has no quorum until err is nil.
type failingDB struct {
	catalog.DB
	err     error
	written int
}

func (db *failingDB) Send(_ context.Context, b *kv.Batch) error {
	if db.err == nil {
		db.written += len(b.Ops)
	}
	return db.err
}

func TestEventsWaitForQuorum(t *testing.T) {
	j, db := NewJournal(), &failingDB{err: errors.New("no quorum")}
	j.add(Event{Kind: Node})
	for range 10 * pendingPerKind {
		j.add(Event{Kind: Schema})
	}
	_, err := j.Flush(t.Context(), db)
	require.Error(t, err)
	db.err = nil
	for range 2 {
		_, err = j.Flush(t.Context(), db)
		require.NoError(t, err)
		require.Equal(t, 1+pendingPerKind, db.written)
	}
}

func TestRetention(t *testing.T) {
	now := time.Now()
	rows := []row{{Kind: Node, Time: now.Add(-keptFor)}, {Kind: Node, Time: now.Add(-time.Hour)}}
	for i := range keptPerKind + 1 {
		rows = append(rows, row{Kind: Schema, Time: now.Add(time.Duration(i))})
	}
	kept, expired := retain(rows, now)
	require.Equal(t, []row{rows[0], rows[2]}, expired)
	require.Len(t, kept, keptPerKind+1)
}

// TestFloodKeepsEventsOfOthers checks the events in memory and the stored ones.
func TestFloodKeepsEventsOfOthers(t *testing.T) {
	j, now := NewJournal(), time.Now()
	var rows []row
	for i := range 2 * keptPerKind {
		r := slog.NewRecord(now, slog.LevelInfo, fmt.Sprint(i), 0)
		if i < 3 {
			r.Add(About(Role, "admin"), userKey, "root")
		} else {
			r.Add(About(Role, "eve"), userKey, "eve")
		}
		j.add(eventOf(r))
		rows = append(rows, row{Event: eventOf(r)})
	}
	pending, _ := j.unwritten()
	kept, _ := retain(rows, now)
	require.Len(t, pending, pendingPerKind)
	require.Len(t, kept, keptPerKind)
	for i := range 3 {
		require.Equal(t, rows[i].Message, pending[i].Message)
		require.Equal(t, rows[i], kept[i])
	}
	require.Equal(t, rows[len(rows)-pendingPerKind+3].Message, pending[3].Message)
	require.Equal(t, rows[len(rows)-keptPerKind+3:], kept[3:])
}
