package catalog

import "sync"

// Uncommitted has the bytes by which the open transactions of a node enlarge the catalog. Without it, each of them could use all the room
// of a role. The zero value is empty. It is safe for concurrent use.
type Uncommitted struct {
	mu     sync.Mutex
	growth map[grower]int
}

// grower is a transaction that has enlarged a descriptor of owner.
type grower struct {
	locks *Locks
	owner ID
}

// announce stores the growth of a transaction until its locks are released. It returns that of the others for the same owner.
func (u *Uncommitted) announce(own grower, growth int) (others int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.growth == nil {
		u.growth = map[grower]int{}
	}
	if _, known := u.growth[own]; !known {
		own.locks.AtRelease(func() {
			u.mu.Lock()
			defer u.mu.Unlock()
			delete(u.growth, own)
		})
	}
	u.growth[own] = max(growth, 0)
	for g, n := range u.growth {
		if g.owner == own.owner && g != own {
			others += n
		}
	}
	return others
}
