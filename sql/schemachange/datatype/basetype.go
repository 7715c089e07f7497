package datatype

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A base type of PostgreSQL has input and output functions in C. Here they must be other names for the functions of one built-in
// type (LANGUAGE internal). They are never called: the new type reads, stores and prints its values as that type does. So a wrong
// declaration cannot make the server misread a value.

// CreateBaseType executes CREATE TYPE for a shell type, or for the base type that replaces it.
func CreateBaseType(x *change.Txn, stmt *ast.CreateBaseType) error {
	if !x.Superuser() {
		return change.Denied("must be superuser to create a base type")
	}
	if stmt.Options == nil {
		t, err := newType(x, stmt.Name)
		if err != nil {
			return err
		}
		t.Base = &catalog.Base{}
		return x.Catalog.Put(x.Ctx, t)
	}
	t, err := shellType(x, stmt.Name)
	if err != nil {
		return err
	}
	*t.Base = catalog.Base{Length: -1, Align: 'i', Storage: 'p'}
	opts := map[string]*ast.DefinitionItem{}
	for i := range stmt.Options {
		o := &stmt.Options[i]
		if opts[o.Name] != nil {
			return change.ErrRedundantOptions()
		}
		opts[o.Name] = o
	}
	if err := likeType(x, t.Base, opts["like"]); err != nil {
		return err
	}
	for i := range stmt.Options {
		if err := baseTypeOption(x, t.Base, &stmt.Options[i]); err != nil {
			return err
		}
	}
	if err := baseTypeFunctions(x, t, opts); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, t)
}

// shellType locks and returns the shell type that CREATE TYPE defines.
func shellType(x *change.Txn, name ast.ObjectName) (*catalog.Type, error) {
	schema, err := x.TargetSchema(name)
	if err != nil {
		return nil, err
	}
	id, err := x.Catalog.NameTaken(x.Ctx, schema.ID, name.Name)
	if err != nil {
		return nil, err
	}
	if id == 0 {
		return nil, sqlstate.New(sqlstate.DuplicateObject, "type %q does not exist", name.Name).
			WithHint("Create the type as a shell type, then create its I/O functions, then do a full CREATE TYPE.")
	}
	if _, ok := x.Catalog.ByID(id).(*catalog.Type); ok {
		d, err := x.Lock(id)
		if err != nil {
			return nil, err
		}
		if t := d.(*catalog.Type); t.Base != nil && t.Base.Like == nil {
			return t, nil
		}
	}
	return nil, sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", name.Name)
}

// likeType applies the option LIKE, which may be nil.
func likeType(x *change.Txn, b *catalog.Base, o *ast.DefinitionItem) error {
	if o == nil {
		return nil
	}
	t, err := function.DefinedType(x, o)
	if err != nil {
		return err
	}
	b.Length, b.Storage = int32(t.Len), catalog.TypeStorage(t)
	if align, ok := map[int16]byte{1: 'c', 2: 's', 4: 'i', 8: 'd'}[t.Len]; ok {
		b.Align, b.ByValue = align, true
	}
	return nil
}

// baseTypeOption applies an option that is not a function or LIKE.
func baseTypeOption(x *change.Txn, b *catalog.Base, o *ast.DefinitionItem) error {
	value := strings.TrimPrefix(strings.ToLower(change.OptionText(o.Value)), "pg_catalog.")
	switch o.Name {
	case "like", "input", "output", "receive", "send":
	case "internallength":
		n, err := strconv.ParseInt(strings.Replace(value, "variable", "-1", 1), 10, 16)
		if err != nil || n == 0 || n < -1 {
			return sqlstate.New(sqlstate.SyntaxError, "invalid argument for internallength: %q", value)
		}
		b.Length = int32(n)
	case "passedbyvalue":
		b.ByValue = value != "false"
	case "alignment":
		aligns := map[string]byte{"char": 'c', "bpchar": 'c', "int2": 's', "smallint": 's', "int4": 'i', "integer": 'i', "double": 'd', "float8": 'd'}
		b.Align = aligns[value]
		if b.Align == 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "alignment %q not recognized", value)
		}
	case "storage":
		b.Storage = map[string]byte{"plain": 'p', "external": 'e', "extended": 'x', "main": 'm'}[value]
		if b.Storage == 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "storage %q not recognized", value)
		}
	case "typmod_in", "typmod_out", "analyze", "analyse", "subscript", "category", "preferred", "default", "element", "delimiter", "collatable":
		return sqlstate.Unsupported("%s of a base type", strings.ToUpper(o.Name))
	default:
		x.Warning(sqlstate.SyntaxError, "type attribute %q not recognized", o.Name)
	}
	return nil
}

// baseTypeFunctions sets the functions of a base type, and the built-in type to which they belong.
func baseTypeFunctions(x *change.Txn, t *catalog.Type, opts map[string]*ast.DefinitionItem) error {
	self, b := t.SQLType(), t.Base
	for _, io := range []struct {
		option, suffix string
		arg, result    *types.T
		id             *catalog.ID
	}{
		{"input", "in", types.Cstring, self, &b.Input}, {"output", "out", self, types.Cstring, &b.Output},
		{"receive", "recv", types.Internal, self, &b.Receive}, {"send", "send", self, types.Bytea, &b.Send},
	} {
		o := opts[io.option]
		if o == nil && (io.id == &b.Input || io.id == &b.Output) {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "type %s function must be specified", io.option)
		}
		if o == nil {
			continue
		}
		id, result, err := function.FunctionWith(x, o.Func, []types.OID{io.arg.OID})
		if err != nil && io.arg != self { // input and receive functions may also take an element type and a modifier
			if long, longResult, longErr := function.FunctionWith(x, o.Func, []types.OID{io.arg.OID, types.OIDOid, types.OIDInt4}); longErr == nil {
				id, result, err = long, longResult, nil
			}
		}
		if err != nil {
			return err
		}
		if result != io.result.OID {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "type %s function %s must return type %s", io.option, change.NameText(o.Func), io.result.Plain())
		}
		var like *types.T
		if f, ok := x.Catalog.ByID(id).(*catalog.Function); ok && f.Language == catalog.LanguageInternal && strings.HasSuffix(f.Body, io.suffix) {
			like = types.BaseForms()[strings.TrimSuffix(f.Body, io.suffix)]
		}
		if like == nil || b.Like != nil && like != b.Like {
			return sqlstate.Unsupported("a base type with the %s function %s", io.option, change.NameText(o.Func)).
				WithDetail("The functions must be those of one built-in type for numbers, booleans, texts or bytes.")
		}
		*io.id, b.Like = id, like
	}
	return nil
}
