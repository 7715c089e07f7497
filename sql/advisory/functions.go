package advisory

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// Function implements an SQL function.
type Function = func(*Locks, *expr.EvalContext, []types.Datum) (types.Datum, error)

// Functions has the SQL functions for advisory locks.
var Functions = map[string]Function{
	"pg_advisory_lock":                 acquire(exclusive, forSession, waits),
	"pg_advisory_lock_shared":          acquire(shared, forSession, waits),
	"pg_advisory_xact_lock":            acquire(exclusive, forTxn, waits),
	"pg_advisory_xact_lock_shared":     acquire(shared, forTxn, waits),
	"pg_try_advisory_lock":             acquire(exclusive, forSession, tries),
	"pg_try_advisory_lock_shared":      acquire(shared, forSession, tries),
	"pg_try_advisory_xact_lock":        acquire(exclusive, forTxn, tries),
	"pg_try_advisory_xact_lock_shared": acquire(shared, forTxn, tries),
	"pg_advisory_unlock":               unlock(exclusive),
	"pg_advisory_unlock_shared":        unlock(shared),
	"pg_advisory_unlock_all": func(ls *Locks, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		ls.state.Effects.Irrevocably()
		ls.UnlockAll()
		return types.NewString(""), nil
	},
	"pg_advisory_lock_token": func(ls *Locks, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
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
		ls.state.Effects.Irrevocably()
		return types.NewBool(ls.unlock(keyOf(args), mode)), nil
	}
}
