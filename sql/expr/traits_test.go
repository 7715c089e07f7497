package expr

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/types"
)

// planWith is the plan of a subquery with the given traits.
type planWith Traits

func (p planWith) Traits() Traits { return Traits(p) }

func TestTraits(t *testing.T) {
	call := func(f *Function, args ...Expr) Expr { return &Call{Fn: f, Args: args, T: types.Int4} }
	cast := func(e Expr, to *types.T) Expr {
		e, err := NewCast(types.DefaultSettings(), e, to)
		require.NoError(t, err)
		return e
	}
	literal := func(text string) Expr { return NewConst(types.Unknown, types.NewString(text)) }
	query := func(e Expr, correlated bool) Expr {
		return &Subquery{Kind: SubExists, T: types.Bool, Plan: planWith(TraitsOf(e)), Correlated: correlated}
	}
	column, times := &ColumnRef{T: types.Int4}, types.ArrayOf(types.ByOID(types.OIDTimestampTZ))
	random, lock := Nondeterministic(&Function{}), &Function{Volatility: Volatile}
	for name, c := range map[string]struct {
		e          Expr
		has, lacks Traits
	}{
		"wider integer":        {cast(column, types.Int8), ReadsRow, MayFail | Mutable},
		"narrower integer":     {cast(column, types.Int2), MayFail, Mutable},
		"fixed time":           {cast(literal("{2020-01-01}"), times), 0, AllTraits},
		"present time":         {cast(literal("{now}"), times), CallsStable, PerRow},
		"random":               {call(random), Varies, HasEffects},
		"one effect":           {call(lock, column), HasEffects, OrdersEffects | MayWrite},
		"two effects":          {call(lock, query(call(lock), false)), OrdersEffects, MayWrite},
		"volatile user code":   {call(&Function{Volatility: Volatile, Routine: true}), MayWrite | CallsUserCode, ReadsSnapshot},
		"stable user code":     {call(&Function{Volatility: Stable, Routine: true}), ReadsSnapshot | CallsUserCode, MayWrite | Varies},
		"query that runs once": {query(call(random, column), false), CallsVolatile | RunsSubquery, Varies | ReadsRow},
		"correlated query":     {query(call(random), true), Varies | RerunsSubquery, HasEffects},
	} {
		t.Run(name, func(t *testing.T) {
			all := TraitsOf(c.e)
			require.Equal(t, c.has, all&(c.has|c.lacks))
			for trait := Traits(1); trait < AllTraits; trait <<= 1 {
				require.Equal(t, all.Any(trait), Has(c.e, trait), "trait %b", trait)
			}
		})
	}
}
