package bind

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/collation"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Catalog is the part of the catalog that the binder reads. *catalog.Collection implements it.
type Catalog struct {
	Relations
	Callables
	SearchPath
}

// CatalogOf returns the Catalog of a transaction.
func CatalogOf(c *catalog.Collection) Catalog { return Catalog{c, c, c} }

// Relations finds relations and types.
type Relations interface {
	// ResolveRelation finds a table, view, sequence or virtual relation by name along the search path. It returns error 42P01 or
	// 3F000 if there is none.
	ResolveRelation(ctx context.Context, name catalog.Name) (catalog.Relation, error)
	// LookupType finds a type by name, nil if there is none.
	LookupType(ctx context.Context, name catalog.Name) (*types.T, error)
	// TypeByOID returns a type, nil if there is none.
	TypeByOID(oid types.OID) *types.T
	// ByID returns an object of the current database, or nil.
	ByID(id catalog.ID) catalog.Descriptor
	// Owner returns the object to which a part such as an index belongs, or nil.
	Owner(part catalog.ID) catalog.Descriptor
	// Table returns a table by id, nil if there is none.
	Table(id catalog.ID) *catalog.Table
	// OtherTemp reports whether a table is a temporary table of another session.
	OtherTemp(t *catalog.Table) bool
	// IsOrInherits reports whether a table is the ancestor or one of its descendants.
	IsOrInherits(id, ancestor catalog.ID) bool
	// ReadsDetaching reports whether the transaction still reads the partition that is being detached from a table.
	ReadsDetaching(id catalog.ID) bool
	// Schema finds a schema by name. It returns error 3F000 if there is none.
	Schema(ctx context.Context, name string) (*catalog.Schema, error)
	// SchemaName returns the name of a schema.
	SchemaName(id catalog.ID) string
	// IdentityFaults returns the changes of a table that its publications forbid.
	IdentityFaults(t *catalog.Table) catalog.IdentityFaults
}

// SearchPath tells the order in which names are looked up.
type SearchPath interface {
	// SearchSchemas returns the existing schemas of the search path. If implicit is set, it adds those that are not listed.
	SearchSchemas(ctx context.Context, implicit bool) ([]*catalog.Schema, error)
}

// Callables finds the objects that expressions use.
type Callables interface {
	// Functions returns the user-defined functions with the given name, in a schema or along the search path.
	Functions(ctx context.Context, schema, name string) ([]*catalog.Function, error)
	// FunctionByID returns a user-defined function, nil if there is none.
	FunctionByID(id catalog.ID) (*catalog.Function, error)
	// LookupExtension returns an extension if it is installed in the database, else nil. ExtensionIn also requires that the
	// extension's functions are in the given schema, or on the search path if schema is empty.
	LookupExtension(ctx context.Context, name string) (*catalog.Extension, error)
	ExtensionIn(ctx context.Context, schema, name string) (*catalog.Extension, error)
	// HasAlteredFunctions reports whether GRANT or ALTER FUNCTION may have changed a function of an extension.
	HasAlteredFunctions() bool
	CollationLookup
	OperatorLookup
	CastLookup
}

// Authorizer decides what a statement may use.
type Authorizer struct {
	// Skip has the checks that the statement does not need. The functions of all other checks must be set.
	Skip Checks
	// Privileges is called for each use of a relation after the statement is bound.
	Privileges func(*plan.Access) error
	// Policies is called for each table and the role that uses it. The role 0 is the session's role. Policies reports whether
	// row-level security restricts the role, and which policies apply to it.
	Policies func(t *catalog.Table, role catalog.ID) (policies []*catalog.Policy, restricted bool, err error)
	// MayExecute returns an error if a user-defined function f may not be executed. It is called for each such function in the
	// statement. role is the role that needs the privilege, or 0 for the session's role. The session's role needs it even for calls
	// in other users' views, defaults and constraints.
	MayExecute func(f *catalog.Function, role catalog.ID) error
}

// Checks is a set of the checks of access that the binder makes.
type Checks uint8

// The checks. Each calls the function of Authorizer with the same name.
const (
	Privileges Checks = 1 << iota
	Policies
	// MayExecute is skipped for a statement that is only stored or printed. The binder must then not evaluate calls, not even constant ones.
	MayExecute

	AllChecks = Privileges | Policies | MayExecute
)

// Skips reports whether the check c is skipped.
func (a *Authorizer) Skips(c Checks) bool { return a.Skip&c != 0 }

// Purpose says what the caller will do with a bound statement.
type Purpose uint8

// The purposes.
const (
	// Execute is for a plan that may be cached and run many times.
	Execute Purpose = iota
	// Load is like Execute, but ignores the rules of the written tables. COPY and the actions of foreign keys use it.
	Load
	// Replicate is like Load, but may also update columns that are GENERATED ALWAYS AS IDENTITY.
	Replicate
	// Define is for the expressions of a schema change, which evaluates them itself. A literal such as 'now' is a constant.
	Define
	// Check only looks for errors. The indexes for ON CONFLICT need not exist yet.
	Check
	// Store is like Check for a tree that will be stored or printed. The binder takes Notes, and adds the OIDs of objects to the tree. It
	// expands no rules, functions or virtual columns, because these may change. See Context.ForStoring.
	Store
)

func (p Purpose) appliesRules() bool { return p != Load && p != Replicate && p != Store }
func (p Purpose) runs() bool         { return p != Check && p != Store }

// ForStoring returns a copy of the context with the purpose Store and empty Notes. The privilege to call a function is checked when the
// tree is used.
func (pc *Context) ForStoring() *Context {
	in := *pc
	in.Purpose, in.Notes = Store, storedtree.NewNotes()
	in.Auth.Skip |= MayExecute
	return &in
}

// Context holds the inputs of Statement other than the statement.
type Context struct {
	Purpose  Purpose
	Catalog  Catalog
	Registry *expr.Registry
	Parser   storedtree.Parser
	// Eval holds the session's settings and evaluates constant expressions. Its Params are not used.
	Eval *expr.EvalContext
	// ParamTypes are the types that the client declared for $1, $2, .... If an element is nil, the type is inferred.
	ParamTypes []*types.T
	// ParamValues are the values of $1, $2, ... for a plan that is used only once. If it is nil, the plan is valid for all
	// values. Otherwise, ParamTypes has all types.
	ParamValues []types.Datum
	// Answers are facts about the values for the optimizer. The binder does not use them.
	Answers plan.Answers
	// Partitions says which partitions to bind.
	Partitions *plan.PartitionChoice
	// Literals are those of an earlier plan of the statement, or nil. The session applies them (types.Settings).
	Literals *types.Literals
	// PostgresHas reports whether PostgreSQL has a function with the name. It only improves error messages, and may be nil.
	PostgresHas func(function string) bool
	// ViewCatalog returns the catalog with the search path of a view. If it is nil, Catalog is used.
	ViewCatalog func(searchPath []string) Catalog
	// SessionCatalog is the value that UseViewCatalog has replaced. It is nil while Catalog itself has the path and the rights of the session.
	SessionCatalog *Catalog
	// Refresh is the materialized view that the statement fills, or 0. The statement may write this view. Reading the view means
	// running its query, except with ONLY.
	Refresh catalog.ID
	// Auth checks what the statement may use.
	Auth Authorizer
	// OpClass returns the operator family and the input type of a class of B-trees, or of the default class of t if name is empty.
	// If OpClass is nil, the classes in ON CONFLICT are not compared. The statement must then not be executed.
	OpClass func(name string, t *types.T) (family catalog.ID, takes types.OID, exists bool)
	// Past plans a query with AS OF SYSTEM TIME whose rows the statement writes. rows returns the result in types of the present
	// catalog. result describes it for a new table. If Past is nil, such queries are refused.
	Past func(pc *Context, q *PastQuery) (rows *catalog.Virtual, result []plan.ResultColumn, err error)
	// Routine is set for a statement in the body of a function.
	Routine *RoutineScope
	// Replica says that session_replication_role is replica. It selects the rules that apply.
	Replica bool
	// SystemViews refuses the use of views that are not part of the system (restrict_nonsystem_relation_kind).
	SystemViews bool
	// Cursor says that the statement is the query of a cursor, so its result includes row keys for WHERE CURRENT OF.
	Cursor bool
	// Policy says that the WHERE clause of the statement is the condition of a row-level security policy that is being defined or
	// printed.
	Policy bool
	// Procedure is the called procedure if the statement is a CALL, and otherwise nil. Its arguments can contain other calls.
	Procedure *ast.FuncCall
	// Arguments are the casts that stand for the assignments of the arguments of EXECUTE to its parameters.
	Arguments []*ast.Cast
	// ImplicitCasts permits user-defined casts that are not written. The statement must not be a stored tree.
	ImplicitCasts bool
	// Notes receives what each node of the syntax tree was bound to. It is set if and only if Purpose is Store.
	Notes *storedtree.Notes
	// Where, if set, is a condition on the rows that COPY inserts, over their columns.
	Where ast.Expr
	// NoInlining keeps the calls of SQL functions that could be replaced by their bodies.
	NoInlining bool
	// scope is set for a statement that was produced by rules (see BindStep).
	scope *ruleScope
	// ForKeys says that the expressions compute the keys of an index or of partitions, and so must not depend on the session.
	ForKeys bool
}

// Statement resolves names and types in a SELECT, VALUES, INSERT, UPDATE, DELETE, MERGE or CALL. An error is a *sqlstate.Error with
// PostgreSQL's message and the byte offset of the offending text.
func Statement(ctx context.Context, pc *Context, stmt ast.Statement) (*plan.Logical, error) {
	var procedure *ast.FuncCall
	if call, ok := stmt.(*ast.Call); ok {
		in := *pc
		in.Procedure = call.Func
		pc, stmt, procedure = &in, callQuery(call), call.Func
	}
	b := newBinder(ctx, pc)
	out := &plan.Logical{Meta: b.md, ReadOnly: true}
	err := b.builtinCalled(procedure)
	if err != nil {
		return nil, err
	}
	switch s := stmt.(type) {
	case *ast.Select:
		err = b.bindTopSelect(s, out)
	case *ast.Insert:
		out.Kind, out.ReadOnly = plan.KindInsert, false
		if s.Source != nil && s.Source.AsOf != nil && s.With == nil && pc.Past != nil && !b.storing() {
			b.past = s.Source
		}
		err = b.bindTopDML(out, s, s.Returning != nil)
	case *ast.Update:
		out.Kind, out.ReadOnly = plan.KindUpdate, false
		err = b.bindTopDML(out, s, s.Returning != nil)
	case *ast.Delete:
		out.Kind, out.ReadOnly = plan.KindDelete, false
		err = b.bindTopDML(out, s, s.Returning != nil)
	case *ast.Merge:
		out.Kind, out.ReadOnly = plan.KindMerge, false
		err = b.bindTopDML(out, s, s.Returning != nil)
	default:
		return nil, sqlstate.Unsupported("planning of %s", stmt.Tag())
	}
	if err != nil {
		return nil, err
	}
	if err := b.complete(out); err != nil {
		return nil, err
	}
	return out, nil
}

// complete applies privileges and policies to a bound statement, and derives its remaining properties.
func (b *binder) complete(out *plan.Logical) (err error) {
	if err := b.enforce(); err != nil {
		return err
	}
	if err := b.checkAccesses(); err != nil {
		return err
	}
	if err := b.checkTypeFunctions(out); err != nil {
		return err
	}
	if b.locks || slices.ContainsFunc(b.md.CTEs, func(c *plan.CTE) bool { return c.Modifies }) {
		out.ReadOnly = false
	}
	if b.pc.Cursor {
		out.Cursor, out.Reversible = true, reversible(out.Root)
		b.currentRows(out)
	}
	if !b.sharesParams {
		if out.Params, err = b.finishParams(); err != nil {
			return err
		}
	}
	if b.hasCollations() {
		if err := collation.Apply(b.collations(), out); err != nil {
			return err
		}
	}
	out.Relations, out.Uses = distinct(b.relations), b.uses
	out.CallsMayWrite = b.callsMayWrite || out.Kind != plan.KindSelect &&
		slices.ContainsFunc(b.md.Columns, func(c plan.Column) bool { return hasVolatileDomain(b.cat, c.T) })
	return nil
}

// callQuery returns the query SELECT * FROM procedure(...), which implements CALL.
func callQuery(st *ast.Call) *ast.Select {
	return &ast.Select{Pos: st.Pos, Body: &ast.SelectCore{Pos: st.Pos, Targets: []*ast.Target{{Pos: ast.NoPos, Expr: &ast.Star{Pos: ast.NoPos}}},
		From: []ast.TableExpr{&ast.FuncTable{Pos: st.Pos, Funcs: []ast.FuncTableItem{{Func: st.Func}}}}}}
}

// builtinCalled returns an error if a CALL names a built-in function. e is nil for other statements.
func (b *binder) builtinCalled(e *ast.FuncCall) error {
	if e == nil || e.Name.Schema != "" && e.Name.Schema != catalog.PgCatalogName ||
		!slices.ContainsFunc(b.pc.Registry.Functions(e.Name.Name), func(f *expr.Function) bool { return len(f.Args) == len(e.Args) }) {
		return nil
	}
	if users, err := b.cat.Functions(b.ctx, e.Name.Schema, e.Name.Name); err != nil || len(users) > 0 {
		return err
	}
	_, pop := b.push()
	defer pop()
	args, err := b.exprs(e.Args)
	if err != nil {
		return err
	}
	return errorf(sqlstate.WrongObjectType, e.Pos, "%s(%s) is not a procedure", ObjectName(e.Name), typeList(args)).
		WithHint("To call a function, use SELECT.")
}

// binder holds the state of binding one statement.
type binder struct {
	// past is the source of the statement's INSERT if it has AS OF SYSTEM TIME. sharesParams is set in the binder of this source,
	// which does not see all uses of the parameters.
	past         *ast.Select
	sharesParams bool

	ctx    context.Context
	pc     *Context
	cat    Catalog
	s      *types.Settings
	md     *plan.Metadata
	params *expr.ParamTypes
	// declared is the number of parameters that the client declared. Their types are fixed.
	declared int
	// written is the table that UPDATE or DELETE writes, while its other tables are being bound. These cannot refer to it.
	written *nsItem
	// later are the names of the WITH query that is being bound and of those after it.
	later []string
	// positions are for errors that are found later.
	positions collation.Positions
	// If an outer join may have no row for a FROM item, wholeRow returns a CASE expression. optionalRows maps it to the record in
	// its ELSE branch.
	optionalRows map[expr.Expr]*expr.RowExpr
	// owner has the query level of each column.
	owner []*level
	// level is the query that is being bound.
	level     *level
	ctes      *cteScope
	relations []catalog.Relation
	uses      []catalog.ID
	// loops grows within subqueries, LATERAL items and recursive terms, which can run repeatedly.
	loops int
	// callsMayWrite is Logical.CallsMayWrite.
	callsMayWrite bool
	// kinds has the calls whose arguments have chosen an aggregate or a window function among overloads of several kinds.
	kinds map[*ast.FuncCall]expr.FunctionKind
	// referencing is set while the binder fills a TargetWrite for the actions of foreign keys. See TargetWrite.Referencing.
	referencing bool
	// expanding are the views and functions that are being expanded, the innermost last.
	expanding []catalog.ID
	// expansions counts the views and functions that the statement has expanded.
	expansions *int
	size       sizeLimit
	locks      bool
	// unlockableRel is the error for a locking clause on a relation without lockable rows. It is returned after the privilege
	// check.
	unlockableRel *sqlstate.Error
	viewDepth     int
	// instead is the view whose INSTEAD OF triggers or rules replace a write, or 0. The method target stops there.
	instead catalog.ID
	// accesses are the uses of relations, for the privilege check. role needs the privileges on the relations that are being
	// bound (see Access.Role).
	accesses    []*plan.Access
	role        catalog.ID
	viewColumns map[plan.ColID][]columnOfView
	// inRow says that columns are being read as parts of a whole row.
	inRow bool
	// computed binds view columns that are expressions rather than columns of the written table.
	computed map[plan.ColID]func() (expr.Expr, error)
	// shown maps an expression that computed has returned to its view column.
	shown map[expr.Expr]shownAs
	// trusted says that the expression being bound is part of the schema.
	trusted bool
	// guards are the uses of tables with policies. guarding is the guard whose policies are being bound.
	guards   []*guard
	guarding *guard
	// scope is set while the binder binds something that rules have produced.
	scope *ruleScope
}

// If views or functions refer to each other more than once, their expansion grows exponentially.
const (
	// maxViewExpansions is the maximum number of view expansions in a statement.
	maxViewExpansions = 20_000
	// maxInlinings is the number of expansions after which functions are no longer inlined.
	maxInlinings = 2_000
)

// expand records that a view or function is being expanded. The caller calls done after the expansion.
func (b *binder) expand(id catalog.ID) (done func()) {
	*b.expansions++
	b.expanding = append(b.expanding, id)
	restore := b.postponeDomains()
	return func() {
		b.expanding = b.expanding[:len(b.expanding)-1]
		restore()
	}
}

// expandView is like expand, but for a view. It fails if the view refers to itself, or if the statement gets too large.
func (b *binder) expandView(v *catalog.View, pos ast.Pos) (done func(), err error) {
	if slices.Contains(b.expanding, v.ID) {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "infinite recursion detected in rules for relation %q", v.Name)
	}
	if err := b.permitted(v); err != nil {
		return nil, err
	}
	if *b.expansions >= maxViewExpansions {
		return nil, errorf(sqlstate.StatementTooComplex, pos, "the statement refers to more than %d views", maxViewExpansions).
			WithDetail("A view counts once for each reference to it, also from other views.")
	}
	return b.expand(v.ID), nil
}

// permitted returns an error if the session may not use a view (Context.SystemViews).
func (b *binder) permitted(v *catalog.View) error {
	if b.pc.SystemViews && v.ID >= catalog.FirstUserID {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "access to non-system view \"%s\" is restricted", v.Name)
	}
	return nil
}

func newBinder(ctx context.Context, pc *Context) *binder {
	b := &binder{ctx: ctx, pc: pc, cat: pc.Catalog, s: pc.Eval.Settings, md: &plan.Metadata{Partitions: pc.Partitions},
		params: &expr.ParamTypes{}, positions: collation.Positions{Refs: make(map[*expr.ColumnRef]ast.Pos)}, expansions: new(int)}
	for _, t := range pc.ParamTypes {
		if t != nil && t.OID == types.OIDUnknown {
			t = nil
		}
		b.params.Types = append(b.params.Types, t)
	}
	b.declared = len(pc.ParamTypes)
	if pc.ImplicitCasts && pc.Catalog.HasCasts() {
		s := *b.s
		s.Casts = implicitCasts{b}
		b.s = &s
	}
	if pc.scope != nil {
		b.enterScope(pc.scope)
	}
	return b
}

func (b *binder) storing() bool { return b.pc.Purpose == Store }

// finishParams returns the types of the parameters. If a parameter was declared without a type and is not used, its type is text.
func (b *binder) finishParams() ([]*types.T, error) {
	for i, t := range b.params.Types {
		if t == nil || t.OID == types.OIDUnknown {
			if i >= b.declared || t != nil {
				return nil, sqlstate.New(sqlstate.IndeterminateDatatype, "could not determine data type of parameter $%d", i+1)
			}
			b.params.Types[i] = types.Text
		}
	}
	return b.params.Types, nil
}

// newColumn adds a column that belongs to the current level.
func (b *binder) newColumn(c plan.Column) plan.ColID {
	noteName(b.md, c.T)
	c.Collated = c.Collated || collation.In(c.T) || c.Rel != nil && c.Rel.Table != nil && c.Ord >= 0 && c.Rel.Table.Columns[c.Ord].Collation != 0
	b.md.HasCollations = b.md.HasCollations || c.Collated
	id := b.md.NewColumn(c)
	b.owner = append(b.owner, b.level)
	return id
}

func (b *binder) ref(id plan.ColID, pos ast.Pos) *expr.ColumnRef {
	b.selects(id)
	r := b.md.Ref(id)
	if pos != ast.NoPos {
		b.positions.Refs[r] = pos
	}
	return r
}

// lastUse returns the position of the last reference to a column, if this is after pos. Otherwise it returns pos.
func (b *binder) lastUse(id plan.ColID, pos ast.Pos) ast.Pos {
	for ref, p := range b.positions.Refs {
		if plan.ColID(ref.Ordinal) == id {
			pos = max(pos, p)
		}
	}
	return pos
}

// at adds a text position to an error that has none.
func at(err error, pos ast.Pos) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.ByteOffset == 0 && e.Position == 0 && pos >= 0 {
		c := *e
		return c.At(int(pos))
	}
	return err
}

func errorf(code sqlstate.Code, pos ast.Pos, format string, args ...any) *sqlstate.Error {
	return sqlstate.New(code, format, args...).At(int(pos))
}

// addRelation records that the statement depends on rel.
func (b *binder) addRelation(rel catalog.Relation) {
	b.relations = append(b.relations, rel)
}

// distinct removes the repetitions from a list.
func distinct(list []catalog.Relation) []catalog.Relation {
	seen := make(map[catalog.Relation]bool)
	return slices.DeleteFunc(list, func(rel catalog.Relation) bool {
		repeated := seen[rel]
		seen[rel] = true
		return repeated
	})
}

func (pc *Context) inPostgres(function string) bool {
	return pc.PostgresHas != nil && pc.PostgresHas(function)
}
