package ast

// CreateOperator is CREATE OPERATOR. The name of the operator is Name.Name.
type CreateOperator struct {
	Pos
	Name    ObjectName
	Options []DefinitionItem
}

// AlterOperator is ALTER OPERATOR ... SET (...). Args has the types of the operands.
type AlterOperator struct {
	Pos
	Name    ObjectName
	Args    FuncArgs
	Options []DefinitionItem
}

// CreateCast is CREATE CAST. Types has the source and the target type. Context is i, a or e (types.CastContext). Function is the zero
// value for WITHOUT FUNCTION and WITH INOUT.
type CreateCast struct {
	Pos
	Types    FuncArgs
	Function ObjectName
	Args     FuncArgs
	InOut    bool
	Context  byte
}

// Tag implements Statement.
func (*CreateCast) Tag() string { return "CREATE CAST" }

// Tag implements Statement.
func (*CreateOperator) Tag() string { return "CREATE OPERATOR" }

// Tag implements Statement.
func (*AlterOperator) Tag() string { return "ALTER OPERATOR" }
