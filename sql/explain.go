package sql

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/explain"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/remote"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// explainOptions are the options of EXPLAIN.
type explainOptions struct {
	explain.Options
	analyze, summary, settings, generic bool
	format                              string
}

// explainPartsMax keeps the output of EXPLAIN to some tens of megabytes.
const explainPartsMax = 1 << 20

// readExplainOptions returns the options of EXPLAIN, with PostgreSQL's defaults and errors. BUFFERS has no effect, because there
// are no shared buffers. With ANALYZE, the last lines of the output show the cost of the statement in the cluster.
func readExplainOptions(st *ast.Explain) (*explainOptions, error) {
	x := &explainOptions{Costs: true, PartsMax: explainPartsMax, format: "text"}
	given := map[string]bool{}
	for _, o := range st.Options {
		given[o.Name] = true
		if o.Name == "format" {
			x.format = strings.ToLower(session.OptionText(o))
			switch x.format {
			case "text", "json", "yaml", "xml":
				continue
			}
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized value for EXPLAIN option \"format\": \"%s\"", session.OptionText(o)).At(o.Pos.Offset())
		}
		if o.Name == "serialize" && (o.Value == nil || !slices.Contains([]string{"none", "off"}, strings.ToLower(session.OptionText(o)))) {
			return nil, sqlstate.Unsupported("EXPLAIN (SERIALIZE)").At(o.Pos.Offset())
		} else if o.Name == "serialize" {
			continue
		}
		target := map[string]*bool{"analyze": &x.analyze, "verbose": &x.Verbose, "costs": &x.Costs, "timing": &x.Timing, "summary": &x.summary,
			"buffers": new(bool), "settings": &x.settings, "wal": new(bool), "memory": new(bool), "generic_plan": &x.generic}[o.Name]
		if target == nil {
			return nil, sqlstate.New(sqlstate.SyntaxError, "unrecognized EXPLAIN option \"%s\"", o.Name).At(o.Pos.Offset())
		}
		b, err := session.OptionBool(o)
		if err != nil {
			return nil, err
		}
		*target = b
		if b && (o.Name == "wal" || o.Name == "memory") {
			return nil, sqlstate.Unsupported("EXPLAIN (%s)", strings.ToUpper(o.Name)).At(o.Pos.Offset())
		}
	}
	if x.Timing && !x.analyze {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "EXPLAIN option TIMING requires ANALYZE")
	}
	if x.generic && x.analyze {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together")
	}
	if !given["timing"] {
		x.Timing = x.analyze
	}
	if !given["summary"] {
		x.summary = x.analyze
	}
	return x, nil
}

// explain returns the rows of EXPLAIN.
func (s *Session) explain(p *portal, st *ast.Explain) ([]types.Row, error) {
	x, err := readExplainOptions(st)
	if err != nil {
		return nil, err
	}
	x.Names, x.IndexColumn = s.state.Vars.Conversion.Names, s.host.IndexColumn
	if _, ok := st.Statement.(*ast.RefreshMaterializedView); ok {
		return []types.Row{{types.NewString("Utility statements have no plan structure")}}, nil
	}
	var filled catalog.ID
	args := p.arguments()
	if c, ok := st.Statement.(*ast.CreateTableAs); ok {
		of := *st
		if of.Statement, filled, err = s.explainedQuery(c, p.stmt.Text, &args, x); of.Statement == nil || err != nil {
			return nil, err
		}
		defer s.ddl.beginFill(filled)()
		st = &of
	}
	d, cursor := st.Statement.(*ast.DeclareCursor)
	if cursor {
		of := *st
		of.Statement = d.Query
		st = &of
	}
	var ps *preparedStatement
	if ex, ok := st.Statement.(*ast.Execute); ok {
		if ps, err = s.prepared.executed(ex); err != nil {
			return nil, err
		}
		if ps.compiled == nil {
			return []types.Row{{types.NewString("Utility statements have no plan structure")}}, nil
		}
		if args, err = s.prepared.arguments(ps, ex, false); err != nil {
			return nil, err
		}
		ps.executions++
		of := *st
		of.Statement = ps.stmt.AST
		st = &of
	} else if p.scope == nil && !x.generic { // without ps, the values of parameters do not shape the plan
		ps = p.ps
	}
	if !bind.Handles(st.Statement) {
		return nil, sqlstate.Unsupported("EXPLAIN of %s", st.Statement.Tag())
	}
	if q := query.AsOfQuery(st.Statement); q != nil {
		if err := s.past.Begin(q); err != nil {
			return nil, err
		}
	}
	s.state.EnsureTxn()
	s.state.SetPath(s.state.Txn.Catalog)
	begin := time.Now()
	compile := func(again bool) (*query.Plan, error) {
		defer s.planner.SkipInPath(filled)()
		c, err := s.planner.BindWith(st.Statement, args, cursor)
		if err != nil {
			return nil, err
		}
		if ps != nil && ps.compiled != nil && !again {
			c = ps.compiled // to which the variants and the record of the session belong
		}
		return s.prepared.planFor(ps, st.Statement, c, args.Values)
	}
	var c *query.Plan
	if x.analyze {
		c, err = s.executor.Enter(st.Statement, compile)
	} else {
		c, err = compile(false)
	}
	if err == nil {
		err = c.Plan.Failure
	}
	if err != nil {
		return nil, err
	}
	var facts []explain.Fact
	if choice := c.Choice(); choice != "" && x.Costs {
		facts = append(facts, explain.Fact{Key: "Plan Choice", Words: choice})
	}
	if x.settings {
		if changed := s.state.Vars.Explained(); len(changed) > 0 || x.format != "text" {
			facts = append(facts, explain.Fact{Key: "Settings", Settings: changed})
		}
	}
	if x.summary {
		facts = append(facts, explain.Fact{Key: "Planning Time", Value: observe.Milliseconds(time.Since(begin)), Unit: " ms"})
	}
	if c.Plan.Ruled {
		if x.analyze || x.format != "text" {
			return nil, sqlstate.Unsupported("EXPLAIN with ANALYZE or FORMAT of a statement to which rules apply")
		}
		facts = nil
	}
	sent := s.explainedStatement(p, ps, c, args.Values)
	if sent != nil && x.Costs && !x.analyze {
		x.RunsOn = s.remote.Describe(sent)
	}
	if x.analyze {
		begin := time.Now()
		trace, err := s.explainAnalyze(c.Plan, args.Values, sent, x)
		if err != nil {
			return nil, err
		}
		if x.summary {
			facts = append(facts, explain.Fact{Key: "Execution Time", Value: observe.Milliseconds(time.Since(begin)), Unit: " ms"})
			facts = append(facts, clusterFacts(trace)...)
		}
	}
	if insert, ok := c.Plan.Root.(*plan.PInsert); ok && filled != 0 { // PostgreSQL shows only the query
		shown := *c.Plan
		shown.Root = insert.Kids()[0]
		c = &query.Plan{Plan: &shown}
	}
	if x.format != "text" {
		text := explain.Format(x.format, c.Plan, x.Options, facts)
		return []types.Row{{types.NewString(text)}}, nil
	}
	lines := explain.Text(c.Plan, x.Options)
	for _, f := range facts {
		lines = append(lines, f.Text())
	}
	rows := lists.Map(lines, func(l string) types.Row { return types.Row{types.NewString(l)} })
	return rows, nil
}

// explainedQuery returns the statement whose plan is that of CREATE TABLE AS, or nil if the relation exists. With ANALYZE, it
// creates the relation. The returned statement then fills the table with the returned ID. The arguments of EXECUTE replace args.
// text is the source of the EXPLAIN.
func (s *Session) explainedQuery(c *ast.CreateTableAs, text string, args *routine.Arguments, x *explainOptions) (ast.Statement, catalog.ID, error) {
	own := *c
	if ex, ok := c.Query.(*ast.Execute); ok {
		q, arguments, err := s.prepared.executedQuery(ex, false)
		if err != nil {
			return nil, 0, err
		}
		own.Query, *args = q.AST, arguments
	}
	s.state.EnsureTxn()
	s.state.SetPath(s.state.Txn.Catalog)
	// EXPLAIN alone must change nothing. So it cannot call change.Txn.SchemaFor, which locks the schema or creates the temporary one.
	name := c.Name
	switch {
	case name.Schema != "":
	case c.Persistence == ast.Temporary || s.state.Catalog().Path.CreatesTemporary():
		name.Schema = "pg_temp"
	default:
		schema, err := s.state.Catalog().CreationSchema(s.state.Ctx)
		if err != nil {
			return nil, 0, err
		}
		name.Schema = schema.Name
	}
	find := func() (catalog.ID, error) { return s.state.Catalog().LookupOID(s.state.Ctx, bind.ObjectName(name)) }
	if id, err := find(); err != nil {
		return nil, 0, err
	} else if id != 0 || x.analyze {
		if err := s.state.CheckWritable(c); err != nil {
			return nil, 0, err
		}
		// A materialized view is filled here. The plan then has no run-time figures.
		x.analyze = x.analyze && !c.Materialized && !c.NoData
		x.Timing = x.Timing && x.analyze
		create := own
		create.NoData = c.NoData || x.analyze
		if _, err := s.ddl.execute(&create, text, *args); id != 0 || err != nil {
			return nil, 0, err
		}
	}
	q, ok := own.Query.(*ast.Select)
	if !x.analyze || !ok {
		return own.Query, 0, nil
	}
	id, err := find()
	source := *q // only the outermost statement may have a WITH clause that modifies data
	source.With = nil
	return &ast.Insert{With: q.With, Table: &ast.TableRef{Name: name}, Source: &source}, id, err
}

// explainAnalyze executes the plan and returns what this has cost in the cluster. sent is nil if the plan must run on this node.
func (s *Session) explainAnalyze(pl *plan.Physical, params []types.Datum, sent *remote.Statement, x *explainOptions) (kv.TraceCounts, error) {
	analysis := &remote.Analysis{}
	trace := &analysis.Trace
	if sent != nil {
		sent.Analysis = analysis
		out, err := s.remote.Run(sent)
		if x.Stats = analysis.Stats; x.Costs {
			x.RunsOn = analysis.RunsOn
		}
		if out.Done || err != nil {
			return trace.Counts(), err
		}
		pl = cmp.Or(out.Rest, pl)
	}
	mem := s.state.Memory.NewAccount()
	defer mem.Close()
	c := s.executor.Context(params, mem)
	c.Analyze = true
	s.state.Txn.KV.SetTrace(trace)
	defer s.state.Txn.KV.SetTrace(nil)
	cursor, err := exec.Open(s.state.Ctx, pl, c)
	if err != nil {
		return kv.TraceCounts{}, err
	}
	defer cursor.Close()
	cursor.Wants(0)
	for {
		b, err := cursor.Next()
		if err != nil {
			return kv.TraceCounts{}, err
		}
		if b == nil {
			x.Stats = cursor.Stats()
			remote.AddStats(x.Stats, analysis.Stats)
			return trace.Counts(), nil
		}
	}
}

// clusterFacts returns the lines that PostgreSQL does not have: the ranges and nodes that were read, the data received from other
// nodes, and the transactions that blocked the statement.
func clusterFacts(c kv.TraceCounts) []explain.Fact {
	var out []explain.Fact
	for _, f := range []struct {
		key string
		n   int64
	}{{"Ranges", c.Ranges}, {"Nodes", c.Nodes}, {"Requests", c.Requests}, {"Rows Moved", c.Rows}, {"Bytes Moved", c.Bytes},
		{"Lock Waits", c.LockWaits}, {"Retries", c.Retries}} {
		out = append(out, explain.Fact{Key: f.key, Value: strconv.FormatInt(f.n, 10)})
	}
	if c.FollowerReads > 0 {
		out = append(out, explain.Fact{Key: "Follower Reads", Value: strconv.FormatInt(c.FollowerReads, 10)})
	}
	return out
}

// explainColumns returns the result columns of EXPLAIN.
func explainColumns(st *ast.Explain) []session.Column {
	t := types.Text
	for _, o := range st.Options {
		if o.Name == "format" {
			t = types.Text
			if strings.ToLower(session.OptionText(o)) == "json" {
				t = types.JSON
			}
		}
	}
	return []session.Column{{Name: "QUERY PLAN", Type: t}}
}
