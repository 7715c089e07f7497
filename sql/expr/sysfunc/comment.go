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
	} else if t, ok := coll.Owner(id).(*catalog.Type); ok && t.Domain != nil {
		for _, k := range t.Domain.Checks {
			if k.OID == id {
				text = k.Comment
			}
		}
	} else if t := catalog.Written(coll.Owner(id)); t != nil {
		for x := range t.AllIndexes {
			switch id {
			case x.OID:
				text = x.Comment
			case x.ConstraintOID:
				text = x.ConstraintComment
			}
		}
		for i := range t.Checks {
			if t.Checks[i].OID == id {
				text = t.Checks[i].Comment
			}
		}
		if fk := t.ForeignKeyByOID(id); fk != nil {
			text = fk.Comment
		}
		for i := range t.Triggers {
			if t.Triggers[i].OID == id {
				text = t.Triggers[i].Comment
			}
		}
		for i := range t.Statistics {
			if t.Statistics[i].OID == id {
				text = t.Statistics[i].Comment
			}
		}
		for i := range t.Rules {
			if t.Rules[i].OID == id {
				text = t.Rules[i].Comment
			}
		}
		for i := range t.Policies {
			if t.Policies[i].OID == id {
				text = t.Policies[i].Comment
			}
		}
	}
	if text == "" {
		return null
	}
	return textDatum(text)
}
