package expr

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// evalArg is like EvalVec, but returns a vector with Const set if the value is the same for all rows. Only the evaluator accepts
// such vectors.
func evalArg(ec *EvalContext, e Expr, in *types.Batch) (v *types.Vec, owned bool, err error) {
	if in.Len() == 0 || !sameForAll(e) {
		return EvalVec(ec, e, in)
	}
	d, err := e.Eval(ec, nil)
	if err != nil {
		return nil, false, err
	}
	v = ec.BorrowVec(e.Type())
	v.Resize(1)
	v.Set(0, d)
	v.Const = true
	return v, true, nil
}

// sameForAll reports whether e has the same value for all rows of a batch, as in lower($1) or now() - '1 day'. Such an expression
// is evaluated once per batch.
func sameForAll(e Expr) bool {
	switch e := e.(type) {
	case *Const, *Param, *OuterRef:
		return true
	case *Cast:
		return sameForAll(e.Arg)
	case *Subquery:
		return !e.Correlated && e.Kind != SubAny && e.Kind != SubAll
	case *ArrayExpr:
		for _, a := range e.Elems {
			if !sameForAll(a) {
				return false
			}
		}
		return true
	case *Call:
		for _, a := range e.Args {
			if !sameForAll(a) {
				return false
			}
		}
		return e.Fn.Volatility != Volatile
	}
	return false
}

// EvalVec returns the values of e for the batch. For a plain column reference it returns the column itself. Otherwise owned is
// set, and the vector is valid until the caller passes it to ReturnVec.
func EvalVec(ec *EvalContext, e Expr, in *types.Batch) (v *types.Vec, owned bool, err error) {
	if ref, ok := e.(*ColumnRef); ok {
		return in.Cols[ref.Ordinal], false, nil
	}
	v = ec.BorrowVec(e.Type())
	if err := e.EvalBatch(ec, in, v); err != nil {
		ec.ReturnVec(v)
		return nil, false, err
	}
	return v, true, nil
}

// prepare makes out a vector of type t with an element for each row of the batch.
func prepare(out *types.Vec, t *types.T, in *types.Batch) {
	out.Init(t)
	out.Resize(in.N)
}

// fill sets every selected row to d.
func fill(out *types.Vec, t *types.T, in *types.Batch, d types.Datum) {
	prepare(out, t, in)
	for i := range in.N {
		out.Set(i, d)
	}
}

// evalOnce evaluates an expression that has the same value for all rows.
func evalOnce(ec *EvalContext, e Expr, in *types.Batch, out *types.Vec) error {
	d, err := e.Eval(ec, nil)
	if err == nil {
		fill(out, e.Type(), in, d)
	}
	return err
}

// EachRow evaluates e row by row. It is the EvalBatch of a node that has no faster one.
func EachRow(ec *EvalContext, e Expr, in *types.Batch, out *types.Vec) error {
	prepare(out, e.Type(), in)
	base := len(ec.stack)
	defer func() { ec.stack = ec.stack[:base] }()
	var room [usualColumns]int
	used, more := appendColumns(room[:0], 0, e)
	var operand *types.Vec
	if more.Any(ReadsCaseOperand) {
		operand = ec.operandVecs[len(ec.operandVecs)-1]
	}
	for range in.Cols {
		ec.stack = append(ec.stack, types.Null)
	}
	row := types.Row(ec.stack[base:len(ec.stack):len(ec.stack)])
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		if more.Any(RunsSubquery) {
			for c, v := range in.Cols {
				row[c] = v.Get(i)
			}
		} else {
			for _, c := range used {
				row[c] = in.Cols[c].Get(i)
			}
		}
		depth := len(ec.operands)
		if operand != nil {
			ec.operands = append(ec.operands, operand.Get(i))
		}
		d, err := e.Eval(ec, row)
		ec.operands = ec.operands[:depth]
		if err != nil {
			return err
		}
		out.Set(i, d)
		if k&31 == 31 { // check often, because one row may take milliseconds
			if err := ec.Canceled(); err != nil {
				return err
			}
		}
	}
	return ec.Meter.KeepVec(out, in.N)
}

// ColumnsOf marks those of the n columns of a batch that must have values for the evaluation of expressions.
func ColumnsOf(n int, es ...Expr) []bool {
	var room [usualColumns]int
	used, more := room[:0], Traits(0)
	for _, e := range es {
		used, more = appendColumns(used, more, e)
	}
	cols := slices.Repeat([]bool{more.Any(RunsSubquery)}, n)
	for _, c := range used {
		cols[c] = true
	}
	return cols
}

// usualColumns is the number of columns of an expression for which EachRow needs no allocation.
const usualColumns = 32

// appendColumns appends the columns that e reads. The other columns of a batch may have no values, as in the condition of a join. more
// gets RunsSubquery if e may read any column, and ReadsCaseOperand if it reads the operand of an enclosing CASE.
func appendColumns(used []int, more Traits, e Expr) ([]int, Traits) {
	var args []Expr
	switch e := e.(type) {
	case *ColumnRef:
		if !slices.Contains(used[:min(len(used), usualColumns)], e.Ordinal) { // a duplicate is harmless
			used = append(used, e.Ordinal)
		}
	case *Subquery:
		more |= RunsSubquery
	case *CaseOperand:
		more |= ReadsCaseOperand
	case *Case:
		for i, c := range e.Children() {
			var found Traits
			used, found = appendColumns(used, 0, c)
			more |= found &^ ReadsCaseOperand.If(i > 0 && e.Operand != nil) // the branches read the operand of e
		}
	case *Call:
		args = e.Args
	case *BoolOp:
		args = e.Args
	case *Cast:
		return appendColumns(used, more, e.Arg)
	default:
		args = e.Children()
	}
	for _, arg := range args {
		used, more = appendColumns(used, more, arg)
	}
	return used, more
}

// EvalBatch implements Expr.
func (e *Const) EvalBatch(_ *EvalContext, in *types.Batch, out *types.Vec) error {
	fill(out, e.T, in, e.Value)
	return nil
}

// EvalBatch implements Expr.
func (e *ColumnRef) EvalBatch(_ *EvalContext, in *types.Batch, out *types.Vec) error {
	prepare(out, e.T, in)
	v := in.Cols[e.Ordinal]
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		out.CopyFrom(i, v, i)
	}
	return nil
}

// EvalBatch implements Expr.
func (e *OuterRef) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return evalOnce(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *Param) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return evalOnce(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *CaseOperand) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	prepare(out, e.T, in)
	v := ec.operandVecs[len(ec.operandVecs)-1]
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		out.CopyFrom(i, v, i)
	}
	return nil
}

// maxKernelArgs is the maximum number of arguments of a batch kernel.
const maxKernelArgs = 4

// EvalBatch implements Expr.
func (e *Call) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	fn := e.Fn
	if len(e.Args) == 0 && fn.Volatility != Volatile && fn.FnN != nil {
		return evalOnce(ec, e, in, out)
	}
	if len(e.Args) > maxKernelArgs || len(e.Args) == 0 || fn.Batch == nil && fn.Fn1 == nil && fn.Fn2 == nil {
		return EachRow(ec, e, in, out)
	}
	// Keep the vectors on the context's stack. A local array would escape to the heap, because the kernel is called through a
	// pointer.
	base, n := len(ec.argVecs), len(e.Args)
	var owned [maxKernelArgs]bool
	defer func() {
		for i, v := range ec.argVecs[base:] {
			if owned[i] {
				ec.ReturnVec(v)
			}
		}
		ec.argVecs = ec.argVecs[:base]
	}()
	// If an argument of a strict function is NULL, the others need no evaluation. Evaluating them is still correct, as PostgreSQL
	// does not guarantee an order of evaluation.
	for i, a := range e.Args {
		v, own, err := evalArg(ec, a, in)
		if err != nil {
			if in.Len() > 1 && sqlstate.CodeOf(err) == sqlstate.OutOfMemory && !Has(e, Immovable|MayRunUserCode) {
				// Memory may suffice for the arguments of one row but not for those of a batch.
				return EachRow(ec, e, in, out)
			}
			return err
		}
		ec.argVecs = append(ec.argVecs, v)
		owned[i] = own
	}
	args := ec.argVecs[base : base+n : base+n]
	prepare(out, e.T, in)
	if !fn.NotStrict {
		for _, a := range args {
			if !a.HasNulls {
				continue
			}
			if a.Const {
				fill(out, e.T, in, types.Null)
				return nil
			}
			out.Nulls.Or(&a.Nulls)
			out.HasNulls = true
		}
	}
	var err error
	switch {
	case fn.Batch != nil:
		err = fn.Batch(ec, args, in.Sel, in.N, out)
	case fn.Fn1 != nil:
		err = e.each1(ec, args[0], in, out)
	default:
		err = e.each2(ec, args[0], args[1], in, out)
	}
	if err != nil {
		return err
	}
	return ec.Meter.KeepVec(out, in.N)
}

func (e *Call) each1(ec *EvalContext, a *types.Vec, in *types.Batch, out *types.Vec) error {
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		if !e.Fn.NotStrict && out.HasNulls && out.Nulls.Get(i) && a.IsNull(i) {
			out.SetNull(i)
			continue
		}
		x := a.Get(i)
		d, err := e.Fn.Fn1(ec, x)
		if d.NeedsKeep() && err == nil {
			err = ec.Meter.Keep(d, x)
		}
		if err != nil {
			return err
		}
		out.Set(i, d)
	}
	return nil
}

func (e *Call) each2(ec *EvalContext, a, b *types.Vec, in *types.Batch, out *types.Vec) error {
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		if !e.Fn.NotStrict && (a.IsNull(i) || b.IsNull(i)) {
			out.SetNull(i)
			continue
		}
		x, y := a.Get(i), b.Get(i)
		d, err := e.Fn.Fn2(ec, x, y)
		if d.NeedsKeep() && err == nil {
			err = ec.Meter.Keep(d, x, y)
		}
		if err != nil {
			return err
		}
		out.Set(i, d)
	}
	return nil
}

// EvalBatch implements Expr. It evaluates each operand only for rows that earlier operands have not decided.
func (e *BoolOp) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	prepare(out, types.Bool, in)
	if e.Op == Not {
		v, owned, err := evalArg(ec, e.Args[0], in)
		if err != nil {
			return err
		}
		for k, n := 0, in.Len(); k < n; k++ {
			i := in.RowAt(k)
			if v.IsNull(i) {
				out.SetNull(i)
			} else {
				out.Ints[i] = 1 - v.Ints[constIndex(v, i)]
			}
		}
		if owned {
			ec.ReturnVec(v)
		}
		return nil
	}
	decides := int64(0)
	if e.Op == Or {
		decides = 1
	}
	open := ec.borrowSel()
	defer func() { ec.returnSel(open) }()
	open = append(open, Selected(in.Sel, in.N)...)
	for _, i := range open {
		out.Ints[i] = 1 - decides
	}
	sub := ec.borrowView(in)
	defer ec.returnView(sub)
	for _, a := range e.Args {
		if len(open) == 0 {
			break
		}
		sub.Sel = open
		v, owned, err := evalArg(ec, a, sub)
		if err != nil {
			return err
		}
		kept, stride := 0, step(v)
		for _, i := range open {
			open[kept] = i
			switch {
			case v.IsNull(int(i)):
				out.SetNull(int(i))
				kept++
			case v.Ints[int(i)*stride] == decides:
				out.Ints[i] = decides
				out.Nulls.Unset(int(i))
			default:
				kept++
			}
		}
		open = open[:kept]
		if owned {
			ec.ReturnVec(v)
		}
	}
	return nil
}

func constIndex(v *types.Vec, i int) int {
	if v.Const {
		return 0
	}
	return i
}

// EvalBatch implements Expr.
func (e *Cast) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	v, owned, err := evalArg(ec, e.Arg, in)
	if err != nil {
		return err
	}
	if owned {
		defer ec.ReturnVec(v)
	}
	prepare(out, e.T, in)
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		d := v.Get(i)
		if e.fn != nil && (!d.IsNull() || e.T.IsDomain()) {
			if d, err = e.cast(ec, d); err != nil {
				return err
			}
		}
		out.Set(i, d)
	}
	return nil
}

// EvalBatch implements Expr. It evaluates each result only for the rows of its branch.
func (e *Case) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	prepare(out, e.T, in)
	if e.Operand != nil {
		v := ec.BorrowVec(e.Operand.Type())
		defer ec.ReturnVec(v)
		if err := e.Operand.EvalBatch(ec, in, v); err != nil {
			return err
		}
		ec.operandVecs = append(ec.operandVecs, v)
		depth := len(ec.operandVecs) - 1
		defer func() { ec.operandVecs = ec.operandVecs[:depth] }()
	}
	open, arm := ec.borrowSel(), ec.borrowSel()
	defer func() { ec.returnSel(open); ec.returnSel(arm) }()
	open = append(open, Selected(in.Sel, in.N)...)
	sub := ec.borrowView(in)
	defer ec.returnView(sub)
	copyArm := func(result Expr, sel []uint16) error {
		sub.Sel = sel
		v, owned, err := evalArg(ec, result, sub)
		if err != nil {
			return err
		}
		for _, i := range sel {
			out.CopyFrom(int(i), v, int(i))
		}
		if owned {
			ec.ReturnVec(v)
		}
		return nil
	}
	for _, w := range e.Whens {
		if len(open) == 0 {
			return nil
		}
		sub.Sel = open
		c, owned, err := evalArg(ec, w.Cond, sub)
		if err != nil {
			return err
		}
		arm = arm[:0]
		kept := open[:0]
		for _, i := range open {
			if !c.IsNull(int(i)) && c.Ints[constIndex(c, int(i))] != 0 {
				arm = append(arm, i)
			} else {
				kept = append(kept, i)
			}
		}
		open = kept
		if owned {
			ec.ReturnVec(c)
		}
		if len(arm) > 0 {
			if err := copyArm(w.Result, arm); err != nil {
				return err
			}
		}
	}
	if len(open) == 0 {
		return nil
	}
	if e.Else != nil {
		return copyArm(e.Else, open)
	}
	for _, i := range open {
		out.SetNull(int(i))
	}
	return nil
}

// EvalBatch implements Expr.
func (e *Coalesce) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	prepare(out, e.T, in)
	open := ec.borrowSel()
	defer func() { ec.returnSel(open) }()
	open = append(open, Selected(in.Sel, in.N)...)
	sub := ec.borrowView(in)
	defer ec.returnView(sub)
	for _, a := range e.Args {
		if len(open) == 0 {
			return nil
		}
		sub.Sel = open
		v, owned, err := evalArg(ec, a, sub)
		if err != nil {
			return err
		}
		kept := open[:0]
		for _, i := range open {
			if v.IsNull(int(i)) {
				kept = append(kept, i)
			} else {
				out.CopyFrom(int(i), v, int(i))
			}
		}
		open = kept
		if owned {
			ec.ReturnVec(v)
		}
	}
	for _, i := range open {
		out.SetNull(int(i))
	}
	return nil
}

// EvalBatch implements Expr.
func (e *IsNull) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	if e.Arg.Type().Family == types.FamRecord {
		return EachRow(ec, e, in, out)
	}
	v, owned, err := evalArg(ec, e.Arg, in)
	if err != nil {
		return err
	}
	prepare(out, types.Bool, in)
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		out.Ints[i] = b2i(v.IsNull(i) != e.Not)
	}
	if owned {
		ec.ReturnVec(v)
	}
	return nil
}

func b2i(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// EvalBatch implements Expr.
func (e *IsTruth) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	v, owned, err := evalArg(ec, e.Arg, in)
	if err != nil {
		return err
	}
	prepare(out, types.Bool, in)
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		out.Ints[i] = b2i(e.holds(v.Get(i)) != e.Not)
	}
	if owned {
		ec.ReturnVec(v)
	}
	return nil
}

// EvalBatch implements Expr.
func (e *InList) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	v, owned, err := evalArg(ec, e.Arg, in)
	if err != nil {
		return err
	}
	prepare(out, types.Bool, in)
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		if d := v.Get(i); d.IsNull() {
			out.SetNull(i)
		} else {
			out.Set(i, e.test(d))
		}
	}
	if owned {
		ec.ReturnVec(v)
	}
	return nil
}

// EvalBatch implements Expr.
func (e *ScalarArray) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	l, lOwned, err := evalArg(ec, e.Left, in)
	if err != nil {
		return err
	}
	if lOwned {
		defer ec.ReturnVec(l)
	}
	r, rOwned, err := evalArg(ec, e.Right, in)
	if err != nil {
		return err
	}
	if rOwned {
		defer ec.ReturnVec(r)
	}
	prepare(out, types.Bool, in)
	for k, n := 0, in.Len(); k < n; k++ {
		i := in.RowAt(k)
		a := r.Get(i)
		if a.IsNull() {
			out.SetNull(i)
			continue
		}
		d, err := e.test(ec, l.Get(i), a)
		if err != nil {
			return err
		}
		out.Set(i, d)
	}
	return nil
}

// EvalBatch implements Expr.
func (e *MinMax) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *NullIf) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *IsDistinct) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *ArrayExpr) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *RowExpr) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *Subscript) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *FieldSelect) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// EvalBatch implements Expr.
func (e *Subquery) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return EachRow(ec, e, in, out)
}

// Filter reduces the batch's selection to the rows for which the predicate is true. It applies the conjuncts in order, each to
// the remaining rows.
func Filter(ec *EvalContext, pred Expr, b *types.Batch) error {
	if and, ok := pred.(*BoolOp); ok && and.Op == And {
		for _, a := range and.Args {
			if b.Len() == 0 {
				return nil
			}
			if err := Filter(ec, a, b); err != nil {
				return err
			}
		}
		return nil
	}
	if c, ok := pred.(*Call); ok && c.Op != nil && c.Op.Compare != CmpNone && c.Op.Left.OID != types.OIDTid { // see types.OrderTids
		if done, err := filterCompare(ec, c, b); done || err != nil {
			return err
		}
	}
	v, owned, err := evalArg(ec, pred, b)
	if err != nil {
		return err
	}
	sel := b.SelBuffer()
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if !v.IsNull(i) && v.Ints[constIndex(v, i)] != 0 {
			sel = append(sel, uint16(i))
		}
	}
	b.Sel = sel
	if owned {
		ec.ReturnVec(v)
	}
	return nil
}
