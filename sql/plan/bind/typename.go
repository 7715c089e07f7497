package bind

import (
	"context"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// TypeLookup finds user-defined types.
type TypeLookup interface {
	// Schema finds a schema by name. It returns error 3F000 if there is none.
	Schema(ctx context.Context, name string) (*catalog.Schema, error)
	LookupType(ctx context.Context, name catalog.Name) (*types.T, error)
	// TypeByOID returns a type, or nil if there is none.
	TypeByOID(oid types.OID) *types.T
}

// ResolveType returns the type for a type name, with its modifiers and array dimensions.
func ResolveType(ctx context.Context, cat TypeLookup, n *ast.TypeName) (*types.T, error) {
	t, err := ResolveTypeOrShell(ctx, cat, n)
	if err == nil && t.Shell {
		return nil, at(errShell(t), n.Pos)
	}
	return t, err
}

func errShell(t *types.T) error {
	return sqlstate.New(sqlstate.UndefinedObject, "type %q is only a shell", t.Name)
}

// ResolveTypeOrShell is like ResolveType but also accepts a type that has not been defined yet.
func ResolveTypeOrShell(ctx context.Context, cat TypeLookup, n *ast.TypeName) (*types.T, error) {
	name := n.Name
	var t *types.T
	switch {
	case n.OID != 0:
		t = cat.TypeByOID(types.OID(n.OID))
	case name.Schema == "" || name.Schema == "pg_catalog":
		t = types.ByName(name.Name)
	}
	if t == nil {
		var err error
		t, err = cat.LookupType(ctx, catalog.Name{Database: name.Catalog, Schema: name.Schema, Name: name.Name, Offset: int(n.Pos)})
		if err != nil {
			return nil, err
		}
	}
	if t == nil {
		full := name.Name
		if name.Schema != "" {
			full = name.Schema + "." + full
			if err := missingSchema(ctx, cat, name.Schema); err != nil {
				return nil, at(err, n.Pos)
			}
		}
		if len(n.ArrayBounds) > 0 {
			full += "[]"
		}
		return nil, errorf(sqlstate.UndefinedObject, n.Pos, "type %q does not exist", full)
	}
	t, err := applyMods(t, n)
	if err != nil {
		return nil, at(err, n.Pos)
	}
	if len(n.ArrayBounds) > 0 {
		a := types.ArrayOf(t)
		if a == nil {
			return nil, errorf(sqlstate.UndefinedObject, n.Pos, "type \"%s[]\" does not exist", t)
		}
		t = a
	}
	return t, nil
}

// missingSchema returns an error if a schema does not exist.
func missingSchema(ctx context.Context, cat TypeLookup, name string) error {
	if _, err := cat.Schema(ctx, name); sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName {
		return err
	}
	return nil
}

func applyMods(t *types.T, n *ast.TypeName) (*types.T, error) {
	mods := make([]int, len(n.Mods))
	for i, m := range n.Mods {
		num, ok := m.(*ast.Number)
		v, err := 0, error(nil)
		if ok {
			v, err = strconv.Atoi(num.Text)
		}
		if !ok || err != nil {
			return nil, sqlstate.New(sqlstate.SyntaxError, "type modifiers must be simple constants or identifiers")
		}
		mods[i] = v
	}
	base := t
	if t.IsArray() {
		base = t.Elem
	}
	if n.Fields != "" || base.OID == types.OIDInterval && len(mods) > 0 {
		prec := -1
		if len(mods) > 0 {
			prec = min(mods[0], 6)
		}
		return t.WithTypmod(types.IntervalTypmod(types.IntervalFields[n.Fields], prec)), nil
	}
	if len(mods) == 0 {
		return t, nil
	}
	one := func() error {
		if len(mods) != 1 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "invalid type modifier")
		}
		return nil
	}
	// The modifier of a type with a length is the length plus the size of PostgreSQL's header.
	length := func(name string, lengthMax int, header int32) (*types.T, error) {
		if err := one(); err != nil {
			return nil, err
		}
		if mods[0] < 1 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "length for type %s must be at least 1", name)
		}
		if mods[0] > lengthMax {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "length for type %s cannot exceed %d", name, lengthMax)
		}
		return t.WithTypmod(int32(mods[0]) + header), nil
	}
	if d := base.Definition; d != nil && d.Modifier != nil {
		if err := one(); err != nil {
			return nil, err
		}
		return t.WithTypmod(int32(mods[0])), d.Modifier.Check(mods[0])
	}
	switch base.OID {
	case types.OIDVarchar:
		return length("varchar", types.CharLengthMax, 4)
	case types.OIDBpchar:
		return length("char", types.CharLengthMax, 4)
	case types.OIDBit, types.OIDVarbit:
		return length(types.FormatType(base, -1, false), 83886080, 0)
	case types.OIDNumeric:
		if len(mods) > 2 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid NUMERIC type modifier")
		}
		scale := 0
		if len(mods) == 2 {
			scale = mods[1]
		}
		if mods[0] < 1 || mods[0] > 1000 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "NUMERIC precision %d must be between 1 and 1000", mods[0])
		}
		if scale < -1000 || scale > 1000 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "NUMERIC scale %d must be between -1000 and 1000", scale)
		}
		return t.WithTypmod(types.NumericPS(mods[0], scale).Typmod), nil
	case types.OIDTime, types.OIDTimeTZ, types.OIDTimestamp, types.OIDTimestampTZ:
		if err := one(); err != nil {
			return nil, err
		}
		if mods[0] < 0 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "%s(%d) precision must not be negative", types.FormatType(base, -1, false), mods[0])
		}
		return t.WithTypmod(int32(min(mods[0], 6))), nil
	}
	return nil, sqlstate.New(sqlstate.SyntaxError, "type modifier is not allowed for type %q", types.FormatType(base, -1, false))
}
