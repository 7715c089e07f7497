package catalog

import (
	"reflect"

	"github.com/spanlite/spanlite/sql/catalog/fields"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// IDs calls yield for every ID in a descriptor: its own and those of its parts.
func IDs(d Descriptor) func(yield func(ID) bool) {
	return func(yield func(ID) bool) {
		if !yield(d.Head().ID) {
			return
		}
		_, parts := namesOf(d)
		for _, g := range DefaultsOf(d) {
			parts = append(parts, g.OID)
		}
		for _, p := range parts {
			if !yield(p) {
				return
			}
		}
	}
}

// Renumber returns a copy of a descriptor in which all IDs are replaced as specified in ids. This includes the IDs of parts and
// of other objects. uses are the new IDs of the types that the copy needs. They must exist before Put.
//
// The values in d can contain IDs, too: bounds of partitions, missing values of columns, and constants. values replaces those.
func Renumber(d Descriptor, ids map[ID]ID, values ValueMapper) (copied Descriptor, uses []ID) {
	copied = Clone(d)
	r := renumbering{values: values, replace: func(id ID) (ID, bool) {
		to, ok := ids[id]
		return to, ok
	}}
	r.walk(reflect.ValueOf(copied).Elem())
	if t, ok := copied.(*Type); ok {
		t.t = nil
	}
	return copied, r.uses
}

// ValueMapper replaces the IDs in a value that rowenc.EncodeMissing has encoded. typ is the old OID of its type.
type ValueMapper func(typ types.OID, encoded []byte) []byte

// References returns the IDs that Renumber would look up. part points to a descriptor or to a part of one,
// such as an Index. An ID can occur several times.
func References(part any) []ID { return references(part, nil) }

// ReferencesAndAttributes is like References. It also returns the attributes of composite types and row types that the stored trees use.
func ReferencesAndAttributes(d Descriptor) (ids []ID, used []ast.Attribute) {
	ids = references(d, func(stored string) { used = append(used, ast.Attributes(stored)...) })
	return ids, used
}

func references(part any, onTree func(stored string)) (ids []ID) {
	r := renumbering{onTree: onTree, replace: func(id ID) (ID, bool) {
		if id != 0 {
			ids = append(ids, id)
		}
		return 0, false
	}}
	r.walk(reflect.ValueOf(part))
	return ids
}

// renumbering visits the IDs in a descriptor. It writes only to the fields in which it replaces an ID.
type renumbering struct {
	replace func(ID) (to ID, ok bool)
	// values is nil if the walk changes nothing.
	values ValueMapper
	uses   []ID
	// onTree receives each stored syntax tree, unless it is nil.
	onTree func(stored string)
}

// ownValues maps the values in the fields of a struct, while their types still have the old OIDs.
func (r *renumbering) ownValues(p any) {
	switch p := p.(type) {
	case *Column:
		if p.Missing != nil && !p.Dropped {
			p.Missing = r.values(p.Type.OID, p.Missing)
		}
	case *Partitioning:
		for _, part := range p.Partitions {
			for _, list := range [...][]BoundValue{part.Values, part.From, part.To} {
				for i := range list { // the values of a list all belong to its only key
					list[i].Value = r.values(p.Keys[i%len(p.Keys)].Type.OID, list[i].Value)
				}
			}
		}
	}
}

// trees replaces the OIDs in those fields of a struct that hold stored syntax trees. The contents cannot identify these fields, because a
// user can write an encoded tree into a comment.
func (r *renumbering) trees(p any) {
	switch p := p.(type) {
	case *Expr:
		r.tree(&p.SQL)
	case *View:
		r.tree(&p.Query)
	case *Table:
		r.tree(&p.Query)
	case *Rule:
		for i := range p.Actions {
			r.tree(&p.Actions[i])
		}
	case *Function:
		if p.Standard != 0 {
			r.tree(&p.Body)
		}
	}
}

func (r *renumbering) tree(stored *string) {
	if r.onTree != nil && *stored != "" {
		r.onTree(*stored)
	}
	if r.values != nil {
		*stored = ast.EditConstants(*stored, func(k *ast.Const) { k.Value = r.values(types.OID(k.Type), k.Value) })
	}
	changed := false
	text := ast.MapStored(*stored, func(oid ast.OID) ast.OID {
		if id, ok := r.replace(ID(oid)); ok {
			changed = true
			return ast.OID(id)
		}
		return oid
	}, func(num int16) int16 { return num })
	if changed {
		*stored = text
	}
}

var typeOfID = reflect.TypeFor[ID]()

func (r *renumbering) walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Uint32:
		if v.Type() == typeOfID {
			if id, ok := r.replace(ID(v.Uint())); ok {
				v.SetUint(uint64(id))
			}
		}
	case reflect.Struct:
		if r.values != nil {
			r.ownValues(v.Addr().Interface())
		}
		for _, f := range fields.Of(v.Type()) {
			r.walk(v.FieldByIndex(f.Index))
		}
		r.trees(v.Addr().Interface())
	case reflect.Slice:
		if k := v.Type().Elem().Kind(); k == reflect.Uint32 || k == reflect.Struct || k == reflect.Pointer {
			for i := range v.Len() {
				r.walk(v.Index(i))
			}
		}
	case reflect.Pointer:
		switch {
		case v.IsNil():
		case v.Type() != codec.Leaf:
			r.walk(v.Elem())
		default:
			t := v.Interface().(*types.T)
			if id, ok := r.replace(ID(t.OID)); ok {
				r.uses = append(r.uses, id)
				v.Set(reflect.ValueOf(unresolvedType(types.OID(id), t.Typmod)))
			}
		}
	}
}
