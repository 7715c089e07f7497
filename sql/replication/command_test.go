package replication

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

var commands = map[string]Command{
	"SHOW wal_level":    nil,
	"identify_system":   nil,
	" IDENTIFY_SYSTEM;": &IdentifySystem{},
	`CREATE_REPLICATION_SLOT "a""b" TEMPORARY LOGICAL PgOutput`:              &CreateSlot{Name: `a"b`, Plugin: "pgoutput", Temporary: true, Snapshot: SnapshotExport},
	"CREATE_REPLICATION_SLOT s LOGICAL p NOEXPORT_SNAPSHOT TWO_PHASE":        &CreateSlot{Name: "s", Plugin: "p", TwoPhase: true, Snapshot: SnapshotNothing},
	"CREATE_REPLICATION_SLOT s LOGICAL p ( TWO_PHASE false, SNAPSHOT 'use')": &CreateSlot{Name: "s", Plugin: "p", Snapshot: SnapshotUse},
	"DROP_REPLICATION_SLOT s WAIT":                                           &DropSlot{Name: "s", Wait: true},
	`START_REPLICATION SLOT s LOGICAL 1A/b ("x-y" 'it''s', z)`:               &Start{Slot: "s", From: 0x1a0000000b, Options: []Option{{"x-y", "it's"}, {"z", "true"}}},
}

var wrongCommands = map[string]sqlstate.Code{
	"IDENTIFY_SYSTEM; SELECT 1": sqlstate.SyntaxError,
	"DROP_REPLICATION_SLOT":     sqlstate.SyntaxError,
	"CREATE_REPLICATION_SLOT s LOGICAL p USE_SNAPSHOT EXPORT_SNAPSHOT": sqlstate.SyntaxError,
	"CREATE_REPLICATION_SLOT s LOGICAL p (SNAPSHOT 'keep')":            sqlstate.InvalidParameterValue,
	"START_REPLICATION SLOT s LOGICAL 0":                               sqlstate.SyntaxError,
	"START_REPLICATION SLOT s LOGICAL 0/0 (a 'b":                       sqlstate.SyntaxError,
	"CREATE_REPLICATION_SLOT s PHYSICAL":                               sqlstate.FeatureNotSupported,
	"START_REPLICATION 0/0":                                            sqlstate.FeatureNotSupported,
	"BASE_BACKUP":                                                      sqlstate.FeatureNotSupported,
}

func TestParse(t *testing.T) {
	for text, want := range commands {
		got, err := Parse(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for text, want := range wrongCommands {
		_, err := Parse(text)
		require.Equal(t, want, sqlstate.CodeOf(err), text)
	}
}

// FuzzClient passes arbitrary bytes to the decoders of everything that a client sends.
func FuzzClient(f *testing.F) {
	for text := range commands {
		f.Add(text)
	}
	f.Add("r" + string(make([]byte, feedbackBytes)))
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := Parse(text); err != nil {
			require.Nil(t, c)
		} else if start, ok := c.(*Start); ok {
			_, _ = newPgoutput(nil, start.Options)
		}
		_, _ = decodeFeedback([]byte(text))
	})
}
