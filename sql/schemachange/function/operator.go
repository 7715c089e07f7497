package function

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CreateOperator executes CREATE OPERATOR.
func CreateOperator(x *change.Txn, stmt *ast.CreateOperator) error {
	schema, err := x.TargetSchema(stmt.Name)
	if err != nil {
		return err
	}
	opts := map[string]*ast.DefinitionItem{}
	for i := range stmt.Options {
		o := &stmt.Options[i]
		switch o.Name {
		case "leftarg", "rightarg", "commutator", "negator", "restrict", "join", "hashes", "merges", "function":
			opts[o.Name] = o
		case "procedure":
			opts["function"] = o
		case "sort1", "sort2", "ltcmp", "gtcmp":
			opts["merges"] = &ast.DefinitionItem{Pos: o.Pos, Name: "merges"}
		default:
			x.Warning(sqlstate.SyntaxError, "operator attribute \"%s\" not recognized", o.Name)
		}
	}
	o := &catalog.Operator{Header: x.Header(0, stmt.Name.Name, schema)}
	if opts["function"] == nil {
		return badFunction("operator function must be specified")
	}
	if o.Left, err = operandType(x, opts["leftarg"]); err != nil {
		return err
	}
	if o.Right, err = operandType(x, opts["rightarg"]); err != nil {
		return err
	}
	switch {
	case o.Left == 0 && o.Right == 0:
		return badFunction("operator argument types must be specified")
	case o.Right == 0:
		return badFunction("operator right argument type must be specified").WithDetail("Postfix operators are not supported.")
	}
	if err := operatorFunction(x, o, opts["function"].Func); err != nil {
		return err
	}
	if err := setAttributes(x, o, opts); err != nil {
		return err
	}
	taken, err := operatorTaken(x, o)
	if err != nil {
		return err
	}
	if taken == 0 {
		o.ID, err = x.NewID()
	} else if shell := x.Catalog.OperatorByID(taken); shell == nil || shell.Function != 0 {
		return ErrOperatorExists(o)
	} else {
		o.ID, err = taken, x.RequireOwner(shell)
	}
	if err != nil {
		return err
	}
	if err := setRelated(x, o, opts["commutator"], opts["negator"]); err != nil {
		return err
	}
	if err := x.Catalog.Put(x.Ctx, o); err != nil {
		return err
	}
	return linkOperator(x, o)
}

// setAttributes sets the flags and the estimators that CREATE OPERATOR or ALTER OPERATOR names, and checks the result.
func setAttributes(x *change.Txn, o *catalog.Operator, opts map[string]*ast.DefinitionItem) error {
	if err := setFlags(o, opts); err != nil {
		return err
	}
	if err := setEstimators(x, o, opts["restrict"], opts["join"]); err != nil {
		return err
	}
	return checkOperator(o, opts["commutator"] != nil, opts["negator"] != nil)
}

// setFlags sets the attributes hashes and merges, if opts has them.
func setFlags(o *catalog.Operator, opts map[string]*ast.DefinitionItem) (err error) {
	for name, flag := range map[string]*bool{"hashes": &o.Hashes, "merges": &o.Merges} {
		if d := opts[name]; d != nil && err == nil {
			*flag, err = change.OptionBool(ast.Option{Pos: d.Pos, Name: d.Name, Value: d.Value})
		}
	}
	return err
}

// setRelated sets the commutator and the negator of o, unless their definitions are nil.
func setRelated(x *change.Txn, o *catalog.Operator, commutator, negator *ast.DefinitionItem) (err error) {
	if commutator != nil {
		if o.Commutator, err = relatedOperator(x, o, commutator, o.Right, o.Left); err != nil {
			return err
		}
	}
	if negator != nil {
		if o.Negator, err = relatedOperator(x, o, negator, o.Left, o.Right); err == nil && o.Negator == o.ID {
			return badFunction("operator cannot be its own negator")
		}
	}
	return err
}

// operandType returns the type of an operand, or 0 if the definition has none.
func operandType(x *change.Txn, d *ast.DefinitionItem) (catalog.ID, error) {
	if d == nil || d.Type == nil && d.Value == nil {
		return 0, nil
	}
	if d.Type != nil && d.Type.SetOf {
		return 0, badFunction("SETOF type not allowed for operator argument")
	}
	t, err := DefinedType(x, d)
	if err != nil {
		return 0, err
	}
	return catalog.ID(t.OID), nil
}

// operatorFunction sets the function and the result type of an operator.
func operatorFunction(x *change.Txn, o *catalog.Operator, name ast.ObjectName) error {
	args := []types.OID{types.OID(o.Right)}
	if o.Left != 0 {
		args = []types.OID{types.OID(o.Left), types.OID(o.Right)}
	}
	id, result, err := FunctionWith(x, name, args)
	if err != nil {
		return err
	}
	if id < catalog.FirstUserID && x.Session.PlanContext().Registry.FunctionByOID(types.OID(id)) == nil {
		return sqlstate.Unsupported("function %s", change.NameText(name))
	}
	if f, ok := x.Catalog.Object(x.Ctx, id).(*catalog.Function); ok {
		switch {
		case f.Procedure || f.Aggregate != nil:
			return badFunction("%s is not a function", x.Signature(f))
		case f.ReturnsSet:
			return sqlstate.Unsupported("an operator whose function returns a set")
		}
		if err := x.Require(f, catalog.PrivExecute); err != nil {
			return err
		}
	}
	o.Function, o.Result = id, catalog.ID(result)
	if t := x.Catalog.TypeByOID(result); t != nil {
		return x.RequireType(t)
	}
	return nil
}

// FunctionWith returns the function with exactly the given argument types, and its result type.
func FunctionWith(x *change.Txn, name ast.ObjectName, args []types.OID) (id catalog.ID, result types.OID, err error) {
	if change.MayBeBuiltin(name.Schema) {
		if id, result := x.Node.Config.Postgres.FunctionWith(name.Name, args); id != 0 {
			return catalog.ID(id), result, nil
		}
	}
	found, err := functionsNamed(x, name)
	if err != nil {
		return 0, 0, err
	}
	for _, f := range found {
		if slices.EqualFunc(f.Inputs(), args, func(p catalog.FunctionParam, id types.OID) bool { return p.Type.OID == id }) {
			return f.ID, f.Result.OID, nil
		}
	}
	names := lists.Join(args, ", ", func(a types.OID) string { return x.Catalog.TypeByOID(a).Plain() })
	return 0, 0, sqlstate.New(sqlstate.UndefinedFunction, "function %s(%s) does not exist", change.NameText(name), names)
}

// The signatures of functions that estimate selectivities.
var (
	restrictArgs = []types.OID{types.OIDInternal, types.OIDOid, types.OIDInternal, types.OIDInt4}
	joinArgs     = []types.OID{types.OIDInternal, types.OIDOid, types.OIDInternal, types.OIDInt2, types.OIDInternal}
)

// setEstimators sets the functions that estimate selectivities, if the definition has them. NONE removes a function.
func setEstimators(x *change.Txn, o *catalog.Operator, restrict, join *ast.DefinitionItem) (err error) {
	if restrict != nil {
		if o.Restrict, err = estimator(x, "restriction", restrict.Func, restrictArgs); err != nil {
			return err
		}
	}
	if join != nil {
		o.Join, err = estimator(x, "join", join.Func, joinArgs)
		if sqlstate.CodeOf(err) == sqlstate.UndefinedFunction {
			if id, oldErr := estimator(x, "join", join.Func, joinArgs[:4]); oldErr == nil {
				o.Join, err = id, nil
			}
		}
	}
	return err
}

func estimator(x *change.Txn, what string, name ast.ObjectName, args []types.OID) (catalog.ID, error) {
	if name.IsZero() {
		return 0, nil
	}
	id, result, err := FunctionWith(x, name, args)
	switch {
	case err != nil:
		return 0, err
	case result != types.OIDFloat8:
		return 0, badObject("%s estimator function %s must return type float8", what, change.NameText(name))
	case id >= catalog.FirstUserID && !x.Superuser():
		return 0, change.Denied("must be superuser to specify a non-built-in %s estimator function", what)
	}
	return id, nil
}

// checkOperator returns an error if an operator has attributes that do not fit its operands or result.
func checkOperator(o *catalog.Operator, commutator, negator bool) error {
	if o.Left == 0 {
		switch {
		case commutator:
			return badFunction("only binary operators can have commutators")
		case o.Join != 0:
			return badFunction("only binary operators can have join selectivity")
		case o.Merges:
			return badFunction("only binary operators can merge join")
		case o.Hashes:
			return badFunction("only binary operators can hash")
		}
	}
	if types.OID(o.Result) != types.OIDBool {
		switch {
		case negator:
			return badFunction("only boolean operators can have negators")
		case o.Restrict != 0:
			return badFunction("only boolean operators can have restriction selectivity")
		case o.Join != 0:
			return badFunction("only boolean operators can have join selectivity")
		case o.Merges:
			return badFunction("only boolean operators can merge join")
		case o.Hashes:
			return badFunction("only boolean operators can hash")
		}
	}
	return nil
}

// relatedOperator returns the commutator or negator of o, whose operands have the given types. If there is no such operator, it
// creates one that has no function yet.
func relatedOperator(x *change.Txn, o *catalog.Operator, d *ast.DefinitionItem, left, right catalog.ID) (catalog.ID, error) {
	name := relatedName(d)
	// The name of an operator cannot be quoted, so it must be a single token.
	if name.Name == "" || len(name.Name) > 63 || strings.Trim(name.Name, "~!@#^&|`?+-*/%<>=") != "" ||
		strings.Contains(name.Name, "--") || strings.Contains(name.Name, "/*") {
		return 0, sqlstate.New(sqlstate.InvalidName, "\"%s\" is not a valid operator name", name.Name)
	}
	found, id, err := operatorWith(x, name, left, right)
	if err != nil {
		return 0, err
	}
	if found != nil {
		return found.ID, x.RequireOwner(found)
	}
	if id != 0 {
		if !x.Superuser() {
			return 0, change.Denied("must be owner of operator %s", change.NameText(name))
		}
		return id, nil
	}
	schema, err := x.TargetSchema(name)
	if err != nil {
		return 0, err
	}
	shell := &catalog.Operator{Header: x.Header(0, name.Name, schema), Left: left, Right: right}
	if shell.Name == o.Name && shell.Schema == o.Schema && left == o.Left && right == o.Right {
		return o.ID, nil
	}
	if _, err := x.Catalog.SignatureTaken(x.Ctx, shell); err != nil {
		return 0, err
	}
	err = x.PutNew(shell)
	return shell.ID, err
}

func relatedName(d *ast.DefinitionItem) ast.ObjectName {
	name := ast.ObjectName{Pos: ast.NoPos, Schema: d.Operator.Schema, Name: d.Operator.Name}
	if s, ok := d.Value.(*ast.String); ok {
		name.Name = s.Value
	}
	return name
}

// linkOperator makes o the commutator and negator of its own commutator and negator. It fails if they already have others.
func linkOperator(x *change.Txn, o *catalog.Operator) error {
	taken := func(link string, other *catalog.Operator, by catalog.ID) error {
		if third := x.Catalog.OperatorByID(by); third != nil {
			return badFunction("%s operator %s is already the %s of operator %s", link, other.Name, link, third.Name)
		}
		return badFunction("%s operator %s is already the %s of operator %d", link, other.Name, link, by)
	}
	if other := x.Catalog.OperatorByID(o.Commutator); other != nil && other.Commutator != 0 && other.Commutator != o.ID {
		return taken("commutator", other, other.Commutator)
	}
	if other := x.Catalog.OperatorByID(o.Negator); other != nil && other.Negator != 0 && other.Negator != o.ID {
		return taken("negator", other, other.Negator)
	}
	return changeLinks(x, o, func(other *catalog.Operator) bool {
		changed := false
		if other.ID == o.Commutator && other.Commutator == 0 {
			other.Commutator, changed = o.ID, true
		}
		if other.ID == o.Negator && other.Negator == 0 {
			other.Negator, changed = o.ID, true
		}
		return changed
	})
}

// UnlinkOperator is the inverse of linkOperator, for an operator that is dropped.
func UnlinkOperator(x *change.Txn, o *catalog.Operator) error {
	return changeLinks(x, o, func(other *catalog.Operator) bool {
		changed := false
		if other.Commutator == o.ID {
			other.Commutator, changed = 0, true
		}
		if other.Negator == o.ID {
			other.Negator, changed = 0, true
		}
		return changed
	})
}

func changeLinks(x *change.Txn, o *catalog.Operator, edit func(other *catalog.Operator) bool) error {
	for _, id := range []catalog.ID{o.Commutator, o.Negator} {
		if id == o.ID || x.Catalog.OperatorByID(id) == nil {
			continue
		}
		d, err := x.Lock(id)
		if err != nil {
			return err
		}
		if edit(d.(*catalog.Operator)) {
			if err := x.Catalog.Put(x.Ctx, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// operatorWith returns the operator with the given operand types. For a built-in operator, it only returns the ID. If there is no
// operator, it returns nil and 0.
func operatorWith(x *change.Txn, n ast.ObjectName, left, right catalog.ID) (*catalog.Operator, catalog.ID, error) {
	if change.MayBeBuiltin(n.Schema) {
		if id := x.Node.Config.Postgres.OperatorWith(n.Name, types.OID(left), types.OID(right)); id != 0 {
			return nil, catalog.ID(id), nil
		}
	}
	found, err := x.Catalog.AllOperators(x.Ctx, n.Schema, n.Name)
	if err == nil && len(found) == 0 && n.Schema != "" {
		_, err = x.Catalog.Schema(x.Ctx, n.Schema)
	}
	for _, o := range found {
		if o.Left == left && o.Right == right {
			return o, o.ID, nil
		}
	}
	return nil, 0, err
}

// operandTypes resolves the types that follow the name of an existing operator. A missing operand has the type 0.
func operandTypes(x *change.Txn, args ast.FuncArgs) (ids [2]catalog.ID, names [2]string, err error) {
	for i, a := range args.Args {
		if a.Type == nil {
			continue
		}
		t, err := bind.ResolveType(x.Ctx, x.Catalog, a.Type)
		if err != nil {
			return ids, names, err
		}
		ids[i], names[i] = catalog.ID(t.OID), t.Plain()
	}
	return ids, names, nil
}

// builtinOperator is the error for a statement that would change a built-in operator.
type builtinOperator struct{ signature string }

func (e *builtinOperator) Error() string { return e.Unwrap().Error() }

func (e *builtinOperator) Unwrap() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "a change of or a comment on built-in operator %s is not supported", e.signature)
}

// Operator returns the user-defined operator with a name and the given operand types.
func Operator(x *change.Txn, n ast.ObjectName, args ast.FuncArgs) (*catalog.Operator, error) {
	ids, names, err := operandTypes(x, args)
	if err != nil {
		return nil, err
	}
	o, id, err := operatorWith(x, n, ids[0], ids[1])
	switch {
	case err != nil:
		return nil, err
	case o != nil:
		return o, nil
	case id != 0 && !x.Superuser():
		return nil, change.Denied("must be owner of operator %s", n.Name)
	case id != 0:
		return nil, &builtinOperator{signature: n.Name + "(" + names[0] + "," + names[1] + ")"}
	case ids[1] == 0:
		return nil, sqlstate.New(sqlstate.SyntaxError, "postfix operators are not supported")
	}
	return nil, errNoOperator(names[0], n, names[1])
}

func errNoOperator(left string, n ast.ObjectName, right string) error {
	return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s", strings.TrimLeft(left+" "+change.NameText(n)+" "+right, " "))
}

// DroppedOperator returns an operator that DROP names. It returns nil if the operator does not exist and the statement has IF
// EXISTS.
func DroppedOperator(x *change.Txn, stmt *ast.Drop, n ast.ObjectName) (catalog.Descriptor, error) {
	o, err := Operator(x, n, stmt.Args[slices.Index(stmt.Names, n)])
	if b, ok := err.(*builtinOperator); ok {
		return nil, change.ErrBuiltin("operator %s", b.signature)
	}
	if err == nil {
		return o, nil
	}
	err = change.WithoutPosition(err)
	e, ok := err.(*sqlstate.Error)
	if !ok || !stmt.IfExists {
		return nil, err
	}
	switch e.Code {
	case sqlstate.UndefinedFunction:
		x.Notice(sqlstate.SuccessfulCompletion, "operator %s does not exist, skipping", change.NameText(n))
	case sqlstate.UndefinedObject:
		x.Notice(sqlstate.SuccessfulCompletion, "%s, skipping", e.Message)
	default:
		return nil, err
	}
	return nil, nil
}

// ChangeOperator locks an operator, calls edit and writes the result.
func ChangeOperator(x *change.Txn, n ast.ObjectName, args ast.FuncArgs, edit func(*catalog.Operator) error) error {
	found, err := Operator(x, n, args)
	if err != nil {
		return err
	}
	return change.EditOwned(x, found, edit)
}

// AlterOperator executes ALTER OPERATOR ... SET (...).
func AlterOperator(x *change.Txn, stmt *ast.AlterOperator) error {
	if _, err := Operator(x, stmt.Name, stmt.Args); err != nil {
		return err
	}
	opts := map[string]*ast.DefinitionItem{}
	for i := range stmt.Options {
		switch d := &stmt.Options[i]; d.Name {
		case "restrict", "join", "commutator", "negator", "hashes", "merges":
			opts[d.Name] = d
		case "leftarg", "rightarg", "function", "procedure":
			return sqlstate.New(sqlstate.SyntaxError, "operator attribute \"%s\" cannot be changed", d.Name)
		default:
			return sqlstate.New(sqlstate.SyntaxError, "operator attribute \"%s\" not recognized", d.Name)
		}
	}
	var altered *catalog.Operator
	if err := ChangeOperator(x, stmt.Name, stmt.Args, func(o *catalog.Operator) error {
		altered = o
		return alterAttributes(x, o, opts)
	}); err != nil {
		return err
	}
	return linkOperator(x, altered)
}

// alterAttributes changes the attributes of an operator. Plans rely on all but the estimators, so these can only be added.
func alterAttributes(x *change.Txn, o *catalog.Operator, opts map[string]*ast.DefinitionItem) error {
	old := *o
	if err := setAttributes(x, o, opts); err != nil {
		return err
	}
	for _, related := range []struct {
		d           *ast.DefinitionItem
		left, right catalog.ID
	}{{opts["commutator"], o.Right, o.Left}, {opts["negator"], o.Left, o.Right}} {
		if related.d == nil {
			continue
		}
		// Unlike CREATE OPERATOR, this statement creates no shells.
		name := relatedName(related.d)
		if found, id, err := operatorWith(x, name, related.left, related.right); err != nil {
			return err
		} else if found == nil && id == 0 {
			operand := func(id catalog.ID) string {
				if t := x.Catalog.TypeByOID(types.OID(id)); t != nil {
					return t.Plain()
				}
				return ""
			}
			return errNoOperator(operand(related.left), name, operand(related.right))
		}
	}
	if err := setRelated(x, o, opts["commutator"], opts["negator"]); err != nil {
		return err
	}
	changed := ""
	switch {
	case old.Commutator != 0 && o.Commutator != old.Commutator:
		changed = "commutator"
	case old.Negator != 0 && o.Negator != old.Negator:
		changed = "negator"
	case old.Merges && !o.Merges:
		changed = "merges"
	case old.Hashes && !o.Hashes:
		changed = "hashes"
	default:
		return nil
	}
	return badFunction("operator attribute %q cannot be changed if it has already been set", changed)
}

// MoveOperator executes ALTER OPERATOR ... SET SCHEMA.
func MoveOperator(x *change.Txn, stmt *ast.AlterSchema, to *catalog.Schema) error {
	return ChangeOperator(x, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args}, func(o *catalog.Operator) error {
		if o.Schema == to.ID {
			return nil
		}
		if err := x.MayMove(o.Schema, to); err != nil {
			return err
		}
		o.Schema = to.ID
		taken, err := operatorTaken(x, o)
		if err == nil && taken != 0 {
			err = ErrOperatorInSchema(o, to)
		}
		return err
	})
}

// ErrOperatorExists is the error for a second operator with the signature of o.
func ErrOperatorExists(o *catalog.Operator) error {
	return sqlstate.New(sqlstate.DuplicateFunction, "operator %s already exists", o.Name)
}

// ErrOperatorInSchema is like ErrOperatorExists, for an operator that is moved.
func ErrOperatorInSchema(o *catalog.Operator, in *catalog.Schema) error {
	return sqlstate.New(sqlstate.DuplicateFunction, "operator %s already exists in schema %q", o.Name, in.Name)
}
