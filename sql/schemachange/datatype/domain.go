package datatype

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CreateDomain runs CREATE DOMAIN.
func CreateDomain(x *change.Txn, stmt *ast.CreateDomain) error {
	t, err := newType(x, stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	base, err := x.UsableType(stmt.Type)
	if err != nil {
		return err
	}
	if base.Kind == 'p' {
		return sqlstate.New(sqlstate.DatatypeMismatch, "%q is not a valid base type for a domain", base.Name).At(int(stmt.Type.Pos))
	}
	collation, err := bind.Collation(x.Ctx, x.Catalog, stmt.Collation, base)
	if sqlstate.CodeOf(err) == sqlstate.DatatypeMismatch {
		return sqlstate.From(change.WithoutPosition(err)).At(int(stmt.Type.Pos))
	} else if err != nil {
		return change.WithoutPosition(err)
	}
	t.Domain = &catalog.Domain{Base: base, Collation: collation}
	d := t.Domain
	if below, ok := x.Catalog.ByID(catalog.ID(base.OID)).(*catalog.Type); ok && below.Domain != nil && below.Domain.Default != nil {
		inherited := *below.Domain.Default
		d.Default = &inherited
	}
	var null, hasDefault bool
	for _, k := range stmt.Constraints {
		switch k.Kind {
		case ast.ConstraintNull, ast.ConstraintNotNull:
			switch {
			case k.Kind == ast.ConstraintNull && d.NotNull, k.Kind == ast.ConstraintNotNull && null:
				return sqlstate.New(sqlstate.SyntaxError, "conflicting NULL/NOT NULL constraints").At(int(k.Pos))
			case k.Kind == ast.ConstraintNull:
				null = true
			case d.NotNull:
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "redundant NOT NULL constraint definition").At(int(k.Pos))
			case k.NoInherit:
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "not-null constraints for domains cannot be marked NO INHERIT").At(int(k.Pos))
			default:
				if err := addDomainNotNull(x, t, k.Name); err != nil {
					return err
				}
			}
		case ast.ConstraintDefault:
			if hasDefault {
				return sqlstate.New(sqlstate.SyntaxError, "multiple default expressions").At(int(k.Pos))
			}
			hasDefault = true
			if err := setDomainDefault(x, t, k.Expr); err != nil {
				return err
			}
		case ast.ConstraintCheck:
			if k.NoInherit {
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "check constraints for domains cannot be marked NO INHERIT").At(int(k.Pos))
			}
			if _, err := addDomainCheck(x, t, k.Name, k.Expr, false); err != nil {
				return change.WithoutPosition(err)
			}
		default:
			what := map[ast.ConstraintKind]string{ast.ConstraintUnique: "unique", ast.ConstraintPrimaryKey: "primary key",
				ast.ConstraintForeignKey: "foreign key", ast.ConstraintExclude: "exclusion"}[k.Kind]
			if what == "" {
				return sqlstate.New(sqlstate.FeatureNotSupported, "specifying GENERATED not supported for domains").At(int(k.Pos))
			}
			return sqlstate.New(sqlstate.SyntaxError, "%s constraints not possible for domains", what).At(int(k.Pos))
		}
	}
	return x.Catalog.Put(x.Ctx, t)
}

// setDomainDefault sets the DEFAULT of a domain to e. A nil e removes it.
func setDomainDefault(x *change.Txn, t *catalog.Type, e ast.Expr) error {
	if _, isNull := e.(*ast.Null); e == nil || isNull {
		t.Domain.Default = nil
		return nil
	}
	// Check the default like that of a column with the base type.
	col := catalog.Column{Name: t.Name, Type: t.Domain.Base.Basic(), DefaultOID: 1}
	if err := x.SetDefault(&col, e); err != nil {
		if invalid, ok := err.(*sqlstate.Error); ok && invalid.Code == sqlstate.InvalidTextRepresentation {
			return change.WithoutPosition(invalid).(*sqlstate.Error).At(int(e.Position()))
		}
		return err
	}
	t.Domain.Default = col.Default
	return nil
}

// domainConstraintName returns the name of a new constraint of a domain. If name is empty, the result ends with label.
func domainConstraintName(x *change.Txn, t *catalog.Type, name, label string) (string, error) {
	if name == "" {
		return x.ChooseConstraintName(t, "", label), nil
	}
	if change.DomainConstraintNamed(t, name) {
		return "", sqlstate.New(sqlstate.DuplicateObject, "constraint %q for domain %q already exists", name, t.Name)
	}
	return name, nil
}

// addDomainNotNull adds a NOT NULL constraint to a domain that has none.
func addDomainNotNull(x *change.Txn, t *catalog.Type, name string) (err error) {
	d := t.Domain
	if d.Required.Name, err = domainConstraintName(x, t, name, "not_null"); err != nil {
		return err
	}
	d.NotNull = true
	return x.NewIDs(&d.Required.OID)
}

// setDomainNotNull is like addDomainNotNull for an existing domain. It does nothing if the domain has such a constraint.
func setDomainNotNull(x *change.Txn, t *catalog.Type, name string) error {
	if t.Domain.NotNull {
		return nil
	}
	if err := addDomainNotNull(x, t, name); err != nil {
		return err
	}
	return validateDomain(x, t, func(row types.Row) (string, error) {
		if row[0].IsNull() {
			return "contains null values", nil
		}
		return "", nil
	})
}

// addDomainCheck adds a CHECK constraint to a domain. It returns the stored condition.
func addDomainCheck(x *change.Txn, t *catalog.Type, name string, e ast.Expr, notValid bool) (*catalog.Expr, error) {
	d := t.Domain
	name, err := domainConstraintName(x, t, name, "check")
	if err != nil {
		return nil, err
	}
	pc := *x.Session.PlanContext()
	pc.Auth.Skip |= bind.Privileges | bind.MayExecute
	pc.ParamTypes, pc.Purpose = nil, bind.Check
	if _, err := bind.BindDomainCheck(x.Ctx, &pc, d.Base, e); err != nil {
		return nil, err
	}
	stored, uses, err := x.Analyze(t.ValueRow(), e, types.Bool)
	if err != nil {
		return nil, err
	}
	oid, err := x.NewID()
	if err != nil {
		return nil, err
	}
	cond := catalog.Expr{SQL: stored, DependsOn: change.DependOnAll(x.NamedIn(nil, stored), uses)}
	d.Checks = append(d.Checks, catalog.Check{Name: name, OID: oid, NotValid: notValid, Expr: cond})
	slices.SortFunc(d.Checks, func(a, b catalog.Check) int { return cmp.Compare(a.Name, b.Name) })
	return &cond, nil
}

// MutableDomain returns a domain for modification.
func MutableDomain(x *change.Txn, n ast.ObjectName) (*catalog.Type, error) {
	name := bind.ObjectName(n)
	typ, err := x.Catalog.LookupType(x.Ctx, name)
	if err != nil {
		return nil, err
	}
	if typ == nil {
		if types.ByName(name.Name) != nil && change.MayBeBuiltin(name.Schema) {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a domain", types.FormatType(types.ByName(name.Name), -1, false))
		}
		return nil, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", name.String())
	}
	if !typ.IsDomain() {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a domain", typ.Plain())
	}
	if typ.Definition != nil {
		return nil, sqlstate.Unsupported("a change of domain %s of extension %s", typ.Plain(), types.OfExtension(typ))
	}
	if old := x.Catalog.ByID(catalog.ID(typ.OID)); old != nil {
		if err := x.RequireOwner(old); err != nil {
			return nil, err
		}
	}
	d, err := x.Mutable(catalog.ID(typ.OID))
	if err != nil {
		return nil, err
	}
	return d.(*catalog.Type), x.RequireOwner(d)
}

// AlterDomain runs ALTER DOMAIN.
func AlterDomain(x *change.Txn, stmt *ast.AlterDomain) error {
	t, err := MutableDomain(x, stmt.Name)
	if err != nil {
		return err
	}
	d, act := t.Domain, stmt.Action
	find := func() int {
		return slices.IndexFunc(d.Checks, func(k catalog.Check) bool { return k.Name == act.Name })
	}
	missing := func() *sqlstate.Error {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of domain %q does not exist", act.Name, t.Name)
	}
	switch act.Kind {
	case ast.AlterColumnSetDefault:
		err = setDomainDefault(x, t, act.Expr)
	case ast.AlterColumnDropDefault:
		d.Default = nil
	case ast.AlterColumnSetNotNull:
		err = setDomainNotNull(x, t, "")
	case ast.AlterColumnDropNotNull:
		d.NotNull, d.Required = false, catalog.NotNullConstraint{}
	case ast.AddConstraint:
		k := act.Table
		if k.Kind == ast.ConstraintNotNull {
			err = setDomainNotNull(x, t, k.Name)
			break
		}
		var cond *catalog.Expr
		if cond, err = addDomainCheck(x, t, k.Name, k.Expr, k.NotValid); err == nil && !k.NotValid {
			err = validateDomainCheck(x, t, cond)
		}
	case ast.ValidateConstraint:
		if d.Required.Name == act.Name {
			return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of domain %q is not a check constraint", act.Name, t.Name)
		}
		i := find()
		if i < 0 {
			return missing()
		}
		if !d.Checks[i].NotValid {
			return nil
		}
		d.Checks[i].NotValid = false
		err = validateDomainCheck(x, t, &d.Checks[i].Expr)
	case ast.DropConstraint:
		if d.Required.Name == act.Name {
			d.NotNull, d.Required = false, catalog.NotNullConstraint{}
			break
		}
		i := find()
		if i < 0 {
			return x.IfExists(act.IfExists, missing())
		}
		d.Checks = slices.Delete(d.Checks, i, i+1)
	default:
		return change.UnsupportedAt(act.Pos, "this ALTER DOMAIN action")
	}
	if err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, t)
}

// RenameDomainConstraint runs ALTER DOMAIN ... RENAME CONSTRAINT.
func RenameDomainConstraint(x *change.Txn, stmt *ast.Rename) error {
	t, err := MutableDomain(x, stmt.Object)
	if err != nil {
		return err
	}
	checks := t.Domain.Checks
	if !change.DomainConstraintNamed(t, stmt.Old) {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for domain %s does not exist", stmt.Old, t.Name)
	}
	if change.DomainConstraintNamed(t, stmt.New) {
		return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for domain %s already exists", stmt.New, t.Name)
	}
	if i := slices.IndexFunc(checks, func(k catalog.Check) bool { return k.Name == stmt.Old }); i >= 0 {
		checks[i].Name = stmt.New
	} else {
		t.Domain.Required.Name = stmt.New
	}
	slices.SortFunc(checks, func(a, b catalog.Check) int { return cmp.Compare(a.Name, b.Name) })
	return x.Catalog.Put(x.Ctx, t)
}

// domainCondition binds a stored CHECK constraint of a domain.
func domainCondition(x *change.Txn, t *catalog.Type, k *catalog.Expr) (expr.Expr, error) {
	pc := *x.Session.PlanContext()
	pc.Auth.Skip |= bind.Privileges
	pc.ParamTypes = nil
	e, err := x.StoredTree(t.ValueRow(), k)
	if err != nil {
		return nil, err
	}
	return bind.BindDomainCheck(x.Ctx, &pc, t.Domain.Base, e)
}

func validateDomainCheck(x *change.Txn, t *catalog.Type, k *catalog.Expr) error {
	cond, err := domainCondition(x, t, k)
	if err != nil {
		return err
	}
	return validateDomain(x, t, func(row types.Row) (string, error) {
		ok, err := cond.Eval(x.Session.EvalContext(), row)
		if err != nil || ok.IsNull() || ok.Bool() {
			return "", err
		}
		return "contains values that violate the new constraint", nil
	})
}

// validateDomain calls bad for all stored values of the domain and of domains based on it. If bad returns a text, the text
// describes the violation. The tables are locked, so no new value can be written before the new constraint is in force.
func validateDomain(x *change.Txn, t *catalog.Type, bad func(types.Row) (string, error)) error {
	var tables []catalog.ID
	for _, u := range catalog.TablesHolding(x.Catalog, types.OID(t.ID)) {
		for i := range u.Columns {
			c := &u.Columns[i]
			if c.Dropped {
				continue
			}
			if !isOver(c.Type, t.ID) && c.Type.Contains(types.OID(t.ID)) { // inside arrays and rows
				return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type %q because column \"%s.%s\" uses it", t.Name, u.Name, c.Name)
			}
			if isOver(c.Type, t.ID) && !slices.Contains(tables, u.ID) {
				tables = append(tables, u.ID)
			}
		}
	}
	value := make(types.Row, 1)
	for _, id := range tables {
		u, err := x.AtLevel(change.ShareLock).MutableTable(id)
		if change.WasDropped(x.Catalog, id, err) {
			continue
		} else if err != nil {
			return err
		}
		checked := func(n catalog.AttNum) bool { return isOver(u.Column(n).Type, t.ID) }
		err = backfill.Scan(x.Ctx, x.Catalog.Txn(), u, checked, func(row types.Row) error {
			for i := range u.Columns {
				c := &u.Columns[i]
				if c.Dropped || !isOver(c.Type, t.ID) {
					continue
				}
				value[0] = row[i]
				what, err := bad(value)
				if err != nil {
					return err
				}
				if what != "" {
					code := sqlstate.CheckViolation
					if row[i].IsNull() {
						code = sqlstate.NotNullViolation
					}
					e := sqlstate.New(code, "column %q of table %q %s", c.Name, u.Name, what)
					e.Schema, e.Table, e.Column = x.Catalog.SchemaName(u.Schema), u.Name, c.Name
					return e
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// isOver reports whether t is the domain with the given ID or is based on it.
func isOver(t *types.T, id catalog.ID) bool {
	for ; t.Domain != nil; t = t.Domain.Base {
		if catalog.ID(t.OID) == id {
			return true
		}
	}
	return false
}
