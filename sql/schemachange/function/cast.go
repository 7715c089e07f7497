package function

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// castTypes resolves the source and target type of a cast.
func castTypes(x *change.Txn, args ast.FuncArgs) (from, to *types.T, err error) {
	if from, err = bind.ResolveType(x.Ctx, x.Catalog, args.Args[0].Type); err == nil {
		to, err = bind.ResolveType(x.Ctx, x.Catalog, args.Args[1].Type)
	}
	return from, to, err
}

// CreateCast executes CREATE CAST.
func CreateCast(x *change.Txn, stmt *ast.CreateCast) error {
	from, to, err := castTypes(x, stmt.Types)
	if err != nil {
		return err
	}
	switch {
	case from.Kind == 'p':
		return sqlstate.New(sqlstate.WrongObjectType, "source data type %s is a pseudo-type", from.Plain())
	case to.Kind == 'p':
		return sqlstate.New(sqlstate.WrongObjectType, "target data type %s is a pseudo-type", to.Plain())
	}
	if err := x.RequireCastOwner(from, to); err != nil {
		return err
	}
	for _, t := range []*types.T{from, to} {
		if err := x.RequireType(t); err != nil {
			return err
		}
	}
	if from.IsDomain() {
		x.Warning(sqlstate.WrongObjectType, "cast will be ignored because the source data type is a domain")
	} else if to.IsDomain() {
		x.Warning(sqlstate.WrongObjectType, "cast will be ignored because the target data type is a domain")
	}
	k := &catalog.Cast{Source: catalog.ID(from.OID), Target: catalog.ID(to.OID), Context: stmt.Context, Method: 'b'}
	k.Database = x.Catalog.Path.Database
	args := 0
	switch {
	case stmt.InOut:
		k.Method = 'i'
	case stmt.Function.IsZero():
		err = checkBinaryCast(x, from, to)
	default:
		k.Method = 'f'
		args, err = castFunction(x, k, stmt, from, to)
	}
	if err != nil {
		return err
	}
	if from.OID == to.OID {
		if args < 2 {
			return badObject("source data type and target data type are the same")
		}
		return sqlstate.Unsupported("a cast that applies a type modifier")
	}
	taken, err := x.Catalog.CastTaken(x.Ctx, k.Source, k.Target)
	if err != nil {
		return err
	}
	if taken != 0 || types.HasCast(from.OID, to.OID) {
		return sqlstate.New(sqlstate.DuplicateObject, "cast from type %s to type %s already exists", from.Plain(), to.Plain())
	}
	return x.PutNew(k)
}

// checkBinaryCast returns an error unless the values of two types have the same form.
func checkBinaryCast(x *change.Txn, from, to *types.T) error {
	if !x.Superuser() {
		return change.Denied("must be superuser to create a cast WITHOUT FUNCTION")
	}
	if from.Len != to.Len {
		return badObject("source and target data types are not physically compatible")
	}
	for _, t := range []*types.T{from, to} {
		switch {
		case t.IsDomain():
			return badObject("domain data types must not be marked binary-compatible")
		case t.Kind == 'c':
			return badObject("composite data types are not binary-compatible")
		case t.IsEnum():
			return badObject("enum data types are not binary-compatible")
		case t.IsArray():
			return badObject("array data types are not binary-compatible")
		}
	}
	if from.OID != to.OID && !expr.SameBits(from, to) {
		return sqlstate.Unsupported("a cast from %s to %s WITHOUT FUNCTION", from.Plain(), to.Plain())
	}
	return nil
}

// castFunction sets the function of a cast, and returns the number of its arguments.
func castFunction(x *change.Txn, k *catalog.Cast, stmt *ast.CreateCast, from, to *types.T) (int, error) {
	var args []*types.T
	var result *types.T
	f, err := Resolve(x, ast.ObjectFunction, stmt.Function, stmt.Args)
	if b, ok := err.(*BuiltinFunction); ok {
		fn := x.Session.PlanContext().Registry.FunctionByOID(b.id)
		if fn == nil || fn.Kind != expr.ScalarFunction {
			return 0, sqlstate.Unsupported("a cast with function %s", b.Signature)
		}
		k.Function, args, result = catalog.ID(fn.OID), fn.Args, fn.Ret
	} else if err != nil {
		return 0, err
	} else {
		switch {
		case f.Aggregate != nil || f.Procedure:
			return 0, badObject("cast function must be a normal function")
		case f.ReturnsSet:
			return 0, badObject("cast function must not return a set")
		}
		k.Function, args, result = f.ID, f.InputTypes(), f.Result
	}
	switch {
	case len(args) < 1 || len(args) > 3:
		return 0, badObject("cast function must take one to three arguments")
	case from.OID != args[0].OID && !relabels(from, args[0]):
		return 0, badObject("argument of cast function must match or be binary-coercible from source data type")
	case len(args) > 1 && args[1].OID != types.OIDInt4:
		return 0, badObject("second argument of cast function must be type integer")
	case len(args) > 2 && args[2].OID != types.OIDBool:
		return 0, badObject("third argument of cast function must be type boolean")
	case result.OID != to.OID && !relabels(result, to):
		return 0, badObject("return data type of cast function must match or be binary-coercible to target data type")
	}
	return len(args), nil
}

// DroppedCast returns the cast that DROP names. It returns nil if the cast does not exist and the statement has IF EXISTS.
func DroppedCast(x *change.Txn, stmt *ast.Drop) (catalog.Descriptor, error) {
	from, to, err := castTypes(x, stmt.Args[0])
	if e, ok := change.WithoutPosition(err).(*sqlstate.Error); ok && stmt.IfExists && e.Code == sqlstate.UndefinedObject {
		return nil, x.IfExists(true, e)
	}
	if err != nil {
		return nil, change.WithoutPosition(err)
	}
	if k := x.Catalog.CastBetween(catalog.ID(from.OID), catalog.ID(to.OID)); k != nil {
		return k, nil
	}
	if k := x.Catalog.Object(x.Ctx, catalog.ExtensionObjectID(catalog.KindCast, "", from, to)); k != nil && types.HasCast(from.OID, to.OID) {
		return k, nil
	}
	if from.OID != to.OID && types.HasCast(from.OID, to.OID) {
		if err := x.RequireCastOwner(from, to); err != nil {
			return nil, err
		}
		return nil, change.ErrBuiltin("cast from %s to %s", from.Plain(), to.Plain())
	}
	return nil, x.IfExists(stmt.IfExists, errNoCast(from, to))
}

func errNoCast(from, to *types.T) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "cast from type %s to type %s does not exist", from.Plain(), to.Plain())
}

// CommentCast executes COMMENT ON CAST.
func CommentCast(x *change.Txn, args ast.FuncArgs, text string) error {
	from, to, err := castTypes(x, args)
	if err != nil {
		return change.WithoutPosition(err)
	}
	k := x.Catalog.CastBetween(catalog.ID(from.OID), catalog.ID(to.OID))
	if k == nil && (from.OID == to.OID || !types.HasCast(from.OID, to.OID)) {
		return errNoCast(from, to)
	}
	if err := x.RequireCastOwner(from, to); err != nil {
		return err
	}
	if k == nil {
		return sqlstate.Unsupported("a comment on a built-in object")
	}
	d, err := x.Lock(k.ID)
	if err != nil {
		return err
	}
	d.Head().Comment = text
	return x.Catalog.Put(x.Ctx, d)
}
