package builtins

import (
	jsontext "encoding/json"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/types"
)

// headlineFunctions returns the variants of ts_headline. For json and jsonb, it replaces each string by its headline.
func headlineFunctions() []*expr.Function {
	var out []*expr.Function
	for _, t := range []*types.T{text, json, jsonb} {
		headline := func(ec *ctx, c *language.Config, a []datum) (datum, error) {
			q, err := a[1].TSQuery()
			if err != nil {
				return null, err
			}
			options := ""
			if len(a) > 2 {
				options = a[2].Str()
			}
			o, err := language.ParseHeadlineOptions(options)
			if err != nil {
				return null, err
			}
			if err := ec.Room(30 * int64(len(a[0].Bytes()))); err != nil {
				return null, err
			}
			size := int64(0) // of the headlines for all strings of a JSON value
			f := func(s string) (string, error) {
				s, err := c.Headline(s, q, o, ec)
				if err != nil {
					return "", err
				}
				size += int64(len(s))
				return s, checkSize(ec, size)
			}
			switch t {
			case jsonb:
				v, err := mapJSONStrings(a[0].JSON(), f)
				if err != nil {
					return null, err
				}
				return types.NewJSONB(v)
			case json:
				s, err := mapJSONTextStrings(a[0].Str(), f)
				return str(s), err
			}
			s, err := f(a[0].Str())
			return str(s), err
		}
		out = append(out, withConfig("ts_headline", t, args(t, tsquery), headline)...)
		out = append(out, withConfig("ts_headline", t, args(t, tsquery, text), headline)...)
	}
	return out
}

// mapJSONStrings replaces the strings in a jsonb value, except keys.
func mapJSONStrings(v types.JSONValue, f func(string) (string, error)) (types.JSONValue, error) {
	switch v.Kind() {
	case types.JSONString:
		s, err := f(string(v.Text()))
		return types.JSONFromString(s), err
	case types.JSONArray:
		elems := make([]types.JSONValue, v.Len())
		for i := range elems {
			var err error
			if elems[i], err = mapJSONStrings(v.Elem(i), f); err != nil {
				return nil, err
			}
		}
		return types.JSONFromArray(elems), nil
	case types.JSONObject:
		members := make([]types.JSONMember, v.Len())
		for i := range members {
			key, value := v.Member(i)
			value, err := mapJSONStrings(value, f)
			if err != nil {
				return nil, err
			}
			members[i] = types.JSONMember{Key: string(key), Value: value}
		}
		return types.JSONFromMembers(members), nil
	}
	return v, nil
}

// mapJSONTextStrings is like mapJSONStrings for the text of a json value.
func mapJSONTextStrings(text string, f func(string) (string, error)) (string, error) {
	d := jsontext.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var out []byte
	var open []jsontext.Delim // the enclosing objects and arrays
	key, first := false, true
	for {
		token, err := d.Token()
		if err != nil {
			return string(out), nil //nolint:nilerr // the end, because the text is valid
		}
		delim, isDelim := token.(jsontext.Delim)
		if isDelim && (delim == '}' || delim == ']') {
			open = open[:len(open)-1]
			out = append(out, byte(delim))
			key, first = len(open) > 0 && open[len(open)-1] == '{', false
			continue
		}
		inObject := len(open) > 0 && open[len(open)-1] == '{'
		if !first && (!inObject || key) {
			out = append(out, ',')
		}
		first = false
		switch t := token.(type) {
		case jsontext.Delim:
			out = append(out, byte(t))
			open = append(open, t)
			key, first = t == '{', true
			continue
		case string:
			if key {
				out = append(types.AppendJSONString(out, t), ':')
				key = false
				continue
			}
			if t, err = f(t); err != nil {
				return "", err
			}
			out = types.AppendJSONString(out, t)
		case jsontext.Number:
			out = append(out, t...)
		case bool:
			out = strconv.AppendBool(out, t)
		case nil:
			out = append(out, "null"...)
		}
		key = inObject
	}
}
