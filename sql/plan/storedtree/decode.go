package storedtree

import (
	"cmp"
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Catalog finds the objects to which stored trees refer. The methods return nil for an object that does not exist.
type Catalog interface {
	ByID(id catalog.ID) catalog.Descriptor
	Owner(part catalog.ID) catalog.Descriptor
	TypeByOID(oid types.OID) *types.T
	CollationByID(id catalog.ID) *catalog.Collation
	FunctionByID(id catalog.ID) (*catalog.Function, error)
	LookupExtension(ctx context.Context, name string) (*catalog.Extension, error)
	SchemaName(id catalog.ID) string
}

// Parser parses SQL text from the catalog.
type Parser interface {
	ParseExpr(sql string) (ast.Expr, error)
	ParseStatements(sql string) ([]ast.Statement, error)
	// ParseBody is like ParseStatements for the source of a function, which follows standard_conforming_strings.
	ParseBody(sql string, s *types.Settings) ([]ast.Statement, error)
}

// Codec reads and resolves the trees of one catalog.
type Codec struct {
	Catalog  Catalog
	Registry *expr.Registry
	Parser   Parser
	// Eval limits the time and the memory.
	Eval *expr.EvalContext
}

// Tree returns a stored expression as a syntax tree with the present names of all objects. The expression may refer to the
// columns of table, which can be nil. The caller may modify the tree.
func (codec Codec) Tree(ctx context.Context, table *catalog.Table, stored string) (ast.Expr, error) {
	n, err := codec.Decode(ctx, table, stored)
	if err != nil {
		return nil, err
	}
	e, ok := n.(ast.Expr)
	if !ok {
		return nil, errNoTree(nil)
	}
	return e, nil
}

// Statements returns stored statements, like Tree.
func (codec Codec) Statements(ctx context.Context, stored string) ([]ast.Statement, error) {
	if !ast.IsTree(stored) {
		st, err := codec.Parser.ParseStatements(stored)
		for _, s := range st {
			useBuiltins(s)
		}
		return st, err
	}
	var out []ast.Statement
	for tree := range ast.Trees(stored) {
		n, err := codec.Decode(ctx, nil, tree)
		if err != nil {
			return nil, err
		}
		st, ok := n.(ast.Statement)
		if !ok {
			return nil, errNoTree(nil)
		}
		out = append(out, st)
	}
	return out, nil
}

// Query returns a stored query, like Tree.
func (codec Codec) Query(ctx context.Context, stored string) (*ast.Select, error) {
	st, err := codec.Statements(ctx, stored)
	if err != nil {
		return nil, err
	}
	if len(st) == 1 {
		if q, ok := st[0].(*ast.Select); ok {
			return q, nil
		}
	}
	return nil, sqlstate.New(sqlstate.DataCorrupted, "stored query is no SELECT")
}

// Body returns the statements of an SQL function. The names in a body that was written as a string have their present meaning.
func (codec Codec) Body(ctx context.Context, f *catalog.Function) ([]ast.Statement, error) {
	if f.Standard == 0 {
		return codec.Parser.ParseBody(f.Body, codec.Eval.Settings)
	}
	return codec.Statements(ctx, f.Body)
}

// RowsWhere returns the query for the rows of a table that satisfy a condition. The condition of a policy is stored as this query.
func (codec Codec) RowsWhere(t *catalog.Table, cond ast.Expr) *ast.Select {
	from := &ast.TableRef{Pos: ast.NoPos, Name: ast.ObjectName{Pos: ast.NoPos, Schema: codec.Catalog.SchemaName(t.Schema), Name: t.Name}}
	return &ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Pos: ast.NoPos, From: []ast.TableExpr{from}, Where: cond}}
}

// Decode is like Tree, but the stored tree can also be a statement.
func (codec Codec) Decode(ctx context.Context, table *catalog.Table, stored string) (ast.Node, error) {
	if !ast.IsTree(stored) {
		e, err := codec.Parser.ParseExpr(stored)
		if err == nil {
			useBuiltins(e)
		}
		return e, err
	}
	// A statement can use a stored tree, such as a default, any number of times.
	const decodedFactor = 10
	if err := cmp.Or(codec.Eval.Step(len(stored)), codec.Eval.MeterOrNil().Room(decodedFactor*int64(len(stored)))); err != nil {
		return nil, err
	}
	var invalid error
	n, err := ast.DecodeWith(stored, func(n any) any {
		c, ok := n.(*ast.RowColumn)
		switch {
		case invalid != nil:
		case !ok:
			invalid = codec.nameNode(ctx, n)
		case table == nil:
		case c.Num == 0:
			return &ast.ColumnRef{Parts: []string{table.Name}}
		case table.Column(catalog.AttNum(c.Num)) == nil:
			invalid = errNoColumn(c.Num)
		default:
			return &ast.ColumnRef{Parts: []string{table.Column(catalog.AttNum(c.Num)).Name}}
		}
		return n
	})
	if invalid == nil && err != nil {
		invalid = errNoTree(err)
	}
	return n, invalid
}

// Const returns the value of a constant of a stored tree.
func (codec Codec) Const(k *ast.Const) (*expr.Const, error) {
	t := codec.Catalog.TypeByOID(types.OID(k.Type))
	if t == nil {
		return nil, ErrNoObject(k.Type)
	}
	t = t.WithTypmod(k.Typmod)
	if t.IsReg() {
		return expr.NewConst(t, types.NewInt(int64(k.Object))), nil
	}
	d, err := rowenc.DecodeMissing(t, k.Value)
	if err != nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "a stored constant of type %s cannot be read", t).WithDetail("%v", err)
	}
	return expr.NewConst(t, d), nil
}

// useBuiltins prevents user-defined operators and casts from changing the meaning of a definition that is kept as text.
func useBuiltins(tree ast.Node) {
	ast.EachNode(tree, func(n any) {
		switch n := n.(type) {
		case *ast.Cast:
			n.Builtin = true
		case ast.Implying:
			n.Implies().Stored = true
		}
	})
	eachOperator(tree, func(op *ast.Operator) {
		if op.Schema == "" {
			op.Schema, op.Stored = catalog.PgCatalogName, true
		}
	})
}

// eachOperator calls fn for the operators in a syntax tree that can be user-defined.
func eachOperator(tree ast.Node, fn func(*ast.Operator)) {
	ast.EachNode(tree, func(n any) {
		switch n := n.(type) {
		case *ast.Unary:
			fn(&n.Op)
		case *ast.Binary:
			fn(&n.Op)
		case *ast.Quantified:
			fn(&n.Op)
		case *ast.SortBy:
			if n.Direction == ast.SortUsing {
				fn(&n.Using)
			}
		}
	})
}

// nameNode inserts the present names into a node of a stored tree.
func (codec Codec) nameNode(ctx context.Context, node any) (err error) {
	switch n := node.(type) {
	case *ast.TypeName:
		if n.OID != 0 {
			t := codec.Catalog.TypeByOID(types.OID(n.OID))
			if t == nil {
				return ErrNoObject(n.OID)
			}
			n.Name = ast.ObjectName{Schema: t.Schema, Name: t.Name}
		}
	case *ast.Collate:
		if n.OID != 0 {
			c := codec.Catalog.CollationByID(catalog.ID(n.OID))
			if c == nil {
				return ErrNoObject(n.OID)
			}
			n.Collation = ast.ObjectName{Schema: codec.Catalog.SchemaName(c.Schema), Name: c.Name}
		}
	case *ast.FuncCall:
		if n.OID != 0 {
			n.Name, err = codec.nameOfCalled(ctx, n)
		}
	case *ast.TableRef:
		return cmp.Or(codec.nameRelation(n), codec.nameSampleMethod(ctx, n.Sample))
	case *ast.Row:
		return codec.fitRow(n)
	case *ast.Field:
		return codec.nameAttribute(&n.Name, n.Attribute)
	case *ast.ColumnRef:
		if len(n.Parts) > 0 {
			return codec.nameAttribute(&n.Parts[len(n.Parts)-1], n.Attribute)
		}
	case *ast.InsertColumn:
		for i, part := range n.Indirection {
			err = cmp.Or(err, codec.nameAttribute(&n.Indirection[i].Field, part.Attribute))
		}
	case *ast.Insert, *ast.Update, *ast.Merge:
		codec.nameTargetColumns(n)
		hideVersions(n)
	case *ast.Delete:
		hideVersions(n)
	case *ast.OnConflict:
		codec.nameConstraint(n)
	case *ast.Cast:
		n.Builtin = n.Method == 0
	case ast.Implying:
		n.Implies().Stored = true
	case *ast.SortBy:
		if n.Direction == ast.SortUsing {
			return codec.nameOperator(&n.Using)
		}
	case *ast.Unary:
		return codec.nameOperator(&n.Op)
	case *ast.Binary:
		return codec.nameOperator(&n.Op)
	case *ast.Quantified:
		return codec.nameOperator(&n.Op)
	}
	return err
}

func (codec Codec) nameRelation(te *ast.TableRef) error {
	switch s := te.Source; {
	case s == nil:
	case s.OID == 0:
		te.Name = s.Label
	default:
		rel, ok := codec.Catalog.ByID(catalog.ID(s.OID)).(catalog.Relation)
		if !ok {
			return ErrNoObject(s.OID)
		}
		te.Name = ast.ObjectName{Schema: codec.Catalog.SchemaName(rel.Head().Schema), Name: rel.Head().Name}
	}
	return nil
}

// fitRow gives a row of a composite type an element for each field that the type has now. New fields are NULL.
func (codec Codec) fitRow(row *ast.Row) error {
	if row.Source == nil {
		return nil
	}
	t := codec.Catalog.TypeByOID(types.OID(row.Source.OID))
	if t == nil {
		return ErrNoObject(row.Source.OID)
	}
	elems := make([]ast.Expr, len(t.Fields))
	for i, f := range t.Fields {
		elems[i] = &ast.Null{}
		if at := slices.IndexFunc(row.Source.Columns, func(c ast.Label) bool { return c.Num == f.Num }); at >= 0 && at < len(row.Elems) {
			elems[i] = row.Elems[at]
		}
	}
	row.Elems, row.Explicit = elems, true
	return nil
}

// nameAttribute sets name to the present name of a field. It does nothing if a is nil.
func (codec Codec) nameAttribute(name *string, a *ast.Attribute) error {
	if a == nil {
		return nil
	}
	t := codec.Catalog.TypeByOID(types.OID(a.Type))
	if t == nil {
		return ErrNoObject(a.Type)
	}
	for _, f := range t.Fields {
		if f.Num == a.Num {
			*name = f.Name
			return nil
		}
	}
	return errNoColumn(a.Num)
}

// nameTargetColumns replaces the labels of the columns that a statement writes by their present names.
func (codec Codec) nameTargetColumns(stmt any) {
	target, names := ast.TargetColumns(stmt)
	if target == nil || target.Source == nil {
		return
	}
	rel, ok := codec.Catalog.ByID(catalog.ID(target.Source.OID)).(catalog.Relation)
	if !ok {
		return
	}
	for _, name := range names {
		num := catalog.AttNum(target.Source.Num(*name))
		if i := slices.IndexFunc(rel.Cols(), func(c catalog.Column) bool { return c.Num == num }); i >= 0 && num != 0 {
			*name = rel.Cols()[i].Name
		}
	}
}

func (codec Codec) nameConstraint(c *ast.OnConflict) {
	if c.Index == 0 {
		return
	}
	if t, ok := codec.Catalog.Owner(catalog.ID(c.Index)).(*catalog.Table); ok {
		if index := t.IndexByOID(catalog.ID(c.Index)); index != nil {
			c.Constraint = index.Name
		}
	}
}

// nameOperator sets the schema of an operator in a stored tree.
func (codec Codec) nameOperator(op *ast.Operator) error {
	op.Schema, op.Stored = catalog.PgCatalogName, true
	if op.OID == 0 || op.OID == OfText {
		return nil
	}
	switch d := codec.Catalog.ByID(catalog.ID(op.OID)).(type) {
	case *catalog.Operator, *catalog.Extension:
		op.Schema = codec.Catalog.SchemaName(d.Head().Schema)
		return nil
	}
	return ErrNoObject(op.OID)
}

// nameOfCalled returns the present name of the function that a stored call refers to.
func (codec Codec) nameOfCalled(ctx context.Context, e *ast.FuncCall) (ast.ObjectName, error) {
	if f, err := codec.Catalog.FunctionByID(catalog.ID(e.OID)); err != nil {
		return ast.ObjectName{}, err
	} else if f != nil {
		return ast.ObjectName{Schema: codec.Catalog.SchemaName(f.Schema), Name: f.Name}, nil
	}
	if t := codec.Catalog.TypeByOID(types.OID(e.OID)); t != nil {
		return ast.ObjectName{Schema: t.Schema, Name: t.Name}, nil
	}
	_, x, err := codec.ExtensionByID(ctx, catalog.ID(e.OID))
	if err != nil {
		return ast.ObjectName{}, err
	}
	return ast.ObjectName{Schema: codec.Catalog.SchemaName(x.Schema), Name: e.Name.Name}, nil
}

// ExtensionByID returns an installed extension with functions.
func (codec Codec) ExtensionByID(ctx context.Context, id catalog.ID) (name string, x *catalog.Extension, err error) {
	for name := range codec.Registry.Extensions {
		x, err := codec.Catalog.LookupExtension(ctx, name)
		if err != nil || x != nil && x.ID == id {
			return name, x, err
		}
	}
	return "", nil, ErrNoObject(ast.OID(id))
}

func ErrNoObject(id ast.OID) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the object with OID %d, to which a stored expression refers, does not exist", id)
}

func errNoTree(cause error) error {
	return sqlstate.New(sqlstate.DataCorrupted, "a stored expression cannot be read").WithDetail("%v", cause)
}

func errNoColumn(num int16) error {
	return sqlstate.New(sqlstate.DataCorrupted, "column %d, to which a stored expression refers, does not exist", num)
}

// nameSampleMethod inserts the present schema of a method that belongs to an extension. s may be nil.
func (codec Codec) nameSampleMethod(ctx context.Context, s *ast.TableSample) error {
	if s == nil || s.Method.Name != "system_rows" {
		return nil
	}
	e, err := codec.Catalog.LookupExtension(ctx, "tsm_system_rows")
	if e != nil {
		s.Method.Schema = codec.Catalog.SchemaName(e.Schema)
	}
	return err
}

// hideVersions hides the rows old and new from a stored statement that does not list them. A stored statement lists those that
// it uses (listVersions).
func hideVersions(node any) {
	list, versions := ast.ReturningOf(node)
	for _, isNew := range []bool{false, true} {
		if len(*list) > 0 && !slices.ContainsFunc(*versions, func(v *ast.RowVersion) bool { return v.New == isNew }) {
			*versions = append(*versions, &ast.RowVersion{New: isNew})
		}
	}
}

// OfText takes the place of an operator's OID if the operator is that of text, although the type citext of an operand has its own.
// The operator of citext was not in the search path when the tree was stored.
const OfText = ast.OID(catalog.SchemaPgCatalog)

// AsText returns the type that an operand has for the operators of text. t may be nil.
func AsText(t *types.T) *types.T {
	if t != nil && t.Basic().Family == types.FamCitext {
		return types.Text
	}
	return t
}
