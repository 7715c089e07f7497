package sysfunc

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// comment returns the comment on an object, or on a part of an object. It returns NULL unless selects accepts the name of the system catalog
// that lists the object.
func comment(ctx context.Context, coll *catalog.Collection, id catalog.ID, selects func(class string) bool) types.Datum {
	text := ""
	if d := coll.Object(ctx, id); d == nil {
		catalog.Parts(coll.Owner(id), func(p catalog.Part) {
			if p.ID == id && p.Column == 0 && selects(p.Catalog) {
				text = p.Comment
			}
		})
	} else if selects(cmp.Or(catalog.CatalogOf(d), "pg_class")) {
		text = d.Head().Comment
	}
	if text == "" {
		return null
	}
	return textDatum(text)
}
