package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

func TestHasQuorum(t *testing.T) {
	simple := []ReplicaRole{Voter, Voter, Voter, Learner}
	growing := []ReplicaRole{Voter, Voter, Voter, VoterIncoming, VoterIncoming}
	replacing := []ReplicaRole{Voter, Voter, VoterOutgoing, VoterIncoming}
	for _, c := range []struct {
		roles []ReplicaRole
		live  []keys.StoreID
		want  bool
	}{
		{simple, []keys.StoreID{1, 2}, true},
		{simple, []keys.StoreID{1, 4}, false},
		{growing, []keys.StoreID{1, 4, 5}, false},
		{growing, []keys.StoreID{1, 2, 5}, true},
		{replacing, []keys.StoreID{1, 2}, true},
		{replacing, []keys.StoreID{1, 3}, false},
		{replacing, []keys.StoreID{1, 3, 4}, true},
	} {
		var d RangeDescriptor
		for i, role := range c.roles {
			d.Replicas = append(d.Replicas, ReplicaDescriptor{Store: keys.StoreID(i + 1), Role: role})
		}
		live := make(map[keys.StoreID]bool)
		for _, s := range c.live {
			live[s] = true
		}
		require.Equal(t, c.want, d.HasQuorum(live), "%v with %v", c.roles, c.live)
	}
}
