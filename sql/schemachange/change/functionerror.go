package change

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
)

// FunctionError is the failure of a check of stored rows that has called user-defined functions. It may be a false alarm. For example, a
// function that compares citext values gets the case-sensitive = of text if its search path lacks the extension.
type FunctionError struct {
	Err error
	// Role is the role as which the functions have run.
	Role catalog.ID
}

func (e *FunctionError) Error() string { return e.Err.Error() }
func (e *FunctionError) Unwrap() error { return e.Err }

// NoteFunctions wraps err in a FunctionError if one of parts uses a user-defined operator, or a function without its own search
// path. The parts are as for catalog.References. err may be nil.
func NoteFunctions(coll *catalog.Collection, role catalog.ID, err error, parts ...any) error {
	isCode := func(id catalog.ID) bool {
		switch d := coll.ByID(id).(type) {
		case *catalog.Function:
			return !slices.ContainsFunc(d.Settings, func(p catalog.Param) bool { return p.Name == "search_path" })
		case *catalog.Operator:
			return true
		}
		return false
	}
	if err != nil && slices.ContainsFunc(parts, func(part any) bool { return slices.ContainsFunc(catalog.References(part), isCode) }) {
		return &FunctionError{Err: err, Role: role}
	}
	return err
}
