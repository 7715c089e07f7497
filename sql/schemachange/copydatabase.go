package schemachange

import (
	"context"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sequence"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// CREATE DATABASE x TEMPLATE y copies everything in y: descriptors get new IDs, and index entries get the prefix of their new
// table. The data are read at one timestamp while others use y. They are written outside of the transaction, as in a backfill. A
// schema change of a table in y waits for the copy, as it waits for any transaction that uses the table.
//
// OIDs stored in rows, in columns of type oid or regclass, still refer to objects of y. Identifiers are unique in the cluster,
// not in a database.

// databaseCopy is the state of one copy.
type databaseCopy struct {
	x        *statement
	from, to *catalog.Database
	// tables are the tables of the template. copies are their copies, in the same order.
	tables, copies []*catalog.Table
	sequences      [][2]*catalog.Sequence
}

// copyDatabase copies the objects of a template to a new database, which already has an ID.
func (x *statement) copyDatabase(template string, to *catalog.Database) error {
	// Other nodes may have created objects that this node's catalog snapshot does not have.
	if err := x.e.cfg.Source.Sync(x.ctx); err != nil {
		return err
	}
	from, err := x.coll.Database(x.ctx, template)
	if err != nil {
		return sqlstate.New(sqlstate.InvalidCatalogName, "template database %q does not exist", template)
	}
	if !from.Template && !x.superuser() && !x.coll.IsMember(x.s.UserID(), from.Owner) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to copy database %q", template)
	}
	copyPlacement(from, to)
	c := &databaseCopy{x: x, from: from, to: to}
	objects, err := c.objects()
	if err != nil {
		return err
	}
	copies, err := c.renumber(objects)
	if err != nil {
		return err
	}
	if len(c.tables) > 0 || len(c.sequences) > 0 {
		if !x.s.MayCommit() {
			return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE DATABASE cannot run inside a transaction block").
				WithDetail("The template database %q has tables or sequences.", from.Name)
		}
		if err := c.copyData(); err != nil {
			return err
		}
	}
	if err := x.coll.CopyLargeObjects(x.ctx, from.ID, to.ID); err != nil {
		return err
	}
	for _, g := range from.Defaults {
		if g.OID, err = x.newID(); err != nil {
			return err
		}
		to.Defaults = append(to.Defaults, g)
	}
	if err := x.coll.Put(x.ctx, to); err != nil {
		return err
	}
	for _, d := range copies {
		if err := x.coll.PutCopy(x.ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// objects returns the descriptors to copy. It also marks the tables as used by the transaction, so that they cannot change.
func (c *databaseCopy) objects() ([]catalog.Descriptor, error) {
	x := c.x
	for {
		var objects []catalog.Descriptor
		var temporary []catalog.ID
		c.tables = c.tables[:0]
		for d := range x.coll.All {
			h := d.Head()
			if h.Database != c.from.ID || slices.Contains(temporary, h.Schema) || d.DescKind() == catalog.KindSubscription {
				continue
			}
			if sc, ok := d.(*catalog.Schema); ok && sc.Temporary() {
				temporary = append(temporary, h.ID)
				continue
			}
			if t, ok := d.(*catalog.Table); ok {
				c.tables = append(c.tables, t)
			}
			objects = append(objects, d)
		}
		// Leave out the objects in temporary schemas. This is done last, because an object can come before its schema.
		objects = slices.DeleteFunc(objects, func(d catalog.Descriptor) bool { return slices.Contains(temporary, d.Head().Schema) })
		c.tables = slices.DeleteFunc(c.tables, func(t *catalog.Table) bool { return slices.Contains(temporary, t.Schema) })
		if ok, err := x.coll.Use(x.ctx, c.tables...); ok || err != nil {
			return objects, err
		}
	}
}

// renumber returns copies with new IDs. Their order is the order in which Put accepts them: schemas first, and types before the
// objects that use them.
func (c *databaseCopy) renumber(objects []catalog.Descriptor) ([]catalog.Descriptor, error) {
	n := 0
	for _, d := range objects {
		for range catalog.IDs(d) {
			n++
		}
	}
	if n == 0 {
		return nil, nil
	}
	next, err := c.x.coll.AllocateIDs(c.x.ctx, n)
	if err != nil {
		return nil, err
	}
	ids := map[catalog.ID]catalog.ID{c.from.ID: c.to.ID}
	for _, d := range objects {
		for id := range catalog.IDs(d) {
			ids[id] = next
			next++
		}
	}
	c.to.PublicSchema = ids[c.from.PublicSchema]
	var copies []catalog.Descriptor
	uses := make(map[catalog.Descriptor][]catalog.ID, len(objects))
	owners := make(map[catalog.ID]catalog.Descriptor, n)
	c.copies = make([]*catalog.Table, 0, len(c.tables))
	for _, d := range objects {
		copied, types := catalog.Renumber(d, ids)
		copies = append(copies, copied)
		uses[copied] = types
		for id := range catalog.IDs(copied) {
			owners[id] = copied
		}
		switch d := d.(type) {
		case *catalog.Table:
			t := copied.(*catalog.Table)
			finished(t)
			c.copies = append(c.copies, t)
		case *catalog.Sequence:
			c.sequences = append(c.sequences, [2]*catalog.Sequence{d, copied.(*catalog.Sequence)})
		}
	}
	ordered, placed := copies[:0:0], make(map[catalog.Descriptor]bool, len(copies))
	var place func(d catalog.Descriptor)
	place = func(d catalog.Descriptor) {
		if d == nil || placed[d] {
			return
		}
		placed[d] = true
		for _, id := range uses[d] {
			place(owners[id])
		}
		ordered = append(ordered, d)
	}
	for _, schemas := range []bool{true, false} {
		for _, d := range copies {
			if (d.DescKind() == catalog.KindSchema) == schemas {
				place(d)
			}
		}
	}
	return ordered, nil
}

// finished removes all indexes that are not complete yet from the descriptor of a copied table.
func finished(t *catalog.Table) {
	t.Indexes = slices.DeleteFunc(t.Indexes, func(ix catalog.Index) bool { return ix.State.Changing() })
}

// copyData copies rows, index entries, counters and statistics.
func (c *databaseCopy) copyData() error {
	x := c.x
	var spans []keys.Span
	for _, t := range c.copies {
		spans = append(spans, t.Span())
	}
	if len(spans) > 0 {
		if err := x.e.Guard(x.ctx, x.coll, spans); err != nil {
			return err
		}
	}
	attempts := 0
	err := x.e.cfg.DB.Run(x.ctx, func(ctx context.Context, txn catalog.Txn) error {
		if attempts++; attempts > 1 {
			// Delete the rows that the previous attempt has written. This attempt reads at a later timestamp, at which some of
			// them may no longer exist in the source.
			for _, s := range spans {
				b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: s.Start, EndKey: s.End}}}
				if err := x.e.cfg.DB.Send(ctx, &b); err != nil {
					return err
				}
			}
		}
		// The counters are read after the rows, so row IDs are never reused.
		return backfill.Copy(ctx, x.e.cfg.DB, txn, c.tables, c.copies, c.counters)
	})
	if err != nil {
		return err
	}
	now := x.e.cfg.DB.Now()
	for _, t := range c.copies {
		t.ValidFrom = now
	}
	return nil
}

// counters returns writes that copy the values of sequences, the counters of hidden row IDs, and the statistics of the tables.
func (c *databaseCopy) counters(ctx context.Context) (*kv.Batch, error) {
	var from []kv.Op // the reads
	var to []keys.Key
	get := func(key keys.Key) { from = append(from, kv.Op{Kind: kv.OpGet, Key: key}) }
	for i, t := range c.copies {
		get(catalog.SystemKey(catalog.SysStatistics, uint64(c.tables[i].ID)))
		to = append(to, catalog.SystemKey(catalog.SysStatistics, uint64(t.ID)))
		if t.HasRowID() {
			get(catalog.SystemKey(catalog.SysRowIDs, uint64(c.tables[i].ID)))
			to = append(to, catalog.SystemKey(catalog.SysRowIDs, uint64(t.ID)))
		}
	}
	for _, s := range c.sequences {
		from = append(from, sequence.Read(s[0]))
		to = append(to, sequence.Key(s[1].ID, s[1].Incarnation))
	}
	write := new(kv.Batch)
	if len(from) == 0 {
		return write, nil
	}
	read := kv.Batch{Ops: from}
	if err := c.x.e.cfg.DB.Send(ctx, &read); err != nil {
		return nil, err
	}
	for i := range read.Ops {
		op := &read.Ops[i]
		value := op.Value
		if op.Kind == kv.OpIncrement {
			value = strconv.AppendInt(nil, op.Result, 10)
		}
		if value != nil {
			write.Ops = append(write.Ops, kv.Op{Kind: kv.OpPut, Key: to[i], Value: slices.Clone(value)})
		}
	}
	return write, nil
}
