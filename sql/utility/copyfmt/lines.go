package copyfmt

// lines is the common part of the readers of the text and CSV formats. Each row ends with a line ending, and the line "\." ends
// the data.
type lines struct {
	buffer
	o        Options
	columns  int
	line     int // the number of lines so far
	ended    bool
	row      [][]byte
	defaults []int
}

// Line implements Reader.
func (r *lines) Line() int { return r.line }

// Defaults implements Reader.
func (r *lines) Defaults() []int { return r.defaults }

// noteDefault records whether the next field of the row is Options.Default. raw is the field as it is written.
func (r *lines) noteDefault(raw []byte) {
	if r.o.HasDefault && string(raw) == r.o.Default {
		r.defaults = append(r.defaults, len(r.row))
	}
}

// next returns the next row. nextLine finds the next line, and split appends its fields to r.row.
func (r *lines) next(nextLine func() ([]byte, bool, error), split func(line []byte) error) ([][]byte, bool, error) {
	if r.ended {
		r.pos = len(r.b)
		return nil, false, nil
	}
	for {
		line, ok, err := nextLine()
		if !ok || err != nil {
			return nil, false, err
		}
		if r.o.Header && r.line == 1 {
			continue
		}
		r.row, r.defaults = r.row[:0], r.defaults[:0]
		if r.columns > 0 {
			err = split(line)
		} else if len(line) > 0 {
			err = extraData()
		}
		return r.row, err == nil, err
	}
}

// finishLine counts a line and removes a carriage return at its end. It returns ok = false for the line that ends the data.
func (r *lines) finishLine(line []byte) (_ []byte, ok bool, err error) {
	r.line++
	if n := len(line); n > 0 && line[n-1] == '\r' {
		line = line[:n-1]
	}
	if len(line) == 2 && line[0] == '\\' && line[1] == '.' {
		r.ended = true
		r.pos = len(r.b)
		return nil, false, nil
	}
	return line, true, nil
}
