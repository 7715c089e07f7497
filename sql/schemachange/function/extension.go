package function

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// ExtensionHas reports whether e has a function with the schema and signature of f.
func ExtensionHas(x *change.Txn, e *catalog.Extension, f *catalog.Function) bool {
	functions := x.Session.PlanContext().Registry.Extensions[e.Name]
	return f.Schema == e.Schema && functions != nil && slices.ContainsFunc(functions.Functions(f.Name), func(own *expr.Function) bool {
		return slices.EqualFunc(own.Args, f.InputTypes(), func(a, b *types.T) bool { return a.OID == b.OID })
	})
}

// signatureTaken locks the signature of f. It returns the function or extension that has it in the schema of f, or 0.
func signatureTaken(x *change.Txn, f *catalog.Function) (catalog.ID, error) {
	if id, err := x.Catalog.SignatureTaken(x.Ctx, f); id != 0 || err != nil {
		return id, err
	}
	for name, functions := range x.Session.PlanContext().Registry.Extensions {
		if len(functions.Functions(f.Name)) == 0 {
			continue
		}
		if e, err := x.Catalog.LookupExtension(x.Ctx, name); err != nil {
			return 0, err
		} else if e != nil && ExtensionHas(x, e, f) {
			return e.ID, nil
		}
	}
	return 0, nil
}

// CheckMovedFunction returns an error if the new name or schema of a function is taken.
func CheckMovedFunction(x *change.Txn, f *catalog.Function) error {
	if id, err := signatureTaken(x, f); id == 0 || err != nil {
		return err
	}
	return ErrFunctionInSchema(x, f)
}

// CheckMovedOperator is like CheckMovedFunction for an operator in the schema to.
func CheckMovedOperator(x *change.Txn, o *catalog.Operator, to *catalog.Schema) error {
	if id, err := operatorTaken(x, o); id == 0 || err != nil {
		return err
	}
	return ErrOperatorInSchema(o, to)
}

// HasOperator reports whether an extension has an operator with the signature of o.
func HasOperator(x *change.Txn, extension string, o *catalog.Operator) bool {
	registry := x.Session.PlanContext().Registry.Extensions[extension]
	return registry != nil && slices.ContainsFunc(registry.Operators(o.Name), func(own *expr.Operator) bool {
		return own.Takes(types.OID(o.Left), types.OID(o.Right))
	})
}

// operatorTaken is like signatureTaken for operators.
func operatorTaken(x *change.Txn, o *catalog.Operator) (catalog.ID, error) {
	if id, err := x.Catalog.SignatureTaken(x.Ctx, o); id != 0 || err != nil {
		return id, err
	}
	for name := range x.Session.PlanContext().Registry.Extensions {
		if !HasOperator(x, name, o) {
			continue
		}
		if e, err := x.Catalog.LookupExtension(x.Ctx, name); err != nil {
			return 0, err
		} else if e != nil && e.Schema == o.Schema {
			return e.ID, nil
		}
	}
	return 0, nil
}

// AlterExtensionFunction calls edit for a function of an extension, and stores the result in the extension. Only the privileges,
// the comment and the volatility can change.
func AlterExtensionFunction(x *change.Txn, id catalog.ID, edit func(*catalog.Function) error) error {
	e, err := x.ExtensionOf(id)
	if err != nil {
		return err
	}
	d, err := x.Lock(e.ID)
	if err != nil {
		return err
	}
	e = d.(*catalog.Extension)
	was, is := e.Object(id).(*catalog.Function), e.Object(id).(*catalog.Function)
	if err := edit(is); err != nil {
		return err
	}
	e.Alter(is)
	if !bytes.Equal(catalog.EncodeDescriptor(is), catalog.EncodeDescriptor(e.Object(id))) {
		return x.ErrUnchangeable(e, was).WithDetail("Only its privileges, its comment and its volatility can be changed.")
	}
	if is.Volatility != was.Volatility && !change.ToleratesAnyVolatility(x.Session.PlanContext().Registry.FunctionByOID(types.OID(id))) {
		return x.ErrUnchangeable(e, was).WithDetail("The volatility of this function cannot be changed.")
	}
	return x.Catalog.Put(x.Ctx, e)
}

// GrantedFunctions returns the functions of an extension that GRANT ... ON ALL ... IN SCHEMA includes for a kind of objects.
func GrantedFunctions(x *change.Txn, e *catalog.Extension, kind ast.ObjectKind) (ids []catalog.ID) {
	if kind == ast.ObjectFunction || kind == ast.ObjectRoutine {
		for _, f := range catalog.ObjectsOf[*catalog.Function](e, "") {
			ids = append(ids, f.ID)
		}
	}
	return ids
}
