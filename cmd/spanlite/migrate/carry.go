package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// This file copies what no stream carries.

// cargo is a kind of object that the command copies itself.
type cargo struct {
	kind string
	// fingerprints returns a text for each object of a side, by its name. Equal objects have equal texts.
	fingerprints func(m *migration, ctx context.Context, s *session) (map[string]string, error)
	// copy makes some objects of the follower like those that the leader's session reads. wanted has their fingerprints.
	copy func(m *migration, ctx context.Context, from *session, names []string, wanted map[string]string) error
}

var cargoes = []cargo{
	{"sequence", (*migration).sequenceValues, (*migration).copySequences},
	{"table", (*migration).tableChecksums, (*migration).copyTables},
	{"large object", (*migration).objectChecksums, (*migration).copyObjects},
}

// carry copies the objects that have changed on the leader since the last carry. It does not read the follower.
func (m *migration) carry(ctx context.Context) error {
	defer m.endSnapshot(ctx)
	if err := m.leader.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ"); err != nil {
		return err
	}
	for _, c := range cargoes {
		wanted, err := c.fingerprints(m, ctx, m.leader.session)
		if err != nil {
			return err
		}
		if err := c.copy(m, ctx, m.leader.session, differing(wanted, m.carried[c.kind]), wanted); err != nil {
			return err
		}
		m.carried[c.kind] = wanted
	}
	return nil
}

func (m *migration) endSnapshot(ctx context.Context) {
	if m.leader.conn == nil || m.leader.conn.IsClosed() || m.leader.exec(ctx, "ROLLBACK") != nil {
		m.leader.close()
	}
}

// differing returns the sorted names that have different values, or are in only one map.
func differing(a, b map[string]string) []string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return a[name] == b[name] })
}

// readCarried reads the objects of the follower. A sequence of the leader moves all the time, so that of the follower is compared with
// the value that the command last gave it.
func (m *migration) readCarried(ctx context.Context) (err error) {
	m.out.status("reading sequences and large objects")
	if err := m.checkObjects(ctx); err != nil {
		return err
	}
	m.carried = map[string]map[string]string{}
	for _, c := range cargoes {
		if m.carried[c.kind], err = c.fingerprints(m, ctx, m.follower.session); err != nil {
			return err
		}
	}
	given, err := m.follower.facts(ctx, factSequence)
	if err != nil {
		return err
	}
	values := m.carried["sequence"]
	for _, name := range differing(given, values) {
		if given[name] != "" && values[name] != "" {
			// A server that fails skips the values that it has in reserve. That is no reason to stop a switch, which corrects it.
			severity := difference
			if (m.action == Switch || m.action == Return) && advanced(given[name], values[name]) {
				severity = note
			}
			m.out.finding(severity, "sequence %s: it was changed on %s from (%s) to (%s). A run without --check gives it the value of %s again.",
				name, m.follower.name, given[name], values[name], m.leader.name)
		}
		if values[name] != "" {
			values[name] = "unknown" // so that carry sets and remembers it
		}
	}
	return nil
}

// advanced reports whether a sequence has moved away from zero. The arguments are from sequenceValues.
func advanced(before, after string) bool {
	before, _, _ = strings.Cut(before, ",")
	after, _, _ = strings.Cut(after, ",")
	from, to := number(before), number(after)
	return from >= 0 && to > from || from <= 0 && to < from
}

// listOutdated notes the objects that carry would copy.
func (m *migration) listOutdated(ctx context.Context) error {
	for _, c := range cargoes {
		wanted, err := c.fingerprints(m, ctx, m.leader.session)
		if err != nil {
			return err
		}
		if names := differing(wanted, m.carried[c.kind]); len(names) > 0 {
			m.out.finding(note, "The next run or the switch will copy %s: %s.", count(len(names), c.kind), some(names))
		}
	}
	return nil
}

// updateCarried copies the objects that differ, and verifies the result.
func (m *migration) updateCarried(ctx context.Context) error {
	before := m.carried["sequence"]
	if err := m.carry(ctx); err != nil {
		return err
	}
	if moved := differing(before, m.carried["sequence"]); len(moved) > 0 {
		m.out.line("The state of %s is copied: %s.", count(len(moved), "sequence"), some(moved))
	}
	for _, c := range cargoes {
		got, err := c.fingerprints(m, ctx, m.follower.session)
		if err != nil {
			return err
		}
		for _, name := range differing(m.carried[c.kind], got) {
			m.out.finding(difference, "%s %s: the copy has %q instead of %q.", c.kind, name, got[name], m.carried[c.kind][name])
		}
	}
	return nil
}

// sequenceValues returns the last two arguments of setval for each sequence.
func (m *migration) sequenceValues(ctx context.Context, s *session) (map[string]string, error) {
	queries := make([]string, len(m.sequences))
	for i, name := range m.sequences {
		// The result becomes part of a statement. The casts make it safe even if the name no longer stands for a sequence.
		queries[i] = "SELECT " + quote.Literal(name) + "::text, last_value::int8 || ', ' || is_called::bool FROM " + name
	}
	return s.read(ctx, queries...)
}

func (m *migration) copySequences(ctx context.Context, _ *session, names []string, wanted map[string]string) error {
	var forgetting, setting []string
	for _, name := range names {
		forgetting = append(forgetting, forget(factSequence+name))
		setting = append(setting, "SELECT setval("+quote.Literal(name)+", "+wanted[name]+")", remember(factSequence+name, wanted[name]))
	}
	// A rollback does not undo setval, so the old facts must go first.
	if err := m.follower.exec(ctx, forgetting...); err != nil {
		return err
	}
	return m.follower.exec(ctx, setting...)
}

func (m *migration) tableChecksums(ctx context.Context, s *session) (map[string]string, error) {
	sums := map[string]string{}
	for _, t := range m.unstreamed { // one at a time, because the plan of a table may need the privileges of its owner
		if s.inTransaction() { // the lock keeps TRUNCATE away until the copy, which the snapshot cannot do
			if err := s.exec(ctx, "LOCK TABLE ONLY "+t.name+" IN ACCESS SHARE MODE"); err != nil {
				return nil, err
			}
		}
		sum, err := s.read(ctx, m.checksumQuery(t))
		if err != nil {
			return nil, err
		}
		sums[t.name] = sum[t.name]
	}
	return sums, nil
}

func (m *migration) copyTables(ctx context.Context, from *session, names []string, _ map[string]string) error {
	children, err := m.follower.cascading(ctx, names, unsuspended)
	if err != nil {
		return err
	}
	// A child comes after its parent, whose new rows it may need.
	for _, last := range []bool{false, true} {
		for _, t := range m.unstreamed {
			if has(names, t.name) && has(children, t.name) == last {
				if err := m.copyTable(ctx, from, t, nil); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// copyTable copies a table, and then those that the copy has changed through foreign keys which the role cannot suspend. path has the
// tables that have led to this one.
func (m *migration) copyTable(ctx context.Context, from *session, t table, path []string) error {
	names, err := m.follower.cascading(ctx, []string{t.name}, unsuspended)
	if err != nil {
		return err
	}
	var children []table
	for _, name := range names {
		i := slices.IndexFunc(m.unstreamed, func(t table) bool { return t.name == name })
		if i < 0 || slices.Contains(path, name) {
			return errCascades(name)
		}
		children = append(children, m.unstreamed[i])
	}
	err = m.follower.replaceRows(ctx, t, from)
	for i := 0; i < len(children) && err == nil; i++ {
		err = m.copyTable(ctx, from, children[i], append(path, t.name))
	}
	return err
}

// objectPieceBytes is the size of the pieces in which large objects are read.
const objectPieceBytes = 1 << 20

// objectsQuery returns a hash of the contents of each large object, followed by the statements that give it its owner, its
// privileges and its comment.
var objectsQuery = fmt.Sprintf(`
WITH RECURSIVE piece (object, next, more, hash) AS (
  SELECT oid, 0::int8, true, '' FROM pg_largeobject_metadata
  UNION ALL
  SELECT object, next + %[1]d, length(bytes) = %[1]d, md5(hash || md5(bytes)) FROM piece, lo_get(object, next, %[1]d) bytes WHERE more)
SELECT object, concat(hash, format(';ALTER LARGE OBJECT %%s OWNER TO %%s', object, lomowner::regrole),
  (SELECT string_agg(g, '' ORDER BY g COLLATE "C") FROM (
    SELECT DISTINCT format(';GRANT %%s ON LARGE OBJECT %%s TO %%s%%s', privilege_type, object,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
    FROM aclexplode(lomacl) WHERE grantee <> lomowner) grants (g)),
  ';COMMENT ON LARGE OBJECT ' || object || ' IS ' || quote_literal(d.description))
FROM piece JOIN pg_largeobject_metadata l ON l.oid = object
  LEFT JOIN pg_description d ON d.objoid = object AND d.classoid = 'pg_largeobject'::regclass
WHERE NOT more`, objectPieceBytes)

func (m *migration) objectChecksums(ctx context.Context, s *session) (map[string]string, error) {
	return s.pairs(ctx, objectsQuery)
}

// copyObjects writes large objects in transactions of a limited size. An object that an interruption leaves incomplete has another
// checksum, so the next run copies it again.
func (m *migration) copyObjects(ctx context.Context, from *session, names []string, wanted map[string]string) error {
	const batchBytesMax, batchStatementsMax = 8 << 20, 500
	batch := []string{forget(factObjects)}
	size := 0
	add := func(statement string) (err error) {
		if batch, size = append(batch, statement), size+len(statement); size > batchBytesMax || len(batch) > batchStatementsMax {
			err, batch, size = m.follower.exec(ctx, batch...), nil, 0
		}
		return err
	}
	bar := progress{out: m.out, verb: "large objects"}
	for i, oid := range names {
		bar.report(int64(i), int64(len(names)))
		if err := add("SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid = '" + oid + "'"); err != nil {
			return err
		}
		_, properties, exists := strings.Cut(wanted[oid], ";")
		if !exists {
			continue
		}
		if err := add("SELECT lo_create('" + oid + "');" + properties); err != nil {
			return err
		}
		for at, more := 0, true; more; at += objectPieceBytes {
			piece, err := from.value(ctx, fmt.Sprintf("SELECT encode(lo_get('%s', %d, %d), 'hex')", oid, at, objectPieceBytes))
			if err == nil && piece != "" {
				err = add(fmt.Sprintf(`SELECT lo_put('%s', %d, '\x%s')`, oid, at, piece))
			}
			if err != nil {
				return fmt.Errorf("copy large object %s: %w", oid, err)
			}
			more = len(piece) == 2*objectPieceBytes
		}
	}
	return m.follower.exec(ctx, append(batch, remember(factObjects, objectsDigest(wanted)))...)
}

// refreshViews refreshes the materialized views that have rows on the leader.
func (m *migration) refreshViews(ctx context.Context) error {
	populated, err := m.leader.relations(ctx, "c.relkind = 'm' AND c.relispopulated")
	if err != nil {
		return err
	}
	for _, name := range m.views {
		if has(populated, name) {
			m.out.status("refreshing %s", name)
			if err := m.follower.exec(ctx, "REFRESH MATERIALIZED VIEW "+name, afterRefresh); err != nil {
				return fmt.Errorf("refresh %s: %w", name, err)
			}
		}
	}
	return nil
}
