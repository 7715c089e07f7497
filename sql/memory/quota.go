package memory

import "sync/atomic"

// Quota is a limited amount that several users share, such as bytes of memory. The node has a quota, and roles and sessions have
// shares of it. It is safe for concurrent use.
//
// A share may take a fixed fraction of what the other shares on the node leave free. So neither one session nor all sessions of
// one role can exhaust the quota.
type Quota struct {
	used   atomic.Int64
	parent *Quota // nil for the node's quota
	// part is the fraction that a share may take of the units that are free or already belong to the share.
	part float64
	// most and parentMost are fixed limits for the share and its parent, or 0. They apply when this share or one below it grows.
	most, parentMost atomic.Int64

	// limit is the node's limit. A share that uses at most smallMax may grow even if other shares leave it little.
	// 1/reservePart of the limit is reserved for such small shares. If smallMax is 0, there is no reserve.
	limit, smallMax int64
}

// reservePart defines the reserve for small shares.
const reservePart = 8

// NewQuota returns the quota of a node.
func NewQuota(limit int64) *Quota { return &Quota{limit: limit} }

// SessionShare returns the share of a session in q.
func (q *Quota) SessionShare() *Quota { return &Quota{parent: q, part: sessionPart} }

// Used returns the units that q and its shares have taken.
func (q *Quota) Used() int64 { return q.used.Load() }

// Limit returns the limit of the node.
func (q *Quota) Limit() int64 { return q.node().limit }

func (q *Quota) node() *Quota {
	for q.parent != nil {
		q = q.parent
	}
	return q
}

// Take takes n units. If a limit prevents that, it returns the limit and false.
func (q *Quota) Take(n int64) (limit int64, ok bool) {
	small, smallMax := false, q.node().smallMax
	for s := q; s.parent != nil; s = s.parent {
		small = small || s.used.Load()+n <= smallMax
	}
	if room, limit := q.room(small, 0); n > room {
		return limit, false
	}
	for s := q; s != nil; s = s.parent {
		s.used.Add(n)
	}
	if node := q.node(); node.used.Load() > node.limit { // another user was faster
		q.Give(n)
		return node.limit, false
	}
	return 0, true
}

// room returns how many units q can take, and the limit that applies. If small is set, only the node's limit applies. Concurrent
// calls of Take may together exceed the limit of a share, but never the node's limit. margin units of the node count as taken.
func (q *Quota) room(small bool, margin int64) (room, limit int64) {
	node := q.node()
	limit = node.limit
	if q != node && node.smallMax > 0 && !small {
		limit -= limit / reservePart
	}
	free := limit - node.used.Load() - margin
	room = free
	for s := q; s.parent != nil && !small; s = s.parent {
		own := s.used.Load()
		if most := int64(float64(free+own) * s.part); most-own < room {
			room, limit = most-own, most
		}
		if most := s.most.Load(); most > 0 && most-own < room {
			room, limit = most-own, most
		}
		if most, all := s.parentMost.Load(), s.parent.used.Load(); most > 0 && most-all < room {
			room, limit = most-all, most
		}
	}
	return room, limit
}

// Give returns n.
func (q *Quota) Give(n int64) {
	for ; q != nil; q = q.parent {
		q.used.Add(-n)
	}
}
