package ast

// CreateRule is CREATE RULE. Event is "select", "insert", "update" or "delete". Actions is empty for DO NOTHING.
type CreateRule struct {
	Pos
	OrReplace bool
	Name      string
	Event     string
	Table     ObjectName
	When      Expr // nil if there is none
	Instead   bool
	Actions   []Statement
}

// Tag implements Statement.
func (*CreateRule) Tag() string { return "CREATE RULE" }

// RuleRows is a FROM item for the old and new rows in the command of a rule. The binder in sql/plan/bind creates it. Only the binder
// knows the type of the field rows.
type RuleRows struct {
	Pos
	rows any
}

// NewRuleRows returns a RuleRows that contains rows.
func NewRuleRows(rows any) *RuleRows { return &RuleRows{Pos: NoPos, rows: rows} }

// Rows returns the argument of NewRuleRows.
func (r *RuleRows) Rows() any { return r.rows }

func (*RuleRows) tableExprNode() {}
