package tabledef

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// While a statement defines a column, NotNull may be set although Column.Required has no OID yet. Required then has the name that the
// column inherits, if any. AddNotNull completes the constraint.

// NotNullOn returns the NOT NULL constraint that a primary key, an identity or a serial type implies for a column.
func NotNullOn(column string) *ast.TableConstraint {
	return &ast.TableConstraint{Pos: ast.NoPos, Kind: ast.ConstraintNotNull, Columns: []ast.Name{{Pos: ast.NoPos, Text: column}}}
}

// columnNotNull merges the clauses of a column's definition into one NOT NULL constraint. It returns nil if there is none.
func columnNotNull(t *catalog.Table, def *ast.ColumnDef, serial bool) (*ast.TableConstraint, error) {
	implies := func(k *ast.ColumnConstraint) bool {
		copied := k.Pos == ast.NoPos // by LIKE, together with the NOT NULL constraint, which may be NO INHERIT
		return k.Kind == ast.ConstraintIdentity && !copied || k.Kind == ast.ConstraintPrimaryKey
	}
	var merged *ast.TableConstraint
	if serial || slices.ContainsFunc(def.Constraints, implies) {
		merged = NotNullOn(def.Name)
	}
	null, notNull := false, serial
	for _, k := range def.Constraints {
		null, notNull = null || k.Kind == ast.ConstraintNull, notNull || k.Kind == ast.ConstraintNotNull || implies(k)
		switch {
		case null && notNull:
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting NULL/NOT NULL declarations for column %q of table %q", def.Name, t.Name).At(int(k.Pos))
		case k.Kind != ast.ConstraintNotNull:
		case merged == nil:
			merged = k.On(def.Name)
		case merged.NoInherit != k.NoInherit:
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting NO INHERIT declarations for not-null constraints on column %q", def.Name)
		case merged.Name != "" && k.Name != "" && merged.Name != k.Name:
			return nil, errNotNullNames(sqlstate.InternalError, merged.Name, k.Name)
		default:
			merged.Name = cmp.Or(merged.Name, k.Name)
		}
	}
	return merged, nil
}

func errNotNullNames(code sqlstate.Code, a, b string) error {
	return sqlstate.New(code, "conflicting not-null constraint names %q and %q", a, b)
}

// NotNullColumn returns the column of a NOT NULL constraint that a statement declares for t.
func NotNullColumn(t *catalog.Table, k *ast.TableConstraint) (*catalog.Column, error) {
	name := k.Columns[0].Text
	switch c, _, ok := t.ColumnByName(name); {
	case k.NoInherit && t.Partitioned():
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "not-null constraints on partitioned tables cannot be NO INHERIT")
	case catalog.SystemColumn(name) != nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot add not-null constraint on system column %q", name)
	case !ok || c.Hidden:
		return nil, change.ErrNoColumn(name, t.Name)
	default:
		return c, nil
	}
}

// AddNotNull gives a column of t a NOT NULL constraint. It chooses the OID, and the name if k has none. If the constraint is valid, the
// caller must verify the rows.
func AddNotNull(x *change.Txn, t *catalog.Table, c *catalog.Column, k catalog.NotNullConstraint, valid bool) (err error) {
	if k.Name == "" {
		k.Name = x.ChooseConstraintName(t, c.Name, "not_null")
	} else if change.ConstraintNamed(t, k.Name) {
		return DuplicateConstraint(t, k.Name)
	}
	k.OID, err = x.NewID()
	c.Required, c.NotNull = k, valid
	return err
}

// AddNotNulls gives a new table the declared NOT NULL constraints, and then the other ones that it inherits. A column may have several
// declarations.
func AddNotNulls(x *change.Txn, t *catalog.Table, declared []*ast.TableConstraint) error {
	merged := map[*catalog.Column]*catalog.NotNullConstraint{}
	var order []*catalog.Column
	for _, k := range declared {
		c, err := NotNullColumn(t, k)
		if err != nil {
			return err
		}
		switch have := merged[c]; {
		case have == nil:
			merged[c], order = &catalog.NotNullConstraint{Name: k.Name, NoInherit: k.NoInherit}, append(order, c)
		case have.NoInherit != k.NoInherit:
			return sqlstate.New(sqlstate.SyntaxError, "conflicting NO INHERIT declaration for not-null constraint on column %q", c.Name)
		case have.Name != "" && k.Name != "" && have.Name != k.Name:
			return errNotNullNames(sqlstate.SyntaxError, have.Name, k.Name)
		default:
			have.Name = cmp.Or(have.Name, k.Name)
		}
	}
	for _, c := range order {
		if merged[c].NoInherit && c.Required.NotLocal {
			return sqlstate.New(sqlstate.DatatypeMismatch, "cannot define not-null constraint with NO INHERIT on column %q", c.Name).
				WithDetail("The column has an inherited not-null constraint.")
		}
		if err := AddNotNull(x, t, c, *merged[c], true); err != nil {
			return err
		}
	}
	for _, c := range t.Live {
		if !c.NotNull || c.Required.OID != 0 {
			continue
		}
		if change.ConstraintNamed(t, c.Required.Name) {
			c.Required.Name = ""
		}
		if err := AddNotNull(x, t, c, c.Required, true); err != nil {
			return err
		}
	}
	return nil
}
