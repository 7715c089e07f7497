package routine

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Runner runs the routines of a session and keeps their plans. One goroutine uses it at a time.
type Runner struct {
	host   *Host
	cached caches
	stack  callStack
	// suspended has the queries of the running loops and set functions.
	suspended []*source
	// UnnamedCursors counts the cursors that were opened without a name. The session restores it before it repeats work.
	UnnamedCursors int
}

// callStack describes the running routines in PL/pgSQL.
type callStack struct {
	// innermost is nil if none is running.
	innermost *interpreter
	// executing counts the running statements of EXECUTE. They cannot end the transaction.
	executing int
	// spareFrames is the memory of calls that have ended.
	spareFrames []*frame
}

// caches has what a Runner keeps between calls. Each map has at most cacheMax entries.
type caches struct {
	bodies   map[bodyKey]*sqlBody
	programs map[bodyKey]*program
	triggers map[triggerKey]*triggerProgram
	casts    map[castKey]Plan
	// signatures has the results of signatureOf, which takes longer than a small function.
	signatures map[callTypes]string
}

var (
	_ expr.Routines  = (*Runner)(nil)
	_ write.Triggers = (*Runner)(nil)
)

// NewRunner returns the runner of a session.
func NewRunner(host *Host) *Runner { return &Runner{host: host} }

// Forget drops all plans. The session calls it when a transaction that has changed the catalog rolls back, because later versions
// of the changed functions and tables will get the same version numbers.
func (r *Runner) Forget() { r.cached = caches{} }

// cacheMax is the maximum size of each map of a Runner.
const cacheMax = 128

// bodyKey identifies the plans of a body. They depend on the types of the arguments and on settings.
type bodyKey struct {
	id        catalog.ID
	version   uint32
	args      string
	collation types.OID
	plan      string
}

// keyOf returns the key of the plans for a call.
func (r *Runner) keyOf(f *catalog.Function, c *expr.Call) bodyKey {
	return bodyKey{id: f.ID, version: f.Version, args: r.signature(f, c), collation: c.Collation, plan: r.host.PlanKey()}
}

// callTypes identifies the types of a call with few arguments. A key with the call itself would keep its constants alive.
type callTypes struct {
	function catalog.ID
	result   *types.T
	args     [6]*types.T
}

// signature is like signatureOf, but remembers the result.
func (r *Runner) signature(f *catalog.Function, c *expr.Call) string {
	key := callTypes{function: f.ID, result: c.T}
	if len(c.Args) > len(key.args) {
		return signatureOf(f, c)
	}
	for i, a := range c.Args {
		key.args[i] = a.Type()
	}
	signature, ok := r.cached.signatures[key]
	if !ok {
		signature = signatureOf(f, c)
		remember(&r.cached.signatures, key, signature)
	}
	return signature
}

// signatureOf names the types of the arguments and of the result of a call.
func signatureOf(f *catalog.Function, c *expr.Call) string {
	var names strings.Builder
	for _, a := range inputArguments(f, c) {
		names.WriteString(a.Type().String() + ",")
	}
	names.WriteString(c.T.String())
	if c.T.OID == types.OIDRecord { // the query may have a column definition list
		for _, f := range c.T.Fields {
			names.WriteString("," + f.Type.String())
		}
	}
	return names.String()
}

// inputArguments leaves out the arguments that a CALL has for OUT parameters.
func inputArguments(f *catalog.Function, c *expr.Call) (args []expr.Expr) {
	if !f.Procedure || len(c.Args) <= len(f.Inputs()) {
		return c.Args
	}
	for i, a := range c.Args {
		if f.Params[i].Input() {
			args = append(args, a)
		}
	}
	return args
}

// parameterTypes returns the types that the parameters of an SQL body have in a call.
func parameterTypes(f *catalog.Function, c *expr.Call) (params []*types.T) {
	for _, a := range inputArguments(f, c) {
		if f.Standard != 0 { // CREATE FUNCTION has determined the collations of such a body
			params = append(params, a.Type().WithCollation(0))
		} else {
			params = append(params, collated(a.Type(), c.Collation))
		}
	}
	return params
}

// collated returns t with a collation, unless that is 0 or the type has no texts. t may be nil.
func collated(t *types.T, collation types.OID) *types.T {
	if collation == 0 || t == nil || t.CollationOf() == 0 {
		return t
	}
	return t.WithCollation(collation)
}

// definitionOf returns the function that a call runs. As in PostgreSQL, a cursor calls the new body after its transaction has replaced
// the function. The plan has fixed the language and the types of the call, so it keeps its own definition if one of them has changed.
func (r *Runner) definitionOf(c *expr.Call) *catalog.Function {
	f, coll := c.Fn.Routine.(*catalog.Function), r.host.Catalog()
	if !coll.HasChanges() {
		return f
	}
	sameType := func(a, b catalog.FunctionParam) bool { return a.Type.SameShape(b.Type) }
	if now, ok := coll.ByID(f.ID).(*catalog.Function); ok && now.Version > f.Version && now.Language == f.Language &&
		now.Result.SameShape(f.Result) && slices.EqualFunc(now.Params, f.Params, sameType) {
		return now
	}
	return f
}

// CallRoutine implements expr.Routines. The result of an SQL body is the first row of its last statement.
func (r *Runner) CallRoutine(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (types.Datum, error) {
	result := types.Null
	f := r.definitionOf(c)
	if f.Language == catalog.LanguagePLpgSQL {
		err := r.host.Enter(f, nil, func() (err error) {
			result, err = r.interpret(ec, c, f, args, nil)
			return err
		})
		return result, err
	}
	err := r.runSQL(ec, c, f, args, rowReceiver{first: true, begin: func() { result = types.Null }, row: func(d types.Datum) error {
		result = d
		return nil
	}})
	if err == nil && f.Procedure && len(f.Outputs()) > 0 && result.IsNull() && c.T.Family == types.FamRecord {
		return result, sqlstate.New(sqlstate.FunctionExecutedNoReturn, "procedure returned null record")
	}
	return result, err
}

// value returns a row of the last statement as a value of the result type.
func (b *sqlStatement) value(result *types.T, row types.Row) types.Datum {
	if result.Family != types.FamRecord || b.whole {
		return row[0]
	}
	rec := &types.Record{Fields: row, Types: b.to}
	for _, f := range result.Fields {
		rec.Names = append(rec.Names, f.Name)
	}
	return types.NewRecordDatum(rec)
}

// BindCall implements expr.Routines.
func (r *Runner) BindCall(ec *expr.EvalContext, id types.OID, args []*types.T) (expr.Expr, error) {
	return bind.BindCall(ec.Ctx, r.host.PlanContext(), catalog.ID(id), args)
}

// BindCast implements expr.Routines.
func (r *Runner) BindCast(ec *expr.EvalContext, from, to *types.T) (expr.Expr, error) {
	pc := r.host.PlanContext()
	k := pc.Catalog.CastBetween(catalog.ID(from.OID), catalog.ID(to.OID))
	if k == nil || k.Function == 0 {
		return nil, nil
	}
	return bind.BindCall(ec.Ctx, pc, k.Function, []*types.T{from})
}

// CallRoutineSet implements expr.Routines. As in PostgreSQL, a function in PL/pgSQL computes all its rows at once.
func (r *Runner) CallRoutineSet(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (expr.SetIter, error) {
	f := r.definitionOf(c)
	switch f.Language {
	case catalog.LanguageC:
		return r.callLinked(ec, c, f, args)
	case catalog.LanguageSQL:
		return &sqlSet{runner: r, ec: ec, call: c, function: f, args: args}, nil
	}
	return r.computeSet(ec, c, f, args)
}

// computeSet returns all rows of a function in SQL or PL/pgSQL.
func (r *Runner) computeSet(ec *expr.EvalContext, c *expr.Call, f *catalog.Function, args []types.Datum) (*expr.RowSet, error) {
	set := &expr.RowSet{Values: true}
	mem := r.host.Memory().NewAccount()
	defer mem.Close()
	add := func(d types.Datum) error {
		const rowBytes = 48
		set.Rows = append(set.Rows, types.Row{d})
		return mem.Grow(rowBytes + d.Size())
	}
	if f.Language == catalog.LanguagePLpgSQL {
		return set, r.host.Enter(f, nil, func() error {
			_, err := r.interpret(ec, c, f, args, func(d types.Datum) error { return add(rowOfNulls(c.T, d)) })
			return err
		})
	}
	return set, r.runSQL(ec, c, f, args, rowReceiver{row: add, begin: func() { set.Rows = nil }})
}

// Suspended returns the plans of the running loops and set functions.
func (r *Runner) Suspended() (plans []*plan.Physical) {
	for _, rows := range r.suspended {
		if rows.cursor != nil {
			plans = append(plans, rows.cursor.Plan())
		}
	}
	return plans
}

// endSuspended closes an element of r.suspended.
func (r *Runner) endSuspended(rows *source) {
	r.forgetSuspended(rows)
	rows.close()
}

func (r *Runner) forgetSuspended(rows *source) {
	r.suspended = slices.DeleteFunc(r.suspended, func(other *source) bool { return other == rows })
}

// rowOfNulls replaces NULL of a row type by a row whose fields are NULL, as RETURN NEXT does in PostgreSQL.
func rowOfNulls(t *types.T, d types.Datum) types.Datum {
	if !d.IsNull() || len(t.Fields) == 0 {
		return d
	}
	rec := &types.Record{}
	for _, f := range t.Fields {
		rec.Append(f.Name, f.Type, types.Null)
	}
	return types.NewRecordDatum(rec)
}

// remember adds an entry to one of the Runner's caches. It empties a full cache first.
func remember[K comparable, V any](cache *map[K]V, key K, value V) {
	if *cache == nil || len(*cache) >= cacheMax {
		*cache = map[K]V{}
	}
	(*cache)[key] = value
}
