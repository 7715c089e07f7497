package system

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// constraint is a row of pg_constraint.
type constraint struct {
	oid     catalog.ID
	name    string
	kind    byte
	table   *catalog.Table
	index   *catalog.Index             // kinds p, u and x
	check   *catalog.Check             // kind c
	column  *catalog.Column            // kind n
	fk      *catalog.ForeignKey        // kind f
	trigger *catalog.TriggerConstraint // kind t
}

// constraintsOf calls f for the constraints of a table.
func constraintsOf(t *catalog.Table, f func(constraint)) {
	for _, c := range t.Live {
		if k := &c.Required; k.OID != 0 {
			f(constraint{oid: k.OID, name: k.Name, kind: 'n', table: t, column: c})
		}
	}
	for x := range t.AllIndexes {
		if x.Constraint == 0 || x.Hidden {
			continue
		}
		f(constraint{oid: x.ConstraintOID, name: x.Name, kind: x.Constraint, table: t, index: x.AsDeclared()})
	}
	for i := range t.Checks {
		k := &t.Checks[i]
		f(constraint{oid: k.OID, name: k.Name, kind: 'c', table: t, check: k})
	}
	for i := range t.ForeignKeys {
		fk := &t.ForeignKeys[i]
		f(constraint{oid: fk.OID, name: fk.Name, kind: 'f', table: t, fk: fk})
	}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Constraint != nil {
			f(constraint{oid: g.Constraint.OID, name: g.Name, kind: 't', table: t, trigger: g.Constraint})
		}
	}
}

// constraintsOfDomain calls f for the constraints of a domain. They have no table and no column.
func constraintsOfDomain(t *catalog.Type, f func(constraint)) {
	if k := &t.Domain.Required; k.OID != 0 {
		f(constraint{oid: k.OID, name: k.Name, kind: 'n'})
	}
	for i := range t.Domain.Checks {
		k := &t.Domain.Checks[i]
		f(constraint{oid: k.OID, name: k.Name, kind: 'c', check: k})
	}
}

// keyColumns returns the numbers of the key columns of an index. An expression has the number 0.
func keyColumns(x *catalog.Index) []catalog.AttNum {
	nums := make([]catalog.AttNum, len(x.Columns))
	for i := range nums {
		nums[i] = x.Columns[i].Num
	}
	return nums
}

// columns returns the constrained columns.
func (k *constraint) columns() []catalog.AttNum {
	switch {
	case k.index != nil:
		return keyColumns(k.index)
	case k.check != nil:
		return k.check.Expr.Columns
	case k.column != nil:
		return []catalog.AttNum{k.column.Num}
	case k.fk != nil:
		return k.fk.Columns
	}
	return nil
}

// enforced reports whether writers obey the constraint.
func (k *constraint) enforced() bool {
	return (k.check == nil || !k.check.NotEnforced) && (k.fk == nil || !k.fk.NotEnforced)
}

// inherited returns the number of parents from which a table has inherited the constraint. It also returns the OID of the
// parent's constraint, which is 0 for CHECK and NOT NULL, because these are matched by name and by column.
func (k *constraint) inherited(c *catalog.Collection) (parent catalog.ID, count int) {
	switch {
	case k.check != nil:
		return 0, c.CheckParents(k.table, k.name)
	case k.column != nil:
		return 0, len(catalog.NotNullParents(c, k.table, k.column.Name))
	case k.fk != nil && k.fk.Parent != 0:
		return k.fk.Parent, 1
	case k.fk != nil, k.trigger != nil: // PostgreSQL does not report that the constraint of a trigger is inherited
		return 0, 0
	}
	if up := c.Table(k.table.Parent); up != nil && k.index.Parent != 0 {
		if x := up.IndexByOID(k.index.Parent); x != nil && x.Constraint != 0 {
			return x.ConstraintOID, 1
		}
	}
	return 0, 0
}

// definition returns the constraint's text, as pg_get_constraintdef does.
func (k *constraint) definition(ctx context.Context, c *catalog.Collection, d Definer, pretty bool) string {
	switch {
	case k.index != nil:
		if k.kind == catalog.ConstraintExclusion {
			return ExclusionDef(ctx, c, d, k.table, k.index, pretty)
		}
		return IndexConstraintDef(k.table, k.index)
	case k.check != nil:
		return CheckDef(ctx, c, d, k.table, k.check, pretty)
	case k.column != nil:
		return "NOT NULL " + columnName(k.table, k.column.Num) + properties(k.column.Required.NoInherit, !k.column.NotNull, false)
	case k.trigger != nil:
		return "TRIGGER" + deferral(k.trigger.Deferrable, k.trigger.Deferred)
	}
	return ForeignKeyDef(ctx, c, k.table, k.fk, pretty)
}

// ConstraintDef returns the definition of the constraint with the OID.
func ConstraintDef(ctx context.Context, c *catalog.Collection, d Definer, id catalog.ID, pretty bool) (def string, ok bool) {
	if u, ok := c.Owner(id).(*catalog.Type); ok && u.Domain != nil {
		if u.Domain.Required.OID == id {
			return "NOT NULL", true
		}
		for i := range u.Domain.Checks {
			if k := &u.Domain.Checks[i]; k.OID == id {
				return CheckDef(ctx, c, d, u.ValueRow(), k, pretty), true
			}
		}
	}
	t, isTable := c.Owner(id).(*catalog.Table)
	if !isTable {
		return "", false
	}
	constraintsOf(t, func(k constraint) {
		if k.oid == id {
			def, ok = k.definition(ctx, c, d, pretty), true
		}
	})
	return def, ok
}

func pgConstraint(r *reader) {
	tables, byTable := r.wantsIDs("conrelid")
	ids, byID := r.wantsIDs("oid")
	refs, byRef := r.wantsIDs("confrelid")
	// The constraints of domains have no table, and only foreign keys reference one.
	byTable, byRef = byTable && !slices.Contains(tables, 0), byRef && !slices.Contains(refs, 0)
	idColumn := ""
	switch {
	case byTable:
		idColumn = "conrelid"
	case byID:
		idColumn = "oid"
	case byRef:
		inboundConstraints(r, refs)
		return
	}
	if !byTable {
		each(r, func(t *catalog.Type) { domainConstraints(r, t, ids, byID) })
	}
	r.tables(idColumn, "", func(t *catalog.Table) {
		if byTable && !slices.Contains(tables, t.ID) {
			return
		}
		constraintsOf(t, func(k constraint) {
			if byID && !slices.Contains(ids, k.oid) {
				return
			}
			constraintRow(r, &k).emit(r)
		})
	})
}

// domainConstraints emits the constraints of a domain. If byID is set, it omits those whose OID is not in ids.
func domainConstraints(r *reader, t *catalog.Type, ids []catalog.ID, byID bool) {
	if t.Domain == nil {
		return
	}
	constraintsOfDomain(t, func(k constraint) {
		if byID && !slices.Contains(ids, k.oid) {
			return
		}
		row := pgConstraintRow{
			oid: oid(k.oid), conname: text(k.name), connamespace: oid(t.Schema), contype: char(k.kind), contypid: oid(t.ID),
			conenforced: boolean(true), convalidated: boolean(k.check == nil || !k.check.NotValid), conislocal: boolean(true),
			confupdtype: char(' '), confdeltype: char(' '), confmatchtype: char(' '),
		}
		if k.check != nil {
			row.conbin = text(k.check.Expr.SQL)
		}
		row.emit(r)
	})
}

// inboundConstraints emits the foreign keys that reference the tables.
func inboundConstraints(r *reader, refs []catalog.ID) {
	for _, id := range refs {
		t := r.cat.Table(id)
		if t == nil || r.err != nil {
			continue
		}
		for _, in := range t.Inbound {
			from := r.cat.Table(in.Table)
			if from == nil {
				continue
			}
			if fk := from.ForeignKeyByOID(in.Constraint); fk != nil {
				constraintRow(r, &constraint{oid: fk.OID, name: fk.Name, kind: 'f', table: from, fk: fk}).emit(r)
			}
		}
	}
}

func constraintRow(r *reader, k *constraint) pgConstraintRow {
	row := pgConstraintRow{
		oid: oid(k.oid), conname: text(k.name), connamespace: oid(k.table.Schema), contype: char(k.kind), conrelid: oid(k.table.ID),
		conenforced: boolean(k.enforced()), conperiod: boolean(k.index != nil && k.index.Period || k.fk != nil && k.fk.Period),
		convalidated: boolean(true), conislocal: boolean(true), connoinherit: boolean(true), confupdtype: char(' '),
		confdeltype: char(' '), confmatchtype: char(' '),
	}
	if cols := k.columns(); cols != nil {
		row.conkey = int2s(cols)
	}
	if parent, count := k.inherited(r.cat); count > 0 {
		row.conparentid = oid(parent)
		row.conislocal = boolean(k.check != nil && k.table.Parent == 0 && !k.check.NotLocal || k.column != nil && !k.column.Required.NotLocal)
		row.coninhcount = number(int64(count))
		row.connoinherit = boolean(false)
	} else if k.fk != nil && k.table.Partitioned() {
		row.connoinherit = boolean(false)
	}
	switch {
	case k.trigger != nil:
		row.condeferrable = boolean(k.trigger.Deferrable)
		row.condeferred = boolean(k.trigger.Deferred)
	case k.index != nil:
		row.conindid = oid(k.index.OID)
		row.condeferrable = boolean(k.index.Deferrable)
		row.condeferred = boolean(k.index.Deferred)
		if k.index.Excludes() {
			var excludes []types.Datum
			for i, c := range k.index.Columns {
				excludes = append(excludes, oid(comparison(c.Exclude, indexColumn(k.table, k.index, i+1).Type)))
			}
			row.conexclop = arrayOf(types.Oid, excludes)
		}
	case k.column != nil:
		row.connoinherit = boolean(k.column.Required.NoInherit)
		row.convalidated = boolean(k.column.NotNull)
	case k.check != nil:
		row.connoinherit = boolean(k.check.NoInherit)
		row.convalidated = boolean(!k.check.NotValid)
		row.conbin = text(k.check.Expr.SQL)
	default:
		fk := k.fk
		row.convalidated = boolean(!fk.NotValid)
		row.condeferrable = boolean(fk.Deferrable)
		row.condeferred = boolean(fk.Deferred)
		row.conindid = oid(fk.RefIndex)
		row.confrelid = oid(fk.RefTable)
		row.confkey = int2s(fk.RefColumns)
		row.confupdtype = char(byte(fk.OnUpdate))
		row.confdeltype = char(byte(fk.OnDelete))
		match := byte('s')
		if fk.MatchFull {
			match = 'f'
		}
		row.confmatchtype = char(match)
		equal := make([]types.Datum, len(fk.Columns))
		for i, num := range fk.Columns {
			if c := k.table.Column(num); c != nil && i == fk.Equalities() {
				equal[i] = oid(comparison("&&", c.Type))
			} else if c != nil {
				equal[i] = oid(comparison("=", c.Type))
			}
		}
		row.conpfeqop = arrayOf(types.Oid, equal)
		row.conppeqop = arrayOf(types.Oid, equal)
		row.conffeqop = arrayOf(types.Oid, equal)
	}
	return row
}

// comparison returns the OID of the operator with which an index compares two values of a type.
func comparison(name string, t *types.T) catalog.ID {
	of := catalog.IndexedAs(t)
	return catalog.ID(OperatorWith(name, of, of))
}
