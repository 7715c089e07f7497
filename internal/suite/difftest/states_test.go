package difftest

// Most faults that are left depend on the surroundings of a statement. This file puts existing inputs into two other states: their tables
// are temporary, or another session has cached their plans.

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
)

var (
	createsTable = regexp.MustCompile(`(?i)\bcreate (unlogged )?table (if not exists )?(\w+)(\s|\(|$)`)
	// temporarySchema matches the schemas of temporary objects, whose numbers differ between the servers.
	temporarySchema = regexp.MustCompile(`\bpg_(toast_)?temp_\d+`)
)

// asTemporary makes the tables temporary that a statement creates without a schema.
func asTemporary(sql string) string {
	return createsTable.ReplaceAllString(sql, "create temp table ${2}${3}${4}")
}

// TestFilesAfterStranger runs one file in each round, and lets a stranger run each of its queries first.
func TestFilesAfterStranger(t *testing.T) {
	needOracle(t)
	oracles, paths := newOraclePool(t), filesIn(t, "diff")
	soak.Rounds(t, 4, func(t *testing.T, seed uint64) {
		n := uint64(len(paths))
		path, how := paths[seed%n], []protocol{simple, extended}[seed/n%2]
		t.Logf("%s, with the %s protocol", path, how)
		p := pairForFile(t, oracles)
		other := newStranger(t, p.spanlite)
		p.spanlite.before = func(ctx context.Context, sql string) { other.precede(ctx, sql, how) }
		runFile(t, p, path, how)
	})
}

// pairForFile returns new servers, unless a flag has named a running Spanlite.
func pairForFile(t *testing.T, oracles *oraclePool) *pair {
	if *spanliteURL != "" {
		return newPair(t, recordedDatabase)
	}
	return newIsolatedPair(t, emptyPostgres(t, oracles.take(t)), variant{})
}

// TestTemporaryFiles runs one file in each round, with temporary tables on both servers. Consecutive seeds cover all files.
func TestTemporaryFiles(t *testing.T) {
	needOracle(t)
	type file struct {
		path       string
		statements []statement
	}
	var files []file
	for _, path := range filesIn(t, "diff") {
		statements, err := parseFile(path)
		require.NoError(t, err)
		var all strings.Builder
		for _, s := range statements {
			all.WriteString(s.sql + ";\n")
		}
		if createsTable.MatchString(all.String()) {
			files = append(files, file{path, statements})
		}
	}
	oracles := newOraclePool(t)
	soak.Rounds(t, 4, func(t *testing.T, seed uint64) {
		n := uint64(len(files))
		f, how := files[seed%n], []protocol{simple, extended}[seed/n%2]
		t.Logf("%s, one of %d files, with the %s protocol", f.path, n, how)
		p := pairForFile(t, oracles)
		run := &fileRun{pair: p, variant: variant{how: how}, reported: map[int]int{}}
		for _, s := range f.statements {
			ctx, cancel := context.WithTimeout(t.Context(), statementTimeout)
			s.sql = asTemporary(s.sql)
			want, got := p.postgres.run(ctx, s.sql, how), p.spanlite.run(ctx, s.sql, how)
			if cancel(); s.differs == "" && !s.permanent {
				run.note(t, f.path, s, compare(s.sql, withoutSchemaNumbers(want), withoutSchemaNumbers(got)))
			}
		}
		soak.Count(t, len(f.statements), "statements")
	})
}

func withoutSchemaNumbers(a answer) answer {
	texts := []*string{}
	if e, ok := a.err.(*pgconn.PgError); ok {
		texts = append(texts, &e.Message, &e.Detail, &e.Hint, &e.SchemaName, &e.Where)
	}
	for _, list := range append([][]string{a.notices}, a.rows...) {
		for i := range list {
			texts = append(texts, &list[i])
		}
	}
	for _, text := range texts {
		*text = temporarySchema.ReplaceAllString(*text, "pg_temp")
	}
	return a
}

// strangerSettings differ from the defaults in all that a plan could wrongly keep from the session that has made it.
const strangerSettings = "set local timezone = 'Asia/Kathmandu'; set local datestyle = 'German, DMY'; set local intervalstyle = iso_8601; " +
	"set local extra_float_digits = -5; set local bytea_output = escape; set local default_text_search_config = simple"

// stranger is a second session on Spanlite. It runs each query just before the session under test, which then finds the stranger's plan
// in the cache of the node, wherever the node takes the plans for equal.
//
// The role and most of strangerSettings are in the key of the cache, so they would hide any other difference. So the stranger also runs
// queries with only the settings of the application changed.
type stranger struct{ *client }

func newStranger(t *testing.T, beside *client) stranger {
	s := stranger{connect(t, beside.cfg.Copy())}
	require.NoError(t, s.run(t.Context(), "set lock_timeout = 10", simple).err)
	return s
}

var (
	// setsCustom matches the statements that give a value to a setting of an application, such as app.tenant.
	setsCustom = regexp.MustCompile(`(?i)(?:\bset (?:local )?|set_config\(')((?:app|my\w*|test|\w*tenant\w*)\.\w+)`)
	// disturbs matches the queries whose effects a read-only transaction does not prevent, or that count the work of all sessions.
	disturbs = regexp.MustCompile(`(?i)advisory|pg_sleep|pg_stat|pg_locks|pg_notify|_slot|_backend|pg_logical|lo_|lowrite`)
)

// precede runs a statement of a file if it is a query. Its answer does not matter.
func (s stranger) precede(ctx context.Context, sql string, how protocol) {
	for _, m := range setsCustom.FindAllStringSubmatch(sql, -1) {
		s.run(ctx, "set "+m[1]+" = '2'", simple)
	}
	if repeatable.MatchString(sql) && !disturbs.MatchString(sql) {
		for _, first := range []string{strangerSettings + "; set local role pg_read_all_data", "select"} {
			s.run(ctx, "begin read only; "+first, simple)
			s.run(ctx, sql, how)
			s.run(ctx, "rollback", simple)
		}
		s.run(ctx, "select pg_advisory_unlock_all()", simple) // a view or a function may have hidden the locks
	}
}
