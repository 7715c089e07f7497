package plan

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// StatementKind says what kind of statement a plan runs, which also determines the command tag.
type StatementKind uint8

// The kinds.
const (
	KindSelect StatementKind = iota
	KindInsert
	KindUpdate
	KindDelete
	KindMerge
)

// Logical is a bound statement.
type Logical struct {
	Kind StatementKind
	Meta *Metadata
	// Root produces OutCols in any order, and possibly more columns.
	Root    Node
	OutCols []ColID
	// Result describes the columns that the client sees. It is nil if the statement returns no rows.
	Result []ResultColumn
	// Cursor says that the statement is the query of a cursor, whose reader may stop early.
	Cursor bool
	// CurrentRows are the tables whose row keys are at the end of OutCols. It is set for the query of a cursor.
	CurrentRows []catalog.ID
	// Reversible says that PostgreSQL could read the result backwards. A cursor for the query then has SCROLL by default.
	Reversible bool
	// Params are the types of the parameters.
	Params []*types.T
	// Relations are all relations that the statement depends on, including views.
	Relations []catalog.Relation
	// CallsMayWrite says that the statement calls user-defined functions that may write. The statement must not see their writes.
	CallsMayWrite bool
	// Uses are the user-defined functions and types, and the primary keys, that the statement depends on.
	Uses []catalog.ID
	// ReadOnly says that the statement neither writes nor locks.
	ReadOnly bool
	// AsOf is the expression of AS OF SYSTEM TIME, and AsOfClause its syntax tree. The statement may run only in a transaction that was opened
	// for this tree. It would otherwise read at another time.
	AsOf       expr.Expr
	AsOfClause ast.Expr
}

// ResultColumn describes a result column, as in the protocol's RowDescription message.
type ResultColumn struct {
	Name string
	T    *types.T
	// Table and Num are set if the result column is a table column.
	Table catalog.ID
	Num   catalog.AttNum
	// Collation is the column's collation, or 0 for that of its type. NoCollation says that none could be determined.
	Collation   catalog.ID
	NoCollation bool
}
