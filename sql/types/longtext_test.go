package types

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/heaplimit"
)

// smallMemory is a Memory that refuses values of more than this number of bytes.
type smallMemory int64

var errNoRoom = errors.New("no room")

func (m smallMemory) Room(n int64) error {
	if n > int64(m) {
		return errNoRoom
	}
	return nil
}

func (m smallMemory) Made(*byte, int64) error { return nil }

// nested returns a value nested in depth records or arrays. The length of its text doubles with each level.
func nested(depth int, arrays bool) (Datum, *T) {
	d, t := NewString(`"`), Text
	for range depth {
		r := &Record{Fields: []Datum{d}, Types: []*T{t}, Names: []string{"f"}}
		d, t = NewRecordDatum(r), RecordT
		if arrays {
			d, t = NewArrayDatum(NewArray(t, []Datum{d})), ArrayOf(RecordT)
		}
	}
	return d, t
}

// TestLongTextMemory converts values whose texts are exponentially longer than the values.
func TestLongTextMemory(t *testing.T) {
	for _, arrays := range []bool{false, true} {
		s := DefaultSettings()
		s.Meter = &Meter{Memory: smallMemory(1 << 20)}
		d, typ := nested(60, arrays)
		b, err := AppendLongText(nil, typ, d, s)
		require.ErrorIs(t, err, errNoRoom)
		require.Less(t, len(b), 1<<20)
		_, err = AppendLongText(nil, Int4, NewInt(1), s)
		require.NoError(t, err, "the next conversion starts anew")
		d, typ = nested(5, arrays)
		b, err = AppendLongText(nil, typ, d, s)
		require.NoError(t, err)
		require.Equal(t, TextOf(typ, d, DefaultSettings()), string(b))
	}
}

// TestLongTextInterrupted interrupts the conversion of a large value.
func TestLongTextInterrupted(t *testing.T) {
	v, err := ParseJSONB("[" + strings.Repeat("1,", 200_000) + "1]")
	require.NoError(t, err)
	stop := errors.New("stop")
	s := DefaultSettings()
	s.Meter = &Meter{Interrupted: func() error { return stop }}
	for _, typ := range []*T{JSONB, Text} {
		d := NewBytesOf(FamJSONB, v)
		if typ == Text {
			d = NewBytes(v)
			d, typ = NewArrayDatum(NewArray(Text, []Datum{d, d, d})), TextArray
		}
		_, err = AppendLongText(nil, typ, d, s)
		require.ErrorIs(t, err, stop)
	}
}

// TestTextIsNeverCut checks that the conversions without an error give the whole text or none. Only a message may have a part.
func TestTextIsNeverCut(t *testing.T) {
	s := DefaultSettings()
	s.Meter = &Meter{Memory: smallMemory(1 << 20)}
	d, typ := nested(60, false)
	require.PanicsWithValue(t, heaplimit.Refusal{}, func() { TextOf(typ, d, s) })
	require.Regexp(t, `^.{0,10}\.\.\.$`, ShownText(typ, d, s, 10))

	d, typ = nested(18, false)
	want := TextOf(typ, d, DefaultSettings())
	s.Meter = &Meter{Interrupted: func() error { return errors.New("stop") }}
	_, err := AppendLongText(nil, typ, d, s)
	require.Error(t, err)
	require.True(t, TextOf(typ, d, s) == want, "a cancellation has cut the text")
}

func TestShownTextKeepsCharacters(t *testing.T) {
	for n, want := range []string{"...", "a...", "a...", "a...", "a€...", "a€b"} {
		require.Equal(t, want, ShownText(Text, NewString("a€b"), DefaultSettings(), n))
	}
}

func TestNilMeterHasLimits(t *testing.T) {
	for _, m := range []*Meter{nil, {}} {
		require.NoError(t, m.Room(LargeBytes))
		require.Error(t, m.Room(unaccountedBytesMax+1))
	}
}

// TestQuoteInPlace compares quoteInPlace with a simple implementation.
func TestQuoteInPlace(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		raw := make([]byte, random.IntN(20))
		for i := range raw {
			raw[i] = `"\a`[random.IntN(3)]
		}
		doubled := strings.NewReplacer(`"`, `""`, `\`, `\\`).Replace(string(raw))
		escaped := strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(string(raw))
		require.Equal(t, `x"`+doubled+`"`, string(quoteInPlace([]byte("x"+string(raw)), 1, 0, nil)))
		require.Equal(t, `x"`+escaped+`"`, string(quoteInPlace([]byte("x"+string(raw)), 1, '\\', nil)))
	}
}

// TestLongTextOfNumbers casts long texts to types whose values are short.
func TestLongTextOfNumbers(t *testing.T) {
	s := DefaultSettings()
	for _, c := range []struct {
		text string
		to   *T
		want string // empty if an error is expected
	}{
		{strings.Repeat("0", 100_000) + "17", Int4, "17"},
		{strings.Repeat(" ", 5_000_000) + "17", Int8, "17"},
		{strings.Repeat("a", 5_000_000), Char, "a"},
		{strings.Repeat("a", 5_000_000), Name, strings.Repeat("a", 63)},
		{strings.Repeat("1", 5_000_000), Int4, ""},
		{strings.Repeat("1", 5_000_000), UUID, ""},
		{strings.Repeat("1", 5_000_000), Inet, ""},
		{"(" + strings.Repeat("1", 5_000_000) + ",1)", Tid, ""}, // must not take quadratic time
	} {
		fn, _, ok := FindCast(Text, c.to)
		require.True(t, ok)
		d, err := fn(s, NewString(c.text), Text, c.to, true)
		if c.want == "" {
			require.Error(t, err, c.to.Name)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.want, TextOf(c.to, d, s))
	}
}

// TestLongVectorMemory checks that the input of a vector asks for memory before it has made the value.
func TestLongVectorMemory(t *testing.T) {
	s := DefaultSettings()
	s.Meter = &Meter{Memory: smallMemory(1 << 20)}
	_, err := ParseText(ByName("oidvector"), strings.Repeat("1 ", 100_000), s)
	require.ErrorIs(t, err, errNoRoom)
}
