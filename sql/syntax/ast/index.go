package ast

// CreateIndex is CREATE INDEX.
type CreateIndex struct {
	Pos
	Name             string // empty if the name is chosen automatically
	Unique           bool
	Concurrently     bool
	IfNotExists      bool
	Table            ObjectName
	Only             bool
	Method           string // empty means btree
	Elems            []*IndexElem
	Include          []*IndexElem
	NullsNotDistinct bool
	With             []Option
	Space            string
	Where            Expr
}

// IndexElem is a column or expression of an index, a conflict target, a partition key or an exclusion constraint.
type IndexElem struct {
	Pos
	Column    string        `d:"1"` // empty if Expr is set
	Expr      Expr          `d:"2"`
	Collation ObjectName    `d:"3"`
	OpClass   ObjectName    `d:"4"`
	OpOptions []Option      `d:"5"`
	Direction SortDirection `d:"6"`
	Nulls     NullsOrder    `d:"7"`
}
