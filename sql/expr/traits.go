package expr

import (
	"slices"

	"github.com/spanlite/spanlite/sql/types"
)

// Traits is a set of facts about the evaluation of an expression. Each trait forbids something, so a node that is in doubt reports it.
// Code that moves, repeats, skips or caches an evaluation names the traits that forbid this, and calls Has.
type Traits uint32

// The traits.
const (
	// ReadsRow says that the value depends on a column. The three traits after it name the other inputs.
	ReadsRow Traits = 1 << iota
	ReadsOuterRow
	ReadsCaseOperand
	ReadsParams
	// RunsSubquery marks a subquery. Its references to the row are in its plan, and do not cause ReadsRow.
	RunsSubquery
	// RerunsSubquery marks a correlated subquery, which runs again for each row.
	RerunsSubquery
	// NotScalar marks the call of an aggregate, window or set-returning function, which Eval cannot compute.
	NotScalar

	// CallsStable says that the value depends on settings, tables or the time of the transaction. So a plan cannot contain the value.
	CallsStable
	// Unfoldable is like CallsStable, for the expressions that PostgreSQL nevertheless accepts in an index: a cast to a domain with constraints,
	// and JSON_VALUE or JSON_QUERY. For example, a constraint may be VALUE > now().
	Unfoldable
	// CallsVolatile marks the call of a volatile function.
	CallsVolatile
	// ReadsChangingRows marks a query that locks rows, or reads a sequence or the working table of a recursion.
	ReadsChangingRows
	// Varies says that two evaluations for the same row may differ. An uncorrelated subquery never varies, because it runs only once.
	Varies

	// HasEffects marks a call that takes a lock or a number, writes or waits.
	HasEffects
	// SetsSequence and ReadsSequence are as in Properties. Reading counts as an effect only in a statement that may also set.
	SetsSequence
	ReadsSequence
	// SetsConfig marks set_config, which can change the results of stable calls.
	SetsConfig
	// OrdersEffects says that at least two calls have effects or depend on them. They must alternate row by row.
	OrdersEffects
	// MayWrite marks a volatile user-defined function. It may change tables, and it sees the writes of the calling statement.
	MayWrite
	// ReadsSnapshot marks a stable function that runs queries. These must not see the writes of the calling statement.
	ReadsSnapshot
	// ReadsLargeObjects marks a function that may read a large object at the snapshot of its query.
	ReadsLargeObjects
	// CallsUserCode marks a user-defined function, or a function that runs the text of a query.
	CallsUserCode
	// ChecksDomain marks a test of the constraints of a domain, which may call any function.
	ChecksDomain
	// CallsSession marks a function that only the session can compute.
	CallsSession
	// AsksSession is wider. It says that the evaluation, or the text of the value, may need the session's catalog or transaction.
	AsksSession
	// NeedsGateway marks a function that needs the very session or node of the client.
	NeedsGateway
	// FindsCursorRow marks the call that returns the ctid for WHERE CURRENT OF.
	FindsCursorRow

	// MayFail says that some inputs cause an error. Limits on the size of values do not count.
	MayFail
	// UsesCollation says that the result may depend on the collation of the operands.
	UsesCollation
	// SeesImage is as in Properties.
	SeesImage

	// AllTraits is the safe answer for a node about which nothing is known.
	AllTraits Traits = 1<<iota - 1
)

// The traits that forbid the most common changes.
const (
	// Immovable expressions must be evaluated where the statement has them, and only once for each row.
	Immovable = Varies | RunsSubquery
	// Mutable expressions are not IMMUTABLE in the sense of PostgreSQL. An index cannot store their values.
	Mutable = Immovable | CallsStable
	// PerRow expressions can have several values during one run of a query.
	PerRow = Immovable | ReadsRow
	// PerExecution expressions have no value that planning could compute.
	PerExecution = Mutable | Unfoldable | ReadsRow | ReadsOuterRow | ReadsParams
	// Unrepeatable queries may return other rows in a second run with the same outer values.
	Unrepeatable = CallsVolatile | ReadsChangingRows
	// MayRunUserCode marks expressions that call a user's function, or may do so through the constraint of a domain.
	MayRunUserCode = CallsUserCode | ChecksDomain
	// ReadsTables marks expressions that read tables at the snapshot of the statement.
	ReadsTables = RunsSubquery | ReadsSnapshot
)

// Any reports whether t has at least one of the given traits.
func (t Traits) Any(of Traits) bool { return t&of != 0 }

// With returns the traits of two evaluations together.
func (t Traits) With(u Traits) Traits {
	ordered := HasEffects | ReadsSequence | CallsStable.If((t | u).Any(SetsConfig))
	return t | u | OrdersEffects.If(t.Any(ordered) && u.Any(ordered))
}

// If returns t if the condition holds, and otherwise no traits.
func (t Traits) If(condition bool) Traits {
	if condition {
		return t
	}
	return 0
}

// TraitsOf returns the traits of expressions, including those of their subqueries. An expression may be nil.
func TraitsOf(es ...Expr) (t Traits) {
	for _, e := range es {
		t = t.With(collect(e, 0))
	}
	return t
}

// Has is TraitsOf(e).Any(traits), but stops at the first match.
func Has(e Expr, traits Traits) bool { return collect(e, traits).Any(traits) }

// In is Has as a predicate, as in slices.ContainsFunc(list, Varies.In).
func (t Traits) In(e Expr) bool { return Has(e, t) }

// NotIn is the opposite of In.
func (t Traits) NotIn(e Expr) bool { return !Has(e, t) }

// collect returns the traits of e. If sought is not empty, the result is only good for Any(sought).
func collect(e Expr, sought Traits) Traits {
	if e == nil {
		return 0
	}
	t := e.OwnTraits()
	if sought == 0 || sought.Any(AsksSession) {
		t |= AsksSession.If(printsWithCatalog(e.Type()))
	}
	if t.Any(sought) {
		return t
	}
	if q, ok := e.(*Subquery); ok {
		t = t.With(q.innerTraits(sought))
	}
	for _, c := range e.Children() {
		if t = t.With(collect(c, sought)); t.Any(sought) {
			break
		}
	}
	return t
}

// innerTraits is like collect for the plan and the test of a subquery.
func (e *Subquery) innerTraits(sought Traits) Traits {
	const local = ReadsRow | ReadsOuterRow | ReadsCaseOperand | NotScalar
	t := collect(e.Test, sought&^local)
	const eachRun = Varies | RerunsSubquery
	if sought == 0 || sought&^(local|eachRun) != 0 || e.Correlated {
		plan := e.Plan.Traits()
		t = t.With(plan&^eachRun) | Varies.If(e.Correlated && plan.Any(Unrepeatable))
	}
	return t &^ local
}

// IsRowIndependent reports whether e has one value during a run of a query.
func IsRowIndependent(e Expr) bool { return !Has(e, PerRow) }

// Traits returns the traits of every call of the function.
func (f *Function) Traits() Traits {
	user := f.Routine != nil || f.RunsQueries
	t := f.Calls | CallsUserCode.If(user) | (CallsSession | AsksSession).If(user || f.AsksSession) | NotScalar.If(f.Kind != ScalarFunction) |
		SetsSequence.If(f.SetsSequence) | ReadsSequence.If(f.ReadsSequence) | SeesImage.If(f.SeesImage) | MayFail.If(!f.NeverFails)
	switch f.Volatility {
	case Stable:
		t |= CallsStable | ReadsSnapshot.If(user)
	case Volatile:
		t |= CallsVolatile | Varies | AsksSession | HasEffects.If(!f.NoSideEffects && !f.ReadsSequence) | MayWrite.If(f.Routine != nil)
	}
	return t
}

// callTraits returns the traits of a call of fn. op is its operator, or nil.
func callTraits(fn *Function, op *Operator, args ...Expr) Traits {
	t := fn.Traits() | UsesCollation
	if op != nil && op.Compare != CmpNone && fn.Routine == nil && AlwaysComparable(args[0].Type()) {
		t &^= MayFail
	}
	if len(args) == 2 && len(fn.Args) == 2 && fn.Routine == nil { // the || of a text and another value casts the latter
		for i, declared := range fn.Args {
			t |= CallsStable.If(declared.OID == types.OIDAnyNonArray && castIsStable(args[i].Type(), types.Text))
		}
	}
	// A stable function, such as to_json, may apply the user-defined casts of its arguments.
	return t | AsksSession.If(t.Any(CallsStable) && slices.ContainsFunc(args, func(a Expr) bool { return isUserType(a.Type()) }))
}

func isUserType(t *types.T) bool { return types.ByOID(t.OID) == nil }

// AlwaysComparable reports whether comparisons of a type's values never fail.
func AlwaysComparable(t *types.T) bool {
	switch t.Family {
	case types.FamBool, types.FamInt, types.FamFloat, types.FamNumeric, types.FamString, types.FamBpchar, types.FamCitext, types.FamInet,
		types.FamTimeTZ, types.FamInterval:
		return !t.IsDomain()
	}
	return false
}

// printsWithCatalog reports whether the text form of a type's values depends on the catalog.
func printsWithCatalog(t *types.T) bool {
	if t.Elem != nil {
		t = t.Elem
	}
	return t.IsReg() || t.IsDomain() || t.Family == types.FamRecord
}

// constrained reports whether the making of a value of type t tests the constraints of a domain.
func constrained(t *types.T) bool { return t.ContainsFunc((*types.T).HasConstraints) }

// castIsStable reports whether a cast depends on settings or on the catalog. This is so for casts between text and types for times, money, enums or
// object names, and for casts between types with and without a time zone. Two exceptions are immutable: the text of a time of day, and
// casts between arrays and vectors.
func castIsStable(from, to *types.T) bool {
	switch {
	case from.Elem != nil && to.Elem != nil:
		return castIsStable(from.Elem, to.Elem)
	case from.Elem != nil && isExtensionValue(to), to.Elem != nil && isExtensionValue(from): // such as real[] and vector
		return false
	case from.Elem != nil || to.Elem != nil || from.IsReg() || to.IsReg() || from.OID == types.OIDRecord || to.OID == types.OIDRecord:
		return true
	case isText(to) && (from.Basic().OID == types.OIDTime || from.Basic().OID == types.OIDTimeTZ): // all styles print them alike
		return false
	case isText(from) && to.ContainsFunc(isTime), isText(to) && from.ContainsFunc(isTime):
		return true
	case from.Category == types.CatString && to.ContainsFunc(isEnumOrMoney), to.Category == types.CatString && from.ContainsFunc(isEnumOrMoney):
		return true
	case (from.Basic().OID == types.OIDMoney) != (to.Basic().OID == types.OIDMoney) && !isText(from):
		return true
	case !isTime(from) && !isTime(to) || from.OID == to.OID:
		return false
	case !isTime(from) || !isTime(to):
		return true
	}
	return from.OID == types.OIDTimestampTZ || to.OID == types.OIDTimestampTZ || from.OID == types.OIDTime && to.OID == types.OIDTimeTZ
}

func isExtensionValue(t *types.T) bool { return types.OfExtension(t) != "" && !isText(t) }

func isText(t *types.T) bool { return t.Category == types.CatString || t.OID == types.OIDUnknown }

// isEnumOrMoney reports whether the text of a value can change with ALTER TYPE ... RENAME VALUE or with a locale.
func isEnumOrMoney(t *types.T) bool { return t.IsEnum() || t.OID == types.OIDMoney }

func isTime(t *types.T) bool {
	switch t.OID {
	case types.OIDDate, types.OIDTime, types.OIDTimeTZ, types.OIDTimestamp, types.OIDTimestampTZ, types.OIDInterval:
		return true
	}
	return false
}

// widens reports whether a cast accepts all values, because the second type includes the first one.
func widens(from, to *types.T) bool {
	numbers := []types.OID{types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDNumeric}
	rank := slices.Index(numbers, from.OID)
	return to.OID == types.OIDText && from.Category == types.CatString || to.Typmod == -1 && rank >= 0 && slices.Contains(numbers[rank:], to.OID)
}

// OwnTraits implements Expr.
func (e *Call) OwnTraits() Traits {
	return callTraits(e.Fn, e.Op, e.Args...) | ChecksDomain.If(constrained(e.T))
}

// OwnTraits implements Expr.
func (e *Cast) OwnTraits() Traits {
	if e.fn == nil {
		return 0
	}
	from := e.Arg.Type()
	return CallsStable.If(castIsStable(from, e.T)) | MayFail.If(!widens(from, e.T)) | (ChecksDomain | Unfoldable).If(constrained(e.T))
}

// OwnTraits implements Expr.
func (e *Const) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *ColumnRef) OwnTraits() Traits { return ReadsRow }

// OwnTraits implements Expr.
func (e *OuterRef) OwnTraits() Traits { return ReadsOuterRow }

// OwnTraits implements Expr.
func (e *Param) OwnTraits() Traits { return ReadsParams }

// OwnTraits implements Expr.
func (e *CaseOperand) OwnTraits() Traits { return ReadsCaseOperand }

// OwnTraits implements Expr.
func (e *BoolOp) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *Case) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *Coalesce) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *MinMax) OwnTraits() Traits { return UsesCollation | MayFail.If(!AlwaysComparable(e.T)) }

// OwnTraits implements Expr.
func (e *NullIf) OwnTraits() Traits { return e.Eq.OwnTraits() }

// OwnTraits implements Expr.
func (e *IsNull) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *IsTruth) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *IsDistinct) OwnTraits() Traits { return e.Eq.OwnTraits() }

// OwnTraits implements Expr.
func (e *InList) OwnTraits() Traits { return UsesCollation }

// OwnTraits implements Expr.
func (e *ScalarArray) OwnTraits() Traits { return callTraits(e.Op.Fn, e.Op, e.Left, e.Right) }

// OwnTraits implements Expr.
func (e *ArrayExpr) OwnTraits() Traits { return MayFail.If(e.Nested || !e.T.IsArray()) }

// OwnTraits implements Expr.
func (e *RowExpr) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *Subscript) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *FieldSelect) OwnTraits() Traits { return 0 }

// OwnTraits implements Expr.
func (e *Subquery) OwnTraits() Traits {
	return RunsSubquery | RerunsSubquery.If(e.Correlated) | MayFail.If(e.Kind != SubExists && e.Test == nil)
}
