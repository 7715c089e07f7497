package types

import "sync/atomic"

// Domain describes a domain: its base type and its constraints. It is immutable, except for Compiled.
type Domain struct {
	// Base is the type over which the domain is declared, including its modifier. If it is a domain itself, its constraints apply
	// as well.
	Base    *T
	NotNull bool
	// Collation is that of the COLLATE clause, or 0.
	Collation OID
	// Default is the default expression for columns that have none of their own. It is empty if there is none.
	Default string
	// Checks are the CHECK constraints. They are checked in the order of their names. In their expressions, VALUE stands for the
	// checked value.
	Checks []DomainCheck
	// Compiled is a cache for the implementation of Domains.
	Compiled atomic.Value
}

// DomainCheck is a CHECK constraint of a domain. SQL is a stored expression (catalog.Expr).
type DomainCheck struct {
	Name, SQL string
	// Holds evaluates the constraint instead of SQL, if the domain is built in or belongs to an extension. Its argument is not NULL.
	Holds func(Datum) bool
}

// Domains checks values against the constraints of domains. Only the session's goroutine calls its methods.
type Domains interface {
	// CheckDomain returns an error (23502 or 23514) if the constraints of t, or of a domain on which t is based, do not allow d.
	// d may be NULL.
	CheckDomain(t *T, d Datum) error
}

// NewDomain describes a domain. Its values are stored, compared and printed like those of its base type.
func NewDomain(oid, arrayOID OID, schema, name string, d *Domain) *T {
	t := *d.Base.Basic()
	t.OID, t.ArrayOID, t.Schema, t.Name = oid, arrayOID, schema, name
	t.Typmod, t.Kind, t.Preferred, t.Domain, t.Definition = -1, 'd', false, d, nil
	t.Collation = d.Collation
	return &t
}

// IsDomain reports whether t is a domain.
func (t *T) IsDomain() bool { return t.Domain != nil }

// Basic returns the type on which a domain is based, with its modifier. This type is not a domain itself. If t is not a domain,
// Basic returns t.
func (t *T) Basic() *T {
	for t.Domain != nil {
		t = t.Domain.Base
	}
	return t
}

// HasConstraints reports whether the domain t, or a domain on which it is based, can refuse a value of the base type.
func (t *T) HasConstraints() bool {
	for ; t.Domain != nil; t = t.Domain.Base {
		if t.Domain.NotNull || len(t.Domain.Checks) > 0 {
			return true
		}
	}
	return false
}

// CheckDomain returns an error if the domain t does not allow d. It checks nothing if s.Domains is nil, as when stored values are
// read.
func (s *Settings) CheckDomain(t *T, d Datum) error {
	if s == nil || s.Domains == nil || !t.HasConstraints() {
		return nil
	}
	return s.Domains.CheckDomain(t, d)
}

// CheckDomainsIn is like CheckDomain, and also checks the elements, attributes and bounds in d.
func (s *Settings) CheckDomainsIn(t *T, d Datum) error {
	if !t.ContainsFunc((*T).IsDomain) {
		return nil
	}
	var err error
	if t.IsDomain() {
		err = s.CheckDomain(t, d)
	}
	check := func(t *T, d Datum) {
		if err == nil {
			err = s.CheckDomainsIn(t, d)
		}
	}
	var ranges []Range
	switch t = t.Basic(); d.Family() {
	case FamArray:
		for _, e := range d.Array().Elems {
			check(t.Elem, e)
		}
	case FamRecord:
		for i, f := range d.Record().Fields {
			check(t.Fields[i].Type, f)
		}
	case FamRange:
		ranges = []Range{*d.Range()}
	case FamMultirange:
		ranges = d.Multirange().Ranges
	}
	for _, r := range ranges {
		for _, bound := range []Datum{r.Lower, r.Upper} {
			if !bound.IsNull() {
				check(t.Ranges.Subtype, bound)
			}
		}
	}
	return err
}

// checkNull returns an error if t is a domain that does not allow NULL.
func checkNull(t *T, s *Settings) error {
	if t == nil || t.Domain == nil {
		return nil
	}
	return s.CheckDomain(t, Null)
}

// castDomain converts a value to the base type with fn and then checks the constraints of the domain.
func castDomain(fn CastFunc) CastFunc {
	return func(s *Settings, d Datum, from, to *T, explicit bool) (Datum, error) {
		var err error
		if fn != nil && !d.IsNull() {
			if d, err = fn(s, d, from, to.Basic(), explicit); err != nil {
				return Null, err
			}
		}
		return d, s.CheckDomain(to, d)
	}
}
