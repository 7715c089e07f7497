package plan

import (
	"cmp"
	"context"
	"strings"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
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
// Queries, rules, policies and bodies in standard SQL are stored in the same way, but relations and columns keep their names (see
// Resolve, Statements and Query). Package schemachange updates them when a name changes.
//
// Release 0.1 stored SQL. Tree accepts it until package schemachange has replaced it (see schemachange.HasTexts).

// Analyze returns the stored form of an expression. The expression may refer to the columns of table, which can be nil. to is the
// type to which the context converts the expression by assignment, or nil. e is not modified. uses are the user-defined functions
// and types that the expression depends on.
func Analyze(ctx context.Context, pc *Context, table *catalog.Table, e ast.Expr, to *types.T) (stored string, uses []catalog.ID, err error) {
	in := *pc
	in.Notes, in.QualifyTypes, in.Routine, in.ParamTypes, in.ParamValues, in.Privileges = NewNotes(), true, nil, nil, nil, nil
	b := newBinder(ctx, &in)
	b.level = &level{clause: inDefault, aggPos: ast.NoPos}
	if table != nil {
		r := &Relation{Source: table, Table: table, Alias: table.Name}
		r.Cols = b.newRow(r)
		b.level.items = []*nsItem{rowItem(table, table.Name, r.Cols, r)}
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
	root := &ast.Target{Expr: e}
	if err := WriteCasts(in.Notes, root); err != nil {
		return "", nil, err
	}
	return ast.Encode(b.resolved(root.Expr)), b.uses, nil
}

// resolved replaces the names and literals in a bound expression over a row. It modifies the tree.
func (b *binder) resolved(e ast.Expr) ast.Expr {
	ast.EachNode(e, func(n any) {
		switch n := n.(type) {
		case *ast.TypeName:
			if n.OID != 0 {
				n.Name = ast.ObjectName{}
			}
		case *ast.Collate:
			if n.OID != 0 {
				n.Collation = ast.ObjectName{}
			}
		case *ast.FuncCall:
			if n.OID != 0 {
				n.Name.Schema = "" // the OID determines the schema
			}
		}
	})
	root, whole := &ast.Target{Expr: e}, b.pc.Notes.Exprs[e]
	Resolve(b.pc, root)
	if c, ok := whole.(*expr.Const); ok && c.Converted != nil {
		// Text constants are usually stored as string literals without a type. But if the whole expression is a text constant,
		// store its type too, because the type of the column can change.
		if k := constOf(c.Converted); k != nil {
			root.Expr = k
		}
	}
	ast.ReplaceExprs(root, func(e ast.Expr) ast.Expr {
		if _, ok := e.(*ast.ColumnRef); !ok {
			return e
		}
		switch x := b.pc.Notes.Exprs[e].(type) {
		case *expr.ColumnRef:
			if c := b.md.Columns[x.Ordinal]; c.Rel != nil && c.Ord >= 0 {
				return &ast.RowColumn{Num: int16(c.Rel.Table.Columns[c.Ord].Num)}
			} else if c.Rel != nil && c.Ord == TableOIDOrd {
				return &ast.ColumnRef{Parts: []string{c.Name}} // without the name of the table
			}
		case *expr.RowExpr:
			return &ast.RowColumn{}
		}
		return e
	})
	return root.Expr
}

// Resolve replaces the literals in a syntax tree by constants, and identifies its functions. The tree must have been bound with
// pc, which needs Notes and QualifyTypes. The result can be stored with ast.Encode. Relations and columns keep their names, and
// the names of relations get a schema.
func Resolve(pc *Context, tree ast.Node) {
	for ref, rel := range pc.Notes.Relations {
		if ref.Name.Schema == "" {
			ref.Name.Schema = pc.Catalog.SchemaName(rel.Head().Schema)
		}
	}
	ast.EachNode(tree, func(n any) {
		switch n := n.(type) {
		case *ast.FuncCall:
			if n.OID == 0 && len(pc.Registry.Functions(n.Name.Name)) > 0 {
				n.Name.Schema = catalog.PgCatalogName
			}
		case *ast.Target: // keep the name of the result column when the function is renamed
			if f, ok := n.Expr.(*ast.FuncCall); ok && f.OID != 0 && n.As == "" {
				n.As = f.Name.Name
			}
		case *ast.FuncTable:
			if f, ok := n.Funcs[0].Func.(*ast.FuncCall); ok && f.OID != 0 && n.Alias.Name == "" && len(n.Funcs) == 1 {
				n.Alias.Name = f.Name.Name
			}
		}
	})
	eachOperator(tree, func(op *ast.Operator) { op.Schema = "" })
	ast.ReplaceExprs(tree, func(e ast.Expr) ast.Expr {
		if _, ok := e.(*ast.String); !ok {
			return e
		}
		if c, ok := pc.Notes.Exprs[e].(*expr.Const); ok && c.Converted != nil && c.Converted.T.Category != types.CatString {
			if k := constOf(c.Converted); k != nil {
				return k
			}
		}
		return e
	})
}

// constOf returns the stored form of a constant, or nil if its type is not known.
func constOf(c *expr.Const) *ast.Const {
	t := c.T.Basic()
	k := &ast.Const{Type: ast.OID(t.OID), Typmod: t.Typmod}
	switch {
	case t.OID == types.OIDUnknown || t.Kind == 'p':
		return nil
	case t.IsReg():
		k.Object = ast.OID(c.Value.Int())
	default:
		k.Value = rowenc.EncodeMissing(t, c.Value)
	}
	return k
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
	if !ast.IsTree(stored) {
		e, err := pc.Parser.ParseExpr(stored)
		if err == nil {
			useBuiltins(e)
		}
		return e, err
	}
	n, err := decode(ctx, pc, table, stored)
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
		n, err := decode(ctx, pc, nil, tree)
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
		return pc.Parser.ParseStatements(f.Body)
	}
	return Statements(ctx, pc, f.Body)
}

// useBuiltins prevents user-defined operators and casts from changing the meaning of a text that the first release has stored.
func useBuiltins(tree ast.Node) {
	ast.EachNode(tree, func(n any) {
		if c, ok := n.(*ast.Cast); ok {
			c.Builtin = true
		}
	})
	eachOperator(tree, func(op *ast.Operator) {
		if op.Schema == "" {
			op.Schema = catalog.PgCatalogName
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

func errNoTree(cause error) error {
	return sqlstate.New(sqlstate.DataCorrupted, "a stored expression cannot be read").WithDetail("%v", cause)
}

// decode returns a stored tree with the present names.
func decode(ctx context.Context, pc *Context, table *catalog.Table, stored string) (ast.Node, error) {
	var invalid error
	n, err := ast.DecodeWith(stored, func(n any) any {
		switch n := n.(type) {
		case *ast.RowColumn:
			if table == nil {
				return n
			}
			name := table.Name
			if n.Num != 0 {
				c := table.Column(catalog.AttNum(n.Num))
				if c == nil {
					invalid = sqlstate.New(sqlstate.DataCorrupted, "column %d, to which a stored expression refers, does not exist", n.Num)
					return n
				}
				name = c.Name
			}
			return &ast.ColumnRef{Parts: []string{name}}
		case *ast.TypeName:
			if n.OID != 0 {
				if t := pc.Catalog.TypeByOID(types.OID(n.OID)); t != nil {
					n.Name = ast.ObjectName{Schema: t.Schema, Name: t.Name}
				} else {
					invalid = errNoObject(n.OID)
				}
			}
		case *ast.Collate:
			if n.OID != 0 {
				if c := pc.Catalog.CollationByID(catalog.ID(n.OID)); c != nil {
					n.Collation = ast.ObjectName{Schema: pc.Catalog.SchemaName(c.Schema), Name: c.Name}
				} else {
					invalid = errNoObject(n.OID)
				}
			}
		case *ast.FuncCall:
			if n.OID != 0 && invalid == nil {
				n.Name, invalid = pc.nameOfCalled(ctx, n)
			}
		case *ast.Cast:
			n.Builtin = n.Method == 0
		case *ast.Unary:
			invalid = cmp.Or(invalid, pc.nameOperator(&n.Op))
		case *ast.Binary:
			invalid = cmp.Or(invalid, pc.nameOperator(&n.Op))
		case *ast.Quantified:
			invalid = cmp.Or(invalid, pc.nameOperator(&n.Op))
		}
		return n
	})
	if invalid == nil && err != nil {
		invalid = errNoTree(err)
	}
	return n, invalid
}

// nameOperator sets the schema of an operator in a stored tree.
func (pc *Context) nameOperator(op *ast.Operator) error {
	if op.OID == 0 {
		op.Schema = catalog.PgCatalogName
		return nil
	}
	o := pc.Catalog.OperatorByID(catalog.ID(op.OID))
	if o == nil {
		return errNoObject(op.OID)
	}
	op.Schema = pc.Catalog.SchemaName(o.Schema)
	return nil
}

// nameOfCalled returns the present name of the function that a stored call refers to.
func (pc *Context) nameOfCalled(ctx context.Context, e *ast.FuncCall) (ast.ObjectName, error) {
	if f, err := pc.Catalog.FunctionByID(catalog.ID(e.OID)); f != nil || err != nil {
		return ast.ObjectName{Schema: pc.Catalog.SchemaName(f.Schema), Name: f.Name}, err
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
		n, err := decode(ctx, pc, table, tree)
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
		case *ast.Const:
			var c *expr.Const
			if err == nil {
				c, err = b.storedConst(n)
			}
			if err == nil && c.Value.IsNull() {
				n.SQL = "NULL::" + types.FormatType(c.T, c.T.Typmod, true)
			} else if err == nil {
				n.SQL = ast.QuoteString(string(types.AppendText(nil, c.T, c.Value, b.s))) + "::" + types.FormatType(c.T, c.T.Typmod, true)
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
