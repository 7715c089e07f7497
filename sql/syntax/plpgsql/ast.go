package plpgsql

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// Block is [DECLARE ...] BEGIN ... [EXCEPTION ...] END.
type Block struct {
	Label    string
	Declared []Variable
	Body     []Stmt
	Handlers []Handler
	Line     int
}

// Variable is a variable declaration.
type Variable struct {
	Name string
	Line int
	// Type is the text of the type. Record says that it is RECORD. LikeColumn and LikeRow are the parts of the name before %TYPE
	// and %ROWTYPE. ArrayOfLike means that the type is the array type of that one.
	Type                string
	Record              bool
	LikeColumn, LikeRow []string
	ArrayOfLike         bool
	Collation           ast.ObjectName
	Constant, NotNull   bool
	Default             *SQL
	// Cursor is the query of a bound cursor, nil for other variables.
	Cursor *Cursor
	// AliasFor is set for the declaration "name ALIAS FOR variable". It is the name of the existing variable.
	AliasFor string
}

// Handler is WHEN condition OR condition ... THEN. Codes are SQLSTATEs. A code that ends in 000 stands for its class, and the
// empty code for OTHERS.
type Handler struct {
	Codes []string
	Body  []Stmt
}

// SQL is an SQL statement. An expression e is represented by SELECT e.
type SQL struct {
	parser.Statement
	// Slot numbers the SQL statements of a routine from 0. The interpreter uses it as an index for their plans.
	Slot int
}

// Target is the target of an assignment: a variable or a part of one.
type Target struct {
	Variable string
	// Label is the block label that qualifies the variable, or "".
	Label string
	// Path has the field names and subscripts that lead to the part.
	Path []Step
}

// Step is .field or, with Index set, [index]. With Lower set, it is the slice [lower:index].
type Step struct {
	Field        string
	Lower, Index *SQL
}

// Into is INTO [STRICT] target, ...
type Into struct {
	Targets []Target
	Strict  bool
}

// Stmt is a statement. Line is the line on which it begins, counted from 1.
type Stmt interface{ Line() int }

type at int

// Line implements Stmt.
func (l at) Line() int { return int(l) }

// Statements.
type (
	// Assign is target := value.
	Assign struct {
		at
		Target Target
		Value  *SQL
	}
	// If is IF ... ELSIF ... ELSE. With ELSE it has one more branch than conditions.
	If struct {
		at
		Conds    []*SQL
		Branches [][]Stmt
	}
	// Case is CASE [Operand] WHEN .... If there is an operand, the conditions compare the variable CaseOperand with the values
	// after WHEN.
	Case struct {
		at
		Operand  *SQL
		Conds    []*SQL
		Branches [][]Stmt
		Else     []Stmt
		HasElse  bool
	}
	// Loop is LOOP, or WHILE Cond LOOP.
	Loop struct {
		at
		Label string
		Cond  *SQL
		Body  []Stmt
	}
	// ForRange is FOR v IN [REVERSE] From .. To [BY Step].
	ForRange struct {
		at
		Label          string
		Variable       string
		Reverse        bool
		From, To, Step *SQL
		Body           []Stmt
	}
	// ForRows is FOR targets IN query, or IN EXECUTE text.
	ForRows struct {
		at
		Label   string
		Targets []Target
		Query   Rows
		Body    []Stmt
	}
	// ForEach is FOREACH targets [SLICE n] IN ARRAY value.
	ForEach struct {
		at
		Label   string
		Targets []Target
		Slice   int
		Array   *SQL
		Body    []Stmt
	}
	// Exit is EXIT or CONTINUE.
	Exit struct {
		at
		Continue bool
		Label    string
		When     *SQL
	}
	// Return is RETURN [value] or, with Next set, RETURN NEXT.
	Return struct {
		at
		Value *SQL
		Next  bool
	}
	// ReturnQuery is RETURN QUERY.
	ReturnQuery struct {
		at
		Query Rows
	}
	// Raise is RAISE. Without arguments it raises the current error again.
	Raise struct {
		at
		Level string
		// Format has a % for each of Args. The statement can have a condition instead. Condition is then the SQLSTATE, and
		// Message is the condition's name.
		Format    string
		HasFormat bool
		Args      []*SQL
		Condition string
		Message   string
		Options   []RaiseOption
	}
	// Assert is ASSERT cond [, message].
	Assert struct {
		at
		Cond, Message *SQL
	}
	// Perform is PERFORM, a query whose result is discarded.
	Perform struct {
		at
		Query *SQL
	}
	// Execute is an SQL statement, or EXECUTE with the text of one.
	Execute struct {
		at
		Statement Rows
		Into      *Into
	}
	// GetDiagnostics is GET [STACKED] DIAGNOSTICS.
	GetDiagnostics struct {
		at
		Stacked bool
		Items   []Diagnostic
	}
	// EndTransaction is COMMIT or ROLLBACK [AND CHAIN].
	EndTransaction struct {
		at
		Commit, Chain bool
	}
	// Nested is a block that is used as a statement.
	Nested struct {
		at
		Block *Block
	}
)

// CaseOperand is the variable that holds the operand of a CASE.
const CaseOperand = "case operand"

// Rows is a statement that returns rows: either Static, or the text that the expression Dynamic returns, with Using as
// parameters.
type Rows struct {
	Static  *SQL
	Dynamic *SQL
	Using   []*SQL
}

// RaiseOption is an option of RAISE ... USING.
type RaiseOption struct {
	Name  string
	Value *SQL
}

// Diagnostic is target := item in GET DIAGNOSTICS.
type Diagnostic struct {
	Target Target
	Item   string
}
