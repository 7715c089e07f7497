package ast

import (
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// CreateEventTrigger is CREATE EVENT TRIGGER.
type CreateEventTrigger struct {
	Pos
	Name     string
	Event    string
	When     []EventFilter
	Function ObjectName
}

// EventFilter is a condition of CREATE EVENT TRIGGER: variable IN (values).
type EventFilter struct {
	Variable string
	Values   []string
}

// AlterEventTrigger is ALTER EVENT TRIGGER with ENABLE or DISABLE.
type AlterEventTrigger struct {
	Pos
	Name string
	// Firing is enable, disable, enable replica or enable always.
	Firing string
}

// Tag implements Statement.
func (*CreateEventTrigger) Tag() string { return "CREATE EVENT TRIGGER" }

// Tag implements Statement.
func (*AlterEventTrigger) Tag() string { return "ALTER EVENT TRIGGER" }

func (f *formatter) createEventTrigger(s *CreateEventTrigger) {
	f.w("CREATE EVENT TRIGGER ")
	f.ident(s.Name)
	f.w(" ON ")
	f.ident(s.Event)
	for i, c := range s.When {
		f.w([]string{" WHEN ", " AND "}[min(i, 1)])
		f.ident(c.Variable)
		f.w(" IN (")
		for j, v := range c.Values {
			f.wIf(j > 0, ", ")
			f.w(quote.Literal(v))
		}
		f.w(")")
	}
	f.w(" EXECUTE FUNCTION ")
	f.name(s.Function)
	f.w("()")
}

func (f *formatter) alterEventTrigger(s *AlterEventTrigger) {
	f.w("ALTER EVENT TRIGGER ")
	f.ident(s.Name)
	f.w(" ", strings.ToUpper(s.Firing))
}
