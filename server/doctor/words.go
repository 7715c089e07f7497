package doctor

import (
	"fmt"
	"strings"
	"time"
)

// names returns a text such as "n1, n2 and n3".
func names(nodes []Node) string {
	var b strings.Builder
	for i, n := range nodes {
		switch {
		case i == 0:
		case i == len(nodes)-1:
			b.WriteString(" and ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(n.ID.String())
	}
	return b.String()
}

// subject returns the names of nodes with the matching form of a verb.
func subject(nodes []Node, singular, plural string) string {
	if len(nodes) == 1 {
		return names(nodes) + " " + singular
	}
	return names(nodes) + " " + plural
}

// count returns a text such as "1 range" or "2 ranges".
func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// counted is like count, and adds the matching form of a verb.
func counted(n int, noun, singular, plural string) string {
	if n == 1 {
		return count(n, noun) + " " + singular
	}
	return count(n, noun) + " " + plural
}

// period returns a duration in the largest unit of which it has at least two.
func period(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", d/time.Minute)
	case d >= 2*time.Second:
		return fmt.Sprintf("%d seconds", d/time.Second)
	}
	return fmt.Sprintf("%d ms", max(d, 0).Milliseconds())
}

func size(bytes int64) string {
	if bytes >= 1<<30 {
		return fmt.Sprintf("%.1f GB", float64(bytes)/(1<<30))
	}
	return fmt.Sprintf("%d MB", bytes>>20)
}
