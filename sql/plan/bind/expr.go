package bind

import (
	"errors"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/collation"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// expr binds an expression. The result of a literal or parameter may have type unknown.
func (b *binder) expr(e ast.Expr) (expr.Expr, error) {
	if err := b.pc.Eval.Step(100); err != nil {
		return nil, err
	}
	start := b.size.enter()
	x, err := b.bindExpr(e)
	if err != nil {
		x = nil
	}
	if !b.size.leave(start, x) {
		return nil, errTooLarge(e.Position())
	}
	if x != nil {
		err = types.CheckNestedFields(x.Type().NestedFields())
	}
	if err == nil {
		b.md.HasCollations = b.md.HasCollations || collation.In(x.Type())
		noteName(b.md, x.Type())
		if !b.pc.ForKeys && (b.level == nil || b.level.clause.name != inIndexKey.name) {
			x = inSessionZone(b.s, x)
		}
		err = b.refusePages(e, x)
	}
	if err == nil && b.storing() {
		b.noteExpr(e, x)
	}
	return x, err
}

func (b *binder) bindExpr(e ast.Expr) (expr.Expr, error) {
	if err := stackdepth.Check(); err != nil {
		return nil, err
	}
	if err := b.pc.Eval.Step(100); err != nil {
		return nil, err
	}
	switch e := e.(type) {
	case *ast.Null:
		c := &expr.Const{T: types.Unknown}
		if b.storing() {
			c.Converted = &expr.Const{T: types.Unknown}
		}
		return c, nil
	case *ast.Bool:
		return expr.NewConst(types.Bool, types.NewBool(e.Value)), nil
	case *ast.Number:
		return b.number(e)
	case *ast.String:
		c := &expr.Const{T: types.Unknown, Value: types.NewString(e.Value), Pos: int(e.Pos) + 1}
		if b.storing() || b.pc.Purpose == Define {
			c.Converted = &expr.Const{T: types.Unknown}
		}
		return c, nil
	case *ast.Const:
		return b.pc.Trees().Const(e)
	case *ast.BitString:
		v, err := types.BitsOfDigits(e.Digits, e.Hex)
		return expr.NewConst(types.Bit, v), at(err, e.Pos)
	case *ast.Param:
		return b.param(e)
	case *ast.Default:
		return nil, errorf(sqlstate.SyntaxError, e.Pos, "DEFAULT is not allowed in this context")
	case *ast.ColumnRef:
		return b.bindColumnRef(e)
	case *ast.Star:
		if len(e.Parts) == 0 {
			return nil, errorf(sqlstate.SyntaxError, e.Pos, "row expansion via \"*\" is not supported here")
		}
		return b.wholeStar(e)
	case *ast.FieldStar:
		return nil, errorf(sqlstate.FeatureNotSupported, e.Pos, "row expansion via \"*\" is not supported here")
	case *ast.Unary:
		x, err := b.expr(e.X)
		if err != nil {
			return nil, err
		}
		return b.operator(&e.Op, nil, x, e.Pos)
	case *ast.Binary:
		return b.binary(e)
	case *ast.And:
		return b.boolArgs(expr.And, "AND", e.Args)
	case *ast.Or:
		return b.boolArgs(expr.Or, "OR", e.Args)
	case *ast.Not:
		return b.boolArgs(expr.Not, "NOT", []ast.Expr{e.X})
	case *ast.IsNull:
		x, err := b.expr(e.X)
		if err != nil {
			return nil, err
		}
		if _, isParam := x.(*expr.Param); !isParam {
			x = expr.ToKnown(b.s, x)
		}
		return &expr.IsNull{Arg: x, Not: e.Not}, nil
	case *ast.IsBool:
		name := "IS " + [...]string{"TRUE", "FALSE", "UNKNOWN"}[e.Value]
		if e.Not {
			name = "IS NOT " + name[3:]
		}
		x, err := b.boolExpr(e.X, name)
		if err != nil {
			return nil, err
		}
		return &expr.IsTruth{Arg: x, Want: expr.Truth(e.Value), Not: e.Not}, nil
	case *ast.IsDistinct:
		return b.isDistinct(e)
	case *ast.Between:
		return b.between(e)
	case *ast.In:
		return b.in_(e)
	case *ast.Match:
		return b.match(e)
	case *ast.Quantified:
		return b.quantified(e)
	case *ast.Case:
		defer b.withoutSets("CASE")()
		return b.case_(e)
	case *ast.Coalesce:
		defer b.withoutSets("COALESCE")()
		args, t, err := b.common("COALESCE", e.Args)
		if err != nil {
			return nil, err
		}
		return &expr.Coalesce{Args: args, T: t}, nil
	case *ast.NullIf:
		return b.nullIf(e)
	case *ast.MinMax:
		name := "GREATEST"
		if e.Least {
			name = "LEAST"
		}
		args, t, err := b.common(name, e.Args)
		if err != nil {
			return nil, err
		}
		if !t.Orderable() {
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "could not identify a comparison function for type %s", t.Plain())
		}
		return &expr.MinMax{Args: args, Greatest: !e.Least, T: t}, nil
	case *ast.Grouping:
		return b.groupingCall(e)
	case *ast.Cast:
		return b.cast(e)
	case *ast.Collate:
		x, err := b.expr(e.X)
		if err != nil {
			return nil, err
		}
		if ast.Is[*ast.Const](e.X) && x.Type().CollationOf() == 0 {
			return x, nil // a stored literal whose context has given it a type without collations
		}
		return b.collate(e, x)
	case *ast.Subscript:
		return b.subscript(e)
	case *ast.Field:
		x, err := b.expr(e.X)
		if err != nil {
			return nil, err
		}
		f, err := b.fieldSelect(x, e.Name, location(e.X))
		if err != nil {
			if f, err := b.fieldFunction(x, e); f != nil || err != nil {
				return f, err
			}
		}
		if ref, ok := e.X.(*ast.ColumnRef); ok && err != nil && len(ref.Parts) == 1 {
			if _, isRow := x.(*expr.RowExpr); isRow {
				return nil, errorf(sqlstate.UndefinedColumn, ref.Pos, "column %s.%s does not exist", quote.Ident(ref.Parts[0]), quote.Ident(e.Name))
			}
		}
		return f, err
	case *ast.Subquery:
		return b.scalarSubquery(e)
	case *ast.Exists:
		sp, _, err := b.subplan(e.Query)
		if err != nil {
			return nil, err
		}
		return b.newSubquery(expr.SubExists, sp, types.Bool), nil
	case *ast.ArrayQuery:
		sp, q, err := b.subplan(e.Query)
		if err != nil {
			return nil, err
		}
		if len(q.cols) != 1 {
			return nil, errorf(sqlstate.SyntaxError, e.Pos, "subquery must return only one column")
		}
		et := b.md.Columns[q.cols[0].id].T
		t := types.ArrayOf(et)
		if t == nil {
			return nil, errorf(sqlstate.UndefinedObject, e.Pos, "could not find array type for data type %s", et)
		}
		return b.newSubquery(expr.SubArray, sp, t), nil
	case *ast.Array:
		return b.array(e, nil)
	case *ast.Row:
		return b.row(e)
	case *ast.SessionValue:
		return b.sessionValue(e)
	case *ast.FuncCall:
		return b.withIndexKey(b.call(e))
	case *ast.MergeAction:
		return b.mergeAction(e)
	case *ast.CurrentOf:
		return b.currentOf(e)
	case *ast.NamedArg:
		return nil, errorf(sqlstate.SyntaxError, e.Pos, "named argument is not allowed here")
	case *ast.GroupingSet:
		return nil, errorf(sqlstate.SyntaxError, e.Pos, "grouping sets are allowed in GROUP BY only")
	}
	return nil, sqlstate.Unsupported("expression %T", e)
}

func (b *binder) exprs(es []ast.Expr) ([]expr.Expr, error) {
	out := make([]expr.Expr, len(es))
	for i, e := range es {
		x, err := b.expr(e)
		if err != nil {
			return nil, err
		}
		out[i] = x
	}
	return out, nil
}

// operands binds two expressions.
func (b *binder) operands(left, right ast.Expr) (l, r expr.Expr, err error) {
	if l, err = b.expr(left); err == nil {
		r, err = b.expr(right)
	}
	return l, r, err
}

func (b *binder) boolExpr(e ast.Expr, clause string) (expr.Expr, error) {
	x, err := b.expr(e)
	if err != nil {
		return nil, err
	}
	x, err = expr.ToBool(b.s, x, clause)
	return x, at(err, location(e))
}

func (b *binder) number(e *ast.Number) (expr.Expr, error) {
	if e.IsInteger() {
		if v, err := strconv.ParseInt(e.Text, 10, 64); err == nil {
			if int64(int32(v)) == v {
				return expr.NewConst(types.Int4, types.NewInt(v)), nil
			}
			return expr.NewConst(types.Int8, types.NewInt(v)), nil
		}
	}
	d, err := types.ParseText(types.NumericT, e.Text, b.s)
	if err != nil {
		return nil, at(err, e.Pos)
	}
	return expr.NewConst(types.NumericT, d), nil
}

// maxParams is the highest parameter number that the protocol allows.
const maxParams = 65535

func (b *binder) param(e *ast.Param) (expr.Expr, error) {
	if e.Number < 1 || e.Number > max(maxParams, b.declared) || b.pc.Routine != nil && e.Number > len(b.params.Types) {
		return nil, errorf(sqlstate.UndefinedParameter, e.Pos, "there is no parameter $%d", e.Number)
	}
	if r := b.pc.Routine; r != nil && r.inlined != nil {
		return r.inlined[e.Number-1], nil
	}
	for len(b.params.Types) < e.Number {
		b.params.Types = append(b.params.Types, nil)
	}
	if e.Number <= len(b.pc.ParamValues) {
		return &expr.Const{T: b.params.Types[e.Number-1], Value: b.pc.ParamValues[e.Number-1]}, nil
	}
	literal := e.Number <= len(b.pc.ParamTypes) && b.pc.ParamTypes[e.Number-1] == expr.QuotedLiteral
	return &expr.Param{N: e.Number, Types: b.params, Literal: literal}, nil
}

func (b *binder) boolArgs(op expr.BoolOpKind, name string, args []ast.Expr) (expr.Expr, error) {
	out := make([]expr.Expr, len(args))
	for i, a := range args {
		x, err := b.boolExpr(a, name)
		if err != nil {
			return nil, err
		}
		out[i] = x
	}
	return &expr.BoolOp{Op: op, Args: out}, nil
}

func (b *binder) binary(e *ast.Binary) (expr.Expr, error) {
	lrow, lok := e.L.(*ast.Row)
	if sub, ok := e.R.(*ast.Subquery); ok && lok && isComparison(e.Op.Name) {
		return b.rowSubquery(e, lrow, sub)
	}
	l, r, err := b.operands(e.L, e.R)
	if err != nil {
		return nil, err
	}
	if _, ok := e.R.(*ast.Row); ok && lok && !isComparison(e.Op.Name) {
		if x, err := b.userOperatorOfRows(&e.Op, l, r, e.Pos); x != nil || err != nil {
			return x, err
		}
		x, err := operatorUse{b, &e.Op}.registry().Compare(b.s, e.Op.Name, l, r)
		return x, at(err, e.Pos)
	}
	return b.operator(&e.Op, l, r, e.Pos)
}

// op resolves a binary operator of a registry. It turns a comparison of rows into comparisons of their columns.
func (b *binder) op(registry *expr.Registry, name string, l, r expr.Expr, pos ast.Pos) (expr.Expr, error) {
	var x expr.Expr
	var err error
	if isComparison(name) {
		x, err = registry.Compare(b.s, name, l, r)
	} else {
		x, err = registry.Operator(b.s, name, l, r)
	}
	return x, at(err, pos)
}

func isComparison(op string) bool {
	switch op {
	case "=", "<>", "!=", "<", "<=", ">", ">=":
		return true
	}
	return false
}

func (b *binder) isDistinct(e *ast.IsDistinct) (expr.Expr, error) {
	l, r, err := b.operands(e.L, e.R)
	if err != nil {
		return nil, err
	}
	// IS NULL tests the fields of a record. IS NOT DISTINCT FROM NULL does not.
	if isNullLiteral(r) && l.Type().Family != types.FamRecord {
		return &expr.IsNull{Arg: expr.ToKnown(b.s, l), Not: !e.Not}, nil
	}
	if isNullLiteral(l) && r.Type().Family != types.FamRecord {
		return &expr.IsNull{Arg: expr.ToKnown(b.s, r), Not: !e.Not}, nil
	}
	x, err := b.implied(&e.Implied).NewIsDistinct(b.s, l, r, e.Not)
	return x, at(err, e.Pos)
}

func isNullLiteral(e expr.Expr) bool {
	c, ok := e.(*expr.Const)
	return ok && c.Value.IsNull() && c.T.OID == types.OIDUnknown
}

func (b *binder) between(e *ast.Between) (expr.Expr, error) {
	x, lo, err := b.operands(e.X, e.Low)
	if err != nil {
		return nil, err
	}
	hi, err := b.expr(e.High)
	if err != nil {
		return nil, err
	}
	registry, from, to, both, either := b.implied(&e.Implied), ">=", "<=", expr.NewAnd, expr.NewOr
	if e.Not {
		from, to, both, either = "<", ">", expr.NewOr, expr.NewAnd
	}
	within := func(lo, hi expr.Expr) (expr.Expr, error) {
		l, err := b.op(registry, from, x, lo, e.OpPos)
		if err != nil {
			return nil, err
		}
		h, err := b.op(registry, to, x, hi, e.OpPos)
		if err != nil {
			return nil, err
		}
		return both(b.s, l, h)
	}
	r, err := within(lo, hi)
	if err != nil || !e.Symmetric {
		return r, at(err, e.Pos)
	}
	other, err := within(hi, lo)
	if err != nil {
		return nil, err
	}
	return either(b.s, r, other)
}

func (b *binder) match(e *ast.Match) (expr.Expr, error) {
	x, p, err := b.operands(e.X, e.Pattern)
	if err != nil {
		return nil, err
	}
	op := [...]string{ast.Like: "~~", ast.ILike: "~~*", ast.SimilarTo: "~"}[e.Kind]
	if e.Kind == ast.SimilarTo || e.Escape != nil {
		fn := "like_escape"
		args := []expr.Expr{p}
		if e.Kind == ast.SimilarTo {
			fn = "similar_to_escape"
		}
		if e.Escape != nil {
			esc, err := b.expr(e.Escape)
			if err != nil {
				return nil, err
			}
			args = append(args, esc)
		}
		if p, err = b.pc.Registry.Call(b.s, fn, args, expr.CallOptions{}); err != nil {
			return nil, at(err, e.Pos)
		}
	}
	if e.Not {
		op = "!" + op
	}
	return b.op(b.implied(&e.Implied), op, x, p, e.Pos)
}

func (b *binder) case_(e *ast.Case) (expr.Expr, error) {
	var operand, els expr.Expr
	var err error
	if e.Operand != nil {
		if operand, err = b.expr(e.Operand); err != nil {
			return nil, err
		}
	}
	whens := make([]expr.When, len(e.Whens))
	for i, w := range e.Whens {
		if operand != nil {
			whens[i].Cond, err = b.expr(w.Cond)
		} else {
			whens[i].Cond, err = b.boolExpr(w.Cond, "CASE/WHEN")
		}
		if err != nil {
			return nil, err
		}
		if whens[i].Result, err = b.expr(w.Result); err != nil {
			return nil, err
		}
	}
	if e.Else != nil {
		if els, err = b.expr(e.Else); err != nil {
			return nil, err
		}
	}
	x, err := b.implied(&e.Implied).NewCase(b.s, operand, whens, els)
	if branch, ok := errors.AsType[*expr.BranchError](err); ok && branch.Branch > 0 {
		return nil, at(err, location(e.Whens[branch.Branch-1].Result)) // ELSE is branch 0
	}
	return x, at(err, e.Pos)
}

func (b *binder) coerceAll(context string, es []expr.Expr, t *types.T, pos ast.Pos) ([]expr.Expr, error) {
	out, err := expr.CoerceAll(b.s, context, es, t)
	return out, at(err, pos)
}

// common binds expressions and converts them to their common type.
func (b *binder) common(context string, args []ast.Expr) ([]expr.Expr, *types.T, error) {
	xs, err := b.exprs(args)
	if err != nil {
		return nil, nil, err
	}
	pos := ast.NoPos
	if len(args) > 0 {
		pos = args[0].Position()
	}
	t, err := expr.CommonType(context, xs)
	if err != nil {
		if branch, ok := errors.AsType[*expr.BranchError](err); ok {
			pos = location(args[branch.Branch])
		}
		return nil, nil, at(err, pos)
	}
	xs, err = b.coerceAll(context, xs, t, pos)
	return xs, t, err
}

func (b *binder) nullIf(e *ast.NullIf) (expr.Expr, error) {
	l, r, err := b.operands(e.L, e.R)
	if err != nil {
		return nil, err
	}
	x, err := b.implied(&e.Implied).NewNullIf(b.s, l, r)
	return x, at(err, e.Pos)
}

func (b *binder) cast(e *ast.Cast) (expr.Expr, error) {
	t, err := ResolveType(b.ctx, b.cat, e.Type)
	if err != nil {
		return nil, at(err, e.Type.Pos)
	}
	b.useTypeName(e.Type, t)
	argument := slices.Index(b.pc.Arguments, e) + 1
	if arr, ok := e.X.(*ast.Array); ok && t.IsArray() && argument == 0 {
		if (t.OID == types.OIDOidVector || t.OID == types.OIDInt2Vector) && (len(arr.Elems) == 0 || ast.Is[*ast.Array](arr.Elems[0])) {
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "array is not a valid %s", t.Name)
		}
		x, err := b.array(arr, t.Basic())
		if err != nil || !t.IsDomain() {
			return x, err
		}
		x, err = expr.NewCast(b.s, x, t)
		return x, at(err, e.Pos)
	}
	x, err := b.expr(e.X)
	if err != nil {
		return nil, err
	}
	if c, ok := x.(*expr.Const); ok && t.OID == types.OIDAnyArray && c.T.OID == types.OIDUnknown && c.Value.IsNull() {
		return expr.NewConst(t, types.Null), nil // any other value keeps its type
	}
	if b.descends(x.Type(), t) {
		return expr.NewRowCast(x, t), nil
	}
	if argument > 0 {
		x, err = assignArgument(b.s, x, t, argument)
		return x, at(err, location(e.X))
	}
	if y, err := b.writtenCast(e, x, t); y != nil || err != nil {
		return y, at(err, e.Pos)
	}
	if from := x.Type(); from.OID == t.OID && from.Typmod != -1 && t.Typmod == -1 {
		return &expr.Cast{Arg: x, T: t}, nil // the value stays, but CREATE TABLE AS must not copy the modifier
	}
	x, err = expr.NewCast(b.s, x, t)
	pos := e.Pos
	if p := e.X.Position(); p != ast.NoPos && x == nil && sqlstate.CodeOf(err) != sqlstate.CannotCoerce {
		if _, isString := e.X.(*ast.String); isString {
			pos = p
		}
	}
	return x, at(err, pos)
}

// descends reports whether child is the row type of a table that inherits from the table with the row type t.
func (b *binder) descends(child, t *types.T) bool {
	if child.Kind != 'c' || t.Kind != 'c' || child.OID == t.OID {
		return false
	}
	table, ok := b.cat.Owner(catalog.ID(child.OID)).(*catalog.Table)
	if !ok {
		return false
	}
	up, ok := b.cat.Owner(catalog.ID(t.OID)).(*catalog.Table)
	return ok && types.OID(up.TypeOID) == t.OID && b.cat.IsOrInherits(table.ID, up.ID)
}

// array binds ARRAY[...]. target is the type of the enclosing cast, or nil.
func (b *binder) array(e *ast.Array, target *types.T) (expr.Expr, error) {
	elems := make([]expr.Expr, len(e.Elems))
	for i, el := range e.Elems {
		var err error
		if inner, ok := el.(*ast.Array); ok {
			elems[i], err = b.array(inner, target)
		} else {
			elems[i], err = b.expr(el)
		}
		if err != nil {
			return nil, err
		}
	}
	if target != nil {
		x, err := expr.NewArrayOf(b.s, target, elems)
		return x, at(err, e.Pos)
	}
	x, err := expr.NewArray(b.s, elems)
	pos := e.Pos
	if branch, ok := errors.AsType[*expr.BranchError](err); ok {
		pos = location(e.Elems[branch.Branch])
	}
	return x, at(err, pos)
}

func (b *binder) row(e *ast.Row) (expr.Expr, error) {
	fields, err := b.rowFields(e)
	if err != nil {
		return nil, err
	}
	return expr.NewRow(fields, nil), nil
}

// rowFields binds the fields of a row constructor.
func (b *binder) rowFields(e *ast.Row) (fields []expr.Expr, err error) {
	for _, el := range b.expandVariables(e.Elems) {
		if len(fields) > targetsMax {
			break
		}
		if star, ok := el.(*ast.Star); ok {
			cols, err := b.expandStar(star)
			if err != nil {
				return nil, err
			}
			for _, c := range cols {
				x, err := b.value(c.id, star.Pos)
				if err != nil {
					return nil, err
				}
				fields = append(fields, x)
			}
			continue
		}
		x, err := b.expr(el)
		if err != nil {
			return nil, err
		}
		fields = append(fields, x)
	}
	if len(fields) > targetsMax {
		return nil, errorf(sqlstate.TooManyColumns, e.Pos, "ROW expressions can have at most %d entries", targetsMax)
	}
	return fields, nil
}

func (b *binder) fieldSelect(x expr.Expr, name string, pos ast.Pos) (expr.Expr, error) {
	if row, ok := b.optionalRows[x]; ok {
		x = row // read the column itself, which is NULL if there is no row
	}
	r, err := expr.NewFieldSelect(x, name)
	if c, ok := r.(*expr.ColumnRef); ok {
		b.selects(plan.ColID(c.Ordinal)) // the statement reads this column, not the whole row
	}
	return r, at(err, pos)
}

func (b *binder) subscript(e *ast.Subscript) (expr.Expr, error) {
	x, err := b.expr(e.X)
	if err != nil {
		return nil, err
	}
	x = expr.ToKnown(b.s, x)
	index, err := b.subscripts(e.Indexes)
	if err != nil {
		return nil, err
	}
	r, err := expr.NewSubscript(b.s, x, index)
	if code := sqlstate.CodeOf(err); code == sqlstate.ProgramLimitExceeded || code == sqlstate.FeatureNotSupported {
		return nil, err // PostgreSQL reports no position for these
	}
	if err != nil && x.Type().Subscript() != nil {
		return nil, at(err, location(e.Indexes[0].Upper))
	}
	return r, at(err, location(e))
}

// subscripts binds the subscripts [i] and [lo:hi].
func (b *binder) subscripts(indexes []ast.Index) (index []expr.SubscriptIndex, err error) {
	index = make([]expr.SubscriptIndex, len(indexes))
	for i, ix := range indexes {
		index[i].Slice = ix.Slice
		if ix.Lower != nil {
			if index[i].Lower, err = b.expr(ix.Lower); err != nil {
				return nil, err
			}
		}
		if ix.Upper != nil {
			if index[i].Upper, err = b.expr(ix.Upper); err != nil {
				return nil, err
			}
		}
	}
	return index, nil
}

// location returns the position where an expression begins, like PostgreSQL's exprLocation. Errors about a whole expression point
// there. Errors about an operator point at the operator.
func location(e ast.Expr) ast.Pos {
	first := func(pos ast.Pos, args ...ast.Expr) ast.Pos {
		for _, a := range args {
			if p := location(a); p != ast.NoPos && p < pos {
				pos = p
			}
		}
		return pos
	}
	switch e := e.(type) {
	case *ast.Cast:
		if !e.Literal {
			return first(e.Pos, e.X)
		}
	case *ast.Binary:
		return first(e.Pos, e.L)
	case *ast.Subscript:
		return first(e.Pos, e.X)
	case *ast.Field:
		return first(e.Pos, e.X)
	case *ast.Match:
		return first(e.Pos, e.X)
	case *ast.In:
		return first(e.Pos, e.X)
	case *ast.Between:
		return first(e.Pos, e.X)
	case *ast.IsNull:
		return first(e.Pos, e.X)
	case *ast.IsBool:
		return first(e.Pos, e.X)
	case *ast.FuncCall:
		if e.IsJSON(ast.JSONIs) {
			return first(e.Pos, e.Args...)
		}
	case *ast.Collate:
		return first(e.Pos, e.X)
	case *ast.IsDistinct:
		return first(e.Pos, e.L)
	case *ast.And:
		return first(e.Pos, e.Args...)
	case *ast.Or:
		return first(e.Pos, e.Args...)
	}
	return e.Position()
}

func (b *binder) sessionValue(e *ast.SessionValue) (expr.Expr, error) {
	name := e.Kind.String()
	var cast *types.T
	switch e.Kind {
	case ast.CurrentRole, ast.User:
		name = "current_user"
	case ast.CurrentCatalog:
		name = "current_database"
	case ast.CurrentDate:
		name, cast = "now", types.Date
	case ast.CurrentTime:
		name, cast = "now", types.TimeTZT.WithTypmod(int32(e.Precision))
	case ast.CurrentTimestamp:
		name, cast = "now", types.TimestampTZ.WithTypmod(int32(e.Precision))
	case ast.LocalTime:
		name, cast = "now", types.Time.WithTypmod(int32(e.Precision))
	case ast.LocalTimestamp:
		name, cast = "now", types.Timestamp.WithTypmod(int32(e.Precision))
	}
	x, err := b.pc.Registry.Call(b.s, name, nil, expr.CallOptions{})
	if err != nil || cast == nil {
		return x, at(err, e.Pos)
	}
	x, err = expr.NewCast(b.s, x, cast)
	return x, at(err, e.Pos)
}
