package schedules

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Feature is a part of the grammar that can be switched off.
type Feature string

// Features lists all features.
var Features []Feature

func feature(name Feature) Feature {
	Features = append(Features, name)
	return name
}

const always Feature = ""

var (
	plpgsqlFunctions = feature("plpgsql-functions")
	sqlFunctions     = feature("sql-functions")
	stableFunctions  = feature("stable-functions")
	setFunctions     = feature("set-functions")
	callsForRows     = feature("calls-for-rows")  // volatile functions in the select list or WHERE of a query of a table
	callsInWrites    = feature("calls-in-writes") // volatile functions in VALUES, WHERE and RETURNING
	callsInSet       = feature("calls-in-set")
	doBlocks         = feature("do-blocks")
	exceptions       = feature("exceptions")
	loops            = feature("loops")
	beforeTriggers   = feature("before-triggers")
	afterTriggers    = feature("after-triggers")
	deferredTriggers = feature("deferred-triggers")
	foreignKeys      = feature("foreign-keys")
	unlockedParents  = feature("unlocked-parents") // updates of a child that do not lock its parent
	savepoints       = feature("savepoints")
	cursors          = feature("cursors")
	currentOf        = feature("current-of")
	doNothing        = feature("do-nothing")
	doUpdate         = feature("do-update")
	doUpdateWhere    = feature("do-update-where")
	merges           = feature("merges")
	inserts          = feature("inserts") // without ON CONFLICT, so the key often exists
	deletes          = feature("deletes")
	reinserts        = feature("reinserts")    // DELETE and INSERT of one key in a row; "deletes" can also cause this by chance
	bulkInserts      = feature("bulk-inserts") // several batches of rows, whose keys a session that spills checks only in its writes
	keyUpdates       = feature("key-updates")
	uniqueUpdates    = feature("unique-updates") // updates of the column k
	rowLocks         = feature("row-locks")
	forUpdate        = feature("for-update")
	keyShare         = feature("key-share")
	skipLocked       = feature("skip-locked")
	noWait           = feature("nowait") // also pg_try_advisory_xact_lock
	advisoryLocks    = feature("advisory-locks")
	sessionLocks     = feature("session-locks")
	tableLocks       = feature("table-locks")
	repeatableRead   = feature("repeatable-read")
	serializable     = feature("serializable")
)

// tables all have the columns id, k and v. The table log has no key, and only gets new rows. A trigger writes only to tables
// after its own, so that no trigger calls itself.
var tables = []string{"parent", "child", "tag", "log"}

const (
	logTable = 3
	// keysMax is the highest id, k and number of an advisory lock. Few keys cause many conflicts.
	keysMax = 3
)

// function is a generated function with one integer argument. Its result is an integer or a set of them.
type function struct {
	name        string
	stable, set bool
	// firstWritable is the index of the first table that the function may write.
	firstWritable int
}

// scope says what a statement may use.
type scope struct {
	// key and value are expressions of the enclosing routine, or "" outside of one.
	key, value    string
	firstWritable int
	// stable forbids locks, writes and errors. PostgreSQL may call a stable function any number of times.
	stable bool
	depth  int
}

type generator struct {
	*rand.Rand
	off          []Feature
	serializable bool
	functions    []function
	// hotTable and hotKey get most of the statements.
	hotTable, hotKey int
	// names counts the names that must be unique.
	names int
}

// newGenerator switches off a random quarter of the features, so that the others meet more often.
func newGenerator(seed uint64, off []Feature) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), off: slices.Clone(off)}
	for _, f := range Features {
		if g.oneIn(4) {
			g.off = append(g.off, f)
		}
	}
	// In Spanlite, DO NOTHING also waits for a DO UPDATE whose condition was false (docs/compatibility.md).
	g.off = append(g.off, oneOf(g, doNothing, doUpdateWhere, doUpdateWhere))
	// Two more differences are only in side effects: PostgreSQL evaluates SET twice after a wait, and checks an unchanged foreign key.
	g.off = append(g.off, callsInSet, unlockedParents)
	// At REPEATABLE READ, a new row cannot take a key that its snapshot shows in another row.
	g.off = append(g.off, oneOf(g, []Feature{repeatableRead}, []Feature{repeatableRead}, []Feature{deletes, keyUpdates, uniqueUpdates},
		[]Feature{inserts, reinserts, doNothing, doUpdate, doUpdateWhere, merges, keyUpdates, uniqueUpdates})...)
	if g.on(repeatableRead) {
		// PostgreSQL also refuses a referenced row that was updated under the lock FOR UPDATE, although it still has its key.
		g.off = append(g.off, oneOf(g, []Feature{foreignKeys}, []Feature{forUpdate, keyUpdates, uniqueUpdates})...)
		g.off = append(g.off, skipLocked, noWait) // PostgreSQL fails at a changed row before it looks at the row's lock
	}
	if g.serializable = g.on(serializable) && g.oneIn(5); g.serializable {
		// These features show the locks of other transactions, which no serial order explains.
		g.off = append(g.off, skipLocked, noWait, sessionLocks, repeatableRead)
	}
	g.hotTable, g.hotKey = g.IntN(logTable), 1+g.IntN(keysMax)
	return g
}

func (g *generator) on(f Feature) bool { return !slices.Contains(g.off, f) }
func (g *generator) oneIn(n int) bool  { return g.IntN(n) == 0 }

func oneOf[T any](g *generator, values ...T) T { return values[g.IntN(len(values))] }

// rule is one alternative of the grammar. If its result is the zero value, it does not apply.
type rule[T any] struct {
	weight  int
	feature Feature
	make    func() T
}

// choose applies one rule, with a probability that follows its weight. At least one rule must always apply.
func choose[T any](g *generator, rules []rule[T]) T {
	total := 0
	for _, r := range rules {
		total += r.weight
	}
	for {
		n := g.IntN(total)
		for _, r := range rules {
			if n -= r.weight; n < 0 {
				if g.on(r.feature) {
					if result := r.make(); fmt.Sprint(result) != "" {
						return result
					}
				}
				break
			}
		}
	}
}

// when returns a weight if a condition holds, and otherwise 0.
func when(condition bool, weight int) int {
	if condition {
		return weight
	}
	return 0
}

// text returns a rule's function for a text whose arguments are already chosen.
func text(format string, args ...any) func() string {
	return func() string { return fmt.Sprintf(format, args...) }
}

func (g *generator) schema() schema {
	reference := ""
	if g.on(foreignKeys) {
		actions := []string{"no action", "restrict", "cascade", "set null"}
		reference = fmt.Sprintf(" references parent on delete %s on update %s%s", oneOf(g, actions...), oneOf(g, actions...),
			oneOf(g, "", "", " deferrable initially deferred"))
	}
	// A parent has at most one child, because a foreign key would visit several children in their physical order. The index has
	// an expression, so that k does not become a key for row locks.
	s := schema{tables: `create table parent (id int primary key, k int, v int);
create table child (id int primary key, k int` + reference + `, v int);
create function same(n int) returns int immutable return n; create unique index on child (` + oneOf(g, "(k + 0)", "same(k)") + `);
create table tag (id int primary key, k int unique, v int);
create table log (id int, k int, v int);
`}
	if g.on(foreignKeys) && !g.on(unlockedParents) {
		// PostgreSQL checks an unchanged foreign key at the second update of a row in one transaction. The trigger makes each
		// server take this lock at the first update.
		s.tables += `create function lock_parent() returns trigger language plpgsql as $$ begin
  perform from parent where id = new.k for key share; return null; end $$;
create trigger lock_parent after update on child for each row when (old.k = new.k) execute function lock_parent();
`
	}
	for range 6 {
		s.routines = append(s.routines, g.function())
	}
	for range g.IntN(4) {
		if g.on(beforeTriggers) || g.on(afterTriggers) || g.on(deferredTriggers) {
			s.routines = append(s.routines, g.trigger())
		}
	}
	return s
}

func (g *generator) newName(prefix string) string {
	g.names++
	return fmt.Sprint(prefix, g.names)
}

// variables are those of each body in PL/pgSQL. The variable r sums up all that the body has seen.
const variables = "r int := 0; n int; begin"

func (g *generator) function() part {
	f := function{name: g.newName("f"), stable: g.on(stableFunctions) && g.oneIn(5), set: g.on(setFunctions) && g.oneIn(5),
		firstWritable: oneOf(g, 0, g.hotTable, g.hotTable, g.hotTable+1)}
	defer func() { g.functions = append(g.functions, f) }() // afterwards, so that the function does not call itself
	sc := scope{key: "x", value: "r", firstWritable: f.firstWritable, stable: f.stable}
	head := "create function " + f.name + "(x int) returns int"
	if f.set {
		head = "create function " + f.name + "(x int) returns setof int"
	}
	if f.stable {
		head += " stable"
	}
	if g.on(plpgsqlFunctions) && (!g.on(sqlFunctions) || !g.oneIn(3)) {
		end := "return r;"
		if f.set {
			end = "return next r; return query " + g.orderedRows(sc, "v") + ";"
		}
		return part{head + " language plpgsql as $$ declare " + variables, g.body(sc), end + " end $$;"}
	}
	sc.value = ""
	var body []part
	for range when(g.on(sqlFunctions) && !f.stable, 1+g.IntN(2)) {
		body = append(body, leaf("%s;", g.effect(sc)))
	}
	last := "select " + g.read(sc)
	if f.set {
		last = g.orderedRows(sc, "v")
	} else if len(body) > 0 && g.oneIn(3) {
		last = g.write(sc) + " returning v"
	}
	return part{head + " language sql as $$", body, last + " $$;"}
}

func (g *generator) trigger() part {
	name, table := g.newName("t"), g.table(0)
	event := oneOf(g, "update", "insert or update", "insert or update or delete")
	create := choose(g, []rule[string]{
		{3, beforeTriggers, text("trigger %s before %s on %s for each row", name, event, tables[table])},
		{2, afterTriggers, text("trigger %s after %s on %s for each %s", name, event, tables[table], oneOf(g, "row", "row", "statement"))},
		{2, deferredTriggers, text("constraint trigger %s after %s on %s initially deferred for each row", name, event, tables[table])},
	})
	sc := scope{key: "x", value: "r", firstWritable: table + 1}
	end := oneOf(g, "raise notice '"+name+" %', r;", "insert into log values (0, 0, r);")
	if strings.Contains(create, "before") && g.oneIn(2) {
		end = "if tg_op <> 'DELETE' then new.v := new.v + r % 100; end if;"
	}
	head := "create function " + name + "() returns trigger language plpgsql as $$ declare x int := coalesce(new.id, old.id, 1) % 10; "
	return part{head + variables, g.body(sc), end + " return coalesce(new, old); end $$;\ncreate " + create + " execute function " + name + "();"}
}

// body returns statements in PL/pgSQL. Many bodies first do something that can wait, and later read.
func (g *generator) body(sc scope) (parts []part) {
	if !sc.stable && sc.depth == 0 && !g.oneIn(3) {
		parts = append(parts, into(g.effect(sc)))
	}
	for range 1 + g.IntN(2) {
		parts = append(parts, g.statement(sc))
	}
	return parts
}

// into returns a statement in PL/pgSQL that runs a query or a write, and adds its result to r.
func into(sql string) part {
	switch {
	case strings.HasPrefix(sql, "select pg_advisory"):
		return leaf("perform%s;", strings.TrimPrefix(sql, "select"))
	case strings.HasPrefix(sql, "select"):
		return leaf("select sum(q.c) into n from (%s) q (c); r := r + coalesce(n, -1);", sql)
	case !strings.Contains(sql, " returning "):
		return leaf("%s; r := r + found::int;", sql)
	}
	return leaf("%s into n; r := r + coalesce(n, -1);", sql)
}

func (g *generator) statement(sc scope) part {
	inner := sc
	inner.depth++
	acts, nests := !sc.stable, sc.depth < 2
	return choose(g, []rule[part]{
		{6, always, func() part { return leaf("r := r + %s;", g.read(sc)) }},
		{when(acts, 5), always, func() part { return into(g.effect(sc)) }},
		{when(acts, 1), always, func() part { return leaf("if %s %% 4 = 0 then raise exception 'refused'; end if;", g.read(sc)) }},
		{1, always, func() part { return leaf("r := r + coalesce(%s, -1);", g.callOr("0", sc, g.key(sc))) }},
		{when(nests, 1), always, func() part {
			return part{fmt.Sprintf("if %s %% 2 = 0 then", oneOf(g, "r", g.read(sc))), g.body(inner), "end if;"}
		}},
		{when(nests && acts, 2), exceptions, func() part {
			caught := "raise_exception or integrity_constraint_violation or lock_not_available"
			if g.serializable { // a violation can show a row that is newer than the snapshot
				caught = "raise_exception"
			}
			return part{"begin", append(g.body(inner), leaf("%s", oneOf(g, "null;", "raise exception 'undo';"))),
				"exception when " + caught + " then r := r + 1000; end;"}
		}},
		{when(nests, 1), loops, func() part {
			// The query of a loop has no effects, because PL/pgSQL fetches some rows ahead.
			row := g.newName("e")
			inner.key = row + ".id % 10"
			return part{fmt.Sprintf("declare %s record; begin for %[1]s in select id, v from %s order by id loop r := r + %[1]s.v;", row, tables[g.table(0)]),
				g.body(inner), "end loop; end;"}
		}},
		{when(nests, 1), cursors, func() part {
			// The cursor has no fixed name, so that it can be open more than once.
			cursor := g.newName("c")
			fetch := "fetch " + cursor + " into n; r := r + coalesce(n, -1);"
			return part{fmt.Sprintf("declare %s refcursor; begin open %[1]s no scroll for %s; %s", cursor, g.cursorQuery(sc), oneOf(g, "", fetch)),
				g.body(inner), fetch + " close " + cursor + "; end;"}
		}},
	})
}

// schedule mixes the scripts of two to four sessions.
func (g *generator) schedule(schema schema) schedule {
	s := schedule{schema: schema, rows: g.rows(), serializable: g.serializable}
	scripts := make([][]part, oneOf(g, 2, 2, 3, 3, 4))
	// Applications run the same statement in many sessions.
	common := g.clientStatement()
	for session := range scripts {
		// Only one session locks a table. In Spanlite, a second LOCK TABLE can pass a statement that waits for the first (docs/sql.md).
		scripts[session] = g.script(common, session == 0 && g.on(tableLocks) && g.oneIn(4), !slices.ContainsFunc(schema.routines, mayBeInlined))
	}
	for slices.ContainsFunc(scripts, func(script []part) bool { return len(script) > 0 }) {
		// The last step of a script tends to come late, so that others meet its locks.
		if session := g.IntN(len(scripts)); len(scripts[session]) > 1 || len(scripts[session]) == 1 && g.oneIn(4) {
			s.steps = append(s.steps, step{session, scripts[session][0]})
			scripts[session] = scripts[session][1:]
		}
	}
	return s
}

// rows returns statements that insert most of the keys.
func (g *generator) rows() (sql string) {
	var hasParent [keysMax + 1]bool
	for _, table := range tables[:logTable] {
		var rows []string
		for id := 1; id <= keysMax; id++ {
			if g.oneIn(4) {
				continue
			}
			hasParent[id] = hasParent[id] || table == "parent"
			k := fmt.Sprint(id)
			if table == "child" && !hasParent[id] {
				k = "null"
			}
			rows = append(rows, fmt.Sprintf("(%d, %s, %d)", id, k, 10*id))
		}
		if len(rows) > 0 {
			sql += "insert into " + table + " values " + strings.Join(rows, ", ") + ";\n"
		}
	}
	return sql
}

// mayBeInlined reports whether a routine is an SQL function with one statement. PostgreSQL's planner locks the tables of such a function even
// if it then decides not to inline it. The caller thus waits before its snapshot, and Spanlite only when it runs the function (docs/sql.md).
func mayBeInlined(routine part) bool {
	return strings.Contains(routine.open, "language sql") && len(routine.inner) == 0
}

// script returns the steps of a session: a transaction block, or statements outside of one. If locksTable is true, a block
// begins with LOCK TABLE. mayBlockReaders permits its strongest mode.
func (g *generator) script(common part, locksTable, mayBlockReaders bool) (steps []part) {
	for range 1 + g.IntN(3) {
		steps = append(steps, oneOf(g, common, g.clientStatement(), g.clientStatement()))
	}
	if g.oneIn(5) {
		return steps[:min(2, len(steps))]
	}
	// weave inserts steps at random places, in their order.
	weave := func(statements ...string) {
		at := 0
		for _, sql := range statements {
			at += g.IntN(len(steps) - at + 1)
			steps = slices.Insert(steps, at, leaf("%s;", sql))
			at++
		}
	}
	if g.on(reinserts) && g.on(deletes) && g.oneIn(8) {
		table, key := tables[g.table(0)], g.key(scope{})
		weave("delete from "+table+" where id = "+key, fmt.Sprintf("insert into %s values (%s, %[2]s, %d)", table, key, g.IntN(100)))
	}
	if g.on(reinserts) && g.on(deletes) && g.on(keyUpdates) && g.oneIn(8) { // several rows pass through the same keys
		table, key, other := tables[g.table(0)], 1+g.IntN(keysMax), keysMax+1
		move := func(from, to int) string { return fmt.Sprintf("update %s set id = %d where id = %d", table, to, from) }
		replace := func(id int) string {
			return fmt.Sprintf("delete from %s where id = %d; insert into %[1]s values (%[2]d, %[3]d, %[4]d)", table, id, key, g.IntN(100))
		}
		weave(oneOf(g, []string{replace(key), move(key, other)}, []string{move(key, other), replace(other)})...)
	}
	if g.on(bulkInserts) && g.on(inserts) && g.oneIn(6) {
		g.names++
		table, fresh := tables[g.table(0)], 100*g.names
		weave(fmt.Sprintf("insert into %s select id, null::int, 0 from generate_series(%d, %[2]d + 2) id union all select %s, null, 1",
			table, fresh, g.key(scope{})))
	}
	declares := g.on(cursors) && g.oneIn(4)
	if declares {
		weave("declare c no scroll cursor for "+g.cursorQuery(scope{}), "fetch c", oneOf(g, "fetch c", "fetch all c"))
	} else if g.on(cursors) && g.on(currentOf) && g.on(forUpdate) && g.oneIn(10) {
		// Without FOR UPDATE, the plan decides whether PostgreSQL accepts CURRENT OF.
		table := tables[g.table(0)]
		weave("declare c cursor for select v from "+table+" order by id for update", "fetch c", "update "+table+" set v = v + 1 where current of c")
	}
	// In PostgreSQL, the advisory locks of a FETCH belong to the cursor, so they survive a rollback to a later savepoint.
	if g.on(savepoints) && g.oneIn(4) && !(declares && g.on(advisoryLocks)) {
		weave("savepoint s", oneOf(g, "rollback to s", "rollback to s", "release s"))
	}
	if (g.on(deferredTriggers) || g.on(foreignKeys)) && g.oneIn(12) {
		weave("set constraints all immediate")
	}
	if locksTable {
		mode := oneOf(g, "share", "share row exclusive", "exclusive", "access exclusive")
		if !mayBlockReaders {
			mode = strings.TrimPrefix(mode, "access ")
		}
		steps = slices.Insert(steps, 0, leaf("lock table %s in %s mode;", tables[g.table(0)], mode))
	}
	begin, end := leaf("begin;"), []part{leaf("%s;", oneOf(g, "commit", "commit", "commit", "commit", "rollback"))}
	if g.on(sessionLocks) && g.oneIn(12) {
		weave("select pg_advisory_lock(" + g.key(scope{}) + ")")
		end = append(end, leaf("select pg_advisory_unlock_all();"))
	}
	if g.on(repeatableRead) && g.oneIn(6) {
		// The query takes the snapshot. In Spanlite, a first statement that waits starts over instead of failing (docs/sql.md).
		begin = leaf("begin isolation level repeatable read; select count(*) from log;")
	}
	return slices.Concat([]part{begin}, steps, end)
}

func (g *generator) clientStatement() part {
	var sc scope
	return choose(g, []rule[part]{
		{6, always, func() part { return leaf("%s;", g.effect(sc)) }},
		{4, always, func() part { return leaf("%s;", g.callingQuery(sc)) }},
		{1, always, func() part { return leaf("%s;", g.orderedRows(sc, "*")) }},
		// PostgreSQL releases the advisory locks of a transaction one by one. A routine that has just woken up could see some of them.
		{when(g.on(noWait) && g.oneIn(3), 1), advisoryLocks, func() part { return leaf("select pg_try_advisory_xact_lock(%s);", g.key(sc)) }},
		{1, doBlocks, func() part {
			return part{"do $$ declare " + variables, g.body(scope{value: "r"}), "raise notice '%', r; end $$;"}
		}},
	})
}
