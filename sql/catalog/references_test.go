package catalog

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/spanlite/spanlite/sql/catalog/fields"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// TestReferencesReachAllIDs fails if a descriptor gets an ID in a kind of field that References does not visit. The index of
// references would miss that dependency.
func TestReferencesReachAllIDs(t *testing.T) {
	type visit struct {
		typ     reflect.Type
		reached bool
	}
	seen := map[visit]bool{}
	var check func(path string, typ reflect.Type, reached bool)
	check = func(path string, typ reflect.Type, reached bool) {
		switch {
		case typ == typeOfID, typ == codec.Leaf:
			assert.True(t, reached, path)
			return
		case typ == reflect.TypeFor[types.OID](), typ.Kind() == reflect.Interface:
			t.Errorf("%s has the type %s", path, typ)
			return
		}
		switch typ.Kind() {
		case reflect.Struct:
			if !seen[visit{typ, reached}] {
				seen[visit{typ, reached}] = true
				for _, f := range fields.Of(typ) {
					field := typ.FieldByIndex(f.Index)
					check(path+"."+field.Name, field.Type, reached)
				}
			}
		case reflect.Pointer:
			check(path, typ.Elem(), reached)
		case reflect.Slice:
			check(path, typ.Elem(), reached && typ.Elem().Kind() != reflect.Slice)
		case reflect.Array:
			check(path, typ.Elem(), false)
		case reflect.Map:
			check(path, typ.Key(), false)
			check(path, typ.Elem(), false)
		}
	}
	for _, k := range kinds {
		if k.stored != nil {
			check(k.stored.Name(), k.stored, true)
		}
	}
}

// TestReferencesDecodeOnlyTrees puts an encoded tree into the fields for trees, and into those whose text a user chooses.
func TestReferencesDecodeOnlyTrees(t *testing.T) {
	const id = ID(77777)
	tree := ast.Encode(&ast.FuncCall{OID: ast.OID(id)})
	for _, part := range []any{
		&View{Query: tree}, &Table{Query: tree}, &Rule{Actions: []string{tree}}, &Rule{When: &Expr{SQL: tree}},
		&Function{Body: tree, Standard: 'a'},
	} {
		assert.Contains(t, References(part), id, "%T", part)
	}
	for _, part := range []any{
		&View{Comment: tree}, &Function{Body: tree}, &Trigger{Args: []string{tree}}, &Database{Settings: []Param{{Value: tree}}},
	} {
		assert.NotContains(t, References(part), id, "%T", part)
	}
}
