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
			classRow(r, rel)
			r.emit()
		}
		t, ok := rel.(*catalog.Table)
		if !ok {
			return
		}
		for x := range t.AllIndexes {
			if x.Hidden || !wanted(x.OID, x.Name) {
				continue
			}
			indexClassRow(r, t, x)
			r.emit()
		}
	})
}

// classRow sets the columns of a relation's pg_class row.
func classRow(r *reader, rel catalog.Relation) {
	h := rel.Head()
	r.set("oid", oid(h.ID))
	r.set("relname", text(h.Name))
	r.set("relnamespace", oid(h.Schema))
	r.set("relowner", oid(h.OwnerID()))
	r.set("relkind", char(rel.RelKind()))
	r.set("relpersistence", char('p'))
	if r.cat.IsTemporary(h.Schema) {
		r.set("relpersistence", char('t'))
	}
	r.set("relreplident", char('n'))
	r.set("reltuples", float(-1))
	populated := true
	if t, ok := rel.(*catalog.Table); ok {
		if t.Materialized() {
			populated = t.Populated
		}
		setSize(r, t)
	}
	r.set("relispopulated", boolean(populated))
	n := 0
	for i := range rel.Cols() {
		if !rel.Cols()[i].Hidden {
			n++
		}
	}
	r.set("relnatts", number(int64(n)))
	switch d := rel.(type) {
	case *catalog.Table:
		r.set("relam", oid(amHeap))
		r.set("reltype", oid(d.TypeOID))
		r.set("relfilenode", oid(h.ID))
		if p := d.Primary; p.ID != uint32(p.OID) { // the rows were rewritten
			r.set("relfilenode", oid(catalog.ID(p.ID)))
		}
		r.set("relreplident", char(cmp.Or(d.ReplicaIdentity, 'd')))
		r.set("reloftype", oid(d.OfType))
		if d.Persistence != 0 {
			r.set("relpersistence", char(d.Persistence))
		}
		if d.Partitioned() {
			r.set("relam", oid(0))
			r.set("relfilenode", oid(0))
			r.set("relhassubclass", boolean(len(d.Partitioning.Partitions) > 0))
		}
		if bound, ok := PartitionBound(r.cat, d, types.DefaultSettings()); ok {
			r.set("relispartition", boolean(true))
			r.set("relpartbound", text(bound))
		}
		if len(d.InheritedBy) > 0 {
			r.set("relhassubclass", boolean(true))
		}
		hasIndex := !d.Primary.Hidden || len(d.Indexes) > 0
		r.set("relhasindex", boolean(hasIndex))
		r.set("relchecks", number(int64(len(d.Checks))))
		r.set("relhastriggers", boolean(hasTriggers(r.cat, d)))
		r.set("relhasrules", boolean(d.Materialized() || len(d.Rules) > 0))
		r.set("relrowsecurity", boolean(d.RowSecurity))
		r.set("relforcerowsecurity", boolean(d.ForceRowSecurity))
		// PostgreSQL shows the options with the prefix "toast." for the TOAST table.
		r.set("reloptions", optionsOf(slices.DeleteFunc(slices.Clone(d.Options), func(o catalog.Param) bool {
			return strings.HasPrefix(o.Name, "toast.")
		})))
	case *catalog.View:
		r.set("reltype", oid(d.TypeOID))
		r.set("relhasrules", boolean(true))
		r.set("relhastriggers", boolean(len(d.Triggers) > 0))
		r.set("reloptions", optionsOf(d.Options))
	case *catalog.Class:
		r.set("reltype", oid(d.Type))
	case *catalog.Virtual:
		rowType, _ := rowTypeOf(d)
		r.set("reltype", oid(rowType))
	case *catalog.Sequence:
		r.set("relfilenode", oid(h.ID))
		if d.Unlogged {
			r.set("relpersistence", char('u'))
		}
	}
	if r.needs("relacl") {
		r.set("relacl", aclOf(r, h))
	}
}

// blockBytes is PostgreSQL's block_size. Clients estimate row counts as reltuples / relpages * size / block_size.
const blockBytes = 8192

// setSize sets the numbers of rows and pages that a table had when its statistics were collected.
func setSize(r *reader, t *catalog.Table) {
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
		r.set("reltuples", float(rows))
		r.set("relpages", number(map[bool]int64{true: -1}[rows >= 0]))
		return
	}
	if st := h.Statistics().TableStatistics(r.ctx, t.ID); st != nil {
		r.set("reltuples", float(st.Rows))
		r.set("relpages", number(int64(math.Ceil(st.Bytes()/blockBytes))))
	}
}

var methodIDs = map[string]catalog.ID{
	catalog.MethodHash: amHash, catalog.MethodBRIN: amBRIN, catalog.MethodGIN: amGIN, catalog.MethodGiST: amGiST,
	catalog.MethodSPGiST: amSPGiST, catalog.MethodHNSW: amHNSW, catalog.MethodIVFFlat: amIVFFlat, catalog.MethodBloom: amBloom,
}

// methodID returns the OID of an access method.
func methodID(method string) catalog.ID { return cmp.Or(methodIDs[method], amBtree) }

// indexClassRow sets the columns of an index's pg_class row.
func indexClassRow(r *reader, t *catalog.Table, x *catalog.Index) {
	r.set("oid", oid(x.OID))
	r.set("relname", text(x.Name))
	r.set("relnamespace", oid(t.Schema))
	r.set("relowner", oid(t.OwnerID()))
	r.set("relkind", char('i'))
	r.set("relam", oid(methodID(x.Method)))
	r.set("relfilenode", oid(x.OID))
	if x.OID != t.Primary.OID {
		r.set("relfilenode", oid(catalog.ID(x.ID)))
	}
	r.set("relispartition", boolean(x.Parent != 0))
	if t.Partitioned() {
		r.set("relkind", char('I'))
		r.set("relfilenode", oid(0))
		r.set("relhassubclass", boolean(len(partsOf(r.cat, x.OID)) > 0))
	}
	r.set("relpersistence", char(cmp.Or(t.Persistence, 'p')))
	r.set("relreplident", char('n'))
	r.set("relispopulated", boolean(true))
	r.set("relnatts", number(int64(len(x.Columns)+len(x.Include))))
	r.set("reloptions", optionsOf(x.Options))
}

// attributeRow sets the columns of a pg_attribute row. h is the relation's header, or nil if the relation has no privileges.
func attributeRow(r *reader, relation catalog.ID, h *catalog.Header, c *catalog.Column) {
	t := c.Type
	r.set("attrelid", oid(relation))
	r.set("attname", text(c.Name))
	r.set("attnum", number(int64(c.Num)))
	if c.StatTarget != 0 {
		r.set("attstattarget", number(int64(c.StatTarget)-1))
	}
	r.set("atttypmod", number(-1))
	r.set("attislocal", boolean(true))
	r.set("attstorage", char('p'))
	r.set("attalign", char('i'))
	if c.Dropped {
		r.set("attname", text("........pg.dropped."+strconv.Itoa(int(c.Num))+"........"))
		r.set("attisdropped", boolean(true))
		return
	}
	r.set("atttypid", types.NewOID(t.OID))
	r.set("attlen", number(int64(t.Len)))
	r.set("atttypmod", number(int64(t.Typmod)))
	if t.Elem != nil && t.Family == types.FamArray && t.OID != types.OIDInt2Vector && t.OID != types.OIDOidVector {
		r.set("attndims", number(1))
	}
	r.set("attbyval", boolean(t.Len > 0 && t.Len <= 8))
	r.set("attalign", char(typeAlign(t)))
	r.set("attstorage", char(c.StorageMode()))
	if c.Compression != 0 {
		r.set("attcompression", char(c.Compression))
	}
	r.set("attnotnull", boolean(c.RejectsNull()))
	r.set("atthasdef", boolean(c.Default != nil && c.Identity == 0 || c.Generated != nil))
	if d, err := rowenc.DecodeMissing(t, c.Missing); err == nil && !d.IsNull() {
		r.set("atthasmissing", boolean(true))
		value := types.NewArrayDatum(types.NewArray(types.Text, []types.Datum{text(types.TextOf(t, d, r.env.Settings))}))
		r.set("attmissingval", text(types.TextOf(types.ArrayOf(types.Text), value, types.DefaultSettings())))
	}
	if c.Identity != 0 {
		r.set("attidentity", char(c.Identity))
	}
	if c.Virtual {
		r.set("attgenerated", char('v'))
	} else if c.Generated != nil {
		r.set("attgenerated", char('s'))
	}
	r.set("attcollation", types.NewOID(c.ValueType().CollationOf()))
	r.set("attoptions", optionsOf(c.Options))
	if h != nil {
		r.set("attacl", aclText(r, h.Grants, c.Num))
	}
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
					attributeRow(r, h.ID, h, &catalog.SystemColumns[len(catalog.SystemColumns)-1-i])
					r.emit()
				}
			}
			cols := rel.Cols()
			for i := range cols {
				if cols[i].Hidden {
					continue
				}
				attributeRow(r, h.ID, h, &cols[i])
				if t, ok := rel.(*catalog.Table); ok && !cols[i].Dropped {
					if n := r.cat.ColumnParents(t, cols[i].Name); n > 0 {
						r.set("attislocal", boolean(t.Parent == 0 && !cols[i].NotLocal))
						r.set("attinhcount", number(int64(n)))
					}
				}
				r.emit()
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
				attributeRow(r, x.OID, nil, &cols[i])
				r.emit()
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
		if n <= len(x.Columns) && x.Columns[n-1].Num == 0 {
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
		if c.Collation == 0 {
			c.Collation = base.Collation
		}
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
			r.set("oid", oid(c.DefaultOID))
			r.set("adrelid", oid(t.ID))
			r.set("adnum", number(int64(c.Num)))
			r.set("adbin", text(e.SQL))
			r.emit()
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
		r.set("schemaname", text(r.cat.SchemaName(h.Schema)))
		r.set("tablename", text(h.Name))
		r.set("tableowner", text(roleName(r, h.OwnerID())))
		r.set("rowsecurity", boolean(false))
		r.set("hasrules", boolean(false))
		r.set("hastriggers", boolean(false))
		r.set("hasindexes", boolean(true))
		if t, ok := rel.(*catalog.Table); ok {
			r.set("hastriggers", boolean(hasTriggers(r.cat, t)))
			r.set("hasrules", boolean(len(t.Rules) > 0))
			r.set("rowsecurity", boolean(t.RowSecurity))
			r.set("hasindexes", boolean(!t.Primary.Hidden || len(t.Indexes) > 0))
		}
		r.emit()
	})
}

func pgViews(r *reader) {
	r.relations("", "viewname", func(rel catalog.Relation) {
		if rel.RelKind() != 'v' {
			return
		}
		h := rel.Head()
		r.set("schemaname", text(r.cat.SchemaName(h.Schema)))
		r.set("viewname", text(h.Name))
		r.set("viewowner", text(roleName(r, h.OwnerID())))
		if v, ok := rel.(*catalog.View); ok {
			r.set("definition", text(r.definer().ViewQuery(r.ctx, r.cat, v, false)))
		}
		r.emit()
	})
}

func pgMatviews(r *reader) {
	r.relations("", "", func(rel catalog.Relation) {
		t, ok := rel.(*catalog.Table)
		if !ok || !t.Materialized() {
			return
		}
		r.set("schemaname", text(r.cat.SchemaName(t.Schema)))
		r.set("matviewname", text(t.Name))
		r.set("matviewowner", text(roleName(r, t.OwnerID())))
		r.set("hasindexes", boolean(len(t.Indexes) > 0))
		r.set("ispopulated", boolean(t.Populated))
		r.set("definition", text(r.definer().ViewQuery(r.ctx, r.cat, t.AsView(), false)))
		r.emit()
	})
}

func pgSequence(r *reader) {
	r.relations("seqrelid", "", func(rel catalog.Relation) {
		s, ok := rel.(*catalog.Sequence)
		if !ok {
			return
		}
		r.set("seqrelid", oid(s.ID))
		r.set("seqtypid", types.NewOID(s.Type.OID))
		r.set("seqstart", number(s.Start))
		r.set("seqincrement", number(s.Increment))
		r.set("seqmax", number(s.Max))
		r.set("seqmin", number(s.Min))
		r.set("seqcache", number(s.Cache))
		r.set("seqcycle", boolean(s.Cycle))
		r.emit()
	})
}

func pgSequences(r *reader) {
	var readable []*catalog.Sequence
	each(r, func(s *catalog.Sequence) {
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
		r.set("last_value", last[s.ID])
		r.set("schemaname", text(r.cat.SchemaName(s.Schema)))
		r.set("sequencename", text(s.Name))
		r.set("sequenceowner", text(roleName(r, s.OwnerID())))
		r.set("data_type", oid(catalog.ID(s.Type.OID)))
		r.set("start_value", number(s.Start))
		r.set("min_value", number(s.Min))
		r.set("max_value", number(s.Max))
		r.set("increment_by", number(s.Increment))
		r.set("cycle", types.NewBool(s.Cycle))
		r.set("cache_size", number(s.Cache))
		r.emit()
	})
}
