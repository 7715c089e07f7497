package ast

import (
	"cmp"
)

// OutputName returns the name that PostgreSQL gives to a select list item without AS (FigureColname in parse_target.c).
func OutputName(e Expr) string {
	name, _ := figureName(e)
	return cmp.Or(name, NoOutputName)
}

// NoOutputName is the OutputName of an expression that suggests no name.
const NoOutputName = "?column?"

// figureName returns a name and its priority: 2 for a column or function, 1 for a type, 0 for no name.
func figureName(e Expr) (string, int) {
	switch e := e.(type) {
	case *ColumnRef:
		return e.Parts[len(e.Parts)-1], 2
	case *Field:
		return e.Name, 2
	case *Subscript:
		return figureName(e.X)
	case *FuncCall:
		if e.IsJSON(JSONIs) {
			break
		}
		return e.Name.Name, 2
	case *NullIf:
		return "nullif", 2
	case *Cast:
		if name, s := figureName(e.X); s > 1 {
			return name, s
		}
		if e.Type != nil {
			return e.Type.Name.Name, 1
		}
	case *Collate:
		return figureName(e.X)
	case *Grouping:
		return "grouping", 2
	case *MergeAction:
		return "merge_action", 2
	case *Exists:
		return "exists", 2
	case *ArrayQuery, *Array:
		return "array", 2
	case *Subquery:
		if core, ok := e.Query.Body.(*SelectCore); ok && len(core.Targets) > 0 {
			t := core.Targets[0]
			if t.As != "" {
				return t.As, 2
			}
			if _, star := t.Expr.(*Star); star {
				return "", 0
			}
			return figureName(t.Expr)
		}
		if _, ok := e.Query.Body.(*Values); ok {
			return "column1", 2
		}
	case *Case:
		if e.Else != nil {
			if name, s := figureName(e.Else); s > 1 {
				return name, s
			}
		}
		return "case", 1
	case *Star:
		if len(e.Parts) > 0 {
			return e.Parts[len(e.Parts)-1], 2
		}
	case *Row:
		if e.Explicit || len(e.Elems) != 1 {
			return "row", 2
		}
	case *Coalesce:
		return "coalesce", 2
	case *MinMax:
		if e.Least {
			return "least", 2
		}
		return "greatest", 2
	case *SessionValue:
		return e.Kind.String(), 2
	}
	return "", 0
}
