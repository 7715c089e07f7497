package stats

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// lexemesPerTarget is the number of common lexemes for each unit of a statistics target. It is PostgreSQL's value.
	lexemesPerTarget = 10
	lexemesMax       = 10_000
	// countedMax limits the lexemes of a column that are counted at the same time, and allCountedMax those of all columns.
	// lexemeBytesMax limits their length.
	countedMax     = 1 << 16
	allCountedMax  = 4 * countedMax
	lexemeBytesMax = 64
	// countedBytes is the size of the documents of a column after which only a sample of them is counted.
	countedBytes = 4 << 20
	// rareFreqMax is the highest frequency that is assumed for a lexeme that is not common.
	rareFreqMax = 0.005
)

// Lexeme is a common lexeme of a column of the type tsvector, with the fraction of all rows that have it.
type Lexeme struct {
	Word string
	Freq float64
}

// lexemeCounter estimates how many documents have each lexeme. It does not use the sample of rows, which omits long values. It
// takes its own sample, whose rate falls as it reads more bytes. The weight of a document is the inverse of this rate. So the work
// grows with the logarithm of the table's size.
type lexemeCounter struct {
	// column is the position in the rows of the collector.
	column int
	bytes  float64             // the size of all documents so far
	rows   map[string]*float64 // the estimated number of rows with each lexeme
}

// CountLexemes adds the common lexemes of documents to the statistics.
func (c *Collector) CountLexemes() {
	for i, ord := range c.cols {
		if c.table.Columns[ord].Type.Basic().OID == types.OIDTSVector {
			c.documents = append(c.documents, &lexemeCounter{column: i, rows: map[string]*float64{}})
		}
	}
}

// add counts the lexemes of a document. represents is the number of rows that it stands for. The counter keeps at most limit lexemes.
func (c *lexemeCounter) add(doc types.Datum, represents float64, limit int, rnd *rand.Rand) {
	if doc.IsNull() {
		return
	}
	c.bytes += represents * float64(len(doc.Bytes()))
	weight := max(c.bytes/countedBytes, represents)
	if weight*rnd.Float64() > represents {
		return
	}
	for l := range textsearch.EncodedLexemes(doc.Str()) {
		if rows := c.rows[l.Word]; rows != nil {
			*rows += weight
		} else if len(l.Word) <= lexemeBytesMax {
			c.rows[strings.Clone(l.Word)] = new(weight)
		}
	}
	if len(c.rows) > limit {
		kept := make(map[string]*float64) // a map does not shrink
		for _, l := range c.lexemes(1)[:limit/2] {
			kept[l.Word] = c.rows[l.Word]
		}
		c.rows = kept
	}
}

// lexemes returns the counted lexemes of a table with this number of rows, the most common first.
func (c *lexemeCounter) lexemes(tableRows float64) []Lexeme {
	all := make([]Lexeme, 0, len(c.rows))
	for word, rows := range c.rows {
		all = append(all, Lexeme{word, *rows / tableRows})
	}
	slices.SortFunc(all, func(a, b Lexeme) int { return cmp.Or(cmp.Compare(b.Freq, a.Freq), byWord(a, b)) })
	return all
}

// common returns the value for Column.Lexemes.
func (c *lexemeCounter) common(target int, tableRows float64) []Lexeme {
	all := c.lexemes(tableRows)
	all = slices.Clone(all[:min(len(all), lexemesPerTarget*target, lexemesMax)])
	for i := range all {
		all[i].Freq = min(all[i].Freq, 1)
	}
	slices.SortFunc(all, byWord)
	return all
}

func byWord(a, b Lexeme) int { return strings.Compare(a.Word, b.Word) }

// setLexemes sets the common lexemes, and the frequency of the others.
func (c *Column) setLexemes(common []Lexeme) {
	c.Lexemes, c.rareFreq = common, rareFreqMax
	for _, l := range common {
		c.rareFreq = min(c.rareFreq, l.Freq/2)
	}
}

// HasLexemes reports whether the common lexemes of the column are known.
func (c *Column) HasLexemes() bool { return c.Lexemes != nil || c.lexemeParts != nil }

// Matching estimates the fraction of rows whose document matches a value of the type tsquery. The column must have lexemes. Like
// PostgreSQL, it assumes that lexemes are independent, and treats a phrase as a conjunction.
func (c *Column) Matching(query types.Datum) float64 {
	if query.IsNull() {
		return 0
	}
	q, err := query.TSQuery()
	if q == nil || err != nil {
		return 0
	}
	return c.matching(q)
}

func (c *Column) matching(q *textsearch.Query) float64 {
	if c.lexemeParts != nil {
		matches, all := 0.0, 0.0
		for _, p := range c.lexemeParts {
			matches += p.share * p.matching(q)
			all += p.share
		}
		return matches / all
	}
	switch q.Op {
	case textsearch.Not:
		return 1 - c.matching(q.Right)
	case textsearch.Or:
		return 1 - (1-c.matching(q.Left))*(1-c.matching(q.Right))
	case textsearch.And, textsearch.Phrase:
		return c.matching(q.Left) * c.matching(q.Right)
	}
	at, found := slices.BinarySearchFunc(c.Lexemes, Lexeme{Word: q.Word}, byWord)
	if !q.Prefix && found {
		return c.Lexemes[at].Freq
	}
	none := 1 - c.rareFreq
	for ; q.Prefix && at < len(c.Lexemes) && strings.HasPrefix(c.Lexemes[at].Word, q.Word); at++ {
		none *= 1 - c.Lexemes[at].Freq
	}
	return 1 - none
}

// appendLexemes appends the stored form of the lexemes of the columns with these numbers.
func (t *Table) appendLexemes(dst []byte, nums []catalog.AttNum) []byte {
	for _, n := range nums {
		lexemes := t.Columns[n].Lexemes
		dst = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(dst, uint16(n)), uint16(len(lexemes)))
		for _, l := range lexemes {
			dst = append(binary.AppendUvarint(appendFloat(dst, l.Freq), uint64(len(l.Word))), l.Word...)
		}
	}
	return dst
}

// lexemes reads the lexemes of one column. It ignores them if c is nil.
func (r *reader) lexemes(c *Column) {
	var common []Lexeme
	for n := r.u16(); n > 0 && r.Err() == nil; n-- {
		common = append(common, Lexeme{Freq: r.float(), Word: string(r.Bytes())})
	}
	if c != nil {
		c.setLexemes(common)
	}
}
