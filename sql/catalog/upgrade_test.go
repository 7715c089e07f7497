package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func reread[D Descriptor](t *testing.T, d D) D {
	got, err := DecodeDescriptor(EncodeDescriptor(d))
	require.NoError(t, err)
	return got.(D)
}

func TestOldMembershipsKeepTheirMeaning(t *testing.T) {
	for _, inherit := range []bool{false, true} {
		r := reread(t, &Role{Header: Header{ID: 20000}, Inherit: inherit, MemberOf: []Membership{{Role: 20001, Admin: true, Grantor: 20005}, {Role: 20002}}})
		require.Equal(t, Membership{Role: 20001, Admin: true, Grantor: RoleRoot, OID: r.MemberOf[0].OID, Inherit: inherit, Set: true}, r.MemberOf[0])
		require.NotEqual(t, r.MemberOf[0].OID, r.MemberOf[1].OID)
		require.True(t, r.HasPlainMemberships())

		r.Inherit = !inherit
		require.Equal(t, r.MemberOf, reread(t, r).MemberOf)
		require.False(t, r.HasPlainMemberships())
	}
}

func TestOnlyOwnersOfOldRelationsGetMaintain(t *testing.T) {
	const owner, other ID = 20000, 20001
	old := []Grant{{Grantee: owner, Grantor: owner, Privileges: PrivSelect}, {Grantee: other, Grantor: owner, Privileges: PrivSelect | PrivMaintain}}
	want := []Grant{{Grantee: owner, Grantor: owner, Privileges: PrivSelect | PrivMaintain}, {Grantee: other, Grantor: owner, Privileges: PrivSelect}}

	require.Equal(t, want, reread(t, &View{Header: Header{Owner: owner, Grants: old}}).Grants)
	require.Equal(t, want, reread(t, &Database{Defaults: []DefaultGrants{{Role: owner, Kind: 'r', Grants: old}}}).Defaults[0].Grants)
	require.Equal(t, want[1:], reread(t, &Schema{Defaults: []DefaultGrants{{Role: owner, Kind: 'r', Grants: old[1:]}}}).Defaults[0].Grants)
	require.Equal(t, old, reread(t, &View{Header: Header{Owner: owner, Grants: old, KnowsMaintain: true}}).Grants)
	require.Empty(t, reread(t, &View{Header: Header{Owner: owner}}).Grants)
}
