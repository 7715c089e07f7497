package stats

import (
	"fmt"
	"testing"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/types"
)

// indexedTable returns testTable with an index on a document that is computed from the column kind.
func indexedTable() (*catalog.Table, *catalog.IndexColumn) {
	t := testTable()
	t.Indexes = []catalog.Index{{Columns: []catalog.IndexColumn{{Expr: &catalog.Expr{SQL: "document", Columns: []catalog.AttNum{2}}, Type: types.TSVector}}}}
	return t, &t.Indexes[0].Columns[0]
}

// collectIndexed returns the statistics of indexedTable, and the number of computed documents. Only the last quarter of the rows has
// the lexeme "late". The sample is halved at the row thinAt.
func collectIndexed(rows, thinAt int) (s *Table, computed int) {
	table, _ := indexedTable()
	c := NewExpressionCollector(table, 10, 1)
	for i := range rows {
		if i == thinAt {
			c.Thin()
		}
		c.AddComputed(func() types.Row {
			computed++
			words := []textsearch.Lexeme{{Word: fmt.Sprint("half", i%2)}}
			if i >= rows/4*3 {
				words = append(words, textsearch.Lexeme{Word: "late"})
			}
			v, _ := textsearch.NewVector(words)
			return types.Row{types.NewTSVector(v)}
		})
	}
	s = collect(100)
	c.FinishInto(s, []bool{false})
	return s, computed
}

func TestExpressions(t *testing.T) {
	table, key := indexedTable()
	for _, tc := range []struct{ thinAt, computedMax int }{{-1, 15_000}, {2000, 9000}} {
		collected, computed := collectIndexed(100_000, tc.thinAt)
		if computed > tc.computedMax {
			t.Errorf("%+v: %d documents were computed", tc, computed)
		}
		stored, err := Decode(table, collected.Encode(nil, table))
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]float64{"half0": 0.5, "late": 0.25, "none": 0} {
			q, _ := textsearch.ParseQuery(text)
			near(t, text, stored.Expression(table, key).Matching(types.NewTSQuery(q)), want, 0.05)
		}
	}
}

// Neither the statistics in memory nor the stored ones apply to another expression.
func TestChangedExpression(t *testing.T) {
	for name, change := range map[string]func(*catalog.Table, *catalog.IndexColumn){
		"expression":     func(_ *catalog.Table, key *catalog.IndexColumn) { key.Expr.SQL = "other" },
		"type of result": func(_ *catalog.Table, key *catalog.IndexColumn) { key.Type = types.Bytea },
		"type of column": func(t *catalog.Table, _ *catalog.IndexColumn) { t.Columns[1].Type = types.Bytea },
	} {
		table, key := indexedTable()
		collected, _ := collectIndexed(100, -1)
		b := collected.Encode(nil, table)
		change(table, key)
		stored, err := Decode(table, b)
		if err != nil || stored.Columns[1] == nil || stored.Expression(table, key) != nil || collected.Expression(table, key) != nil {
			t.Errorf("the statistics are wrong after a change of the %s (error %v)", name, err)
		}
	}
}
