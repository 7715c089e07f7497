package difftest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/internal/suite/soak"
)

// A round has schemaSteps statements. It compares the rows after each rowsEvery of them, and the dumps after each dumpEvery.
const schemaSteps, rowsEvery, dumpEvery = 150, 10, 75

// TestSchemaChanges runs a random sequence of schema changes and writes on populated tables, partly in transactions with savepoints
// and rollbacks (schemaforms_test.go). It compares the outcome of each statement, the rows of all relations, the rows that each
// index finds, and the output of pg_dump. A round ends at its first difference, and prints the statements that led to it.
func TestSchemaChanges(t *testing.T) {
	soak.Rounds(t, 2, func(t *testing.T, seed uint64) {
		r := &schemaRound{t: t, pair: newPair(t, fmt.Sprint("schema_changes_", seed)), generator: newGenerator(seed)}
		for _, sql := range schemaSetUp {
			require.NoError(t, r.step(r.expand(sql)), sql)
		}
		changed := 0
		for i := 1; i <= schemaSteps; i++ {
			if r.randomStep() == nil {
				changed++
			}
			if i%rowsEvery == 0 {
				r.compareRows()
			}
			if i%dumpEvery == 0 {
				r.endBlock()
				r.compareDumps()
			}
		}
		soak.Count(t, changed, "schema changes and writes")
	})
}

// schemaRound is the state of a round. PostgreSQL's catalog serves as its model of the schema.
type schemaRound struct {
	*pair
	*generator
	t *testing.T
	// script has the statements so far, without those that have failed outside of a block.
	script []string
	// table is the table of the statement that is being generated.
	table string
}

func (r *schemaRound) inBlock() bool { return r.postgres.conn.TxStatus() != 'I' }

func (r *schemaRound) endBlock() {
	if r.inBlock() {
		_ = r.step(r.pick("commit", "commit", "rollback")) // a deferred constraint may fail
	}
}

// randomStep runs a random statement, and returns its error. It leaves no block in the failed state.
func (r *schemaRound) randomStep() error {
	switch {
	case !r.inBlock() && r.chance(8):
		_ = r.step("begin; savepoint s")
	case r.inBlock() && r.chance(15):
		r.endBlock()
	case r.inBlock() && r.chance(50):
		_ = r.step(r.pick("savepoint s", "savepoint s", "savepoint s", "rollback to s"))
	}
	sql := noName
	for strings.Contains(sql, noName) || r.detachesKeyTarget(sql) {
		r.table = r.expand("<tables>")
		sql = r.expand("<statement>")
	}
	err := r.step(sql)
	if err != nil && r.inBlock() {
		_ = r.step("rollback to s")
	}
	return err
}

// noName is the result of a symbol for which no object exists.
const noName = "no_name"

var (
	schemaSymbol = regexp.MustCompile(`<([a-z]+)>`)
	schemaChoice = regexp.MustCompile(`\{([^{}]*)\}`)
)

// expand replaces the choices and symbols in a form of schemaGrammar.
func (r *schemaRound) expand(form string) string {
	for schemaChoice.MatchString(form) {
		form = schemaChoice.ReplaceAllStringFunc(form, func(s string) string { return r.pick(strings.Split(s[1:len(s)-1], "|")...) })
	}
	return schemaSymbol.ReplaceAllStringFunc(form, func(s string) string {
		switch symbol := s[1 : len(s)-1]; {
		case symbol == "t":
			return r.table
		case symbol == "new":
			return r.name("n")
		case symbol == "n":
			return fmt.Sprint(r.r.IntN(60))
		case schemaNames[symbol] == "":
			return r.expand(r.pick(schemaGrammar[symbol]...))
		default:
			names := r.ask(strings.ReplaceAll(schemaNames[symbol], "$1", "to_regclass('"+r.table+"')") + " order by 1")
			if len(names) == 0 {
				return noName
			}
			return r.pick(names...)
		}
	})
}

// ask runs a query on PostgreSQL.
func (r *schemaRound) ask(sql string) []string {
	a := r.postgres.run(r.t.Context(), sql, simple)
	require.NoError(r.t, a.err, sql)
	return a.texts()
}

// step runs a statement on both servers, and returns the error on which they agree.
func (r *schemaRound) step(sql string) error {
	err := r.agree(sql)
	if err == nil || r.inBlock() || sql == "commit" {
		r.script = append(r.script, sql)
	}
	if err == nil && dropsColumn.MatchString(sql) {
		r.ask(recountParents)
	}
	if err == nil && severalActions.MatchString(sql) && strings.Contains(sql, " virtual") {
		require.NoError(r.t, r.step(noteWithoutVirtual))
	}
	return err
}

// noteWithoutVirtual keeps virtual columns out of the log. If a statement adds such a column and also rewrites the table, PostgreSQL
// stores its values by mistake. Triggers then see these instead of NULL, and see random memory once the column has a wider type.
const noteWithoutVirtual = `create or replace function note() returns trigger language plpgsql as $$ begin insert into log values (concat(tg_name,
	tg_table_name, tg_op, to_jsonb(new) - array(select attname::text from pg_attribute where attrelid = tg_relid and attgenerated = 'v'))); return null; end $$`

var dropsColumn = regexp.MustCompile(`^alter table .* drop ([a-z]|id|n\d+)\b`)

// recountParents repairs PostgreSQL's catalog after DROP COLUMN. If a child keeps the column, its constraints and generated columns
// still count the parent that has lost them. Nobody can drop them then, pg_dump omits them, and a new type removes them silently.
const recountParents = `
	with keys as (select k.oid, conrelid, connoinherit, contype, case contype when 'c' then conname else attname end as name
		from pg_constraint k left join pg_attribute on attrelid = conrelid and attnum = conkey[1]
		where contype in ('c', 'n') and connamespace = 'public'::regnamespace),
	counts as (select k.oid, count(p.oid) as n from keys k join pg_inherits on inhrelid = k.conrelid
		left join keys p on (p.conrelid, p.contype, p.name) = (inhparent, k.contype, k.name) and not p.connoinherit group by 1)
	update pg_constraint k set coninhcount = n, conislocal = conislocal or n = 0 from counts where counts.oid = k.oid and n < coninhcount;
	with counts as (select c.attrelid as rel, c.attnum as num, count(p.attnum) as n from pg_inherits join pg_attribute c on c.attrelid = inhrelid
		left join pg_attribute p on (p.attrelid, p.attname) = (inhparent, c.attname) where c.attgenerated <> '' group by 1, 2)
	update pg_attribute set attinhcount = n, attislocal = attislocal or n = 0 from counts where (rel, num) = (attrelid, attnum) and n < attinhcount`

// postgresFaults matches the errors with which PostgreSQL refuses valid statements: a new foreign key to a child of the table, the
// drop of a former partition's key once other tables inherit from it, and a new type if a partition has its own name for NOT NULL.
// It also lets a new foreign key conflict with an internal copy of another key, such as n1_2, although it could never adopt that copy.
var postgresFaults = regexp.MustCompile(`being used by active queries|^42704 @0 constraint |cannot create not-null constraint|` +
	`enforceability conflicts with constraint "\w+_\d+"`)

// statementFaults has more such refusals. An entry applies if the error matches, and the statement has the action. In that pattern, $1 and
// $2 are the submatches of the error.
var statementFaults = []struct {
	err    *regexp.Regexp
	action string
}{
	// PostgreSQL examines the NOT NULL constraints of a new primary key before the same statement drops them.
	{regexp.MustCompile(`^42P16 @0 primary key column "(\w+)"`), `drop constraint|alter $1 drop not null`},
	{regexp.MustCompile(`^55000 @0 cannot create primary key on column "(\w+)" DETAIL: The constraint "(\w+)"`), `drop constraint $2|alter $1 drop not null`},
	// It drops a child's column together with the parent's, and runs the child's earlier actions only then.
	{regexp.MustCompile(`^42703 @0 column "(\w+)" of relation`), `alter $1 drop (default|expression) ,.* drop $1`},
	// For the same reason, CASCADE drops a child's generated column, although the statement has removed its expression.
	{regexp.MustCompile(`^42703 @0 column "(\w+)" of relation`), `alter $1 drop expression ,.* drop \w+ cascade`},
	// It rebuilds the indexes of a column by dropping them, which it forbids for a partition's part of an index.
	{regexp.MustCompile(`^2BP01 @0 cannot drop index \w+ because index`), `set expression`},
	// For a new type, it adds the NOT NULL constraints again. A child's valid one then conflicts with the new copy of the parent's invalid one.
	{regexp.MustCompile(`^55000 @0 incompatible NOT VALID constraint`), `alter \w+ type`},
	// With a new type and a new expression in one statement, it looks up a constraint that it has already dropped for the rebuild.
	{regexp.MustCompile(`^XX000 @0 cache lookup failed for (constraint|index)`), `type .* set expression|set expression .* type`},
}

// postgresFails reports whether PostgreSQL has refused a statement only through a fault of its own.
func postgresFails(sql string, err error) bool {
	text := describeError(err)
	for _, f := range statementFaults {
		if m := f.err.FindStringSubmatchIndex(text); m != nil {
			if regexp.MustCompile(` (` + string(f.err.ExpandString(nil, f.action, text, m)) + `)\b`).MatchString(sql) {
				return true
			}
		}
	}
	return postgresFaults.MatchString(text)
}

var detaches = regexp.MustCompile(`detach partition (\w+)$`)

// detachesKeyTarget reports whether a statement detaches a table that a foreign key of a partitioned table references. PostgreSQL takes the
// partitions' copies of this key for copies of a key to the parent. So it refuses if a row is referenced, and otherwise drops the copies.
func (r *schemaRound) detachesKeyTarget(sql string) bool {
	m := detaches.FindStringSubmatch(sql)
	return m != nil && len(r.ask("select 1 from pg_constraint k join pg_constraint p on (p.oid, p.confrelid) = (k.conparentid, k.confrelid) "+
		"where k.confrelid = to_regclass('"+m[1]+"')")) > 0
}

var updates = regexp.MustCompile(`^update (\w+) set (\w+) = `)

// keysLeftByUpdate returns the NOT VALID foreign keys whose columns an UPDATE in a block leaves unchanged. Such a statement cannot violate
// them. But PostgreSQL checks each row that the transaction has written before, for example when it has rewritten the table.
func (r *schemaRound) keysLeftByUpdate(sql string) []string {
	m := updates.FindStringSubmatch(sql)
	if m == nil || !r.inBlock() {
		return nil
	}
	return r.ask("select conname from pg_constraint where contype = 'f' and not convalidated and not exists (select from pg_attribute " +
		"where attrelid = conrelid and attnum = any (conkey) and (attname = '" + m[2] + "' or attgenerated <> ''))")
}

// agree is like step, but keeps the statement out of the script.
func (r *schemaRound) agree(sql string) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), statementTimeout)
	defer cancel()
	unaffected := r.keysLeftByUpdate(sql)
	want := r.postgres.run(ctx, sql, simple)
	e, refused := errors.AsType[*pgconn.PgError](want.err)
	if postgresFails(sql, want.err) || refused && e.Code == "23503" && slices.Contains(unaffected, e.ConstraintName) {
		return want.err
	}
	got := r.spanlite.run(ctx, sql, simple)
	if !sameFailure(sql, want.err, got.err) {
		r.requireSame(sql, outcomeOf(want), outcomeOf(got))
	}
	return want.err
}

func outcomeOf(a answer) []string {
	return append([]string{describeError(a.err), a.tag}, slices.Sorted(slices.Values(a.texts()))...)
}

// severalActions matches an ALTER TABLE with more than one action.
var severalActions = regexp.MustCompile(`^alter table .* , `)

// sameFailure reports whether both servers have refused a statement alike. A random statement often has several faults, and the order
// in which a server visits dependent objects, actions and rows decides which one it reports.
func sameFailure(sql string, want, got error) bool {
	var w, g *pgconn.PgError
	if !errors.As(want, &w) || !errors.As(got, &g) {
		return false
	}
	// PostgreSQL changes the definitions of all children before it reads rows. Spanlite completes one table after the other.
	invalidRow := strings.HasPrefix(g.Code, "22") || strings.HasPrefix(g.Code, "23")
	// A new type may fit neither a foreign key nor an expression that uses the column.
	misfits := map[string]bool{w.Code: true, g.Code: true}
	twoUsers := strings.Contains(sql, " type ") && misfits["42804"] && misfits["42883"]
	// PostgreSQL notices the pending events of a child only after it has accepted the change of the parent.
	busyChild := w.Code == "42809" && strings.HasSuffix(g.Message, "pending trigger events")
	return w.Code == g.Code || invalidRow || twoUsers || busyChild || severalActions.MatchString(sql) && !strings.HasPrefix(g.Code, "XX")
}

func (r *schemaRound) requireSame(what string, want, got []string) {
	same := 0
	for same < min(len(want), len(got)) && want[same] == got[same] {
		same++
	}
	if same < max(len(want), len(got)) {
		r.t.Fatalf("%s;\n-- differs after %d equal lines:\n%s\n       want %s\n        got %s\nthe statements before it:\n%s;",
			what, same, clip(want[max(0, same-3):same]), clip(want[same:]), clip(got[same:]), strings.Join(r.script, ";\n"))
	}
}

// compareRows reads each relation, and then each index. The latter query has the order and the predicate of the index.
func (r *schemaRound) compareRows() {
	queries := r.ask(`select format('select r::text from %s r', oid::regclass) from pg_class
		where relnamespace = 'public'::regnamespace and relkind in ('r', 'p', 'v', 'm') order by 1`)
	queries = append(queries, r.ask(`select format('set enable_seqscan = off; select r::text from %s r where (%s) is not null and %s order by %2$s',
		indrelid::regclass, pg_get_indexdef(indexrelid, 1, true), coalesce(pg_get_expr(indpred, indrelid), 'true'))
		from pg_index join pg_class c on c.oid = indrelid where relnamespace = 'public'::regnamespace order by 1`)...)
	if r.inBlock() {
		_ = r.step("savepoint s")
	}
	for _, sql := range slices.Compact(queries) {
		if r.agree(sql) != nil && r.inBlock() {
			_ = r.step("rollback to s")
		}
	}
	_ = r.agree("reset enable_seqscan")
}

func (r *schemaRound) compareDumps() {
	r.requireSame("pg_dump", dumpSchema(r.t, r.postgres.cfg), dumpSchema(r.t, r.spanlite.cfg))
}

// dumpSchema returns the lines that pg_dump prints for the schema of a database, without comments.
func dumpSchema(t *testing.T, cfg *pgconn.Config) []string {
	bin, err := FindPostgres()
	if err != nil {
		t.Skip(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var relayed errgroup.Group
	relayed.Go(func() error { return relayOnce(t.Context(), l, cfg) })
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "pg_dump"), "--schema-only", "--restrict-key=k",
		fmt.Sprintf("postgres://%s@%s/%s?gssencmode=disable", cfg.User, l.Addr(), cfg.Database))
	cmd.Env = append(os.Environ(), "PGPASSWORD="+cfg.Password)
	out, err := cmd.CombinedOutput()
	require.NoError(t, errors.Join(err, l.Close(), relayed.Wait()), "%s", out)
	return slices.DeleteFunc(strings.Split(string(out), "\n"), func(line string) bool { return line == "" || strings.HasPrefix(line, "--") })
}

// relayOnce connects one client to a server. The node of this process has no socket of its own.
func relayOnce(ctx context.Context, l net.Listener, cfg *pgconn.Config) error {
	from, err := l.Accept()
	if err != nil {
		return err
	}
	defer from.Close()
	network, address := pgconn.NetworkAddress(cfg.Host, cfg.Port)
	to, err := cfg.DialFunc(ctx, network, address)
	if err != nil {
		return err
	}
	var both sync.WaitGroup
	for _, ends := range [][2]net.Conn{{to, from}, {from, to}} {
		both.Go(func() {
			_, _ = io.Copy(ends[0], ends[1]) // the client reports a broken connection
			_ = ends[0].Close()
		})
	}
	both.Wait()
	return nil
}
