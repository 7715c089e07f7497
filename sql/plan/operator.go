package plan

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// OperatorLookup finds user-defined operators.
type OperatorLookup interface {
	// Operators returns the user-defined operators with the given name, in a schema or along the search path.
	Operators(ctx context.Context, schema, name string) ([]*catalog.Operator, error)
	// OperatorByID returns a user-defined operator, nil if there is none.
	OperatorByID(id catalog.ID) *catalog.Operator
}

// operator binds an operator that the statement names. l is nil for a prefix operator.
//
// No role can change the meaning of stored expressions by defining an operator. A stored tree has the OIDs of user-defined
// operators, and the schema pg_catalog for all others (see Tree).
func (b *binder) operator(op *ast.Operator, l, r expr.Expr, pos ast.Pos) (expr.Expr, error) {
	o, err := b.userOperator(op, l, r.Type())
	if err != nil {
		return nil, at(err, pos)
	}
	if o != nil {
		c, err := expr.CallOperator(b.s, o, l, r)
		if err != nil {
			return nil, at(err, pos)
		}
		f, ok := c.Fn.Routine.(*catalog.Function)
		if ok {
			if err := b.mayExecute(f); err != nil {
				return nil, err
			}
			if x := b.inline(f, c); x != nil {
				return x, nil
			}
			b.callsMayWrite = b.callsMayWrite || f.Volatility == 'v'
		}
		if c.Fn.Kind == expr.SetFunction {
			return b.setCall(c, pos)
		}
		return c, nil
	}
	var x expr.Expr
	if l == nil {
		x, err = b.pc.Registry.Operator(b.s, op.Name, nil, r)
	} else {
		x, err = b.op(b.pc.Registry, op.Name, l, r, pos)
	}
	return x, at(b.inSchema(op, x, err, l, r.Type()), pos)
}

// implied returns the registry for a node that applies operators without naming them. The registry also finds user-defined operators.
func (b *binder) implied(in *ast.Implied) *expr.Registry {
	return b.pc.Registry.WithUserOperators(func(name string, left, right *types.T) (*expr.Operator, error) {
		return b.impliedOperator(in, name, left, right)
	})
}

// impliedOperator returns the user-defined operator that a node applies to two operands, or nil if the operator is not user-defined.
func (b *binder) impliedOperator(in *ast.Implied, name string, left, right *types.T) (o *expr.Operator, err error) {
	if in.Stored && len(in.Operators) == 0 || b.hasBuiltin(name, left, right) {
		return nil, nil
	}
	op, l := &ast.Operator{Name: name}, &expr.Const{T: left}
	if in.Stored {
		var found []*catalog.Operator
		for _, id := range in.Operators {
			if o := b.cat.OperatorByID(catalog.ID(id)); o == nil {
				return nil, errNoObject(id)
			} else if o.Name == name {
				found = append(found, o)
			}
		}
		o, err = b.chooseOperator(op, found, l, right)
	} else {
		o, err = b.userOperator(op, l, right)
	}
	if o == nil || err != nil {
		return nil, err
	}
	id := ast.OID(o.OID)
	if b.pc.QualifyTypes && !slices.Contains(in.Operators, id) {
		in.Operators = append(in.Operators, id)
	}
	if b.pc.Notes != nil {
		b.pc.Notes.Operators[id] = o
	}
	return o, b.mayApply(o)
}

// mayApply checks the privilege to execute the function of a user-defined operator that is not inlined.
func (b *binder) mayApply(o *expr.Operator) error {
	f, ok := o.Fn.Routine.(*catalog.Function)
	if !ok {
		return nil
	}
	b.callsMayWrite = b.callsMayWrite || f.Volatility == 'v'
	return b.mayExecute(f)
}

// Captures reports whether the name of a built-in operator, without a schema, finds a user-defined operator instead. left is nil for
// a prefix operator.
func Captures(ctx context.Context, pc *Context, name string, left, right *types.T) bool {
	if left != nil && left.OID == types.OIDUnknown || right == nil || pc.Registry.HasOperator(name, left, right) {
		return false
	}
	var l expr.Expr
	if left != nil {
		l = &expr.Const{T: left}
	}
	o, err := newBinder(ctx, pc).userOperator(&ast.Operator{Name: name}, l, right)
	return o != nil || err != nil
}

// userOperator returns the user-defined operator that a statement names, or nil if the operator is not user-defined. r is the type
// of the right operand.
func (b *binder) userOperator(op *ast.Operator, l expr.Expr, r *types.T) (*expr.Operator, error) {
	var found []*catalog.Operator
	switch {
	case op.OID != 0:
		o := b.cat.OperatorByID(catalog.ID(op.OID))
		if o == nil {
			return nil, errNoObject(op.OID)
		}
		found = []*catalog.Operator{o}
	case op.Schema == catalog.PgCatalogName, op.Schema == "" && b.hasBuiltin(op.Name, typeOfOperand(l), r):
		return nil, nil
	default:
		var err error
		if found, err = b.cat.Operators(b.ctx, op.Schema, op.Name); err != nil {
			return nil, err
		}
	}
	return b.chooseOperator(op, found, l, r)
}

// typeOfOperand returns nil for the missing operand of a prefix operator.
func typeOfOperand(e expr.Expr) *types.T {
	if e == nil {
		return nil
	}
	return e.Type()
}

// chooseOperator is like userOperator for given candidates.
func (b *binder) chooseOperator(op *ast.Operator, found []*catalog.Operator, l expr.Expr, r *types.T) (*expr.Operator, error) {
	left := typeOfOperand(l)
	var users []*expr.Operator
	for _, o := range found {
		switch {
		case (o.Left == 0) != (l == nil):
			continue
		case o.Function == 0 && types.OID(o.Right) == r.OID && (l == nil || types.OID(o.Left) == left.OID):
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "operator is only a shell: %s", signatureOfOperator(op, l, r))
		}
		u, err := b.operatorOf(o)
		if err != nil {
			return nil, err
		}
		if u != nil {
			users = append(users, u)
		}
	}
	if len(users) == 0 {
		return nil, nil
	}
	o, err := b.pc.Registry.FindUserOperator(b.s, op.Name, users, op.OID != 0 || op.Schema != "", left, r)
	if o == nil || err != nil {
		return nil, err
	}
	b.use(catalog.ID(o.OID))
	if b.pc.QualifyTypes {
		op.OID = ast.OID(o.OID)
	}
	return o, nil
}

// hasBuiltin reports whether there is a built-in operator for the operand types. A literal is assumed to have the type of the other
// operand.
func (b *binder) hasBuiltin(name string, left, right *types.T) bool {
	switch {
	case left == nil:
	case left.OID == types.OIDUnknown:
		left = right
	case right.OID == types.OIDUnknown:
		right = left
	}
	return b.pc.Registry.HasOperator(name, left, right)
}

// operatorOf returns the registry's description of a user-defined operator, or nil if its function is not defined yet.
func (b *binder) operatorOf(o *catalog.Operator) (*expr.Operator, error) {
	if o.Function == 0 {
		return nil, nil
	}
	u := &expr.Operator{OID: types.OID(o.ID), Name: o.Name, Right: b.cat.TypeByOID(types.OID(o.Right))}
	if o.Left != 0 {
		u.Left = b.cat.TypeByOID(types.OID(o.Left))
	}
	f, err := b.cat.FunctionByID(o.Function)
	if err != nil {
		return nil, err
	}
	if f != nil {
		u.Fn, err = b.userFunction(f)
	} else if fn := b.pc.Registry.FunctionByOID(types.OID(o.Function)); fn != nil {
		copied := *fn // operators are distinguished by their functions
		u.Fn = &copied
	}
	if err == nil && (u.Fn == nil || u.Right == nil || o.Left != 0 && u.Left == nil) {
		err = errNoObject(ast.OID(o.Function))
	}
	return u, err
}

// inSchema completes the result of binding an operator that is not user-defined. It returns an error if the operator was qualified
// with a schema that does not contain it. x and err are the result for the name without the schema.
func (b *binder) inSchema(op *ast.Operator, x expr.Expr, err error, l expr.Expr, r *types.T) error {
	if op.Schema == "" || err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedFunction {
		return err
	}
	if err == nil && op.Schema == catalog.PgCatalogName {
		return nil
	}
	if err := missingSchema(b.ctx, b.cat, op.Schema); err != nil {
		return err
	}
	var found *expr.Operator
	switch x := x.(type) {
	case *expr.Call:
		found = x.Op
	case *expr.ScalarArray:
		found = x.Op
	}
	if found != nil {
		extension := found.Fn.Extension
		if extension == "" {
			extension = types.OfExtension(found.Right)
		}
		if extension != "" {
			if e, err := b.cat.ExtensionIn(b.ctx, op.Schema, extension); e != nil || err != nil {
				return err
			}
		}
	}
	return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s", signatureOfOperator(op, l, r)).
		WithHint("No operator matches the given name and argument types. You might need to add explicit type casts.")
}

// signatureOfOperator returns the name of an operator, as written in the statement, and the types of its operands for error
// messages.
func signatureOfOperator(op *ast.Operator, l expr.Expr, r *types.T) string {
	s := op.Name + " " + r.Plain()
	if op.Schema != "" {
		s = op.Schema + "." + s
	}
	if l != nil {
		s = l.Type().Plain() + " " + s
	}
	return s
}
