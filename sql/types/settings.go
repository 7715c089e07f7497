package types

import (
	"maps"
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
	// ClientEncoding is client_encoding. Its users convert the text forms.
	ClientEncoding *charset.Encoding
	// Now is the start of the transaction in microseconds since 2000-01-01 UTC. The inputs 'now', 'today', 'tomorrow' and
	// 'yesterday' refer to it.
	Now int64
	// running describes the conversion or evaluation that is in progress.
	running struct {
		clock          struct{ watched, read bool } // set during ParseLiteral
		binaryEncoding *charset.Encoding            // set during ParseClientBinary
		tentative      bool                         // see Tentatively
	}
	// Names resolves and prints the reg* types. If it is nil, only numbers and the names of built-in types are known.
	Names Names
	// Domains checks values against the constraints of domains. If it is nil, all values pass.
	Domains Domains
	// Casts finds user-defined casts while a statement is bound (expr.Casts). It is nil at all other times.
	Casts any
	// Literals is set while a statement is planned, and nil at all other times.
	Literals *Literals
	// Meter limits the time and memory of conversions. If it is nil, only the size of each value and the heap limit them.
	Meter *Meter
}

// Tentatively announces that the caller may ignore the errors of evaluations, until it calls done. For example, the planner tries constant
// expressions. Each call of a user-defined function then gets a savepoint. Otherwise, a caller could keep half the work of a SECURITY DEFINER
// function that has failed: its rows, its settings and its cursors.
func (s *Settings) Tentatively() (done func()) {
	outer := s.SetTentative(true)
	return func() { s.SetTentative(outer) }
}

// SetTentative sets the state that Tentatively announces, and returns the previous one.
func (s *Settings) SetTentative(on bool) (was bool) {
	was, s.running.tentative = s.running.tentative, on
	return was
}

// Literals has what decides the values of a statement's literals. Each plan of a prepared statement begins with a copy of the last one, so
// that the statement keeps its meaning after a setting has changed or a label has been renamed.
type Literals struct {
	dateInput
	// labels has the enum labels that input has found, with their Order. Input also looks up unknown labels in it.
	labels map[labelOf]int64
	// bodies has the settings with which the bodies of inlined functions were read. It is nil if there are none.
	bodies *dateInput
}

// NewLiterals returns a copy of earlier, or the present settings if that is nil.
func NewLiterals(s *Settings, earlier *Literals) *Literals {
	l := &Literals{dateInput: dateInputOf(s), labels: map[labelOf]int64{}}
	if earlier != nil {
		l.dateInput = earlier.dateInput
		maps.Copy(l.labels, earlier.labels)
	}
	return l
}

// HasLabels reports whether a literal contains the label of an enum.
func (l *Literals) HasLabels() bool { return len(l.labels) > 0 }

// EnterBody reads literals with the present settings until leave is called. The body of an inlined function needs this, because a
// call would not use the settings of PREPARE either.
func (s *Settings) EnterBody() (leave func()) {
	l := s.Literals
	if l == nil {
		return func() {}
	}
	outer, present := l.dateInput, dateInputOf(s)
	l.dateInput, l.bodies = present, &present
	return func() { l.dateInput = outer }
}

// BodiesAgree reports whether s gives the literals of inlined functions the values that they have got.
func (l *Literals) BodiesAgree(s *Settings) bool { return l.bodies == nil || l.bodies.Agrees(s) }

// dateInput has the settings for the input of dates and times.
type dateInput struct {
	location  *time.Location
	order     DateOrder
	intervals IntervalStyle
}

func dateInputOf(s *Settings) dateInput { return dateInput{s.Location, s.DateOrder, s.IntervalStyle} }

// Agrees reports whether s gives dates and times the same values as d.
func (d dateInput) Agrees(s *Settings) bool {
	return d.order == s.DateOrder && d.intervals == s.IntervalStyle && d.location.String() == s.Location.String()
}

func (d dateInput) applyTo(s *Settings) {
	s.Location, s.DateOrder, s.IntervalStyle = d.location, d.order, d.intervals
}

type labelOf struct {
	enum OID
	name string
}

// label returns the Order of a label of an enum.
func (s *Settings) label(t *T, name string) (order int64, ok bool) {
	var seen map[labelOf]int64
	if s != nil && s.Literals != nil {
		seen = s.Literals.labels
	}
	for _, labels := range [][]EnumLabel{t.Labels, t.NewestLabels()} {
		for _, l := range labels {
			if l.Name == name {
				if seen != nil {
					seen[labelOf{t.OID, l.Name}] = l.Order
				}
				return l.Order, true
			}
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
	if s.running.clock.watched {
		s.running.clock.read = true
	}
	return s.Now
}

// ParseLiteral is like ParseText. It also reports whether the input has read the clock, as for 'today' or '[now,)'. Such a value is
// valid only in this transaction. The caller must be the only user of s.
func ParseLiteral(t *T, text string, s *Settings) (d Datum, readClock bool, err error) {
	if t.Category == CatString || s == nil {
		d, err = ParseText(t, text, s)
		return d, false, err
	}
	if s.Literals != nil {
		defer dateInputOf(s).applyTo(s)
		s.Literals.applyTo(s)
	}
	outer := s.running.clock // the check of a domain may bind other literals
	defer func() { s.running.clock = outer }()
	s.running.clock.watched, s.running.clock.read = true, false
	d, err = ParseText(t, text, s)
	return d, s.running.clock.read, err
}
