package opt_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the plans in testdata/rules")

// methods are the settings that disable one planner method each, as in PostgreSQL. Like each rule, each setting has a scenario
// file.
var methods = []string{"enable_hashagg", "enable_hashjoin", "enable_indexscan", "enable_memoize", "enable_mergejoin", "enable_nestloop"}

// A scenario is a query in a file of testdata/rules, with its plans. The file begins with a description of the rule. The
// statements before the first query create the tables. Then each query follows like this:
//
//	> SELECT ...
//	without the rule:
//	  Sort ...
//	with the rule:
//	  Index Scan ...
//
// A query that begins with >> is shown with the number of rows that the optimizer expects.
type scenario struct {
	query         string
	estimates     bool
	without, with []string
}

// TestRules disables each rule in turn and compares the plans, and the answers, with and without it. A rule that changes no
// plan of its file fails the test.
func TestRules(t *testing.T) {
	ctx := context.Background()
	srv, err := spanlite.Start(ctx, spanlite.Options{NoSocket: true})
	require.NoError(t, err)
	defer srv.Close()
	admin, err := pgx.ConnectConfig(ctx, srv.Config("defaultdb"))
	require.NoError(t, err)
	defer admin.Close(ctx)
	names := slices.Clone(methods)
	for r := range rule.Count {
		names = append(names, r.String())
		require.FileExists(t, strings.ReplaceAll(r.String(), "_", "")+".go")
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			_, err := admin.Exec(ctx, "CREATE DATABASE "+name)
			require.NoError(t, err)
			conn, err := pgx.ConnectConfig(ctx, srv.Config(name))
			require.NoError(t, err)
			defer conn.Close(ctx)
			testRule(t, conn, name)
		})
	}
	files, err := filepath.Glob("testdata/rules/*.txt")
	require.NoError(t, err)
	for _, f := range files {
		require.Contains(t, names, strings.TrimSuffix(filepath.Base(f), ".txt"), "there is no such rule")
	}
}

func testRule(t *testing.T, conn *pgx.Conn, name string) {
	ctx := context.Background()
	disable, enable := "SET spanlite.disabled_rules = "+name, "RESET spanlite.disabled_rules"
	if strings.HasPrefix(name, "enable_") {
		disable, enable = "SET "+name+" = off", "RESET "+name
	}
	file := filepath.Join("testdata", "rules", name+".txt")
	head, setup, scenarios := readScenarios(t, file)
	_, err := conn.Exec(ctx, setup)
	require.NoError(t, err)
	var out strings.Builder
	fmt.Fprintf(&out, "%s\n\n%s\n", head, setup)
	changed := false
	for _, s := range scenarios {
		with, answer := planAndAnswer(t, conn, s)
		_, err := conn.Exec(ctx, disable)
		require.NoError(t, err)
		without, otherAnswer := planAndAnswer(t, conn, s)
		_, err = conn.Exec(ctx, enable)
		require.NoError(t, err)
		require.Equal(t, answer, otherAnswer, "the answer depends on the rule: %s", s.query)
		changed = changed || !slices.Equal(with, without)
		if !*rewrite {
			require.Equal(t, s.without, without, "plan without the rule: %s", s.query)
			require.Equal(t, s.with, with, "plan with the rule: %s", s.query)
		}
		mark := ">"
		if s.estimates {
			mark = ">>"
		}
		fmt.Fprintf(&out, "\n%s %s\nwithout the rule:\n%s\nwith the rule:\n%s\n", mark, s.query, indent(without), indent(with))
	}
	require.True(t, changed, "no plan in %s changes without the rule", file)
	if *rewrite {
		require.NoError(t, os.WriteFile(file, []byte(out.String()), 0o644))
	}
}

func indent(lines []string) string { return "  " + strings.Join(lines, "\n  ") }

var costs = regexp.MustCompile(`  \(cost=\S+ (rows=\d+) width=\d+\)`)

// planAndAnswer returns the plan of a query and its rows in a fixed order.
func planAndAnswer(t *testing.T, conn *pgx.Conn, s scenario) (plan, rows []string) {
	ctx := context.Background()
	shown := ""
	if s.estimates {
		shown = "  ($1)"
	}
	for _, line := range query(t, conn, "EXPLAIN "+s.query) {
		plan = append(plan, costs.ReplaceAllString(line, shown))
	}
	tx, err := conn.Begin(ctx) // the query may change rows
	require.NoError(t, err)
	rows = query(t, conn, s.query)
	require.NoError(t, tx.Rollback(ctx))
	slices.Sort(rows)
	return plan, rows
}

func query(t *testing.T, conn *pgx.Conn, sql string) []string {
	rows, err := conn.Query(context.Background(), sql, pgx.QueryExecModeSimpleProtocol)
	require.NoError(t, err, sql)
	all, err := pgx.CollectRows(rows, func(r pgx.CollectableRow) (string, error) {
		var line []string
		for _, v := range r.RawValues() {
			line = append(line, string(v))
		}
		return strings.Join(line, "|"), nil
	})
	require.NoError(t, err, sql)
	return all
}

// readScenarios reads a file of testdata/rules.
func readScenarios(t *testing.T, file string) (head, setup string, out []scenario) {
	text, err := os.ReadFile(file)
	require.NoError(t, err, "the rule has no scenario")
	before, queries, _ := strings.Cut(string(text), "\n>")
	head, setup, _ = strings.Cut(before, "\n\n")
	var s *scenario
	var into *[]string
	for line := range strings.Lines(">" + queries) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, ">"):
			out = append(out, scenario{estimates: strings.HasPrefix(line, ">>"), query: strings.TrimLeft(line, "> ")})
			s, into = &out[len(out)-1], nil
		case line == "without the rule:":
			into = &s.without
		case line == "with the rule:":
			into = &s.with
		case into != nil && line != "":
			*into = append(*into, strings.TrimPrefix(line, "  "))
		case line != "":
			s.query += "\n" + line
		}
	}
	return strings.TrimSpace(head), strings.TrimSpace(setup), out
}
