package migrate

import (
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
// The command therefore never runs a query on a relation of the application itself. It wraps the query in a view, whose creation
// runs no code. Another role then uses the view. The view gives this role access to the rows, and the code gets only its rights.
// All these objects exist only inside of a transaction, so no other session can change them.

// subject is the name of this view.
const subject = own + ".subject"

// read runs queries on relations of the application, as a role without any rights. Each query returns a name and a value as text.
// The result has the values by their names. It is from the snapshot of the open transaction, if there is one.
//
// A SECURITY DEFINER function cannot leave its role. The rollback removes what its code has left for the superuser, such as
// settings, temporary objects and deferred triggers.
func (s *session) read(ctx context.Context, queries ...string) (map[string]string, error) {
	if err := s.connect(ctx); err != nil || len(queries) == 0 {
		return map[string]string{}, err
	}
	begin, rollback := "BEGIN", "ROLLBACK"
	if s.conn.TxStatus() != 'I' {
		begin, rollback = "SAVEPOINT confined", "ROLLBACK TO confined"
	}
	const function = own + ".read()"
	nobody := own + "_" + strings.ToLower(rand.Text()[:8])
	values, err := s.pairs(ctx, begin,
		"CREATE ROLE "+nobody,
		"CREATE VIEW "+subject+" (name, value) AS "+unionAll(queries),
		"GRANT SELECT ON "+subject+" TO "+nobody,
		"CREATE FUNCTION "+function+" RETURNS TABLE (name text, value text) SECURITY DEFINER BEGIN ATOMIC TABLE "+subject+"; END",
		"ALTER FUNCTION "+function+" OWNER TO "+nobody,
		"SELECT * FROM "+function,
		rollback)
	if err != nil {
		s.close()
	}
	return values, err
}

// unionAll combines queries in a balanced tree. A chain of thousands would exceed the limit of a server's stack.
func unionAll(queries []string) string {
	if half := len(queries) / 2; half > 0 {
		return "(" + unionAll(queries[:half]) + ") UNION ALL (" + unionAll(queries[half:]) + ")"
	}
	return queries[0]
}

// subjectOwnerQuery returns the owner of the table that the view reads. The table's name may stand for another one by now.
const subjectOwnerQuery = `SELECT c.relowner::regrole FROM pg_rewrite r
	JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_class'::regclass
	JOIN pg_class c ON c.oid = d.refobjid AND c.oid <> r.ev_class WHERE r.ev_class = '` + subject + `'::regclass`

// replaceRows gives a table the rows that it has in the session from, or none if from is nil. It writes as the table's owner.
//
// The transaction must commit, so a SECURITY DEFINER function would not be enough. The writes are part of a REFRESH MATERIALIZED
// VIEW instead. This is a security-restricted operation, in which code cannot leave anything in the session.
func (s *session) replaceRows(ctx context.Context, t table, from *session) (err error) {
	defer func() {
		if err != nil {
			s.close()
			err = fmt.Errorf("replace the rows of %s: %w", t.name, err)
		}
	}()
	owner, err := s.value(ctx, "BEGIN", "CREATE VIEW "+subject+" AS SELECT * FROM ONLY "+t.name, subjectOwnerQuery)
	if err != nil {
		return err
	}
	writes, relations := "DELETE FROM "+subject, subject // TRUNCATE would fail for a table that others refer to
	if from != nil {
		insert, err := s.stage(ctx, t, from)
		if err != nil {
			return err
		}
		writes, relations = writes+"; "+insert, relations+", "+staged
	}
	const function, operation = own + ".write()", own + ".operation"
	return s.exec(ctx,
		"CREATE FUNCTION "+function+" RETURNS int BEGIN ATOMIC "+writes+"; SELECT 1; END",
		"GRANT SELECT, INSERT, DELETE ON "+relations+" TO "+owner,
		"GRANT EXECUTE ON FUNCTION "+function+" TO "+owner,
		"CREATE MATERIALIZED VIEW "+operation+" AS SELECT "+function+" WITH NO DATA",
		"ALTER MATERIALIZED VIEW "+operation+" OWNER TO "+owner,
		"REFRESH MATERIALIZED VIEW "+operation,
		"DROP VIEW "+subject+" CASCADE",
		"DROP TABLE IF EXISTS "+staged,
		"COMMIT")
}

// staged is the table in which rows wait for replaceRows. Its columns are texts, because a domain would run its constraints.
const staged = own + ".staged"

// stage copies the rows of a table from another session to staged. It returns the statement that inserts them into the view.
// COPY TO of a table needs no plan, so it runs no code.
func (s *session) stage(ctx context.Context, t table, from *session) (insert string, err error) {
	types, err := s.pairs(ctx, "SELECT attname, format_type(atttypid, -1) FROM pg_attribute WHERE attrelid = '"+subject+"'::regclass")
	if err != nil {
		return "", err
	}
	var names, texts, values []string
	for _, column := range t.writable {
		name := quote.Ident(column)
		names, texts, values = append(names, name), append(texts, name+" text"), append(values, name+"::"+types[column])
	}
	if err := s.exec(ctx, "CREATE UNLOGGED TABLE "+staged+" ("+strings.Join(texts, ", ")+")"); err != nil {
		return "", err
	}
	var columns string
	if names != nil {
		columns = " (" + strings.Join(names, ", ") + ")"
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
	insert = "INSERT INTO " + subject + columns + " OVERRIDING SYSTEM VALUE SELECT " + strings.Join(values, ", ") + " FROM " + staged
	return insert, errors.Join(s.describe(err), sender.Wait())
}

// noUserCode keeps Spanlite from running the owners' code while it creates their objects. It would otherwise evaluate constants,
// such as the bounds of partitions. The setting lasts until the end of the transaction.
const noUserCode = "SET LOCAL spanlite.run_user_code = off"
