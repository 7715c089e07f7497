package txn

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
)

// TestPlantedFaults skips one step of the coordinator at a time. An assertion must stop the transaction before it sends anything, so
// the DB has no sender.
func TestPlantedFaults(t *testing.T) {
	ctx, key := t.Context(), []byte("k")
	db := NewDB(Config{Clock: hlc.NewClock(hlc.WallSource, 0)})
	defer db.Close()
	onePhase, parallel := (*committer).commitOnePhase, (*committer).commitParallel
	for _, c := range []struct {
		want   string
		plant  func(x *Txn)
		commit func(*committer, context.Context, hlc.Timestamp) error
	}{
		{"moves back", func(x *Txn) { moveReadTS(&x.meta, x.meta.ReadTS.Prev()) }, onePhase},
		{"below its snapshot", func(x *Txn) { x.meta.ReadTS++ }, parallel},
		{"lagging reads", func(x *Txn) { x.reading(Snapshot{}).noteLockedVersion(key, 1, 1) }, onePhase},
		{"unverified claims", func(x *Txn) { x.claims = []claim{{key: key}} }, parallel},
		{"unverified claims", func(x *Txn) { x.claims = []claim{{failure: ErrFinished}} }, onePhase},
		{"unverified claims", func(x *Txn) { x.bulk.first = 1 }, onePhase},
		{"has intents", func(x *Txn) { x.stored.addIntents([]kv.Op{{Key: key}}, &x.mem) }, onePhase},
		{"the buffer counts", func(x *Txn) { x.buf.index().Delete(bufferedWrite{key: key}) }, onePhase},
	} {
		x := db.Begin(Options{Isolation: kv.Serializable})
		require.NoError(t, x.Put(ctx, key, key))
		require.Contains(t, violation(func() {
			c.plant(x)
			_ = c.commit(&x.committer, ctx, 0)
		}), c.want)
	}
}

// violation returns the message of the assertion that fails in f, or "" if none does.
func violation(f func()) (message string) {
	defer func() {
		if p := recover(); p != nil {
			message = p.(*invariant.Violation).Message
		}
	}()
	f()
	return ""
}
