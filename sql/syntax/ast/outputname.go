package ast

import (
	"cmp"
)

// OutputName returns the name that PostgreSQL gives to a select list item without AS (FigureColname in parse_target.c).
// It cannot know the name of a subquery that selects a star. The binder uses BoundOutputName.
func OutputName(e Expr) string { return BoundOutputName(e, nil) }

// BoundOutputName is like OutputName. subqueries has the column name of each scalar subquery that has been bound.
func BoundOutputName(e Expr, subqueries map[*Subquery]string) string {
	name, _ := figureName(e, subqueries)
	return cmp.Or(name, NoOutputName)
}

// NoOutputName is the OutputName of an expression that suggests no name.
const NoOutputName = "?column?"

// figureName returns a name and its priority: 2 for a column or function, 1 for a type, 0 for no name.
func figureName(e Expr, subqueries map[*Subquery]string) (string, int) {
	switch e := e.(type) {
	case *ColumnRef:
		return e.Parts[len(e.Parts)-1], 2
	case *Field:
		return e.Name, 2
	case *Subscript:
		return figureName(e.X, subqueries)
	case *FuncCall:
		if e.IsJSON(JSONIs) {
			break
		}
		return e.Name.Name, 2
	case *NullIf:
		return "nullif", 2
	case *Cast:
		if name, s := figureName(e.X, subqueries); s > 1 {
			return name, s
		}
		if e.Type != nil {
			return e.Type.Name.Name, 1
		}
	case *Collate:
		return figureName(e.X, subqueries)
	case *Grouping:
		return "grouping", 2
	case *MergeAction:
		return "merge_action", 2
	case *Exists:
		return "exists", 2
	case *ArrayQuery, *Array:
		return "array", 2
	case *Subquery:
		if name, ok := subqueries[e]; ok {
			return name, 2
		}
		return firstColumnName(e.Query.Body), 2
	case *Case:
		if e.Else != nil {
			if name, s := figureName(e.Else, subqueries); s > 1 {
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

// firstColumnName returns the name of a query's first column, or "" if only the binder knows it.
func firstColumnName(body QueryBody) string {
	switch q := body.(type) {
	case *Select:
		return firstColumnName(q.Body)
	case *SetOp:
		return firstColumnName(q.Left)
	case *Values:
		return "column1"
	case *SelectCore:
		if len(q.Targets) > 0 && !Is[*Star](q.Targets[0].Expr) {
			return cmp.Or(q.Targets[0].As, OutputName(q.Targets[0].Expr))
		}
	}
	return ""
}
