package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
)

// compositeTypes calls f for the composite types of the session's database that the reader may see.
func compositeTypes(r *reader, f func(*catalog.Type) error) error {
	return each(r, func(t *catalog.Type) error {
		if t.Composite == nil || !r.maySee(t) {
			return nil
		}
		return f(t)
	})
}

func isUserDefinedTypes(r *reader) error {
	return compositeTypes(r, func(t *catalog.Type) error {
		r.set("user_defined_type_catalog", catalogName(r))
		r.set("user_defined_type_schema", text(r.cat.SchemaName(t.Schema)))
		r.set("user_defined_type_name", text(t.Name))
		r.set("user_defined_type_category", text("STRUCTURED"))
		r.set("is_instantiable", yesNo(true))
		return r.emit()
	})
}

func isAttributes(r *reader) error {
	return compositeTypes(r, func(t *catalog.Type) error {
		for i := range t.Composite.Columns {
			c := &t.Composite.Columns[i]
			if c.Dropped {
				continue
			}
			r.set("udt_catalog", catalogName(r))
			r.set("udt_schema", text(r.cat.SchemaName(t.Schema)))
			r.set("udt_name", text(t.Name))
			r.set("attribute_name", text(c.Name))
			r.set("ordinal_position", number(int64(c.Num)))
			r.set("is_nullable", yesNo(true))
			setType(r, c.Type, "attribute_udt")
			r.set("dtd_identifier", text(itoa(int(c.Num))))
			r.set("is_derived_reference_attribute", yesNo(false))
			if err := r.emit(); err != nil {
				return err
			}
		}
		return nil
	})
}
