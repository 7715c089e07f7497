package ast

// ArgMode is the mode of a function's parameter.
type ArgMode uint8

// The parameter modes.
const (
	ArgIn ArgMode = iota
	ArgOut
	ArgInOut
	ArgVariadic
	ArgTable // a column of RETURNS TABLE
)

// FuncArg is a parameter of a function.
type FuncArg struct {
	Pos
	Mode ArgMode
	// HasMode means that the mode is written.
	HasMode bool
	Name    string
	Type    *TypeName
	Default Expr
	// Sorted means that the parameter of an aggregate follows ORDER BY.
	Sorted bool
}

// CreateFunction is CREATE FUNCTION or PROCEDURE. The names of Options are language, volatility, strict, security, parallel,
// cost, rows and so on.
type CreateFunction struct {
	Pos
	Name      ObjectName
	Procedure bool
	OrReplace bool
	Args      []FuncArg
	Returns   *TypeName // nil for procedures, and for functions with OUT parameters or RETURNS TABLE
	Options   []Option
	// Settings are the SET and RESET clauses.
	Settings []*AlterSetting
	// Body is the string after AS. Return is the expression of RETURN expr. Atomic has the statements of BEGIN ATOMIC ... END,
	// and is nil in the other cases.
	Body string
	// BodyPos is the position of the contents of Body in the source text. It is NoPos if the string has escapes.
	BodyPos Pos
	Return  Expr
	Atomic  []Statement
}

// AlterFunction is ALTER FUNCTION with clauses of CREATE FUNCTION.
type AlterFunction struct {
	Pos
	Kind    ObjectKind
	Name    ObjectName
	Args    FuncArgs
	Options []Option
	// Settings are the SET and RESET clauses.
	Settings []*AlterSetting
}

// Call is CALL procedure(args).
type Call struct {
	Pos
	Func *FuncCall
}

// Do is DO 'code'.
type Do struct {
	Pos
	Language string
	Code     string
	// CodePos is the position of the contents of Code in the source text. It is NoPos if the string has escapes.
	CodePos Pos
}
