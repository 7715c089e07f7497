package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCopiesHaveNewOIDs checks that values of the reg* types in a copy of a database refer to the objects of the copy.
func TestCopiesHaveNewOIDs(t *testing.T) {
	t.Parallel()
	ctx, n := t.Context(), startNode(t, inMemory())
	root := connectTo(t, ctx, n)
	root.must(ctx, "CREATE DATABASE origin")
	c := connectToDatabase(t, ctx, n, "origin")
	c.must(ctx, `CREATE TEXT SEARCH CONFIGURATION mine (COPY = english);
		CREATE TABLE d (id int PRIMARY KEY, cfg regconfig DEFAULT 'mine', body text);
		CREATE INDEX ON d USING gin (to_tsvector(cfg, body));
		INSERT INTO d (id, body) VALUES (1, 'cats');
		CREATE TYPE pair AS (n int, rel regclass);
		CREATE TABLE managed (rel regclass PRIMARY KEY, name text UNIQUE, t regtype, rels regclass[], p pair, tags text[]);
		CREATE INDEX ON managed (t DESC) INCLUDE (rels);
		CREATE INDEX ON managed USING gin (tags);
		INSERT INTO managed VALUES ('d', 'd', 'pair', '{d,NULL,pg_class}', (1, 'd'), '{a}'), ('pg_class', 'c', NULL, NULL, NULL, '{b}');
		CREATE TABLE child (rel regclass REFERENCES managed);
		INSERT INTO child VALUES ('d')`)
	require.NoError(t, c.c.Close(ctx))
	root.must(ctx, "CREATE DATABASE copied TEMPLATE origin")
	root.must(ctx, "DROP DATABASE origin")
	c = connectToDatabase(t, ctx, n, "copied")
	c.must(ctx, "SET enable_seqscan = off")
	for _, q := range [][2]string{
		{"SELECT cfg FROM d", "mine"},
		{"SELECT concat(t, rels, p) FROM managed WHERE rel = 'd'::regclass", "pair{d,NULL,pg_class}(1,d)"},
		{"SELECT rel FROM managed WHERE name = 'd'", "d"},
		{"SELECT concat(rel, rels) FROM managed WHERE t = 'pair'::regtype", "d{d,NULL,pg_class}"},
		{"SELECT rel FROM managed WHERE tags @> '{a}'", "d"},
		{"SELECT name FROM child JOIN managed USING (rel)", "d"},
		{"DELETE FROM d RETURNING id", "1"},
	} {
		rows, err := c.query(ctx, q[0])
		require.NoError(t, err, q[0])
		require.Equal(t, []string{"[" + q[1] + "]"}, rows, q[0])
	}
}
