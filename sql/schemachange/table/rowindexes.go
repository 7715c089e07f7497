package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A row type gains and loses fields without a rewrite. But an expression over such a row, such as "r IS NOT NULL", can then have
// another result. Queries would then miss rows. Unless the index keeps its values, writers would also leave the old entries behind.

// AdaptRowIndexes rebuilds the indexes that compute from rows whose fields a statement has changed. It returns an error if a key
// or a range type cannot have the new fields. The types in all descriptors must be current.
func AdaptRowIndexes(x *change.Txn, changes *catalog.ChangeSet) error {
	// sources are the changed types, and the routines through which an expression can get their values.
	var sources, tables []catalog.ID
	for was, is := range changes.All {
		if was == nil || is == nil || was.DescKind() != is.DescKind() {
			continue
		}
		if err := checkNewCollations(x, was, is); err != nil {
			return err
		}
		same := sameFields(definedType(was), definedType(is))
		if !same {
			for _, id := range catalog.TypeIDs(is) {
				sources = append(sources, catalog.RoutinesUsing(x.Catalog, id)...)
			}
		}
		if old, ok := was.(*catalog.Table); ok && (!same || !sameVirtual(old, is.(*catalog.Table))) {
			tables = append(tables, old.ID)
		}
	}
	usesSource := func(d catalog.Dependency) bool { return slices.Contains(sources, d.ID) }
	for _, t := range slices.Collect(catalog.Referring[*catalog.Table](x.Catalog, slices.Concat(tables, sources)...)) {
		old, existed := changes.Before(t).(*catalog.Table)
		if !existed {
			continue
		}
		stale := func(e *catalog.Expr) bool {
			return slices.ContainsFunc(e.DependsOn, usesSource) || slices.Contains(tables, t.ID) && (hasWholeRow(e) || usesReshaped(x, old, t, e))
		}
		if err := adaptIndexes(x, old, t, stale); err != nil {
			return err
		}
	}
	return nil
}

// adaptIndexes checks the keys of the indexes that both versions of a table have, and rebuilds those with a stale expression.
func adaptIndexes(x *change.Txn, old, t *catalog.Table, stale func(*catalog.Expr) bool) error {
	for ix := range t.AllIndexes {
		before := old.IndexByOID(ix.OID)
		if before == nil || before.ID != ix.ID { // the statement has built it
			continue
		}
		if err := checkKeyFields(x, before, ix); err != nil {
			return err
		}
		if !slices.ContainsFunc(ix.Expressions(), stale) {
			continue
		}
		if err := change.Edit(x, t.ID, func(t *catalog.Table) error { return rebuildRowIndex(x, t, t.IndexByOID(ix.OID)) }); err != nil {
			return err
		}
	}
	return nil
}

// definedType returns the row type of a table, or the type of a type's descriptor. It returns void for other objects.
func definedType(d catalog.Descriptor) *types.T {
	switch d := d.(type) {
	case *catalog.Table:
		return catalog.RowType(d)
	case *catalog.Type:
		return d.SQLType()
	}
	return types.Void
}

// checkNewCollations returns an error if a change gives the fields of a range's subtype or of a partition key a collation that CREATE
// refuses there. Both compare the texts inside of a row by their bytes.
func checkNewCollations(x *change.Txn, was, is catalog.Descriptor) error {
	check := func(what string, old, now *types.T, matters func(catalog.TextOrder) bool) error {
		if c := x.CollationIn(now, matters); c != nil && x.CollationIn(old, matters) == nil {
			return sqlstate.Unsupported("a field with collation %q in the %s %q", c.Name, what, is.Head().Name)
		}
		return nil
	}
	switch is := is.(type) {
	case *catalog.Type:
		if old := was.(*catalog.Type); old.Range != nil && is.Range != nil {
			return check("subtype of range type", old.Range.Subtype, is.Range.Subtype, func(o catalog.TextOrder) bool { return o.ICU })
		}
	case *catalog.Table:
		old, p := was.(*catalog.Table), is.Partitioning
		if old.Partitioning == nil || p == nil {
			return nil
		}
		for i := range p.Keys {
			err := check("partition key of table", old.Partitioning.Keys[i].ValueType(old), p.Keys[i].ValueType(is), tabledef.OrderMatters(p.Strategy))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// sameVirtual reports whether the virtual columns of a table have kept their types and expressions.
func sameVirtual(old, t *catalog.Table) bool {
	return !slices.ContainsFunc(t.Columns, func(c catalog.Column) bool {
		was := old.Column(c.Num)
		return c.Virtual && (was == nil || !was.Virtual || !was.Type.Identical(c.Type) || was.Generated.SQL != c.Generated.SQL)
	})
}

// sameFields reports whether no field was added to or dropped from a type, at any level.
func sameFields(a, b *types.T) bool { return slices.Equal(fieldNumbers(a), fieldNumbers(b)) }

func fieldNumbers(t *types.T) (list []int16) {
	for _, part := range t.Contained() {
		for _, f := range part.Fields {
			list = append(list, f.Num)
		}
	}
	return list
}

// checkKeyFields returns an error if an index cannot compare the new fields of its keys.
func checkKeyFields(x *change.Txn, before, ix *catalog.Index) error {
	for i, k := range ix.Columns {
		was := before.Columns[i].Type
		if was == nil || sameFields(was, k.Type) {
			continue
		}
		needsWeights := (ix.Unique || ix.Constraint != 0) && index.Nondeterministic(x, was) == nil && index.Nondeterministic(x, k.Type) != nil
		if needsWeights || rowenc.Indexable(was) && !rowenc.Indexable(k.Type) {
			return sqlstate.Unsupported("adding this column to a type whose values are keys of index %q", ix.Name).
				WithHint("Drop the index or its constraint first.")
		}
	}
	return nil
}

// usesReshaped reports whether e uses a column whose type has other fields than in old. The selection of a scalar field does not count.
func usesReshaped(x *change.Txn, old, t *catalog.Table, e *catalog.Expr) (found bool) {
	reshaped := func(n catalog.AttNum) bool { return !sameFields(old.Column(n).Type, t.Column(n).Type) }
	if !slices.ContainsFunc(e.Columns, reshaped) {
		return false
	}
	bound, err := x.BindStored(t, "index expressions", e.SQL)
	if err != nil {
		return true // the rebuild reports the error
	}
	expr.Walk(bound[0], func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.FieldSelect:
			_, ofColumn := e.Arg.(*expr.ColumnRef)
			return !ofColumn || len(fieldNumbers(e.T)) > 0
		case *expr.ColumnRef:
			found = found || reshaped(t.Columns[e.Ordinal].Num)
		}
		return true
	})
	return found
}

func hasWholeRow(e *catalog.Expr) bool { return index.NamesColumn(e, 0) }

// isWholeRow reports whether the key of an index is the whole row of its table, and nothing else.
func isWholeRow(k *catalog.IndexColumn) bool {
	if k.Expr == nil {
		return false
	}
	tree, _ := ast.Decode(k.Expr.SQL)
	c, ok := tree.(*ast.RowColumn)
	return ok && c.Num == 0
}

// widenRowKeys gives the new columns of t to the keys that are its whole row. Other types follow at the end of the statement, but a
// rewrite builds the indexes before that.
func widenRowKeys(x *change.Txn, t *catalog.Table) error {
	for ix := range t.AllIndexes {
		before := *ix
		before.Columns = slices.Clone(ix.Columns)
		for i := range ix.Columns {
			if k := &ix.Columns[i]; isWholeRow(k) && !sameFields(k.Type, catalog.RowType(t)) {
				k.Type = catalog.RowType(t)
			}
		}
		if err := checkKeyFields(x, &before, ix); err != nil {
			return err
		}
	}
	return nil
}

// wholeRowExprs returns the expressions of checks and indexes that use the whole row.
func wholeRowExprs(t *catalog.Table) (list []*catalog.Expr) {
	for i := range t.Checks {
		list = append(list, &t.Checks[i].Expr)
	}
	for ix := range t.AllIndexes {
		list = append(list, ix.Expressions()...)
	}
	return slices.DeleteFunc(list, func(e *catalog.Expr) bool { return !hasWholeRow(e) })
}

// addToWholeRows makes the expressions over the whole row depend on a new column.
func addToWholeRows(t *catalog.Table, c *catalog.Column) {
	for _, e := range wholeRowExprs(t) {
		e.Columns = append(e.Columns, c.Num)
	}
}

// removeFromWholeRows lets the expressions over the whole row survive the drop of a column, unless they also name it.
func removeFromWholeRows(t *catalog.Table, num catalog.AttNum) {
	for _, e := range wholeRowExprs(t) {
		if !index.NamesColumn(e, num) && !slices.Contains(ast.Attributes(e.SQL), ast.Attribute{Type: ast.OID(t.TypeOID), Num: int16(num)}) {
			e.Columns = slices.DeleteFunc(e.Columns, func(n catalog.AttNum) bool { return n == num })
		}
	}
}

func rebuildRowIndex(x *change.Txn, t *catalog.Table, ix *catalog.Index) error {
	if x.Catalog.OtherTemp(t) {
		return catalog.ErrOtherTemp()
	}
	if ix.State.Changing() {
		return sqlstate.New(sqlstate.ObjectInUse, "cannot change the fields of a row type while index %q is being built or dropped", ix.Name)
	}
	if !ix.State.Readable() {
		return nil // REINDEX builds it
	}
	// The build runs the casts of the changed type as the owner of the table, and its errors show the values of rows.
	if !x.Owns(t.Head()) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be owner of table %s", t.Name).
			WithDetail("Index %q computes from a row type that this statement changes, and must be rebuilt.", ix.Name).
			WithHint("Drop the index first, or run the statement as a role that also owns the table.")
	}
	id, err := x.NewID()
	if err != nil {
		return err
	}
	ix.ID = uint32(id)
	return backfill.Build(x.Ctx, x.Rows(), t, ix)
}
