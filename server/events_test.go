package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEventsOfChanges checks which statements become events, and that the events outlast a restart.
func TestEventsOfChanges(t *testing.T) {
	ctx, cfg := t.Context(), inMemory()
	cfg.StoreDir = t.TempDir()
	n := startNode(t, cfg)
	c := connectTo(t, ctx, n)
	for _, text := range []string{
		"CREATE TABLE t (id int PRIMARY KEY, v text DEFAULT 'hush')",
		"BEGIN; DROP TABLE t; ROLLBACK",
		"BEGIN; SAVEPOINT s; DROP TABLE t; ROLLBACK TO s; COMMIT",
		"CREATE TEMPORARY TABLE scratch (i int)", "DROP TABLE scratch",
		"INSERT INTO t VALUES (1)", "CREATE INDEX CONCURRENTLY ON t (v)", "TRUNCATE t",
		"ALTER TABLE t RENAME TO u",
		"CREATE ROLE eve LOGIN PASSWORD 'hush'", "ALTER ROLE eve SUPERUSER NOLOGIN",
		"ALTER SYSTEM SET work_mem = '8MB'", "ALTER SYSTEM SET search_path = hush", "ALTER SYSTEM RESET search_path",
		"CREATE SCHEMA s; CREATE TABLE s.a (); CREATE VIEW s.b AS SELECT 1", "DROP SCHEMA s CASCADE",
	} {
		c.must(ctx, text)
	}
	require.NoError(t, n.Stop())

	rows, err := connectTo(t, ctx, startNode(t, cfg)).query(ctx,
		`SELECT concat_ws('|', node, severity, kind, subject, regexp_replace(message, ' \(.*', '')) FROM spanlite_events WHERE kind <> 'disk'`)
	require.NoError(t, err)
	require.Equal(t, `1|info|node|n1|n1 has created a new cluster
1|info|node|n1|n1 has started and serves clients
1|info|schema|public.t|root has created table public.t
1|info|schema|t|root has run CREATE INDEX on t
1|info|schema|public.u|root has altered table public.u, formerly t
1|info|role|eve|root has created role eve with LOGIN and a new password
1|info|role|eve|root has altered role eve with SUPERUSER and NOLOGIN
1|info|setting|work_mem|root has set work_mem to 8MB for the cluster
1|info|setting|search_path|root has set search_path for the cluster
1|info|setting|search_path|root has reset search_path for the cluster
1|info|schema|s|root has created schema s, created table s.a, created view s.b
1|info|schema|s|root has dropped schema s, dropped table s.a, dropped view s.b
1|info|node|n1|n1 stops
1|info|node|n1|n1 has started and serves clients`, strings.NewReplacer("[", "", "]", "").Replace(strings.Join(rows, "\n")))
}
