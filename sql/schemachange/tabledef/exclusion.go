package tabledef

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// AddExclusion adds an EXCLUDE constraint to t. Its index is appended to t.Indexes.
func AddExclusion(x *change.Txn, t *catalog.Table, k *ast.TableConstraint) error {
	stmt := &ast.CreateIndex{Pos: k.Pos, Name: k.Name, Method: k.Exclude.Method, Elems: k.Exclude.Elems, Where: k.Exclude.Where, With: k.With, Space: k.Space}
	for _, n := range k.Include {
		stmt.Include = append(stmt.Include, &ast.IndexElem{Pos: n.Pos, Column: n.Text})
	}
	if err := index.CheckMethod(x, stmt); err != nil {
		return err
	}
	if stmt.Method == catalog.MethodGIN || stmt.Method == catalog.MethodBRIN || system.MethodExtension(stmt.Method) != "" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support exclusion constraints", stmt.Method)
	}
	var err error
	if k.Name == "" {
		var label []string
		for _, el := range stmt.Elems {
			if el.Column != "" {
				if c, _, ok := t.ColumnByName(el.Column); !ok || c.Hidden {
					return sqlstate.New(sqlstate.UndefinedColumn, "column %q named in key does not exist", el.Column)
				}
				label = index.DistinctLabel(label, el.Column)
			} else {
				label = index.DistinctLabel(label, index.LabelOf(el.Expr))
			}
		}
		for _, n := range k.Include {
			label = index.DistinctLabel(label, n.Text)
		}
		stmt.Name, err = x.ChooseName(t.Schema, t.Name, strings.Join(label, "_"), "excl", usedBy(t))
	} else {
		err = claimConstraint(x, t, k.Name)
	}
	if err != nil {
		return err
	}
	ix, err := index.New(x, t, stmt)
	if err != nil {
		return err
	}
	ix.InvertedGiST = false // the check of a row needs the values of the other rows
	for i := range ix.Columns {
		c := &ix.Columns[i]
		c.Exclude = k.Exclude.Operators[i].Name
		compared, _, err := index.ComparedType(x, t, c)
		if err != nil {
			return err
		}
		if (c.Num == 0 || c.Expr == nil) && index.Nondeterministic(x, compared) != nil { // the index does not have weights
			return sqlstate.Unsupported("an exclusion constraint on an expression or an array with a nondeterministic collation")
		}
		if err := checkExcluding(x, ix, c); err != nil {
			return err
		}
	}
	equalFirst(ix)
	ix.Constraint, ix.Deferrable, ix.Deferred = catalog.ConstraintExclusion, k.Deferral.Deferrable || k.Deferral.Deferred, k.Deferral.Deferred
	if k.Period {
		ix.Period, ix.Constraint = true, map[ast.ConstraintKind]byte{ast.ConstraintPrimaryKey: 'p', ast.ConstraintUnique: 'u'}[k.Kind]
	}
	if err := index.CoversPartitionKey(t, ix); err != nil {
		return err
	}
	if ix.ConstraintOID, err = x.NewID(); err != nil {
		return err
	}
	t.Indexes = append(t.Indexes, *ix)
	return nil
}

// addPeriodKey adds a PRIMARY KEY or UNIQUE constraint WITHOUT OVERLAPS to t. nums are its columns, and name is its name.
func addPeriodKey(x *change.Txn, t *catalog.Table, k *ast.TableConstraint, nums []catalog.AttNum, name string) error {
	last := len(nums) - 1
	if err := PeriodType(t.Column(nums[last])); err != nil {
		return err.At(int(k.Pos))
	}
	if last == 0 {
		return sqlstate.New(sqlstate.SyntaxError, "constraint using WITHOUT OVERLAPS needs at least two columns")
	}
	if k.NullsNotDistinct {
		return sqlstate.Unsupported("NULLS NOT DISTINCT with WITHOUT OVERLAPS")
	}
	def := *k
	def.Name, def.Exclude = name, &ast.Exclusion{Method: catalog.MethodGiST}
	for _, c := range k.Columns {
		def.Exclude.Elems = append(def.Exclude.Elems, &ast.IndexElem{Pos: c.Pos, Column: c.Text})
		def.Exclude.Operators = append(def.Exclude.Operators, ast.Operator{Name: "="})
	}
	def.Exclude.Operators[last].Name = "&&"
	return AddExclusion(x, t, &def)
}

// PeriodType returns an error unless a column can be WITHOUT OVERLAPS.
func PeriodType(c *catalog.Column) *sqlstate.Error {
	if c.Type.Basic().Ranges == nil {
		return sqlstate.New(sqlstate.DatatypeMismatch, "column %q in WITHOUT OVERLAPS is not a range or multirange type", c.Name)
	}
	return nil
}

// checkExcluding returns an error unless the operator of an exclusion constraint's column is commutative and belongs to the
// column's operator class.
func checkExcluding(x *change.Txn, ix *catalog.Index, c *catalog.IndexColumn) error {
	if ix.Inverted() {
		return sqlstate.Unsupported("an exclusion constraint with an index of words or trigrams")
	}
	if d := c.Type.Basic().Definition; d != nil && !d.Ordered { // the index of a constraint is a B-tree
		return sqlstate.Unsupported("an exclusion constraint on type %s", c.Type.Basic().Plain())
	}
	class := system.OpClassNamed(ix.Method, c.OpClass)
	if c.OpClass == "" {
		class = system.DefaultOpClass(ix.Method, c.Type)
	}
	takes, family := catalog.IndexedAs(c.Type), ix.Method+"_"+c.Type.Basic().Name+"_ops"
	if class != nil && c.Extension == 0 {
		takes, family = class.Takes, class.FamilyName
	} else if c.Exclude == "=" || c.Exclude == "<>" && ix.Method == catalog.MethodGiST {
		return nil // all classes of extensions have these operators
	} else if o := classOperator(x, ix.Method, c); o != nil && o.Commutator != o.Strategy() {
		schema, operand := index.ExtensionPrefix(x, c), o.Right.Plain()
		if types.OfExtension(o.Right) != "" {
			operand = schema + operand
		}
		return errNotCommutative(schema, o.Name, operand)
	} else if o != nil {
		return nil
	}
	op, name := system.OperatorWith(c.Exclude, takes, takes), c.Type.Plain()
	if op == 0 {
		return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s %s %[1]s", name, c.Exclude).
			WithHint("No operator matches the given name and argument types. You might need to add explicit type casts.")
	}
	if t := types.ByOID(takes); t != nil {
		name = t.Plain()
	}
	switch {
	case !system.Commutative(op):
		return errNotCommutative("", c.Exclude, name)
	case class == nil || c.Extension != 0 || !class.Has(op):
		return sqlstate.New(sqlstate.WrongObjectType, "operator %s(%s,%[2]s) is not a member of operator family %q", c.Exclude, name, family).
			WithDetail("The exclusion operator must be related to the index operator class for the constraint.")
	}
	return nil
}

// classOperator returns the operator of an exclusion constraint's column if an extension adds it together with the column's class.
// Otherwise it returns nil.
func classOperator(x *change.Txn, method string, c *catalog.IndexColumn) *expr.Operator {
	class := inverted.ClassOf(method, c)
	if c.Extension == 0 || class == nil || !slices.Contains(class.Operators, c.Exclude) {
		return nil
	}
	registry := x.Node.Config.Registry.Extensions[class.Extension()]
	if registry == nil {
		return nil
	}
	o, _ := registry.FindOperator(c.Exclude, c.Type.Basic(), c.Type.Basic())
	return o
}

func errNotCommutative(schema, operator, typeName string) error {
	return sqlstate.New(sqlstate.WrongObjectType, "operator %s(%s,%[2]s) is not commutative", schema+operator, typeName).
		WithDetail("Only commutative operators can be used in exclusion constraints.")
}

// equalFirst moves the columns that an exclusion constraint compares with = to the front.
func equalFirst(ix *catalog.Index) {
	var order []int // order holds the declared positions
	for _, equal := range []bool{true, false} {
		for i, c := range ix.Columns {
			if (c.Exclude == "=") == equal {
				order = append(order, i)
			}
		}
	}
	if slices.IsSorted(order) {
		return
	}
	columns := make([]catalog.IndexColumn, len(order))
	ix.Declared = make([]uint32, len(order))
	for at, i := range order {
		columns[at], ix.Declared[i] = ix.Columns[i], uint32(at)
	}
	ix.Columns = columns
}
