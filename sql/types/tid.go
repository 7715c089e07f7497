package types

import (
	"cmp"
	"encoding/binary"
	"math/big"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A value of type tid is a natural number of any length. PostgreSQL's 32-bit block number and 16-bit offset are its lowest 48
// bits. The Datum holds the length of the number in four bytes, and then its bytes without leading zeros. So comparing bytes
// compares the numbers.
const (
	tidPrefixLen = 4
	tidPlaceBits = 16
)

// NewTid returns the tid with the given number, most significant byte first.
func NewTid(number []byte) Datum {
	for len(number) > 0 && number[0] == 0 {
		number = number[1:]
	}
	b := make([]byte, tidPrefixLen, tidPrefixLen+len(number))
	binary.BigEndian.PutUint32(b, uint32(len(number)))
	return NewBytes(append(b, number...))
}

// TidNumber returns the number of a tid, most significant byte first.
func TidNumber(d Datum) []byte { return d.Bytes()[tidPrefixLen:] }

// Tables have no pages, so the ctid of a row is never a tid that clients compute from the size of a table. A comparison of the two
// would silently select no row or all rows. The kinds of tids are in ascending order.
const (
	tidBeforeAll = iota // (0,0) and (0,1), with which ranges begin
	tidOfPage           // other blocks below 2^31
	tidOfRow            // see rowenc.Codec.Tid
	tidAfterAll         // the highest blocks, with which ranges end
)

func tidKind(d Datum) int {
	switch n := TidNumber(d); {
	case len(n) == 0 || len(n) == 1 && n[0] == 1:
		return tidBeforeAll
	case len(n) < 6 || len(n) == 6 && n[0] < 0x80:
		return tidOfPage
	case len(n) == 6 && n[0] == 0xff:
		return tidAfterAll
	}
	return tidOfRow
}

// NoPagesError returns the error for a statement that depends on the pages of a table.
func NoPagesError() *sqlstate.Error {
	return sqlstate.Unsupported("selecting rows by the page of their ctid").
		WithHint("Use the primary key, or values of ctid that a query has returned.")
}

func errNoPages(d Datum) error {
	return NoPagesError().WithDetail("Tables have no pages, so no row has a ctid near %s.", appendTid(nil, d))
}

// OrderTids is Compare for the operators < and >. It refuses to compare the ctid of a row with a position within the pages of a table.
// It also refuses > (0,1) and <= (0,1). holds says whether the operator is true for a result.
func OrderTids(a, b Datum, holds func(int) bool) (int, error) {
	switch x, y := tidKind(a), tidKind(b); {
	case x == tidOfRow && y == tidOfPage:
		return 0, errNoPages(b)
	case x == tidOfPage && y == tidOfRow:
		return 0, errNoPages(a)
	case x == tidOfRow && y == tidBeforeAll && holds(1) != holds(0):
		return 1, CheckRowTid(b)
	case x == tidBeforeAll && y == tidOfRow && holds(-1) != holds(0):
		return -1, CheckRowTid(a)
	case x != y:
		return cmp.Compare(x, y), nil
	}
	return Compare(a, b), nil
}

// CheckRowTid returns an error if a tid by which a statement looks up a row is a position in a page. (0,0) stands for no row.
func CheckRowTid(d Datum) error {
	if tidKind(d) < tidOfRow && len(TidNumber(d)) > 0 {
		return errNoPages(d)
	}
	return nil
}

func appendTid(dst []byte, d Datum) []byte {
	n := new(big.Int).SetBytes(TidNumber(d))
	place := new(big.Int).And(n, big.NewInt(1<<tidPlaceBits-1))
	dst = n.Rsh(n, tidPlaceBits).Append(append(dst, '('), 10)
	return append(place.Append(append(dst, ','), 10), ')')
}

func parseTid(text string) (Datum, error) {
	s := strings.TrimSuffix(strings.TrimPrefix(trimSpace(text), "("), ")")
	block, place, _ := strings.Cut(s, ",")
	b, ok1 := parseNatural(trimSpace(block))
	p, ok2 := parseNatural(trimSpace(place))
	if !ok1 || !ok2 || p.BitLen() > tidPlaceBits {
		return Null, errInvalidInput("tid", text)
	}
	return NewTid(b.Or(b.Lsh(b, tidPlaceBits), p).Bytes()), nil
}

// parseNatural reads a number of up to LargeBytes digits. The limit is necessary because the time grows with the square of the
// length.
func parseNatural(s string) (*big.Int, bool) {
	if s == "" || len(s) > LargeBytes || strings.Trim(s, "0123456789") != "" {
		return nil, false
	}
	return new(big.Int).SetString(s, 10)
}

// appendTidBinary appends the number with at least six bytes, which is PostgreSQL's format.
func appendTidBinary(dst []byte, d Datum) []byte {
	n := TidNumber(d)
	return append(append(dst, make([]byte, max(6-len(n), 0))...), n...)
}
