package catalog

import "slices"

// Statistics is an object of CREATE STATISTICS. It requests statistics about a combination of columns. It belongs to the owner of
// the table.
type Statistics struct {
	Name   string `d:"1"`
	OID    ID     `d:"2"`
	Schema ID     `d:"3"`
	// Columns are in ascending order. Without Exprs, there are at least two.
	Columns []AttNum `d:"4"`
	// Kinds are letters of pg_statistic_ext.stxkind: d for numbers of distinct values, f for dependencies, m for most common
	// values.
	Kinds   string `d:"5"`
	Comment string `d:"6"`
	// Target is like Column.StatTarget. It is kept for dumps.
	Target int32 `d:"7"`
	// Exprs are kept for dumps, but ANALYZE does not compute them.
	Exprs []Expr `d:"80"`
}

// StatisticsByOID returns the statistics object with the OID, or nil if there is none.
func (t *Table) StatisticsByOID(id ID) *Statistics {
	return first(t.Statistics, func(s *Statistics) bool { return s.OID == id })
}

// DropStatisticsOf removes the statistics objects that include a dropped column.
func (t *Table) DropStatisticsOf(num AttNum) {
	t.Statistics = slices.DeleteFunc(t.Statistics, func(s Statistics) bool {
		return slices.Contains(s.Columns, num) || slices.ContainsFunc(s.Exprs, func(e Expr) bool { return slices.Contains(e.Columns, num) })
	})
}
