package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// fill takes all the memory that a session can get, in steps of 1 MB.
func fill(t *testing.T, session *memory.Pool) int64 {
	m := session.NewAccount()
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
	require.Panics(t, func() { memory.NewPool(0) })
	require.Panics(t, func() { (*memory.Pool)(nil).NewAccount() })
}

// TestMemoryShares lets sessions take and keep all the memory they can get. A session of another role must still get a large
// part, and small statements must succeed for every role.
func TestMemoryShares(t *testing.T) {
	const limit = 256 << 20
	node := memory.NewPool(limit)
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
		for _, role := range []*memory.Pool{greedy, other} {
			m := role.SessionShare().NewAccount()
			if err := m.Grow(100 << 10); err != nil {
				t.Fatalf("small statement %d: %v", i, err)
			}
			m.Close()
		}
	}
}

// TestValuesAreCounted creates large values in a session. They must count as long as they are referenced.
func TestValuesAreCounted(t *testing.T) {
	session := memory.NewPool(64 << 20).RoleShare().SessionShare()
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
	node := memory.NewPool(limit)
	role := node.RoleShare()
	var sessions []*memory.Pool
	for range 50 {
		s := role.SessionShare()
		if s.Room(each) == nil {
			sessions = append(sessions, s)
		}
	}
	if len(sessions) == 0 || len(sessions)*each > limit {
		t.Errorf("%d sessions got %d of %d bytes each", len(sessions), each, limit)
	}
	m := sessions[0].NewAccount()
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

// TestTree shows what each step takes from a node of 64 MiB. Two sessions belong to one role, and a third one to another.
func TestTree(t *testing.T) {
	const kB, mB = 1 << 10, 1 << 20
	node := memory.NewPool(64 * mB)
	open := func(role uint32) *memory.Account {
		session, leave := node.Join(role)
		t.Cleanup(leave)
		return session.NewAccount()
	}
	first, second, other := open(1), open(1), open(2)
	idle, limited := open(3).WithFree(64*kB), open(3).WithLimit(kB)
	for _, step := range []struct {
		what    string
		do      func(int64) error
		bytes   int64
		refused bool
		used    int64
	}{
		{"free bytes need no pool", idle.Grow, 64 * kB, false, 0},
		{"an own limit applies first", limited.Grow, 2 * kB, true, 0},
		{"the first block is small", first.Grow, 1, false, 16 * kB},
		{"a session gets half of the 56 MiB outside of the reserve", first.Reset, 28 * mB, false, 28 * mB},
		{"and no more", first.Grow, 1, true, 28 * mB},
		{"the next one gets half of the rest", second.Grow, 14 * mB, false, 42 * mB},
		{"their role has reached three quarters", open(1).Grow, 2 * mB, true, 42 * mB},
		{"another role still has room", other.Grow, 7 * mB, false, 49 * mB},
		{"an account keeps one block to spare", first.Grow, -28 * mB, false, 21*mB + 256*kB},
		{"until it is reset", first.Reset, 0, false, 21 * mB},
	} {
		require.Equal(t, step.refused, step.do(step.bytes) != nil, step.what)
		require.Equal(t, step.used, node.Used(), step.what)
	}
}

func TestLimit(t *testing.T) {
	const mb = 1 << 20
	node := memory.NewPool(100 * mb)
	session := func(role uint32) *memory.Account {
		p, leave := node.Join(role)
		t.Cleanup(leave)
		p.Limit(6, 10)
		return p.NewAccount()
	}
	a, b := session(1), session(1)
	require.NoError(t, a.Grow(6*mb))
	require.Error(t, a.Grow(1), "the limit of the session")
	require.EqualValues(t, 4*mb, b.Available())
	require.NoError(t, b.Grow(4*mb))
	require.Error(t, b.Grow(1), "the limit of the role")
	require.NoError(t, session(1).Grow(mb/2), "small statements still run")
	require.NoError(t, session(2).Grow(6*mb))
}

// TestAvailableLeavesRoom lets the sessions of a role grow in turn, until nothing is available. Each must then still get the block for one
// more batch, because it spills only after this batch.
func TestAvailableLeavesRoom(t *testing.T) {
	const block = 256 << 10
	role := memory.NewPool(120 << 20).RoleShare()
	accounts := make([]*memory.Account, 20)
	for i := range accounts {
		accounts[i] = role.SessionShare().NewAccount()
	}
	for i := 0; accounts[i].Available() >= block; i = (i + 1) % len(accounts) {
		require.NoError(t, accounts[i].Grow(block))
	}
	for _, a := range accounts {
		require.NoError(t, a.Grow(block))
	}
}
