package table

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Create runs CREATE TABLE.
func Create(x *change.Txn, stmt *ast.CreateTable) error {
	if err := cmp.Or(change.CheckTablespace(stmt.Space), change.CheckTableMethod(x, stmt.Using)); err != nil {
		return err
	}
	schema, err := x.SchemaFor(stmt.Persistence, stmt.Name)
	if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.InsufficientPrivilege {
		return e.At(int(stmt.Name.Pos))
	}
	if err != nil {
		return err
	}
	if ok, err := x.ClaimNameAndIDs(schema.ID, stmt.Name.Name, stmt.IfNotExists, idsOf(stmt)); !ok {
		return err
	}
	if stmt.Partition != nil {
		if stmt.Persistence == ast.Unlogged {
			return sqlstate.New(sqlstate.FeatureNotSupported, "partitioned tables cannot be unlogged")
		}
		if err := noStorageOptions(stmt.With); err != nil {
			return err
		}
	}
	var parent *catalog.Table
	if stmt.PartOf != nil {
		if parent, err = partitionParent(x, stmt.PartOf.Parent, schema.ID == x.Catalog.Path.TempSchema); err != nil {
			return err
		}
	}
	t, err := New(x, stmt.Name.Name, schema)
	if err != nil {
		return err
	}
	if t.Options, err = tabledef.NewTableOptions(x, stmt.With); err != nil {
		return err
	}
	if stmt.Persistence == ast.Unlogged {
		t.Persistence = 'u'
	}
	if err := change.MakeTemp(t, schema.ID == x.Catalog.Path.TempSchema, stmt.OnCommit); err != nil {
		return err
	}
	if parent != nil {
		return createPartition(x, t, parent, stmt)
	}
	if err := tabledef.CheckPlacement(x, nil, t); err != nil {
		return err
	}
	if stmt.Partition != nil && len(stmt.Inherits) > 0 {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot create partitioned table as inheritance child")
	}
	inherited, err := inheritAll(x, t, stmt.Inherits)
	if err != nil {
		return err
	}
	elements := stmt.Elements
	if stmt.OfType != nil {
		of, err := typeOfTable(x, stmt.OfType)
		if err != nil {
			return err
		}
		t.OfType = of.ID
		if elements, err = typedElements(x, of, elements); err != nil {
			return err
		}
	}
	elements, err = expandLike(x, t, elements)
	if err != nil {
		return err
	}
	var cols []*tabledef.NewColumn
	var constraints []*ast.TableConstraint
	for _, el := range elements {
		switch el := el.(type) {
		case *ast.ColumnDef:
			noteMerged(x, t, el.Name, len(cols))
			c, err := tabledef.AddColumn(x, t, el, schema)
			if err != nil {
				return err
			}
			cols = append(cols, c)
		case *ast.TableConstraint:
			constraints = append(constraints, el)
		}
	}
	if stmt.Partition != nil {
		var generated []string
		for _, c := range cols {
			if c.Generated != nil {
				generated = append(generated, t.Column(c.Num).Name)
			}
		}
		if err := tabledef.PartitionBy(x, t, stmt.Partition, generated); err != nil {
			return err
		}
	}
	if err := inherited.check(t); err != nil {
		return err
	}
	if err := Finish(x, t, cols, constraints, stmt.Elements...); err != nil {
		return err
	}
	return joinParents(x, t, t.InheritsFrom)
}

// constraintIDs has the number of IDs that a constraint usually needs, with its index or sequence, and without an implied NOT NULL.
var constraintIDs = map[ast.ConstraintKind]int{
	ast.ConstraintDefault: 1, ast.ConstraintGenerated: 1, ast.ConstraintCheck: 1, ast.ConstraintForeignKey: 1,
	ast.ConstraintIdentity: 2, ast.ConstraintUnique: 2, ast.ConstraintPrimaryKey: 2, ast.ConstraintExclude: 2,
}

// idsOf estimates the IDs of a new table. Too few cost another request, and too many stay unused.
func idsOf(stmt *ast.CreateTable) int {
	n := 3 // the table, its row type and the array of this type
	for _, el := range stmt.Elements {
		switch el := el.(type) {
		case *ast.ColumnDef:
			notNull := 0
			for _, k := range el.Constraints {
				n += constraintIDs[k.Kind]
				if k.Kind == ast.ConstraintNotNull || k.Kind == ast.ConstraintPrimaryKey {
					notNull = 1
				}
			}
			n += notNull
		case *ast.TableConstraint:
			n += constraintIDs[el.Kind]
		}
	}
	return n
}

// New returns a table without columns.
func New(x *change.Txn, name string, schema *catalog.Schema) (*catalog.Table, error) {
	t := &catalog.Table{Persistence: 'p'}
	if err := x.NewIDs(&t.ID, &t.TypeOID, &t.TypeArray); err != nil {
		return nil, err
	}
	t.Header = x.Header(t.ID, name, schema)
	return t, nil
}

// mergeKeys returns the PRIMARY KEY and UNIQUE constraints of one definition without those that repeat another one. A repeated
// constraint gives its name to the remaining one if that has none. The primary key comes first, because other indexes contain its
// columns.
func mergeKeys(keys []*ast.TableConstraint) []*ast.TableConstraint {
	var out []*ast.TableConstraint
	isPrimary := func(k *ast.TableConstraint) bool { return k.Kind == ast.ConstraintPrimaryKey }
	sameNames := func(a, b []ast.Name) bool {
		return slices.EqualFunc(a, b, func(a, b ast.Name) bool { return a.Text == b.Text })
	}
	deferrable := func(k *ast.TableConstraint) bool { return k.Deferral.Deferrable || k.Deferral.Deferred }
	add := func(k *ast.TableConstraint) {
		i := slices.IndexFunc(out, func(o *ast.TableConstraint) bool {
			copied := o.Pos == ast.NoPos // by LIKE, so it is no part of the definition
			return !isPrimary(k) && !copied && sameNames(o.Columns, k.Columns) && sameNames(o.Include, k.Include) &&
				o.NullsNotDistinct == k.NullsNotDistinct && o.Period == k.Period && deferrable(o) == deferrable(k) && o.Deferral.Deferred == k.Deferral.Deferred
		})
		switch {
		case i < 0:
			out = append(out, k)
		case out[i].Name == "":
			named := *out[i]
			named.Name = k.Name
			out[i] = &named
		}
	}
	for _, primary := range []bool{true, false} {
		for _, k := range keys {
			if isPrimary(k) == primary {
				add(k)
			}
		}
	}
	return out
}

// Finish adds the constraints to a new table and writes its descriptor. It also completes the LIKE clauses among elements.
func Finish(x *change.Txn, t *catalog.Table, cols []*tabledef.NewColumn, constraints []*ast.TableConstraint, elements ...ast.TableElement) error {
	var keys, checks, notNulls, refs, exclusions []*ast.TableConstraint
	for _, c := range cols {
		keys, checks, refs = append(keys, c.Keys...), append(checks, c.Checks...), append(refs, c.References...)
		if c.NotNull != nil {
			notNulls = append(notNulls, c.NotNull)
		}
	}
	for _, k := range constraints {
		switch k.Kind {
		case ast.ConstraintNotNull:
			notNulls = append(notNulls, k)
		case ast.ConstraintCheck:
			checks = append(checks, k)
		case ast.ConstraintPrimaryKey, ast.ConstraintUnique:
			keys = append(keys, k)
		case ast.ConstraintForeignKey:
			refs = append(refs, k)
		case ast.ConstraintExclude:
			exclusions = append(exclusions, k)
		}
	}
	for _, k := range mergeKeys(keys) {
		if err := tabledef.AddKey(x, t, k); err != nil {
			return err
		}
		// LIKE copies the NOT NULL constraints of a key itself, and they may be NO INHERIT.
		for i := 0; i < len(k.Columns) && k.Kind == ast.ConstraintPrimaryKey && k.Pos != ast.NoPos; i++ {
			notNulls = append(notNulls, tabledef.NotNullOn(k.Columns[i].Text))
		}
	}
	if t.Primary.ID == 0 {
		oid, err := x.NewID()
		if err != nil {
			return err
		}
		tabledef.HideRowID(t, oid)
	}
	if len(checks) > 0 || slices.ContainsFunc(cols, func(c *tabledef.NewColumn) bool { return c.Generated != nil }) {
		if err := x.Catalog.Put(x.Ctx, t); err != nil { // the expressions may name the table, as in 'name'::regclass
			return err
		}
	}
	for _, c := range cols {
		if c.Generated != nil {
			t.Column(c.Num).Generated = &catalog.Expr{} // a placeholder, so that other generated columns cannot use this one
		}
	}
	for _, c := range cols {
		if c.Generated != nil {
			if err := tabledef.SetGenerated(x, t, t.Column(c.Num), c.Generated); err != nil {
				return err
			}
		}
	}
	// A new table has no rows, so NOT VALID has no effect.
	valid := func(k *ast.TableConstraint) *ast.TableConstraint {
		k = new(*k)
		k.NotValid = false
		return k
	}
	for _, k := range checks {
		if _, err := tabledef.AddCheck(x, t, valid(k)); err != nil {
			return err
		}
	}
	if err := tabledef.AddNotNulls(x, t, notNulls); err != nil {
		return err
	}
	for _, k := range exclusions {
		if err := tabledef.AddExclusion(x, t, k); err != nil {
			return err
		}
	}
	if err := tabledef.CopyLike(x, t, elements); err != nil { // a foreign key may reference a copied index
		return err
	}
	for _, k := range refs {
		if _, err := tabledef.AddForeignKey(x, t, valid(k)); err != nil {
			return err
		}
	}
	return x.Catalog.Put(x.Ctx, t)
}

// expandLike replaces LIKE clauses by the columns and constraints that they copy.
func expandLike(x *change.Txn, t *catalog.Table, elements []ast.TableElement) ([]ast.TableElement, error) {
	var out []ast.TableElement
	for _, el := range elements {
		like, ok := el.(*ast.LikeClause)
		if !ok {
			out = append(out, el)
			continue
		}
		more, err := tabledef.Like(x, like)
		if err != nil {
			return nil, err
		}
		out = append(out, more...)
	}
	return out, nil
}
