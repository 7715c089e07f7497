package catalog

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/types"
)

// The descriptors of earlier releases have only the field NotNull.
func TestNotNullOfEarlierRelease(t *testing.T) {
	reread := func(d Descriptor) Descriptor {
		d, err := DecodeDescriptor(EncodeDescriptor(d))
		require.NoError(t, err)
		return d
	}
	long := strings.Repeat("x", 60)
	old := &Table{Header: Header{ID: 20000, Name: "t"}, Checks: []Check{{Name: "t_b_not_null", OID: 20005}}}
	for i, name := range []string{"a", "b", long + "1", long + "2"} {
		old.Columns = append(old.Columns, Column{Num: AttNum(i + 1), Name: name, Type: types.Int4, NotNull: true})
	}
	old.Columns = append(old.Columns, Column{Num: 5, Name: "free", Type: types.Int4},
		Column{Num: RowIDNum, Name: RowIDName, Type: types.Int8, NotNull: true, Hidden: true})

	now := reread(old).(*Table)
	require.Equal(t, now.Columns, reread(old).(*Table).Columns)
	for i, name := range []string{"t_a_not_null", "t_b_not_null1", "t_" + long[:52] + "_not_null", "t_" + long[:51] + "_not_null1"} {
		require.Equal(t, name, now.Columns[i].Required.Name)
		require.Same(t, &now.Columns[i], now.NotNullByOID(now.Columns[i].Required.OID))
	}
	require.Zero(t, now.Columns[4].Required)
	require.Zero(t, now.Columns[5].Required)

	now.Name, now.Columns[0].Name = "renamed", "other"
	require.Equal(t, now.Columns, reread(now).(*Table).Columns)

	domain := reread(&Type{Header: Header{ID: 20010, Name: "d"}, Domain: &Domain{Base: types.Int4, NotNull: true}}).(*Type).Domain
	require.Equal(t, "d_not_null", domain.Required.Name)
	require.NotZero(t, domain.Required.OID)
}
