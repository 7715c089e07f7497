package crashtest

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
)

// This file generates transactions with DML, DDL and savepoints, for the tests of logical replication.

// changeSchema has the tables of the transactions. The ledger has no key and only grows, so it shows each gap and duplicate. A
// subscriber also needs the column item.extra.
const changeSchema = `CREATE TYPE mood AS ENUM ('calm', 'busy');
CREATE TABLE item (k int PRIMARY KEY, u int NOT NULL UNIQUE, v varchar(20), n int, m mood);
CREATE TABLE piece (k int PRIMARY KEY, item int REFERENCES item ON DELETE CASCADE ON UPDATE CASCADE, v text);
CREATE TABLE booking (k int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
CREATE TABLE ledger (n int);
CREATE TABLE note (k int, v text);
ALTER TABLE note REPLICA IDENTITY FULL;
CREATE TABLE tree (k int PRIMARY KEY, v text) PARTITION BY RANGE (k);
CREATE TABLE tree_low PARTITION OF tree FOR VALUES FROM (0) TO (10);
CREATE TABLE tree_high (v text, k int NOT NULL);
ALTER TABLE tree ATTACH PARTITION tree_high FOR VALUES FROM (10) TO (100);
CREATE FUNCTION note_booking() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO note VALUES (new.k, tg_when); RETURN new; END$$;
CREATE TRIGGER early BEFORE UPDATE ON booking FOR EACH ROW EXECUTE FUNCTION note_booking();
CREATE TRIGGER late AFTER INSERT ON booking FOR EACH ROW EXECUTE FUNCTION note_booking()`

// In these statements, #20 stands for a random number below 20, and @ for one such number that is the same in the whole statement.
// A statement that begins with * may change several rows in any order. Statements may fail.
var (
	rowChanges = []string{
		"INSERT INTO item (k, u, v, n) VALUES (@, #1000, 'v#99', #99) ON CONFLICT DO NOTHING",
		"INSERT INTO item (k, u, m) VALUES (#20, #1000, enum_first(NULL::mood)), (#20, #1000, enum_last(NULL::mood)) ON CONFLICT DO NOTHING",
		"INSERT INTO item (k, u) VALUES (@, #1000) ON CONFLICT (k) DO UPDATE SET n = #99, u = excluded.u",
		"INSERT INTO item (k, u) VALUES (100 + @, -1 - @); DELETE FROM item WHERE k = 100 + @",
		"UPDATE item SET v = 'w#99' WHERE k = @",
		"UPDATE item SET n = n WHERE k = @",
		"UPDATE item SET u = #1000, v = NULL WHERE k = @",
		"*UPDATE item SET k = #20 WHERE k = @",
		"*UPDATE item SET n = #99 WHERE k % 4 = #4",
		"*DELETE FROM item WHERE k = @",
		"MERGE INTO item USING (VALUES (@)) s (k) ON item.k = s.k WHEN MATCHED THEN UPDATE SET n = #99 WHEN NOT MATCHED THEN INSERT (k, u) VALUES (s.k, #1000)",
		"INSERT INTO piece SELECT #40, k, 'p#99' FROM item WHERE k = @ ON CONFLICT DO NOTHING",
		"*WITH gone AS (DELETE FROM piece WHERE k < #8 RETURNING k) INSERT INTO note SELECT k, 'gone' FROM gone",
		"INSERT INTO booking VALUES (#8, int4range(@, @ + 2)) ON CONFLICT DO NOTHING",
		"UPDATE booking SET during = int4range(@, @ + 1) WHERE k = #8",
		"DELETE FROM booking WHERE k = #8",
		"INSERT INTO note VALUES (#20, 'it''s #3'), (#20, NULL)",
		"*UPDATE note SET v = 'x#9' WHERE k = @",
		"*DELETE FROM note WHERE k % 3 = #3",
		"INSERT INTO tree VALUES (@, 't#99') ON CONFLICT DO NOTHING",
		"UPDATE tree SET v = 'u#99' WHERE k = @",
		"UPDATE tree SET k = #20 WHERE k = @",
		"DELETE FROM tree WHERE k = @",
		"DO $$BEGIN INSERT INTO note VALUES (@, 'try'); PERFORM 1 / #2; EXCEPTION WHEN division_by_zero THEN INSERT INTO note VALUES (@, 'caught'); END$$",
		"SELECT pg_logical_emit_message(true, 'note', 'm#99')" + afterMessage,
	}
	// The subscriber needs no change of its own schema to follow these.
	harmlessSchemaChanges = []string{
		"ALTER TABLE item ALTER n TYPE bigint",
		"ALTER TABLE item ALTER n TYPE int",
		"ALTER TABLE item ALTER v TYPE varchar(2#10)",
		"ALTER TABLE item ADD IF NOT EXISTS extra int DEFAULT #9",
		"ALTER TABLE item DROP IF EXISTS extra",
		"ALTER TABLE item REPLICA IDENTITY FULL",
		"ALTER TABLE item REPLICA IDENTITY DEFAULT",
		"CREATE INDEX IF NOT EXISTS item_n ON item (n)",
		"DROP INDEX IF EXISTS item_n",
		"TRUNCATE note",
		"TRUNCATE item RESTART IDENTITY CASCADE",
		"TRUNCATE tree, booking",
		"TRUNCATE tree_high",
		"ALTER TABLE tree DETACH PARTITION tree_low; INSERT INTO tree_low VALUES (#10, 'apart') ON CONFLICT DO NOTHING; " +
			"ALTER TABLE tree ATTACH PARTITION tree_low FOR VALUES FROM (0) TO (10); UPDATE tree SET v = 'back' WHERE k = #10",
		"TRUNCATE note; INSERT INTO note SELECT 100 + g, repeat('b', 40) FROM generate_series(1, (#10 / 9) * 1200) g; TRUNCATE note",
	}
	otherSchemaChanges = []string{
		"ALTER TABLE item REPLICA IDENTITY USING INDEX item_u_key",
		"ALTER TYPE mood RENAME VALUE 'calm' TO 'quiet'",
		"ALTER TYPE mood RENAME VALUE 'quiet' TO 'calm'",
		"ALTER TABLE note RENAME v TO w; INSERT INTO note VALUES (@, 'renamed'); ALTER TABLE note RENAME w TO v",
		"ALTER TABLE booking RENAME TO plan; DELETE FROM plan WHERE k = #8; ALTER TABLE plan RENAME TO booking",
		"DROP TABLE IF EXISTS draft; CREATE TABLE draft AS SELECT g AS k FROM generate_series(1, #3) g",
		"CREATE TABLE IF NOT EXISTS draft (k int); INSERT INTO draft (k) VALUES (@)",
		"INSERT INTO draft (k) VALUES (@); DROP TABLE IF EXISTS former; ALTER TABLE draft RENAME TO former; CREATE TABLE draft (v text, k int)",
		"ALTER TABLE draft ALTER k TYPE text USING 'k' || k; INSERT INTO draft (k) VALUES ('text'); DROP TABLE draft",
		"CREATE TYPE shade AS ENUM ('s#9'); CREATE TABLE brief (s shade); INSERT INTO brief VALUES (enum_first(NULL::shade)); DROP TABLE brief; DROP TYPE shade",
		"ALTER TABLE note SET UNLOGGED; INSERT INTO note VALUES (@, 'unseen'); ALTER TABLE note SET LOGGED",
		"ALTER PUBLICATION chosen SET TABLE tree, booking WHERE (k > #8)",
		"ALTER PUBLICATION chosen SET TABLE piece (k, v), note, tree_high",
		"ALTER PUBLICATION chosen SET (publish = 'update, truncate')",
		"ALTER PUBLICATION chosen SET (publish = 'insert, update, delete, truncate')",
	}
)

// anyOrder is the prefix of the messages around changes that have no defined order.
const anyOrder = "any order"

// afterMessage follows a message in the same subtransaction. PostgreSQL gives a message the position of the next record of its log. If
// this is a change of another subtransaction, it may deliver the two in the wrong order.
const afterMessage = "; INSERT INTO ledger VALUES (0)"

// changeGenerator runs random transactions.
type changeGenerator struct {
	rng           *rand.Rand
	schemaChanges []string
	// prepares lets some transactions commit in two phases.
	prepares bool
	// exec runs statements, and reports whether they have succeeded.
	exec func(text string) bool
}

var randomNumber = regexp.MustCompile(`#\d+`)

// statement returns a random change, and reports whether it changes the schema.
func (g *changeGenerator) statement() (_ string, alters bool) {
	list := rowChanges
	if alters = g.rng.IntN(6) == 0; alters {
		list = g.schemaChanges
	}
	text := strings.ReplaceAll(list[g.rng.IntN(len(list))], "@", strconv.Itoa(g.rng.IntN(20)))
	text = randomNumber.ReplaceAllStringFunc(text, func(s string) string {
		limit, _ := strconv.Atoi(s[1:])
		return strconv.Itoa(g.rng.IntN(limit))
	})
	if rest, ok := strings.CutPrefix(text, "*"); ok {
		return fmt.Sprintf("SELECT pg_logical_emit_message(true, '%s', 'begin'); %s; SELECT pg_logical_emit_message(true, '%[1]s', 'end')", anyOrder, rest) + afterMessage, alters
	}
	return text, alters
}

// transaction runs one transaction. After an error, it returns to the last savepoint, or rolls back.
func (g *changeGenerator) transaction() {
	altered := false
	change := func() bool {
		text, alters := g.statement()
		altered = altered || alters
		return g.exec(text)
	}
	if g.rng.IntN(5) == 0 {
		change()
		return
	}
	level := []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}[g.rng.IntN(3)]
	g.exec("BEGIN ISOLATION LEVEL " + level)
	savepoints := 0
	for range 1 + g.rng.IntN(8) {
		switch n := g.rng.IntN(10); {
		case n < 2:
			savepoints++
			g.exec(fmt.Sprint("SAVEPOINT s", savepoints))
		case n == 2 && savepoints > 0:
			savepoints = 1 + g.rng.IntN(savepoints)
			g.exec(fmt.Sprint("ROLLBACK TO s", savepoints))
		case n == 3 && savepoints > 0:
			g.exec(fmt.Sprint("RELEASE s", savepoints))
			savepoints--
		case change():
		case savepoints == 0 || !g.exec(fmt.Sprint("ROLLBACK TO s", savepoints)):
			g.exec("ROLLBACK")
			return
		}
	}
	if g.rng.IntN(4) > 0 {
		g.exec(fmt.Sprintf("INSERT INTO ledger VALUES (%d)", g.rng.Int32()))
	}
	switch n := g.rng.IntN(20); {
	case n == 0:
		g.exec("ROLLBACK")
	case n == 1 && g.prepares && !(altered && level == "SERIALIZABLE"): // PREPARE refuses this (docs/known-faults.md)
		if g.exec("PREPARE TRANSACTION 'p'") {
			g.exec([]string{"COMMIT", "COMMIT", "ROLLBACK"}[g.rng.IntN(3)] + " PREPARED 'p'")
		}
	default:
		g.exec("COMMIT")
	}
}
