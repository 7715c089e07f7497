package catalog

import (
	"bytes"
	"context"
	_ "embed"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/collate"
	"github.com/spanlite/spanlite/sql/types/regex"
)

// Collation determines the order of texts, and how they are converted to upper and lower case.
type Collation struct {
	Header `d:"1"`
	// Provider is pg_collation.collprovider: CollationDefault, CollationLibc, CollationICU or CollationBuiltin.
	Provider byte `d:"2"`
	// Nondeterministic says that texts with different bytes can be equal.
	Nondeterministic bool `d:"3"`
	// Collate and Ctype are the locales of CollationLibc.
	Collate string `d:"4"`
	Ctype   string `d:"5"`
	// Locale is the locale of CollationICU and CollationBuiltin. For CollationLibc, it is the closest locale of
	// package collate, or empty for the order of bytes.
	Locale string `d:"6"`
	// Release is pg_collation.collversion: the version of the order when the collation was created or last refreshed.
	Release string `d:"7"`
	// UTF8 means that pg_collation.collencoding is UTF8. Otherwise it is -1, for any encoding.
	UTF8 bool `d:"8"`
}

// The providers of collations.
const (
	CollationDefault byte = 'd'
	CollationLibc    byte = 'c'
	CollationICU     byte = 'i'
	CollationBuiltin byte = 'b'
)

// The OIDs of collations that the code refers to.
const (
	CollationIDDefault = ID(types.CollationDefault)
	CollationIDC       = ID(types.CollationC)
	CollationIDPosix   = ID(951)
	CollationIDUnicode = ID(963)
	collationUCSBasic  = ID(962)
	// firstICUCollation is the first of the OIDs that initdb has given to the locales in collations.txt.
	firstICUCollation = ID(12342)
)

// DescKind returns KindCollation.
func (*Collation) DescKind() Kind { return KindCollation }

// ByBytes reports whether the collation orders texts by their bytes.
func (c *Collation) ByBytes() bool {
	return c.Provider != CollationICU && (c.Provider != CollationLibc || c.Locale == "")
}

// UnicodeFast is the locale of CollationBuiltin with Unicode's full rules for upper and lower case.
const UnicodeFast = collate.UnicodeFast

// Casing returns the locale by whose rules the collation converts to upper and lower case. ok is false if it has the rules of the C
// library. c may be nil.
func (c *Collation) Casing() (locale string, ok bool) {
	if c == nil {
		return "", false
	}
	return c.Locale, c.Provider == CollationICU || c.Provider == CollationBuiltin && !c.OnlyASCII()
}

// OnlyASCII reports whether only ASCII characters are letters in the collation. c may be nil.
func (c *Collation) OnlyASCII() bool {
	return c != nil && (c.Provider == CollationLibc && (c.Ctype == "C" || c.Ctype == "POSIX") || c.Provider == CollationBuiltin && c.Locale == "C")
}

// Alphabet returns the character classes of the collation. c may be nil.
func (c *Collation) Alphabet() regex.Alphabet {
	switch {
	case c.OnlyASCII():
		return regex.ASCII
	case c == nil:
		return regex.Libc
	case c.Provider == CollationICU:
		return regex.ICU
	case c.Locale == UnicodeFast:
		return regex.UnicodeFast
	case c.Provider == CollationBuiltin:
		return regex.POSIX
	}
	return regex.Libc
}

// HasOwnCases reports whether the collation pairs upper-case and lower-case letters in its own way, as Turkish does.
func (c *Collation) HasOwnCases() bool {
	return c.Provider == CollationICU && collate.HasOwnCases(c.Locale)
}

// DatabaseLocale describes the default collation of a database. The fields are those of Collation. The zero value has
// the order of the locale C, and the letters of DefaultCtype.
type DatabaseLocale struct {
	Provider byte   `d:"1"`
	Collate  string `d:"2"`
	Ctype    string `d:"3"`
	Locale   string `d:"4"`
}

// DefaultCtype is LC_CTYPE of the first databases of a cluster. It knows the letters of all languages.
const DefaultCtype = "C.UTF-8"

// Collation returns the default collation.
func (l DatabaseLocale) Collation() *Collation {
	c := builtinCollationsOnce().byID[CollationIDDefault]
	if l == (DatabaseLocale{}) {
		return c
	}
	return &Collation{Header: c.Header, Provider: l.Provider, Collate: l.Collate, Ctype: l.Ctype, Locale: l.Locale}
}

// SameRules reports whether two locales have the same order, the same conversions of case, and the same character classes.
func (l DatabaseLocale) SameRules(other DatabaseLocale) bool {
	a, b := l.Collation(), other.Collation()
	_, fullA := a.Casing()
	_, fullB := b.Casing()
	return a.Order() == b.Order() && fullA == fullB && a.Alphabet() == b.Alphabet()
}

// TextOrder is a copy of the rules of a collation, for keys that are compared without access to the catalog. The zero value
// compares bytes.
type TextOrder struct {
	ICU              bool   `d:"1"`
	Locale           string `d:"2"`
	Nondeterministic bool   `d:"3"`
}

// Order returns the rules of the collation. c may be nil.
func (c *Collation) Order() TextOrder {
	if c == nil || c.ByBytes() {
		return TextOrder{}
	}
	return TextOrder{ICU: true, Locale: c.Locale, Nondeterministic: c.Nondeterministic}
}

// Key converts a text, or an array of texts, to a value whose bytes have this order. The result is that of the function
// spanlite_collation_key, or of spanlite_collation_weights if the order is nondeterministic.
func (o *TextOrder) Key(d types.Datum) types.Datum {
	if !o.ICU || d.IsNull() {
		return d
	}
	if d.Family() == types.FamArray {
		out := *d.Array()
		out.Elems = make([]types.Datum, len(out.Elems))
		for i, e := range d.Array().Elems {
			out.Elems[i] = o.Key(e)
		}
		return types.NewArrayDatum(&out)
	}
	text := d.Bytes()
	if d.Family() == types.FamBpchar {
		text = bytes.TrimRight(text, " ")
	}
	if o.Nondeterministic {
		return types.NewBytes(collate.AppendWeights(nil, o.Locale, string(text)))
	}
	return types.NewBytes(collate.AppendKey(nil, o.Locale, string(text)))
}

// Text returns the text from which Key has computed a key. The order must be a deterministic one of ICU.
func (o *TextOrder) Text(key types.Datum) types.Datum {
	return types.NewBytes(collate.Text(key.Bytes()))
}

// collationsText has the locales of ICU 72 for which PostgreSQL's initdb creates collations, in the order of their OIDs. Stores
// contain these OIDs, so the order must not change.
//
//go:embed collations.txt
var collationsText string

// The versions of the collations of CollationICU and CollationBuiltin.
const (
	ICURelease     = "23"
	BuiltinRelease = "1"
)

type builtinCollations struct {
	list   []*Collation
	byName map[string]*Collation
	byID   map[ID]*Collation
}

var builtinCollationsOnce = sync.OnceValue(func() *builtinCollations {
	b := &builtinCollations{byName: map[string]*Collation{}, byID: map[ID]*Collation{}}
	add := func(id ID, name string, c Collation) {
		c.Header = Header{ID: id, Name: name, Version: 1, Schema: SchemaPgCatalog, Owner: RoleRoot}
		b.list = append(b.list, &c)
		b.byName[name], b.byID[id] = &c, &c
	}
	add(CollationIDDefault, "default", Collation{Provider: CollationDefault})
	add(811, "pg_c_utf8", Collation{Provider: CollationBuiltin, Locale: "C.UTF-8", Release: BuiltinRelease, UTF8: true})
	add(CollationIDC, "C", Collation{Provider: CollationLibc, Collate: "C", Ctype: "C"})
	add(CollationIDPosix, "POSIX", Collation{Provider: CollationLibc, Collate: "POSIX", Ctype: "POSIX"})
	add(collationUCSBasic, "ucs_basic", Collation{Provider: CollationBuiltin, Locale: "C", Release: BuiltinRelease, UTF8: true})
	add(CollationIDUnicode, "unicode", Collation{Provider: CollationICU, Locale: "und", Release: ICURelease})
	add(6411, "pg_unicode_fast", Collation{Provider: CollationBuiltin, Locale: UnicodeFast, Release: BuiltinRelease, UTF8: true})
	add(12341, "C.utf8", Collation{Provider: CollationLibc, Collate: "C.utf8", Ctype: "C.utf8", UTF8: true})
	id := firstICUCollation
	for locale := range strings.FieldsSeq(collationsText) {
		add(id, locale+"-x-icu", Collation{Provider: CollationICU, Locale: locale, Release: ICURelease})
		id++
	}
	return b
})

// BuiltinCollations returns the collations that every database has, in the order of their OIDs.
func BuiltinCollations() []*Collation { return builtinCollationsOnce().list }

// CollationByID returns the collation with the ID. It returns nil if the collation does not exist. The default collation has the
// locale of the current database.
func (c *Collection) CollationByID(id ID) *Collation {
	if id == CollationIDDefault {
		if db, ok := c.anywhere(c.Path.Database).(*Database); ok {
			return db.Locale.Collation()
		}
	}
	if id < FirstUserID {
		return builtinCollationsOnce().byID[id]
	}
	d, _ := c.ByID(id).(*Collation)
	return d
}

// LookupCollation returns the collation with the name. It returns nil if the collation does not exist.
func (c *Collection) LookupCollation(ctx context.Context, name Name) (*Collation, error) {
	d, err := c.lookupInPath(ctx, name, ClassCollation, func(name string) Descriptor {
		if d := builtinCollationsOnce().byName[name]; d != nil {
			return d
		}
		return nil
	})
	found, _ := d.(*Collation)
	return found, err
}

// lookupInPath returns the object with a name, or nil if it does not exist. The class must be one whose parents are schemas.
// builtin returns the object of pg_catalog with a name, or nil.
func (c *Collection) lookupInPath(ctx context.Context, name Name, class NameClass, builtin func(name string) Descriptor) (Descriptor, error) {
	var path []*Schema
	var err error
	if name.Schema == "" {
		path, err = c.SearchSchemas(ctx, true)
	} else {
		var sc *Schema
		if sc, err = c.LookupSchema(ctx, name.Schema); err == nil && sc == nil {
			err = sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name.Schema).At(name.Offset)
		} else if err == nil {
			err = c.checkUsage(sc)
		}
		path = []*Schema{sc}
	}
	if err != nil {
		return nil, err
	}
	for _, sc := range path {
		if sc == pgCatalogSchema {
			if d := builtin(name.Name); d != nil {
				return d, nil
			}
			continue
		}
		t, ok, err := c.lookup(ctx, nameKey{sc.ID, class, name.Name})
		if err != nil {
			return nil, err
		}
		if d := c.ByID(t.id); ok && d != nil {
			return d, nil
		}
	}
	return nil, nil
}

// Collations returns the user-defined collations of a domain or range.
func (t *Type) Collations() (ids []ID) {
	if t.Domain != nil && t.Domain.Collation >= FirstUserID {
		ids = append(ids, t.Domain.Collation)
	}
	if t.Range != nil && t.Range.Collation >= FirstUserID {
		ids = append(ids, t.Range.Collation)
	}
	return ids
}
