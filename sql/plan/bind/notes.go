package bind

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// noteExpr records what an expression was bound to.
func (b *binder) noteExpr(e ast.Expr, x expr.Expr) {
	n := b.pc.Notes
	n.Exprs[e] = x
	_, column := e.(*ast.ColumnRef)
	if f, ok := e.(*ast.Field); ok {
		_, column = n.Rows[f.X] // the field of a whole row is a column
	}
	if ref, ok := x.(*expr.ColumnRef); ok && column {
		n.Columns[e] = []storedtree.NotedColumn{b.named(plan.ColID(ref.Ordinal))}
	}
}

// noteStar records the columns that a star stands for.
func (b *binder) noteStar(s *ast.Star, cols []nsCol) {
	if !b.storing() {
		return
	}
	if len(s.Parts) > 0 { // ROW(t.*) is printed like a whole row
		if it, err := b.starItem(s); err == nil {
			b.pc.Notes.NoteRow(s, it.name, it.te)
		}
	}
	var out []storedtree.NotedColumn
	for _, c := range cols {
		out = append(out, b.named(c.id))
	}
	b.pc.Notes.Columns[s] = out
}

// noteItem records the columns of a FROM item.
func (b *binder) noteItem(te ast.TableExpr, it *nsItem) {
	if !b.storing() {
		return
	}
	it.te = te
	n := &storedtree.NotedItem{Computes: it.computes}
	aliases := 0
	if j, ok := te.(*ast.Join); ok {
		aliases = len(j.Alias.Columns)
	}
	for _, c := range it.cols {
		if !c.hidden {
			n.Columns, n.Labels = append(n.Columns, c.shown()), append(n.Labels, c.name)
		}
		if !c.added && aliases > 0 {
			aliases--
			if !c.hidden {
				n.Aliased++
			}
		}
	}
	b.pc.Notes.Items[te] = n
}

// noteResult records the columns of a function in FROM.
func (b *binder) noteResult(f *ast.FuncTableItem, cols []nsCol) {
	if b.storing() {
		s := ast.Source{Label: ast.ObjectName{Name: ast.BoundOutputName(f.Func, b.level.subqueryNames)}}
		for _, c := range cols {
			s.OID, s.Columns = ast.OID(c.rowType), append(s.Columns, ast.Label{Num: c.num, Name: c.name})
		}
		b.pc.Notes.Results[f] = s
	}
}

// named returns the names of a column in the current query. Item is also empty for a column of an outer query if an inner item
// has the same name as the column's item.
func (b *binder) named(id plan.ColID) storedtree.NotedColumn {
	merged := storedtree.NotedColumn{Name: b.md.Columns[id].Name, T: b.md.Columns[id].T, ID: id}
	var inner []string
	for l := b.level; l != nil; l = l.parent {
		items := l.items
		for _, it := range items {
			if c := &b.md.Columns[id]; c.Ord < 0 && c.Rel != nil && c.Rel == it.rel { // a system column
				return storedtree.NotedColumn{Item: it.name, Name: c.Name, From: it.te, Place: math.MaxInt, T: c.T, ID: id}
			}
			place := 0
			for _, c := range it.cols {
				if c.id == id {
					noted := storedtree.NotedColumn{Name: c.name, From: it.te, Place: place, T: merged.T, ID: id}
					if c.rowType != 0 {
						noted.Attribute = &ast.Attribute{Type: ast.OID(c.rowType), Num: c.num}
					}
					if it.relVisible && it.shownName() != "" {
						if !slices.Contains(inner, it.name) {
							noted.Item = it.name
						}
						return noted
					}
					merged = noted
				}
				if !c.hidden {
					place++
				}
			}
		}
		for _, it := range items {
			inner = append(inner, it.name)
		}
	}
	return merged
}
