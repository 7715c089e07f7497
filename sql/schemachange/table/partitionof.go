package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// partitionParent returns the parent of a new partition, for modification.
func partitionParent(x *change.Txn, name ast.ObjectName, temporary bool) (*catalog.Table, error) {
	rel, err := x.Relation(name)
	if err != nil {
		return nil, err
	}
	t, ok := rel.(*catalog.Table)
	if !ok || !t.Partitioned() {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "%q is not partitioned", rel.Head().Name)
	}
	if err := x.RequireOwner(t); err != nil {
		return nil, err
	}
	if err := samePersistence("create", t, temporary); err != nil {
		return nil, err
	}
	return x.MutableTable(t.ID)
}

// samePersistence returns an error if only one of the parent and the partition is temporary.
func samePersistence(verb string, parent *catalog.Table, temporary bool) error {
	if parentTemp := parent.Temporary(); parentTemp != temporary {
		if temporary {
			return sqlstate.New(sqlstate.WrongObjectType, "cannot %s a temporary relation as partition of permanent relation %q", verb, parent.Name)
		}
		return sqlstate.New(sqlstate.WrongObjectType, "cannot %s a permanent relation as partition of temporary relation %q", verb, parent.Name)
	}
	return nil
}

// takeColumns copies the columns of the parent to a new partition.
func takeColumns(x *change.Txn, parent, t *catalog.Table) error {
	for _, c := range parent.Live {
		if err := appendInherited(x, t, asInherited(c)); err != nil {
			return err
		}
	}
	for i := range t.Columns {
		t.Columns[i].Generated = tabledef.Moved(t.Columns[i].Generated, parent, t)
	}
	return nil
}

// columnOptions applies the column options of PARTITION OF and returns the constraints among them.
func columnOptions(x *change.Txn, t *catalog.Table, def *ast.ColumnDef) ([]*ast.TableConstraint, error) {
	c, _, ok := t.ColumnByName(def.Name)
	if !ok {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", def.Name)
	}
	var out []*ast.TableConstraint
	for _, k := range def.Constraints {
		switch k.Kind {
		case ast.ConstraintNull:
		case ast.ConstraintIdentity:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "identity columns are not supported on partitions")
		case ast.ConstraintDefault:
			if err := tabledef.CheckInheritedGeneration(c, &catalog.Column{Name: c.Name, Default: new(catalog.Expr)}, false); err != nil {
				return nil, err
			}
			if err := x.SetDefault(c, k.Expr); err != nil {
				return nil, err
			}
		case ast.ConstraintGenerated:
			if err := tabledef.CheckInheritedGeneration(c, &catalog.Column{Name: c.Name, Virtual: k.Virtual}, true); err != nil {
				return nil, err
			}
			if err := tabledef.SetGenerated(x, t, c, k.Expr); err != nil {
				return nil, err
			}
		case ast.ConstraintNotNull, ast.ConstraintCheck, ast.ConstraintUnique, ast.ConstraintPrimaryKey, ast.ConstraintForeignKey:
			out = append(out, k.On(c.Name))
		default:
			return nil, change.UnsupportedAt(k.Pos, "this option for a column of a partition")
		}
	}
	return out, nil
}

// createPartition executes CREATE TABLE ... PARTITION OF.
func createPartition(x *change.Txn, t, parent *catalog.Table, stmt *ast.CreateTable) error {
	if err := takeColumns(x, parent, t); err != nil {
		return err
	}
	var constraints []*ast.TableConstraint
	given := map[string]bool{}
	for _, el := range stmt.Elements {
		switch el := el.(type) {
		case *ast.ColumnDef:
			if given[el.Name] {
				return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", el.Name)
			}
			given[el.Name] = true
			more, err := columnOptions(x, t, el)
			if err != nil {
				return err
			}
			constraints = append(constraints, more...)
		case *ast.TableConstraint:
			constraints = append(constraints, el)
		}
	}
	shareIdentities(x, parent, t)
	p, err := tabledef.PartitionBound(x, parent, stmt.PartOf)
	if err != nil {
		return err
	}
	at, err := tabledef.PlacePartition(x, parent, t.Name, stmt.PartOf, p)
	if err != nil {
		return err
	}
	if stmt.Partition != nil {
		var generated []string
		for _, c := range t.Columns {
			if c.Generated != nil {
				generated = append(generated, c.Name)
			}
		}
		if err := tabledef.PartitionBy(x, t, stmt.Partition, generated); err != nil {
			return err
		}
	}
	t.Parent = parent.ID
	if err := tabledef.CheckPlacement(x, nil, t); err != nil {
		return err
	}
	a := &Alteration{Txn: x, T: t, old: t}
	if err := a.inherit(parent, nil); err != nil {
		return err
	}
	if err := a.inheritForeignKeys(parent); err != nil {
		return err
	}
	for i := range t.Checks { // the partition has no rows
		t.Checks[i].NotValid = t.Checks[i].NotEnforced
	}
	if err := Finish(x, t, nil, constraints); err != nil {
		return err
	}
	for _, fk := range a.parts {
		if err := a.addForeignKeyPart(fk); err != nil {
			return err
		}
	}
	if err := x.Catalog.Put(x.Ctx, t); err != nil {
		return err
	}
	if parent, err = x.MutableTable(parent.ID); err != nil { // a foreign key of the partition may have changed the parent
		return err
	}
	return addPartition(x, parent, t, p, at)
}

// addPartition adds a partition to the descriptor of its parent.
func addPartition(x *change.Txn, parent, t *catalog.Table, p catalog.Partition, at int) error {
	p.Table = t.ID
	was := parent.DefaultPartition()
	parent.Partitioning.Partitions = slices.Insert(parent.Partitioning.Partitions, at, p)
	if was != 0 {
		if err := leavesDefault(x, parent, x.Catalog.Table(was), at); err != nil {
			return err
		}
	}
	return x.Catalog.Put(x.Ctx, parent)
}

// inKeyOf returns a function that reports whether the partition key of parent may depend on a column of t.
func inKeyOf(parent, t *catalog.Table) func(catalog.AttNum) bool {
	return func(n catalog.AttNum) bool {
		return slices.ContainsFunc(parent.Partitioning.Keys, func(k catalog.IndexColumn) bool {
			return k.Expr != nil || parent.Column(k.Num).Name == t.Column(n).Name
		})
	}
}

// finder returns a function that finds the partition of parent for a row of t.
func finder(x *change.Txn, parent, t *catalog.Table) (func(types.Row) (int, error), error) {
	scheme, err := partitioning.Router(parent, x.Session.EvalContext())
	if err != nil {
		return nil, err
	}
	keys := make([]expr.Expr, len(parent.Partitioning.Keys))
	for i, k := range parent.Partitioning.Keys {
		if k.Expr == nil {
			keys[i] = &expr.ColumnRef{Ordinal: parent.MustOrdinal(k.Num), T: k.Type}
			continue
		}
		bound, err := x.BindStored(parent, "partition key expressions", k.Expr.SQL)
		if err != nil {
			return nil, err
		}
		keys[i] = bound[0]
	}
	ec, key := x.Session.EvalContext(), make([]types.Datum, len(keys))
	ords, row := t.ColumnsIn(parent), make(types.Row, len(parent.Columns))
	return func(own types.Row) (int, error) {
		for i, ord := range ords {
			if ord >= 0 {
				row[i] = own[ord]
			}
		}
		for i, k := range keys {
			var err error
			if key[i], err = k.Eval(ec, row); err != nil {
				return 0, err
			}
		}
		return scheme.Route(key)
	}, nil
}

// leavesDefault returns an error if the default partition contains rows that belong to a new partition. at is the position of the
// new partition in the list of partitions.
func leavesDefault(x *change.Txn, parent, def *catalog.Table, at int) error {
	return x.EachLeaf(def, func(leaf *catalog.Table) error {
		if err := x.SchemaLock(leaf.ID); err != nil {
			return err
		}
		find, err := finder(x, parent, leaf)
		if err != nil {
			return err
		}
		return backfill.Scan(x.Ctx, x.Catalog.Txn(), leaf, inKeyOf(parent, leaf), func(row types.Row) error {
			got, err := find(row)
			if err != nil || got != at {
				return err
			}
			e := sqlstate.New(sqlstate.CheckViolation, "updated partition constraint for default partition %q would be violated by some row", leaf.Name)
			e.Schema, e.Table = x.Catalog.SchemaName(leaf.Schema), leaf.Name
			return e
		})
	})
}

// verifyPartition returns an error if a row of t does not belong to the new partition p. at is the position of p in the parent's
// list of partitions.
func verifyPartition(x *change.Txn, parent, t *catalog.Table, p catalog.Partition, at int) error {
	p.Table = t.ID
	next := catalog.Clone(parent)
	next.Partitioning.Partitions = slices.Insert(next.Partitioning.Partitions, at, p)
	return x.EachLeaf(t, func(leaf *catalog.Table) error {
		if next.Parent == 0 && checksProve(x, next, leaf, at) {
			return nil
		}
		return VerifyBounds(x, next, t, leaf)
	})
}

// checksProve reports whether the check constraints of leaf keep its rows in the partition of parent at a position. It knows only
// comparisons of a single key column with constants, in types without a collation.
func checksProve(x *change.Txn, parent, leaf *catalog.Table, at int) bool {
	key := &parent.Partitioning.Keys[0]
	if len(leaf.Checks) == 0 || len(parent.Partitioning.Keys) > 1 || key.Expr != nil || key.Type.CollationOf() != 0 || parent.Partitioning.Strategy == 'h' {
		return false
	}
	ord := leaf.ColumnsIn(parent)[parent.MustOrdinal(key.Num)]
	var conds []partitioning.Cond
	for _, k := range leaf.Checks {
		bound, err := x.BindStored(leaf, "check constraints", k.Expr.SQL)
		if err != nil || k.NotValid || k.NotEnforced {
			continue
		}
		for _, e := range expr.Conjuncts(bound[0]) {
			if c, ok := e.(*expr.Call); ok && c.Op != nil && c.Op.Compare != expr.CmpNone && c.Op.Compare != expr.CmpNE {
				ref, isColumn := c.Args[0].(*expr.ColumnRef)
				if value, isConst := c.Args[1].(*expr.Const); isColumn && isConst && ref.Ordinal == ord && !value.Value.IsNull() {
					conds = append(conds, partitioning.Cond{Op: c.Op.Compare, Values: []types.Datum{value.Value}})
				}
			}
		}
	}
	// A default partition stands for the values that have no partition.
	all := catalog.Clone(parent)
	if list := &all.Partitioning.Partitions; !slices.ContainsFunc(*list, func(p catalog.Partition) bool { return p.Default }) {
		*list = append(*list, catalog.Partition{Default: true})
	}
	scheme, err := partitioning.Of(all)
	return err == nil && leaf.Columns[ord].NotNull && !slices.Contains(slices.Delete(scheme.Select(conds), at, at+1), true)
}

// VerifyBounds returns an error if a row of leaf does not belong to the partition t of parent, or to one of parent's ancestors.
func VerifyBounds(x *change.Txn, parent, t, leaf *catalog.Table) error {
	for up, below := parent, t; up != nil; up, below = x.Catalog.Table(up.Parent), up {
		find, err := finder(x, up, leaf)
		if err != nil {
			return err
		}
		want := slices.IndexFunc(up.Partitioning.Partitions, func(p catalog.Partition) bool { return p.Table == below.ID })
		if err := backfill.Scan(x.Ctx, x.Catalog.Txn(), leaf, inKeyOf(up, leaf), func(row types.Row) error {
			got, err := find(row)
			if err != nil || got == want {
				return err
			}
			e := sqlstate.New(sqlstate.CheckViolation, "partition constraint of relation %q is violated by some row", leaf.Name)
			e.Schema, e.Table = x.Catalog.SchemaName(leaf.Schema), leaf.Name
			return e
		}); err != nil {
			return err
		}
	}
	return nil
}

// AttachPartition executes ALTER TABLE ... ATTACH PARTITION. It locks the new partition and the default partition. The users of the
// parent continue, and their later statements see the new partition.
func AttachPartition(x *change.Txn, id catalog.ID, act *ast.AlterAction) error {
	return attachPartition(x, id, act, func(_ catalog.ID, fn func() error) error { return fn() }) // as in PostgreSQL
}

// ReattachPartition is like AttachPartition, but evaluates the partition keys as the owner of the parent. They may call the code of this
// owner, which must not get the rights of a superuser who brings back a table.
func ReattachPartition(x *change.Txn, id catalog.ID, act *ast.AlterAction) error {
	return attachPartition(x, id, act, x.Session.Maintain)
}

// attachPartition passes the steps that evaluate partition keys to evaluate, together with the owner of the parent.
func attachPartition(x *change.Txn, id catalog.ID, act *ast.AlterAction, evaluate func(catalog.ID, func() error) error) error {
	if act.Bound == nil { // the parser accepts this for indexes
		return sqlstate.New(sqlstate.SyntaxError, "syntax error at end of input")
	}
	onParent := x.AtLevel(lockLevel(act))
	parent, err := x.LockTable(id)
	if err != nil {
		return err
	}
	if !parent.Partitioned() {
		return notPartitioned(parent)
	}
	var p catalog.Partition
	err = evaluate(parent.OwnerID(), func() (err error) {
		p, err = tabledef.PartitionBound(x, parent, act.Bound)
		return err
	})
	if err != nil {
		return err
	}
	rel, err := x.Relation(act.Ref)
	if err != nil {
		return err
	}
	old, ok := rel.(*catalog.Table)
	if !ok || old.Materialized() {
		return sqlstate.New(sqlstate.WrongObjectType, "ALTER action ATTACH PARTITION cannot be performed on relation %q", rel.Head().Name).
			WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
	}
	if err := x.RequireOwner(old); err != nil {
		return err
	}
	if old.Partitioned() {
		if _, err := x.LockFamily(old.ID); err != nil {
			return err
		}
	}
	if old, err = x.LockTable(old.ID); err != nil {
		return err
	}
	switch {
	case old.Parent != 0:
		return sqlstate.New(sqlstate.WrongObjectType, "%q is already a partition", old.Name)
	case old.OfType != 0:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot attach a typed table as partition")
	case len(old.InheritsFrom) > 0:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot attach inheritance child as partition")
	case len(old.InheritedBy) > 0:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot attach inheritance parent as partition")
	}
	// Verify this before the change, because the walks over partitions below do not expect a cycle.
	below := *old
	below.Parent = id
	if err := x.Catalog.CheckAcyclic(x.Ctx, old, &below); err != nil {
		return err
	}
	if err := samePersistence("attach", parent, old.Temporary()); err != nil {
		return err
	}
	a, err := alteration(x, old.ID)
	if err != nil {
		return err
	}
	if err := fits(parent, a.T); err != nil {
		return err
	}
	var at int
	err = evaluate(parent.OwnerID(), func() (err error) {
		if at, err = tabledef.PlacePartition(x, parent, old.Name, act.Bound, p); err != nil {
			return err
		}
		if err := hasAllOf(x, parent, a.T); err != nil {
			return err
		}
		return verifyPartition(x, parent, a.old, p, at)
	})
	if err != nil {
		return err
	}
	if parent, err = onParent.MutableTable(id); err != nil {
		return err
	}
	a.T.Parent = id
	shareIdentities(x, parent, a.T)
	for _, c := range a.T.Live {
		c.Required.NotLocal = len(catalog.NotNullParents(x.Catalog, a.T, c.Name)) > 0
	}
	if err := tabledef.CheckHeirs(x, old, a.T, true); err != nil {
		return err
	}
	if err := a.inherit(parent, nil); err != nil {
		return err
	}
	if err := a.finish(); err != nil {
		return err
	}
	if err := PassDown(x, a.old); err != nil {
		return err
	}
	if err := passIdentities(x, old.ID); err != nil {
		return err
	}
	if err := evaluate(parent.OwnerID(), func() error { return addPartition(x, parent, a.T, p, at) }); err != nil || len(parent.ForeignKeys) == 0 {
		return err
	}
	// The foreign keys come last. If one references the parent, the rows of the new partition may reference each other.
	for _, fk := range parent.ForeignKeys {
		if fk.RefTable == old.ID {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot attach table %q as a partition because it is referenced by foreign key %q", old.Name, fk.Name)
		}
	}
	return attachForeignKeys(x, parent, old.ID)
}

// attachForeignKeys gives an attached table and its partitions their parts of the parent's foreign keys. As in PostgreSQL, the rows
// must satisfy a new part even if the key is NOT VALID. The part stays NOT VALID.
func attachForeignKeys(x *change.Txn, parent *catalog.Table, id catalog.ID) error {
	existed := map[catalog.ID]bool{}
	for _, t := range x.Catalog.WithChildren(x.Catalog.Table(id)) {
		for _, fk := range t.ForeignKeys {
			existed[fk.OID] = true
		}
	}
	a, err := alteration(x, id)
	if err != nil {
		return err
	}
	if err := a.inheritForeignKeys(parent); err != nil {
		return err
	}
	if err := a.finish(); err != nil {
		return err
	}
	if err := PassDown(x, a.old); err != nil {
		return err
	}
	return x.EachLeaf(x.Catalog.Table(id), func(t *catalog.Table) error {
		for _, fk := range t.ForeignKeys {
			if existed[fk.OID] || !fk.NotValid || fk.NotEnforced {
				continue
			}
			if err := backfill.ValidateForeignKey(x.Ctx, x.Rows(), t, &fk); err != nil {
				return err
			}
		}
		return nil
	})
}

func notPartitioned(t *catalog.Table) error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "table %q is not partitioned", t.Name)
}

// fits returns an error if a table cannot become a partition of parent, because of a column or a trigger of its own.
func fits(parent, t *catalog.Table) error {
	for _, c := range t.Live {
		if c.Identity != 0 {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "table %q being attached contains an identity column %q", t.Name, c.Name).
				WithDetail("The new partition may not contain an identity column.")
		}
		if o, _, ok := parent.ColumnByName(c.Name); !ok || o.Hidden {
			return sqlstate.New(sqlstate.DatatypeMismatch, "table %q contains column %q not found in parent %q", t.Name, c.Name, parent.Name).
				WithDetail("The new partition may contain only the columns present in parent.")
		}
	}
	for _, g := range t.Triggers {
		if g.Type&catalog.TriggerRow != 0 && (g.OldTable != "" || g.NewTable != "") {
			return sqlstate.New(sqlstate.FeatureNotSupported, "trigger %q prevents table %q from becoming a partition", g.Name, t.Name).
				WithDetail("ROW triggers with transition tables are not supported on partitions.")
		}
	}
	return nil
}

// hasAllOf returns an error if a table cannot become a child of parent, because it lacks a column or a constraint.
func hasAllOf(x *change.Txn, parent, t *catalog.Table) error {
	conflict := func(name, kind string) error {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "constraint %q conflicts with %s constraint on child table %q", name, kind, t.Name)
	}
	for _, c := range parent.Live {
		own, _, ok := t.ColumnByName(c.Name)
		switch {
		case !ok:
			return sqlstate.New(sqlstate.DatatypeMismatch, "child table is missing column %q", c.Name)
		case !own.Type.Same(c.Type) || own.Type.Typmod != c.Type.Typmod:
			return sqlstate.New(sqlstate.DatatypeMismatch, "child table %q has different type for column %q", t.Name, c.Name)
		case own.Collation != c.Collation:
			return sqlstate.New(sqlstate.CollationMismatch, "child table %q has different collation for column %q", t.Name, c.Name)
		case c.PassesNotNull() && !own.RejectsNull():
			return sqlstate.New(sqlstate.DatatypeMismatch, "column %q in child table %q must be marked NOT NULL", c.Name, t.Name)
		case c.Generated != nil && own.Generated == nil:
			return sqlstate.New(sqlstate.DatatypeMismatch, "column %q in child table must be a generated column", c.Name)
		case c.Generated == nil && own.Generated != nil:
			return sqlstate.New(sqlstate.DatatypeMismatch, "column %q in child table must not be a generated column", c.Name)
		case c.Virtual != own.Virtual:
			return tabledef.OtherGenerationKind(sqlstate.DatatypeMismatch, c)
		}
	}
	for _, c := range parent.Live {
		switch own, _, _ := t.ColumnByName(c.Name); {
		case !c.PassesNotNull():
		case own.Required.NoInherit:
			return conflict(own.Required.Name, "non-inherited")
		case c.NotNull && !own.NotNull:
			return conflict(own.Required.Name, "NOT VALID")
		}
	}
	for _, k := range parent.Checks {
		own := t.CheckByName(k.Name)
		switch {
		case k.NoInherit:
		case own == nil:
			return sqlstate.New(sqlstate.DatatypeMismatch, "child table is missing constraint %q", k.Name)
		case own.Expr.SQL != tabledef.Moved(&k.Expr, parent, t).SQL:
			return sqlstate.New(sqlstate.DatatypeMismatch, "child table %q has different definition for check constraint %q", t.Name, k.Name)
		case own.NoInherit:
			return conflict(k.Name, "non-inherited")
		case own.NotEnforced && !k.NotEnforced:
			return conflict(k.Name, "NOT ENFORCED")
		case own.NotValid && !k.NotValid:
			return conflict(k.Name, "NOT VALID")
		}
	}
	return nil
}

// attachIndex executes ALTER INDEX ... ATTACH PARTITION. Dumps use it to connect the indexes of partitions to the parent's index.
func attachIndex(x *change.Txn, parent *catalog.Table, px *catalog.Index, act *ast.AlterAction) error {
	if !parent.Partitioned() {
		return sqlstate.New(sqlstate.WrongObjectType, "ALTER action ATTACH PARTITION cannot be performed on relation %q", px.Name).
			WithDetail("This operation is not supported for indexes.")
	}
	name := bind.ObjectName(act.Ref)
	old, ix, err := x.Catalog.ResolveIndex(x.Ctx, name)
	if err != nil {
		return err
	}
	if ix == nil {
		if oid, err := x.Catalog.LookupOID(x.Ctx, name); err != nil {
			return err
		} else if oid != 0 {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "%q is not an index", name.Name)
		}
		return change.WithoutPosition(catalog.UndefinedRelation(name))
	}
	if ix.Parent == px.OID {
		return noteAttached(x, parent.ID, px.OID)
	}
	refuse := func(code sqlstate.Code, why string, args ...any) error {
		return sqlstate.New(code, "cannot attach index %q as a partition of index %q", ix.Name, px.Name).WithDetail(why, args...)
	}
	switch {
	case ix.Parent != 0:
		return refuse(sqlstate.ObjectNotInPrereqState, "Index %q is already attached to another index.", ix.Name)
	case old.Parent != parent.ID:
		return refuse(sqlstate.ObjectNotInPrereqState, "Index %q is not an index on any partition of table %q.", ix.Name, parent.Name)
	case hasPart(old, px.OID):
		return refuse(sqlstate.ObjectNotInPrereqState, "Another index is already attached for partition %q.", old.Name)
	}
	if err := x.RequireChild(old, x.RequireOwner); err != nil {
		return err
	}
	t, err := x.MutableTable(old.ID)
	if err != nil {
		return err
	}
	own := t.IndexByOID(ix.OID)
	if !tabledef.IsPart(parent, px, t, own) {
		return refuse(sqlstate.InvalidObjectDefinition, "The index definitions do not match.")
	}
	if px.Constraint != 0 && own.Constraint == 0 {
		return refuse(sqlstate.InvalidObjectDefinition, "The index %q belongs to a constraint in table %q but no constraint exists for index %q.", px.Name, parent.Name, ix.Name)
	}
	for _, k := range own.Columns {
		if c := t.Column(k.Num); px.Constraint == 'p' && !c.RejectsNull() {
			return invalidDefinition("invalid primary key definition").WithDetail("Column %q of relation %q is not marked NOT NULL.", c.Name, t.Name)
		}
	}
	own.Parent = px.OID
	if err := x.Catalog.Put(x.Ctx, t); err != nil {
		return err
	}
	return noteAttached(x, parent.ID, px.OID)
}

// noteAttached lets an index of a partitioned table, and the indexes of which it is a part, be valid once they have all their parts.
func noteAttached(x *change.Txn, table, index catalog.ID) error {
	for t := x.Catalog.Table(table); t != nil && index != 0; t = x.Catalog.Table(t.Parent) {
		ix := t.IndexByOID(index)
		if ix.AwaitsAttach {
			if err := x.UpdateTable(t.ID, func(t *catalog.Table) { t.IndexByOID(index).AwaitsAttach = false }); err != nil {
				return err
			}
		}
		index = ix.Parent
	}
	return nil
}
