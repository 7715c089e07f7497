package sql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/opt"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// compiled is a bound and optimized statement. It is immutable, and the plan cache shares it between sessions.
type compiled struct {
	plan *plan.Physical
	// point is the operator-free form of the plan for a point statement, or nil (point.go).
	point *exec.Point
	// shared is the statement with parameters instead of literals, if the plan is shared (sharedplan.go).
	shared *sharedStatement
	// source is the statement if it belongs to a routine. auto_explain prints it.
	source ast.Statement
	// generation is the generation of the catalog for which the plan was made. statistics is the generation of the planner's
	// statistics.
	generation, statistics uint64
	// staleness is the lowest max_staleness of the plan's tables.
	staleness time.Duration
	// call means that the statement is a CALL of a procedure.
	call bool
	// private means that the plan depends on uncommitted DDL or on a catalog of the past, or that caches are off. It cannot be cached.
	private bool
	// user is the role whose privileges were checked. noRowSecurity means that the setting row_security was off.
	user          catalog.ID
	noRowSecurity bool
	// replica is whether session_replication_role was replica. Rules depend on it.
	replica bool
	// searchPath is the setting with which names were resolved.
	searchPath []string
	params     []*types.T
	// labels are the enum labels in the literals of the statement.
	labels types.Labels
	// columns is nil if the statement returns no rows.
	columns []Column
	// customPlans counts the plans for particular parameters that were made instead of this one, and customCost has the sum of their
	// costs, in thousandths.
	customPlans, customCost atomic.Int64
	// counter points to the statistics of the statement. It is set at the first execution. All other fields are immutable.
	counter atomic.Pointer[statementCounter]
}

// planCaches contains caches that make repeated statements faster.
type planCaches struct {
	point pointPath
	// normalizer and shared are used to find shared plans for simple queries (sharedplan.go).
	normalizer parser.Normalizer
	shared     preparedStatement
	// idleCatalog is the catalog outside of transactions.
	idleCatalog *catalog.Collection
	// pathKeyText is the result of pathKey for the inputs pathKeyOf and conversionKeyOf.
	pathKeyOf       []string
	conversionKeyOf conversionKey
	pathKeyText     string
}

// collection returns the catalog as the session currently sees it.
func (s *Session) collection() *catalog.Collection {
	coll := s.txn.coll
	if coll == nil {
		if s.idleCatalog == nil {
			s.idleCatalog = catalog.NewCollection(s.srv.cfg.Catalog, s.srv.catalogDB(), nil)
		}
		coll = s.idleCatalog
	}
	s.setPath(coll)
	return coll
}

// resolveType returns the type that a type name in a statement refers to.
func (s *Session) resolveType(n *ast.TypeName) (*types.T, error) {
	return bind.ResolveType(&s.ctx, s.collection(), n)
}

// setPath sets the search path of a collection to that of the session.
func (s *Session) setPath(coll *catalog.Collection) {
	coll.Path.Database = s.database
	coll.Path.Schemas = s.vars.SearchPath
	coll.Path.User, coll.Path.Role = s.user, s.userID
	if s.tempSchema != 0 { // otherwise keep a temporary schema that the transaction has created
		coll.Path.TempSchema = s.tempSchema
	}
}

// compile sets the plan of a prepared statement.
func (s *Session) compile(ps *preparedStatement) (err error) {
	var c *compiled
	if ps.replicated {
		c, err = s.compileReplicated(ps)
	} else if err = s.renewParameterTypes(ps); err == nil {
		c, err = s.compileStatement(ps.stmt, ps.declared)
		if old := ps.compiled; old != nil && len(old.labels) > 0 && ps != &s.shared && sqlstate.CodeOf(err) == sqlstate.InvalidTextRepresentation {
			// A label may have been renamed. The plan is not cached, because the same text is an error in a new statement.
			c, err = s.replan(ps.stmt.AST, old, ps.declared, nil)
		}
	}
	if err != nil {
		return err
	}
	ps.compiled = c
	return nil
}

// refresh compiles a prepared statement again if the catalog or the search path has changed. The types of its result must stay the same, because the
// client knows them.
func (s *Session) refresh(ps *preparedStatement) error {
	c := ps.compiled
	if s.fresh(c) && slices.Equal(c.searchPath, s.vars.SearchPath) {
		return nil
	}
	if err := s.compile(ps); err != nil {
		return err
	}
	if ps.described != nil && !sameColumns(ps.described, ps.compiled.columns) {
		ps.compiled = c // the error remains until the client prepares the statement again
		return sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type")
	}
	return nil
}

// fresh reports whether a plan is still valid. This costs a few atomic loads.
func (s *Session) fresh(c *compiled) bool {
	if c.private || !s.fastPaths() || c.user != s.userID || c.noRowSecurity != s.vars.NoRowSecurity || c.replica != s.vars.Planner.Replica || c.generation != s.srv.cfg.Catalog.Generation() || c.statistics != s.srv.cfg.Stats.Generation() {
		return false
	}
	return s.txn.coll == nil || !s.txn.coll.Private() && s.txn.asOf == 0
}

func sameColumns(a, b []Column) bool {
	return slices.EqualFunc(a, b, func(x, y Column) bool {
		return x.Name == y.Name && x.Type.OID == y.Type.OID
	})
}

// compileStatement returns the plan of a statement from the cache, or binds and optimizes the statement.
func (s *Session) compileStatement(st *parser.Statement, declared []*types.T) (*compiled, error) {
	key := s.planKey(st.Text, declared)
	if c := s.srv.plans.get(key); c != nil && s.fresh(c) {
		s.srv.metrics.PlanHits.Add(1)
		return c, nil
	}
	s.srv.metrics.PlanMisses.Add(1)
	if q := asOfQuery(st.AST); q != nil {
		return s.compileAsOf(q, declared)
	}
	c, err := s.bindAndOptimize(st.AST, declared)
	if err != nil && s.txn.coll == nil && mayBeUnknownYet(err) {
		// Another node may have created the object recently.
		if refreshErr := s.srv.cfg.Catalog.Refresh(&s.ctx); refreshErr != nil {
			return nil, refreshErr
		}
		c, err = s.bindAndOptimize(st.AST, declared)
	}
	if err != nil {
		return nil, err
	}
	if !c.private {
		s.srv.plans.put(key, c)
	}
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

// bindAndOptimize returns a new plan for a statement of the client.
func (s *Session) bindAndOptimize(st ast.Statement, declared []*types.T) (*compiled, error) {
	return s.bindWith(st, routine.Arguments{Types: declared}, false)
}

// bindWith returns a new plan for a statement that can use the parameters and variables of its caller. cursor is true for the
// query of a cursor.
func (s *Session) bindWith(st ast.Statement, args routine.Arguments, cursor bool) (*compiled, error) {
	coll := s.collection()
	pc := s.planContext(coll, args.Types)
	pc.ImplicitCasts, pc.Routine, pc.Cursor = true, args.Scope, cursor
	c, err := s.optimize(coll, pc, st)
	if _, isCall := st.(*ast.Call); err == nil && isCall {
		c.call = true
		if len(c.columns) == 1 && c.columns[0].Type.OID == types.OIDVoid {
			c.columns = nil
		}
	}
	return c, err
}

const (
	// triedPlans is the number of custom plans after which their average cost is compared with that of the generic plan.
	triedPlans = 5
	// planningCost is the cost of a custom plan itself, for each table and one more.
	planningCost = 2.5
)

// planFor returns the plan of a prepared statement for the given parameters. c is the generic plan.
func (s *Session) planFor(ps *preparedStatement, st ast.Statement, c *compiled, params []types.Datum) (*compiled, error) {
	if len(params) == 0 || ps == nil || ps == &s.shared || ps.replicated {
		return c, nil
	}
	return s.choosePlan(c, func() (*compiled, error) {
		ps.custom++
		return s.customPlan(st, c, params)
	})
}

// choosePlan returns the generic plan c, unless plans for particular parameters are cheaper on average. The function custom makes
// such a plan. The method is that of PostgreSQL (plancache.c).
func (s *Session) choosePlan(c *compiled, custom func() (*compiled, error)) (*compiled, error) {
	if c.plan.Ruled {
		return c, nil
	}
	tried := c.customPlans.Load()
	switch {
	case s.vars.PlanCacheMode == "force_custom_plan" || c.plan.NeedsParams || c.private && c.plan.ReadsPast():
	case s.vars.PlanCacheMode == "force_generic_plan" || !c.plan.Guessed:
		return c, nil
	case tried >= triedPlans:
		average := float64(c.customCost.Load()) / 1000 / float64(tried)
		if c.plan.Root.Phys().Total <= average+planningCost*float64(len(c.plan.Tables)+1) {
			return c, nil
		}
	}
	p, err := custom()
	if err == nil && !p.plan.Ruled {
		c.customCost.Add(int64(min(p.plan.Root.Phys().Total, 1e12) * 1000))
		c.customPlans.Add(1)
	}
	return p, err
}

// customPlan returns a plan of a prepared statement for the given parameters only. c is the plan for all parameters.
func (s *Session) customPlan(st ast.Statement, c *compiled, params []types.Datum) (*compiled, error) {
	custom, err := s.replan(st, c, c.params, params)
	if err != nil {
		return nil, err
	}
	custom.params = c.params
	return custom, nil
}

// replan returns another plan of a prepared statement, which has had the plan c. values are those of the parameters, or nil.
func (s *Session) replan(st ast.Statement, c *compiled, params []*types.T, values []types.Datum) (*compiled, error) {
	coll := s.collection()
	pc := s.planContext(coll, params)
	pc.ImplicitCasts, pc.ParamValues, pc.Labels = true, values, c.labels
	next, err := s.optimize(coll, pc, st)
	if err != nil {
		return nil, err
	}
	next.call = c.call
	if c.call || values != nil {
		next.columns = c.columns
	}
	return next, nil
}

// replansMax limits how often a statement is planned again because the catalog has changed meanwhile.
const replansMax = 3

// optimize binds a statement in a context and returns its plan.
func (s *Session) optimize(coll *catalog.Collection, pc *bind.Context, st ast.Statement) (*compiled, error) {
	generation, statistics := coll.Generation(), s.srv.cfg.Stats.Generation()
	labels, conversion := types.Labels{}, pc.Eval.Settings
	maps.Copy(labels, pc.Labels)
	defer func(outer types.Labels) { conversion.Labels = outer }(conversion.Labels)
	conversion.Labels = labels
	step := s.beginStep("plan")
	physical, err := s.planOf(pc, st)
	// A schema change may have committed between two look-ups of the binder. enterQuery detects this for a plan, but an error would
	// reach the client although it is true neither before nor after the change.
	for range replansMax {
		if err == nil || coll.Generation() == generation || s.ctx.cause() != nil {
			break
		}
		generation = coll.Generation()
		physical, err = s.planOf(pc, st)
	}
	s.endStep(step, err)
	if err != nil {
		return nil, err
	}
	c := &compiled{
		plan: physical, generation: generation, statistics: statistics, private: coll.Private() || s.txn.asOf != 0 || physical.ReadsPast(), user: s.userID, noRowSecurity: s.vars.NoRowSecurity, replica: s.vars.Planner.Replica,
		searchPath: s.vars.SearchPath, params: physical.Params, columns: resultColumns(physical.Result),
		staleness: tableStaleness(coll, physical.Tables), labels: labels,
	}
	if s.fastPaths() {
		c.point = exec.CompilePoint(physical)
	} else {
		c.private = true
	}
	if c.params == nil {
		c.params = []*types.T{}
	}
	return c, nil
}

// planOf returns the plan of a statement, including the commands that rules add.
func (s *Session) planOf(pc *bind.Context, st ast.Statement) (_ *plan.Physical, err error) {
	defer guard.Mismatch(&err) // constants are evaluated during planning
	steps, params, ruled, err := bind.Rewrite(&s.ctx, pc, st)
	if err != nil {
		return nil, err
	}
	if !ruled {
		logical, err := bind.Statement(&s.ctx, pc, st)
		if err != nil {
			return nil, err
		}
		return s.optimizeOne(pc, logical)
	}
	whole := plan.NewSequence(st)
	for _, step := range steps {
		logical, err := bind.BindStep(&s.ctx, pc, step, params)
		if err != nil {
			return nil, err
		}
		params = logical.Params
		p, err := s.optimizeOne(pc, logical)
		if err != nil {
			return nil, err
		}
		whole.Add(p, step.Tagged)
		if step.Shown {
			whole.Shown = p
		}
	}
	whole.Params = params
	return whole, nil
}

func (s *Session) optimizeOne(pc *bind.Context, logical *plan.Logical) (*plan.Physical, error) {
	if logical.AsOf != nil && s.txn.asOf == 0 {
		return nil, sqlstate.Unsupported("AS OF SYSTEM TIME in a subquery or nested statement").
			WithHint("BEGIN AS OF SYSTEM TIME makes all of a transaction read the past.")
	}
	return opt.Optimize(&opt.Config{
		Eval: pc.Eval, Disable: disabledMethods(s.vars.Planner), DisabledRules: disabledRules(s.vars.Planner), Registry: s.srv.cfg.Registry, Stats: func(id catalog.ID) *stats.Table { return s.srv.analyst.table(&s.ctx, id) },
	}, logical)
}

// planContext returns the context for the binder.
func (s *Session) planContext(coll *catalog.Collection, declared []*types.T) *bind.Context {
	s.eval.ec.SearchPath = s.vars.SearchPath
	return &bind.Context{
		OpClass:    system.BtreeClass,
		Catalog:    planCatalog{coll},
		Registry:   s.srv.cfg.Registry,
		Parser:     catalogParser{},
		Eval:       &s.eval.ec,
		ParamTypes: slices.Clone(declared),
		ViewCatalog: func(searchPath []string) bind.Catalog {
			path := coll.Path
			path.Schemas, path.Role = searchPath, 0
			return planCatalog{coll.WithPath(path)}
		},
		Privileges: s.checkAccess,
		Policies:   s.policies,
		MayExecute: s.mayExecute,
		Past:       s.planPast,
		Refresh:    s.filling,
		Replica:    s.vars.Planner.Replica, SystemViews: s.vars.Planner.SystemViews, NoInlining: !s.fastPaths(),
	}
}

func resultColumns(result []plan.ResultColumn) []Column {
	if result == nil {
		return nil
	}
	out := make([]Column, len(result))
	for i, r := range result {
		out[i] = Column{Name: r.Name, TableOID: uint32(r.Table), Attnum: int16(r.Num), Type: r.T.Basic()}
	}
	return out
}

// planCatalog adapts a Collection to the binder's interface.
type planCatalog struct{ *catalog.Collection }

// Relation implements bind.Catalog.
func (c planCatalog) Relation(ctx context.Context, name ast.ObjectName) (catalog.Relation, error) {
	return c.ResolveRelation(ctx, bind.ObjectName(name))
}

// Type implements bind.Catalog.
func (c planCatalog) Type(ctx context.Context, name *ast.TypeName) (*types.T, error) {
	return bind.ResolveType(ctx, c.Collection, name)
}

// PostgresFunction reports whether PostgreSQL has a function with the name.
func (c planCatalog) PostgresFunction(name string) bool { return len(system.FunctionsNamed(name)) > 0 }

// PostgresNames implements schemachange.Postgres.
type PostgresNames struct{}

// FunctionWith implements schemachange.Postgres.
func (PostgresNames) FunctionWith(name string, args []types.OID) (id, result types.OID) {
	return system.FunctionWith(name, args)
}

// OperatorWith implements schemachange.Postgres.
func (PostgresNames) OperatorWith(name string, left, right types.OID) types.OID {
	return system.OperatorWith(name, left, right)
}

// FunctionOf implements schemachange.Postgres.
func (PostgresNames) FunctionOf(source string, args int) types.OID {
	return system.FunctionOf(source, args)
}

// HasObject implements schemachange.Postgres.
func (PostgresNames) HasObject(catalog, name string) bool { return system.HasObject(catalog, name) }

// CatalogParser returns the parser for SQL texts in the catalog.
func CatalogParser() bind.Parser { return catalogParser{} }

// catalogParser parses SQL texts in the catalog.
type catalogParser struct{}

// ParseExpr implements bind.Parser.
func (catalogParser) ParseExpr(text string) (ast.Expr, error) { return parser.ParseExpr(text) }

// CheckProcedure implements schemachange.Config.CheckProcedure.
func CheckProcedure(f *catalog.Function, ec *expr.EvalContext, warn func(*sqlstate.Error)) error {
	code, err := routine.Parse(f)
	if err != nil || ec.Session == nil {
		return err
	}
	for _, e := range code.Shadowed {
		if err := plpgsql.CheckNamed(ec.Session, "shadowed_variables").Report(e, warn); err != nil {
			return err
		}
	}
	return nil
}

// ParseStatements implements bind.Parser.
func (catalogParser) ParseStatements(text string) ([]ast.Statement, error) {
	statements, err := parser.Parse(text)
	if err != nil {
		return nil, err
	}
	out := make([]ast.Statement, len(statements))
	for i := range statements {
		out[i] = statements[i].AST
	}
	return out, nil
}

// planKey returns the key of a statement in the plan cache. It contains the text and all settings that affect the resolution of
// names and types.
func (s *Session) planKey(text string, declared []*types.T) planKey {
	key := planKey{text: text, database: uint32(s.database), temp: uint32(s.tempSchema), path: s.pathKey(), user: s.user}
	if len(declared) > 0 {
		var b strings.Builder
		for _, t := range declared {
			if t != nil {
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
	extraFloatDigits int
}

// pathKey returns the search path and the conversion settings as text. It caches the result.
func (s *Session) pathKey() string {
	c := &s.vars.Conversion
	conversion := conversionKey{s.vars.Planner, c.Location, c.DateOrder, c.DateStyle, c.IntervalStyle, c.ByteaEscape, c.ExtraFloatDigits}
	if conversion != s.conversionKeyOf || !slices.Equal(s.pathKeyOf, s.vars.SearchPath) {
		s.pathKeyOf, s.conversionKeyOf = s.vars.SearchPath, conversion
		s.pathKeyText = fmt.Sprintf("%s\x00%v %s %d %d %d %t %d", strings.Join(s.vars.SearchPath, "\x00"), s.vars.Planner, c.Location, c.DateOrder, c.DateStyle, c.IntervalStyle, c.ByteaEscape, c.ExtraFloatDigits)
	}
	return s.pathKeyText
}

// planKey is a key of the plan cache.
type planKey struct {
	text, path, user, params string
	database, temp           uint32
}

// size returns the estimated memory of the key's plan. The minimum limits the number of plans to planCacheSize.
func (k planKey) size() int64 { return max(preparedSize(k.text), planCacheBytes/planCacheSize) }

// planCache contains recent plans by text.
type planCache struct {
	boundedMap[planKey, *compiled]
	// recent has statements that get a shared plan if they come again (sharedplan.go).
	recent recentKeys
}

// planCacheBytes limits the memory of all cached plans of a node.
const planCacheBytes = 64 << 20

// planCacheSize is the maximum number of cached plans of a node.
const planCacheSize = 4096

// planTextMax is the length of the longest text that is cached. Longer texts are mostly bulk inserts.
const planTextMax = 16 << 10

func (c *planCache) put(k planKey, p *compiled) {
	if len(k.text) > planTextMax {
		return
	}
	k.text = strings.Clone(k.text)
	c.boundedMap.put(k, p, planCacheBytes)
}
