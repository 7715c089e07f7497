package catalog

import (
	"context"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The types of an extension have no descriptors, and their names are not stored. This file makes them behave like other types in the
// schema of the extension.

// extensionType returns the type of an extension that a name refers to, or nil. A type in an earlier schema of the search path hides
// it. Otherwise an unqualified name finds it, even if the extension's schema is not in the search path. SQL text that earlier
// releases have stored relies on this.
func (c *Collection) extensionType(ctx context.Context, name Name) (*types.T, error) {
	t := types.ExtensionType(name.Name)
	if t == nil {
		return nil, nil
	}
	e, err := c.LookupExtension(ctx, types.OfExtension(t))
	if e != nil && name.Schema != "" {
		e, err = c.ExtensionIn(ctx, name.Schema, e.Name)
	}
	if e == nil || err != nil {
		return nil, err
	}
	if name.Schema != "" {
		return t, nil
	}
	if t.IsArray() {
		name.Name = t.Elem.Name
	}
	path, err := c.SearchSchemas(ctx, true)
	for i := 0; i < len(path) && path[i].ID != e.Schema; i++ {
		if found, _, err := c.lookupIn(ctx, path[i], name.Name); err != nil || definesType(c.ByID(found.id)) {
			return nil, err
		}
	}
	return t, err
}

// definesType reports whether the name of an object is also that of a type. d may be nil.
func definesType(d Descriptor) bool {
	switch d.(type) {
	case *Type, *Table, *View:
		return true
	}
	return false
}

// checkExtensionTypes returns an error if the type of an extension would have the same schema and name as another type. d is the
// extension or the other object. It is checked only if it is new, renamed or moved.
func (c *Collection) checkExtensionTypes(ctx context.Context, d Descriptor) error {
	h := d.Head()
	var claimed []*types.T
	if _, ok := d.(*Extension); ok {
		claimed = types.DefinedBy(h.Name)
	} else if t := types.ExtensionType(h.Name); t != nil && !t.IsArray() && definesType(d) {
		claimed = []*types.T{t}
	}
	if claimed == nil {
		return nil
	}
	if old := c.ByID(h.ID); old != nil && old.Head().Name == h.Name && old.Head().Schema == h.Schema {
		return nil
	}
	for _, t := range claimed {
		id, err := c.NameTaken(ctx, h.Schema, t.Name) // its lock serialises CREATE EXTENSION and the creation of a type
		if err != nil {
			return err
		}
		taken := definesType(c.ByID(id))
		if definesType(d) {
			e, err := c.LookupExtension(ctx, types.OfExtension(t))
			if err != nil {
				return err
			}
			taken = e != nil && e.Schema == h.Schema
		}
		if taken {
			return sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", t.Name)
		}
	}
	return nil
}
