package tabledef

import (
	"math"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func typeBounds(t *types.T) (lo, hi int64) {
	switch t.OID {
	case types.OIDInt2:
		return math.MinInt16, math.MaxInt16
	case types.OIDInt4:
		return math.MinInt32, math.MaxInt32
	}
	return math.MinInt64, math.MaxInt64
}

// sequenceOptions applies the options of CREATE SEQUENCE, ALTER SEQUENCE and identity columns. restart is the value of RESTART,
// or nil if the option is not given.
func sequenceOptions(x *change.Txn, seq *catalog.Sequence, opts []ast.Option, create bool) (restart *int64, err error) {
	given := map[string]bool{}
	number := func(o ast.Option) (int64, error) {
		n, ok := o.Value.(*ast.Number)
		if ok {
			if v, err := strconv.ParseInt(n.Text, 10, 64); err == nil {
				return v, nil
			}
		}
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type bigint", ast.ValueSQL(o.Value)).At(int(o.Pos))
	}
	oldLo, oldHi := typeBounds(seq.Type)
	atMin, atMax := seq.Min == oldLo, seq.Max == oldHi
	defaultMin, defaultMax := atMin || create, atMax || create
	for _, o := range opts {
		if given[o.Name] {
			return nil, change.ErrRedundantOptions().At(int(o.Pos))
		}
		given[o.Name] = true
		switch o.Name {
		case "as":
			tn, err := x.ParseType(change.OptionText(o.Value))
			if err != nil {
				return nil, err
			}
			t, err := bind.ResolveType(x.Ctx, x.Catalog, tn)
			if err != nil {
				return nil, err
			}
			if t.OID != types.OIDInt2 && t.OID != types.OIDInt4 && t.OID != types.OIDInt8 {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "sequence type must be smallint, integer, or bigint")
			}
			seq.Type = t
		case "increment":
			if seq.Increment, err = number(o); err != nil {
				return nil, err
			}
			if seq.Increment == 0 {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "INCREMENT must not be zero")
			}
		case "minvalue":
			if defaultMin = o.Value == nil; !defaultMin {
				if seq.Min, err = number(o); err != nil {
					return nil, err
				}
			}
		case "maxvalue":
			if defaultMax = o.Value == nil; !defaultMax {
				if seq.Max, err = number(o); err != nil {
					return nil, err
				}
			}
		case "start":
			if seq.Start, err = number(o); err != nil {
				return nil, err
			}
		case "restart":
			restart = &seq.Start // a later option or a default may still change the start
			if o.Value != nil {
				restart = new(int64)
				if *restart, err = number(o); err != nil {
					return nil, err
				}
			}
		case "cache":
			if seq.Cache, err = number(o); err != nil {
				return nil, err
			}
			if seq.Cache <= 0 {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "CACHE (%d) must be greater than zero", seq.Cache)
			}
		case "cycle":
			b, _ := o.Value.(*ast.Bool)
			seq.Cycle = b == nil || b.Value
		case "owned_by":
		case "sequence_name": // sequenceName has removed it from the options of a new identity column
			return nil, sqlstate.New(sqlstate.SyntaxError, "invalid sequence option SEQUENCE NAME").At(int(o.Pos))
		default:
			return nil, sqlstate.Unsupported("sequence option %q", o.Name)
		}
	}
	lo, hi := typeBounds(seq.Type)
	// A bound that was the limit of the old type becomes the limit of the new one, in both directions.
	retyped := given["as"] && !create
	if defaultMax && (create || given["maxvalue"] || retyped) {
		seq.Max = hi
		if seq.Increment < 0 && !(retyped && atMax) {
			seq.Max = -1
		}
	}
	if defaultMin && (create || given["minvalue"] || retyped) {
		seq.Min = lo
		if seq.Increment > 0 && !(retyped && atMin) {
			seq.Min = 1
		}
	}
	if seq.Max < lo || seq.Max > hi {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "MAXVALUE (%d) is out of range for sequence data type %s", seq.Max, seq.Type.Plain())
	}
	if seq.Min < lo || seq.Min > hi {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "MINVALUE (%d) is out of range for sequence data type %s", seq.Min, seq.Type.Plain())
	}
	if seq.Min >= seq.Max {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "MINVALUE (%d) must be less than MAXVALUE (%d)", seq.Min, seq.Max)
	}
	if create && !given["start"] {
		seq.Start = seq.Min
		if seq.Increment < 0 {
			seq.Start = seq.Max
		}
	}
	if seq.Start < seq.Min {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "START value (%d) cannot be less than MINVALUE (%d)", seq.Start, seq.Min)
	}
	if seq.Start > seq.Max {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "START value (%d) cannot be greater than MAXVALUE (%d)", seq.Start, seq.Max)
	}
	if restart != nil {
		return restart, within(seq, *restart)
	}
	return nil, nil
}

// within returns an error if a value is outside the bounds of a sequence.
func within(seq *catalog.Sequence, value int64) error {
	switch {
	case value < seq.Min:
		return sqlstate.New(sqlstate.InvalidParameterValue, "RESTART value (%d) cannot be less than MINVALUE (%d)", value, seq.Min)
	case value > seq.Max:
		return sqlstate.New(sqlstate.InvalidParameterValue, "RESTART value (%d) cannot be greater than MAXVALUE (%d)", value, seq.Max)
	}
	return nil
}

// ChangeSequence applies the options of ALTER to a sequence.
func ChangeSequence(x *change.Txn, seq *catalog.Sequence, opts []ast.Option) error {
	row, err := x.Node.SequenceRow(x.Ctx, seq)
	if err != nil {
		return err
	}
	increment := seq.Increment
	restart, err := sequenceOptions(x, seq, opts, false)
	switch {
	case err != nil:
		return err
	case restart == nil && seq.Increment != increment && !row[2].Bool():
		return RestartSequence(x, seq, row[0].Int()) // the next value is still the first one
	case restart == nil:
		return within(seq, row[0].Int())
	}
	return RestartSequence(x, seq, *restart)
}

// newSequence creates a sequence and writes its descriptor and counter.
func newSequence(x *change.Txn, schema *catalog.Schema, name string, t *types.T, opts []ast.Option) (*catalog.Sequence, error) {
	id, err := x.NewID()
	if err != nil {
		return nil, err
	}
	seq := &catalog.Sequence{Header: x.Header(id, name, schema), Type: t, Increment: 1, Cache: 1}
	x.Catalog.Path.NoteChange(&seq.Header)
	first, err := sequenceOptions(x, seq, opts, true)
	if err != nil {
		return nil, err
	}
	if first == nil {
		first = &seq.Start
	}
	// A missing counter counts as 0, and as not called if the start is next. So the usual sequence needs no write.
	if *first != seq.Increment || *first != seq.Start {
		if err := x.Node.Set(x.Ctx, x.Catalog, seq, *first, false); err != nil {
			return nil, err
		}
	}
	return seq, nil
}

// CreateSequence runs CREATE SEQUENCE.
func CreateSequence(x *change.Txn, stmt *ast.CreateSequence) error {
	schema, err := x.SchemaFor(stmt.Persistence, stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if ok, err := x.ClaimName(schema.ID, stmt.Name.Name, stmt.IfNotExists); !ok {
		return err
	}
	seq, err := newSequence(x, schema, stmt.Name.Name, types.Int8, stmt.Options)
	if err != nil {
		return err
	}
	seq.Unlogged = stmt.Persistence == ast.Unlogged
	if seq.OwnedBy, err = ownedBy(x, seq, stmt.Options); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, seq)
}

// BelongsToTable returns the error for a change that is impossible because the sequence belongs to a column.
func BelongsToTable(x *change.Txn, seq *catalog.Sequence, message string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s", message).
		WithDetail("Sequence %q is linked to table %q.", seq.Name, x.Catalog.Table(seq.OwnedBy.Table).Name)
}

// ownedBy resolves the option OWNED BY of a sequence.
func ownedBy(x *change.Txn, seq *catalog.Sequence, opts []ast.Option) (catalog.ColumnRef, error) {
	for _, o := range opts {
		row, ok := o.Value.(*ast.Row)
		if o.Name != "owned_by" || !ok {
			continue
		}
		if seq.Identity {
			return catalog.ColumnRef{}, BelongsToTable(x, seq, "cannot change ownership of identity sequence")
		}
		parts := lists.Map(row.Elems, change.OptionText)
		n := len(parts)
		if n == 1 && parts[0] == "none" {
			return catalog.ColumnRef{}, nil
		}
		if n < 2 || n > 3 {
			return catalog.ColumnRef{}, sqlstate.New(sqlstate.SyntaxError, "invalid OWNED BY option").
				WithHint("Specify OWNED BY table.column or OWNED BY NONE.")
		}
		name := catalog.Name{Name: parts[n-2], Offset: -1}
		if n == 3 {
			name.Schema = parts[0]
		}
		rel, err := x.Catalog.ResolveRelation(x.Ctx, name)
		if err != nil {
			return catalog.ColumnRef{}, err
		}
		t, ok := rel.(*catalog.Table)
		if !ok || t.Materialized() {
			return catalog.ColumnRef{}, sqlstate.New(sqlstate.WrongObjectType, "sequence cannot be owned by relation %q", rel.Head().Name).
				WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
		}
		if t.Schema != seq.Schema {
			return catalog.ColumnRef{}, sqlstate.New(sqlstate.ObjectNotInPrereqState, "sequence must be in same schema as table it is linked to")
		}
		if rel, err = x.Attempt.Read(x, t); err != nil {
			return catalog.ColumnRef{}, err
		}
		t = rel.(*catalog.Table)
		c, _, ok := t.ColumnByName(parts[n-1])
		if !ok {
			return catalog.ColumnRef{}, change.ErrNoColumn(parts[n-1], t.Name)
		}
		return catalog.ColumnRef{Table: t.ID, Column: c.Num}, nil
	}
	return seq.OwnedBy, nil
}

func mutableSequence(x *change.Txn, name ast.ObjectName, ifExists bool) (*catalog.Sequence, error) {
	rel, err := x.Catalog.LookupRelation(x.Ctx, bind.ObjectName(name))
	if err != nil {
		return nil, err
	}
	if rel == nil {
		if ifExists {
			x.Notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", change.NameText(name))
			return nil, nil
		}
		return nil, change.WithoutPosition(catalog.UndefinedRelation(bind.ObjectName(name)))
	}
	if err := change.RequireKind(rel, ast.ObjectSequence); err != nil {
		return nil, err
	}
	if err := x.RequireOwner(rel); err != nil {
		return nil, err
	}
	d, err := x.AtLevel(change.ShareRowExclusiveLock).Mutable(rel.Head().ID)
	if err != nil {
		return nil, err
	}
	seq, ok := d.(*catalog.Sequence)
	if !ok {
		return nil, catalog.UndefinedRelation(bind.ObjectName(name))
	}
	return seq, nil
}

// AlterSequence runs ALTER SEQUENCE.
func AlterSequence(x *change.Txn, stmt *ast.AlterSequence) error {
	seq, err := mutableSequence(x, stmt.Name, stmt.IfExists)
	if seq == nil || err != nil {
		return err
	}
	if err := ChangeSequence(x, seq, stmt.Options); err != nil {
		return err
	}
	if seq.OwnedBy, err = ownedBy(x, seq, stmt.Options); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, seq)
}

// RestartSequence gives a sequence a new counter. The change takes effect with the commit.
func RestartSequence(x *change.Txn, seq *catalog.Sequence, next int64) error {
	seq.Incarnation++
	// Set the counter although it is new, because a transaction that rolled back may have used the same incarnation.
	return x.Node.Set(x.Ctx, x.Catalog, seq, next, false)
}

// ChangeOwnedSequences calls edit for the sequences that belong to a table's columns, and writes them.
func ChangeOwnedSequences(x *change.Txn, table catalog.ID, edit func(*catalog.Sequence)) error {
	for _, id := range OwnedSequences(x, table) {
		if err := change.Update(x, id, edit); err != nil {
			return err
		}
	}
	return nil
}

// OwnedSequences returns the sequences that belong to a table's columns.
func OwnedSequences(x *change.Txn, table catalog.ID) (owned []catalog.ID) {
	for seq := range catalog.Referring[*catalog.Sequence](x.Catalog, table) {
		if seq.OwnedBy.Table == table {
			owned = append(owned, seq.ID)
		}
	}
	return owned
}
