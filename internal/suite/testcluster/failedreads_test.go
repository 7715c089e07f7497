package testcluster

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
)

const failedReadsSchema = `CREATE TABLE a (id int PRIMARY KEY, u int UNIQUE, v int CHECK (v < 10), span int4range, EXCLUDE USING gist (span WITH &&));
	CREATE TABLE b (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY, a int REFERENCES a);
	CREATE TABLE late (id int UNIQUE DEFERRABLE); CREATE TABLE gate (id int PRIMARY KEY); INSERT INTO gate VALUES (1), (2)`

const failedReadsRows = `DELETE FROM child; DELETE FROM a; DELETE FROM b; DELETE FROM late;
	INSERT INTO a VALUES (1, 1, 1, '[1,2)'), (2, 2, 2, '[2,3)'); INSERT INTO child VALUES (1, 2); INSERT INTO late VALUES (1)`

// probe is a statement from which the client learns something about the rows.
type probe struct {
	text string
	// code is the SQLSTATE with which the statement fails, or "" if it succeeds.
	code string
	// change makes false what the client has learnt.
	change string
}

const (
	removeRow = "DELETE FROM a WHERE id = 1"
	addRow    = "INSERT INTO a VALUES (9, 9)"
)

var probes = []probe{
	{"SELECT count(*) FROM a", "", addRow},
	{"SELECT v FROM a WHERE id = 1", "", removeRow},
	{"SELECT v FROM a WHERE id = 9", "", addRow},
	{"SELECT v FROM a WHERE u = 1", "", "UPDATE a SET v = 5 WHERE id = 1"},
	{"SELECT v FROM a WHERE id = 1 FOR UPDATE", "", removeRow},
	{"SELECT v FROM a WHERE u = 9 FOR SHARE", "", addRow},
	{"SELECT v FROM a JOIN child ON a = a.id", "", "DELETE FROM child"},
	{"UPDATE a SET v = v + 1 WHERE id = 1", "", removeRow},
	{"UPDATE a SET v = v + 1", "", addRow},
	{"DELETE FROM a WHERE id = 9", "", addRow},
	{"INSERT INTO a VALUES (1) ON CONFLICT DO NOTHING", "", removeRow},
	{"INSERT INTO a VALUES (5, 1) ON CONFLICT (u) DO UPDATE SET v = 3", "", removeRow},
	{"MERGE INTO a USING (VALUES (9)) s (id) ON a.id = s.id WHEN MATCHED THEN DELETE", "", addRow},
	{"INSERT INTO child VALUES (2, 1)", "", removeRow},
	{"INSERT INTO a VALUES (1)", "23505", removeRow},
	{"INSERT INTO a VALUES (5, 1)", "23505", removeRow},
	{"INSERT INTO a SELECT -g FROM generate_series(-1, 40) g", "23505", removeRow},
	{"INSERT INTO a SELECT 100 + g, -g FROM generate_series(40, -1, -1) g", "23505", removeRow},
	{"UPDATE a SET u = 1 WHERE id = 2", "23505", removeRow},
	{"INSERT INTO late VALUES (1)", "23505", "DELETE FROM late"},
	{"INSERT INTO a VALUES (5, 5, 5, '[1,2)')", "23P01", removeRow},
	{"INSERT INTO child VALUES (2, 9)", "23503", addRow},
	{"DELETE FROM a WHERE id = 2", "23503", "DELETE FROM child"},
	{"UPDATE a SET v = v + 9 WHERE id = 1", "23514", removeRow},
	{"SELECT 1 / (v - 1) FROM a", "22012", removeRow},
	{"SELECT id FROM a WHERE 1 / (v - 1) > 0", "22012", removeRow},
	{"SELECT sum(1 / (v - 1)) FROM a", "22012", removeRow},
	{"SELECT (SELECT id FROM a)", "21000", removeRow},
}

// failure is a way in which a function fails after a probe that has succeeded.
type failure struct{ set, text, code string }

const passGate = "PERFORM FROM gate WHERE id = 1 FOR UPDATE"

var failures = []failure{
	{"SELECT", "RAISE 'no'", "P0001"},
	{"SET LOCAL lock_timeout = 1000", passGate, "55P03"},
	{"SET LOCAL statement_timeout = 1000", passGate, "57014"},
	{"SELECT", passGate, "40P01"},
}

// TestFailedReads checks that SERIALIZABLE counts the reads of work that has failed.
//
// An error tells the client something: a duplicate key shows that a row exists. So do the notices of a function that later times out. The
// client can recover from the error and write what it has learnt. Each case is therefore a write skew:
//
//	A: a probe reads a, and fails; A recovers
//	B: reads b, changes what the probe has read, and commits
//	A: writes b, and must fail with 40001
//
// The test draws the probe, the failure, the recovery, and the settings that decide where the statement runs and whether its writes spill.
// In some cases B changes nothing. A must then commit.
func TestFailedReads(t *testing.T) {
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		Simulate(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			c, admin := startAway(t, failedReadsSchema, map[string]int{"child": 1 + rng.IntN(3), "gate": 2 + rng.IntN(2)})
			for range 100 {
				a, b := connect(t, c, 1+rng.IntN(2)), connect(t, c, 1+rng.IntN(3))
				exec(t, admin, failedReadsRows)
				checkFailedRead(t, rng, admin, a, b)
				a.Close(t.Context())
				b.Close(t.Context())
			}
		})
	})
}

// checkFailedRead draws and runs one case of TestFailedReads.
func checkFailedRead(t *testing.T, rng *rand.Rand, admin, a, b *Session) {
	p, f := probes[rng.IntN(len(probes))], failures[rng.IntN(len(failures))]
	if p.code != "" {
		f = failure{"SELECT", "NULL", p.code}
	}
	body, text, want := fmt.Sprintf("EXECUTE $q$%s$q$; %s;", p.text, f.text), "SELECT probe()", f.code
	if p.text[0] != 'S' {
		body = p.text + "; " + f.text + ";"
	} else if rng.IntN(2) == 0 {
		body = fmt.Sprintf("FOR r IN %s LOOP END LOOP; %s;", p.text, f.text)
	}
	switch recovery := rng.IntN(3); {
	case recovery == 0 && f.code != "57014": // no handler runs after a statement_timeout
		body, want = body+" EXCEPTION WHEN SQLSTATE '"+f.code+"' THEN", ""
	case recovery == 1 && p.code != "":
		text = p.text
	}
	exec(t, admin, "CREATE OR REPLACE FUNCTION probe() RETURNS void LANGUAGE plpgsql AS $$ DECLARE r record; BEGIN "+body+" END $$")
	settings := fmt.Sprintf("SET spanlite.remote_execution = %s; SET spanlite.fast_paths = %t; SET spanlite.write_buffer_keys = %s",
		[]string{"off", "always", "DEFAULT"}[rng.IntN(3)], rng.IntN(4) > 0, []string{"3", "DEFAULT"}[rng.IntN(2)])
	described := fmt.Sprintf("%s\n%s\n%s\nprobe(): %s", settings, f.set, text, body)

	exec(t, a, settings)
	exec(t, b, "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM gate WHERE id = 1 FOR UPDATE")
	exec(t, a, "BEGIN ISOLATION LEVEL SERIALIZABLE; "+f.set+"; SAVEPOINT s; SELECT FROM gate WHERE id = 2 FOR UPDATE")
	_, probed := begun(t, a, text)
	passed := func() string { return "" }
	if f.code == "40P01" {
		_, passed = begun(t, b, "SELECT FROM gate WHERE id = 2 FOR UPDATE")
	}
	if want == "" {
		want = "SELECT 1"
	}
	got := probed()
	if f.code == "40P01" && got == "SELECT 1" { // B was the victim, and A rolls back a function that has succeeded
		want = got
	}
	require.Equal(t, want, got, described)
	exec(t, a, "ROLLBACK TO s")
	passed()
	exec(t, b, "ROLLBACK")

	want, change := "40001", p.change
	if rng.IntN(5) == 0 {
		want, change = "", "SELECT"
	}
	waits, changed := begun(t, b, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM b; "+change+"; COMMIT")
	require.False(t, waits, described)
	require.Equal(t, "COMMIT", changed(), described)
	_, err := a.Exec(t.Context(), "INSERT INTO b VALUES (1); COMMIT")
	require.Equal(t, want, SQLState(err), "%s\nB: %s", described, change)
}
