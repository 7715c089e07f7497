package ast

import "strings"

// Null is the keyword NULL.
type Null struct{ Pos }

// Bool is TRUE or FALSE.
type Bool struct {
	Pos
	Value bool `d:"1"`
}

// Number is the text of a numeric constant. As in PostgreSQL, a minus sign before the digits is part of it.
type Number struct {
	Pos
	Text string `d:"1"`
}

// IsInteger reports whether the constant has neither a decimal point nor an exponent. The binder chooses the type by its value:
// int4, int8 or numeric.
func (n *Number) IsInteger() bool { return !strings.ContainsAny(n.Text, ".eE") }

// String is a string constant. Value is decoded.
type String struct {
	Pos
	Value string `d:"1"`
}

// BitString is B'0101' or, if Hex is set, X'1FF'. Digits has no prefix.
type BitString struct {
	Pos
	Digits string `d:"1"`
	Hex    bool   `d:"2"`
}

// Param is $1, $2, ...
type Param struct {
	Pos
	Number int `d:"1"`
}

// Default is the keyword DEFAULT as a value in INSERT and UPDATE.
type Default struct {
	Pos
	// Only COPY sets If and Else. The column then gets its default if If is true, and otherwise the value Else.
	If, Else Expr
}

func (*Null) exprNode()      {}
func (*Bool) exprNode()      {}
func (*Number) exprNode()    {}
func (*String) exprNode()    {}
func (*BitString) exprNode() {}
func (*Param) exprNode()     {}
func (*Default) exprNode()   {}
