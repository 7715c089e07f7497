package system

import (
	"context"
	"slices"
	"strconv"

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
		r.set("collcollate", textOrNull(c.Collate))
		r.set("collctype", textOrNull(c.Ctype))
		if c.Provider != catalog.CollationLibc {
			r.set("colllocale", textOrNull(c.Locale))
		}
		r.set("collversion", textOrNull(c.Release))
		r.emit()
	})
}

// CollationName returns the name of a collation as SQL. It includes the schema unless the search path finds the collation without
// it.
func CollationName(ctx context.Context, c *catalog.Collection, id catalog.ID) string {
	switch d := c.CollationByID(id); {
	case d == nil:
		return quote.Ident(strconv.Itoa(int(id)))
	case id < catalog.FirstUserID:
		return quote.Ident(d.Name)
	default:
		return c.QualifiedName(ctx, &d.Header)
	}
}

// setCollationOf sets the columns that identify the collation of a column or domain. The columns are NULL for the default collation.
func setCollationOf(r *reader, t *types.T) {
	if id := t.CollationOf(); id != types.CollationDefault {
		if c := r.cat.CollationByID(catalog.ID(id)); c != nil {
			r.setName("collation", c.Schema, c.Name)
		}
	}
}

func isCollations(r *reader) {
	eachCollation(r, func(c *catalog.Collation) {
		r.setName("collation", c.Schema, c.Name)
		r.set("pad_attribute", text("NO PAD"))
		r.emit()
	})
}

func isCollationCharacterSets(r *reader) {
	eachCollation(r, func(c *catalog.Collation) {
		r.setName("collation", c.Schema, c.Name)
		r.set("character_set_name", text("UTF8"))
		r.emit()
	})
}
