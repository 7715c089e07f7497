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

func (f *formatter) createCast(s *CreateCast) {
	f.w("CREATE CAST ")
	f.object(ObjectCast, ObjectName{}, s.Types)
	switch {
	case s.InOut:
		f.w(" WITH INOUT")
	case s.Function.IsZero():
		f.w(" WITHOUT FUNCTION")
	default:
		f.w(" WITH FUNCTION ")
		f.object(ObjectFunction, s.Function, s.Args)
	}
	f.wIf(s.Context == 'a', " AS ASSIGNMENT")
	f.wIf(s.Context == 'i', " AS IMPLICIT")
}

// Tag implements Statement.
func (*CreateOperator) Tag() string { return "CREATE OPERATOR" }

// Tag implements Statement.
func (*AlterOperator) Tag() string { return "ALTER OPERATOR" }

// object writes the name of an object of the given kind and, for functions, operators and casts, the types that belong to it.
func (f *formatter) object(kind ObjectKind, n ObjectName, args FuncArgs) {
	switch kind {
	case ObjectOperator:
		if n.Schema != "" {
			f.ident(n.Schema)
			f.w(".")
		}
		f.w(n.Name)
	case ObjectCast:
		f.w("(")
		f.typeName(args.Args[0].Type)
		f.w(" AS ")
		f.typeName(args.Args[1].Type)
		f.w(")")
		return
	default:
		f.name(n)
	}
	f.funcArgs(args)
}
