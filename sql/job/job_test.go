package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

var runnerJob = Job{
	ID: 7, Kind: Backup, Status: Failed, Epoch: 2, Cluster: "c", Creator: 10, Description: "d", Payload: []byte("p"), Code: "XX000",
	Error: "e", Finished: 9, Progress: []byte("q"), Step: "s", Fraction: 0.5, HighWater: 3, Protected: 4,
}

// FuzzDecode checks that Decode accepts any value without a panic, and that Encode is its inverse.
func FuzzDecode(f *testing.F) {
	full := Job{ID: 7, Kind: Index, Node: 1, Process: 2, Created: 3, Table: 104, Object: 105, Flags: Unique, ValidFrom: 4, Rows: 5,
		Next: keys.Key("next"), Spans: []keys.Span{{Start: keys.Key("a"), End: keys.Key("b")}, {Start: keys.Key("c"), End: keys.Key("d")}}}
	for _, j := range []Job{{ID: 7, Kind: Clear}, full, runnerJob} {
		f.Add(j.Encode())
	}
	key := full.Key()
	f.Fuzz(func(t *testing.T, value []byte) {
		j, err := Decode(key, value)
		if err != nil {
			return
		}
		again, err := Decode(key, j.Encode())
		require.NoError(t, err)
		require.Equal(t, j, again)
	})
}

// TestDecode checks that all fields are stored, and that a damaged row is refused.
func TestDecode(t *testing.T) {
	j := &Job{ID: 7, Kind: Guard, Node: 1, Process: 2, Created: 3, Table: 104, Object: 105, Flags: Drop, ValidFrom: 4, Rows: 5,
		Next: keys.Key("next"), Spans: []keys.Span{{Start: keys.Key("a"), End: keys.Key("b")}}}
	require.EqualValues(t, 1, j.Encode()[0], "the previous release reads the jobs of schema changes")
	checkDecode(t, j)
	checkDecode(t, &runnerJob)
}

func checkDecode(t *testing.T, j *Job) {
	value := j.Encode()
	got, err := Decode(j.Key(), value)
	require.NoError(t, err)
	require.Equal(t, j, got)
	for n := range value {
		_, err := Decode(j.Key(), value[:n])
		require.Error(t, err, "%d bytes", n)
	}
}
