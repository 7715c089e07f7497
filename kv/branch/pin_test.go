package branch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

func FuzzDecodePinRow(f *testing.F) {
	parent := Define(nil, 10)
	parent.Inherit(NewIndexID(30, 35), []IndexID{NewIndexID(20, 25)})
	child := Define(parent, 11)
	child.Inherit(NewIndexID(41, 46), parent.Lineage(NewIndexID(31, 36)))
	child.Inherit(NewIndexID(40, 45), parent.Lineage(NewIndexID(30, 35)))
	key, value := child.PinRow(12)
	require.True(f, IsPinRow(key))
	pins, until, err := decodePinRow(value)
	require.NoError(f, err)
	require.Equal(f, hlc.Timestamp(12), until)
	require.Equal(f, []kv.Pin{{TS: 11, Tables: []uint32{30, 31}}, {TS: 10, Tables: []uint32{20}}}, pins)
	f.Add(value)
	f.Fuzz(func(_ *testing.T, value []byte) { _, _, _ = decodePinRow(value) })
}
