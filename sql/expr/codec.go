package expr

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/types"
)

// This is the format of an expression that another node evaluates. Each expression begins with the number of its kind, and its
// fields follow. A type is its OID and modifier. A function or an operator is its name and the OIDs of its declared argument
// types. Integers are varints. Strings and values follow their lengths.
//
//	constant    1 type null value      case        7 type operand whens (condition result)* else
//	column      2 type ordinal         operand     8 type
//	call        3 type fn args         coalesce    9 type args
//	operator    4 type op args         greatest   10 type flag args
//	bool        5 kind args            nullif     11 comparison
//	cast        6 type flags argument  is null    12 flag argument
//	is truth   13 truth flag argument  distinct   14 flag comparison
//	in list    15 flags type values argument
//	= any      16 flag op left right   array      17 type flag elements
//	in ASCII   18 call
//
// Parameters, outer references and subqueries cannot be encoded. The sender replaces them by their values first. The other node has
// neither the session nor its catalog. So functions that ask the session, and the names of objects (regclass, regconfig and the
// like), cannot be encoded either. This includes calls such as to_tsvector('english', body).
const (
	codeConst byte = iota + 1
	codeColumn
	codeCall
	codeOperator
	codeBool
	codeCast
	codeCase
	codeCaseOperand
	codeCoalesce
	codeMinMax
	codeNullIf
	codeIsNull
	codeIsTruth
	codeIsDistinct
	codeInList
	codeScalarArray
	codeArray
	codeVariant
)

// Encoder appends encoded expressions to Buf. It clears OK if it reaches something that cannot be encoded.
type Encoder struct {
	Buf []byte
	OK  bool
	r   *Registry
}

// NewEncoder returns an encoder for the functions of a registry.
func NewEncoder(r *Registry) *Encoder { return &Encoder{r: r, OK: true} }

// Int appends an integer.
func (w *Encoder) Int(n int) { w.Buf = binary.AppendVarint(w.Buf, int64(n)) }

// Bool appends a flag.
func (w *Encoder) Bool(b bool) { w.Buf = append(w.Buf, byte(b2i(b))) }

// Bytes appends a byte string.
func (w *Encoder) Bytes(b []byte) {
	w.Buf = append(binary.AppendUvarint(w.Buf, uint64(len(b))), b...)
}

// Type appends a type. Only built-in types that need no catalog can be encoded.
func (w *Encoder) Type(t *types.T) {
	if t == nil || needsCatalog(t) {
		w.OK = false
		return
	}
	w.Int(int(t.OID))
	w.Int(int(t.Typmod))
}

// needsCatalog reports whether reading or printing a value of a type may need the catalog. A record can have fields of any type.
func needsCatalog(t *types.T) bool {
	return types.ByOID(t.OID) == nil || t.Family == types.FamRecord || t.IsReg() || t.HasConstraints() || t.Elem != nil && needsCatalog(t.Elem)
}

func (w *Encoder) datum(t *types.T, d types.Datum) {
	w.Bool(d.IsNull())
	if !d.IsNull() && w.OK {
		b := types.AppendBinary(nil, t, d)
		if t.Elem != nil && t.Elem.Category == types.CatString {
			_, err := types.ParseBinary(t.WithTypmod(-1), b, types.DefaultSettings())
			w.OK = err == nil // arrays of sort keys cannot be decoded
		}
		w.Bytes(b)
	}
}

// Exprs appends a list of expressions.
func (w *Encoder) Exprs(es []Expr) {
	w.Int(len(es))
	for _, e := range es {
		w.Expr(e)
	}
}

func (w *Encoder) optional(e Expr) {
	w.Bool(e != nil)
	if e != nil {
		w.Expr(e)
	}
}

func (w *Encoder) op(o *Operator) {
	if o == nil || w.r.operator(o.Name, oidOf(o.Left), o.Right.OID) != o {
		w.OK = false
		return
	}
	w.Bytes([]byte(o.Name))
	w.Int(int(oidOf(o.Left)))
	w.Int(int(o.Right.OID))
}

func oidOf(t *types.T) types.OID {
	if t == nil {
		return 0
	}
	return t.OID
}

// operator finds an operator by its declared types.
func (r *Registry) operator(name string, left, right types.OID) *Operator {
	for _, o := range r.operators[name] {
		if o.Takes(left, right) {
			return o
		}
	}
	for _, ext := range r.Extensions {
		if o := ext.operator(name, left, right); o != nil {
			return o
		}
	}
	return nil
}

// function finds a function by its declared types.
func (r *Registry) function(name string, args []types.OID) *Function {
	for _, f := range r.functions[name] {
		if slices.EqualFunc(f.Args, args, func(t *types.T, id types.OID) bool { return t.OID == id }) {
			return f
		}
	}
	for _, ext := range r.Extensions {
		if f := ext.function(name, args); f != nil {
			return f
		}
	}
	return nil
}

// Call appends a call of a function or aggregate with its arguments.
func (w *Encoder) Call(c *Call) {
	if c.Fn.AsksSession || c.Fn.Volatility == Volatile || c.Fn.Volatility == Stable && !c.Fn.SettingsOnly {
		w.OK = false
		return
	}
	if c.Fn.Variants.general != nil {
		general := *c
		general.Fn = c.Fn.Variants.general
		if o := c.Op; o != nil {
			general.Op = w.r.operator(o.Name, oidOf(o.Left), o.Right.OID)
		}
		w.Buf, c = append(w.Buf, codeVariant, byte(slices.Index(general.Fn.Variants.of[:], c.Fn))), &general
	}
	if c.Op != nil {
		w.Buf = append(w.Buf, codeOperator)
		w.Type(c.T)
		w.op(c.Op)
		w.OK = w.OK && c.Op.Fn == c.Fn
		w.Exprs(c.Args)
		return
	}
	w.Buf = append(w.Buf, codeCall)
	w.Type(c.T)
	w.Bytes([]byte(c.Fn.Name))
	w.Int(len(c.Fn.Args))
	oids := make([]types.OID, len(c.Fn.Args))
	for i, a := range c.Fn.Args {
		oids[i] = a.OID
		w.Int(int(a.OID))
	}
	w.OK = w.OK && !c.Variadic && w.r.function(c.Fn.Name, oids) == c.Fn
	w.Exprs(c.Args)
}

// Expr appends an expression.
func (w *Encoder) Expr(e Expr) {
	if !w.OK {
		return
	}
	switch e := e.(type) {
	case *Const:
		w.Buf = append(w.Buf, codeConst)
		w.Type(e.T)
		w.datum(e.T, e.Value)
	case *ColumnRef:
		w.Buf = append(w.Buf, codeColumn)
		w.Type(e.T)
		w.Int(e.Ordinal)
	case *Call:
		if e.Fn.Kind != ScalarFunction {
			w.OK = false
			return
		}
		w.Call(e)
	case *BoolOp:
		w.Buf = append(w.Buf, codeBool, byte(e.Op))
		w.Exprs(e.Args)
	case *Cast:
		w.Buf = append(w.Buf, codeCast)
		w.Type(e.T)
		w.Bool(e.Implicit)
		w.Bool(e.explicit)
		w.Bool(e.fn != nil)
		w.Expr(e.Arg)
	case *Case:
		w.Buf = append(w.Buf, codeCase)
		w.Type(e.T)
		w.optional(e.Operand)
		w.Int(len(e.Whens))
		for _, a := range e.Whens {
			w.Expr(a.Cond)
			w.Expr(a.Result)
		}
		w.optional(e.Else)
	case *CaseOperand:
		w.Buf = append(w.Buf, codeCaseOperand)
		w.Type(e.T)
	case *Coalesce:
		w.Buf = append(w.Buf, codeCoalesce)
		w.Type(e.T)
		w.Exprs(e.Args)
	case *MinMax:
		w.Buf = append(w.Buf, codeMinMax)
		w.Type(e.T)
		w.Bool(e.Greatest)
		w.Exprs(e.Args)
	case *NullIf:
		w.OK = w.OK && e.Test == nil
		w.Buf = append(w.Buf, codeNullIf)
		w.Expr(e.Eq)
	case *IsNull:
		w.Buf = append(w.Buf, codeIsNull)
		w.Bool(e.Not)
		w.Expr(e.Arg)
	case *IsTruth:
		w.Buf = append(w.Buf, codeIsTruth, byte(e.Want))
		w.Bool(e.Not)
		w.Expr(e.Arg)
	case *IsDistinct:
		w.Buf = append(w.Buf, codeIsDistinct)
		w.Bool(e.Not)
		w.Expr(e.Eq)
	case *InList:
		w.Buf = append(w.Buf, codeInList)
		w.Bool(e.Not)
		w.Bool(e.HasNull)
		t := e.ElemT
		if t == nil {
			t = e.Arg.Type()
		}
		w.Type(t)
		w.Int(len(e.List))
		for _, d := range e.List {
			w.datum(t, d)
		}
		w.Expr(e.Arg)
	case *ScalarArray:
		w.Buf = append(w.Buf, codeScalarArray)
		w.Bool(e.All)
		w.op(e.Op)
		w.OK = w.OK && e.Op.Fn.Volatility == Immutable
		w.Expr(e.Left)
		w.Expr(e.Right)
	case *ArrayExpr:
		w.Buf = append(w.Buf, codeArray)
		w.Type(e.T)
		w.Bool(e.Nested)
		w.Exprs(e.Elems)
	default:
		w.OK = false
	}
}

// ErrCode reports that the encoding of an expression is malformed.
var ErrCode = errors.New("expr: malformed expression")

// Decoder reads the output of an Encoder. After an error, which Err returns, its methods return zero values.
type Decoder struct {
	in    unpack.Reader
	r     *Registry
	s     *types.Settings
	depth int
}

// NewDecoder returns a decoder. It uses the settings to read constants.
func NewDecoder(src []byte, r *Registry, s *types.Settings) *Decoder {
	return &Decoder{in: unpack.NewReader(src, ErrCode), r: r, s: s}
}

// SetSettings replaces the settings that were passed to NewDecoder. It is for messages that contain the settings themselves.
func (d *Decoder) SetSettings(s *types.Settings) { d.s = s }

// Err returns the first error. It returns ErrCode if there are bytes left.
func (d *Decoder) Err() error {
	if d.in.Len() > 0 {
		return ErrCode
	}
	return d.in.Err()
}

func (d *Decoder) byte() byte { return byte(d.in.Uint(1)) }

// More reports whether the message has further bytes.
func (d *Decoder) More() bool { return d.in.Len() > 0 }

// Version reads the version, which is the first byte of a message.
func (d *Decoder) Version() byte { return d.byte() }

// Bool reads a flag.
func (d *Decoder) Bool() bool { return d.byte() != 0 }

// Int reads an integer.
func (d *Decoder) Int() int { return int(d.in.Varint()) }

// Count reads the length of a list. It fails if the message has fewer bytes left than the list has elements.
func (d *Decoder) Count() int {
	n := d.Int()
	if n < 0 || n > d.in.Len() {
		d.in.Fail(ErrCode)
		return 0
	}
	return n
}

// Bytes reads a byte string, which aliases the message.
func (d *Decoder) Bytes() []byte { return d.in.Bytes() }

// Type reads a type.
func (d *Decoder) Type() *types.T {
	t := types.ByOID(types.OID(d.Int()))
	mod := d.Int()
	if t == nil {
		d.in.Fail(ErrCode)
		return types.Unknown
	}
	return t.WithTypmod(int32(mod))
}

func (d *Decoder) datum(t *types.T) types.Datum {
	if d.Bool() || d.in.Err() != nil {
		return types.Null
	}
	b := d.Bytes()
	if d.in.Err() != nil {
		return types.Null
	}
	if t.Category == types.CatString { // the text may be the sort key of a collation, which is not UTF-8
		return types.NewBytesOf(t.Family, b).Clone()
	}
	v, err := types.ParseBinary(t.WithTypmod(-1), b, d.s)
	d.in.Fail(err)
	return v.Clone()
}

// Exprs reads a list of expressions.
func (d *Decoder) Exprs() []Expr {
	n := d.Count()
	es := make([]Expr, n)
	for i := range es {
		es[i] = d.Expr()
	}
	return es
}

func (d *Decoder) optional() Expr {
	if !d.Bool() {
		return nil
	}
	return d.Expr()
}

func (d *Decoder) op() *Operator {
	name, left, right := string(d.Bytes()), types.OID(d.Int()), types.OID(d.Int())
	o := d.r.operator(name, left, right)
	if o == nil {
		d.in.Fail(ErrCode)
		return &Operator{Fn: &Function{}}
	}
	return o
}

// Call reads a call.
func (d *Decoder) Call() *Call {
	c, ok := d.any().(*Call)
	if !ok || d.in.Err() != nil {
		d.in.Fail(ErrCode)
		return &Call{Fn: &Function{}, T: types.Unknown}
	}
	return c
}

// maxDepth limits the nesting of a decoded expression.
const maxDepth = 1000

// Expr reads an expression.
func (d *Decoder) Expr() Expr {
	e := d.any()
	if c, ok := e.(*Call); ok && c.Fn.Kind != ScalarFunction {
		d.in.Fail(ErrCode)
	}
	return e
}

func (d *Decoder) any() Expr {
	d.depth++
	if d.depth > maxDepth {
		d.in.Fail(ErrCode)
	}
	defer func() { d.depth-- }()
	switch d.byte() {
	case codeConst:
		t := d.Type()
		return &Const{T: t, Value: d.datum(t)}
	case codeColumn:
		return &ColumnRef{T: d.Type(), Ordinal: d.Int()}
	case codeVariant:
		v := min(Variant(d.byte()), variantCount-1)
		return d.Call().In(v)
	case codeOperator:
		c := &Call{T: d.Type(), Op: d.op()}
		c.Fn, c.Args = c.Op.Fn, d.Exprs()
		return c
	case codeCall:
		c := &Call{T: d.Type()}
		name := string(d.Bytes())
		oids := make([]types.OID, d.Count())
		for i := range oids {
			oids[i] = types.OID(d.Int())
		}
		c.Fn = d.r.function(name, oids)
		if c.Fn == nil {
			d.in.Fail(ErrCode)
			c.Fn = &Function{}
		}
		c.Args = d.Exprs()
		return c
	case codeBool:
		return &BoolOp{Op: BoolOpKind(d.byte()), Args: d.Exprs()}
	case codeCast:
		c := &Cast{T: d.Type(), Implicit: d.Bool(), explicit: d.Bool()}
		convert := d.Bool()
		c.Arg = d.Expr()
		if convert && d.in.Err() == nil {
			c.fn, _, _ = types.FindCast(c.Arg.Type(), c.T)
			if c.fn == nil {
				d.in.Fail(ErrCode)
			}
		}
		return c
	case codeCase:
		c := &Case{T: d.Type(), Operand: d.optional()}
		c.Whens = make([]When, d.Count())
		for i := range c.Whens {
			c.Whens[i] = When{Cond: d.Expr(), Result: d.Expr()}
		}
		c.Else = d.optional()
		return c
	case codeCaseOperand:
		return &CaseOperand{T: d.Type()}
	case codeCoalesce:
		return &Coalesce{T: d.Type(), Args: d.Exprs()}
	case codeMinMax:
		return &MinMax{T: d.Type(), Greatest: d.Bool(), Args: d.Exprs()}
	case codeNullIf:
		if eq := d.Call(); len(eq.Args) == 2 {
			return &NullIf{Eq: eq}
		}
	case codeIsNull:
		return &IsNull{Not: d.Bool(), Arg: d.Expr()}
	case codeIsTruth:
		return &IsTruth{Want: Truth(d.byte()), Not: d.Bool(), Arg: d.Expr()}
	case codeIsDistinct:
		return &IsDistinct{Not: d.Bool(), Eq: d.Call()}
	case codeInList:
		not, hasNull, t := d.Bool(), d.Bool(), d.Type()
		list := make([]types.Datum, d.Count())
		for i := range list {
			list[i] = d.datum(t)
		}
		l := NewInList(d.Expr(), list, hasNull, not)
		l.ElemT = t
		return l
	case codeScalarArray:
		return &ScalarArray{All: d.Bool(), Op: d.op(), Left: d.Expr(), Right: d.Expr()}
	case codeArray:
		return &ArrayExpr{T: d.Type(), Nested: d.Bool(), Elems: d.Exprs()}
	}
	d.in.Fail(ErrCode)
	return NewNull()
}
