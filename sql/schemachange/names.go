package schemachange

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// maxName is the maximum length of an identifier in bytes (PostgreSQL's NAMEDATALEN-1).
const maxName = 63

// checkTablespace returns an error for all tablespaces except the two that every PostgreSQL server has.
func checkTablespace(name string) error {
	switch name {
	case "", "pg_default":
		return nil
	case "pg_global":
		return sqlstate.New(sqlstate.InvalidParameterValue, "only shared relations can be placed in pg_global tablespace")
	}
	return sqlstate.New(sqlstate.UndefinedObject, "tablespace %q does not exist", name)
}

// requireKind returns an error if a relation is not of the kind that a statement names.
func requireKind(rel catalog.Relation, kind ast.ObjectKind) error {
	t, isTable := rel.(*catalog.Table)
	ok, what := true, ""
	switch kind {
	case ast.ObjectTable:
		ok, what = isTable && !t.Materialized(), "a table"
	case ast.ObjectMaterializedView:
		ok, what = isTable && t.Materialized(), "a materialized view"
	case ast.ObjectView:
		_, ok = rel.(*catalog.View)
		what = "a view"
	case ast.ObjectSequence:
		_, ok = rel.(*catalog.Sequence)
		what = "a sequence"
	}
	if !ok {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", rel.Head().Name, what)
	}
	return nil
}

func nameText(n ast.ObjectName) string { return bind.ObjectName(n).String() }

func (x *statement) notice(code sqlstate.Code, format string, args ...any) {
	x.tell("NOTICE", sqlstate.New(code, format, args...))
}

func (x *statement) tell(severity string, e *sqlstate.Error) {
	e.Severity = severity
	x.s.Notice(e)
}

// targetSchema returns the schema for a new object, and prevents the schema from being dropped.
func (x *statement) targetSchema(n ast.ObjectName) (*catalog.Schema, error) {
	if n.Catalog != "" {
		if db := x.coll.CurrentDatabase(); db == nil || db.Name != n.Catalog {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cross-database references are not implemented: %q", nameText(n)).At(int(n.Pos))
		}
	}
	if n.Schema == "pg_temp" {
		return x.tempSchema(n)
	}
	var sc *catalog.Schema
	var err error
	if n.Schema != "" {
		if sc, err = x.coll.Schema(x.ctx, n.Schema); err != nil {
			if e, ok := err.(*sqlstate.Error); ok {
				return nil, e.At(int(n.Pos))
			}
			return nil, err
		}
	} else if sc, err = x.coll.CreationSchema(x.ctx); err != nil {
		return nil, err
	}
	if sc.ID == catalog.SchemaPgCatalog || sc.ID == catalog.SchemaInformationSchema {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to create %q", sc.Name+"."+n.Name).
			WithDetail("System catalog modifications are currently disallowed.")
	}
	if err := x.require(sc, catalog.PrivCreate); err != nil {
		return nil, err
	}
	ok, err := x.coll.LockShared(x.ctx, sc.ID)
	if err == nil && !ok {
		return nil, sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", sc.Name)
	}
	return sc, err
}

// claimName reports whether a new relation may use a name. If the name is taken, the error is 42P07. With ifNotExists, it sends a
// notice instead.
func (x *statement) claimName(schema catalog.ID, name string, ifNotExists bool) (bool, error) {
	id, err := x.coll.NameTaken(x.ctx, schema, name)
	if err != nil || id == 0 {
		return err == nil, err
	}
	what, code := "relation", sqlstate.DuplicateTable
	if t, isType := x.coll.ByID(id).(*catalog.Type); isType && t.Composite == nil {
		what, code = "type", sqlstate.DuplicateObject
	}
	if ifNotExists {
		x.notice(code, "%s %q already exists, skipping", what, name)
		return false, nil
	}
	return false, sqlstate.New(code, "%s %q already exists", what, name)
}

// makeName joins the parts of a generated name. If the name is too long, it truncates the longer one of name1 and name2
// (PostgreSQL's makeObjectName).
func makeName(name1, name2, label string) string {
	over := len(label)
	if label != "" {
		over++
	}
	if name2 != "" {
		over++
	}
	n1, n2 := len(name1), len(name2)
	for n1+n2 > maxName-over {
		if n1 > n2 {
			n1--
		} else {
			n2--
		}
	}
	parts := []string{clip(name1, n1)}
	if name2 != "" {
		parts = append(parts, clip(name2, n2))
	}
	if label != "" {
		parts = append(parts, label)
	}
	return strings.Join(parts, "_")
}

// clip truncates s to at most n bytes without splitting a character.
func clip(s string, n int) string {
	if n >= len(s) {
		return s
	}
	for n > 0 && s[n]&0xC0 == 0x80 {
		n--
	}
	return s[:n]
}

// chooseName returns an unused name for an index, constraint or sequence. taken reports whether the statement itself already uses
// a name for another object.
func (x *statement) chooseName(schema catalog.ID, name1, name2, label string, taken func(string) bool) (string, error) {
	for pass := 0; ; pass++ {
		l := label
		if pass > 0 {
			l += strconv.Itoa(pass)
		}
		name := makeName(name1, name2, l)
		if taken != nil && taken(name) {
			continue
		}
		id, err := x.coll.NameTaken(x.ctx, schema, name)
		if err != nil {
			return "", err
		}
		if id == 0 {
			return name, nil
		}
	}
}

func constraintNamed(t *catalog.Table, name string) bool {
	for i := range t.AllIndexes {
		if i.Name == name && !i.Hidden {
			return true
		}
	}
	return slices.ContainsFunc(t.Checks, func(c catalog.Check) bool { return c.Name == name }) ||
		slices.ContainsFunc(t.ForeignKeys, func(f catalog.ForeignKey) bool { return f.Name == name })
}

func domainCheckNamed(t *catalog.Type, name string) bool {
	return t.Domain != nil && slices.ContainsFunc(t.Domain.Checks, func(k catalog.Check) bool { return k.Name == name })
}

// chooseConstraintName returns a name for a constraint of a table or domain that has no index. No constraint in the schema has it.
func (x *statement) chooseConstraintName(owner catalog.Descriptor, columns, label string) string {
	h := owner.Head()
	has := func(d catalog.Descriptor, name string) bool {
		switch d := d.(type) {
		case *catalog.Table:
			return d.Schema == h.Schema && constraintNamed(d, name)
		case *catalog.Type:
			return d.Schema == h.Schema && domainCheckNamed(d, name)
		}
		return false
	}
	taken := func(name string) bool {
		if has(owner, name) {
			return true
		}
		for d := range x.coll.All {
			// The statement may have dropped a constraint of owner that the catalog and its children still have.
			if has(d, name) && !x.coll.IsOrInherits(d.Head().ID, h.ID) {
				return true
			}
		}
		return false
	}
	name := makeName(h.Name, columns, label)
	for pass := 1; taken(name); pass++ {
		name = makeName(h.Name, columns, label+strconv.Itoa(pass))
	}
	return name
}

// columnNames joins the names of columns for a generated name.
func columnNames(t *catalog.Table, nums []catalog.AttNum) string {
	names := make([]string, len(nums))
	for i, n := range nums {
		names[i] = t.Column(n).Name
	}
	return strings.Join(names, "_")
}

func unsupportedAt(pos ast.Pos, format string, args ...any) error {
	return sqlstate.Unsupported(format, args...).At(int(pos))
}

func params(opts []ast.Option) []catalog.Param {
	var out []catalog.Param
	for _, o := range opts {
		name := o.Name
		if o.Namespace != "" {
			name = o.Namespace + "." + name
		}
		out = append(out, catalog.Param{Name: name, Value: optionText(o.Value)})
	}
	return out
}

// optionText returns the value of an option as text, or "true" if it has no value.
func optionText(v ast.Expr) string {
	switch v := v.(type) {
	case nil:
		return "true"
	case *ast.String:
		return v.Value
	case *ast.Number:
		return v.Text
	case *ast.Bool:
		return strconv.FormatBool(v.Value)
	}
	return ast.Format(v)
}
