// The tests collect statistics of generated columns and compare the estimates with the real values.
package stats

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func testTable() *catalog.Table {
	t := &catalog.Table{}
	t.ID, t.Name = 20000, "t"
	for i, c := range []struct {
		name string
		t    *types.T
	}{{"id", types.Int4}, {"kind", types.Text}, {"v", types.Float8}, {"n", types.Int8}} {
		t.Columns = append(t.Columns, catalog.Column{Num: catalog.AttNum(i + 1), Name: c.name, Type: c.t})
	}
	return t
}

// collect returns the statistics of a table with a unique id, a skewed text, a uniform float, and an integer that is NULL in a
// quarter of the rows.
func collect(rows int) *Table {
	c := NewCollector(testTable(), DefaultTarget, 1)
	kinds := []string{"a", "a", "a", "a", "b", "b", "c", "d"}
	for i := range rows {
		n := types.Null
		if i%4 != 0 {
			n = types.NewInt(int64(i % 50))
		}
		c.Add(types.Row{types.NewInt(int64(i)), types.NewString(kinds[i%8]), types.NewFloat(float64(i%1000) / 10), n})
	}
	return c.Finish(7)
}

func near(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance {
		t.Errorf("%s is %v, want %v within %v", what, got, want, tolerance)
	}
}

// TestWideValues checks that values that are too wide for the sample do not count as NULL.
func TestWideValues(t *testing.T) {
	const rows, width = 1000, 4 * WidthMax
	for _, wide := range []int{rows / 2, rows} {
		c := NewCollector(testTable(), DefaultTarget, 1)
		for i := range rows {
			text := "short"
			if i < wide {
				text = strings.Repeat("x", width) + strconv.Itoa(i)
			}
			c.Add(types.Row{types.Null, types.NewString(text), types.Null, types.Null})
		}
		s := c.Finish(7)
		near(t, "NULLs", s.Columns[2].NullFrac, 0, 0)
		near(t, "NULLs of another column", s.Columns[1].NullFrac, 1, 0)
		near(t, "distinct values", s.Columns[2].Distinct, float64(wide), 1)
		near(t, "width", s.Columns[2].AvgWidth, float64(width*wide/rows), 100)
		near(t, "share of the short value", s.Columns[2].Equal(types.NewString("short")), 1-float64(wide)/rows, 0.01)
	}
}

func TestEstimates(t *testing.T) {
	for _, rows := range []int{1000, 100_000} {
		s := collect(rows)
		near(t, "rows", s.Rows, float64(rows), 0)
		near(t, "distinct ids", s.Columns[1].Distinct, float64(rows), float64(rows)/100)
		near(t, "correlation of ids", s.Columns[1].Correlation, 1, 0.4)
		near(t, "ids below a third", s.Columns[1].Below(types.NewInt(int64(rows/3)), false), 1.0/3, 0.02)
		near(t, "share of a", s.Columns[2].Equal(types.NewString("a")), 0.5, 0.02)
		near(t, "share of c", s.Columns[2].Equal(types.NewString("c")), 0.125, 0.02)
		near(t, "share of none", s.Columns[2].Equal(types.NewString("zz")), 0, 0.01)
		near(t, "floats below 25", s.Columns[3].Below(types.NewFloat(25), false), 0.25, 0.03)
		near(t, "NULLs", s.Columns[4].NullFrac, 0.25, 0.02)
		near(t, "distinct n", s.Columns[4].Distinct, 50, 15)
	}
}

func TestCodec(t *testing.T) {
	table := testTable()
	s := collect(5000)
	b := s.Encode(nil, table)
	got, err := Decode(table, b)
	if err != nil {
		t.Fatal(err)
	}
	if string(got.Encode(nil, table)) != string(b) {
		t.Error("statistics change when stored and read back")
	}
	// Decoding ignores the statistics of a dropped column.
	less := testTable()
	less.Columns = less.Columns[:2]
	if got, err = Decode(less, b); err != nil || len(got.Columns) != 2 {
		t.Errorf("Decode for a table of two columns: %d columns, %v", len(got.Columns), err)
	}
}

// A node keeps its statistics after ALTER COLUMN TYPE, until it has new ones.
func TestChangedType(t *testing.T) {
	s, column := collect(300), testTable().Columns[0]
	parts := []Part{{Table: s, Num: func(n catalog.AttNum) catalog.AttNum { return n }}}
	if s.Column(&column) == nil || Merge(1, parts, []*catalog.Column{&column}).Column(&column).Histogram == nil {
		t.Fatal("the column has no statistics")
	}
	column.Type = types.Date // the same family of values
	if s.Column(&column) != nil || Merge(1, parts, []*catalog.Column{&column}).Column(&column).Histogram != nil {
		t.Error("the column has statistics of its earlier type")
	}
}

func FuzzDecode(f *testing.F) {
	table, _ := indexedTable()
	indexed, _ := collectIndexed(100, -1)
	f.Add(collect(300).Encode(nil, table))
	f.Add(indexed.Encode(nil, table))
	f.Add([]byte{codecVersion})
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Decode(table, b)
		if err == nil {
			s.Encode(nil, table)
		}
	})
}

func TestEmpty(t *testing.T) {
	s := NewCollector(testTable(), DefaultTarget, 1).Finish(0)
	if s.Rows != 0 || s.Columns[1].Equal(types.NewInt(1)) < 0 {
		t.Error("statistics of an empty table make no sense")
	}
	var c *Cache
	if c.Table(1) != nil {
		t.Error("a nil cache has statistics")
	}
}

// TestCollectedTwice checks that the size of a table is correct if ANALYZE and the background job read the table concurrently,
// whichever finishes first.
func TestCollectedTwice(t *testing.T) {
	const id, rows = 20000, 5000
	c := NewCache()
	var changes Changes
	for range rows {
		changes.Insert(id)
	}
	c.Record(&changes, true, c.Database(1))
	background, command := c.Mark(id), c.Mark(id)
	for i, m := range []Mark{background, command} {
		c.Put(&Table{ID: id, Rows: rows, CollectedAt: int64(i + 1)}, m)
		if got := c.Table(id).Rows; got != rows {
			t.Errorf("after collecting %d times the table has %v rows, want %d", i+1, got, rows)
		}
		if c.Stale(id) {
			t.Errorf("new statistics are stale")
		}
	}
	changes.Delete(id)
	c.Record(&changes, true, c.Database(1))
	if u := c.Usage().Tables[id]; u.Changed != 1 || u.Grown != -1 || u.Rows != rows {
		t.Errorf("after one DELETE the activity is %+v", u)
	}
}

// TestSeveralColumns checks the numbers of combinations and the dependencies of several columns, and their encoding.
func TestSeveralColumns(t *testing.T) {
	table := testTable()
	nums := []catalog.AttNum{table.Columns[0].Num, table.Columns[1].Num}
	table.Statistics = []catalog.Statistics{{Columns: nums, Kinds: "df"}}
	c := NewCollector(table, DefaultTarget, 1)
	for i := range 1000 {
		row := make(types.Row, len(c.Columns()))
		row[0], row[1] = types.NewInt(int64(i%20)), types.NewInt(int64(i%20/5))
		c.Add(row)
	}
	s, err := Decode(table, c.Finish(0).Encode(nil, table))
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Groups) != 1 || s.Groups[0].Distinct != 20 {
		t.Errorf("combinations: %+v, want 20", s.Groups)
	}
	if len(s.Dependencies) != 1 || s.Dependencies[0].To != nums[1] || s.Dependencies[0].Degree != 1 {
		t.Errorf("dependencies: %+v, want that the second column depends on the first", s.Dependencies)
	}
}

// TestTargets checks the number of common values and buckets for different statistics targets, and a declared number of distinct
// values.
func TestTargets(t *testing.T) {
	for _, test := range []struct {
		general int
		own     int32
		want    int
	}{
		{general: 10, want: 10},
		{general: 10, own: 21, want: 20},
		{general: 10, own: 1, want: 0},
	} {
		table := testTable()
		table.Columns[0].StatTarget = test.own
		table.Columns[1].Options = []catalog.Param{{Name: "n_distinct", Value: "-0.5"}}
		c := NewCollector(table, test.general, 1)
		for i := range 1000 {
			row := make(types.Row, len(c.Columns()))
			row[0], row[1] = types.NewInt(int64(i)), types.NewInt(int64(i))
			c.Add(row)
		}
		s := c.Finish(0)
		got := 0
		if col := s.Columns[table.Columns[0].Num]; col != nil {
			got = len(col.Histogram) - 1
		}
		if got != test.want {
			t.Errorf("general target %d, own %d: %d buckets, want %d", test.general, test.own-1, got, test.want)
		}
		if d := s.Columns[table.Columns[1].Num].Distinct; d != 500 {
			t.Errorf("n_distinct = -0.5: %v distinct values among 1000 rows, want 500", d)
		}
	}
}

// TestSampleOfGrowingRows fills the sample with small rows, which large ones then replace.
func TestSampleOfGrowingRows(t *testing.T) {
	const columns = 20
	c := NewCollector(&catalog.Table{Columns: slices.Repeat([]catalog.Column{{Type: types.Text}}, columns)}, DefaultTarget, 1)
	for _, d := range []types.Datum{types.Null, types.NewBytes(make([]byte, WidthMax-100))} {
		row := slices.Repeat(types.Row{d}, columns)
		for range sampleRowsPerTarget * DefaultTarget {
			c.Add(row)
		}
	}
	var held int64
	for _, s := range c.sample {
		held += columns * s.row[0].Size()
	}
	if held > 2*sampleBytesMax {
		t.Errorf("the sample holds %d MB", held>>20)
	}
}
