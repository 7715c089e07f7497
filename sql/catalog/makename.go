package catalog

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// MaxName is the maximum length of an identifier in bytes (PostgreSQL's NAMEDATALEN-1).
const MaxName = 63

// MakeName joins the parts of a generated name. If the name is too long, it truncates the longer one of name1 and name2
// (PostgreSQL's makeObjectName).
func MakeName(name1, name2, label string) string {
	over := len(label)
	if label != "" {
		over++
	}
	if name2 != "" {
		over++
	}
	n1, n2 := len(name1), len(name2)
	for n1+n2 > MaxName-over {
		if n1 > n2 {
			n1--
		} else {
			n2--
		}
	}
	parts := []string{sqlstate.Clip(name1, n1)}
	if name2 != "" {
		parts = append(parts, sqlstate.Clip(name2, n2))
	}
	if label != "" {
		parts = append(parts, label)
	}
	return strings.Join(parts, "_")
}
