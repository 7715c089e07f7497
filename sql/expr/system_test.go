package expr

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// addSession adds its first argument to the session, which is a number.
func addSession(session int64, _ *EvalContext, _ *Call, args []types.Datum) (types.Datum, error) {
	return types.NewInt(session + args[0].Int()), nil
}

func TestSystemFunc(t *testing.T) {
	overloads := SystemFunc("f(int8) (a int8, b bool = true) volatile returns int8", addSession)
	require.Len(t, overloads, 2)
	require.Equal(t, []*types.T{types.Int8}, overloads[0].Args)
	f := overloads[1]
	require.Equal(t, []string{"a", "b"}, f.ArgNames)
	require.Equal(t, []types.Datum{types.True}, f.Defaults)
	require.Equal(t, Volatile, f.Volatility)

	ec, args := NewEvalContext(t.Context(), types.DefaultSettings()), []types.Datum{types.NewInt(1), types.True}
	_, err := f.FnN(ec, nil, args)
	require.Equal(t, sqlstate.FeatureNotSupported, sqlstate.CodeOf(err), "without a session")
	ec.System = int64(2)
	d, err := f.FnN(ec, nil, args)
	require.NoError(t, err)
	require.EqualValues(t, 3, d.Int())
}

func TestBadSignatures(t *testing.T) {
	for _, signature := range []string{
		"f(int8)", "f(int9) returns int8", "f(int8) volatil returns int8", "f(int8) returns setof int8", "f(a int8 = x) returns int8",
	} {
		require.Panics(t, func() { SystemFunc(signature, addSession) }, signature)
	}
}
