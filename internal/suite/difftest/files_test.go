package difftest

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
)

// variant is a way in which Spanlite runs a file.
type variant struct {
	how protocol
	// general turns the fast paths off. The setting is a parameter of the connection, so RESET ALL does not undo it.
	general bool
	// remote passes all statements to remote executors, as if their tables were on another node.
	remote bool
	// spills makes each transaction spill after a few keys.
	spills bool
	// retries repeats most statements once, as after a conflict.
	retries bool
}

var variants = []variant{
	{how: simple}, {how: extended}, {how: simple, general: true}, {how: extended, remote: true}, {how: simple, spills: true},
	{how: simple, retries: true},
}

func (v variant) String() string {
	if v.general {
		return "general"
	}
	if v.remote {
		return "remote"
	}
	if v.spills {
		return "spills"
	}
	if v.retries {
		return "retries"
	}
	return string(v.how)
}

// comparedRecordings is true once TestFiles has compared both servers with the recordings.
var comparedRecordings bool

// TestFiles runs the files in parallel. PostgreSQL runs each file once. Its answers must be those of the recording, and those of
// Spanlite in each variant. Each variant has a single node of its own.
//
// Roles outlive their databases. So each file gets new nodes, and a PostgreSQL that runs no other file at the time.
func TestFiles(t *testing.T) {
	needOracle(t)
	if *spanliteURL != "" || *postgresURL != "" {
		runOnShared(t)
		return
	}
	comparedRecordings = true
	oracles := newOraclePool(t)
	for _, path := range filesIn(t, "diff") {
		t.Run(fileName(path), func(t *testing.T) {
			t.Parallel()
			postgres := oracles.take(t)
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			if !strings.Contains(string(text), "-- @separate ") {
				requireRecording(t, path, runVariants(t, postgres, path, variants...))
				if t.Failed() {
					t.Log("if only the repetition of a query or the protocol causes this, the file needs the directive @separate (file.go)")
				}
				return
			}
			for _, v := range variants {
				t.Run(v.String(), func(t *testing.T) {
					if answers := runVariants(t, postgres, path, v); v.general { // it repeats no query
						requireRecording(t, path, answers)
					}
				})
			}
		})
	}
}

// runOnShared runs the files one after the other, for servers that the flags have named.
func runOnShared(t *testing.T) {
	for _, path := range filesIn(t, "diff") {
		for _, how := range []protocol{simple, extended} {
			t.Run(fileName(path)+"/"+string(how), func(t *testing.T) { runFile(t, newPair(t, "diff_file"), path, how) })
		}
	}
}

// TestVariedFiles runs one file in each round, so consecutive seeds cover all. Each query runs in all ways. Scans have small pages,
// and other goroutines process them. PostgreSQL's plans do not change, because it has no workers.
func TestVariedFiles(t *testing.T) {
	needOracle(t)
	oracles, paths := newOraclePool(t), filesIn(t, "diff")
	soak.Rounds(t, 0, func(t *testing.T, seed uint64) {
		n := uint64(len(paths))
		path, v := paths[seed%n], variants[seed/n%uint64(len(variants))]
		t.Log(path, v)
		p := newIsolatedPair(t, emptyPostgres(t, oracles.take(t)), v)
		p.allWays = true
		for _, c := range []*client{p.postgres, p.spanlite} {
			require.NoError(t, c.run(t.Context(), "set debug_parallel_query = on; set spanlite.scan_page_size = 20", simple).err)
		}
		runFile(t, p, path, v.how)
	})
}

func fileName(path string) string { return strings.TrimSuffix(filepath.Base(path), ".sql") }

// oraclePool starts servers on demand, and stops them at the end of a test.
type oraclePool struct {
	mu        sync.Mutex
	all, idle []*oracle
}

func newOraclePool(t *testing.T) *oraclePool {
	p := &oraclePool{}
	t.Cleanup(func() {
		for _, o := range p.all {
			assert.NoError(t, o.stop())
		}
	})
	return p
}

// take returns a server that only t uses, until it ends.
func (p *oraclePool) take(t *testing.T) func(database string) *pgconn.Config {
	p.mu.Lock()
	var o *oracle
	if n := len(p.idle); n > 0 {
		o, p.idle = p.idle[n-1], p.idle[:n-1]
	}
	p.mu.Unlock()
	isNew := o == nil
	if isNew {
		var err error
		o, err = startOracle(t.Context())
		require.NoError(t, err)
	}
	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if isNew {
			p.all = append(p.all, o)
		}
		if !t.Failed() { // a failed file can leave anything behind
			p.idle = append(p.idle, o)
		}
	})
	return urlConfig(o.url("postgres"))
}

// emptyPostgres connects to a new database. When t ends, it removes all databases and roles that t has created.
func emptyPostgres(t *testing.T, server func(string) *pgconn.Config) *client {
	admin := connect(t, server(""))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), statementTimeout)
		defer cancel()
		for _, list := range []string{
			"select format('alter database %I is_template false', datname) from pg_database where datistemplate and oid >= $1",
			"select format('drop database %I with (force)', datname) from pg_database where oid >= $1",
			"select format('drop owned by %I', rolname) from pg_roles where oid >= $1",
			"select format('drop role %I', rolname) from pg_roles where oid >= $1",
		} {
			require.NoError(t, runGenerated(ctx, admin.conn, strings.Replace(list, "$1", fmt.Sprint(firstUserOID), 1)))
		}
	})
	return newDatabase(t, server, recordedDatabase)
}

// newIsolatedPair pairs a connection to PostgreSQL with one to a new node.
func newIsolatedPair(t *testing.T, postgres *client, v variant) *pair {
	srv, server, err := startSpanlite(t.Context(), shared.panics)
	require.NoError(t, err)
	// Package testing keeps the clean-up functions until the parent test ends. They must not keep a thousand closed nodes alive.
	dial := server("").DialFunc
	t.Cleanup(func() {
		assert.NoError(t, srv.Close())
		srv, server, dial = nil, nil, nil
	})
	config := func(database string) *pgconn.Config {
		cfg := server(database).Copy()
		cfg.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) { return dial(ctx, network, addr) }
		if v.general {
			cfg.RuntimeParams["spanlite.fast_paths"] = "off"
		}
		if v.remote {
			cfg.RuntimeParams["spanlite.remote_execution"] = "always"
		}
		if v.spills {
			cfg.RuntimeParams["spanlite.write_buffer_keys"] = "3"
		}
		if v.retries {
			cfg.RuntimeParams["spanlite.force_retries"] = "on"
		}
		return cfg
	}
	return &pair{postgres: postgres, spanlite: newDatabase(t, config, recordedDatabase), general: v.general}
}

// runVariants runs a file once on PostgreSQL, and on a new node for each variant. It returns the transcript of PostgreSQL.
func runVariants(t *testing.T, server func(string) *pgconn.Config, path string, variants ...variant) string {
	postgres := emptyPostgres(t, server)
	var runs []*fileRun
	for _, v := range variants {
		runs = append(runs, &fileRun{pair: newIsolatedPair(t, postgres, v), variant: v})
	}
	return runTogether(t, path, runs...)
}

// runFile runs the statements of a file on both servers of a pair.
func runFile(t *testing.T, p *pair, path string, how protocol) {
	runTogether(t, path, &fileRun{pair: p, variant: variant{how: how, general: p.general}})
}

// fileRun is the comparison of one Spanlite with PostgreSQL on a file.
type fileRun struct {
	*pair
	variant variant
	// reported counts the differences of each template.
	reported map[int]int
	// expected has, for each template with @differs, the complaint if none of its statements differs.
	expected map[int]string
}

// runTogether runs each statement of a file on the PostgreSQL that all runs share, and then on each Spanlite. PostgreSQL gets the
// protocol of the first run. The result is the transcript of its answers.
func runTogether(t *testing.T, path string, runs ...*fileRun) string {
	statements, err := parseFile(path)
	require.NoError(t, err)
	soak.Count(t, len(statements), "statements")
	for _, r := range runs {
		r.reported, r.expected = map[int]int{}, map[int]string{}
	}
	answers := transcript(statements, func(s statement) answer {
		if s.local && runs[0].cluster {
			return answer{}
		}
		ctx, cancel := context.WithTimeout(t.Context(), statementTimeout)
		defer cancel()
		want := runs[0].postgres.run(ctx, s.sql, runs[0].variant.how)
		for _, r := range runs {
			r.note(t, path, s, r.difference(t.Context(), s, want))
		}
		return want
	})
	for _, r := range runs {
		for _, complaint := range r.expected {
			if complaint != "" {
				t.Error(complaint)
			}
		}
	}
	return answers
}

// showsPlan matches statements that always keep the optimizer's rules, like those with the directive @optimized.
var showsPlan = regexp.MustCompile(`(?i)^\s*explain\b`)

// difference runs a statement on Spanlite, and describes how the answer differs from want. A query then runs again on both servers: with
// binary results in the extended protocol, and in another way in the simple one.
func (r *fileRun) difference(ctx context.Context, s statement, want answer) string {
	bounded, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	if r.general && (s.optimized || showsPlan.MatchString(s.sql)) {
		r.spanlite.run(ctx, "set spanlite.fast_paths = on", simple)
		defer r.spanlite.run(ctx, "reset spanlite.fast_paths", simple)
	}
	d := compare(s.sql, want, r.spanlite.run(bounded, s.sql, r.variant.how))
	switch {
	case r.variant.retries && strings.Contains(s.sql, "custom_plans"): // these statistics count attempts
		return ""
	case d != "" || r.variant.remote || r.variant.spills || r.variant.retries:
	case r.variant.how == extended && repeatable.MatchString(s.sql):
		if d = r.differ(ctx, s.sql, binary); d != "" {
			d = "binary " + d
		}
	case r.variant.how == simple && !r.general && want.err == nil && s.differs == "" && !s.direct:
		d = r.otherWays(ctx, s.sql)
	}
	return d
}

// reportsPerTemplate limits how often a statement with placeholders is reported without -v.
const reportsPerTemplate = 3

// note judges the difference d of a statement, which is empty if the answers agree.
func (r *fileRun) note(t *testing.T, path string, s statement, d string) {
	where := func() string {
		return fmt.Sprintf("%s:%d (%s)", path, s.line, r.variant)
	}
	switch {
	case s.differs != "" && d != "":
		r.expected[s.template] = ""
	case s.differs != "":
		if _, ok := r.expected[s.template]; !ok {
			r.expected[s.template] = fmt.Sprintf("%s: does not differ any longer: %s", where(), s.sql)
		}
	case d != "":
		if r.reported[s.template]++; r.reported[s.template] <= reportsPerTemplate || testing.Verbose() {
			t.Errorf("%s: %s\n   %s", where(), s.sql, d)
		}
	}
}
