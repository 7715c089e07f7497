package catalog

import "context"

// OperatorGroup is a user-defined operator class or operator family. Partition keys can use a class, but indexes cannot.
type OperatorGroup struct {
	Header `d:"1"`
	// Method is the name of the access method.
	Method string `d:"2"`
	// Family is the family of a class. It is 0 if the group is a family, which has no Type, Default and Storage either.
	Family  ID   `d:"3"`
	Type    ID   `d:"4"`
	Default bool `d:"5"`
	Storage ID   `d:"6"`
	// Members are those that CREATE OPERATOR CLASS has declared, or that ALTER OPERATOR FAMILY has added.
	Members []Member `d:"7"`
}

// Member is an operator or a support function of an OperatorGroup.
type Member struct {
	OID      ID    `d:"1"`
	Function bool  `d:"2"`
	Number   int32 `d:"3"`
	Left     ID    `d:"4"`
	Right    ID    `d:"5"`
	// Object is the operator or function, which may be built in.
	Object ID `d:"6"`
}

// SamePlace reports whether two members have the same kind, number and types. A family has at most one such member.
func (m Member) SamePlace(o Member) bool {
	return m.Function == o.Function && m.Number == o.Number && m.Left == o.Left && m.Right == o.Right
}

// DescKind returns KindOperatorClass or KindOperatorFamily.
func (g *OperatorGroup) DescKind() Kind {
	if g.Family == 0 {
		return KindOperatorFamily
	}
	return KindOperatorClass
}

// Types returns the types that the group and its members use. Some may be 0.
func (g *OperatorGroup) Types() []ID {
	ids := []ID{g.Type, g.Storage}
	for _, m := range g.Members {
		ids = append(ids, m.Left, m.Right)
	}
	return ids
}

// Dependencies implements Dependent.
func (g *OperatorGroup) Dependencies() []Dependency {
	ids := append(g.Types(), g.Family)
	for _, m := range g.Members {
		ids = append(ids, m.Object)
	}
	return dependOnObjects(ids...)
}

func groupKey(kind Kind, schema ID, name, method string) nameKey {
	class := classOperatorClass
	if kind == KindOperatorFamily {
		class = classOperatorFamily
	}
	return nameKey{schema, class, name + "\x00" + method}
}

func (g *OperatorGroup) nameKey() nameKey { return groupKey(g.DescKind(), g.Schema, g.Name, g.Method) }

// LookupOperatorGroup returns the user-defined class or family of an access method with a name, or nil if there is none. It searches
// the given schema or, if that is empty, the search path.
func (c *Collection) LookupOperatorGroup(ctx context.Context, kind Kind, schema, name, method string) (*OperatorGroup, error) {
	path, err := c.OverloadSchemas(ctx, schema)
	for _, sc := range path {
		for _, g := range overloadsIn[*OperatorGroup](c, groupKey(kind, 0, "", "").class, sc.ID, name) {
			if g.DescKind() == kind && g.Method == method {
				return g, nil
			}
		}
	}
	return nil, err
}

// OperatorGroups returns the user-defined classes and families of the database for which keep returns true.
func (c *Collection) OperatorGroups(keep func(*OperatorGroup) bool) (found []*OperatorGroup) {
	for g := range Referring[*OperatorGroup](c, c.Path.Database) {
		if g.Database == c.Path.Database && keep(g) {
			found = append(found, g)
		}
	}
	return found
}
