package system

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations of information_schema. Names, column order and omissions are those of PostgreSQL.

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

// setName sets the three columns that identify an object, such as table_catalog, table_schema and table_name for the prefix table.
func (r *reader) setName(prefix string, schema catalog.ID, name string) {
	r.set(prefix+"_catalog", catalogName(r))
	r.set(prefix+"_schema", text(r.cat.SchemaName(schema)))
	r.set(prefix+"_name", text(name))
}

func isCatalogName(r *reader) {
	r.set("catalog_name", catalogName(r))
	r.emit()
}

func isSchemata(r *reader) {
	for _, sc := range r.schemas() {
		if !r.maySee(sc) {
			continue
		}
		r.set("catalog_name", catalogName(r))
		r.set("schema_name", text(sc.Name))
		r.set("schema_owner", text(roleName(r, sc.OwnerID())))
		r.emit()
	}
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
		r.setName("table", h.Schema, h.Name)
		kind := "BASE TABLE"
		if rel.RelKind() == 'v' {
			kind = "VIEW"
		} else if t, ok := rel.(*catalog.Table); ok && t.Persistence == 't' {
			kind = "LOCAL TEMPORARY"
		}
		r.set("table_type", text(kind))
		r.set("is_insertable_into", yesNo(base || r.supports(rel, catalog.TriggerInsert)))
		r.set("is_typed", yesNo(false))
		if t, ok := rel.(*catalog.Table); ok && t.OfType != 0 {
			of := r.cat.ByID(t.OfType).Head()
			r.set("is_typed", yesNo(true))
			r.setName("user_defined_type", of.Schema, of.Name)
		}
		r.emit()
	})
}

// isColumnColumnUsage lists the columns that generated columns use.
func isColumnColumnUsage(r *reader) {
	visibleRelations(r, func(rel catalog.Relation, h *catalog.Header) {
		t, ok := rel.(*catalog.Table)
		if !ok || !r.hasRightsOf(h.OwnerID()) {
			return
		}
		for _, c := range t.Live {
			if c.Generated == nil {
				continue
			}
			for _, num := range c.Generated.Columns {
				r.setName("table", h.Schema, h.Name)
				r.set("column_name", text(t.Column(num).Name))
				r.set("dependent_column", text(c.Name))
				r.emit()
			}
		}
	})
}

// isColumnDomainUsage lists the columns whose types are domains of the reader.
func isColumnDomainUsage(r *reader) {
	r.relations("", "table_name", func(rel catalog.Relation) {
		if k := rel.RelKind(); k != 'r' && k != 'p' && k != 'v' {
			return
		}
		for _, c := range rel.Cols() {
			if c.Dropped {
				continue
			}
			if t, ok := r.cat.ByID(catalog.ID(c.Type.OID)).(*catalog.Type); ok && t.Domain != nil && r.hasRightsOf(t.OwnerID()) {
				r.setName("domain", t.Schema, t.Name)
				r.setName("table", rel.Head().Schema, rel.Head().Name)
				r.set("column_name", text(c.Name))
				r.emit()
			}
		}
	})
}

// supports reports whether a relation supports all of the events without INSTEAD OF triggers. If cols are given, only changes of
// these columns count.
func (r *reader) supports(rel catalog.Relation, events catalog.TriggerType, cols ...catalog.AttNum) bool {
	return r.definer().UpdatableEvents(r.ctx, r.cat, rel, false, cols)&events == events
}

func isViews(r *reader) {
	r.relations("", "table_name", func(rel catalog.Relation) {
		v, ok := rel.(*catalog.View)
		if !ok || !r.maySee(v) {
			return
		}
		r.setName("table", v.Schema, v.Name)
		if r.hasRightsOf(v.OwnerID()) {
			r.set("view_definition", text(r.definer().ViewQuery(r.ctx, r.cat, v, false)))
		}
		r.set("check_option", text(cmp.Or(strings.ToUpper(v.Option("check_option")), "NONE")))
		t := v.AsTable()
		r.set("is_updatable", yesNo(r.supports(v, catalog.TriggerUpdate|catalog.TriggerDelete)))
		r.set("is_insertable_into", yesNo(r.supports(v, catalog.TriggerInsert)))
		var triggers catalog.TriggerType
		for i := range t.Triggers {
			if t.Triggers[i].Type&catalog.TriggerInstead != 0 {
				triggers |= t.Triggers[i].Type
			}
		}
		r.set("is_trigger_updatable", yesNo(triggers&catalog.TriggerUpdate != 0))
		r.set("is_trigger_deletable", yesNo(triggers&catalog.TriggerDelete != 0))
		r.set("is_trigger_insertable_into", yesNo(triggers&catalog.TriggerInsert != 0))
		r.emit()
	})
}

func isSequences(r *reader) {
	each(r, func(s *catalog.Sequence) {
		if s.Identity || !r.maySee(s) {
			return
		}
		r.setName("sequence", s.Schema, s.Name)
		r.set("data_type", text(types.FormatType(s.Type, -1, false)))
		r.set("numeric_precision", number(map[types.OID]int64{types.OIDInt2: 16, types.OIDInt4: 32, types.OIDInt8: 64}[s.Type.OID]))
		r.set("numeric_precision_radix", number(2))
		r.set("numeric_scale", number(0))
		r.set("start_value", text(strconv.FormatInt(s.Start, 10)))
		r.set("minimum_value", text(strconv.FormatInt(s.Min, 10)))
		r.set("maximum_value", text(strconv.FormatInt(s.Max, 10)))
		r.set("increment", text(strconv.FormatInt(s.Increment, 10)))
		r.set("cycle_option", yesNo(s.Cycle))
		r.emit()
	})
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
			t := c.Type
			if t.IsDomain() {
				r.set("domain_catalog", catalogName(r))
				r.set("domain_schema", text(t.Schema))
				r.set("domain_name", text(t.Name))
				t = t.Domain.Base
			}
			r.setName("table", h.Schema, h.Name)
			r.set("column_name", text(c.Name))
			r.set("ordinal_position", number(int64(c.Num)))
			if c.Default != nil && c.Identity == 0 {
				r.set("column_default", text(r.definer().Expr(r.ctx, r.cat, table, c.Default.SQL, c.Type, false)))
			}
			r.set("is_nullable", yesNo(!c.RejectsNull()))
			setType(r, t, "udt")
			setCollationOf(r, c.ValueType())
			r.set("dtd_identifier", text(strconv.Itoa(int(c.Num))))
			r.set("is_self_referencing", yesNo(false))
			r.set("is_identity", yesNo(c.Identity != 0))
			switch c.Identity {
			case 'a':
				r.set("identity_generation", text("ALWAYS"))
			case 'd':
				r.set("identity_generation", text("BY DEFAULT"))
			}
			if s, ok := r.cat.ByID(c.Sequence).(*catalog.Sequence); ok && c.Identity != 0 {
				r.set("identity_start", text(strconv.FormatInt(s.Start, 10)))
				r.set("identity_increment", text(strconv.FormatInt(s.Increment, 10)))
				r.set("identity_maximum", text(strconv.FormatInt(s.Max, 10)))
				r.set("identity_minimum", text(strconv.FormatInt(s.Min, 10)))
			}
			r.set("identity_cycle", yesNo(false))
			r.set("is_generated", text("NEVER"))
			if c.Generated != nil {
				r.set("is_generated", text("ALWAYS"))
				r.set("generation_expression", text(r.definer().Expr(r.ctx, r.cat, table, c.Generated.SQL, c.Type, false)))
			}
			r.set("is_updatable", yesNo(base || r.supports(rel, catalog.TriggerUpdate|catalog.TriggerDelete, c.Num)))
			r.emit()
		}
	})
}

// setTypeName is like setName for a type. It reports whether the type is built in.
func (r *reader) setTypeName(prefix string, t *types.T) (builtin bool) {
	schema := t.Schema
	if ext := types.OfExtension(t); ext != "" {
		if e, err := r.cat.LookupExtension(r.ctx, ext); e != nil && err == nil {
			schema = r.cat.SchemaName(e.Schema)
		}
	}
	r.set(prefix+"_catalog", catalogName(r))
	r.set(prefix+"_schema", text(cmp.Or(schema, catalog.PgCatalogName)))
	r.set(prefix+"_name", text(t.Name))
	return schema == ""
}

// setType sets the columns that describe a type. prefix determines the columns for its name: udt stands for udt_catalog,
// udt_schema and udt_name.
func setType(r *reader, t *types.T, prefix string) {
	dataType := types.FormatType(t, -1, false)
	builtin := r.setTypeName(prefix, t)
	switch {
	case t.Family == types.FamArray && t.OID != types.OIDInt2Vector && t.OID != types.OIDOidVector:
		dataType = "ARRAY"
	case !builtin:
		dataType = "USER-DEFINED"
	}
	r.set("data_type", text(dataType))
	switch t.OID {
	case types.OIDInt2, types.OIDInt4, types.OIDInt8:
		r.set("numeric_precision", number(int64(t.Len)*8))
		r.set("numeric_precision_radix", number(2))
		r.set("numeric_scale", number(0))
	case types.OIDFloat4, types.OIDFloat8:
		r.set("numeric_precision", number(map[types.OID]int64{types.OIDFloat4: 24, types.OIDFloat8: 53}[t.OID]))
		r.set("numeric_precision_radix", number(2))
	case types.OIDNumeric:
		r.set("numeric_precision_radix", number(10))
		if t.Typmod >= 4 {
			r.set("numeric_precision", number(int64((t.Typmod-4)>>16)))
			r.set("numeric_scale", number(int64((t.Typmod-4)&0x7ff)))
		}
	case types.OIDVarchar, types.OIDBpchar:
		if t.Typmod >= 4 {
			r.set("character_maximum_length", number(int64(t.Typmod-4)))
			r.set("character_octet_length", number(4*int64(t.Typmod-4)))
		} else {
			r.set("character_octet_length", number(1<<30))
		}
	case types.OIDText:
		r.set("character_octet_length", number(1<<30))
	case types.OIDDate:
		r.set("datetime_precision", number(0))
	case types.OIDTime, types.OIDTimeTZ, types.OIDTimestamp, types.OIDTimestampTZ, types.OIDInterval:
		precision := int64(6)
		if t.Typmod >= 0 && t.Typmod&0xffff <= 6 {
			precision = int64(t.Typmod & 0xffff)
		}
		r.set("datetime_precision", number(precision))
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
		r.setName("domain", t.Schema, t.Name)
		setType(r, t.Domain.Base, "udt")
		setCollationOf(r, t.SQLType())
		if t.Domain.Base.IsArray() { // PostgreSQL names the element type only in this view
			r.set("data_type", text(types.FormatType(t.Domain.Base, -1, false)))
		}
		if d := t.Domain.Default; d != nil {
			r.set("domain_default", text(r.definer().Expr(r.ctx, r.cat, nil, d.SQL, t.Domain.Base, false)))
		}
		r.set("dtd_identifier", text("1"))
		r.emit()
	})
}

func isDomainConstraints(r *reader) {
	domains(r, func(t *catalog.Type) {
		constraintsOfDomain(t, func(k constraint) {
			r.setName("constraint", t.Schema, k.name)
			r.setName("domain", t.Schema, t.Name)
			r.set("is_deferrable", yesNo(false))
			r.set("initially_deferred", yesNo(false))
			r.emit()
		})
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
		r.setName("constraint", k.table.Schema, k.name)
		r.setName("table", k.table.Schema, k.table.Name)
		r.set("constraint_type", text(constraintTypes[k.kind]))
		deferrable, deferred := false, false
		if k.index != nil {
			deferrable, deferred = k.index.Deferrable, k.index.Deferred
		} else if k.fk != nil {
			deferrable, deferred = k.fk.Deferrable, k.fk.Deferred
		}
		r.set("is_deferrable", yesNo(deferrable))
		r.set("initially_deferred", yesNo(deferred))
		r.set("enforced", yesNo(k.enforced()))
		if k.kind == 'u' {
			r.set("nulls_distinct", yesNo(!k.index.NullsNotDistinct))
		}
		r.emit()
	})
}

func isCheckConstraints(r *reader) {
	// row is the table over which the constraints of owner are defined.
	emit := func(owner *catalog.Header, row *catalog.Table) func(constraint) {
		visible := r.hasRightsOf(owner.OwnerID())
		return func(k constraint) {
			switch {
			case !visible || k.check == nil && k.kind != 'n':
				return
			case k.check != nil:
				r.set("check_clause", text(r.definer().Expr(r.ctx, r.cat, row, k.check.Expr.SQL, types.Bool, false)))
			case k.column != nil:
				r.set("check_clause", text(k.column.Name+" IS NOT NULL"))
			default:
				r.set("check_clause", text("VALUE IS NOT NULL"))
			}
			r.setName("constraint", owner.Schema, k.name)
			r.emit()
		}
	}
	r.tables("", "table_name", func(t *catalog.Table) { constraintsOf(t, emit(&t.Header, t)) })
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
			r.setName("constraint", k.table.Schema, k.name)
			r.setName("table", k.table.Schema, k.table.Name)
			r.set("column_name", text(c.Name))
			r.set("ordinal_position", number(int64(i+1)))
			if k.fk != nil {
				r.set("position_in_unique_constraint", number(int64(positionInKey(r, k.fk, i))))
			}
			r.emit()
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
			r.setName("constraint", k.table.Schema, k.name)
			r.setName("table", t.Schema, t.Name)
			r.set("column_name", text(c.Name))
			r.emit()
		}
	}
	eachOf(r, slices.Values(order), func(t *catalog.Table) { standardConstraints(t, emit) })
}

func isReferentialConstraints(r *reader) {
	eachConstraint(r, func(k constraint) {
		if k.fk == nil {
			return
		}
		r.setName("constraint", k.table.Schema, k.name)
		if ref := r.cat.Table(k.fk.RefTable); ref != nil {
			r.set("unique_constraint_catalog", catalogName(r))
			if x := ref.IndexByOID(k.fk.RefIndex); x != nil && x.Constraint != 0 {
				r.set("unique_constraint_schema", text(r.cat.SchemaName(ref.Schema)))
				r.set("unique_constraint_name", text(x.Name))
			}
		}
		r.set("match_option", text("NONE"))
		if k.fk.MatchFull {
			r.set("match_option", text("FULL"))
		}
		r.set("update_rule", text(fkActions[k.fk.OnUpdate]))
		r.set("delete_rule", text(fkActions[k.fk.OnDelete]))
		r.emit()
	})
}
