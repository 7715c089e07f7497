package types

import (
	"errors"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// InvalidInput returns err if it says that a value does not fit the type to which it was converted. The transaction can continue
// after such an error, without a rollback. InvalidInput returns nil for all others, such as a cancellation or a conflict.
func InvalidInput(err error) *sqlstate.Error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || e.InUserCode || e.Code == sqlstate.InsufficientPrivilege {
		return nil
	}
	// Names of objects and the languages of some types have errors of class 42.
	switch class := e.Code[:2]; {
	case e == errAnonymousRecord, class == "22", class == "23", class == "42", e.Code == sqlstate.InvalidSchemaName, e.Code == sqlstate.ProgramLimitExceeded:
		return e
	}
	return nil
}

// FromUserCode keeps the failure of a function or a constraint from being taken for an invalid value. It returns other errors unchanged.
func FromUserCode(err error) error {
	e := InvalidInput(err)
	if e == nil {
		return err
	}
	marked := *e
	marked.InUserCode = true
	return &marked
}

// CheckInput reads a text like ParseText, and returns the result of InvalidInput. It returns all other failures as err.
func CheckInput(t *T, text string, s *Settings) (invalid *sqlstate.Error, err error) {
	_, err = ParseText(t, text, s)
	invalid = InvalidInput(err)
	if invalid == nil || invalid.Code == sqlstate.SyntaxError && t.ContainsFunc((*T).IsReg) {
		return nil, err
	}
	return invalid, nil
}
