// Package clock keeps the clock of a node right. It starts the clock above every timestamp that the node has used before a restart
// (bound.go), and compares it with the clocks of the other nodes (compare.go). It also reads these for snapshots (rounds.go).
package clock

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/server/doctor"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Call asks a node for the latest timestamp that it has issued or accepted.
const Call = "node.clock"

// Request is the argument of Call.
type Request struct {
	// Clock is the time of the caller. The node moves its clock there, unless it is too far ahead.
	Clock hlc.Timestamp `json:",omitzero"`
	// Snapshot is at most Clock. From now on, the node must commit above it (txn.DB.NoteSnapshot).
	Snapshot hlc.Timestamp `json:",omitzero"`
}

// Keeper keeps the clock of one node. Open must be called first.
type Keeper struct {
	Clock *hlc.Clock
	// MaxOffset is the largest permitted difference between the clocks of two nodes.
	MaxOffset time.Duration
	// FS and Dir are the folder of the store. DiskWatch measures the writes to it.
	FS        vfs.FS
	Dir       string
	DiskWatch *doctor.DiskWatch
	Engine    *storage.Engine
	Dialer    *rpc.Dialer
	Log       *slog.Logger
	// Known are the addresses of the other nodes at the start. Joins says that the node is meant to be one of several.
	Known []string
	Joins bool
	// WaitFor tells clients what the start is waiting for.
	WaitFor func(what string)
	// RebuildCommand returns the command that replaces the node's store with the help of the node at an address.
	RebuildCommand func(addr string) string

	bound vfs.File
	// mark is the last mark that is durable.
	mark atomic.Uint64
}

// Service is the work that a node must give up while its clock is wrong.
type Service struct {
	// Others returns the addresses of the other nodes.
	Others func() []string
	// Refuse makes all statements fail with an error, or ends this state if it is nil.
	Refuse func(*sqlstate.Error)
	// Drain gives the node's leases away. Undrain lets it take leases again.
	Drain   func(context.Context) error
	Undrain func()
}
