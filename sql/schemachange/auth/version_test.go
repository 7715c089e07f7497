package auth_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/spanlitetest/suite/ddltest"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// TestDuringUpgrade checks that nothing is stored that would give a role too many rights on a node of the previous release.
func TestDuringUpgrade(t *testing.T) {
	n := ddltest.New(t)
	n.Executor.Config.Version = clusterversion.NewGate(clusterversion.Previous)
	n.Exec("create role a", "create role b", "create table t (n int)", "grant all on t to a", "grant a to b with admin option, inherit true")
	n.Commit()
	refused := []string{"grant a to b with set false", "revoke inherit option for a from b", "alter role b noinherit", "revoke maintain on t from a",
		"grant set on parameter work_mem to a", "alter default privileges grant select on large objects to a"}
	for _, sql := range refused {
		require.Equal(t, sqlstate.ObjectNotInPrereqState, n.Fails(sql).Code, sql)
		n.Rollback()
	}
	n.Executor.Config.Version.Raise(clusterversion.Latest)
	n.Exec(refused...)
}
