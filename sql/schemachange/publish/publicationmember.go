package publish

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// listed is a relation or schema in the list of a statement on a publication, with its column list and filter.
type listed struct {
	object catalog.Descriptor
	*ast.PublicationObject
}

// changePublished adds, sets or drops the tables and schemas of a publication.
func changePublished(x *change.Txn, p *catalog.Publication, action string, objects []ast.PublicationObject) error {
	list, err := resolveListed(x, objects)
	if err != nil {
		return err
	}
	switch action {
	case "DROP":
		return dropPublished(x, p, list)
	case "SET":
		for _, m := range x.Catalog.Members(p) {
			if err := removePublished(x, m); err != nil {
				return err
			}
		}
	}
	if err := checkColumnLists(x, p, list); err != nil {
		return err
	}
	for _, l := range list {
		if err := addPublished(x, p, l); err != nil {
			return err
		}
	}
	return nil
}

// resolveListed returns each object of a list once. A table without ONLY also stands for the tables that inherit from it.
func resolveListed(x *change.Txn, objects []ast.PublicationObject) (list []listed, err error) {
	first := map[catalog.ID]*ast.PublicationObject{}
	for i := range objects {
		o := &objects[i]
		found, err := resolveObject(x, o)
		if err != nil {
			return nil, change.WithoutPosition(err)
		}
		for _, d := range found {
			switch earlier := first[d.Head().ID]; {
			case earlier == nil:
				first[d.Head().ID], list = o, append(list, listed{d, o})
			case earlier == o: // a table can inherit in several ways
			case earlier.Where != nil || o.Where != nil:
				return nil, sqlstate.New(sqlstate.DuplicateObject, "conflicting or redundant WHERE clauses for table %q", d.Head().Name)
			case earlier.Columns != nil || o.Columns != nil:
				return nil, sqlstate.New(sqlstate.DuplicateObject, "conflicting or redundant column lists for table %q", d.Head().Name)
			}
		}
	}
	return list, nil
}

func resolveObject(x *change.Txn, o *ast.PublicationObject) ([]catalog.Descriptor, error) {
	switch {
	case o.Table != nil:
		rel, err := x.Catalog.ResolveRelation(x.Ctx, bind.ObjectName(o.Table.Name))
		found := []catalog.Descriptor{rel}
		if t, ok := rel.(*catalog.Table); ok && !o.Table.Only && !t.Partitioned() {
			for _, id := range x.Descendants(t.ID) {
				if child := x.Catalog.Table(id); child != nil {
					found = append(found, child)
				}
			}
		}
		return found, err
	case o.Schema != "":
		sc, err := x.Catalog.Schema(x.Ctx, o.Schema)
		return []catalog.Descriptor{sc}, err
	}
	path, err := x.Catalog.SearchSchemas(x.Ctx, false)
	if err != nil {
		return nil, err
	}
	if len(path) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidSchemaName, "no schema has been selected for CURRENT_SCHEMA")
	}
	return []catalog.Descriptor{path[0]}, nil
}

// checkColumnLists returns an error if a publication would have both schemas and column lists.
func checkColumnLists(x *change.Txn, p *catalog.Publication, list []listed) error {
	members := x.Catalog.Members(p)
	addsSchema := slices.ContainsFunc(list, func(l listed) bool { return l.Table == nil })
	hasSchema := addsSchema || slices.ContainsFunc(members, func(m *catalog.PublicationMember) bool { return m.OfSchema })
	if i := slices.IndexFunc(list, func(l listed) bool { return l.Columns != nil }); i >= 0 && hasSchema {
		return noColumnList(x, p, list[i].object, "in publications containing FOR TABLES IN SCHEMA elements")
	}
	if addsSchema && slices.ContainsFunc(members, func(m *catalog.PublicationMember) bool { return m.Columns != nil }) {
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot add schema to publication %q", p.Name).
			WithDetail("Schemas cannot be added if any tables that specify a column list are already part of the publication.")
	}
	return nil
}

func noColumnList(x *change.Txn, p *catalog.Publication, rel catalog.Descriptor, where string) error {
	name := x.Catalog.SchemaName(rel.Head().Schema) + "." + rel.Head().Name
	return sqlstate.New(sqlstate.InvalidParameterValue, "cannot use column list for relation %q in publication %q", name, p.Name).
		WithDetail("Column lists cannot be specified %s.", where)
}

func addPublished(x *change.Txn, p *catalog.Publication, l listed) (err error) {
	h := l.object.Head()
	m := &catalog.PublicationMember{Database: p.Database, Publication: p.ID, Object: h.ID, OfSchema: l.Table == nil}
	kind := "schema"
	if !m.OfSchema {
		kind = "relation"
		if err := x.RequireOwner(l.object); err != nil {
			return err
		}
	}
	if x.Catalog.Member(p, h.ID) != nil {
		return sqlstate.New(sqlstate.DuplicateObject, "%s %q is already member of publication %q", kind, h.Name, p.Name)
	}
	t, _ := l.object.(*catalog.Table)
	if t != nil {
		if m.Filter, err = rowFilter(x, p, t, l.Where); err != nil {
			return err
		}
		if l.Columns != nil && t.Partitioned() && !p.ViaRoot {
			return noColumnList(x, p, t, "for partitioned tables when "+viaRootOption+" is false")
		}
	}
	if why := notPublishable(l.object); why != "" {
		return sqlstate.New(sqlstate.InvalidParameterValue, "cannot add %s %q to publication", kind, h.Name).WithDetail("%s", why)
	}
	if t != nil {
		if m.Columns, err = columnList(t, l.Columns); err != nil {
			return err
		}
	}
	return x.PutNew(m)
}

// notPublishable returns the reason why a publication cannot contain a relation or schema, or "" if it can.
func notPublishable(d catalog.Descriptor) string {
	kind := catalog.KindName(d)
	switch d := d.(type) {
	case *catalog.Schema:
		if d.Temporary() {
			return "Temporary schemas cannot be replicated."
		}
		if d.ID != catalog.SchemaPgCatalog && d.ID != catalog.SchemaPgToast {
			return ""
		}
		kind = "system schema"
	case *catalog.Virtual:
		if kind = "system table"; d.RelKind() == 'v' {
			kind = "view"
		}
	case *catalog.Table:
		switch {
		case d.Publishable():
			return ""
		case d.Temporary():
			kind = "temporary table"
		case !d.Materialized():
			kind = "unlogged table"
		}
	}
	return "This operation is not supported for " + kind + "s."
}

// columnList returns the numbers of the published columns, or nil if there is no list.
func columnList(t *catalog.Table, names []ast.Name) (nums []catalog.AttNum, err error) {
	for _, n := range names {
		switch c, _, ok := t.ColumnByName(n.Text); {
		case catalog.SystemColumn(n.Text) != nil:
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "cannot use system column %q in publication column list", n.Text)
		case !ok || c.Hidden:
			return nil, change.ErrNoColumn(n.Text, t.Name)
		case c.Virtual:
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "cannot use virtual generated column %q in publication column list", n.Text)
		case slices.Contains(nums, c.Num):
			return nil, sqlstate.New(sqlstate.DuplicateObject, "duplicate column %q in publication column list", n.Text)
		default:
			nums = append(nums, c.Num)
		}
	}
	slices.Sort(nums)
	return nums, nil
}

// rowFilter returns the stored form of a filter, or nil if e is nil. Streams evaluate filters for transactions of the past, with
// the rights of the consumer. So a filter must depend only on the row, and must not run the code of users.
func rowFilter(x *change.Txn, p *catalog.Publication, t *catalog.Table, e ast.Expr) (*catalog.Expr, error) {
	if e == nil {
		return nil, nil
	}
	if t.Partitioned() && !p.ViaRoot {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "cannot use publication WHERE clause for relation %q", t.Name).
			WithDetail("WHERE clause cannot be used for a partitioned table when %s is false.", viaRootOption)
	}
	if at := change.PositionOfFirst[*ast.Subquery](e); at != int(ast.NoPos) {
		return nil, invalidFilter(at, "Only columns, constants, built-in operators, built-in data types, built-in collations, and immutable built-in functions")
	}
	bound, err := x.BindOver(t, "WHERE", e)
	if sqlstate.CodeOf(err) == sqlstate.InvalidColumnReference && strings.Contains(err.Error(), "system column") {
		return nil, invalidFilter(change.PositionOfFirst[*ast.ColumnRef](e), "System columns")
	}
	if err != nil {
		return nil, err
	}
	cond, err := expr.ToBool(x.Session.EvalContext().Settings, bound[0], "PUBLICATION WHERE")
	if err != nil {
		return nil, err
	}
	stored, uses, err := x.Analyze(t, e, types.Bool)
	if err != nil {
		return nil, err
	}
	if what := forbiddenInFilter(x, cond, uses); what != "" {
		return nil, invalidFilter(int(e.Position()), what)
	}
	return &catalog.Expr{SQL: stored, Columns: change.ColumnsOf(t, cond)}, nil
}

// forbiddenInFilter returns the kind of thing in a condition that filters must not have, or "". uses are its user-defined objects.
func forbiddenInFilter(x *change.Txn, cond expr.Expr, uses []catalog.ID) (what string) {
	const functions = "User-defined or built-in mutable functions"
	for _, id := range uses {
		switch x.Catalog.ByID(id).(type) {
		case *catalog.Operator:
			return "User-defined operators"
		case *catalog.Collation:
			what = "User-defined collations"
		case *catalog.Function:
			what = functions
		}
	}
	expr.Walk(cond, func(e expr.Expr) bool {
		switch t := e.Type(); {
		case what != "" || t == nil:
		case catalog.ID(t.OID) >= catalog.FirstUserID:
			what = "User-defined types"
		case catalog.ID(t.CollationOf()) >= catalog.FirstUserID:
			what = "User-defined collations"
		}
		return what == ""
	})
	if what == "" && expr.Has(cond, expr.Mutable) {
		return functions
	}
	return what
}

func invalidFilter(at int, what string) error {
	verb := "are not allowed"
	if strings.HasPrefix(what, "Only") {
		verb = "are allowed"
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "invalid publication WHERE expression").WithDetail("%s %s.", what, verb).At(at)
}

func dropPublished(x *change.Txn, p *catalog.Publication, list []listed) error {
	for _, l := range list {
		h := l.object.Head()
		m := x.Catalog.Member(p, h.ID)
		switch {
		case l.Columns != nil:
			return sqlstate.New(sqlstate.SyntaxError, "column list must not be specified in ALTER PUBLICATION ... DROP")
		case m == nil && l.Table == nil:
			return sqlstate.New(sqlstate.UndefinedObject, "tables from schema %q are not part of the publication", h.Name)
		case m == nil:
			return sqlstate.New(sqlstate.UndefinedObject, "relation %q is not part of the publication", h.Name)
		case l.Where != nil:
			return sqlstate.New(sqlstate.SyntaxError, "cannot use a WHERE clause when removing a table from a publication")
		}
		if err := removePublished(x, m); err != nil {
			return err
		}
	}
	return nil
}

// removePublished removes a member, unless another transaction has dropped it with its object.
func removePublished(x *change.Txn, m *catalog.PublicationMember) error {
	d, err := x.Catalog.Mutable(x.Ctx, m.ID)
	if d == nil || err != nil {
		return err
	}
	return x.Catalog.Remove(x.Ctx, d)
}
