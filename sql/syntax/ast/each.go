package ast

import "reflect"

// EachNode calls fn for every pointer in a syntax tree. Parents come before their children.
func EachNode(tree any, fn func(node any)) {
	Walk(tree, func(node any) bool {
		fn(node)
		return true
	})
}

// Walk is like EachNode, but it visits the children of a node only if fn returns true. tree can also be a struct. Walk then only
// visits its children.
func Walk(tree any, fn func(node any) bool) { walk(reflect.ValueOf(tree), fn) }

func walk(v reflect.Value, fn func(any) bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && fn(v.Interface()) {
			walk(v.Elem(), fn)
		}
	case reflect.Interface:
		if !v.IsNil() {
			walk(v.Elem(), fn)
		}
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), fn)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanInterface() { // exported
				walk(f, fn)
			}
		}
	}
}

// ReplaceExprs replaces every expression in a syntax tree by the result of fn. Children are replaced before their parents.
func ReplaceExprs(tree Node, fn func(Expr) Expr) { replaceExprs(reflect.ValueOf(tree), fn) }

func replaceExprs(v reflect.Value, fn func(Expr) Expr) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			replaceExprs(v.Elem(), fn)
		}
	case reflect.Interface:
		if v.IsNil() {
			return
		}
		replaceExprs(v.Elem(), fn)
		if e, ok := v.Interface().(Expr); ok && v.CanSet() {
			if n := reflect.ValueOf(fn(e)); n.Type().AssignableTo(v.Type()) {
				v.Set(n)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			replaceExprs(v.Index(i), fn)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanInterface() { // exported
				replaceExprs(f, fn)
			}
		}
	}
}
