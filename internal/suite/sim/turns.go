package sim

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spanlite/spanlite/internal/suite/sim/history"
	"github.com/spanlite/spanlite/internal/suite/testcluster"
)

const (
	// turnCounters is the number of counters. Advisory locks guard the even ones, and rows of another table the odd ones.
	turnCounters = 8
	// turnMax is the longest time for which a client holds a lock. It exceeds the guarantee of a lock, and can span two fail-overs.
	turnMax = 8 * time.Second
)

// turnForms are the ways to hold the lock %[1]d: the statements before the read of its counter, and after the write.
var turnForms = [2][]struct{ before, after string }{{
	{"BEGIN ISOLATION LEVEL READ COMMITTED; SELECT pg_advisory_xact_lock(%[1]d)", "COMMIT"},
	{"BEGIN ISOLATION LEVEL READ COMMITTED; SELECT pg_advisory_xact_lock(%[1]d), pg_advisory_xact_lock_shared(-1)", "COMMIT"},
	{"SELECT pg_advisory_lock(%[1]d)", ""},
	{"SELECT pg_advisory_lock_shared(-1), pg_advisory_lock(%[1]d)", ""},
}, {
	{"BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM guards WHERE id = %[1]d FOR UPDATE", "COMMIT"},
	{"BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM guards WHERE id = %[1]d FOR NO KEY UPDATE", "COMMIT"},
}}

// turns is a workload in which only locks on other keys protect some counters. A client reads a counter, waits, and writes the next value. No value
// may be committed twice.
type turns struct {
	committed sync.Map // the keys are the pairs of a lock and a value
}

func (*turns) tables() (string, int) { return "turns", turnCounters }

func (*turns) setup(s *testcluster.Session) error {
	_, err := s.Exec(context.Background(), fmt.Sprintf(`CREATE TABLE turns (id int PRIMARY KEY, n int);
		INSERT INTO turns SELECT generate_series(0, %d), 0; CREATE TABLE guards (id int PRIMARY KEY); INSERT INTO guards SELECT id FROM turns`, turnCounters-1))
	return err
}

func (w *turns) step(cl *client) {
	defer func() {
		if _, err := cl.s.Exec(cl.ctx, "ROLLBACK; SELECT pg_advisory_unlock_all()"); err != nil {
			cl.s.Close(cl.ctx)
		}
	}()
	id := cl.rng.IntN(turnCounters)
	form := oneOf(cl.rng, turnForms[id%2]...)
	if _, err := cl.s.Exec(cl.ctx, fmt.Sprintf(form.before, id)); err != nil {
		return
	}
	n, err := cl.s.number(cl.ctx, fmt.Sprint("SELECT n FROM turns WHERE id = ", id))
	if err != nil {
		return
	}
	pause(cl.ctx, upTo(cl.rng, oneOf(cl.rng, thinkTime, thinkTime, turnMax)))
	_, err = cl.s.Exec(cl.ctx, fmt.Sprintf("UPDATE turns SET n = %d WHERE id = %d; %s", n+1, id, form.after))
	if cl.r.note(outcome(err)); err != nil {
		return
	}
	if _, twice := w.committed.LoadOrStore([2]int{id, n + 1}, true); twice {
		cl.r.anomaly("lost update", "at %s, node %d has committed %d under the lock %d a second time", time.Since(cl.r.began), cl.s.node, n+1, id)
	}
}

func (*turns) finish(*testcluster.Session) error { return nil }

func (*turns) check(history.Level) []history.Anomaly { return nil }
