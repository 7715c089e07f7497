package inverted

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func datum(t *testing.T, typ *types.T, text string) types.Datum {
	d, err := types.ParseText(typ, text, types.DefaultSettings())
	require.NoError(t, err, text)
	return d
}

// finds reports whether a search finds a row with these keys.
func finds(s Search, keys [][]byte) bool {
	if s.Key != nil {
		return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, s.Key) })
	}
	part := func(p Search) bool { return finds(p, keys) }
	if s.Any {
		return slices.ContainsFunc(s.Parts, part)
	}
	return !slices.ContainsFunc(s.Parts, func(p Search) bool { return !part(p) })
}

// TestFind shows which rows a search finds, including false positives.
func TestFind(t *testing.T) {
	long := strings.Repeat("long", 100)
	texts := types.ArrayOf(types.Text)
	for _, c := range []struct {
		class string
		value string
		op    string
		arg   string
		found bool
	}{
		{"jsonb_ops", `{"a": {"b": [1, 2]}}`, "@>", `{"a": {"b": [2.0]}}`, true},
		{"jsonb_ops", `{"a": {"b": [1, 2]}}`, "@>", `{"a": {"b": [3]}}`, false},
		{"jsonb_ops", `{"a": 1, "b": 2}`, "@>", `{"a": 2}`, false},
		{"jsonb_ops", `{"a": 1}`, "@>", `{"a": [1]}`, true}, // a false positive
		{"jsonb_ops", `{"a": {"b": 1}}`, "@>", `{"a": {}}`, true},
		{"jsonb_ops", `{"b": 1}`, "@>", `{"a": {}}`, false},
		{"jsonb_path_ops", `{"b": 1}`, "@>", `{"a": {}}`, true},
		{"jsonb_path_ops", `{"b": 1}`, "@>", `{"b": 1}`, true},
		{"jsonb_path_ops", `{"b": 1}`, "@>", `{"b": "1"}`, false},
		{"jsonb_ops", `["a", "b"]`, "@>", `"a"`, true},
		{"jsonb_ops", `{"a": "` + long + `x"}`, "@>", `{"a": "` + long + `x"}`, true},
		{"jsonb_ops", `{"a": "` + long + `x"}`, "@>", `{"a": "` + long + `y"}`, false},
		{"jsonb_ops", `{"a": {"b": 1}}`, "?", "a", true},
		{"jsonb_ops", `{"a": {"b": 1}}`, "?", "b", false},
		{"jsonb_ops", `{"a": {"b": 1}}`, "@@", `$.a.b == 1`, true},
		{"jsonb_ops", `{"a": {"b": 1}}`, "@@", `$.a.b == 2`, false},
		{"jsonb_ops", `{"a": {"b": 1}}`, "@@", `$.a.b > 2`, true},
		{"jsonb_ops", `{"a": {"b": 1}}`, "@?", `$.a ? (@.b == 2 || @.b == 1)`, true},
		{"jsonb_ops", `{"a": {"b": 1}}`, "@?", `$.a ? (@.b == 2 && @.c > 1)`, false},
		{"array_ops", `{a,b}`, "@>", `{b,b}`, true},
		{"array_ops", `{a,b}`, "@>", `{b,c}`, false},
		{"array_ops", `{a,b}`, "&&", `{b,c}`, true},
		{"array_ops", `{a,b}`, "&&", `{}`, false},
		{"array_ops", `{}`, "<@", `{a}`, true},
		{"array_ops", `{b}`, "<@", `{a}`, false},
		{"array_ops", `{}`, "=", `{}`, true},
		{"array_ops", `{a}`, "=", `{}`, false},
	} {
		typ, argT := types.JSONB, types.JSONB
		if c.class == "array_ops" {
			typ, argT = texts, texts
		} else if c.op == "?" {
			argT = types.Text
		} else if c.op != "@>" {
			argT = types.JSONPath
		}
		x := &catalog.Index{Method: catalog.MethodGIN, Columns: []catalog.IndexColumn{{Type: types.Int4}, {Type: typ, OpClass: c.class}}}
		require.True(t, Serves(x, 1, c.op, argT))
		keys, err := Keys(nil, x, []types.Datum{types.Null, datum(t, typ, c.value)})
		require.NoError(t, err)
		require.Equal(t, c.found, finds(Find(x, 1, c.op, argT, datum(t, argT, c.arg)), keys), "%s %s %s", c.value, c.op, c.arg)
		require.False(t, finds(Find(x, 1, c.op, argT, types.Null), keys))
	}
}
