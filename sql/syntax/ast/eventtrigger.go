package ast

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
