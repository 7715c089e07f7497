package copyfmt

import (
	"bytes"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// textReader reads COPY's text format. Each line is a row. A delimiter separates the fields, and a backslash begins an escape.
// The line "\." ends the data.
type textReader struct {
	lines
}

// Next implements Reader.
func (r *textReader) Next() ([][]byte, bool, error) {
	return r.next(r.nextLine, r.split)
}

// nextLine returns the next line without its line ending. A line ending after a backslash is part of the data.
func (r *textReader) nextLine() ([]byte, bool, error) {
	in := r.b[r.pos:]
	end, next := -1, 0
	for i := 0; i < len(in); {
		j := bytes.IndexByte(in[i:], '\n')
		if j < 0 {
			break
		}
		j += i
		if trailingBackslashes(in[:j])%2 == 1 {
			i = j + 1
			continue
		}
		end, next = j, j+1
		break
	}
	if end < 0 {
		if err := r.tooLong(); err != nil {
			return nil, false, err
		}
		if !r.finished || len(in) == 0 {
			return nil, false, nil
		}
		end, next = len(in), len(in)
	}
	r.pos += next
	return r.finishLine(in[:end])
}

func trailingBackslashes(b []byte) int {
	n := 0
	for n < len(b) && b[len(b)-1-n] == '\\' {
		n++
	}
	return n
}

// split divides a line into fields and decodes the escapes in place.
func (r *textReader) split(line []byte) error {
	start, escaped := 0, false
	for i := 0; ; i++ {
		if i < len(line) && line[i] == '\\' {
			escaped = true
			if i++; i < len(line) && line[i] == '.' {
				return sqlstate.New(sqlstate.BadCopyFileFormat, "end-of-copy marker is not alone on its line")
			}
			continue
		}
		if i < len(line) && line[i] != r.o.Delimiter {
			continue
		}
		field := line[start:min(i, len(line))]
		r.noteDefault(field)
		switch {
		case string(field) == r.o.Null:
			r.row = append(r.row, nil)
		case escaped:
			r.row = append(r.row, unescape(field))
		default:
			r.row = append(r.row, field)
		}
		if i >= len(line) {
			break
		}
		start, escaped = i+1, false
		if len(r.row) == r.columns {
			return extraData()
		}
	}
	switch {
	case len(r.row) < r.columns:
		return ErrMissingColumn
	case len(r.row) > r.columns:
		return extraData()
	}
	return nil
}

// unescape decodes backslash escapes in place. The result is never longer than the input.
func unescape(field []byte) []byte {
	out := field[:0]
	for i := 0; i < len(field); i++ {
		c := field[i]
		if c != '\\' || i+1 == len(field) {
			out = append(out, c)
			continue
		}
		i++
		switch c = field[i]; c {
		case 'b':
			c = '\b'
		case 'f':
			c = '\f'
		case 'n':
			c = '\n'
		case 'r':
			c = '\r'
		case 't':
			c = '\t'
		case 'v':
			c = '\v'
		case '0', '1', '2', '3', '4', '5', '6', '7':
			v := c - '0'
			for k := 0; k < 2 && i+1 < len(field) && field[i+1] >= '0' && field[i+1] <= '7'; k++ {
				i++
				v = v<<3 | (field[i] - '0')
			}
			c = v
		case 'x':
			v, digits := byte(0), 0
			for digits < 2 && i+1 < len(field) && quote.HexDigit(field[i+1]) >= 0 {
				i++
				v = v<<4 | byte(quote.HexDigit(field[i]))
				digits++
			}
			if digits > 0 {
				c = v
			}
		}
		out = append(out, c)
	}
	return out
}

// AppendText appends a field in COPY's text format, with escapes.
func (o *Options) AppendText(dst, field []byte) []byte {
	for _, c := range field {
		switch c {
		case '\b':
			dst = append(dst, '\\', 'b')
		case '\f':
			dst = append(dst, '\\', 'f')
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		case '\v':
			dst = append(dst, '\\', 'v')
		case '\\', o.Delimiter:
			dst = append(dst, '\\', c)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// errBadCSV is the error for an unterminated quoted field.
var errBadCSV = sqlstate.New(sqlstate.BadCopyFileFormat, "unterminated CSV quoted field")
