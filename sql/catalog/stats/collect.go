package stats

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// DefaultTarget is the value of default_statistics_target.
	DefaultTarget = 100
	// sampleRowsPerTarget is the number of rows in the sample for each common value or bucket that a statistics target allows. It
	// is PostgreSQL's value.
	sampleRowsPerTarget = 300
	// sampleBytesMax limits the memory of a sample. The sample of a table with large rows or large targets has fewer rows. It may grow to
	// twice this size if larger rows replace the first ones.
	sampleBytesMax = 64 << 20
	// WidthMax is the size in bytes at which a value is too large for the statistics.
	WidthMax = 1024
	// shortValueMax is the size up to which a value has a header of one byte in PostgreSQL.
	shortValueMax = 127
)

// Collector computes the statistics of a table from its rows. It keeps a random sample of them (Vitter, "Random Sampling with a
// Reservoir", 1985, algorithm R).
type Collector struct {
	table  *catalog.Table
	target int
	cols   []int
	// rows is the maximum size of the sample.
	rows        int
	sampleBytes int64
	// seen counts the calls of Add, and skipped the rows that the caller has left out at random.
	seen, skipped int64
	bytes         int64
	sample        []sampled
	rnd           *rand.Rand
	documents     []*lexemeCounter
}

// sampled is a row of the sample with its position in the table.
type sampled struct {
	seq int64
	// row has NULL instead of values that exceed WidthMax. tooWide has the sizes of these values, or is nil if there are none.
	row     types.Row
	tooWide []int64
}

// NewCollector returns a collector for the live columns of a table. target limits the number of common values and the number of
// buckets for columns without a target of their own. The same seed gives the same sample.
func NewCollector(t *catalog.Table, target int, seed uint64) *Collector {
	c := &Collector{table: t, target: target, rnd: rand.New(rand.NewPCG(seed, uint64(t.ID)))}
	largest := 1
	for i, col := range t.Live {
		c.cols = append(c.cols, i)
		largest = max(largest, c.targetOf(col.StatTarget))
	}
	c.rows = sampleRowsPerTarget * largest
	return c
}

// targetOf returns the statistics target for an element with this StatTarget.
func (c *Collector) targetOf(own int32) int {
	if own == 0 {
		return c.target
	}
	return int(own) - 1
}

// Columns returns the ordinals of the columns that Add expects, in order.
func (c *Collector) Columns() []int { return c.cols }

// Opaque marks those of Columns for which the statistics use only the size of a value above WidthMax.
func (c *Collector) Opaque() []bool {
	opaque, keys := make([]bool, len(c.cols)), Expressions(c.table)
	for i, ord := range c.cols {
		opaque[i] = !slices.ContainsFunc(keys, func(k *catalog.IndexColumn) bool { return slices.Contains(k.Expr.Columns, c.table.Columns[ord].Num) })
	}
	for _, d := range c.documents {
		opaque[d.column] = false
	}
	return opaque
}

// SampleRows returns the size of a full sample.
func (c *Collector) SampleRows() int { return c.rows }

// Skip counts rows of the table that the caller does not add. It must have chosen them at random.
func (c *Collector) Skip(rows int64) { c.skipped += rows }

func (c *Collector) tableRows() float64 { return float64(c.seen + c.skipped) }

// Add adds a row. It copies the row if the row becomes part of the sample.
func (c *Collector) Add(row types.Row) {
	for _, d := range row {
		c.bytes += d.Size() - 24
	}
	c.addDocuments(row, 1)
	if at, ok := c.place(); ok {
		c.keep(at, row)
	}
}

// place counts a row and chooses its position in the sample. ok is false if the row does not enter the sample.
func (c *Collector) place() (at int, ok bool) {
	c.seen++
	if len(c.sample) < c.rows {
		return len(c.sample), true
	}
	i := c.rnd.Int64N(c.seen)
	return int(i), i < int64(c.rows)
}

// keep copies a row to the position that place has chosen.
func (c *Collector) keep(at int, row types.Row) {
	copied := newSampled(c.seen, row)
	c.sampleBytes += copied.size()
	if at == len(c.sample) {
		c.sample = append(c.sample, copied)
		if c.sampleBytes >= sampleBytesMax {
			c.rows = len(c.sample)
		}
		return
	}
	c.sampleBytes -= c.sample[at].size()
	c.sample[at] = copied
	if c.sampleBytes >= 2*sampleBytesMax { // later rows are larger than the first ones
		c.thin()
	}
}

// thin halves the sample, so that fewer rows enter it from now on.
func (c *Collector) thin() {
	if len(c.sample) < 2 {
		return
	}
	c.rnd.Shuffle(len(c.sample), func(i, j int) { c.sample[i], c.sample[j] = c.sample[j], c.sample[i] })
	c.rows = len(c.sample) / 2
	for _, s := range c.sample[c.rows:] {
		c.sampleBytes -= s.size()
	}
	c.sample = slices.Delete(c.sample, c.rows, len(c.sample))
}

// size returns the size of the values that the sample holds.
func (s sampled) size() (bytes int64) {
	for _, d := range s.row {
		bytes += d.Size()
	}
	return bytes
}

// addDocuments counts the lexemes of a row. represents is the number of rows that it stands for.
func (c *Collector) addDocuments(row types.Row, represents float64) {
	for _, d := range c.documents {
		d.add(row[d.column], represents, min(countedMax, allCountedMax/len(c.documents)), c.rnd)
	}
}

func newSampled(seq int64, row types.Row) sampled {
	s := sampled{seq: seq, row: make(types.Row, len(row))}
	for i, d := range row {
		if d.Size() <= WidthMax {
			s.row[i] = d.Clone()
			continue
		}
		if s.tooWide == nil {
			s.tooWide = make([]int64, len(row))
		}
		s.tooWide[i] = d.Size()
	}
	return s
}

// Finish returns the statistics. now is in microseconds since 2000-01-01 UTC.
func (c *Collector) Finish(now int64) *Table {
	t := &Table{ID: c.table.ID, Rows: c.tableRows(), Columns: make(map[catalog.AttNum]*Column), CollectedAt: now}
	if c.seen > 0 {
		t.AvgRowBytes = float64(c.bytes) / float64(c.seen)
	}
	slices.SortFunc(c.sample, func(a, b sampled) int { return int(a.seq - b.seq) })
	for i, ord := range c.cols {
		col := &c.table.Columns[ord]
		target := c.targetOf(col.StatTarget)
		if target == 0 {
			continue
		}
		s := c.column(i, target)
		s.Type = col.Type
		if d := declaredDistinct(col); d > 0 {
			s.Distinct = d
		} else if d < 0 {
			s.Distinct = -d * t.Rows
		}
		for _, d := range c.documents {
			if d.column == i {
				s.setLexemes(d.common(target, float64(c.seen)))
			}
		}
		t.Columns[col.Num] = s
	}
	c.groups(t)
	return t
}

// declaredDistinct returns the value of ALTER COLUMN ... SET (n_distinct = ...), or 0. A negative value is a multiple of the number
// of rows.
func declaredDistinct(c *catalog.Column) float64 {
	for _, o := range c.Options {
		if o.Name == "n_distinct" {
			d, _ := strconv.ParseFloat(o.Value, 64)
			return d
		}
	}
	return 0
}

// column computes the statistics of one column from the sample.
func (c *Collector) column(i, target int) *Column {
	out := &Column{}
	values := make([]types.Datum, 0, len(c.sample))
	var width int64
	wide := 0 // as in PostgreSQL, these values count as distinct
	for _, s := range c.sample {
		if !s.row[i].IsNull() {
			values = append(values, s.row[i])
			width += s.row[i].Size()
		} else if s.tooWide != nil && s.tooWide[i] > 0 {
			wide++
			width += s.tooWide[i]
		}
	}
	n, notNull := len(c.sample), len(values)+wide
	if n == 0 {
		return out
	}
	out.NullFrac = 1 - float64(notNull)/float64(n)
	if notNull == 0 {
		return out
	}
	// Size includes the Datum itself. A value of variable length has a header in PostgreSQL, which is longer for a long value.
	out.AvgWidth = float64(width)/float64(notNull) - float64(types.Null.Size())
	if t := c.table.Columns[c.cols[i]].Type; t.Len > 0 {
		out.AvgWidth = float64(t.Len)
	} else if out.AvgWidth++; out.AvgWidth > shortValueMax {
		out.AvgWidth += 3
	}
	order := make([]int, len(values))
	for k := range order {
		order[k] = k
	}
	slices.SortFunc(order, func(a, b int) int {
		if r := types.Compare(values[a], values[b]); r != 0 {
			return r
		}
		return a - b
	})
	// Runs of equal values.
	type run struct {
		at, n int
	}
	var runs []run
	var corr float64
	for k, o := range order {
		if k > 0 && types.Compare(values[order[k-1]], values[o]) == 0 {
			runs[len(runs)-1].n++
		} else {
			runs = append(runs, run{k, 1})
		}
		corr += float64(k) * float64(o)
	}
	once := 0
	for _, r := range runs {
		if r.n == 1 {
			once++
		}
	}
	out.Distinct = distinct(notNull, len(runs)+wide, once+wide, c.tableRows()*(1-out.NullFrac))
	if len(values) == 0 {
		return out
	}
	out.Correlation = correlation(corr, len(values))
	// The most common values must be clearly more frequent than the average.
	byFreq := slices.Clone(runs)
	slices.SortStableFunc(byFreq, func(a, b run) int { return b.n - a.n })
	average := float64(len(values)) / float64(len(runs))
	common := make(map[int]bool)
	for _, r := range byFreq {
		if len(out.Common) >= target || r.n < 2 {
			break
		}
		if len(runs) > target && float64(r.n) < 1.25*average {
			break
		}
		out.Common = append(out.Common, CommonValue{Value: values[order[r.at]], Freq: float64(r.n) / float64(n)})
		common[r.at] = true
	}
	// The histogram contains the remaining values.
	var rest []int
	for _, r := range runs {
		if !common[r.at] {
			rest = append(rest, order[r.at:r.at+r.n]...)
		}
	}
	if len(rest) >= 2 {
		buckets := min(target, len(rest)-1)
		for k := range buckets + 1 {
			out.Histogram = append(out.Histogram, values[rest[k*(len(rest)-1)/buckets]])
		}
	}
	return out
}

// distinct estimates the number of distinct values in a table. The table has total rows, and the sample has n rows with d
// distinct values. The parameter once is the number of values that occur in a single row of the sample. This is the estimator
// Duj1 of Haas and Stokes, "Estimating the Number of Classes in a Finite Population", 1998.
func distinct(n, d, once int, total float64) float64 {
	if total <= float64(n) {
		return float64(d)
	}
	if once == n {
		return total // all values differ, so assume that the column is unique
	}
	est := float64(n) * float64(d) / (float64(n-once) + float64(once)*float64(n)/total)
	return min(max(math.Round(est), float64(d)), total)
}

// correlation returns Pearson's correlation between the positions of n values in the table and in sorted order. sumXY is the sum
// of the products of both positions.
func correlation(sumXY float64, n int) float64 {
	if n < 2 {
		return 1
	}
	x := float64(n-1) * float64(n) / 2
	xx := float64(n-1) * float64(n) * float64(2*n-1) / 6
	return (float64(n)*sumXY - x*x) / (float64(n)*xx - x*x)
}
