package stats

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// mergedBounds and mergedCommon are the maximum numbers of histogram bounds and common values in merged statistics.
const (
	mergedBounds = 100
	mergedCommon = 50
)

// Part is a partition of a table with its statistics. Num converts a column number of the parent to that of the partition.
type Part struct {
	*Table
	Num func(catalog.AttNum) catalog.AttNum
}

// Merge estimates the statistics of a partitioned table from those of its partitions. columns are those of the parent.
func Merge(id catalog.ID, parts []Part, columns []*catalog.Column) *Table {
	out := &Table{ID: id, Columns: make(map[catalog.AttNum]*Column, len(columns))}
	bytes := 0.0
	for _, p := range parts {
		out.Rows += p.Rows
		bytes += p.Rows * p.AvgRowBytes
	}
	out.AvgRowBytes = bytes / max(out.Rows, 1)
	for _, c := range columns {
		out.Columns[c.Num] = mergeColumn(c, parts, out.Rows)
	}
	return out
}

// weighted is a histogram bound with the number of rows between it and the previous one.
type weighted struct {
	value types.Datum
	rows  float64
}

// partColumn is the statistics of a column in one partition, with the partition's fraction of all rows.
type partColumn struct {
	*Column
	share float64
}

func mergeColumn(column *catalog.Column, parts []Part, total float64) *Column {
	out := &Column{Type: column.Type}
	var bounds []weighted
	largest, sum, held := 0.0, 0.0, 0.0
	for _, p := range parts {
		c := p.Column(&catalog.Column{Num: p.Num(column.Num), Type: column.Type})
		if c == nil || p.Rows == 0 {
			continue
		}
		share := p.Rows / max(total, 1)
		out.NullFrac += c.NullFrac * share
		out.AvgWidth += c.AvgWidth * share
		if c.HasLexemes() {
			out.lexemeParts = append(out.lexemeParts, partColumn{c, share})
		}
		largest, sum = max(largest, c.Distinct), sum+c.Distinct
		for _, v := range c.Common {
			at := slices.IndexFunc(out.Common, func(o CommonValue) bool { return types.Equal(o.Value, v.Value) })
			if at < 0 {
				at = len(out.Common)
				out.Common = append(out.Common, CommonValue{Value: v.Value})
			}
			out.Common[at].Freq += v.Freq * share
		}
		rows := p.Rows * max(1-c.NullFrac-c.commonFreq(), 0)
		for i, v := range c.Histogram {
			w := weighted{value: v}
			if i > 0 {
				w.rows = rows / float64(len(c.Histogram)-1)
				held += w.rows
			}
			bounds = append(bounds, w)
		}
	}
	// If values are nearly unique in each partition, assume that the partitions have different values.
	out.Distinct = largest
	if sum > total/2 {
		out.Distinct = min(sum, total)
	}
	slices.SortFunc(out.Common, func(a, b CommonValue) int { return cmp.Compare(b.Freq, a.Freq) })
	out.Common = out.Common[:min(len(out.Common), mergedCommon)]
	slices.SortStableFunc(bounds, func(a, b weighted) int { return types.Compare(a.value, b.value) })
	step, below := held/mergedBounds, 0.0
	for i, w := range bounds {
		below += w.rows
		if i == 0 || i == len(bounds)-1 || below >= step*float64(len(out.Histogram)) {
			out.Histogram = append(out.Histogram, w.value)
		}
	}
	return out
}
