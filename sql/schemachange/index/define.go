package index

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// DistinctLabel appends word to the parts of an index's name. It adds a number if the word is already present.
func DistinctLabel(label []string, word string) []string {
	name := word
	for i := 1; slices.Contains(label, name); i++ {
		name = word + strconv.Itoa(i)
	}
	return append(label, name)
}

// LabelOf returns the part of an index's generated name that stands for an expression.
func LabelOf(e ast.Expr) string {
	if name := ast.OutputName(e); name != "?column?" {
		return name
	}
	return "expr"
}

// ColumnNames returns the names of the columns of an index of t.
func ColumnNames(x *change.Txn, t *catalog.Table, ix *catalog.Index) (names []string, _ error) {
	if ix.ColumnNames != nil {
		return ix.ColumnNames, nil
	}
	for _, c := range ix.AsDeclared().Columns {
		if c.Num != 0 {
			names = DistinctLabel(names, t.Column(c.Num).Name)
			continue
		}
		e, err := x.StoredTree(t, c.Expr)
		if err != nil {
			return nil, err
		}
		names = DistinctLabel(names, LabelOf(e))
	}
	for _, n := range ix.Include {
		names = DistinctLabel(names, t.Column(n).Name)
	}
	return names, nil
}

// PlainColumn returns el as a plain column if its expression is a column. A COLLATE clause of the expression becomes that of the
// index.
func PlainColumn(el *ast.IndexElem) *ast.IndexElem {
	plain := *el
	for {
		c, ok := plain.Expr.(*ast.Collate)
		if !ok {
			break
		}
		plain.Expr = c.X
		if plain.Collation.IsZero() {
			plain.Collation = c.Collation
		}
	}
	if ref, ok := plain.Expr.(*ast.ColumnRef); ok && len(ref.Parts) == 1 {
		plain.Column, plain.Expr = ref.Parts[0], nil
	}
	return &plain
}

// PlainKey is like PlainColumn for a key of t. The name of t in parentheses remains an expression, unless a column has this name.
func PlainKey(t *catalog.Table, el *ast.IndexElem) *ast.IndexElem {
	plain := PlainColumn(el)
	if _, _, column := t.ColumnByName(plain.Column); el.Expr != nil && plain.Column == t.Name && !column {
		return el
	}
	return plain
}

// New returns the descriptor of a new index of t.
func New(x *change.Txn, t *catalog.Table, stmt *ast.CreateIndex) (*catalog.Index, error) {
	ix := &catalog.Index{Name: stmt.Name, Unique: stmt.Unique, NullsNotDistinct: stmt.NullsNotDistinct, Options: change.Params(stmt.With)}
	if stmt.Method != MethodBtree {
		ix.Method = stmt.Method
	}
	if err := change.CheckTablespace(stmt.Space); err != nil {
		return nil, err
	}
	var label []string
	for _, el := range stmt.Elems {
		c := catalog.IndexColumn{Desc: el.Direction == ast.SortDesc, OpClass: el.OpClass.Name}
		c.NullsFirst = el.Nulls == ast.NullsFirst || el.Nulls == ast.NullsDefault && c.Desc
		el = PlainKey(t, el)
		if el.Column != "" {
			if catalog.SystemColumn(el.Column) != nil {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "index creation on system columns is not supported")
			}
			col, _, ok := t.ColumnByName(el.Column)
			if !ok || col.Hidden {
				return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", el.Column)
			}
			c.Num, c.Type = col.Num, col.Type
			label = DistinctLabel(label, col.Name)
		} else {
			label = DistinctLabel(label, LabelOf(el.Expr))
			if err := Expression(x, t, &c, el.Expr); err != nil {
				return nil, err
			}
			if c.Type.OID == types.OIDRecord {
				return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type record", label[len(label)-1])
			}
		}
		if err := SetCollation(x, t, &c, el.Collation); err != nil {
			return nil, change.WithoutPosition(err)
		}
		if err := Weights(x, t, ix, &c); err != nil {
			return nil, err
		}
		if err := refuseUserClass(x, ix.Method, el.OpClass); err != nil {
			return nil, err
		}
		if err := ResolveOpClass(x, ix.Method, &c); err != nil {
			return nil, err
		}
		if c.OpClass == ImageClass && ix.Unique {
			return nil, sqlstate.Unsupported("a unique index with operator class %q", ImageClass)
		}
		if err := setClassOptions(x, ix.Method, &c, el); err != nil {
			return nil, err
		}
		if err := checkOrdering(ix.Method, el); err != nil {
			return nil, err
		}
		ix.Columns = append(ix.Columns, c)
	}
	ChooseLayout(ix)
	SetFormat(x, t, ix)
	for _, el := range stmt.Include {
		col, _, ok := t.ColumnByName(el.Column)
		switch {
		case el.Column == "":
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "expressions are not supported in included columns")
		case !ok || col.Hidden:
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", el.Column)
		}
		ix.Include = append(ix.Include, col.Num)
		label = DistinctLabel(label, col.Name)
	}
	if stmt.Where != nil {
		bound, err := x.BindOver(t, "index predicates", stmt.Where)
		if err != nil {
			return nil, err
		}
		p, err := Predicate(x, bound[0])
		if err != nil {
			return nil, err
		}
		stored, uses, err := x.Analyze(t, stmt.Where, types.Bool)
		if err != nil {
			return nil, err
		}
		ix.Predicate = x.RowExpr(t, p, stored, uses)
	}
	if slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return c.Virtual && names(ix, c.Num) }) {
		return nil, ErrVirtual("indexes")
	}
	if err := CoversPartitionKey(t, ix); err != nil {
		return nil, err
	}
	var err error
	if ix.Name == "" {
		ix.Name, err = x.ChooseName(t.Schema, t.Name, strings.Join(label, "_"), "idx", nil)
		if err != nil {
			return nil, err
		}
	}
	if ix.OID, err = x.NewID(); err != nil {
		return nil, err
	}
	ix.ID, ix.KeepsValues = uint32(ix.OID), ix.MustKeepValues(x.Catalog)
	return ix, nil
}

// names reports whether an index uses a column other than as a part of the whole row.
func names(ix *catalog.Index, num catalog.AttNum) bool {
	return slices.Contains(ix.Include, num) || ix.Predicate != nil && NamesColumn(ix.Predicate, num) ||
		slices.ContainsFunc(ix.Columns, func(k catalog.IndexColumn) bool { return k.Num == num || k.Expr != nil && NamesColumn(k.Expr, num) })
}

// NamesColumn reports whether the stored tree of e has a reference with the number. That of the whole row is 0.
func NamesColumn(e *catalog.Expr, num catalog.AttNum) (found bool) {
	tree, _ := ast.Decode(e.SQL)
	ast.EachNode(tree, func(n any) {
		c, ok := n.(*ast.RowColumn)
		found = found || ok && c.Num == int16(num)
	})
	return found
}

// Predicate returns e as the condition of a partial index, or an error if it cannot be one.
func Predicate(x *change.Txn, e expr.Expr) (expr.Expr, error) {
	p, err := expr.ToBool(x.Session.EvalContext().Settings, e, "WHERE")
	if err == nil && expr.Has(p, expr.Mutable) {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in index predicate must be marked IMMUTABLE")
	}
	return p, err
}

// ErrVirtual is the error for an index or a key on a virtual column. what is a plural, such as "primary keys".
func ErrVirtual(what string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s on virtual generated columns are not supported", what)
}

// Expression makes c a column of an index over an expression.
func Expression(x *change.Txn, t *catalog.Table, c *catalog.IndexColumn, e ast.Expr) error {
	bound, err := x.BindOver(t, "index expressions", e)
	if err != nil {
		return err
	}
	if expr.Has(bound[0], expr.Mutable) {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in index expression must be marked IMMUTABLE")
	}
	known := expr.ToKnown(x.Session.EvalContext().Settings, bound[0])
	c.Type, c.Expr = known.Type(), nil
	stored, uses, err := x.Analyze(t, e, nil)
	if err != nil {
		return err
	}
	// An expression such as date(d) can be bound to a plain column. An inlined user-defined function or operator does not count.
	isCode := func(id catalog.ID) bool { return change.IsCode(x.Catalog.ByID(id)) }
	if ref, ok := known.(*expr.ColumnRef); ok && !slices.ContainsFunc(uses, isCode) {
		c.Num = t.Columns[ref.Ordinal].Num
		return nil
	}
	c.Expr = x.RowExpr(t, known, stored, uses)
	return nil
}

// Partitionable returns an error if a partitioning strategy does not support a type.
func Partitionable(strategy byte, t *types.T) error {
	if strategy == catalog.PartitionByHash {
		if !t.Hashable() {
			return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method \"hash\"", t.Plain()).
				WithHint("You must specify a hash operator class or define a default hash operator class for the data type.")
		}
		if !partitioning.Hashable(t) {
			return sqlstate.Unsupported("a hash partition key of type %s", t.Plain())
		}
		return nil
	}
	if !HasOpClass("", t) {
		return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method \"btree\"", t.Plain()).
			WithHint("You must specify a btree operator class or define a default btree operator class for the data type.")
	}
	return nil
}

// CoversPartitionKey returns an error if a unique index does not contain the complete partition key. Such an index could not
// prevent equal rows in different partitions.
func CoversPartitionKey(t *catalog.Table, ix *catalog.Index) error {
	if t.Partitioning == nil || !ix.Unique && ix.Constraint == 0 {
		return nil
	}
	what := map[byte]string{'p': "PRIMARY KEY", 'u': "UNIQUE", catalog.ConstraintExclusion: "EXCLUDE", 0: "UNIQUE"}[ix.Constraint]
	for _, k := range t.Partitioning.Keys {
		if k.UserClass != 0 {
			return sqlstate.Unsupported("a %s constraint on a table whose partition key has a user-defined operator class", what)
		}
		if k.Expr != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "unsupported %s constraint with partition key definition", what).
				WithDetail("%s constraints cannot be used when partition keys include expressions.", what)
		}
		at := slices.IndexFunc(ix.Columns, func(c catalog.IndexColumn) bool {
			return c.Num == k.Num && c.ValueType(t).CollationOf() == k.ValueType(t).CollationOf()
		})
		if at >= 0 && ix.Excludes() && ix.Columns[at].Exclude != "=" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot match partition key to index on column %q using non-equal operator %q",
				t.Column(k.Num).Name, ix.Columns[at].Exclude)
		}
		if at < 0 {
			return sqlstate.New(sqlstate.FeatureNotSupported, "unique constraint on partitioned table must include all partitioning columns").
				WithDetail("%s constraint on table %q lacks column %q which is part of the partition key.", what, t.Name, t.Column(k.Num).Name)
		}
	}
	return nil
}
