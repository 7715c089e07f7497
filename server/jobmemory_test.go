package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestJobsCountMemory runs online schema changes on a node with little memory for queries.
func TestJobsCountMemory(t *testing.T) {
	for _, tc := range []struct{ name, rows, change, code string }{
		{
			name:   "many keys in a row",
			rows:   "select 'k', 1, string_agg(g::text, ' ') from generate_series(1, 5) g",
			change: "create index concurrently on t using gin (string_to_array(repeat(v || ' ', 40000), ' '))",
			code:   "53200",
		},
		{
			name:   "each key repeats a long primary key",
			rows:   "select repeat('k', 2000), 1, string_agg(g::text, ' ') from generate_series(1, 20000) g",
			change: "create index concurrently on t using gin (string_to_array(v, ' '))",
			code:   "53200",
		},
		{
			name:   "the keys of each row fit",
			rows:   "select repeat('k', 2000), n, string_agg(g::text, ' ') from generate_series(1, 100) g, generate_series(1, 100) n group by n",
			change: "create index concurrently on t using gin (string_to_array(v, ' '))",
		},
		{
			name:   "a large value in a check",
			rows:   "select 'k', 1, 'v'",
			change: "alter table t add check (repeat(v, 50000000) <> '')",
			code:   "53200",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, cfg := t.Context(), inMemory()
			cfg.SQLMemoryBytes = 16 << 20
			n := startNode(t, cfg)
			c := connectTo(t, ctx, n)
			c.must(ctx, "create table t (k text, n int, v text, primary key (k, n))")
			c.must(ctx, "insert into t "+tc.rows)
			c.must(ctx, "insert into t select 'z', generate_series(2, 2000)") // a small table needs no job
			if tc.code != "" {
				require.Equal(t, tc.code, code(c.exec(ctx, tc.change)))
			} else {
				c.must(ctx, tc.change)
				c.must(ctx, `set enable_seqscan = off;
					do $$ begin assert (select count(*) from t where string_to_array(v, ' ') @> '{100}') = 100; end $$`)
			}
			require.Less(t, n.proc.memory.Used(), int64(2<<20), "the job has released its memory")
		})
	}
}

func TestJobsKeepToTheShare(t *testing.T) {
	ctx, cfg := t.Context(), inMemory()
	cfg.SQLMemoryBytes = 200 << 20
	c := connectTo(t, ctx, startNode(t, cfg))
	c.must(ctx, "create table t as select generate_series(1, 2000) n")
	const change = "alter table t add check (repeat('x', 1 + 10000000 * (n = 7)::int) <> '')"
	c.must(ctx, change)
	c.must(ctx, "set spanlite.role_memory_share = 2")
	require.Equal(t, "53200", code(c.exec(ctx, change)))
	c.must(ctx, "create index concurrently on t (n)")
}
