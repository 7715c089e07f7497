package system

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// This file contains the relations of information_schema that say which objects use which others.

// owned calls f for the objects in deps that belong to the reader, with the used columns.
func (r *reader) owned(deps []catalog.Dependency, f func(d catalog.Descriptor, columns []catalog.AttNum)) {
	for _, dep := range deps {
		if d := r.cat.Object(r.ctx, dep.ID); d != nil && r.hasRightsOf(d.Head().OwnerID()) {
			f(d, dep.Columns)
		}
	}
}

// isTableOrView reports whether the SQL standard knows the kind of a relation.
func isTableOrView(rel catalog.Relation) bool {
	k := rel.RelKind()
	return k == 'r' || k == 'p' || k == 'v'
}

// viewedRelations calls f for each view, and each table or view of the reader that it uses.
func viewedRelations(r *reader, f func(v *catalog.View, used catalog.Relation, columns []catalog.AttNum)) {
	each(r, func(v *catalog.View) {
		r.owned(v.DependsOn, func(d catalog.Descriptor, columns []catalog.AttNum) {
			if rel, ok := d.(catalog.Relation); ok && isTableOrView(rel) && d.Head().ID != v.ID {
				f(v, rel, columns)
			}
		})
	})
}

func isViewTableUsage(r *reader) {
	viewedRelations(r, func(v *catalog.View, used catalog.Relation, _ []catalog.AttNum) {
		r.setName("view", v.Schema, v.Name)
		r.setName("table", used.Head().Schema, used.Head().Name)
		r.emit()
	})
}

func isViewColumnUsage(r *reader) {
	viewedRelations(r, func(v *catalog.View, used catalog.Relation, columns []catalog.AttNum) {
		for _, c := range slices.Concat(used.Cols(), catalog.SystemColumns[:]) {
			if slices.Contains(columns, c.Num) {
				r.setName("view", v.Schema, v.Name)
				r.setName("table", used.Head().Schema, used.Head().Name)
				r.set("column_name", text(c.Name))
				r.emit()
			}
		}
	})
}

// usedRoutines returns a function that emits a row for each function of the reader in deps. prefix, schema and name are those of the
// user, as for setName. It omits duplicates, because the constraints of several tables can have the same name.
func usedRoutines(r *reader, prefix string) func(deps []catalog.Dependency, schema catalog.ID, name string) {
	type use struct {
		schema, function catalog.ID
		name             string
	}
	seen := map[use]bool{}
	return func(deps []catalog.Dependency, schema catalog.ID, name string) {
		r.owned(deps, func(d catalog.Descriptor, _ []catalog.AttNum) {
			if f, ok := d.(*catalog.Function); ok && !seen[use{schema, f.ID, name}] {
				seen[use{schema, f.ID, name}] = true
				r.setName(prefix, schema, name)
				r.setName("specific", f.Schema, specificName(&f.Header))
				r.emit()
			}
		})
	}
}

func isViewRoutineUsage(r *reader) {
	emit := usedRoutines(r, "table")
	each(r, func(v *catalog.View) { emit(v.DependsOn, v.Schema, v.Name) })
}

func isCheckConstraintRoutineUsage(r *reader) {
	emit := usedRoutines(r, "constraint")
	in := func(schema catalog.ID) func(constraint) {
		return func(k constraint) {
			if k.check != nil {
				emit(k.check.Expr.DependsOn, schema, k.name)
			}
		}
	}
	each(r, func(t *catalog.Table) { constraintsOf(t, in(t.Schema)) })
	domains(r, func(t *catalog.Type) { constraintsOfDomain(t, in(t.Schema)) })
}

// isConstraintTableUsage lists keys with their tables, and foreign keys with the tables that they reference.
func isConstraintTableUsage(r *reader) {
	each(r, func(t *catalog.Table) {
		constraintsOf(t, func(k constraint) {
			used := t
			if k.fk != nil {
				used = r.cat.Table(k.fk.RefTable)
			}
			if (k.kind == 'p' || k.kind == 'u' || k.kind == 'f') && used != nil && r.hasRightsOf(used.OwnerID()) {
				r.setName("table", used.Schema, used.Name)
				r.setName("constraint", t.Schema, k.name)
				r.emit()
			}
		})
	})
}

func isTriggeredUpdateColumns(r *reader) {
	r.written("", "event_object_table", func(t *catalog.Table) {
		whole, _ := r.cat.Rights().Privileges(r.cat.Path.Role, t)
		for i := range t.Triggers {
			for _, num := range t.Triggers[i].Columns {
				own, _ := r.cat.Rights().ColumnPrivileges(r.cat.Path.Role, t, num)
				if r.hasRightsOf(t.OwnerID()) || (whole|own)&catalog.ColumnRights&^catalog.PrivSelect != 0 {
					r.setName("trigger", t.Schema, t.Triggers[i].Name)
					r.set("event_object_catalog", catalogName(r))
					r.set("event_object_schema", text(r.cat.SchemaName(t.Schema)))
					r.set("event_object_table", text(t.Name))
					r.set("event_object_column", text(t.Column(num).Name))
					r.emit()
				}
			}
		}
	})
}

// ownsType reports whether the reader has the rights of a type's owner.
func (r *reader) ownsType(t *types.T) bool {
	id := catalog.ID(t.OID)
	if d := cmp.Or(r.cat.ByID(id), r.cat.Owner(id)); d != nil {
		return r.hasRightsOf(d.Head().OwnerID())
	}
	return r.hasRightsOf(catalog.RoleRoot)
}

func isColumnUDTUsage(r *reader) {
	r.relations("", "table_name", func(rel catalog.Relation) {
		for _, c := range rel.Cols() {
			if c.Dropped || c.Hidden || !isTableOrView(rel) {
				continue
			}
			t := c.Type
			if t.IsDomain() {
				t = t.Domain.Base
			}
			if r.ownsType(t) {
				r.setTypeName("udt", t)
				r.setName("table", rel.Head().Schema, rel.Head().Name)
				r.set("column_name", text(c.Name))
				r.emit()
			}
		}
	})
}

func isDomainUDTUsage(r *reader) {
	domains(r, func(t *catalog.Type) {
		if r.ownsType(t.Domain.Base) {
			r.setTypeName("udt", t.Domain.Base)
			r.setName("domain", t.Schema, t.Name)
			r.emit()
		}
	})
}

// A typeUse is a place that has a type: a column, an attribute, a domain, or a parameter or the result of a function.
type typeUse struct {
	schema     catalog.ID
	name, kind string
	// number is the dtd_identifier of the place. It is empty for the missing result of a procedure.
	number string
	t      *types.T
	// collated has the collation of the place, or is nil.
	collated *types.T
}

func (u *typeUse) setObject(r *reader) {
	r.setName("object", u.schema, u.name)
	r.set("object_type", text(u.kind))
}

// typeUses calls f for the places that the relations columns, attributes, domains, parameters and routines show.
func typeUses(r *reader, f func(typeUse)) {
	column := func(h *catalog.Header, kind string, c *catalog.Column) {
		if !c.Dropped && !c.Hidden {
			f(typeUse{h.Schema, h.Name, kind, strconv.Itoa(int(c.Num)), c.Type, c.ValueType()})
		}
	}
	r.relations("", "", func(rel catalog.Relation) {
		for _, c := range rel.Cols() {
			if isTableOrView(rel) && r.maySeeColumn(rel, c.Num) {
				column(rel.Head(), "TABLE", &c)
			}
		}
	})
	compositeTypes(r, func(t *catalog.Type) {
		for i := range t.Composite.Columns {
			column(&t.Header, "USER-DEFINED TYPE", &t.Composite.Columns[i])
		}
	})
	domains(r, func(t *catalog.Type) { f(typeUse{t.Schema, t.Name, "DOMAIN", "1", t.Domain.Base, t.SQLType()}) })
	eachWithExtensions(r, func(fn *catalog.Function) {
		fn, err := r.cat.ResolveFunction(fn)
		if r.fail(err) {
			return
		}
		use := typeUse{schema: fn.Schema, name: specificName(&fn.Header), kind: "ROUTINE", t: fn.Result}
		if !fn.Procedure {
			use.number = "0"
		}
		f(use)
		for i, p := range fn.Params {
			use.number, use.t = strconv.Itoa(i+1), p.Type
			f(use)
		}
	})
}

func isDataTypePrivileges(r *reader) {
	typeUses(r, func(u typeUse) {
		u.setObject(r)
		r.set("dtd_identifier", textOrNull(u.number))
		r.emit()
	})
}

func isElementTypes(r *reader) {
	typeUses(r, func(u typeUse) {
		if !u.t.IsArray() || u.t.IsDomain() || u.number == "" {
			return
		}
		u.setObject(r)
		r.set("collection_type_identifier", text(u.number))
		r.set("dtd_identifier", text("a"+u.number))
		r.set("data_type", text("USER-DEFINED"))
		if r.setTypeName("udt", u.t.Elem) {
			r.set("data_type", text(types.FormatType(u.t.Elem, -1, false)))
		}
		if u.collated != nil {
			setCollationOf(r, u.collated)
		}
		r.emit()
	})
}

func isCharacterSets(r *reader) {
	r.set("character_set_name", text("UTF8"))
	r.set("character_repertoire", text("UCS"))
	r.set("form_of_use", text("UTF8"))
	r.set("default_collate_catalog", catalogName(r))
	r.emit()
}
