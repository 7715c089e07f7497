package utility

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/utility/copyfmt"
)

// errorPolicy says what COPY FROM does with a row that has an invalid value.
type errorPolicy struct {
	// ignore is ON_ERROR ignore. rowsMax is REJECT_LIMIT, or 0.
	ignore  bool
	rowsMax int64
	// silent and verbose are the values of LOG_VERBOSITY other than the default.
	silent, verbose bool
}

// set applies the option ON_ERROR, REJECT_LIMIT or LOG_VERBOSITY.
func (p *errorPolicy) set(o ast.Option, from bool) error {
	text := session.OptionText(o)
	value, known := strings.ToLower(text), false
	switch o.Name {
	case "reject_limit":
		return p.setLimit(o)
	case "on_error":
		if !from {
			return errDirection(sqlstate.InvalidParameterValue, o, from).At(o.Pos.Offset())
		}
		p.ignore = value == "ignore"
		known = p.ignore || value == "stop"
	default:
		p.silent, p.verbose = value == "silent", value == "verbose"
		known = p.silent || p.verbose || value == "default"
	}
	if !known {
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY %s \"%s\" not recognized", strings.ToUpper(o.Name), text).At(o.Pos.Offset())
	}
	return nil
}

func (p *errorPolicy) setLimit(o ast.Option) error {
	if o.Value == nil {
		return sqlstate.New(sqlstate.SyntaxError, "%s requires a numeric value", o.Name)
	}
	d, err := types.ParseText(types.Int8, session.OptionText(o), types.DefaultSettings())
	if err != nil {
		return err
	}
	if p.rowsMax = d.Int(); p.rowsMax <= 0 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "REJECT_LIMIT (%d) must be greater than zero", p.rowsMax)
	}
	return nil
}

// validate returns an error for options that contradict each other.
func (p *errorPolicy) validate(kind copyfmt.Kind) error {
	switch {
	case p.ignore && kind == copyfmt.Binary:
		return sqlstate.New(sqlstate.SyntaxError, "only ON_ERROR STOP is allowed in BINARY mode")
	case p.rowsMax > 0 && !p.ignore:
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE")
	}
	return nil
}

// reject handles the error of a field. It returns nil if the row is skipped.
func (c *copyInserter) reject(err error, column int, field []byte, line int) error {
	col := &c.columns[column]
	if c.onError.ignore && types.InvalidInput(err) != nil {
		c.skipped++
		if c.onError.verbose {
			c.notice("skipping row due to data type incompatibility at line %d for column \"%s\": %s", line, col.Name, shownField(field))
		}
		if c.onError.rowsMax == 0 || c.skipped <= c.onError.rowsMax {
			return nil
		}
		err = sqlstate.New(sqlstate.InvalidTextRepresentation, "skipped more than REJECT_LIMIT (%d) rows due to data type incompatibility", c.onError.rowsMax)
	}
	e := *sqlstate.From(err)
	e.Where = c.place(line) + ", column " + col.Name + ": " + shownField(field)
	return &e
}

// shownBytesMax is the length at which messages cut a field.
const shownBytesMax = 100

// shownField returns the text of a field for a message.
func shownField(field []byte) string {
	if field == nil {
		return "null input"
	}
	return `"` + sqlstate.Shorten(field, shownBytesMax) + `"`
}

// reportSkipped tells the client how many rows were skipped.
func (c *copyInserter) reportSkipped() {
	rows := strconv.FormatInt(c.skipped, 10) + " rows were"
	if c.skipped == 1 {
		rows = "1 row was"
	}
	if c.skipped > 0 && !c.onError.silent {
		c.notice("%s skipped due to data type incompatibility", rows)
	}
}

func (c *copyInserter) notice(format string, args ...any) {
	e := sqlstate.New(sqlstate.SuccessfulCompletion, format, args...)
	e.Severity = "NOTICE"
	c.u.State.Notice(e)
}
