package replica

import (
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/mvcc"
)

// Stats are a range's statistics, which are stored with the applied index.
type Stats = mvcc.Stats

// LockCount returns the number of locks in the range's lock table.
func (r *Replica) LockCount() int { return r.p.LockCount() }

// OldestHolder returns the StartTS of the oldest transaction that holds locks, or hlc.Max if there is none.
func (r *Replica) OldestHolder() hlc.Timestamp { return r.p.OldestHolder() }
