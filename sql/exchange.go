package sql

import (
	"context"

	"github.com/spanlite/spanlite/kv/keys"
)

// ServeExchange answers a request that another node has sent with Config.Exchange. It appends the answer to reply. Both slices are
// valid only during the call. All calls have returned before Close.
func (s *Server) ServeExchange(ctx context.Context, from keys.NodeID, request, reply []byte) []byte {
	return reply
}
