package advisory

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// Function implements an SQL function.
type Function = func(*Locks, *expr.EvalContext, []types.Datum) (types.Datum, error)

// Functions has the SQL functions for advisory locks by their signatures (see expr.SystemFunc).
var Functions = map[string]Function{
	"pg_advisory_lock(int4, int4) (int8) volatile returns void":                 acquire(exclusive, forSession, waits),
	"pg_advisory_lock_shared(int4, int4) (int8) volatile returns void":          acquire(shared, forSession, waits),
	"pg_advisory_xact_lock(int4, int4) (int8) volatile returns void":            acquire(exclusive, forTxn, waits),
	"pg_advisory_xact_lock_shared(int4, int4) (int8) volatile returns void":     acquire(shared, forTxn, waits),
	"pg_try_advisory_lock(int4, int4) (int8) volatile returns bool":             acquire(exclusive, forSession, tries),
	"pg_try_advisory_lock_shared(int4, int4) (int8) volatile returns bool":      acquire(shared, forSession, tries),
	"pg_try_advisory_xact_lock(int4, int4) (int8) volatile returns bool":        acquire(exclusive, forTxn, tries),
	"pg_try_advisory_xact_lock_shared(int4, int4) (int8) volatile returns bool": acquire(shared, forTxn, tries),
	"pg_advisory_unlock(int4, int4) (int8) volatile returns bool":               unlock(exclusive),
	"pg_advisory_unlock_shared(int4, int4) (int8) volatile returns bool":        unlock(shared),
	"pg_advisory_unlock_all() volatile returns void": func(ls *Locks, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		if err := ls.beforeUnlock(); err != nil {
			return types.Null, err
		}
		ls.UnlockAll()
		return types.NewString(""), nil
	},
	"pg_advisory_lock_token(int4, int4) (int8) volatile returns int8": func(ls *Locks, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		ls.state.Effects.Lasting++
		token, err := ls.token(ec.Ctx, keyOf(args))
		return types.NewInt(token), err
	},
}

// The arguments of acquire.
const (
	forSession, forTxn = false, true
	waits, tries       = false, true
)

func acquire(mode int, forTxn, try bool) Function {
	return func(ls *Locks, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		if !forTxn {
			ls.state.Effects.Lasting++
		}
		locked, err := ls.lock(ec.Ctx, keyOf(args), mode, forTxn, try)
		if try {
			return types.NewBool(locked), err
		}
		return types.NewString(""), err
	}
}

func unlock(mode int) Function {
	return func(ls *Locks, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		if err := ls.beforeUnlock(); err != nil {
			return types.Null, err
		}
		return types.NewBool(ls.unlock(keyOf(args), mode)), nil
	}
}

// beforeUnlock verifies the locks if the transaction has written under them, because its commit can no longer do so.
func (ls *Locks) beforeUnlock() error {
	if t := ls.state.Txn.KV; t != nil && t.HasWrites() {
		if _, err := ls.Verify(ls.state.Ctx); err != nil {
			return err
		}
	}
	ls.state.Effects.Irrevocably()
	return nil
}
