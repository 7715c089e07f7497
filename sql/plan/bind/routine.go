package bind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// RoutineScope lists the named parameters that a statement in a function's body can refer to. In PL/pgSQL they include all
// variables. Their positions correspond to $1, $2, ....
type RoutineScope struct {
	// Params are the names. Labels are their qualifiers: the name of the function or the label of a block. The last of several
	// equal names hides the others.
	Params, Labels []string
	// Tables[i] is the name by which FROM can read parameter $i+1 as a table, or empty. The parameter is an array of rows, such
	// as the transition table of a trigger.
	Tables    []string
	Conflicts NameConflicts
	// AreRows is set in the WHEN condition of a trigger. The fields of its parameters count as columns.
	AreRows bool
	// inlined has the expressions that replace the parameters (inlineTable), or is nil.
	inlined []expr.Expr
}

// NameConflicts says how to resolve a name that is both a column and a parameter.
type NameConflicts uint8

// The column or the variable can have precedence. By default, PL/pgSQL returns an error.
const (
	ColumnsFirst NameConflicts = iota
	VariablesFirst
	ConflictsFail
)

// param returns the number of a parameter, or 0 if there is none with this name. qualifier may be empty.
func (r *RoutineScope) param(qualifier, name string) int {
	if r == nil || name == "" {
		return 0
	}
	for i := len(r.Params) - 1; i >= 0; i-- {
		if r.Params[i] == name && (qualifier == "" || qualifier == r.Labels[i] || qualifier == ast.OwnFunction) {
			return i + 1
		}
	}
	return 0
}

// tableParam returns a FROM item that reads a parameter as a table. It returns nil if no such parameter has this name.
func (b *binder) tableParam(te *ast.TableRef) *ast.FuncTable {
	if b.pc.Routine == nil {
		return nil
	}
	n := slices.Index(b.pc.Routine.Tables, te.Name.Name) + 1
	if n == 0 {
		return nil
	}
	ft := &ast.FuncTable{Pos: te.Pos, Alias: te.Alias, Funcs: []ast.FuncTableItem{{Func: &ast.FuncCall{
		Pos: te.Pos, Name: ast.ObjectName{Pos: te.Pos, Schema: "pg_catalog", Name: "unnest"}, Args: []ast.Expr{&ast.Param{Pos: te.Pos, Number: n}},
	}}}}
	ft.Alias.Name = cmp.Or(ft.Alias.Name, te.Name.Name)
	return ft
}

// TriggerParams are the names of the first parameters in a trigger: the new and the old row, and their system columns. A trigger may
// omit the last two.
var TriggerParams = []string{"new", "old", "\x00new", "\x00old"}

// SystemRow is the type of the system columns in TriggerParams.
var SystemRow = func() *types.T {
	var fields []types.Field
	for _, c := range catalog.SystemColumns {
		fields = append(fields, types.Field{Name: c.Name, Type: c.Type})
	}
	return types.NewRecord(fields)
}()

// TriggerScope returns the scope of the WHEN condition of a trigger, and the types of its parameters. row is the type of the rows.
func TriggerScope(row *types.T) (*RoutineScope, []*types.T) {
	scope := &RoutineScope{Params: TriggerParams, Labels: make([]string, len(TriggerParams)), AreRows: true}
	return scope, []*types.T{row, row, SystemRow, SystemRow}
}

// TriggerRow returns the name of the row to which parameter n of a trigger belongs.
func TriggerRow(n int) string { return TriggerParams[(n-1)%2] }

// holderOf returns the number of the parameter that has a field of parameter n. It differs from n for the system columns of a
// trigger's rows.
func (r *RoutineScope) holderOf(n int, field string) int {
	if n <= 2 && n+2 <= len(r.Params) && r.Params[n+1] == TriggerParams[n+1] && catalog.SystemColumn(field) != nil {
		return n + 2
	}
	return n
}

// ScopeOf returns the scope with the inputs of a function.
func ScopeOf(f *catalog.Function) *RoutineScope {
	r := &RoutineScope{}
	for _, p := range f.Inputs() {
		r.Params, r.Labels = append(r.Params, p.Name), append(r.Labels, f.Name)
	}
	return r
}

// starVariable returns the number of the record variable r that r.* refers to, or 0 if there is none.
func (b *binder) starVariable(s *ast.Star) int {
	n := 0
	switch len(s.Parts) {
	case 1:
		if b.versionOrVariable(b.findItem("", s.Parts[0]), "*") == nil {
			n = b.pc.Routine.param("", s.Parts[0])
		}
	case 2: // qualified with the name of the function or block
		if b.findItem(s.Parts[0], s.Parts[1]) == nil {
			n = b.pc.Routine.param(s.Parts[0], s.Parts[1])
		}
	}
	if n == 0 || n > len(b.params.Types) || b.params.Types[n-1] == nil || len(b.params.Types[n-1].Fields) == 0 {
		return 0
	}
	return n
}

// fieldsOfVariable expands r.* to r.a, r.b, ... for a record variable r. It returns nil if there is no such variable.
func (b *binder) fieldsOfVariable(s *ast.Star) []*ast.ColumnRef {
	n := b.starVariable(s)
	if n == 0 {
		return nil
	}
	var out []*ast.ColumnRef
	for _, f := range b.params.Types[n-1].Fields {
		out = append(out, &ast.ColumnRef{Pos: s.Pos, Parts: append(slices.Clone(s.Parts), f.Name)})
	}
	if b.storing() {
		b.pc.Notes.Fields[s] = b.params.Types[n-1]
	}
	return out
}

// expandVariables replaces r.* in a list by the fields of the record variable r.
func (b *binder) expandVariables(list []ast.Expr) []ast.Expr {
	if b.pc.Routine == nil {
		return list
	}
	var out []ast.Expr
	for _, e := range list {
		s, _ := e.(*ast.Star)
		if s == nil || b.starVariable(s) == 0 {
			out = append(out, e)
			continue
		}
		for _, f := range b.fieldsOfVariable(s) {
			out = append(out, f)
		}
		if len(out) > targetsMax {
			break // the callers refuse the list
		}
	}
	return out
}

// expandValues replaces the stars in the rows of VALUES by the fields of record variables, or by the columns of FROM items.
func (b *binder) expandValues(v *ast.Values) *ast.Values {
	if !slices.ContainsFunc(v.Rows, func(row []ast.Expr) bool { return slices.ContainsFunc(row, ast.Is[*ast.Star]) }) {
		return v
	}
	out := &ast.Values{Pos: v.Pos}
	for _, r := range v.Rows {
		var row []ast.Expr
		for _, e := range b.expandVariables(r) {
			row = append(row, b.columnRefs(e)...)
			if len(row) > targetsMax {
				out.Rows = [][]ast.Expr{row} // the caller refuses it
				return out
			}
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

// columnRefs returns the columns that e stands for if it has the form t.*, and otherwise e.
func (b *binder) columnRefs(e ast.Expr) (refs []ast.Expr) {
	star, ok := e.(*ast.Star)
	if !ok || len(star.Parts) == 0 {
		return []ast.Expr{e}
	}
	cols, err := b.expandStar(star)
	if err != nil {
		return []ast.Expr{e} // binding it returns the error
	}
	for _, c := range cols {
		refs = append(refs, &ast.ColumnRef{Pos: star.Pos, Parts: append(slices.Clone(star.Parts), c.name)})
	}
	return refs
}

// functions returns the overloads that a call may refer to, both built-in and user-defined. callArgs passes the same functions to
// the registry.
func (b *binder) functions(e *ast.FuncCall) []*expr.Function {
	users, only, err := b.userFunctions(e)
	if err != nil {
		return nil // callArgs returns this error
	}
	if only {
		return users
	}
	return slices.Concat(b.pc.Registry.Functions(e.Name.Name), users)
}

// userFunctions returns the user-defined functions with the name of a call. usersOnly says that the call cannot refer to a
// built-in function.
func (b *binder) userFunctions(e *ast.FuncCall) (fns []*expr.Function, usersOnly bool, err error) {
	if e.OID != 0 {
		fns, err = b.resolvedFunctions(e)
		return fns, true, err
	}
	if fns, err = b.extensionFunctions(e.Name); err != nil {
		return nil, false, err
	}
	switch e.Name.Schema {
	case catalog.PgCatalogName:
		return fns, false, nil
	case catalog.InformationSchemaName:
		return fns, !strings.HasPrefix(e.Name.Name, "_pg_"), nil // all functions of this schema have this prefix
	case expr.TestSchema:
		if forTests := b.pc.Registry.Functions(expr.TestSchema + "." + e.Name.Name); len(forTests) > 0 {
			return forTests, true, nil
		}
	}
	found, err := b.cat.Functions(b.ctx, e.Name.Schema, e.Name.Name)
	if err != nil {
		return nil, false, err
	}
	if len(found)+len(fns) == 0 && len(b.pc.Registry.Functions(e.Name.Name)) == 0 {
		t, err := b.cat.LookupType(b.ctx, ObjectName(e.Name))
		if err != nil || t == nil || !t.IsRange() && !t.IsMultirange() {
			return nil, e.Name.Schema != "", err
		}
		b.useType(t.Ranges.Range)
		b.resolveCall(e, catalog.ID(t.OID), t.Schema)
		return expr.RangeConstructors(t), e.Name.Schema != "", nil
	}
	for _, f := range found {
		fn, err := b.userFunction(f)
		if err != nil {
			return nil, false, err
		}
		fns = append(fns, fn)
	}
	return fns, e.Name.Schema != "", nil
}

// extensionFunctions returns the functions of extensions that a name finds.
func (b *binder) extensionFunctions(name ast.ObjectName) (fns []*expr.Function, err error) {
	for extension, registry := range b.pc.Registry.Extensions {
		if its := registry.Functions(name.Name); len(its) > 0 {
			if x, err := b.cat.ExtensionIn(b.ctx, name.Schema, extension); err != nil {
				return nil, err
			} else if x != nil {
				fns = append(fns, its...)
			}
		}
	}
	return fns, nil
}

// useExtension records that a call refers to a function of an extension.
func (b *binder) useExtension(e *ast.FuncCall, c *expr.Call) error {
	x, err := b.cat.ExtensionIn(b.ctx, e.Name.Schema, c.Fn.Extension)
	if err != nil {
		return err
	}
	if x != nil {
		b.use(x.ID)
		b.resolveCall(e, x.ID, b.cat.SchemaName(x.Schema))
	}
	return b.applyAltered(c)
}

// userFunction returns the registry's description of a user-defined function.
func (b *binder) userFunction(f *catalog.Function) (*expr.Function, error) {
	fn := &expr.Function{OID: types.OID(f.ID), Schema: types.OID(f.Schema), Name: f.Name, Ret: f.Result, NotStrict: !f.Strict, Routine: f,
		Volatility: volatilities[f.Volatility], FnN: expr.CallRoutine}
	switch {
	case f.Aggregate != nil: // userAggregate adds the rest
		fn.Kind, fn.FnN, fn.NotStrict, fn.OrderedSet = expr.AggregateFunction, nil, true, f.Aggregate.Kind != 0
		fn.Hypothetical = f.Aggregate.Kind == 'h'
	case f.Window:
		fn.Kind = expr.WindowFunction
	case f.ReturnsSet:
		fn.Kind, fn.FnN, fn.Set = expr.SetFunction, nil, expr.CallRoutineSet
	}
	params := f.Inputs()
	if f.Procedure && b.pc.Procedure != nil {
		params = f.Params // CALL has an argument for each OUT parameter, but userCall ignores its value
	}
	for _, p := range params {
		fn.Args = append(fn.Args, p.Type)
		fn.ArgNames = append(fn.ArgNames, p.Name)
		fn.Variadic = p.Mode == 'v'
		if p.Default != nil {
			fn.Defaults = append(fn.Defaults, types.Null)
		}
	}
	if f.Language == catalog.LanguageInternal {
		if err := b.internalFunction(fn, f); err != nil {
			return nil, err
		}
	} else if f.Language == catalog.LanguageC && !f.ReturnsSet {
		if err := b.pc.Registry.CallLinked(fn, f.Library, f.Body); err != nil {
			return nil, err
		}
	}
	for i, p := range f.Outputs() {
		name := cmp.Or(p.Name, "column"+strconv.Itoa(i+1))
		fn.RetFields = append(fn.RetFields, types.Field{Name: name, Type: p.Type})
	}
	return fn, nil
}

// parameterDefault implements expr.CallOptions.Default. Defaults may call functions with defaults, also recursively.
func (b *binder) parameterDefault(fn *expr.Function, k int) (expr.Expr, error) {
	params := slices.DeleteFunc(slices.Clone(fn.Routine.(*catalog.Function).Params), func(p catalog.FunctionParam) bool { return p.Default == nil })
	b.size.defaults++
	defer func() { b.size.defaults-- }()
	x, err := b.stored(params[k].Default.SQL, inDefault, nil)
	if err != nil {
		return nil, err
	}
	return expr.NewAssignment(b.s, x, params[k].Type, params[k].Name)
}

// internalFunction completes fn for a function in the language internal. If a scalar function does not fit its built-in function, only
// its calls fail, because it may be one of several overloads.
func (b *binder) internalFunction(fn *expr.Function, f *catalog.Function) error {
	for _, t := range f.Types() {
		if t.Shell {
			return errShell(t)
		}
	}
	err := b.pc.Registry.CallInternal(fn, types.OID(f.Internal), f.Body)
	if err == nil || fn.Kind != expr.ScalarFunction {
		return err
	}
	fn.FnN = func(*expr.EvalContext, *expr.Call, []types.Datum) (types.Datum, error) { return types.Null, err }
	return nil
}

// userCall finishes a call of a user-defined function. It checks the privilege to execute it, records the dependency, and inlines
// the body if this gives the same result.
func (b *binder) userCall(e *ast.FuncCall, c *expr.Call) (expr.Expr, error) {
	if c.Fn.Extension != "" {
		return c, b.useExtension(e, c)
	}
	f, ok := c.Fn.Routine.(*catalog.Function)
	if !ok {
		return c, nil
	}
	switch {
	case f.Procedure && e != b.pc.Procedure:
		return nil, errorf(sqlstate.WrongObjectType, e.Pos, "%s is a procedure", signatureOf(ObjectName(e.Name), f)).WithHint("To call a procedure, use CALL.")
	case !f.Procedure && e == b.pc.Procedure:
		return nil, errorf(sqlstate.WrongObjectType, e.Pos, "%s is not a procedure", signatureOf(ObjectName(e.Name), f)).WithHint("To call a function, use SELECT.")
	}
	if f.Procedure {
		for i, p := range f.Params {
			if !p.Input() && i < len(c.Args) {
				c.Args[i] = &expr.Const{T: c.Args[i].Type(), Value: types.Null}
			}
		}
	}
	b.use(f.ID)
	if err := b.mayExecute(f); err != nil {
		return nil, err
	}
	b.resolveCall(e, f.ID, b.cat.SchemaName(f.Schema))
	return b.inlineOrCall(f, c), nil
}

// inlineOrCall returns the inlined body of f. If there is none, it returns the call, and notes whether that may write.
func (b *binder) inlineOrCall(f *catalog.Function, c *expr.Call) expr.Expr {
	if x := (inliner{b, f, c}).expression(); x != nil {
		return x
	}
	b.callsMayWrite = b.callsMayWrite || callMayWrite(b.cat, f)
	return c
}

// mayExecute returns an error if the session's role lacks the privilege to execute a user-defined function.
func (b *binder) mayExecute(f *catalog.Function) error {
	if b.pc.Auth.Skips(MayExecute) {
		return nil
	}
	if err := b.pc.Auth.MayExecute(f, 0); err != nil {
		return cmp.Or(missingPrivilege(&b.pc.Auth, b.accesses), err) // PostgreSQL checks the relations first
	}
	return nil
}

// resolveCall adds the OID and the schema of the called object to the syntax tree.
func (b *binder) resolveCall(e *ast.FuncCall, id catalog.ID, schema string) {
	if !b.storing() {
		return
	}
	e.OID = ast.OID(id)
	e.Name.Schema = cmp.Or(e.Name.Schema, schema)
}

// callError completes an error about a call. It adds the schema to the name of an unknown function, and the position to an error
// about a VARIADIC array.
func (b *binder) callError(e *ast.FuncCall, err error) error {
	if err == expr.ErrVariadicArray {
		return at(err, e.Args[len(e.Args)-1].Position())
	}
	se, ok := err.(*sqlstate.Error)
	if !ok || se.Code != sqlstate.UndefinedFunction && se.Code != sqlstate.AmbiguousFunction {
		return err
	}
	c := *se
	if e.Name.Schema != "" {
		if err := missingSchema(b.ctx, b.cat, e.Name.Schema); err != nil {
			return err
		}
		c.Message = strings.Replace(c.Message, "function ", "function "+e.Name.Schema+".", 1)
	}
	if c.Code == sqlstate.UndefinedFunction && len(e.OrderBy) > 1 && !e.WithinGroup {
		c.Hint = "No aggregate function matches the given name and argument types. " +
			"Perhaps you misplaced ORDER BY; ORDER BY must appear after all regular arguments of the aggregate."
	}
	if e == b.pc.Procedure {
		c.Message = strings.Replace(c.Message, "function ", "procedure ", 1)
		c.Hint = strings.Replace(c.Hint, "No function", "No procedure", 1)
	}
	return &c
}

// signatureOf returns the name, as written in the statement, and the parameter types of a function for error messages.
func signatureOf(name catalog.Name, f *catalog.Function) string {
	params := lists.Join(f.Inputs(), ", ", func(p catalog.FunctionParam) string { return p.Type.Plain() })
	return name.String() + "(" + params + ")"
}

// use records that the statement depends on a user-defined function or type. What the views in the statement use does not count.
func (b *binder) use(id catalog.ID) {
	if b.viewDepth == 0 && id >= catalog.FirstUserID && !slices.Contains(b.uses, id) {
		b.uses = append(b.uses, id)
	}
}

// useTypeName is like useType for a type that the statement names, and to which it converts values.
func (b *binder) useTypeName(n *ast.TypeName, t *types.T) {
	b.useType(t)
	b.callsMayWrite = b.callsMayWrite || hasVolatileDomain(b.cat, t)
	if b.storing() {
		storedtree.IdentifyType(n, t)
	}
}

// useType records that the statement depends on a type, if that is user-defined.
func (b *binder) useType(t *types.T) {
	for t.IsArray() && !t.IsDomain() {
		t = t.Elem
	}
	id := catalog.ID(t.OID)
	if id >= catalog.FirstUserID {
		if owner := b.cat.Owner(id); owner != nil { // the relation of a row type, or the range type of a multirange
			id = owner.Head().ID
		}
	}
	b.use(id)
}

// RoutineContext returns the context for binding the statements in f's body. args are the types of the arguments.
func RoutineContext(pc *Context, f *catalog.Function, args []*types.T) *Context {
	in := *pc
	in.ParamTypes, in.ParamValues, in.Notes, in.Refresh, in.Procedure, in.Purpose = slices.Clone(args), nil, nil, 0, nil, Execute
	for i, t := range args {
		in.ParamTypes[i] = parameterType(t)
	}
	in.Routine, in.ImplicitCasts = ScopeOf(f), f.Standard == 0
	in.useCatalogOfBody(f)
	return &in
}

// useCatalogOfBody selects the catalog for the names in the body of f. Those of a standard body were checked when f was created. A body in a
// string is bound with the search path and the rights of the session, whichever definition has called it.
func (pc *Context) useCatalogOfBody(f *catalog.Function) {
	pc.scope = nil // it would select the catalog and the role of a rule
	if f.Standard != 0 {
		pc.UseViewCatalog(f.SearchPath)
	} else if pc.SessionCatalog != nil {
		pc.Catalog, pc.SessionCatalog = *pc.SessionCatalog, nil
	}
}

// UseViewCatalog replaces Catalog by the result of ViewCatalog, for the names in a stored definition.
func (pc *Context) UseViewCatalog(searchPath []string) {
	if pc.ViewCatalog == nil {
		return
	}
	if pc.SessionCatalog == nil {
		pc.SessionCatalog = new(pc.Catalog)
	}
	pc.Catalog = pc.ViewCatalog(searchPath)
}

// parameterType returns the type that an argument has in the body of a function. It has no modifier there.
func parameterType(t *types.T) *types.T {
	if t == nil || t.Typmod == -1 || t.IsDomain() || t.Family == types.FamRecord {
		return t
	}
	return t.WithTypmod(-1)
}

// ResultCast converts a column to the result type of a function, by a user-defined cast or with Fn. The zero value changes nothing.
type ResultCast struct {
	Fn          types.CastFunc
	UserDefined bool
}

// resultCast returns the assignment cast between two types. ok is false if there is none.
func resultCast(cat CastLookup, from, to *types.T) (c ResultCast, ok bool) {
	if AssignsByUserCast(cat, from, to) {
		return ResultCast{UserDefined: true}, true
	}
	fn, context, ok := types.FindCast(from, to)
	return ResultCast{Fn: fn}, ok && context != types.CastExplicit
}

// ErrNoResult is the error for an SQL function that has a result type, but does not end with a statement that returns rows.
func ErrNoResult(result *types.T) error {
	return sqlstate.New(sqlstate.InvalidFunctionDefinition, "return type mismatch in function declared to return %s", result.Plain()).
		WithDetail("Function's final statement must be SELECT or INSERT/UPDATE/DELETE/MERGE RETURNING.")
}

// RoutineCasts returns the conversions from the columns of a body's last statement to the result type of f. whole means that the
// statement has a single column, which is the record to return. In a procedure, such a column is the value of the only OUT
// parameter instead. A record without declared columns accepts any columns. If the types do not fit, the error is 42P13.
func RoutineCasts(cat CastLookup, f *catalog.Function, result *types.T, cols []plan.ResultColumn) (casts []ResultCast, whole bool, err error) {
	mismatch := func(format string, args ...any) ([]ResultCast, bool, error) {
		return nil, false, sqlstate.New(sqlstate.InvalidFunctionDefinition, "return type mismatch in function declared to return %s", result.Plain()).
			WithDetail(format, args...)
	}
	casts = make([]ResultCast, len(cols))
	if result.Family != types.FamRecord || result.IsDomain() {
		if len(cols) != 1 {
			return mismatch("Final statement must return exactly one column.")
		}
		cast, ok := resultCast(cat, cols[0].T, result)
		if !ok {
			return mismatch("Actual return type is %s.", cols[0].T.Plain())
		}
		casts[0] = cast
		return casts, result.Family == types.FamRecord, nil
	}
	whole = !f.Procedure && len(cols) == 1 && cols[0].T.Same(result)
	if whole || len(result.Fields) == 0 {
		return casts, whole, nil
	}
	for i, c := range cols {
		if i == len(result.Fields) {
			return mismatch("Final statement returns too many columns.")
		}
		to := result.Fields[i].Type
		cast, ok := resultCast(cat, c.T, to)
		if !ok {
			return mismatch("Final statement returns %s instead of %s at column %d.", c.T.Plain(), to.Plain(), i+1)
		}
		casts[i] = cast
	}
	if len(cols) < len(result.Fields) {
		return mismatch("Final statement returns too few columns.")
	}
	return casts, false, nil
}

// beyond has the traits that a function of each volatility promises not to have. A body that breaks the promise is not inlined.
var beyond = [...]expr.Traits{expr.Immutable: expr.Mutable, expr.Stable: expr.Immovable, expr.Volatile: expr.RunsSubquery}
