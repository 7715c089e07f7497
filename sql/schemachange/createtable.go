package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// columnLimit is the maximum number of columns of a table, as in PostgreSQL.
const columnLimit = 1600

var serialTypes = map[string]*types.T{"serial": types.Int4, "serial4": types.Int4, "bigserial": types.Int8, "serial8": types.Int8,
	"smallserial": types.Int2, "serial2": types.Int2}

// newColumn is a new column with the constraints that were written as part of it.
type newColumn struct {
	num catalog.AttNum
	// keys, checks and references are added once all columns are known.
	keys, references []*ast.TableConstraint
	checks           []*ast.ColumnConstraint
	generated        ast.Expr
	generatedAt      ast.Pos
}

func (x *statement) createTable(stmt *ast.CreateTable) error {
	if err := checkTablespace(stmt.Space); err != nil {
		return err
	}
	schema, err := x.schemaFor(stmt.Persistence, stmt.Name)
	if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.InsufficientPrivilege {
		return e.At(int(stmt.Name.Pos))
	}
	if err != nil {
		return err
	}
	if ok, err := x.claimName(schema.ID, stmt.Name.Name, stmt.IfNotExists); !ok {
		return err
	}
	if stmt.Partition != nil {
		if err := noStorageOptions(stmt.With); err != nil {
			return err
		}
	}
	var parent *catalog.Table
	if stmt.PartOf != nil {
		if parent, err = x.partitionParent(stmt.PartOf.Parent, schema.ID == x.coll.Path.TempSchema); err != nil {
			return err
		}
	}
	t, err := x.newTable(stmt.Name.Name, schema)
	if err != nil {
		return err
	}
	if t.Options, err = x.newTableOptions(stmt.With); err != nil {
		return err
	}
	if t.Persistence = 'p'; stmt.Persistence == ast.Unlogged {
		t.Persistence = 'u'
	}
	if err := makeTemp(t, schema.ID == x.coll.Path.TempSchema, stmt.OnCommit); err != nil {
		return err
	}
	if parent != nil {
		return x.createPartition(t, parent, stmt)
	}
	if err := x.checkPlacement(nil, t); err != nil {
		return err
	}
	if stmt.Partition != nil && len(stmt.Inherits) > 0 {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot create partitioned table as inheritance child")
	}
	inherited, err := x.inheritAll(t, stmt.Inherits)
	if err != nil {
		return err
	}
	elements := stmt.Elements
	if stmt.OfType != nil {
		of, err := x.typeOfTable(stmt.OfType)
		if err != nil {
			return err
		}
		t.OfType = of.ID
		if elements, err = x.typedElements(of, elements); err != nil {
			return err
		}
	}
	elements, err = x.expandLike(t, elements)
	if err != nil {
		return err
	}
	var cols []*newColumn
	var constraints []*ast.TableConstraint
	for _, el := range elements {
		switch el := el.(type) {
		case *ast.ColumnDef:
			x.noteMerged(t, el.Name, len(cols))
			c, err := x.addColumn(t, el, schema)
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
			if c.generated != nil {
				generated = append(generated, t.Column(c.num).Name)
			}
		}
		if err := x.partitionBy(t, stmt.Partition, generated); err != nil {
			return err
		}
	}
	if err := inherited.settled(t); err != nil {
		return err
	}
	if err := x.finishTable(t, cols, constraints); err != nil {
		return err
	}
	if err := x.copyLike(t, stmt.Elements); err != nil {
		return err
	}
	return x.joinParents(t, t.InheritsFrom)
}

// newTable returns a table without columns.
func (x *statement) newTable(name string, schema *catalog.Schema) (*catalog.Table, error) {
	t := &catalog.Table{Persistence: 'p'}
	for _, id := range []*catalog.ID{&t.ID, &t.TypeOID, &t.TypeArray} {
		var err error
		if *id, err = x.newID(); err != nil {
			return nil, err
		}
	}
	t.Header = x.header(t.ID, name, schema)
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
			return !isPrimary(k) && sameNames(o.Columns, k.Columns) && sameNames(o.Include, k.Include) &&
				o.NullsNotDistinct == k.NullsNotDistinct && deferrable(o) == deferrable(k) && o.Deferral.Deferred == k.Deferral.Deferred
		})
		copied := k.Pos == ast.NoPos // PostgreSQL adds the constraints of LIKE later
		switch {
		case i < 0 || copied:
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

// finishTable adds the constraints to a new table and writes its descriptor.
func (x *statement) finishTable(t *catalog.Table, cols []*newColumn, constraints []*ast.TableConstraint) error {
	var keys, refs, exclusions []*ast.TableConstraint
	for _, c := range cols {
		keys = append(keys, c.keys...)
		refs = append(refs, c.references...)
	}
	for _, k := range constraints {
		switch k.Kind {
		case ast.ConstraintPrimaryKey, ast.ConstraintUnique:
			keys = append(keys, k)
		case ast.ConstraintForeignKey:
			refs = append(refs, k)
		case ast.ConstraintExclude:
			exclusions = append(exclusions, k)
		}
	}
	for _, k := range mergeKeys(keys) {
		if err := x.addKey(t, k); err != nil {
			return err
		}
	}
	if t.Primary.ID == 0 {
		oid, err := x.newID()
		if err != nil {
			return err
		}
		hideRowID(t, oid)
	}
	if slices.ContainsFunc(cols, func(c *newColumn) bool { return c.generated != nil || c.checks != nil }) ||
		slices.ContainsFunc(constraints, func(k *ast.TableConstraint) bool { return k.Kind == ast.ConstraintCheck }) {
		if err := x.coll.Put(x.ctx, t); err != nil { // the expressions may name the table, as in 'name'::regclass
			return err
		}
	}
	for _, c := range cols {
		if c.generated != nil {
			t.Column(c.num).Generated = &catalog.Expr{} // a placeholder, so that other generated columns cannot use this one
		}
	}
	for _, c := range cols {
		if c.generated != nil {
			if err := x.setGenerated(t, t.Column(c.num), c.generated); err != nil {
				return err
			}
		}
	}
	for _, c := range cols {
		for _, k := range c.checks {
			if _, err := x.addCheck(t, k.Name, k.Expr, k.NoInherit, false); err != nil {
				return err
			}
		}
	}
	for _, k := range constraints {
		if k.Kind == ast.ConstraintCheck {
			if _, err := x.addCheck(t, k.Name, k.Expr, k.NoInherit, false); err != nil {
				return err
			}
		}
	}
	for _, k := range exclusions {
		if err := x.addExclusion(t, k); err != nil {
			return err
		}
	}
	for _, k := range refs {
		if _, err := x.addForeignKey(t, k); err != nil {
			return err
		}
	}
	return x.coll.Put(x.ctx, t)
}

// addColumn appends a column to t, before the hidden row ID. It returns the column with its constraints, which the caller adds.
func (x *statement) addColumn(t *catalog.Table, def *ast.ColumnDef, schema *catalog.Schema) (*newColumn, error) {
	inherited, _, taken := t.ColumnByName(def.Name)
	exists := x.coll.Original(t.ID) != nil || x.coll.ByID(t.ID) != nil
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
	serial := serialTypes[def.Type.Name.Name]
	if serial != nil && (def.Type.Name.Schema == "" || def.Type.Name.Schema == catalog.PgCatalogName) {
		if len(def.Type.ArrayBounds) > 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "array of serial is not implemented").At(int(def.Type.Pos))
		}
		col.Type, col.NotNull = serial, true
	} else {
		serial = nil
		typ, err := x.usableType(def.Type)
		if err != nil {
			return nil, err
		}
		if typ.Category == types.CatPseudo {
			return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type %s", def.Name, typ.Plain())
		}
		col.Type = typ
	}
	var err error
	if col.Collation, err = bind.Collation(x.ctx, x.coll, def.Collation, col.Type); err != nil {
		return nil, err
	}
	if def.Storage != "" {
		err = setStorage(&col, def.Storage)
	}
	if err == nil && def.Compression != "" {
		err = setCompression(&col, def.Compression)
	}
	if err != nil {
		return nil, err
	}
	live := len(t.Columns)
	hidden := live > 0 && t.Columns[live-1].Hidden
	if hidden {
		live--
	}
	if live >= columnLimit {
		return nil, sqlstate.New(sqlstate.TooManyColumns, "tables can have at most %d columns", columnLimit)
	}
	if col.Num = catalog.AttNum(live + 1); taken {
		col.Num = inherited.Num
	}
	col.NotLocal = x.inheriting && t.Parent == 0
	nc := &newColumn{num: col.Num}
	if serial != nil {
		err = x.addSerial(t, &col, schema, nil, 0)
	}
	null := false
	for _, k := range def.Constraints {
		if err != nil {
			return nil, err
		}
		switch k.Kind {
		case ast.ConstraintNull:
			null = true
		case ast.ConstraintNotNull:
			col.NotNull = true
		case ast.ConstraintDefault:
			if col.Default != nil || k.Expr == nil {
				return nil, sqlstate.New(sqlstate.SyntaxError, "multiple default values specified for column %q of table %q", col.Name, t.Name).At(int(k.Pos))
			}
			err = x.setDefault(&col, k.Expr)
		case ast.ConstraintGenerated:
			if nc.generated != nil {
				return nil, sqlstate.New(sqlstate.SyntaxError, "multiple generation clauses specified for column %q of table %q", col.Name, t.Name).At(int(k.Pos))
			}
			nc.generated, nc.generatedAt = k.Expr, k.Pos
		case ast.ConstraintIdentity:
			if col.Default != nil {
				return nil, sqlstate.New(sqlstate.SyntaxError, "both default and identity specified for column %q of table %q", col.Name, t.Name).At(int(k.Pos))
			}
			identity := byte('d')
			if k.Always {
				identity = 'a'
			}
			col.NotNull = true
			err = x.addSerial(t, &col, schema, k.Sequence, identity)
		case ast.ConstraintCheck:
			nc.checks = append(nc.checks, k)
		case ast.ConstraintUnique, ast.ConstraintPrimaryKey:
			col.NotNull = col.NotNull || k.Kind == ast.ConstraintPrimaryKey
			nc.keys = append(nc.keys, &ast.TableConstraint{Pos: k.Pos, Name: k.Name, Kind: k.Kind, NullsNotDistinct: k.NullsNotDistinct,
				Columns: []ast.Name{{Pos: k.Pos, Text: col.Name}}, With: k.With, Deferral: k.Deferral})
		case ast.ConstraintForeignKey:
			nc.references = append(nc.references, &ast.TableConstraint{Pos: k.Pos, Name: k.Name, Kind: k.Kind,
				Columns: []ast.Name{{Pos: k.Pos, Text: col.Name}}, References: k.References, Deferral: k.Deferral})
		default:
			err = unsupportedAt(k.Pos, "an exclusion constraint")
		}
	}
	if err != nil {
		return nil, err
	}
	if null && col.NotNull {
		return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting NULL/NOT NULL declarations for column %q of table %q", col.Name, t.Name)
	}
	if nc.generated != nil && col.Default != nil {
		what := "default"
		if col.Identity != 0 {
			what = "identity"
		}
		return nil, sqlstate.New(sqlstate.SyntaxError, "both %s and generation expression specified for column %q of table %q", what, col.Name, t.Name).At(int(nc.generatedAt))
	}
	if taken {
		return nc, x.mergeDeclared(inherited, &col, nc.generated != nil)
	}
	if hidden {
		t.Columns = append(t.Columns[:live:live], col, t.Columns[live])
	} else {
		t.Columns = append(t.Columns, col)
	}
	return nc, nil
}

// setDefault sets the DEFAULT of a column.
func (x *statement) setDefault(col *catalog.Column, e ast.Expr) error {
	if x.isNull(e, col.Type) {
		col.Default, col.DefaultOID = nil, 0
		return nil
	}
	if c := columnIn(e); c != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use column reference in DEFAULT expression").At(int(c.Pos))
	}
	stored, uses, invalid := x.analyze(nil, e, col.Type)
	if code := sqlstate.CodeOf(invalid); code == sqlstate.UndefinedTable || code == sqlstate.InvalidSchemaName {
		return invalid // for example, the sequence in nextval does not exist
	}
	tree := stored
	if invalid != nil {
		tree = ast.Encode(e) // the error of checkDefault has precedence
	}
	err := x.checkDefault(col, tree)
	if err != nil {
		switch se, _ := err.(*sqlstate.Error); sqlstate.CodeOf(err) {
		case sqlstate.WindowingError, sqlstate.GroupingError, sqlstate.FeatureNotSupported:
			return se.At(int(e.Position()))
		}
		return err
	}
	if invalid != nil {
		return invalid
	}
	col.Default = &catalog.Expr{SQL: stored, DependsOn: dependOnAll(x.namedIn(nil, stored), uses)}
	if col.DefaultOID == 0 {
		if col.DefaultOID, err = x.newID(); err != nil {
			return err
		}
	}
	return nil
}

// isNull reports whether e is a NULL that PostgreSQL does not store as the default of a column of type t. PostgreSQL stores a
// NULL for a domain, because it replaces the domain's own default. It also stores one for a type with a modifier, such as a
// length limit.
func (x *statement) isNull(e ast.Expr, t *types.T) bool {
	if t.IsDomain() {
		return false
	}
	inherent := t.OID == types.OIDInterval // a constant of this type has the modifier itself
	for {
		switch n := e.(type) {
		case *ast.Null:
			return t.Typmod == -1 || inherent
		case *ast.Cast:
			from, err := bind.ResolveType(x.ctx, x.coll, n.Type)
			if err != nil || from.OID != t.OID || from.Typmod != t.Typmod {
				return false
			}
			e = n.X
		default:
			return false
		}
	}
}

// setGenerated makes a column GENERATED ALWAYS AS (e) STORED.
func (x *statement) setGenerated(t *catalog.Table, col *catalog.Column, e ast.Expr) error {
	e, err := x.withType(e, col.Type)
	if err != nil {
		return err
	}
	e, bound, err := x.bindAssigned(t, "column generation expressions", e, col.Type)
	if err != nil {
		return err
	}
	if expr.VolatilityOf(bound) != expr.Immutable {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "generation expression is not immutable")
	}
	conv, err := expr.NewAssignment(x.s.EvalContext().Settings, bound, col.Type, col.Name)
	if err != nil {
		return err
	}
	stored, uses, err := x.analyze(t, e, col.Type)
	if err != nil {
		return err
	}
	generated := x.rowExpr(t, conv, stored, uses)
	for _, n := range generated.Columns {
		if n == col.Num || t.Column(n).Generated != nil {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use generated column %q in column generation expression", t.Column(n).Name).
				At(int(e.Position())).WithDetail("A generated column cannot reference another generated column.")
		}
	}
	col.Generated = generated
	col.DefaultOID, err = x.newID()
	return err
}

func identityType(t *types.T) error {
	if t.OID != types.OIDInt2 && t.OID != types.OIDInt4 && t.OID != types.OIDInt8 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "identity column type must be smallint, integer, or bigint")
	}
	return nil
}

// addSerial creates the sequence of a serial or identity column.
func (x *statement) addSerial(t *catalog.Table, col *catalog.Column, schema *catalog.Schema, opts []ast.Option, identity byte) error {
	if identity != 0 {
		if err := identityType(col.Type); err != nil {
			return err
		}
	}
	name, opts, err := x.sequenceName(t, col, schema, opts)
	if err != nil {
		return err
	}
	seq, err := x.newSequence(schema, name, col.Type, opts)
	if err != nil {
		return err
	}
	seq.Owner, seq.Identity, seq.Unlogged = t.Owner, identity != 0, t.Persistence == 'u'
	seq.OwnedBy = catalog.ColumnRef{Table: t.ID, Column: col.Num}
	col.Identity, col.Sequence = identity, seq.ID
	col.Default = &catalog.Expr{SQL: nextval(seq), DependsOn: []catalog.Dependency{{ID: seq.ID}}}
	col.DefaultOID, err = x.newID()
	if err != nil {
		return err
	}
	// Write the descriptor at once, so that its name is taken. Otherwise another column's sequence could get the same name after
	// truncation.
	return x.coll.Put(x.ctx, seq)
}

// sequenceName returns the name for the sequence of a column, and the options without SEQUENCE NAME.
func (x *statement) sequenceName(t *catalog.Table, col *catalog.Column, schema *catalog.Schema, opts []ast.Option) (string, []ast.Option, error) {
	i := slices.IndexFunc(opts, func(o ast.Option) bool { return o.Name == "sequence_name" })
	if i < 0 {
		name, err := x.chooseName(schema.ID, t.Name, col.Name, "seq", func(n string) bool { return n == t.Name })
		return name, opts, err
	}
	parts := opts[i].Value.(*ast.Row).Elems
	name := ast.ObjectName{Pos: opts[i].Pos, Name: optionText(parts[len(parts)-1])}
	rest := slices.Concat(opts[:i], opts[i+1:])
	if len(parts) > 1 {
		persistence := ast.Permanent
		if t.Persistence == 't' {
			persistence = ast.Temporary
		}
		name.Schema = optionText(parts[0])
		other, err := x.schemaFor(persistence, name)
		if err != nil {
			return "", nil, unplaced(err)
		}
		if other.ID != schema.ID { // PostgreSQL looks for the table in the schema of the sequence
			return "", nil, unplaced(catalog.UndefinedRelation(catalog.Name{Schema: name.Schema, Name: t.Name}))
		}
	}
	if name.Name == t.Name {
		return "", nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", name.Name)
	}
	_, err := x.claimName(schema.ID, name.Name, false)
	return name.Name, rest, err
}

// nextval returns the DEFAULT of a serial column.
func nextval(seq *catalog.Sequence) string {
	return ast.Encode(&ast.FuncCall{Name: ast.ObjectName{Schema: catalog.PgCatalogName, Name: "nextval"},
		Args: []ast.Expr{&ast.Const{Type: ast.OID(types.OIDRegclass), Typmod: -1, Object: ast.OID(seq.ID)}}})
}

// expandLike replaces LIKE clauses by the columns and constraints that they copy.
func (x *statement) expandLike(t *catalog.Table, elements []ast.TableElement) ([]ast.TableElement, error) {
	var out []ast.TableElement
	for _, el := range elements {
		like, ok := el.(*ast.LikeClause)
		if !ok {
			out = append(out, el)
			continue
		}
		more, err := x.like(like)
		if err != nil {
			return nil, err
		}
		out = append(out, more...)
	}
	return out, nil
}
