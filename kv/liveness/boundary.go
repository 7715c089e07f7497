package liveness

import (
	"context"
	"fmt"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// automaticPrefix is the prefix of the rows that mark ranges whose start a store has chosen, by size or by load. Only these ranges
// are merged away when they are idle. A range without a row may have been split by an operator.
const automaticPrefix = "autosplit/"

func automaticKey(id keys.RangeID) keys.Key {
	return keys.System(fmt.Sprintf("%s%d", automaticPrefix, uint64(id)))
}

// SetAutomatic writes or removes the mark of a range whose start a store has chosen.
func SetAutomatic(ctx context.Context, s kv.Sender, id keys.RangeID, automatic bool) error {
	op := kv.Op{Kind: kv.OpDelete, Key: automaticKey(id)}
	if automatic {
		op.Kind, op.Value = kv.OpPut, []byte{1}
	}
	return s.Send(ctx, &kv.Batch{Ops: []kv.Op{op}})
}

// IsAutomatic reports whether a range has the mark of SetAutomatic.
func IsAutomatic(ctx context.Context, s kv.Sender, id keys.RangeID) (bool, error) {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpGet, Key: automaticKey(id)}}}
	err := s.Send(ctx, &b)
	return err == nil && b.Ops[0].Found, err
}
