package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// ChangeSet has the objects that a transaction changes between WatchChanges and Close. Checks after a statement use it, so that
// their cost does not depend on the earlier statements of the transaction.
type ChangeSet struct {
	c *Collection
	// before has the version of each object before its first change in the set. It is nil for a new object.
	before map[ID]Descriptor
	// Resolved receives the relations that the transaction finds by their names meanwhile, unless it is nil. For an index, it also
	// receives the table.
	Resolved map[ID]bool
}

// WatchChanges returns an empty set, to which c adds its changes. The caller must call Close.
func WatchChanges(c *Collection) *ChangeSet {
	s := &ChangeSet{c: c, before: map[ID]Descriptor{}}
	c.changeSets = append(c.changeSets, s)
	return s
}

// noteResolved adds an object to the Resolved of each set.
func noteResolved(sets []*ChangeSet, id ID) {
	for _, s := range sets {
		if s.Resolved != nil {
			s.Resolved[id] = true
		}
	}
}

// Close stops the additions.
func (s *ChangeSet) Close() {
	s.c.changeSets = slices.DeleteFunc(s.c.changeSets, func(o *ChangeSet) bool { return o == s })
}

// Empty reports whether the set has no changes.
func (s *ChangeSet) Empty() bool { return len(s.before) == 0 }

// add records a change of an object. old is the version that it replaces.
func (s *ChangeSet) add(id ID, old Descriptor) {
	if _, ok := s.before[id]; !ok {
		s.before[id] = old
	}
}

// All is like Collection.EachChange for the set. was is the version that the transaction saw before the set's first change.
func (s *ChangeSet) All(yield func(was, is Descriptor) bool) {
	for id, was := range s.before {
		if is, changed := s.Own(id); changed && (was != nil || is != nil) && !yield(was, is) {
			return
		}
	}
}

// Before returns the version of an object before the set's first change, which is nil if the set has created it. d is its present version.
func (s *ChangeSet) Before(d Descriptor) Descriptor {
	if was, changed := s.before[d.Head().ID]; changed {
		return was
	}
	return d
}

// Own reports whether the transaction has changed an object, in the set or before. is is nil if it has dropped the object.
func (s *ChangeSet) Own(id ID) (is Descriptor, changed bool) {
	if ch := s.c.changed[id]; ch != nil {
		return ch.desc, true
	}
	return nil, false
}

// HasCreated reports whether the transaction has allocated an ID, or has changed the object that has it.
func (s *ChangeSet) HasCreated(id ID) bool {
	return s.c.ids.issued[id] || s.c.changed[id] != nil || s.c.parts[id] != 0
}

// HasShared reports whether the transaction holds a shared lock on a descriptor.
func (s *ChangeSet) HasShared(id ID) bool { return s.c.shared[id] }

// LockReferencedRoles locks the roles to which the changes give objects, privileges or policies. DROP ROLE then waits, and finds these uses.
func (s *ChangeSet) LockReferencedRoles(ctx context.Context) error {
	var added []ID
	for was, is := range s.All {
		if is != nil {
			had := rolesOf(was)
			// A temporary object needs no lock on the session's login role. It needs one on any other role, so that DROP ROLE waits.
			if s.c.Temps().IsPrivate(is.Head().ID) {
				had = append(had, s.c.Path.Session.Login)
			}
			added = append(added, slices.DeleteFunc(rolesOf(is), func(id ID) bool { return slices.Contains(had, id) })...)
		}
	}
	return roleLocks{s.c}.share(ctx, added)
}

// roleLocks keeps roles from being dropped. It locks the name of a role instead of its descriptor, so that changes of the role's attributes and
// members need not wait.
type roleLocks struct{ c *Collection }

// share locks roles until the transaction ends. It fails if one has been dropped. It reorders ids.
func (l roleLocks) share(ctx context.Context, ids []ID) error {
	slices.Sort(ids)
	for ids = slices.Compact(ids); len(ids) > 0; {
		id := ids[0]
		if id < FirstUserID || l.c.changed[id] != nil {
			ids = ids[1:]
			continue
		}
		role, ok := l.c.ByID(id).(*Role)
		if !ok {
			return sqlstate.New(sqlstate.UndefinedObject, "role %d was concurrently dropped", id)
		}
		value, ok, err := l.c.txn.Get(ctx, nameKey{0, classRole, role.Name}.key(), kv.LockShare)
		var now nameTarget
		if ok && err == nil {
			now, err = decodeNameTarget(value)
		}
		if err == nil && now.id != id { // the role was renamed or dropped, so find its present name
			if err = l.c.src.Refresh(ctx); err == nil && l.c.ByID(id) != Descriptor(role) {
				continue
			}
			err = cmp.Or(err, error(&kv.RetryError{Reason: kv.RetrySerializable}))
		}
		if err != nil {
			return err
		}
		ids = ids[1:]
	}
	return nil
}

// rolesOf returns the roles that an object keeps from being dropped. d may be nil.
func rolesOf(d Descriptor) []ID {
	if d == nil {
		return nil
	}
	roles, grants := []ID{d.Head().Owner}, slices.Clone(d.Head().Grants)
	for _, def := range DefaultsOf(d) {
		roles, grants = append(roles, def.Role), append(grants, def.Grants...)
	}
	for _, g := range grants {
		roles = append(roles, g.Grantee, g.Grantor)
	}
	switch d := d.(type) {
	case *Table:
		for _, p := range d.Policies {
			roles = append(roles, p.Roles...)
		}
	case *Role:
		for _, m := range d.MemberOf {
			roles = append(roles, m.Grantor)
		}
	}
	return roles
}
