package hstore

import (
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// jsonStyle says how the values of an hstore appear in a JSON object.
type jsonStyle uint8

const (
	// strict turns each value into a string.
	strict jsonStyle = iota
	// loose turns t and f into booleans, and values that look like numbers into numbers.
	loose
)

func (style jsonStyle) json(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
	const escapeBytesMax, punctuationBytes = len(`\u0001`), len(`"": null, `)
	out := []byte{'{'}
	for i, p := range read(h).all {
		size := len(p.key) + len(p.value) + punctuationBytes
		if most := len(out) + escapeBytesMax*size; most > cap(out) {
			if err := ec.Room(int64(most + len(out))); err != nil {
				return types.Null, err
			}
		}
		if i > 0 {
			out = append(out, ", "...)
		}
		out = style.appendValue(append(types.AppendJSONString(out, p.key), ": "...), p)
		if err := ec.Step(size); err != nil {
			return types.Null, err
		}
	}
	return types.NewBytes(append(out, '}')), nil
}

func (style jsonStyle) appendValue(dst []byte, p pair) []byte {
	switch {
	case p.null:
		return append(dst, "null"...)
	case style == loose && p.value == "t":
		return append(dst, "true"...)
	case style == loose && p.value == "f":
		return append(dst, "false"...)
	case style == loose && isJSONNumber(p.value):
		return longbytes.AppendString(dst, p.value)
	}
	return types.AppendJSONString(dst, p.value)
}

// isJSONNumber reports whether s is a number in the syntax of JSON, without white space.
func isJSONNumber(s string) bool {
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	return s != "" && (s[0] == '-' || isDigit(s[0])) && isDigit(s[len(s)-1]) && types.ValidateJSON(s, nil) == nil
}

func (style jsonStyle) jsonb(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
	text, err := style.json(ec, h)
	if err != nil {
		return types.Null, err
	}
	return types.ParseText(types.JSONB, text.Str(), ec.Settings)
}
