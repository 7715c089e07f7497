package replication

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// limitedHost is a Host with little memory.
type limitedHost struct {
	Host
	used int64
}

func (h *limitedHost) Reserve(bytes int64) (release func(), err error) {
	if h.used+bytes > 1000 {
		return nil, sqlstate.New(sqlstate.OutOfMemory, "out of memory")
	}
	h.used += bytes
	return func() { h.used -= bytes }, nil
}

func TestJoinedMessagesNeedMemory(t *testing.T) {
	host, sent := new(limitedHost), 0
	p, err := newWal2json(host, nil)
	require.NoError(t, err)
	d := &decoder{host: host, plugin: p, sink: func(m *Message) error {
		require.GreaterOrEqual(t, host.used, int64(len(m.Data)))
		sent++
		return nil
	}}

	require.NoError(t, d.Begin(1<<40, nil))
	require.NoError(t, d.emit(MessageChange, make([]byte, 100)))
	require.NoError(t, d.Commit(1<<40))
	require.Zero(t, host.used)

	require.NoError(t, d.Begin(2<<40, nil))
	err = d.emit(MessageChange, make([]byte, 1000))
	require.Equal(t, sqlstate.OutOfMemory, sqlstate.CodeOf(err))
	require.Contains(t, sqlstate.From(err).Hint, "write-in-chunks")
	d.close()
	require.Zero(t, host.used)
	require.Equal(t, 1, sent)
}
