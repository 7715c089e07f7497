package bind

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// OperatorLookup finds user-defined operators.
type OperatorLookup interface {
	// Operators returns the user-defined operators with the given name, in a schema or along the search path.
	Operators(ctx context.Context, schema, name string) ([]*catalog.Operator, error)
	// OperatorByID returns a user-defined operator, nil if there is none.
	OperatorByID(id catalog.ID) *catalog.Operator
	// OverloadSchemas returns the schemas that Operators searches, in order.
	OverloadSchemas(ctx context.Context, schema string) ([]*catalog.Schema, error)
}

// operator binds an operator that the statement names. l is nil for a prefix operator.
//
// No role can change the meaning of stored expressions by defining an operator. A stored tree has the OIDs of user-defined
// operators and of extensions, and the schema pg_catalog for all others (see Tree).
func (b *binder) operator(op *ast.Operator, l, r expr.Expr, pos ast.Pos) (expr.Expr, error) {
	if x, err := b.userOperatorOfRows(op, l, r, pos); x != nil || err != nil {
		return x, err
	}
	o, err := b.userOperator(op, l, r.Type())
	if err != nil {
		return nil, at(err, pos)
	}
	if o != nil {
		c, err := expr.CallOperator(b.s, o, l, r)
		if err != nil {
			return nil, at(err, pos)
		}
		if err := b.applyAltered(c); err != nil {
			return nil, err
		}
		f, ok := c.Fn.Routine.(*catalog.Function)
		if ok {
			if err := b.mayExecute(f); err != nil {
				return nil, err
			}
			if x := (inliner{b, f, c}).expression(); x != nil {
				return x, nil
			}
			b.callsMayWrite = b.callsMayWrite || callMayWrite(b.cat, f)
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
		x, err = b.op(operatorUse{b, op}.registry(), op.Name, l, r, pos)
	}
	left, isRow := expr.ConstructedRow(l)
	right, areRows := expr.ConstructedRow(r)
	if err != nil || !isRow || !areRows || op.Schema == "" || op.Schema == catalog.PgCatalogName || len(left.Fields) != len(right.Fields) {
		return x, at(b.inSchema(op, x, err, l, r.Type()), pos)
	}
	for i, field := range left.Fields { // the schema must have the operator for each pair of fields
		if _, err := b.operator(op, field, right.Fields[i], pos); err != nil {
			return nil, err
		}
	}
	return x, nil
}

// userOperatorOfRows binds ROW(...) op ROW(...) if op is user-defined for a pair of fields. Otherwise it returns nil. With several
// fields, the operators would have to belong to a B-tree operator family, which gives the comparison of rows its meaning.
func (b *binder) userOperatorOfRows(op *ast.Operator, l, r expr.Expr, pos ast.Pos) (expr.Expr, error) {
	left, isRow := expr.ConstructedRow(l)
	right, areRows := expr.ConstructedRow(r)
	if !isRow || !areRows || len(left.Fields) != len(right.Fields) {
		return nil, nil
	}
	for i, field := range left.Fields {
		switch o, err := b.userOperator(op, field, right.Fields[i].Type()); {
		case err != nil:
			return nil, at(err, pos)
		case o == nil || !o.UserDefined:
		case len(left.Fields) == 1:
			x, err := b.operator(op, field, right.Fields[i], pos)
			if err != nil {
				return nil, err
			}
			return x, at(expr.CheckRowComparison(x), pos)
		default:
			return nil, errorf(sqlstate.FeatureNotSupported, pos, "could not determine interpretation of row comparison operator %s", op.Name).
				WithHint("Row comparison operators must be associated with btree operator families.")
		}
	}
	return nil, nil
}

// checkOrderOperator returns an error if ORDER BY ... USING names a user-defined operator for the type t. Rows can only be sorted in
// the built-in order of a type.
func (b *binder) checkOrderOperator(by *ast.SortBy, t *types.T) error {
	if by.Direction != ast.SortUsing {
		return nil
	}
	o, err := b.userOperator(&by.Using, &expr.Const{T: t}, t)
	if o != nil && o.UserDefined {
		return errNoOrderOperator(by)
	}
	return at(err, by.Pos)
}

func errNoOrderOperator(by *ast.SortBy) error {
	return errorf(sqlstate.WrongObjectType, by.Pos, "operator %s is not a valid ordering operator", by.Using.Name).
		WithHint("Ordering operators must be \"<\" or \">\" members of btree operator families.")
}

// implied returns the registry for a node that applies operators without naming them. The registry also finds user-defined operators.
func (b *binder) implied(in *ast.Implied) *expr.Registry {
	return b.pc.Registry.WithUserOperators(func(name string, left, right *types.T) (*expr.Operator, error) {
		return b.impliedOperator(in, name, left, right)
	})
}

// impliedOperator returns the operator that a node applies to two operands, or nil if the registry finds it by itself.
func (b *binder) impliedOperator(in *ast.Implied, name string, left, right *types.T) (o *expr.Operator, err error) {
	if in.Stored && len(in.Operators) == 0 {
		return nil, nil
	}
	op, l := &ast.Operator{Name: name}, &expr.Const{T: left}
	if in.Stored {
		var found operatorCandidates
		for _, id := range in.Operators {
			if err := b.addStored(&found, &ast.Operator{Name: name, OID: id}, left, right); err != nil {
				return nil, err
			}
		}
		// A stored operator for the types of a built-in one has hidden that operator.
		if hides := func(u *catalog.Operator) bool {
			return b.pc.Registry.HasOperator(name, b.cat.TypeByOID(types.OID(u.Left)), b.cat.TypeByOID(types.OID(u.Right)))
		}; slices.ContainsFunc(found.users, hides) {
			op.Schema = b.cat.ByID(found.users[0].Schema).Head().Name
		}
		o, err = b.chooseOperator(op, found, l, right)
	} else {
		o, err = b.userOperator(op, l, right)
	}
	if o == nil && err == nil {
		op = &ast.Operator{Name: name, Stored: in.Stored}
		if slices.Contains(in.Operators, storedtree.OfText) {
			op.OID = storedtree.OfText
		}
		if o, err = (operatorUse{b, op}).ofText(name, left, right); op.OID != 0 && !slices.Contains(in.Operators, op.OID) {
			in.Operators = append(in.Operators, op.OID)
		}
		return o, err
	}
	if err != nil {
		return nil, err
	}
	if op.OID != 0 && !slices.Contains(in.Operators, op.OID) {
		in.Operators = append(in.Operators, op.OID)
	}
	if b.storing() {
		b.pc.Notes.Operators[ast.OID(o.OID)] = o
	}
	return o, b.mayApply(o)
}

// mayApply checks the privilege to execute the function of a user-defined operator that is not inlined.
func (b *binder) mayApply(o *expr.Operator) error {
	f, ok := o.Fn.Routine.(*catalog.Function)
	if !ok {
		return b.applyAltered(&expr.Call{Fn: o.Fn})
	}
	b.callsMayWrite = b.callsMayWrite || callMayWrite(b.cat, f)
	return b.mayExecute(f)
}

// Captures reports whether the name of a built-in operator, without a schema, finds a user-defined operator or one of an
// extension instead. left is nil for a prefix operator.
func Captures(ctx context.Context, pc *Context, name string, left, right *types.T) bool {
	if left != nil && left.OID == types.OIDUnknown || right == nil {
		return false
	}
	var l expr.Expr
	if left != nil {
		l = &expr.Const{T: left}
	}
	o, err := newBinder(ctx, pc).userOperator(&ast.Operator{Name: name}, l, right)
	return o != nil || err != nil
}

// userOperator returns the operator that a statement names if it is user-defined or belongs to an extension. Otherwise it returns nil.
// r is the type of the right operand.
func (b *binder) userOperator(op *ast.Operator, l expr.Expr, r *types.T) (o *expr.Operator, err error) {
	var found operatorCandidates
	switch left := typeOfOperand(l); {
	case op.OID != 0:
		err = b.addStored(&found, op, left, r)
	case searchesBuiltins(op) && hasBuiltin(b.pc.Registry, op.Name, left, r):
	case op.Stored:
		found.extensions, err = b.extensionOperators(op, left, r)
	default:
		found, err = b.visibleOperators(op, left, r)
	}
	if err != nil {
		return nil, err
	}
	if o, err = b.chooseOperator(op, found, l, r); o != nil || err != nil || op.Schema != "" || op.OID != 0 || op.Stored {
		return o, err
	}
	return b.hidingOperator(op, l, r)
}

// hidingOperator returns the user-defined operator that replaces the built-in one for these operands, or nil. It has the same operand
// types, and the search path lists its schema before pg_catalog.
func (b *binder) hidingOperator(op *ast.Operator, l expr.Expr, r *types.T) (*expr.Operator, error) {
	path, err := b.cat.SearchSchemas(b.ctx, false)
	early := catalog.SchemasBeforeCatalog(path)
	if len(early) == 0 || err != nil {
		return nil, err
	}
	left := typeOfOperand(l)
	if left != nil {
		left = left.Basic()
	}
	builtin, missing := b.pc.Registry.FindOperator(op.Name, left, r.Basic())
	if missing != nil {
		return nil, nil
	}
	users, err := b.cat.Operators(b.ctx, "", op.Name)
	i := slices.IndexFunc(users, func(u *catalog.Operator) bool {
		return builtin.Takes(types.OID(u.Left), types.OID(u.Right)) && slices.Contains(early, types.OID(u.Schema))
	})
	if i < 0 || err != nil {
		return nil, err
	}
	o, err := b.operatorOf(users[i])
	if o != nil {
		b.useOperator(op, o, operatorCandidates{})
	}
	return o, err
}

// searchesBuiltins reports whether op may refer to a built-in operator.
func searchesBuiltins(op *ast.Operator) bool {
	return op.OID == 0 && (op.Schema == "" || op.Schema == catalog.PgCatalogName)
}

// addStored adds the candidates for an operator with an OID.
func (b *binder) addStored(found *operatorCandidates, op *ast.Operator, left, right *types.T) error {
	if op.OID == storedtree.OfText {
		return nil
	}
	id := catalog.ID(op.OID)
	if o := b.cat.OperatorByID(id); o != nil {
		if o.Name == op.Name {
			found.users = append(found.users, o)
		}
		return nil
	}
	if _, ok := b.cat.ByID(id).(*catalog.Extension); !ok {
		return storedtree.ErrNoObject(op.OID)
	}
	more, err := b.extensionOperators(op, left, right)
	found.extensions = append(found.extensions, more...)
	return err
}

// visibleOperators returns the candidates in the schema of op, or along the search path.
func (b *binder) visibleOperators(op *ast.Operator, left, right *types.T) (found operatorCandidates, err error) {
	if op.Schema != catalog.PgCatalogName {
		if found.users, err = b.cat.Operators(b.ctx, op.Schema, op.Name); err != nil {
			return found, err
		}
	}
	if found.extensions, err = b.extensionOperators(op, left, right); found.extensions == nil || err != nil {
		return found, err
	}
	schemas, err := b.cat.OverloadSchemas(b.ctx, op.Schema)
	if op.Schema == "" && !slices.ContainsFunc(schemas, func(s *catalog.Schema) bool { return s.ID == catalog.SchemaPgCatalog }) {
		// An extension can be in pg_catalog, which the search path includes implicitly.
		schemas = slices.Insert(schemas, 0, &catalog.Schema{ID: catalog.SchemaPgCatalog})
	}
	found.keepVisible(schemas)
	return found, err
}

// typeOfOperand returns nil for the missing operand of a prefix operator.
func typeOfOperand(e expr.Expr) *types.T {
	if e == nil {
		return nil
	}
	return e.Type()
}

// chooseOperator is like userOperator for given candidates.
func (b *binder) chooseOperator(op *ast.Operator, found operatorCandidates, l expr.Expr, r *types.T) (*expr.Operator, error) {
	left := typeOfOperand(l)
	var users []*expr.Operator // the operators of extensions are resolved like user-defined ones
	for _, e := range found.extensions {
		users = append(users, e.Operator)
	}
	for _, o := range found.users {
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
	o, err := b.pc.Registry.FindUserOperator(b.s, op.Name, users, !searchesBuiltins(op), left, r)
	if o == nil || err != nil {
		return nil, err
	}
	b.useOperator(op, o, found)
	return o, nil
}

// hasBuiltin reports whether there is a built-in operator for the operand types. A literal is assumed to have the type of the other
// operand.
func hasBuiltin(builtins *expr.Registry, name string, left, right *types.T) bool {
	switch {
	case left == nil:
	case left.OID == types.OIDUnknown:
		left = right
	case right.OID == types.OIDUnknown:
		right = left
	}
	return builtins.HasOperator(name, left, right)
}

// operatorOf returns the registry's description of a user-defined operator, or nil if its function is not defined yet.
func (b *binder) operatorOf(o *catalog.Operator) (*expr.Operator, error) {
	if o.Function == 0 {
		return nil, nil
	}
	u := &expr.Operator{OID: types.OID(o.ID), Name: o.Name, Right: b.cat.TypeByOID(types.OID(o.Right)), UserDefined: true}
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
		copied.Extension, u.Fn = "", &copied
	}
	if err == nil && (u.Fn == nil || u.Right == nil || o.Left != 0 && u.Left == nil) {
		err = storedtree.ErrNoObject(ast.OID(o.Function))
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
