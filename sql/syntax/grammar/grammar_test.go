package grammar

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/spanlite/spanlite/sql/syntax/token"
)

// TestFragments shows the text that the TiDB parser gets for a query.
func TestFragments(t *testing.T) {
	datadriven.RunTest(t, "testdata/fragment.txt", func(_ *testing.T, d *datadriven.TestData) string { return runFragment(d.Input) })
}

func runFragment(input string) string {
	p := New(new(token.Cursor), nil)
	p.Begin(input)
	p.NextStatement()
	p.pushFragment()
	p.rwQuery()
	return strings.NewReplacer("`\x01", "·", "`\x02", "?", "`", "").Replace(string(p.frag.text)) + "\n"
}

// BenchmarkParseStages measures the stages of parsing a point select.
func BenchmarkParseStages(b *testing.B) {
	sql := "SELECT abalance FROM pgbench_accounts WHERE aid = 4711"
	p := New(new(token.Cursor), nil)
	b.Run("scan", func(b *testing.B) {
		for range b.N {
			p.Begin(sql)
			p.NextStatement()
		}
	})
	b.Run("rewrite", func(b *testing.B) {
		for range b.N {
			p.Index = 0
			p.carriers = p.carriers[:0]
			outer := p.pushFragment()
			p.rwQuery()
			p.popFragment(outer)
		}
	})
	b.Run("grammar", func(b *testing.B) {
		p.Index = 0
		p.pushFragment()
		p.rwQuery()
		b.ReportAllocs()
		for range b.N {
			p.run()
		}
	})
	b.Run("build", func(b *testing.B) {
		tree := p.run()
		b.ReportAllocs()
		for range b.N {
			p.buildQuery(tree, 0)
		}
	})
}
