package observe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

// TestWaitIsReportedAfterThreshold passes the time as an argument, and needs no goroutine of a watch.
func TestWaitIsReportedAfterThreshold(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(ms time.Duration) time.Time { return start.Add(ms * time.Millisecond) }
	st := &watchedStatement{start: start, threshold: time.Second}
	waits := []*WaitInfo{{Key: keys.Key("k"), Since: at(600)}}

	require.Nil(t, st.update(waits, at(1000)), "the statement is old enough, but its wait is not")
	require.Equal(t, at(1600), st.due)
	require.Nil(t, st.update(nil, at(1600)))
	require.Same(t, waits[0], st.update(waits, at(1850)), "one missing answer does not end the wait")
	require.Equal(t, at(600), st.since)

	require.Nil(t, st.update(nil, at(2100)))
	require.Nil(t, st.update(nil, at(2350)))
	require.Empty(t, st.key, "two missing answers end it")

	waits[0].Since = at(-5000)
	require.Same(t, waits[0], st.update(waits, at(3000)))
	require.Equal(t, start, st.since, "a wait cannot begin before its statement, whatever the other clock says")
}

func TestQueueText(t *testing.T) {
	w := &WaitInfo{Waiter: TxnRef{PID: 3}, Blockers: []BlockerRef{{PID: 1}, {PID: 2, Waiting: true}}}
	require.Equal(t, "Process holding the lock: 1. Wait queue: 2, 3.", queueText(w))
	w.Blockers[1].Waiting = false
	require.Equal(t, "Processes holding the lock: 1, 2. Wait queue: 3.", queueText(w))
}
