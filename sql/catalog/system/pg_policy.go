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
			r.set("oid", oid(p.OID))
			r.set("polname", text(p.Name))
			r.set("polrelid", oid(t.ID))
			r.set("polcmd", char(p.Command))
			r.set("polpermissive", boolean(!p.Restrictive))
			r.set("polroles", arrayOf(types.Oid, roles))
			r.set("polqual", storedExpr(p.Using))
			r.set("polwithcheck", storedExpr(p.Check))
			r.emit()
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
			r.set("schemaname", text(r.cat.SchemaName(t.Schema)))
			r.set("tablename", text(t.Name))
			r.set("policyname", text(p.Name))
			r.set("permissive", text("PERMISSIVE"))
			if p.Restrictive {
				r.set("permissive", text("RESTRICTIVE"))
			}
			r.set("roles", texts(types.Name, names))
			r.set("cmd", text(policyCommands[p.Command]))
			if p.Using != nil {
				r.set("qual", text(r.definer().Expr(r.ctx, r.cat, t, p.Using.SQL, nil, false)))
			}
			if p.Check != nil {
				r.set("with_check", text(r.definer().Expr(r.ctx, r.cat, t, p.Check.SQL, nil, false)))
			}
			r.emit()
		}
	})
}
