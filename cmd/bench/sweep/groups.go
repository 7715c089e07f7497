package sweep

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// group is a kind of statement.
type group struct {
	name  string
	sizes [2]int
	// build creates the data for a size on both servers, and returns the statements.
	build func(ctx context.Context, s *sweep, size int) ([]statement, error)
}

var groups = []group{
	{"function", [2]int{shortBytes, longBytes}, withValues(functionCalls)},
	{"operator", [2]int{shortBytes, longBytes}, withValues(operatorCalls)},
	{"cast", [2]int{shortBytes, longBytes}, withValues(casts)},
	{"type", [2]int{shortBytes, longBytes}, withValues(typeUses)},
	{"index", [2]int{2000, 20000}, indexSearches},
	{"plpgsql", [2]int{300, 3000}, procedureStatements},
	{"alter", [2]int{2000, 20000}, alterations},
	{"view", [2]int{30, 300}, systemViews},
}

// withValues returns a group.build for statements about single values.
func withValues(build func(context.Context, *pgx.Conn, *samples) ([]statement, error)) func(context.Context, *sweep, int) ([]statement, error) {
	return func(ctx context.Context, s *sweep, size int) ([]statement, error) {
		all, err := s.createValues(ctx, size)
		if err != nil {
			return nil, err
		}
		return build(ctx, s.reference, all)
	}
}

// eachRow returns a query that evaluates an expression for each row. It may return a set, or be an aggregate or a window function.
// OFFSET keeps the planner from removing it.
func eachRow(expression, table string) string {
	return fmt.Sprintf("select count(x) from (select %s as x from %s offset 0) s", expression, table)
}

// callsFile has a line "type: expression" for each call whose arguments must have a meaning, such as a format or a pattern. v is a sample
// of the type.
//
//go:embed calls.txt
var callsFile string

// documentedFunctions leaves out the functions that PostgreSQL has for its own use, and those about the server.
const documentedFunctions = `
	select proname::text, array(select t::regtype::text from unnest(proargtypes::oid[]) t), prokind = 'w', provariadic <> 0
	from pg_proc p
	where pronamespace = 'pg_catalog'::regnamespace and provolatile <> 'v' and proname !~ '^(pg_|has_|_|binary_upgrade|txid_|bt|hash)|_?to_xml|_description$|_(recv|send|cmp)$'
		and obj_description(oid, 'pg_proc') !~ '^(implementation of|I/O|deprecated|aggregate (transition|inverse|final|combine|serial|deserial)|less-equal|hash|window RANGE|convert .* to |larger|smaller)'
		and not exists (select from pg_cast where castfunc = p.oid)
	order by 1, 2`

func functionCalls(ctx context.Context, catalog *pgx.Conn, all *samples) (list []statement, err error) {
	var name string
	var types []string
	var window, variadic bool
	rows, _ := catalog.Query(ctx, documentedFunctions)
	_, err = pgx.ForEachRow(rows, []any{&name, &types, &window, &variadic}, func() error {
		if table, args, ok := all.arguments(types); ok {
			if last := len(args) - 1; variadic && types[last] != `"any"` {
				args[last] = "variadic " + args[last]
			}
			call := fmt.Sprintf("%s(%s)", pgx.Identifier{name}.Sanitize(), strings.Join(args, ", "))
			if window {
				call += " over (order by id)"
			}
			list = append(list, statement{name: fmt.Sprintf("%s(%s)", name, strings.Join(types, ", ")), text: eachRow(call, table)})
		}
		return nil
	})
	for _, line := range entries(callsFile, 0) {
		typ, call, _ := strings.Cut(line, ": ")
		list = append(list, statement{name: call + " for " + typ, text: eachRow(call, all.byType[typ].table)})
	}
	return list, err
}

func operatorCalls(ctx context.Context, catalog *pgx.Conn, all *samples) (list []statement, err error) {
	var name string
	var types []string
	rows, _ := catalog.Query(ctx, `select oprname::text, array_remove(array[oprleft::regtype::text, oprright::regtype::text], '-')
		from pg_operator where oprnamespace = 'pg_catalog'::regnamespace order by 1, 2`)
	_, err = pgx.ForEachRow(rows, []any{&name, &types}, func() error {
		if table, args, ok := all.arguments(types); ok && len(args) == 1 {
			list = append(list, statement{name: name + " " + types[0], text: eachRow(name+" v", table)})
		} else if ok {
			list = append(list, statement{name: strings.Join(types, " "+name+" "), text: eachRow(strings.Join(args, " "+name+" "), table)})
		}
		return nil
	})
	return list, err
}

func casts(ctx context.Context, catalog *pgx.Conn, all *samples) (list []statement, err error) {
	var from, to string
	rows, _ := catalog.Query(ctx, `select castsource::regtype::text, casttarget::regtype::text from pg_cast
		where castsource <> casttarget and casttarget::regtype::text !~ '^reg' order by 1, 2`)
	_, err = pgx.ForEachRow(rows, []any{&from, &to}, func() error {
		if sm, ok := all.find(from); ok {
			list = append(list, statement{name: from + " to " + to, text: eachRow("v::"+to, sm.table)})
		}
		return nil
	})
	return list, err
}

// typeUses has the operations that each type has without a function.
func typeUses(_ context.Context, _ *pgx.Conn, all *samples) (list []statement, _ error) {
	for _, sm := range all.list {
		for _, st := range []statement{
			{name: "read", text: eachRow("v", sm.table)},
			{name: "write", before: "begin", text: fmt.Sprintf("insert into %s select * from %[1]s", sm.table), after: "rollback"},
			{name: "compare", text: fmt.Sprintf("select count(*) from %s where v < %s", sm.table, sm.constant)},
			{name: "sort", text: fmt.Sprintf("select v from %s order by v offset 1000000", sm.table)},
			{name: "hash", text: eachRow("distinct v", sm.table)},
			{name: "parse", text: eachRow("v::text::"+sm.declared, sm.table)},
			{name: "send text", text: "select v from " + sm.table},
			{name: "send binary", text: "select v from " + sm.table, binary: true},
		} {
			st.name += " " + sm.typ
			list = append(list, st)
		}
	}
	// The rows that a write has rolled back would slow down the later reads in PostgreSQL.
	slices.SortStableFunc(list, func(a, b statement) int { return len(a.before) - len(b.before) })
	return list, nil
}

// indexOperators has the operators of each operator class whose right side has a sample. A B-tree has many more of them for mixed types.
const indexOperators = `
	select amname::text, opcname::text, opcintype::regtype::text, oprname::text, amoprighttype::regtype::text, amoppurpose = 'o'
	from pg_opclass c join pg_am m on m.oid = opcmethod
		join pg_amop on (amopfamily, amoplefttype) = (opcfamily, opcintype) join pg_operator o on o.oid = amopopr
	where opcname !~ '_(bloom|minmax_multi)_ops' and (amname not in ('btree', 'brin') or amoprighttype = opcintype and amopstrategy in (1, 3))
	order by 1, 2, 4, 5`

// indexSearches tries each operator of each operator class alone, with ANY, and with OR. It tries distances with ORDER BY.
func indexSearches(ctx context.Context, s *sweep, size int) (list []statement, err error) {
	all, err := s.createSamples(ctx, 2*shortBytes, func(bool) int { return size })
	if err == nil {
		err = s.onBoth(ctx, "create extension pg_trgm schema sweep")
	}
	if err != nil {
		return nil, err
	}
	var method, class, left, operator, right string
	var orders bool
	rows, _ := s.reference.Query(ctx, indexOperators)
	_, err = pgx.ForEachRow(rows, []any{&method, &class, &left, &operator, &right, &orders}, func() error {
		table, args, ok := all.arguments([]string{left, right})
		if !ok {
			return nil
		}
		add := func(form, clause string) {
			list = append(list, statement{
				name: fmt.Sprintf("%s %s %s %s%s", method, class, operator, right, form), text: fmt.Sprintf("select count(*) from (select id from %s %s offset 0) s", table, clause),
				index: fmt.Sprintf("create index probed on %s using %s (v %s)", table, method, class),
			})
		}
		term := "v " + operator + " " + args[1]
		if orders {
			add(" in ORDER BY", "order by "+term+" limit 10")
			return nil
		}
		add("", "where "+term)
		add(" with ANY", fmt.Sprintf("where v %s any (array[%s, %[2]s])", operator, args[1]))
		add(" with OR", fmt.Sprintf("where %s or v %s (select %s)", term, operator, args[1]))
		return nil
	})
	return list, err
}

// procedureFile has the objects and variables that the statements may use, and then a line for each statement of PL/pgSQL. The parts are
// separated by "---".
//
//go:embed plpgsql.txt
var procedureFile string

// procedureStatements runs each statement in a loop. The size is the number of iterations.
func procedureStatements(ctx context.Context, s *sweep, size int) (list []statement, err error) {
	parts := strings.Split(procedureFile, "\n---\n")
	setUp, variables := entries(parts[0], size), strings.Join(entries(parts[1], size), " ")
	for i, body := range entries(parts[2], size) {
		setUp = append(setUp, fmt.Sprintf("create function f%d() returns setof int language plpgsql as $f$ declare %s begin for i in 1..%d loop %s end loop; end $f$",
			i, variables, size, body))
		list = append(list, statement{name: body, before: "begin", text: fmt.Sprintf("select count(*) from f%d()", i), after: "rollback"})
	}
	return list, s.onBoth(ctx, setUp...)
}

// alterFile has the statements that create the tables, then "---", and then a line for each form of ALTER TABLE.
//
//go:embed alter.txt
var alterFile string

// alterations changes tables in a transaction that is rolled back. The size is their number of rows.
func alterations(ctx context.Context, s *sweep, size int) (list []statement, err error) {
	setUp, forms, _ := strings.Cut(alterFile, "\n---\n")
	for _, form := range entries(forms, size) {
		list = append(list, statement{name: form, before: "begin", text: "alter table " + form, after: "rollback"})
	}
	return list, s.onBoth(ctx, entries(setUp, size)...)
}

// viewColumns has each system relation, with its column that identifies a table, if any.
const viewColumns = `
	select c.oid::regclass::text, coalesce((select attname::text from pg_attribute where attrelid = c.oid
		and attname ~ '^(relid|(att|ad|con|ind|tg|inh|pol|part)relid|objid|objoid|tablename|table_name)$' order by attnum limit 1), '')
	from pg_class c where relnamespace in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace) and relkind in ('r', 'v') and relname !~ '^_'
	order by 1`

// systemViews reads each system relation alone, and joins it with pg_class as a tool would. The size is the number of tables.
func systemViews(ctx context.Context, s *sweep, size int) (list []statement, err error) {
	setUp := []string{"create table t0 (id int primary key)"}
	for i := 1; i <= size; i++ {
		setUp = append(setUp, fmt.Sprintf(`create table t%d (id serial primary key, name text not null unique, n int default 0 check (n >= 0),
			other int references t%d, at timestamptz); comment on table t%[1]d is 'a table'`, i, i-1))
	}
	var view, key string
	rows, _ := s.reference.Query(ctx, viewColumns)
	_, err = pgx.ForEachRow(rows, []any{&view, &key}, func() error {
		list = append(list, statement{name: view, text: "select * from " + view})
		if own := "c.oid"; key != "" {
			if strings.HasSuffix(key, "name") {
				own = "c.relname"
			}
			join := fmt.Sprintf("select c.relname, v.* from pg_class c left join %s v on v.%s = %s where c.relkind = 'r' and ", view, key, own)
			list = append(list,
				statement{name: view + " in a join", text: join + "c.relnamespace = 'sweep'::regnamespace and has_table_privilege(c.oid, 'select')"},
				statement{name: view + " for one table", text: join + "c.relname = 't7'"})
		}
		return nil
	})
	return list, cmp.Or(err, s.onBoth(ctx, setUp...))
}
