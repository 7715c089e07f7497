package index

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// setClassOptions checks the options of a column's operator class, such as gist_ltree_ops (siglen = 100). Like storage parameters, they
// have no effect, and are kept for the catalogs and for dumps.
func setClassOptions(x *change.Txn, method string, c *catalog.IndexColumn, el *ast.IndexElem) error {
	if len(el.OpOptions) == 0 || method == catalog.MethodBRIN {
		return nil
	}
	class := inverted.ClassOf(method, c)
	if class == nil || len(class.Options) == 0 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "operator class %s has no options", ExtensionPrefix(x, c)+el.OpClass.Name)
	}
	options := change.Params(el.OpOptions)
	if err := checkClassOptions(class.Options, options); err != nil {
		return err
	}
	c.OpClass, c.Options = class.Name, options // the name precedes the options even if the class is the default
	return nil
}

func checkClassOptions(declared []inverted.Option, options []catalog.Param) error {
	known := map[string]StorageOption{}
	for _, d := range declared {
		known[d.Name] = StorageOption{Lo: float64(d.Min), Hi: float64(d.Max)}
	}
	if err := CheckOptions(known, options); err != nil {
		return err
	}
	for _, o := range options {
		d := declared[slices.IndexFunc(declared, func(d inverted.Option) bool { return d.Name == o.Name })]
		if n, _ := strconv.ParseFloat(o.Value, 64); d.MultipleOf > 0 && int(math.RoundToEven(n))%d.MultipleOf != 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "%s value must be a multiple of %d", o.Name, d.MultipleOf)
		}
	}
	return nil
}

// ExtensionPrefix returns the schema of the extension that has the class of a column, and a dot. It returns "" for other classes.
// PostgreSQL defines indexes with an empty search path, so its messages qualify such names.
func ExtensionPrefix(x *change.Txn, c *catalog.IndexColumn) string {
	if e := x.Catalog.ByID(c.Extension); e != nil {
		return x.Catalog.SchemaName(e.Head().Schema) + "."
	}
	return ""
}

// Nondeterministic returns the collation by which values of type t can be equal if their bytes are different, or nil.
func Nondeterministic(x *change.Txn, t *types.T) *catalog.Collation {
	return x.CollationIn(t, func(o catalog.TextOrder) bool { return o.Nondeterministic })
}

// SetCollation applies the COLLATE clause of a key, which may be zero.
func SetCollation(x *change.Txn, t *catalog.Table, k *catalog.IndexColumn, clause ast.ObjectName) (err error) {
	if k.Collation, err = bind.Collation(x.Ctx, x.Catalog, clause, k.Source(t)); err != nil || clause.IsZero() || k.Collation != 0 {
		return err
	}
	// The clause names the collation of the type. It matters only if the expression has another one.
	own := k.Source(t).CollationOf()
	derived, conflict, err := ComparedType(x, t, k)
	if err == nil && (conflict || derived.CollationOf() != own) {
		k.Collation = catalog.ID(own)
	}
	return err
}

// ComparedType returns the type of a key with the collation by which its values are compared. Without a COLLATE clause, an expression
// derives it from its parts. conflict reports that these have different collations.
func ComparedType(x *change.Txn, t *catalog.Table, k *catalog.IndexColumn) (vt *types.T, conflict bool, err error) {
	if vt = k.ValueType(t); k.Num != 0 || k.Collation != 0 || vt.CollationOf() == 0 {
		return vt, false, nil
	}
	e, err := x.StoredTree(t, k.Expr)
	if err != nil {
		return nil, false, err
	}
	l, err := bind.Statement(x.Ctx, x.PlanContext(change.ColumnsOnly(t)), change.SelectOver(t, e))
	if err != nil {
		return nil, false, err
	}
	result := l.Result[0]
	if result.Collation != 0 {
		vt = vt.WithCollation(types.OID(result.Collation))
	}
	return vt, result.NoCollation, nil
}

// Weights makes an index compare the weights of a column's texts if their collation is nondeterministic.
func Weights(x *change.Txn, t *catalog.Table, ix *catalog.Index, k *catalog.IndexColumn) error {
	vt, conflict, err := ComparedType(x, t, k)
	if err != nil {
		return err
	}
	if conflict {
		return sqlstate.New(sqlstate.IndeterminateCollation, "could not determine which collation to use for index expression").
			WithHint("Use the COLLATE clause to set the collation explicitly.")
	}
	l, record := Nondeterministic(x, vt), vt.CollationOf() == 0
	if l == nil {
		return nil
	}
	if strings.HasSuffix(k.OpClass, "_pattern_ops") {
		return sqlstate.New(sqlstate.FeatureNotSupported, "nondeterministic collations are not supported for operator class %q", k.OpClass)
	}
	switch {
	case (k.Num == 0 || vt.IsArray() || record) && !ix.Unique && ix.Constraint == 0:
		return nil // the index has the bytes, so it serves only comparisons in other collations
	case k.Num == 0:
		return sqlstate.Unsupported("a constraint on an expression with nondeterministic collation %q", l.Name).
			WithHint("Put the constraint on a generated column, or add COLLATE \"C\" to compare bytes.")
	case (vt.IsArray() || record) && ix.Method != "":
		return sqlstate.Unsupported("this constraint on an array or a record with nondeterministic collation %q", l.Name)
	}
	key := &ast.FuncCall{Name: ast.ObjectName{Pos: ast.NoPos, Schema: "pg_catalog", Name: "spanlite_collation_keys"},
		Args: []ast.Expr{&ast.ColumnRef{Pos: ast.NoPos, Parts: []string{t.Column(k.Num).Name}}}}
	if !record {
		key.Name.Name, key.Args = "spanlite_collation_weights", append(key.Args, &ast.String{Pos: ast.NoPos, Value: l.Locale})
		if k.Type, k.Order = types.Text, l.Order(); vt.IsArray() {
			k.Type = types.TextArray
		}
	}
	stored, _, err := x.Analyze(t, key, nil)
	k.Expr = &catalog.Expr{SQL: stored, Columns: []catalog.AttNum{k.Num}}
	return err
}

// UserClass returns the user-defined class with a name, or nil. A built-in class hides it, unless the name has a schema.
func UserClass(x *change.Txn, method string, n ast.ObjectName) (*catalog.OperatorGroup, error) {
	if n.IsZero() || n.Schema == "" && system.OpClassNamed(method, n.Name) != nil {
		return nil, nil
	}
	return x.Catalog.LookupOperatorGroup(x.Ctx, catalog.KindOperatorClass, n.Schema, n.Name, MethodName(method))
}

// refuseUserClass returns an error if an index names a user-defined class. The keys of indexes have only the built-in orders.
func refuseUserClass(x *change.Txn, method string, n ast.ObjectName) error {
	g, err := UserClass(x, method, n)
	if g != nil {
		return sqlstate.Unsupported("an index with the user-defined operator class %s", g.Name)
	}
	return err
}
