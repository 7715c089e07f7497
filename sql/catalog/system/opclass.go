package system

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
)

// OpClass is a built-in operator class.
type OpClass struct {
	OID  catalog.ID
	Name string
	// Takes is the type that the class can index (see catalog.IndexedAs).
	Takes types.OID
	// Default means that the class is the default of this type.
	Default bool
	// Family is the operator family, and FamilyName is its name.
	Family     catalog.ID
	FamilyName string
	method     catalog.ID
}

// opClasses are the rows of pg_opclass.
var opClasses = sync.OnceValue(func() (all []*OpClass) {
	families := map[string]string{}
	eachStatic("pg_opfamily", func(field func(string) string) { families[field("oid")] = field("opfname") })
	eachStatic("pg_opclass", func(field func(string) string) {
		family := field("opcfamily")
		all = append(all, &OpClass{OID: catalog.ID(oidOf(field("oid"))), Name: field("opcname"), Takes: oidOf(field("opcintype")),
			Default: field("opcdefault") == "t", Family: catalog.ID(oidOf(family)), FamilyName: families[family], method: catalog.ID(oidOf(field("opcmethod")))})
	})
	return all
})

// eachStatic calls fn for each built-in row of a catalog. field returns the text of a column.
func eachStatic(catalog string, fn func(field func(column string) string)) {
	part := staticText()[catalog]
	for line := range strings.SplitSeq(part.body, "\n") {
		row := strings.Split(line, "\t")
		fn(func(column string) string { return row[slices.Index(part.columns, column)] })
	}
}

// Has reports whether indexes with the family of a built-in class can search by an operator.
func (c *OpClass) Has(operator types.OID) (found bool) {
	eachStatic("pg_amop", func(field func(string) string) {
		found = found || oidOf(field("amopopr")) == operator && catalog.ID(oidOf(field("amopfamily"))) == c.Family && field("amoppurpose") == "s"
	})
	return found
}

// Commutative reports whether a built-in operator is its own commutator.
func Commutative(operator types.OID) (found bool) {
	eachStatic("pg_operator", func(field func(string) string) {
		found = found || oidOf(field("oid")) == operator && oidOf(field("oprcom")) == operator
	})
	return found
}

// OpClassNamed returns the built-in operator class of an access method with this name, or nil. The method can be empty, as in
// catalog.Index.
func OpClassNamed(method, name string) *OpClass {
	return findOpClass(method, func(c *OpClass) bool { return c.Name == name })
}

// DefaultOpClass returns the default operator class of an access method for a type, or nil if there is none.
func DefaultOpClass(method string, t *types.T) *OpClass {
	takes := catalog.IndexedAs(t)
	return findOpClass(method, func(c *OpClass) bool { return c.Default && c.Takes == takes })
}

// BtreeClass implements bind.Context.OpClass. The classes of extensions have the family 0.
func BtreeClass(name string, t *types.T) (family catalog.ID, takes types.OID, exists bool) {
	class := OpClassNamed("", name)
	if name == "" {
		class = DefaultOpClass("", t)
	}
	switch {
	case class != nil:
		return class.Family, class.Takes, true
	case name == "" || t != nil && name == t.DefinedClass(false):
		return 0, t.Basic().OID, true
	}
	if typeName, ok := strings.CutSuffix(name, "_ops"); ok && types.ExtensionType(typeName) != nil {
		return 0, types.ExtensionType(typeName).OID, true
	}
	return 0, 0, false
}

func findOpClass(method string, is func(*OpClass) bool) *OpClass {
	id := methodID(method)
	for _, c := range opClasses() {
		if c.method == id && is(c) {
			return c
		}
	}
	return nil
}

// opClassOf returns the OID of the operator class of an index column. name is empty for the default of its type.
func opClassOf(x *catalog.Index, name string, t *types.T) catalog.ID {
	if id := extensionClassOf(x.Method, name, t); id != 0 {
		return id
	}
	class := OpClassNamed(x.Method, name)
	if name == "" {
		class = DefaultOpClass(x.Method, t)
	}
	if class == nil {
		return 0
	}
	return class.OID
}

// MethodExtension returns the name of the extension that provides an access method, or "".
func MethodExtension(method string) string {
	if method == catalog.MethodBloom {
		return method
	}
	return vectorindex.ExtensionOf(method)
}

// extensionMethods emits the rows of pg_am for the extensions of the database.
func extensionMethods(r *reader) {
	r.extensions(func(e *catalog.Extension) {
		for _, method := range []string{catalog.MethodHNSW, catalog.MethodIVFFlat, catalog.MethodBloom} {
			if MethodExtension(method) != e.Name {
				continue
			}
			pgAmRow{oid: oid(methodID(method)), amname: text(method), amtype: char('i')}.emit(r)
		}
	})
}

func userOpClasses(r *reader) {
	eachWithExtensions(r, func(g *catalog.OperatorGroup) {
		if g.Family == 0 {
			return
		}
		pgOpclassRow{
			oid: oid(g.ID), opcmethod: oid(methodID(g.Method)), opcname: text(g.Name), opcnamespace: oid(g.Schema),
			opcowner: oid(g.OwnerID()), opcfamily: oid(g.Family), opcintype: oid(g.Type), opcdefault: boolean(g.Default),
			opckeytype: oid(g.Storage),
		}.emit(r)
	})
}

func userOpFamilies(r *reader) {
	eachWithExtensions(r, func(g *catalog.OperatorGroup) {
		if g.Family != 0 {
			return
		}
		pgOpfamilyRow{
			oid: oid(g.ID), opfmethod: oid(methodID(g.Method)), opfname: text(g.Name), opfnamespace: oid(g.Schema),
			opfowner: oid(g.OwnerID()),
		}.emit(r)
	})
}

func eachMember(r *reader, fn func(*catalog.OperatorGroup, *catalog.Member)) {
	each(r, func(g *catalog.OperatorGroup) {
		for i := range g.Members {
			fn(g, &g.Members[i])
		}
	})
}

func userAmops(r *reader) {
	eachMember(r, func(g *catalog.OperatorGroup, m *catalog.Member) {
		if !m.Function {
			pgAmopRow{
				oid: oid(m.OID), amopfamily: oid(cmp.Or(g.Family, g.ID)), amoplefttype: oid(m.Left), amoprighttype: oid(m.Right),
				amopstrategy: number(int64(m.Number)), amoppurpose: char('s'), amopopr: oid(m.Object), amopmethod: oid(methodID(g.Method)),
			}.emit(r)
		}
	})
}

func userAmprocs(r *reader) {
	eachMember(r, func(g *catalog.OperatorGroup, m *catalog.Member) {
		if m.Function {
			pgAmprocRow{
				oid: oid(m.OID), amprocfamily: oid(cmp.Or(g.Family, g.ID)), amproclefttype: oid(m.Left), amprocrighttype: oid(m.Right),
				amprocnum: number(int64(m.Number)), amproc: oid(m.Object),
			}.emit(r)
		}
	})
}
