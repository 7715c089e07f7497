package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A stored query refers to its FROM items and their columns by labels: the names that they had when the query was stored
// (ast.Source). The binder gives the columns these names again. So it finds the same column for each name, USING clause and star,
// whatever has been renamed, added or dropped since.

// ItemName returns the name by which a query refers to a FROM item. It is empty for a join without an alias.
func ItemName(te ast.TableExpr) string { return itemName(te, nil) }

// itemName is like ItemName. subqueries has the column names of the scalar subqueries that are already bound.
func itemName(te ast.TableExpr, subqueries map[*ast.Subquery]string) string {
	switch te := te.(type) {
	case *ast.TableRef:
		return te.ItemName()
	case *ast.SubqueryTable:
		return te.Alias.Name
	case *ast.Join:
		return te.Alias.Name
	case *ast.FuncTable:
		if f := te.Funcs[0]; f.Source != nil {
			return cmp.Or(te.Alias.Name, f.Source.Label.Name)
		}
		return cmp.Or(te.Alias.Name, ast.BoundOutputName(te.Funcs[0].Func, subqueries))
	}
	return ""
}

// nameItem gives the FROM item of a relation the names that the query uses. The item must have the relation's present columns.
func (b *binder) nameItem(it *nsItem, te *ast.TableRef) {
	it.name = te.ItemName()
	if s := te.Source; s != nil {
		it.table, it.schemaLabel, it.cols = s.Label.Name, s.Label.Schema, labelled(it.cols, s)
	}
	b.noteItem(te, it)
}

// labelled returns the present columns of a source with their labels as names. A hidden column takes the place of each dropped
// one, because lists of aliases identify columns by position. If source is nil, labelled returns cols.
func labelled(cols []nsCol, source *ast.Source) []nsCol {
	if source == nil {
		return cols
	}
	out, rest := make([]nsCol, 0, len(cols)), slices.Clone(cols)
	for _, l := range source.Columns {
		i := slices.IndexFunc(rest, func(c nsCol) bool { return c.num == l.Num })
		if l.Num == 0 && source.Label.Schema != "" { // a system catalog
			i = slices.IndexFunc(rest, func(c nsCol) bool { return c.name == l.Name })
		}
		if i < 0 {
			out = append(out, nsCol{id: plan.NoCol, hidden: true})
			continue
		}
		c := rest[i]
		rest = slices.Delete(rest, i, i+1)
		if source.Label.Schema != "" { // the columns of a function keep their labels in the text, too
			c.present = c.name
		}
		c.name = l.Name
		out = append(out, c)
	}
	for _, c := range rest {
		c.name, c.present, c.added = "", c.name, true
		out = append(out, c)
	}
	return out
}

// withoutStars replaces the stars in the select list of a stored query whose only FROM item is te.
func withoutStars(list []*ast.Target, te *ast.TableRef) []*ast.Target {
	if te.Source == nil {
		return list
	}
	var out []*ast.Target
	for _, t := range list {
		if _, star := t.Expr.(*ast.Star); !star {
			out = append(out, t)
			continue
		}
		for i, c := range te.Source.Columns {
			if i < len(te.Alias.Columns) {
				c.Name = te.Alias.Columns[i].Text
			}
			out = append(out, &ast.Target{Pos: t.Pos, Expr: &ast.ColumnRef{Pos: t.Pos, Parts: []string{c.Name}}})
		}
	}
	return out
}
