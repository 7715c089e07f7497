package catalog

// NotNullConstraint is the NOT NULL constraint of a column of a table, or of a domain. The zero value means that there is none.
//
// The field NotNull of the column says that no row has NULL, so queries need only that field. A constraint without it is NOT VALID.
// A child has the constraints of its parents on the columns with the same names, but their names may differ.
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
