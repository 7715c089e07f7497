package migrate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/sql/quote"
)

// The command is a superuser, but ordinary roles own the tables. A statement on a table runs the owner's code: the functions in
// its constraints, indexes, generated columns and types. Even a SELECT does so, because the planner evaluates the constant parts of
// an index. An owner can add such code at any moment, so no inspection can rule it out.
//
// The command therefore runs no SELECT, INSERT or DELETE on these relations with its own rights. It creates a view, which
// runs no code. The owner of the relation then uses the view. So the code has only the owner's rights, and the owner's privileges
// and policies do not hide any rows. All these objects exist only inside of a transaction, so no other session can change them.

// subject is the name of this view.
const subject = own + ".subject"

// createSubject runs the statement begin, and creates the view for a query. It returns the owners of the relations that the query names.
// They come from the view's dependencies, because a name may stand for another relation by now.
func (s *session) createSubject(ctx context.Context, begin, query string) (owners []string, err error) {
	return s.column(ctx, begin, "CREATE VIEW "+subject+" AS "+query, `SELECT DISTINCT c.relowner::regrole::text FROM pg_rewrite r
		JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_class'::regclass
		JOIN pg_class c ON c.oid = d.refobjid AND c.oid <> r.ev_class WHERE r.ev_class = '`+subject+`'::regclass`)
}

// read runs queries on relations of the application as their owner. If there are several owners, it uses a role without rights. Each
// query returns a name and a value as text. The result maps the names to the values. If a transaction is open, the queries use its
// snapshot. An error closes the session.
//
// A SECURITY DEFINER function cannot leave its role. The rollback removes what its code has left for the superuser, such as
// settings, temporary objects and deferred triggers.
func (s *session) read(ctx context.Context, queries ...string) (values map[string]string, err error) {
	if err := s.connect(ctx); err != nil || len(queries) == 0 {
		return map[string]string{}, err
	}
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	if s.limited {
		return s.pairs(ctx, unionAll(queries))
	}
	begin, rollback := "BEGIN", "ROLLBACK"
	if s.inTransaction() {
		begin, rollback = "SAVEPOINT confined", "ROLLBACK TO confined; RELEASE confined"
	}
	owners, err := s.createSubject(ctx, begin, "SELECT * FROM ("+unionAll(queries)+") pairs (name, value)")
	if err != nil {
		return nil, err
	}
	role := own + "_" + strings.ToLower(rand.Text()[:8])
	if len(owners) == 1 {
		role = owners[0]
	} else if err := s.exec(ctx, "CREATE ROLE "+role); err != nil {
		return nil, err
	}
	const function = own + ".read()"
	return s.pairs(ctx,
		"GRANT SELECT ON "+subject+" TO "+role,
		"CREATE FUNCTION "+function+" RETURNS TABLE (name text, value text) SECURITY DEFINER BEGIN ATOMIC TABLE "+subject+"; END",
		"ALTER FUNCTION "+function+" OWNER TO "+role,
		"SELECT * FROM "+function,
		rollback)
}

// unionAll combines queries in a balanced tree. A chain of thousands would exceed the limit of a server's stack.
func unionAll(queries []string) string {
	if half := len(queries) / 2; half > 0 {
		return "(" + unionAll(queries[:half]) + ") UNION ALL (" + unionAll(queries[half:]) + ")"
	}
	return queries[0]
}

// replaceRows gives a table the rows that it has in the session from, or none if from is nil. It writes as the table's owner.
//
// The transaction must commit, so a SECURITY DEFINER function would not be enough. The writes are part of a REFRESH MATERIALIZED
// VIEW instead. This is a security-restricted operation, in which code cannot leave anything for the commit.
func (s *session) replaceRows(ctx context.Context, t table, from *session) (err error) {
	defer func() {
		if err != nil {
			s.close()
			err = fmt.Errorf("replace the rows of %s: %w", t.name, err)
		}
	}()
	owners, err := s.createSubject(ctx, "BEGIN", "SELECT * FROM ONLY "+t.name)
	if err != nil {
		return err
	}
	owner := cmp.Or(owners...)
	if owner != t.owner && (owner != "root" || s.name != spanliteName) { // root owns the tables of extensions on Spanlite
		return fmt.Errorf("%s: it belongs to %s instead of %s", s.name, owner, t.owner)
	}
	writes, relations := "DELETE FROM "+subject, subject // TRUNCATE would fail for a table that others refer to
	if from != nil {
		insert, err := s.stage(ctx, t, from)
		if err != nil {
			return err
		}
		writes, relations = writes+"; "+insert, relations+", "+staged
	}
	cleanUp := []string{"DROP VIEW " + subject + " CASCADE", "DROP TABLE IF EXISTS " + staged, "COMMIT", afterRefresh}
	if s.limited {
		if err := s.writeAsReplica(ctx, []string{t.name}, func() error { return s.exec(ctx, writes) }); err != nil {
			return err
		}
		return s.exec(ctx, cleanUp...)
	}
	const function, operation = own + ".write()", own + ".operation"
	return s.exec(ctx,
		"CREATE FUNCTION "+function+" RETURNS int BEGIN ATOMIC "+writes+"; SELECT 1; END",
		"GRANT SELECT, INSERT, DELETE ON "+relations+" TO "+owner,
		"GRANT EXECUTE ON FUNCTION "+function+" TO "+owner,
		"CREATE MATERIALIZED VIEW "+operation+" AS SELECT "+function+" WITH NO DATA",
		"ALTER MATERIALIZED VIEW "+operation+" OWNER TO "+owner,
		"REFRESH MATERIALIZED VIEW "+operation,
		strings.Join(cleanUp, ";"))
}

// afterRefresh follows each REFRESH. The code of an owner can leave temporary types, which could hide those that later code uses.
const afterRefresh = "DISCARD TEMP"

const (
	// staged is the table in which rows wait for replaceRows. Its columns are texts, because a domain would run its constraints.
	staged = own + ".staged"
	// typed is the row type that converts these texts. A cast of a single text could be one that a user has defined.
	typed = own + ".typed"
)

// stage copies the rows of a table from another session to staged. It returns the statement that inserts them into the view.
// COPY TO of a table runs no code: PostgreSQL makes no plan for it, and Spanlite's planner does not evaluate the expressions of indexes.
func (s *session) stage(ctx context.Context, t table, from *session) (insert string, err error) {
	var names, texts []string
	for _, column := range t.writable {
		names, texts = append(names, quote.Ident(column)), append(texts, quote.Ident(column)+" text")
	}
	definitions := []string{"CREATE UNLOGGED TABLE " + staged + " (" + strings.Join(texts, ", ") + ")"}
	columns, rows := "", "SELECT FROM "+staged
	if list := strings.Join(names, ", "); list != "" {
		definitions = append(definitions, "CREATE VIEW "+typed+" AS SELECT "+list+" FROM "+subject)
		// Without OFFSET, the conversion would be repeated for each column.
		columns, rows = " ("+list+")", "SELECT (r).* FROM (SELECT ROW(s.*)::text::"+typed+" FROM "+staged+" s OFFSET 0) converted (r)"
	}
	if err := s.exec(ctx, definitions...); err != nil {
		return "", err
	}
	r, w := io.Pipe()
	var sender errgroup.Group
	sender.Go(func() error {
		_, err := from.conn.CopyTo(ctx, w, "COPY "+t.name+columns+" TO STDOUT")
		w.CloseWithError(err)
		return from.describe(err)
	})
	_, err = s.conn.CopyFrom(ctx, r, "COPY "+staged+" FROM STDIN")
	_ = r.Close() // never fails
	return "INSERT INTO " + subject + columns + " OVERRIDING SYSTEM VALUE " + rows, errors.Join(s.describe(err), sender.Wait())
}

// noUserCode keeps Spanlite from running the owners' code while it creates their objects. It would otherwise evaluate constants,
// such as the bounds of partitions. The setting lasts until the end of the transaction.
const noUserCode = "SET LOCAL spanlite.run_user_code = off"
