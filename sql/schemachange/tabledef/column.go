package tabledef

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// ColumnLimit is the maximum number of columns of a table, as in PostgreSQL.
const ColumnLimit = 1600

// SerialTypes maps the names of the serial types to the types of their columns.
var SerialTypes = map[string]*types.T{"serial": types.Int4, "serial4": types.Int4, "bigserial": types.Int8, "serial8": types.Int8,
	"smallserial": types.Int2, "serial2": types.Int2}

// NewColumn is a new column with the constraints that were written as part of it.
type NewColumn struct {
	Num catalog.AttNum
	// Keys, checks and references are added once all columns are known.
	Keys, Checks, References []*ast.TableConstraint
	// NotNull is nil if the definition allows NULL.
	NotNull     *ast.TableConstraint
	Generated   ast.Expr
	generatedAt ast.Pos
}

// AddColumn appends a column to t, before the hidden row ID. It returns the column with its constraints, which the caller adds.
func AddColumn(x *change.Txn, t *catalog.Table, def *ast.ColumnDef, schema *catalog.Schema) (*NewColumn, error) {
	inherited, _, taken := t.ColumnByName(def.Name)
	exists := x.Catalog.Original(t.ID) != nil || x.Catalog.ByID(t.ID) != nil
	if taken && (exists || !inherited.NotLocal) {
		e := sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", def.Name)
		if exists {
			e = sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", def.Name, t.Name)
		}
		return nil, e
	}
	if catalog.SystemColumn(def.Name) != nil || def.Name == catalog.RowIDName {
		return nil, sqlstate.New(sqlstate.DuplicateColumn, "column name %q conflicts with a system column name", def.Name)
	}
	col := catalog.Column{Name: def.Name}
	serial := SerialTypes[def.Type.Name.Name]
	if serial != nil && change.MayBeBuiltin(def.Type.Name.Schema) {
		if len(def.Type.ArrayBounds) > 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "array of serial is not implemented").At(int(def.Type.Pos))
		}
		col.Type = serial
	} else {
		serial = nil
		typ, err := x.UsableType(def.Type)
		if err != nil {
			return nil, err
		}
		if typ.Category == types.CatPseudo {
			return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type %s", def.Name, typ.Plain())
		}
		col.Type = typ
	}
	var err error
	if col.Collation, err = bind.Collation(x.Ctx, x.Catalog, def.Collation, col.Type); err != nil {
		return nil, err
	}
	if def.Storage != "" {
		err = SetStorage(&col, def.Storage)
	}
	if err == nil && def.Compression != "" {
		err = SetCompression(&col, def.Compression)
	}
	if err != nil {
		return nil, err
	}
	live := len(t.Columns)
	hidden := live > 0 && t.Columns[live-1].Hidden
	if hidden {
		live--
	}
	if live >= ColumnLimit {
		return nil, sqlstate.New(sqlstate.TooManyColumns, "tables can have at most %d columns", ColumnLimit)
	}
	col.Num = catalog.AttNum(live + 1)
	if taken {
		col.Num = inherited.Num
	}
	nc := &NewColumn{Num: col.Num}
	if nc.NotNull, err = columnNotNull(t, def, serial != nil); err != nil {
		return nil, err
	}
	if serial != nil {
		err = AddSerial(x, t, &col, schema, nil, 0)
	}
	for _, k := range def.Constraints {
		if err != nil {
			return nil, err
		}
		switch k.Kind {
		case ast.ConstraintNull, ast.ConstraintNotNull:
		case ast.ConstraintDefault:
			if col.Default != nil || k.Expr == nil {
				return nil, sqlstate.New(sqlstate.SyntaxError, "multiple default values specified for column %q of table %q", col.Name, t.Name).At(int(k.Pos))
			}
			err = x.SetDefault(&col, k.Expr)
		case ast.ConstraintGenerated:
			if nc.Generated != nil {
				return nil, sqlstate.New(sqlstate.SyntaxError, "multiple generation clauses specified for column %q of table %q", col.Name, t.Name).At(int(k.Pos))
			}
			nc.Generated, nc.generatedAt, col.Virtual = k.Expr, k.Pos, k.Virtual
		case ast.ConstraintIdentity:
			if col.Default != nil {
				return nil, sqlstate.New(sqlstate.SyntaxError, "both default and identity specified for column %q of table %q", col.Name, t.Name).At(int(k.Pos))
			}
			identity := byte('d')
			if k.Always {
				identity = 'a'
			}
			err = AddSerial(x, t, &col, schema, k.Sequence, identity)
		case ast.ConstraintCheck:
			nc.Checks = append(nc.Checks, k.On(col.Name))
		case ast.ConstraintUnique, ast.ConstraintPrimaryKey:
			nc.Keys = append(nc.Keys, k.On(col.Name))
		case ast.ConstraintForeignKey:
			nc.References = append(nc.References, k.On(col.Name))
		default:
			err = change.UnsupportedAt(k.Pos, "an exclusion constraint")
		}
	}
	if err != nil {
		return nil, err
	}
	if nc.Generated != nil && col.Default != nil {
		what := "default"
		if col.Identity != 0 {
			what = "identity"
		}
		return nil, sqlstate.New(sqlstate.SyntaxError, "both %s and generation expression specified for column %q of table %q", what, col.Name, t.Name).At(int(nc.generatedAt))
	}
	if taken {
		if slices.ContainsFunc(def.Constraints, func(k *ast.ColumnConstraint) bool { return k.Kind == ast.ConstraintDefault }) {
			inherited.Default, inherited.DefaultOID = nil, 0 // DEFAULT NULL also replaces it
		}
		return nc, mergeDeclared(x, inherited, &col, nc.Generated != nil)
	}
	if hidden {
		t.Columns = append(t.Columns[:live:live], col, t.Columns[live])
	} else {
		t.Columns = append(t.Columns, col)
	}
	return nc, nil
}

// IdentityType returns an error unless an identity column can have type t.
func IdentityType(t *types.T) error {
	if t.OID != types.OIDInt2 && t.OID != types.OIDInt4 && t.OID != types.OIDInt8 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "identity column type must be smallint, integer, or bigint")
	}
	return nil
}

// AddSerial creates the sequence of a serial or identity column.
func AddSerial(x *change.Txn, t *catalog.Table, col *catalog.Column, schema *catalog.Schema, opts []ast.Option, identity byte) error {
	if identity != 0 {
		if err := IdentityType(col.Type); err != nil {
			return err
		}
	}
	name, opts, err := sequenceName(x, t, col, schema, opts)
	if err != nil {
		return err
	}
	seq, err := newSequence(x, schema, name, col.Type, opts)
	if err != nil {
		return err
	}
	seq.Owner, seq.Identity, seq.Unlogged = t.Owner, identity != 0, t.Persistence == 'u'
	seq.OwnedBy = catalog.ColumnRef{Table: t.ID, Column: col.Num}
	col.Identity, col.Sequence = identity, seq.ID
	col.Default = &catalog.Expr{SQL: nextval(seq), DependsOn: []catalog.Dependency{{ID: seq.ID}}}
	col.DefaultOID, err = x.NewID()
	if err != nil {
		return err
	}
	// Write the descriptor at once, so that its name is taken. Otherwise another column's sequence could get the same name after
	// truncation.
	return x.Catalog.Put(x.Ctx, seq)
}

// sequenceName returns the name for the sequence of a column, and the options without SEQUENCE NAME.
func sequenceName(x *change.Txn, t *catalog.Table, col *catalog.Column, schema *catalog.Schema, opts []ast.Option) (string, []ast.Option, error) {
	i := slices.IndexFunc(opts, func(o ast.Option) bool { return o.Name == "sequence_name" })
	if i < 0 {
		name, err := x.ChooseName(schema.ID, t.Name, col.Name, "seq", func(n string) bool { return n == t.Name })
		return name, opts, err
	}
	parts := opts[i].Value.(*ast.Row).Elems
	name := ast.ObjectName{Pos: opts[i].Pos, Name: change.OptionText(parts[len(parts)-1])}
	rest := slices.Concat(opts[:i], opts[i+1:])
	if len(parts) > 1 {
		persistence := ast.Permanent
		if t.Temporary() {
			persistence = ast.Temporary
		}
		name.Schema = change.OptionText(parts[0])
		other, err := x.SchemaFor(persistence, name)
		if err != nil {
			return "", nil, change.WithoutPosition(err)
		}
		if other.ID != schema.ID { // PostgreSQL looks for the table in the schema of the sequence
			return "", nil, change.WithoutPosition(catalog.UndefinedRelation(catalog.Name{Schema: name.Schema, Name: t.Name}))
		}
	}
	if name.Name == t.Name {
		return "", nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", name.Name)
	}
	_, err := x.ClaimName(schema.ID, name.Name, false)
	return name.Name, rest, err
}

// nextval returns the DEFAULT of a serial column.
func nextval(seq *catalog.Sequence) string {
	return ast.Encode(&ast.FuncCall{Name: ast.ObjectName{Schema: catalog.PgCatalogName, Name: "nextval"},
		Args: []ast.Expr{&ast.Const{Type: ast.OID(types.OIDRegclass), Typmod: -1, Object: ast.OID(seq.ID)}}})
}

// SameColumnType returns an error if two definitions of a column cannot be merged.
func SameColumnType(x *change.Txn, what string, a, b *catalog.Column) error {
	if !a.Type.Same(b.Type) || a.Type.Typmod != b.Type.Typmod {
		return sqlstate.New(sqlstate.DatatypeMismatch, "%s %q has a type conflict", what, a.Name).
			WithDetail("%s versus %s", types.FormatType(a.Type, a.Type.Typmod, true), types.FormatType(b.Type, b.Type.Typmod, true))
	}
	if ca, cb := a.ValueType().CollationOf(), b.ValueType().CollationOf(); ca != cb {
		name := func(id types.OID) string {
			if c := x.Catalog.CollationByID(catalog.ID(id)); c != nil {
				return c.Name
			}
			return "default"
		}
		return sqlstate.New(sqlstate.CollationMismatch, "%s %q has a collation conflict", what, a.Name).WithDetail("\"%s\" versus \"%s\"", name(ca), name(cb))
	}
	return nil
}

// StorageConflict is the error for inherited columns with different storage modes.
func StorageConflict(what, column string, a, b byte) error {
	return sqlstate.New(sqlstate.DatatypeMismatch, "%s %q has a storage parameter conflict", what, column).
		WithDetail("%s versus %s", strings.ToUpper(nameOf(storageModes, a)), strings.ToUpper(nameOf(storageModes, b)))
}

// mergeDeclared merges the declaration of a column with the inherited one, which it replaces in t.
func mergeDeclared(x *change.Txn, inherited, col *catalog.Column, generated bool) error {
	if err := SameColumnType(x, "column", inherited, col); err != nil {
		return err
	}
	if mode := inherited.StorageMode(); col.Storage != 0 && col.Storage != mode {
		return StorageConflict("column", col.Name, mode, col.Storage)
	}
	if err := CheckInheritedGeneration(inherited, col, generated); err != nil {
		return err
	}
	if inherited.Generated != nil && !generated {
		col.Generated, col.Virtual, col.DefaultOID = inherited.Generated, inherited.Virtual, inherited.DefaultOID
	}
	if col.Default == nil && !generated && col.Generated == nil {
		col.Default, col.DefaultOID = inherited.Default, inherited.DefaultOID
	}
	col.NotNull, col.Required = inherited.NotNull, inherited.Required
	col.Storage, col.Compression = inherited.Storage, cmp.Or(col.Compression, inherited.Compression)
	*inherited = *col
	return nil
}

// MergeCheck verifies that a new constraint can be merged with the existing one of the same name. declared says that the
// statement declares the new constraint for t itself. Otherwise t inherits it.
func MergeCheck(x *change.Txn, t *catalog.Table, have, add *catalog.Check, declared bool) error {
	refuse := func(why string) error {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "constraint %q conflicts with "+why+" on relation %q", add.Name, t.Name)
	}
	switch {
	case have.Expr.SQL != add.Expr.SQL || declared && !have.NotLocal && !have.Inherited:
		return DuplicateConstraint(t, add.Name)
	case have.NoInherit:
		return refuse("non-inherited constraint")
	case add.NoInherit:
		return refuse("inherited constraint")
	case have.NotValid && !have.NotEnforced && !add.NotValid:
		return refuse("NOT VALID constraint")
	case have.NotEnforced != add.NotEnforced && declared == add.NotEnforced:
		return refuse("NOT ENFORCED constraint")
	}
	if have.NotEnforced && !add.NotEnforced {
		have.NotEnforced, have.NotValid = false, add.NotValid
	}
	if declared {
		have.NotLocal = false
	}
	x.Notice(sqlstate.SuccessfulCompletion, "merging constraint %q with inherited definition", add.Name)
	return nil
}
