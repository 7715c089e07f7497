package catalog

import "slices"

// Policy is a row-level security policy of a table.
type Policy struct {
	Name string `d:"1"`
	OID  ID     `d:"2"`
	// Command is pg_policy.polcmd: r SELECT, a INSERT, w UPDATE, d DELETE, * all.
	Command byte `d:"3"`
	// Restrictive policies must all allow a row. Of the other policies, one is sufficient.
	Restrictive bool `d:"4"`
	// Roles are the roles to which the policy applies. nil means PUBLIC.
	Roles []ID `d:"5"`
	// Using is the condition for existing rows, and Check the condition for new rows. If Check is nil, Using applies to new rows
	// too. All names in them are qualified, except those in pg_catalog. The user's search path is not used, because it would let
	// users replace functions. DependsOn includes the columns of the table itself.
	Using   *Expr  `d:"6"`
	Check   *Expr  `d:"7"`
	Comment string `d:"8"`
}

// PolicyByName returns the policy with the name, or nil.
func (t *Table) PolicyByName(name string) *Policy {
	return first(t.Policies, func(p *Policy) bool { return p.Name == name })
}

// Exprs calls yield for the policy's conditions.
func (p *Policy) Exprs(yield func(*Expr) bool) {
	for _, e := range []*Expr{p.Using, p.Check} {
		if e != nil && !yield(e) {
			return
		}
	}
}

// For reports whether the policy applies to a command, given as a letter of pg_policy.polcmd.
func (p *Policy) For(command byte) bool { return p.Command == '*' || p.Command == command }

// Concerns reports whether the policy applies to a role, directly or through a role whose rights it has.
func (rs Rights) Concerns(p *Policy, role ID) bool {
	return p.Roles == nil || slices.ContainsFunc(p.Roles, func(r ID) bool { return rs.HasRightsOf(role, r) })
}

// Subject reports whether policies restrict a role's access to a table. They restrict the table's owner only after ALTER TABLE
// ... FORCE ROW LEVEL SECURITY. In this case, owner is true as well.
func (rs Rights) Subject(t *Table, role ID) (subject, owner bool) {
	if !t.RowSecurity {
		return false, false
	}
	if r := rs.presentRole(role); r != nil && (r.Superuser || r.BypassRLS) {
		return false, false
	}
	owner = rs.Owns(role, &t.Header)
	return !owner || t.ForceRowSecurity, owner
}
