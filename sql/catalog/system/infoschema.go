package system

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations of information_schema that are not views in information_schema.sql. ORMs read those about tables,
// columns and constraints once for each table, so they must be cheap to plan and to look up. domains and attributes share the code of columns.

func yesNo(b bool) types.Datum {
	if b {
		return text("YES")
	}
	return text("NO")
}

// catalogName returns the name of the session's database.
func catalogName(r *reader) types.Datum {
	if db := r.cat.CurrentDatabase(); db != nil {
		return text(db.Name)
	}
	return types.Null
}

// visibleRelations calls f for the tables and views that the reader may see.
func visibleRelations(r *reader, f func(catalog.Relation, *catalog.Header)) {
	r.relations("", "table_name", func(rel catalog.Relation) {
		if k := rel.RelKind(); k != 'r' && k != 'p' && k != 'v' || !r.maySee(rel) {
			return
		}
		f(rel, rel.Head())
	})
}

func isTables(r *reader) {
	visibleRelations(r, func(rel catalog.Relation, h *catalog.Header) {
		_, base := rel.(*catalog.Table)
		row := tablesRow{
			tableCatalog: catalogName(r), tableSchema: text(r.cat.SchemaName(h.Schema)), tableName: text(h.Name),
			isInsertableInto: yesNo(base || r.supports(rel, catalog.TriggerInsert)), isTyped: yesNo(false),
		}
		kind := "BASE TABLE"
		if rel.RelKind() == 'v' {
			kind = "VIEW"
		} else if t, ok := rel.(*catalog.Table); ok && t.Temporary() {
			kind = "LOCAL TEMPORARY"
		}
		row.tableType = text(kind)
		if t, ok := rel.(*catalog.Table); ok && t.OfType != 0 {
			of := r.cat.ByID(t.OfType).Head()
			row.isTyped = yesNo(true)
			row.userDefinedTypeCatalog = catalogName(r)
			row.userDefinedTypeSchema = text(r.cat.SchemaName(of.Schema))
			row.userDefinedTypeName = text(of.Name)
		}
		row.emit(r)
	})
}

// supports reports whether a relation supports all of the events without INSTEAD OF triggers. If cols are given, only changes of
// these columns count.
func (r *reader) supports(rel catalog.Relation, events catalog.TriggerType, cols ...catalog.AttNum) bool {
	return r.definer().UpdatableEvents(r.ctx, r.cat, rel, false, cols)&events == events
}

func isColumns(r *reader) {
	visibleRelations(r, func(rel catalog.Relation, h *catalog.Header) {
		table, base := rel.(*catalog.Table)
		cols := rel.Cols()
		for i := range cols {
			c := &cols[i]
			if c.Dropped || c.Hidden || !r.maySeeColumn(rel, c.Num) {
				continue
			}
			row := columnsRow{
				tableCatalog: catalogName(r), tableSchema: text(r.cat.SchemaName(h.Schema)), tableName: text(h.Name),
				columnName: text(c.Name), ordinalPosition: number(int64(c.Num)), isNullable: yesNo(!c.RejectsNull()),
			}
			if c.Default != nil && c.Identity == 0 {
				row.columnDefault = text(r.definer().Expr(r.ctx, r.cat, table, c.Default.SQL, c.Type, false))
			}
			t := c.Type
			if t.IsDomain() {
				row.domainCatalog, row.domainSchema, row.domainName = catalogName(r), text(t.Schema), text(t.Name)
				t = t.Domain.Base
			}
			row.setType(r, t)
			row.setCollation(r, c.ValueType())
			row.dtdIdentifier = text(strconv.Itoa(int(c.Num)))
			row.isSelfReferencing = yesNo(false)
			row.isIdentity = yesNo(c.Identity != 0)
			switch c.Identity {
			case 'a':
				row.identityGeneration = text("ALWAYS")
			case 'd':
				row.identityGeneration = text("BY DEFAULT")
			}
			if s, ok := r.cat.ByID(c.Sequence).(*catalog.Sequence); ok && c.Identity != 0 {
				row.identityStart = text(strconv.FormatInt(s.Start, 10))
				row.identityIncrement = text(strconv.FormatInt(s.Increment, 10))
				row.identityMaximum = text(strconv.FormatInt(s.Max, 10))
				row.identityMinimum = text(strconv.FormatInt(s.Min, 10))
			}
			row.identityCycle = yesNo(false)
			row.isGenerated = text("NEVER")
			if c.Generated != nil {
				row.isGenerated = text("ALWAYS")
				row.generationExpression = text(r.definer().Expr(r.ctx, r.cat, table, c.Generated.SQL, c.Type, false))
			}
			row.isUpdatable = yesNo(base || r.supports(rel, catalog.TriggerUpdate|catalog.TriggerDelete, c.Num))
			row.emit(r)
		}
	})
}

// setCollation sets the columns that identify the collation of a type. They are NULL for the default collation.
func (row *columnsRow) setCollation(r *reader, t *types.T) {
	if id := t.CollationOf(); id != types.CollationDefault {
		if c := r.cat.CollationByID(catalog.ID(id)); c != nil {
			row.collationCatalog, row.collationSchema, row.collationName = catalogName(r), text(r.cat.SchemaName(c.Schema)), text(c.Name)
		}
	}
}

// setType sets the columns that describe a type.
func (row *columnsRow) setType(r *reader, t *types.T) {
	schema := t.Schema
	if ext := types.OfExtension(t); ext != "" {
		if e, err := r.cat.LookupExtension(r.ctx, ext); e != nil && err == nil {
			schema = r.cat.SchemaName(e.Schema)
		}
	}
	row.udtCatalog, row.udtSchema, row.udtName = catalogName(r), text(cmp.Or(schema, catalog.PgCatalogName)), text(t.Name)
	dataType := types.FormatType(t, -1, false)
	switch {
	case t.Family == types.FamArray && t.OID != types.OIDInt2Vector && t.OID != types.OIDOidVector:
		dataType = "ARRAY"
	case schema != "":
		dataType = "USER-DEFINED"
	}
	row.dataType = text(dataType)
	switch t.OID {
	case types.OIDInt2, types.OIDInt4, types.OIDInt8:
		row.numericPrecision = number(int64(t.Len) * 8)
		row.numericPrecisionRadix = number(2)
		row.numericScale = number(0)
	case types.OIDFloat4, types.OIDFloat8:
		row.numericPrecision = number(map[types.OID]int64{types.OIDFloat4: 24, types.OIDFloat8: 53}[t.OID])
		row.numericPrecisionRadix = number(2)
	case types.OIDNumeric:
		row.numericPrecisionRadix = number(10)
		if t.Typmod >= 4 {
			row.numericPrecision = number(int64((t.Typmod - 4) >> 16))
			row.numericScale = number(int64((t.Typmod - 4) & 0x7ff))
		}
	case types.OIDVarchar, types.OIDBpchar:
		if t.Typmod >= 4 {
			row.characterMaximumLength = number(int64(t.Typmod - 4))
			row.characterOctetLength = number(4 * int64(t.Typmod-4))
		} else {
			row.characterOctetLength = number(1 << 30)
		}
	case types.OIDText:
		row.characterOctetLength = number(1 << 30)
	case types.OIDDate:
		row.datetimePrecision = number(0)
	case types.OIDTime, types.OIDTimeTZ, types.OIDTimestamp, types.OIDTimestampTZ, types.OIDInterval:
		precision := int64(6)
		if t.Typmod >= 0 && t.Typmod&0xffff <= 6 {
			precision = int64(t.Typmod & 0xffff)
		}
		row.datetimePrecision = number(precision)
	}
}

// domains calls f for the domains of the session's database.
func domains(r *reader, f func(*catalog.Type)) {
	each(r, func(t *catalog.Type) {
		if t.Domain == nil {
			return
		}
		f(t)
	})
}

// changeableTables calls f for the tables whose constraints the reader may see. nameColumn is the column with the table's name,
// which the look-up may restrict.
func (r *reader) changeableTables(nameColumn string, f func(*catalog.Table)) {
	r.tables("", nameColumn, func(t *catalog.Table) {
		if !r.mayChange(t) {
			return
		}
		f(t)
	})
}

// mayChange reports whether the reader may see a table's constraints. The privilege to read the table is not enough.
func (r *reader) mayChange(t *catalog.Table) bool {
	have, _ := r.cat.Rights().Privileges(r.cat.Path.Role, t)
	have |= r.cat.Rights().AnyColumnPrivileges(r.cat.Path.Role, t)
	return r.hasRightsOf(t.OwnerID()) || have&^catalog.PrivSelect != 0
}

func isDomains(r *reader) {
	domains(r, func(t *catalog.Type) {
		var like columnsRow
		like.setType(r, t.Domain.Base)
		like.setCollation(r, t.SQLType())
		row := domainsRow{
			domainCatalog: catalogName(r), domainSchema: text(r.cat.SchemaName(t.Schema)), domainName: text(t.Name),
			dataType: like.dataType, udtCatalog: like.udtCatalog, udtSchema: like.udtSchema, udtName: like.udtName,
			characterMaximumLength: like.characterMaximumLength, characterOctetLength: like.characterOctetLength,
			numericPrecision: like.numericPrecision, numericPrecisionRadix: like.numericPrecisionRadix, numericScale: like.numericScale,
			datetimePrecision: like.datetimePrecision, collationCatalog: like.collationCatalog, collationSchema: like.collationSchema,
			collationName: like.collationName, dtdIdentifier: text("1"),
		}
		if t.Domain.Base.IsArray() { // PostgreSQL names the element type only in this view
			row.dataType = text(types.FormatType(t.Domain.Base, -1, false))
		}
		if d := t.Domain.Default; d != nil {
			row.domainDefault = text(r.definer().Expr(r.ctx, r.cat, nil, d.SQL, t.Domain.Base, false))
		}
		row.emit(r)
	})
}

// eachConstraint calls f for every constraint of the session's database.
func eachConstraint(r *reader, f func(k constraint)) {
	r.changeableTables("table_name", func(t *catalog.Table) { standardConstraints(t, f) })
}

// standardConstraints calls f for the constraints whose kinds are in the SQL standard.
func standardConstraints(t *catalog.Table, f func(constraint)) {
	constraintsOf(t, func(k constraint) {
		if constraintTypes[k.kind] == "" {
			return
		}
		f(k)
	})
}

var constraintTypes = map[byte]string{'p': "PRIMARY KEY", 'u': "UNIQUE", 'c': "CHECK", 'n': "CHECK", 'f': "FOREIGN KEY"}

func isTableConstraints(r *reader) {
	eachConstraint(r, func(k constraint) {
		row := tableConstraintsRow{
			constraintCatalog: catalogName(r), constraintSchema: text(r.cat.SchemaName(k.table.Schema)), constraintName: text(k.name),
			tableCatalog: catalogName(r), tableSchema: text(r.cat.SchemaName(k.table.Schema)), tableName: text(k.table.Name),
			constraintType: text(constraintTypes[k.kind]), enforced: yesNo(k.enforced()),
		}
		deferrable, deferred := false, false
		if k.index != nil {
			deferrable, deferred = k.index.Deferrable, k.index.Deferred
		} else if k.fk != nil {
			deferrable, deferred = k.fk.Deferrable, k.fk.Deferred
		}
		row.isDeferrable = yesNo(deferrable)
		row.initiallyDeferred = yesNo(deferred)
		if k.kind == 'u' {
			row.nullsDistinct = yesNo(!k.index.NullsNotDistinct)
		}
		row.emit(r)
	})
}

func isCheckConstraints(r *reader) {
	// over is the table over which the constraints of owner are defined.
	emit := func(owner *catalog.Header, over *catalog.Table) func(constraint) {
		visible := r.hasRightsOf(owner.OwnerID())
		return func(k constraint) {
			clause := "VALUE IS NOT NULL"
			switch {
			case !visible || k.check == nil && k.kind != 'n':
				return
			case k.check != nil:
				clause = r.definer().Expr(r.ctx, r.cat, over, k.check.Expr.SQL, types.Bool, false)
			case k.column != nil:
				clause = k.column.Name + " IS NOT NULL"
			}
			checkConstraintsRow{
				constraintCatalog: catalogName(r), constraintSchema: text(r.cat.SchemaName(owner.Schema)), constraintName: text(k.name), checkClause: text(clause),
			}.emit(r)
		}
	}
	each(r, func(t *catalog.Table) { constraintsOf(t, emit(&t.Header, t)) })
	domains(r, func(t *catalog.Type) { constraintsOfDomain(t, emit(&t.Header, t.ValueRow())) })
}

func isKeyColumnUsage(r *reader) {
	names, named := r.wantsNames("constraint_name")
	eachConstraint(r, func(k constraint) {
		if k.kind == 'c' || k.kind == 'n' || named && !slices.Contains(names, k.name) {
			return
		}
		for i, num := range k.columns() {
			c := k.table.Column(num)
			if c == nil {
				continue
			}
			row := keyColumnUsageRow{
				constraintCatalog: catalogName(r), constraintSchema: text(r.cat.SchemaName(k.table.Schema)), constraintName: text(k.name),
				tableCatalog: catalogName(r), tableSchema: text(r.cat.SchemaName(k.table.Schema)), tableName: text(k.table.Name),
				columnName: text(c.Name), ordinalPosition: number(int64(i + 1)),
			}
			if k.fk != nil {
				row.positionInUniqueConstraint = number(int64(positionInKey(r, k.fk, i)))
			}
			row.emit(r)
		}
	})
}

// positionInKey returns the position, from 1, of the column in the referenced key to which the i-th column of a foreign key
// refers.
func positionInKey(r *reader, fk *catalog.ForeignKey, i int) int {
	if ref := r.cat.Table(fk.RefTable); ref != nil {
		if x := ref.IndexByOID(fk.RefIndex); x != nil {
			for j := range x.Columns {
				if x.Columns[j].Num == fk.RefColumns[i] {
					return j + 1
				}
			}
		}
	}
	return i + 1
}

func isConstraintColumnUsage(r *reader) {
	// A foreign key is listed under the table that it references.
	tables := map[catalog.ID]*catalog.Table{}
	var order []*catalog.Table
	add := func(t *catalog.Table) {
		if t != nil && tables[t.ID] == nil && r.mayChange(t) {
			tables[t.ID] = t
			order = append(order, t)
		}
	}
	r.tables("", "table_name", func(t *catalog.Table) {
		add(t)
		for _, k := range t.Inbound {
			add(r.cat.Table(k.Table))
		}
	})
	emit := func(k constraint) {
		t, nums := k.table, k.columns()
		if k.fk != nil {
			t, nums = r.cat.Table(k.fk.RefTable), k.fk.RefColumns
		}
		if t == nil {
			return
		}
		for _, num := range nums {
			c := t.Column(num)
			if c == nil {
				continue
			}
			constraintColumnUsageRow{
				constraintCatalog: catalogName(r), constraintSchema: text(r.cat.SchemaName(k.table.Schema)), constraintName: text(k.name),
				tableCatalog: catalogName(r), tableSchema: text(r.cat.SchemaName(t.Schema)), tableName: text(t.Name),
				columnName: text(c.Name),
			}.emit(r)
		}
	}
	eachOf(r, slices.Values(order), func(t *catalog.Table) { standardConstraints(t, emit) })
}

func isReferentialConstraints(r *reader) {
	eachConstraint(r, func(k constraint) {
		if k.fk == nil {
			return
		}
		row := referentialConstraintsRow{
			constraintCatalog: catalogName(r), constraintSchema: text(r.cat.SchemaName(k.table.Schema)), constraintName: text(k.name),
			matchOption: text("NONE"), updateRule: text(fkActions[k.fk.OnUpdate]), deleteRule: text(fkActions[k.fk.OnDelete]),
		}
		if ref := r.cat.Table(k.fk.RefTable); ref != nil {
			row.uniqueConstraintCatalog = catalogName(r)
			if x := ref.IndexByOID(k.fk.RefIndex); x != nil && x.Constraint != 0 {
				row.uniqueConstraintSchema = text(r.cat.SchemaName(ref.Schema))
				row.uniqueConstraintName = text(x.Name)
			}
		}
		if k.fk.MatchFull {
			row.matchOption = text("FULL")
		}
		row.emit(r)
	})
}
