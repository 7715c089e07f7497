package inverted

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/types"
)

// An index on a single document can have the positions of each lexeme in the payload of its entry. Such an index answers queries
// without the table. The executor collects the entries of a row for the words of a query, and makes an excerpt of the document
// from them. The excerpt matches and ranks like the document (textsearch.AppendExcerpt).
//
//	key                            payload
//	a lexeme below maxKeyBytes     its positions, as in an encoded Vector
//	a longer lexeme, with a hash   for each lexeme with this key: word, 0x00, bytes of the positions u16, positions
//	documentKey                    nothing, or emptyDocument

// documentKey is a key of every document. It finds the rows for queries such as !cat. No lexeme begins with it, because it is not
// valid UTF-8.
const documentKey = "\xff"

// emptyDocument is the payload of documentKey in a document without lexemes.
const emptyDocument = "\x00"

// CanHavePositions reports whether an index is of the kind for which Index.Positions counts.
func CanHavePositions(x *catalog.Index) bool {
	return len(x.Columns) == 1 && x.Inverted() && x.Columns[0].Type.Basic().OID == types.OIDTSVector
}

// HasPositions reports whether the entries of an index have positions.
func HasPositions(x *catalog.Index) bool { return x.Positions && CanHavePositions(x) }

// Entry is an entry of an index, without the primary key of its row.
type Entry struct {
	Key     []byte
	Payload string
}

// Entries returns the entries of a row in the order of their keys. values are the row's values in the columns of the index. The
// payloads alias them.
func Entries(m *types.Meter, x *catalog.Index, values []types.Datum) ([]Entry, error) {
	if HasPositions(x) && !values[0].IsNull() {
		return documentEntries(values[0].Str()), nil
	}
	keys, err := Keys(m, x, values)
	entries := make([]Entry, len(keys))
	for i, k := range keys {
		entries[i].Key = k
	}
	return entries, err
}

func documentEntries(doc string) []Entry {
	entries := make([]Entry, 0, textsearch.VectorLen(doc)+1)
	keys := make([]byte, 0, len(doc))
	add := func(key, payload string) {
		start := len(keys)
		keys = append(append(keys, 1), key...)
		entries = append(entries, Entry{keys[start:len(keys):len(keys)], payload})
	}
	var long []Entry
	for l := range textsearch.EncodedLexemes(doc) {
		if len(l.Word) < maxKeyBytes {
			add(l.Word, l.Positions)
			continue
		}
		payload := binary.BigEndian.AppendUint16(append([]byte(l.Word), 0), uint16(len(l.Positions)))
		long = append(long, Entry{finish(0, []byte(l.Word)), string(payload) + l.Positions})
	}
	if len(entries)+len(long) == 0 {
		add(documentKey, emptyDocument)
	} else {
		add(documentKey, "")
	}
	if long == nil {
		return entries
	}
	return joinEqualKeys(append(entries, long...))
}

// joinEqualKeys sorts entries. If the hashes of long lexemes collide, it joins their payloads.
func joinEqualKeys(entries []Entry) []Entry {
	slices.SortStableFunc(entries, func(a, b Entry) int { return bytes.Compare(a.Key, b.Key) })
	out := entries[:1]
	for _, e := range entries[1:] {
		if last := &out[len(out)-1]; bytes.Equal(last.Key, e.Key) {
			last.Payload += e.Payload
		} else {
			out = append(out, e)
		}
	}
	return out
}

// An Excerpt collects entries of one row. The zero value has none.
type Excerpt struct {
	lexemes []textsearch.EncodedLexeme
	// hasOthers means that the document is known to have lexemes.
	hasOthers bool
}

// Add adds an entry. Its memory must not change before the next call of Take.
func (e *Excerpt) Add(key, payload []byte) {
	word, rest := types.NewBytes(key[1:]).Str(), types.NewBytes(payload).Str()
	switch {
	case word == documentKey:
		e.hasOthers = rest != emptyDocument
	case len(word) < maxKeyBytes:
		e.lexemes = append(e.lexemes, textsearch.EncodedLexeme{Word: word, Positions: rest})
	default:
		for {
			if word, rest, _ = strings.Cut(rest, "\x00"); len(rest) < 2 {
				return
			}
			end := min(2+(int(rest[0])<<8|int(rest[1])), len(rest))
			e.lexemes, rest = append(e.lexemes, textsearch.EncodedLexeme{Word: word, Positions: rest[2:end]}), rest[end:]
		}
	}
}

// Take appends the excerpt to dst as a value of the type tsvector, and empties e.
func (e *Excerpt) Take(dst []byte) []byte {
	if len(e.lexemes) == 0 && e.hasOthers { // an empty document has another rank
		e.lexemes = append(e.lexemes, textsearch.EncodedLexeme{Word: documentKey})
	}
	dst = textsearch.AppendExcerpt(dst, e.lexemes)
	e.lexemes, e.hasOthers = e.lexemes[:0], false
	return dst
}

// TextSearch is a search in an index with positions.
type TextSearch struct {
	// Words has a key or a span for each operand of the queries. Their entries make the excerpt of a row.
	Words []Search
	// Exact means that all rows of Candidates match. Otherwise their excerpts must be tested.
	Exact bool

	query      *textsearch.Query
	candidates Search
}

// FindText returns the search for the documents that match a value of the type tsquery.
func FindText(query types.Datum) (TextSearch, error) {
	s := TextSearch{Exact: true, candidates: Nothing}
	if query.IsNull() {
		return s, nil
	}
	var err error
	s.query, err = query.TSQuery()
	if s.query == nil || err != nil {
		return s, err
	}
	s.candidates = lexemeSearch(s.query).finish(0)
	for n := range s.query.Nodes() {
		switch n.Op {
		case textsearch.Operand:
			s.Words = append(s.Words, lexemeSearch(n).finish(0))
			// An empty prefix also finds documentKey, and the key of a long word may be that of others.
			s.Exact = s.Exact && n.Weights == 0 && n.Word != "" && len(n.Word) <= maxKeyBytes-8
		case textsearch.Not, textsearch.Phrase:
			s.Exact = false
		}
	}
	return s, nil
}

// JoinText returns the union of searches if anyOf is set, else their intersection.
func JoinText(anyOf bool, parts []TextSearch) TextSearch {
	s := TextSearch{Exact: true}
	op, combined := textsearch.And, All
	if anyOf {
		op, combined = textsearch.Or, Any
	}
	candidates := make([]Search, len(parts))
	for i, p := range parts {
		s.Words, s.Exact, candidates[i] = append(s.Words, p.Words...), s.Exact && p.Exact, p.candidates
		s.query = textsearch.Join(op, s.query, p.query, 0)
	}
	if !anyOf && slices.ContainsFunc(parts, func(p TextSearch) bool { return p.query == nil }) {
		s.query = nil // an empty query matches nothing
	}
	s.candidates = combined(candidates...)
	return s
}

// Candidates returns a search that finds at least the matching rows. It is never Everything.
func (s *TextSearch) Candidates() Search {
	if s.candidates.IsEverything() {
		return Key([]byte(documentKey)).finish(0)
	}
	return s.candidates
}

// Matcher returns the test for the excerpts of the candidates.
func (s *TextSearch) Matcher(step func(n int) error) func(excerpt string) (bool, error) {
	return textsearch.NewMatcher(s.query, step).Matches
}

// RanksByLength reports whether ts_rank and ts_rank_cd need more than an excerpt, given their last argument.
func RanksByLength(normalization int64) bool {
	return textsearch.Normalization(normalization).UsesLength()
}
