package catalog

import "github.com/spanlite/spanlite/sql/types"

// Numbers of the system columns, which every table has.
const (
	CtidNum     AttNum = -1
	XminNum     AttNum = -2
	CminNum     AttNum = -3
	XmaxNum     AttNum = -4
	CmaxNum     AttNum = -5
	TableOIDNum AttNum = -6
)

// SystemColumns are the system columns. The index of a column is -Num-1.
var SystemColumns = [...]Column{
	{Num: CtidNum, Name: "ctid", Type: types.Tid, NotNull: true},
	{Num: XminNum, Name: "xmin", Type: types.Xid, NotNull: true},
	{Num: CminNum, Name: "cmin", Type: types.Cid, NotNull: true},
	{Num: XmaxNum, Name: "xmax", Type: types.Xid, NotNull: true},
	{Num: CmaxNum, Name: "cmax", Type: types.Cid, NotNull: true},
	{Num: TableOIDNum, Name: "tableoid", Type: types.Oid, NotNull: true},
}

// SystemColumn returns the system column with the name, or nil.
func SystemColumn(name string) *Column {
	return first(SystemColumns[:], func(c *Column) bool { return c.Name == name })
}
