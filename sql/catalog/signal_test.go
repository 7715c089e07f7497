package catalog

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

// TestLeavingUsersWakeNoStatement counts the wake-ups of a statement that waits behind a table lock.
func TestLeavingUsersWakeNoStatement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := &Table{rt: &tableRuntime{locks: newTableLocks()}}
		table.rt.users[UseRead].Store(100)
		lock, checks := table.Lock(UseRead, kv.TxnMeta{}, nil), 0
		done := make(chan error)
		go func() { done <- table.AwaitUsers(t.Context(), Users{From: UseRead}, Waiter{}) }()
		go func() {
			done <- table.rt.locks.unlocked.await(t.Context(), func() bool { checks++; return table.Admits(new(Locks), UseRead) })
		}()
		for range 100 {
			synctest.Wait()
			table.rt.end(UseRead)
		}
		require.NoError(t, <-done)
		lock.Unlock(0)
		require.NoError(t, <-done)
		require.Equal(t, 2, checks)
	})
}
