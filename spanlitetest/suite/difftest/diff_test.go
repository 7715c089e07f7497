package difftest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite"
)

var postgresURL = flag.String("postgres", "", "a running PostgreSQL 18 (superuser root, collation C, character type C.UTF-8) to compare with instead of one started for the run")

var spanliteURL = flag.String("spanlite", "", "a running Spanlite to test instead of a node of this process: a cluster, or one with other settings (options=-c...)")

// servers has both servers.
type servers struct {
	postgres, spanlite func(database string) *pgconn.Config
	panics             *panicLog // of Spanlite, if it runs in this process
}

var shared *servers

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(runAll(m))
}

// runAll starts the servers once for all tests.
func runAll(m *testing.M) int {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	panics := &panicLog{}
	s := &servers{panics: panics}
	if *postgresURL != "" {
		s.postgres = urlConfig(*postgresURL)
	} else {
		o, err := startOracle(ctx)
		switch {
		case errors.Is(err, errNoOracle): // the tests that need it are skipped
		case err != nil:
			fmt.Fprintln(os.Stderr, "start PostgreSQL:", err)
			return 1
		default:
			defer func() {
				if err := o.stop(); err != nil {
					fmt.Fprintln(os.Stderr, "stop PostgreSQL:", err)
				}
			}()
			s.postgres = urlConfig(o.url("postgres"))
		}
	}
	if *spanliteURL != "" {
		s.spanlite = urlConfig(*spanliteURL)
		shared = s
		return m.Run()
	}
	srv, config, err := startSpanlite(ctx, panics)
	if err != nil {
		fmt.Fprintln(os.Stderr, "start spanlite:", err)
		return 1
	}
	defer srv.Close()
	s.spanlite = config
	shared = s
	code := m.Run()
	if n := panics.count.Load(); n > 0 {
		fmt.Fprintf(os.Stderr, "FAIL: %d statements made a session panic; the stacks are above\n", n)
		return 1
	}
	return code
}

// startSpanlite starts a node in this process. config returns how to connect to one of its databases.
func startSpanlite(ctx context.Context, panics *panicLog) (srv io.Closer, config func(database string) *pgconn.Config, err error) {
	node, err := spanlite.Start(ctx, spanlite.Options{NoSocket: true, MemoryBytes: 1 << 30, DictionaryDir: DictionaryDir(), ExtensionDir: extensionDir, Logger: slog.New(panics)})
	if err != nil {
		return nil, nil, err
	}
	config = func(database string) *pgconn.Config { return &node.Config(cmp.Or(database, "defaultdb")).Config }
	if err := enablePrepared(ctx, config("")); err != nil {
		return nil, nil, errors.Join(err, node.Close())
	}
	return node, config, nil
}

// enablePrepared gives a cluster the limit on prepared transactions that startOracle gives PostgreSQL.
func enablePrepared(ctx context.Context, cfg *pgconn.Config) error {
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	if err != nil {
		return err
	}
	return errors.Join(conn.Exec(ctx, "ALTER SYSTEM SET max_prepared_transactions = 10").Close(), conn.Close(ctx))
}

// panicLog prints and counts the panics that a node logs. It discards all other messages.
type panicLog struct{ count atomic.Int64 }

func (*panicLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelError }
func (l *panicLog) WithAttrs([]slog.Attr) slog.Handler             { return l }
func (l *panicLog) WithGroup(string) slog.Handler                  { return l }

func (l *panicLog) Handle(_ context.Context, r slog.Record) error {
	if !strings.Contains(r.Message, "panic") {
		return nil
	}
	l.count.Add(1)
	fmt.Fprintln(os.Stderr, r.Message)
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(os.Stderr, "%s: %s\n", a.Key, a.Value)
		return true
	})
	return nil
}

func urlConfig(url string) func(string) *pgconn.Config {
	return func(database string) *pgconn.Config {
		cfg, err := pgconn.ParseConfig(url)
		if err != nil {
			panic(err) // the URL is a flag or our own
		}
		if database != "" {
			cfg.Database = database
		}
		return cfg
	}
}

// pair has a connection to the same new database on each server.
type pair struct {
	postgres, spanlite *client
	// general means that Spanlite runs without fast paths.
	general bool
	// cluster means that Spanlite has several nodes.
	cluster bool
}

// setUp is run on new connections. With SPANLITE_PARALLEL, scans have small pages, and other goroutines process them. PostgreSQL's
// plans do not change, because it has no workers.
var setUp = func() string {
	const always = "set timezone = 'UTC'"
	if os.Getenv("SPANLITE_PARALLEL") != "" {
		return always + "; set debug_parallel_query = on; set spanlite.scan_page_size = 20"
	}
	return always
}()

// needOracle skips a test if PostgreSQL is not installed.
func needOracle(t *testing.T) {
	t.Helper()
	if shared.postgres == nil {
		t.Skip(errNoOracle)
	}
}

func newPair(t *testing.T, database string) *pair {
	needOracle(t)
	dropAtEnd(t, database)
	return &pair{postgres: newDatabase(t, shared.postgres, database), spanlite: newDatabase(t, shared.spanlite, database)}
}

// newGeneralPair is like newPair, but Spanlite uses no fast paths, caches and optimizer rules. The setting is a parameter of the
// connection, so RESET ALL does not undo it.
func newGeneralPair(t *testing.T, database string) *pair {
	needOracle(t)
	dropAtEnd(t, database)
	general := func(database string) *pgconn.Config {
		cfg := shared.spanlite(database).Copy()
		cfg.RuntimeParams["spanlite.fast_paths"] = "off"
		return cfg
	}
	return &pair{postgres: newDatabase(t, shared.postgres, database), spanlite: newDatabase(t, general, database), general: true}
}

// dropAtEnd drops a database on both servers when the test ends. PostgreSQL would otherwise write gigabytes to the disk, and their
// removal would take minutes.
func dropAtEnd(t *testing.T, database string) {
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), statementTimeout)
		defer cancel()
		for _, config := range []*pgconn.Config{shared.postgres(""), shared.spanlite("")} {
			admin, err := pgconn.ConnectConfig(ctx, config)
			require.NoError(t, err)
			_ = admin.Exec(ctx, "drop database if exists "+database+" with (force)").Close() // a slot or a prepared transaction may keep it
			require.NoError(t, admin.Close(ctx))
		}
	})
}

func newDatabase(t *testing.T, config func(string) *pgconn.Config, database string) *client {
	return newDatabaseWith(t, config, database, os.Getenv("SPANLITE_DIFFTEST_DATABASE"))
}

// newDatabaseWith creates a database with options of CREATE DATABASE, and connects to it.
func newDatabaseWith(t *testing.T, config func(string) *pgconn.Config, database, options string) *client {
	ctx := t.Context()
	admin, err := pgconn.ConnectConfig(ctx, config(""))
	require.NoError(t, err)
	defer admin.Close(ctx)
	_, err = admin.Exec(ctx, "drop database if exists "+database).ReadAll()
	require.NoError(t, err)
	_, err = admin.Exec(ctx, "create database "+database+" "+options).ReadAll()
	require.NoError(t, err)
	return connect(t, config(database))
}

// connect returns a new connection to an existing database.
func connect(t *testing.T, cfg *pgconn.Config) *client {
	ctx := t.Context()
	c, err := dial(ctx, cfg)
	require.NoError(t, err)
	t.Cleanup(func() { c.conn.Close(context.WithoutCancel(ctx)) })
	_, err = c.conn.Exec(ctx, setUp).ReadAll()
	require.NoError(t, err)
	return c
}

// statementTimeout limits one statement. If a server hangs, the test fails.
const statementTimeout = time.Minute

// differ runs a statement on both servers and describes the difference between the answers.
func (p *pair) differ(ctx context.Context, sql string, how protocol) string {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	return compare(sql, p.postgres.run(ctx, sql, how), p.spanlite.run(ctx, sql, how))
}

// repeatable matches statements that may run a second time, with another format.
var repeatable = regexp.MustCompile(`(?is)^\s*(select|values|table|show)\b`)

// allWays is the environment variable that makes TestFiles run each query in all ways instead of one.
const allWays = "SPANLITE_DIFFTEST_WAYS"

// otherWays runs a successful query in one or all other ways, outside of transactions.
func (p *pair) otherWays(ctx context.Context, sql string) string {
	if !query.MatchString(sql) || unfit.MatchString(sql) || p.postgres.conn.TxStatus() != 'I' {
		return ""
	}
	try := []way{wayOf(sql)}
	if os.Getenv(allWays) != "" {
		try = ways
	}
	var all []string
	for _, w := range try {
		if d := p.wayDiffers(ctx, w, sql); d != "" {
			all = append(all, w.name+": "+d)
		}
	}
	return strings.Join(all, "\n   ")
}

// query matches queries, and unfit those that may answer differently the second time, or that see the objects of the ways.
var (
	query = regexp.MustCompile(`(?is)^\s*(select|values|with)\b`)
	unfit = regexp.MustCompile(`(?i)\b(into|insert|update|delete|nextval|setval|set_config|currval|lastval|information_schema|pg_class|pg_depend|pg_namespace|pg_proc|pg_rewrite|pg_stat\w*|pg_tables|pg_type|pg_views)\b`)
)

func filesIn(t *testing.T, folder string) []string {
	paths, err := filepath.Glob(filepath.Join("testdata", folder, "*.sql"))
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	return paths
}

func TestFiles(t *testing.T) {
	needOracle(t)
	for _, path := range filesIn(t, "diff") {
		name := strings.TrimSuffix(filepath.Base(path), ".sql")
		for _, how := range []protocol{simple, extended} {
			t.Run(name+"/"+string(how), func(t *testing.T) { runFile(t, newPair(t, "diff_"+name+"_"+string(how)), path, how) })
		}
		t.Run(name+"/general", func(t *testing.T) { runFile(t, newGeneralPair(t, "diff_"+name+"_general"), path, simple) })
	}
}

// showsPlan matches statements that always keep the optimizer's rules, like those with the directive @optimized.
var showsPlan = regexp.MustCompile(`(?i)^\s*explain\b`)

// reportsPerTemplate limits how often a statement with placeholders is reported without -v.
const reportsPerTemplate = 3

// runFile runs the statements of a file in new databases.
func runFile(t *testing.T, p *pair, path string, how protocol) {
	statements, err := parseFile(path)
	require.NoError(t, err)
	differing := 0
	reported := map[int]int{}
	expected := map[int]string{} // for each template, the complaint if none of its statements differs as expected
	for _, s := range statements {
		if s.local && p.cluster {
			continue
		}
		lifted := p.general && (s.optimized || showsPlan.MatchString(s.sql))
		if lifted {
			p.spanlite.run(t.Context(), "set spanlite.fast_paths = on", simple)
		}
		d := p.differ(t.Context(), s.sql, how)
		if lifted {
			p.spanlite.run(t.Context(), "reset spanlite.fast_paths", simple)
		}
		if d == "" && how == extended && repeatable.MatchString(s.sql) {
			if d = p.differ(t.Context(), s.sql, binary); d != "" {
				d = "binary " + d
			}
		}
		if d == "" && !p.postgres.failed && how == simple && !p.general && s.differs == "" && !s.direct {
			d = p.otherWays(t.Context(), s.sql)
		}
		switch {
		case s.differs != "" && d != "":
			expected[s.template] = ""
		case s.differs != "":
			if _, ok := expected[s.template]; !ok {
				expected[s.template] = fmt.Sprintf("%s:%d: does not differ any longer: %s", path, s.line, s.sql)
			}
		case d != "":
			differing++
			t.Fail()
			if reported[s.template]++; reported[s.template] > reportsPerTemplate && !testing.Verbose() {
				continue
			}
			t.Errorf("%s:%d: %s\n   %s", path, s.line, s.sql, d)
		}
	}
	for _, complaint := range expected {
		if complaint != "" {
			t.Error(complaint)
		}
	}
	t.Logf("%d statements, %d disagreements", len(statements), differing)
}
