package pgcrypto

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has ASCII armor, the text form of OpenPGP messages.

func armorFunctions() []*expr.Function {
	text, bytea := types.Text, types.Bytea
	headers := expr.SetFunc("pgp_armor_headers", types.RecordT, []*types.T{text}, armorHeaders)
	headers.RetFields = []types.Field{{Name: "key", Type: text}, {Name: "value", Type: text}}
	return []*expr.Function{
		expr.Func1("armor", text, bytea, func(ec *expr.EvalContext, a types.Datum) (types.Datum, error) { return armored(ec, a.Bytes(), nil) }),
		expr.FuncN("armor", text, []*types.T{bytea, types.TextArray, types.TextArray}, armorWithHeaders),
		expr.Func1("dearmor", bytea, text, dearmor),
		headers,
	}
}

func dearmor(ec *expr.EvalContext, text types.Datum) (types.Datum, error) {
	m, err := readArmor(ec.Meter, text.Str(), true)
	if err != nil {
		return types.Null, err
	}
	return types.NewBytes(m.body), nil
}

// armorColumns is the length of a line in an armored message.
const armorColumns = 76

// armored returns a message as text with a checksum (RFC 9580, section 6). headers are lines such as "Comment: x".
func armored(ec *expr.EvalContext, b []byte, headers []string) (types.Datum, error) {
	const lineBytes = armorColumns / 4 * 3
	if err := ec.Room(int64(len(b)) * 3 / 2); err != nil {
		return types.Null, err
	}
	var out strings.Builder
	out.Grow(len(b)/lineBytes*(armorColumns+1) + 256)
	out.WriteString("-----BEGIN PGP MESSAGE-----\n")
	for _, h := range headers {
		out.WriteString(h + "\n")
	}
	out.WriteString("\n")
	var line []byte
	for piece := range slices.Chunk(b, lineBytes) {
		if err := ec.Step(len(piece)); err != nil {
			return types.Null, err
		}
		line = append(base64.StdEncoding.AppendEncode(line[:0], piece), '\n')
		out.Write(line)
	}
	sum, err := armorChecksum(ec.Meter, b)
	out.WriteString(sum + "\n-----END PGP MESSAGE-----\n")
	return types.NewString(out.String()), err
}

// armorChecksum returns the line with the checksum CRC-24.
func armorChecksum(meter *types.Meter, b []byte) (string, error) {
	crc := uint32(0xb704ce)
	for piece := range slices.Chunk(b, 1<<12) {
		if err := meter.Step(len(piece)); err != nil {
			return "", err
		}
		for _, c := range piece {
			crc ^= uint32(c) << 16
			for range 8 {
				crc <<= 1
				if crc&0x1000000 != 0 {
					crc ^= 0x1864cfb
				}
			}
		}
	}
	return "=" + base64.StdEncoding.EncodeToString([]byte{byte(crc >> 16), byte(crc >> 8), byte(crc)}), nil
}

func armorWithHeaders(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
	keys, values := a[1].Array(), a[2].Array()
	if len(keys.Dims) > 1 || len(values.Dims) > 1 {
		return types.Null, sqlstate.New(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
	}
	if len(keys.Elems) != len(values.Elems) {
		return types.Null, sqlstate.New(sqlstate.ArraySubscriptError, "mismatched array dimensions")
	}
	var headers []string
	for i := range keys.Elems {
		for _, part := range []struct {
			what string
			d    types.Datum
		}{{"key", keys.Elems[i]}, {"value", values.Elems[i]}} {
			s := part.d
			switch {
			case s.IsNull():
				return types.Null, sqlstate.New(sqlstate.NullValueNotAllowed, "null value not allowed for header %s", part.what)
			case strings.ContainsFunc(s.Str(), func(r rune) bool { return r > 127 }):
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "header %s must not contain non-ASCII characters", part.what)
			case part.what == "key" && strings.Contains(s.Str(), ": "):
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, `header key must not contain ": "`)
			case strings.Contains(s.Str(), "\n"):
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "header %s must not contain newlines", part.what)
			}
		}
		headers = append(headers, keys.Elems[i].Str()+": "+values.Elems[i].Str())
	}
	return armored(ec, a[0].Bytes(), headers)
}

// armorMessage is a decoded message. Each header has a key and a value.
type armorMessage struct {
	body    []byte
	headers [][2]string
}

// readArmor decodes the first message in a text. If whole is false, it reads only the headers.
func readArmor(meter *types.Meter, s string, whole bool) (m armorMessage, err error) {
	const outside, inHeaders, inData = 0, 1, 2
	corrupt := errPGP("Corrupt ascii-armor")
	var data []byte
	state, sum := outside, ""
	for line := range strings.Lines(s) {
		if err := meter.Step(len(line)); err != nil {
			return m, err
		}
		text := strings.TrimSpace(line)
		switch {
		case state == outside:
			if strings.HasPrefix(line, "-----BEGIN ") && strings.HasSuffix(text, "-----") {
				state = inHeaders
			}
		case state == inHeaders && text == "":
			state = inData
		case state == inHeaders:
			key, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ": ")
			if !ok {
				return m, corrupt
			}
			m.headers = append(m.headers, [2]string{key, value})
		case strings.HasPrefix(line, "-----END "):
			if !whole {
				return m, nil
			}
			if m.body, err = base64.StdEncoding.AppendDecode(nil, data); err != nil {
				return m, corrupt
			}
			want, err := armorChecksum(meter, m.body)
			if err == nil && sum != want {
				err = corrupt
			}
			return m, err
		case len(text) == len("=CRC4") && text[0] == '=':
			sum = text
		default:
			for word := range strings.FieldsSeq(text) {
				data = append(data, word...)
			}
		}
	}
	return m, corrupt
}

// headerRows iterates over the keys and values of the headers of an armored message.
type headerRows [][2]string

func armorHeaders(ec *expr.EvalContext, _ *expr.Call, a []types.Datum) (expr.SetIter, error) {
	m, err := readArmor(ec.Meter, a[0].Str(), false)
	if err != nil {
		return nil, err
	}
	return (*headerRows)(&m.headers), nil
}

// Next implements expr.SetIter.
func (h *headerRows) Next() (types.Row, bool, error) {
	if len(*h) == 0 {
		return nil, false, nil
	}
	next := (*h)[0]
	*h = (*h)[1:]
	return types.Row{types.NewString(next[0]), types.NewString(next[1])}, true, nil
}
