package store

import (
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/raftgroup/health"
)

// Host has the methods of a raftgroup.Host that a store needs. Tests and simulations can replace it (Config.NewHost).
type Host interface {
	Start() error
	Open(o raftgroup.OpenOptions) (Group, error)
	Prepare(group keys.RangeID, replica keys.ReplicaID) error
	RecordCommit(id keys.RangeID)
	Logged() map[keys.RangeID]keys.ReplicaID
	Remove(id keys.RangeID) error
	CommitLogs(ids []keys.RangeID) error
	Liveness() Liveness
	LogBytes() int64
	TruncateLog(force bool) error
	Close() error
}

// Liveness is what a Host knows about other stores.
type Liveness interface {
	WatchStore(id keys.StoreID, diskless bool)
	ForgetStore(id keys.StoreID)
	Beat()
	Notify(to keys.StoreID)
	StoreAlive(id keys.StoreID) bool
	StoreSilent(id keys.StoreID) bool
	StoreImpaired(id keys.StoreID) bool
	Impaired() bool
	Health() *health.Monitor
	SupportBy(id keys.StoreID) *raftgroup.Support
	Withdrew(id keys.StoreID, epoch uint64) bool
}

// Group has the methods of a raftgroup.Group that a store needs.
type Group interface {
	replica.Group
	Status() raftgroup.Status
	Campaign()
	Stop()
}

// newHost creates a raftgroup.Host.
func newHost(c raftgroup.Config) (Host, error) {
	h, err := raftgroup.NewHost(c)
	if err != nil {
		return nil, err
	}
	return realHost{h}, nil
}

type realHost struct{ *raftgroup.Host }

func (h realHost) Liveness() Liveness { return h.Host }

func (h realHost) Open(o raftgroup.OpenOptions) (Group, error) {
	g, err := h.Host.Open(o)
	if err != nil {
		return nil, err
	}
	return g, nil
}

// groupBox wraps an interface, so that it can be stored atomically.
type groupBox struct{ Group }
