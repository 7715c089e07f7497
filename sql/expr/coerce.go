package expr

import (
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// canCoerce reports whether a cast between two types is allowed in the context. If the target type is polymorphic, every type is
// allowed here, because resolveGenerics checks the polymorphic parameters of a call together.
func canCoerce(s *types.Settings, from, to *types.T, context types.CastContext) bool {
	switch {
	case from.OID == to.OID, to.OID == types.OIDAny, to.IsPolymorphic(), from.OID == types.OIDUnknown:
		return true
	case to.OID == types.OIDRecord:
		return from.Family == types.FamRecord
	case to.OID == types.OIDRecordArray:
		return from.IsArray() && from.Elem.Family == types.FamRecord
	}
	if u := userCast(s, from, to); u != nil {
		return castAllowed(u.Context, context)
	}
	_, have, ok := types.FindCast(from, to)
	return ok && castAllowed(have, context)
}

// castAllowed reports whether a cast that is declared for one context may be used in another. For example, an assignment cast may
// also be used explicitly, but not implicitly.
func castAllowed(declared, used types.CastContext) bool {
	rank := func(c types.CastContext) int { return strings.IndexByte("iae", byte(c)) }
	return rank(declared) <= rank(used)
}

// Coerce converts e to another type, as PostgreSQL's coerce_to_target_type does. It applies the type modifier and inserts a Cast
// if necessary. An unknown literal is read by the input function of the new type, and an unknown parameter gets this type. If the
// context allows no such cast, ok is false. If a literal is malformed, Coerce returns an error.
func Coerce(s *types.Settings, e Expr, to *types.T, context types.CastContext) (_ Expr, ok bool, err error) {
	from := e.Type()
	if to.OID == types.OIDAny || to.OID == types.OIDUnknown || to.IsPolymorphic() {
		return e, true, nil
	}
	if to.IsDomain() && !from.Same(to) {
		return coerceToDomain(s, e, to, context)
	}
	if from.OID == types.OIDUnknown {
		return coerceUnknown(s, e, to, context)
	}
	if row, isRow := e.(*RowExpr); isRow && row.T.OID == types.OIDRecord && to.Kind == 'c' {
		e, err := coerceRow(s, row, to, context)
		return e, true, err
	}
	if from.Identical(to) || from.Same(to) && to.Typmod == -1 {
		return e, true, nil
	}
	if arr, isArray := e.(*ArrayExpr); isArray && to.IsArray() && context == types.CastExplicit {
		// Cast each element instead of the array: an element may have an unknown type, and the array types may have no cast.
		return coerceArray(s, arr, to, context)
	}
	if !canCoerce(s, from, to, context) {
		return nil, false, nil
	}
	if u := userCast(s, from, to); u != nil {
		e, err := u.Apply(e, to, context)
		return e, err == nil, err
	}
	if to.OID == types.OIDRecord || to.OID == types.OIDRecordArray {
		return e, true, nil
	}
	fn, _, _ := types.FindCast(from, to)
	return &Cast{Arg: e, T: to, Implicit: context != types.CastExplicit, fn: fn, explicit: context == types.CastExplicit}, true, nil
}

// coerceToDomain converts e to the base type of the domain and adds a check of the result. NULL is checked as well.
func coerceToDomain(s *types.Settings, e Expr, to *types.T, context types.CastContext) (Expr, bool, error) {
	if p, ok := e.(*Param); ok && !p.Literal && p.Type().OID == types.OIDUnknown {
		p.Types.set(p.N, to)
		return p, true, nil // the value is checked when the parameter is bound
	}
	e, ok, err := Coerce(s, e, to.Basic(), context)
	if !ok || err != nil {
		return nil, ok, err
	}
	fn, _, _ := types.FindCast(e.Type(), to)
	return &Cast{Arg: e, T: to, Implicit: context != types.CastExplicit, fn: fn, explicit: context == types.CastExplicit}, true, nil
}

// Undomained returns e with the base type instead of a domain. Operators and most functions are not defined for domains.
func Undomained(e Expr) Expr {
	t := e.Type()
	if !t.IsDomain() {
		return e
	}
	return &Cast{Arg: e, T: t.Basic(), Implicit: true}
}

func coerceUnknown(s *types.Settings, e Expr, to *types.T, context types.CastContext) (Expr, bool, error) {
	switch e := e.(type) {
	case *Const:
		if e.Value.IsNull() {
			if e.Converted != nil && to.Kind != 'p' {
				e.Converted.T = to
			}
			return &Const{T: to}, true, nil
		}
		d, readClock, err := types.ParseLiteral(to.ForInput(), string(e.Value.Bytes()), s)
		if sqlstate.CodeOf(err) == sqlstate.NoActiveSQLTransaction {
			break // the check of a domain in the value calls a function, which must wait for the execution
		}
		if err != nil {
			return nil, false, literalError(err, e)
		}
		if e.Converted != nil {
			*e.Converted = Const{T: to.ForInput(), Value: d}
		} else if readClock {
			break // each execution reads the text again; other settings are in the key of a cached plan
		}
		if to.Typmod != -1 {
			d, err = s.CoerceTypmod(d, to, context == types.CastExplicit)
			if code := sqlstate.CodeOf(err); err != nil && (code == sqlstate.OutOfMemory || code == sqlstate.QueryCanceled) {
				return nil, false, err
			} else if err != nil {
				break // as in PostgreSQL, the error occurs at execution
			}
		}
		return &Const{T: to, Value: d}, true, nil
	case *Cast:
		if e.Collation == 0 {
			break
		}
		arg, ok, err := Coerce(s, e.Arg, to, context)
		if !ok || err != nil || to.CollationOf() == 0 {
			return arg, ok, err
		}
		return &Cast{Arg: arg, T: arg.Type(), Collation: e.Collation, Pos: e.Pos}, true, nil
	case *Param:
		if e.Literal {
			return coerceLiteralParam(s, e, to, context)
		}
		e.Types.set(e.N, to)
		if to.Typmod == -1 {
			return e, true, nil
		}
		return Coerce(s, e, to, context)
	}
	if sub, ok := e.(*Subquery); ok && sub.T.OID == types.OIDUnknown {
		n := *sub
		n.T = types.Text
		return Coerce(s, &n, to, context)
	}
	fn, _, ok := types.FindCast(types.Unknown, to)
	if !ok {
		return nil, false, nil
	}
	return &Cast{Arg: e, T: to, Implicit: context != types.CastExplicit, fn: fn, explicit: context == types.CastExplicit}, true, nil
}

// literalError adds the position of the literal to an error of an input function.
func literalError(err error, c *Const) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || c.Pos == 0 || e.Code == sqlstate.SyntaxError && (e.ByteOffset != 0 || e.Position != 0) {
		return err
	}
	at := *e
	at.ByteOffset, at.Position = c.Pos, 0
	return &at
}

// coerceLiteralParam records the type with which the session must read the literal behind p. A literal can be read as several types, as
// in '1' IN (number, name), but a parameter has one value. Such a statement must keep its literals.
func coerceLiteralParam(s *types.Settings, p *Param, to *types.T, context types.CastContext) (Expr, bool, error) {
	input := to // the input function applies the modifier as an assignment does
	if context == types.CastExplicit || to.Elem != nil {
		input = to.ForInput()
	}
	if before := p.Types.Types[p.N-1]; before != nil && !before.Identical(input) {
		return nil, false, sqlstate.New(sqlstate.DatatypeMismatch, "inconsistent types deduced for parameter $%d", p.N)
	}
	p.Types.Types[p.N-1] = input
	return Coerce(s, &Param{N: p.N, Types: p.Types}, to, context)
}

func coerceRow(s *types.Settings, row *RowExpr, to *types.T, context types.CastContext) (Expr, error) {
	refused := func(detail string, args ...any) error {
		return sqlstate.New(sqlstate.CannotCoerce, "cannot cast type record to %s", to.Plain()).WithDetail(detail, args...)
	}
	fields := make([]Expr, len(row.Fields))
	for i, f := range row.Fields {
		if i == len(to.Fields) {
			return nil, refused("Input has too many columns.")
		}
		c, ok, err := Coerce(s, f, to.Fields[i].Type, context)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, refused("Cannot cast type %s to %s in column %d.", f.Type().Plain(), to.Fields[i].Type.Plain(), i+1)
		}
		fields[i] = c
	}
	if len(fields) < len(to.Fields) {
		return nil, refused("Input has too few columns.")
	}
	row.Converted = to
	return &RowExpr{Fields: fields, T: to, WholeRow: row.WholeRow}, nil
}

func coerceArray(s *types.Settings, arr *ArrayExpr, to *types.T, context types.CastContext) (Expr, bool, error) {
	elems := make([]Expr, len(arr.Elems))
	for i, el := range arr.Elems {
		target := to.Elem
		if arr.Nested {
			target = to
		}
		c, ok, err := Coerce(s, el, target, context)
		if !ok || err != nil {
			return nil, ok, err
		}
		elems[i] = c
	}
	return &ArrayExpr{Elems: elems, T: to, Nested: arr.Nested}, true, nil
}

// NewCast returns the explicit cast CAST(e AS to).
func NewCast(s *types.Settings, e Expr, to *types.T) (Expr, error) {
	if to.OID == types.OIDInternal && e.Type().OID != to.OID {
		return nil, errCannotCast(e.Type(), to)
	}
	if row, ok := e.(*RowExpr); ok && to.OID == types.OIDRecord && row.T.OID == types.OIDRecord {
		row.Cast = true
	}
	return castIn(s, e, to, types.CastExplicit)
}

// castIn is like Coerce, but returns an error (42846) if the context allows no cast.
func castIn(s *types.Settings, e Expr, to *types.T, context types.CastContext) (Expr, error) {
	c, ok, err := Coerce(s, e, to, context)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, errCannotCast(e.Type(), to)
	}
	return c, nil
}

// NewCollate returns arg COLLATE collation.
func NewCollate(arg Expr, collation types.OID) *Cast {
	return &Cast{Arg: arg, T: arg.Type(), Collation: collation}
}

func errCannotCast(from, to *types.T) error {
	return sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", from.Plain(), to.Plain())
}

// NewAssignment converts e to the type of the column that will store it. If there is no such cast, the error (42804) names the
// column.
func NewAssignment(s *types.Settings, e Expr, to *types.T, column string) (Expr, error) {
	c, ok, err := Coerce(s, e, to, types.CastAssignment)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "column %q is of type %s but expression is of type %s",
			column, to.Plain(), e.Type().Plain()).WithHint("You will need to rewrite or cast the expression.").In("transformAssignedExpr")
	}
	return c, nil
}

// ToBool converts e to boolean. It is for clauses that require a boolean, such as "WHERE" or "AND".
func ToBool(s *types.Settings, e Expr, clause string) (Expr, error) {
	return argumentOf(s, e, types.Bool, clause)
}

// ToInt8 converts e to bigint. It is for clauses such as "LIMIT" or "OFFSET".
func ToInt8(s *types.Settings, e Expr, clause string) (Expr, error) {
	return argumentOf(s, e, types.Int8, clause)
}

func argumentOf(s *types.Settings, e Expr, to *types.T, clause string) (Expr, error) {
	c, ok, err := Coerce(s, e, to, types.CastAssignment)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "argument of %s must be type %s, not type %s", clause, to.Plain(), e.Type().Plain())
	}
	return c, nil
}

// CollatedAsText converts a literal with COLLATE to text, for a context that gives it no type. Other expressions stay as they are.
func CollatedAsText(s *types.Settings, e Expr) Expr {
	if c, ok := e.(*Cast); ok && c.Collation != 0 {
		return ToKnown(s, e)
	}
	return e
}

// ToKnown converts an expression of unknown type to text, as for the output columns of a query.
func ToKnown(s *types.Settings, e Expr) Expr {
	if e.Type().OID != types.OIDUnknown {
		return e
	}
	c, ok, err := Coerce(s, e, types.Text, types.CastImplicit)
	if !ok || err != nil {
		return e
	}
	return c
}

// CommonType returns the common type of the branches of CASE, COALESCE, UNION, VALUES or ARRAY, as PostgreSQL's
// select_common_type does. If all types are unknown, it returns text. Error messages begin with context, such as "CASE", "UNION"
// or "ARRAY".
func CommonType(context string, exprs []Expr) (*types.T, error) {
	return CommonTypeOf(context, typesOf(exprs)...)
}

// BranchError is an error of CommonType that one of the expressions causes.
type BranchError struct {
	Branch int // index of the expression
	Err    *sqlstate.Error
}

// Error returns the text of Err.
func (e *BranchError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *BranchError) Unwrap() error { return e.Err }

// CommonTypeOf is like CommonType, but for types. If context is empty and there is no common type, it returns nil without an
// error.
func CommonTypeOf(context string, ts ...*types.T) (*types.T, error) {
	if slices.ContainsFunc(ts, (*types.T).IsDomain) && slices.ContainsFunc(ts, func(t *types.T) bool { return !t.Same(ts[0]) }) {
		// If all types are the same domain, the result is this domain. Otherwise use the base types.
		ts = slices.Clone(ts)
		for i, t := range ts {
			ts[i] = t.Basic()
		}
	}
	var best *types.T
	same := true
	for i, t := range ts {
		switch {
		case t.OID == types.OIDUnknown:
			same = false
		case best == nil:
			best = t
		case best.Same(t):
			best = best.Merge(t)
		default:
			same = false
			switch {
			case best.Category != t.Category:
				if context == "" {
					return nil, nil
				}
				return nil, &BranchError{Branch: i,
					Err: sqlstate.New(sqlstate.DatatypeMismatch, "%s types %s and %s cannot be matched", context, best.Plain(), t.Plain())}
			case !best.Preferred && canCoerce(nil, best, t, types.CastImplicit) && !canCoerce(nil, t, best, types.CastImplicit):
				best = t
			}
		}
	}
	if best == nil {
		return types.Text, nil
	}
	// Keep the modifier only if all branches have it.
	for _, t := range ts {
		if !same || !t.Identical(best) {
			return best.WithTypmod(-1), nil
		}
	}
	return best, nil
}

// ListType returns the common type of the operands of IN. It returns nil unless all of them convert to it implicitly, and it has an array type.
func ListType(s *types.Settings, ts []*types.T) *types.T {
	t, _ := CommonTypeOf("", ts...) // there are no errors without a context
	if t == nil || t.IsArray() || types.ArrayOf(t) == nil || slices.ContainsFunc(ts, func(from *types.T) bool { return !canCoerce(s, from, t, types.CastImplicit) }) {
		return nil
	}
	return t.WithTypmod(-1)
}

// CoerceAll converts all expressions to t with implicit casts.
func CoerceAll(s *types.Settings, context string, exprs []Expr, t *types.T) ([]Expr, error) {
	out := make([]Expr, len(exprs))
	for i, e := range exprs {
		c, ok, err := Coerce(s, e, t, types.CastImplicit)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, sqlstate.New(sqlstate.CannotCoerce, "%s could not convert type %s to %s", context, e.Type().Plain(), t.Plain())
		}
		out[i] = c
	}
	return out, nil
}
