package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
)

// Access records how a statement uses one relation, for the privilege check. The relation is named in the statement itself or in
// a view. Access corresponds to requiredPerms and the column sets of PostgreSQL's RangeTblEntry.
type Access struct {
	Rel        catalog.Relation
	Privileges uint32
	// Role is the role whose privileges are checked: the owner of the view that contains the relation, or 0 for the session's
	// role.
	Role catalog.ID
	// Direct is true if the statement itself names the relation, and false if a view names it.
	Direct bool
	// Nested is true if the relation is in a subquery or a WITH query.
	Nested bool
	// Selected, Inserted and Updated are the columns that are read and written. Privileges on all of them replace a privilege on
	// the relation. If no column is selected by name, as in count(*), a privilege on any column is enough.
	Selected, Inserted, Updated []catalog.AttNum
	// InRows is the subset of Selected that the statement does not name and only reads as part of whole rows.
	InRows []catalog.AttNum
}

// Named returns the columns that the statement names.
func (a *Access) Named() []catalog.AttNum {
	read := slices.DeleteFunc(slices.Clone(a.Selected), func(num catalog.AttNum) bool { return slices.Contains(a.InRows, num) })
	return slices.Concat(read, a.Inserted, a.Updated)
}

// Selects records that a column is read, by its name or as a part of the whole row.
func (a *Access) Selects(num catalog.AttNum, inRow bool) {
	a.Privileges |= catalog.PrivSelect
	if !inRow {
		a.InRows = slices.DeleteFunc(a.InRows, func(n catalog.AttNum) bool { return n == num })
	} else if !slices.Contains(a.Selected, num) {
		a.InRows = append(a.InRows, num)
	}
	if !slices.Contains(a.Selected, num) {
		a.Selected = append(a.Selected, num)
	}
}

// Needs adds required privileges on the relation.
func (a *Access) Needs(privileges uint32) {
	if a != nil {
		a.Privileges |= privileges
	}
}

// Writes records that a column is written. The privilege is INSERT or UPDATE.
func (a *Access) Writes(num catalog.AttNum, privilege uint32) {
	switch {
	case a == nil:
	case privilege == catalog.PrivInsert:
		a.Inserted = append(a.Inserted, num)
	default:
		a.Updated = append(a.Updated, num)
	}
}

// Inserts records the columns, given by ordinal, that an INSERT writes.
func (a *Access) Inserts(t *catalog.Table, ords []int) {
	if a != nil {
		for _, i := range ords {
			a.Inserted = append(a.Inserted, t.Columns[i].Num)
		}
	}
}

// Updates records the columns that an UPDATE writes.
func (a *Access) Updates(t *catalog.Table, set []Computed) {
	if a != nil {
		for _, item := range set {
			a.Updated = append(a.Updated, t.Columns[item.Ord].Num)
		}
	}
}
