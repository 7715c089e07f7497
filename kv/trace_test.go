package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

// TestTraceOfTwoRanges counts a scan whose second range appends to the rows of the first.
func TestTraceOfTwoRanges(t *testing.T) {
	var trace Trace
	var rows Rows
	b := &Batch{Ops: []Op{{Kind: OpScan, Rows: &rows}}}
	for id := range keys.RangeID(2) {
		before := []Rows{rows}
		rows.Append([]byte("key"), []byte("value"), 0)
		trace.Answered(id, 2, b, before, true)
	}
	require.Equal(t, TraceCounts{Requests: 2, Ranges: 2, Nodes: 1, Rows: 2, Bytes: int64(len(rows.Buf))}, trace.Counts())
}
