package testcluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestSchemaRaces runs two transactions at once that change or use the same objects.
//
// A statement resolves names and checks privileges before it waits for a lock. Meanwhile the holder of the lock can invalidate this work.
// For example, A swaps the names of the tables t and u, while B waits in DROP TABLE t. B must not drop the table that is now called u.
//
// The test draws A and B from testdata/races/statements.sql. It runs A up to its commit, starts B, and commits A once B has ended or waits.
// The results and the final state must be those of a serial order, which the test also runs. A transaction may instead fail with 40001 or
// 40P01 and leave no effect. All other errors count as equal, and XX000 is always a fault.
func TestSchemaRaces(t *testing.T) {
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		const pairs = 30
		soak.Count(t, pairs, "pairs")
		Simulate(t, func(t *testing.T) {
			track, rng := startRaceTrack(t), rand.New(rand.NewPCG(seed, 0))
			for range pairs {
				if r := track.draw(rng); !r.excused() {
					track.check(r)
				}
			}
		})
	})
}

// TestPastSchemaRaces runs pairs that have shown a fault, in both orders.
func TestPastSchemaRaces(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		track := startRaceTrack(t)
		for _, pair := range [][2]string{
			{"DROP FUNCTION tf CASCADE", "CREATE TRIGGER trg2 BEFORE UPDATE ON p FOR EACH ROW EXECUTE FUNCTION tf()"},
			{"ALTER INDEX ux RENAME TO fresh", "SET ROLE eve; DROP INDEX ux"},
			{"DROP ROLE idle", "GRANT SELECT ON p TO idle"},
			{"DROP ROLE idle", "ALTER TABLE u OWNER TO idle"},
			{"DROP ROLE idle", "ALTER POLICY pol ON t TO idle"},
		} {
			for i := range pair {
				track.reset()
				track.check(race{a: []string{pair[i]}, b: pair[1-i], node: 2, role: "NONE", level: "read committed"})
			}
		}
	})
}

// race is a pair of transactions. A runs on node 1.
type race struct {
	a []string
	b string
	// node, role and level belong to the session of B.
	node        int
	role, level string
	// before is empty if B runs outside of a block. Otherwise it is the first statement of the block, which commits after A.
	before string
}

// raceExceptions has the pairs that have no serial order. A pair matches if one pattern matches a statement of A, and the other matches B.
var raceExceptions = []struct{ one, other string }{
	// PostgreSQL also reports XX000, because nextval has resolved the name before it waits.
	{`^DROP SEQUENCE sq|OWNED BY [tu]\.v`, `nextval`},
	// A statement does not resolve the name of a type again after a wait. PostgreSQL fails with XX000 if the type has a successor.
	{`^DROP TABLE u CASCADE; CREATE`, `ADD n u$|\(a u,`},
	// As in PostgreSQL, a revocation does not wait for a transaction that has used the privilege. DROP OWNED also misses its new objects.
	{`^DROP OWNED BY bob`, `OWNER TO bob`},
	// A statement does not check USAGE on a schema again after a wait for a function or a type. PostgreSQL fails with XX000.
	{`^REASSIGN OWNED`, `^(GRANT|REVOKE) ALL ON (FUNCTION|TYPE)`},
}

func (r race) excused() bool {
	for _, e := range raceExceptions {
		one, other := regexp.MustCompile(e.one), regexp.MustCompile(e.other)
		if slices.ContainsFunc(r.a, one.MatchString) && other.MatchString(r.b) || slices.ContainsFunc(r.a, other.MatchString) && one.MatchString(r.b) {
			return true
		}
	}
	return false
}

// racePool has the files of testdata/races.
type racePool struct {
	setup, dump string
	// statements has the expansions of each line.
	statements [][]string
}

var (
	raceObject  = regexp.MustCompile(`\b(t|u|ref|p|p1|base|heir|typed|w|mv|sq|tx|ux|mood|dom|pair|fn|tf|other|bob|crew|idle|fresh\d?)\b`)
	alternative = regexp.MustCompile(`\{([^=}][^}]*)\}`)
)

func readRacePool(t *testing.T) *racePool {
	read := func(name string) string {
		text, err := os.ReadFile("testdata/races/" + name + ".sql")
		require.NoError(t, err)
		return regexp.MustCompile(`(?m)^--.*\n`).ReplaceAllString(string(text), "")
	}
	p := &racePool{setup: read("setup"), dump: read("dump")}
	for line := range strings.Lines(read("statements")) {
		p.statements = append(p.statements, expandAlternatives(strings.TrimSpace(line)))
	}
	return p
}

// expandAlternatives returns a text for each choice among the {a|b} of a line. {=} repeats the first choice.
func expandAlternatives(line string) (texts []string) {
	at := alternative.FindStringSubmatchIndex(line)
	if at == nil {
		return []string{line}
	}
	for choice := range strings.SplitSeq(line[at[2]:at[3]], "|") {
		texts = append(texts, expandAlternatives(line[:at[0]]+choice+strings.ReplaceAll(line[at[1]:], "{=}", choice))...)
	}
	return texts
}

func oneOf[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

// near draws a statement that names an object of text, or sometimes an object that is related to one.
func (p *racePool) near(rng *rand.Rand, text string) string {
	names := func(text, object string) bool { return slices.Contains(raceObject.FindAllString(text, -1), object) }
	object := oneOf(rng, raceObject.FindAllString(text, -1)...)
	if rng.IntN(3) == 0 {
		related := object
		for line := range strings.Lines(p.setup) {
			if names(line, object) {
				related += " " + line
			}
		}
		object = oneOf(rng, raceObject.FindAllString(related, -1)...)
	}
	for {
		if next := oneOf(rng, oneOf(rng, p.statements...)...); names(next, object) {
			return next
		}
	}
}

// raceTrack runs races on a cluster.
type raceTrack struct {
	t       *testing.T
	pool    *racePool
	connect func(node int) (*Session, error)
	// settle is the virtual time in which B ends or begins to wait.
	settle time.Duration
}

func startRaceTrack(t *testing.T) raceTrack {
	c := cluster.Start(t, cluster.Options{Config: func(_ int, cfg *server.Config) { cfg.PauseJobs = true }})
	connect := func(node int) (*Session, error) { return Connect(t.Context(), c, node) }
	return raceTrack{t: t, pool: readRacePool(t), connect: connect, settle: 300 * time.Millisecond}
}

func (k raceTrack) open(node int, role, level string) *Session {
	s, err := k.connect(node)
	require.NoError(k.t, err)
	exec(k.t, s, "SET search_path = s; SET statement_timeout = '1min'; SET default_transaction_isolation = '"+level+"'; SET ROLE "+role)
	return s
}

// reset replaces the objects of the previous run with those of setup.sql.
func (k raceTrack) reset() {
	s := k.open(1, "NONE", "read committed")
	defer s.Close(context.Background())
	exec(k.t, s, "DROP SCHEMA IF EXISTS s, other, renamed CASCADE")
	for _, role := range exec(k.t, s, "SELECT rolname FROM pg_roles WHERE NOT rolsuper AND rolname !~ '^pg_'") {
		exec(k.t, s, "DROP OWNED BY "+role[0]+"; DROP ROLE "+role[0])
	}
	exec(k.t, s, k.pool.setup)
}

// draw returns a race in which A alone would succeed. It leaves the objects of setup.sql.
func (k raceTrack) draw(rng *rand.Rand) race {
	r := race{
		node:   oneOf(rng, 1, 2, 2),
		role:   oneOf(rng, "NONE", "NONE", "eve", "eve", "eve", "bob"),
		level:  oneOf(rng, "read committed", "read committed", "repeatable read", "serializable"),
		before: oneOf(rng, "", "", "SELECT 1", "CREATE TABLE scratch ()"),
	}
	k.reset()
	s := k.open(1, "NONE", "read committed")
	defer s.Close(context.Background())
	next := oneOf(rng, oneOf(rng, k.pool.statements...)...)
	for n := oneOf(rng, 1, 1, 2, 3); len(r.a) < n; next = k.pool.near(rng, next) {
		if strings.HasPrefix(next, "SELECT") {
			continue
		}
		a := append(slices.Clone(r.a), next)
		if k.run(s, "BEGIN; "+strings.Join(a, "; ")).code == "" {
			r.a = a
		} else if len(r.a) > 0 {
			n--
		}
		exec(k.t, s, "ROLLBACK")
	}
	r.b = k.pool.near(rng, strings.Join(r.a, " "))
	return r
}

// raceResult is the result of a transaction.
type raceResult struct{ rows, code, message string }

func (r raceResult) conflict() bool { return r.code == "40001" || r.code == "40P01" }

// broken reports a lost connection, an internal error, or a wait without an end.
func (r raceResult) broken() bool {
	return r.message != "" && slices.Contains([]string{"", "XX000", "57014"}, r.code)
}

func (k raceTrack) run(s *Session, text string) raceResult {
	rows, err := s.Exec(k.t.Context(), text)
	if err == nil {
		return raceResult{rows: fmt.Sprint(rows)}
	}
	return raceResult{rows: "failed", code: SQLState(err), message: err.Error()}
}

// raceOutcome has the results of A and B, and the lines that describe the final state.
type raceOutcome struct {
	a, b  raceResult
	state []string
}

// play runs the steps of a race in an order. "a" and "b" run the statements of a transaction, and "A" and "B" commit it.
func (k raceTrack) play(r race, order string) (o raceOutcome) {
	a, b := k.open(1, "NONE", "read committed"), k.open(r.node, r.role, r.level)
	defer a.Close(context.Background())
	defer b.Close(context.Background())
	commit := func(s *Session, result *raceResult) {
		if end := k.run(s, "COMMIT"); end.code != "" {
			*result = end
		}
	}
	done := make(chan struct{})
	for _, step := range order {
		switch step {
		case 'a':
			o.a = k.run(a, "BEGIN; "+strings.Join(r.a, "; "))
		case 'A':
			commit(a, &o.a)
		case 'b':
			go func() {
				defer close(done)
				if r.before != "" {
					k.run(b, "BEGIN; "+r.before)
				}
				o.b = k.run(b, r.b)
			}()
			select {
			case <-done:
			case <-time.After(k.settle):
			}
		case 'B':
			<-done
			commit(b, &o.b)
		}
	}
	o.state = slices.Concat(exec(k.t, a, k.pool.dump)...)
	const relations = "SELECT oid::regclass FROM pg_class WHERE relkind IN ('r', 'v', 'm') AND relnamespace::regnamespace::text IN ('s', 'other', 'renamed')"
	for _, name := range exec(k.t, a, relations) {
		o.state = append(o.state, name[0]+": "+k.run(a, "SELECT r::text FROM ONLY "+name[0]+" r ORDER BY 1").rows)
	}
	slices.Sort(o.state)
	return o
}

// check runs a race, and searches for a serial order with the same outcome.
func (k raceTrack) check(r race) {
	got := k.play(r, "abAB")
	orders := []string{"aAbB", "bBaA"}
	switch {
	case got.b.conflict():
		orders, got.b.rows = []string{"aA"}, ""
	case got.a.conflict():
		orders, got.a.rows = []string{"bB"}, ""
	}
	report := fmt.Sprintf("no serial order for %#v\nA: %v\nB: %v", r, got.a, got.b)
	if got.a.broken() || got.b.broken() {
		orders = nil
	}
	for _, order := range orders {
		k.reset()
		want := k.play(r, order)
		if got.a.rows == want.a.rows && got.b.rows == want.b.rows && slices.Equal(got.state, want.state) {
			return
		}
		report += fmt.Sprintf("\norder %s\n  A: %v\n  B: %v\n  only in the race: %q\n  only in this order: %q",
			order, want.a, want.b, linesNotIn(got.state, want.state), linesNotIn(want.state, got.state))
	}
	k.t.Error(report)
}

func linesNotIn(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}
