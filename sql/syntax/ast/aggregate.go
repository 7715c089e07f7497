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

func (f *formatter) createAggregate(s *CreateAggregate) {
	f.w("CREATE ")
	f.wIf(s.OrReplace, "OR REPLACE ")
	f.w("AGGREGATE ")
	f.name(s.Name)
	f.w(" ")
	if s.Args.Given && len(s.Args.Args) == 0 {
		f.w("(*)")
	} else {
		f.funcArgs(s.Args)
	}
	f.w(" ")
	f.definition(s.Options)
}

func (f *formatter) definition(items []DefinitionItem) {
	f.w("(")
	f.list(len(items), func(i int) {
		o := items[i]
		f.ident(o.Name)
		switch {
		case !o.Func.IsZero():
			f.w(" = ")
			f.name(o.Func)
		case o.Type != nil:
			f.w(" = ")
			f.typeName(o.Type)
		case o.Operator.Name != "":
			f.w(" = ")
			f.operator(o.Operator)
		case o.Value != nil:
			f.w(" = ")
			f.expr(o.Value, lvAny)
		}
	})
	f.w(")")
}
