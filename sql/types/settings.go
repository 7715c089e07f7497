package types

import (
	"time"

	"github.com/spanlite/spanlite/sql/types/charset"
)

// DateStyle is the output style of dates and timestamps.
type DateStyle uint8

// The output styles of the DateStyle setting.
const (
	DateStyleISO DateStyle = iota
	DateStylePostgres
	DateStyleSQL
	DateStyleGerman
)

// DateOrder is the order of the fields in an ambiguous date such as 01/02/03.
type DateOrder uint8

// The field orders of the DateStyle setting.
const (
	DateOrderMDY DateOrder = iota
	DateOrderDMY
	DateOrderYMD
)

// IntervalStyle is the output style of intervals.
type IntervalStyle uint8

// The values of the IntervalStyle setting.
const (
	IntervalStylePostgres IntervalStyle = iota
	IntervalStylePostgresVerbose
	IntervalStyleSQLStandard
	IntervalStyleISO8601
)

// Settings has the session settings on which text conversion depends. It belongs to a session, and one goroutine at a time reads
// it. Start from DefaultSettings, as the zero value is not useful.
type Settings struct {
	Location         *time.Location // TimeZone
	DateStyle        DateStyle
	DateOrder        DateOrder
	IntervalStyle    IntervalStyle
	ByteaEscape      bool // true if bytea_output is escape, false if it is hex
	ExtraFloatDigits int  // above 0: shortest exact form; otherwise 15 (float4: 6) digits plus this number
	// BackslashEscapes means that standard_conforming_strings is off. A backslash then begins an escape in all strings of SQL.
	BackslashEscapes bool
	// XMLDocument means that xmloption is document.
	XMLDocument bool
	// ClientEncoding is client_encoding. Its users convert the text forms. binaryEncoding is set during ParseClientBinary.
	ClientEncoding, binaryEncoding *charset.Encoding
	// Now is the start of the transaction in microseconds since 2000-01-01 UTC. The inputs 'now', 'today', 'tomorrow' and
	// 'yesterday' refer to it.
	Now int64
	// clock is set during ParseLiteral.
	clock struct{ watched, read bool }
	// Names resolves and prints the reg* types. If it is nil, only numbers and the names of built-in types are known.
	Names Names
	// Domains checks values against the constraints of domains. If it is nil, all values pass.
	Domains Domains
	// Casts finds user-defined casts while a statement is bound (expr.Casts). It is nil at all other times.
	Casts any
	// Labels is set while a statement is planned, and nil at all other times.
	Labels Labels
	// Literals, if not nil, replaces some of the settings in ParseLiteral. It is set only while a statement is planned.
	Literals *LiteralSettings
	// Meter limits the time and memory of conversions. If it is nil, only the size of each value and the heap limit them.
	Meter *Meter
}

// Labels has the enum labels that the literals of a statement contain, with their Order. Input adds to it. Input also looks up unknown
// labels in it, so that a prepared statement keeps its meaning after a label is renamed.
type Labels map[labelOf]int64

type labelOf struct {
	enum OID
	name string
}

// label returns the Order of a label of an enum.
func (s *Settings) label(t *T, name string) (order int64, ok bool) {
	var seen Labels
	if s != nil {
		seen = s.Labels
	}
	for _, l := range t.Labels {
		if l.Name == name {
			if seen != nil {
				seen[labelOf{t.OID, l.Name}] = l.Order
			}
			return l.Order, true
		}
	}
	order, ok = seen[labelOf{t.OID, name}]
	return order, ok
}

// MeterOrNil returns the Meter of s, which may be nil.
func (s *Settings) MeterOrNil() *Meter {
	if s == nil {
		return nil
	}
	return s.Meter
}

// Names resolves the text of reg* types. Only the session's goroutine calls its methods. They may read the catalog.
type Names interface {
	// LookupReg returns the OID of the object with the name in text. t is a reg* type, such as regclass. Unqualified names follow
	// the search path. An unknown name is an error with PostgreSQL's text (42P01, 42704, 42883 or 3F000).
	LookupReg(t *T, text string) (OID, error)
	// RegName returns the name of the object with the OID. The name is qualified if the object is not visible in the search path.
	// If there is no such object, ok is false.
	RegName(t *T, oid OID) (string, bool)
	// LookupType returns a user-defined type, or nil if there is none.
	LookupType(oid OID) *T
}

// DefaultSettings returns PostgreSQL's defaults with TimeZone UTC.
func DefaultSettings() *Settings {
	return &Settings{Location: time.UTC, ExtraFloatDigits: 1}
}

// readClock returns Now to an input function.
func (s *Settings) readClock() int64 {
	if s.clock.watched {
		s.clock.read = true
	}
	return s.Now
}

// LiteralSettings are the settings that decide the value of a literal. All plans of a prepared statement use the same ones.
type LiteralSettings struct {
	location  *time.Location
	order     DateOrder
	intervals IntervalStyle
}

// ForLiterals returns the present settings for literals. It ignores s.Literals.
func (s *Settings) ForLiterals() LiteralSettings {
	return LiteralSettings{s.Location, s.DateOrder, s.IntervalStyle}
}

// Equal reports whether each literal has the same value with l and with other.
func (l LiteralSettings) Equal(other LiteralSettings) bool {
	return l.order == other.order && l.intervals == other.intervals && l.location.String() == other.location.String()
}

func (l LiteralSettings) applyTo(s *Settings) {
	s.Location, s.DateOrder, s.IntervalStyle = l.location, l.order, l.intervals
}

// ParseLiteral is like ParseText. It also reports whether the input has read the clock, as for 'today' or '[now,)'. Such a value is
// valid only in this transaction. The caller must be the only user of s.
func ParseLiteral(t *T, text string, s *Settings) (d Datum, readClock bool, err error) {
	if t.Category == CatString || s == nil {
		d, err = ParseText(t, text, s)
		return d, false, err
	}
	if s.Literals != nil {
		defer s.ForLiterals().applyTo(s)
		s.Literals.applyTo(s)
	}
	outer := s.clock // the check of a domain may bind other literals
	defer func() { s.clock = outer }()
	s.clock.watched, s.clock.read = true, false
	d, err = ParseText(t, text, s)
	return d, s.clock.read, err
}
