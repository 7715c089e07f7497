package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The catalog has three graphs that must not have cycles: tables and their parents, roles and their groups, and types and the
// types that they contain. CheckAcyclic keeps transactions from committing a cycle. Earlier releases could commit one, so the
// code that walks a graph must still terminate:
//
//   - Walks over inheritance and memberships use reachable, which visits each object once.
//   - A snapshot has no cycle of partitions or types, because their members become unreadable. Walks over these need no check.
//
// Views, policies and functions can refer to each other in a cycle, as in PostgreSQL. The binder reports it.

// reachable returns start and the objects that can be reached from it, each once, in breadth-first order. next appends the
// neighbours of an object to a list.
func reachable(start ID, next func(list []ID, of ID) []ID) []ID {
	const searchedMax = 16 // a short list is faster to search than a map
	list := append(make([]ID, 0, searchedMax), start)
	var seen map[ID]bool
	for i := 0; i < len(list); i++ {
		known := len(list)
		found := next(list, list[i])
		list = found[:known]
		for _, id := range found[known:] {
			if seen == nil && len(list) >= searchedMax {
				seen = make(map[ID]bool)
				for _, earlier := range list {
					seen[earlier] = true
				}
			}
			if seen[id] || seen == nil && slices.Contains(list, id) {
				continue
			}
			list = append(list, id)
			if seen != nil {
				seen[id] = true
			}
		}
	}
	return list
}

// graph is a relation between objects that must not have cycles.
type graph struct {
	// edges appends the objects to which d refers. d may be nil.
	edges func(c *Collection, list []ID, d Descriptor) []ID
	// cycle returns the error for a new edge that closes a cycle.
	cycle func(from, to *Header) error
}

var graphs = []graph{
	{
		edges: func(_ *Collection, list []ID, d Descriptor) []ID {
			t, _ := d.(*Table)
			return t.appendParents(list)
		},
		cycle: CircularInheritance,
	},
	{
		edges: func(_ *Collection, list []ID, d Descriptor) []ID {
			r, _ := d.(*Role)
			return r.appendGroups(list, anyMembership)
		},
		cycle: CircularMembership,
	},
	{
		edges: func(c *Collection, list []ID, d Descriptor) []ID { return appendContained(list, d, c.typeOwner) },
		cycle: func(from, _ *Header) error { return errMemberOfItself(from) },
	},
}

// CircularInheritance returns the error for a table that cannot be a child of parent, because it is an ancestor of parent.
func CircularInheritance(child, parent *Header) error {
	return sqlstate.New(sqlstate.DuplicateTable, "circular inheritance not allowed").
		WithDetail("\"%s\" is already a child of \"%s\".", parent.Name, child.Name)
}

// CircularMembership returns the error for a role that cannot be a member of group, because group is a member of the role.
func CircularMembership(member, group *Header) error {
	return sqlstate.New(sqlstate.InvalidGrantOperation, "role %q is a member of role %q", group.Name, member.Name)
}

func errMemberOfItself(h *Header) error {
	return sqlstate.New(sqlstate.InvalidTableDefinition, "composite type %s cannot be made a member of itself", h.Name)
}

// CheckAcyclic returns an error if the change of an object from was to is closes a cycle.
//
// It reads everything that the new edges lead to under a shared lock. A transaction that adds an edge has locked the object at
// which the edge starts. So if several transactions add the edges of one cycle, each waits for another one. The waiting transaction
// then sees the other's edge, or the deadlock detector aborts one of them. Locking reads return the newest version, so this
// holds at all isolation levels and on all nodes.
func (c *Collection) CheckAcyclic(ctx context.Context, was, is Descriptor) error {
	self := is.Head()
	for _, g := range graphs {
		old := g.edges(c, nil, was)
		for _, to := range g.edges(c, nil, is) {
			if slices.Contains(old, to) {
				continue
			}
			var err error
			found := reachable(to, func(list []ID, id ID) []ID {
				if err != nil || id == self.ID {
					return list
				}
				d := c.anywhere(id)
				if c.changed[id] == nil && c.src.Snapshot().ByID(id) != nil {
					d, err = c.Shared(ctx, id)
				}
				return g.edges(c, list, d)
			})
			if err != nil {
				return err
			}
			if slices.Contains(found, self.ID) {
				return g.cycle(self, c.anywhere(to).Head())
			}
		}
	}
	return nil
}

// appendContained appends the objects whose types d contains in its values. owner finds the object of a type.
func appendContained(list []ID, d Descriptor, owner func(types.OID) Descriptor) []ID {
	_ = heldTypes(d, func(part, _ string, t **types.T) error {
		if part == "index" || *t == nil || (*t).OID < types.OID(FirstUserID) {
			return nil // a key may have the row type of its own table
		}
		if o := owner((*t).OID); o != nil {
			list = append(list, o.Head().ID)
		}
		return nil
	})
	return list
}

var (
	errPartitionCycle = errors.New("the table is a partition of itself")
	errTypeCycle      = errors.New("the type contains itself")
)

// quarantineCycles makes the members of cycles of partitions and of types unreadable.
func (e *SnapshotEdit) quarantineCycles() {
	e.quarantineCycle(errPartitionCycle, func(list []ID, id ID) []ID {
		if t, ok := e.s.ByID(id).(*Table); ok && t.Partitioned() && t.Parent != 0 {
			return append(list, t.Parent)
		}
		return list
	})
	e.quarantineCycle(errTypeCycle, func(list []ID, id ID) []ID { return appendContained(list, e.s.ByID(id), e.s.typeOwner) })
}

// quarantineCycle is quarantineCycles for one graph. A new cycle has a new descriptor, so the search starts only at these.
func (e *SnapshotEdit) quarantineCycle(cause error, next func(list []ID, of ID) []ID) {
	inCycle := func(id ID) bool {
		return slices.ContainsFunc(next(nil, id), func(to ID) bool { return slices.Contains(reachable(to, next), id) })
	}
	members := map[ID]bool{}
	for id := range e.put {
		if members[id] || !inCycle(id) {
			continue
		}
		for _, other := range reachable(id, next) {
			if inCycle(other) {
				members[other] = true
			}
		}
	}
	for id := range members {
		e.quarantine(e.s.ByID(id), cause)
	}
}
