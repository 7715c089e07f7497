// Package sweep looks for slow statements by measuring everything that the catalog lists.
//
// A list of benchmarks has only the statements that somebody has thought of. The sweep instead asks the reference server for its functions,
// operators, casts, types, operator classes and system views, and builds a statement for each (groups.go). The files beside the code add what no
// catalog describes: sample values, meaningful arguments, statements of PL/pgSQL, and forms of ALTER TABLE.
//
// Each statement runs at two sizes, on both servers in turn. Its time is the shortest of a few runs, because other work on the machine
// can only make a run longer. A statement that the reference refuses is left out. For example, the square root of a sample may be invalid.
package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Result has the times of one statement.
type Result struct {
	// Name begins with "sweep-" and the group, such as "sweep-function lower(text)".
	Name string
	// Sizes has the small size and the large one. A size that the reference has refused is zero.
	Sizes [2]Timing
	// Refusal is the error of the measured server, if it has failed where the reference has not.
	Refusal string
}

// Timing compares the servers at one size.
type Timing struct {
	Reference, Measured time.Duration
	// Unindexed says that only the reference has used an index.
	Unindexed bool
}

// statement is the work of one line at one size.
type statement struct {
	name, text string
	// before and after surround each run, and are not measured. They may be empty.
	before, after string
	// binary asks for the rows in the binary format.
	binary bool
	// index, if not empty, creates the index that this statement and the following ones may use.
	index string
}

const (
	// A statement runs at most runsMax times, and no more often once it has taken runBudget.
	runsMax, runBudget = 4, 60 * time.Millisecond
	// timeout ends a statement that is hopelessly slow. It then counts as having taken this long.
	timeout = 2 * time.Second
)

// Names returns the prefixes of the names of all results.
func Names() (names []string) {
	for _, g := range groups {
		names = append(names, "sweep-"+g.name)
	}
	return names
}

// Run measures the groups with the given Names. It leaves out the statements whose names do not match only. Both connections must be those of a
// superuser. Run replaces their schema "sweep", and changes their settings.
func Run(ctx context.Context, reference, measured *pgx.Conn, names []string, only *regexp.Regexp) ([]*Result, error) {
	s := &sweep{reference: reference, measured: measured, only: only, byName: map[string]*Result{}}
	for _, name := range names {
		for _, g := range groups {
			for size := 0; size < len(g.sizes) && name == "sweep-"+g.name; size++ {
				if err := s.runGroup(ctx, g, size); err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
			}
		}
	}
	return s.results, s.onBoth(ctx, "drop schema if exists sweep cascade")
}

// sweep is the state of Run.
type sweep struct {
	reference, measured *pgx.Conn
	only                *regexp.Regexp
	results             []*Result
	byName              map[string]*Result
}

// onBoth runs statements on both servers.
func (s *sweep) onBoth(ctx context.Context, texts ...string) error {
	for _, text := range texts {
		if err := errors.Join(execute(ctx, s.reference, text), execute(ctx, s.measured, text)); err != nil {
			return fmt.Errorf("%.200s: %w", text, err)
		}
	}
	return nil
}

func execute(ctx context.Context, conn *pgx.Conn, text string) error {
	if text == "" {
		return nil
	}
	return conn.PgConn().Exec(ctx, text).Close()
}

// runGroup fills a new schema for a group at one of its sizes, and measures its statements.
func (s *sweep) runGroup(ctx context.Context, g group, size int) error {
	// Parallel workers would give PostgreSQL more processors for some statements than for others.
	err := s.onBoth(ctx, "set statement_timeout = 0; set client_min_messages = error; set max_parallel_workers_per_gather = 0; set timezone = 'UTC'",
		"drop schema if exists sweep cascade", "create schema sweep", "set search_path = sweep, public")
	if err != nil {
		return err
	}
	statements, err := g.build(ctx, s, g.sizes[size])
	if err != nil {
		return err
	}
	if err := s.onBoth(ctx, "vacuum analyze", "set statement_timeout = "+strconv.Itoa(int(timeout.Milliseconds()))); err != nil {
		return err
	}
	var index builtIndex
	for _, st := range statements {
		if st.name = "sweep-" + g.name + " " + st.name; !s.only.MatchString(st.name) {
			continue
		}
		if err := s.runStatement(ctx, st, size, &index); err != nil {
			return fmt.Errorf("%s: %w", st.name, err)
		}
	}
	return nil
}

// builtIndex is the last statement.index, with the errors of the two servers for it.
type builtIndex struct {
	text                string
	reference, measured error
}

// runStatement adds the times of a statement to its result. It returns only errors that end the sweep, such as a lost connection.
func (s *sweep) runStatement(ctx context.Context, st statement, size int, index *builtIndex) error {
	if st.index != index.text {
		text := "drop index if exists probed; " + st.index
		*index = builtIndex{st.index, execute(ctx, s.reference, text), execute(ctx, s.measured, text)}
	}
	var t Timing
	err := index.reference
	if err == nil {
		t.Reference, err = shortestRun(ctx, s.reference, st)
	}
	if err != nil || t.Reference >= timeout {
		return fatal(err)
	}
	r := s.byName[st.name]
	if r == nil {
		r = &Result{Name: st.name}
		s.byName[st.name], s.results = r, append(s.results, r)
	}
	if err = index.measured; err == nil {
		t.Measured, err = shortestRun(ctx, s.measured, st)
	}
	if err != nil {
		r.Refusal = err.Error()
		return fatal(err)
	}
	t.Unindexed = st.index != "" && usesIndex(ctx, s.reference, st.text) && !usesIndex(ctx, s.measured, st.text)
	r.Sizes[size] = t
	return nil
}

// fatal returns err unless it is a server's answer to a statement.
func fatal(err error) error {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.SeverityUnlocalized == "ERROR" {
		return nil
	}
	return err
}

// shortestRun runs a statement a few times. Each run includes parsing and planning, unless the server has cached the plan.
func shortestRun(ctx context.Context, conn *pgx.Conn, st statement) (time.Duration, error) {
	const queryCanceled = "57014"
	shortest, format := timeout, []int16{pgx.TextFormatCode}
	if st.binary {
		format[0] = pgx.BinaryFormatCode
	}
	for runs, spent := 0, time.Duration(0); runs < runsMax && spent < runBudget; runs++ {
		err := execute(ctx, conn, st.before)
		began := time.Now()
		if err == nil {
			_, err = conn.PgConn().ExecParams(ctx, st.text, nil, nil, nil, format).Close()
		}
		took := time.Since(began)
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == queryCanceled {
			err = nil
		}
		if err = cmp.Or(err, execute(ctx, conn, st.after)); err != nil {
			return 0, errors.Join(err, execute(ctx, conn, "rollback"))
		}
		shortest, spent = min(shortest, took), spent+took
	}
	return shortest, nil
}

func usesIndex(ctx context.Context, conn *pgx.Conn, query string) bool {
	plan, _ := column(ctx, conn, "explain "+query) // the query has just succeeded
	return strings.Contains(strings.Join(plan, "\n"), "probed")
}

// column returns the only column of a query.
func column(ctx context.Context, conn *pgx.Conn, query string) ([]string, error) {
	rows, _ := conn.Query(ctx, query, pgx.QueryExecModeSimpleProtocol)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
