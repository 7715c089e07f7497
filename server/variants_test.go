package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestVariantsKeepLiterals checks that the plan for other parameters does not read the literals with later settings.
func TestVariantsKeepLiterals(t *testing.T) {
	ctx := t.Context()
	c := connectTo(t, ctx, startNode(t, inMemory()))
	c.must(ctx, "create table t (id int primary key); insert into t select generate_series(1, 5)")
	c.must(ctx, "prepare early(int) as select count(*) from t where ($1 is null or id = $1) and date '01/02/2020' + id < '2020-01-20'")
	c.must(ctx, "set datestyle = dmy")
	rows, err := c.query(ctx, "execute early(null)")
	require.NoError(t, err)
	require.Equal(t, []string{"[5]"}, rows)
}
