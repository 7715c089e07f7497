package recovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// bound returns the first key of a user table. 0 and 9 stand for the ends of the key space.
func bound(table int) keys.Key {
	switch table {
	case 0:
		return keys.KeyMin
	case 9:
		return keys.KeyMax
	}
	return keys.TablePrefix(nil, keys.FirstUserTable+uint32(table))
}

func boundNumber(k keys.Key) (table int) {
	for string(bound(table)) != string(k) {
		table++
	}
	return table
}

// parse reads replicas such as "s2 r5 1-4 gen3 log6/20 123". The last word has the stores of the voters. A "+" or "-" before a store
// marks an incoming or outgoing voter.
func parse(t *testing.T, lines []string) []Survivor {
	var survivors []Survivor
	for _, line := range lines {
		var r Replica
		var store, start, end int
		var voters string
		_, err := fmt.Sscanf(line, "s%d r%d %d-%d gen%d log%d/%d %s",
			&store, &r.Desc.RangeID, &start, &end, &r.Desc.Generation, &r.LastTerm, &r.LastIndex, &voters)
		require.NoError(t, err, line)
		r.ID, r.Desc.Start, r.Desc.End, r.Desc.NextReplicaID = keys.ReplicaID(store), bound(start), bound(end), 10
		role := kv.Voter
		for _, c := range voters {
			if marked, ok := map[rune]kv.ReplicaRole{'+': kv.VoterIncoming, '-': kv.VoterOutgoing}[c]; ok {
				role = marked
				continue
			}
			r.Desc.Replicas = append(r.Desc.Replicas, kv.ReplicaDescriptor{Store: keys.StoreID(c - '0'), Replica: keys.ReplicaID(c - '0'), Role: role})
			role = kv.Voter
		}
		if len(survivors) == 0 || survivors[len(survivors)-1].Identity.Store != keys.StoreID(store) {
			survivors = append(survivors, Survivor{Identity: storage.Identity{Node: keys.NodeID(store), Store: keys.StoreID(store)}})
		}
		s := &survivors[len(survivors)-1]
		s.Replicas, s.HighestRange = append(s.Replicas, r), max(s.HighestRange, r.Desc.RangeID)
	}
	return survivors
}

func TestNewPlan(t *testing.T) {
	for _, c := range []struct {
		name     string
		replicas []string
		want     string
	}{
		{"healthy", []string{"s1 r2 0-9 gen1 log6/20 123", "s2 r2 0-9 gen1 log6/19 123"}, ""},
		{"one of three", []string{"s1 r1 0-1 gen1 log6/20 123", "s1 r2 1-9 gen1 log6/20 123"}, "r1 0-1 from s1, r1003 1-9 from s1"},
		{"a later term beats a longer log", []string{"s1 r2 0-9 gen1 log6/30 12345", "s2 r2 0-9 gen1 log7/20 12345"}, "r1003 0-9 from s2"},
		{"no replica", []string{"s1 r2 0-2 gen1 log6/20 1", "s1 r4 5-9 gen1 log6/20 1"}, "r1005 2-5 empty"},
		{"no system data", []string{"s1 r4 5-9 gen1 log6/20 1"}, "restore a backup"},
		{"removed replicas are no quorum", []string{"s1 r2 0-9 gen1 log6/20 123", "s2 r2 0-9 gen4 log6/30 245"}, "r1003 0-9 from s2"},
		{"joint configuration", []string{"s1 r2 0-9 gen2 log6/20 12-3+4", "s3 r2 0-9 gen2 log6/20 12-3+4"}, "r1003 0-9 from s1"},
		{"a replica has missed two splits", []string{"s1 r2 0-9 gen1 log6/20 134", "s2 r3 3-5 gen5 log6/12 234"},
			"r1004 0-3 from s1, r1005 3-5 from s2, r1006 5-9 from s1"},
		{"a replica has missed a merge", []string{"s1 r2 0-3 gen1 log6/20 12345", "s1 r3 3-9 gen2 log9/90 12345", "s2 r2 0-9 gen3 log6/21 12345"},
			"r1004 0-9 from s2"},
		{"a member catches up", []string{"s1 r2 0-9 gen1 log6/20 123", "s2 r2 0-3 gen2 log6/21 123", "s4 r3 3-9 gen5 log6/30 456"}, "still catching up"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, err := NewPlan(parse(t, c.replicas))
			if err != nil {
				require.NotEmpty(t, c.want)
				require.ErrorContains(t, err, c.want)
				return
			}
			var got []string
			for _, r := range p.Ranges {
				source := "empty"
				if r.Source != nil {
					source = "from " + r.Store().String()
				}
				got = append(got, fmt.Sprintf("%s %d-%d %s", r.Desc.RangeID, boundNumber(r.Desc.Start), boundNumber(r.Desc.End), source))
			}
			require.Equal(t, c.want, strings.Join(got, ", "))
		})
	}
}

func TestObsolete(t *testing.T) {
	survivors := parse(t, []string{"s1 r2 0-9 gen1 log6/20 134", "s2 r3 3-5 gen5 log6/12 234"})
	p, err := NewPlan(survivors)
	require.NoError(t, err)
	require.Equal(t, []keys.Span{{Start: bound(3), End: bound(5)}}, p.Obsolete(1, &survivors[0].Replicas[0].Desc))
	require.Empty(t, p.Obsolete(2, &survivors[1].Replicas[0].Desc))
}
