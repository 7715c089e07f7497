package function

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func badFunction(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidFunctionDefinition, format, args...)
}

func badObject(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, format, args...)
}

// Create runs CREATE FUNCTION and CREATE PROCEDURE.
func Create(x *change.Txn, stmt *ast.CreateFunction) error {
	schema, err := x.TargetSchema(stmt.Name)
	if err != nil {
		return err
	}
	f := &catalog.Function{Procedure: stmt.Procedure, Volatility: 'v', Parallel: 'u'}
	f.Header = x.Header(0, stmt.Name.Name, schema)
	language := ""
	if stmt.Return != nil || stmt.Atomic != nil {
		language = "sql"
	}
	for _, o := range stmt.Options {
		if o.Name == "language" {
			language = strings.ToLower(change.OptionText(o.Value))
		}
	}
	if language == "" {
		return badFunction("no language specified")
	}
	if err := x.Catalog.CheckLanguage(x.Session.UserID(), language); err != nil {
		return err
	}
	switch language {
	case "plpgsql":
		f.Language = catalog.LanguagePLpgSQL
	case "c":
		f.Language = catalog.LanguageC
	case "internal":
		f.Language = catalog.LanguageInternal
	}
	if err := functionParams(x, f, stmt.Args); err != nil {
		return err
	}
	if err := cmp.Or(functionResult(x, f, stmt), checkPseudoParams(f)); err != nil {
		return err
	}
	if err := functionOptions(x, f, stmt.Options); err != nil {
		return err
	}
	if err := functionSettings(x, f, stmt.Settings); err != nil {
		return err
	}
	if stmt.Return != nil || stmt.Atomic != nil {
		if stmt.Body != "" {
			return badFunction("duplicate function body specified")
		}
		if f.Language != catalog.LanguageSQL {
			return badFunction("inline SQL function body only valid for language SQL")
		}
		if err := functionBody(x, f, stmt); err != nil {
			return err
		}
		return putFunction(x, f, stmt.OrReplace)
	}
	if f.Language == catalog.LanguagePLpgSQL {
		f.Body = stmt.Body
		if x.ChecksBodies() {
			warn := func(e *sqlstate.Error) { x.Warning(e.Code, "%s", e.Message) }
			if err := x.Session.With(f.Settings, func() error { return x.Node.Config.CheckProcedure(f, x.Session.EvalContext(), warn) }); err != nil {
				return placed(err, stmt.BodyPos)
			}
		}
		return putFunction(x, f, stmt.OrReplace)
	}
	if f.Language == catalog.LanguageC {
		return linkFunction(x, f, stmt)
	}
	if f.Language == catalog.LanguageInternal {
		f.Body = stmt.Body
		f.Internal = catalog.ID(x.Node.Config.Postgres.FunctionOf(f.Body, len(f.Inputs())))
		if f.Internal == 0 {
			return sqlstate.New(sqlstate.UndefinedFunction, "there is no built-in function named \"%s\"", f.Body)
		}
		return putFunction(x, f, stmt.OrReplace)
	}
	// Write the function before its body is checked, because it may call itself.
	f.Body = stmt.Body
	if err := putFunction(x, f, stmt.OrReplace); err != nil {
		return err
	}
	if !x.ChecksBodies() {
		return nil
	}
	return x.Session.With(f.Settings, func() error { return functionBody(x, catalog.Clone(f), stmt) })
}

// functionSettings applies the SET and RESET clauses of a function.
func functionSettings(x *change.Txn, f *catalog.Function, clauses []*ast.AlterSetting) error {
	for _, c := range clauses {
		if err := x.ChangeSettings(c, &f.Settings); err != nil {
			return err
		}
	}
	return nil
}

// ErrFunctionExists is the error for a second function with the signature of f.
func ErrFunctionExists(f *catalog.Function) error {
	return sqlstate.New(sqlstate.DuplicateFunction, "function %q already exists with same argument types", f.Name)
}

// ErrFunctionInSchema is like ErrFunctionExists, for a function that is renamed or moved.
func ErrFunctionInSchema(x *change.Txn, f *catalog.Function) error {
	schema := x.Catalog.SchemaName(f.Schema)
	return sqlstate.New(sqlstate.DuplicateFunction, "function %s already exists in schema %q",
		strings.TrimPrefix(x.Signature(f), quote.Ident(schema)+"."), schema)
}

// putFunction writes a new function. With replace, it may replace a function with the same signature.
func putFunction(x *change.Txn, f *catalog.Function, replace bool) error {
	id, err := signatureTaken(x, f)
	if err != nil {
		return err
	}
	if id == 0 {
		return x.PutNew(f)
	}
	if _, builtIn := x.Catalog.ByID(id).(*catalog.Extension); !replace || builtIn {
		return ErrFunctionExists(f)
	}
	d, err := x.Mutable(id)
	if err != nil {
		return err
	}
	old := d.(*catalog.Function)
	if err := x.RequireOwner(old); err != nil {
		return err
	}
	kind := old.RoutineKind()
	hint := "Use DROP " + strings.ToUpper(kind) + " " + x.Signature(old) + " first."
	switch {
	case old.ProKind() != f.ProKind() || old.Aggregate != nil && old.Aggregate.Kind != f.Aggregate.Kind:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot change routine kind").WithDetail("%q is %s.", f.Name, kindInWords[kind])
	case old.Result.OID != f.Result.OID || old.ReturnsSet != f.ReturnsSet:
		return badFunction("cannot change return type of existing function").WithHint("%s", hint)
	case f.Result.OID == types.OIDRecord && !slices.EqualFunc(old.Outputs(), f.Outputs(), func(a, b catalog.FunctionParam) bool { return a.Name == b.Name && a.Type.OID == b.Type.OID }):
		return badFunction("cannot change return type of existing function").
			WithDetail("Row type defined by OUT parameters is different.").WithHint("%s", hint)
	}
	now := f.Inputs()
	for i, p := range old.Inputs() {
		if p.Name != "" && p.Name != now[i].Name {
			return badFunction("cannot change name of input parameter %q", p.Name).WithHint("%s", hint)
		}
		if p.Default != nil && now[i].Default == nil {
			return badFunction("cannot remove parameter defaults from existing function").WithHint("%s", hint)
		}
	}
	f.Header = *old.Head()
	return x.Catalog.Put(x.Ctx, f)
}

// functionParams sets the parameters of f.
func functionParams(x *change.Txn, f *catalog.Function, args []ast.FuncArg) error {
	modes := map[ast.ArgMode]byte{ast.ArgIn: 'i', ast.ArgOut: 'o', ast.ArgInOut: 'b', ast.ArgVariadic: 'v', ast.ArgTable: 't'}
	defaults := false
	for _, a := range args {
		p := catalog.FunctionParam{Name: a.Name, Mode: modes[a.Mode]}
		var err error
		if p.Type, err = routineType(x, f, a.Type, false); err != nil {
			if code := sqlstate.CodeOf(err); code == sqlstate.UndefinedObject || code == sqlstate.UndefinedColumn || code == sqlstate.InvalidFunctionDefinition {
				return sqlstate.From(err).At(int(a.Type.Pos))
			}
			return change.WithoutPosition(err)
		}
		p.Type = p.Type.WithTypmod(-1) // functions ignore the modifiers of their parameters
		for _, q := range f.Params {
			// In SQL, the name of an input parameter can be that of an output column. In PL/pgSQL, both would be variables.
			switch separate := !(q.Input() && p.Input()) && !(q.Output() && p.Output()); {
			case q.Name == "" || q.Name != p.Name:
			case !separate:
				return badFunction("parameter name %q used more than once", p.Name).At(int(a.Pos))
			case f.Language != catalog.LanguageSQL:
				return badFunction("parameter name %q used more than once", p.Name)
			}
		}
		if p.Mode == 'v' && p.Type.Family != types.FamArray && p.Type.OID != types.OIDAny {
			return badFunction("VARIADIC parameter must be an array").At(int(a.Pos))
		}
		if slices.ContainsFunc(f.Params, func(q catalog.FunctionParam) bool { return q.Mode == 'v' }) {
			if p.Input() {
				return badFunction("VARIADIC parameter must be the last input parameter").At(int(a.Pos))
			}
			if f.Procedure {
				return badFunction("VARIADIC parameter must be the last parameter").At(int(a.Pos))
			}
		}
		switch {
		case a.Default != nil && !p.Input():
			return badFunction("only input parameters can have default values").At(int(a.Pos))
		case a.Default != nil:
			defaults = true
			col := catalog.Column{Name: a.Name, Type: p.Type, DefaultOID: 1}
			if err := x.SetDefault(&col, a.Default); err != nil {
				return err
			}
			p.Default = col.Default
			if p.Default == nil { // DEFAULT NULL
				p.Default = &catalog.Expr{SQL: ast.Encode(&ast.Null{})}
			}
		case defaults && p.Input():
			return badFunction("input parameters after one with a default value must also have defaults").At(int(a.Pos))
		case defaults && f.Procedure:
			return badFunction("procedure OUT parameters cannot appear after one with a default value").At(int(a.Pos))
		}
		f.Params = append(f.Params, p)
	}
	return nil
}

// checkPseudoParams returns an error if the language of f cannot handle the type of a parameter.
func checkPseudoParams(f *catalog.Function) error {
	for _, t := range f.InputTypes() {
		switch {
		case t.Kind != 'p' || t.IsPolymorphic():
		case f.Language == catalog.LanguageSQL:
			return badFunction("SQL functions cannot have arguments of type %s", t.Plain())
		case f.Language == catalog.LanguagePLpgSQL && t.OID != types.OIDRecord:
			return sqlstate.New(sqlstate.FeatureNotSupported, "PL/pgSQL functions cannot accept type %s", t.Plain())
		}
	}
	return nil
}

// functionResult sets the result type of f.
func functionResult(x *change.Txn, f *catalog.Function, stmt *ast.CreateFunction) error {
	outputs := f.Outputs()
	switch len(outputs) {
	case 0:
		f.Result = types.Void
	case 1:
		f.Result = outputs[0].Type
	default:
		f.Result = types.RecordT
	}
	f.ReturnsSet = slices.ContainsFunc(outputs, func(p catalog.FunctionParam) bool { return p.Mode == 't' })
	for _, p := range outputs {
		if err := checkPolymorphicResult(f, p.Type); err != nil {
			return err
		}
	}
	if f.Procedure {
		if len(outputs) > 0 {
			f.Result = types.RecordT
		}
		return nil
	}
	if stmt.Returns == nil {
		if len(outputs) == 0 {
			return badFunction("function result type must be specified")
		}
		return nil
	}
	result, err := routineType(x, f, stmt.Returns, true)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if len(outputs) > 0 && result.OID != f.Result.OID {
		return badFunction("function result type must be %s because of OUT parameters", f.Result.Plain())
	}
	f.Result, f.ReturnsSet = result.WithTypmod(-1), stmt.Returns.SetOf
	isTrigger := result.OID == types.OIDTrigger || result.OID == types.OIDEventTrigger
	if f.Language == catalog.LanguagePLpgSQL && isTrigger {
		if len(stmt.Args) > 0 && result.OID == types.OIDEventTrigger {
			return badFunction("event trigger functions cannot have declared arguments")
		}
		if len(stmt.Args) > 0 {
			return badFunction("trigger functions cannot have declared arguments").
				WithHint("The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV instead.")
		}
		return nil
	}
	if f.Language != catalog.LanguageInternal && f.Language != catalog.LanguageC && (isTrigger || result.Kind == 'p' && !result.IsPolymorphic() && result.OID != types.OIDVoid && result.OID != types.OIDRecord) {
		language := map[catalog.Language]string{catalog.LanguageSQL: "SQL", catalog.LanguagePLpgSQL: "PL/pgSQL"}[f.Language]
		return badFunction("%s functions cannot return type %s", language, result.Plain())
	}
	return checkPolymorphicResult(f, result)
}

// checkPolymorphicResult returns an error if the inputs of f do not determine the type of a polymorphic result.
func checkPolymorphicResult(f *catalog.Function, result *types.T) error {
	isRange := func(t *types.T) bool { return t.Family == types.FamRange || t.Family == types.FamMultirange }
	compatible := func(t *types.T) bool { return strings.HasPrefix(t.Name, "anycompatible") }
	determines := func(t *types.T) bool {
		return t.IsPolymorphic() && compatible(t) == compatible(result) && (isRange(t) || !isRange(result))
	}
	if !result.IsPolymorphic() || slices.ContainsFunc(f.InputTypes(), determines) {
		return nil
	}
	needed := "anyelement, anyarray, anynonarray, anyenum, anyrange, or anymultirange"
	switch {
	case isRange(result) && compatible(result):
		needed = "anycompatiblerange or anycompatiblemultirange"
	case isRange(result):
		needed = "anyrange or anymultirange"
	case compatible(result):
		needed = "anycompatible, anycompatiblearray, anycompatiblenonarray, anycompatiblerange, or anycompatiblemultirange"
	}
	return badFunction("cannot determine result data type").
		WithDetail("A result of type %s requires at least one input of type %s.", result.Plain(), needed)
}

// functionOptions applies the options of CREATE and ALTER FUNCTION.
func functionOptions(x *change.Txn, f *catalog.Function, opts []ast.Option) error {
	seen := map[string]bool{}
	for _, o := range opts {
		if seen[o.Name] && o.Name != "set" {
			return change.ErrRedundantOptions().At(int(o.Pos))
		}
		seen[o.Name] = true
		value := ""
		if o.Name != "set" {
			value = change.OptionText(o.Value)
		}
		switch o.Name {
		case "language":
		case "link_symbol":
			if f.Language != catalog.LanguageC {
				return badFunction("only one AS item needed for language %q", f.Language)
			}
			f.Body = value
		case "volatility":
			f.Volatility = value[0]
		case "strict":
			f.Strict = value == "true"
		case "security":
			f.SecurityDefiner = value == "definer"
		case "leakproof":
			if value == "true" && !x.Superuser() {
				return change.Denied("only superuser can define a leakproof function")
			}
			f.Leakproof = value == "true"
		case "parallel":
			i := slices.Index([]string{"unsafe", "restricted", "safe"}, value)
			if i < 0 {
				return sqlstate.New(sqlstate.SyntaxError, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE")
			}
			f.Parallel = "urs"[i]
		case "cost":
			f.Cost = value
		case "rows":
			if !f.ReturnsSet {
				return sqlstate.New(sqlstate.InvalidParameterValue, "ROWS is not applicable when function does not return a set")
			}
			f.Rows = value
		case "window":
			f.Window = true
		default:
			return change.UnsupportedAt(o.Pos, "%s of a function", strings.ToUpper(o.Name))
		}
	}
	if f.Procedure && (f.Strict || f.Window || seen["volatility"]) {
		return badFunction("invalid attribute in procedure definition")
	}
	return nil
}

// functionBody checks the body of a function and stores it.
func functionBody(x *change.Txn, f *catalog.Function, stmt *ast.CreateFunction) error {
	pc := *x.Session.PlanContext()
	pc.Auth.Skip |= bind.MayExecute // the body is not executed yet
	args := f.InputTypes()
	polymorphic := slices.ContainsFunc(args, (*types.T).IsPolymorphic)
	var body []ast.Statement
	switch {
	case stmt.Return != nil:
		f.Standard = 'r'
		body = []ast.Statement{&ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Targets: []*ast.Target{{Pos: stmt.Return.Position(), Expr: stmt.Return}}}}}
	case stmt.Atomic != nil:
		f.Standard, body = 'a', stmt.Atomic
	default:
		f.Body = stmt.Body
		if polymorphic {
			return nil // polymorphic types are known only when the function is called
		}
		if !x.ChecksBodies() { // the settings of the function may have turned it off
			return nil
		}
		var err error
		if body, err = x.Node.Config.Parser.ParseBody(f.Body, x.Session.EvalContext().Settings); err != nil {
			return placed(err, stmt.BodyPos)
		}
	}
	if f.Standard != 0 {
		if polymorphic {
			return badFunction("SQL function with unquoted function body cannot have polymorphic arguments")
		}
		f.SearchPath = x.Catalog.Path.Schemas
		defer func() { f.SearchPath = nil }() // the stored body has no names to resolve
	}
	in := bind.RoutineContext(&pc, f, args)
	in.Purpose, in.ImplicitCasts = bind.Check, true
	var texts []string
	var last *plan.Logical
	for _, st := range body {
		_, call := st.(*ast.Call)
		if f.Standard != 0 && (call || !bind.Handles(st)) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not yet supported in unquoted SQL function body", ast.CommandName(st))
		}
		if !bind.Handles(st) {
			last = nil
			continue
		}
		if f.Standard == 0 {
			l, err := bind.BindRuled(x.Ctx, in, st)
			if err != nil {
				return placed(err, stmt.BodyPos)
			}
			if call && len(l.Result) > 0 && l.Result[0].T.OID != types.OIDVoid {
				return sqlstate.New(sqlstate.FeatureNotSupported, "calling procedures with output arguments is not supported in SQL functions")
			}
			last = l
			continue
		}
		l, text, deps, err := x.BindKept(in, st)
		if err != nil {
			return err
		}
		last = l
		texts = append(texts, text)
		f.DependsOn = change.WithDependencies(f.DependsOn, deps)
	}
	if f.Standard != 0 {
		f.Body = ast.JoinTrees(texts)
	}
	if f.Result.OID == types.OIDVoid || f.Procedure && len(f.Outputs()) == 0 {
		return nil
	}
	if last == nil || last.Result == nil {
		return bind.ErrNoResult(f.Result)
	}
	_, _, err := bind.RoutineCasts(x.Catalog, f, resultType(f), last.Result)
	return err
}

// placed converts the position of an error in a body to a position in the statement.
func placed(err error, pos ast.Pos) error {
	if pos == ast.NoPos {
		return change.WithoutPosition(err)
	}
	return sqlstate.Shifted(err, int(pos))
}

// resultType returns the result type of a function, including the columns of a row type.
func resultType(f *catalog.Function) *types.T {
	outputs := f.Outputs()
	if f.Result.OID != types.OIDRecord || len(outputs) == 0 {
		return f.Result
	}
	fields := lists.Map(outputs, func(p catalog.FunctionParam) types.Field { return types.Field{Name: p.Name, Type: p.Type} })
	return types.NewRecord(fields)
}

// kindInWords are the names of the kinds of routines in messages.
var kindInWords = map[string]string{"function": "a function", "procedure": "a procedure", "aggregate": "an aggregate function"}

// Resolve returns the function or procedure with a name and, if args are given, these parameter types.
func Resolve(x *change.Txn, kind ast.ObjectKind, n ast.ObjectName, args ast.FuncArgs) (*catalog.Function, error) {
	found, err := functionsNamed(x, n)
	if err != nil {
		return nil, err
	}
	what := strings.ToLower(kind.String())
	article := "a"
	if kind == ast.ObjectAggregate {
		article = "an"
	}
	fits := func(f *catalog.Function) bool {
		return kind == ast.ObjectRoutine || f.RoutineKind() == what || f.Aggregate != nil && kind == ast.ObjectFunction
	}
	if !args.Given {
		found = slices.DeleteFunc(found, func(f *catalog.Function) bool { return !fits(f) })
		switch len(found) {
		case 0:
			if kind == ast.ObjectRoutine {
				what = "function"
			}
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "could not find %s %s named %q", article, what, change.NameText(n))
		case 1:
			return found[0], nil
		}
		return nil, sqlstate.New(sqlstate.AmbiguousFunction, "%s name %q is not unique", what, change.NameText(n)).
			WithHint("Specify the argument list to select the %s unambiguously.", what)
	}
	inputs, err := argumentTypes(x, args)
	if err != nil {
		return nil, err
	}
	want := typeOIDs(inputs)
	signature := change.NameText(n) + "(" + typeNames(inputs) + ")"
	if kind == ast.ObjectProcedure || kind == ast.ObjectRoutine {
		if f, err := procedureWith(found, args, want); f != nil || err != nil {
			return f, err
		}
	}
	for _, f := range found {
		if slices.EqualFunc(f.Inputs(), want, func(p catalog.FunctionParam, id types.OID) bool { return p.Type.OID == id }) {
			if !fits(f) {
				if kind == ast.ObjectAggregate {
					return nil, sqlstate.New(sqlstate.WrongObjectType, "function %s is not an aggregate", signature)
				}
				return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a %s", x.Signature(f), what)
			}
			return f, nil
		}
	}
	if err := builtin(x, n, want); err != nil {
		return nil, err
	}
	if len(inputs) == 0 && kind == ast.ObjectAggregate {
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "aggregate %s(*) does not exist", change.NameText(n))
	}
	return nil, sqlstate.New(sqlstate.UndefinedFunction, "%s %s does not exist", what, signature)
}

// functionsNamed returns the functions with a name. It returns an error if the name has a schema that does not exist.
func functionsNamed(x *change.Txn, n ast.ObjectName) ([]*catalog.Function, error) {
	found, err := x.Catalog.AllFunctions(x.Ctx, n.Schema, n.Name)
	if err == nil && len(found) == 0 && n.Schema != "" {
		_, err = x.Catalog.Schema(x.Ctx, n.Schema)
	}
	return found, err
}

// typeNames returns a list of types for messages.
func typeNames(list []*types.T) string {
	return lists.Join(list, ", ", (*types.T).Plain)
}

// argumentTypes returns the types of the input parameters in the signature of an existing function.
func argumentTypes(x *change.Txn, args ast.FuncArgs) ([]*types.T, error) {
	var out []*types.T
	for _, a := range declaredArgs(args.Args) {
		if a.Mode == ast.ArgOut {
			continue
		}
		t, err := bind.ResolveTypeOrShell(x.Ctx, x.Catalog, a.Type)
		if err != nil {
			return nil, err
		}
		out = append(out, t)
	}
	return out, nil
}

func typeOIDs(list []*types.T) []types.OID {
	return lists.Map(list, func(t *types.T) types.OID { return t.OID })
}

// procedureWith returns the procedure with OUT parameters whose parameters have the types want, or nil. The SQL standard identifies
// a procedure in this way. It applies only to a signature without modes.
func procedureWith(found []*catalog.Function, args ast.FuncArgs, want []types.OID) (*catalog.Function, error) {
	if slices.ContainsFunc(args.Args, func(a ast.FuncArg) bool { return a.HasMode }) {
		return nil, nil
	}
	same := func(p catalog.FunctionParam, id types.OID) bool { return p.Type.OID == id }
	var match *catalog.Function
	for _, f := range found {
		if !f.Procedure || !slices.EqualFunc(f.Params, want, same) && !slices.EqualFunc(f.Inputs(), want, same) {
			continue
		}
		if match != nil {
			return nil, sqlstate.New(sqlstate.AmbiguousFunction, "procedure name %q is not unique", f.Name)
		}
		match = f
	}
	return match, nil
}

// BuiltinFunction is the error for a statement that would change a built-in function.
type BuiltinFunction struct {
	id        types.OID
	Signature string
	refused   *sqlstate.Error
}

func (e *BuiltinFunction) Error() string { return e.refused.Error() }

func (e *BuiltinFunction) Unwrap() error { return e.refused }

// builtin returns a BuiltinFunction error if a built-in function has the given name and types.
func builtin(x *change.Txn, n ast.ObjectName, args []types.OID) error {
	if !change.MayBeBuiltin(n.Schema) {
		return nil
	}
	for _, f := range x.Session.PlanContext().Registry.Functions(n.Name) {
		if slices.EqualFunc(f.Args, args, func(t *types.T, id types.OID) bool { return t.OID == id }) {
			names := lists.Join(f.Args, ",", func(t *types.T) string { return types.FormatType(t, -1, false) })
			e := &BuiltinFunction{id: f.OID, Signature: n.Name + "(" + names + ")"}
			e.refused = sqlstate.New(sqlstate.FeatureNotSupported, "a change of or a comment on built-in function %s is not supported", e.Signature)
			return e
		}
	}
	return nil
}

// IsRoutine reports whether objects of the kind are stored as catalog.Function.
func IsRoutine(k ast.ObjectKind) bool {
	return k == ast.ObjectFunction || k == ast.ObjectProcedure || k == ast.ObjectRoutine || k == ast.ObjectAggregate
}

// Change locks a function, calls edit and writes the result.
func Change(x *change.Txn, kind ast.ObjectKind, n ast.ObjectName, args ast.FuncArgs, edit func(*catalog.Function) error) error {
	found, err := Resolve(x, kind, n, args)
	if err != nil {
		return err
	}
	if catalog.IsExtensionObject(found.ID) {
		if err := x.RequireOwner(found); err != nil {
			return err
		}
		return AlterExtensionFunction(x, found.ID, edit)
	}
	d, err := x.Mutable(found.ID)
	if err != nil {
		return err
	}
	f := d.(*catalog.Function)
	if err := x.RequireOwner(f); err != nil {
		return err
	}
	name, schema := f.Name, f.Schema
	if err := edit(f); err != nil {
		return err
	}
	if f.Name != name || f.Schema != schema {
		if err := CheckMovedFunction(x, f); err != nil {
			return err
		}
	}
	return x.Catalog.Put(x.Ctx, f)
}

// Alter executes ALTER FUNCTION with options.
func Alter(x *change.Txn, stmt *ast.AlterFunction) error {
	return Change(x, stmt.Kind, stmt.Name, stmt.Args, func(f *catalog.Function) error {
		if f.Aggregate != nil {
			return sqlstate.New(sqlstate.WrongObjectType, "%q is an aggregate function", f.Name)
		}
		if err := functionOptions(x, f, stmt.Options); err != nil {
			return err
		}
		return functionSettings(x, f, stmt.Settings)
	})
}

// routineType resolves the type of a parameter or result of f. Only functions in the language internal may use a shell type.
func routineType(x *change.Txn, f *catalog.Function, n *ast.TypeName, result bool) (*types.T, error) {
	t, err := x.UsableType(n)
	if sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		return t, err
	}
	shell, _ := bind.ResolveTypeOrShell(x.Ctx, x.Catalog, n)
	verb := "accept"
	if result {
		verb = "return"
	}
	switch {
	case shell == nil:
		return nil, err
	case f.Language == catalog.LanguageSQL:
		return nil, badFunction("SQL function cannot %s shell type %s", verb, shell.Plain())
	case f.Language == catalog.LanguagePLpgSQL:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "PL/pgSQL functions cannot %s type %s", verb, shell.Plain())
	case result:
		x.Notice(sqlstate.WrongObjectType, "return type %s is only a shell", shell.Plain())
	default:
		x.Notice(sqlstate.WrongObjectType, "argument type %s is only a shell", shell.Plain())
	}
	return shell, nil
}
