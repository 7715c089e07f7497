package replica

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/raftgroup"
)

// TestApplyRemembersCommits checks that a replica remembers the commits in the commands that it applies. After a restart, it must
// know since when its memory is complete.
func TestApplyRemembersCommits(t *testing.T) {
	e := openEngine(t, vfs.NewMem())
	defer e.Close()
	create(t, e)
	r := openReplica(t, e, 1, Hooks{})
	at := raftgroup.InitialIndex
	now := r.Clock().Now()
	commit := func(r *Replica, id byte, term raftgroup.Term) error {
		c := put(e, string(id), 5, "x")
		c.trigger = appendOutcomes(nil, []outcome.Commit{{ID: kv.TxnID{id}, TS: 5, At: now}})
		return r.Apply([]raftgroup.Entry{{Index: at + 1, Term: term, Data: c.encode(nil)}})
	}
	require.NoError(t, commit(r, 'a', 6))
	at++
	got, ok := r.Outcomes().Get(kv.TxnID{'a'})
	require.True(t, ok)
	require.Equal(t, outcome.Outcome{ID: kv.TxnID{'a'}, TS: 5, At: now}, got)
	require.True(t, r.Outcomes().Knows(kv.TxnID{'b'}, now))

	// A rejected command is not a commit.
	require.NoError(t, commit(r, 'c', 7))
	at++
	_, ok = r.Outcomes().Get(kv.TxnID{'c'})
	require.False(t, ok)

	// The state does not contain the ids of committed transactions.
	later := openReplica(t, e, 1, Hooks{})
	_, ok = later.Outcomes().Get(kv.TxnID{'a'})
	require.False(t, ok)
	require.False(t, later.Outcomes().Knows(kv.TxnID{'a'}, 1), "a clock starts above all that it had read before")
	require.True(t, later.Outcomes().Knows(kv.TxnID{'a'}, later.Clock().Now()))
	require.NoError(t, commit(later, 'd', 7))

	bad := put(e, "e", 5, "x")
	bad.term, bad.trigger = 7, []byte("no outcomes")
	require.Error(t, later.Apply([]raftgroup.Entry{{Index: at + 2, Term: 7, Data: bad.encode(nil)}}))
}

// TestSnapshotBoundsOutcomes checks since when the receiver of a Raft snapshot knows all commits. It must not deny a commit that the
// snapshot contains, even if the commit is ahead of its clock. It must be able to deny every later attempt.
func TestSnapshotBoundsOutcomes(t *testing.T) {
	const maxOffset = 250 * time.Millisecond
	e, other := openEngine(t, vfs.NewMem()), openEngine(t, vfs.NewMem())
	defer e.Close()
	defer other.Close()
	create(t, e)
	from, to := openReplica(t, e, 1, Hooks{}), openReplica(t, other, 2, Hooks{})
	to.Clock().SetMaxOffset(maxOffset)
	sent := to.Clock().Now().Add(maxOffset / 2)
	c := put(e, "a", 5, "x")
	c.trigger = appendOutcomes(nil, []outcome.Commit{{ID: kv.TxnID{'a'}, TS: 5, At: sent}})
	require.NoError(t, from.Apply([]raftgroup.Entry{{Index: raftgroup.InitialIndex + 1, Term: c.term, Data: c.encode(nil)}}))

	sendSnapshot(t, from, to)
	require.False(t, to.Outcomes().Knows(kv.TxnID{'a'}, sent))
	require.True(t, to.Outcomes().Knows(kv.TxnID{'b'}, sent.Next()))
}

// sendSnapshot applies a Raft snapshot of one replica to another.
func sendSnapshot(t *testing.T, from, to *Replica) raftgroup.SnapshotMeta {
	src, err := from.CreateSnapshot()
	require.NoError(t, err)
	defer src.Close()
	var files []string
	for n := 0; ; n++ {
		name := fmt.Sprintf("in-%d.sst", n)
		f, err := to.Engine().FS().Create(name, vfs.WriteCategoryUnspecified)
		require.NoError(t, err)
		err = src.WriteFile(n, f)
		require.NoError(t, f.Close())
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		files = append(files, name)
	}
	require.NoError(t, to.Engine().FS().MkdirAll("tmp", 0o755))
	require.NoError(t, to.ApplySnapshot(src.Meta(), files))
	return src.Meta()
}
