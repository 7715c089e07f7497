package sql

import (
	"cmp"
	"slices"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// preparedStatements are the prepared statements of a session.
type preparedStatements struct {
	state    *session.State
	recorder *observe.Recorder
	planner  *query.Planner
	executor *query.Executor

	named   map[string]*preparedStatement
	unnamed *preparedStatement
	// shared stands for the running simple query if it has a shared plan.
	shared preparedStatement
}

// preparedStatement is a statement that a client has prepared with Parse or PREPARE.
type preparedStatement struct {
	name string
	text string
	// stmt is nil for an empty text.
	stmt *parser.Statement
	// declared are the parameter types that the client has specified. Unspecified ones are nil.
	declared []*types.T
	// compiled is the plan, or nil for statements without a plan. It is renewed after changes of the catalog.
	compiled *query.Plan
	// described are the result columns that the client knows. A renewed plan must have the same columns, because drivers remember
	// them. Otherwise the error is 0A000.
	described []session.Column
	fromSQL   bool
	at        time.Time
	// source is the text of the PREPARE statement.
	source     string
	executions int64
	// custom is the number of executions with a plan for their parameters only.
	custom int64
	// shared means that the statement stands for a simple query, whose literals are the parameters.
	shared bool
	// exemptTable is the table in which the statement writes the rows of a subscription, or 0.
	exemptTable catalog.ID
	// secret is the result of observe.HasSecrets for text, if inspected is set.
	secret, inspected bool
}

// params returns the types of the parameters. A type is nil if it is neither declared nor inferred.
func (ps *preparedStatement) params() []*types.T {
	if ps.compiled != nil {
		return ps.compiled.Params
	}
	return ps.declared
}

// StatementDescription is the answer to Describe for a statement.
type StatementDescription struct {
	Params []uint32
	// Columns is nil if the statement returns no rows.
	Columns []session.Column
}

// Parse handles the Parse message. It prepares text under a name. "" is the unnamed statement. paramTypes are the declared
// parameter types, where 0 means undeclared.
func (s *Session) Parse(name, text string, paramTypes []uint32) error {
	text, err := s.conform(text)
	if err != nil {
		return err
	}
	s.beginMessage(observe.StepParse, text)
	defer s.recorder.EndMessage()
	s.recorder.Uses(name, text, nil)
	if s.recorder.TraceMessage("PARSE", text) {
		defer s.recorder.EndTrace()
	}
	s.beginStatement()
	defer s.state.Ctx.Finish()
	defer s.retrier.noteCallsOfPlanning(s.state.Txn.Calls)
	if err := s.prepared.prepareText(name, text, paramTypes, s.block); err != nil {
		return s.failed(err, text)
	}
	return nil
}

func (all *preparedStatements) prepareText(name, text string, paramTypes []uint32, b *block) error {
	if err := cmp.Or(sqlstate.CheckUTF8String(name), sqlstate.CheckUTF8String(text)); err != nil {
		return err
	}
	if name == "" {
		all.unnamed = nil // also if the new one has an error
	}
	statements, err := all.planner.Parse(text)
	if err != nil {
		return err
	}
	if len(statements) > 1 {
		return sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}
	ps := &preparedStatement{name: name, text: text, at: time.Now()}
	if len(statements) == 1 {
		ps.stmt = &statements[0]
		// In a failed transaction, Parse accepts only statements that end the transaction.
		if err := admit(all.state, ps.stmt.AST); err != nil {
			return err
		}
	}
	for _, oid := range paramTypes {
		var t *types.T
		if oid != 0 {
			t = typeByOID(all.state, types.OID(oid))
			if t == nil {
				return sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", oid)
			}
		}
		ps.declared = append(ps.declared, t)
	}
	if ps.stmt != nil && bind.Handles(ps.stmt.AST) {
		if err := all.describeAfterLockWait(ps, b); err != nil {
			return err
		}
	} else if ps.stmt != nil && ps.stmt.Params > 0 {
		if err := all.inferParameters(ps); err != nil {
			return err
		}
	}
	if name == "" {
		all.unnamed = ps
		return nil
	}
	return all.keep(ps)
}

// inferParameters completes the types of the parameters of a statement without a plan, from the query that it contains.
func (all *preparedStatements) inferParameters(ps *preparedStatement) error {
	q := innerQuery(ps.stmt.AST)
	if q == nil {
		return nil
	}
	c, err := all.planner.BindAndOptimize(q, ps.declared)
	if err == nil {
		ps.declared = c.Params
	}
	return err
}

// innerQuery returns the statement with a plan that st contains and that can use the parameters of st, or nil.
func innerQuery(st ast.Statement) ast.Statement {
	switch st := st.(type) {
	case *ast.Explain:
		return innerQuery(st.Statement)
	case *ast.CreateTableAs:
		return innerQuery(st.Query)
	case *ast.DeclareCursor:
		return st.Query
	case *ast.InvalidateConstraints:
		return st.Query
	}
	if bind.Handles(st) {
		return st
	}
	return nil
}

// renewParameterTypes declares the parameters of a statement before it gets another plan. They keep the types of the first plan,
// because the client knows these. But the definition of such a type may have changed since.
func (all *preparedStatements) renewParameterTypes(ps *preparedStatement) error {
	if ps.compiled == nil || ps.shared { // the client of a shared plan has sent literals
		return nil
	}
	declared := slices.Clone(ps.compiled.Params)
	for i, t := range declared {
		if types.ByOID(t.OID) != nil {
			continue
		}
		now := all.state.Catalog().TypeByOID(t.OID)
		if now == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", t.OID)
		}
		declared[i] = now
	}
	ps.declared = declared
	return nil
}

// keep stores a statement under its name.
func (all *preparedStatements) keep(ps *preparedStatement) error {
	if _, exists := all.named[ps.name]; exists {
		return sqlstate.New(sqlstate.DuplicatePreparedStatement, "prepared statement \"%s\" already exists", ps.name)
	}
	if err := all.state.Memory.Retained.Grow(session.PreparedSize(ps.text)); err != nil {
		return err
	}
	all.named[ps.name] = ps
	return nil
}

// drop removes the statement with a name, if there is one.
func (all *preparedStatements) drop(name string) {
	if ps := all.named[name]; ps != nil {
		all.state.Memory.Retained.Shrink(session.PreparedSize(ps.text))
		delete(all.named, name)
	}
}

// dropAll removes all named statements.
func (all *preparedStatements) dropAll() {
	for name := range all.named {
		all.drop(name)
	}
}

// find returns the prepared statement with a name. It does not keep name.
func (all *preparedStatements) find(name []byte) (*preparedStatement, error) {
	if len(name) == 0 {
		if all.unnamed == nil {
			return nil, sqlstate.New(sqlstate.InvalidSQLStatementName, "unnamed prepared statement does not exist")
		}
		return all.unnamed, nil
	}
	if ps := all.named[string(name)]; ps != nil {
		return ps, nil
	}
	return nil, errNoStatement(name)
}

// DescribeStatement handles Describe for a statement.
func (s *Session) DescribeStatement(name []byte) (StatementDescription, error) {
	s.beginStatement()
	defer s.state.Ctx.Finish()
	defer s.retrier.noteCallsOfPlanning(s.state.Txn.Calls)
	ps, err := s.prepared.find(name)
	if err != nil {
		return StatementDescription{}, s.failed(err, "")
	}
	d, err := s.describePrepared(ps)
	if err != nil {
		return d, s.failed(err, ps.text)
	}
	return d, nil
}

func (s *Session) describePrepared(ps *preparedStatement) (d StatementDescription, err error) {
	switch {
	case ps.compiled != nil:
		if s.state.Txn.Block != session.BlockFailed {
			if err = s.prepared.refresh(ps); sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
				err = nil // the execution reports it
			}
		}
		d.Columns = ps.compiled.Columns
		ps.described = d.Columns
	case ps.stmt != nil:
		d.Columns, err = s.utilityColumns(ps.stmt.AST)
	}
	if err == nil && d.Columns != nil {
		err = checkTxnState(s.state, nil) // as in PostgreSQL, a failed transaction can describe only statements without a result
	}
	for _, t := range ps.params() {
		if t != nil {
			d.Params = append(d.Params, uint32(t.OID))
		}
	}
	return d, err
}

// CloseStatement handles Close for a statement. Portals created from it stay open.
func (s *Session) CloseStatement(name []byte) {
	if len(name) == 0 {
		s.prepared.unnamed = nil
		return
	}
	s.retrier.pipeline.reset()
	s.prepared.drop(string(name))
}

// deallocate executes DEALLOCATE.
func (all *preparedStatements) deallocate(name string) error {
	if name == "" {
		all.dropAll()
		return nil
	}
	if _, ok := all.named[name]; !ok {
		return errNoStatement(name)
	}
	all.drop(name)
	return nil
}

// prepareStatement executes PREPARE. source is the text of the statement.
func (all *preparedStatements) prepareStatement(st *ast.Prepare, source string) error {
	ps := &preparedStatement{
		name: st.Name, text: st.Text, source: source, fromSQL: true, at: time.Now(),
		stmt: &parser.Statement{AST: st.Query, Text: st.Text},
	}
	for _, tn := range st.Types {
		t, err := all.planner.ResolveType(tn)
		if err != nil {
			return err
		}
		ps.declared = append(ps.declared, t.WithTypmod(-1)) // as in PostgreSQL, parameters have no modifiers
	}
	if bind.Handles(st.Query) {
		if err := all.describe(ps); err != nil {
			return err
		}
	}
	return all.keep(ps)
}

// classOf returns the lowest value of log_statement that logs a statement. It follows PostgreSQL's GetCommandLogLevel.
func (all *preparedStatements) classOf(st ast.Statement) settings.StatementClass {
	switch st := st.(type) {
	case *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge, *ast.Truncate:
		return settings.ModStatements
	case *ast.Select:
		if st.Into != nil {
			return settings.DDLStatements
		}
	case *ast.Copy:
		if st.From {
			return settings.ModStatements
		}
	case *ast.Prepare:
		return all.classOf(st.Query)
	case *ast.Execute:
		ps, err := all.executed(st)
		if err != nil || ps.stmt == nil {
			break
		}
		if stackdepth.Check() != nil { // a Parse message can prepare an EXPLAIN of its own execution
			return settings.DDLStatements
		}
		return all.classOf(ps.stmt.AST)
	case *ast.Explain:
		class := all.classOf(st.Statement)
		if x, err := readExplainOptions(st); err == nil && x.analyze {
			return class
		}
	case *ast.CreateTableAs:
		all.classOf(st.Query) // EXECUTE may have secret arguments
		return settings.DDLStatements
	case *ast.Restore, *ast.CreateChangefeed, *ast.CreateSchedule, *ast.DropSchedule:
		return settings.DDLStatements
	case *ast.Reindex:
	default:
		if schemachange.Handles(st) {
			return settings.DDLStatements
		}
	}
	return settings.AllStatements
}

// compile sets the plan of a prepared statement.
func (all *preparedStatements) compile(ps *preparedStatement) (err error) {
	var c *query.Plan
	if ps.exemptTable != 0 {
		c, err = all.planner.CompileReplicated(ps.stmt.AST, ps.declared, ps.exemptTable)
	} else if err = all.renewParameterTypes(ps); err == nil {
		if ps.compiled == nil || ps.shared {
			c, err = all.planner.Compile(ps.stmt, ps.declared)
		} else {
			c, err = all.planner.Recompile(ps.stmt, ps.declared, ps.compiled)
		}
	}
	if err != nil {
		return err
	}
	ps.compiled = c
	return nil
}

// describe compiles a new prepared statement. As in PostgreSQL, only an execution needs privileges on its tables and functions.
func (all *preparedStatements) describe(ps *preparedStatement) error {
	err := all.compile(ps)
	if _, isCall := ps.stmt.AST.(*ast.Call); !isCall && sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
		// A statement that needs rewriting has no plain description. It fails now, with the error of its execution.
		if described, failed := all.planner.Describe(ps.stmt.AST, ps.declared); failed == nil {
			ps.compiled, err = described, nil
		}
	}
	if err == nil {
		ps.described = ps.compiled.Columns
	}
	return err
}

// describeAfterLockWait is like describe, but first waits while another transaction locks a table of the statement exclusively. That transaction
// may change the columns. The execution would wait for it anyway, but with the old types for its parameters and its result.
func (all *preparedStatements) describeAfterLockWait(ps *preparedStatement, b *block) error {
	s := all.state
	for range query.RetriesMax {
		if err := all.describe(ps); err != nil {
			return err
		}
		locked := lockedTable(ps.compiled.Plan, &s.Catalog().Locks)
		if locked == nil || len(ps.described)+len(ps.compiled.Params) == 0 || s.Txn.AsOf != 0 || query.AsOfQuery(ps.stmt.AST) != nil {
			return nil
		}
		b.enterImplicit(ps.stmt.AST)
		s.EnsureTxn()
		if _, err := s.Txn.Catalog.Use(s.Ctx, locked); err != nil {
			return err
		}
		ps.compiled = nil
	}
	return catalog.ErrBeingChanged()
}

// lockedTable returns a table or view of the plan that another transaction has locked against readers, or nil. It ignores the partitions that the
// statement locks only when it routes a row there.
func lockedTable(p *plan.Physical, own *catalog.Locks) *catalog.Table {
	modes, tables := p.UsesAtStart(true)
	for i, t := range tables {
		if modes[i] >= catalog.UseRead && own.WouldWaitToRead(t) {
			return t
		}
	}
	return nil
}

// refresh compiles a prepared statement again if the catalog or the search path has changed. The types of its result must stay the same, because the
// client knows them.
func (all *preparedStatements) refresh(ps *preparedStatement) error {
	c := ps.compiled
	if all.planner.Fresh(c) && slices.Equal(c.SearchPath, all.state.Vars.SearchPath) {
		return nil
	}
	if err := all.compile(ps); err != nil {
		return err
	}
	if ps.described != nil && !query.SameColumns(ps.described, ps.compiled.Columns) {
		ps.compiled = c // the error remains until the client prepares the statement again
		return errStalePlan()
	}
	return nil
}

// planFor returns the plan of a prepared statement for the given parameters. c is the generic plan.
func (all *preparedStatements) planFor(ps *preparedStatement, st ast.Statement, c *query.Plan, params []types.Datum) (*query.Plan, error) {
	if len(params) == 0 || ps == nil || ps.exemptTable != 0 {
		return c, nil
	}
	chosen, fitted, err := all.planner.ChoosePlan(c, params, func(answers plan.Answers) (*query.Plan, error) {
		return all.planner.Refit(st, c, params, answers)
	})
	if fitted {
		ps.custom++
	}
	return chosen, err
}

// executed returns the prepared statement that EXECUTE runs. Its stmt is nil if its text is empty.
func (all *preparedStatements) executed(st *ast.Execute) (*preparedStatement, error) {
	for range executeDepthMax {
		ps := all.named[st.Name]
		if ps == nil {
			return nil, errNoStatement(st.Name)
		}
		if ps.stmt == nil {
			return ps, nil
		}
		if !ps.inspected {
			ps.secret, ps.inspected = observe.HasSecrets(ps.text), true
		}
		all.recorder.Executes(cmp.Or(ps.source, ps.text), ps.secret)
		next, ok := ps.stmt.AST.(*ast.Execute)
		if !ok {
			return ps, nil
		}
		st = next
	}
	return nil, sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded")
}

// executeDepthMax limits chains of EXECUTE statements. They can be endless, because a Parse message can prepare an EXECUTE of
// itself.
const executeDepthMax = 100

// arguments returns the arguments of EXECUTE. It recompiles the prepared statement if necessary.
//
// With keep, a query gets a snapshot from before their evaluation, and the caller must close the result. As in PostgreSQL, a statement
// that writes and a query under EXPLAIN take their snapshots later.
func (all *preparedStatements) arguments(ps *preparedStatement, st *ast.Execute, keep bool) (routine.Arguments, error) {
	if err := all.refresh(ps); err != nil {
		return routine.Arguments{}, err
	}
	c := ps.compiled
	if len(st.Args) != len(c.Params) {
		return routine.Arguments{}, sqlstate.New(sqlstate.SyntaxError, "wrong number of parameters for prepared statement \"%s\"", st.Name).
			WithDetail("Expected %d parameters but got %d.", len(c.Params), len(st.Args))
	}
	keep = keep && c.Plan.UsesSnapshot() && !c.Plan.Writes() && !c.Plan.Ruled && query.AsOfQuery(ps.stmt.AST) == nil
	return all.executor.EvalArguments(st.Args, c.Params, keep)
}

// executedQuery returns the query that EXECUTE would run, and its arguments. CREATE TABLE AS uses it like any other query.
func (all *preparedStatements) executedQuery(st *ast.Execute, keep bool) (*parser.Statement, routine.Arguments, error) {
	ps, err := all.executed(st)
	if err != nil {
		return nil, routine.Arguments{}, err
	}
	var q *ast.Select
	if ps.stmt != nil {
		q, _ = ps.stmt.AST.(*ast.Select)
	}
	if q == nil {
		return nil, routine.Arguments{}, sqlstate.New(sqlstate.WrongObjectType, "prepared statement is not a SELECT")
	}
	args, err := all.arguments(ps, st, keep)
	return ps.stmt, args, err
}

// typeByOID returns the type with an OID, or nil if the session sees none.
func typeByOID(s *session.State, oid types.OID) *types.T {
	if t := types.ByOID(oid); t != nil {
		return t
	}
	return s.Catalog().TypeByOID(oid)
}

// Drivers prepare a statement again after the next two errors. They recognise them by the routine.

func errStalePlan() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type").In("RevalidateCachedQuery")
}

func errNoStatement[Name string | []byte](name Name) error {
	return sqlstate.New(sqlstate.InvalidSQLStatementName, "prepared statement \"%s\" does not exist", string(name)).In("FetchPreparedStatement")
}
