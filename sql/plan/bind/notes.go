package bind

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Notes records what the nodes of a syntax tree were bound to. Package deparse needs it to print a statement with all names
// resolved. It cannot use the logical plan, which no longer has the form of the statement.
type Notes struct {
	// Exprs has the bound form of each expression, before any conversion to the type that the context requires.
	Exprs map[ast.Expr]expr.Expr
	// Calls has the calls of aggregate, window and set-returning functions. Exprs only has a reference to their result.
	Calls map[*ast.FuncCall]*expr.Call
	// Columns has the columns that each star stands for, and the single column of each column reference.
	Columns map[ast.Expr][]NotedColumn
	// Rows has the FROM item of each reference to a whole row.
	Rows map[ast.Expr]NotedColumn
	// Relations has the relations that FROM items and targets refer to. It has no entries for WITH queries.
	Relations map[*ast.TableRef]catalog.Relation
	// Items has the columns of each FROM item, including those of joins.
	Items map[ast.TableExpr]*NotedItem
	// Operators has the user-defined operators that nodes apply without naming them (see ast.Implied).
	Operators map[ast.OID]*expr.Operator
	// casts has the user-defined casts that the statement does not write, by the expressions that they convert.
	casts map[expr.Expr]*ast.Cast
	// merged has the join columns of each NATURAL JOIN.
	merged map[*ast.Join][]ast.Name
	// meanings has the call that (x).f stands for, and the field or cast that f(x) stands for.
	meanings map[ast.Expr]ast.Expr
	// fields has the type of the parameter whose fields a star stands for.
	fields map[*ast.Star]*types.T
	// results has the columns of each function in FROM.
	results map[*ast.FuncTableItem][]nsCol
	// widths has the number of columns that a query provides for the target of an INSERT.
	widths map[*ast.TableRef]int
	// versions has the rows old and new that a RETURNING list uses, by its first item.
	versions map[*ast.Target][]*ast.RowVersion
}

// NotedColumn is a column of a FROM item, with the names that the query gives them. Item is empty for a column that a join has
// merged from both sides.
type NotedColumn struct {
	Item, Name string
	// From is the FROM item, which can be a join, and Place is the position of the column in it. From is nil if it is not known.
	From  ast.TableExpr
	Place int
	T     *types.T
	id    plan.ColID
	// attribute identifies a column in the result of a function, or in the row old or new. It is nil for other columns.
	attribute *ast.Attribute
}

// NotedItem has the names of a FROM item's columns, without hidden ones.
type NotedItem struct {
	// Columns has the present names, and Labels those that a stored query uses. A column has no label if it is newer than the
	// query.
	Columns, Labels []string
	// Aliased is the number of columns of a join that have their name from its list of aliases.
	Aliased int
	// Computes means that a join has merged columns whose values are neither those of the left nor those of the right side.
	Computes bool
}

// NewNotes returns empty notes, for Context.Notes.
func NewNotes() *Notes {
	return &Notes{
		Exprs: map[ast.Expr]expr.Expr{}, Calls: map[*ast.FuncCall]*expr.Call{},
		Columns: map[ast.Expr][]NotedColumn{}, Relations: map[*ast.TableRef]catalog.Relation{},
		Rows: map[ast.Expr]NotedColumn{}, meanings: map[ast.Expr]ast.Expr{}, fields: map[*ast.Star]*types.T{},
		results: map[*ast.FuncTableItem][]nsCol{}, widths: map[*ast.TableRef]int{},
		merged: map[*ast.Join][]ast.Name{}, Items: map[ast.TableExpr]*NotedItem{}, casts: map[expr.Expr]*ast.Cast{},
		Operators: map[ast.OID]*expr.Operator{}, versions: map[*ast.Target][]*ast.RowVersion{},
	}
}

// noteExpr records what an expression was bound to.
func (b *binder) noteExpr(e ast.Expr, x expr.Expr) {
	n := b.pc.Notes
	n.Exprs[e] = x
	_, column := e.(*ast.ColumnRef)
	if f, ok := e.(*ast.Field); ok {
		_, column = n.Rows[f.X] // the field of a whole row is a column
	}
	if ref, ok := x.(*expr.ColumnRef); ok && column {
		n.Columns[e] = []NotedColumn{b.named(plan.ColID(ref.Ordinal))}
	}
}

// noteStar records the columns that a star stands for.
func (b *binder) noteStar(s *ast.Star, cols []nsCol) {
	if b.pc.Notes == nil {
		return
	}
	if len(s.Parts) > 0 { // ROW(t.*) is printed like a whole row
		if it, err := b.starItem(s); err == nil {
			b.noteRow(s, it)
		}
	}
	var out []NotedColumn
	for _, c := range cols {
		out = append(out, b.named(c.id))
	}
	b.pc.Notes.Columns[s] = out
}

// noteItem records the columns of a FROM item.
func (b *binder) noteItem(te ast.TableExpr, it *nsItem) {
	if b.pc.Notes == nil {
		return
	}
	it.te = te
	n := &NotedItem{Computes: it.computes}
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

// noteRow records the FROM item of a reference to a whole row.
func (b *binder) noteRow(e ast.Expr, it *nsItem) {
	if b.pc.Notes != nil {
		b.pc.Notes.Rows[e] = NotedColumn{Item: it.name, From: it.te}
	}
}

// noteResult records the columns of a function in FROM.
func (b *binder) noteResult(f *ast.FuncTableItem, cols []nsCol) {
	if b.pc.Notes != nil {
		b.pc.Notes.results[f] = slices.Clone(cols)
	}
}

// noteMeaning records that an expression is another notation for meant.
func (b *binder) noteMeaning(e, meant ast.Expr) {
	if b.pc.Notes != nil {
		b.pc.Notes.meanings[e] = meant
	}
}

// noteCall records the call of an aggregate, window or set-returning function.
func (b *binder) noteCall(e *ast.FuncCall, c *expr.Call) {
	if b.pc.Notes != nil {
		b.pc.Notes.Calls[e] = c
	}
}

// named returns the names of a column in the current query. Item is also empty for a column of an outer query if an inner item
// has the same name as the column's item.
func (b *binder) named(id plan.ColID) NotedColumn {
	merged := NotedColumn{Name: b.md.Columns[id].Name, T: b.md.Columns[id].T, id: id}
	var inner []string
	for l := b.level; l != nil; l = l.parent {
		items := l.items
		for _, it := range items {
			if c := &b.md.Columns[id]; c.Ord < 0 && c.Rel != nil && c.Rel == it.rel { // a system column
				return NotedColumn{Item: it.name, Name: c.Name, From: it.te, Place: math.MaxInt, T: c.T, id: id}
			}
			place := 0
			for _, c := range it.cols {
				if c.id == id {
					noted := NotedColumn{Name: c.name, From: it.te, Place: place, T: merged.T, id: id}
					if c.rowType != 0 {
						noted.attribute = &ast.Attribute{Type: ast.OID(c.rowType), Num: c.num}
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

// resolveType adds the OID and the schema to the name of a user-defined type.
func resolveType(n *ast.TypeName, t *types.T) {
	if len(n.ArrayBounds) > 0 {
		t = t.Elem
	}
	if types.ByOID(t.OID) != nil && types.OfExtension(t) == "" && t.Schema == "" {
		return
	}
	n.OID = ast.OID(t.OID)
	if n.Name.Schema == "" && t.Schema != "" {
		n.Name.Schema = t.Schema
	}
}
