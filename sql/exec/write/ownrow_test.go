package write

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// TestWriterRefusesOtherTables gives a writer the key of a row in another table, such as the template of a branch.
func TestWriterRefusesOtherTables(t *testing.T) {
	w := &writer{plan: &plan.TableWrite{}, t: &catalog.Table{ID: 20_000}}
	key := append(keys.IndexPrefix(nil, 19_000, 1), 7)
	require.Equal(t, sqlstate.InternalError, sqlstate.CodeOf(w.replace(rowImage{row: types.Row{}}, nil, key, rowImage{})))
	require.Equal(t, sqlstate.InternalError, sqlstate.CodeOf(w.replace(rowImage{row: types.Row{}}, nil, key, rowImage{row: types.Row{}})))
}
