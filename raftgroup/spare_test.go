package raftgroup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRace gives a leader, which is replica 1, the acknowledgements of its followers, and asks which of them are spare.
func TestRace(t *testing.T) {
	for name, c := range map[string]struct {
		members, learner int
		acks             []runner
		spare            []uint64
	}{
		"no answers":         {members: 3},
		"the first one wins": {members: 3, acks: []runner{{3, 7}, {2, 7}}, spare: []uint64{2}},
		"the winner stalls":  {members: 3, acks: []runner{{3, 7}, {2, 7}, {2, 8}, {3, 8}}, spare: []uint64{3}},
		"one is dead":        {members: 3, acks: []runner{{2, 7}}, spare: []uint64{3}},
		"two members":        {members: 2, acks: []runner{{2, 7}}},
		"five, one answer":   {members: 5, acks: []runner{{4, 7}}},
		"five":               {members: 5, acks: []runner{{4, 7}, {2, 6}, {5, 7}, {2, 7}}, spare: []uint64{2, 3}},
		"with a learner":     {members: 4, learner: 4, acks: []runner{{4, 7}, {2, 7}, {3, 7}}},
	} {
		t.Run(name, func(t *testing.T) {
			var members []Member
			for id := 1; id <= c.members; id++ {
				members = append(members, Member{Replica: ReplicaID(id), Kind: Voter})
			}
			if c.learner != 0 {
				members[c.learner-1].Kind = Learner
			}
			var r race
			broadcast := func() (spare []uint64) {
				for _, m := range members[1:] {
					if r.isSpare(members, uint64(m.Replica)) {
						spare = append(spare, uint64(m.Replica))
					}
				}
				return spare
			}
			for range 2 {
				for _, a := range c.acks {
					r.acknowledged(members, a.id, a.index)
				}
				for range raceAppends {
					require.Empty(t, broadcast())
				}
				require.Equal(t, c.spare, broadcast())
				r.restart()
			}
		})
	}
}
