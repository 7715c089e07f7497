// Package jsonpath parses and prints the SQL/JSON path language of the type jsonpath. Package sql/expr/builtins evaluates paths.
//
// A path is a list of steps. The first step is the start: the document $, the current item @ of a filter, a literal, or an
// operator with its operands. Each further step is applied to the results of the previous one.
package jsonpath

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Path is a path expression.
type Path struct {
	Strict bool
	Root   *Node
}

// Node is a step of a path.
type Node struct {
	Op Op
	// Text is the name of a member or variable, a string, the digits of a number or the pattern of LikeRegex. For Datetime with
	// HasTemplate, it is the template.
	Text string
	// Args are the operands, the condition of a filter, or the numbers that a method gets.
	Args []*Node
	// Subscripts are set if Op is Index.
	Subscripts []Subscript
	// First and Last are the bounds of the levels that ** selects, if Op is Any. LastLevel means the deepest level.
	First, Last uint32
	// Flags are the flags of LikeRegex, in the order "ismxq".
	Flags       string
	HasTemplate bool
	Next        *Node
}

// Subscript is an index or, if To is set, a range of indexes.
type Subscript struct{ From, To *Node }

// LastLevel represents the level "last" of **.
const LastLevel = math.MaxUint32

// Op is the kind of a node.
type Op uint8

// Kinds of nodes.
const (
	Null Op = iota
	True
	False
	Number
	String
	Variable
	Root
	Current
	Last
	// Conditions.
	Or
	And
	Not
	IsUnknown
	Exists
	Equal
	NotEqual
	Less
	Greater
	LessOrEqual
	GreaterOrEqual
	StartsWith
	LikeRegex
	// Arithmetic.
	Add
	Sub
	Mul
	Div
	Mod
	Plus
	Minus
	// Accessors.
	Key
	AnyKey
	AnyArray
	Index
	Any
	Filter
	// Methods.
	Type
	Size
	Abs
	Floor
	Ceiling
	Double
	Datetime
	KeyValue
	Bigint
	Boolean
	Decimal
	Integer
	ToNumber
	ToString
	Date
	Time
	TimeTZ
	Timestamp
	TimestampTZ
)

var opNames = [...]string{
	Or: "||", And: "&&", Equal: "==", NotEqual: "!=", Less: "<", Greater: ">", LessOrEqual: "<=", GreaterOrEqual: ">=",
	StartsWith: "starts with", LikeRegex: "like_regex", Add: "+", Sub: "-", Mul: "*", Div: "/", Mod: "%", Plus: "+", Minus: "-",
	Type: "type", Size: "size", Abs: "abs", Floor: "floor", Ceiling: "ceiling", Double: "double", Datetime: "datetime", KeyValue: "keyvalue",
	Bigint: "bigint", Boolean: "boolean", Decimal: "decimal", Integer: "integer", ToNumber: "number", ToString: "string",
	Date: "date", Time: "time", TimeTZ: "time_tz", Timestamp: "timestamp", TimestampTZ: "timestamp_tz",
}

// String returns the operator's symbol or the method's name.
func (o Op) String() string { return opNames[o] }

// IsCondition reports whether the node is a condition. The value of a condition is true, false or unknown.
func (o Op) IsCondition() bool { return o >= Or && o <= LikeRegex }

// Unwraps reports whether lax mode applies the step to the elements of an array instead of the array.
func (o Op) Unwraps() bool { return o == Key || o == AnyKey || o == Filter || o >= Abs }

func (o Op) priority() int {
	switch o {
	case Or:
		return 0
	case And:
		return 1
	case Equal, NotEqual, Less, Greater, LessOrEqual, GreaterOrEqual, StartsWith:
		return 2
	case Add, Sub:
		return 3
	case Mul, Div, Mod:
		return 4
	case Plus, Minus:
		return 5
	}
	return 6
}

// String returns the path in PostgreSQL's format.
func (p *Path) String() string {
	var b strings.Builder
	if p.Strict {
		b.WriteString("strict ")
	}
	p.Root.print(&b, false, true)
	return b.String()
}

// quote writes a string as a JSON string.
func quote(b *strings.Builder, s string) {
	b.WriteByte('"')
	for i := range len(s) {
		c := s[i]
		if k := strings.IndexByte("\b\f\n\r\t\"\\", c); k >= 0 {
			b.WriteByte('\\')
			b.WriteByte("bfnrt\"\\"[k])
		} else if c < ' ' {
			fmt.Fprintf(b, "\\u%04x", c)
		} else {
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
}

func (n *Node) operand(b *strings.Builder, i int) {
	a := n.Args[i]
	a.print(b, false, a.Op.priority() <= n.Op.priority())
}

func (n *Node) print(b *strings.Builder, accessor, brackets bool) {
	open, close := "", ""
	if brackets {
		open, close = "(", ")"
	}
	dot := ""
	if accessor {
		dot = "."
	}
	switch n.Op {
	case Null:
		b.WriteString("null")
	case True:
		b.WriteString("true")
	case False:
		b.WriteString("false")
	case Number:
		if n.Next != nil {
			b.WriteString("(" + n.Text + ")")
		} else {
			b.WriteString(n.Text)
		}
	case String:
		quote(b, n.Text)
	case Variable:
		b.WriteByte('$')
		quote(b, n.Text)
	case Root:
		b.WriteByte('$')
	case Current:
		b.WriteByte('@')
	case Last:
		b.WriteString("last")
	case Not:
		b.WriteString("!(")
		n.Args[0].print(b, false, false)
		b.WriteByte(')')
	case IsUnknown:
		b.WriteByte('(')
		n.Args[0].print(b, false, false)
		b.WriteString(") is unknown")
	case Exists:
		b.WriteString("exists (")
		n.Args[0].print(b, false, false)
		b.WriteByte(')')
	case LikeRegex:
		b.WriteString(open)
		n.operand(b, 0)
		b.WriteString(" like_regex ")
		quote(b, n.Text)
		if n.Flags != "" {
			b.WriteString(` flag "` + n.Flags + `"`)
		}
		b.WriteString(close)
	case Plus, Minus:
		b.WriteString(open + n.Op.String())
		n.operand(b, 0)
		b.WriteString(close)
	case Key:
		b.WriteString(dot)
		quote(b, n.Text)
	case AnyKey:
		b.WriteString(dot + "*")
	case AnyArray:
		b.WriteString("[*]")
	case Index:
		b.WriteByte('[')
		for i, s := range n.Subscripts {
			if i > 0 {
				b.WriteByte(',')
			}
			s.From.print(b, false, false)
			if s.To != nil {
				b.WriteString(" to ")
				s.To.print(b, false, false)
			}
		}
		b.WriteByte(']')
	case Any:
		b.WriteString(dot + "**")
		switch {
		case n.First == 0 && n.Last == LastLevel:
		case n.First == n.Last:
			b.WriteString("{" + level(n.First) + "}")
		default:
			b.WriteString("{" + level(n.First) + " to " + level(n.Last) + "}")
		}
	case Filter:
		b.WriteString("?(")
		n.Args[0].print(b, false, false)
		b.WriteByte(')')
	case Datetime:
		b.WriteString(".datetime(")
		if n.HasTemplate {
			quote(b, n.Text)
		}
		b.WriteByte(')')
	case Type, Size, Abs, Floor, Ceiling, Double, KeyValue, Bigint, Boolean, Decimal, Integer, ToNumber, ToString, Date, Time, TimeTZ, Timestamp, TimestampTZ:
		b.WriteString("." + n.Op.String() + "(")
		for i, a := range n.Args {
			if i > 0 {
				b.WriteByte(',')
			}
			b.WriteString(a.Text)
		}
		b.WriteByte(')')
	default:
		b.WriteString(open)
		n.operand(b, 0)
		b.WriteString(" " + n.Op.String() + " ")
		n.operand(b, 1)
		b.WriteString(close)
	}
	if n.Next != nil {
		n.Next.print(b, true, true)
	}
}

func level(n uint32) string {
	if n == LastLevel {
		return "last"
	}
	return strconv.FormatUint(uint64(n), 10)
}
