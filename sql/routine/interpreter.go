package routine

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/syntax/token"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// program is a parsed PL/pgSQL routine with the plans of its statements.
type program struct {
	*plpgsql.Routine
	plans []slot
	// typeNames has the parsed types of the declarations that have run.
	typeNames map[*plpgsql.Variable]*ast.TypeName
	// qualifiedName is the function's name with its parameter types. It is empty until the first error needs it.
	qualifiedName string
}

func newProgram(r *plpgsql.Routine) *program {
	return &program{Routine: r, plans: make([]slot, r.Slots), typeNames: map[*plpgsql.Variable]*ast.TypeName{}}
}

// slot contains the plan of a statement for certain settings (Host.PlanKey) and types of the variables.
type slot struct {
	Plan
	key   string
	types []*types.T
	// variable is the number of the parameter that is the whole expression, or 0 (plainVariable).
	variable int
}

// interpreter runs one call of a PL/pgSQL routine.
type interpreter struct {
	*Runner
	ec *expr.EvalContext
	*program
	// name is used in messages. If it is empty, they have qualifiedName. function is nil for a DO block.
	name     string
	function *catalog.Function
	// collation is that of the call. It applies to the variables without a COLLATE clause.
	collation types.OID
	// vars are the visible variables. The innermost ones are last.
	vars []binding
	// params is the number of parameters, which are the first of vars.
	params int
	found  variable
	// outputs are the OUT parameters, which form the result.
	outputs []*variable
	// result is the result type, or nil. If the function returns a set, rows is called for each row.
	result   *types.T
	rows     func(types.Datum) error
	returned operand
	rowCount int64
	from     callSite
	// handled is the error whose handler is running.
	handled *sqlstate.Error
	// simple is the context for expressions that read no table. Its Ctx is nil until one needs it. values are the variables of the current
	// statement.
	simple expr.EvalContext
	values []types.Datum
	// steps counts statements and iterations of loops.
	steps uint
	// mem accounts for large values of variables. It is nil until a variable has such a value.
	mem *memory.Account
	// line and doing are the line and the kind of the current statement or step, for the context of errors.
	line  int
	doing string
}

// operand is the value of RETURN. t is its type, or nil if it needs no conversion.
type operand struct {
	value types.Datum
	t     *types.T
}

// callSite describes where a routine was called.
type callSite struct {
	// caller is the nearest calling routine in PL/pgSQL, or nil.
	caller *interpreter
	// mayCommit means that the routine could end the transaction when it began.
	mayCommit bool
}

// isTrigger reports whether the routine is a trigger function.
func (x *interpreter) isTrigger() bool {
	return x.function != nil && x.function.Result.OID == types.OIDTrigger
}

// frame is the memory for one call of a function. Allocating it would take longer than a small function runs, so the Runner reuses it.
type frame struct {
	interpreter interpreter
	parameters  []variable
}

// spareFramesMax bounds the memory that a deep recursion leaves behind.
const spareFramesMax = 8

// takeFrame returns a frame with the given number of parameters. Only the interpreter's Runner is set.
func (r *Runner) takeFrame(parameters int) (fr *frame) {
	if last := len(r.stack.spareFrames) - 1; last >= 0 {
		fr, r.stack.spareFrames = r.stack.spareFrames[last], r.stack.spareFrames[:last]
	} else {
		fr = new(frame)
	}
	fr.interpreter.Runner, fr.parameters = r, slices.Grow(fr.parameters, parameters)[:parameters]
	return fr
}

// returnFrame clears a frame, so that it keeps no values alive.
func (r *Runner) returnFrame(fr *frame) {
	if x := &fr.interpreter; len(r.stack.spareFrames) < spareFramesMax {
		clear(fr.parameters)
		clear(x.vars[:cap(x.vars)])
		clear(x.values[:cap(x.values)])
		*x, fr.parameters = interpreter{vars: x.vars[:0], values: x.values[:0]}, fr.parameters[:0]
		r.stack.spareFrames = append(r.stack.spareFrames, fr)
	}
}

// flow describes how a statement has ended, which determines the next statement.
type flow struct {
	kind  flowKind
	label string
}

type flowKind uint8

const (
	proceeds flowKind = iota
	exits
	continues
	returns
)

// Do runs the code of a DO statement.
func (r *Runner) Do(ec *expr.EvalContext, code *plpgsql.Routine) error {
	x := &interpreter{Runner: r, ec: ec, program: newProgram(code), name: "inline_code_block"}
	_, err := x.run()
	return err
}

// interpret runs a PL/pgSQL function or procedure. For a function that returns a set, it calls rows for each row.
func (r *Runner) interpret(ec *expr.EvalContext, c *expr.Call, f *catalog.Function, args []types.Datum, rows func(types.Datum) error) (types.Datum, error) {
	if f.Result.OID == types.OIDTrigger || f.Result.OID == types.OIDEventTrigger {
		return types.Null, sqlstate.New(sqlstate.FeatureNotSupported, "trigger functions can only be called as triggers")
	}
	p, err := r.programOf(f, c)
	if err != nil {
		return types.Null, err
	}
	fr := r.takeFrame(len(f.Params))
	defer r.returnFrame(fr)
	x := &fr.interpreter
	x.ec, x.program, x.function, x.rows, x.collation = ec, p, f, rows, c.Collation
	if f.Result.OID != types.OIDVoid || rows != nil { // a polymorphic result or the element of a set can be void too
		x.result = c.T
	}
	if f.Procedure { // CALL has an argument for each OUT parameter
		args = inputsOf(f, args)
	}
	in := 0
	for i := range f.Params {
		p, v := &f.Params[i], &fr.parameters[i]
		v.declared, v.t = p.Name, p.Type
		x.vars = append(x.vars, binding{p.Name, f.Name, v}) // unlike in SQL functions, $1 can be an OUT parameter
		if p.Input() {
			v.value = args[in]
			if p.Type.IsPolymorphic() {
				v.t = inputArguments(f, c)[in].Type()
			} else if p.Type.OID == types.OIDRecord {
				v.dynamic = true
				v.t = nil
				if !v.value.IsNull() {
					v.t = types.NewRecord(v.value.Record().Columns())
				}
			}
			in++
		}
		if !p.Output() {
			continue
		}
		if p.Type.IsPolymorphic() {
			v.t = c.T
			if len(f.Outputs()) > 1 || f.Procedure {
				v.t = c.T.Fields[len(x.outputs)].Type
			}
		}
		x.outputs = append(x.outputs, v)
	}
	x.params = len(x.vars)
	if f.Result.IsPolymorphic() && len(x.outputs) == 0 {
		x.vars = append(x.vars, binding{"$0", "", &variable{declared: "$0", t: c.T}})
	}
	for _, v := range x.vars {
		v.t = collated(v.t, c.Collation)
	}
	return x.run()
}

// programOf returns the program of a function, with plans for the types of the arguments.
func (r *Runner) programOf(f *catalog.Function, c *expr.Call) (*program, error) {
	key := r.keyOf(f, c)
	if p := r.cached.programs[key]; p != nil {
		return p, nil
	}
	code, err := Parse(f, r.host.EvalContext().Settings)
	if err != nil {
		return nil, err
	}
	p := newProgram(code)
	remember(&r.cached.programs, key, p)
	return p, nil
}

// Parse parses the body of a function in PL/pgSQL.
func Parse(f *catalog.Function, s *types.Settings) (*plpgsql.Routine, error) {
	body, err := Source(f.Body, s)
	if err != nil {
		return nil, err
	}
	var params []string
	switch f.Result.OID {
	case types.OIDTrigger:
		params = triggerVariables
	case types.OIDEventTrigger:
		params = eventVariables
	}
	for _, p := range f.Params {
		params = append(params, p.Name)
	}
	returns := plpgsql.Returns{Set: f.ReturnsSet}
	switch {
	case len(f.Outputs()) > 0:
		returns.NoValue = "in function with OUT parameters"
	case f.Procedure:
		returns.NoValue = plpgsql.InProcedure
	case f.Result.OID == types.OIDVoid && !f.ReturnsSet, f.Result.OID == types.OIDEventTrigger:
		returns = plpgsql.ReturnsVoid
	}
	return plpgsql.Parse(body, f.Name, params, returns)
}

// Source prepares the body of a routine, or a text that it executes, for the parser. It applies standard_conforming_strings, and
// returns an error if there is no memory for the syntax trees.
func Source(text string, s *types.Settings) (_ string, err error) {
	if s.BackslashEscapes {
		if text, err = token.Conform(text, nil); err != nil {
			return "", err
		}
	}
	return text, s.Meter.Room(token.LongTreeBytes(text))
}

// parseSQL parses the statements in the source of a routine, or in a text that it executes.
func (r *Runner) parseSQL(text string) ([]parser.Statement, error) {
	ec := r.host.EvalContext()
	text, err := Source(text, ec.Settings)
	if err != nil {
		return nil, err
	}
	statements, err := parser.ParseLong(text, ec.Canceled)
	if err != nil {
		return nil, err
	}
	return statements, types.KeepSlice(ec.Meter, statements, token.TreeBytes(text)) // nested calls each keep their trees
}

// run executes the program.
func (x *interpreter) run() (types.Datum, error) {
	leave := x.host.EnterBlock()
	x.from.caller, x.stack.innermost = x.stack.innermost, x
	defer func() {
		x.stack.innermost = x.from.caller
		leave()
		if x.mem != nil {
			x.mem.Close()
		}
	}()
	x.from.mayCommit = (x.function == nil || x.function.Procedure) && x.mayEnd(true) == nil
	x.found = variable{declared: "found", t: types.Bool, value: types.NewBool(false)}
	x.vars = append(x.vars, binding{"found", "", &x.found})
	if x.function != nil { // its name qualifies the parameters and the special variables
		for i := range x.vars {
			x.vars[i].label = x.function.Name
		}
	}
	end, err := x.block(x.Block)
	if err != nil {
		return types.Null, x.withContext(err)
	}
	switch {
	case x.rows != nil:
		return types.Null, nil
	case x.result == nil && x.function != nil && !x.function.Procedure:
		return types.NewString(""), nil // void is not NULL
	case x.result == nil:
		return types.Null, nil
	case len(x.outputs) > 0:
		return x.output()
	case end.kind != returns:
		x.doing = ""
		what := "function"
		if x.isTrigger() {
			what = "trigger procedure"
		}
		return types.Null, x.withContext(sqlstate.New(sqlstate.FunctionExecutedNoReturn, "control reached end of %s without RETURN", what))
	case x.returned.t == nil:
		return x.returned.value, nil
	}
	// The conversion comes after the end of all blocks, so their handlers do not catch its errors.
	x.doing = castingResult
	d, err := x.asResult(x.returned.value, x.returned.t)
	return d, x.withContext(err)
}

// castingResult is the value of interpreter.doing after RETURN.
const castingResult = "while casting return value to function's return type"

// output returns the present values of the OUT parameters as a value of the result type.
func (x *interpreter) output() (types.Datum, error) {
	if len(x.outputs) == 1 && (x.result.Family != types.FamRecord || !x.function.Procedure) {
		return x.outputAs(x.outputs[0], x.result)
	}
	rec := &types.Record{}
	for i, v := range x.outputs {
		t := v.t
		if len(x.result.Fields) == len(x.outputs) && (t == nil || t.OID == x.result.Fields[i].Type.OID) {
			t = x.result.Fields[i].Type
		}
		d, err := x.outputAs(v, t)
		if err != nil {
			return types.Null, err
		}
		rec.Append(v.declared, t, d)
	}
	return types.NewRecordDatum(rec), nil
}

// outputAs returns the value of an OUT parameter in the form that its type had when the call was planned.
func (x *interpreter) outputAs(v *variable, planned *types.T) (types.Datum, error) {
	v.shared = true
	if v.dynamic || v.t.OID != planned.OID || v.t.OID == types.OIDRecord {
		return v.value, nil
	}
	return x.reshape(v.value, v.t, planned)
}

// withContext adds the position in the routine to an error, as in PostgreSQL's CONTEXT.
func (x *interpreter) withContext(err error) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	c, where := *e, x.position()
	if c.Where != "" {
		where = c.Where + "\n" + where
	}
	c.Where, c.ByteOffset, c.Position = where, 0, sqlstate.NoPosition
	return &c
}

// position names the routine and its current statement.
func (x *interpreter) position() string {
	if x.name == "" && x.qualifiedName == "" {
		name, _ := x.ec.Settings.Names.RegName(types.Regprocedure, types.OID(x.function.ID))
		x.qualifiedName = cmp.Or(name, x.function.Name) // the function may have dropped itself
	}
	where := "PL/pgSQL function " + cmp.Or(x.name, x.qualifiedName)
	switch {
	case x.doing == "":
		return where
	case x.doing == castingResult:
		return where + " " + x.doing
	case strings.HasPrefix(x.doing, "during "):
		return where + " line " + strconv.Itoa(x.line) + " " + x.doing
	}
	return where + " line " + strconv.Itoa(x.line) + " at " + x.doing
}

// callers returns the positions of the calling routines, each after a line feed.
func (x *interpreter) callers() string {
	var b strings.Builder
	for c := x.from.caller; c != nil; c = c.from.caller {
		b.WriteString("\n" + c.position())
	}
	return b.String()
}

// block runs a block. If the block handles errors, its statements are a subtransaction.
func (x *interpreter) block(b *plpgsql.Block) (flow, error) {
	outer := len(x.vars)
	defer func() {
		for _, v := range x.vars[outer:] {
			if accounted(v.size) > 0 {
				x.mem.Shrink(v.size)
				v.size = 0
			}
		}
		x.vars = x.vars[:outer]
	}()
	for i := range b.Declared {
		x.line, x.doing = b.Declared[i].Line, "during statement block local variable initialization"
		v, err := x.declare(&b.Declared[i])
		if err != nil {
			return flow{}, err
		}
		x.vars = append(x.vars, binding{b.Declared[i].Name, b.Label, v})
	}
	if len(b.Handlers) == 0 {
		end, err := x.statements(b.Body)
		return after(end, b.Label), err
	}
	sub, err := x.host.Begin()
	if err != nil {
		return flow{}, err
	}
	inner := len(x.vars)
	end, err := x.statements(b.Body)
	if err == nil {
		sub.Release()
		return after(end, b.Label), nil
	}
	h := handlerOf(b, err)
	if h == nil {
		sub.Release()
		return end, err
	}
	if rollbackErr := sub.Rollback(err); errors.Is(rollbackErr, txn.ErrFinished) {
		return end, err // a conflict has ended the whole transaction
	} else if rollbackErr != nil {
		return end, rollbackErr
	}
	e := sqlstate.From(x.withContext(sqlstate.From(err)))
	constant := func(name, value string) binding {
		return binding{name, "", &variable{declared: name, t: types.Text, value: types.NewString(value), constant: true}}
	}
	x.vars = append(x.vars[:inner], constant("sqlstate", string(e.Code)), constant("sqlerrm", e.Message))
	before := x.handled
	x.handled = e
	defer func() { x.handled = before }()
	end, err = x.statements(h.Body)
	return after(end, b.Label), err
}

// catchable returns the form in which a handler sees an error, or nil if no handler may catch it. Such an error belongs to the whole
// transaction, or makes a calling statement start over.
func catchable(err error) *sqlstate.Error {
	if e, ok := errors.AsType[*sqlstate.Error](err); ok {
		return e
	}
	retry, isRetry := errors.AsType[*kv.RetryError](err)
	switch e := sqlstate.From(err); e.Code {
	case sqlstate.LockNotAvailable, sqlstate.DeadlockDetected, sqlstate.ProgramLimitExceeded:
		return e
	case sqlstate.SerializationFailure:
		if isRetry && retry.Reason == kv.RetryWriteTooOld {
			return e
		}
	}
	return nil
}

// handlerOf returns the block's handler for an error, or nil if there is none.
func handlerOf(b *plpgsql.Block, err error) *plpgsql.Handler {
	e := catchable(err)
	if e == nil {
		return nil
	}
	for i := range b.Handlers {
		for _, code := range b.Handlers[i].Codes {
			class, isClass := strings.CutSuffix(code, "000")
			switch {
			case code == "" && e.Code != sqlstate.QueryCanceled && e.Code != sqlstate.AssertFailure,
				code != "" && (code == string(e.Code) || isClass && strings.HasPrefix(string(e.Code), class)):
				return &b.Handlers[i]
			}
		}
	}
	return nil
}

// after returns the flow after a block. It handles an EXIT from this block.
func after(p flow, label string) flow {
	if p.kind == exits && label != "" && p.label == label {
		return flow{}
	}
	return p
}
