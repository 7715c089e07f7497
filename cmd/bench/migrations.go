package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// migrationSuite runs the history of an application's schema on a new database. An operation is one migration.
func (c *config) migrationSuite() suite {
	const name = "migrations"
	run := func(ctx context.Context, t *turn) error {
		migrations := generateMigrations(c.scaled(1000))
		if err := t.exec(ctx, "create database application"); err != nil {
			return err
		}
		conn, err := pgx.Connect(ctx, url(t.addrs[0], "application"))
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		if err := execAll(ctx, conn, "create table schema_version (version bigint primary key, applied timestamptz not null)"); err != nil {
			return err
		}
		if err := t.measure(ctx, name, func() (sample, error) { return migrate(ctx, conn, migrations) }); err != nil {
			return err
		}
		if err := conn.Close(ctx); err != nil {
			return err
		}
		return t.exec(ctx, "drop database application with (force)")
	}
	return suite{nodes: 1, trials: []trial{{lines: []line{{name, throughput, 0.7}}, run: run}}}
}

// migrate runs each migration in a transaction that also records its version.
func migrate(ctx context.Context, conn *pgx.Conn, migrations [][]string) (sample, error) {
	s := sample{operations: int64(len(migrations)), latency: newLatency()}
	for version, statements := range migrations {
		record := fmt.Sprintf("insert into schema_version values (%d, now())", version)
		start := time.Now()
		if err := execAll(ctx, conn, slices.Concat([]string{"begin"}, statements, []string{record, "commit"})...); err != nil {
			return sample{}, err
		}
		took := time.Since(start)
		s.elapsed += took
		if err := s.latency.RecordValue(took.Microseconds()); err != nil {
			return sample{}, err
		}
	}
	return s, nil
}

// generateMigrations returns n migrations with about three statements each. They are the same in each call.
func generateMigrations(n int) (migrations [][]string) {
	h := &history{random: rand.New(rand.NewPCG(1, 1))}
	for range n {
		h.statements = nil
		for range 1 + h.random.IntN(3) {
			h.change()
		}
		migrations = append(migrations, h.statements)
	}
	return migrations
}

// history generates valid schema changes.
type history struct {
	random     *rand.Rand
	names      int // the number of names in use
	tables     []*table
	statements []string // of the present migration
}

// table is a table of the history. columns has the columns that later changes may index, rename or drop.
type table struct {
	name             string
	columns, indexes []string
}

var columnTypes = []string{
	"text", "varchar(255)", "integer not null default 0", "boolean not null default false", "timestamptz", "numeric(12,2)", "uuid",
}

func (h *history) newName(prefix string) string {
	h.names++
	return fmt.Sprint(prefix, "_", h.names)
}

func (h *history) emit(format string, args ...any) {
	h.statements = append(h.statements, fmt.Sprintf(format, args...))
}

// newColumn adds a column to t and returns its definition.
func (h *history) newColumn(t *table) string {
	name := h.newName("field")
	t.columns = append(t.columns, name)
	return name + " " + columnTypes[h.random.IntN(len(columnTypes))]
}

// change emits one change of the schema. The numbers are cumulative percentages.
func (h *history) change() {
	p := h.random.IntN(100)
	if p < 15 || len(h.tables) < 2 {
		h.createTable()
		return
	}
	i := h.random.IntN(len(h.tables))
	t := h.tables[i]
	column := h.random.IntN(len(t.columns))
	switch {
	case p < 40:
		h.emit("alter table %s add column %s", t.name, h.newColumn(t))
	case p < 55:
		t.indexes = append(t.indexes, h.newName("index"))
		h.emit("create index %s on %s (%s)", t.indexes[len(t.indexes)-1], t.name, t.columns[column])
	case p < 75:
		name := h.newName("parent")
		h.emit("alter table %s add column %s bigint", t.name, name)
		h.emit("create index on %s (%s)", t.name, name)
		h.emit("alter table %s add foreign key (%s) references %s (id)", t.name, name, h.tables[h.random.IntN(len(h.tables))].name)
	case p < 82:
		name := h.newName("field")
		h.emit("alter table %s rename column %s to %s", t.name, t.columns[column], name)
		t.columns[column] = name
	case p < 85:
		name := h.newName("model")
		h.emit("alter table %s rename to %s", t.name, name)
		t.name = name
	case p < 89 && len(t.indexes) > 0:
		h.emit("drop index if exists %s", t.indexes[0]) // it may have been dropped with its column
		t.indexes = t.indexes[1:]
	case p < 97 && len(t.columns) > 1:
		h.emit("alter table %s drop column %s", t.name, t.columns[column])
		t.columns = slices.Delete(t.columns, column, column+1)
	default:
		h.emit("drop table %s cascade", t.name)
		h.tables = slices.Delete(h.tables, i, i+1)
	}
}

func (h *history) createTable() {
	t := &table{name: h.newName("model")}
	columns := ""
	for range 3 + h.random.IntN(6) {
		columns += ", " + h.newColumn(t)
	}
	h.emit("create table %s (id bigserial primary key, created_at timestamptz not null default now()%s)", t.name, columns)
	h.emit("create unique index on %s (%s)", t.name, t.columns[0])
	h.tables = append(h.tables, t)
}
