package catalog

import (
	"context"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// ArrayTypeName returns the name of the array type of the type elem in a schema. This is "_" + elem, unless another type has that
// name. The names are not stored, so the OIDs tell which type came first. As in PostgreSQL, an array gets a number if its name was
// taken, and another underscore if a later type has taken its name.
func ArrayTypeName(c *Collection, schema ID, elem string) string {
	a := arrayNames{c: c, schema: schema}
	return a.of(elem)
}

// arrayNames computes the names of array types in a schema.
type arrayNames struct {
	c      *Collection
	schema ID
	// earlier has the results for other element types. Without it, many similar names would need exponential time.
	earlier map[string]string
}

// declared returns the ID of the type with a name, or 0. It knows no array types.
func (a *arrayNames) declared(name string) ID {
	switch d := a.c.known(nameKey{a.schema, classRelation, name}).(type) {
	case *Type, *Table, *View:
		if d.Head().Name == name { // otherwise the name is that of an index
			return d.Head().ID
		}
	}
	return 0
}

// of returns the name of the array type of elem.
func (a *arrayNames) of(elem string) string {
	name := "_" + elem
	if later := a.declared(name); later != 0 && later > a.declared(elem) {
		name = "_" + name
	}
	candidate := name
	for number := 1; a.declared(candidate) != 0 || a.ofEarlierType(candidate, elem); number++ {
		candidate = name + "_" + strconv.Itoa(number)
	}
	return candidate
}

// ofEarlierType reports whether the array of a type that is older than elem has a name.
func (a *arrayNames) ofEarlierType(name, elem string) bool {
	for _, other := range possibleElements(name) {
		if other == elem || a.declared(other) == 0 || a.declared(other) >= a.declared(elem) {
			continue
		}
		if a.earlier == nil {
			a.earlier = map[string]string{}
		}
		if a.earlier[other] == "" {
			a.earlier[other] = a.of(other)
		}
		if a.earlier[other] == name {
			return true
		}
	}
	return false
}

// possibleElements returns the names of all types whose array can have a name.
func possibleElements(array string) (elems []string) {
	stems := []string{array}
	if stem := strings.TrimRight(array, "0123456789"); stem != array && strings.HasSuffix(stem, "_") {
		stems = append(stems, stem[:len(stem)-1])
	}
	for _, prefix := range []string{"_", "__"} {
		for _, stem := range stems {
			if elem, ok := strings.CutPrefix(stem, prefix); ok && elem != "" {
				elems = append(elems, elem)
			}
		}
	}
	return elems
}

// lookupArrayType returns the array type to which ArrayTypeName gives a name, or nil.
func lookupArrayType(ctx context.Context, c *Collection, name Name) (*types.T, error) {
	elemName := name
	for _, elemName.Name = range possibleElements(name.Name) {
		elem, err := lookupDeclaredType(ctx, c, elemName)
		if err != nil {
			return nil, err
		}
		if elem == nil {
			continue
		}
		var schema ID
		if d := c.typeOwner(elem.OID); d != nil {
			schema = d.Head().Schema
		}
		if ArrayTypeName(c, schema, elemName.Name) == name.Name {
			return types.ArrayOf(elem), nil
		}
	}
	return nil, nil
}
