package pgwire

import (
	"bytes"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWriterLongValues checks that messages with long values arrive unchanged. Such values are not copied into the buffer.
func TestWriterLongValues(t *testing.T) {
	client, server := net.Pipe()
	received := make(chan []byte)
	go func() {
		b, _ := io.ReadAll(client)
		received <- b
	}()
	w := writer{conn: server}
	var want []byte
	message := func(values ...[]byte) {
		m := w.begin('D')
		size := 4
		for _, v := range values {
			w.raw(v)
			size += len(v)
		}
		w.end(m)
		want = append(want, 'D', byte(size>>24), byte(size>>16), byte(size>>8), byte(size))
		want = append(want, bytes.Join(values, nil)...)
	}
	short, long, other := []byte("abc"), bytes.Repeat([]byte("x"), longValueBytes), bytes.Repeat([]byte("y"), 3*longValueBytes)
	message(short)
	message(long, short, other)
	require.NoError(t, w.maybeFlush(), "a message with long values is written at once")
	require.Empty(t, w.out)

	w.begin('D')
	w.raw(long)
	w.abandon()
	message(short, short)
	w.abandon() // a complete message stays
	require.NoError(t, w.flush())
	message(other)
	require.NoError(t, w.maybeFlush())
	server.Close()
	require.True(t, bytes.Equal(want, <-received))
}
