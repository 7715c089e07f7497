package tabledef

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// maxPartitionKeys is the maximum number of columns in a partition key, as in PostgreSQL.
const maxPartitionKeys = 32

var partitionStrategies = map[string]byte{"range": catalog.PartitionByRange, "list": catalog.PartitionByList, "hash": catalog.PartitionByHash}

// PartitionBy makes t a partitioned table. generated are the names of its generated columns.
func PartitionBy(x *change.Txn, t *catalog.Table, spec *ast.PartitionSpec, generated []string) error {
	strategy, ok := partitionStrategies[strings.ToLower(spec.Strategy)]
	if !ok {
		return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized partitioning strategy %q", spec.Strategy).At(int(spec.Pos))
	}
	p := &catalog.Partitioning{Strategy: strategy}
	if strategy == catalog.PartitionByList && len(spec.Keys) != 1 {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use \"list\" partition strategy with more than one column")
	}
	if len(spec.Keys) > maxPartitionKeys {
		return sqlstate.New(sqlstate.TooManyColumns, "cannot partition using more than %d columns", maxPartitionKeys)
	}
	for _, el := range spec.Keys {
		k := catalog.IndexColumn{OpClass: el.OpClass.Name}
		collated := ast.Is[*ast.Collate](el.Expr) // a clause outside of the expression resolves no conflict
		el = index.PlainKey(t, el)
		if column := el.Column; column != "" {
			if catalog.SystemColumn(column) != nil {
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use system column %q in partition key", column).At(int(el.Pos))
			}
			c, _, ok := t.ColumnByName(column)
			if !ok || c.Hidden {
				return sqlstate.New(sqlstate.UndefinedColumn, "column %q named in partition key does not exist", column).At(int(el.Pos))
			}
			if slices.Contains(generated, column) {
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use generated column in partition key").
					WithDetail("Column %q is a generated column.", column).At(int(el.Pos))
			}
			k.Num, k.Type = c.Num, c.Type
		} else {
			bound, err := x.BindOver(t, "partition key expressions", el.Expr)
			if err != nil {
				return change.WithoutPosition(err)
			}
			kind := bound[0].Type()
			if _, ok := el.Expr.(*ast.String); ok {
				kind = types.Unknown
			}
			if kind.Category == types.CatPseudo || kind.OID == types.OIDUnknown {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "partition key column %d has pseudo-type %s", len(p.Keys)+1, kind.Plain())
			}
			e := expr.ToKnown(x.Session.EvalContext().Settings, bound[0])
			k.Type = e.Type()
			stored, uses, err := x.Analyze(t, el.Expr, nil)
			if err != nil {
				return err
			}
			k.Expr = x.RowExpr(t, e, stored, uses)
			switch {
			case len(change.ColumnsOf(t, e)) == 0:
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use constant expression as partition key")
			case expr.Has(e, expr.Mutable):
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in partition key expression must be marked IMMUTABLE")
			}
			for _, n := range k.Expr.Columns {
				if name := t.Column(n).Name; slices.Contains(generated, name) {
					return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use generated column in partition key").
						WithDetail("Column %q is a generated column.", name).At(int(el.Pos))
				}
			}
		}
		_, conflict, err := index.ComparedType(x, t, &k)
		if err != nil {
			return err
		}
		if conflict && !collated {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "no collation was derived for partition key column %d with collatable type %s",
				len(p.Keys)+1, k.Type.Plain()).WithHint("Use the COLLATE clause to set the collation explicitly.")
		}
		if err := index.SetCollation(x, t, &k, el.Collation); err != nil {
			return err
		}
		if err := function.SetKeyClass(x, strategy, &k, el.OpClass); err != nil {
			return err
		}
		compared, _, err := index.ComparedType(x, t, &k)
		if err != nil {
			return err
		}
		if k.Order, err = partitionOrder(x, t, strategy, &k, catalog.ID(compared.CollationOf())); err != nil {
			return err
		}
		p.Keys = append(p.Keys, k)
	}
	t.Partitioning = p
	return nil
}

// OrderMatters returns a function that reports whether a collation affects the choice of a partition. Deterministic collations agree on
// equality, so they matter only for ranges.
func OrderMatters(strategy byte) func(catalog.TextOrder) bool {
	return func(o catalog.TextOrder) bool {
		return o.Nondeterministic || o.ICU && strategy == catalog.PartitionByRange
	}
}

// partitionOrder returns the rules by which a partition key compares texts. id is the collation of the key.
func partitionOrder(x *change.Txn, t *catalog.Table, strategy byte, k *catalog.IndexColumn, id catalog.ID) (catalog.TextOrder, error) {
	if key := k.ValueType(t).Basic(); strategy == catalog.PartitionByRange && !x.Catalog.CollationByID(catalog.CollationIDDefault).ByBytes() {
		if family := cmp.Or(key.Elem, key).Basic().Family; family == types.FamRecord || family == types.FamJSONB {
			return catalog.TextOrder{}, sqlstate.Unsupported("a range partition key of type %s in a database with a locale", key.Plain())
		}
	}
	if c := x.CollationIn(k.ValueType(t), OrderMatters(strategy)); c != nil && id == 0 {
		return catalog.TextOrder{}, sqlstate.Unsupported("a partition key that is a record with collation %q", c.Name)
	}
	order := x.Catalog.CollationByID(id).Order()
	if k.UserClass != 0 && order.ICU {
		return order, sqlstate.Unsupported("a partition key with a user-defined operator class and the collation of a language")
	}
	if strings.HasSuffix(k.OpClass, "_pattern_ops") || strategy != catalog.PartitionByRange && !order.Nondeterministic {
		return catalog.TextOrder{}, nil
	}
	return order, nil
}

// keyName returns the name of a partition key column for messages.
func keyName(x *change.Txn, t *catalog.Table, k *catalog.IndexColumn) string {
	if k.Expr != nil {
		return x.StoredText(t, k.Expr)
	}
	return t.Column(k.Num).Name
}

// boundValue evaluates one value of a partition bound.
func boundValue(x *change.Txn, parent *catalog.Table, k *catalog.IndexColumn, e ast.Expr) (catalog.BoundValue, error) {
	if _, ok := e.(*ast.Null); ok {
		return catalog.BoundValue{}, nil
	}
	e, err := x.WithType(e, k.Type)
	if err != nil {
		return catalog.BoundValue{}, err
	}
	if c := change.ColumnIn(e); c != nil {
		return catalog.BoundValue{}, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use column reference in partition bound expression").At(int(c.Pos))
	}
	none := &catalog.Table{ID: 1, Name: "\x00default"}
	bound, err := x.BindOver(none, "partition bound", e)
	if err != nil {
		return catalog.BoundValue{}, err
	}
	ec := x.Session.EvalContext()
	v, ok, err := expr.Coerce(ec.Settings, bound[0], k.Type, types.CastAssignment)
	if err != nil {
		return catalog.BoundValue{}, err
	}
	if !ok {
		return catalog.BoundValue{}, sqlstate.New(sqlstate.DatatypeMismatch, "specified value cannot be cast to type %s for column %q", k.Type.Plain(), keyName(x, parent, k)).At(int(e.Position()))
	}
	d, err := v.Eval(ec, nil)
	if err != nil {
		return catalog.BoundValue{}, err
	}
	encoded := rowenc.EncodeMissing(k.Type, d)
	if !rowenc.FitsCatalog(d, encoded) {
		return catalog.BoundValue{}, sqlstate.New(sqlstate.ProgramLimitExceeded, "partition bound has too many elements").At(int(e.Position()))
	}
	return catalog.BoundValue{Value: encoded}, nil
}

// rangeBound evaluates the lower or upper bound of a range partition.
func rangeBound(x *change.Txn, parent *catalog.Table, list []ast.Expr) ([]catalog.BoundValue, error) {
	keys := parent.Partitioning.Keys
	out := make([]catalog.BoundValue, len(keys))
	for i, e := range list {
		if ref, ok := e.(*ast.ColumnRef); ok && len(ref.Parts) == 1 {
			switch strings.ToLower(ref.Parts[0]) {
			case "minvalue":
				out[i].Kind = catalog.BoundIsMin
			case "maxvalue":
				out[i].Kind = catalog.BoundIsMax
			}
		}
		if i > 0 && out[i-1].Kind != catalog.BoundIsValue && out[i].Kind != out[i-1].Kind {
			word := map[catalog.BoundKind]string{catalog.BoundIsMin: "MINVALUE", catalog.BoundIsMax: "MAXVALUE"}[out[i-1].Kind]
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "every bound following %s must also be %s", word, word).At(int(e.Position()))
		}
		if out[i].Kind != catalog.BoundIsValue {
			continue
		}
		v, err := boundValue(x, parent, &keys[i], e)
		if err != nil {
			return nil, err
		}
		if v.Value == nil {
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot specify NULL in range bound")
		}
		out[i] = v
	}
	return out, nil
}

// PartitionBound evaluates the bound of a new partition of parent.
func PartitionBound(x *change.Txn, parent *catalog.Table, b *ast.PartitionBound) (p catalog.Partition, err error) {
	wrong := func(what string) (catalog.Partition, error) {
		return p, sqlstate.New(sqlstate.InvalidTableDefinition, "invalid bound specification for a %s partition", what).At(int(b.Pos))
	}
	strategy := parent.Partitioning.Strategy
	if b.Default {
		if strategy == catalog.PartitionByHash {
			return p, sqlstate.New(sqlstate.InvalidTableDefinition, "a hash-partitioned table may not have a default partition")
		}
		return catalog.Partition{Default: true}, nil
	}
	switch strategy {
	case catalog.PartitionByHash:
		if b.Modulus == 0 && b.Remain == 0 && (b.In != nil || b.From != nil) {
			return wrong("hash")
		}
		switch {
		case b.Modulus <= 0:
			return p, sqlstate.New(sqlstate.InvalidTableDefinition, "modulus for hash partition must be an integer value greater than zero")
		case b.Remain < 0:
			return p, sqlstate.New(sqlstate.InvalidTableDefinition, "remainder for hash partition must be an integer value greater than or equal to zero")
		case b.Remain >= b.Modulus:
			return p, sqlstate.New(sqlstate.InvalidTableDefinition, "remainder for hash partition must be less than modulus")
		}
		p.Modulus, p.Remainder = int32(b.Modulus), int32(b.Remain)
	case catalog.PartitionByList:
		if b.In == nil {
			return wrong("list")
		}
		for _, e := range b.In {
			v, err := boundValue(x, parent, &parent.Partitioning.Keys[0], e)
			if err != nil {
				return p, err
			}
			if !slices.ContainsFunc(p.Values, func(o catalog.BoundValue) bool { return slices.Equal(o.Value, v.Value) }) {
				p.Values = append(p.Values, v)
			}
		}
	default:
		if b.From == nil {
			return wrong("range")
		}
		keys := len(parent.Partitioning.Keys)
		if len(b.From) != keys {
			return p, sqlstate.New(sqlstate.InvalidTableDefinition, "FROM must specify exactly one value per partitioning column")
		}
		if len(b.To) != keys {
			return p, sqlstate.New(sqlstate.InvalidTableDefinition, "TO must specify exactly one value per partitioning column")
		}
		if p.From, err = rangeBound(x, parent, b.From); err != nil {
			return p, err
		}
		if p.To, err = rangeBound(x, parent, b.To); err != nil {
			return p, err
		}
	}
	return p, nil
}

// PlacePartition returns the position of a new partition among those of parent. p is the result of PartitionBound for b.
func PlacePartition(x *change.Txn, parent *catalog.Table, name string, b *ast.PartitionBound, p catalog.Partition) (int, error) {
	parts := parent.Partitioning.Partitions
	other := func(i int) string { return x.Catalog.Table(parts[i].Table).Name }
	switch {
	case p.Default:
		if parent.DefaultPartition() != 0 {
			return 0, sqlstate.New(sqlstate.InvalidObjectDefinition, "partition %q conflicts with existing default partition %q", name, other(len(parts)-1)).At(int(b.Pos))
		}
		return len(parts), nil
	case p.Modulus != 0:
		if err := checkModulus(x, parent, &p); err != nil {
			return 0, err
		}
	case p.From != nil:
		empty, value, err := partitioning.Empty(parent, &p, x.Session.EvalContext())
		if err != nil {
			return 0, err
		}
		if empty {
			from, to := boundText(x, parent, p.From), boundText(x, parent, p.To)
			return 0, sqlstate.New(sqlstate.InvalidObjectDefinition, "empty range bound specified for partition %q", name).
				WithDetail("Specified lower bound %s is greater than or equal to upper bound %s.", from, to).At(int(b.From[value].Position()))
		}
	}
	at, clash, err := partitioning.Place(parent, &p, x.Session.EvalContext())
	if err != nil || clash == nil {
		return at, err
	}
	pos := b.Pos
	switch {
	case clash.Upper:
		pos = b.To[clash.Value].Position()
	case b.From != nil:
		pos = b.From[clash.Value].Position()
	case b.In != nil:
		pos = b.In[clash.Value].Position()
	}
	return 0, sqlstate.New(sqlstate.InvalidObjectDefinition, "partition %q would overlap partition %q", name, other(clash.With)).At(int(pos))
}

func boundText(x *change.Txn, parent *catalog.Table, values []catalog.BoundValue) string {
	out := make([]string, len(values))
	for i := range values {
		out[i] = partitioning.ValueText(parent.Partitioning.Keys[i].Type, &values[i], x.Session.EvalContext().Settings)
	}
	return "(" + strings.Join(out, ", ") + ")"
}

// checkModulus returns an error unless every modulus of a hash-partitioned table is a factor of the next larger one.
func checkModulus(x *change.Txn, parent *catalog.Table, p *catalog.Partition) error {
	var below, above *catalog.Partition
	parts := parent.Partitioning.Partitions
	for i := range parts {
		o := &parts[i]
		if o.Modulus <= p.Modulus && (below == nil || o.Modulus > below.Modulus) {
			below = o
		}
		if o.Modulus >= p.Modulus && (above == nil || o.Modulus < above.Modulus) {
			above = o
		}
	}
	err := sqlstate.New(sqlstate.InvalidObjectDefinition, "every hash partition modulus must be a factor of the next larger modulus")
	switch {
	case below != nil && p.Modulus%below.Modulus != 0:
		return err.WithDetail("The new modulus %d is not divisible by %d, the modulus of existing partition %q.", p.Modulus, below.Modulus, x.Catalog.Table(below.Table).Name)
	case above != nil && above.Modulus%p.Modulus != 0:
		return err.WithDetail("The new modulus %d is not a factor of %d, the modulus of existing partition %q.", p.Modulus, above.Modulus, x.Catalog.Table(above.Table).Name)
	}
	return nil
}

// Moved converts an expression over the rows of one table to an expression over the rows of another. The columns of both tables
// have the same names, but may have different numbers.
func Moved(e *catalog.Expr, from, to *catalog.Table) *catalog.Expr {
	if e == nil {
		return nil
	}
	c := *e
	c.Columns = to.NumsOf(from, e.Columns)
	slices.Sort(c.Columns)
	c.SQL = ast.MapStored(e.SQL, func(id ast.OID) ast.OID { return id }, func(num int16) int16 {
		return int16(to.NumsOf(from, []catalog.AttNum{catalog.AttNum(num)})[0])
	})
	return &c
}

// SamePart returns an index of t that can become the part of the parent's index px, or nil if there is none. suits is a further
// condition, or nil.
func SamePart(parent *catalog.Table, px *catalog.Index, t *catalog.Table, suits func(*catalog.Index) bool) *catalog.Index {
	for _, ix := range indexesByAge(t) {
		if ix.Parent == 0 && !ix.State.Changing() && IsPart(parent, px, t, ix) && (px.Constraint == 0 || ix.Constraint != 0) && (suits == nil || suits(ix)) {
			return ix
		}
	}
	return nil
}

// indexesByAge returns the indexes of t, the oldest first. If several indexes fit a purpose, PostgreSQL takes the oldest.
func indexesByAge(t *catalog.Table) []*catalog.Index {
	return slices.SortedFunc(t.AllIndexes, func(a, b *catalog.Index) int { return cmp.Compare(a.OID, b.OID) })
}

// IsPart reports whether an index of a partition has the same definition as a new part of px would have.
func IsPart(parent *catalog.Table, px *catalog.Index, t *catalog.Table, ix *catalog.Index) bool {
	same := func(a, b *catalog.Expr) bool {
		return (a == nil) == (b == nil) && (a == nil || a.SQL == Moved(b, parent, t).SQL)
	}
	return !ix.Hidden && ix.Unique == px.Unique && ix.NullsNotDistinct == px.NullsNotDistinct &&
		ix.Deferrable == px.Deferrable && ix.Method == px.Method && ix.Period == px.Period &&
		same(ix.Predicate, px.Predicate) && slices.Equal(ix.Include, t.NumsOf(parent, px.Include)) &&
		slices.EqualFunc(ix.Columns, px.Columns, func(c, p catalog.IndexColumn) bool {
			return same(c.Expr, p.Expr) && c.OpClass == p.OpClass && c.Exclude == p.Exclude && c.Collation == p.Collation &&
				(p.Num == 0 || t.NumsOf(parent, []catalog.AttNum{p.Num})[0] == c.Num)
		})
}

// IndexPart returns a new part of an index for a partition.
func IndexPart(x *change.Txn, parent *catalog.Table, px *catalog.Index, t *catalog.Table) (*catalog.Index, error) {
	ix := *px
	ix.Parent, ix.Comment, ix.ConstraintComment, ix.Clustered, ix.ReplicaIdentity = px.OID, "", "", false, false
	ix.Include, ix.AwaitsAttach = t.NumsOf(parent, px.Include), false
	ix.Columns = slices.Clone(px.Columns)
	ix.Predicate = Moved(px.Predicate, parent, t)
	for i := range ix.Columns {
		c := &ix.Columns[i]
		if c.Expr = Moved(c.Expr, parent, t); c.Num != 0 {
			c.Num = t.NumsOf(parent, []catalog.AttNum{c.Num})[0]
		}
	}
	label, err := index.ColumnNames(x, t, &ix)
	if err != nil {
		return nil, err
	}
	if err := index.CoversPartitionKey(t, &ix); err != nil {
		return nil, err
	}
	names, word := strings.Join(label, "_"), "idx"
	switch px.Constraint {
	case 'p':
		names, word = "", "pkey"
	case 'u':
		word = "key"
	case catalog.ConstraintExclusion:
		word = "excl"
	}
	if ix.Name, err = x.ChooseName(t.Schema, t.Name, names, word, usedBy(t)); err != nil {
		return nil, err
	}
	if ix.OID, err = x.NewID(); err != nil {
		return nil, err
	}
	if px.Constraint != 0 {
		ix.ConstraintOID, err = x.NewID()
	}
	ix.ID = uint32(ix.OID)
	return &ix, err
}
