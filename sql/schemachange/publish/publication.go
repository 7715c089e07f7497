package publish

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A statement that changes the members of a publication also writes the publication. Its lock orders these statements, and its
// version tells the next one that the catalog snapshot lacks members.

// CreatePublication executes CREATE PUBLICATION.
func CreatePublication(x *change.Txn, stmt *ast.CreatePublication) error {
	db := x.Catalog.CurrentDatabase()
	if err := x.Require(db, catalog.PrivCreate); err != nil {
		return err
	}
	if stmt.AllTables && !x.Superuser() {
		return change.Denied("must be superuser to create FOR ALL TABLES publication")
	}
	if err := x.ClaimInDatabase(catalog.ClassPublication, "publication", stmt.Name); err != nil {
		return err
	}
	p := &catalog.Publication{
		Name: stmt.Name, Database: db.ID, Owner: x.Session.UserID(), AllTables: stmt.AllTables, Actions: catalog.AllActions,
	}
	if err := setPublicationOptions(x, p, stmt.Options); err != nil {
		return err
	}
	if namesSchemas(stmt.Objects) && !x.Superuser() {
		return change.Denied("must be superuser to create FOR TABLES IN SCHEMA publication")
	}
	if err := x.PutNew(p); err != nil {
		return err
	}
	return changePublished(x, p, "ADD", stmt.Objects)
}

func namesSchemas(objects []ast.PublicationObject) bool {
	return slices.ContainsFunc(objects, func(o ast.PublicationObject) bool { return o.Table == nil })
}

const viaRootOption = "publish_via_partition_root"

func setPublicationOptions(x *change.Txn, p *catalog.Publication, options []ast.Option) (err error) {
	for i, o := range options {
		if slices.ContainsFunc(options[:i], func(earlier ast.Option) bool { return earlier.Name == o.Name }) {
			return change.ErrRedundantOptions().At(int(o.Pos))
		}
		switch o.Name {
		case "publish":
			if o.Value == nil {
				return sqlstate.New(sqlstate.SyntaxError, "publish requires a parameter")
			}
			if p.Actions, err = parseActions(change.OptionText(o.Value)); err != nil {
				return err
			}
		case viaRootOption:
			var ok bool
			if p.ViaRoot, ok = settings.ParseBool(change.OptionText(o.Value)); !ok {
				return sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
			}
		case "publish_generated_columns":
			value := ""
			if o.Value != nil {
				value = change.OptionText(o.Value)
			}
			if p.Generated = strings.EqualFold(value, "stored"); !p.Generated && !strings.EqualFold(value, "none") {
				return sqlstate.New(sqlstate.SyntaxError, "invalid value for publication parameter %q: %q", o.Name, value).
					WithDetail(`Valid values are "none" and "stored".`)
			}
		default:
			return sqlstate.New(sqlstate.SyntaxError, "unrecognized publication parameter: %q", o.Name)
		}
	}
	return nil
}

var actionNames = map[string]catalog.Actions{
	"insert": catalog.ActionInsert, "update": catalog.ActionUpdate, "delete": catalog.ActionDelete, "truncate": catalog.ActionTruncate,
}

// parseActions parses the option publish.
func parseActions(list string) (all catalog.Actions, err error) {
	names, ok := settings.SplitNames(list)
	if !ok {
		return 0, sqlstate.New(sqlstate.SyntaxError, "invalid list syntax in parameter \"publish\"")
	}
	for _, name := range names {
		if actionNames[name] == 0 {
			return 0, sqlstate.New(sqlstate.SyntaxError, "unrecognized value for publication option \"publish\": %q", name)
		}
		all |= actionNames[name]
	}
	return all, nil
}

// AlterPublication executes ALTER PUBLICATION with ADD, SET or DROP.
func AlterPublication(x *change.Txn, stmt *ast.AlterPublication) error {
	return changePublication(x, stmt.Name, func(p *catalog.Publication) error {
		if stmt.Options != nil {
			if err := setPublicationOptions(x, p, stmt.Options); err != nil {
				return err
			}
			return checkViaRoot(x, p)
		}
		kind := "Tables"
		if namesSchemas(stmt.Objects) {
			if kind = "Schemas"; stmt.Action != "DROP" && !x.Superuser() {
				return change.Denied("must be superuser to add or set schemas")
			}
		}
		if p.AllTables {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "publication %q is defined as FOR ALL TABLES", p.Name).
				WithDetail("%s cannot be added to or dropped from FOR ALL TABLES publications.", kind)
		}
		return changePublished(x, p, stmt.Action, stmt.Objects)
	})
}

// checkViaRoot returns an error if a partitioned table has a filter or a column list that would have no effect.
func checkViaRoot(x *change.Txn, p *catalog.Publication) error {
	for _, m := range x.Catalog.Members(p) {
		t := x.Catalog.Table(m.Object)
		if p.ViaRoot || t == nil || !t.Partitioned() || m.Filter == nil && m.Columns == nil {
			continue
		}
		what := "WHERE clause"
		if m.Filter == nil {
			what = "column list"
		}
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot set parameter %q to false for publication %q", viaRootOption, p.Name).
			WithDetail("The publication contains a %s for partitioned table %q, which is not allowed when %q is false.", what, t.Name, viaRootOption)
	}
	return nil
}

// RenamePublication executes ALTER PUBLICATION ... RENAME.
func RenamePublication(x *change.Txn, stmt *ast.Rename) error {
	return changePublication(x, stmt.Object.Name, func(p *catalog.Publication) error {
		p.Name = stmt.New
		return x.ClaimInDatabase(catalog.ClassPublication, "publication", stmt.New)
	})
}

func changePublication(x *change.Txn, name string, edit func(*catalog.Publication) error) error {
	old, err := Publication(x, name)
	if err != nil {
		return err
	}
	return change.EditOwned(x, old, edit)
}

// Publication returns the publication with a name.
func Publication(x *change.Txn, name string) (*catalog.Publication, error) {
	p, err := x.Catalog.LookupPublication(x.Ctx, name)
	if p == nil && err == nil {
		err = catalog.UndefinedPublication(name)
	}
	return p, err
}

// NotPublished returns an error if a publication names a table that is to become unlogged.
func NotPublished(x *change.Txn, t *catalog.Table) error {
	for _, p := range x.Catalog.Publications() {
		if x.Catalog.Member(p, t.ID) != nil {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot change table %q to unlogged because it is part of a publication", t.Name).
				WithDetail("Unlogged relations cannot be replicated.")
		}
	}
	return nil
}
