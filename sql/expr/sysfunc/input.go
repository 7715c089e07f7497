package sysfunc

import (
	"errors"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the functions that take the name or the OID of a type.

// typeOfText returns the type for a text such as varchar(10), with its modifier.
func (c *call) typeOfText(text string) (*types.T, error) {
	if strings.TrimSpace(text) == "" {
		return nil, sqlstate.New(sqlstate.SyntaxError, "invalid type name \"%s\"", text)
	}
	var t *types.T
	name, err := parser.ParseType(strings.Clone(text))
	if err == nil {
		t, err = bind.ResolveType(c.ec.Ctx, c.coll, name)
	}
	return t, withoutPosition(err)
}

// withoutPosition removes the position from an error about a text that is not the statement.
func withoutPosition(err error) error {
	if e, ok := errors.AsType[*sqlstate.Error](err); ok {
		plain := *e
		plain.ByteOffset, plain.Position = 0, 0
		return &plain
	}
	return err
}

// checkInput returns the reason why the first argument is no value of the type that the second one names, or nil.
func (c *call) checkInput() (*sqlstate.Error, error) {
	t, err := c.typeOfText(c.args[1].Str())
	if err != nil {
		return nil, err
	}
	return types.CheckInput(t, c.args[0].Str(), c.ec.Settings)
}

func (c *call) inputIsValid() (types.Datum, error) {
	invalid, err := c.checkInput()
	return types.NewBool(invalid == nil), err
}

func (c *call) inputErrorInfo() (types.Datum, error) {
	invalid, err := c.checkInput()
	if invalid == nil {
		invalid = &sqlstate.Error{}
	}
	r := &types.Record{}
	for i, s := range []string{invalid.Message, invalid.Detail, invalid.Hint, string(invalid.Code)} {
		d, _ := textOr(s, s != "")
		r.Append(c.typed.Fn.RetFields[i].Name, types.Text, d)
	}
	return types.NewRecordDatum(r), err
}

// typeModifier implements to_regtypemod.
func (c *call) typeModifier() (types.Datum, error) {
	t, err := c.typeOfText(c.args[0].Str())
	if err == nil {
		return types.NewInt(int64(t.Typmod)), nil
	}
	if code := sqlstate.CodeOf(err); code == sqlstate.UndefinedObject || code == sqlstate.InvalidSchemaName {
		return null, nil
	}
	return null, err
}

// baseType implements pg_basetype.
func (c *call) baseType() (types.Datum, error) {
	if t := c.names().TypeByOID(c.args[0].OID()); t != nil {
		return types.NewOID(t.Basic().OID), nil
	}
	if system.TypeName(c.args[0].OID()) != "" {
		return c.args[0], nil
	}
	return null, nil
}
