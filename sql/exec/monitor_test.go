package exec_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// fill takes all the memory that a session can get, in steps of 1 MB.
func fill(t *testing.T, session *exec.Pool) int64 {
	m := exec.NewMonitor(session, 0)
	for {
		if err := m.Grow(1 << 20); err != nil {
			if sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
				t.Fatal(err)
			}
			return m.Used()
		}
	}
}

func TestMemoryAlwaysHasALimit(t *testing.T) {
	require.Panics(t, func() { exec.NewPool(0) })
	require.Panics(t, func() { exec.NewMonitor(nil, 0) })
}

// TestMemoryShares lets sessions take and keep all the memory they can get. A session of another role must still get a large
// part, and small statements must succeed for every role.
func TestMemoryShares(t *testing.T) {
	const limit = 256 << 20
	node := exec.NewPool(limit)
	greedy, other := node.RoleShare(), node.RoleShare()
	if got := fill(t, greedy.SessionShare()); got > limit/2 {
		t.Errorf("one session got %d of %d bytes", got, limit)
	}
	for range 20 {
		fill(t, greedy.SessionShare())
	}
	if got := fill(t, other.SessionShare()); got < limit/50 {
		t.Errorf("a session of another role got only %d bytes", got)
	}
	for i := range 50 {
		for _, role := range []*exec.Pool{greedy, other} {
			m := exec.NewMonitor(role.SessionShare(), 0)
			if err := m.Grow(100 << 10); err != nil {
				t.Fatalf("small statement %d: %v", i, err)
			}
			m.Close()
		}
	}
}

// TestValuesAreCounted creates large values in a session. They must count as long as they are referenced.
func TestValuesAreCounted(t *testing.T) {
	session := exec.NewPool(64 << 20).RoleShare().SessionShare()
	for range 200 { // garbage
		b := make([]byte, 1<<20)
		if err := session.Made(&b[0], 1<<20); err != nil {
			t.Fatal(err)
		}
	}
	var kept [][]byte
	var err error
	for err == nil && len(kept) < 64 {
		b := make([]byte, 1<<20)
		kept = append(kept, b)
		err = session.Made(&b[0], 1<<20)
	}
	if sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
		t.Errorf("%d MB were kept: %v", len(kept), err)
	}
	session.Forget()
	if session.Used() != 0 {
		t.Errorf("%d bytes are still counted", session.Used())
	}
}

// TestRoomIsTaken lets many sessions make large values at the same time. Together they must stay within the limit of the node.
func TestRoomIsTaken(t *testing.T) {
	const limit, each = 256 << 20, 20 << 20
	node := exec.NewPool(limit)
	role := node.RoleShare()
	var sessions []*exec.Pool
	for range 50 {
		s := role.SessionShare()
		if s.Room(each) == nil {
			sessions = append(sessions, s)
		}
	}
	if len(sessions) == 0 || len(sessions)*each > limit {
		t.Errorf("%d sessions got %d of %d bytes each", len(sessions), each, limit)
	}
	m := exec.NewMonitor(sessions[0], 0)
	if err := m.Grow(each); err != nil {
		t.Errorf("room for a value that was not made is lost: %v", err)
	}
	m.Close()
	for _, s := range sessions {
		s.Forget()
	}
	if node.Used() != 0 {
		t.Errorf("%d bytes are still counted", node.Used())
	}
}
