package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A statement that changes the members of a publication also writes the publication. Its lock orders these statements, and its
// version tells the next one that the catalog snapshot lacks members.

// createPublication executes CREATE PUBLICATION.
func (x *statement) createPublication(stmt *ast.CreatePublication) error {
	db := x.coll.CurrentDatabase()
	if err := x.require(db, catalog.PrivCreate); err != nil {
		return err
	}
	if stmt.AllTables && !x.superuser() {
		return denied("must be superuser to create FOR ALL TABLES publication")
	}
	if err := x.claimPublication(stmt.Name); err != nil {
		return err
	}
	p := &catalog.Publication{
		Header: catalog.Header{Name: stmt.Name, Database: db.ID, Owner: x.s.UserID()}, AllTables: stmt.AllTables, Actions: catalog.AllActions,
	}
	if err := setPublicationOptions(p, stmt.Options); err != nil {
		return err
	}
	if namesSchemas(stmt.Objects) && !x.superuser() {
		return denied("must be superuser to create FOR TABLES IN SCHEMA publication")
	}
	var err error
	if p.ID, err = x.newID(); err != nil {
		return err
	}
	if err := x.coll.Put(x.ctx, p); err != nil {
		return err
	}
	return x.changePublished(p, "ADD", stmt.Objects)
}

func namesSchemas(objects []ast.PublicationObject) bool {
	return slices.ContainsFunc(objects, func(o ast.PublicationObject) bool { return o.Table == nil })
}

// claimPublication returns an error if there is a publication with the name.
func (x *statement) claimPublication(name string) error {
	taken, err := x.coll.PublicationTaken(x.ctx, name)
	if err == nil && taken != 0 {
		err = sqlstate.New(sqlstate.DuplicateObject, "publication %q already exists", name)
	}
	return err
}

const viaRootOption = "publish_via_partition_root"

func setPublicationOptions(p *catalog.Publication, options []ast.Option) (err error) {
	for i, o := range options {
		if slices.ContainsFunc(options[:i], func(earlier ast.Option) bool { return earlier.Name == o.Name }) {
			return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options").At(int(o.Pos))
		}
		switch o.Name {
		case "publish":
			if o.Value == nil {
				return sqlstate.New(sqlstate.SyntaxError, "publish requires a parameter")
			}
			if p.Actions, err = parseActions(optionText(o.Value)); err != nil {
				return err
			}
		case viaRootOption:
			var ok bool
			if p.ViaRoot, ok = settings.ParseBool(optionText(o.Value)); !ok {
				return sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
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

// alterPublication executes ALTER PUBLICATION with ADD, SET or DROP.
func (x *statement) alterPublication(stmt *ast.AlterPublication) error {
	return x.changePublication(stmt.Name, func(p *catalog.Publication) error {
		if stmt.Options != nil {
			if err := setPublicationOptions(p, stmt.Options); err != nil {
				return err
			}
			return x.checkViaRoot(p)
		}
		kind := "Tables"
		if namesSchemas(stmt.Objects) {
			if kind = "Schemas"; stmt.Action != "DROP" && !x.superuser() {
				return denied("must be superuser to add or set schemas")
			}
		}
		if p.AllTables {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "publication %q is defined as FOR ALL TABLES", p.Name).
				WithDetail("%s cannot be added to or dropped from FOR ALL TABLES publications.", kind)
		}
		return x.changePublished(p, stmt.Action, stmt.Objects)
	})
}

// checkViaRoot returns an error if a partitioned table has a filter or a column list that would have no effect.
func (x *statement) checkViaRoot(p *catalog.Publication) error {
	for _, m := range x.coll.Members(p) {
		t := x.coll.Table(m.Object)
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

// renamePublication executes ALTER PUBLICATION ... RENAME.
func (x *statement) renamePublication(stmt *ast.Rename) error {
	return x.changePublication(stmt.Object.Name, func(p *catalog.Publication) error {
		p.Name = stmt.New
		return x.claimPublication(stmt.New)
	})
}

func (x *statement) changePublication(name string, change func(*catalog.Publication) error) error {
	old, err := x.publication(name)
	if err != nil {
		return err
	}
	if err := x.requireOwner(old); err != nil {
		return err
	}
	d, err := x.lock(old.ID)
	if err != nil {
		return err
	}
	if err := change(d.(*catalog.Publication)); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, d)
}

// publication returns the publication with a name.
func (x *statement) publication(name string) (*catalog.Publication, error) {
	p, err := x.coll.LookupPublication(x.ctx, name)
	if p == nil && err == nil {
		err = catalog.UndefinedPublication(name)
	}
	return p, err
}

// requirePublisher returns an error if a role may not become the owner of a publication.
func (x *statement) requirePublisher(p *catalog.Publication, owner catalog.ID) error {
	if err := x.requireOf(owner, x.coll.CurrentDatabase(), catalog.PrivCreate); err != nil {
		return err
	}
	kind := "ALL TABLES"
	if !p.AllTables {
		if !slices.ContainsFunc(x.coll.Members(p), func(m *catalog.PublicationMember) bool { return m.OfSchema }) {
			return nil
		}
		kind = "TABLES IN SCHEMA"
	}
	if x.coll.IsSuperuser(owner) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to change owner of publication %q", p.Name).
		WithHint("The owner of a FOR %s publication must be a superuser.", kind)
}

// notPublished returns an error if a publication names a table that is to become unlogged.
func (x *statement) notPublished(t *catalog.Table) error {
	for _, p := range x.coll.Publications() {
		if x.coll.Member(p, t.ID) != nil {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot change table %q to unlogged because it is part of a publication", t.Name).
				WithDetail("Unlogged relations cannot be replicated.")
		}
	}
	return nil
}

// describeMember returns the name of a member of a publication for messages.
func (x *statement) describeMember(m *catalog.PublicationMember) string {
	words := []string{"publication"}
	if object := x.coll.ByID(m.Object); object != nil {
		words = append(words, "of", x.describe(object))
	}
	if p := x.coll.ByID(m.Publication); p != nil {
		words = append(words, "in publication", p.Head().Name)
	}
	return strings.Join(words, " ")
}
