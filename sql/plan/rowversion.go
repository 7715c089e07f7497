package plan

// RowVersion is the row old or new of RETURNING. All its columns are NULL if the change has no such row.
type RowVersion struct {
	// Rel has the columns by ordinal of the statement's target, and the system columns.
	Rel *Relation
	// Present is true if the row exists.
	Present ColID
}

// PresentOrd is the ordinal of RowVersion.Present.
const PresentOrd = RowValueOrd - 1

// Each calls fn for the columns of the row. v may be nil.
func (v *RowVersion) Each(fn func(ord int, id ColID)) {
	if v == nil {
		return
	}
	for ord, id := range v.Rel.Cols {
		if id != NoCol {
			fn(ord, id)
		}
	}
	v.Rel.EachHidden(fn)
	fn(PresentOrd, v.Present)
}

// PRowVersions lists the columns of the rows old and new that RETURNING uses. The partitions of a table list the same columns in the
// same order, so the two rows may be in different partitions.
type PRowVersions struct {
	// Old and New have the ordinals of table columns and of hidden columns, and PresentOrd.
	Old, New []int
	// Xmin is the input position of the old row's xmin, or -1.
	Xmin int
}
