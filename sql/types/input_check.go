package types

import (
	"errors"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// CheckInput reads a text like ParseText. It returns the reason why the text is no value of the type, or nil if it is one. The
// transaction can continue after such a reason. All other failures, such as a cancellation, are returned as err.
func CheckInput(t *T, text string, s *Settings) (invalid *sqlstate.Error, err error) {
	watched, domains := *s, &watchedDomains{Domains: s.Domains}
	if s.Domains != nil {
		watched.Domains = domains
	}
	_, err = ParseText(t, text, &watched)
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || domains.failed {
		return nil, err
	}
	switch class := e.Code[:2]; {
	case e.Code == sqlstate.InsufficientPrivilege, e.Code == sqlstate.SyntaxError && t.ContainsFunc((*T).IsReg):
	case e == errAnonymousRecord, class == "22", class == "23", class == "42", e.Code == sqlstate.InvalidSchemaName, e.Code == sqlstate.ProgramLimitExceeded:
		return e, nil
	}
	return nil, err
}

// watchedDomains notices if the evaluation of a constraint fails. A function in it may have done a part of its work.
type watchedDomains struct {
	Domains
	failed bool
}

// CheckDomain implements Domains.
func (w *watchedDomains) CheckDomain(t *T, d Datum) error {
	err := w.Domains.CheckDomain(t, d)
	if err != nil {
		e, ok := errors.AsType[*sqlstate.Error](err)
		violation := ok && (e.Code == sqlstate.CheckViolation || e.Code == sqlstate.NotNullViolation)
		w.failed = !violation || e.DataType != t.Name || e.Where != ""
	}
	return err
}
