package catalog

import (
	"cmp"
	"slices"
)

// Rule is a rule of a table or view. It adds commands to an INSERT, UPDATE or DELETE, or replaces it. PostgreSQL also stores the
// query of a view as a rule, but Spanlite does not.
type Rule struct {
	Name string `d:"1"`
	OID  ID     `d:"2"`
	// Event is the kind of statement to which the rule applies: TriggerInsert, TriggerUpdate or TriggerDelete.
	Event   TriggerType `d:"3"`
	Instead bool        `d:"4"`
	// When is the condition over the rows old and new, or nil. Actions are the commands. They are empty for DO NOTHING.
	When    *Expr    `d:"5"`
	Actions []string `d:"6"`
	// DependsOn contains the dependencies of Actions.
	DependsOn []Dependency `d:"7"`
	Firing    Firing       `d:"8"`
	Comment   string       `d:"9"`
}

// SortRules sorts the rules by name. They are applied in this order.
func (t *Table) SortRules() {
	slices.SortFunc(t.Rules, func(a, b Rule) int { return cmp.Compare(a.Name, b.Name) })
}

// RuleByName returns the rule with the name, or nil.
func (t *Table) RuleByName(name string) *Rule {
	return first(t.Rules, func(r *Rule) bool { return r.Name == name })
}

// Needs reports whether the rule depends on an object.
func (r *Rule) Needs(id ID) bool {
	is := func(d Dependency) bool { return d.ID == id }
	return slices.ContainsFunc(r.DependsOn, is) || r.When != nil && slices.ContainsFunc(r.When.DependsOn, is)
}

// NeedsColumn reports whether the rule depends on a column of a relation.
func (r *Rule) NeedsColumn(rel ID, num AttNum) bool {
	deps := r.DependsOn
	if r.When != nil {
		deps = slices.Concat(deps, r.When.DependsOn)
	}
	return slices.ContainsFunc(deps, func(d Dependency) bool { return d.ID == rel && slices.Contains(d.Columns, num) })
}

// Replaced returns the events that are replaced by unconditional DO INSTEAD rules. If triggers is set, it includes the events
// that have INSTEAD OF triggers.
func (t *Table) Replaced(triggers bool) (events TriggerType) {
	for i := range t.Rules {
		if r := &t.Rules[i]; r.Instead && r.When == nil {
			events |= r.Event
		}
	}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; triggers && g.Type&TriggerInstead != 0 {
			events |= g.Type & (TriggerInsert | TriggerUpdate | TriggerDelete)
		}
	}
	return events
}

// AsTable represents a view as a table with the same columns, triggers and rules. The code for writes can then treat both alike.
// The table is not stored.
func (v *View) AsTable() *Table {
	return &Table{Header: v.Header, Columns: v.Columns, TypeOID: v.TypeOID, TypeArray: v.TypeArray, Triggers: v.Triggers, Rules: v.Rules}
}

// Written returns d if it is a table, d.AsTable() if it is a view, and nil for other objects.
func Written(d Descriptor) *Table {
	switch d := d.(type) {
	case *Table:
		return d
	case *View:
		return d.AsTable()
	}
	return nil
}

// HasRules reports whether a rule applies to an event. replica says that session_replication_role is replica.
func (t *Table) HasRules(event TriggerType, replica bool) bool {
	return slices.ContainsFunc(t.Rules, func(r Rule) bool { return r.Event == event && r.Firing.In(replica) })
}
