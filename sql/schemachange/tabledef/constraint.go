package tabledef

import (
	"slices"
	"strings"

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
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q named in key does not exist", n.Text)
		}
		if slices.Contains(out, c.Num) && what != "foreign key" {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q appears twice in %s constraint", n.Text, what)
		}
		out = append(out, c.Num)
	}
	return out, nil
}

// AddKey adds a PRIMARY KEY or UNIQUE constraint to t. A primary key becomes t.Primary, and the caller makes its columns NOT NULL.
// If the table has rows, the caller must fill the index.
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
		return sqlstate.From(err).At(int(k.Pos))
	}
	include, err := columnsByName(t, k.Include, what)
	if err != nil {
		return sqlstate.From(err).At(int(k.Pos))
	}
	var words []string
	for _, n := range slices.Concat(nums, include) {
		words = index.DistinctLabel(words, t.Column(n).Name)
	}
	name, label, cols := k.Name, "key", strings.Join(words, "_")
	if primary {
		label, cols = "pkey", ""
	}
	if name == "" {
		name, err = x.ChooseName(t.Schema, t.Name, cols, label, usedBy(t))
	} else {
		err = claimConstraint(x, t, name)
	}
	if err != nil {
		return err
	}
	if t.VirtualAmong(slices.Concat(nums, include)...) != nil {
		if primary {
			return index.ErrVirtual("primary keys")
		}
		return index.ErrVirtual("unique constraints")
	}
	if k.Period {
		return addPeriodKey(x, t, k, nums, name)
	}
	ix := catalog.Index{Name: name, Unique: true, Include: include, NullsNotDistinct: k.NullsNotDistinct, Constraint: 'u',
		Deferrable: k.Deferral.Deferrable || k.Deferral.Deferred, Deferred: k.Deferral.Deferred, Options: change.Params(k.With)}
	for _, n := range nums {
		c := t.Column(n)
		if err := index.SetOpClass("", &catalog.IndexColumn{Type: c.Type}); err != nil {
			return err
		}
		ix.Columns = append(ix.Columns, catalog.IndexColumn{Num: n, Type: c.Type})
		if err := index.Weights(x, t, &ix, &ix.Columns[len(ix.Columns)-1]); err != nil {
			return err
		}
	}
	if ix.Deferrable {
		// Rows may have equal keys until a deferrable constraint is checked. The entries therefore include the primary key, as in
		// an index that is not unique.
		ix.Unique = false
	}
	if primary {
		ix.Constraint = 'p'
	} else {
		index.SetOrders(x, t, &ix)
	}
	if err := index.CoversPartitionKey(t, &ix); err != nil {
		return err
	}
	if err := x.NewIDs(&ix.OID, &ix.ConstraintOID); err != nil {
		return err
	}
	ix.ID, ix.KeepsValues = uint32(ix.OID), ix.MustKeepValues(x.Catalog)
	if primary && ix.CanCluster() {
		t.Primary = ix
	} else {
		t.Indexes = append(t.Indexes, ix)
	}
	return nil
}

// AddCheck adds a CHECK constraint and returns its name.
func AddCheck(x *change.Txn, t *catalog.Table, k *ast.TableConstraint) (string, error) {
	name, e := k.Name, k.Expr
	if k.NoInherit && t.Partitioned() {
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
	check := catalog.Check{Name: name, NoInherit: k.NoInherit, NotValid: k.NotValid || k.NotEnforced, NotEnforced: k.NotEnforced, Expr: *kept}
	if have := t.CheckByName(name); have != nil {
		return name, MergeCheck(x, t, have, &check, true)
	}
	if change.ConstraintNamed(t, name) {
		return "", DuplicateConstraint(t, name)
	}
	check.OID, err = x.NewID()
	t.Checks = append(t.Checks, check)
	return name, err
}

// usedBy returns a test for the names that a new index of t must avoid. The catalog may not have them yet.
func usedBy(t *catalog.Table) func(string) bool {
	return func(name string) bool {
		return name == t.Name || t.IndexByName(name) != nil || change.ConstraintNamed(t, name)
	}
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

// ChangesRows reports whether an action of a foreign key updates or deletes the referencing rows.
func ChangesRows(r *ast.References) bool {
	return fkActions[r.OnUpdate].Changes() || fkActions[r.OnDelete].Changes()
}

// AddForeignKey adds a FOREIGN KEY constraint to t and the corresponding inbound key to the referenced table, which may be t
// itself.
func AddForeignKey(x *change.Txn, t *catalog.Table, k *ast.TableConstraint) (*catalog.ForeignKey, error) {
	r := k.References
	nums, err := columnsByName(t, k.Columns, "foreign key")
	if err != nil {
		return nil, err
	}
	ref := t
	if self, err := namesItself(x, t, r.Table); err != nil {
		return nil, err
	} else if !self {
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
	if t.Temporary() != ref.Temporary() {
		what := "permanent"
		if t.Temporary() {
			what = "temporary"
		}
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "constraints on %s tables may reference only %s tables", what, what)
	}
	if t.Persistence == 'p' && ref.Persistence == 'u' {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "constraints on permanent tables may reference only permanent tables")
	}
	fk := catalog.ForeignKey{Name: k.Name, Columns: nums, RefTable: ref.ID, OnUpdate: fkActions[r.OnUpdate], OnDelete: fkActions[r.OnDelete],
		MatchFull: r.Match == ast.MatchFull, NotValid: k.NotValid || k.NotEnforced, NotEnforced: k.NotEnforced, Period: k.Period,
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
	target, err := referencedKey(x, ref, &fk, r)
	if err != nil {
		return nil, err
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
	if t.VirtualAmong(nums...) != nil {
		return nil, index.ErrVirtual("foreign key constraints")
	}
	fk.RefIndex, fk.Orders = target.OID, ReferenceOrders(x, ref, target, fk.RefColumns)
	if k.Name == "" {
		fk.Name = x.ChooseConstraintName(t, change.ColumnNames(t, nums), "fkey")
	} else if change.ConstraintNamed(t, k.Name) {
		return nil, DuplicateConstraint(t, k.Name)
	}
	for i, n := range nums {
		if err := newKeyColumns(x, &fk, t.Column(n), ref.Column(fk.RefColumns[i])); err != nil {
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

// namesItself reports whether a name in the definition of t means t, which may not be in the catalog yet.
func namesItself(x *change.Txn, t *catalog.Table, n ast.ObjectName) (bool, error) {
	if n.Name != t.Name || n.Schema != "" {
		return n.Name == t.Name && n.Schema == x.Catalog.SchemaName(t.Schema), nil
	}
	path, err := x.Catalog.SearchSchemas(x.Ctx, true)
	for _, sc := range path {
		if sc.ID == t.Schema {
			break
		}
		if id, err := x.Catalog.OIDIn(x.Ctx, sc, n.Name); id != 0 || err != nil {
			return false, err
		}
	}
	return true, err
}

// referencedKey sets fk.RefColumns, and returns the index of ref that has these columns.
func referencedKey(x *change.Txn, ref *catalog.Table, fk *catalog.ForeignKey, r *ast.References) (target *catalog.Index, err error) {
	refuse := func(format string, args ...any) (*catalog.Index, error) {
		return nil, sqlstate.New(sqlstate.InvalidForeignKey, format, args...)
	}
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
	switch period := r.Period || target != nil && target.Period; {
	case period && !fk.Period:
		return refuse("foreign key uses PERIOD on the referenced table but not the referencing table")
	case !period && fk.Period:
		return refuse("foreign key uses PERIOD on the referencing table but not the referenced table")
	case len(slices.Compact(slices.Sorted(slices.Values(fk.RefColumns)))) < len(fk.RefColumns):
		return refuse("foreign key referenced-columns list must not contain duplicates")
	}
	if target == nil {
		target = KeyFor(x, ref, fk, false)
	}
	const unsupported = "unsupported %s action for foreign key constraint using PERIOD"
	switch {
	case target == nil && KeyFor(x, ref, fk, true) != nil:
		return nil, sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot use a deferrable unique constraint for referenced table %q", ref.Name)
	case target == nil && !fk.Period && KeyFor(x, ref, &catalog.ForeignKey{RefColumns: fk.RefColumns, Period: true}, false) != nil:
		return refuse("foreign key must use PERIOD when referencing a primary key using WITHOUT OVERLAPS")
	case target == nil:
		return refuse("there is no unique constraint matching given keys for referenced table %q", ref.Name)
	case fk.Period && fk.OnUpdate != catalog.FKNoAction:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, unsupported, "ON UPDATE")
	case fk.Period && fk.OnDelete != catalog.FKNoAction:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, unsupported, "ON DELETE")
	case slices.ContainsFunc(target.Columns, func(k catalog.IndexColumn) bool { return k.Expr != nil && k.Type.CollationOf() == 0 }):
		return nil, sqlstate.Unsupported("a foreign key on a record with a nondeterministic collation")
	case fk.Period && target.Weighted():
		return nil, sqlstate.Unsupported("a foreign key with PERIOD on a column with a nondeterministic collation")
	case len(fk.Columns) != len(fk.RefColumns):
		return refuse("number of referencing and referenced columns for foreign key disagree")
	case len(slices.Compact(slices.Sorted(slices.Values(fk.Columns)))) < len(fk.Columns):
		return nil, sqlstate.Unsupported("a foreign key that has a column twice")
	}
	return target, nil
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

// KeyFor returns a valid unique index over exactly the referenced columns of a foreign key, in any order, or nil if there is none. A
// period must be the last column. With deferrable, it returns the index of a deferrable constraint instead.
func KeyFor(x *change.Txn, t *catalog.Table, fk *catalog.ForeignKey, deferrable bool) *catalog.Index {
	nums := fk.RefColumns
	for _, ix := range indexesByAge(t) {
		if ix.Period != fk.Period || fk.Period && ix.Columns[len(ix.Columns)-1].Num != nums[len(nums)-1] {
			continue
		}
		if !ix.IsKey() && !ix.Deferrable || ix.Hidden || ix.Predicate != nil || ix.Deferrable != deferrable || len(ix.Columns) != len(nums) {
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
	return errKeyTypes(name, from, to)
}

func errKeyTypes(name string, from, to *catalog.Column) error {
	return errKeyColumns(sqlstate.DatatypeMismatch, name, from, to, "are of incompatible types: "+from.Type.Plain()+" and "+to.Type.Plain()+".")
}

func errKeyColumns(code sqlstate.Code, name string, from, to *catalog.Column, why string) error {
	return sqlstate.New(code, "foreign key constraint %q cannot be implemented", name).
		WithDetail("Key columns %q of the referencing table and %q of the referenced table %s", from.Name, to.Name, why)
}

// newKeyColumns is KeyTypes with the further rules for a new foreign key.
func newKeyColumns(x *change.Txn, fk *catalog.ForeignKey, from, to *catalog.Column) error {
	if err := KeyTypes(fk.Name, from, to); err != nil {
		return err
	}
	if a, b := from.Type.Basic(), to.Type.Basic(); fk.Period && !a.Same(b) { // GiST has no operators for two types
		if _, context, ok := types.FindCast(a, b); !ok || context != types.CastImplicit {
			return errKeyTypes(fk.Name, from, to)
		}
	}
	a, b := x.Catalog.CollationByID(catalog.ID(from.ValueType().CollationOf())), x.Catalog.CollationByID(catalog.ID(to.ValueType().CollationOf()))
	if a != nil && b != nil && a.ID != b.ID && (a.Order().Nondeterministic || b.Order().Nondeterministic) {
		return errKeyColumns(sqlstate.CollationMismatch, fk.Name, from, to, `have incompatible collations: "`+a.Name+`" and "`+b.Name+
			`".  If either collation is nondeterministic, then both collations have to be the same.`)
	}
	return nil
}

// CheckKeyTypes returns an error if a foreign key that contains c does not fit its new type.
func CheckKeyTypes(x *change.Txn, t *catalog.Table, c *catalog.Column) error {
	below := func(other *catalog.Table) bool { return other.ID != t.ID && x.Catalog.IsOrInherits(other.ID, t.ID) }
	check := func(from *catalog.Table, fk *catalog.ForeignKey, to *catalog.Table) error {
		for i, n := range fk.Columns {
			a, b := from.Column(n), to.Column(fk.RefColumns[i])
			if a != c && b != c {
				continue
			}
			if a.Name == b.Name && (below(from) || below(to)) { // the descendant gets the same type later, and checks the key then
				continue
			}
			if err := newKeyColumns(x, fk, a, b); err != nil {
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
