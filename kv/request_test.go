package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestRequests fails if a kind of operation lacks a property, or if its properties contradict each other.
func TestRequests(t *testing.T) {
	names := make(map[string]bool)
	for k := range OpKinds {
		r := requests[k]
		require.True(t, r.name != "" && r.effect != 0 && r.repeat != 0 && r.latch != 0 && r.division != 0 && r.rows != 0, "the entry of %v is incomplete", k)
		require.False(t, names[r.name], "two kinds have the name %v", k)
		names[r.name] = true
		if r.rows == WritesRow {
			require.True(t, r.latch == LatchWrite && r.division == DivideKey, "%v writes a row, but does not latch one key", k)
		}
		if k.IsWrite() {
			require.NotContains(t, []Latching{LatchRead, LatchReadKey, LatchScan, LatchReadRecord}, r.latch, "%v writes under a read latch", k)
		}
	}
	for m, mode := range scanModes {
		require.NotEmpty(t, mode.name, "scan mode %d", m)
		require.Equal(t, ScanMode(m) == ScanRows, mode.bit == 0, "scan mode %d", m)
	}
}

func TestUnknownKindIsRefused(t *testing.T) {
	for _, k := range []OpKind{OpInvalid, opKindEnd, 255} {
		o := Op{Kind: k}
		require.Error(t, o.Check())
		require.False(t, o.Idempotent())
		require.False(t, PlainReads([]Op{o}))
	}
}

func TestCheckScan(t *testing.T) {
	list := []keys.Key{keys.Key("k")}
	var filter struct{ RowFilter }
	for _, o := range []Op{{Reverse: true, Lock: LockUpdate}, {Filter: filter}, {Mode: ScanKeys, KeyList: list, Filter: filter}, {Mode: ScanHistory}} {
		o.Kind = OpScan
		require.NoError(t, o.Check())
	}
	for i, o := range []Op{
		{Lock: LockShare, Filter: filter}, {KeyList: list}, {Mode: ScanKeys}, {Mode: ScanKeys, KeyList: list, Reverse: true},
		{Mode: ScanHistory, Lock: LockShare}, {Mode: ScanChanges, Filter: filter}, {Mode: scanModeEnd},
	} {
		o.Kind = OpScan
		require.Error(t, o.Check(), "case %d", i)
	}
}

// TestNumbersOnTheWire fixes the numbers that nodes exchange.
func TestNumbersOnTheWire(t *testing.T) {
	for i, name := range []string{
		"Get", "Scan", "Put", "Delete", "DeleteRange", "Increment", "CompareAndPut", "Refresh", "VerifyLock", "EndTxn", "HeartbeatTxn", "PushTxn",
		"QueryTxn", "QueryIntent", "RecoverTxn", "ResolveIntent", "Unlock", "GC", "QueryOutcome", "Committed", "Clear", "KeepLock", "PutRows", "Close",
	} {
		require.Equal(t, name, OpKind(i+1).String())
	}
	require.Equal(t, []byte{2, 0, 0, 0, 0x80, 0}, appendOp(nil, &Op{Kind: OpScan, Mode: ScanHistory}))
	require.Equal(t, []byte{2, 0, 0, 0, 0, 1}, appendOp(nil, &Op{Kind: OpScan, Mode: ScanChanges}))
	require.Equal(t, []byte{2, 0, 0, 0, 0, 2, 0, 0, 0, 0}, appendOp(nil, &Op{Kind: OpScan, Mode: ScanKeys, KeyList: []keys.Key{}}))
}

func TestCombine(t *testing.T) {
	for k := range OpKinds {
		require.NotPanics(t, func() { (&Op{Kind: k}).Combine(&Op{Kind: k}, true) }, "%v", k)
	}
	stopped := func(at string) Op { return Op{Kind: OpResolveIntent, Resume: keys.Key(at)} }
	times := func(k OpKind, ts, until hlc.Timestamp) Op { return Op{Kind: k, TS: ts, Until: until} }
	verified := func(ts hlc.Timestamp) Op { return times(OpVerifyLock, ts, 0) }
	for _, c := range []struct {
		before, want Op
		pieces       []Op
	}{
		{verified(1), verified(5), []Op{verified(7), verified(5), verified(6)}},
		{verified(0), verified(0), []Op{verified(7), verified(0), verified(6)}},
		{stopped("a"), stopped("c"), []Op{{}, stopped("d"), stopped("c"), {}}},
		{Op{Kind: OpScan}, times(OpScan, 7, 8), []Op{times(OpScan, 7, 0), times(OpScan, 5, 9), times(OpScan, 0, 8), {}}},
	} {
		got := c.before
		for i := range c.pieces {
			got.Combine(&c.pieces[i], i == 0)
		}
		require.Equal(t, c.want, got)
	}
}
