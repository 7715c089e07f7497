package testcluster

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// This file creates random schemas that combine constraints, and runs random DML and DDL on them concurrently. Statements may fail,
// but they must leave rows that satisfy all constraints and indexes. The check of 'spanlite debug check' is the judge.
//
//	parent   has a key of two columns, which child and counter reference. It may be partitioned.
//	child    has the other constraints, search indexes, triggers and rules. It may be partitioned.
//	leaf     references child and itself.
//	counter  has rows that change their keys and partitions, but are never deleted. Each counts its committed increments.
//	         Further rows make it so large that changes of its types run online.
//	ticket   has a deferrable primary key.
//	booking  has a temporal primary key, which stay references.
//
// A subscriber with the same keys follows the tables that no schema change reshapes. It must arrive at the same rows.

const (
	constraintWorkers    = 4
	constraintStatements = 80 // for each worker and round
	counterRows          = 3
	ballastRows          = 1000
)

// TestConstraints tests one schema in each round. Every other round has three nodes.
func TestConstraints(t *testing.T) {
	soak.Rounds(t, 5, func(t *testing.T, seed uint64) {
		c := cluster.Start(t, cluster.Options{Nodes: 3 - 2*int(seed%2)})
		soak.Count(t, int(constraintRound(t, c, seed)), "transactions")
	})
}

// constraintRound tests one schema, and returns the number of committed transactions.
func constraintRound(t *testing.T, c *cluster.Cluster, seed uint64) int64 {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	admin := connectTo(t, c, 1, "defaultdb")
	defer admin.Close(ctx)
	exec(t, admin, "create database round")
	s := connectTo(t, c, 1, "round")
	defer s.Close(ctx)
	g := newSchemaGenerator(rand.New(rand.NewPCG(seed, 0)), keyTypes[seed%uint64(len(keyTypes))])
	schema := g.schema()
	for _, text := range schema {
		exec(t, s, text)
	}
	exec(t, admin, "create database follower template round")
	follower := connectTo(t, c, c.Nodes(), "follower")
	defer follower.Close(ctx)
	exec(t, follower, "drop table parent, child cascade") // with the foreign keys that refer to them
	exec(t, s, "create publication followed for table progress, "+strings.Join(followedTables, ", "))
	exec(t, follower, fmt.Sprintf("create subscription s connection '%s' publication followed with (copy_data = false, disable_on_error)", overLoopback(t, c, "round")))

	var run constraintRun
	var workers sync.WaitGroup
	for w := range constraintWorkers {
		own, s := g, connectTo(t, c, 1+w%c.Nodes(), "round")
		own.Rand = rand.New(rand.NewPCG(seed, uint64(w+1)))
		workers.Go(func() {
			defer s.Close(ctx)
			run.work(ctx, s, own, w == 0)
		})
	}
	workers.Wait()

	problems := slices.Concat(run.problems, compareFollower(t, s, follower), verify(ctx, t, c))
	counts, err := s.Exec(ctx, "select n from counter where tag >= 0 order by tag")
	require.NoError(t, err)
	var want [][]string
	for i := range run.increments {
		want = append(want, []string{fmt.Sprint(run.increments[i].Load())})
	}
	if !slices.EqualFunc(want, counts, slices.Equal) {
		problems = append(problems, fmt.Sprintf("the counters are %v instead of %v", counts, want))
	}
	if len(problems) > 0 {
		t.Errorf("seed %d, %d nodes:\n%s\n\nschema:\n%s;\n\nschema changes:\n%s", seed, c.Nodes(), strings.Join(problems, "\n"),
			strings.Join(schema, ";\n"), strings.Join(run.changes, "\n"))
	}
	return run.committed.Load()
}

var followedTables = []string{"ticket", "booking", "stay", "leaf", "counter"}

// compareFollower waits until the subscriber has all changes or has failed, and returns the differences between the databases.
func compareFollower(t *testing.T, publisher, follower *Session) (problems []string) {
	exec(t, publisher, "insert into progress default values")
	within(t, time.Minute, func() bool {
		return exec(t, follower, "select exists (table progress) or not subenabled from pg_subscription")[0][0] == "t"
	})
	if len(exec(t, follower, "table progress")) == 0 {
		return []string{fmt.Sprint("the subscriber has failed: ", exec(t, follower, "select error from spanlite_jobs where error <> ''"))}
	}
	for _, table := range followedTables {
		query := fmt.Sprintf(`select r::text collate "C" from %s r order by 1`, table)
		if want, got := exec(t, publisher, query), exec(t, follower, query); !slices.EqualFunc(want, got, slices.Equal) {
			problems = append(problems, fmt.Sprintf("the subscriber has %.20v in %s instead of %.20v", got, table, want))
		}
	}
	return problems
}

// overLoopback returns a connection string for a database on node 1. A subscription cannot use the simulated network, so its
// connections are forwarded from a real port.
func overLoopback(t *testing.T, c *cluster.Cluster, database string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	cfg, ctx := ConnConfig(c, 1, database), t.Context()
	var forwarders sync.WaitGroup
	t.Cleanup(forwarders.Wait)
	context.AfterFunc(ctx, func() { listener.Close() })
	forward := func(from, to net.Conn) {
		defer context.AfterFunc(ctx, func() { from.Close() })()
		_, _ = io.Copy(to, from) // an error is the end of the connection
		to.Close()
	}
	forwarders.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			node, err := cfg.DialFunc(ctx, "tcp", net.JoinHostPort(cfg.Host, strconv.Itoa(int(cfg.Port))))
			if err != nil {
				client.Close()
				continue
			}
			forwarders.Go(func() { forward(client, node) })
			forwarders.Go(func() { forward(node, client) })
		}
	})
	return fmt.Sprintf("postgresql://%s@%s/%s?sslmode=disable", cfg.User, listener.Addr(), database)
}

// constraintRun collects what the workers of a round have seen.
type constraintRun struct {
	increments [counterRows]atomic.Int64
	committed  atomic.Int64
	// changes are the schema changes with their outcomes. Only one worker makes them.
	changes []string

	mu       sync.Mutex
	problems []string
}

// work runs random transactions. If migrates is true, some of them are schema changes.
func (r *constraintRun) work(ctx context.Context, s *Session, g schemaGenerator, migrates bool) {
	r.exec(ctx, s, fmt.Sprintf("set spanlite.fast_paths = %t; set default_transaction_isolation = '%s'",
		g.IntN(4) > 0, g.oneOf("read committed", "read committed", "repeatable read", "serializable")))
	for range constraintStatements {
		if migrates && g.IntN(3) == 0 {
			text := g.schemaChange()
			r.changes = append(r.changes, fmt.Sprintf("%s: %t", text, r.exec(ctx, s, text)))
			continue
		}
		var counted []int
		next := func() string {
			if g.IntN(5) > 0 {
				return g.change()
			}
			tag := g.IntN(counterRows)
			counted = append(counted, tag)
			return fmt.Sprintf("update counter set n = n + 1 where tag = %d", tag)
		}
		ok := false
		if g.IntN(2) == 0 {
			ok = r.exec(ctx, s, next())
		} else {
			ok = r.exec(ctx, s, "begin") && r.exec(ctx, s, next()) && r.attempt(ctx, s, g) && r.exec(ctx, s, next()) && r.exec(ctx, s, "commit")
		}
		if s.InTransaction() {
			r.exec(ctx, s, "rollback")
		}
		if ok {
			r.committed.Add(1)
			for _, tag := range counted {
				r.increments[tag].Add(1)
			}
		}
	}
}

// attempt runs a statement in a savepoint, to which it sometimes rolls back. It reports whether the transaction can continue.
func (r *constraintRun) attempt(ctx context.Context, s *Session, g schemaGenerator) bool {
	return r.exec(ctx, s, "savepoint s") && (r.exec(ctx, s, g.change()) && g.IntN(4) > 0 || r.exec(ctx, s, "rollback to s"))
}

// expectedErrors are the prefixes of the SQLSTATEs with which random statements may fail: violations, conflicts, and schema changes
// that do not fit the present schema.
var expectedErrors = []string{"21000", "23", "27000", "2BP01", "40001", "40P01", "42701", "42703", "42704", "42710", "42804", "42809", "42P01", "42P07", "55"}

// exec runs a statement, and reports whether it has succeeded.
func (r *constraintRun) exec(ctx context.Context, s *Session, text string) bool {
	_, err := s.Exec(ctx, text)
	if err != nil && !slices.ContainsFunc(expectedErrors, func(prefix string) bool { return strings.HasPrefix(SQLState(err), prefix) }) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.problems = append(r.problems, fmt.Sprintf("%s: %v", text, err))
	}
	return err == nil
}

// keyType is a type for the columns of the referenced key. Its few values are empty, prefixes of each other, or equal with different
// representations.
type keyType struct {
	name   string
	values []string
}

var keyTypes = []keyType{
	{"bytea", []string{`'\x'`, `'\x00'`, `'\x0000'`, `'\x01'`}},
	{"text", []string{`''`, `'a'`, `'aa'`, `'b'`}},
	{"int", []string{"0", "1", "256", "-1"}},
	{"numeric", []string{"0", "1.0", "1.00", "2"}},
	{"text collate ci", []string{`''`, `'a'`, `'A'`, `'b'`}},
}

// schemaGenerator makes the schema of a round, and statements for it.
type schemaGenerator struct {
	*rand.Rand
	key keyType
	// partitioned says which tables have partitions.
	partitioned struct{ parent, child, counter bool }
}

func newSchemaGenerator(r *rand.Rand, key keyType) schemaGenerator {
	g := schemaGenerator{Rand: r, key: key}
	g.partitioned.parent, g.partitioned.child, g.partitioned.counter = r.IntN(2) == 0, r.IntN(2) == 0, r.IntN(2) == 0
	return g
}

func (g schemaGenerator) oneOf(texts ...string) string { return texts[g.IntN(len(texts))] }

// fill replaces each placeholder in a text by a new random value: ? by a key value, ?null by such a value or NULL, and #n by a
// number below n.
func (g schemaGenerator) fill(text string) string {
	var b strings.Builder
	for text != "" {
		switch {
		case strings.HasPrefix(text, "?null"):
			b.WriteString(g.oneOf("null::"+g.key.name, g.fill("?"), g.fill("?"), g.fill("?"), g.fill("?")))
			text = text[len("?null"):]
		case text[0] == '?':
			b.WriteString("(" + g.oneOf(g.key.values...) + ")::" + g.key.name)
			text = text[1:]
		case text[0] == '#':
			rest := strings.TrimLeft(text[1:], "0123456789")
			n, _ := strconv.Atoi(text[1 : len(text)-len(rest)])
			b.WriteString(strconv.Itoa(g.IntN(n)))
			text = rest
		default:
			b.WriteByte(text[0])
			text = text[1:]
		}
	}
	return b.String()
}

// reference returns the options of a foreign key.
func (g schemaGenerator) reference() string {
	action := func() string {
		return g.oneOf("cascade", "cascade", "set null", "set default", "restrict", "no action")
	}
	return g.oneOf("", "", " match full") + " on delete " + action() + " on update " + action() +
		g.oneOf("", "", " deferrable", " deferrable initially deferred")
}

func (g schemaGenerator) schema() []string {
	all := []string{"create extension vector", "create extension btree_gist", "create table audit(id int)", "create table progress()",
		"create function same(n numeric) returns numeric immutable return n",
		"create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)"}
	table := func(name, columns string, partitioned bool, column string, bounds ...string) {
		if !partitioned {
			all = append(all, fmt.Sprintf("create table %s(%s)", name, columns))
			return
		}
		all = append(all, fmt.Sprintf("create table %s(%s) partition by list (%s)", name, columns, column))
		for i, values := range bounds {
			all = append(all, fmt.Sprintf("create table %s%d partition of %[1]s for values in (%[3]s)", name, i+1, values))
		}
	}
	key := fmt.Sprintf("a %s, b %[1]s", g.key.name)
	table("parent", key+", n int, primary key (a, b)", g.partitioned.parent, "a", g.key.values[0], strings.Join(g.key.values[1:], ", "))
	table("child", "id int, part int, "+key+", u int, words text, during int4range, e vector(2), primary key (id, part), "+
		"constraint up foreign key (a, b) references parent"+g.reference(), g.partitioned.child, "part", "0", "1")
	table("counter", "id int, part int, tag int, n int, "+key+", primary key (id, part), "+
		"foreign key (a, b) references parent on delete set null on update cascade", g.partitioned.counter, "part", "0", "1")
	all = append(all, "create table leaf(id int primary key, child int, part int, next int references leaf"+g.reference()+
		", foreign key (child, part) references child"+g.reference()+")",
		"create table ticket(k "+g.key.name+" primary key deferrable"+g.oneOf("", " initially deferred")+", n int)",
		"alter table ticket replica identity full",
		"create table booking(room int, during int4range, code int unique, primary key (room, during without overlaps))",
		"create table stay(id int primary key, room int, during int4range, foreign key (room, period during) references booking"+
			g.oneOf("", " deferrable initially deferred")+")",
		"insert into booking values (0, '[0,3)', 0), (0, '[3,)', 1), (1, '[0,)', 2)",
		"create function adjust() returns trigger language plpgsql as 'begin new.u = new.u / 2 * 2; return new; end'",
		"create function note() returns trigger language plpgsql as 'begin insert into audit values (1); return null; end'",
		"create function renumber(int) returns int language plpgsql as 'begin update child set u = (u + 5) % 12 where id = $1; return $1; end'",
		"create function disown(int) returns int language sql as 'delete from child where id = $1 returning id'",
		fmt.Sprintf("insert into counter select i, 0, i, 0 from generate_series(0, %d) i", counterRows-1))
	if !g.partitioned.counter {
		all = append(all, fmt.Sprintf("insert into counter select -i, 0, -i, 0 from generate_series(1, %d) i", ballastRows))
	}
	for _, extra := range g.extras() {
		if g.IntN(3) == 0 {
			all = append(all, extra.add)
		}
	}
	for range 8 {
		all = append(all, g.fill("insert into parent values (?, ?, 0) on conflict do nothing"))
	}
	return all
}

// extra is an object that a schema may have from the start, and that schema changes add and drop.
type extra struct{ add, drop string }

func (g schemaGenerator) extras() []extra {
	index := func(name, kind, definition string) extra {
		return extra{"create " + kind + " " + name + " on " + definition, "drop index " + name}
	}
	constraint := func(table, name, definition string) extra {
		return extra{"alter table " + table + " add constraint " + name + " " + definition, "alter table " + table + " drop constraint " + name}
	}
	rows := "child" // the table that has rows itself
	if g.partitioned.child {
		rows = "child1"
	}
	return []extra{
		index("by_key", "index", "child (a, b)"),
		index("by_tag", "index", "counter (tag) include (n)"),
		index("by_next", "index", "leaf (next desc)"),
		index("partial", "unique index", rows+" (a, u) where u > 3"),
		index("computed", "index", "child ((u % 3), length(words))"),
		index("by_word", "index", "child using gin (to_tsvector('simple', words))"),
		index("by_range", "index", "child using gist (during)"),
		index("nearest", "index", "child using hnsw (e vector_l2_ops)"),
		constraint("child", "one_u", "unique "+g.oneOf("", "nulls not distinct ")+"(u, b, part)"+g.oneOf("", " deferrable initially deferred")),
		constraint(rows, "no_overlap", "exclude using gist (a with =, during with &&)"+g.oneOf("", " deferrable", " deferrable initially deferred")),
		constraint("child", "small", "check (u < 11)"),
		constraint("child", "swapped", "foreign key (b, a) references parent"+g.reference()),
		{"create trigger adjust before insert or update on child for each row execute function adjust()", "drop trigger adjust on child"},
		{"create trigger note after update or delete on child for each row execute function note()", "drop trigger note on child"},
		{"create rule note as on delete to leaf do also insert into audit values (old.id)", "drop rule note on leaf"},
		{"alter table child add column added int default 1", "alter table child drop column added"},
		{"alter table child alter u set not null", "alter table child alter u drop not null"},
	}
}

func (g schemaGenerator) schemaChange() string {
	extras := g.extras()
	switch e := extras[g.IntN(len(extras))]; g.IntN(9) {
	case 0, 1, 2:
		return e.add
	case 3:
		return e.drop
	case 4:
		return "alter table counter alter " + g.oneOf("id", "tag", "n") + " type " + g.oneOf("int", "bigint", "numeric")
	}
	concurrently := g.oneOf("", " concurrently")
	changes := []string{
		"create index" + concurrently + " on leaf (child, part)",
		"create unique index" + concurrently + " on leaf (next) where next > 5",
		"create unique index" + concurrently + " on leaf (same(next)) where same(next) > 5",
		"create index" + concurrently + " on leaf (same(child), part)",
		"reindex table" + concurrently + " leaf",
		"alter table child drop constraint up",
		"alter table child add constraint up foreign key (a, b) references parent" + g.reference(),
		"alter table leaf add constraint ordered check (next <> id) not valid",
		"alter table leaf validate constraint ordered",
		"alter table child alter words type " + g.oneOf("text", "varchar(20)"),
		"alter table parent alter n type " + g.oneOf("int", "bigint"),
		"truncate child cascade",
	}
	if g.partitioned.parent {
		changes = append(changes, "alter table parent detach partition parent1"+concurrently, "alter table parent detach partition parent1"+concurrently,
			"alter table parent attach partition parent1 for values in ("+g.key.values[0]+")")
	}
	if g.partitioned.child {
		changes = append(changes, "alter table child detach partition child2"+concurrently, "alter table child attach partition child2 for values in (1)")
	}
	return g.oneOf(changes...)
}

// change returns a random statement that writes.
func (g schemaGenerator) change() string {
	const (
		columns = "(id, part, a, b, u, words, during, e)"
		rest    = "#12, 'w#4 w#4', int4range(#6, 6 + #2), '[#3,#3]'"
		row     = "(#20, #2, ?null, ?null, " + rest + ")"
	)
	// Two rows with exchanged key values differ only in where the first value ends.
	a, b := g.fill("?null"), g.fill("?")
	exchanged := fmt.Sprintf("(#20, #2, %s, %s, %s), (#20, #2, %[2]s, %[1]s, %[3]s)", a, b, rest)
	return g.fill(g.oneOf(
		"insert into parent values (?, ?, 0)",
		"insert into parent values (?, ?, 0) on conflict (a, b) do update set n = parent.n + 1",
		"update parent set a = ? where a = ? and b = ?",
		"update parent set b = ?, n = n + 1 where a = ? and b = ?",
		"delete from parent where a = ? and b = ?",
		"delete from parent where a = ? and n > #3",
		"insert into child"+columns+" values "+row,
		"insert into child"+columns+" values "+row+", "+row,
		"insert into child"+columns+" values "+exchanged,
		"insert into child"+columns+" select #20, #2, a, b, "+rest+" from parent order by a, b offset #6 limit 1",
		"insert into child"+columns+" select #20, #2, a, b, "+rest+" from parent order by b, a offset #6 limit 1",
		"update child set a = ?null, b = ?null where id = #20",
		"update child set u = #12, words = 'w#4', e = '[#3,#3]' where id = #20 and part = #2",
		"update child set u = u + 1, during = int4range(#6, 6) where id % 5 = #5",
		"update child set id = #20, part = #2 where id = #20",
		"update child set during = int4range(#3, 6) where id < 10; update child set id = id + 10 where id < 10",
		"delete from child where id = #20 and part = #2",
		"delete from child where u = #12",
		"with gone as (delete from child where id = #20 returning *) insert into child"+columns+" select #20, part, a, b, u, words, during, e from gone",
		"with changed as (update child set u = #12, words = 'w#4' where id = #20 returning id) select renumber(id) from changed",
		"with added as (insert into leaf values (#10, #20, #2, null) returning child) select disown(child) from added",
		"update child set u = #12 where id % 5 = #5 returning renumber(id), (select count(*) from child)",
		"merge into child c using (select #20 as id) s on c.id = s.id when matched and u > 6 then delete when matched then update set u = #12 "+
			"when not matched then insert "+columns+" values "+row,
		"insert into leaf select #10, id, part, (select max(id) from leaf) from child order by id offset #4 limit 1",
		"insert into leaf values (#10, #20, #2, null)",
		"update leaf set id = #10, next = #10 where id = #10",
		"delete from leaf where id = #10",
		"update leaf set id = id + 10, next = #10 where id < 10",
		"insert into ticket values (?, #100)",
		"insert into ticket values (?, #100), (?, #100)",
		"update ticket set k = ? where k = ?",
		"delete from ticket where k = ?",
		"insert into booking values (#2, int4range(#9, 9 + #3), #8)",
		"with closed as (update booking set during = int4range(lower(during), lower(during) + 2) where room = 1 and upper_inf(during)) "+
			"insert into booking select room, int4range(lower(during) + 2, null) from booking where room = 1 and upper_inf(during)",
		"update booking set during = int4range(lower(during) + 1, upper(during) + 1) where room = #2",
		"update booking set during = int4range(lower(during) - 1, upper(during) - 1), code = code + 1 where room = #2",
		"update booking set room = 1 - room",
		"update booking set code = #8 - code",
		"delete from booking where room = #2 and during @> #20",
		"insert into stay values (#5, #2, int4range(#4, 4 + #3))",
		"delete from stay where id <> #5",
		"update counter set id = 3 + #1000 where tag = #3",
		"update counter set part = 1 - part where tag = #3",
		"update counter set a = ?, b = ? where tag = #3",
	))
}
