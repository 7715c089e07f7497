package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/topology"
)

func TestJSONKeepsAllColumns(t *testing.T) {
	var out strings.Builder
	result := table{[]string{"id", "id", "id_2", "id"}, [][]string{{"a", "b", "c", "d"}}}
	require.NoError(t, result.print(&out, "json"))
	require.JSONEq(t, `[{"id": "a", "id_3": "b", "id_2": "c", "id_4": "d"}]`, out.String())
}

func TestUnknownStartIsEmpty(t *testing.T) {
	nodes := nodeTable([]topology.NodeInfo{{Started: time.UnixMicro(0)}})
	require.NotRegexp(t, "1969|1970", strings.Join(nodes.rows[0], " "))
}

func TestMigrateUsage(t *testing.T) {
	const url = "postgresql://root@127.0.0.1:1/shop"
	for _, args := range [][]string{
		{"host=a", url}, {url, "postgresql://root@a:port/shop"}, {url, url, "--execute=DELETE FROM t"},
	} {
		cmd := newMigrate()
		cmd.SetArgs(args)
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		require.ErrorAs(t, cmd.Execute(), new(usageError), args)
	}
}

func TestBlockedReclaimFails(t *testing.T) {
	require.Error(t, printReclaimed(admin.Reclaimed{HeldBy: "a paused schedule", HeldBack: time.Hour}))
	require.NoError(t, printReclaimed(admin.Reclaimed{HeldBy: "a paused schedule", HeldBack: time.Hour, Ranges: 1}))
	require.NoError(t, printReclaimed(admin.Reclaimed{HeldBy: "the standby cluster", HeldBack: time.Second, UpTo: time.Now().Add(-time.Hour)}),
		"the client's clock is ahead of the cluster's")
	require.NoError(t, printReclaimed(admin.Reclaimed{}))
}

func TestRemedyNamesOneHost(t *testing.T) {
	target := remedyTarget{host: "db1"}
	require.Equal(t, "spanlite encryption status --host=db1", target.complete("spanlite encryption status"))
	require.Equal(t, "spanlite encryption status --host=STANDBY", target.complete("spanlite encryption status --host=STANDBY"))
}
