package types

// The OIDs of the collations to which types refer.
const (
	CollationDefault OID = 100
	CollationC       OID = 950
)

// CollationOf returns the collation of values of type t, or 0 if the type has none.
func (t *T) CollationOf() OID {
	for t.Collation == 0 && t.Domain != nil {
		t = t.Domain.Base
	}
	switch {
	case t.Collation != 0:
		return t.Collation
	case t.Elem != nil:
		return t.Elem.CollationOf()
	case t.OID == OIDName:
		return CollationC
	case t.Category == CatString && t.OID != OIDUnknown, t.OID == OIDPgNodeTree:
		return CollationDefault
	}
	return 0
}

// WithCollation returns t with a collation. 0 means that of the type.
func (t *T) WithCollation(c OID) *T {
	if c == 0 && t.Domain != nil {
		c = t.Domain.Collation
	}
	if t.Collation == c {
		return t
	}
	u := *t
	u.Collation = c
	return &u
}
