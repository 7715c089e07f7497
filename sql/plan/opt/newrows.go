package opt

import (
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// ascendingMin is the correlation with the primary key from which new rows are expected to have the greatest values of a column.
const ascendingMin = 0.9

// below is like stats.Column.Below, but includes the rows that are newer than the statistics. In a column such as a serial number
// or the time of an event, their values follow the end of the histogram, and are as dense as the earlier ones. rel may be nil.
func (est *estimator) below(rel *plan.Relation, c *stats.Column, v types.Datum, orEqual bool) float64 {
	old, n := c.Below(v, orEqual), len(c.Histogram)
	if rel == nil || rel.Table == nil || est.cfg.NewShare == nil || !est.applies(rule.NewRows) ||
		n < 2 || v.IsNull() || v.Family() != c.Histogram[0].Family() || !ascends(c) {
		return old
	}
	share := est.cfg.NewShare(rel.Table.ID)
	if share == 0 {
		return old
	}
	first, last := c.Histogram[0], c.Histogram[n-1]
	passed := 0.5 // the fraction of the new values that are below v
	switch {
	case types.Compare(v, last) <= 0:
		passed = 0
	case v.Family() == types.FamInt:
		width := (float64(last.Int()) - float64(first.Int())) * share / (1 - share)
		passed = min((float64(v.Int())-float64(last.Int()))/max(width, 1), 1)
	}
	return old*(1-share) + passed*share*(1-c.NullFrac)
}

// ascends reports whether new rows probably have greater values in a column than the earlier ones.
func ascends(c *stats.Column) bool {
	oid := c.Type.Basic().OID
	return c.Correlation >= ascendingMin || oid == types.OIDTimestamp || oid == types.OIDTimestampTZ
}
