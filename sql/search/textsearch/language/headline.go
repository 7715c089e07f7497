package language

import (
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// HeadlineOptions are the parameters of ts_headline.
type HeadlineOptions struct {
	// MinWords and MaxWords are the length of a headline or, if MaxFragments > 0, of a fragment.
	MinWords, MaxWords int
	// ShortWord is the length of words at which a headline does not end.
	ShortWord    int
	MaxFragments int
	// HighlightAll makes the whole document the headline.
	HighlightAll                         bool
	StartSel, StopSel, FragmentDelimiter string
}

// ParseHeadlineOptions reads options such as 'MaxWords = 10, StartSel = "*"'.
func ParseHeadlineOptions(text string) (*HeadlineOptions, error) {
	o := &HeadlineOptions{MinWords: 15, MaxWords: 35, ShortWord: 3, StartSel: "<b>", StopSel: "</b>", FragmentDelimiter: " ... "}
	numbers := map[string]*int{"maxwords": &o.MaxWords, "minwords": &o.MinWords, "shortword": &o.ShortWord, "maxfragments": &o.MaxFragments}
	texts := map[string]*string{"startsel": &o.StartSel, "stopsel": &o.StopSel, "fragmentdelimiter": &o.FragmentDelimiter}
	for rest := text; ; {
		name, value, after, ok := nextOption(rest)
		if !ok {
			return nil, sqlstate.New(sqlstate.SyntaxError, `invalid parameter list format: "%s"`, text)
		}
		if rest = after; name == "" {
			break
		}
		key := strings.ToLower(name)
		switch {
		case numbers[key] != nil:
			n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
			if err != nil {
				return nil, sqlstate.New(sqlstate.InvalidTextRepresentation, `invalid input syntax for type integer: "%s"`, value)
			}
			*numbers[key] = int(n)
		case texts[key] != nil:
			if len(value) > math.MaxInt16 {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "value for %q is too long", name)
			}
			*texts[key] = value
		case key == "highlightall":
			o.HighlightAll = slices.Contains([]string{"1", "on", "true", "t", "y", "yes"}, strings.ToLower(value))
		default:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, `unrecognized headline parameter: "%s"`, name)
		}
	}
	problem := ""
	switch {
	case o.HighlightAll:
	case o.MinWords >= o.MaxWords:
		problem = "MinWords must be less than MaxWords"
	case o.MinWords <= 0:
		problem = "MinWords must be positive"
	case o.ShortWord < 0:
		problem = "ShortWord must be >= 0"
	case o.MaxFragments < 0:
		problem = "MaxFragments must be >= 0"
	}
	if problem != "" {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "%s", problem)
	}
	return o, nil
}

const optionSpace = " \t\n\v\f\r"

// nextOption reads the first option of a list. The name is empty at the end.
func nextOption(list string) (name, value, rest string, ok bool) {
	list = strings.TrimLeft(list, optionSpace+",")
	if list == "" {
		return "", "", "", true
	}
	if list[0] == '"' {
		name, list, ok = quotedOption(list)
	} else {
		end := strings.IndexAny(list, optionSpace+"=")
		if ok = end >= 0; ok {
			name, list = list[:end], list[end:]
		}
	}
	list, assigned := strings.CutPrefix(strings.TrimLeft(list, optionSpace), "=")
	if list = strings.TrimLeft(list, optionSpace); !ok || !assigned || list == "" {
		return "", "", "", false
	}
	if strings.HasPrefix(list, "E'") {
		list = list[1:]
	}
	if list[0] == '"' || list[0] == '\'' {
		value, rest, ok = quotedOption(list)
		return name, value, rest, ok
	}
	end := strings.IndexAny(list, optionSpace+",")
	if end < 0 {
		end = len(list)
	}
	return name, list[:end], list[end:], true
}

// quotedOption reads a text in quotes. Two quotes stand for one, and in single quotes also two backslashes.
func quotedOption(list string) (text, rest string, ok bool) {
	quote := list[0]
	var b strings.Builder
	for i := 1; i < len(list); i++ {
		c := list[i]
		double := i+1 < len(list) && list[i+1] == c
		if c == quote && !double {
			return b.String(), list[i+1:], true
		}
		if double && (c == quote || c == '\\' && quote == '\'') {
			i++
		}
		b.WriteByte(c)
	}
	return "", "", false
}

// headline chooses the parts of a text that show why it matches a query.
type headline struct {
	*HeadlineOptions
	query  *textsearch.Query
	step   textsearch.Step
	pieces []piece
}

// piece is a token of the text. If a token matches several operands of the query, it is followed by a copy for each further one.
type piece struct {
	Token
	position int
	operand  *textsearch.Query
	copied   bool
	shown    bool
}

// excerpt is a range of pieces, including both ends.
type excerpt struct {
	from, to int
	words    int
	hits     int // words that occur in the query
}

// Headline returns the parts of a text that match a query best, with the matching words marked.
func (c *Config) Headline(text string, q *textsearch.Query, o *HeadlineOptions, limits textsearch.Limits) (string, error) {
	h := &headline{HeadlineOptions: o, query: q, step: limits.Step}
	if err := h.read(c, text); err != nil {
		return "", err
	}
	var err error
	switch {
	case o.MaxFragments > 0:
		err = h.chooseFragments()
	case o.HighlightAll:
		h.show(0, len(h.pieces)-1)
	default:
		err = h.chooseExcerpt()
	}
	if err != nil {
		return "", err
	}
	return h.text(limits)
}

// read makes the pieces. Each token of a phrase matches all lexemes that replace the phrase.
func (h *headline) read(c *Config, text string) error {
	s := scanner{config: c, step: h.step}
	s.start(text)
	for position := 0; ; {
		if ok, err := s.next(); !ok {
			return err
		}
		var lexemes []Lexeme
		if s.known {
			lexemes = s.lexemes
			position++
		}
		start := position
		for _, t := range s.tokens {
			position = start
			h.pieces = append(h.pieces, piece{Token: t, position: min(position, textsearch.PositionMax)})
			for _, l := range lexemes {
				if l.Advances {
					position++
					h.pieces[len(h.pieces)-1].position = min(position, textsearch.PositionMax)
				}
				h.match(l.Word)
			}
		}
	}
}

// match notes the operands that the last piece matches.
func (h *headline) match(lexeme string) {
	last := &h.pieces[len(h.pieces)-1]
	for n := range h.query.Nodes() {
		if n.Op != textsearch.Operand || n.Word != lexeme && !(n.Prefix && strings.HasPrefix(lexeme, n.Word)) {
			continue
		}
		if last.operand == nil {
			last.operand = n
			continue
		}
		again := *last
		again.operand, again.copied = n, true
		h.pieces = append(h.pieces, again)
		last = &h.pieces[len(h.pieces)-1]
	}
}

// isCompound reports whether the parts of a token follow it.
func (p *piece) isCompound() bool {
	switch p.Type {
	case typeURL, typeNumberHyphenated, typeASCIIHyphenated, typeHyphenated:
		return true
	}
	return false
}

// isWord reports whether a piece counts as a word.
func (p *piece) isWord() bool { return p.Type != typeBlank && p.Type != typeTag && !p.isCompound() }

// isHit reports whether a piece is a word of the query.
func (p *piece) isHit() bool { return p.operand != nil && !p.copied }

// badEnd reports whether a headline should not end at a piece.
func (h *headline) badEnd(i int) bool {
	p := &h.pieces[i]
	if p.isHit() {
		return false
	}
	switch TokenTypes[p.Type-1].Alias {
	case "sfloat", "version", "float", "int", "uint", "protocol", "entity":
		return true
	}
	return !p.isWord() || len(p.Text) <= h.ShortWord
}

// add adds the words of a piece to an excerpt, or removes them if sign is negative.
func (h *headline) add(e *excerpt, i, sign int) {
	if h.pieces[i].isWord() {
		e.words += sign
	}
	if h.pieces[i].isHit() {
		e.hits += sign
	}
}

// eachCover calls f for each shortest range of pieces that matches the query. The ranges can overlap.
func (h *headline) eachCover(f func(from, to int)) error {
	var hits []int // the pieces that occur in the query
	for i := range h.pieces {
		if h.pieces[i].operand != nil {
			hits = append(hits, i)
		}
	}
	// hitsBefore returns the number of hits before a position.
	hitsBefore := func(position int) int {
		return sort.Search(len(hits), func(i int) bool { return h.pieces[hits[i]].position >= position })
	}
	terms, err := h.query.Terms(h.finder(0, len(h.pieces)-1), func(n int) error { return h.step(n + len(h.pieces)) })
	if err != nil {
		return err
	}
	for start := 0; ; {
		first, last, ok := terms.Span(start)
		if !ok {
			return nil
		}
		start = first + 1
		i, j := hitsBefore(first), hitsBefore(last+1)-1
		if i > j {
			continue
		}
		from, to := hits[i], hits[j]
		if err := h.step(len(terms) + 10*(to-from+1)); err != nil {
			return err
		}
		if h.query.Evaluate(h.finder(from, to)) { // the terms ignore negations
			f(from, to)
		}
	}
}

// finder returns a Finder for a range of pieces. It ignores weights.
func (h *headline) finder(from, to int) textsearch.Finder {
	return func(operand *textsearch.Query, places *textsearch.Places) textsearch.Answer {
		answer := textsearch.No
		for i := from; i <= to; i++ {
			p := &h.pieces[i]
			if p.operand != operand {
				continue
			}
			answer = textsearch.Yes
			if places == nil {
				break
			}
			if n := len(places.At); n == 0 || places.At[n-1] < p.position {
				places.At = append(places.At, p.position)
			}
		}
		return answer
	}
}

// chooseExcerpt shows the best excerpt of MinWords to MaxWords words.
func (h *headline) chooseExcerpt() error {
	best, bestCovers := excerpt{hits: -1}, false
	if err := h.eachCover(func(from, to int) {
		e := h.excerptOf(from, to)
		covers := e.from <= from && e.to >= to
		if covers && !bestCovers || covers == bestCovers && (e.hits > best.hits || e.hits == best.hits && !h.badEnd(e.to) && h.badEnd(best.to)) {
			best, bestCovers = e, covers
		}
	}); err != nil {
		return err
	}
	if best.hits < 0 {
		best = h.beginning()
	}
	h.show(best.from, best.to)
	return nil
}

// excerptOf extends or shortens a range to the length of a headline.
func (h *headline) excerptOf(from, to int) excerpt {
	e := excerpt{from: from, to: from}
	i := from
	for ; i <= to && e.words < h.MaxWords; i++ {
		h.add(&e, i, 1)
		e.to = i
	}
	if e.words >= h.MaxWords {
		for i = min(i, to); e.words > h.MinWords && h.badEnd(i); i-- {
			h.add(&e, i, -1)
			e.to = i - 1
		}
		return e
	}
	for i--; i < len(h.pieces) && e.words < h.MaxWords; i++ {
		if i > to {
			h.add(&e, i, 1)
		}
		e.to = i
		if !h.badEnd(i) && e.words >= h.MinWords {
			break
		}
	}
	if e.words < h.MinWords {
		for i = from - 1; i >= 0; i-- {
			if h.add(&e, i, 1); e.words >= h.MaxWords || !h.badEnd(i) && e.words >= h.MinWords {
				break
			}
		}
		e.from = max(i, 0)
	}
	return e
}

// beginning returns the first MinWords words, for texts that do not match.
func (h *headline) beginning() excerpt {
	e := excerpt{to: -1}
	for i := 0; i < len(h.pieces) && e.words < h.MinWords; i++ {
		h.add(&e, i, 1)
		e.to = i
	}
	return e
}

// chooseFragments shows the best fragments of up to MaxWords words each.
func (h *headline) chooseFragments() error {
	var found []excerpt
	if err := h.eachCover(func(from, to int) {
		for from <= to {
			e := h.fragment(from, to)
			found = append(found, e)
			from = e.to + 1
		}
	}); err != nil {
		return err
	}
	for n := range h.MaxFragments {
		if err := h.step(len(found)); err != nil {
			return err
		}
		best := -1
		for i, e := range found {
			if e.hits > 0 && (best < 0 || e.hits > found[best].hits || e.hits == found[best].hits && e.words < found[best].words) {
				best = i
			}
		}
		if best < 0 {
			if n == 0 {
				e := h.beginning()
				h.show(e.from, e.to)
			}
			return nil
		}
		e := h.stretch(found[best])
		h.show(e.from, e.to)
		for i := range found { // exclude the fragments that overlap
			if found[i].from <= e.to && found[i].to >= e.from {
				found[i].hits = 0
			}
		}
	}
	return nil
}

// fragment returns the first part of a range that has at most MaxWords words and a word of the query at both ends.
func (h *headline) fragment(from, to int) excerpt {
	for from < to && !h.pieces[from].isHit() {
		from++
	}
	e := excerpt{from: from, to: to}
	i := from
	for ; i <= to && e.words < h.MaxWords; i++ {
		h.add(&e, i, 1)
	}
	if to > i {
		for e.to = i; e.to > from && !h.pieces[e.to].isHit(); e.to-- {
			if h.pieces[e.to].isWord() {
				e.words--
			}
		}
	}
	return e
}

// stretch extends a fragment to both sides, up to MaxWords words.
func (h *headline) stretch(e excerpt) excerpt {
	if e.words >= h.MaxWords {
		return e
	}
	extra := (h.MaxWords - e.words) / 2
	from := e.from
	for n := 0; from > 0 && n < extra && !h.pieces[from-1].shown; {
		if from--; h.pieces[from].isWord() {
			e.words++
			n++
		}
	}
	for ; from < e.from && h.badEnd(from); from++ {
		if h.pieces[from].isWord() {
			e.words--
		}
	}
	to := e.to
	for to+1 < len(h.pieces) && e.words < h.MaxWords && !h.pieces[to+1].shown {
		if to++; h.pieces[to].isWord() {
			e.words++
		}
	}
	for ; to > e.to && h.badEnd(to); to-- {
		if h.pieces[to].isWord() {
			e.words--
		}
	}
	e.from, e.to = from, to
	return e
}

func (h *headline) show(from, to int) {
	for i := from; i <= to; i++ {
		h.pieces[i].shown = !h.pieces[i].copied
	}
}

// text returns the pieces that are shown.
func (h *headline) text(limits textsearch.Limits) (string, error) {
	var b strings.Builder
	fragments, checked, inside := 0, 0, false
	for i := range h.pieces {
		p := &h.pieces[i]
		switch {
		case p.copied:
			continue
		case !p.shown:
			inside = false
			continue
		case !inside:
			inside = true
			if fragments > 0 {
				b.WriteString(h.FragmentDelimiter)
			}
			fragments++
		}
		switch {
		case p.Type == typeTag && !h.HighlightAll:
			b.WriteByte(' ')
		case p.isCompound():
		case p.operand != nil:
			b.WriteString(h.StartSel + p.Text + h.StopSel)
		default:
			b.WriteString(p.Text)
		}
		if b.Len() > 2*checked { // the options can add 96 kB to each word
			checked = b.Len()
			if err := limits.Room(3 * int64(checked)); err != nil {
				return "", err
			}
		}
	}
	return b.String(), nil
}
