package plpgsql

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Settings has the settings of a session.
type Settings interface {
	Setting(name string) (value string, ok bool)
}

// Check is the setting that turns on an additional check. It is empty if the check is off.
type Check string

// The settings that list additional checks.
const (
	extraErrors   Check = "extra_errors"
	extraWarnings Check = "extra_warnings"
)

// CheckNamed returns the state of an additional check, such as too_many_rows.
func CheckNamed(s Settings, name string) Check {
	for _, setting := range [...]string{"plpgsql." + string(extraErrors), "plpgsql." + string(extraWarnings)} {
		list, _ := s.Setting(setting)
		for item := range strings.SplitSeq(list, ",") {
			item = strings.TrimSpace(item)
			if strings.EqualFold(item, name) || strings.EqualFold(item, "all") {
				return Check(strings.TrimPrefix(setting, "plpgsql."))
			}
		}
	}
	return ""
}

// Report returns e if the check is an error, and passes it to warn if the check is a warning.
func (c Check) Report(e *sqlstate.Error, warn func(*sqlstate.Error)) error {
	switch c {
	case extraErrors:
		return e
	case extraWarnings:
		e.Severity = "WARNING"
		warn(e)
	}
	return nil
}
