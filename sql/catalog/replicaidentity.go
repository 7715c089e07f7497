package catalog

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The replica identity of a table is the set of columns by which a subscriber finds the row of an update or a delete.

// The forms of the replica identity (Table.ReplicaIdentity). The values are stored.
const (
	IdentityDefault byte = 0 // the primary key
	IdentityFull    byte = 'f'
	IdentityNothing byte = 'n'
	IdentityIndex   byte = 'i'
)

// IdentityKey returns the index whose key is the replica identity, or nil if there is none.
func (t *Table) IdentityKey() *Index {
	switch t.ReplicaIdentity {
	case IdentityDefault:
		if x := t.PrimaryKey(); x != nil && !x.Deferrable && x.State.Readable() {
			return x
		}
	case IdentityIndex:
		for x := range t.AllIndexes {
			if x.ReplicaIdentity && !x.Hidden && x.State.Readable() {
				return x
			}
		}
	}
	return nil
}

// InIdentity reports whether a column is part of the replica identity.
func (t *Table) InIdentity(num AttNum) bool {
	if t.ReplicaIdentity == IdentityFull {
		return true
	}
	x := t.IdentityKey()
	return x != nil && slices.ContainsFunc(x.Columns, func(c IndexColumn) bool { return c.Num == num })
}

// IdentityFault is the reason why the updates or deletes of a table cannot be published. Zero means none. Higher values are
// reported first.
type IdentityFault uint8

const (
	faultNoIdentity IdentityFault = iota + 1
	faultGenerated
	faultColumns
	faultFilter
)

// IdentityFaults says why the publications of a table forbid updates and deletes.
type IdentityFaults struct{ Update, Delete IdentityFault }

// IdentityFaults checks the replica identity of a table against all publications that contain it.
func (c *Collection) IdentityFaults(t *Table) (f IdentityFaults) {
	if t.Partitioned() {
		return f // only partitions have rows
	}
	for _, p := range c.Publications() {
		how, ok := c.Published(p, t)
		if !ok {
			continue
		}
		fault := how.fault(t)
		if p.Actions&ActionUpdate != 0 {
			f.Update = max(f.Update, fault)
		}
		if p.Actions&ActionDelete != 0 {
			f.Delete = max(f.Delete, fault)
		}
	}
	return f
}

// fault checks that t has an identity, that the filter reads no other columns, and that all its columns are published.
func (p Published) fault(t *Table) IdentityFault {
	if p.Filter != nil && slices.ContainsFunc(t.NumsOf(p.As, p.Filter.Columns), func(num AttNum) bool { return !t.InIdentity(num) }) {
		return faultFilter
	}
	if p.Columns != nil {
		if t.ReplicaIdentity == IdentityFull {
			return faultColumns
		}
		listed := t.NumsOf(p.As, p.Columns)
		for _, c := range t.Live {
			if t.InIdentity(c.Num) && !slices.Contains(listed, c.Num) {
				return faultColumns
			}
		}
	} else {
		for _, c := range t.Live {
			if !p.Has(c) && t.InIdentity(c.Num) {
				return faultGenerated
			}
		}
	}
	if t.ReplicaIdentity != IdentityFull && t.IdentityKey() == nil {
		return faultNoIdentity
	}
	return 0
}

// Err returns the error for an update or a delete in t, or nil if the change is permitted.
func (f IdentityFaults) Err(t *Table, event TriggerType) error {
	switch {
	case event == TriggerUpdate && f.Update != 0:
		return f.Update.err(t, "update", "updates", "updating")
	case event == TriggerDelete && f.Delete != 0:
		return f.Delete.err(t, "delete from", "deletes", "deleting from")
	}
	return nil
}

func (f IdentityFault) err(t *Table, verb, noun, gerund string) error {
	if f == faultNoIdentity {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot %s table \"%s\" because it does not have a replica identity and publishes %s", verb, t.Name, noun).
			WithHint("To enable %s the table, set REPLICA IDENTITY using ALTER TABLE.", gerund)
	}
	e := sqlstate.New(sqlstate.InvalidColumnReference, "cannot %s table \"%s\"", verb, t.Name)
	if f == faultGenerated {
		return e.WithDetail("Replica identity must not contain unpublished generated columns.")
	}
	if f == faultColumns {
		return e.WithDetail("Column list used by the publication does not cover the replica identity.")
	}
	return e.WithDetail("Column used in the publication WHERE expression is not part of the replica identity.")
}
