package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgPolicy(r *reader) {
	r.tables("polrelid", "", func(t *catalog.Table) {
		for i := range t.Policies {
			p := &t.Policies[i]
			roles := []types.Datum{oid(0)}
			if p.Roles != nil {
				roles = nil
			}
			for _, id := range p.Roles {
				roles = append(roles, oid(id))
			}
			pgPolicyRow{
				oid: oid(p.OID), polname: text(p.Name), polrelid: oid(t.ID), polcmd: char(p.Command),
				polpermissive: boolean(!p.Restrictive), polroles: arrayOf(types.Oid, roles), polqual: storedExpr(p.Using),
				polwithcheck: storedExpr(p.Check),
			}.emit(r)
		}
	})
}

var policyCommands = map[byte]string{'*': "ALL", 'r': "SELECT", 'a': "INSERT", 'w': "UPDATE", 'd': "DELETE"}

func pgPolicies(r *reader) {
	r.tables("", "tablename", func(t *catalog.Table) {
		for i := range t.Policies {
			p := &t.Policies[i]
			names := []string{"public"}
			if p.Roles != nil {
				names = nil
			}
			for _, id := range p.Roles {
				names = append(names, roleName(r, id))
			}
			slices.Sort(names)
			row := pgPoliciesRow{
				schemaname: text(r.cat.SchemaName(t.Schema)), tablename: text(t.Name), policyname: text(p.Name),
				permissive: text("PERMISSIVE"), roles: texts(types.Name, names), cmd: text(policyCommands[p.Command]),
			}
			if p.Restrictive {
				row.permissive = text("RESTRICTIVE")
			}
			if p.Using != nil {
				row.qual = text(r.definer().Expr(r.ctx, r.cat, t, p.Using.SQL, nil, false))
			}
			if p.Check != nil {
				row.withCheck = text(r.definer().Expr(r.ctx, r.cat, t, p.Check.SQL, nil, false))
			}
			row.emit(r)
		}
	})
}
