package bind

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Defaults, constraints and index expressions are stored as syntax trees after name resolution, like PostgreSQL's pg_node_tree:
//
//   - A column is an attribute number (ast.RowColumn).
//   - User-defined functions, operators and types have their OIDs, and built-in functions have the schema pg_catalog.
//   - A literal is a value of the type to which the binder has converted it (ast.Const). Texts remain string literals.
//
// So an expression does not change its meaning with the search path, the settings of a session, or the names of objects. Analyze
// makes such a tree. Tree is the inverse and inserts the present names, for the binder and for package deparse.
//
// Queries, rules, policies and bodies in standard SQL are stored in the same way (see Resolve, Statements and Query). Their FROM
// items have the OID of the relation and the numbers of its columns (see labels.go).
//
// Tree also accepts SQL, for definitions that are built in or not stored yet.

// Analyze returns the stored form of an expression. The expression may refer to the columns of table, which can be nil. to is the
// type to which the context converts the expression by assignment, or nil. e is not modified. uses are the user-defined functions
// and types that the expression depends on.
func Analyze(ctx context.Context, pc *Context, table *catalog.Table, e ast.Expr, to *types.T) (stored string, uses []catalog.ID, err error) {
	in := *pc
	in.Auth.Skip |= Privileges
	in.Notes, in.QualifyTypes, in.Routine, in.ParamTypes, in.ParamValues = NewNotes(), true, nil, nil, nil
	b := newBinder(ctx, &in)
	b.level = &level{clause: inDefault, aggPos: ast.NoPos}
	if table != nil {
		r := &plan.Relation{Source: table, Table: table, Alias: table.Name}
		r.Cols = b.newRow(r)
		b.level.items = []*nsItem{b.rowItem(table, table.Name, r.Cols, r)}
	}
	e = ast.Clone(e)
	x, err := b.expr(e)
	if err != nil {
		return "", nil, err
	}
	if to == nil {
		expr.ToKnown(b.s, x)
	} else if _, err := expr.NewAssignment(b.s, x, to, ""); err != nil {
		return "", nil, err
	}
	if _, isNull := e.(*ast.Null); isNull && to != nil && to.Basic().Kind != 'p' {
		return ast.Encode(&ast.Const{Type: ast.OID(to.Basic().OID), Typmod: -1}), b.uses, nil
	}
	if e, err = b.resolved(e); err != nil {
		return "", nil, err
	}
	return ast.Encode(e), b.uses, nil
}

// resolved replaces the names and literals in a bound expression over a row. It modifies the tree.
func (b *binder) resolved(e ast.Expr) (ast.Expr, error) {
	root, whole := &ast.Target{Expr: e}, b.pc.Notes.Exprs[e]
	if err := Resolve(b.pc, root); err != nil {
		return nil, err
	}
	if c, ok := whole.(*expr.Const); ok && c.Converted != nil && !isUserCast(root.Expr) {
		// Text constants are usually stored as string literals without a type. But if the whole expression is a text constant,
		// store its type too, because the type of the column can change.
		if k := constOf(c.Converted); k != nil {
			root.Expr = k
		}
	}
	ast.ReplaceExprs(root, func(e ast.Expr) ast.Expr {
		switch e := e.(type) {
		case *ast.ColumnRef, *ast.Star:
		case *ast.Field:
			if c, ok := e.X.(*ast.RowColumn); ok && c.Num == 0 && e.Attribute != nil { // (t).c is the column c
				return &ast.RowColumn{Num: e.Attribute.Num}
			}
			return e
		default:
			return e
		}
		if _, row := b.pc.Notes.Rows[e]; row {
			return &ast.RowColumn{}
		}
		if x, ok := b.pc.Notes.Exprs[e].(*expr.ColumnRef); ok {
			if c := b.md.Columns[x.Ordinal]; c.Rel != nil && c.Ord >= 0 {
				return &ast.RowColumn{Num: int16(c.Rel.Table.Columns[c.Ord].Num)}
			} else if c.Rel != nil && c.Ord == plan.TableOIDOrd {
				return &ast.ColumnRef{Parts: []string{c.Name}} // without the name of the table
			}
		}
		return e
	})
	return root.Expr, nil
}

// isUserCast reports whether e applies a user-defined cast.
func isUserCast(e ast.Expr) bool {
	c, ok := e.(*ast.Cast)
	return ok && c.Method != 0
}

// storedConst binds a constant of a stored tree.
func (b *binder) storedConst(k *ast.Const) (*expr.Const, error) {
	t := b.cat.TypeByOID(types.OID(k.Type))
	if t == nil {
		return nil, errNoObject(k.Type)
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

func errNoObject(id ast.OID) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the object with OID %d, to which a stored expression refers, does not exist", id)
}

// resolvedFunctions returns the functions that a stored call with an OID may refer to.
func (b *binder) resolvedFunctions(e *ast.FuncCall) ([]*expr.Function, error) {
	if f, err := b.cat.FunctionByID(catalog.ID(e.OID)); err != nil {
		return nil, err
	} else if f != nil {
		fn, err := b.userFunction(f)
		return []*expr.Function{fn}, err
	}
	if t := b.cat.TypeByOID(types.OID(e.OID)); t != nil && (t.IsRange() || t.IsMultirange()) {
		b.useType(t.Ranges.Range)
		return expr.RangeConstructors(t), nil
	}
	name, _, err := b.pc.extensionByID(b.ctx, catalog.ID(e.OID))
	if err != nil {
		return nil, err
	}
	return b.pc.Registry.Extensions[name].Functions(e.Name.Name), nil
}

// extensionByID returns an installed extension with functions.
func (pc *Context) extensionByID(ctx context.Context, id catalog.ID) (name string, x *catalog.Extension, err error) {
	for name := range pc.Registry.Extensions {
		x, err := pc.Catalog.LookupExtension(ctx, name)
		if err != nil || x != nil && x.ID == id {
			return name, x, err
		}
	}
	return "", nil, errNoObject(ast.OID(id))
}

// Tree returns a stored expression as a syntax tree with the present names of all objects. The expression may refer to the
// columns of table, which can be nil. The caller may modify the tree.
func Tree(ctx context.Context, pc *Context, table *catalog.Table, stored string) (ast.Expr, error) {
	n, err := Decode(ctx, pc, table, stored)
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
func Statements(ctx context.Context, pc *Context, stored string) ([]ast.Statement, error) {
	if !ast.IsTree(stored) {
		st, err := pc.Parser.ParseStatements(stored)
		for _, s := range st {
			useBuiltins(s)
		}
		return st, err
	}
	var out []ast.Statement
	for tree := range ast.Trees(stored) {
		n, err := Decode(ctx, pc, nil, tree)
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

// Body returns the statements of an SQL function. The names in a body that was written as a string have their present meaning.
func Body(ctx context.Context, pc *Context, f *catalog.Function) ([]ast.Statement, error) {
	if f.Standard == 0 {
		return pc.Parser.ParseBody(f.Body, pc.Eval.Settings)
	}
	return Statements(ctx, pc, f.Body)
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

// Query returns a stored query, like Tree.
func Query(ctx context.Context, pc *Context, stored string) (*ast.Select, error) {
	st, err := Statements(ctx, pc, stored)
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

// RowsWhere returns the query for the rows of a table that satisfy a condition. The condition of a policy is stored as this query.
func RowsWhere(pc *Context, t *catalog.Table, cond ast.Expr) *ast.Select {
	from := &ast.TableRef{Pos: ast.NoPos, Name: ast.ObjectName{Pos: ast.NoPos, Schema: pc.Catalog.SchemaName(t.Schema), Name: t.Name}}
	return &ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Pos: ast.NoPos, From: []ast.TableExpr{from}, Where: cond}}
}

// PolicyQuery returns the stored condition of a policy of t in the form of RowsWhere.
func PolicyQuery(ctx context.Context, pc *Context, t *catalog.Table, stored string) (*ast.Select, error) {
	tree, err := Decode(ctx, pc, t, stored)
	if err != nil {
		return nil, err
	}
	switch tree := tree.(type) {
	case *ast.Select:
		return tree, nil
	case ast.Expr: // earlier releases stored only the condition
		return RowsWhere(pc, t, tree), nil
	}
	return nil, errNoTree(nil)
}

func errNoTree(cause error) error {
	return sqlstate.New(sqlstate.DataCorrupted, "a stored expression cannot be read").WithDetail("%v", cause)
}

// Decode is like Tree, but the stored tree can also be a statement.
func Decode(ctx context.Context, pc *Context, table *catalog.Table, stored string) (ast.Node, error) {
	if !ast.IsTree(stored) {
		e, err := pc.Parser.ParseExpr(stored)
		if err == nil {
			useBuiltins(e)
		}
		return e, err
	}
	// A statement can use a stored tree, such as a default, any number of times.
	const decodedFactor = 10
	if err := cmp.Or(pc.Eval.Step(len(stored)), pc.Eval.MeterOrNil().Room(decodedFactor*int64(len(stored)))); err != nil {
		return nil, err
	}
	var invalid error
	n, err := ast.DecodeWith(stored, func(n any) any {
		c, ok := n.(*ast.RowColumn)
		switch {
		case invalid != nil:
		case !ok:
			invalid = pc.nameNode(ctx, n)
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

func errNoColumn(num int16) error {
	return sqlstate.New(sqlstate.DataCorrupted, "column %d, to which a stored expression refers, does not exist", num)
}

// nameNode inserts the present names into a node of a stored tree.
func (pc *Context) nameNode(ctx context.Context, node any) (err error) {
	switch n := node.(type) {
	case *ast.TypeName:
		if n.OID != 0 {
			t := pc.Catalog.TypeByOID(types.OID(n.OID))
			if t == nil {
				return errNoObject(n.OID)
			}
			n.Name = ast.ObjectName{Schema: t.Schema, Name: t.Name}
		}
	case *ast.Collate:
		if n.OID != 0 {
			c := pc.Catalog.CollationByID(catalog.ID(n.OID))
			if c == nil {
				return errNoObject(n.OID)
			}
			n.Collation = ast.ObjectName{Schema: pc.Catalog.SchemaName(c.Schema), Name: c.Name}
		}
	case *ast.FuncCall:
		if n.OID != 0 {
			n.Name, err = pc.nameOfCalled(ctx, n)
		}
	case *ast.TableRef:
		return cmp.Or(pc.nameRelation(n), pc.nameSampleMethod(ctx, n.Sample))
	case *ast.Row:
		return pc.fitRow(n)
	case *ast.Field:
		return pc.nameAttribute(&n.Name, n.Attribute)
	case *ast.ColumnRef:
		if len(n.Parts) > 0 {
			return pc.nameAttribute(&n.Parts[len(n.Parts)-1], n.Attribute)
		}
	case *ast.InsertColumn:
		for i, part := range n.Indirection {
			err = cmp.Or(err, pc.nameAttribute(&n.Indirection[i].Field, part.Attribute))
		}
	case *ast.Insert, *ast.Update, *ast.Merge:
		pc.nameTargetColumns(n)
		hideVersions(n)
	case *ast.Delete:
		hideVersions(n)
	case *ast.OnConflict:
		pc.nameConstraint(n)
	case *ast.Cast:
		n.Builtin = n.Method == 0
	case ast.Implying:
		n.Implies().Stored = true
	case *ast.SortBy:
		if n.Direction == ast.SortUsing {
			return pc.nameOperator(&n.Using)
		}
	case *ast.Unary:
		return pc.nameOperator(&n.Op)
	case *ast.Binary:
		return pc.nameOperator(&n.Op)
	case *ast.Quantified:
		return pc.nameOperator(&n.Op)
	}
	return err
}

func (pc *Context) nameRelation(te *ast.TableRef) error {
	switch s := te.Source; {
	case s == nil:
	case s.OID == 0:
		te.Name = s.Label
	default:
		rel, ok := pc.Catalog.ByID(catalog.ID(s.OID)).(catalog.Relation)
		if !ok {
			return errNoObject(s.OID)
		}
		te.Name = ast.ObjectName{Schema: pc.Catalog.SchemaName(rel.Head().Schema), Name: rel.Head().Name}
	}
	return nil
}

// fitRow gives a row of a composite type an element for each field that the type has now. New fields are NULL.
func (pc *Context) fitRow(row *ast.Row) error {
	if row.Source == nil {
		return nil
	}
	t := pc.Catalog.TypeByOID(types.OID(row.Source.OID))
	if t == nil {
		return errNoObject(row.Source.OID)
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
func (pc *Context) nameAttribute(name *string, a *ast.Attribute) error {
	if a == nil {
		return nil
	}
	t := pc.Catalog.TypeByOID(types.OID(a.Type))
	if t == nil {
		return errNoObject(a.Type)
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
func (pc *Context) nameTargetColumns(stmt any) {
	target, names := ast.TargetColumns(stmt)
	if target == nil || target.Source == nil {
		return
	}
	rel, ok := pc.Catalog.ByID(catalog.ID(target.Source.OID)).(catalog.Relation)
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

func (pc *Context) nameConstraint(c *ast.OnConflict) {
	if c.Index == 0 {
		return
	}
	if t, ok := pc.Catalog.Owner(catalog.ID(c.Index)).(*catalog.Table); ok {
		if index := t.IndexByOID(catalog.ID(c.Index)); index != nil {
			c.Constraint = index.Name
		}
	}
}

// nameOperator sets the schema of an operator in a stored tree.
func (pc *Context) nameOperator(op *ast.Operator) error {
	op.Schema, op.Stored = catalog.PgCatalogName, true
	if op.OID == 0 {
		return nil
	}
	switch d := pc.Catalog.ByID(catalog.ID(op.OID)).(type) {
	case *catalog.Operator, *catalog.Extension:
		op.Schema = pc.Catalog.SchemaName(d.Head().Schema)
		return nil
	}
	return errNoObject(op.OID)
}

// nameOfCalled returns the present name of the function that a stored call refers to.
func (pc *Context) nameOfCalled(ctx context.Context, e *ast.FuncCall) (ast.ObjectName, error) {
	if f, err := pc.Catalog.FunctionByID(catalog.ID(e.OID)); err != nil {
		return ast.ObjectName{}, err
	} else if f != nil {
		return ast.ObjectName{Schema: pc.Catalog.SchemaName(f.Schema), Name: f.Name}, nil
	}
	if t := pc.Catalog.TypeByOID(types.OID(e.OID)); t != nil {
		return ast.ObjectName{Schema: t.Schema, Name: t.Name}, nil
	}
	_, x, err := pc.extensionByID(ctx, catalog.ID(e.OID))
	if err != nil {
		return ast.ObjectName{}, err
	}
	return ast.ObjectName{Schema: pc.Catalog.SchemaName(x.Schema), Name: e.Name.Name}, nil
}

// StoredText returns a stored expression or statement as SQL with the present names, for messages.
func StoredText(ctx context.Context, pc *Context, table *catalog.Table, stored string) (string, error) {
	if !ast.IsTree(stored) {
		return stored, nil
	}
	var texts []string
	for tree := range ast.Trees(stored) {
		n, err := Decode(ctx, pc, table, tree)
		if err != nil {
			return "", err
		}
		text, err := pc.format(ctx, n)
		if err != nil {
			return "", err
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ";\n"), nil
}

// format is like ast.Format for a tree that contains constants.
func (pc *Context) format(ctx context.Context, tree ast.Node) (string, error) {
	b := newBinder(ctx, pc)
	var err error
	ast.EachNode(tree, func(n any) {
		switch n := n.(type) {
		case *ast.FuncCall:
			if n.Name.Schema == catalog.PgCatalogName {
				n.Name.Schema = ""
			}
		case *ast.ColumnRef:
			if n.Parts[0] == ast.OwnFunction {
				n.Parts = n.Parts[1:]
			}
		case *ast.TableRef:
			if name := n.ItemName(); name != n.Name.Name {
				n.Alias.Name = name
			}
		case *ast.Const:
			var c *expr.Const
			if err == nil {
				c, err = b.storedConst(n)
			}
			if err == nil && c.Value.IsNull() {
				n.SQL = "NULL::" + types.FormatType(c.T, c.T.Typmod, true)
			} else if err == nil {
				n.SQL = quote.Literal(string(types.AppendText(nil, c.T, c.Value, b.s))) + "::" + types.FormatType(c.T, c.T.Typmod, true)
			}
		}
	})
	eachOperator(tree, func(op *ast.Operator) {
		if op.Schema == catalog.PgCatalogName {
			op.Schema = ""
		}
	})
	if err != nil {
		return "", err
	}
	return ast.Format(tree), nil
}
