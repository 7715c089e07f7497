package ast

import "strings"

// Alias is the alias of a FROM item: AS name (columns). The zero value means that there is none.
type Alias struct {
	Pos
	Name    string `d:"1"`
	Columns []Name `d:"2"`
}

// TableRef is a relation in FROM, or the target of a DML statement.
type TableRef struct {
	Pos
	Name   ObjectName   `d:"1"`
	Only   bool         `d:"2"` // ONLY t, without its child tables
	Alias  Alias        `d:"3"`
	Sample *TableSample `d:"4"` // nil if there is none
	// Source identifies the relation in a stored tree. It is nil for a WITH query.
	Source *Source `d:"5"`
}

// TableSample is TABLESAMPLE method (args) [REPEATABLE (seed)].
type TableSample struct {
	Pos
	Method     ObjectName `d:"1"`
	Args       []Expr     `d:"2"`
	Repeatable Expr       `d:"3"`
}

// SubqueryTable is a query in FROM.
type SubqueryTable struct {
	Pos
	Query   *Select `d:"1"`
	Lateral bool    `d:"2"`
	Alias   Alias   `d:"3"`
}

// FuncTable is a set-returning function in FROM. ROWS FROM (...) has several functions, whose columns are put side by side.
type FuncTable struct {
	Pos
	Funcs      []FuncTableItem `d:"1"`
	RowsFrom   bool            `d:"2"`
	Ordinality bool            `d:"3"`
	Lateral    bool            `d:"4"`
	Alias      Alias           `d:"5"`
	// ColumnDefs is AS alias (name type, ...), for functions returning record.
	ColumnDefs []ColumnType `d:"6"`
}

// FuncTableItem is one function of a FuncTable. Func is a *FuncCall, or another expression that PostgreSQL accepts there
// (current_date, COALESCE, a cast).
type FuncTableItem struct {
	Func       Expr         `d:"1"`
	ColumnDefs []ColumnType `d:"2"`
	// Source has the names of the result's columns in a stored tree.
	Source *Source `d:"3"`
}

// ColumnType is a column name and its type.
type ColumnType struct {
	Pos
	Name      string     `d:"1"`
	Type      *TypeName  `d:"2"`
	Collation ObjectName `d:"3"`
}

// JoinKind is the kind of a Join.
type JoinKind uint8

// The join kinds.
const (
	InnerJoin JoinKind = iota
	LeftJoin
	RightJoin
	FullJoin
	CrossJoin
)

// Join is an explicit join. The items of a list with commas are separate items of FROM. For a CrossJoin or if Natural is set,
// neither Using nor On is set. Otherwise, exactly one of them is. A stored outer join without a condition joins all rows.
type Join struct {
	Pos
	Kind       JoinKind  `d:"1"`
	Natural    bool      `d:"2"`
	Left       TableExpr `d:"3"`
	Right      TableExpr `d:"4"`
	Using      []Name    `d:"5"`
	UsingAlias string    `d:"6"` // USING (...) AS name
	On         Expr      `d:"7"`
	// Alias is set for (a JOIN b ...) AS name.
	Alias   Alias `d:"8"`
	Implied `d:"65"`
}

// hiddenPrefix begins the names that occur only in stored trees. Users cannot write it.
const hiddenPrefix = "\x00"

// IsHidden reports whether a name occurs only in stored trees. Trees of version 1 have such names for joins.
func IsHidden(name string) bool { return strings.HasPrefix(name, hiddenPrefix) }

func (*TableRef) tableExprNode()      {}
func (*SubqueryTable) tableExprNode() {}
func (*FuncTable) tableExprNode()     {}
func (*Join) tableExprNode()          {}
