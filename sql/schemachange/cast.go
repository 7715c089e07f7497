package schemachange

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func badCast(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, format, args...)
}

// castTypes resolves the source and target type of a cast.
func (x *statement) castTypes(args ast.FuncArgs) (from, to *types.T, err error) {
	if from, err = bind.ResolveType(x.ctx, x.coll, args.Args[0].Type); err == nil {
		to, err = bind.ResolveType(x.ctx, x.coll, args.Args[1].Type)
	}
	return from, to, err
}

// ownsType reports whether the role has the rights of the owner of a type. Built-in types belong to superusers.
func (x *statement) ownsType(t *types.T) bool {
	d := x.coll.ByID(catalog.ID(t.OID))
	if d == nil {
		d = x.coll.Owner(catalog.ID(t.OID))
	}
	if d == nil {
		return x.superuser()
	}
	return x.coll.Owns(x.s.UserID(), d.Head())
}

// requireCastOwner returns an error unless the role owns one of the types of a cast.
func (x *statement) requireCastOwner(from, to *types.T) error {
	x.authorized = true
	if x.ownsType(from) || x.ownsType(to) {
		return nil
	}
	return denied("must be owner of type %s or type %s", from.Plain(), to.Plain())
}

// createCast executes CREATE CAST.
func (x *statement) createCast(stmt *ast.CreateCast) error {
	from, to, err := x.castTypes(stmt.Types)
	if err != nil {
		return err
	}
	for _, t := range []struct {
		what string
		t    *types.T
	}{{"source", from}, {"target", to}} {
		if t.t.Kind == 'p' {
			return sqlstate.New(sqlstate.WrongObjectType, "%s data type %s is a pseudo-type", t.what, t.t.Plain())
		}
	}
	if err := x.requireCastOwner(from, to); err != nil {
		return err
	}
	for _, t := range []*types.T{from, to} {
		if err := x.requireType(t); err != nil {
			return err
		}
	}
	if from.IsDomain() {
		x.warning(sqlstate.WrongObjectType, "cast will be ignored because the source data type is a domain")
	} else if to.IsDomain() {
		x.warning(sqlstate.WrongObjectType, "cast will be ignored because the target data type is a domain")
	}
	k := &catalog.Cast{Source: catalog.ID(from.OID), Target: catalog.ID(to.OID), Context: stmt.Context, Method: 'b'}
	k.Database = x.coll.Path.Database
	args := 0
	switch {
	case stmt.InOut:
		k.Method = 'i'
	case stmt.Function.IsZero():
		err = x.checkBinaryCast(from, to)
	default:
		k.Method = 'f'
		args, err = x.castFunction(k, stmt, from, to)
	}
	if err != nil {
		return err
	}
	if from.OID == to.OID {
		if args < 2 {
			return badCast("source data type and target data type are the same")
		}
		return sqlstate.Unsupported("a cast that applies a type modifier")
	}
	taken, err := x.coll.CastTaken(x.ctx, k.Source, k.Target)
	if err != nil {
		return err
	}
	if taken != 0 || types.HasCast(from.OID, to.OID) {
		return sqlstate.New(sqlstate.DuplicateObject, "cast from type %s to type %s already exists", from.Plain(), to.Plain())
	}
	if err := x.lockDependencies(k); err != nil {
		return err
	}
	if k.ID, err = x.newID(); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, k)
}

// checkBinaryCast returns an error unless the values of two types have the same form.
func (x *statement) checkBinaryCast(from, to *types.T) error {
	if !x.superuser() {
		return denied("must be superuser to create a cast WITHOUT FUNCTION")
	}
	if from.Len != to.Len {
		return badCast("source and target data types are not physically compatible")
	}
	for _, t := range []*types.T{from, to} {
		switch {
		case t.IsDomain():
			return badCast("domain data types must not be marked binary-compatible")
		case t.Kind == 'c':
			return badCast("composite data types are not binary-compatible")
		case t.IsEnum():
			return badCast("enum data types are not binary-compatible")
		case t.IsArray():
			return badCast("array data types are not binary-compatible")
		}
	}
	if from.OID != to.OID && !expr.SameBits(from, to) {
		return sqlstate.Unsupported("a cast from %s to %s WITHOUT FUNCTION", from.Plain(), to.Plain())
	}
	return nil
}

// castFunction sets the function of a cast, and returns the number of its arguments.
func (x *statement) castFunction(k *catalog.Cast, stmt *ast.CreateCast, from, to *types.T) (int, error) {
	var args []*types.T
	var result *types.T
	f, err := x.function(ast.ObjectFunction, stmt.Function, stmt.Args)
	if b, ok := err.(*builtinFunction); ok {
		fn := x.s.PlanContext().Registry.FunctionByOID(b.id)
		if fn == nil || fn.Kind != expr.ScalarFunction {
			return 0, sqlstate.Unsupported("a cast with function %s", b.signature)
		}
		k.Function, args, result = catalog.ID(fn.OID), fn.Args, fn.Ret
	} else if err != nil {
		return 0, err
	} else {
		switch {
		case f.Aggregate != nil || f.Procedure:
			return 0, badCast("cast function must be a normal function")
		case f.ReturnsSet:
			return 0, badCast("cast function must not return a set")
		}
		k.Function, args, result = f.ID, f.InputTypes(), f.Result
	}
	switch {
	case len(args) < 1 || len(args) > 3:
		return 0, badCast("cast function must take one to three arguments")
	case from.OID != args[0].OID && !relabels(from, args[0]):
		return 0, badCast("argument of cast function must match or be binary-coercible from source data type")
	case len(args) > 1 && args[1].OID != types.OIDInt4:
		return 0, badCast("second argument of cast function must be type integer")
	case len(args) > 2 && args[2].OID != types.OIDBool:
		return 0, badCast("third argument of cast function must be type boolean")
	case result.OID != to.OID && !relabels(result, to):
		return 0, badCast("return data type of cast function must match or be binary-coercible to target data type")
	}
	return len(args), nil
}

// droppedCast returns the cast that DROP names. It returns nil if the cast does not exist and the statement has IF EXISTS.
func (x *statement) droppedCast(stmt *ast.Drop) (catalog.Descriptor, error) {
	from, to, err := x.castTypes(stmt.Args[0])
	if e, ok := unplaced(err).(*sqlstate.Error); ok && stmt.IfExists && (e.Code == sqlstate.UndefinedObject || e.Code == sqlstate.InvalidSchemaName) {
		x.notice(sqlstate.SuccessfulCompletion, "%s, skipping", e.Message)
		return nil, nil
	}
	if err != nil {
		return nil, unplaced(err)
	}
	if k := x.coll.CastBetween(catalog.ID(from.OID), catalog.ID(to.OID)); k != nil {
		return k, nil
	}
	if k := x.coll.Object(x.ctx, catalog.ExtensionObjectID(catalog.KindCast, "", from, to)); k != nil && types.HasCast(from.OID, to.OID) {
		return k, nil
	}
	if from.OID != to.OID && types.HasCast(from.OID, to.OID) {
		if err := x.requireCastOwner(from, to); err != nil {
			return nil, err
		}
		return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop cast from %s to %s because it is required by the database system", from.Plain(), to.Plain())
	}
	if stmt.IfExists {
		x.notice(sqlstate.SuccessfulCompletion, "cast from type %s to type %s does not exist, skipping", from.Plain(), to.Plain())
		return nil, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "cast from type %s to type %s does not exist", from.Plain(), to.Plain())
}

// describeCast returns the types of a cast for messages: "from text to mood".
func (x *statement) describeCast(k *catalog.Cast) string {
	name := func(id catalog.ID) string {
		if t := x.coll.TypeByOID(types.OID(id)); t != nil {
			return t.Plain()
		}
		return "???"
	}
	return "from " + name(k.Source) + " to " + name(k.Target)
}
