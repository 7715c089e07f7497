package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

var policyCommands = map[string]byte{"all": '*', "select": 'r', "insert": 'a', "update": 'w', "delete": 'd'}

// policy executes CREATE POLICY and ALTER POLICY.
func (x *statement) policy(stmt *ast.CreatePolicy) error {
	command := policyCommands[stmt.Command]
	if !stmt.Alter {
		if stmt.Check != nil && (command == 'r' || command == 'd') {
			return sqlstate.New(sqlstate.SyntaxError, "WITH CHECK cannot be applied to SELECT or DELETE")
		}
		if stmt.Using != nil && command == 'a' {
			return sqlstate.New(sqlstate.SyntaxError, "only WITH CHECK expression allowed for INSERT")
		}
	}
	roles, err := x.policyRoles(stmt.Roles)
	if err != nil {
		return err
	}
	rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(stmt.Table))
	if err != nil {
		return unplaced(err)
	}
	if err := x.requireOwner(rel); err != nil {
		return err
	}
	if rel.DescKind() == catalog.KindVirtual {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", rel.Head().Name)
	}
	old, ok := rel.(*catalog.Table)
	if !ok || old.Materialized() {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", rel.Head().Name)
	}
	using, err := x.policyCondition(old, stmt.Using)
	if err != nil {
		return err
	}
	check, err := x.policyCondition(old, stmt.Check)
	if err != nil {
		return err
	}
	t, err := x.mutableTable(old.ID)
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
		if p.OID, err = x.newID(); err != nil {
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
	return x.coll.Put(x.ctx, t)
}

func undefinedPolicy(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "policy %q for table %q does not exist", name, t.Name)
}

func duplicatePolicy(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "policy %q for table %q already exists", name, t.Name)
}

// policyRoles resolves the roles in TO. It returns nil if PUBLIC is among them.
func (x *statement) policyRoles(specs []ast.RoleSpec) ([]catalog.ID, error) {
	var ids []catalog.ID
	for _, r := range specs {
		id, err := x.roleSpec(r)
		if err != nil {
			return nil, err
		}
		if id == 0 {
			if len(specs) > 1 {
				e := sqlstate.New(sqlstate.InvalidParameterValue, "ignoring specified roles other than PUBLIC").
					WithHint("All roles are members of the PUBLIC role.")
				e.Severity = "WARNING"
				x.s.Notice(e)
			}
			return nil, nil
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// policyCondition binds a condition over the rows of a table and returns its stored form, or nil if e is nil.
func (x *statement) policyCondition(t *catalog.Table, e ast.Expr) (*catalog.Expr, error) {
	if e == nil {
		return nil, nil
	}
	pc := *x.s.PlanContext()
	pc.Privileges, pc.ParamTypes = nil, nil // defining a condition requires no privileges on the objects in it
	pc.Policy, pc.QualifyTypes = true, true
	l, text, deps, err := x.bindKept(&pc, bind.RowsWhere(&pc, t, e))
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

// changePolicy calls change for a policy that a statement names.
func (x *statement) changePolicy(table ast.ObjectName, name string, change func(*catalog.Table, *catalog.Policy) error) error {
	rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(table))
	if err != nil {
		return unplaced(err)
	}
	old, ok := rel.(*catalog.Table)
	if !ok {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", rel.Head().Name)
	}
	if old.PolicyByName(name) == nil {
		return undefinedPolicy(old, name)
	}
	if x.requireOwner(old) != nil {
		return denied("must be owner of relation %s", old.Name)
	}
	t, err := x.mutableTable(old.ID)
	if err != nil {
		return err
	}
	p := t.PolicyByName(name)
	if p == nil {
		return undefinedPolicy(t, name)
	}
	if err := change(t, p); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, t)
}

func (x *statement) renamePolicy(stmt *ast.Rename) error {
	return x.changePolicy(stmt.Object, stmt.Old, func(t *catalog.Table, p *catalog.Policy) error {
		if t.PolicyByName(stmt.New) != nil {
			return duplicatePolicy(t, stmt.New)
		}
		p.Name = stmt.New
		return nil
	})
}

func (x *statement) dropPolicy(stmt *ast.Drop) error {
	name := stmt.Names[0].Name
	if nothing, err := x.dropsNothing(stmt, func(t *catalog.Table) bool { return t.PolicyByName(name) != nil }); nothing || err != nil {
		return err
	}
	return x.changePolicy(stmt.On, name, func(t *catalog.Table, _ *catalog.Policy) error {
		t.Policies = slices.DeleteFunc(t.Policies, func(p catalog.Policy) bool { return p.Name == name })
		return nil
	})
}

// needsColumn reports whether a policy depends on a column.
func needsColumn(p *catalog.Policy, table catalog.ID, num catalog.AttNum) bool {
	for e := range p.Exprs {
		if slices.ContainsFunc(e.DependsOn, func(dep catalog.Dependency) bool { return dep.ID == table && slices.Contains(dep.Columns, num) }) {
			return true
		}
	}
	return false
}

// withoutRoles removes roles from a table's policies. It deletes policies that have no other role.
func withoutRoles(t *catalog.Table, roles []catalog.ID) {
	t.Policies = slices.DeleteFunc(t.Policies, func(p catalog.Policy) bool {
		return isFor(&p, roles) && !slices.ContainsFunc(p.Roles, func(r catalog.ID) bool { return !slices.Contains(roles, r) })
	})
	for i := range t.Policies {
		if p := &t.Policies[i]; isFor(p, roles) {
			p.Roles = slices.DeleteFunc(p.Roles, func(r catalog.ID) bool { return slices.Contains(roles, r) })
		}
	}
}

// isFor reports whether a policy names one of the roles.
func isFor(p *catalog.Policy, roles []catalog.ID) bool {
	return slices.ContainsFunc(p.Roles, func(r catalog.ID) bool { return slices.Contains(roles, r) })
}
