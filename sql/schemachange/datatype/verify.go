package datatype

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// VerifyDomains compares the stored values of a table with the constraints of their domains, except those that are NOT VALID.
func VerifyDomains(x *change.Txn, rows catalog.Txn, t *catalog.Table) error {
	checked := func(n catalog.AttNum) bool {
		c := t.Column(n)
		return !c.Dropped && !c.Virtual && c.Type.ContainsFunc((*types.T).IsDomain)
	}
	if !slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return !c.Dropped && checked(c.Num) }) {
		return nil
	}
	v := &validDomains{x: x, tableOwner: t.OwnerID(), bound: map[*catalog.Check]expr.Expr{}}
	parts := &types.Settings{Domains: v}
	return backfill.Scan(x.Ctx, rows, t, checked, func(row types.Row) error {
		for i, c := range t.Live {
			if !checked(c.Num) {
				continue
			}
			check := parts.CheckDomainsIn
			if row[i].IsNull() {
				check = v.check
			}
			if err := check(c.Type, row[i]); err != nil {
				e := *sqlstate.From(err) // the error may be shared
				return e.WithDetail("The value is in column %q.", c.Name)
			}
		}
		return nil
	})
}

// validDomains implements types.Domains with the constraints that all stored values must satisfy.
type validDomains struct {
	x          *change.Txn
	tableOwner catalog.ID
	bound      map[*catalog.Check]expr.Expr
}

// CheckDomain accepts NULL, because new attributes of records and the gaps of arrays get it without a check.
func (v *validDomains) CheckDomain(t *types.T, d types.Datum) error {
	if d.IsNull() {
		return nil
	}
	return v.check(t, d)
}

func (v *validDomains) check(t *types.T, d types.Datum) error {
	for ; t.Domain != nil; t = t.Domain.Base {
		def, ok := v.x.Catalog.ByID(catalog.ID(t.OID)).(*catalog.Type)
		if !ok {
			continue // a built-in domain
		}
		if def.Domain.NotNull && d.IsNull() {
			return sqlstate.New(sqlstate.NotNullViolation, "domain %q does not allow null values", def.Name)
		}
		// The owner of a domain can add a constraint at any time. Its code must not get the rights of the table's owner.
		var err error
		if owner := def.OwnerID(); len(def.Domain.Checks) == 0 || v.x.Catalog.Rights().HasRightsOf(owner, v.tableOwner) {
			err = v.checkConditions(def, d)
		} else {
			err = v.x.Session.Maintain(owner, func() error { return v.checkConditions(def, d) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkConditions evaluates the domain's own CHECK constraints.
func (v *validDomains) checkConditions(def *catalog.Type, d types.Datum) (err error) {
	for i := range def.Domain.Checks {
		k := &def.Domain.Checks[i]
		if k.NotValid {
			continue
		}
		if v.bound[k] == nil {
			if v.bound[k], err = domainCondition(v.x, def, &k.Expr); err != nil {
				return err
			}
		}
		if ok, err := v.bound[k].Eval(v.x.Session.EvalContext(), types.Row{d}); err != nil {
			return err
		} else if !ok.IsNull() && !ok.Bool() {
			return sqlstate.New(sqlstate.CheckViolation, "value for domain %q violates check constraint %q", def.Name, k.Name)
		}
	}
	return nil
}
