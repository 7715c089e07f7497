package hstore

import (
	"bytes"
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

func mustParse(t *testing.T, text string) []byte {
	value, err := parse(text, nil)
	require.NoError(t, err, text)
	return value
}

// The bytes of values and index keys are stored, so they must never change.
func TestStoredFormat(t *testing.T) {
	require.Equal(t, "\x00\x00\x00\x00\x00", string(mustParse(t, "")))
	require.Equal(t, "axybb\x00"+"\x00\x00\x00\x02"+"\x00\x00\x00\x02\x00\x00\x00\x06"+"\x00\x00\x00\x0a\x00\x00\x00\x0b",
		string(mustParse(t, "bb=>NULL, a=>xy")))
	require.Equal(t, "a\x00\x01xy", string(pair{key: "a", value: "xy"}.indexKey()))
	require.Equal(t, "a\x00", string(pair{key: "a", null: true}.indexKey()))
}

func TestOrder(t *testing.T) {
	ascending := []string{``, `""=>""`, `""=>NULL`, `""=>a`, `a=>""`, `a=>NULL`, `""=>"", a=>""`, `a=>b`, `ab=>""`, `a=>b, c=>d`, `b=>a`}
	for i, a := range ascending {
		for j, b := range ascending {
			require.Equal(t, cmp.Compare(i, j), bytes.Compare(mustParse(t, a), mustParse(t, b)), "%s and %s", a, b)
		}
	}
}

func TestReceiveErrors(t *testing.T) {
	const one, null = "\x00\x00\x00\x01", "\xff\xff\xff\xff"
	for in, want := range map[string]sqlstate.Code{
		"":                           sqlstate.ProtocolViolation,
		one + one:                    sqlstate.ProtocolViolation,
		null:                         sqlstate.ProgramLimitExceeded,
		one + null + null:            sqlstate.NullValueNotAllowed,
		one + one + "\x00" + null:    sqlstate.CharacterNotInRepertoire,
		one + one + "a" + null + "!": sqlstate.InvalidBinaryRepr,
	} {
		_, err := receive([]byte(in), nil)
		require.Equal(t, want, sqlstate.CodeOf(err), "%q", in)
	}
}

// checkValue checks that a value survives both external forms, and that a reader finds all its pairs.
func checkValue(t *testing.T, value []byte) {
	require.Equal(t, value, mustParse(t, string(format(nil, value))))
	received, err := receive(send(nil, value), nil)
	require.NoError(t, err)
	require.Equal(t, value, received)
	r := encoded(value).read()
	for _, p := range r.all {
		require.True(t, r.has(p))
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{``, `a=>1, a=>2,`, ` "a\"b" => NULL , \==>"\\"`, `ä=>,,,=>=`, `a=>"`, `a\`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if value, err := parse(text, nil); err == nil && sqlstate.CheckUTF8([]byte(text)) == nil {
			checkValue(t, value)
		}
	})
}

func FuzzReceive(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x02\x00\x00\x00\x01b\xff\xff\xff\xff\x00\x00\x00\x01a\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, buf []byte) {
		if value, err := receive(buf, nil); err == nil {
			checkValue(t, value)
		}
	})
}
