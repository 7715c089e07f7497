package unpack

import (
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReader reads one field of each kind. Each proper prefix of the input must fail.
func TestReader(t *testing.T) {
	input := []byte{1, 2, 0xff, 0xff, 0xff, 0xfe, 0xac, 2, 5, 2, 'a', 'b'}
	for n := range len(input) + 1 {
		r := NewReader(input[:n], io.ErrUnexpectedEOF)
		got := []any{r.Uint(2), r.Int32(), r.Uvarint(300), r.Varint(), string(r.Bytes())}
		require.Zero(t, r.Len())
		if n < len(input) {
			require.Equal(t, io.ErrUnexpectedEOF, r.Err(), n)
			continue
		}
		require.NoError(t, r.Err())
		require.Equal(t, []any{uint64(258), -2, uint64(300), int64(-3), "ab"}, got)
	}
}

func TestFirstErrorStays(t *testing.T) {
	r := NewReader([]byte{9, 1}, io.ErrUnexpectedEOF)
	r.Fail(nil)
	require.Equal(t, 2, r.Len())
	require.Zero(t, r.Uvarint(8))
	r.Fail(errors.New("later"))
	require.Zero(t, r.Uint(1))
	require.Equal(t, io.ErrUnexpectedEOF, r.Err())
}
