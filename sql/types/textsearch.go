package types

import "github.com/spanlite/spanlite/sql/search/textsearch"

// The types of full-text search. A Datum holds the encoding of package textsearch.
var (
	TSVector = base(OIDTSVector, "tsvector", FamString, CatUser, false, -1, 3643)
	TSQuery  = base(OIDTSQuery, "tsquery", FamString, CatUser, false, -1, 3645)
)

// NewTSVector returns a value of the type tsvector.
func NewTSVector(v textsearch.Vector) Datum { return NewBytes(v.Append(nil)) }

// NewTSQuery returns a value of the type tsquery.
func NewTSQuery(q *textsearch.Query) Datum { return NewBytes(q.Append(nil)) }

// TSVector returns a value of the type tsvector. Its words alias d.
func (d Datum) TSVector() textsearch.Vector { return textsearch.DecodeVector(d.Str()) }

// TSQuery returns a value of the type tsquery. Its words alias d. The error says that the query is nested too deeply.
func (d Datum) TSQuery() (*textsearch.Query, error) { return textsearch.DecodeQuery(d.Str()) }

// textSearchBytes is the memory that a value takes while it is converted, for each byte of its text or binary form.
const textSearchBytes = 24

func appendTextSearch(dst []byte, t *T, d Datum, s *Settings) []byte {
	if !s.MeterOrNil().extend(dst, 2*len(d.Bytes())) {
		return dst
	}
	if t.OID == OIDTSVector {
		return d.TSVector().AppendText(dst)
	}
	q, err := d.TSQuery()
	if err != nil && s.MeterOrNil() != nil {
		s.Meter.failed = err
	}
	return q.AppendText(dst)
}

func parseTextSearch(t *T, text string, s *Settings) (Datum, error) {
	if err := s.MeterOrNil().Room(textSearchBytes * int64(len(text))); err != nil {
		return Null, err
	}
	if t.OID == OIDTSVector {
		v, err := textsearch.ParseVector(text)
		if err != nil {
			return Null, err
		}
		return NewTSVector(v), nil
	}
	q, err := textsearch.ParseQuery(text)
	if err != nil {
		return Null, err
	}
	return NewTSQuery(q), nil
}

func appendTextSearchBinary(dst []byte, t *T, d Datum) []byte {
	if t.OID == OIDTSVector {
		return d.TSVector().AppendBinary(dst)
	}
	q, _ := d.TSQuery()
	return q.AppendBinary(dst)
}

func parseTextSearchBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	if err := s.MeterOrNil().Room(textSearchBytes * int64(len(buf))); err != nil {
		return Null, err
	}
	var d Datum
	var rest []byte
	if t.OID == OIDTSVector {
		v, r, err := textsearch.ParseVectorBinary(buf)
		if err != nil {
			return Null, err
		}
		d, rest = NewTSVector(v), r
	} else {
		q, r, err := textsearch.ParseQueryBinary(buf)
		if err != nil {
			return Null, err
		}
		d, rest = NewTSQuery(q), r
	}
	if len(rest) > 0 {
		return Null, ErrTrailing
	}
	return d, nil
}
