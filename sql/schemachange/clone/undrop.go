package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// DROP TABLE keeps no record. The old versions of the descriptor and of the rows stay until garbage collection removes them, and
// UNDROP TABLE copies them from the moment before the drop (see copytable.go). The copy has a new ID, because a job may still be
// deleting the keys of the old one.

// DroppedTable is a table that UNDROP TABLE can bring back.
type DroppedTable struct {
	// Header is that of the table's last version, and SchemaName is the last name of its schema.
	catalog.Header
	SchemaName string
	// Dropped is the commit timestamp of the drop. Garbage collection may remove the table after Expires.
	Dropped, Expires hlc.Timestamp
}

// eachDrop calls fn for the descriptors in a span that were deleted in (after, upTo], with their last versions.
func eachDrop(ctx context.Context, e *change.Node, span keys.Span, after, upTo hlc.Timestamp, fn func(catalog.Descriptor, hlc.Timestamp)) error {
	return changes.Read(ctx, e.Config.DB, span, after, upTo, func(c changes.Change) error {
		if c.Deleted && c.Previous != nil {
			if d, err := catalog.DecodeDescriptor(c.Previous); err == nil { // an unreadable object cannot come back
				fn(d, c.TS)
			}
		}
		return nil
	})
}

// eachRecentDrop is eachDrop for all drops up to now that garbage collection has left. fn may get a drop more than once.
func eachRecentDrop(ctx context.Context, e *change.Node, now hlc.Timestamp, fn func(catalog.Descriptor, hlc.Timestamp)) error {
	return sinceGC(e, now, func(after hlc.Timestamp) error { return eachDrop(ctx, e, catalog.DescriptorSpan(), after, now, fn) })
}

// sinceGC calls read with the start of the history that garbage collection has left. It calls it again if this start has moved.
func sinceGC(e *change.Node, now hlc.Timestamp, read func(after hlc.Timestamp) error) error {
	for after := now.Add(-e.Config.GCTTL); ; {
		err := read(after)
		late, ok := errors.AsType[*kv.BeforeGCError](err)
		if !ok || late.Threshold <= after {
			return err
		}
		after = late.Threshold // garbage collection has moved on, or the window was shorter before
	}
}

// DroppedTables returns the tables of the current database that can be brought back, the most recently dropped first.
func DroppedTables(ctx context.Context, e *change.Node, coll *catalog.Collection) ([]DroppedTable, error) {
	now := e.Config.DB.Now()
	last, schemas := map[uint32]DroppedTable{}, map[catalog.ID]string{}
	note := func(d catalog.Descriptor, ts hlc.Timestamp) {
		if d.Head().Database != coll.Path.Database {
			return
		}
		switch d := d.(type) {
		case *catalog.Schema:
			schemas[d.ID] = d.Name
		case *catalog.Table:
			if d.InRanges() && !d.Materialized() && ts > last[d.Lineage()].Dropped {
				h := catalog.Header{ID: d.ID, Name: d.Name, Database: d.Database, Schema: d.Schema, Owner: d.Owner}
				last[d.Lineage()] = DroppedTable{Header: h, Dropped: ts, Expires: ts.Add(e.Config.GCTTL)}
			}
		}
	}
	err := eachRecentDrop(ctx, e, now, note)
	if err == nil {
		err = e.Config.Source.Sync(ctx)
	}
	if err != nil {
		return nil, err
	}
	for d := range coll.All {
		if t, ok := d.(*catalog.Table); ok {
			delete(last, t.Lineage())
		}
	}
	list := make([]DroppedTable, 0, len(last))
	for _, t := range last {
		t.SchemaName = cmp.Or(schemas[t.Schema], coll.SchemaName(t.Schema))
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b DroppedTable) int { return cmp.Or(cmp.Compare(b.Dropped, a.Dropped), cmp.Compare(a.ID, b.ID)) })
	return list, nil
}

// LastVersion returns the last version of an object that existed at a timestamp and has been dropped since. For a table that
// UNDROP has brought back, it returns the present table. It returns nil if it finds nothing. Callers may use only the privileges
// and policies of the result.
func LastVersion(ctx context.Context, e *change.Node, d catalog.Descriptor, at hlc.Timestamp) (last catalog.Descriptor, err error) {
	key := catalog.DescriptorKey(d.Head().ID)
	span, later := keys.Span{Start: key, End: keys.Next(key)}, func(catalog.Descriptor) bool { return true }
	if t, ok := d.(*catalog.Table); ok {
		span.End = catalog.DescriptorSpan().End // it may have come back, with a higher ID
		later = func(d catalog.Descriptor) bool {
			u, ok := d.(*catalog.Table)
			return ok && u.Lineage() == t.Lineage()
		}
		for now := range e.Config.Source.Snapshot().All {
			if later(now) {
				return now, nil
			}
		}
	}
	err = eachDrop(ctx, e, span, at, e.Config.DB.Now(), func(d catalog.Descriptor, _ hlc.Timestamp) {
		if later(d) {
			last = d
		}
	})
	return last, err
}

// undropDatabase makes a branch of the most recently dropped database with a name, as of the moment before the drop.
// ownerName is as in ast.Undrop.
func undropDatabase(x *change.Txn, name, as, ownerName string) error {
	if !x.Superuser() { // the copy has the owners and privileges of the past
		return change.Denied("must be superuser to bring back a dropped database")
	}
	if !x.Session.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "UNDROP DATABASE cannot run inside a transaction block")
	}
	if id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassDatabase, as); err != nil {
		return err
	} else if id != 0 {
		return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", as).WithHint("Give the dropped database another name with AS.")
	}
	now, err := x.Node.Config.DB.Now(), error(nil)
	if present := x.Node.Config.Present; present != nil { // another node may have dropped it a moment ago
		if now, err = present(x.Ctx); err != nil {
			return err
		}
	}
	list, err := droppedDatabases(x, name, now)
	if err != nil {
		return err
	}
	if ownerName != "" {
		role, err := x.Catalog.Role(x.Ctx, ownerName)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, func(d *droppedDatabase) bool { return d.owner() != role.ID })
	}
	const hint = "RESTORE DATABASE reads it from a backup."
	if len(list) == 0 {
		return sqlstate.New(sqlstate.InvalidCatalogName, "there is no dropped database %q", name).
			WithDetail("A database can be brought back for %s.", x.Node.Config.GCTTL).WithHint(hint)
	}
	if mayBeForged(x, list) {
		return errSeveralOwners(x, name, as, list)
	}
	dropped, owner := list[0].dropped, list[0].owner()
	if err := checkOwnDrop(x, name, dropped); err != nil {
		return err
	}
	db := &catalog.Database{Name: as}
	if db.ID, err = x.NewID(); err != nil {
		return err
	}
	same := func(l catalog.DatabaseLocale) (catalog.DatabaseLocale, error) { return l, nil }
	err = CopyDatabase(x, Template{Name: name, At: dropped.Prev(), whole: true}, db, same)
	if _, late := errors.AsType[*kv.BeforeGCError](err); late {
		return sqlstate.New(sqlstate.InvalidCatalogName, "garbage collection has removed database %q", name).WithHint(hint)
	}
	if err == nil {
		x.Notice(sqlstate.SuccessfulCompletion, "database %q was owned by %q and dropped at %s",
			name, x.Catalog.Rights().RoleName(owner), dropped.Time().UTC().Format(time.RFC3339))
	}
	return err
}

// droppedDatabase is a database that UNDROP can bring back.
type droppedDatabase struct {
	dropped hlc.Timestamp
	// owners are its owners since the oldest version that is left, in the order of time.
	owners []catalog.ID
}

func (d *droppedDatabase) owner() catalog.ID { return d.owners[len(d.owners)-1] }

// droppedDatabases returns the dropped databases with a name, the most recently dropped first.
func droppedDatabases(x *change.Txn, name string, now hlc.Timestamp) (list []*droppedDatabase, err error) {
	err = sinceGC(x.Node, now, func(after hlc.Timestamp) error {
		list = nil
		owners := map[catalog.ID]map[hlc.Timestamp]catalog.ID{} // by database, and by the end of each version
		drops := map[catalog.ID]hlc.Timestamp{}
		err := changes.Read(x.Ctx, x.Node.Config.DB, catalog.DescriptorSpan(), after, now, func(c changes.Change) error {
			if c.Previous == nil {
				return nil
			}
			d, _ := catalog.DecodeDescriptor(c.Previous) // an unreadable object cannot come back
			if db, ok := d.(*catalog.Database); ok {
				if owners[db.ID] == nil {
					owners[db.ID] = map[hlc.Timestamp]catalog.ID{}
				}
				if owners[db.ID][c.TS] = db.OwnerID(); c.Deleted && db.Name == name {
					drops[db.ID] = c.TS
				}
			}
			return nil
		})
		for id, dropped := range drops {
			d := &droppedDatabase{dropped: dropped}
			for _, ts := range slices.Sorted(maps.Keys(owners[id])) {
				d.owners = append(d.owners, owners[id][ts])
			}
			list = append(list, d)
		}
		return err
	})
	slices.SortFunc(list, func(a, b *droppedDatabase) int { return cmp.Compare(b.dropped, a.dropped) })
	return list, err
}

// mayBeForged reports whether the first database of a list may be a substitute for one of the others. Any role with CREATEDB can create
// a database with a free name. So each role that has owned it must be a superuser, or the owner of all the others. Its last owner
// proves nothing, because an administrator may have reassigned the objects of that role.
func mayBeForged(x *change.Txn, list []*droppedDatabase) bool {
	return slices.ContainsFunc(list[0].owners, func(role catalog.ID) bool {
		return !x.Catalog.Rights().IsSuperuser(role) && slices.ContainsFunc(list[1:], func(d *droppedDatabase) bool { return d.owner() != role })
	})
}

// errSeveralOwners returns the error for a list that mayBeForged.
func errSeveralOwners(x *change.Txn, name, as string, list []*droppedDatabase) error {
	var lines []string
	told := map[string]bool{}
	for _, d := range list {
		var owners []string
		for _, role := range slices.Compact(slices.Clone(d.owners)) {
			owners = append(owners, strconv.Quote(x.Catalog.Rights().RoleName(role)))
		}
		if whose := strings.Join(owners, " and then of "); !told[whose] {
			moment := d.dropped.Time().Add(-time.Microsecond).UTC().Format("2006-01-02 15:04:05.000000-07")
			lines, told[whose] = append(lines, fmt.Sprintf("The database of %s existed until '%s'.", whose, moment)), true
		}
	}
	slices.Sort(lines)
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "dropped databases of different owners have the name %q", name).
		WithDetail("%s", strings.Join(lines, " ")).
		WithHint("Name the owner with UNDROP DATABASE ... OWNER, or copy one with CREATE DATABASE %s TEMPLATE %s AS OF SYSTEM TIME and its timestamp.",
			quote.Ident(as), quote.Ident(name))
}

// Undrop executes UNDROP TABLE and UNDROP DATABASE.
func Undrop(x *change.Txn, stmt *ast.Undrop) error {
	if stmt.Database {
		return undropDatabase(x, stmt.Name.Name, cmp.Or(stmt.As.Name, stmt.Name.Name), stmt.Owner)
	}
	found, err := findDropped(x, stmt.Name)
	if err != nil {
		return err
	}
	if err := checkOwnDrop(x, found.Name, found.Dropped); err != nil {
		return err
	}
	err = copyForeign(x, ownOrigin{txn: catalog.PastTxn{Sender: x.Node.Config.DB, At: found.Dropped - 1}}, func(m *foreignCopy) error { return m.copyDropped(found, stmt.As) })
	if _, late := errors.AsType[*kv.BeforeGCError](err); late {
		return sqlstate.New(sqlstate.UndefinedTable, "garbage collection has removed table %q", found.Name).WithHint("RESTORE TABLE reads it from a backup.")
	}
	return err
}

// checkOwnDrop returns an error if the cluster may have been a standby at a drop. It then lacks the last writes before it.
func checkOwnDrop(x *change.Txn, name string, dropped hlc.Timestamp) error {
	if dropped > x.Node.Config.Source.Site().Since {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "%q was dropped before the cluster was promoted", name).WithHint("RESTORE reads it from a backup.")
}

// copyDropped copies a dropped table from the moment before the drop.
func (m *foreignCopy) copyDropped(found *DroppedTable, as ast.ObjectName) error {
	x := m.x
	m.past, m.fallbackOwner = true, x.Session.UserID()
	t, ok := m.catalog.ByID(found.ID).(*catalog.Table)
	if !ok {
		return sqlstate.New(sqlstate.DataCorrupted, "the definition of the dropped table %q cannot be read", found.Name)
	}
	if err := m.lockLineages(t); err != nil {
		return err
	}
	// The previous holder of a lock may have committed without having published its changes yet.
	if err := x.Node.Config.Source.Refresh(x.Ctx); err != nil {
		return err
	}
	if now := presentTable(x, t); now != nil {
		return sqlstate.New(sqlstate.DuplicateTable, "table %q is already back as %q", t.Name, now.Name)
	}
	dropped := map[catalog.ID]bool{}
	err := eachDrop(x.Ctx, x.Node, catalog.DescriptorSpan(), found.Dropped-1, found.Dropped, func(d catalog.Descriptor, _ hlc.Timestamp) { dropped[d.Head().ID] = true })
	if err != nil {
		return err
	}
	return m.copyTable(t, as, dropped)
}

// lockLineages ensures that only one transaction brings back a table or one of its descendants. It locks the rows of their first
// descriptors, which no longer exist.
func (m *foreignCopy) lockLineages(root *catalog.Table) error {
	for _, t := range m.originCatalog().WithChildren(root) {
		if m.x.Catalog.Table(t.ID) != nil {
			continue // detached before the drop
		}
		if _, err := m.x.Catalog.Mutable(m.x.Ctx, catalog.ID(t.Lineage())); err != nil {
			return err
		}
	}
	return nil
}

// findDropped returns the most recently dropped table with a name that the user has owned.
func findDropped(x *change.Txn, n ast.ObjectName) (*DroppedTable, error) {
	if err := x.CheckDatabase(n); err != nil {
		return nil, err
	}
	schemas := schemasFor(n, x.Catalog.Path)
	for was, is := range x.Catalog.EachChange {
		if t, ok := was.(*catalog.Table); ok && is == nil && t.Name == n.Name && slices.Contains(schemas, x.Catalog.SchemaName(t.Schema)) {
			return nil, sqlstate.New(sqlstate.ObjectNotInPrereqState, "table %q was dropped in this transaction", n.Name).WithHint("ROLLBACK brings it back.")
		}
	}
	list, err := DroppedTables(x.Ctx, x.Node, x.Catalog)
	if err != nil {
		return nil, err
	}
	err = sqlstate.New(sqlstate.UndefinedTable, "there is no dropped table %q", change.NameText(n)).
		WithHint("The view spanlite_dropped_tables lists the tables that can be brought back.")
	for _, schema := range schemas {
		for i := range list {
			if t := &list[i]; t.Name == n.Name && t.SchemaName == schema {
				if err = x.RequireOwner(&catalog.Table{Header: t.Header}); err == nil {
					return t, nil
				}
			}
		}
	}
	return nil, err
}

// schemasFor returns the names of the schemas in which a name is looked up, whether they exist or not.
func schemasFor(n ast.ObjectName, path catalog.SearchPath) []string {
	if n.Schema != "" {
		return []string{n.Schema}
	}
	schemas := slices.Clone(path.Schemas)
	if i := slices.Index(schemas, "$user"); i >= 0 {
		schemas[i] = path.User
	}
	return schemas
}
