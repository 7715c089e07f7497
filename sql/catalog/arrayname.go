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
	declared := func(name string) ID {
		switch d := c.known(nameKey{schema, classRelation, name}).(type) {
		case *Type, *Table, *View:
			if d.Head().Name == name { // otherwise the name is that of an index
				return d.Head().ID
			}
		}
		return 0
	}
	name, number := "_"+elem, 0
	if later := declared(name); later != 0 && later > declared(elem) {
		name = "_" + name
	} else if rest, ok := strings.CutPrefix(elem, "_"); ok && declared(rest) != 0 && declared(rest) < declared(elem) {
		number = 1 // the array of the earlier type has moved to this name
	}
	for ; ; number++ {
		candidate := name
		if number > 0 {
			candidate += "_" + strconv.Itoa(number)
		}
		if declared(candidate) == 0 {
			return candidate
		}
	}
}

// lookupArrayType returns the array type to which ArrayTypeName gives a name, or nil.
func lookupArrayType(ctx context.Context, c *Collection, name Name) (*types.T, error) {
	stems := []string{name.Name}
	if stem := strings.TrimRight(name.Name, "0123456789"); stem != name.Name && strings.HasSuffix(stem, "_") {
		stems = append(stems, stem[:len(stem)-1])
	}
	for _, prefix := range []string{"_", "__"} {
		for _, stem := range stems {
			elemName, ok := name, false
			if elemName.Name, ok = strings.CutPrefix(stem, prefix); !ok || elemName.Name == "" {
				continue
			}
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
	}
	return nil, nil
}
