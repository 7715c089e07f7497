package table

import (
	"slices"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the actions of ALTER TABLE on columns. alterActions says which functions belong to each.

// onColumn adapts an action that changes the column that it names.
func onColumn(apply func(*Alteration, *catalog.Column, *ast.AlterAction) error) applyFunc {
	return func(a *Alteration, act *ast.AlterAction) error {
		c, err := a.column(act.Name)
		if err != nil {
			return err
		}
		return apply(a, c, act)
	}
}

// column returns the column that an action names.
func (a *Alteration) column(name string) (*catalog.Column, error) {
	if catalog.SystemColumn(name) != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter system column %q", name)
	}
	c, _, ok := a.T.ColumnByName(name)
	if !ok || c.Hidden {
		return nil, change.ErrNoColumn(name, a.T.Name)
	}
	return c, nil
}

func checkAddColumn(a *Alteration, act *ast.AlterAction, p position) error {
	if p.child && a.T.Parent != 0 {
		return sqlstate.New(sqlstate.WrongObjectType, "cannot add column to a partition")
	}
	_, _, exists := a.T.ColumnByName(act.Column.Name)
	identity := slices.ContainsFunc(act.Column.Constraints, func(c *ast.ColumnConstraint) bool { return c.Kind == ast.ConstraintIdentity })
	if identity && p.ancestor && !p.only && !exists && !a.T.Partitioned() {
		return invalidDefinition("cannot recursively add identity column to table that has child tables")
	}
	return nil
}

func (a *Alteration) addColumn(act *ast.AlterAction) error {
	x, t := a.Txn, a.T
	if _, _, ok := t.ColumnByName(act.Column.Name); ok && act.IfExists {
		x.Notice(sqlstate.DuplicateColumn, "column %q of relation %q already exists, skipping", act.Column.Name, t.Name)
		return nil
	}
	nc, err := tabledef.AddColumn(x, t, act.Column, a.schema)
	if err != nil {
		return err
	}
	col, num := t.Column(nc.Num), nc.Num
	col.NotLocal = a.cause == FromParent && t.Parent == 0
	addToWholeRows(t, col)
	if k := nc.NotNull; k != nil {
		if _, err := tabledef.NotNullColumn(t, k); err != nil {
			return err
		}
		own := catalog.NotNullConstraint{Name: k.Name, NoInherit: k.NoInherit, NotLocal: a.cause == FromParent}
		if err := tabledef.AddNotNull(x, t, col, own, true); err != nil {
			return err
		}
	}
	if a.cause == FromParent && t.Parent != 0 {
		shareIdentity(x, x.Catalog.Table(t.Parent), col)
	}
	evaluates := col.Default != nil || col.Type.HasConstraints() || col.Type.IsDomain() && col.Type.Domain.Default != ""
	if nc.Generated != nil && !col.Virtual || evaluates {
		if err := rowsNotStored(x, t, false); err != nil { // an index on the whole row is built again
			return err
		}
	}
	switch {
	case nc.Generated != nil:
		if err := tabledef.SetGenerated(x, t, col, nc.Generated); err != nil {
			return change.WithoutPosition(err)
		}
		if err := a.regenerate(col); err != nil {
			return err
		}
	case evaluates:
		sql := "NULL"
		if col.Default != nil {
			sql = col.Default.SQL
		} else if d := col.Type.Domain.Default; d != "" {
			sql = d
		}
		e, err := x.BindDefault(col, sql)
		if err != nil {
			return err
		}
		if expr.Has(e, expr.Immovable) || col.Type.HasConstraints() {
			a.rewrite, a.reason = true, a.reason|catalog.RewriteDefault
			a.compute[num] = e
			break
		}
		d, err := e.Eval(x.Session.EvalContext(), nil)
		if err != nil {
			return err
		}
		if missing := rowenc.EncodeMissing(col.Type, d); rowenc.FitsCatalog(d, missing) {
			col.Missing = missing
		} else {
			a.rewrite, a.reason = true, a.reason|catalog.RewriteDefault
		}
		if d.IsNull() && col.NotNull {
			a.check.NotNull = append(a.check.NotNull, num)
		}
		a.compute[num] = e
	case col.NotNull:
		a.check.NotNull = append(a.check.NotNull, num)
	}
	if a.leavesChildren() {
		return invalidDefinition("column must be added to child tables too")
	}
	for _, k := range slices.Concat(nc.Checks, mergeKeys(nc.Keys), nc.References) {
		if err := a.addConstraint(k); err != nil {
			return err
		}
	}
	return nil
}

// recurseAddColumn gives a child the column of its parent. A table that inherits may have the column already.
func recurseAddColumn(r *recursion, act *ast.AlterAction) (applies bool, err error) {
	x, name, from := r.x, act.Column.Name, r.partitioned
	have, _, exists := r.child.ColumnByName(name)
	if from != nil {
		dropped := slices.ContainsFunc(r.stmt.Actions, func(a *ast.AlterAction) bool { return a.Kind == ast.DropColumn && a.Name == name })
		if exists && !dropped {
			return false, nil // IF NOT EXISTS
		}
	} else {
		if _, _, ok := r.before.ColumnByName(name); ok {
			return false, nil // IF NOT EXISTS
		}
		for _, from = range x.Catalog.ParentsOf(r.child) {
			if _, _, ok := from.ColumnByName(name); ok {
				break
			}
		}
		if err := x.RequireChild(r.child, x.RequireOwner); err != nil { // also if the column is only merged
			return false, err
		}
	}
	c, _, _ := from.ColumnByName(name)
	if exists && r.partitioned == nil {
		*act = ast.AlterAction{Pos: act.Pos, Kind: ast.AddConstraint, Table: tabledef.NotNullOn(name)}
		return c.PassesNotNull(), r.mergeColumn(have, c)
	}
	if !c.NotNull || c.Required.NoInherit { // a later action adds a constraint that is NOT VALID
		c = new(*c)
		c.NotNull, c.Required = false, catalog.NotNullConstraint{}
	}
	act.IfExists = false
	act.Column, err = tabledef.ColumnDef(x, from, c, map[string]bool{"defaults": true, "generated": true})
	return true, err
}

// mergeColumn returns an error unless the child's own column can stand for the new column c of its parent.
func (r *recursion) mergeColumn(own, c *catalog.Column) error {
	if !own.Type.Same(c.Type) || own.Type.Typmod != c.Type.Typmod {
		return sqlstate.New(sqlstate.DatatypeMismatch, "child table %q has different type for column %q", r.child.Name, c.Name)
	}
	if own.Collation != c.Collation {
		return sqlstate.New(sqlstate.CollationMismatch, "child table %q has different collation for column %q", r.child.Name, c.Name)
	}
	if own.Virtual != c.Virtual { // a query on the parent would read other values than one on the child
		return sqlstate.New(sqlstate.DatatypeMismatch, "inherited column %q has a generation conflict", c.Name)
	}
	r.x.Notice(sqlstate.SuccessfulCompletion, "merging definition of column %q for child %q", c.Name, r.child.Name)
	return nil
}

// checkOwnColumn returns an error if a column is inherited or part of the partition key. verb is "drop" or "alter".
func checkOwnColumn(a *Alteration, name, verb string, p position) error {
	if p.child && a.Txn.Catalog.ColumnParents(a.T, name) > 0 {
		return invalidDefinition("cannot %s inherited column %q", verb, name)
	}
	if c, _, ok := a.T.ColumnByName(name); ok && a.T.Partitioned() {
		if in, _ := a.T.InPartitionKey(c.Num); in {
			return invalidDefinition("cannot %s column %q because it is part of the partition key of relation %q", verb, name, a.T.Name)
		}
	}
	return nil
}

func checkDropColumn(a *Alteration, act *ast.AlterAction, p position) error {
	if err := checkOwnColumn(a, act.Name, "drop", p); err != nil {
		return err
	}
	if _, _, ok := a.T.ColumnByName(act.Name); ok && p.withoutPartitions {
		return invalidDefinition("cannot drop column from only the partitioned table when partitions exist").WithHint(hintWithoutOnly)
	}
	return nil
}

// recurseDropColumn drops a child's column, unless the child has defined it too, or also inherits it from another table. With
// ONLY, the column becomes the child's own.
func recurseDropColumn(r *recursion, act *ast.AlterAction) (bool, error) {
	c, _, ok := r.child.ColumnByName(act.Name)
	switch {
	case !ok || r.partitioned != nil:
		return ok, nil
	case r.stmt.Only:
		return false, r.disinherit(func(t *catalog.Table) { t.Column(c.Num).NotLocal = false })
	}
	return c.NotLocal && r.x.Catalog.ColumnParents(r.child, act.Name) == 0, nil
}

func checkColumnType(a *Alteration, act *ast.AlterAction, p position) error {
	if c, _, ok := a.T.ColumnByName(act.Name); ok && c.Identity != 0 && !c.SharesIdentity {
		typ, err := a.Txn.UsableType(act.Type)
		if err != nil {
			return err
		}
		if err := tabledef.IdentityType(typ); err != nil {
			return err
		}
	}
	if c, _, ok := a.old.ColumnByName(act.Name); ok && c.Generated != nil && act.Using != nil {
		return sqlstate.New(sqlstate.InvalidColumnDefinition, "cannot specify USING when altering type of generated column").
			WithDetail("Column %q is a generated column.", c.Name).At(int(act.NamePos))
	}
	return atColumn(act, checkOwnColumn(a, act.Name, "alter", p))
}

// checkChildrenRetyped returns an error unless a column gets its new type in all children, and in all their parents. Like
// PostgreSQL, it examines the children's identity columns before the users of the parent's column.
func (a *Alteration) checkChildrenRetyped(act *ast.AlterAction, typ *types.T) error {
	if a.leavesChildren() {
		return invalidDefinition("type of inherited column %q must be changed in child tables too", act.Name)
	}
	if a.cause == FromParent || len(a.T.InheritedBy) == 0 {
		return nil
	}
	tree := append(a.Txn.Descendants(a.T.ID), a.T.ID)
	for _, id := range tree {
		child := a.Txn.Catalog.Table(id)
		for _, parent := range a.Txn.Catalog.ParentsOf(child) {
			if _, _, ok := parent.ColumnByName(act.Name); ok && id != a.T.ID && !slices.Contains(tree, parent.ID) {
				return invalidDefinition("cannot alter inherited column %q of relation %q", act.Name, child.Name)
			}
		}
		if c, _, ok := child.ColumnByName(act.Name); ok && c.Identity != 0 {
			if err := tabledef.IdentityType(typ); err != nil {
				return err
			}
		}
	}
	return nil
}

// setColumnType executes ALTER COLUMN ... SET DATA TYPE.
func (a *Alteration) setColumnType(act *ast.AlterAction) error {
	x, t := a.Txn, a.T
	c, err := a.column(act.Name)
	if err != nil {
		return err
	}
	if !a.old.Column(c.Num).Type.Identical(c.Type) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of column %q twice", act.Name)
	}
	if a.retyped == nil {
		a.retyped = make(map[string]bool)
	}
	a.retyped[act.Name] = true
	delete(a.compute, c.Num) // the last USING wins
	typ, err := x.UsableType(act.Type)
	if err != nil {
		return err
	}
	collation, err := bind.Collation(x.Ctx, x.Catalog, act.Collation, typ)
	if err != nil {
		return err
	}
	if err := rowsNotStored(x, t, true); err != nil {
		return err
	}
	using := act.Using
	switch {
	case using != nil:
	case c.Virtual: // it has no values to convert
		using = &ast.Null{Pos: ast.NoPos}
	default:
		using = &ast.ColumnRef{Pos: ast.NoPos, Parts: []string{c.Name}}
	}
	if using, err = x.WithType(using, typ); err != nil {
		return err
	}
	_, bound, err := x.BindAssigned(a.old, "transform expressions", using, typ)
	if err != nil {
		return err
	}
	s := x.Session.EvalContext().Settings
	e, ok, err := expr.Coerce(s, bound, typ, types.CastAssignment)
	if err != nil {
		return err
	}
	if !ok {
		if act.Using == nil {
			return sqlstate.New(sqlstate.DatatypeMismatch, "column %q cannot be cast automatically to type %s", c.Name, typ.Plain()).
				WithHint("You might need to specify \"USING %s::%s\".", quote.Ident(c.Name), types.FormatType(typ, typ.Typmod, true))
		}
		return sqlstate.New(sqlstate.DatatypeMismatch, "result of USING clause for column %q cannot be cast automatically to type %s", c.Name, typ.Plain()).
			WithHint("You might need to add an explicit cast.")
	}
	if err := a.checkChildrenRetyped(act, typ); err != nil {
		return err
	}
	if err := checkUnused(x, t, c); err != nil {
		return err
	}
	if c.Identity != 0 && !c.SharesIdentity {
		retype := func() error {
			return a.changeIdentity(c, []ast.Option{{Pos: ast.NoPos, Name: "as", Value: &ast.String{Value: typ.Name}}})
		}
		if a.unlocked { // the lock on the sequence would stop all inserts
			a.whenLocked = append(a.whenLocked, retype)
		} else if err := retype(); err != nil {
			return err
		}
	}
	zone := x.Session.EvalContext().Location
	rowsStay := collation == c.Collation && widens(c.Type, typ, zone) && onlyRelabels(e, a.old.MustOrdinal(c.Num), zone) && onlyStored(t, c)
	c.Type, c.Collation, c.Storage, c.Compression = typ, collation, 0, 0
	if err := keepCasts(x, a.old, t, c.Num); err != nil {
		return err
	}
	if err := a.redefineUsers(c); err != nil {
		return err
	}
	if c.Default != nil && c.Identity == 0 {
		if err := x.CheckDefault(c, c.Default.SQL); err != nil {
			return sqlstate.New(sqlstate.DatatypeMismatch, "default for column %q cannot be cast automatically to type %s", c.Name, typ.Plain())
		}
	}
	for ix := range t.AllIndexes {
		for i := range ix.Columns {
			k := &ix.Columns[i]
			switch {
			case k.Num == c.Num:
				if err := retypeKey(x, t, ix, k, typ); err != nil {
					return err
				}
				if err := tabledef.PeriodType(c); err != nil && ix.Period && i == len(ix.Columns)-1 {
					return err
				}
			case k.Expr != nil && slices.Contains(k.Expr.Columns, c.Num):
				e, err := x.StoredTree(t, k.Expr)
				if err != nil {
					return err
				}
				if err := index.Expression(x, t, k, e); err != nil {
					return err
				}
				if err := index.Weights(x, t, ix, k); err != nil {
					return err
				}
			default:
				continue
			}
			if err := index.ResolveOpClass(x, ix.Method, k); err != nil {
				return err
			}
			index.ChooseLayout(ix)
		}
		if ix.Uses(c.Num) && !rowsStay {
			index.SetFormat(x, t, ix)
		}
	}
	if c.Virtual {
		return a.retypeVirtual(c)
	}
	if err := tabledef.RebindStatistics(x, t, c.Num); err != nil || rowsStay {
		return err
	}
	a.rewrite, a.reason = true, a.reason|catalog.RewriteType
	if c.NotNull {
		a.check.NotNull = append(a.check.NotNull, c.Num)
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; !k.NotValid && slices.Contains(k.Expr.Columns, c.Num) {
			a.check.Checks = append(a.check.Checks, backfill.Check{Name: k.Name})
		}
	}
	a.compute[c.Num] = e
	if !keepsValues(e, a.old.MustOrdinal(c.Num)) {
		a.converted = append(a.converted, c.Num)
	}
	return nil
}

// keepCasts adapts the checks, indexes and statistics that use a column to its new type. old has the former types.
//
// A stored tree has no implicit casts. So b / 2 would become an integer division if b changed from numeric to integer. PostgreSQL prints
// the expression, here as b / (2)::numeric, and reads this text again. keepCasts does the same. It leaves an expression as it is if the
// casts make no difference, so that the expression still matches one of another table that is written alike.
func keepCasts(x *change.Txn, old, t *catalog.Table, column catalog.AttNum) error {
	var all []*catalog.Expr
	for i := range t.Checks {
		all = append(all, &t.Checks[i].Expr)
	}
	for ix := range t.AllIndexes {
		all = append(all, ix.Expressions()...)
	}
	for _, s := range t.Statistics {
		for i := range s.Exprs {
			all = append(all, &s.Exprs[i])
		}
	}
	text := x.Session.Definition
	for _, e := range all {
		if !slices.Contains(e.Columns, column) {
			continue
		}
		tree, err := x.Session.PlanContext().Parser.ParseExpr(text(old, e.SQL))
		if err != nil {
			return change.WithoutPosition(err)
		}
		stored, uses, err := x.Analyze(old, tree, nil)
		if err != nil {
			return change.WithoutPosition(err)
		}
		if text(t, stored) != text(t, e.SQL) {
			e.SQL, e.DependsOn = stored, change.DependOnAll(x.NamedIn(nil, stored), uses)
		}
	}
	return nil
}

// checkUnused returns an error if an object that depends on a column prevents a new type.
func checkUnused(x *change.Txn, t *catalog.Table, c *catalog.Column) error {
	for _, k := range t.Columns {
		if k.Generated != nil && slices.Contains(k.Generated.Columns, c.Num) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a generated column").
				WithDetail("Column %q is used by generated column %q.", c.Name, k.Name)
		}
	}
	if users := columnUsers(x, t, c.Num, ""); len(users) > 0 {
		return errColumnInUse(x, users[0], c.Name)
	}
	return nil
}

// redefineUsers follows PostgreSQL, which drops the indexes and constraints of a column for a new type or expression, and defines
// them again. A constraint that the table only inherits thus becomes a fresh copy of the parent's constraint.
func (a *Alteration) redefineUsers(c *catalog.Column) error {
	t := a.T
	for ix := range t.AllIndexes {
		if ix.Uses(c.Num) {
			ix.ColumnNames = nil
		}
	}
	if a.cause == FromParent {
		a.redefineInherited(c)
	}
	if a.unlocked { // the locks on the other tables would stop their users for the whole rewrite
		a.whenLocked = append(a.whenLocked, func() error { return a.redefineReferences(c.Num) })
		return nil
	}
	return a.redefineReferences(c.Num)
}

// redefineReferences is the part of redefineUsers for the foreign keys that reference the column.
func (a *Alteration) redefineReferences(column catalog.AttNum) error {
	for _, in := range a.T.Inbound {
		from := a.Txn.Catalog.Table(in.Table)
		if fk := from.ForeignKeyByOID(in.Constraint); slices.Contains(fk.RefColumns, column) && a.freshName(from, fk) != fk.Name {
			name := a.freshName(from, fk)
			if err := updateLinked(a.Txn, a.T, in.Table, func(t *catalog.Table) { t.ForeignKeyByOID(in.Constraint).Name = name }); err != nil {
				return err
			}
		}
	}
	return nil
}

// freshName returns the name of a foreign key after it is defined again. A partition's copy takes that of its parent, if this is free.
func (a *Alteration) freshName(t *catalog.Table, fk *catalog.ForeignKey) string {
	if parent := a.Txn.Catalog.Table(t.Parent); parent != nil && fk.Parent != 0 {
		if above := parent.ForeignKeyByOID(fk.Parent); above != nil && !change.ConstraintNamed(t, a.freshName(parent, above)) {
			return a.freshName(parent, above)
		}
	}
	return fk.Name
}

// redefineInherited is the part of redefineUsers for the constraints that a child has from its parents.
func (a *Alteration) redefineInherited(c *catalog.Column) {
	t := a.T
	for i := range t.ForeignKeys {
		if fk := &t.ForeignKeys[i]; slices.Contains(fk.Columns, c.Num) {
			fk.Name = a.freshName(t, fk)
		}
	}
	if k, valid := a.inheritedNotNull(c); c.Required.NotLocal && k.NotLocal {
		if !change.ConstraintNamed(t, k.Name) {
			c.Required.Name = k.Name
		}
		c.Required.Comment, c.NotNull = "", c.NotNull && valid
	}
	for i := range t.Checks {
		k := &t.Checks[i]
		if !k.NotLocal && !k.Inherited || !slices.Contains(k.Expr.Columns, c.Num) {
			continue
		}
		valid, enforced := false, false
		for _, p := range a.Txn.Catalog.ParentsOf(t) {
			if from := p.CheckByName(k.Name); from != nil && !from.NoInherit {
				valid, enforced = valid || !from.NotValid, enforced || !from.NotEnforced
			}
		}
		k.Comment, k.NotValid, k.NotEnforced = "", k.NotValid || !valid, k.NotEnforced || !enforced
	}
}

// checkRetyped returns an error if a definition does not fit the new types of its columns. It runs after all actions, because a
// definition can have several such columns.
func (a *Alteration) checkRetyped() error {
	x, t := a.Txn, a.T
	for _, c := range t.Live {
		if !a.retyped[c.Name] {
			continue
		}
		if c.Generated != nil {
			if _, err := a.bindGenerated(c); err != nil {
				return err
			}
		}
		for ix := range t.AllIndexes {
			if ix.Predicate == nil || !ix.Uses(c.Num) {
				continue
			}
			bound, err := x.BindStored(t, "index predicates", ix.Predicate.SQL)
			if err != nil {
				return err
			}
			if _, err := index.Predicate(x, bound[0]); err != nil {
				return err
			}
			ix.Predicate = new(*ix.Predicate)
			ix.Predicate.MayVary = change.MayVary(bound[0])
		}
		tables, err := a.checkRetypedBelow(c.Name)
		if err != nil {
			return err
		}
		// PostgreSQL defines the table's own constraints again, then those of its descendants, and then the keys that reference it.
		if slices.ContainsFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return slices.Contains(fk.Columns, c.Num) }) {
			tables = nil
		}
		for _, one := range slices.Insert(tables, 0, t) {
			if err := (&Alteration{Txn: x, T: one}).rebindChecksOf(c.Name); err != nil {
				return err
			}
		}
		if err := tabledef.CheckKeyTypes(x, t, c); err != nil {
			return err
		}
	}
	return nil
}

// rebindChecksOf returns an error if a check that uses a column does not fit the present types.
func (a *Alteration) rebindChecksOf(column string) error {
	c, _, _ := a.T.ColumnByName(column)
	for _, k := range a.T.Checks {
		if slices.Contains(k.Expr.Columns, c.Num) {
			if err := a.rebind(&backfill.Check{Name: k.Name}); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRetypedBelow returns an error if a descendant's views or indexes prevent the new type of a column. The recursion finds this too,
// but PostgreSQL reports such a fault before that of any table's constraint. It visits the tables by level, and then by age. If the
// statement drops something, the descendants may still lose the users of the column. The result has copies of the descendants
// with the new types.
func (a *Alteration) checkRetypedBelow(column string) (retyped []*catalog.Table, _ error) {
	if a.cause == FromParent || a.drops {
		return nil, nil
	}
	x, queue := a.Txn, slices.Sorted(slices.Values(a.T.ChildrenOf()))
	for i := 0; i < len(queue); i++ {
		child := x.Catalog.Table(queue[i])
		if child == nil {
			return nil, change.ErrUnreadableChild(queue[i])
		}
		for _, id := range slices.Sorted(slices.Values(child.ChildrenOf())) {
			if len(child.InheritedBy) == 0 || !slices.Contains(queue, id) {
				queue = append(queue, id)
			}
		}
		child = catalog.Clone(child)
		for _, c := range child.Live {
			if from, _, ok := a.T.ColumnByName(c.Name); ok && a.retyped[c.Name] {
				c.Type, c.Collation = from.Type, from.Collation
			}
		}
		own, _, ok := child.ColumnByName(column)
		if !ok {
			continue
		}
		if err := checkUnused(x, child, own); err != nil {
			return nil, err
		}
		if err := keepCasts(x, x.Catalog.Table(child.ID), child, own.Num); err != nil {
			return nil, err
		}
		for ix := range child.AllIndexes {
			for _, e := range ix.Expressions() {
				if !slices.Contains(e.Columns, own.Num) {
					continue
				}
				if _, err := x.BindStored(child, "index expressions", e.SQL); err != nil {
					return nil, err
				}
			}
		}
		retyped = append(retyped, child)
	}
	return retyped, nil
}

// retypeKey adapts a key column of an index to the new type and collation of its column.
func retypeKey(x *change.Txn, t *catalog.Table, ix *catalog.Index, k *catalog.IndexColumn, typ *types.T) error {
	weighted := k.Expr != nil
	if k.Type = typ; weighted {
		k.Expr, k.Order = nil, catalog.TextOrder{}
	}
	if !weighted && index.Nondeterministic(x, k.ValueType(t)) == nil {
		return nil
	}
	referenced := slices.ContainsFunc(x.Referencing(t), func(in catalog.InboundKey) bool {
		from := x.Catalog.Table(in.Table)
		return from != nil && slices.ContainsFunc(from.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.RefIndex == ix.OID })
	})
	if ix == &t.Primary || referenced {
		return sqlstate.Unsupported("a new type for a primary or referenced key in a nondeterministic collation").WithHint("Drop the constraint first.")
	}
	return index.Weights(x, t, ix, k)
}

// widens reports whether the type to differs from the type from, has all its values, and stores them in the same way. zone is the time
// zone of the conversion.
func widens(from, to *types.T, zone *time.Location) bool {
	stamp := func(t *types.T) bool { return t.OID == types.OIDTimestamp || t.OID == types.OIDTimestampTZ }
	textual := func(t *types.T) bool { return t.OID == types.OIDText || t.OID == types.OIDVarchar }
	switch {
	case from.Identical(to):
		return false
	case textual(from) && textual(to):
		return to.Typmod < 0 || from.Typmod >= 0 && from.Typmod <= to.Typmod
	case stamp(from) && stamp(to):
		return (from.OID == to.OID || isUTC(zone)) && (to.Typmod < 0 || from.Typmod >= 0 && from.Typmod <= to.Typmod)
	case from.OID == types.OIDNumeric && to.OID == types.OIDNumeric:
		precision, scale, limited := types.NumericPrecisionScale(from.Typmod)
		toPrecision, toScale, toLimited := types.NumericPrecisionScale(to.Typmod)
		return !toLimited || limited && scale == toScale && precision <= toPrecision
	}
	return false
}

// isUTC reports whether a time zone has the offset 0 at all times.
func isUTC(zone *time.Location) bool {
	t := time.Unix(0, 0).In(zone)
	_, offset := t.Zone()
	start, end := t.ZoneBounds()
	return offset == 0 && start.IsZero() && end.IsZero()
}

// onlyRelabels reports whether a conversion only returns the column with the given ordinal, or casts it to wider types.
func onlyRelabels(e expr.Expr, ordinal int, zone *time.Location) bool {
	if cast, ok := e.(*expr.Cast); ok {
		return widens(cast.Arg.Type(), cast.T, zone) && onlyRelabels(cast.Arg, ordinal, zone)
	}
	ref, ok := e.(*expr.ColumnRef)
	return ok && ref.Ordinal == ordinal
}

// onlyStored reports whether a table computes nothing from a column, and has it only in plain B-trees. A wider type could
// otherwise select other functions or operator classes.
func onlyStored(t *catalog.Table, c *catalog.Column) bool {
	computes := func(k catalog.IndexColumn) bool { return k.Expr != nil }
	for ix := range t.AllIndexes {
		plain := ix.Method == "" && ix.Predicate == nil && !ix.Excludes() && !slices.ContainsFunc(ix.Columns, computes)
		if ix.Uses(c.Num) && !plain {
			return false
		}
	}
	return c.Generated == nil && !slices.ContainsFunc(t.Checks, func(k catalog.Check) bool { return slices.Contains(k.Expr.Columns, c.Num) })
}

// keepsValues reports whether a conversion either fails or returns the unchanged value of the column with the given ordinal.
func keepsValues(e expr.Expr, ordinal int) bool {
	integer := func(t *types.T) bool {
		return t.OID == types.OIDInt2 || t.OID == types.OIDInt4 || t.OID == types.OIDInt8
	}
	switch e := e.(type) {
	case *expr.ColumnRef:
		return e.Ordinal == ordinal
	case *expr.Cast:
		return integer(e.T) && integer(e.Arg.Type()) && keepsValues(e.Arg, ordinal)
	}
	return false
}

// errColumnInUse is the error for a new type of a column on which user depends.
func errColumnInUse(x *change.Txn, user change.Part, column string) error {
	obj := x.Describe(user.Obj)
	how, who := "by a view or rule", "rule _RETURN on "+obj
	switch {
	case user.Kind == change.RulePart:
		who = "rule " + user.Name + " on " + obj
	case user.Kind == change.TriggerPart:
		how, who = "in a trigger definition", "trigger "+user.Name+" on "+obj
	case user.Kind == change.PolicyPart:
		how, who = "in a policy definition", "policy "+user.Name+" on "+obj
	case user.Obj.DescKind() == catalog.KindPublicationMember:
		how, who = "by a publication WHERE clause", obj
	case user.Obj.DescKind() == catalog.KindFunction:
		how, who = "by a function or procedure", obj
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used %s", how).WithDetail("%s depends on column %q", who, column)
}

func (a *Alteration) errIdentity(c *catalog.Column) error {
	return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is an identity column", c.Name, a.T.Name)
}

// setColumnDefault executes SET DEFAULT.
func (a *Alteration) setColumnDefault(c *catalog.Column, act *ast.AlterAction) error {
	if c.Identity != 0 {
		return a.errIdentity(c)
	}
	if c.Generated != nil {
		return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is a generated column", c.Name, a.T.Name).
			WithHint("Use ALTER TABLE ... ALTER COLUMN ... SET EXPRESSION instead.")
	}
	return change.WithoutPosition(a.Txn.SetDefault(c, act.Expr))
}

// dropColumnDefault executes DROP DEFAULT.
func (a *Alteration) dropColumnDefault(c *catalog.Column, _ *ast.AlterAction) error {
	if c.Identity != 0 {
		return a.errIdentity(c)
	}
	if c.Generated != nil {
		e := sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is a generated column", c.Name, a.T.Name)
		if c.Virtual {
			return e
		}
		return e.WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.")
	}
	c.Default, c.DefaultOID = nil, 0
	return nil
}

// alterViewDefault executes SET DEFAULT and DROP DEFAULT for a column of a view.
func alterViewDefault(x *change.Txn, view catalog.Relation, act *ast.AlterAction) error {
	return x.ChangeWritten(view.Head().ID, func(t *catalog.Table) error {
		c, _, ok := t.ColumnByName(act.Name) // t has the columns of the view
		if !ok {
			return change.ErrNoColumn(act.Name, t.Name)
		}
		if act.Kind == ast.AlterColumnDropDefault {
			c.Default, c.DefaultOID = nil, 0
			return nil
		}
		return change.WithoutPosition(x.SetDefault(c, act.Expr))
	})
}

func (a *Alteration) errHasDefault(c *catalog.Column) error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q already has a default value", c.Name, a.T.Name)
}

// addIdentity executes ADD GENERATED ... AS IDENTITY.
func (a *Alteration) addIdentity(c *catalog.Column, act *ast.AlterAction) error {
	identity := byte('d')
	if act.Constraint.Always {
		identity = 'a'
	}
	changed := *c // as in PostgreSQL, the errors of the sequence come before those of the column
	if err := tabledef.AddSerial(a.Txn, a.T, &changed, a.schema, act.Constraint.Sequence, identity); err != nil {
		return err
	}
	if c.RejectsNull() && !c.NotNull {
		return a.errNotValid(c)
	}
	if !c.NotNull {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q must be declared NOT NULL before identity can be added", c.Name, a.T.Name)
	}
	if c.Identity != 0 {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is already an identity column", c.Name, a.T.Name)
	}
	if c.Default != nil || c.Generated != nil {
		return a.errHasDefault(c)
	}
	*c = changed
	return nil
}

// dropIdentity executes DROP IDENTITY.
func (a *Alteration) dropIdentity(c *catalog.Column, act *ast.AlterAction) error {
	if c.Identity == 0 {
		return a.Txn.IfExists(act.IfExists,
			sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is not an identity column", c.Name, a.T.Name))
	}
	if seq := a.Txn.Catalog.ByID(c.Sequence); seq != nil {
		a.dropped = append(a.dropped, droppedSequence{seq: seq, what: a.Txn.Describe(seq)})
	}
	c.Identity, c.Sequence, c.Default, c.DefaultOID = 0, 0, nil, 0
	return nil
}

// setIdentity changes an identity column: whether it is ALWAYS or BY DEFAULT, and the options of its sequence.
func (a *Alteration) setIdentity(c *catalog.Column, act *ast.AlterAction) error {
	if c.Identity == 0 {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is not an identity column", c.Name, a.T.Name)
	}
	given := false
	var rest []ast.Option
	for _, o := range act.Options {
		if o.Name != "always" {
			rest = append(rest, o)
			continue
		}
		if given {
			return change.ErrRedundantOptions()
		}
		given = true
		c.Identity = 'd'
		if o.Value.(*ast.Bool).Value {
			c.Identity = 'a'
		}
	}
	return a.changeIdentity(c, rest)
}

// changeIdentity changes the sequence of an identity column.
func (a *Alteration) changeIdentity(c *catalog.Column, opts []ast.Option) error {
	x := a.Txn
	m, err := x.Mutable(c.Sequence)
	if err != nil {
		return err
	}
	seq, ok := m.(*catalog.Sequence)
	if !ok {
		return sqlstate.New(sqlstate.InternalError, "identity column %q has no sequence", c.Name)
	}
	if err := tabledef.ChangeSequence(x, seq, opts); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, seq)
}

func (a *Alteration) setStatistics(c *catalog.Column, act *ast.AlterAction) (err error) {
	if c.Virtual {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter statistics on virtual generated column %q", c.Name)
	}
	target, _ := act.Expr.(*ast.Number)
	c.StatTarget, err = tabledef.StatTarget(a.Txn, target)
	return err
}

func (a *Alteration) setColumnStorage(c *catalog.Column, act *ast.AlterAction) error {
	return tabledef.SetStorage(c, act.Value)
}

func (a *Alteration) setColumnCompression(c *catalog.Column, act *ast.AlterAction) error {
	return tabledef.SetCompression(c, act.Value)
}

func (a *Alteration) alterColumnOptions(c *catalog.Column, act *ast.AlterAction) (err error) {
	c.Options, err = tabledef.AlteredOptions(tabledef.AttributeOptions, c.Options, act)
	return err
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

// RenameColumns renames a column of a table and its children.
func RenameColumns(x *change.Txn, t *catalog.Table, from, to string) error {
	tree, err := x.LockFamily(t.ID)
	if err != nil {
		return err
	}
	for _, c := range tree {
		for _, p := range x.Catalog.ParentsOf(c) {
			if _, _, ok := p.ColumnByName(from); ok && !slices.ContainsFunc(tree, func(t *catalog.Table) bool { return t.ID == p.ID }) {
				return invalidDefinition("cannot rename inherited column %q", from)
			}
		}
	}
	for _, c := range tree {
		if err := RenameColumn(x, x.Catalog.Table(c.ID), from, to); err != nil {
			return err
		}
	}
	return nil
}

// RenameColumn runs ALTER TABLE ... RENAME COLUMN.
func RenameColumn(x *change.Txn, rel catalog.Relation, from, to string) error {
	h := rel.Head()
	d, err := x.Mutable(h.ID)
	if err != nil {
		return err
	}
	var cols []catalog.Column
	switch d := d.(type) {
	case *catalog.Table:
		cols = d.Columns
	case *catalog.View:
		cols = d.Columns
	default:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot rename columns of relation %q", h.Name)
	}
	at := slices.IndexFunc(cols, func(c catalog.Column) bool { return c.Name == from && !c.Dropped && !c.Hidden })
	if at < 0 {
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", from)
	}
	if slices.ContainsFunc(cols, func(c catalog.Column) bool { return c.Name == to && !c.Dropped }) {
		return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", to, h.Name)
	}
	if _, table := d.(*catalog.Table); table && catalog.SystemColumn(to) != nil {
		return sqlstate.New(sqlstate.DuplicateColumn, "column name %q conflicts with a system column name", to)
	}
	if t, ok := d.(*catalog.Table); ok {
		for ix := range t.AllIndexes {
			if !ix.Uses(cols[at].Num) {
				continue
			}
			if ix.ColumnNames, err = index.ColumnNames(x, t, ix); err != nil {
				return err
			}
		}
	}
	cols[at].Name = to
	return x.Catalog.Put(x.Ctx, d)
}
