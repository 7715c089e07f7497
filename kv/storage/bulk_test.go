package storage

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestBulkWrite compares an ingestion with Apply and Commit. It also checks which batches NewBulkWrite refuses, and that the
// writes are durable at once.
func TestBulkWrite(t *testing.T) {
	mem := vfs.NewCrashableMem()
	options := Options{FS: mem, Dir: "state", BulkBytes: 1000}
	e, err := Open(options)
	require.NoError(t, err)
	other := open(t, vfs.NewMem())
	version := func(b *Batch, key string, ts hlc.Timestamp) { b.PutVersion(keys.Key(key), ts, 0, make([]byte, 100)) }
	commit(t, e, func(b *Batch) { version(b, "k500", 7) })
	commit(t, other, func(b *Batch) { version(b, "k500", 7) })
	require.NoError(t, e.Flush())

	for _, test := range []struct {
		name  string
		write func(b *Batch)
		want  bool
	}{
		{"small", func(b *Batch) { version(b, "k1", 8) }, false},
		{"descending", func(b *Batch) {
			for i := range 20 {
				version(b, fmt.Sprintf("k%03d", 99-i), 8)
			}
		}, false},
		{"the same version twice", func(b *Batch) {
			for i := range 20 {
				version(b, fmt.Sprintf("k%03d", i/2), 8)
			}
		}, false},
		{"unversioned", func(b *Batch) { b.Put(keys.Key("i0"), make([]byte, 2000)) }, true},
		{"unversioned again", func(b *Batch) { b.Put(keys.Key("i0"), make([]byte, 2000)) }, false},
		{"deletion of a new key", func(b *Batch) {
			b.PutVersion(keys.Key("k1"), 3, 0, make([]byte, 2000))
			b.ClearVersion(keys.Key("k1"), 3)
		}, false},
		{"cleared span around a new key", func(b *Batch) {
			b.PutVersion(keys.Key("k1"), 3, 0, make([]byte, 2000))
			b.ClearSpan(keys.Span{Start: keys.Key("j"), End: keys.Key("k2")})
		}, false},
		{"around existing data", func(b *Batch) {
			for i := range 20 {
				version(b, fmt.Sprintf("k%03d", 490+i), 8)
			}
		}, false},
		{"before existing data", func(b *Batch) {
			for i := range 200 {
				version(b, fmt.Sprintf("k%03d", 300+i), hlc.Timestamp(8+i))
			}
		}, true},
		{"several versions of a key", func(b *Batch) {
			for i := range 20 {
				version(b, fmt.Sprintf("k%03d", 600+i), 9)
				version(b, fmt.Sprintf("k%03d", 600+i), 8)
			}
		}, true},
	} {
		b := e.NewBatch()
		test.write(b)
		w := e.NewBulkWrite(b.Repr(), "bulk.sst")
		require.Equal(t, test.want, w != nil && w.Ingest(), test.name)
		if test.want {
			commit(t, other, func(o *Batch) { require.NoError(t, o.Apply(b.Repr())) })
		}
		b.Close()
		require.Equal(t, dump(t, other), dump(t, e), test.name)
	}

	options.FS = mem.CrashClone(vfs.CrashCloneCfg{})
	crashed, err := Open(options)
	require.NoError(t, err)
	require.Equal(t, dump(t, other), dump(t, crashed))
	for _, e := range []*Engine{e, other, crashed} {
		require.NoError(t, e.Close())
	}
}
