package pgwire

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// errorMessage appends an ErrorResponse ('E') or NoticeResponse ('N').
//
// sql.Session has converted every error to an *sqlstate.Error with a position in characters. Any other error is a bug and is
// reported as XX000.
func (w *writer) errorMessage(typ byte, err error) {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		e = &sqlstate.Error{Code: sqlstate.InternalError, Message: err.Error()}
	}
	severity := cmp.Or(e.Severity, "ERROR")
	m := w.begin(typ)
	w.errorField('S', severity)
	w.errorField('V', severity)
	w.errorField('C', string(e.Code))
	w.errorField('M', e.Message)
	w.errorField('D', e.Detail)
	w.errorField('H', e.Hint)
	if e.Position > 0 {
		w.errorField('P', strconv.Itoa(e.Position))
	}
	w.errorField('W', e.Where)
	w.errorField('s', e.Schema)
	w.errorField('t', e.Table)
	w.errorField('c', e.Column)
	w.errorField('d', e.DataType)
	w.errorField('n', e.Constraint)
	// PostgreSQL sends the place in its source code, and some clients expect these fields.
	w.errorField('F', "spanlite")
	w.errorField('L', "0")
	w.errorField('R', e.Routine)
	w.out = append(w.out, 0)
	w.end(m)
}

// errorField appends a field unless it is empty.
func (w *writer) errorField(code byte, value string) {
	if value == "" {
		return
	}
	w.out = append(w.out, code)
	// A zero byte would end the field early, and the client would misinterpret the following bytes.
	w.cstring(strings.ReplaceAll(value, "\x00", ""))
}
