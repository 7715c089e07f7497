package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/txn/participant"
)

// TestOverdueBeforeAbort checks that a transaction doubts its heartbeats before a range can abort it for their absence.
func TestOverdueBeforeAbort(t *testing.T) {
	require.Less(t, overdueAfter(defaultHeartbeatInterval), participant.DefaultExpireAfter/4)
}
