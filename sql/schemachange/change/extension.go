package change

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file handles statements that name the functions, operators, casts and operator classes of extensions. These objects have no
// stored descriptors (see catalog.ExtensionObjects).

// ExtensionOf returns the extension of an object whose ID a descriptor is about to store.
func (x *Txn) ExtensionOf(id catalog.ID) (*catalog.Extension, error) {
	e := x.Catalog.ExtensionOf(x.Ctx, id)
	if e == nil {
		return nil, errNoObject(id)
	}
	return e, nil
}

func errNoObject(id catalog.ID) error {
	return sqlstate.New(sqlstate.UndefinedObject, "object with OID %d does not exist", id)
}

// ToleratesAnyVolatility reports whether the planner may call a function, and share the result with all sessions in a cached plan.
// This is wrong for functions that have side effects or read settings. A stable function qualifies only if LANGUAGE c can declare it
// immutable too.
func ToleratesAnyVolatility(fn *expr.Function) bool {
	return fn.Kind == expr.ScalarFunction && !fn.AsksSession &&
		(fn.Volatility == expr.Immutable || fn.Volatility == expr.Stable && fn.Symbol != "")
}

// ErrUnchangeable is the error for a change that an object of an extension does not allow.
func (x *Txn) ErrUnchangeable(e *catalog.Extension, object catalog.Descriptor) *sqlstate.Error {
	return sqlstate.Unsupported("this change of %s of extension %s", x.Describe(object), e.Name)
}

// ErrPartOfExtension is the error for a DROP statement that names an object of an extension.
func (x *Txn) ErrPartOfExtension(object catalog.Descriptor) error {
	if err := x.RequireDropper(object); err != nil {
		return err
	}
	return ErrRequiredBy(x.Describe(object), "extension "+catalog.ExtensionWith(object.Head().ID))
}

// usedObjects returns the IDs of the objects of e on which stored objects depend.
func (x *Txn) usedObjects(e *catalog.Extension) []catalog.Dependency {
	var used []catalog.Dependency
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, e.Database) {
		for _, dep := range Dependencies(d) {
			if d.Head().Database == e.Database && catalog.IsExtensionObject(dep.ID) && catalog.ExtensionWith(dep.ID) == e.Name {
				used = dependOn(used, dep.ID)
			}
		}
	}
	return used
}

// extensionTypeName returns the name of a type of an extension for messages. It is qualified unless the search path finds it.
func (x *Txn) extensionTypeName(extension catalog.Descriptor, id catalog.ID) string {
	return x.Catalog.QualifiedName(x.Ctx, &catalog.Header{ID: id, Name: types.ByOID(types.OID(id)).Name, Schema: extension.Head().Schema})
}

func isBundled(d catalog.Descriptor) bool {
	e, ok := d.(*catalog.Extension)
	return ok && e.Script == nil
}

// owningExtension returns the extension without which an object cannot be dropped, or nil. The scripts of an extension may drop its
// members.
func (x *Txn) owningExtension(id catalog.ID) *catalog.Extension {
	if e := catalog.MemberOf(x.Catalog, id); e != nil && (x.Session == nil || e.ID != x.Session.Installing) {
		return e
	}
	return nil
}
