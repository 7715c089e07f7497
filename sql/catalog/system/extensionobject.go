package system

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
)

// eachWithExtensions is like each, but includes the objects of the database's extensions.
func eachWithExtensions[T catalog.Descriptor](r *reader, f func(T)) {
	r.extensions(func(e *catalog.Extension) { eachOf(r, slices.Values(catalog.ObjectsOf[T](e, "")), f) })
	each(r, f)
}

// extensionClassOf is like opClassOf for the classes of extensions. It returns 0 if there is none.
func extensionClassOf(method, name string, t *types.T) catalog.ID {
	column, defined := &catalog.IndexColumn{OpClass: name, Type: t}, t.DefinedClass(method == catalog.MethodHash)
	if c := inverted.ClassOf(method, column); c != nil && c.Extension() != "" {
		name = c.Name
	} else if c := vectorindex.ClassOf(method, column); c != nil {
		name = c.Name
	} else if c := DefaultOpClass("", t); c != nil && method == catalog.MethodBloom {
		name = c.Name
	} else {
		name = cmp.Or(name, defined)
	}
	if id := catalog.ExtensionGroupID(catalog.KindOperatorClass, cmp.Or(method, "btree"), name); catalog.ExtensionWith(id) != "" {
		return id
	}
	return 0
}
