package expr

import "github.com/spanlite/spanlite/sql/types/regex"

// Variant names another implementation of a function. The binder chooses it by the collation or the session. It cannot be called by name.
type Variant uint8

const (
	// ASCIILetters is for collations such as "C", in which only ASCII characters are letters.
	ASCIILetters Variant = iota
	// UnicodeClasses is for the collation pg_unicode_fast, whose classes of characters follow Unicode and not POSIX.
	UnicodeClasses
	// SessionAbbreviations gives the abbreviation of a time zone the meaning that it has in the session's time zone.
	SessionAbbreviations
	// POSIXClasses is for the collation pg_c_utf8, whose classes of characters follow Unicode's rules for POSIX.
	POSIXClasses
	// ICUClasses is for the collations of ICU, which has its own classes of characters.
	ICUClasses
	variantCount
)

// AlphabetVariants has the variant of functions for each alphabet. The functions themselves use regex.Libc.
var AlphabetVariants = map[regex.Alphabet]Variant{
	regex.ASCII: ASCIILetters, regex.POSIX: POSIXClasses, regex.UnicodeFast: UnicodeClasses, regex.ICU: ICUClasses,
}

// With gives f a variant, and returns f.
func (f *Function) With(v Variant, variant *Function) *Function {
	f.Variants.of[v], variant.Variants.general = variant, f
	return f
}

// Wrap returns wrap(f). For each variant v of f, the result has the variant wrap(v).
func (f *Function) Wrap(wrap func(*Function) *Function) *Function {
	out := wrap(f)
	for v, variant := range f.Variants.of {
		if variant != nil {
			out.With(Variant(v), wrap(variant))
		}
	}
	return out
}

// In returns a variant of f, or f if it has no such variant.
func (f *Function) In(v Variant) *Function {
	if f.Variants.of[v] == nil {
		return f
	}
	return f.Variants.of[v]
}

// In returns the operator with a variant of its function. o may be nil.
func (o *Operator) In(v Variant) *Operator {
	if o == nil || o.Fn.In(v) == o.Fn {
		return o
	}
	out := *o
	out.Fn, out.Negator = o.Fn.In(v), ""
	return &out
}

// In returns the call with a variant of its function.
func (e *Call) In(v Variant) *Call {
	if e.Fn.In(v) == e.Fn {
		return e
	}
	out := *e
	out.Fn, out.Op = e.Fn.In(v), e.Op.In(v)
	return &out
}
