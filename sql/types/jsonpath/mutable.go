package jsonpath

import "strings"

// Zone says whether an item is a time, and whether it has a time zone.
type Zone uint8

// The kinds of items.
const (
	NoTime Zone = iota
	WithZone
	WithoutZone
	AnyZone // a time whose text decides
)

// Mutable reports whether the result of the path may depend on the time zone of the session. variables has the variables that
// are times.
func (p *Path) Mutable(variables map[string]Zone) bool {
	m := mutability{strict: p.Strict, variables: variables}
	m.walk(p.Root, NoTime)
	return m.found
}

type mutability struct {
	strict    bool
	variables map[string]Zone
	found     bool
}

// walk returns the kind of the items that n and the steps after it yield. current is the kind of @.
func (m *mutability) walk(n *Node, current Zone) (z Zone) {
	for ; n != nil; n = n.Next {
		switch n.Op {
		case Current:
			z = current
		case Variable:
			z = m.variables[n.Text]
		case Filter:
			m.walk(n.Args[0], z)
		case Equal, NotEqual, Less, Greater, LessOrEqual, GreaterOrEqual:
			a, b := m.walk(n.Args[0], current), m.walk(n.Args[1], current)
			m.found = m.found || a != NoTime && b != NoTime && (a != b || a == AnyZone)
		case Index, AnyArray:
			for _, s := range n.Subscripts {
				m.walk(s.From, current)
				m.walk(s.To, current)
			}
			if m.strict {
				z = NoTime
			}
		case Any:
			if n.First > 0 {
				z = NoTime
			}
		case Datetime:
			z = zoneOf(n)
		case Date, Time, TimeTZ, Timestamp, TimestampTZ:
			m.found = true
		default:
			for _, a := range n.Args {
				m.walk(a, current)
			}
			z = NoTime
		}
	}
	return z
}

// zoneOf returns the kind of the results of datetime().
func zoneOf(n *Node) Zone {
	if !n.HasTemplate {
		return AnyZone
	}
	for i, part := range strings.Split(strings.ToUpper(n.Text), `"`) {
		if i%2 == 0 && (strings.Contains(part, "TZ") || strings.Contains(part, "OF")) {
			return WithZone
		}
	}
	return WithoutZone
}
