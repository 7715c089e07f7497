package system

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// OIDs of rows in other catalogs.
const (
	amHeap   catalog.ID = 2
	amBtree  catalog.ID = 403
	amHash   catalog.ID = 405
	amGIN    catalog.ID = 2742
	amGiST   catalog.ID = 783
	amSPGiST catalog.ID = 4000
	amBRIN   catalog.ID = 3580
	// PostgreSQL does not assign these OIDs. They are below those of user-defined objects, so dumps omit the access methods.
	amHNSW    catalog.ID = 9001
	amBloom   catalog.ID = 9003
	amIVFFlat catalog.ID = 9002

	classPgClass        catalog.ID = 1259
	classPgType         catalog.ID = 1247
	classPgProc         catalog.ID = 1255
	classPgConstraint   catalog.ID = 2606
	classPgPolicy       catalog.ID = 3256
	classPgTrigger      catalog.ID = 2620
	classPgNamespace    catalog.ID = 2615
	classPgAttrdef      catalog.ID = 2604
	classPgExtension    catalog.ID = 3079
	classPgCollation    catalog.ID = 3456
	classPgAmop         catalog.ID = 2602
	classPgAmproc       catalog.ID = 2603
	classPgEventTrigger catalog.ID = 3466
	classPgAuthid       catalog.ID = 1260
	classPgRewrite      catalog.ID = 2618
	classPgStatisticExt catalog.ID = 3381
	classPgLargeobject  catalog.ID = 2613
	classPgTSConfig     catalog.ID = 3602
	classPgTSTemplate   catalog.ID = 3764
	classPgTSDict       catalog.ID = 3600
	classPgDefaultACL   catalog.ID = 826
)

func pgClass(r *reader) {
	ids, byID := r.wantsIDs("oid")
	names, byName := r.wantsNames("relname")
	wanted := func(id catalog.ID, name string) bool {
		switch {
		case byID:
			return slices.Contains(ids, id)
		case byName:
			return slices.Contains(names, name)
		}
		return true
	}
	if h := r.host(); h != nil && !byID && !byName && r.fail(h.Statistics().LoadStatistics(r.ctx)) {
		return
	}
	r.classes("oid", "relname", func(rel catalog.Relation) {
		h := rel.Head()
		if wanted(h.ID, h.Name) {
			classRow(r, rel).emit(r)
		}
		t, ok := rel.(*catalog.Table)
		if !ok {
			return
		}
		for x := range t.AllIndexes {
			if x.Hidden || !wanted(x.OID, x.Name) {
				continue
			}
			indexClassRow(r, t, x).emit(r)
		}
	})
}

// classRow returns a relation's pg_class row.
func classRow(r *reader, rel catalog.Relation) pgClassRow {
	h := rel.Head()
	row := pgClassRow{
		oid: oid(h.ID), relname: text(h.Name), relnamespace: oid(h.Schema), relowner: oid(h.OwnerID()), relkind: char(rel.RelKind()),
		relpersistence: char('p'), relreplident: char('n'), reltuples: float(-1),
	}
	if r.cat.IsTemporary(h.Schema) {
		row.relpersistence = char('t')
	}
	populated := true
	if t, ok := rel.(*catalog.Table); ok {
		if t.Materialized() {
			populated = t.Contents != catalog.Unpopulated
		}
		row.setSize(r, t)
	}
	row.relispopulated = boolean(populated)
	n := 0
	for i := range rel.Cols() {
		if !rel.Cols()[i].Hidden {
			n++
		}
	}
	row.relnatts = number(int64(n))
	switch d := rel.(type) {
	case *catalog.Table:
		row.relam = oid(amHeap)
		row.reltype = oid(d.TypeOID)
		row.relfilenode = oid(h.ID)
		if p := d.Primary; p.ID != uint32(p.OID) { // the rows were rewritten
			row.relfilenode = oid(catalog.ID(p.ID))
		}
		row.relreplident = char(cmp.Or(d.ReplicaIdentity, 'd'))
		row.reloftype = oid(d.OfType)
		if d.Persistence != 0 {
			row.relpersistence = char(d.Persistence)
		}
		if d.Partitioned() {
			row.relam = oid(0)
			row.relfilenode = oid(0)
			row.relhassubclass = boolean(len(d.Partitioning.Partitions) > 0)
		}
		if bound, ok := PartitionBound(r.cat, d, types.DefaultSettings()); ok {
			row.relispartition = boolean(true)
			row.relpartbound = text(bound)
		}
		if len(d.InheritedBy) > 0 {
			row.relhassubclass = boolean(true)
		}
		hasIndex := !d.Primary.Hidden || len(d.Indexes) > 0
		row.relhasindex = boolean(hasIndex)
		row.relchecks = number(int64(len(d.Checks)))
		row.relhastriggers = boolean(hasTriggers(r.cat, d))
		row.relhasrules = boolean(d.Materialized() || len(d.Rules) > 0)
		row.relrowsecurity = boolean(d.RowSecurity)
		row.relforcerowsecurity = boolean(d.ForceRowSecurity)
		// PostgreSQL shows the options with the prefix "toast." for the TOAST table.
		row.reloptions = optionsOf(slices.DeleteFunc(slices.Clone(d.Options), func(o catalog.Param) bool {
			return strings.HasPrefix(o.Name, "toast.")
		}))
	case *catalog.View:
		row.reltype = oid(d.TypeOID)
		row.relhasrules = boolean(true)
		row.relhastriggers = boolean(len(d.Triggers) > 0)
		row.reloptions = optionsOf(d.Options)
	case *catalog.Class:
		row.reltype = oid(d.Type)
	case *catalog.Virtual:
		rowType, _ := rowTypeOf(d)
		row.reltype = oid(rowType)
	case *catalog.Sequence:
		row.relfilenode = oid(h.ID)
		if d.Unlogged {
			row.relpersistence = char('u')
		}
	}
	if r.needs("relacl") {
		row.relacl = aclOf(r, h)
	}
	return row
}

// blockBytes is PostgreSQL's block_size. Clients estimate row counts as reltuples / relpages * size / block_size.
const blockBytes = 8192

// setSize sets the numbers of rows and pages that a table had when its statistics were collected.
func (row *pgClassRow) setSize(r *reader, t *catalog.Table) {
	h := r.host()
	if h == nil {
		return
	}
	if t.Partitioned() {
		rows := -1.0
		for _, part := range r.cat.WithPartitions(t) {
			if st := h.Statistics().TableStatistics(r.ctx, part.ID); st != nil && !part.Partitioned() {
				rows = max(rows, 0) + st.Rows
			}
		}
		row.reltuples = float(rows)
		row.relpages = number(map[bool]int64{true: -1}[rows >= 0])
		return
	}
	if st := h.Statistics().TableStatistics(r.ctx, t.ID); st != nil {
		row.reltuples = float(st.Rows)
		row.relpages = number(int64(math.Ceil(st.Bytes() / blockBytes)))
	}
}

var methodIDs = map[string]catalog.ID{
	catalog.MethodHash: amHash, catalog.MethodBRIN: amBRIN, catalog.MethodGIN: amGIN, catalog.MethodGiST: amGiST,
	catalog.MethodSPGiST: amSPGiST, catalog.MethodHNSW: amHNSW, catalog.MethodIVFFlat: amIVFFlat, catalog.MethodBloom: amBloom,
}

// methodID returns the OID of an access method.
func methodID(method string) catalog.ID { return cmp.Or(methodIDs[method], amBtree) }

// indexClassRow returns an index's pg_class row.
func indexClassRow(r *reader, t *catalog.Table, x *catalog.Index) pgClassRow {
	row := pgClassRow{
		oid: oid(x.OID), relname: text(x.Name), relnamespace: oid(t.Schema), relowner: oid(t.OwnerID()), relkind: char('i'),
		relam: oid(methodID(x.Method)), relfilenode: oid(x.OID), relispartition: boolean(x.Parent != 0),
		relpersistence: char(cmp.Or(t.Persistence, 'p')), relreplident: char('n'), relispopulated: boolean(true),
		relnatts: number(int64(len(x.Columns) + len(x.Include))), reloptions: optionsOf(x.Options),
	}
	if x.OID != t.Primary.OID {
		row.relfilenode = oid(catalog.ID(x.ID))
	}
	if t.Partitioned() {
		row.relkind = char('I')
		row.relfilenode = oid(0)
		row.relhassubclass = boolean(len(partsOf(r.cat, x.OID)) > 0)
	}
	return row
}

// attributeRow returns a pg_attribute row. h is the relation's header, or nil if the relation has no privileges.
func attributeRow(r *reader, relation catalog.ID, h *catalog.Header, c *catalog.Column) pgAttributeRow {
	t := c.Type
	row := pgAttributeRow{
		attrelid: oid(relation), attname: text(c.Name), attnum: number(int64(c.Num)), atttypmod: number(-1), attislocal: boolean(true),
		attstorage: char('p'), attalign: char('i'),
	}
	if c.StatTarget != 0 {
		row.attstattarget = number(int64(c.StatTarget) - 1)
	}
	if c.Dropped {
		row.attname = text("........pg.dropped." + strconv.Itoa(int(c.Num)) + "........")
		row.attisdropped = boolean(true)
		return row
	}
	row.atttypid = types.NewOID(t.OID)
	row.attlen = number(int64(t.Len))
	row.atttypmod = number(int64(t.Typmod))
	if t.Elem != nil && t.Family == types.FamArray && t.OID != types.OIDInt2Vector && t.OID != types.OIDOidVector {
		row.attndims = number(1)
	}
	row.attbyval = boolean(t.Len > 0 && t.Len <= 8)
	row.attalign = char(typeAlign(t))
	row.attstorage = char(c.StorageMode())
	if c.Compression != 0 {
		row.attcompression = char(c.Compression)
	}
	row.attnotnull = boolean(c.RejectsNull())
	row.atthasdef = boolean(c.Default != nil && c.Identity == 0 || c.Generated != nil)
	if d, err := rowenc.DecodeMissing(t, c.Missing); err == nil && !d.IsNull() {
		row.atthasmissing = boolean(true)
		value := types.NewArrayDatum(types.NewArray(types.Text, []types.Datum{text(types.TextOf(t, d, r.env.Settings))}))
		row.attmissingval = text(types.TextOf(types.ArrayOf(types.Text), value, types.DefaultSettings()))
	}
	if c.Identity != 0 {
		row.attidentity = char(c.Identity)
	}
	if c.Virtual {
		row.attgenerated = char('v')
	} else if c.Generated != nil {
		row.attgenerated = char('s')
	}
	row.attcollation = types.NewOID(c.ValueType().CollationOf())
	row.attoptions = optionsOf(c.Options)
	if h != nil {
		row.attacl = aclText(r, h.Grants, c.Num)
	}
	return row
}

// typeAlign returns pg_type.typalign.
func typeAlign(t *types.T) byte {
	switch t.Len {
	case 1:
		return 'c'
	case 2:
		return 's'
	case 8:
		return 'd'
	case 16:
		if t.OID == types.OIDInterval {
			return 'd'
		}
		return 'c'
	case 64:
		return 'c'
	}
	return 'i'
}

func pgAttribute(r *reader) {
	ids, byID := r.wantsIDs("attrelid")
	r.classes("attrelid", "", func(rel catalog.Relation) {
		h := rel.Head()
		if !byID || slices.Contains(ids, h.ID) {
			if _, ok := rel.(*catalog.Table); ok {
				for i := range catalog.SystemColumns {
					attributeRow(r, h.ID, h, &catalog.SystemColumns[len(catalog.SystemColumns)-1-i]).emit(r)
				}
			}
			cols := rel.Cols()
			for i := range cols {
				if cols[i].Hidden {
					continue
				}
				row := attributeRow(r, h.ID, h, &cols[i])
				if t, ok := rel.(*catalog.Table); ok && !cols[i].Dropped {
					if n := r.cat.ColumnParents(t, cols[i].Name); n > 0 {
						row.attislocal = boolean(t.Parent == 0 && !cols[i].NotLocal)
						row.attinhcount = number(int64(n))
					}
				}
				row.emit(r)
			}
		}
		t, ok := rel.(*catalog.Table)
		if !ok {
			return
		}
		for x := range t.AllIndexes {
			if x.Hidden || byID && !slices.Contains(ids, x.OID) {
				continue
			}
			cols := indexColumns(r.definer(), t, x)
			for i := range cols {
				attributeRow(r, x.OID, nil, &cols[i]).emit(r)
			}
		}
	})
}

// indexColumns returns the columns of an index in the form of relation columns. Expression columns get names derived from their
// expressions, with a number if the name is already used.
func indexColumns(d Definer, t *catalog.Table, x *catalog.Index) []catalog.Column {
	x = x.AsDeclared()
	var out []catalog.Column
	for n := 1; n <= len(x.Columns)+len(x.Include); n++ {
		c := indexColumn(t, x, n)
		if x.ColumnNames != nil {
			c.Name = x.ColumnNames[n-1]
		} else if n <= len(x.Columns) && x.Columns[n-1].Num == 0 {
			c.Name = d.ColumnName(t, x.Columns[n-1].Expr.SQL)
		}
		base := c.Name
		for i := 1; slices.ContainsFunc(out, func(o catalog.Column) bool { return o.Name == c.Name }); i++ {
			c.Name = base + strconv.Itoa(i)
		}
		out = append(out, c)
	}
	return out
}

// indexColumn returns the n-th column of an index. Expression columns have no name.
func indexColumn(t *catalog.Table, x *catalog.Index, n int) catalog.Column {
	var num catalog.AttNum
	c := catalog.Column{Num: catalog.AttNum(n), Type: types.Text}
	if n <= len(x.Columns) {
		col := &x.Columns[n-1]
		num = col.Num
		if col.Type != nil {
			c.Type = col.Type
		}
		c.Collation, c.StatTarget, c.Options = col.Collation, col.StatTarget, col.Options
	} else {
		num = x.Include[n-1-len(x.Columns)]
	}
	if base := t.Column(num); num != 0 && base != nil {
		c.Name, c.Type, c.Storage = base.Name, base.Type, base.Storage
		c.Collation = cmp.Or(c.Collation, base.Collation)
	}
	return c
}

func pgAttrdef(r *reader) {
	r.written("adrelid", "", func(t *catalog.Table) {
		for i := range t.Columns {
			c := &t.Columns[i]
			e := cmp.Or(c.Generated, c.Default)
			if e == nil || c.Dropped || c.Hidden || c.Identity != 0 {
				continue
			}
			pgAttrdefRow{oid: oid(c.DefaultOID), adrelid: oid(t.ID), adnum: number(int64(c.Num)), adbin: text(e.SQL)}.emit(r)
		}
	})
}

// hasTriggers reports whether t has triggers in PostgreSQL. There, the two tables of a foreign key have triggers too, as have the
// partitions of the referenced table.
func hasTriggers(c *catalog.Collection, t *catalog.Table) bool {
	if len(t.ForeignKeys)+len(t.Inbound)+len(t.Triggers) > 0 {
		return true
	}
	return slices.ContainsFunc(PartitionAncestors(c, t.ID), func(id catalog.ID) bool {
		above := tableWith(c, id)
		return above != nil && len(above.Inbound) > 0
	})
}

func pgTables(r *reader) {
	r.relations("", "tablename", func(rel catalog.Relation) {
		if rel.RelKind() != 'r' && rel.RelKind() != 'p' {
			return
		}
		h := rel.Head()
		row := pgTablesRow{
			schemaname: text(r.cat.SchemaName(h.Schema)), tablename: text(h.Name), tableowner: text(roleName(r, h.OwnerID())),
			rowsecurity: boolean(false), hasrules: boolean(false), hastriggers: boolean(false), hasindexes: boolean(true),
		}
		if t, ok := rel.(*catalog.Table); ok {
			row.hastriggers = boolean(hasTriggers(r.cat, t))
			row.hasrules = boolean(len(t.Rules) > 0)
			row.rowsecurity = boolean(t.RowSecurity)
			row.hasindexes = boolean(!t.Primary.Hidden || len(t.Indexes) > 0)
		}
		row.emit(r)
	})
}

func pgViews(r *reader) {
	r.relations("", "viewname", func(rel catalog.Relation) {
		if rel.RelKind() != 'v' {
			return
		}
		h := rel.Head()
		row := pgViewsRow{schemaname: text(r.cat.SchemaName(h.Schema)), viewname: text(h.Name), viewowner: text(roleName(r, h.OwnerID()))}
		if v, ok := rel.(*catalog.View); ok {
			row.definition = text(r.definer().ViewQuery(r.ctx, r.cat, v, false))
		}
		row.emit(r)
	})
}

func pgMatviews(r *reader) {
	r.relations("", "", func(rel catalog.Relation) {
		t, ok := rel.(*catalog.Table)
		if !ok || !t.Materialized() {
			return
		}
		pgMatviewsRow{
			schemaname: text(r.cat.SchemaName(t.Schema)), matviewname: text(t.Name), matviewowner: text(roleName(r, t.OwnerID())),
			hasindexes: boolean(len(t.Indexes) > 0), ispopulated: boolean(t.Contents != catalog.Unpopulated),
			definition: text(r.definer().ViewQuery(r.ctx, r.cat, t.AsView(), false)),
		}.emit(r)
	})
}

func pgSequence(r *reader) {
	r.relations("seqrelid", "", func(rel catalog.Relation) {
		s, ok := rel.(*catalog.Sequence)
		if !ok {
			return
		}
		pgSequenceRow{
			seqrelid: oid(s.ID), seqtypid: types.NewOID(s.Type.OID), seqstart: number(s.Start), seqincrement: number(s.Increment),
			seqmax: number(s.Max), seqmin: number(s.Min), seqcache: number(s.Cache), seqcycle: boolean(s.Cycle),
		}.emit(r)
	})
}

func pgSequences(r *reader) {
	var readable []*catalog.Sequence
	each(r, func(s *catalog.Sequence) {
		s, exists := r.cat.Rights().Present(s.ID).(*catalog.Sequence) // a counter has no history
		if !exists {
			return
		}
		have, _ := r.cat.Rights().Privileges(r.cat.Path.Role, s)
		if r.hasRightsOf(s.OwnerID()) || have&(catalog.PrivSelect|catalog.PrivUsage) != 0 {
			readable = append(readable, s)
		}
	})
	last := make(map[catalog.ID]types.Datum)
	if h := r.host(); h != nil {
		rows, err := h.SequenceRows(r.ctx, readable)
		if r.fail(err) {
			return
		}
		for i, row := range rows {
			if row[2].Bool() {
				last[readable[i].ID] = row[0]
			}
		}
	}
	each(r, func(s *catalog.Sequence) {
		pgSequencesRow{
			lastValue: last[s.ID], schemaname: text(r.cat.SchemaName(s.Schema)), sequencename: text(s.Name),
			sequenceowner: text(roleName(r, s.OwnerID())), dataType: oid(catalog.ID(s.Type.OID)), startValue: number(s.Start),
			minValue: number(s.Min), maxValue: number(s.Max), incrementBy: number(s.Increment), cycle: types.NewBool(s.Cycle),
			cacheSize: number(s.Cache),
		}.emit(r)
	})
}
