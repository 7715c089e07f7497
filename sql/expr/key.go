package expr

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// Key returns a string that identifies an expression by structure, types and values. Two expressions have the same key if,
// and only if, they are the same. Constants have a length in the key, so that their bytes cannot look like another part of it.
func Key(e Expr) string {
	var b strings.Builder
	writeKey(&b, e)
	return b.String()
}

func writeKey(b *strings.Builder, e Expr) {
	if cast, ok := e.(*Cast); ok && cast.Column != nil {
		e = cast.Column
	}
	e.WriteOwnKey(b)
	b.WriteByte('(')
	for _, c := range e.Children() {
		writeKey(b, c)
	}
	b.WriteByte(')')
}

// constKeyBytesMax is the length above which a key has the hash of a constant instead of its value.
const constKeyBytesMax = 256

// writeTypeKey writes a type. The OID of an anonymous record does not tell the names of its fields, which functions such as to_json use.
func writeTypeKey(b *strings.Builder, t *types.T) {
	fmt.Fprintf(b, "%d.%d", t.OID, t.Typmod)
	if t.OID == types.OIDRecord {
		for _, f := range t.Fields {
			fmt.Fprintf(b, "%q", f.Name)
		}
	}
}

// writeConstKey writes the type and the value of a constant.
func writeConstKey(b *strings.Builder, t *types.T, d types.Datum) {
	b.WriteByte('#')
	writeTypeKey(b, t)
	if t.Elem != nil && t.Elem.OID == types.OIDRecord || t.OID == types.OIDRecord {
		t = types.ByOID(t.OID) // without known fields, so that the form has their names and types
	}
	if form := types.AppendNullable(nil, t, d); len(form) > constKeyBytesMax { // an expression can use one constant many times
		fmt.Fprintf(b, "=%x", sha256.Sum256(form))
	} else {
		fmt.Fprintf(b, ":%d:%s", len(form), form)
	}
}

// writeFunctionKey writes the function of a call.
func writeFunctionKey(b *strings.Builder, f *Function, collation types.OID) {
	if f.Routine != nil || f.Extension != "" && f.OID != 0 { // each call of such a function may have its own Function
		fmt.Fprintf(b, "%s%d.%d", f.Name, f.OID, collation)
	} else {
		fmt.Fprintf(b, "%s%p", f.Name, f)
	}
}

// WriteOwnKey implements Expr.
func (e *Const) WriteOwnKey(b *strings.Builder) { writeConstKey(b, e.T, e.Value) }

// WriteOwnKey implements Expr.
func (e *ColumnRef) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "@%d", e.Ordinal) }

// WriteOwnKey implements Expr.
func (e *OuterRef) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "^%d.%d", e.Level, e.Ordinal) }

// WriteOwnKey implements Expr.
func (e *Param) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "$%d", e.N) }

// WriteOwnKey implements Expr.
func (e *Call) WriteOwnKey(b *strings.Builder) {
	writeFunctionKey(b, e.Fn, e.Collation)
	if e.Variadic {
		b.WriteByte('V')
	}
}

// WriteOwnKey implements Expr.
func (e *Cast) WriteOwnKey(b *strings.Builder) {
	b.WriteString("::")
	writeTypeKey(b, e.T)
	if e.explicit && e.T.ContainsFunc(hasLengthLimit) { // an explicit cast cuts a long value, and an assignment refuses it
		b.WriteByte('E')
	}
	if e.Collation != 0 {
		fmt.Fprintf(b, "C%d", e.Collation)
	}
}

func hasLengthLimit(t *types.T) bool {
	return t.Typmod >= 0 && (t.Category == types.CatString || t.Category == types.CatBitString)
}

// WriteOwnKey implements Expr.
func (e *BoolOp) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "B%d", e.Op) }

// WriteOwnKey implements Expr.
func (e *IsNull) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "N%v", e.Not) }

// WriteOwnKey implements Expr.
func (e *IsTruth) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "T%d%v", e.Want, e.Not) }

// WriteOwnKey implements Expr.
func (e *IsDistinct) WriteOwnKey(b *strings.Builder) {
	fmt.Fprintf(b, "D%v", e.Not)
	e.Eq.WriteOwnKey(b)
}

// WriteOwnKey implements Expr.
func (e *NullIf) WriteOwnKey(b *strings.Builder) {
	b.WriteString("U")
	e.Eq.WriteOwnKey(b)
	if e.Test != nil {
		writeKey(b, e.Test)
	}
}

// WriteOwnKey implements Expr.
func (e *InList) WriteOwnKey(b *strings.Builder) {
	fmt.Fprintf(b, "I%v%v", e.Not, e.HasNull)
	for _, d := range e.List {
		writeConstKey(b, e.ElemT, d)
	}
}

// WriteOwnKey implements Expr.
func (e *ScalarArray) WriteOwnKey(b *strings.Builder) {
	if e.Op.UserDefined { // each use of a user-defined operator has its own Operator
		fmt.Fprintf(b, "A%d%v%d", e.Op.OID, e.All, e.Collation)
	} else {
		fmt.Fprintf(b, "A%s%v", e.Op.Name, e.All)
		writeFunctionKey(b, e.Op.Fn, e.Collation)
	}
}

// WriteOwnKey implements Expr.
func (e *ArrayExpr) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "R%d", e.T.OID) }

// WriteOwnKey implements Expr.
func (e *MinMax) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "M%v", e.Greatest) }

// WriteOwnKey implements Expr.
func (e *FieldSelect) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "F%d", e.Index) }

// WriteOwnKey implements Expr.
func (e *Subscript) WriteOwnKey(b *strings.Builder) {
	b.WriteByte('S')
	for _, ix := range e.Index {
		fmt.Fprintf(b, "%v%v%v", ix.Slice, ix.Lower != nil, ix.Upper != nil)
	}
}

// WriteOwnKey implements Expr.
func (e *Case) WriteOwnKey(b *strings.Builder) {
	fmt.Fprintf(b, "C%v%v", e.Operand != nil, e.Else != nil)
}

// WriteOwnKey implements Expr.
func (e *Subquery) WriteOwnKey(b *strings.Builder) { fmt.Fprintf(b, "Q%d.%p", e.ID, e.Plan) }

// WriteOwnKey implements Expr.
func (e *CaseOperand) WriteOwnKey(b *strings.Builder) { b.WriteString("CaseOperand") }

// WriteOwnKey implements Expr.
func (e *Coalesce) WriteOwnKey(b *strings.Builder) { b.WriteString("Coalesce") }

// WriteOwnKey implements Expr.
func (e *RowExpr) WriteOwnKey(b *strings.Builder) {
	b.WriteString("RowExpr")
	writeTypeKey(b, e.T)
}
