package migrate

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/quote"
)

// No stream carries a change of the schema. So Spanlite refuses those that would stop the stream back, and the command makes a change
// on both sides at the same point of the stream.

// createGuard creates the event triggers that refuse such changes. They have no effect unless Spanlite publishes, and they do not fire
// for the command. The function promises returns what PostgreSQL expects of each published table, and of enums and domains. A statement
// may add to these promises, or drop their object.
const createGuard = `CREATE FUNCTION ` + own + `.promises() RETURNS TABLE (object oid, promise text) LANGUAGE sql AS $$
  WITH t (oid) AS (SELECT prrelid FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid WHERE pubname = '` + own + `')
  SELECT attrelid, attrelid::regclass::text || string_agg(concat_ws(' ', '', attname, atttypid, atttypmod, attgenerated), ',' ORDER BY attnum)
    FROM pg_attribute WHERE attrelid IN (TABLE t) AND attnum > 0 AND NOT attisdropped GROUP BY attrelid
  UNION ALL SELECT conrelid, replace(pg_get_constraintdef(oid), ' NOT VALID', '') FROM pg_constraint WHERE conrelid IN (TABLE t) AND contype IN ('c', 'n', 'p', 'x')
  UNION ALL SELECT indrelid, concat(indkey, pg_get_expr(indexprs, indrelid), pg_get_expr(indpred, indrelid)) FROM pg_index
    WHERE indrelid IN (TABLE t) AND indisunique AND indisvalid
  UNION ALL SELECT oid, concat(relreplident, pg_get_expr(relpartbound, oid)) FROM pg_class WHERE oid IN (TABLE t)
  UNION ALL SELECT y.oid, concat(typnotnull, ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = y.oid ORDER BY enumsortorder),
      ARRAY(SELECT oid FROM pg_constraint WHERE contypid = y.oid ORDER BY 1),
      ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND NOT attisdropped ORDER BY attnum))
    FROM pg_type y WHERE (typtype IN ('e', 'd') OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
      AND typnamespace IN (SELECT oid FROM pg_namespace n WHERE ` + ofApplication + `) AND EXISTS (TABLE t) $$;
CREATE FUNCTION ` + own + `.guard() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  present jsonb := (SELECT coalesce(jsonb_object_agg(object::text, list), '{}')
    FROM (SELECT object, jsonb_agg(hashtext(promise)) FROM ` + own + `.promises() GROUP BY object) p (object, list));
BEGIN
  IF tg_event = 'ddl_command_start' THEN
    PERFORM set_config('` + own + `.promises', present::text, true);
  ELSIF EXISTS (SELECT FROM jsonb_each(nullif(current_setting('` + own + `.promises', true), '')::jsonb) WHERE NOT (present -> key) @> value) THEN
    RAISE object_not_in_prerequisite_state USING MESSAGE = 'this change of the schema would stop the stream back to PostgreSQL',
      HINT = 'Make it on both sides with: spanlite migrate SOURCE TARGET --execute=STATEMENT. Or end the migration with --finish.';
  END IF;
END $$;
CREATE EVENT TRIGGER ` + own + `_start ON ddl_command_start` + guarded + `;
CREATE EVENT TRIGGER ` + own + `_end ON ddl_command_end` + guarded

const guarded = ` WHEN TAG IN ('ALTER TABLE', 'ALTER INDEX', 'ALTER TYPE', 'ALTER DOMAIN', 'ALTER SCHEMA', 'DROP INDEX', 'DROP TYPE', 'DROP DOMAIN',
  'DROP FUNCTION', 'DROP EXTENSION') EXECUTE FUNCTION ` + own + `.guard()`

// definitionStatement matches the statements that write no rows of existing tables. The stream would repeat such writes.
var definitionStatement = regexp.MustCompile(`(?i)^\s*(ALTER|CREATE|DROP|COMMENT|GRANT|REVOKE)\s`)

// lockFreeStatement matches the statements that can change the names or values in the stream without locking their tables.
var lockFreeStatement = regexp.MustCompile(`(?is)^\s*ALTER\s+(SCHEMA|TYPE)\b.*\b(RENAME|ATTRIBUTE)\b`)

// execute runs Config.Statement on both sides. The leader's transaction stays open meanwhile. Its locks keep further changes of the
// tables out of the stream, so the follower runs the statement after all rows of the old form, and before all rows of the new one.
func (m *migration) execute(ctx context.Context) error {
	if err := inTurn(ctx, m.reconcile, m.findTables, m.recheckStrangers, m.awaitCopy, m.catchUp, m.chooseHash); err != nil {
		return err
	}
	defaults, _, err := m.source.defaults(ctx)
	if err != nil {
		return err
	}
	leader, follower := m.leader.another(), m.follower.another()
	defer leader.close()
	defer follower.close()
	want, err := m.alter(ctx, leader, defaults)
	if err == nil {
		err = m.drain(ctx, m.watch(ctx))
	}
	if err == nil {
		err = m.restoreForeignKeys(ctx) // the statement may concern them
	}
	var got map[string]string
	if err == nil {
		got, err = m.alter(ctx, follower, defaults)
	}
	for column, value := range want {
		if err == nil && (strings.HasPrefix(value, "2") || got[column] != "" && value != "" && got[column] != value) {
			err = fmt.Errorf("the rows would get other values in %s on each side; add the column without its default, then set the default, and update the rows", column)
		}
	}
	if err == nil {
		err = m.compareRewritten(ctx, leader, follower)
	}
	if err != nil {
		return fmt.Errorf("no side has been changed: %w", err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reconcileTimeout)
	defer cancel()
	// PostgreSQL permits no prepared transactions by default, so there are two commits.
	if err = follower.exec(ctx, remember(factHalfDone, time.Now().Format(time.RFC3339)), "COMMIT"); err == nil {
		err = leader.exec(ctx, "COMMIT")
	}
	if err != nil {
		return fmt.Errorf("one side may lack the change, which --check shows: %w", err)
	}
	m.out.line("Both sides have run the statement.")
	m.SkipChecksums = true
	return follower.exec(ctx, forget(factHalfDone))
}

// compareRewritten returns an error if the statement has given a streamed table other rows on each side, as a volatile USING clause does.
// Both sessions have run the statement, and have not committed. PostgreSQL gives a table a new file if the statement computes new rows.
func (m *migration) compareRewritten(ctx context.Context, sides ...*session) error {
	const files = `SELECT n.nspname, c.relname, (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
		  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated <> 'v'), c.oid, c.relfilenode
		FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'r' AND ` + ofApplication
	before, err := m.source.pairs(ctx, "SELECT oid, relfilenode FROM pg_class WHERE relkind = 'r'")
	if err != nil {
		return err
	}
	after, err := sides[slices.IndexFunc(sides, func(s *session) bool { return s.name == postgresName })].query(ctx, files)
	if err != nil {
		return err
	}
	var queries []string
	for _, r := range after {
		t := table{name: quote.Qualified(r[0], r[1]), stored: r[2]}
		if before[r[3]] != r[4] && slices.ContainsFunc(m.streamed, func(s table) bool { return s.name == t.name }) {
			queries = append(queries, m.checksumQuery(t))
		}
	}
	want, err := sides[0].read(ctx, queries...)
	if err != nil {
		return err
	}
	got, err := sides[1].read(ctx, queries...)
	if names := differing(want, got); err == nil && len(names) > 0 {
		return fmt.Errorf("the rows would get other values in %s on each side; add a column instead, and update the rows", some(names))
	}
	return err
}

// explainHalfDone follows compareDefinitions. It says if an earlier execute may have changed only the follower.
func (m *migration) explainHalfDone(ctx context.Context) error {
	at, err := m.follower.fact(ctx, factHalfDone)
	if err != nil || at == "" {
		return err
	}
	if m.out.stoppers == 0 {
		return m.follower.exec(ctx, forget(factHalfDone))
	}
	m.out.line("The --execute of %s was interrupted, and has probably changed only %s. Undo it there after BEGIN READ WRITE, and then repeat --execute.", at, m.follower.name)
	return nil
}

// alter runs the statement in a transaction that it leaves open. It has the role of the source, which owns new objects. The result
// has a sample of each new column with a default: 1 if its first 10,000 values are equal and otherwise 2, followed by one of the values.
func (m *migration) alter(ctx context.Context, s *session, defaults map[string]string) (samples map[string]string, err error) {
	const columns = `SELECT attrelid || ' ' || attnum, c.oid::regclass, quote_ident(attname),
		  (atthasdef OR attidentity <> '' OR atttypid IN (SELECT oid FROM pg_type WHERE typdefaultbin IS NOT NULL)) AND attgenerated = ''
		FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND attnum > 0 AND ` + withinReach
	before, err := s.pairs(ctx, columns)
	if err != nil {
		return nil, err
	}
	begin := "BEGIN; SET LOCAL lock_timeout = '5s'"
	if lockFreeStatement.MatchString(m.Statement) {
		for _, t := range m.streamed {
			begin += "; LOCK ONLY " + t.name + " IN SHARE MODE"
		}
	}
	err = s.exec(ctx, begin, noUserCode, "SET LOCAL ROLE "+quote.Ident(m.source.config.User),
		"SET LOCAL search_path = "+settingValue("search_path", defaults["search_path"]),
		"SET LOCAL TimeZone = "+quote.Literal(defaults["TimeZone"]), "SET LOCAL DateStyle = "+quote.Literal(defaults["DateStyle"]))
	if err != nil {
		return nil, err
	}
	if _, err := s.conn.ExecParams(ctx, m.Statement, nil, nil, nil, nil).Close(); err != nil { // this protocol takes only one statement
		return nil, s.describe(err)
	}
	after, err := s.query(ctx, "SET LOCAL search_path = ''", "SET LOCAL ROLE NONE", "SET LOCAL spanlite.run_user_code = on", columns)
	if err != nil {
		return nil, err
	}
	var queries []string
	for _, c := range after {
		if before[c[0]] == "" && c[3] == "t" {
			queries = append(queries, fmt.Sprintf("SELECT %s::text, least(count(DISTINCT v), 2) || min(v) FROM (SELECT ROW(%s)::text FROM ONLY %s LIMIT 10000) s (v)",
				quote.Literal(c[1]+"."+c[2]), c[2], c[1]))
		}
	}
	return s.read(ctx, queries...)
}
