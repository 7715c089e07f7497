package branch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestPlantedFaults breaks each invariant of a branch with one index. An assertion must stop the request before it is sent, so there is
// no sender.
func TestPlantedFaults(t *testing.T) {
	d := Define(nil, 10)
	d.Inherit(NewIndexID(30, 1), []IndexID{NewIndexID(20, 1)})
	r := &request{l: New(d).top(), b: &kv.Batch{}}
	x, other := r.l.indexes[0], NewIndexID(30, 5).Span()
	read := func(o kv.Op) func() {
		return func() { _ = r.readOrigin(t.Context(), x, &kv.Batch{Ops: []kv.Op{o}}, nil) }
	}
	mark := func(s keys.Span, bytes int) func() {
		f := r.newFiller()
		f.extents = []extent{{x, s, bytes}}
		return func() { _ = f.flush(t.Context()) }
	}
	for _, c := range []struct {
		want  string
		plant func()
	}{
		{"locks or writes", read(kv.Op{Kind: kv.OpGet, Key: x.Start, Lock: kv.LockUpdate})},
		{"locks or writes", read(kv.Op{Kind: kv.OpPut, Key: x.Start})},
		{"leaves its index", read(kv.Op{Kind: kv.OpGet, Key: other.Start})},
		{"leaves its index", read(kv.Op{Kind: kv.OpScan, Key: x.Start, EndKey: other.End})},
		{"an extent is empty", mark(keys.Span{Start: x.Start, End: x.Start}, 0)},
		{"precede their rows", mark(x.Span, 100)},
		{"has 2 origins", func() { d.Inherit(NewIndexID(31, 1), []IndexID{1, 2}) }},
	} {
		require.Contains(t, violation(c.plant), c.want)
	}
}

// violation returns the message of the assertion that fails in f, or "" if none does.
func violation(f func()) (message string) {
	defer func() {
		if p := recover(); p != nil {
			message = p.(*invariant.Violation).Message
		}
	}()
	f()
	return ""
}
