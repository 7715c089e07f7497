package subscription

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// changeHeader precedes each message of pgoutput.
var changeHeader = "w" + strings.Repeat("\x00", 24)

const updateExample = "U\x00\x00\x00\x07" + "K\x00\x02t\x00\x00\x00\x011n" + "N\x00\x02t\x00\x00\x00\x00u"

// TestDecode checks that an empty value differs from NULL, and that a message that ends early is refused.
func TestDecode(t *testing.T) {
	data := []byte(changeHeader + updateExample)
	m, err := decode(data)
	require.NoError(t, err)
	require.Equal(t, []uint32{7}, m.relations)
	require.Equal(t, []field{{textField, []byte("1")}, {nullField, nil}}, m.old)
	require.Equal(t, []field{{textField, []byte{}}, {unchangedField, nil}}, m.row)
	for n := range data {
		_, err := decode(data[:n])
		require.Error(t, err, "%d bytes", n)
	}
}

// FuzzDecode checks that a publisher can cause neither a panic nor allocations beyond the size of its message.
func FuzzDecode(f *testing.F) {
	f.Add([]byte("k" + strings.Repeat("\x01", 17)))
	for _, body := range []string{
		updateExample, "B" + strings.Repeat("\x01", 20), "C" + strings.Repeat("\x01", 25), "T\x00\x00\x00\x01\x02\x00\x00\x00\x07",
		"R\x00\x00\x00\x07public\x00t\x00d\x00\x01\x01k\x00\x00\x00\x00\x17\xff\xff\xff\xff",
	} {
		f.Add([]byte(changeHeader + body))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := decode(data); err == nil {
			require.LessOrEqual(t, len(m.old)+len(m.row)+len(m.relations), len(data))
			require.NotEmpty(t, encode(&Progress{Sent: m.sent}))
		}
	})
}
