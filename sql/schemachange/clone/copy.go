package clone

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// CREATE DATABASE ... TEMPLATE, UNDROP TABLE and RESTORE all copy objects from an origin: the cluster's present, its past, or a
// backup. They choose the objects (copydatabase.go, copytable.go), and this file does the rest:
//
//  1. renumber gives the objects and their indexes new IDs.
//  2. copyData writes their data under these IDs, outside of the transaction, as a backfill does.
//  3. put stores the descriptors in the transaction. Its commit makes the data reachable.
//
// Keys and values are copied as they are, apart from the prefix of the key. This is possible because rows identify the labels of
// enums and the attributes of composite types by numbers that a copy keeps. Only values of the reg* types, such as regclass,
// get the new OIDs, in rows as well as in descriptors. A value of type oid is a plain number, and stays.

// Origin is the key space of a cluster at one timestamp.
type Origin interface {
	// Scan calls fn for the pairs of a span in key order. The slices are valid only during the call.
	Scan(ctx context.Context, span keys.Span, fn func(key, value []byte) error) error
}

// ownOrigin is an Origin in this cluster.
type ownOrigin struct {
	txn catalog.Txn
	// pastCounters says that the copy gets the counters as txn sees them, because the present ones may be gone or reset.
	pastCounters bool
}

func (o ownOrigin) Scan(ctx context.Context, span keys.Span, fn func(key, value []byte) error) error {
	return catalog.ScanAll(ctx, o.txn, span, fn)
}

// objectCopy is the state of one copy.
type objectCopy struct {
	x *change.Txn
	// originTypes finds the types of the origin.
	originTypes func(types.OID) *types.T
	// objects are descriptors of the origin. copies are their copies, in the same order.
	objects, copies []catalog.Descriptor
	// ids maps IDs of the origin to IDs of this cluster. It also has the objects that the copies refer to.
	ids map[catalog.ID]catalog.ID
	// indexes maps the IDs of the data of indexes (Index.ID).
	indexes map[uint32]uint32
	// uses are the types that each copy needs.
	uses map[catalog.Descriptor][]catalog.ID
	// dependsOnOIDs is a table that does not permit new OIDs in its rows, or nil. If there is one, no value gets them, so that foreign
	// keys still hold.
	dependsOnOIDs *catalog.Table
	// shared has the IDs of the copies that inherit their rows (branch.go).
	shared map[catalog.ID]bool
	// space contains all data of the copies.
	space copySpace
	// watcher follows the progress. It may be nil.
	watcher copyWatcher
	tally   Tally
}

// copyWatcher follows the progress of a copy. An error ends the copy.
type copyWatcher interface {
	// begin is called before the first write.
	begin(ctx context.Context, space copySpace) error
	// advance is called at the start of each table, and after every progressBytes. done is the number of finished tables or tasks.
	advance(ctx context.Context, what string, done, all int, bytes int64) error
}

// progressBytes is the amount of data between two calls of copyWatcher.advance.
const progressBytes = 4 << 20

// copySpace identifies the keys that a copy writes. Its objects have the IDs from First to End (exclusive). Database is the ID of
// the new database, or 0.
type copySpace struct{ First, End, Database catalog.ID }

// objectRows returns the span of the objects from first to end (exclusive) in one of ObjectTables.
func objectRows(table uint32, first, end catalog.ID) keys.Span {
	return keys.Span{Start: catalog.SystemKey(table, uint64(first)), End: catalog.SystemKey(table, uint64(end))}
}

func (s copySpace) spans() (spans []keys.Span) {
	if s.First < s.End {
		spans = append(spans, keys.Span{Start: keys.TablePrefix(nil, uint32(s.First)), End: keys.TablePrefix(nil, uint32(s.End))})
		for _, table := range change.ObjectTables {
			spans = append(spans, objectRows(table, s.First, s.End))
		}
	}
	if s.Database != 0 {
		spans = append(spans, catalog.LargeObjectSpans(s.Database)...)
	}
	return spans
}

// clearCopy deletes the data of a copy whose transaction has not committed and never will.
func clearCopy(ctx context.Context, e *change.Node, space copySpace) error {
	for _, s := range space.spans() {
		if err := e.Config.DB.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: s.Start, EndKey: s.End}}}); err != nil {
			return err
		}
	}
	return nil
}

func newCopy(x *change.Txn, origin *catalog.Collection) *objectCopy {
	return &objectCopy{x: x, originTypes: origin.TypeByOID,
		ids: map[catalog.ID]catalog.ID{}, indexes: map[uint32]uint32{}, uses: map[catalog.Descriptor][]catalog.ID{}}
}

// renumber creates the copies. Indexes get new IDs too, because this cluster may later allocate the IDs that the origin has used.
// whole says that the objects are all those of a database, so that their order among each other is all that matters.
func (c *objectCopy) renumber(whole bool) error {
	slices.SortFunc(c.objects, func(a, b catalog.Descriptor) int { return cmp.Compare(a.Head().ID, b.Head().ID) })
	var objects []catalog.ID
	var indexes []uint32
	for _, d := range c.objects {
		if u, ok := d.(*catalog.Unreadable); ok {
			return u.Err()
		}
		objects = slices.AppendSeq(objects, catalog.IDs(d))
		if t, ok := d.(*catalog.Table); ok {
			if !rowenc.Of(t).CanMapOIDs(whole) {
				c.dependsOnOIDs = cmp.Or(c.dependsOnOIDs, t)
			}
			for ix := range t.AllIndexes {
				if ix.ID != 0 {
					indexes = append(indexes, ix.ID)
				}
			}
		}
	}
	if len(objects) == 0 {
		return nil
	}
	next, err := c.x.Catalog.AllocateIDs(c.x.Ctx, len(objects)+len(indexes))
	if err != nil {
		return err
	}
	// The new IDs have the order of the old ones. So keys stay sorted, and dumps list objects in the same order.
	slices.Sort(objects)
	slices.Sort(indexes)
	c.space.First = next
	for _, id := range objects {
		c.ids[id], next = next, next+1
	}
	for _, id := range indexes {
		c.indexes[id], next = uint32(next), next+1
	}
	c.space.End = next
	for _, d := range c.objects {
		copied, types := catalog.Renumber(d, c.ids, c.newValue)
		c.copies, c.uses[copied] = append(c.copies, copied), types
		if t, ok := copied.(*catalog.Table); ok {
			t.FirstID = 0
			t.Indexes = slices.DeleteFunc(t.Indexes, func(ix catalog.Index) bool { return ix.State.Changing() })
			for ix := range t.AllIndexes {
				ix.ID = c.indexes[ix.ID]
			}
		}
	}
	return nil
}

func (c *objectCopy) newOID(old types.OID) types.OID {
	return cmp.Or(types.OID(c.ids[catalog.ID(old)]), old)
}

// newValue is a catalog.ValueMapper.
func (c *objectCopy) newValue(typ types.OID, encoded []byte) []byte {
	if c.dependsOnOIDs != nil {
		return encoded
	}
	return rowenc.MapOIDsInValue(c.originTypes(typ), encoded, c.newOID)
}

// eachTable calls yield for each table of the origin and its copy.
func (c *objectCopy) eachTable(yield func(from, to *catalog.Table) bool) {
	for i, d := range c.objects {
		if t, ok := d.(*catalog.Table); ok && !yield(t, c.copies[i].(*catalog.Table)) {
			return
		}
	}
}

// spans returns the spans of the data of the copies. Each belongs to one object.
func (c *objectCopy) spans() (spans []keys.Span) {
	for _, t := range c.eachTable {
		if !c.shared[t.ID] {
			spans = append(spans, t.Span())
		}
	}
	if c.space.Database != 0 {
		spans = append(spans, catalog.LargeObjectSpans(c.space.Database)...)
	}
	for _, d := range c.copies {
		switch id := d.Head().ID; d.DescKind() {
		case catalog.KindTable:
			spans = append(spans, objectRows(catalog.SysRowIDs, id, id+1), objectRows(catalog.SysStatistics, id, id+1))
		case catalog.KindSequence:
			spans = append(spans, objectRows(catalog.SysSequences, id, id+1))
		}
	}
	return spans
}

// fill calls write, which writes the data of the copies, and then store, which stores their descriptors. If one of them fails, or
// if the transaction does not commit, the data are deleted.
func (c *objectCopy) fill(write, store func() error) error {
	x := c.x
	if spans := c.spans(); len(spans) > 0 {
		if err := x.Node.Guard(x.Ctx, x.Catalog, spans); err != nil {
			return err
		}
	}
	if c.watcher != nil {
		if err := c.watcher.begin(x.Ctx, c.space); err != nil {
			return err
		}
	}
	err := write()
	if err == nil {
		err = c.date(x.Node.Config.DB.Now())
	}
	if err == nil {
		err = store()
	}
	if err == nil {
		return nil
	}
	clean, cancel := context.WithTimeout(context.WithoutCancel(x.Ctx), table.CleanupTimeout)
	defer cancel()
	if cerr := clearCopy(clean, x.Node, c.space); cerr != nil {
		x.Node.Log.Info("the data of a failed copy cannot be deleted now; a job deletes them later", "error", cerr)
	}
	if kv.IsAmbiguous(err) { // nothing has committed, and the next attempt has new IDs
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: x.Node.Config.DB.Now()}
	}
	return err
}

// date records when the data were complete, and prevents the transaction from committing earlier. A backup or a change stream
// that sees the descriptors at a timestamp must also see all rows.
func (c *objectCopy) date(complete hlc.Timestamp) error {
	for _, t := range c.eachTable {
		t.ValidFrom = complete
	}
	return c.x.CommitAfter(complete)
}

// dataCopy is the state of copyData.
type dataCopy struct {
	*objectCopy
	ctx  context.Context
	from Origin
	out  *backfill.Copier
}

// systemRow is a row of a system table that belongs to an object, such as the counter of a sequence.
type systemRow struct {
	// read reads the newest value in this cluster. Its Key is the key in the origin. to is the key of the copy.
	read kv.Op
	to   keys.Key
}

// copyData copies rows, index entries, counters and statistics. more writes further data. It may be nil.
func (c *objectCopy) copyData(ctx context.Context, from Origin, more func(*backfill.Copier) error) error {
	d := &dataCopy{objectCopy: c, ctx: ctx, from: from, out: backfill.NewCopier(ctx, c.x.Node.Config.DB)}
	counters := d.storedRows
	if own, ok := from.(ownOrigin); ok && !own.pastCounters {
		counters = d.newestRows
	}
	err := d.tables()
	if err == nil {
		err = counters(d.sequenceRows())
	}
	if err == nil {
		err = counters(d.tableRows(catalog.SysRowIDs))
	}
	if err == nil {
		err = d.storedRows(d.tableRows(catalog.SysStatistics))
	}
	if err == nil && more != nil {
		err = more(d.out)
	}
	return d.out.Finish(err)
}

func (d *dataCopy) tables() error {
	done, all := 0, 0
	for range d.eachTable {
		all++
	}
	if t := d.dependsOnOIDs; t != nil {
		d.x.Warning(sqlstate.Warning, "values of types such as regclass keep their old OIDs, because table %q depends on the numbers", t.Name)
	}
	spread, err := d.spread()
	if err != nil {
		return err
	}
	for from, to := range d.eachTable {
		if spread && !d.mapsOIDs(from) {
			done++
			continue
		}
		advance := func() error {
			if d.watcher == nil {
				return nil
			}
			return d.watcher.advance(d.ctx, "table "+to.Name, done, all, d.tally.Bytes)
		}
		if err := advance(); err != nil {
			return err
		}
		if err := d.table(from, to, advance); err != nil {
			return err
		}
		done++
	}
	return nil
}

// mapsOIDs reports whether the rows of a table of the origin get new OIDs.
func (d *dataCopy) mapsOIDs(t *catalog.Table) bool {
	return d.dependsOnOIDs == nil && rowenc.Of(t).HasOIDs()
}

// spread lets a backup copy all tables that need no new OIDs. It reports whether this has happened.
func (d *dataCopy) spread() (bool, error) {
	backup, ok := d.from.(Backup)
	if !ok {
		return false, nil
	}
	var parts []Part
	for from, to := range d.eachTable {
		if !d.mapsOIDs(from) {
			parts = append(parts, d.partOf(from, to))
		}
	}
	return backup.Spread(d.ctx, parts, &d.tally, func(done, all int) error {
		return d.watcher.advance(d.ctx, "parts of tables", done, all, d.tally.Bytes)
	})
}

// partOf returns a whole table as a Part.
func (d *dataCopy) partOf(from, to *catalog.Table) Part {
	p := Part{Span: from.Span(), Table: uint32(to.ID), Indexes: map[uint32]uint32{}, Primary: from.Primary.ID}
	live := map[uint32]bool{}
	for ix := range to.AllIndexes {
		live[ix.ID] = true
	}
	for ix := range from.AllIndexes {
		if id := d.indexes[ix.ID]; live[id] {
			p.Indexes[ix.ID] = id
		}
	}
	return p
}

// table copies the entries of the indexes that the copy has.
func (d *dataCopy) table(from, to *catalog.Table, advance func() error) error {
	if d.shared[to.ID] {
		return nil
	}
	codec, part := rowenc.Of(from), d.partOf(from, to)
	withOIDs := map[uint32]*catalog.Index{}
	if d.mapsOIDs(from) {
		for ix := range from.AllIndexes {
			withOIDs[ix.ID] = ix
		}
	}
	reported := d.tally.Bytes
	return part.copyTo(d.ctx, d.from, d.out, &d.tally, func(key, value []byte) (_, _ []byte, _ error) {
		if d.tally.Bytes >= reported+progressBytes {
			reported = d.tally.Bytes
			if err := advance(); err != nil {
				return nil, nil, err
			}
		}
		if ix := withOIDs[indexOf(key)]; ix != nil {
			return codec.MapOIDs(ix, key, value, d.newOID)
		}
		return key, value, nil
	})
}

// sequenceRows returns the counters of the sequences and their marks, in key order.
func (d *dataCopy) sequenceRows() (rows []systemRow) {
	for i, o := range d.objects {
		if from, ok := o.(*catalog.Sequence); ok {
			to := d.copies[i].Head().ID
			rows = append(rows, systemRow{sequence.Read(from), sequence.Key(to, from.Incarnation)},
				systemRow{sequence.ReadMark(from), sequence.MarkKey(to, from.Incarnation)})
		}
	}
	return rows
}

// tableRows returns the rows that the tables may have in a system table, in key order.
func (d *dataCopy) tableRows(system uint32) (rows []systemRow) {
	for from, to := range d.eachTable {
		if system == catalog.SysStatistics && rowenc.Of(from).HasOIDs() {
			continue // they describe the old OIDs
		}
		rows = append(rows, systemRow{kv.Op{Kind: kv.OpGet, Key: catalog.SystemKey(system, uint64(from.ID))}, catalog.SystemKey(system, uint64(to.ID))})
	}
	return rows
}

// newestRows copies the present values of counters in this cluster. They are read after the rows, so no number is used twice.
func (d *dataCopy) newestRows(rows []systemRow) error {
	var b kv.Batch
	for _, r := range rows {
		b.Ops = append(b.Ops, r.read)
	}
	if len(b.Ops) == 0 {
		return nil
	}
	err := d.x.Node.Config.DB.Send(d.ctx, &b)
	for i := 0; i < len(rows) && err == nil; i++ {
		if op := &b.Ops[i]; op.Kind == kv.OpIncrement {
			err = d.out.Put(rows[i].to, strconv.AppendInt(nil, op.Result, 10))
		} else if op.Found {
			err = d.out.Put(rows[i].to, op.Value)
		}
	}
	return err
}

// storedRows copies rows of one system table as the origin has them.
func (d *dataCopy) storedRows(rows []systemRow) error {
	if len(rows) == 0 {
		return nil
	}
	span := keys.Span{Start: rows[0].read.Key, End: keys.Next(rows[len(rows)-1].read.Key)}
	return d.from.Scan(d.ctx, span, func(key, value []byte) error {
		i, ok := slices.BinarySearchFunc(rows, key, func(r systemRow, key []byte) int { return bytes.Compare(r.read.Key, key) })
		if !ok {
			return nil
		}
		return d.out.Put(rows[i].to, value)
	})
}

// put stores the copies in an order that Put accepts: databases, schemas, and then types before the objects that use them.
func (c *objectCopy) put() error {
	owners := map[catalog.ID]catalog.Descriptor{}
	for _, d := range c.copies {
		for id := range catalog.IDs(d) {
			owners[id] = d
		}
	}
	placed := make(map[catalog.Descriptor]bool, len(c.copies))
	var place func(d catalog.Descriptor) error
	place = func(d catalog.Descriptor) error {
		if d == nil || placed[d] {
			return nil
		}
		placed[d] = true
		for _, id := range c.uses[d] {
			if err := place(owners[id]); err != nil {
				return err
			}
		}
		return c.x.Catalog.PutCopy(c.x.Ctx, d)
	}
	for _, kind := range []catalog.Kind{catalog.KindDatabase, catalog.KindSchema, 0} {
		for _, d := range c.copies {
			if kind != 0 && d.DescKind() != kind {
				continue
			}
			if err := place(d); err != nil {
				return err
			}
		}
	}
	return nil
}

// decodedFactor estimates the memory that a catalog needs for each stored byte.
const decodedFactor = 8

// catalogOf reads the catalog of an origin, and accounts for it in memory.
func catalogOf(ctx context.Context, o Origin, memory change.Account) (*catalog.Snapshot, error) {
	return catalog.LoadSnapshot(ctx, originTxn{Origin: o, memory: memory})
}

// originTxn reads an Origin as a transaction. It returns each span as one page, so it is only for the catalog.
type originTxn struct {
	catalog.PastTxn
	Origin
	memory change.Account
}

func (t originTxn) Get(ctx context.Context, key []byte, _ kv.LockStrength) (value []byte, ok bool, err error) {
	err = t.Scan(ctx, keys.Span{Start: key, End: keys.Next(key)}, func(_, v []byte) error {
		value, ok = slices.Clone(v), true
		return nil
	})
	return value, ok, err
}

func (t originTxn) GetMany(ctx context.Context, keys [][]byte, lock kv.LockStrength, fn func(int, []byte) error) error {
	return catalog.GetEach(ctx, t, keys, lock, fn)
}

func (t originTxn) ScanPage(ctx context.Context, start, end []byte, _ int64, dst *kv.Rows) ([]byte, error) {
	return nil, t.Scan(ctx, keys.Span{Start: start, End: end}, func(key, value []byte) error {
		dst.Append(key, value, 0)
		return t.memory.Grow(decodedFactor * int64(len(key)+len(value)))
	})
}

func (t originTxn) AtSnapshot() catalog.Txn { return t }
