// Package copyfmt reads and writes the data formats of COPY: text, CSV and binary. It converts between bytes and fields. Callers
// convert fields to values of a type.
//
// A Reader receives a stream in pieces of any size and returns rows. The fields of a row share the Reader's buffer, so they are
// valid until the next call. The Append functions write rows to a buffer of the caller.
//
// Source: PostgreSQL 15 manual, COPY, "File Formats".
package copyfmt

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// Kind is a data format.
type Kind uint8

// Data formats.
const (
	Text Kind = iota
	CSV
	Binary
)

// RowBytesMax is the maximum size of an input row in bytes.
const RowBytesMax = 64 << 20

// Options are the options of a COPY statement. Validate checks them.
type Options struct {
	Kind      Kind
	Delimiter byte
	Null      string
	// Encoding is that of the data, or nil for that of the client. This package gets and produces only UTF-8.
	Encoding *charset.Encoding
	// Default is the text that stands for the default of a column, if HasDefault is set.
	Default    string
	HasDefault bool
	Header     bool
	// HeaderMatch requires that the header line has the names of the columns.
	HeaderMatch bool
	Quote       byte
	Escape      byte
	// ForceQuote, ForceNotNull and ForceNull have an element for each column. Nil means that no column has the option.
	ForceQuote, ForceNotNull, ForceNull []bool
	ForceQuoteAll                       bool
}

// Defaults returns the default options of a format.
func Defaults(k Kind) Options {
	switch k {
	case CSV:
		return Options{Kind: CSV, Delimiter: ',', Quote: '"', Escape: '"'}
	case Binary:
		return Options{Kind: Binary}
	}
	return Options{Kind: Text, Delimiter: '\t', Null: `\N`}
}

// Validate returns an error for options that contradict each other.
func (o *Options) Validate() error {
	if o.Kind == Binary {
		return nil
	}
	switch {
	case o.Delimiter == '\n' || o.Delimiter == '\r':
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY delimiter cannot be newline or carriage return")
	case strings.ContainsAny(o.Null, "\r\n"):
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY null representation cannot use newline or carriage return")
	case o.Kind == Text && strings.IndexByte("\\.abcdefghijklmnopqrstuvwxyz0123456789", o.Delimiter) >= 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY delimiter cannot be \"%c\"", o.Delimiter)
	case strings.IndexByte(o.Null, o.Delimiter) >= 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY delimiter character must not appear in the NULL specification")
	case o.Kind == CSV && o.Delimiter == o.Quote:
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY delimiter and quote must be different")
	case o.Kind == CSV && strings.IndexByte(o.Null, o.Quote) >= 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "CSV quote character must not appear in the NULL specification")
	case !o.HasDefault:
	case strings.ContainsAny(o.Default, "\r\n"):
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY default representation cannot use newline or carriage return")
	case strings.IndexByte(o.Default, o.Delimiter) >= 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY delimiter character must not appear in the DEFAULT specification")
	case o.Kind == CSV && strings.IndexByte(o.Default, o.Quote) >= 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "CSV quote character must not appear in the DEFAULT specification")
	case o.Default == o.Null:
		return sqlstate.New(sqlstate.FeatureNotSupported, "NULL specification and DEFAULT specification cannot be the same")
	}
	return nil
}

// Reader returns the rows of a COPY FROM.
type Reader interface {
	// Feed adds a copy of piece to the input.
	Feed(piece []byte)
	// Finish marks the end of the input.
	Finish()
	// Next returns the next row, in which NULL fields are nil. If there is no complete row, ok is false, and the caller feeds
	// more input. After Finish, ok is false at the end of the stream.
	Next() (row [][]byte, ok bool, err error)
	// Line returns the number of the last row for error messages. It counts from 1 and includes the header.
	Line() int
	// Defaults returns the positions of the fields in the last row that are Options.Default.
	Defaults() []int
}

// NewReader returns a Reader of rows with the given number of columns.
func NewReader(o Options, columns int) Reader {
	switch o.Kind {
	case CSV:
		return &csvReader{o: o, columns: columns}
	case Binary:
		return &binaryReader{columns: columns}
	}
	return &textReader{o: o, columns: columns}
}

// buffer holds the input that has not been consumed. Feed discards consumed bytes.
type buffer struct {
	b        []byte
	pos      int
	finished bool
}

// Feed implements Reader.
func (b *buffer) Feed(piece []byte) {
	if b.pos > 0 {
		b.b = b.b[:copy(b.b, b.b[b.pos:])]
		b.pos = 0
	}
	b.b = append(b.b, piece...)
}

// Finish implements Reader.
func (b *buffer) Finish() { b.finished = true }

func (b *buffer) tooLong() error {
	if len(b.b)-b.pos > RowBytesMax {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "COPY row exceeds the limit of %d bytes", RowBytesMax)
	}
	return nil
}

// ErrMissingColumn is the error for a line with too few fields. Reader.Next returns these fields with it.
var ErrMissingColumn = sqlstate.New(sqlstate.BadCopyFileFormat, "missing data for a column")

func extraData() error {
	return sqlstate.New(sqlstate.BadCopyFileFormat, "extra data after last expected column")
}
