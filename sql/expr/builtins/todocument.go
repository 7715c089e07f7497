package builtins

import (
	jsontext "encoding/json"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// withConfig defines two functions. The first has a configuration as its first argument and is immutable. The second uses the
// default configuration and is stable.
func withConfig(name string, ret *types.T, as []*types.T, f func(ec *ctx, c *language.Config, a []datum) (datum, error)) []*expr.Function {
	run := func(ec *ctx, config datum, a []datum) (datum, error) {
		if ec.TextSearch == nil {
			return null, expr.NotAvailable(name)
		}
		c, err := ec.TextSearch.Config(ec.Ctx, config.OID())
		if err != nil {
			return null, err
		}
		return f(ec, c, a)
	}
	named := fnN(name, ret, slices.Concat(args(types.Regconfig), as), func(ec *ctx, a []datum) (datum, error) { return run(ec, a[0], a[1:]) })
	byDefault := stable(fnN(name, ret, as, func(ec *ctx, a []datum) (datum, error) {
		config, err := defaultConfig(ec)
		if err != nil {
			return null, err
		}
		return run(ec, config, a)
	}))
	return []*expr.Function{named, byDefault}
}

// makeVector returns the tsvector of the parts that add gives to a document. source is the value that they come from.
func makeVector(ec *ctx, c *language.Config, source datum, add func(*language.Document) error) (datum, error) {
	if err := ec.Room(4 * int64(len(source.Bytes()))); err != nil {
		return null, err
	}
	d := c.NewDocument(ec.Step)
	if err := add(d); err != nil {
		return null, err
	}
	v, err := d.Vector()
	if err != nil {
		return null, err
	}
	return types.NewTSVector(v), nil
}

// matchTextOperators returns text @@ tsquery and text @@ text. They read texts like to_tsvector and plainto_tsquery.
func matchTextOperators() []*expr.Operator {
	match := func(ec *ctx, c *language.Config, document, query datum) (datum, error) {
		v, err := makeVector(ec, c, document, func(d *language.Document) error { return d.Add(document.Str()) })
		if err != nil {
			return null, err
		}
		return matchVector(ec, v, query)
	}
	operator := func(right *types.T, f func(ec *ctx, c *language.Config, a []datum) (datum, error)) *expr.Operator {
		fn := withConfig("@@", boolean, args(text, right), f)[1]
		fn.Cost = documentCost + matchCost
		return &expr.Operator{Name: "@@", Left: text, Right: right, Fn: fn}
	}
	return []*expr.Operator{
		operator(tsquery, func(ec *ctx, c *language.Config, a []datum) (datum, error) { return match(ec, c, a[0], a[1]) }),
		operator(text, func(ec *ctx, c *language.Config, a []datum) (datum, error) {
			q, err := c.Interpreter(textsearch.And, ec.Step)(&textsearch.Query{Word: a[1].Str()})
			if err != nil {
				return null, err
			}
			return match(ec, c, a[0], types.NewTSQuery(q))
		}),
	}
}

// documentFunctions returns the functions that make documents and queries from texts.
func documentFunctions() []*expr.Function {
	query := func(name string, parse func(text string, c *language.Config, step textsearch.Step) (*textsearch.Query, error)) []*expr.Function {
		return withConfig(name, tsquery, args(text), func(ec *ctx, c *language.Config, a []datum) (datum, error) {
			q, err := parse(a[0].Str(), c, ec.Step)
			if err != nil {
				return null, err
			}
			return types.NewTSQuery(q), nil
		})
	}
	// whole is for queries without operators.
	whole := func(op textsearch.Op) func(string, *language.Config, textsearch.Step) (*textsearch.Query, error) {
		return func(text string, c *language.Config, step textsearch.Step) (*textsearch.Query, error) {
			return c.Interpreter(op, step)(&textsearch.Query{Word: text})
		}
	}
	syntax := func(s textsearch.Syntax) func(string, *language.Config, textsearch.Step) (*textsearch.Query, error) {
		return func(text string, c *language.Config, step textsearch.Step) (*textsearch.Query, error) {
			return textsearch.Parse(text, s, c.Interpreter(textsearch.Phrase, step))
		}
	}
	document := func(name string, as []*types.T, each func(ec *ctx, a []datum, d *language.Document) error) []*expr.Function {
		fs := withConfig(name, tsvector, as, func(ec *ctx, c *language.Config, a []datum) (datum, error) {
			return makeVector(ec, c, a[0], func(d *language.Document) error { return each(ec, a, d) })
		})
		for _, f := range fs {
			f.Cost = documentCost
		}
		return fs
	}
	return slices.Concat(
		document("to_tsvector", args(text), func(_ *ctx, a []datum, d *language.Document) error { return d.Add(a[0].Str()) }),
		document("to_tsvector", args(json), func(_ *ctx, a []datum, d *language.Document) error {
			return eachJSONText(a[0].Str(), stringParts, d.AddPart)
		}),
		document("to_tsvector", args(jsonb), func(_ *ctx, a []datum, d *language.Document) error {
			return eachJSONValue(a[0].JSON(), stringParts, d.AddPart)
		}),
		document("json_to_tsvector", args(json, jsonb), func(_ *ctx, a []datum, d *language.Document) error {
			which, err := jsonPartsOf(a[1].JSON())
			if err != nil {
				return err
			}
			return eachJSONText(a[0].Str(), which, d.AddPart)
		}),
		document("jsonb_to_tsvector", args(jsonb, jsonb), func(_ *ctx, a []datum, d *language.Document) error {
			which, err := jsonPartsOf(a[1].JSON())
			if err != nil {
				return err
			}
			return eachJSONValue(a[0].JSON(), which, d.AddPart)
		}),
		query("to_tsquery", syntax(textsearch.Standard)),
		query("websearch_to_tsquery", syntax(textsearch.Web)),
		query("plainto_tsquery", whole(textsearch.And)),
		query("phraseto_tsquery", whole(textsearch.Phrase)),
	)
}

// jsonParts is a set of parts of a JSON value that belong to a document.
type jsonParts uint8

const (
	keyParts jsonParts = 1 << iota
	stringParts
	numberParts
	booleanParts
	allParts = keyParts | stringParts | numberParts | booleanParts
)

// jsonPartsOf reads the list of parts that json_to_tsvector gets: "all", or some of "key", "string", "numeric" and "boolean".
func jsonPartsOf(filter types.JSONValue) (jsonParts, error) {
	fail := func(format string, a ...any) (jsonParts, error) {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, format, a...).
			WithHint(`Possible values are: "string", "numeric", "boolean", "key", and "all".`)
	}
	elems := []types.JSONValue{filter}
	switch filter.Kind() {
	case types.JSONObject:
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "wrong flag type, only arrays and scalars are allowed")
	case types.JSONArray:
		elems = elems[:0]
		for i := range filter.Len() {
			elems = append(elems, filter.Elem(i))
		}
	}
	names := map[string]jsonParts{"all": allParts, "key": keyParts, "string": stringParts, "numeric": numberParts, "boolean": booleanParts}
	var parts jsonParts
	for _, e := range elems {
		if e.Kind() != types.JSONString {
			return fail("flag array element is not a string")
		}
		part := names[strings.ToLower(string(e.Text()))]
		if part == 0 {
			return fail("wrong flag in flag array: \"%s\"", e.Text())
		}
		parts |= part
	}
	return parts, nil
}

// eachJSONValue calls f for the wanted parts of a jsonb value.
func eachJSONValue(v types.JSONValue, which jsonParts, f func(string) error) error {
	switch v.Kind() {
	case types.JSONArray:
		for i := range v.Len() {
			if err := eachJSONValue(v.Elem(i), which, f); err != nil {
				return err
			}
		}
	case types.JSONObject:
		for i := range v.Len() {
			key, value := v.Member(i)
			if which&keyParts != 0 {
				if err := f(string(key)); err != nil {
					return err
				}
			}
			if err := eachJSONValue(value, which, f); err != nil {
				return err
			}
		}
	case types.JSONString:
		if which&stringParts != 0 {
			return f(string(v.Text()))
		}
	case types.JSONNumber:
		if which&numberParts != 0 {
			return f(string(v.AppendText(nil)))
		}
	case types.JSONTrue, types.JSONFalse:
		if which&booleanParts != 0 {
			return f(string(v.AppendText(nil)))
		}
	}
	return nil
}

// eachJSONText is like eachJSONValue for the text of a json value, whose keys have any order.
func eachJSONText(text string, which jsonParts, f func(string) error) error {
	d := jsontext.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	// open has the enclosing objects (true) and arrays. key says that the next token of the innermost object is a key.
	var open []bool
	key := false
	for {
		token, err := d.Token()
		if err != nil {
			return nil //nolint:nilerr // the end, because the text is valid
		}
		part, word := jsonParts(0), ""
		switch t := token.(type) {
		case jsontext.Delim:
			if t == '{' || t == '[' {
				open = append(open, t == '{')
				key = t == '{'
				continue
			}
			open = open[:len(open)-1]
		case string:
			part, word = stringParts, t
			if key {
				part = keyParts
			}
		case jsontext.Number:
			part, word = numberParts, t.String()
		case bool:
			part, word = booleanParts, "false"
			if t {
				word = "true"
			}
		}
		key = len(open) > 0 && open[len(open)-1] && part != keyParts
		if which&part != 0 {
			if err := f(word); err != nil {
				return err
			}
		}
	}
}
