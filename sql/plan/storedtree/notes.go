package storedtree

import (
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
	// Merged has the join columns of each NATURAL JOIN.
	Merged map[*ast.Join][]ast.Name
	// meanings has the call that (x).f stands for, and the field or cast that f(x) stands for.
	meanings map[ast.Expr]ast.Expr
	// SharedItems has the positions of the items of IN that have a common type. lists has the parts that are bound separately.
	SharedItems map[*ast.In][]int
	lists       map[*ast.In][]listPart
	// names has the name of each result column without an alias.
	names map[*ast.Target]string
	// Fields has the type of the parameter whose fields a star stands for.
	Fields map[*ast.Star]*types.T
	// Results has the name and the columns of each function in FROM.
	Results map[*ast.FuncTableItem]ast.Source
	// Widths has the number of columns that a query provides for the target of an INSERT.
	Widths map[*ast.TableRef]int
	// Versions has the rows old and new that a RETURNING list uses, by its first item.
	Versions map[*ast.Target][]*ast.RowVersion
}

// NotedColumn is a column of a FROM item, with the names that the query gives them. Item is empty for a column that a join has
// merged from both sides.
type NotedColumn struct {
	Item, Name string
	// From is the FROM item, which can be a join, and Place is the position of the column in it. From is nil if it is not known.
	From  ast.TableExpr
	Place int
	T     *types.T
	ID    plan.ColID
	// Attribute identifies a column in the result of a function, or in the row old or new. It is nil for other columns.
	Attribute *ast.Attribute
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

// NewNotes returns empty notes.
func NewNotes() *Notes {
	return &Notes{
		Exprs: map[ast.Expr]expr.Expr{}, Calls: map[*ast.FuncCall]*expr.Call{},
		Columns: map[ast.Expr][]NotedColumn{}, Relations: map[*ast.TableRef]catalog.Relation{},
		Rows: map[ast.Expr]NotedColumn{}, meanings: map[ast.Expr]ast.Expr{}, Fields: map[*ast.Star]*types.T{},
		Results: map[*ast.FuncTableItem]ast.Source{}, Widths: map[*ast.TableRef]int{},
		Merged: map[*ast.Join][]ast.Name{}, Items: map[ast.TableExpr]*NotedItem{}, casts: map[expr.Expr]*ast.Cast{},
		Operators: map[ast.OID]*expr.Operator{}, Versions: map[*ast.Target][]*ast.RowVersion{}, names: map[*ast.Target]string{},
		SharedItems: map[*ast.In][]int{}, lists: map[*ast.In][]listPart{},
	}
}

// The following methods do nothing if n is nil.

// NoteRelation records the relation of a FROM item or a target.
func (n *Notes) NoteRelation(te *ast.TableRef, rel catalog.Relation) {
	if n != nil {
		n.Relations[te] = rel
	}
}

// NoteRow records the FROM item of a reference to a whole row.
func (n *Notes) NoteRow(e ast.Expr, item string, from ast.TableExpr) {
	if n != nil {
		n.Rows[e] = NotedColumn{Item: item, From: from}
	}
}

// NoteName records the name of a result column without an alias.
func (n *Notes) NoteName(t *ast.Target, name string) {
	if n != nil {
		n.names[t] = name
	}
}

// NoteSharedItems records the items of IN that have a common type.
func (n *Notes) NoteSharedItems(e *ast.In, items []int) {
	if n != nil {
		n.SharedItems[e] = items
	}
}

// NoteMeaning records that an expression is another notation for meant.
func (n *Notes) NoteMeaning(e, meant ast.Expr) {
	if n != nil {
		n.meanings[e] = meant
	}
}

// NoteCall records the call of an aggregate, window or set-returning function.
func (n *Notes) NoteCall(e *ast.FuncCall, c *expr.Call) {
	if n != nil {
		n.Calls[e] = c
	}
}
