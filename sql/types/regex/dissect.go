package regex

import (
	"strings"
	"unicode/utf8"
)

// dissect finds the groups within part x. The machine of x has already accepted text[begin:end], but it cannot check back
// references. dissect returns false if no division of the text satisfies them.
func (m *matcher) dissect(x *part, begin, end int) bool {
	if m.stop(0) {
		return false
	}
	ok := true
	switch x.op {
	case pair:
		ok = m.dissectPair(x, begin, end)
	case either:
		ok = false
		for _, k := range x.kids {
			if m.longest(m.machine(k), begin, end) == end && m.dissect(k, begin, end) {
				ok = true
				break
			}
		}
	case loop:
		ok = m.dissectLoop(x, begin, end)
	case backref:
		ok = m.repeats(x, begin, end)
	}
	if ok && x.capture > 0 {
		m.groups[2*x.capture], m.groups[2*x.capture+1] = begin, end
	}
	return ok
}

// forget clears the groups within x before another division is tried.
func (m *matcher) forget(x *part) {
	if x.capture > 0 {
		m.groups[2*x.capture], m.groups[2*x.capture+1] = -1, -1
	}
	if x.traits&captures != 0 {
		for _, k := range x.kids {
			m.forget(k)
		}
	}
}

// dissectPair finds the position between the two parts of a pair. The first part gets the longest or the shortest text, according
// to its preference, for which the second part matches.
func (m *matcher) dissectPair(x *part, begin, end int) bool {
	a, b := x.kids[0], x.kids[1]
	db := m.machine(b)
	return m.anyEnd(a, begin, end, func(mid int) bool {
		if m.longest(db, mid, end) != end {
			return false
		}
		if m.dissect(a, begin, mid) && m.dissect(b, mid, end) {
			return true
		}
		m.forget(a)
		m.forget(b)
		return false
	})
}

// dissectLoop divides the text into the iterations of a repetition. Each iteration gets the longest or the shortest text,
// according to its preference, for which the others match.
//
// An iteration is only empty if min requires it or if the whole text is empty. No iteration follows one that reaches the end of
// the text. So (a)(\1|b*){2} does not match "a", as in PostgreSQL.
func (m *matcher) dissectLoop(x *part, begin, end int) bool {
	body := x.kids[0]
	d := m.machine(body)
	if begin == end && x.min == 0 {
		if body.traits&short != 0 || m.longest(d, begin, end) < 0 || !m.dissect(body, begin, end) {
			m.forget(body)
		}
		return true
	}
	// Without back references, an iteration is valid if the machine accepts it, and later iterations do not depend on its text.
	// So an attempt that has failed need not be repeated.
	simple := x.traits&backrefs == 0
	failed := map[round]bool{}
	// attempt is an iteration that begins at a given offset. Its possible ends from least to most have not been tried yet.
	type attempt struct{ begin, least, most int }
	begun := func(at, n int) attempt {
		a := attempt{begin: at, least: at, most: end}
		if n > x.min || at < end && x.min-n < end-at {
			a.least = m.after(at)
		}
		return a
	}
	rounds := []attempt{begun(begin, 1)}
	outer := m.rounds
	defer func() { m.rounds = outer }()
	for len(rounds) > 0 && m.err == nil {
		n := len(rounds)
		m.rounds = outer + n + len(failed)
		r := &rounds[n-1]
		to := -1
		if r.least <= r.most {
			if body.traits&short != 0 {
				to = m.shortest(d, r.begin, r.least, r.most)
				r.least = m.after(max(to, 0))
			} else if to = m.longest(d, r.begin, r.most); to >= r.least {
				r.most = m.before(to)
			} else {
				to = -1
			}
		}
		if to < 0 {
			if simple {
				failed[round{r.begin, n}] = true
			}
			rounds = rounds[:n-1]
			continue
		}
		last := to == end
		if last && n < x.min {
			continue
		}
		if last || !simple {
			m.forget(body)
			if !m.dissect(body, r.begin, to) {
				continue
			}
		}
		if last {
			return true
		}
		if (x.max < 0 || n < x.max) && !failed[round{to, n + 1}] {
			rounds = append(rounds, begun(to, n+1))
		}
	}
	return false
}

// roundBytes is the approximate memory of an iteration that dissectLoop remembers, including the growth of its slice or map.
const roundBytes = 64

// round is the n-th iteration of a loop, if it begins at a given offset.
type round struct{ begin, n int }

// repeats reports whether text[begin:end] consists of repetitions of the group that x refers to, with a valid count.
func (m *matcher) repeats(x *part, begin, end int) bool {
	from, to := m.groups[2*x.group], m.groups[2*x.group+1]
	if from < 0 {
		return false
	}
	if from == to {
		return begin == end
	}
	if begin == end {
		return x.min == 0
	}
	group := m.text[from:to]
	n := 0
	for rest := m.text[begin:end]; rest != ""; n++ {
		size := len(group)
		if m.re.fold {
			size = prefixOf(rest, group)
		}
		if size > len(rest) || rest[:size] != group && !(m.re.fold && m.re.equalFold(rest[:size], group)) {
			return false
		}
		rest = rest[size:]
	}
	return n >= x.min && (x.max < 0 || n <= x.max)
}

// prefixOf returns the length in bytes of the prefix of s that has as many characters as group. The lengths in bytes can differ
// if the case differs.
func prefixOf(s, group string) int {
	n := 0
	for range group {
		if n >= len(s) {
			return len(s) + 1
		}
		_, size := utf8.DecodeRuneInString(s[n:])
		n += size
	}
	return n
}

// equalFold reports whether two texts differ at most in case.
func (re *Regexp) equalFold(a, b string) bool {
	for i := 0; re.alphabet == ASCII && i < min(len(a), len(b)); i++ {
		if a[i] != b[i] && a[i]|b[i] >= utf8.RuneSelf {
			return false
		}
	}
	return strings.EqualFold(a, b)
}
