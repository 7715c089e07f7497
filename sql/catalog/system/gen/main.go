// Command gen reads the system relations of a running PostgreSQL 18 server. It writes their column definitions to
// ../columns_gen.go. It also writes the rows of relations that describe the system itself to ../static.gz, and the OIDs of
// functions and operators to sql/expr/builtins:
//
//	go run ./sql/catalog/system/gen -url postgresql://postgres@127.0.0.1/postgres
//
// Then it writes the structs for rows to ../rows_gen.go. Without -url, it does only this.
//
// Clients rely on these names, types, numbers and OIDs.
//
// The OIDs that initdb assigns differ between releases and builds of PostgreSQL, but stores contain them. So oids.txt pins them by
// the identity of their object, and gen appends new objects to this file.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"flag"
	"fmt"
	"go/format"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"
)

// static lists the relations whose rows are copied, each with a condition. The conditions exclude objects that initdb creates
// from the machine's locales.
var static = []struct{ name, where string }{
	{"pg_aggregate", "true"},
	{"pg_am", "true"},
	{"pg_amop", "true"},
	{"pg_amproc", "true"},
	{"pg_cast", "true"},
	{"pg_conversion", "true"},
	{"pg_description", `(objoid < 12000 and objoid <> 2200 or classoid in ('pg_ts_config'::regclass, 'pg_ts_dict'::regclass, 'pg_language'::regclass))
		and description not like '%estonian%'`},
	{"pg_language", "true"},
	{"pg_opclass", "true"},
	{"pg_operator", "true"},
	{"pg_opfamily", "true"},
	{"pg_proc", "oid < 16384"},
	{"pg_range", "true"},
	{"pg_tablespace", "true"},
	{"pg_ts_parser", "true"},
	{"pg_ts_template", "true"},
	{"pg_type", "typrelid = 0 and typnamespace = 'pg_catalog'::regnamespace and typelem not in (select oid from pg_type where typrelid <> 0)"},
}

func main() {
	url := flag.String("url", "", "a PostgreSQL 18 server with a fresh database")
	dir := flag.String("dir", "sql/catalog/system", "output folder")
	flag.Parse()
	if *url != "" {
		record(*url, *dir)
	}
	if err := rowStructs(*dir); err != nil {
		log.Fatal(err)
	}
}

// record writes the files that come from a server.
func record(url, dir string) {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close(ctx)
	if err := pinOIDs(ctx, conn, filepath.Join(dir, "gen/oids.txt")); err != nil {
		log.Fatal(err)
	}
	if err := columns(ctx, conn, filepath.Join(dir, "columns_gen.go")); err != nil {
		log.Fatal(err)
	}
	if err := contents(ctx, conn, filepath.Join(dir, "static.gz")); err != nil {
		log.Fatal(err)
	}
	for _, l := range lists {
		var lines bytes.Buffer
		if _, err := conn.PgConn().CopyTo(ctx, &lines, "copy ("+l.query+") to stdout"); err != nil {
			log.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, l.file), lines.Bytes(), 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// lists are the text files, each with the query for its lines. The only built-in function of information_schema is _pg_expandarray.
var lists = []struct{ file, query string }{
	{"../../expr/builtins/function_oids.txt",
		`select format('%s %s(%s)', pg_temp.pinned(oid), proname, array_to_string(proargtypes, ',')) from pg_proc
		where oid < 10000 or proname = '_pg_expandarray' order by oid`},
	{"../../expr/builtins/operator_oids.txt", `select format('%s %s(%s,%s) %s %s', o.oid, oprname, oprleft, oprright, p.oid, proname)
		from pg_operator o join pg_proc p on p.oid = oprcode order by o.oid`},
}

// pinOIDs creates the function pg_temp.pinned, which converts an OID of the server to that of Spanlite. It adds the objects that
// file lacks, with OIDs from 13,600.
func pinOIDs(ctx context.Context, conn *pgx.Conn, file string) error {
	pins, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, "create temp table pin (ours oid, object text primary key, theirs oid unique)"); err != nil {
		return err
	}
	if _, err := conn.PgConn().CopyFrom(ctx, bytes.NewReader(pins), "copy pin (ours, object) from stdin"); err != nil {
		return err
	}
	var objects []string
	for _, class := range []string{"pg_class", "pg_type", "pg_proc", "pg_namespace", "pg_language", "pg_ts_template", "pg_ts_config", "pg_ts_dict"} {
		objects = append(objects, fmt.Sprintf("select oid, pg_describe_object(tableoid, oid, 0) from %s where oid between 12000 and 16383", class))
	}
	_, err = conn.Exec(ctx, `
		insert into pin (theirs, object) select * from (`+strings.Join(objects, " union all ")+`) o (oid, object) where object !~ 'pg_toast'
		on conflict (object) do update set theirs = excluded.theirs;
		update pin set ours = (n + (select greatest(max(ours::int8), 13599) from pin))::oid
		from (select theirs, row_number() over (order by theirs) from pin where ours is null) new (theirs, n) where pin.theirs = new.theirs;
		create function pg_temp.pinned(oid) returns oid return coalesce((select ours from pin where theirs = $1), $1)`)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if _, err := conn.PgConn().CopyTo(ctx, &b, "copy (select ours, object from pin order by 1) to stdout"); err != nil {
		return err
	}
	return os.WriteFile(file, b.Bytes(), 0o644)
}

func columns(ctx context.Context, conn *pgx.Conn, file string) error {
	rows, err := conn.Query(ctx, `
		select n.nspname, c.relname, pg_temp.pinned(c.oid)::int8, c.relkind::text, pg_temp.pinned(c.reltype)::int8, pg_temp.pinned(t.typarray)::int8,
		       string_agg(a.attname || ' ' || pg_temp.pinned(a.atttypid) || case when a.attnotnull then ' !' else '' end, ',' order by a.attnum)
		from pg_class c join pg_namespace n on n.oid = c.relnamespace join pg_attribute a on a.attrelid = c.oid
		join pg_type t on t.oid = c.reltype
		where n.nspname in ('pg_catalog', 'information_schema') and c.relkind in ('r', 'v') and a.attnum > 0 and not a.attisdropped
		group by 1, 2, 3, 4, 5, 6 order by 1 desc, 2`)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	b.WriteString(header)
	b.WriteString("// definitions lists schema, name, oid, relkind, row type, its array type and columns (name, type oid, ! for not null).\n")
	b.WriteString("var definitions = []definition{\n")
	for rows.Next() {
		var schema, name, kind, cols string
		var oid, rowType, arrayType int64
		if err := rows.Scan(&schema, &name, &oid, &kind, &rowType, &arrayType, &cols); err != nil {
			return err
		}
		fmt.Fprintf(&b, "\t{%q, %q, %d, '%s', %d, %d, %q},\n", schema, name, oid, kind, rowType, arrayType, cols)
	}
	if err := rows.Err(); err != nil {
		return err
	}
	b.WriteString("}\n")
	out, err := format.Source(b.Bytes())
	if err != nil {
		return err
	}
	return os.WriteFile(file, out, 0o644)
}

// contents writes each relation as a line ">name column ...", followed by its rows in COPY's text format.
func contents(ctx context.Context, conn *pgx.Conn, file string) error {
	var b bytes.Buffer
	for _, s := range static {
		// Columns of the type regproc become plain OIDs, so that reading them requires no look-up. Spanlite stores expressions as text.
		var cols, values string
		err := conn.QueryRow(ctx, `
			select string_agg(attname, ' ' order by attnum), string_agg(case
				when atttypid in ('oid'::regtype, 'regproc'::regtype) then format('pg_temp.pinned(%I)', attname)
				when attname = 'proargdefaults' then 'pg_get_expr(proargdefaults, 0)'
				when attname = 'proacl' then 'null'
				else attname::text end, ', ' order by attnum)
			from pg_attribute where attrelid = ('pg_catalog.' || $1)::regclass and attnum > 0 and not attisdropped`, s.name).Scan(&cols, &values)
		if err != nil {
			return err
		}
		fmt.Fprintf(&b, ">%s %s\n", s.name, cols)
		query := fmt.Sprintf("copy (select %s from pg_catalog.%s where %s order by 1, 2) to stdout", values, s.name, s.where)
		if _, err := conn.PgConn().CopyTo(ctx, &b, query); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	b.WriteString(">pg_get_keywords word catcode barelabel catdesc baredesc\n")
	if _, err := conn.PgConn().CopyTo(ctx, &b, "copy (select * from pg_get_keywords() order by 1) to stdout"); err != nil {
		return err
	}
	var z bytes.Buffer
	w, err := gzip.NewWriterLevel(&z, gzip.BestCompression)
	if err != nil {
		return err
	}
	if _, err := w.Write(b.Bytes()); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(file, z.Bytes(), 0o644)
}
