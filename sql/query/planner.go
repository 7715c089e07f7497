package query

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/opt"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/token"
	"github.com/spanlite/spanlite/sql/types"
)

// Planner plans the statements of one session.
type Planner struct {
	node     *Node
	state    *session.State
	access   *access.Checker
	recorder *observe.Recorder
	past     *Past
	records  records
	// normalizer has the key and the literals of the last call of Shared.
	normalizer token.Normalizer
	// pathKeyText is the result of PathKey for the inputs pathKeyOf and conversionKeyOf.
	pathKeyOf       []string
	conversionKeyOf conversionKey
	pathKeyText     string
	// discards counts the calls of DiscardPlans.
	discards uint64
}

// DiscardPlans makes the session plan those statements again whose plans have the result of a user-defined function. No client can
// tell any other plan from a new one.
func (pl *Planner) DiscardPlans() { pl.discards++ }

func (pl *Planner) now() moment {
	return moment{pl.state.TransactionID(), pl.state.Txn.Begun, pl.state.Vars.Changes(), pl.discards}
}

// Conform returns the text of a client's message in the form that has the same meaning with standard_conforming_strings = on.
func (pl *Planner) Conform(text string) (string, error) {
	s := pl.state
	if s.Args.Subscriber || s.Args.Maintenance {
		return text, nil
	}
	if strings.Contains(text, `\'`) {
		// In some encodings, a client that escapes each byte can turn the backslash into a part of a character.
		if v, _ := s.Vars.Get("backslash_quote"); v == "off" || v == "safe_encoding" && s.Vars.Conversion.ClientEncoding.HidesASCII() {
			if err := token.RefuseEscapedQuotes(text, s.Vars.Conversion.BackslashEscapes); err != nil {
				return "", err
			}
		}
	}
	if !s.Vars.Conversion.BackslashEscapes {
		return text, nil
	}
	if on, _ := s.Vars.Get("escape_string_warning"); on == "off" {
		return token.Conform(text, nil)
	}
	counted, position := 0, 1
	return token.Conform(text, func(e *sqlstate.Error) {
		position += utf8.RuneCountInString(text[counted : e.ByteOffset-1])
		counted, e.Position = e.ByteOffset-1, position
		s.Tell(e)
	})
}

// Parse parses a text and stops if the statement is cancelled or times out.
func (pl *Planner) Parse(text string) ([]parser.Statement, error) {
	if err := pl.state.Memory.Syntax.Reset(token.LongTreeBytes(text)); err != nil {
		return nil, err
	}
	var statements []parser.Statement
	var err error
	if pl.state.FastPaths() {
		statements, err = pl.node.syntax.parse(pl.state.User, text, pl.state.Eval.Canceled)
	} else {
		statements, err = parseQuery(text, pl.state.Eval.Canceled)
	}
	for i := range statements {
		for _, name := range statements[i].Truncated {
			pl.state.Notice(sqlstate.New(sqlstate.NameTooLong, "identifier \"%s\" will be truncated to \"%s\"", name, token.CutName(name)))
		}
	}
	return statements, err
}

// ResolveType returns the type that a type name in a statement refers to.
func (pl *Planner) ResolveType(n *ast.TypeName) (*types.T, error) {
	return bind.ResolveType(pl.state.Ctx, pl.state.Catalog(), n)
}

// Fresh reports whether a plan is still valid. This costs a few atomic loads.
func (pl *Planner) Fresh(c *Plan) bool {
	if c.private || !pl.state.FastPaths() || c.user != pl.state.UserID || c.noRowSecurity != pl.state.Vars.NoRowSecurity ||
		c.replica != pl.state.Vars.Planner.Replica || c.tempSchema != pl.state.Temp.Schema || !pl.unaffected(c) ||
		!c.literals.BodiesAgree(&pl.state.Vars.Conversion) {
		return false
	}
	if pl.state.Args.RemoteExecutor && !c.mayShare() && c.folded.txn != pl.state.Txn.KV.ID() { // a remote executor serves many sessions
		return false
	}
	if !c.mayShare() && c.folded.discards != pl.discards {
		return false
	}
	if c.Plan.Fit.Sketch && c.Shared == nil && (c.outgrown.Load() || pl.forcesGeneric()) {
		return false
	}
	return pl.state.Txn.Catalog == nil || !pl.state.Txn.Catalog.Private() && pl.state.Txn.AsOf == 0
}

// IsOutdated reports whether others have changed an object or a privilege that a plan depends on. In contrast to Fresh, it ignores the
// session's own state, so it also suits a plan that was just made. It usually costs two atomic loads.
func (pl *Planner) IsOutdated(c *Plan) bool {
	source := pl.state.Node.Catalog
	if source.Generation() == c.generation.Load() || c.reads == nil || pl.state.Txn.AsOf != 0 {
		return false
	}
	now := source.Snapshot()
	return now.TablesValidFrom(pl.state.Database) != c.plannedFrom && !c.reads.ValidIn(now)
}

// FitsSnapshot reports whether a plan has the definitions and privileges of all transactions whose rows the active snapshot can see.
// One of these transactions may also have taken away the role that the session has set.
func (pl *Planner) FitsSnapshot(c *Plan) (bool, error) {
	role := pl.state.UserID
	err := pl.state.CoverSnapshot(c.Plan)
	pl.state.UseRole()
	return err == nil && pl.state.UserID == role && !pl.IsOutdated(c), err
}

// unaffected reports whether the objects and statistics that a plan uses are unchanged. It compares them once after each change of others.
func (pl *Planner) unaffected(c *Plan) bool {
	source, cache := pl.state.Node.Catalog, pl.node.Stats
	if now := source.Generation(); now != c.generation.Load() {
		if !c.reads.ValidIn(source.Snapshot()) || Superseded(c.Plan) {
			return false
		}
		c.generation.Store(now)
	}
	if now, was := cache.Generation(), c.statistics.Load(); now != was {
		if slices.ContainsFunc(c.Plan.Tables, func(t *catalog.Table) bool { return cache.ChangedAfter(t.ID, was) }) {
			return false
		}
		c.statistics.Store(now)
	}
	return true
}

// Compile returns the plan of a statement from the cache, or binds and optimizes the statement. A statement with parameters must
// go through ChoosePlan, because the result may be a sketch.
func (pl *Planner) Compile(st *parser.Statement, declared []*types.T) (*Plan, error) {
	key := pl.keyOf(st.Text, declared)
	old := pl.node.plans.get(key)
	if old != nil && pl.Fresh(old) {
		pl.node.Metrics.PlanHits.Add(1)
		return old, nil
	}
	pl.node.Metrics.PlanMisses.Add(1)
	if q := AsOfQuery(st.AST); q != nil {
		return pl.past.compileAsOf(q, declared)
	}
	sketchFrom := sketchPartitions
	if _, routes := st.AST.(*ast.Insert); routes || old != nil && old.outgrown.Load() || len(st.Text) > planTextMax || pl.forcesGeneric() {
		sketchFrom = 0
	}
	c, err := pl.bindOrSketch(st.AST, routine.Arguments{Types: declared}, false, sketchFrom)
	if err != nil && pl.state.Txn.Catalog == nil && mayBeUnknownYet(err) {
		// Another node may have created the object recently.
		if refreshErr := pl.state.Node.Catalog.Refresh(pl.state.Ctx); refreshErr != nil {
			return nil, refreshErr
		}
		c, err = pl.bindOrSketch(st.AST, routine.Arguments{Types: declared}, false, sketchFrom)
	}
	if err != nil {
		return nil, err
	}
	if len(c.Plan.Fit.Questions) > 0 {
		c.bytes = key.size()
	}
	if c.mayShare() {
		pl.node.plans.put(key, c, pl.state.Node.Catalog.Snapshot())
	}
	return c, nil
}

// Describe returns the parameters and columns of a statement, even if the role lacks the privileges to run it. The result has no
// operators and is never fresh, so an execution compiles the statement again.
func (pl *Planner) Describe(st ast.Statement, declared []*types.T) (*Plan, error) {
	pc := pl.Context(pl.state.Catalog(), declared)
	pc.ImplicitCasts, pc.Purpose, pc.NoInlining, pc.Auth.Skip = true, bind.Check, true, bind.AllChecks
	l, err := bind.Statement(pl.state.Ctx, pc, st)
	if err != nil {
		return nil, err
	}
	c := &Plan{Plan: &plan.Physical{}, private: true, Params: l.Params, Columns: ResultColumns(l.Result), literals: types.NewLiterals(pc.Eval.Settings, nil)}
	c.Plan.Kind, c.Plan.Params, c.Plan.Result = l.Kind, l.Params, l.Result
	return c, nil
}

// mayBeUnknownYet reports whether an error means that a name was not found.
func mayBeUnknownYet(err error) bool {
	switch sqlstate.CodeOf(err) {
	case sqlstate.UndefinedTable, sqlstate.UndefinedColumn, sqlstate.UndefinedObject, sqlstate.InvalidSchemaName, sqlstate.UndefinedFunction:
		return true
	}
	return false
}

// BindAndOptimize returns a new plan for a statement of the client.
func (pl *Planner) BindAndOptimize(st ast.Statement, declared []*types.T) (*Plan, error) {
	return pl.BindWith(st, routine.Arguments{Types: declared}, false)
}

// BindWith returns a new plan for a statement that can use the parameters and variables of its caller. cursor is true for the
// query of a cursor.
func (pl *Planner) BindWith(st ast.Statement, args routine.Arguments, cursor bool) (*Plan, error) {
	return pl.bindOrSketch(st, args, cursor, 0)
}

// sketchPartitions is the number of partitions from which a generic plan costs more for each execution than a custom plan with few.
const sketchPartitions = 100

func (pl *Planner) forcesGeneric() bool { return pl.state.Vars.PlanCacheMode == "force_generic_plan" }

// bindOrSketch is like BindWith. It returns a sketch for a statement with parameters that needs sketchFrom partitions, unless that is 0.
func (pl *Planner) bindOrSketch(st ast.Statement, args routine.Arguments, cursor bool, sketchFrom int) (*Plan, error) {
	coll := pl.state.Catalog()
	pc := pl.Context(coll, args.Types)
	pc.ImplicitCasts, pc.Routine, pc.Cursor = true, args.Scope, cursor
	c, err := pl.optimizeOrSketch(coll, pc, st, sketchFrom)
	if _, isCall := st.(*ast.Call); err == nil && isCall {
		c.Call = true
		if len(c.Columns) == 1 && c.Columns[0].Type.OID == types.OIDVoid {
			c.Columns = nil
		}
	}
	return c, err
}

// SkipInPath hides a table from unqualified names until restore is called. CREATE TABLE AS plans its query in this way, because the
// new table must not hide a source with the same name.
func (pl *Planner) SkipInPath(table catalog.ID) (restore func()) {
	path := &pl.state.Catalog().Path
	outer := path.Skipped
	path.Skipped = table
	return func() { path.Skipped = outer }
}

// bindRefresh returns a new plan for a statement that fills a materialized view. The statement names only this view, and runs as its
// owner. The owner needs no privilege on the view's schema.
func (pl *Planner) bindRefresh(st ast.Statement) (*Plan, error) {
	coll := pl.state.Catalog()
	pc := pl.Context(coll, nil)
	pc.ImplicitCasts = true
	pc.UseViewCatalog(nil)
	return pl.Optimize(coll, pc, st)
}

// Refit is a Replanner for a prepared statement with the generic plan c.
func (pl *Planner) Refit(st ast.Statement, c *Plan, params []types.Datum, answers plan.Answers) (*Plan, error) {
	if answers != nil {
		params = nil
	}
	next, err := pl.replan(st, c, c.Params, params, answers)
	if err == nil {
		next.Params, next.Columns = c.Params, c.Columns
	}
	return next, err
}

// Recompile is like Compile for a prepared statement that has had the generic plan old. The literals keep their values. As in
// PostgreSQL, they are read with the present settings once a table or the search path has changed. A plan with old values is not cached,
// because its text means something else in a new statement.
func (pl *Planner) Recompile(st *parser.Statement, declared []*types.T, old *Plan) (*Plan, error) {
	if vars := pl.state.Vars; !old.literals.Agrees(&vars.Conversion) && slices.Equal(old.SearchPath, vars.SearchPath) {
		if c, err := pl.replan(st.AST, old, declared, nil, nil); err == nil && slices.Equal(c.Plan.Tables, old.Plan.Tables) {
			return c, nil
		}
	}
	c, err := pl.Compile(st, declared)
	if old.literals.HasLabels() && sqlstate.CodeOf(err) == sqlstate.InvalidTextRepresentation { // a label may have been renamed
		return pl.replan(st.AST, old, declared, nil, nil)
	}
	return c, err
}

func (pl *Planner) replan(st ast.Statement, c *Plan, params []*types.T, values []types.Datum, answers plan.Answers) (*Plan, error) {
	coll := pl.state.Catalog()
	pc := pl.Context(coll, params)
	pc.ImplicitCasts, pc.ParamValues, pc.Answers, pc.Literals = true, values, answers, c.literals
	next, err := pl.Optimize(coll, pc, st)
	if err == nil && c.Call {
		next.Call, next.Columns = true, c.Columns
	}
	return next, err
}

// replacedTables shows the binder the results of replace instead of the tables. The argument of replace may be nil.
type replacedTables struct {
	bind.Relations
	replace func(*catalog.Table) *catalog.Table
}

// replaceTables makes the binder see other versions of the tables, also in views and in the standard bodies of functions.
func replaceTables(pc *bind.Context, replace func(*catalog.Table) *catalog.Table) {
	wrap := func(c bind.Catalog) bind.Catalog {
		c.Relations = replacedTables{c.Relations, replace}
		return c
	}
	ofView := pc.ViewCatalog
	pc.Catalog, pc.ViewCatalog = wrap(pc.Catalog), func(searchPath []string) bind.Catalog { return wrap(ofView(searchPath)) }
	if pc.SessionCatalog != nil {
		pc.SessionCatalog = new(wrap(*pc.SessionCatalog))
	}
}

func (c replacedTables) Table(id catalog.ID) *catalog.Table {
	return c.replace(c.Relations.Table(id))
}

func (c replacedTables) ByID(id catalog.ID) catalog.Descriptor {
	if t := c.Table(id); t != nil {
		return t
	}
	return c.Relations.ByID(id)
}

func (c replacedTables) ResolveRelation(ctx context.Context, name catalog.Name) (catalog.Relation, error) {
	rel, err := c.Relations.ResolveRelation(ctx, name)
	if t, ok := rel.(*catalog.Table); ok {
		return c.replace(t), err
	}
	return rel, err
}

// replansMax limits how often a statement is planned again because the catalog has changed meanwhile.
const replansMax = 3

// Optimize binds a statement in a context and returns its plan.
func (pl *Planner) Optimize(coll *catalog.Collection, pc *bind.Context, st ast.Statement) (*Plan, error) {
	return pl.optimizeOrSketch(coll, pc, st, 0)
}

func (pl *Planner) optimizeOrSketch(coll *catalog.Collection, pc *bind.Context, st ast.Statement, sketchFrom int) (*Plan, error) {
	generation, statistics, calls := coll.Generation(), pl.node.Stats.Generation(), pl.state.Txn.Calls
	plannedFrom := pl.state.TablesValidFrom()
	reads, stop := catalog.RecordReads(coll)
	defer stop()
	catalog.RecordTypes(coll, pc.ParamTypes)
	conversion := pc.Eval.Settings
	literals := types.NewLiterals(conversion, pc.Literals)
	defer func(outer *types.Literals) { conversion.Literals = outer }(conversion.Literals)
	conversion.Literals = literals
	defer conversion.Tentatively()()
	if _, query := st.(*ast.Select); query && coll.Locks.ReadsOutdated() {
		replaceTables(pc, coll.Locks.AsFirstRead)
	}
	step := pl.recorder.BeginStep("plan")
	physical, err := pl.planOf(pc, st, sketchFrom)
	// A schema change may have committed between two look-ups of the binder. Executor.Enter detects this for a plan, but an error would
	// reach the client although it is true neither before nor after the change.
	for range replansMax {
		if err == nil || coll.Generation() == generation || pl.state.Ctx.Cause() != nil {
			break
		}
		generation = coll.Generation()
		physical, err = pl.planOf(pc, st, sketchFrom)
	}
	pl.recorder.EndStep(step, err)
	if err != nil {
		return nil, err
	}
	c := &Plan{
		Plan: physical, reads: reads, epoch: generation + statistics, serial: pl.node.serials.Add(1), bytes: planCacheBytes / planCacheSize,
		private: coll.Private() || pl.state.Txn.AsOf != 0 || physical.ReadsPast() || pl.state.Vars.NoUserCode,
		user:    pl.state.UserID, noRowSecurity: pl.state.Vars.NoRowSecurity, replica: pl.state.Vars.Planner.Replica,
		tempSchema: pl.state.Temp.Schema, SearchPath: pl.state.Vars.SearchPath, Params: physical.Params, Columns: ResultColumns(physical.Result),
		staleness: tableStaleness(coll, physical.Tables), validFrom: pl.state.TablesValidFrom(), plannedFrom: plannedFrom,
		literals: literals, settings: pl.pathKey(),
	}
	if pl.state.Txn.Calls != calls {
		c.folded = pl.now()
	}
	c.generation.Store(generation)
	c.statistics.Store(statistics)
	if !pl.state.FastPaths() {
		c.private = true
	} else if !physical.Fit.Sketch {
		c.point = exec.CompilePoint(physical)
	}
	if c.Params == nil {
		c.Params = []*types.T{}
	}
	return c, nil
}

// planOf returns the plan of a statement, including the commands that rules add.
func (pl *Planner) planOf(pc *bind.Context, st ast.Statement, sketchFrom int) (_ *plan.Physical, err error) {
	defer guard.Values(&err) // constants are evaluated during planning
	steps, params, ruled, err := bind.Rewrite(pl.state.Ctx, pc, st)
	if err != nil {
		return nil, err
	}
	if !ruled {
		return pl.planInPasses(*pc, st, sketchFrom)
	}
	whole := plan.NewSequence(st)
	for _, step := range steps {
		logical, err := bind.BindStep(pl.state.Ctx, pc, step, params)
		if err != nil {
			return nil, err
		}
		params = logical.Params
		p, err := pl.optimizeOne(pc, logical)
		if err != nil {
			return nil, err
		}
		whole.Add(plan.PhysStep{Physical: p, Tagged: step.Tagged, Shown: step.Shown})
	}
	whole.Params = params
	return whole, nil
}

// planInPasses plans a statement until it has bound the partitions that it needs (plan.PartitionChoice). A statement without
// partitioned tables needs one pass.
func (pl *Planner) planInPasses(pc bind.Context, st ast.Statement, sketchFrom int) (*plan.Physical, error) {
	const passesMax = 5
	pc.Partitions = new(plan.PartitionChoice)
	for pass := 1; ; pass++ {
		if pass == passesMax || !pl.state.FastPaths() {
			pc.Partitions = nil
		}
		logical, err := bind.Statement(pl.state.Ctx, &pc, st)
		if err != nil {
			return nil, err
		}
		p, err := pl.optimizeOne(&pc, logical)
		if err != nil || pc.Partitions.EndPass() {
			return p, err
		}
		if sketchFrom > 0 && len(p.Params) > 0 && pc.Partitions.Needed() >= sketchFrom {
			p.Fit.Sketch, p.Failure = true, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $1")
			return p, nil
		}
	}
}

func (pl *Planner) optimizeOne(pc *bind.Context, logical *plan.Logical) (*plan.Physical, error) {
	if coll := pl.state.Txn.Catalog; coll != nil && coll.Running != nil { // the optimizer expects each column of a parent in its children
		for _, rel := range logical.Relations {
			if t, ok := rel.(*catalog.Table); ok {
				if err := coll.Running.CheckUse(coll, t, catalog.UseRead); err != nil {
					return nil, err
				}
			}
		}
	}
	if logical.AsOf != nil && logical.AsOfClause != pl.state.Txn.AsOfClause {
		return nil, sqlstate.Unsupported("AS OF SYSTEM TIME in a subquery or nested statement").
			WithHint("BEGIN AS OF SYSTEM TIME makes all of a transaction read the past.")
	}
	return opt.Optimize(&opt.Config{
		Eval: pc.Eval, Disable: disabledMethods(pl.state.Vars.Planner), DisabledRules: disabledRules(pl.state.Vars.Planner), Registry: pl.node.Registry,
		Seed: pl.state.Vars.Planner.Seed, Answers: pc.Answers,
		Stats:    func(id catalog.ID) *stats.Table { return pl.node.Analyst.Table(pl.state.Ctx, id) },
		NewShare: pl.node.Stats.NewShare, CatalogObjects: func() int { return catalog.CountObjects(pl.state.Catalog()) },
	}, logical)
}

// Context returns the context for the binder.
func (pl *Planner) Context(coll *catalog.Collection, declared []*types.T) *bind.Context {
	return &bind.Context{
		OpClass:     system.BtreeClass,
		Catalog:     bind.CatalogOf(coll),
		Registry:    pl.node.Registry,
		Parser:      catalogParser{},
		Eval:        pl.state.Eval,
		ParamTypes:  slices.Clone(declared),
		PostgresHas: postgresHas,
		ViewCatalog: func(searchPath []string) bind.Catalog {
			path := coll.Path
			path.Schemas, path.Role = searchPath, 0
			return bind.CatalogOf(coll.WithPath(path))
		},
		Auth:    bind.Authorizer{Privileges: pl.access.CheckAccess, Policies: pl.access.Policies, MayExecute: pl.access.MayExecute},
		Past:    pl.past.planPast,
		Refresh: pl.state.Txn.Refreshing,
		Replica: pl.state.Vars.Planner.Replica, SystemViews: pl.state.Vars.Planner.SystemViews, NoInlining: !pl.state.FastPaths(),
	}
}

// keyOf returns the key of a statement in the plan cache. It contains the text and all settings that affect the resolution of
// names and types.
func (pl *Planner) keyOf(text string, declared []*types.T) planKey {
	key := planKey{text: text, database: uint32(pl.state.Database), temp: uint32(pl.state.Temp.Schema), path: pl.pathKey(), user: pl.state.User}
	if len(declared) > 0 {
		var b strings.Builder
		for _, t := range declared {
			if t == expr.QuotedLiteral {
				b.WriteByte('\'')
			} else if t != nil {
				b.WriteString(t.String())
			}
			b.WriteByte(',')
		}
		key.params = b.String()
	}
	return key
}

// disabledMethods returns the methods that the enable_* settings switch off. Index scans are disabled only if bitmap scans are
// off too, because PostgreSQL would use a bitmap scan instead. Vector indexes have no bitmap scans.
func disabledMethods(p settings.Planner) opt.Methods {
	return opt.Methods{
		HashJoin: p.NoHashJoin, Memoize: p.NoMemoize || p.NoFastPaths, MergeJoin: p.NoMergeJoin, NestLoop: p.NoNestLoop,
		IndexScan: p.NoIndexScan && p.NoBitmapScan, BitmapScan: p.NoBitmapScan, VectorScan: p.NoIndexScan, SeqScan: p.NoSeqScan,
		HashAgg: p.NoHashAgg, Sort: p.NoSort,
	}
}

// disabledRules returns the optimizer's rules that settings disable.
func disabledRules(p settings.Planner) rule.Set {
	if p.NoFastPaths {
		return rule.All
	}
	disabled := p.DisabledRules
	if p.NoPartitionPruning {
		disabled = disabled.With(rule.PartitionPruning)
	}
	if p.WrittenJoinOrder {
		disabled = disabled.With(rule.JoinOrder)
	}
	return disabled
}

// conversionKey contains the settings that affect the values of constants in a plan, and the planner's choice of methods.
type conversionKey struct {
	planner          settings.Planner
	location         *time.Location
	order            types.DateOrder
	dates            types.DateStyle
	intervals        types.IntervalStyle
	byteaEscape      bool
	xmlDocument      bool
	backslashes      bool
	extraFloatDigits int
}

// pathKey returns the search path and the conversion settings as text. It caches the result.
func (pl *Planner) pathKey() string {
	c := &pl.state.Vars.Conversion
	conversion := conversionKey{pl.state.Vars.Planner, c.Location, c.DateOrder, c.DateStyle, c.IntervalStyle, c.ByteaEscape, c.XMLDocument, c.BackslashEscapes, c.ExtraFloatDigits}
	if conversion != pl.conversionKeyOf || !slices.Equal(pl.pathKeyOf, pl.state.Vars.SearchPath) {
		pl.pathKeyOf, pl.conversionKeyOf = pl.state.Vars.SearchPath, conversion
		pl.pathKeyText = fmt.Sprintf("%s\x00%v %s %d %d %d %t %t %t %d", strings.Join(pl.state.Vars.SearchPath, "\x00"), pl.state.Vars.Planner, c.Location, c.DateOrder, c.DateStyle, c.IntervalStyle, c.ByteaEscape, c.XMLDocument, c.BackslashEscapes, c.ExtraFloatDigits)
	}
	return pl.pathKeyText
}

// tableStaleness returns the lowest max_staleness of the tables. The result is meaningless if there are none.
func tableStaleness(coll *catalog.Collection, tables []*catalog.Table) time.Duration {
	least := time.Duration(math.MaxInt64)
	for _, t := range tables {
		var own time.Duration
		if value, ok := catalog.InheritedOption(coll, t, settings.StalenessOption); ok {
			own, _ = settings.ParseTimeOption(settings.StalenessOption, value, 0) // checked by CREATE and ALTER
		}
		least = min(least, own)
	}
	return least
}
