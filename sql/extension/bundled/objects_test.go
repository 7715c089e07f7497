package bundled

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// The IDs of objects are hashes, which could collide.
func TestObjectsHaveDistinctIDs(t *testing.T) {
	names := map[catalog.ID]string{}
	for _, e := range all {
		for _, d := range catalog.ObjectsOf[catalog.Descriptor](&catalog.Extension{Name: e.Name}, "") {
			id, name := d.Head().ID, e.Name+": "+d.DescKind().String()+" "+d.Head().Name
			require.True(t, catalog.IsExtensionObject(id), name)
			require.Empty(t, names[id], name)
			names[id] = name
		}
	}
}

// Descriptors store these IDs.
func TestIDsAreStable(t *testing.T) {
	require.EqualValues(t, 0x7feb709d, catalog.ExtensionObjectID(catalog.KindFunction, "similarity", types.Text, types.Text))
}
