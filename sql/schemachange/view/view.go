package view

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// boundQuery is the query of a view or of CREATE TABLE AS.
type boundQuery struct {
	result []plan.ResultColumn
	// text is the stored form of the query, and deps are its dependencies.
	text string
	deps []catalog.Dependency
	// relations has all relations that the query reads, also through views.
	relations []catalog.Relation
	// temporary means that the query reads a temporary relation.
	temporary bool
}

// bindQuery binds the query of a view or of a table. Only the query of a table can use the caller's parameters.
// kept says that the query will be stored.
func bindQuery(x *change.Txn, q ast.Statement, view, kept bool) (*boundQuery, error) {
	pc := *x.Session.PlanContext()
	if !view {
		pc.ParamTypes, pc.Routine = x.Session.Parameters()
	}
	var l *plan.Logical
	var text string
	var deps []catalog.Dependency
	var err error
	if query, ok := q.(*ast.Select); ok && query.AsOf != nil {
		l = new(plan.Logical)
		l.Result, err = bind.PastResult(x.Ctx, &pc, query)
	} else if kept {
		l, text, deps, err = x.BindKept(&pc, q)
	} else {
		l, text, deps, err = x.BindOnce(&pc, q)
	}
	if err != nil {
		return nil, err
	}
	if len(l.Params) > len(pc.ParamTypes) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(l.Params))
	}
	out := &boundQuery{result: l.Result, text: text, deps: deps, relations: l.Relations}
	temp := x.Catalog.Path.TempSchema
	out.temporary = temp != 0 && slices.ContainsFunc(l.Relations, func(r catalog.Relation) bool {
		// A table that the query only reads through its parent is no dependency.
		return r.Head().Schema == temp && slices.ContainsFunc(deps, func(d catalog.Dependency) bool { return d.ID == r.Head().ID })
	})
	return out, nil
}

// lockRelations takes the locks for reading the relations of the query of a new table. So their columns cannot change before the query runs.
// If one has changed since the query was bound, the statement starts over.
func (q *boundQuery) lockRelations(x *change.Txn) error {
	// The query later locks the partitions that it needs.
	isPartition := func(r catalog.Relation) bool {
		t, ok := r.(*catalog.Table)
		return ok && slices.ContainsFunc(q.relations, func(p catalog.Relation) bool { return p.Head().ID == t.Parent })
	}
	return x.Attempt.LockBoundRelations(x, slices.DeleteFunc(slices.Clone(q.relations), isPartition))
}

// columns returns the result columns as columns of a view or of a table. names replaces the first names.
func (q *boundQuery) columns(names []ast.Name, view bool) (cols []catalog.Column, err error) {
	if len(names) > len(q.result) {
		if view {
			return nil, sqlstate.New(sqlstate.SyntaxError, "CREATE VIEW specifies more column names than columns")
		}
		return nil, sqlstate.New(sqlstate.SyntaxError, "too many column names were specified")
	}
	for i, r := range q.result {
		c := catalog.Column{Num: catalog.AttNum(i + 1), Name: r.Name, Type: r.T}
		if i < len(names) {
			c.Name = names[i].Text
		}
		if c.Type.OID == types.OIDUnknown {
			c.Type = types.Text
		}
		if r.NoCollation {
			message := "no collation was derived for column \"" + c.Name + "\" with collatable type " + c.Type.Plain()
			if view {
				message = "could not determine which collation to use for view column \"" + c.Name + "\""
			}
			return nil, sqlstate.New(sqlstate.IndeterminateCollation, "%s", message).WithHint("Use the COLLATE clause to set the collation explicitly.")
		}
		if types.OID(r.Collation) != c.Type.CollationOf() {
			c.Collation = r.Collation
		}
		cols = append(cols, c)
	}
	return cols, nil
}

// checkResultColumns returns an error if a view or table cannot have the columns of a query's result, or if the role may not use
// their types.
func checkResultColumns(x *change.Txn, cols []catalog.Column) error {
	for i, c := range cols {
		if slices.ContainsFunc(cols[i+1:], func(o catalog.Column) bool { return o.Name == c.Name }) {
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", c.Name)
		}
	}
	for _, c := range cols {
		t := c.Type
		if t.IsArray() && t.Elem.OID != types.OIDRecord {
			t = t.Elem
		}
		if t.Kind == 'p' || t.IsArray() && t.Elem.Kind == 'p' {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type %s", c.Name, t.Plain())
		}
	}
	for _, c := range cols {
		if err := x.RequireType(c.Type); err != nil {
			return err
		}
	}
	return nil
}

// Create runs CREATE VIEW.
func Create(x *change.Txn, stmt *ast.CreateView) error {
	if stmt.Query.AsOf != nil {
		return sqlstate.Unsupported("AS OF SYSTEM TIME in a view")
	}
	stmt = new(*stmt) // the original may run again
	if stmt.Recursive {
		stmt.Query = recursiveView(stmt)
	}
	if stmt.Query.Into != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "views must not contain SELECT INTO")
	}
	if stmt.Query.ModifiesData() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "views must not contain data-modifying statements in WITH")
	}
	q, err := bindQuery(x, stmt.Query, true, true)
	if err != nil {
		return err
	}
	cols, err := q.columns(stmt.Columns, true)
	if err != nil {
		return err
	}
	if q.temporary && !change.IsTemp(stmt.Persistence, stmt.Name) {
		x.Notice(sqlstate.SuccessfulCompletion, "view %q will be a temporary view", stmt.Name.Name)
		stmt.Persistence = ast.Temporary
	}
	schema, err := x.SchemaFor(stmt.Persistence, stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if err := checkResultColumns(x, cols); err != nil {
		return err
	}
	v := &catalog.View{Columns: cols, Query: q.text, Options: change.Params(stmt.With), DependsOn: q.deps}
	if stmt.Check != "" {
		v.Options = append(v.Options, catalog.Param{Name: "check_option", Value: stmt.Check})
	}
	if err := index.CheckOptions(table.ViewOptions, v.Options); err != nil {
		return err
	}
	if err := table.CheckOption(x, v); err != nil {
		return err
	}
	id, err := x.Catalog.NameTaken(x.Ctx, schema.ID, stmt.Name.Name)
	if err != nil {
		return err
	}
	if id != 0 {
		old, isView := x.Catalog.ByID(id).(*catalog.View)
		switch {
		case !stmt.OrReplace:
			_, err = x.ClaimName(schema.ID, stmt.Name.Name, false)
			return err
		case !isView:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not a view", stmt.Name.Name)
		}
		if err := x.RequireOwner(old); err != nil {
			return err
		}
		if err := replaceable(x, old, cols); err != nil {
			return err
		}
		m, err := x.Mutable(old.ID)
		if err != nil {
			return err
		}
		v.Header, v.TypeOID, v.TypeArray, v.Triggers, v.Rules = *m.Head(), old.TypeOID, old.TypeArray, old.Triggers, old.Rules
		for i, c := range old.Columns {
			v.Columns[i].Default, v.Columns[i].DefaultOID, v.Columns[i].Comment = c.Default, c.DefaultOID, c.Comment
		}
		return x.Catalog.Put(x.Ctx, v)
	}
	if err := x.NewIDs(&v.ID, &v.TypeOID, &v.TypeArray); err != nil {
		return err
	}
	v.Header = x.Header(v.ID, stmt.Name.Name, schema)
	return x.Catalog.Put(x.Ctx, v)
}

// recursiveView returns the query of CREATE RECURSIVE VIEW: a recursive WITH query with the view's name, and a SELECT of all its
// columns.
func recursiveView(stmt *ast.CreateView) *ast.Select {
	pos, name := stmt.Pos, stmt.Name.Name
	core := &ast.SelectCore{Pos: pos, From: []ast.TableExpr{&ast.TableRef{Pos: pos, Name: ast.ObjectName{Pos: pos, Name: name}}}}
	for _, c := range stmt.Columns {
		core.Targets = append(core.Targets, &ast.Target{Pos: pos, Expr: &ast.ColumnRef{Pos: pos, Parts: []string{c.Text}}})
	}
	with := &ast.With{Pos: pos, Recursive: true, CTEs: []*ast.CTE{{Pos: pos, Name: name, Columns: stmt.Columns, Statement: stmt.Query}}}
	return &ast.Select{Pos: pos, With: with, Body: core}
}

// replaceable returns an error if CREATE OR REPLACE VIEW may not change the columns of a view to cols.
func replaceable(x *change.Txn, old *catalog.View, cols []catalog.Column) error {
	if len(cols) < len(old.Columns) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot drop columns from view")
	}
	for i, c := range old.Columns {
		if c.Name != cols[i].Name {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change name of view column %q to %q", c.Name, cols[i].Name).
				WithHint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
		}
		if !c.Type.Identical(cols[i].Type) {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change data type of view column %q from %s to %s", c.Name,
				types.FormatType(c.Type, c.Type.Typmod, true), types.FormatType(cols[i].Type, cols[i].Type.Typmod, true))
		}
		if was, now := collationOf(&c), collationOf(&cols[i]); was != now {
			name := func(id catalog.ID) string {
				if c := x.Catalog.CollationByID(id); c != nil {
					return c.Name
				}
				return ""
			}
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change collation of view column %q from %q to %q", c.Name, name(was), name(now))
		}
	}
	return nil
}

// collationOf returns the collation of a column.
func collationOf(c *catalog.Column) catalog.ID {
	return cmp.Or(c.Collation, catalog.ID(c.Type.CollationOf()))
}

// CreateTableAs runs CREATE TABLE AS and CREATE MATERIALIZED VIEW.
func CreateTableAs(x *change.Txn, stmt *ast.CreateTableAs) error {
	q, ok := stmt.Query.(*ast.Select)
	if !ok {
		return change.UnsupportedAt(stmt.Pos, "CREATE TABLE AS EXECUTE")
	}
	if stmt.Materialized && q.AsOf != nil {
		return sqlstate.Unsupported("AS OF SYSTEM TIME in a materialized view")
	}
	if stmt.Materialized && q.ModifiesData() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "materialized views must not use data-modifying statements in WITH")
	}
	if err := change.CheckTableMethod(x, stmt.Using); err != nil {
		return err
	}
	bound, err := bindQuery(x, q, false, stmt.Materialized)
	if err != nil {
		return err
	}
	// The statement can start over only before its first change, which may be the creation of the temporary schema.
	if err := bound.lockRelations(x); err != nil {
		return err
	}
	schema, err := x.SchemaFor(stmt.Persistence, stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if stmt.Materialized && bound.temporary {
		return sqlstate.New(sqlstate.FeatureNotSupported, "materialized views must not use temporary tables or views")
	}
	if stmt.Materialized && usesParameters(x, q, bound) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "materialized views may not be defined using bound parameters")
	}
	// As in PostgreSQL, the query must be valid even if IF NOT EXISTS skips the statement.
	if ok, err := x.ClaimName(schema.ID, stmt.Name.Name, stmt.IfNotExists); !ok {
		return err
	}
	cols, err := bound.columns(stmt.Columns, false)
	if err != nil {
		return err
	}
	if err := checkResultColumns(x, cols); err != nil {
		return err
	}
	for _, c := range cols {
		if catalog.SystemColumn(c.Name) != nil {
			return sqlstate.New(sqlstate.DuplicateColumn, "column name %q conflicts with a system column name", c.Name)
		}
	}
	t, err := table.New(x, stmt.Name.Name, schema)
	if err != nil {
		return err
	}
	t.Columns = cols
	if t.Options, err = tabledef.NewTableOptions(x, stmt.With); err != nil {
		return err
	}
	if stmt.Persistence == ast.Unlogged {
		t.Persistence = 'u'
	}
	if err := change.MakeTemp(t, schema.ID == x.Catalog.Path.TempSchema, stmt.OnCommit); err != nil {
		return err
	}
	if err := tabledef.CheckPlacement(x, nil, t); err != nil {
		return err
	}
	if err := table.Finish(x, t, nil, nil); err != nil {
		return err
	}
	if stmt.Materialized {
		t.Query, t.QueryDeps = bound.text, bound.deps
		return populate(x, t, stmt.NoData)
	}
	if stmt.NoData {
		return nil
	}
	// The INSERT binds the query again. It could not be bound earlier, because the columns of its table come from the first binding.
	source := *q
	insert := &ast.Insert{Table: &ast.TableRef{Name: ast.ObjectName{Schema: schema.Name, Name: t.Name}}, Source: &source}
	if q.AsOf == nil {
		// Statements that modify data are allowed only in the WITH clause of the outermost statement, so move it to the INSERT.
		insert.With, source.With = q.With, nil
	}
	if err := x.Session.Fill(x.Ctx, t, insert, nil); err != nil {
		return err
	}
	return x.Attempt.RequireSameNames(x, bound.deps) // Fill has bound the query again, and no lock protects its functions and types
}

// usesParameters reports whether a bound query refers to parameters or variables of the caller. It then has another stored form
// without them, or none.
func usesParameters(x *change.Txn, q *ast.Select, bound *boundQuery) bool {
	if ts, _ := x.Session.Parameters(); len(ts) == 0 {
		return false
	}
	l, text, _, err := x.BindKept(x.Session.PlanContext(), q)
	return err != nil || len(l.Params) > 0 || text != bound.text
}
