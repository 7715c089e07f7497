package system

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/types"
)

// encodingUTF8 is the number of the encoding UTF8 in PostgreSQL.
const encodingUTF8 = 6

// eachCollation calls f for the built-in collations and those of the session's database.
func eachCollation(r *reader, f func(*catalog.Collation)) {
	eachOf(r, slices.Values(catalog.BuiltinCollations()), f)
	each(r, f)
}

func pgCollation(r *reader) {
	optional := func(s string) types.Datum {
		if s == "" {
			return types.Null
		}
		return text(s)
	}
	eachCollation(r, func(c *catalog.Collation) {
		r.set("oid", oid(c.ID))
		r.set("collname", text(c.Name))
		r.set("collnamespace", oid(c.Schema))
		r.set("collowner", oid(c.OwnerID()))
		r.set("collprovider", char(c.Provider))
		r.set("collisdeterministic", boolean(!c.Nondeterministic))
		r.set("collencoding", number(-1))
		if c.UTF8 {
			r.set("collencoding", number(encodingUTF8))
		}
		r.set("collcollate", optional(c.Collate))
		r.set("collctype", optional(c.Ctype))
		r.set("colliculocale", optional(c.Locale))
		r.set("collversion", optional(c.Release))
		r.emit()
	})
}

// CollationName returns the name of a collation as SQL. It includes the schema unless the search path finds the collation without
// it.
func CollationName(ctx context.Context, c *catalog.Collection, id catalog.ID) string {
	switch d := c.CollationByID(id); {
	case d == nil:
		return quote.Ident(itoa(int(id)))
	case id < catalog.FirstUserID:
		return quote.Ident(d.Name)
	default:
		return c.QualifiedName(ctx, &d.Header)
	}
}

// setCollation sets the three columns of information_schema that identify a collation.
func setCollation(r *reader, c *catalog.Collation) {
	r.set("collation_catalog", catalogName(r))
	r.set("collation_schema", text(r.cat.SchemaName(c.Schema)))
	r.set("collation_name", text(c.Name))
}

// setCollationOf is like setCollation for the collation of a column or domain. The columns are NULL for the default collation.
func setCollationOf(r *reader, t *types.T) {
	if id := t.CollationOf(); id != types.CollationDefault {
		if c := r.cat.CollationByID(catalog.ID(id)); c != nil {
			setCollation(r, c)
		}
	}
}

func isCollations(r *reader) {
	eachCollation(r, func(c *catalog.Collation) {
		setCollation(r, c)
		r.set("pad_attribute", text("NO PAD"))
		r.emit()
	})
}

func isCollationCharacterSets(r *reader) {
	eachCollation(r, func(c *catalog.Collation) {
		setCollation(r, c)
		r.set("character_set_name", text("UTF8"))
		r.emit()
	})
}
