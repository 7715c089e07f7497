package migrate

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"

	"github.com/spanlite/spanlite/sql/quote"
)

// If PostgreSQL's role may not subscribe, the command takes the place of the subscription. Spanlite's slot keeps the changes, and the
// command applies them whenever it waits for the follower. The transaction that applies changes also stores their position, so each
// one is applied once.

const relayAdvice = "After the switch, PostgreSQL gets the changes only while this command runs. Run it at least once a day, or the way back is lost."

// relayChanges is the number of messages after which a round of the relay ends with the next commit.
const relayChanges = 5000

// relays reports whether the command carries the present stream.
func (m *migration) relays() bool { return m.relayed && m.follower == m.source }

// subscribeLimited prepares the stream back for a limited role, which owns the subscription itself.
func (m *migration) subscribeLimited(ctx context.Context, connection string) error {
	err := m.createSubscription(ctx, m.source, m.target, connection, dormant+", run_as_owner = true")
	// PostgreSQL also refuses such a role if the publisher asks for no password, like a node without certificates.
	if m.relayed = code(err) == insufficientPrivilege || code(err) == passwordRequired; !m.relayed {
		return errors.Join(err, m.source.exec(ctx, forget(factRelayed)))
	}
	m.out.finding(note, "PostgreSQL refuses to subscribe: %s. %s", message(err), relayAdvice)
	if err := m.target.exec(ctx, "SELECT pg_create_logical_replication_slot('"+m.id+"', 'pgoutput')"); err != nil {
		return err
	}
	return m.source.exec(ctx, remember(factRelayed, "0"))
}

// relay applies the next changes of Spanlite to PostgreSQL. more means that further ones are waiting.
func (m *migration) relay(ctx context.Context) (more bool, err error) {
	messages, err := m.target.column(ctx, fmt.Sprintf(`SELECT encode(data, 'hex')
		FROM pg_logical_slot_peek_binary_changes('%s', NULL, %d, 'proto_version', '1', 'publication_names', '%s')`, m.id, relayChanges, own))
	if err != nil || messages == nil {
		return false, err
	}
	defer func() {
		if err != nil {
			m.source.close()
		}
	}()
	applied, err := m.source.value(ctx, "BEGIN", "SELECT value FROM "+own+".state WHERE name = '"+factRelayed+"' FOR UPDATE")
	if err != nil {
		return false, err
	}
	r := round{source: m.source.session, target: m.target.session, published: m.published(), position: pglogrepl.LSN(number(applied)), tables: map[uint32]*relayedTable{}}
	for _, message := range messages {
		if err := r.add(ctx, message); err != nil {
			return false, err
		}
	}
	err = m.source.writeAsReplica(ctx, r.names, func() error {
		for statements := range slices.Chunk(r.statements, 200) {
			if err := m.source.exec(ctx, statements...); err != nil {
				return err
			}
		}
		harmed, err := m.source.cascading(ctx, r.names, "true") // only now do the locks keep new foreign keys away
		if harmed != nil {
			return errCascades(harmed...)
		}
		return err
	})
	if err == nil {
		err = m.source.exec(ctx, remember(factRelayed, fmt.Sprint(int64(r.position))), "COMMIT")
	}
	if err != nil {
		return false, fmt.Errorf("apply the changes of Spanlite: %w", err)
	}
	return len(messages) >= relayChanges, m.target.exec(ctx, fmt.Sprintf("SELECT pg_replication_slot_advance('%s', '%s')", m.id, r.position))
}

// round turns the messages of pgoutput into statements.
type round struct {
	source, target *session
	published      []string
	// position is the end of the last transaction that is applied or in statements. pending belong to the next one.
	position            pglogrepl.LSN
	statements, pending []string
	// tables has the described tables that are still in the stream. names lists them.
	tables map[uint32]*relayedTable
	names  []string
}

// add takes a message in hexadecimal form.
func (r *round) add(ctx context.Context, text string) error {
	data, err := hex.DecodeString(text)
	if err != nil {
		return err
	}
	message, err := pglogrepl.Parse(data)
	change := func(id uint32, old, row *pglogrepl.TupleData) {
		if t := r.tables[id]; t != nil {
			r.pending = append(r.pending, t.statement(old, row))
		}
	}
	switch c := message.(type) {
	case *pglogrepl.RelationMessage:
		return r.describe(ctx, c)
	case *pglogrepl.InsertMessage:
		change(c.RelationID, nil, c.Tuple)
	case *pglogrepl.UpdateMessage:
		change(c.RelationID, cmp.Or(c.OldTuple, c.NewTuple), c.NewTuple)
	case *pglogrepl.DeleteMessage:
		change(c.RelationID, c.OldTuple, nil)
	case *pglogrepl.TruncateMessage:
		for _, id := range c.RelationIDs {
			change(id, nil, nil)
		}
	case *pglogrepl.CommitMessage:
		if c.TransactionEndLSN > r.position {
			r.statements, r.position = append(r.statements, r.pending...), c.TransactionEndLSN
		}
		r.pending = nil
	}
	return err
}

// relayedTable describes the rows in messages.
type relayedTable struct {
	name    string
	columns []string
	// keys has an element for each column. It is nil unless the column helps to find a row.
	keys []*relayedKey
	// keyless means that rows can be equal without being the same, like 1.0 and 1.00.
	keyless bool
}

type relayedKey struct{ equals, typeName string }

// keysQuery returns the operator and the type of each column of a table, and whether it is in the primary key. The operator for a type
// of an extension is in the schema of this type.
const keysQuery = `WITH RECURSIVE a AS (
	SELECT attname, attnum, atttypid AS type FROM pg_attribute WHERE attrelid = %[1]s::regclass AND attnum > 0
	UNION ALL SELECT attname, attnum, typbasetype FROM a JOIN pg_type t ON t.oid = type AND typtype = 'd')
SELECT attname, CASE WHEN typtype = 'b' AND typelem = 0 THEN 'OPERATOR(' || typnamespace::regnamespace || '.=)' ELSE '=' END, format_type(type, -1),
	(SELECT attnum = ANY (conkey) FROM pg_constraint WHERE conrelid = %[1]s::regclass AND contype = 'p' AND NOT condeferrable)
FROM a JOIN pg_type t ON t.oid = type AND typtype <> 'd'`

func (r *round) describe(ctx context.Context, c *pglogrepl.RelationMessage) error {
	t := &relayedTable{name: quote.Qualified(c.Namespace, c.RelationName), keys: make([]*relayedKey, len(c.Columns)), keyless: c.ReplicaIdentity == 'f'}
	delete(r.tables, c.RelationID)
	if !has(r.published, t.name) {
		return r.checkSkipped(ctx, t.name)
	}
	rows, err := r.source.query(ctx, fmt.Sprintf(keysQuery, quote.Literal(t.name)))
	if err != nil {
		return err
	}
	for i, column := range c.Columns {
		at := slices.IndexFunc(rows, func(row []string) bool { return row[0] == column.Name })
		if at < 0 {
			return fmt.Errorf("the changes of %s have the column %s; add it on PostgreSQL", t.name, column.Name)
		}
		t.columns = append(t.columns, quote.Ident(column.Name))
		if column.Flags&1 != 0 && (c.ReplicaIdentity != 'f' || rows[at][3] != "f") {
			t.keys[i] = &relayedKey{rows[at][1], rows[at][2]}
		}
	}
	r.tables[c.RelationID], r.names = t, append(r.names, t.name)
	return nil
}

// checkSkipped fails if Spanlite still publishes a table that PostgreSQL lacks, as after a rename on one side. No copy would make up
// for its changes.
func (r *round) checkSkipped(ctx context.Context, table string) error {
	published, err := r.target.names(ctx, publicationQuery)
	if err != nil || !has(published, table) {
		return err
	}
	present, err := r.source.relations(ctx, "c.relkind = 'r'")
	if err != nil || has(present, table) {
		return err
	}
	return fmt.Errorf("there are changes of %s; give this table its name and owner again on PostgreSQL, or drop it on Spanlite", table)
}

// statement replaces the row old by another one. Each may be nil. If both are, it deletes all rows.
// An update is a delete and an insert, because UPDATE cannot set an identity column.
func (t *relayedTable) statement(old, row *pglogrepl.TupleData) string {
	remove := "DELETE FROM ONLY " + t.name
	if old != nil {
		var conditions []string
		for i, c := range old.Columns {
			if k := t.keys[i]; k != nil && c.DataType == pglogrepl.TupleDataTypeNull {
				conditions = append(conditions, t.columns[i]+" IS NOT DISTINCT FROM NULL")
			} else if k != nil {
				column, value := t.columns[i]+"::"+k.typeName, quote.Literal(string(c.Data))+"::"+k.typeName
				conditions = append(conditions, column+" "+k.equals+" "+value)
				if t.keyless {
					conditions = append(conditions, "concat("+column+`) COLLATE "C" = concat(`+value+")")
				}
			}
		}
		remove += " WHERE ctid = (SELECT ctid FROM ONLY " + t.name + " WHERE " + strings.Join(conditions, " AND ") + " LIMIT 1)"
	}
	if row == nil {
		return remove
	}
	values := slices.Clone(t.columns) // a message lacks the large values that have not changed
	for i, c := range row.Columns {
		switch c.DataType {
		case pglogrepl.TupleDataTypeNull:
			values[i] = "NULL"
		case pglogrepl.TupleDataTypeText:
			values[i] = quote.Literal(string(c.Data))
		}
	}
	insert := "INSERT INTO " + t.name + " (" + strings.Join(t.columns, ", ") + ") OVERRIDING SYSTEM VALUE SELECT " + strings.Join(values, ", ")
	if old == nil {
		return insert
	}
	return "WITH removed AS (" + remove + " RETURNING *) " + insert + " FROM removed"
}
