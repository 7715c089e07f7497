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

// VerifyDomains compares the stored values of a table with the constraints of their domains, except those that are NOT VALID. It returns
// one error for each CHECK constraint that is violated or cannot be evaluated. Any other error, such as a NOT NULL violation, ends the
// scan and comes last.
func VerifyDomains(x *change.Txn, rows catalog.Txn, t *catalog.Table) []error {
	checked := func(n catalog.AttNum) bool {
		c := t.Column(n)
		return !c.Dropped && !c.Virtual && c.Type.ContainsFunc((*types.T).IsDomain)
	}
	if !slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return !c.Dropped && checked(c.Num) }) {
		return nil
	}
	v := &validDomains{x: x, tableOwner: t.OwnerID(), bound: map[*catalog.Check]expr.Expr{}, failed: map[*catalog.Check]bool{}}
	parts := &types.Settings{Domains: v}
	checkRow := func(row types.Row) error {
		for i, c := range t.Live {
			if !checked(c.Num) {
				continue
			}
			check := parts.CheckDomainsIn
			v.column = c.Name
			if row[i].IsNull() {
				check = v.check
			}
			if err := check(c.Type, row[i]); err != nil {
				return v.inColumn(err)
			}
		}
		return nil
	}
	if err := x.Session.Maintain(v.tableOwner, func() error { return backfill.Scan(x.Ctx, rows, t, checked, checkRow) }); err != nil {
		return append(v.problems, err)
	}
	return v.problems
}

// validDomains implements types.Domains with the constraints that all stored values must satisfy.
type validDomains struct {
	x          *change.Txn
	tableOwner catalog.ID
	// column is the column whose value is being checked.
	column string
	bound  map[*catalog.Check]expr.Expr
	// failed has the constraints that have an error in problems. They are not evaluated again.
	failed   map[*catalog.Check]bool
	problems []error
}

func (v *validDomains) inColumn(err error) error {
	e := *sqlstate.From(err) // the error may be shared
	return e.WithDetail("The value is in column %q.", v.column)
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
		role := v.x.Catalog.Rights().LeastPrivileged(v.tableOwner, def.OwnerID())
		for i := range def.Domain.Checks {
			k := &def.Domain.Checks[i]
			if k.NotValid || v.failed[k] {
				continue
			}
			if err := v.evaluateAs(role, def, k, d); err != nil {
				v.failed[k] = true
				v.problems = append(v.problems, change.NoteFunctions(v.x.Catalog, role, v.inColumn(err), k))
			}
		}
	}
	return nil
}

// evaluateAs returns an error if d violates constraint k of a domain.
func (v *validDomains) evaluateAs(role catalog.ID, def *catalog.Type, k *catalog.Check, d types.Datum) error {
	if role != v.x.Session.UserID() {
		return v.x.Session.Maintain(role, func() error { return v.evaluate(def, k, d) })
	}
	return v.evaluate(def, k, d)
}

func (v *validDomains) evaluate(def *catalog.Type, k *catalog.Check, d types.Datum) (err error) {
	if v.bound[k] == nil {
		if v.bound[k], err = domainCondition(v.x, def, &k.Expr); err != nil {
			return err
		}
	}
	ok, err := v.bound[k].Eval(v.x.Session.EvalContext(), types.Row{d})
	if err == nil && !ok.IsNull() && !ok.Bool() {
		return sqlstate.New(sqlstate.CheckViolation, "value for domain %q violates check constraint %q", def.Name, k.Name)
	}
	return err
}
