package textsearch

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
)

// Normalization says how the length of a document changes its rank. It is a set of bits.
type Normalization int

// The bits of Normalization.
const (
	LogLength  Normalization = 1 << iota // divide by 1 + the logarithm of the number of positions
	Length                               // divide by the number of positions
	Distance                             // divide by the mean harmonic distance between matches (only RankCover)
	Lexemes                              // divide by the number of lexemes
	LogLexemes                           // divide by 1 + the logarithm of the number of lexemes
	BelowOne                             // divide the rank by itself + 1
)

// UsesLength reports whether a rank depends on lexemes that are not in the query.
func (n Normalization) UsesLength() bool { return n&(LogLength|Length|Lexemes|LogLexemes) != 0 }

// Importance has a number between 0 and 1 for each Weight.
type Importance [4]float32

// DefaultImportance is the one of PostgreSQL.
var DefaultImportance = Importance{0.1, 0.2, 0.4, 1}

func (f Importance) of(p Position) float32 { return f[p.Weight()] }

// length returns the number of positions. A lexeme without positions counts as one.
func (v Vector) length() int {
	n := 0
	for _, l := range v {
		n += max(1, len(l.Positions))
	}
	return n
}

// lexemes returns the lexemes that an operand finds, whatever their weights.
func (v Vector) lexemes(operand *Query) Vector {
	first, found := v.Find(operand.Word)
	v = v[first:]
	switch {
	case operand.Prefix:
		return v[:sort.Search(len(v), func(i int) bool { return !strings.HasPrefix(v[i].Word, operand.Word) })]
	case found:
		return v[:1]
	}
	return nil
}

// Rank returns how relevant a document is: how often it has the lexemes of the query and, for And and Phrase, how close together. The
// arithmetic has the precision of PostgreSQL, so that the result has the same digits.
func (m *Matcher) Rank(doc string, f Importance, n Normalization) (float32, error) {
	if err := m.decode(doc, n.UsesLength()); err != nil {
		return 0, err
	}
	v, q, operands := m.doc, m.query, m.operands
	if len(v) == 0 || q == nil {
		return 0, nil
	}
	var rank float32
	if (q.Op == And || q.Op == Phrase) && len(operands) > 1 {
		var err error
		if rank, err = m.rankPairs(f); err != nil {
			return 0, err
		}
	} else {
		rank = v.rankEach(operands, f)
	}
	if rank < 0 {
		rank = 1e-20
	}
	if n&LogLength != 0 {
		rank = float32(float64(rank) / (math.Log(float64(v.length()+1)) / math.Ln2))
	}
	if n&Length != 0 {
		rank /= float32(v.length())
	}
	if n&Lexemes != 0 {
		rank /= float32(len(v))
	}
	if n&LogLexemes != 0 {
		rank = float32(float64(rank) / (math.Log(float64(len(v)+1)) / math.Ln2))
	}
	if n&BelowOne != 0 {
		rank /= rank + 1
	}
	return rank, nil
}

// rankEach adds the ranks of the single lexemes.
func (v Vector) rankEach(operands []*Query, f Importance) float32 {
	var rank float32
	for _, o := range operands {
		for _, l := range v.lexemes(o) {
			positions := l.Positions
			if len(positions) == 0 {
				positions = []Position{0}
			}
			var sum float32
			best, bestAt := float32(-1), 0
			for i, p := range positions {
				sum += f.of(p) / float32((i+1)*(i+1))
				if f.of(p) > best {
					best, bestAt = f.of(p), i
				}
			}
			// The sum of 1/n² is 1.64493406685.
			rank = float32(float64(rank) + float64(best+sum-best/float32((bestAt+1)*(bestAt+1)))/1.64493406685)
		}
	}
	return rank / float32(len(operands))
}

// rankPairs combines the distances between the positions of different lexemes. It returns -1 if there are none.
func (m *Matcher) rankPairs(f Importance) (float32, error) {
	rank, weights := float32(-1), distanceWeights()
	m.found = append(m.found[:0], make([][]Position, len(m.operands))...)
	found := m.found
	for i, o := range m.operands {
		for _, l := range m.doc.lexemes(o) {
			found[i] = l.Positions
			if len(l.Positions) == 0 {
				found[i] = unknownPositions
			}
			for _, other := range found[:i] {
				if err := m.step(len(found[i]) * len(other)); err != nil {
					return 0, err
				}
				for _, p := range found[i] {
					for _, o := range other {
						distance := p.Number() - o.Number()
						if distance < 0 {
							distance = -distance
						}
						if distance == 0 {
							if &found[i][0] != &unknownPositions[0] && &other[0] != &unknownPositions[0] {
								continue
							}
							distance = PositionMax + 1
						}
						near := float32(math.Sqrt(float64(f.of(p) * f.of(o) * weights[min(distance, len(weights)-1)])))
						if rank < 0 {
							rank = near
						} else {
							rank = float32(1 - (1-float64(rank))*(1-float64(near)))
						}
					}
				}
			}
		}
	}
	return rank, nil
}

// unknownPositions replaces the positions of a lexeme that has none.
var unknownPositions = []Position{PositionMax}

// distanceWeights returns the weight of a pair of positions, indexed by their distance. The last element is for all larger distances.
var distanceWeights = sync.OnceValue(func() []float32 {
	var all []float32
	for distance := range 101 {
		all = append(all, float32(1/(1.005+0.05*math.Exp(float64(float32(distance))/1.5-2))))
	}
	return append(all, 1e-30)
})

// hit is a position at which a document has some operands of a query.
type hit struct {
	at     Position
	lexeme int
	// operand is the first operand that matches here. cover.found[from:to] lists all of them.
	operand  int
	from, to int
}

// cover searches for the shortest parts of a document that match a query.
type cover struct {
	query    *Query
	step     Step
	eval     evaluator
	operands []*Query
	numbers  map[*Query]int // the index of each operand in operands

	hits  []hit
	found []int // indexes of operands, grouped by hit
	next  int   // the first hit of the next part
	// seen has the positions of each operand in the current part. They are in descending order if backwards is set.
	seen      [][]int
	backwards bool
}

func newCover(q *Query, step Step) *cover {
	c := &cover{query: q, step: step, numbers: map[*Query]int{}}
	for o := range q.Nodes() {
		if o.Op == Operand {
			c.numbers[o] = len(c.operands)
			c.operands = append(c.operands, o)
		}
	}
	c.seen, c.eval.find = make([][]int, len(c.operands)), c.locate
	return c
}

// begin starts the search in a document. It sorts the hits by position, and merges those of the same lexeme and position.
func (c *cover) begin(v Vector) {
	all := c.hits[:0]
	for i, o := range c.operands {
		first, _ := v.Find(o.Word)
		for j, l := range v.lexemes(o) {
			for _, p := range l.Positions {
				if o.Weights.Has(p.Weight()) {
					all = append(all, hit{at: p, lexeme: first + j, operand: i})
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b hit) int {
		return cmp.Or(a.at.Number()-b.at.Number(), int(a.at.Weight())-int(b.at.Weight()), a.lexeme-b.lexeme)
	})
	c.hits, c.found, c.next = all[:0], c.found[:0], 0
	for _, h := range all {
		if n := len(c.hits); n == 0 || c.hits[n-1].at != h.at || c.hits[n-1].lexeme != h.lexeme {
			c.hits = append(c.hits, hit{at: h.at, lexeme: h.lexeme, operand: h.operand, from: len(c.found)})
		}
		c.found = append(c.found, h.operand)
		c.hits[len(c.hits)-1].to = len(c.found)
	}
}

// locate is the Finder for the current part.
func (c *cover) locate(operand *Query, places *Places) Answer {
	seen := c.seen[c.numbers[operand]]
	if len(seen) == 0 {
		return No
	}
	if places != nil {
		places.At = append(places.At, seen...)
		if c.backwards {
			slices.Reverse(places.At)
		}
	}
	return Yes
}

// extend moves from a hit by one (forwards) or minus one until the hits on the way match. It returns the last one.
func (c *cover) extend(from, by int) (at int, ok bool, err error) {
	for i := range c.seen {
		c.seen[i] = c.seen[i][:0]
	}
	c.backwards = by < 0
	for at = from; at >= c.next && at < len(c.hits); at += by {
		h := c.hits[at]
		for _, o := range c.found[h.from:h.to] {
			if s := c.seen[o]; len(s) == 0 || s[len(s)-1] != h.at.Number() {
				c.seen[o] = append(s, h.at.Number())
			}
		}
		if err := c.step(1 + len(c.operands)); err != nil {
			return 0, false, err
		}
		if c.eval.matches(c.query) {
			return at, true, nil
		}
	}
	return at, false, nil
}

// find returns the first and last hit of the next part.
func (c *cover) find() (first, last int, ok bool, err error) {
	for {
		if last, ok, err = c.extend(c.next, 1); !ok || c.hits[last].at.Number() == 0 {
			return 0, 0, false, err
		}
		if first, ok, err = c.extend(last, -1); err != nil {
			return 0, 0, false, err
		}
		if ok && c.hits[first].at.Number() <= c.hits[last].at.Number() {
			c.next = first + 1
			return first, last, true, nil
		}
		c.next++
	}
}

// RankCover returns how relevant a document is: how many parts match the query, and how short they are. Lexemes without positions
// do not count.
func (m *Matcher) RankCover(doc string, f Importance, n Normalization) (float32, error) {
	if err := m.decode(doc, n.UsesLength()); err != nil {
		return 0, err
	}
	if m.cover == nil {
		m.cover = newCover(m.query, m.step)
	}
	v, c := m.doc, m.cover
	c.begin(v)
	var rank, distances, previous float64
	parts := 0
	for len(c.hits) > 0 {
		first, last, ok, err := c.find()
		if err != nil {
			return 0, err
		}
		if !ok {
			break
		}
		var sum float64
		for _, h := range c.hits[first : last+1] {
			sum += 1 / float64(f.of(h.at))
		}
		from, to := c.hits[first].at.Number(), c.hits[last].at.Number()
		noise := to - from - (last - first) // other words in between
		if noise < 0 {
			noise = (last - first) / 2
		}
		rank += float64(last-first+1) / sum / float64(1+noise)
		center := float64(from+to) / 2
		if parts > 0 && center > previous {
			distances += 1 / (center - previous)
		}
		previous = center
		parts++
	}
	if parts == 0 {
		return 0, nil
	}
	if n&LogLength != 0 {
		rank /= math.Log(float64(v.length() + 1)) // the natural logarithm, unlike in Rank
	}
	if n&Length != 0 {
		rank /= float64(v.length())
	}
	if n&Distance != 0 && distances > 0 {
		rank /= float64(parts) / distances
	}
	if n&Lexemes != 0 {
		rank /= float64(len(v))
	}
	if n&LogLexemes != 0 {
		rank /= math.Log(float64(len(v)+1)) / math.Ln2
	}
	if n&BelowOne != 0 {
		rank /= rank + 1
	}
	return float32(rank), nil
}
