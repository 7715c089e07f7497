package catalog

import (
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
)

// Source provides the committed catalog of a node. Package lease implements it. Its methods are safe for concurrent use.
type Source interface {
	// Snapshot returns the current catalog snapshot.
	Snapshot() *Snapshot
	// Generation returns a counter that changes whenever Snapshot returns another snapshot. The call is one atomic load.
	Generation() uint64
	// Refresh updates the snapshot so that it contains everything that was committed before the call.
	Refresh(ctx context.Context) error
	// RefreshIfBehind is like Refresh, but reads nothing if the snapshot is known to have all changes.
	RefreshIfBehind(ctx context.Context) error
	// RefreshTo is like RefreshIfBehind, but needs only the changes up to ts.
	RefreshTo(ctx context.Context, ts hlc.Timestamp) error
	// Virtual returns the virtual relations.
	Virtual() VirtualSchemas
	// Epoch counts the node's catalog leases. A transaction must not commit if the count has changed since its start.
	Epoch() uint64
	// Uncommitted returns the growth of the catalog in the node's open transactions.
	Uncommitted() *Uncommitted
}
