package tabledef

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// columnsByName returns the numbers of the columns that a constraint names.
func columnsByName(t *catalog.Table, names []ast.Name, what string) ([]catalog.AttNum, error) {
	var out []catalog.AttNum
	for _, n := range names {
		if what == "foreign key" && catalog.SystemColumn(n.Text) != nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "system columns cannot be used in foreign keys")
		}
		c, _, ok := t.ColumnByName(n.Text)
		if !ok || c.Hidden {
			if what == "foreign key" {
				return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q referenced in foreign key constraint does not exist", n.Text)
			}
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q named in key does not exist", n.Text).At(int(n.Pos))
		}
		if slices.Contains(out, c.Num) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q appears twice in %s constraint", n.Text, what).At(int(n.Pos))
		}
		out = append(out, c.Num)
	}
	return out, nil
}

// AddKey adds a PRIMARY KEY or UNIQUE constraint to t. A primary key becomes t.Primary, and its columns become NOT NULL. If the
// table has rows, the caller must fill the index.
func AddKey(x *change.Txn, t *catalog.Table, k *ast.TableConstraint) error {
	primary := k.Kind == ast.ConstraintPrimaryKey
	what := "unique"
	if primary {
		what = "primary key"
	}
	if err := index.CheckOptions(index.Options[""], change.Params(k.With)); err != nil {
		return err
	}
	if k.UsingIndex != "" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use an existing index in CREATE TABLE").At(int(k.Pos))
	}
	if primary && t.PrimaryKey() != nil {
		return MultiplePrimaryKeys(t).At(int(k.Pos))
	}
	nums, err := columnsByName(t, k.Columns, what)
	if err != nil {
		return err
	}
	include, err := columnsByName(t, k.Include, what)
	if err != nil {
		return err
	}
	ix := catalog.Index{Name: k.Name, Unique: true, Include: include, NullsNotDistinct: k.NullsNotDistinct, Constraint: 'u',
		Deferrable: k.Deferral.Deferrable || k.Deferral.Deferred, Deferred: k.Deferral.Deferred, Options: change.Params(k.With)}
	for _, n := range nums {
		c := t.Column(n)
		if err := index.SetOpClass("", &catalog.IndexColumn{Type: c.Type}); err != nil {
			return err
		}
		if primary {
			c.NotNull = true
		}
		ix.Columns = append(ix.Columns, catalog.IndexColumn{Num: n, Type: c.Type})
		if err := index.Weights(x, t, &ix.Columns[len(ix.Columns)-1]); err != nil {
			return err
		}
	}
	if ix.Deferrable {
		// Rows may have equal keys until a deferrable constraint is checked. The entries therefore include the primary key, as in
		// an index that is not unique.
		ix.Unique = false
	}
	label, cols := "key", change.ColumnNames(t, slices.Concat(nums, include))
	if primary {
		ix.Constraint = 'p'
		label, cols = "pkey", ""
	} else {
		index.SetOrders(x, t, &ix)
	}
	if err := index.CoversPartitionKey(t, &ix); err != nil {
		return err
	}
	if ix.Name == "" {
		ix.Name, err = x.ChooseName(t.Schema, t.Name, cols, label, func(n string) bool { return n == t.Name || change.ConstraintNamed(t, n) })
	} else {
		err = claimConstraint(x, t, ix.Name)
	}
	if err != nil {
		return err
	}
	if err := x.NewIDs(&ix.OID, &ix.ConstraintOID); err != nil {
		return err
	}
	ix.ID = uint32(ix.OID)
	if primary && ix.CanCluster() {
		t.Primary = ix
	} else {
		t.Indexes = append(t.Indexes, ix)
	}
	return nil
}

// AddCheck adds a CHECK constraint and returns its name.
func AddCheck(x *change.Txn, t *catalog.Table, name string, e ast.Expr, noInherit, notValid bool) (string, error) {
	if noInherit && t.Partitioned() {
		return "", sqlstate.New(sqlstate.InvalidTableDefinition, "cannot add NO INHERIT constraint to partitioned table %q", t.Name)
	}
	bound, err := x.BindIn(x.StoringContext(change.ColumnsOnly(t)), t, "check constraints", []ast.Expr{e})
	if err != nil {
		return "", err
	}
	cond, err := expr.ToBool(x.Session.EvalContext().Settings, bound[0], "CHECK")
	if err != nil {
		return "", err
	}
	stored, uses, err := x.Analyze(t, e, types.Bool)
	if err != nil {
		return "", err
	}
	kept := x.RowExpr(t, cond, stored, uses)
	if name == "" {
		col := ""
		if len(kept.Columns) == 1 {
			col = t.Column(kept.Columns[0]).Name
		}
		name = x.ChooseConstraintName(t, col, "check")
	}
	if have := t.CheckByName(name); have != nil {
		return name, MergeCheck(x, t, have, &catalog.Check{Name: name, NoInherit: noInherit, NotValid: notValid, Expr: catalog.Expr{SQL: stored}}, true)
	}
	if change.ConstraintNamed(t, name) {
		return "", DuplicateConstraint(t, name)
	}
	oid, err := x.NewID()
	if err != nil {
		return "", err
	}
	t.Checks = append(t.Checks, catalog.Check{Name: name, OID: oid, NoInherit: noInherit, NotValid: notValid, Expr: *kept})
	return name, nil
}

// claimConstraint reserves the name of a constraint that has an index.
func claimConstraint(x *change.Txn, t *catalog.Table, name string) error {
	if t.IndexByName(name) != nil {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", name)
	}
	if _, err := x.ClaimName(t.Schema, name, false); err != nil {
		return err
	}
	if change.ConstraintNamed(t, name) {
		return DuplicateConstraint(t, name)
	}
	return nil
}

// DuplicateConstraint is the error for a second constraint with the name.
func DuplicateConstraint(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for relation %q already exists", name, t.Name)
}

var fkActions = map[ast.RefAction]catalog.FKAction{ast.NoAction: catalog.FKNoAction, ast.Restrict: catalog.FKRestrict,
	ast.Cascade: catalog.FKCascade, ast.SetNull: catalog.FKSetNull, ast.SetDefault: catalog.FKSetDefault}

// AddForeignKey adds a FOREIGN KEY constraint to t and the corresponding inbound key to the referenced table, which may be t
// itself.
func AddForeignKey(x *change.Txn, t *catalog.Table, k *ast.TableConstraint) (*catalog.ForeignKey, error) {
	r := k.References
	nums, err := columnsByName(t, k.Columns, "foreign key")
	if err != nil {
		return nil, err
	}
	ref := t
	if r.Table.Name != t.Name || r.Table.Schema != "" && r.Table.Schema != x.Catalog.SchemaName(t.Schema) {
		rel, err := x.Catalog.ResolveRelation(x.Ctx, bind.ObjectName(r.Table))
		if err != nil {
			return nil, err
		}
		rt, ok := rel.(*catalog.Table)
		if !ok || rt.Materialized() {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "referenced relation %q is not a table", rel.Head().Name)
		}
		if rt.ID != t.ID {
			if err := x.RequireReferences(rt, k); err != nil {
				return nil, err
			}
			if ref, err = x.ReferencedTable(rt.ID); err != nil {
				return nil, err
			}
		}
	}
	if (t.Persistence == 't') != (ref.Persistence == 't') {
		what := "permanent"
		if t.Persistence == 't' {
			what = "temporary"
		}
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "constraints on %s tables may reference only %s tables", what, what)
	}
	if t.Persistence == 'p' && ref.Persistence == 'u' {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "constraints on permanent tables may reference only permanent tables")
	}
	fk := catalog.ForeignKey{Name: k.Name, Columns: nums, RefTable: ref.ID, OnUpdate: fkActions[r.OnUpdate], OnDelete: fkActions[r.OnDelete],
		MatchFull: r.Match == ast.MatchFull, NotValid: k.NotValid,
		Deferrable: k.Deferral.Deferrable || k.Deferral.Deferred, Deferred: k.Deferral.Deferred}
	if r.Match == ast.MatchPartial {
		return nil, change.UnsupportedAt(r.Pos, "MATCH PARTIAL")
	}
	for _, n := range r.OnDeleteColumns {
		set, err := columnsByName(t, []ast.Name{n}, "foreign key")
		if err != nil {
			return nil, err
		}
		if !slices.Contains(nums, set[0]) {
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "column %q referenced in ON DELETE SET action must be part of foreign key", n.Text)
		}
		if !slices.Contains(fk.SetColumns, set[0]) {
			fk.SetColumns = append(fk.SetColumns, set[0])
		}
	}
	for _, n := range nums {
		if t.Column(n).Generated == nil {
			continue
		}
		const message = "invalid %s action for foreign key constraint containing generated column"
		switch {
		case fk.OnUpdate.Changes():
			return nil, sqlstate.New(sqlstate.SyntaxError, message, "ON UPDATE")
		case fk.OnDelete.Changes() && fk.OnDelete != catalog.FKCascade:
			return nil, sqlstate.New(sqlstate.SyntaxError, message, "ON DELETE")
		}
	}
	var target *catalog.Index
	if len(r.Columns) == 0 {
		if target = ref.PrimaryKey(); target == nil || !catalog.IndexValid(x.Catalog.Table, ref, target) {
			return nil, sqlstate.New(sqlstate.UndefinedObject, "there is no primary key for referenced table %q", ref.Name)
		}
		if target.Deferrable {
			return nil, sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot use a deferrable primary key for referenced table %q", ref.Name)
		}
		for _, c := range target.Columns {
			fk.RefColumns = append(fk.RefColumns, c.Num)
		}
	} else if fk.RefColumns, err = columnsByName(ref, r.Columns, "foreign key"); err != nil {
		return nil, err
	}
	if len(fk.Columns) != len(fk.RefColumns) {
		return nil, sqlstate.New(sqlstate.InvalidForeignKey, "number of referencing and referenced columns for foreign key disagree")
	}
	if target == nil {
		if target = UniqueIndexOver(x, ref, fk.RefColumns, false); target == nil {
			if UniqueIndexOver(x, ref, fk.RefColumns, true) != nil {
				return nil, sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot use a deferrable unique constraint for referenced table %q", ref.Name)
			}
			return nil, sqlstate.New(sqlstate.InvalidForeignKey, "there is no unique constraint matching given keys for referenced table %q", ref.Name)
		}
	}
	fk.RefIndex, fk.Orders = target.OID, ReferenceOrders(x, ref, target, fk.RefColumns)
	if k.Name == "" {
		fk.Name = x.ChooseConstraintName(t, change.ColumnNames(t, nums), "fkey")
	} else if change.ConstraintNamed(t, k.Name) {
		return nil, DuplicateConstraint(t, k.Name)
	}
	for i, n := range nums {
		if err := KeyTypes(fk.Name, t.Column(n), ref.Column(fk.RefColumns[i])); err != nil {
			return nil, err
		}
	}
	if fk.OID, err = x.NewID(); err != nil {
		return nil, err
	}
	t.ForeignKeys = append(t.ForeignKeys, fk)
	ref.Inbound = append(ref.Inbound, catalog.InboundKey{Table: t.ID, Constraint: fk.OID})
	if ref != t {
		if err := x.Catalog.Put(x.Ctx, ref); err != nil {
			return nil, err
		}
	}
	return &t.ForeignKeys[len(t.ForeignKeys)-1], nil
}

// ReferenceOrders returns ForeignKey.Orders for a foreign key that references the columns of an index of t.
func ReferenceOrders(x *change.Txn, t *catalog.Table, ix *catalog.Index, columns []catalog.AttNum) []catalog.TextOrder {
	if !ix.Weighted() {
		return nil
	}
	orders := make([]catalog.TextOrder, len(columns))
	for _, c := range ix.Columns {
		if c.Expr != nil {
			orders[slices.Index(columns, c.Num)] = x.Catalog.CollationByID(catalog.ID(c.ValueType(t).CollationOf())).Order()
		}
	}
	return orders
}

// UniqueIndexOver returns a valid unique index over exactly the given columns, in any order, or nil if there is none. With deferrable,
// it returns the index of a deferrable constraint instead.
func UniqueIndexOver(x *change.Txn, t *catalog.Table, nums []catalog.AttNum, deferrable bool) *catalog.Index {
	for ix := range t.AllIndexes {
		if !ix.Unique && !ix.Deferrable || ix.Hidden || ix.Predicate != nil || ix.Deferrable != deferrable || len(ix.Columns) != len(nums) {
			continue
		}
		if !slices.ContainsFunc(ix.Columns, func(c catalog.IndexColumn) bool { return c.Num == 0 || !slices.Contains(nums, c.Num) }) &&
			catalog.IndexValid(x.Catalog.Table, t, ix) {
			return ix
		}
	}
	return nil
}

// HideRowID makes a hidden row ID the primary key of t.
func HideRowID(t *catalog.Table, oid catalog.ID) {
	t.Columns = append(t.Columns, catalog.Column{Num: catalog.RowIDNum, Name: catalog.RowIDName, Type: types.Int8, NotNull: true, Hidden: true})
	t.Primary = catalog.Index{ID: uint32(oid), OID: oid, Name: catalog.RowIDName, Unique: true, Hidden: true,
		Columns: []catalog.IndexColumn{{Num: catalog.RowIDNum, Type: types.Int8}}}
}

// KeyTypes returns an error if the columns of a foreign key have types that cannot be compared.
func KeyTypes(name string, from, to *catalog.Column) error {
	if (catalog.KeyTypes{From: from.Type.Basic(), To: to.Type.Basic()}).Valid() {
		return nil
	}
	return sqlstate.New(sqlstate.DatatypeMismatch, "foreign key constraint %q cannot be implemented", name).
		WithDetail("Key columns %q and %q are of incompatible types: %s and %s.", from.Name, to.Name, from.Type.Plain(), to.Type.Plain())
}

// CheckKeyTypes calls KeyTypes for all foreign keys that contain c, whose type has changed.
func CheckKeyTypes(x *change.Txn, t *catalog.Table, c *catalog.Column) error {
	check := func(from *catalog.Table, fk *catalog.ForeignKey, to *catalog.Table) error {
		for i, n := range fk.Columns {
			a, b := from.Column(n), to.Column(fk.RefColumns[i])
			if a != c && b != c {
				continue
			}
			if err := KeyTypes(fk.Name, a, b); err != nil {
				return err
			}
		}
		return nil
	}
	for i := range t.ForeignKeys {
		fk, to := &t.ForeignKeys[i], t
		if fk.RefTable != t.ID {
			to = x.Catalog.Table(fk.RefTable)
		}
		if err := check(t, fk, to); err != nil {
			return err
		}
	}
	for _, in := range t.Inbound {
		from := x.Catalog.Table(in.Table)
		if from == nil || from.ID == t.ID {
			continue
		}
		if fk := from.ForeignKeyByOID(in.Constraint); fk != nil {
			if err := check(from, fk, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// MultiplePrimaryKeys is the error for a second primary key.
func MultiplePrimaryKeys(t *catalog.Table) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTableDefinition, "multiple primary keys for table %q are not allowed", t.Name)
}
