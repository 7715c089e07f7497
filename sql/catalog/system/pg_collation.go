package system

import (
	"context"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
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
		row := pgCollationRow{
			oid: oid(c.ID), collname: text(c.Name), collnamespace: oid(c.Schema), collowner: oid(c.OwnerID()),
			collprovider: char(c.Provider), collisdeterministic: boolean(!c.Nondeterministic), collencoding: number(-1),
			collcollate: textOrNull(c.Collate), collctype: textOrNull(c.Ctype), collversion: textOrNull(c.Release),
		}
		if c.UTF8 {
			row.collencoding = number(encodingUTF8)
		}
		if c.Provider != catalog.CollationLibc {
			row.colllocale = textOrNull(c.Locale)
		}
		row.emit(r)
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
