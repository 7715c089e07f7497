package system

import (
	"cmp"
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
	fk      *catalog.ForeignKey        // kind f
	trigger *catalog.TriggerConstraint // kind t
}

// constraintsOf calls f for the constraints of a table, in the order of their OIDs.
func constraintsOf(t *catalog.Table, f func(constraint) error) error {
	for x := range t.AllIndexes {
		if x.Constraint == 0 || x.Hidden {
			continue
		}
		if err := f(constraint{oid: x.ConstraintOID, name: x.Name, kind: x.Constraint, table: t, index: x.AsDeclared()}); err != nil {
			return err
		}
	}
	for i := range t.Checks {
		k := &t.Checks[i]
		if err := f(constraint{oid: k.OID, name: k.Name, kind: 'c', table: t, check: k}); err != nil {
			return err
		}
	}
	for i := range t.ForeignKeys {
		fk := &t.ForeignKeys[i]
		if err := f(constraint{oid: fk.OID, name: fk.Name, kind: 'f', table: t, fk: fk}); err != nil {
			return err
		}
	}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Constraint != nil {
			if err := f(constraint{oid: g.Constraint.OID, name: g.Name, kind: 't', table: t, trigger: g.Constraint}); err != nil {
				return err
			}
		}
	}
	return nil
}

// columns returns the constrained columns.
func (k *constraint) columns() []catalog.AttNum {
	switch {
	case k.index != nil:
		nums := make([]catalog.AttNum, len(k.index.Columns))
		for i := range nums {
			nums[i] = k.index.Columns[i].Num
		}
		return nums
	case k.check != nil:
		return k.check.Expr.Columns
	case k.fk != nil:
		return k.fk.Columns
	}
	return nil
}

// inherited returns the number of parents from which a table has inherited the constraint. It also returns the OID of the
// parent's constraint, which is 0 for a CHECK constraint, because these are matched by name.
func (k *constraint) inherited(c *catalog.Collection) (parent catalog.ID, count int) {
	switch {
	case k.check != nil:
		return 0, c.CheckParents(k.table, k.name)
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
	case k.trigger != nil:
		return "TRIGGER" + deferral(k.trigger.Deferrable, k.trigger.Deferred)
	}
	return ForeignKeyDef(ctx, c, k.table, k.fk, pretty)
}

// ConstraintDef returns the definition of the constraint with the OID.
func ConstraintDef(ctx context.Context, c *catalog.Collection, d Definer, id catalog.ID, pretty bool) (def string, ok bool) {
	if u, ok := c.Owner(id).(*catalog.Type); ok && u.Domain != nil {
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
	_ = constraintsOf(t, func(k constraint) error {
		if k.oid == id {
			def, ok = k.definition(ctx, c, d, pretty), true
		}
		return nil
	})
	return def, ok
}

func pgConstraint(r *reader) error {
	tables, byTable := r.wantsIDs("conrelid")
	ids, byID := r.wantsIDs("oid")
	refs, byRef := r.wantsIDs("confrelid")
	idColumn := ""
	switch {
	case byTable:
		idColumn = "conrelid"
	case byID:
		idColumn = "oid"
	case byRef:
		return inboundConstraints(r, refs)
	}
	if !byTable {
		err := each(r, func(t *catalog.Type) error { return domainConstraints(r, t, ids, byID) })
		if err != nil {
			return err
		}
	}
	return r.tables(idColumn, "", func(t *catalog.Table) error {
		if byTable && !contains(tables, t.ID) {
			return nil
		}
		return constraintsOf(t, func(k constraint) error {
			if byID && !contains(ids, k.oid) {
				return nil
			}
			constraintRow(r, &k)
			return r.emit()
		})
	})
}

// domainConstraints emits the constraints of a domain. If byID is set, it omits those whose OID is not in ids.
func domainConstraints(r *reader, t *catalog.Type, ids []catalog.ID, byID bool) error {
	if t.Domain == nil {
		return nil
	}
	for i := range t.Domain.Checks {
		k := &t.Domain.Checks[i]
		if byID && !contains(ids, k.OID) {
			continue
		}
		r.set("oid", oid(k.OID))
		r.set("conname", text(k.Name))
		r.set("connamespace", oid(t.Schema))
		r.set("contype", char('c'))
		r.set("contypid", oid(t.ID))
		r.set("convalidated", boolean(!k.NotValid))
		r.set("conislocal", boolean(true))
		for _, c := range []string{"confupdtype", "confdeltype", "confmatchtype"} {
			r.set(c, char(' '))
		}
		r.set("conbin", text(k.Expr.SQL))
		if err := r.emit(); err != nil {
			return err
		}
	}
	return nil
}

// inboundConstraints emits the foreign keys that reference the tables.
func inboundConstraints(r *reader, refs []catalog.ID) error {
	for _, id := range refs {
		t := r.cat.Table(id)
		if t == nil {
			continue
		}
		for _, in := range t.Inbound {
			from := r.cat.Table(in.Table)
			if from == nil {
				continue
			}
			if fk := from.ForeignKeyByOID(in.Constraint); fk != nil {
				constraintRow(r, &constraint{oid: fk.OID, name: fk.Name, kind: 'f', table: from, fk: fk})
				if err := r.emit(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func constraintRow(r *reader, k *constraint) {
	r.set("oid", oid(k.oid))
	r.set("conname", text(k.name))
	r.set("connamespace", oid(k.table.Schema))
	r.set("contype", char(k.kind))
	r.set("conrelid", oid(k.table.ID))
	r.set("convalidated", boolean(true))
	r.set("conislocal", boolean(true))
	r.set("connoinherit", boolean(true))
	r.set("confupdtype", char(' '))
	r.set("confdeltype", char(' '))
	r.set("confmatchtype", char(' '))
	if cols := k.columns(); cols != nil {
		r.set("conkey", int2s(cols))
	}
	if parent, count := k.inherited(r.cat); count > 0 {
		r.set("conparentid", oid(parent))
		r.set("conislocal", boolean(k.check != nil && k.table.Parent == 0 && !k.check.NotLocal))
		r.set("coninhcount", number(int64(count)))
		r.set("connoinherit", boolean(false))
	} else if k.fk != nil && k.table.Partitioned() {
		r.set("connoinherit", boolean(false))
	}
	switch {
	case k.trigger != nil:
		r.set("condeferrable", boolean(k.trigger.Deferrable))
		r.set("condeferred", boolean(k.trigger.Deferred))
	case k.index != nil:
		r.set("conindid", oid(k.index.OID))
		r.set("condeferrable", boolean(k.index.Deferrable))
		r.set("condeferred", boolean(k.index.Deferred))
		if k.kind == catalog.ConstraintExclusion {
			var excludes []types.Datum
			for i, c := range k.index.Columns {
				excludes = append(excludes, oid(comparison(c.Exclude, indexColumn(k.table, k.index, i+1).Type)))
			}
			r.set("conexclop", types.NewArrayDatum(types.NewArray(types.Oid, excludes)))
		}
	case k.check != nil:
		r.set("connoinherit", boolean(k.check.NoInherit))
		r.set("convalidated", boolean(!k.check.NotValid))
		r.set("conbin", text(k.check.Expr.SQL))
	default:
		fk := k.fk
		r.set("convalidated", boolean(!fk.NotValid))
		r.set("condeferrable", boolean(fk.Deferrable))
		r.set("condeferred", boolean(fk.Deferred))
		r.set("conindid", oid(fk.RefIndex))
		r.set("confrelid", oid(fk.RefTable))
		r.set("confkey", int2s(fk.RefColumns))
		r.set("confupdtype", char(byte(fk.OnUpdate)))
		r.set("confdeltype", char(byte(fk.OnDelete)))
		match := byte('s')
		if fk.MatchFull {
			match = 'f'
		}
		r.set("confmatchtype", char(match))
		equal := make([]types.Datum, len(fk.Columns))
		for i, num := range fk.Columns {
			if c := k.table.Column(num); c != nil {
				equal[i] = oid(comparison("=", c.Type))
			}
		}
		for _, name := range []string{"conpfeqop", "conppeqop", "conffeqop"} {
			r.set(name, types.NewArrayDatum(types.NewArray(types.Oid, equal)))
		}
	}
}

// comparison returns the OID of the operator with which an index compares two values of a type.
func comparison(name string, t *types.T) catalog.ID {
	of := catalog.IndexedAs(t)
	return catalog.ID(OperatorWith(name, of, of))
}

// usedColumns returns the columns on which the key of an index or of partitions depends. predicate may be nil.
func usedColumns(key []catalog.IndexColumn, predicate *catalog.Expr) []catalog.AttNum {
	var nums []catalog.AttNum
	for i := range key {
		if key[i].Expr != nil {
			nums = append(nums, key[i].Expr.Columns...)
		} else {
			nums = append(nums, key[i].Num)
		}
	}
	if predicate != nil {
		nums = append(nums, predicate.Columns...)
	}
	slices.Sort(nums)
	return slices.Compact(nums)
}

// pgDepend returns the dependencies that clients need: of objects on their schemas, of sequences on the columns that own them, of
// defaults on their columns, of constraints and indexes on their tables, and of views on their tables.
func pgDepend(r *reader) error {
	emit := func(class, obj catalog.ID, refClass, ref catalog.ID, refSub catalog.AttNum, kind byte) error {
		r.set("classid", oid(class))
		r.set("objid", oid(obj))
		r.set("refclassid", oid(refClass))
		r.set("refobjid", oid(ref))
		r.set("refobjsubid", number(int64(refSub)))
		r.set("deptype", char(kind))
		return r.emit()
	}
	uses := func(class, obj catalog.ID, deps []catalog.Dependency) error {
		for _, dep := range deps {
			if len(dep.Columns) == 0 {
				if err := emit(class, obj, r.classOfID(dep.ID), dep.ID, 0, 'n'); err != nil {
					return err
				}
			}
			for _, num := range dep.Columns {
				if err := emit(class, obj, classPgClass, dep.ID, num, 'n'); err != nil {
					return err
				}
			}
		}
		return nil
	}
	// partOf makes the index or constraint of a partition depend on the corresponding object of the parent, and on the partition.
	partOf := func(class, obj, parent catalog.ID, partition *catalog.Table) error {
		if parent == 0 {
			return nil
		}
		if err := emit(class, obj, class, parent, 0, 'P'); err != nil {
			return err
		}
		return emit(class, obj, classPgClass, partition.ID, 0, 'S')
	}
	err := r.extensions(func(e *catalog.Extension) error {
		if e.Name != types.OfExtension(types.Citext) {
			return nil
		}
		return emit(classPgType, catalog.ID(types.OIDCitext), classPgExtension, e.ID, 0, 'e') // so that dumps omit the type
	})
	if err != nil {
		return err
	}
	err = each(r, func(d catalog.Descriptor) error {
		if h := d.Head(); h.Schema != 0 {
			return emit(classOf(d), h.ID, classPgNamespace, h.Schema, 0, 'n')
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = each(r, func(d catalog.Descriptor) error {
		if user, ok := d.(catalog.Dependent); ok && d.DescKind() != catalog.KindFunction {
			return uses(classOf(d), d.Head().ID, user.Dependencies())
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = eachMember(r, func(g *catalog.OperatorGroup, m *catalog.Member) error {
		class := classPgAmop
		if m.Function {
			class = classPgAmproc
		}
		return emit(class, m.OID, classOf(g), g.ID, 0, 'i')
	})
	if err != nil {
		return err
	}
	err = each(r, func(g *catalog.EventTrigger) error {
		return uses(classPgEventTrigger, g.ID, []catalog.Dependency{{ID: g.Function}})
	})
	if err != nil {
		return err
	}
	r.cat.All(func(d catalog.Descriptor) bool {
		if f, ok := d.(*catalog.Function); ok && r.here(d) {
			err = uses(classPgProc, f.ID, slices.DeleteFunc(slices.Clone(f.Dependencies()), func(dep catalog.Dependency) bool {
				return slices.Contains(typesOf(f), dep.ID)
			}))
			for _, t := range typesOf(f) {
				if err == nil {
					err = emit(classPgProc, f.ID, classPgType, t, 0, 'n')
				}
			}
		}
		if t, ok := d.(*catalog.Type); ok && r.here(d) && t.Domain != nil {
			if e := t.Domain.Default; e != nil {
				err = uses(classPgType, t.ID, e.DependsOn)
			}
			for i := range t.Domain.Checks {
				k := &t.Domain.Checks[i]
				if err == nil {
					err = emit(classPgConstraint, k.OID, classPgType, t.ID, 0, 'a')
				}
				if err == nil {
					err = uses(classPgConstraint, k.OID, k.Expr.DependsOn)
				}
			}
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	written := func(t *catalog.Table) error {
		for i := range t.Columns {
			c := &t.Columns[i]
			e := cmp.Or(c.Default, c.Generated)
			if e == nil || c.Dropped || c.Hidden || c.Identity != 0 {
				continue
			}
			if err := emit(classPgAttrdef, c.DefaultOID, classPgClass, t.ID, c.Num, 'a'); err != nil {
				return err
			}
			for _, dep := range e.DependsOn {
				if err := emit(classPgAttrdef, c.DefaultOID, r.classOfID(dep.ID), dep.ID, 0, 'n'); err != nil {
					return err
				}
			}
		}
		for i := range t.Triggers {
			g := &t.Triggers[i]
			if err := emit(classPgTrigger, g.OID, classPgClass, t.ID, 0, 'a'); err != nil {
				return err
			}
			if g.Function < catalog.FirstUserID {
				continue // every database has the function
			}
			if err := uses(classPgTrigger, g.OID, []catalog.Dependency{{ID: g.Function}}); err != nil {
				return err
			}
		}
		for i := range t.Rules {
			u := &t.Rules[i]
			if err := emit(classPgRewrite, u.OID, classPgClass, t.ID, 0, 'a'); err != nil {
				return err
			}
			if err := uses(classPgRewrite, u.OID, u.DependsOn); err != nil {
				return err
			}
		}
		return nil
	}
	if err := typeDepends(r, emit); err != nil {
		return err
	}
	if err := each(r, func(d *catalog.TextSearchDict) error {
		if d.Extension == 0 {
			return nil
		}
		return emit(classPgTSDict, d.ID, classPgExtension, d.Extension, 0, 'e')
	}); err != nil {
		return err
	}
	if err := each(r, func(c *catalog.TextSearchConfig) error {
		var deps []catalog.Dependency
		for _, id := range c.UserDictionaries() {
			deps = append(deps, catalog.Dependency{ID: id})
		}
		return uses(classPgTSConfig, c.ID, deps)
	}); err != nil {
		return err
	}
	return r.relations("", "", func(rel catalog.Relation) error {
		if t, ok := rel.(*catalog.Table); ok {
			for _, parent := range t.InheritsFrom {
				if err := emit(classPgClass, t.ID, classPgClass, parent, 0, 'n'); err != nil {
					return err
				}
			}
			if t.Parent != 0 {
				if err := emit(classPgClass, t.ID, classPgClass, t.Parent, 0, 'a'); err != nil {
					return err
				}
			}
			if t.Partitioning != nil {
				for _, num := range usedColumns(t.Partitioning.Keys, nil) {
					r.set("objsubid", number(int64(num)))
					if err := emit(classPgClass, t.ID, classPgClass, t.ID, 0, 'i'); err != nil {
						return err
					}
				}
			}
			for i := range t.Statistics {
				for _, num := range t.Statistics[i].Columns {
					if err := emit(classPgStatisticExt, t.Statistics[i].OID, classPgClass, t.ID, num, 'a'); err != nil {
						return err
					}
				}
			}
		}
		if t := catalog.Written(rel); t != nil {
			if err := written(t); err != nil {
				return err
			}
		}
		switch d := rel.(type) {
		case *catalog.Sequence:
			if d.OwnedBy.Table == 0 {
				return nil
			}
			kind := byte('a')
			if d.Identity {
				kind = 'i'
			}
			return emit(classPgClass, d.ID, classPgClass, d.OwnedBy.Table, d.OwnedBy.Column, kind)
		case *catalog.View:
			if err := emit(classPgType, d.TypeOID, classPgClass, d.ID, 0, 'i'); err != nil {
				return err
			}
			if err := emit(classPgRewrite, d.ID, classPgClass, d.ID, 0, 'i'); err != nil {
				return err
			}
			return uses(classPgRewrite, d.ID, d.DependsOn)
		case *catalog.Table:
			if err := emit(classPgType, d.TypeOID, classPgClass, d.ID, 0, 'i'); err != nil {
				return err
			}
			if d.Materialized() {
				if err := emit(classPgRewrite, d.ID, classPgClass, d.ID, 0, 'i'); err != nil {
					return err
				}
				if err := uses(classPgRewrite, d.ID, d.QueryDeps); err != nil {
					return err
				}
			}
			for i := range d.Policies {
				p := &d.Policies[i]
				if err := emit(classPgPolicy, p.OID, classPgClass, d.ID, 0, 'a'); err != nil {
					return err
				}
				for e := range p.Exprs {
					others := slices.DeleteFunc(slices.Clone(e.DependsOn), func(dep catalog.Dependency) bool {
						return dep.ID == d.ID && len(dep.Columns) == 0
					})
					if err := uses(classPgPolicy, p.OID, others); err != nil {
						return err
					}
				}
			}
			for x := range d.AllIndexes {
				if x.Hidden {
					continue
				}
				if err := partOf(classPgClass, x.OID, x.Parent, d); err != nil {
					return err
				}
				for i := range x.Columns {
					if id := x.Columns[i].Collation; id >= catalog.FirstUserID {
						if err := emit(classPgClass, x.OID, classPgCollation, id, 0, 'n'); err != nil {
							return err
						}
					}
				}
				written := []*catalog.Expr{x.Predicate}
				for i := range x.Columns {
					written = append(written, x.Columns[i].Expr)
				}
				for _, e := range written {
					if e != nil {
						if err := uses(classPgClass, x.OID, e.DependsOn); err != nil {
							return err
						}
					}
				}
				if x.Constraint != 0 {
					if err := emit(classPgClass, x.OID, classPgConstraint, x.ConstraintOID, 0, 'i'); err != nil {
						return err
					}
					continue
				}
				nums := usedColumns(x.Columns, x.Predicate)
				if !slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Num != 0 }) {
					nums = append(nums, 0) // an index of expressions depends on the whole table
				}
				for _, num := range nums {
					if err := emit(classPgClass, x.OID, classPgClass, d.ID, num, 'a'); err != nil {
						return err
					}
				}
			}
			return constraintsOf(d, func(k constraint) error {
				parent, _ := k.inherited(r.cat)
				if err := partOf(classPgConstraint, k.oid, parent, d); err != nil {
					return err
				}
				for _, num := range k.columns() {
					if err := emit(classPgConstraint, k.oid, classPgClass, d.ID, num, 'a'); err != nil {
						return err
					}
				}
				if k.check != nil {
					if err := uses(classPgConstraint, k.oid, k.check.Expr.DependsOn); err != nil {
						return err
					}
				}
				if k.fk != nil {
					// pg_restore --jobs creates the index before the foreign key because of this row.
					if err := emit(classPgConstraint, k.oid, classPgClass, k.fk.RefIndex, 0, 'n'); err != nil {
						return err
					}
					for _, num := range k.fk.RefColumns {
						if err := emit(classPgConstraint, k.oid, classPgClass, k.fk.RefTable, num, 'n'); err != nil {
							return err
						}
					}
				}
				return nil
			})
		}
		return nil
	})
}

// typesOf returns the user-defined types of a function's parameters and result.
func typesOf(f *catalog.Function) []catalog.ID {
	var ids []catalog.ID
	add := func(t *types.T) {
		if id := catalog.ID(t.OID); id >= catalog.FirstUserID && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	for _, t := range f.Types() {
		add(t)
	}
	return ids
}
