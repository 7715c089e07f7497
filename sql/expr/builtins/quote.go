package builtins

import (
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// quoteLiteral returns s as an SQL literal, which begins with E if s has backslashes.
func quoteLiteral(ec *ctx, s string) (string, error) {
	backslashes := strings.Count(s, `\`)
	size := len(s) + strings.Count(s, "'") + backslashes + len("E''")
	if err := ec.Step(size); err != nil {
		return "", err
	}
	if err := ec.Room(int64(size)); err != nil {
		return "", err
	}
	return quote.PortableLiteral(s), nil
}

// quotedDatum returns the result of quoteLiteral as a datum.
func quotedDatum(ec *ctx, s string) (datum, error) {
	q, err := quoteLiteral(ec, s)
	return str(q), err
}
