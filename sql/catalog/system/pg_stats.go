package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/types"
)

// pgStats returns the planner's statistics about columns and indexed expressions. It includes only columns that the reader may see
// in all rows.
func pgStats(r *reader) {
	host := r.host()
	if host == nil {
		return
	}
	if _, one := r.wantsNames("tablename"); !one && r.fail(host.Statistics().LoadStatistics(r.ctx)) {
		return
	}
	r.tables("", "tablename", func(t *catalog.Table) {
		known := host.Statistics().TableStatistics(r.ctx, t.ID)
		if known == nil {
			return
		}
		for i := range t.Columns {
			c := &t.Columns[i]
			s := known.Column(c)
			if s == nil || c.Dropped || c.Hidden || c.Virtual || !host.MayRead(t, c.Num) {
				continue
			}
			columnStatistics(r, t.Schema, t.Name, c, s, known.Rows)
		}
		expressionStatistics(r, t, known)
	})
}

// expressionStatistics emits the rows of a table's indexed expressions. As in PostgreSQL, only the owner sees them.
func expressionStatistics(r *reader, t *catalog.Table, known *stats.Table) {
	if !r.cat.Rights().Owns(r.cat.Path.Role, &t.Header) || !r.host().MayRead(t, 0) {
		return
	}
	for x := range t.AllIndexes {
		keys := x.AsDeclared().Columns
		for i := range keys {
			if s := known.Expression(t, &keys[i]); s != nil && x.Predicate == nil {
				columnStatistics(r, t.Schema, x.Name, &indexColumns(r.definer(), t, x)[i], s, known.Rows)
			}
		}
	}
}

// columnStatistics emits the row of a column of a table or index.
func columnStatistics(r *reader, schema catalog.ID, relation string, c *catalog.Column, s *stats.Column, rows float64) {
	row := pgStatsRow{
		schemaname: text(r.cat.SchemaName(schema)), tablename: text(relation), attname: text(c.Name), inherited: boolean(false),
		nullFrac: float(float64(float32(s.NullFrac))), avgWidth: number(int64(s.AvgWidth + 0.5)),
	}
	distinct := s.Distinct
	if distinct > rows/10 { // store it as a fraction, because it grows with the table
		distinct = -distinct / max(rows, 1)
	}
	row.nDistinct = float(float64(float32(distinct)))
	if s.Distinct > 0 {
		row.correlation = float(float64(float32(s.Correlation)))
	}
	array := func(values []types.Datum) types.Datum {
		if len(values) == 0 {
			return types.Null
		}
		texts := make([]types.Datum, len(values)) // because the values themselves may be arrays
		for i, v := range values {
			texts[i] = text(types.TextOf(c.Type, v, r.env.Settings))
		}
		return text(types.TextOf(types.ArrayOf(types.Text), arrayOf(types.Text, texts), types.DefaultSettings()))
	}
	var common, freqs []types.Datum
	for _, v := range s.Common {
		common, freqs = append(common, v.Value), append(freqs, float(float64(float32(v.Freq))))
	}
	row.mostCommonVals = array(common)
	if freqs != nil {
		row.mostCommonFreqs = arrayOf(types.Float4, freqs)
	}
	row.histogramBounds = array(s.Histogram)
	row.emit(r)
}
