package catalog

import "slices"

// This file applies ALTER DEFAULT PRIVILEGES to new objects (PostgreSQL's get_user_default_acl).

// DefaultKind returns the letter of a kind of object in pg_default_acl, or 0 if the kind has no default privileges.
func DefaultKind(k Kind) byte {
	switch k {
	case KindTable, KindView:
		return 'r'
	case KindSequence:
		return 'S'
	case KindFunction:
		return 'f'
	case KindType:
		return 'T'
	case KindSchema:
		return 'n'
	case KindLargeObject:
		return 'L'
	}
	return 0
}

// DefaultsOf returns the default privileges that a database or schema stores.
func DefaultsOf(d Descriptor) []DefaultGrants {
	switch d := d.(type) {
	case *Database:
		return d.Defaults
	case *Schema:
		return d.Defaults
	}
	return nil
}

// SetDefaults replaces the default privileges of a database or schema.
func SetDefaults(d Descriptor, defaults []DefaultGrants) {
	switch d := d.(type) {
	case *Database:
		d.Defaults = defaults
	case *Schema:
		d.Defaults = defaults
	}
}

// initialGrants returns the access control list of a new object, or nil for the built-in one.
func (c *Collection) initialGrants(d Descriptor) []Grant {
	h, kind := d.Head(), DefaultKind(d.DescKind())
	if kind == 0 {
		return nil
	}
	find := func(in Descriptor) []Grant {
		for _, g := range DefaultsOf(in) {
			if g.Role == h.OwnerID() && g.Kind == kind {
				return g.Grants
			}
		}
		return nil
	}
	everywhere, here := find(c.ByID(h.Database)), find(c.ByID(h.Schema))
	if everywhere == nil && here == nil {
		return nil
	}
	if everywhere == nil {
		everywhere = BuiltinGrants(d.DescKind(), h.OwnerID())
	}
	list := slices.Clone(everywhere)
	for _, g := range here {
		list = MergeGrant(list, g)
	}
	return list
}

// MergeGrant adds g to the element of list that has the same grantee and grantor. If there is none, it appends g.
func MergeGrant(list []Grant, g Grant) []Grant {
	same := first(list, func(o *Grant) bool { return o.Grantee == g.Grantee && o.Grantor == g.Grantor })
	if same == nil {
		return append(list, g)
	}
	same.Privileges |= g.Privileges
	same.GrantOption |= g.GrantOption
	return list
}
