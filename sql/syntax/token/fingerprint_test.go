package token

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFingerprint compares with the texts in PostgreSQL's pg_stat_statements.
func TestFingerprint(t *testing.T) {
	for sql, want := range map[string]string{
		"select v from t where k = -7 order by 1 limit 3;":                              "select v from t where k = $1 order by 1 limit $2",
		"select id::numeric(10,2), null, true from t where v is null and k is not null": "select id::numeric(10,2), $1, $2 from t where v is null and k is not null",
		"select a - 7, cast(a as varchar(3)), b::character varying(20) from t":          "select a - $1, cast(a as varchar(3)), b::character varying(20) from t",
		"select $2::int, 'x', E'\\n', interval '1 day', $1":                             "select $2::int, $3, $4, interval $5, $1",
		"insert into t values (1, 'a'), (2, 'b')":                                       "insert into t values ($1, $2), ($3, $4)",
		"select k, count(*) from t group by 1 having count(*) > 5 order by 2 desc, 1":   "select k, count(*) from t group by 1 having count(*) > $1 order by 2 desc, 1",
		"with w as materialized (select 'x', 1) table w":                                "with w as materialized (select $1, $2) table w",
		"select f(1, g(2)) order by (select 3)":                                         "select f($1, g($2)) order by (select $3)",
	} {
		_, got := Fingerprint(sql)
		require.Equal(t, want, got)
	}
	id, _ := Fingerprint("select a from t where b = -5 and c = 'x'")
	same, _ := Fingerprint("SELECT a /* c */\n FROM t WHERE b = 17 AND c = 'it''s';")
	other, _ := Fingerprint("select a from t where b = 5 and d = 'x'")
	require.Equal(t, id, same)
	require.NotEqual(t, id, other)
}
