package ast

// CreateAggregate is CREATE AGGREGATE. Args has the argument types, or *. The old syntax has a single argument, whose type is the
// option BASETYPE.
type CreateAggregate struct {
	Pos
	OrReplace bool
	Name      ObjectName
	Args      FuncArgs
	Options   []DefinitionItem
}

// DefinitionItem is an option of an aggregate or operator, such as SFUNC = f, LEFTARG = type, NEGATOR = <> or INITCOND = '...'. At
// most one of the values is set.
type DefinitionItem struct {
	Pos
	Name     string
	Func     ObjectName
	Type     *TypeName
	Operator Operator
	Value    Expr
}

// Tag implements Statement.
func (*CreateAggregate) Tag() string { return "CREATE AGGREGATE" }
