package table

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// TriggerEvents maps the events of CREATE TRIGGER and CREATE RULE to their stored form.
var TriggerEvents = map[string]catalog.TriggerType{"insert": catalog.TriggerInsert, "update": catalog.TriggerUpdate, "delete": catalog.TriggerDelete,
	"truncate": catalog.TriggerTruncate}

// CreateTrigger executes CREATE TRIGGER.
func CreateTrigger(x *change.Txn, stmt *ast.CreateTrigger) error {
	g := catalog.Trigger{Name: stmt.Name, Args: stmt.Args}
	if stmt.Before {
		g.Type |= catalog.TriggerBefore
	}
	if stmt.Instead {
		g.Type |= catalog.TriggerInstead
	}
	if stmt.Constraint != nil && stmt.OrReplace {
		return sqlstate.New(sqlstate.FeatureNotSupported, "CREATE OR REPLACE CONSTRAINT TRIGGER is not supported").At(int(stmt.Pos))
	}
	if stmt.Row {
		g.Type |= catalog.TriggerRow
	}
	for _, e := range stmt.Events {
		g.Type |= TriggerEvents[e]
	}
	old, err := triggerTable(x, stmt.Table, g.Type)
	if err != nil {
		return err
	}
	if err := possibleTrigger(stmt, g.Type); err != nil {
		return err
	}
	if err := transitionTables(x, stmt, old, &g); err != nil {
		return err
	}
	for _, name := range stmt.Columns {
		c, _, ok := old.ColumnByName(name)
		if !ok {
			return change.ErrNoColumn(name, old.Name)
		}
		if slices.Contains(g.Columns, c.Num) {
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", name)
		}
		g.Columns = append(g.Columns, c.Num)
	}
	if stmt.When != nil {
		if g.When, err = triggerCondition(x, old, g.Type, stmt.When); err != nil {
			return err
		}
	}
	if g.Function, err = triggerFunction(x, stmt.Function); err != nil {
		return err
	}
	if g.Constraint, err = triggerConstraint(x, stmt); err != nil {
		return err
	}
	x = x.AtLevel(change.ShareRowExclusiveLock)
	if err := x.ChangeWritten(old.ID, func(t *catalog.Table) error {
		if there := t.TriggerByName(g.Name); there != nil {
			if !stmt.OrReplace {
				return duplicateTrigger(t, g.Name)
			}
			if there.Parent != 0 {
				return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q is an internal or a child trigger", g.Name, t.Name)
			}
			if there.Constraint != nil {
				return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q is a constraint trigger", g.Name, t.Name)
			}
			g.OID, g.Comment = there.OID, there.Comment
			*there = g
			return nil
		}
		if g.OID, err = x.NewID(); err != nil {
			return err
		}
		t.Triggers = append(t.Triggers, g)
		t.SortTriggers()
		return nil
	}); err != nil || !old.Partitioned() {
		return err
	}
	if err := dropTriggerPartsOf(x, old.ID, g.OID); err != nil { // the parts of the trigger that is replaced
		return err
	}
	return passDownAs(x, old, func(d catalog.Descriptor) error { return x.Require(d, catalog.PrivTrigger) }, stmt.OrReplace)
}

// triggerConstraint returns the constraint properties of CREATE CONSTRAINT TRIGGER, or nil for other triggers.
func triggerConstraint(x *change.Txn, stmt *ast.CreateTrigger) (*catalog.TriggerConstraint, error) {
	if stmt.Constraint == nil {
		return nil, nil
	}
	k := &catalog.TriggerConstraint{Deferrable: stmt.Constraint.Deferrable, Deferred: stmt.Constraint.Deferred}
	if !stmt.From.IsZero() {
		rel, err := x.Relation(stmt.From)
		if err != nil {
			return nil, err
		}
		k.From = rel.Head().ID
	}
	var err error
	k.OID, err = x.NewID()
	return k, err
}

// transitionTables sets the names of the transition tables in REFERENCING.
func transitionTables(x *change.Txn, stmt *ast.CreateTrigger, t *catalog.Table, g *catalog.Trigger) error {
	_, view := x.Catalog.ByID(t.ID).(*catalog.View)
	for _, n := range stmt.Referencing {
		refuse := func(format string, args ...any) error {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, format, args...)
		}
		what, other, name, event := "OLD TABLE", "DELETE", &g.OldTable, catalog.TriggerDelete
		if n.New {
			what, other, name, event = "NEW TABLE", "INSERT", &g.NewTable, catalog.TriggerInsert
		}
		switch {
		case !n.Table:
			return sqlstate.New(sqlstate.FeatureNotSupported, "ROW variable naming in the REFERENCING clause is not supported").
				WithHint("Use OLD TABLE or NEW TABLE for naming transition tables.")
		case g.Type&catalog.TriggerRow != 0 && t.Partitioned():
			return sqlstate.New(sqlstate.FeatureNotSupported, "%q is a partitioned table", t.Name).
				WithDetail("ROW triggers with transition tables are not supported on partitioned tables.")
		case g.Type&catalog.TriggerRow != 0 && t.Parent != 0:
			return sqlstate.New(sqlstate.FeatureNotSupported, "ROW triggers with transition tables are not supported on partitions")
		case g.Type&catalog.TriggerRow != 0 && len(t.InheritsFrom) > 0:
			return sqlstate.New(sqlstate.FeatureNotSupported, "ROW triggers with transition tables are not supported on inheritance children")
		case view:
			return sqlstate.New(sqlstate.WrongObjectType, "%q is a view", t.Name).WithDetail("Triggers on views cannot have transition tables.")
		case g.Type&(catalog.TriggerBefore|catalog.TriggerInstead) != 0:
			return refuse("transition table name can only be specified for an AFTER trigger")
		case g.Type&catalog.TriggerTruncate != 0:
			return sqlstate.New(sqlstate.FeatureNotSupported, "TRUNCATE triggers with transition tables are not supported")
		case len(stmt.Events) > 1:
			return sqlstate.New(sqlstate.FeatureNotSupported, "transition tables cannot be specified for triggers with more than one event")
		case len(stmt.Columns) > 0:
			return sqlstate.New(sqlstate.FeatureNotSupported, "transition tables cannot be specified for triggers with column lists")
		case g.Type&(event|catalog.TriggerUpdate) == 0:
			if n.New {
				return refuse("%s can only be specified for an %s or UPDATE trigger", what, other)
			}
			return refuse("%s can only be specified for a %s or UPDATE trigger", what, other)
		case *name != "":
			return refuse("%s cannot be specified multiple times", what)
		}
		*name = n.Name
	}
	if g.OldTable != "" && g.OldTable == g.NewTable {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "OLD TABLE name and NEW TABLE name cannot be the same")
	}
	return nil
}

// possibleTrigger returns an error if no kind of relation supports such a trigger.
func possibleTrigger(stmt *ast.CreateTrigger, when catalog.TriggerType) error {
	switch {
	case when&catalog.TriggerRow != 0 && when&catalog.TriggerTruncate != 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "TRUNCATE FOR EACH ROW triggers are not supported")
	case !stmt.Instead:
	case !stmt.Row:
		return sqlstate.New(sqlstate.FeatureNotSupported, "INSTEAD OF triggers must be FOR EACH ROW")
	case stmt.When != nil:
		return sqlstate.New(sqlstate.FeatureNotSupported, "INSTEAD OF triggers cannot have WHEN conditions")
	case len(stmt.Columns) > 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "INSTEAD OF triggers cannot have column lists")
	}
	return nil
}

func duplicateTrigger(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q already exists", name, t.Name)
}

// triggerTable resolves the table or view of a trigger.
func triggerTable(x *change.Txn, name ast.ObjectName, when catalog.TriggerType) (*catalog.Table, error) {
	rel, err := x.Relation(name)
	if err != nil {
		return nil, err
	}
	if rel.DescKind() == catalog.KindVirtual {
		return nil, change.ErrSystemCatalog(rel.Head().Name)
	}
	t := catalog.Written(rel)
	if t == nil || t.Materialized() {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "relation %q cannot have triggers", rel.Head().Name).
			WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
	}
	_, view := rel.(*catalog.View)
	switch {
	case !view && when&catalog.TriggerInstead != 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is a table", t.Name).WithDetail("Tables cannot have INSTEAD OF triggers.")
	case view && when&catalog.TriggerInstead == 0 && when&catalog.TriggerRow != 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is a view", t.Name).WithDetail("Views cannot have row-level BEFORE or AFTER triggers.")
	case view && when&catalog.TriggerTruncate != 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is a view", t.Name).WithDetail("Views cannot have TRUNCATE triggers.")
	}
	if err := x.Require(rel, catalog.PrivTrigger); err != nil {
		return nil, err
	}
	return t, nil
}

// triggerFunction returns the ID of a trigger's function, which has no parameters.
func triggerFunction(x *change.Txn, name ast.ObjectName) (catalog.ID, error) {
	if f := catalog.TriggerFunction(name.Schema, name.Name); f != nil {
		return f.ID, nil
	}
	found, err := x.Catalog.Functions(x.Ctx, name.Schema, name.Name)
	if err != nil {
		return 0, err
	}
	for _, f := range found {
		if len(f.Inputs()) > 0 {
			continue
		}
		if f.Result.OID != types.OIDTrigger {
			return 0, sqlstate.New(sqlstate.InvalidObjectDefinition, "function %s must return type trigger", change.NameText(name))
		}
		if !x.Holds(f, catalog.PrivExecute) {
			return 0, catalog.PermissionDenied(f)
		}
		return f.ID, nil
	}
	return 0, sqlstate.New(sqlstate.UndefinedFunction, "function %s() does not exist", change.NameText(name))
}

// bindTrigger is like BindKept for the query that computes the condition of a trigger on t. The dependencies do not include t.
func bindTrigger(x *change.Txn, pc *bind.Context, t *catalog.Table, query ast.Statement) (*plan.Logical, string, []catalog.Dependency, error) {
	in, row := *pc, catalog.RowType(t)
	in.Auth.Skip |= bind.Privileges
	in.Routine, in.ParamTypes = bind.TriggerScope(row)
	l, stored, deps, err := x.BindKept(&in, query)
	return l, stored, slices.DeleteFunc(deps, func(d catalog.Dependency) bool { return d.ID == t.ID }), err
}

// triggerCondition binds a WHEN condition over the records old and new, and returns its stored form.
func triggerCondition(x *change.Txn, t *catalog.Table, when catalog.TriggerType, cond ast.Expr) (*catalog.Expr, error) {
	st := &ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Pos: ast.NoPos, Targets: []*ast.Target{{Pos: ast.NoPos, Expr: cond}}}}
	l, text, deps, err := bindTrigger(x, x.Session.PlanContext(), t, st)
	if err != nil {
		return nil, err
	}
	if got := l.Result[0].T; got.OID != types.OIDBool {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "argument of WHEN must be type boolean, not type %s", got.Plain())
	}
	k := &catalog.Expr{SQL: text, DependsOn: deps}
	for n, what := range []string{"NEW", "OLD"} {
		event := []catalog.TriggerType{catalog.TriggerDelete, catalog.TriggerInsert}[n]
		columns, uses, whole := recordColumns(t, l, n+1)
		_, system, _ := recordColumns(t, l, n+3)
		uses = uses || system
		if n == 0 && when&catalog.TriggerBefore != 0 {
			for _, c := range catalog.SystemColumns {
				if at := placeOf(cond, "new", c.Name); system && at != int(ast.NoPos) {
					return nil, sqlstate.New(sqlstate.FeatureNotSupported, "BEFORE trigger's WHEN condition cannot reference NEW system columns").At(at)
				}
			}
			e := sqlstate.New(sqlstate.InvalidObjectDefinition, "BEFORE trigger's WHEN condition cannot reference NEW generated columns")
			for _, c := range t.Live {
				if c.Generated != nil && slices.Contains(columns, c.Num) {
					return nil, e.At(placeOf(cond, "new", c.Name)).WithDetail("Column %q is a generated column.", c.Name)
				}
				if c.Generated != nil && whole {
					return nil, e.At(placeOf(cond, "new", "")).WithDetail("A whole-row reference is used and the table contains generated columns.")
				}
			}
		}
		switch {
		case uses && when&catalog.TriggerRow == 0:
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "statement trigger's WHEN condition cannot reference column values").At(firstRecord(cond))
		case uses && when&event != 0:
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "%s trigger's WHEN condition cannot reference %s values", []string{"DELETE", "INSERT"}[n], what)
		}
		k.Columns = append(k.Columns, columns...)
	}
	return k, nil
}

// placeOf returns the position of a reference to a column of a record in a condition, or to the whole record if column is empty.
func placeOf(cond ast.Expr, record, column string) int {
	at := ast.NoPos
	ast.EachNode(cond, func(n any) {
		switch n := n.(type) {
		case *ast.ColumnRef:
			if at == ast.NoPos && n.Parts[0] == record && n.Parts[len(n.Parts)-1] == cmp.Or(column, record) {
				at = n.Pos
			}
		case *ast.Star:
			if at == ast.NoPos && column == "" {
				at = n.Pos
			}
		}
	})
	return int(at)
}

// firstRecord returns the position of the first reference to a record in a condition.
func firstRecord(cond ast.Expr) int { return int(change.PositionOfFirst[*ast.ColumnRef](cond)) }

// recordColumns returns the columns of t that a condition uses in the record with parameter number n. It also reports whether the
// condition uses the record at all, and whether it uses the record as a whole.
func recordColumns(t *catalog.Table, l *plan.Logical, n int) (columns []catalog.AttNum, uses, whole bool) {
	isRecord := func(e expr.Expr) bool {
		p, ok := e.(*expr.Param)
		return ok && p.N == n
	}
	plan.EachExpr(l.Root, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if f, ok := e.(*expr.FieldSelect); ok && isRecord(f.Arg) {
				if c, _, ok := t.ColumnByName(f.Name); ok {
					columns = append(columns, c.Num)
				}
				uses = true
				return false
			}
			if isRecord(e) {
				uses, whole = true, true
			}
			return true
		})
	})
	return columns, uses, whole
}

// triggerNeeds reports whether a trigger depends on a column of its table.
func triggerNeeds(g *catalog.Trigger, num catalog.AttNum) bool {
	return slices.Contains(g.Columns, num) || g.When != nil && slices.Contains(g.When.Columns, num)
}

// ChangeTrigger calls edit for a trigger that a statement names.
func ChangeTrigger(x *change.Txn, table ast.ObjectName, name string, edit func(*catalog.Table, *catalog.Trigger) error) error {
	rel, err := x.WrittenRelation(table)
	if err != nil {
		return err
	}
	return x.ChangeWritten(rel.Head().ID, func(t *catalog.Table) error {
		g := t.TriggerByName(name)
		if g == nil {
			return undefinedTrigger(t, name)
		}
		return edit(t, g)
	})
}

func undefinedTrigger(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "trigger %q for table %q does not exist", name, t.Name)
}

// RenameTrigger runs ALTER TRIGGER ... RENAME.
func RenameTrigger(x *change.Txn, stmt *ast.Rename) error {
	var of, renamed catalog.ID
	if err := ChangeTrigger(x, stmt.Object, stmt.Old, func(t *catalog.Table, g *catalog.Trigger) error {
		if g.Parent != 0 {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot rename trigger %q on table %q", g.Name, t.Name).
				WithHint("Rename the trigger on the partitioned table %q instead.", x.Catalog.Table(t.Parent).Name)
		}
		of, renamed = t.ID, g.OID
		return nameTrigger(t, g, stmt.New)
	}); err != nil {
		return err
	}
	return editTriggerParts(x, of, renamed, func(t *catalog.Table, g *catalog.Trigger) error { return nameTrigger(t, g, stmt.New) })
}

func nameTrigger(t *catalog.Table, g *catalog.Trigger, name string) error {
	if t.TriggerByName(name) != nil {
		return duplicateTrigger(t, name)
	}
	g.Name = name
	t.SortTriggers()
	return nil
}

// DropTrigger runs DROP TRIGGER.
func DropTrigger(x *change.Txn, stmt *ast.Drop) error {
	name := stmt.Names[0].Name
	if nothing, err := x.DropsNothing(stmt, func(t *catalog.Table) bool { return t.TriggerByName(name) != nil }); nothing || err != nil {
		return err
	}
	var gone, of catalog.ID
	if err := ChangeTrigger(x, stmt.On, name, func(t *catalog.Table, g *catalog.Trigger) error {
		if g.Parent != 0 {
			on := "trigger " + name + " on table "
			return change.ErrRequiredBy(on+t.Name, on+x.Catalog.Table(t.Parent).Name)
		}
		gone, of = g.OID, t.ID
		t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.Name == name })
		return nil
	}); err != nil {
		return err
	}
	return dropTriggerPartsOf(x, of, gone)
}
