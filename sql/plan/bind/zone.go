package bind

import (
	"time"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// An abbreviation can have its own meaning in the session's time zone: IST is Israel's time by default, but India's in Asia/Kolkata.
// AT TIME ZONE and similar functions follow the session, although they are immutable. But all sessions must compute the same key for a
// row, or they would not find each other's entries in an index. So keys use the default meaning, and other expressions call a variant
// of the function if the meaning can differ. The variant matches no index. The time zone is part of the key of cached plans.

// inSessionZone returns x with the variant for the session's abbreviations, if x is a call that needs it.
func inSessionZone(s *types.Settings, x expr.Expr) expr.Expr {
	c, ok := x.(*expr.Call)
	if !ok || c.Fn.In(expr.SessionAbbreviations) == c.Fn || s.Location == time.UTC {
		return x
	}
	zone := c.Args[len(c.Args)-1]
	if len(c.Args) == 2 { // timezone(zone, value)
		zone = c.Args[0]
	}
	if k, ok := zone.(*expr.Const); ok && (k.Value.IsNull() || types.SessionAbbrev(k.Value.Str(), s) == nil) {
		return x
	}
	return c.In(expr.SessionAbbreviations)
}
