package session

import (
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// OptionText returns the value of an option as text, or "" if it has none.
func OptionText(o ast.Option) string {
	if o.Value == nil {
		return ""
	}
	text, _ := LiteralText(o.Value)
	return text
}

// OptionBool returns the value of an option as a boolean, or true if it has none.
func OptionBool(o ast.Option) (bool, error) {
	if o.Value == nil {
		return true, nil
	}
	b, ok := settings.ParseBool(OptionText(o))
	if !ok {
		return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
	}
	return b, nil
}
