package catalog

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzChunk decodes arbitrary chunks. If a chunk is valid, it must still be valid after a write, and contain the new data.
func FuzzChunk(f *testing.F) {
	o := &LargeObject{}
	f.Add(o.WriteChunk(nil, 5000, []byte("far away")), uint32(2040), []byte("across two pages"))
	f.Add(o.TruncateChunk(nil, 4096), uint32(LargeObjectChunk-1), []byte("z"))
	f.Add([]byte{chunkFormat, 9}, uint32(0), []byte("x"))
	f.Fuzz(func(t *testing.T, value []byte, at uint32, data []byte) {
		content := make([]byte, LargeObjectChunk)
		read := func(page int64, data []byte) error {
			copy(content[page*LargeObjectPage:], data)
			return nil
		}
		offset := int(at % LargeObjectChunk)
		if o.EachPage(0, value, read) != nil || offset+len(data) > LargeObjectChunk {
			return
		}
		require.NoError(t, o.EachPage(0, o.WriteChunk(bytes.Clone(value), offset, data), read))
		require.True(t, bytes.Equal(data, content[offset:offset+len(data)]))
	})
}
