package view

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

var policyCommands = map[string]byte{"all": '*', "select": 'r', "insert": 'a', "update": 'w', "delete": 'd'}

// Policy executes CREATE POLICY and ALTER POLICY.
func Policy(x *change.Txn, stmt *ast.CreatePolicy) error {
	command := policyCommands[stmt.Command]
	if !stmt.Alter {
		if stmt.Check != nil && (command == 'r' || command == 'd') {
			return sqlstate.New(sqlstate.SyntaxError, "WITH CHECK cannot be applied to SELECT or DELETE")
		}
		if stmt.Using != nil && command == 'a' {
			return sqlstate.New(sqlstate.SyntaxError, "only WITH CHECK expression allowed for INSERT")
		}
	}
	roles, err := policyRoles(x, stmt.Roles)
	if err != nil {
		return err
	}
	rel, err := x.Relation(stmt.Table)
	if err != nil {
		return err
	}
	if err := x.RequireOwner(rel); err != nil {
		return err
	}
	if rel.DescKind() == catalog.KindVirtual {
		return change.ErrSystemCatalog(rel.Head().Name)
	}
	old, ok := rel.(*catalog.Table)
	if !ok || old.Materialized() {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", rel.Head().Name)
	}
	using, err := policyCondition(x, old, stmt.Using)
	if err != nil {
		return err
	}
	check, err := policyCondition(x, old, stmt.Check)
	if err != nil {
		return err
	}
	t, err := x.MutableTable(old.ID)
	if err != nil {
		return err
	}
	p := t.PolicyByName(stmt.Name)
	if stmt.Alter {
		if p == nil {
			return undefinedPolicy(t, stmt.Name)
		}
		if stmt.Check != nil && (p.Command == 'r' || p.Command == 'd') {
			return sqlstate.New(sqlstate.SyntaxError, "only USING expression allowed for SELECT, DELETE")
		}
		if stmt.Using != nil && p.Command == 'a' {
			return sqlstate.New(sqlstate.SyntaxError, "only WITH CHECK expression allowed for INSERT")
		}
	} else {
		if p != nil {
			return duplicatePolicy(t, stmt.Name)
		}
		p = &catalog.Policy{Name: stmt.Name, Command: command, Restrictive: stmt.Restrictive}
		if p.OID, err = x.NewID(); err != nil {
			return err
		}
	}
	if stmt.Roles != nil {
		p.Roles = roles
	}
	if using != nil {
		p.Using = using
	}
	if check != nil {
		p.Check = check
	}
	if !stmt.Alter {
		t.Policies = append(t.Policies, *p)
	}
	return x.Catalog.Put(x.Ctx, t)
}

func undefinedPolicy(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "policy %q for table %q does not exist", name, t.Name)
}

func duplicatePolicy(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "policy %q for table %q already exists", name, t.Name)
}

// policyRoles resolves the roles in TO. It returns nil if PUBLIC is among them.
func policyRoles(x *change.Txn, specs []ast.RoleSpec) ([]catalog.ID, error) {
	var ids []catalog.ID
	for _, r := range specs {
		id, err := x.RoleSpec(r)
		if err != nil {
			return nil, err
		}
		if id == 0 {
			if len(specs) > 1 {
				x.Tell("WARNING", sqlstate.New(sqlstate.InvalidParameterValue, "ignoring specified roles other than PUBLIC").
					WithHint("All roles are members of the PUBLIC role."))
			}
			return nil, nil
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// policyCondition binds a condition over the rows of a table and returns its stored form, or nil if e is nil.
func policyCondition(x *change.Txn, t *catalog.Table, e ast.Expr) (*catalog.Expr, error) {
	if e == nil {
		return nil, nil
	}
	pc := *x.Session.PlanContext()
	pc.Auth.Skip |= bind.Privileges // defining a condition requires no privileges on the objects in it
	pc.ParamTypes = nil
	pc.Policy = true
	l, text, deps, err := x.BindKept(&pc, pc.Trees().RowsWhere(t, e))
	if err != nil {
		return nil, err
	}
	if len(l.Params) > 0 {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $1")
	}
	if slices.ContainsFunc(l.Meta.Columns, func(c plan.Column) bool { return c.Rel == l.Meta.Relations[0] && c.Ord < 0 }) {
		return nil, sqlstate.Unsupported("a policy with system columns") // new rows have no system columns
	}
	return &catalog.Expr{SQL: text, DependsOn: deps}, nil
}

// ChangePolicy calls edit for a policy that a statement names.
func ChangePolicy(x *change.Txn, table ast.ObjectName, name string, edit func(*catalog.Table, *catalog.Policy) error) error {
	rel, err := x.Relation(table)
	if err != nil {
		return err
	}
	old, ok := rel.(*catalog.Table)
	if !ok {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", rel.Head().Name)
	}
	if old.PolicyByName(name) == nil {
		return undefinedPolicy(old, name)
	}
	if x.RequireOwner(old) != nil {
		return change.Denied("must be owner of relation %s", old.Name)
	}
	t, err := x.MutableTable(old.ID)
	if err != nil {
		return err
	}
	p := t.PolicyByName(name)
	if p == nil {
		return undefinedPolicy(t, name)
	}
	if err := edit(t, p); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, t)
}

// RenamePolicy runs ALTER POLICY ... RENAME.
func RenamePolicy(x *change.Txn, stmt *ast.Rename) error {
	return ChangePolicy(x, stmt.Object, stmt.Old, func(t *catalog.Table, p *catalog.Policy) error {
		if t.PolicyByName(stmt.New) != nil {
			return duplicatePolicy(t, stmt.New)
		}
		p.Name = stmt.New
		return nil
	})
}

// DropPolicy runs DROP POLICY.
func DropPolicy(x *change.Txn, stmt *ast.Drop) error {
	name := stmt.Names[0].Name
	if nothing, err := x.DropsNothing(stmt, func(t *catalog.Table) bool { return t.PolicyByName(name) != nil }); nothing || err != nil {
		return err
	}
	return ChangePolicy(x, stmt.On, name, func(t *catalog.Table, _ *catalog.Policy) error {
		t.Policies = slices.DeleteFunc(t.Policies, func(p catalog.Policy) bool { return p.Name == name })
		return nil
	})
}

// WithoutRoles removes roles from a table's policies. It deletes policies that have no other role.
func WithoutRoles(t *catalog.Table, roles []catalog.ID) {
	t.Policies = slices.DeleteFunc(t.Policies, func(p catalog.Policy) bool {
		return IsFor(&p, roles) && !slices.ContainsFunc(p.Roles, func(r catalog.ID) bool { return !slices.Contains(roles, r) })
	})
	for i := range t.Policies {
		if p := &t.Policies[i]; IsFor(p, roles) {
			p.Roles = slices.DeleteFunc(p.Roles, func(r catalog.ID) bool { return slices.Contains(roles, r) })
		}
	}
}

// IsFor reports whether a policy names one of the roles.
func IsFor(p *catalog.Policy, roles []catalog.ID) bool {
	return slices.ContainsFunc(p.Roles, func(r catalog.ID) bool { return slices.Contains(roles, r) })
}
