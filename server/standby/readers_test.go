package standby

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/job"
)

// TestLostSubscriptionStaysPaused promotes b by force, and then switches back to a. The subscription may lack changes, so neither cluster
// may own its job.
func TestLostSubscriptionStaysPaused(t *testing.T) {
	j := &job.Job{ID: 1, Kind: job.Subscription, Status: job.Running, Cluster: "a"}
	require.NoError(t, catalogtest.New(1).Run(t.Context(), func(ctx context.Context, txn catalog.Txn) error {
		require.NoError(t, txn.Put(ctx, j.Key(), j.Encode()))
		require.NoError(t, adoptReaders(ctx, txn, Origin{Cluster: "a"}, "b", false))
		require.NoError(t, adoptReaders(ctx, txn, Origin{Cluster: "b", Planned: true}, "a", false))
		value, _, err := txn.Get(ctx, j.Key(), kv.LockNone)
		require.NoError(t, err)
		j, err = job.Decode(j.Key(), value)
		return err
	}))
	require.NotContains(t, []string{"a", "b"}, j.Cluster)
}
