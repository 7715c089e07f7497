package view

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CreateRule executes CREATE RULE.
func CreateRule(x *change.Txn, stmt *ast.CreateRule) error {
	rel, err := x.WrittenRelation(stmt.Table)
	if err != nil {
		return err
	}
	if stmt.Event == "select" {
		return createViewRule(x, stmt, rel)
	}
	old := catalog.Written(rel)
	if old.Materialized() {
		return sqlstate.New(sqlstate.WrongObjectType, "relation %q cannot have rules", old.Name).WithDetail("This operation is not supported for materialized views.")
	}
	if stmt.Name == viewRule { // reserved for the query of a view
		return errReservedRule(old)
	}
	r := catalog.Rule{Name: stmt.Name, Event: table.TriggerEvents[stmt.Event], Instead: stmt.Instead}
	if stmt.When != nil {
		l, cond, deps, err := bindRule(x, x.Session.PlanContext(), rel, r.Event, stmt.When, true)
		if err != nil {
			return err
		}
		if got := l.Result[0].T; got.OID != types.OIDBool && got.OID != types.OIDUnknown {
			return sqlstate.New(sqlstate.DatatypeMismatch, "argument of WHERE must be type boolean, not type %s", got.Plain()).At(int(stmt.When.Position()))
		}
		r.When = &catalog.Expr{SQL: cond, DependsOn: deps}
	}
	returns := false
	for _, action := range stmt.Actions {
		discarded := false // the client does not receive the rows
		switch action := action.(type) {
		case *ast.Insert, *ast.Update, *ast.Delete:
		case *ast.Select:
			discarded = true
			for _, l := range action.Locking {
				for _, of := range l.Of {
					if of.Name == "old" || of.Name == "new" {
						return sqlstate.New(sqlstate.UndefinedTable, "relation %q in %s clause not found in FROM clause", of.Name, l.Strength).At(int(of.Pos))
					}
				}
			}
		case *ast.Notify:
			if discarded = true; stmt.When != nil {
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or DELETE actions")
			}
		default:
			return sqlstate.Unsupported("%s as the command of a rule", action.Tag())
		}
		l, command, deps, err := bindRule(x, x.Session.PlanContext(), rel, r.Event, action, false)
		if err != nil {
			return err
		}
		if l.Result != nil && !discarded {
			if returns {
				return sqlstate.New(sqlstate.FeatureNotSupported, "cannot have multiple RETURNING lists in a rule")
			}
			returns = true
			if err := mayReturn(old, &r, l.Result); err != nil {
				return err
			}
		}
		r.Actions = append(r.Actions, command)
		r.DependsOn = change.WithDependencies(r.DependsOn, deps)
	}
	return x.ChangeWritten(old.ID, func(t *catalog.Table) (err error) {
		if there := t.RuleByName(r.Name); there != nil {
			if !stmt.OrReplace {
				return duplicateRule(t, r.Name)
			}
			r.OID, r.Comment = there.OID, there.Comment
			*there = r
			return nil
		}
		if r.OID, err = x.NewID(); err != nil {
			return err
		}
		t.Rules = append(t.Rules, r)
		t.SortRules()
		return nil
	})
}

// mayReturn checks the RETURNING clause of a rule's command. Its rows take the place of the original statement's RETURNING rows,
// so they must have the columns of the relation.
func mayReturn(t *catalog.Table, r *catalog.Rule, list []plan.ResultColumn) error {
	switch {
	case r.When != nil:
		return sqlstate.New(sqlstate.FeatureNotSupported, "RETURNING lists are not supported in conditional rules")
	case !r.Instead:
		return sqlstate.New(sqlstate.FeatureNotSupported, "RETURNING lists are not supported in non-INSTEAD rules")
	}
	i := 0
	for _, c := range t.Live {
		if i == len(list) {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "RETURNING list has too few entries")
		}
		if got := list[i].T; got.OID != c.Type.OID {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "RETURNING list's entry %d has different type from column \"%s\"", i+1, c.Name).
				WithDetail("RETURNING list entry has type %s, but column has type %s.", got.Plain(), c.Type.Plain())
		}
		i++
	}
	if i < len(list) {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "RETURNING list has too many entries")
	}
	return nil
}

func duplicateRule(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "rule %q for relation %q already exists", name, t.Name)
}

// bindRule is like BindKept for a command of a rule, or for its condition, which is an expression. If unqualified is set, the
// columns of old and new need no prefix.
func bindRule(x *change.Txn, pc *bind.Context, rel catalog.Relation, event catalog.TriggerType, part ast.Node, unqualified bool) (*plan.Logical, string, []catalog.Dependency, error) {
	if err := rowsOfRule(event, part); err != nil {
		return nil, "", nil, err
	}
	part = ast.Clone(part)
	command, ok := part.(ast.Statement)
	if !ok {
		command = &ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Pos: ast.NoPos, Targets: []*ast.Target{{Pos: part.Position(), Expr: part.(ast.Expr)}}}}
	}
	in := *pc
	in.Auth.Skip |= bind.Policies
	in.ParamTypes = nil
	l, stored, deps, err := x.BindParts(&in, part, bind.WithRuleRows(&in, command, rel, event, unqualified)...)
	if err == nil && len(l.Params) > 0 {
		err = sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $1")
	}
	return l, stored, deps, err
}

// rowsOfRule returns an error if a rule ON INSERT uses old, or a rule ON DELETE uses new.
func rowsOfRule(event catalog.TriggerType, part ast.Node) (err error) {
	row, command := "", ""
	switch event {
	case catalog.TriggerInsert:
		row, command = "old", "ON INSERT rule cannot use OLD"
	case catalog.TriggerDelete:
		row, command = "new", "ON DELETE rule cannot use NEW"
	}
	ast.EachNode(part, func(n any) {
		var parts []string
		switch n := n.(type) {
		case *ast.ColumnRef:
			parts = n.Parts
		case *ast.Star:
			parts = append(n.Parts, "*")
		}
		if len(parts) == 2 && parts[0] == row && err == nil {
			err = sqlstate.New(sqlstate.InvalidObjectDefinition, "%s", command)
		}
	})
	return err
}

// ChangeRule calls edit for a rule that a statement names.
func ChangeRule(x *change.Txn, on ast.ObjectName, name string, edit func(*catalog.Table, *catalog.Rule) error) error {
	rel, err := x.WrittenRelation(on)
	if err != nil {
		return err
	}
	return x.ChangeWritten(rel.Head().ID, func(t *catalog.Table) error {
		r := t.RuleByName(name)
		if r == nil {
			return table.UndefinedRule(t, name)
		}
		return edit(t, r)
	})
}

// viewRule is the name of the rule that is the query of a view in PostgreSQL. A rule ON SELECT with this name replaces the query
// of a view. Dumps use it to break cycles of dependencies.
const viewRule = "_RETURN"

// createViewRule executes CREATE RULE ... ON SELECT.
func createViewRule(x *change.Txn, stmt *ast.CreateRule, rel catalog.Relation) error {
	refused := func(what string) *sqlstate.Error { return sqlstate.New(sqlstate.FeatureNotSupported, "%s", what) }
	query, ok := (*ast.Select)(nil), false
	if len(stmt.Actions) > 0 {
		query, ok = stmt.Actions[0].(*ast.Select)
	}
	h := rel.Head()
	switch {
	case rel.RelKind() != 'v':
		return sqlstate.New(sqlstate.WrongObjectType, "relation %q cannot have ON SELECT rules", h.Name).
			WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
	case len(stmt.Actions) > 1:
		return refused("multiple actions for rules on SELECT are not implemented")
	case !stmt.Instead || !ok:
		return refused("rules on SELECT must have action INSTEAD SELECT")
	case query.ModifiesData():
		return refused("rules on SELECT must not contain data-modifying statements in WITH")
	case stmt.When != nil:
		return refused("event qualifications are not implemented for rules on SELECT")
	}
	if err := x.RequireOwner(rel); err != nil {
		return err
	}
	q, err := bindQuery(x, query, true, true)
	if err != nil {
		return err
	}
	cols, err := q.columns(nil, true)
	if err != nil {
		return err
	}
	if err := sameColumns(catalog.Written(rel), cols); err != nil {
		return err
	}
	if !stmt.OrReplace {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "%q is already a view", h.Name)
	}
	if stmt.Name != viewRule {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "view rule for %q must be named %q", h.Name, viewRule)
	}
	view := &ast.CreateView{Pos: stmt.Pos, OrReplace: true, Name: ast.ObjectName{Pos: stmt.Pos, Schema: x.Catalog.SchemaName(h.Schema), Name: h.Name}, Query: query}
	for _, c := range rel.Cols() {
		if !c.Dropped && !c.Hidden {
			view.Columns = append(view.Columns, ast.Name{Pos: stmt.Pos, Text: c.Name})
		}
	}
	return Create(x, view)
}

// sameColumns returns an error if the query of a rule ON SELECT does not have the columns of the relation.
func sameColumns(t *catalog.Table, cols []catalog.Column) error {
	invalid := func(format string, args ...any) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "SELECT rule's target "+format, args...)
	}
	i := 0
	for _, c := range t.Live {
		switch {
		case i == len(cols):
			return invalid("list has too few entries")
		case cols[i].Name != c.Name:
			return invalid("entry %d has different column name from column %q", i+1, c.Name).
				WithDetail("SELECT target entry is named %q.", cols[i].Name)
		case cols[i].Type.OID != c.Type.OID:
			return invalid("entry %d has different type from column %q", i+1, c.Name).
				WithDetail("SELECT target entry has type %s, but column has type %s.", cols[i].Type.Plain(), c.Type.Plain())
		}
		i++
	}
	if i < len(cols) {
		return invalid("list has too many entries")
	}
	return nil
}

func errReservedRule(t *catalog.Table) error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "non-view rule for %q must not be named %q", t.Name, viewRule)
}

// RenameRule runs ALTER RULE ... RENAME.
func RenameRule(x *change.Txn, stmt *ast.Rename) error {
	if rel, err := x.WrittenRelation(stmt.Object); err == nil && rel.RelKind() == 'v' {
		switch viewRule {
		case stmt.Old:
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "renaming an ON SELECT rule is not allowed")
		case stmt.New:
			return duplicateRule(catalog.Written(rel), stmt.New)
		}
	}
	return ChangeRule(x, stmt.Object, stmt.Old, func(t *catalog.Table, r *catalog.Rule) error {
		if t.RuleByName(stmt.New) != nil {
			return duplicateRule(t, stmt.New)
		}
		if stmt.New == viewRule {
			return errReservedRule(t)
		}
		r.Name = stmt.New
		t.SortRules()
		return nil
	})
}

// DropRule runs DROP RULE.
func DropRule(x *change.Txn, stmt *ast.Drop) error {
	name := stmt.Names[0].Name
	if rel, err := x.WrittenRelation(stmt.On); err == nil && rel.RelKind() == 'v' && name == viewRule {
		view := x.Describe(rel)
		return change.ErrRequiredBy("rule "+name+" on "+view, view)
	}
	if nothing, err := x.DropsNothing(stmt, func(t *catalog.Table) bool { return t.RuleByName(name) != nil }); nothing || err != nil {
		return err
	}
	return ChangeRule(x, stmt.On, name, func(t *catalog.Table, _ *catalog.Rule) error {
		t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return r.Name == name })
		return nil
	})
}
