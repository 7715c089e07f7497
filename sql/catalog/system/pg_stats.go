package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/stats"
	"github.com/spanlite/spanlite/sql/types"
)

// pgStats returns the planner's statistics about columns. It includes only columns that the reader may see in all rows.
func pgStats(r *reader) error {
	host := r.host()
	if host == nil {
		return nil
	}
	if _, one := r.wantsNames("tablename"); !one {
		if err := host.LoadStatistics(r.ctx); err != nil {
			return err
		}
	}
	return r.tables("", "tablename", func(t *catalog.Table) error {
		known := host.TableStatistics(r.ctx, t.ID)
		if known == nil {
			return nil
		}
		for i := range t.Columns {
			c := &t.Columns[i]
			s := known.Column(c)
			if s == nil || c.Dropped || c.Hidden || !host.MayRead(t, c.Num) {
				continue
			}
			columnStatistics(r, c, s, known.Rows)
			r.set("schemaname", text(r.cat.SchemaName(t.Schema)))
			r.set("tablename", text(t.Name))
			if err := r.emit(); err != nil {
				return err
			}
		}
		return nil
	})
}

func columnStatistics(r *reader, c *catalog.Column, s *stats.Column, rows float64) {
	r.set("attname", text(c.Name))
	r.set("inherited", boolean(false))
	r.set("null_frac", float(float64(float32(s.NullFrac))))
	r.set("avg_width", number(int64(s.AvgWidth+0.5)))
	distinct := s.Distinct
	if distinct > rows/10 { // store it as a fraction, because it grows with the table
		distinct = -distinct / max(rows, 1)
	}
	r.set("n_distinct", float(float64(float32(distinct))))
	if s.Distinct > 0 {
		r.set("correlation", float(float64(float32(s.Correlation))))
	}
	array := func(values []types.Datum) types.Datum {
		t := types.ArrayOf(c.Type.WithTypmod(-1))
		if len(values) == 0 || t == nil {
			return types.Null
		}
		return text(types.TextOf(t, types.NewArrayDatum(types.NewArray(t.Elem, values)), types.DefaultSettings()))
	}
	var common, freqs []types.Datum
	for _, v := range s.Common {
		common, freqs = append(common, v.Value), append(freqs, float(float64(float32(v.Freq))))
	}
	r.set("most_common_vals", array(common))
	if freqs != nil {
		r.set("most_common_freqs", types.NewArrayDatum(types.NewArray(types.Float4, freqs)))
	}
	r.set("histogram_bounds", array(s.Histogram))
}
