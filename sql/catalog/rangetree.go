package catalog

import "slices"

// RangeTree is an interval tree in an index. It finds the ranges that overlap, contain or lie within another one (see
// sql/catalog/rowenc/rangetree.go).
type RangeTree struct {
	// Column is the position of the range or multirange in the index.
	Column int
	// Group are the positions of the columns that a search must compare with =. Each combination of their values has its own tree.
	Group []int
}

// HasTrees reports whether the index has interval trees.
func (x *Index) HasTrees() bool {
	for i := range x.Columns {
		if x.Columns[i].Tree {
			return true
		}
	}
	return false
}

// Trees returns the interval trees of the index. Each range column has a tree of all rows. If the index has other columns too,
// the range column has a second tree, whose Group is these columns.
func (x *Index) Trees() []RangeTree {
	if !x.HasTrees() {
		return nil
	}
	var others []int
	for i := range x.Columns {
		if !x.Columns[i].Tree {
			others = append(others, i)
		}
	}
	var trees []RangeTree
	for i := range x.Columns {
		if !x.Columns[i].Tree {
			continue
		}
		trees = append(trees, RangeTree{Column: i})
		if others != nil {
			trees = append(trees, RangeTree{Column: i, Group: others})
		}
	}
	return trees
}

// SetTrees enables interval trees for the ranges and multiranges in a GiST or SP-GiST index. This changes the
// entries, so the index must be built afterwards.
func (x *Index) SetTrees() {
	on := (x.Method == MethodGiST || x.Method == MethodSPGiST) && !x.Inverted()
	x.Columns = slices.Clone(x.Columns) // another version of the table may share them
	for i := range x.Columns {
		c := &x.Columns[i]
		c.Tree = on && c.Type.Basic().Ranges != nil
	}
}
