package stats

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/types"
)

// TestLexemes uses documents that are too long for the sample of rows, and too many to count them all.
func TestLexemes(t *testing.T) {
	table := &catalog.Table{Columns: []catalog.Column{{Num: 1, Type: types.TSVector}}}
	c := NewCollector(table, DefaultTarget, 1)
	c.CountLexemes()
	for i := range 20_000 {
		v, err := textsearch.NewVector([]textsearch.Lexeme{
			{Word: fmt.Sprint("half", i%2)}, {Word: fmt.Sprint("fifth", i%5)}, {Word: fmt.Sprint("once", i)}, {Word: strings.Repeat("x", WidthMax)},
		})
		if err != nil {
			t.Fatal(err)
		}
		c.Add(types.Row{types.NewTSVector(v)})
	}
	collected := c.Finish(0)
	stored, err := Decode(table, collected.Encode(nil, table))
	if err != nil || !slices.Equal(stored.Columns[1].Lexemes, collected.Columns[1].Lexemes) {
		t.Fatalf("the stored lexemes differ (error %v)", err)
	}
	for text, want := range map[string]float64{"half0": 0.5, "half1 & fifth2": 0.1, "half1 | fifth2": 0.6, "!fifth0": 0.8, "fifth1:*": 0.2, "once7": 0} {
		q, err := textsearch.ParseQuery(text)
		if err != nil {
			t.Fatal(err)
		}
		near(t, text, stored.Columns[1].Matching(types.NewTSQuery(q)), want, 0.02)
	}
}

func TestLexemesOfPartitions(t *testing.T) {
	column := &catalog.Column{Num: 1, Type: types.TSVector}
	part := func(rows float64, common ...Lexeme) Part {
		c := &Column{Type: column.Type}
		c.setLexemes(common)
		return Part{&Table{Rows: rows, Columns: map[catalog.AttNum]*Column{1: c}}, func(n catalog.AttNum) catalog.AttNum { return n }}
	}
	q, err := textsearch.ParseQuery("cat")
	if err != nil {
		t.Fatal(err)
	}
	inner := part(0)
	inner.Table = Merge(2, []Part{part(100, Lexeme{"cat", 1}), part(100, Lexeme{"dog", 1})}, []*catalog.Column{column})
	whole := Merge(1, []Part{inner, part(600, Lexeme{"cat", 0.5})}, []*catalog.Column{column}).Column(column)
	if !whole.HasLexemes() {
		t.Fatal("the partitioned table has no lexemes")
	}
	near(t, "cat", whole.Matching(types.NewTSQuery(q)), 0.5, 0.01)
}

func TestLexemesOfManyColumns(t *testing.T) {
	words := make([]textsearch.Lexeme, countedMax/2)
	for i := range words {
		words[i].Word = fmt.Sprint(i)
	}
	v, err := textsearch.NewVector(words)
	if err != nil {
		t.Fatal(err)
	}
	row := slices.Repeat(types.Row{types.NewTSVector(v)}, 10)
	c := NewCollector(&catalog.Table{Columns: slices.Repeat([]catalog.Column{{Type: types.TSVector}}, len(row))}, DefaultTarget, 1)
	c.CountLexemes()
	c.Add(row)
	counted := 0
	for _, d := range c.documents {
		counted += len(d.rows)
	}
	if counted > allCountedMax {
		t.Errorf("the collector holds %d lexemes", counted)
	}
}
