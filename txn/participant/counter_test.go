package participant

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/raftgroup"
)

func TestCounterAhead(t *testing.T) {
	c := newCluster(t)
	r := c.ranges[0]
	add := func(by, ahead int64) (int64, error) {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpIncrement, Key: key("n"), Delta: by, Ahead: ahead}}}
		err := c.Send(bg, &b)
		return b.Ops[0].Result, err
	}
	is := func(want, by, ahead int64) {
		t.Helper()
		got, err := add(by, ahead)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	before, _ := r.group.machine.AppliedIndex()
	for i := range int64(66) {
		is(i+1, 1, 32)
	}
	after, _ := r.group.machine.AppliedIndex()
	require.EqualValues(t, 2, after-before, "writes")
	is(66, 0, 32) // read the counter without changing it

	// Numbers that may have been returned are skipped after a lease change.
	r.newLease(c)
	is(67, 1, 32)
	is(68, 1, 32)
	// After a planned transfer, no numbers are skipped.
	is(68, 0, 0)
	require.Equal(t, "68", c.mustGet("n"))
	r.newLease(c)
	is(69, 1, 32)

	// Another request writes the number.
	c.put("n", "10")
	is(11, 1, 32)
	c.put("n", "43") // equal to the stored number
	is(44, 1, 32)
	is(43, -1, 0)
	is(42, -1, 32)
	is(41, -1, 32)

	// Numbers come back only if nobody has taken later ones.
	for _, expected := range []string{"40", "41", "41"} {
		require.NoError(t, c.Send(bg, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpIncrement, Key: key("n"), Delta: -5, Expected: []byte(expected)}}}))
	}
	is(37, 1, 32)

	// Write the number without getting an answer. The write may or may not have been applied.
	for _, applied := range []bool{false, true} {
		c.put("n", "100")
		r.group.fail, r.group.applyFirst = func() error { return &raftgroup.AmbiguousError{Cause: errors.New("lost")} }, applied
		_, err := add(1, 32)
		require.Error(t, err)
		r.group.fail = nil
		r.newLease(c) // now the outcome of the write is certain
		got, err := add(1, 32)
		require.NoError(t, err)
		require.Greater(t, got, int64(100))
	}
}
