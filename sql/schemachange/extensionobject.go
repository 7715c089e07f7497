package schemachange

import (
	"bytes"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file handles statements that name the functions, operators, casts and operator classes of extensions. These objects have no
// stored descriptors (see catalog.ExtensionObjects).

// extensionOf returns the extension of an object whose ID a descriptor is about to store.
func (x *statement) extensionOf(id catalog.ID) (*catalog.Extension, error) {
	e := x.coll.ExtensionOf(x.ctx, id)
	if e == nil {
		return nil, errNoObject(id)
	}
	return e, nil
}

func errNoObject(id catalog.ID) error {
	return sqlstate.New(sqlstate.UndefinedObject, "object with OID %d does not exist", id)
}

// lockDependencies keeps others from dropping the objects that a new one needs.
func (x *statement) lockDependencies(d catalog.Dependent) error {
	for _, dep := range d.Dependencies() {
		if !catalog.IsExtensionObject(dep.ID) {
			if _, err := x.coll.LockShared(x.ctx, dep.ID); err != nil {
				return err
			}
			continue
		}
		e, err := x.extensionOf(dep.ID)
		if err != nil {
			return err
		}
		if exists, err := x.coll.LockShared(x.ctx, e.ID); err != nil {
			return err
		} else if !exists {
			return errNoObject(dep.ID)
		}
	}
	return nil
}

// alterExtensionFunction calls change for a function of an extension, and stores the result in the extension. Only the privileges,
// the comment and the volatility can change.
func (x *statement) alterExtensionFunction(id catalog.ID, change func(*catalog.Function) error) error {
	e, err := x.extensionOf(id)
	if err != nil {
		return err
	}
	d, err := x.lock(e.ID)
	if err != nil {
		return err
	}
	e = d.(*catalog.Extension)
	was, is := e.Object(id).(*catalog.Function), e.Object(id).(*catalog.Function)
	if err := change(is); err != nil {
		return err
	}
	e.Alter(is)
	if !bytes.Equal(catalog.EncodeDescriptor(is), catalog.EncodeDescriptor(e.Object(id))) {
		return x.errUnchangeable(e, was).WithDetail("Only its privileges, its comment and its volatility can be changed.")
	}
	if is.Volatility != was.Volatility && !toleratesAnyVolatility(x.s.PlanContext().Registry.FunctionByOID(types.OID(id))) {
		return x.errUnchangeable(e, was).WithDetail("The volatility of this function cannot be changed.")
	}
	return x.coll.Put(x.ctx, e)
}

// toleratesAnyVolatility reports whether the planner may call a function, and share the result with all sessions in a cached plan.
// This is wrong for functions that have side effects or read settings. A stable function qualifies only if LANGUAGE c can declare it
// immutable too.
func toleratesAnyVolatility(fn *expr.Function) bool {
	return fn.Kind == expr.ScalarFunction && !fn.AsksSession &&
		(fn.Volatility == expr.Immutable || fn.Volatility == expr.Stable && fn.Symbol != "")
}

func (x *statement) errUnchangeable(e *catalog.Extension, object catalog.Descriptor) *sqlstate.Error {
	return sqlstate.Unsupported("this change of %s of extension %s", x.describe(object), e.Name)
}

// errPartOfExtension is the error for a DROP statement that names an object of an extension.
func (x *statement) errPartOfExtension(object catalog.Descriptor) error {
	if err := x.requireDropper(object); err != nil {
		return err
	}
	extension := catalog.ExtensionWith(object.Head().ID)
	return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because extension %s requires it", x.describe(object), extension).
		WithHint("You can drop extension %s instead.", extension)
}

// usedObjects returns the IDs of the objects of e on which stored objects depend.
func (x *statement) usedObjects(e *catalog.Extension) []catalog.Dependency {
	var used []catalog.Dependency
	for d := range x.coll.All {
		for _, dep := range dependencies(d) {
			if d.Head().Database == e.Database && catalog.IsExtensionObject(dep.ID) && catalog.ExtensionWith(dep.ID) == e.Name {
				used = dependOn(used, dep.ID)
			}
		}
	}
	return used
}

// grantedFunctions returns the functions of an extension that GRANT ... ON ALL ... IN SCHEMA includes for a kind of objects.
func (x *statement) grantedFunctions(e *catalog.Extension, kind ast.ObjectKind) (ids []catalog.ID) {
	if kind == ast.ObjectFunction || kind == ast.ObjectRoutine {
		for _, f := range catalog.ObjectsOf[*catalog.Function](e, "") {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// extensionTypeName returns the name of a type of an extension for messages. It is qualified unless the search path finds it.
func (x *statement) extensionTypeName(extension catalog.Descriptor, id catalog.ID) string {
	return x.coll.QualifiedName(x.ctx, &catalog.Header{ID: id, Name: types.ByOID(types.OID(id)).Name, Schema: extension.Head().Schema})
}
