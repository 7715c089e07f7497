package catalog

import (
	"slices"
	"strconv"
)

// NotNullConstraint is the NOT NULL constraint of a column of a table, or of a domain. The zero value means that there is none.
//
// The field NotNull of the column says that no row has NULL, so queries need only that field. A constraint without it is NOT VALID.
// A child has the constraints of its parents on the columns with the same names, but their names may differ. Earlier releases
// allowed a child to lack such a constraint.
type NotNullConstraint struct {
	OID       ID     `d:"1"`
	Name      string `d:"2"`
	NoInherit bool   `d:"3"`
	// NotLocal means that a table has the constraint only because a parent has it.
	NotLocal bool   `d:"4"`
	Comment  string `d:"5"`
}

// RejectsNull reports whether writers must not store NULL in the column. Existing rows may have NULL unless NotNull is set.
func (c *Column) RejectsNull() bool { return c.NotNull || c.Required.OID != 0 }

// PassesNotNull reports whether the column has a NOT NULL constraint that children inherit.
func (c *Column) PassesNotNull() bool { return c.RejectsNull() && !c.Required.NoInherit }

// NotNullByName returns the column that has the NOT NULL constraint with a name, or nil.
func (t *Table) NotNullByName(name string) *Column {
	return first(t.Columns, func(c *Column) bool { return c.Required.OID != 0 && c.Required.Name == name })
}

// NotNullByOID returns the column that has the NOT NULL constraint with an OID, or nil.
func (t *Table) NotNullByOID(oid ID) *Column {
	return first(t.Columns, func(c *Column) bool { return oid != 0 && c.Required.OID == oid })
}

// NotNullParents returns the columns of t's parents from which a column inherits a NOT NULL constraint.
func NotNullParents(c *Collection, t *Table, column string) (from []*Column) {
	for _, up := range c.ParentsOf(t) {
		if col, _, ok := up.ColumnByName(column); ok && col.PassesNotNull() {
			from = append(from, col)
		}
	}
	return from
}

// Earlier releases stored NOT NULL without a name and an OID. Such a constraint gets an OID that follows from its column, from a range
// that the counter of IDs reaches only after a billion objects. These OIDs are distinct among 670,000 consecutive IDs of tables, and
// almost always beyond that. Only the system catalogs find a constraint by its OID alone.
const (
	firstDerivedID = 1 << 30
	derivedIDs     = 1 << 30
	// derivedStride exceeds the number of columns of a table.
	derivedStride = 1601
)

// identifyNotNulls gives PostgreSQL's default name and an OID to the NOT NULL constraints of an earlier release. The next change of
// the descriptor stores them.
func identifyNotNulls(d Descriptor) {
	identify := func(k *NotNullConstraint, num AttNum, column string, taken func(name string) bool) {
		h := d.Head()
		k.Name = MakeName(h.Name, column, "not_null")
		for n := 1; taken(k.Name); n++ {
			k.Name = MakeName(h.Name, column, "not_null"+strconv.Itoa(n))
		}
		k.OID = firstDerivedID + ID((uint64(h.ID)*derivedStride+uint64(num))%derivedIDs)
	}
	switch d := d.(type) {
	case *Table:
		for _, c := range d.Live {
			if c.NotNull && c.Required.OID == 0 {
				identify(&c.Required, c.Num, c.Name, func(name string) bool {
					return d.NotNullByName(name) != nil || d.CheckByName(name) != nil || d.ForeignKeyByName(name) != nil || d.IndexByName(name) != nil
				})
				c.Required.NotLocal = c.NotLocal || d.Parent != 0
			}
		}
	case *Type:
		if m := d.Domain; m != nil && m.NotNull && m.Required.OID == 0 {
			identify(&m.Required, 0, "", func(name string) bool {
				return slices.ContainsFunc(m.Checks, func(k Check) bool { return k.Name == name })
			})
		}
	}
}
