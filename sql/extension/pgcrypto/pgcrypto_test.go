package pgcrypto

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

func TestLongDataIsInterrupted(t *testing.T) {
	ec := &expr.EvalContext{Settings: &types.Settings{Meter: &types.Meter{Interrupted: func() error { return context.Canceled }}}}
	data := make([]byte, 1<<20)
	_, err := digest(ec, types.NewBytes(data), types.NewString("sha512"))
	require.ErrorIs(t, err, context.Canceled)
	for _, function := range []string{"encrypt", "decrypt"} {
		for _, name := range []string{"3des-cbc/pad:none", "3des-ecb/pad:none"} {
			_, err := cryptBlocks(ec, function, data, []byte("key"), nil, name)
			require.ErrorIs(t, err, context.Canceled)
		}
	}
}

// FuzzPGP passes arbitrary bytes to the decoders of messages, keys and armor. They must not panic.
func FuzzPGP(f *testing.F) {
	ec, password := expr.NewEvalContext(context.Background(), &types.Settings{}), []byte("secret")
	for _, options := range []string{"s2k-mode=0", "s2k-mode=1, compress-algo=1, sess-key=1"} {
		o, err := parsePGPOptions([]types.Datum{types.NewString(options)}, true)
		require.NoError(f, err)
		message, err := o.encrypt(ec, []byte("some text"), func(w io.Writer) ([]byte, error) { return o.writePasswordSession(w, password) })
		require.NoError(f, err)
		text, err := armored(ec, message.Bytes(), nil)
		require.NoError(f, err)
		f.Add(message.Bytes())
		f.Add([]byte(text.Str()))
	}
	// An RSA key and subkey, each with a modulus and an exponent of one byte.
	f.Add([]byte("\xc6\x0c\x04\x00\x00\x00\x00\x01\x00\x08\xff\x00\x02\x03" + "\xce\x0c\x04\x00\x00\x00\x00\x01\x00\x08\xff\x00\x02\x03"))
	f.Fuzz(func(_ *testing.T, data []byte) {
		_, _, _ = readPGPMessage(ec, data, nil, password)
		_, _ = pgpKeyID(ec, types.NewBytes(data))
		_, _ = readArmor(nil, string(data), true)
		if key, err := readSubkey(ec, data); err == nil {
			_, _ = key.public()
			_, _ = key.unlock(password)
		}
	})
}
