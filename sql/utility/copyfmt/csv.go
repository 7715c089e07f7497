package copyfmt

import "bytes"

// csvReader reads COPY's CSV format. As in PostgreSQL, a quoted section may begin and end anywhere in a field. A quoted field can
// be NULL only with FORCE_NULL.
type csvReader struct {
	lines
	// scanned is the offset up to which the reader has searched for the end of the current row. inQuote is the state at that
	// offset. So the search does not start again when another piece arrives.
	scanned int
	inQuote bool
}

// Feed implements Reader.
func (r *csvReader) Feed(piece []byte) {
	r.scanned -= r.pos
	r.buffer.Feed(piece)
}

// Next implements Reader.
func (r *csvReader) Next() ([][]byte, bool, error) {
	return r.next(r.nextLine, r.split)
}

func (r *csvReader) nextLine() ([]byte, bool, error) {
	i := max(r.scanned, r.pos)
	for i < len(r.b) {
		c := r.b[i]
		switch {
		case r.inQuote && c == r.o.Escape && r.o.Escape != r.o.Quote:
			if i+1 == len(r.b) && !r.finished {
				r.scanned = i
				return nil, false, r.tooLong()
			}
			if i+1 < len(r.b) && (r.b[i+1] == r.o.Quote || r.b[i+1] == r.o.Escape) {
				i++
			}
		case c == r.o.Quote:
			r.inQuote = !r.inQuote
		case c == '\n' && !r.inQuote:
			line := r.b[r.pos:i]
			r.pos, r.scanned = i+1, i+1
			return r.finishLine(line)
		}
		i++
	}
	r.scanned = i
	if !r.finished || r.pos == len(r.b) {
		return nil, false, r.tooLong()
	}
	if r.inQuote {
		return nil, false, errBadCSV
	}
	line := r.b[r.pos:]
	r.pos = len(r.b)
	return r.finishLine(line)
}

func (r *csvReader) split(line []byte) error {
	for i := 0; ; {
		if len(r.row) == r.columns {
			return extraData()
		}
		// Remove quotes and escapes in place. The result is never longer than the line.
		start, out, quoted, inQuote := i, i, false, false
		for i < len(line) {
			c := line[i]
			if inQuote {
				switch {
				case c == r.o.Escape && i+1 < len(line) && (line[i+1] == r.o.Quote || line[i+1] == r.o.Escape):
					i++
					line[out] = line[i]
					out++
				case c == r.o.Quote:
					inQuote = false
				default:
					line[out] = c
					out++
				}
				i++
				continue
			}
			if c == r.o.Delimiter {
				break
			}
			if c == r.o.Quote {
				quoted, inQuote = true, true
			} else {
				line[out] = c
				out++
			}
			i++
		}
		if inQuote {
			return errBadCSV
		}
		field := line[start:out]
		if !quoted {
			r.noteDefault(field)
		}
		if string(field) == r.o.Null && r.isNull(len(r.row), quoted) {
			field = nil
		} else if field == nil {
			field = []byte{}
		}
		r.row = append(r.row, field)
		if i >= len(line) {
			break
		}
		i++
	}
	if len(r.row) < r.columns {
		return ErrMissingColumn
	}
	return nil
}

func (r *csvReader) isNull(column int, quoted bool) bool {
	if quoted {
		return r.o.ForceNull != nil && r.o.ForceNull[column]
	}
	return r.o.ForceNotNull == nil || !r.o.ForceNotNull[column]
}

// AppendCSV appends a field in COPY's CSV format, with quotes if necessary. single means that the row has only one column.
func (o *Options) AppendCSV(dst, field []byte, column int, single bool) []byte {
	quote := o.ForceQuoteAll || o.ForceQuote != nil && o.ForceQuote[column] ||
		string(field) == o.Null || single && string(field) == `\.` ||
		bytes.IndexByte(field, o.Delimiter) >= 0 || bytes.IndexByte(field, o.Quote) >= 0 || bytes.ContainsAny(field, "\r\n")
	if !quote {
		return append(dst, field...)
	}
	dst = append(dst, o.Quote)
	for _, c := range field {
		if c == o.Quote || c == o.Escape {
			dst = append(dst, o.Escape)
		}
		dst = append(dst, c)
	}
	return append(dst, o.Quote)
}
