package difftest

import (
	"fmt"
	"strings"
)

// writeSchema is the table t of TestWrites with its random surroundings.
type writeSchema struct {
	*generator
	setUp []string
	// leaves are the tables that store the rows of t. The first has the ids below 4.
	leaves      []string
	partitioned bool
	// referenced is set if child has a foreign key to t.
	referenced bool
	// stored is set if t has the stored generated column g.
	stored bool
}

const (
	writeColumns = "id, code, a, b"
	generated    = "a * 2 + id"
	// writeRows fills the tables before each statement. No change selects row 6.
	writeRows = `insert into t (` + writeColumns + `) select i, i, 10, i % 2 from generate_series(1, 6) i;
insert into child values (1, 2), (2, 2), (3, 4)`
)

func newWriteSchema(g *generator) *writeSchema {
	s := &writeSchema{generator: g, partitioned: g.chance(50)}
	s.add("create schema w")
	s.addTables()
	s.addConstraints()
	s.add("create function total() returns int volatile language %s", s.pick(
		"plpgsql as $$ begin return (select sum(a) from t); end $$", "sql as 'select sum(a) from t'"))
	s.add("create view v as select b, a, code, id from t%s", s.maybe(40, " where a < 60 with check option"))
	for range s.r.IntN(5) {
		s.addRowTrigger()
	}
	for range s.r.IntN(3) {
		s.addStatementTrigger()
	}
	return s
}

func (s *writeSchema) add(format string, args ...any) {
	s.setUp = append(s.setUp, fmt.Sprintf(format, args...))
}

// maybe returns text with a probability, and otherwise "".
func (s *writeSchema) maybe(percent int, text string) string {
	if s.chance(percent) {
		return text
	}
	return ""
}

func (s *writeSchema) addTables() {
	columns := []string{"id int not null", "code int", "a int" + s.maybe(30, " not null"), "b int default 7"}
	if s.chance(40) {
		kind := s.pick("stored", "stored", "virtual")
		columns, s.stored = append(columns, "g int generated always as ("+generated+") "+kind), kind == "stored"
	}
	columns = append(columns, "note text default repeat('n', "+s.pick("1", "30", "30")+")") // TestMain makes the longer one external
	shuffled := func() string {
		s.r.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
		return strings.Join(columns, ", ")
	}
	key := s.pick("primary key", "primary key", "unique")
	if !s.partitioned {
		s.leaves = []string{"t"}
		s.add("create table t (%s, %s (id))", shuffled(), key)
		return
	}
	s.leaves = []string{"t1", "t2"}
	s.add("create table t (%s, %s (id)) partition by range (id)", shuffled(), key)
	parent := s.pick("t", "t", "middle")
	if parent != "t" {
		s.add("create table middle (%s) partition by range (id)", shuffled())
		s.add("alter table t attach partition middle for values from (0) to (100)")
	}
	for i, bounds := range []string{"(0) to (4)", "(4) to (100)"} {
		s.add("create table %s (%s)", s.leaves[i], shuffled())
		s.add("alter table %s attach partition %s for values from %s", parent, s.leaves[i], bounds)
	}
}

func (s *writeSchema) addConstraints() {
	s.add("create function same(n bigint) returns bigint immutable return n") // an index with this function keeps its values
	if s.chance(30) {
		s.add("alter table t add check (%s)", s.pick("a < 60", "a + id < 63", "b < 3"))
	}
	for _, leaf := range s.leaves {
		if s.chance(70) {
			s.add(s.pick("alter table %s add unique (code)", "alter table %s add unique (code)", "alter table %s add unique (code) deferrable",
				"create unique index on %s (code) where b > 0", "create unique index on %s ((code * 2))",
				"create unique index on %s (same(code))", "create unique index on %s (code) where same(b) > 0",
				"create unique index on %s (code) include (a) nulls not distinct"), leaf)
		}
		if s.chance(30) {
			s.add("alter table %s replica identity full", leaf)
		}
	}
	if s.chance(40) {
		s.add("create index on t (a)%s", s.maybe(50, " where b > 0"))
	}
	if s.chance(30) {
		s.add("create index on t %s", s.pick("(a, note)", "(length(note), b)", "(code) where note > 'm'", "(note, same(a))"))
	}
	action := func() string { return s.pick("cascade", "cascade", "set null", "no action", "restrict") }
	reference := s.maybe(35, " references t (id) on update "+action()+" on delete "+action())
	s.referenced = reference != ""
	s.add("create table child (id int primary key, a int%s)", reference)
	if s.chance(50) {
		s.addTrigger(s.pick("before", "after")+" update or delete on child for each row", "old, new", "")
	}
}

// addTrigger adds a trigger that reports each call in a notice, with the values of the expressions shown. It then runs body.
func (s *writeSchema) addTrigger(definition, shown, body string) {
	name := s.name(s.pick("f", "g")) // triggers fire in the order of their names
	s.add(`create function %s() returns trigger language plpgsql as $$ begin
  raise notice '%%', concat_ws(' ', tg_name, tg_when, tg_op, tg_table_name, %s); %s
  if tg_op = 'DELETE' then return old; end if; return new; end $$`, name, shown, body)
	s.add("create trigger %[1]s %[2]s execute function %[1]s()", name, definition)
}

func (s *writeSchema) triggerEvents() string {
	update := "update" + s.maybe(50, " of "+s.pick("a", "a", "b", "code", "id, b"))
	return s.pick(update, update, "insert", "delete", "insert or "+update, "insert or delete or "+update)
}

func (s *writeSchema) triggerTable() string { return s.pick("t", "t", s.pick(s.leaves...)) }

func (s *writeSchema) addRowTrigger() {
	events, when := s.triggerEvents(), "total() > 60"
	switch inserts, deletes := strings.Contains(events, "insert"), strings.Contains(events, "delete"); {
	case !inserts && !deletes:
		when = s.pick(when, "old.a is distinct from new.a", "new.b > 0")
	case !inserts:
		when = s.pick(when, "old.b > 0")
	case !deletes:
		when = s.pick(when, "new.b > 0")
	}
	skips := "coalesce(old.id, new.id) % 2 = 0"
	if s.partitioned && s.referenced {
		// PostgreSQL breaks the foreign key if a trigger skips the insert of a moved row that has children. The codes identify these rows
		// after a move. TestSkippedInsertOfMovedRow has this case.
		skips += " and (tg_op <> 'INSERT' or new.code % 20 not in (2, 4))"
	}
	body := s.maybe(60, s.pick(
		"new.a = new.a + 1;",
		"new.b = total() % 3;",
		"new.note = left(new.note || new.a, 15 + 20 * new.b);",
		"new.code = new.code + 20;",
		"new.id = new.id + 10;",
		"if "+skips+" then return null; end if;",
		"if total() > 100 then raise 'over 100'; end if;",
		"if pg_trigger_depth() = 1 then update t set a = a + 1 where id = "+s.pick("6", "6", "3")+"; end if;"))
	s.addTrigger(fmt.Sprintf("%s %s on %s for each row%s", s.pick("before", "before", "after"), events, s.triggerTable(), s.maybe(25, " when ("+when+")")),
		"old, new"+s.maybe(50, ", total()"), body)
}

func (s *writeSchema) addStatementTrigger() {
	if s.chance(50) {
		s.addTrigger(fmt.Sprintf("%s %s on %s", s.pick("before", "after"), s.triggerEvents(), s.triggerTable()), "total()", "")
		return
	}
	event, tables, shown := s.pick("insert", "update", "update", "delete"), "", "total()"
	if event != "insert" {
		tables, shown = " old table o", shown+", array(select o::text from o order by 1)"
	}
	if event != "delete" {
		row := "n"
		if s.partitioned && s.stored { // PostgreSQL may omit the stored column of a routed row, so it computes the right value here
			row = "row(" + writeColumns + ", note, case when current_setting('spanlite.fast_paths', true) is null then " + generated + " else g end)"
		}
		tables, shown = tables+" new table n", shown+", array(select "+row+"::text from n order by 1)"
	}
	table := s.triggerTable()
	s.addTrigger(fmt.Sprintf("after %s on %s referencing%s", event, table, tables), shown, "")
}
