package catalog

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

func FuzzDecodePrepared(f *testing.F) {
	full := &Prepared{
		GID: "gid", ID: kv.TxnID{1, 2}, Owner: 3, Database: 4, At: time.UnixMicro(5), Anchor: keys.Key("anchor"), Changes: true,
		Tables: []PreparedTable{{ID: 6, Version: 7, Mode: UseWrite, Keeps: HoldAll}, {ID: 8, Keeps: HoldFrom(UseLock)}},
		Marks:  []keys.Key{keys.Key("a"), keys.Key("b")}, Number: 9,
	}
	back, err := DecodePrepared("gid", full.Encode())
	require.NoError(f, err)
	require.Equal(f, full, back)
	f.Add(full.Encode())
	f.Add((&Prepared{}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := DecodePrepared("gid", b)
		if err != nil {
			return
		}
		again, err := DecodePrepared("gid", p.Encode())
		require.NoError(t, err)
		require.True(t, bytes.Equal(p.Encode(), again.Encode()))
	})
}
