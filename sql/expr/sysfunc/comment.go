package sysfunc

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// comment returns the comment on an object, or on a part of an object.
func comment(ctx context.Context, coll *catalog.Collection, id catalog.ID) types.Datum {
	text := ""
	if d := coll.Object(ctx, id); d != nil {
		text = d.Head().Comment
	} else {
		catalog.Parts(coll.Owner(id), func(p catalog.Part) {
			if p.ID == id && p.Column == 0 {
				text = p.Comment
			}
		})
	}
	if text == "" {
		return null
	}
	return textDatum(text)
}
