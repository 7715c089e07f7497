package testcluster

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql"
)

// verify returns the problems that 'spanlite debug check' finds in the rows.
func verify(ctx context.Context, t *testing.T, c *cluster.Cluster) []string {
	t.Helper()
	return verdict(ctx, t, c).Problems
}

func verdict(ctx context.Context, t *testing.T, c *cluster.Cluster) (v sql.Verdict) {
	t.Helper()
	require.NoError(t, Admin(c, 1, func(a *admin.Client) (err error) {
		v, err = a.Verify(ctx)
		return err
	}))
	return v
}

// connectTo opens a session with the default settings.
func connectTo(t *testing.T, c *cluster.Cluster, node int, database string) *Session {
	t.Helper()
	cfg := ConnConfig(c, node, database)
	conn, err := pgconn.ConnectConfig(t.Context(), cfg)
	require.NoError(t, err)
	return &Session{conn}
}

// TestVerifyFindsPlantedFaults breaks each kind of constraint and index. Most faults come from redefining the immutable function f.
func TestVerifyFindsPlantedFaults(t *testing.T) {
	ctx := t.Context()
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	s := connectTo(t, c, 1, "defaultdb")
	defer s.Close(ctx)
	f := func(result string) string {
		return "create or replace function f(i int) returns int language plpgsql immutable as 'begin return " + result + "; end'"
	}
	const table, rows = "create table t(id int primary key, n int); ", "; insert into t values (1, 1), (2, 2)"
	for _, k := range []struct{ setUp, fault, problem string }{
		{table + "alter table t add foreign key (n) references t" + rows,
			"set local session_replication_role = replica; update t set n = 9", `violates foreign key constraint "t_n_fkey". Key (n)=(9)`},
		{table + "alter table t add unique (n) deferrable" + rows,
			"set local session_replication_role = replica; update t set n = 9", "Key (n)=(9) is duplicated"},
		{table + "alter table t add check (f(n) > 0)" + rows, f("-i"), `"t_n_check" of relation "t" is violated by some row. The row has the primary key (id)=(1)`},
		{"create domain d int check (f(value) > 0); create table t(id int, n d)" + rows + "; alter domain d add check (value > 1) not valid",
			f("-i"), `domain "d" violates check constraint "d_check". The value is in column "n"`},
		{"create domain e int check (f(value) > 0); create domain over e; create type pair as (a over, b over); " +
			"create table t(n pair[]); insert into t values (array[(1, null)::pair]), (null)", f("-i"), `violates check constraint "e_check"`},
		{"create domain g int not null; create table t(n g)", "insert into t values ((select n from t))", `domain "g" does not allow null values`},
		{table + "create index on t (f(n))" + rows, f("-i"), "lacks the entry of a row. The row has the primary key (id)=(1)"},
		{table + "create index on t (n) where f(n) > 0" + rows, f("i - 1"), "has 2 entries instead of 1"},
		{table + "create unique index on t (f(n))" + rows, f("1"), "has the entry of another row for a unique key"},
		{table + "create index on t using gin ((array[f(n)]))" + rows, f("-i"), "lacks the entry of a row"},
		{table + "create function v(i int) returns vector language plpgsql immutable as 'begin return array[f(i), 1]; end'; " +
			"create index on t using hnsw ((v(n)::vector(2)) vector_l2_ops)" + rows, f("-i"), "has an outdated entry"},
		{table + "alter table t add exclude using gist (int4range(n, f(n) + 1) with &&)" + rows, f("9"), "conflicts with key"},
		{"create table t(id int, n int) partition by list (f(n)); create table t1 partition of t for values in (1, 2)" + rows,
			f("-i"), `partition constraint of relation "t1" is violated`},
	} {
		for _, text := range []string{"create extension if not exists vector; drop table if exists t", f("i"), k.setUp} {
			_, err := s.Exec(ctx, text)
			require.NoError(t, err, text)
		}
		require.Empty(t, verify(ctx, t, c), k.setUp)
		_, err := s.Exec(ctx, k.fault)
		require.NoError(t, err, k.fault)
		require.Contains(t, strings.Join(verify(ctx, t, c), "\n"), k.problem, k.setUp)
	}
}

// TestVerifyTrustsNoStranger leaves an object of another role in public, where the function of a constraint would find it. The check must skip
// the constraint. The stranger's code would otherwise run as the table's owner, and here it would report a violation.
func TestVerifyTrustsNoStranger(t *testing.T) {
	ctx := t.Context()
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	s := connectTo(t, c, 1, "defaultdb")
	defer s.Close(ctx)
	exec(t, s, `create role bob; create role eve; create schema app authorization bob; set role bob; set search_path = app;
		create function helper(int) returns int return $1; create view lookup as select 1 as n; create domain number as int;
		create operator ### (function = helper, rightarg = int);
		create function f(i int) returns int language plpgsql immutable as 'begin return 1; end';
		create table t (n int check (f(n) > 0)); insert into t values (1); reset role; reset search_path`)
	for _, k := range []struct{ call, leftover string }{
		{"helper(i)", "create function helper(int) returns int return -1"},
		{"(select n from lookup)", "create view lookup as select -1 as n; grant select on lookup to bob"},
		{"i::number", "create domain number as int check (false)"},
		{"### i", "create operator ### (function = int4um, rightarg = int)"},
	} {
		exec(t, s, "create or replace function app.f(i int) returns int language plpgsql immutable as 'begin return "+k.call+"; end'")
		exec(t, s, "grant create on schema public to eve; set role eve; "+k.leftover+"; reset role; revoke create on schema public from eve")
		v := verdict(ctx, t, c)
		require.Empty(t, v.Problems, k.leftover)
		require.Len(t, v.Skipped, 1, k.leftover)
		require.Contains(t, v.Skipped[0], "does not exist", k.leftover)
		exec(t, s, "reassign owned by eve to bob")
		require.Len(t, verify(ctx, t, c), 1, "the owner's own object counts: %s", k.leftover)
		exec(t, s, "drop schema public cascade; create schema public authorization bob; grant usage on schema public to public")
	}
}

// TestVerifyRunsDomainAsItsOwner lets the owner of a domain add a constraint that fails if it runs as another role.
func TestVerifyRunsDomainAsItsOwner(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	s := connectTo(t, c, 1, "defaultdb")
	defer s.Close(t.Context())
	exec(t, s, `create role eve; create schema eve authorization eve; set role eve; create domain d as int; reset role;
		create table eve.t (n eve.d); insert into eve.t values (1); set role eve;
		create function f(int) returns bool language plpgsql as $$begin return current_user = 'eve'; end$$;
		alter domain d add check (f(value))`)
	require.Equal(t, sql.Verdict{Tables: 1}, verdict(t.Context(), t, c))

	// A constraint that cannot be evaluated must not hide the violation of another.
	exec(t, s, `create function g(int) returns bool language plpgsql as 'begin return true; end'; alter domain d add constraint later check (g(value));
		create or replace function f(int) returns bool language plpgsql as 'begin raise insufficient_privilege; end';
		create or replace function g(int) returns bool language plpgsql as 'begin return false; end';
		reset role; drop schema public`)
	v := verdict(t.Context(), t, c)
	require.Len(t, v.Skipped, 1)
	require.Contains(t, strings.Join(v.Problems, ""), `violates check constraint "later"`)
}

// TestVerifyWithTwoOwners lets the code of one role check the rows of another. It must get no rights that one of them lacks.
func TestVerifyWithTwoOwners(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	s := connectTo(t, c, 1, "defaultdb")
	defer s.Close(t.Context())
	exec(t, s, "create role bob; create role eve; create extension amcheck")
	for _, k := range []struct {
		code, rows, runsAs string
		skipped            int // a snapshot of the past lets only real roles call functions
	}{{"eve", "root", "eve", 0}, {"root", "eve", "eve", 0}, {"eve", "bob", "", 2}} {
		exec(t, s, fmt.Sprintf(`create function f(i int) returns int immutable language plpgsql as 'begin return i; end';
			create domain d as int check (f(value) > 0); create table of_domain (n d); insert into of_domain values (1);
			create table p (n int) partition by list (f(n)); create table part partition of p for values in (1); insert into p values (1);
			alter domain d owner to %[1]s; alter table p owner to %[1]s; alter table of_domain owner to %[2]s; alter table part owner to %[2]s;
			create or replace function f(i int) returns int immutable language plpgsql as
				$$begin assert current_user = '%[3]s', 'ran as ' || current_user; return i; end$$`, k.code, k.rows, k.runsAs))
		v := verdict(t.Context(), t, c)
		require.Empty(t, v.Problems, k)
		require.Len(t, v.Skipped, k.skipped, k)
		require.NotContains(t, strings.Join(v.Skipped, ""), "ran as", k)
		require.Empty(t, exec(t, s, "select * from verify_heapam('part') union all select * from verify_heapam('of_domain')"), k)
		exec(t, s, "drop table p, of_domain; drop domain d; drop function f")
	}
}

// TestVerifyRaisesNoFalseAlarm checks intact tables whose functions cannot run as they did for the writer.
func TestVerifyRaisesNoFalseAlarm(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	s := connectTo(t, c, 1, "defaultdb")
	defer s.Close(t.Context())
	exec(t, s, `create role bob; create schema closed; create function closed.ok() returns bool return true;
		create function ok() returns bool language plpgsql as 'begin return closed.ok(); end';
		create table t (n int check (ok())); insert into t values (1); alter table t owner to bob;
		create extension citext; create function is_admin(citext) returns bool immutable language plpgsql as $$begin return $1 = 'admin'; end$$;
		create table u (name citext check (is_admin(name)), id int unique); create index on u (is_admin(name)); insert into u values ('ADMIN')`)
	v := verdict(t.Context(), t, c)
	require.Empty(t, v.Problems)
	require.Len(t, v.Skipped, 3, "Bob lacks a privilege, and his table keeps public out of root's search path")

	exec(t, s, "set session_replication_role = replica; alter table u add up int references u (id); update u set up = 9")
	require.Len(t, verify(t.Context(), t, c), 1, "a constraint without functions still counts")

	exec(t, s, "alter function is_admin set search_path = public")
	require.Len(t, verdict(t.Context(), t, c).Skipped, 1)
	exec(t, s, "create or replace function is_admin(citext) returns bool immutable set search_path = public language sql as 'select false'")
	require.Len(t, verify(t.Context(), t, c), 3, "a function with its own search path counts")
}
