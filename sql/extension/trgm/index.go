package trgm

import (
	"github.com/spanlite/spanlite/sql/inverted"
	"github.com/spanlite/spanlite/sql/trigram"
	"github.com/spanlite/spanlite/sql/types"
)

// class returns an operator class that indexes the trigrams of texts. A text without trigrams has no keys. Patterns that require a
// trigram do not match it.
func class(method, name string, options ...inverted.Option) *inverted.Class {
	return &inverted.Class{
		Name: name, Method: method, Options: options,
		Operators: []string{"~~", "~~*", "="},
		Takes:     func(t *types.T) bool { return t.OID == types.OIDText || t.OID == types.OIDVarchar },
		Keys:      textKeys,
		Search: func(c inverted.Condition) inverted.Search {
			if c.Op == "=" {
				return inverted.AllKeys(keys(trigram.Of(c.Arg.Str())))
			}
			return inverted.AllKeys(keys(trigram.OfLike(c.Arg.Str())))
		},
	}
}

func textKeys(set *inverted.KeySet, _ *types.T, d types.Datum) error {
	return trigram.Each(d.Str(), set.Meter.Step, func(t string) error { return set.Add([]byte(t)) })
}

func keys(trigrams []string) [][]byte {
	out := make([][]byte, len(trigrams))
	for i, t := range trigrams {
		out[i] = []byte(t)
	}
	return out
}
