package sqltest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
)

// TestSchemaChangeDuringWrite runs a schema change from a trigger of the table that is being written, directly or by the action of a
// foreign key. The write would continue with the earlier definition, so the change must fail.
func TestSchemaChangeDuringWrite(t *testing.T) {
	ctx := t.Context()
	c := sqlclient.Connect(t, ctx, startNode(t, inMemory()))
	c.Must(ctx, `CREATE DOMAIN d AS int; CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE whole (id int UNIQUE, v d) PARTITION BY LIST (id);
		CREATE TABLE t (id int UNIQUE REFERENCES p ON UPDATE CASCADE ON DELETE CASCADE, v d);
		CREATE TABLE parted (id int UNIQUE REFERENCES p ON UPDATE CASCADE) PARTITION BY LIST (id);
		CREATE TABLE here PARTITION OF parted FOR VALUES IN (2); CREATE TABLE there PARTITION OF parted DEFAULT;
		INSERT INTO p VALUES (1), (2); INSERT INTO t VALUES (1, 1); INSERT INTO parted VALUES (2);
		CREATE FUNCTION change() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN EXECUTE current_setting('test.change'); RETURN coalesce(new, old); END$$;
		CREATE TRIGGER change BEFORE UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION change();
		CREATE TRIGGER change BEFORE INSERT ON there FOR EACH ROW EXECUTE FUNCTION change()`)
	for _, change := range []string{
		"REINDEX TABLE t", "ALTER TABLE whole ATTACH PARTITION t FOR VALUES IN (1)", "ALTER DOMAIN d ADD CHECK (VALUE < 9)", "ALTER DOMAIN d SET NOT NULL",
	} {
		c.Must(ctx, "SET test.change = '"+change+"'")
		for _, write := range []string{"UPDATE t SET v = 9", "UPDATE p SET id = 7 WHERE id = 1", "DELETE FROM p WHERE id = 1"} {
			require.Equal(t, "55006", sqlclient.Code(c.Exec(ctx, write)), "%s during %s", change, write)
		}
	}
	c.Must(ctx, "SET test.change = 'REINDEX TABLE there'")
	for _, write := range []string{"INSERT INTO parted VALUES (1)", "UPDATE parted SET id = 1", "UPDATE p SET id = 7 WHERE id = 2"} {
		require.Equal(t, "55006", sqlclient.Code(c.Exec(ctx, write)), write)
	}
}

// TestReadDuringRefresh lets the query of a materialized view use the view through a function. PostgreSQL shows it the old rows. A plain
// REFRESH has already replaced them here, so the read must fail.
func TestReadDuringRefresh(t *testing.T) {
	ctx := t.Context()
	c := sqlclient.Connect(t, ctx, startNode(t, inMemory()))
	define := func(body string) {
		c.Must(ctx, "CREATE OR REPLACE FUNCTION f() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN "+body+"; END'")
	}
	define("RETURN 0")
	c.Must(ctx, `CREATE TABLE b AS SELECT generate_series(1, 3) x; CREATE MATERIALIZED VIEW m AS SELECT x, f() FROM b;
		CREATE UNIQUE INDEX ON m (x); UPDATE b SET x = x + 10`)
	c.Must(ctx, "EXPLAIN ANALYZE CREATE MATERIALIZED VIEW explained AS SELECT x, f() FROM b")
	require.Equal(t, "[3]", c.Line("SELECT count(*) FROM explained"))
	define("RETURN (SELECT sum(x) FROM public.m)")
	require.Equal(t, "55000", sqlclient.Code(c.Exec(ctx, "REFRESH MATERIALIZED VIEW m")))
	c.Must(ctx, "REFRESH MATERIALIZED VIEW CONCURRENTLY m")
	require.Equal(t, "[6]", c.Line("SELECT DISTINCT f FROM m"))
	define("RETURN (SELECT count(*) FROM pg_matviews WHERE matviewname = ''m'' AND ispopulated)")
	c.Must(ctx, "REFRESH MATERIALIZED VIEW m")
	require.Equal(t, "[1]", c.Line("SELECT DISTINCT f FROM m"))
	define("INSERT INTO public.m VALUES (99); RETURN 0")
	require.Equal(t, "42809", sqlclient.Code(c.Exec(ctx, "REFRESH MATERIALIZED VIEW m")))
}
