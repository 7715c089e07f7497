package change

import (
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// scratchCatalog adds a table that does not exist yet to the catalog that the binder sees.
type scratchCatalog struct {
	bind.Relations
	t *catalog.Table
}

func (c scratchCatalog) ResolveRelation(ctx context.Context, name catalog.Name) (catalog.Relation, error) {
	if name.Schema == "" && name.Name == c.t.Name {
		return c.t, nil
	}
	return c.Relations.ResolveRelation(ctx, name)
}

func (c scratchCatalog) Table(id catalog.ID) *catalog.Table {
	if id == c.t.ID {
		return c.t
	}
	return c.Relations.Table(id)
}

func (c scratchCatalog) LookupType(ctx context.Context, name catalog.Name) (*types.T, error) {
	t, err := c.Relations.LookupType(ctx, name)
	if t == nil && err == nil && name.Name == c.t.Name && (name.Schema == "" || name.Schema == c.SchemaName(c.t.Schema)) {
		t = c.TypeByOID(types.OID(c.t.TypeOID))
	}
	return t, err
}

func (c scratchCatalog) TypeByOID(oid types.OID) *types.T {
	t := c.Relations.TypeByOID(oid)
	if t == nil && oid != 0 && oid == types.OID(c.t.TypeOID) {
		return catalog.RowType(c.t)
	}
	return t
}

// PlanContext returns a context for binding in which t exists. It checks no privileges on relations.
func (x *Txn) PlanContext(t *catalog.Table) *bind.Context {
	pc := *x.Session.PlanContext()
	pc.Catalog.Relations = scratchCatalog{pc.Catalog.Relations, t}
	pc.Auth.Skip |= bind.Privileges
	pc.ParamTypes = nil
	pc.Purpose = bind.Define
	return &pc
}

// StoringContext is like PlanContext for expressions that are stored but not evaluated. It does not require the privilege to call their
// functions. Each use binds the expressions again, and checks the privilege then.
func (x *Txn) StoringContext(t *catalog.Table) *bind.Context {
	pc := x.PlanContext(t)
	pc.Auth.Skip |= bind.MayExecute
	return pc
}

// ColumnsOnly returns a copy of the table that has only its columns, with the expressions of virtual ones. Expressions are bound against it.
func ColumnsOnly(t *catalog.Table) *catalog.Table {
	b := &catalog.Table{Header: t.Header, TypeOID: t.TypeOID, TypeArray: t.TypeArray}
	for _, c := range t.Columns {
		if c.Default = nil; !c.Virtual {
			c.Generated = nil
		}
		b.Columns = append(b.Columns, c)
	}
	b.Primary = catalog.Index{ID: 1, Hidden: true}
	return b
}

// BindOver binds expressions over a row of the table. Column references are ordinals. Error messages use what as the name of such
// expressions, for example "check constraints".
func (x *Txn) BindOver(t *catalog.Table, what string, exprs ...ast.Expr) ([]expr.Expr, error) {
	return x.BindIn(x.PlanContext(ColumnsOnly(t)), t, what, exprs)
}

// SelectOver returns a query that computes expressions over the rows of a table.
func SelectOver(t *catalog.Table, exprs ...ast.Expr) *ast.Select {
	core := &ast.SelectCore{From: []ast.TableExpr{&ast.TableRef{Name: ast.ObjectName{Name: t.Name, Pos: ast.NoPos}}}}
	for _, e := range exprs {
		if star, ok := e.(*ast.Star); ok { // t.* is the whole row here, which a select list would expand
			e = &ast.Coalesce{Pos: star.Pos, Args: []ast.Expr{star}}
		}
		core.Targets = append(core.Targets, &ast.Target{Pos: e.Position(), Expr: e})
	}
	return &ast.Select{Body: core}
}

// mayUseTableOID has the kinds of expressions that may use the system column tableoid.
var mayUseTableOID = []string{"check constraints", "column generation expressions", "transform expressions"}

// BindIn binds expressions over the columns of t in the given context. what names the clause in messages.
func (x *Txn) BindIn(pc *bind.Context, t *catalog.Table, what string, exprs []ast.Expr) ([]expr.Expr, error) {
	l, err := bind.Statement(x.Ctx, pc, SelectOver(t, exprs...))
	if err != nil {
		return nil, err
	}
	items := map[plan.ColID]expr.Expr{}
	node := l.Root
	if p, ok := node.(*plan.Project); ok {
		for _, it := range p.Items {
			items[it.ID] = it.Expr
		}
		node = p.Input
	}
	refuse := func(code sqlstate.Code, functions string) error {
		return sqlstate.New(code, "%s functions are not allowed in %s", functions, what).At(PositionOfFirst[*ast.FuncCall](exprs))
	}
	switch node.(type) {
	case *plan.Scan:
	case *plan.ProjectSet:
		return nil, refuse(sqlstate.FeatureNotSupported, "set-returning")
	case *plan.Window:
		return nil, refuse(sqlstate.WindowingError, "window")
	default:
		return nil, refuse(sqlstate.GroupingError, "aggregate")
	}
	out := make([]expr.Expr, len(exprs))
	for i := range out {
		id := l.OutCols[i]
		e := items[id]
		if e == nil {
			e = l.Meta.Ref(id)
		}
		query, system := false, ""
		out[i] = expr.Transform(e, func(e expr.Expr) expr.Expr {
			switch e := e.(type) {
			case *expr.ColumnRef:
				c := *e
				col := &l.Meta.Columns[e.Ordinal]
				if col.Rel != nil && col.Ord == plan.TableOIDOrd && slices.Contains(mayUseTableOID, what) {
					return bind.TableOID(t)
				}
				c.Ordinal = col.Ord
				if col.Rel == nil || col.Ord < 0 {
					system = col.Name
				}
				return &c
			case *expr.Subquery:
				query = true
			}
			return e
		})
		switch in := strings.TrimSuffix(what, "s"); {
		case query:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in %s", in).At(PositionOfFirst[*ast.Subquery](exprs[i]))
		case system != "" && what == "check constraints":
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "system column %q reference in check constraint is invalid", system).At(int(exprs[i].Position()))
		case system != "" && (what == "index expressions" || what == "index predicates"):
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "index creation on system columns is not supported")
		case system != "" && in == "statistics expression":
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "statistics creation on system columns is not supported")
		case system != "":
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "cannot use system column %q in %s", system, in).At(int(exprs[i].Position()))
		}
		isLiteral := ast.Is[*ast.Null](exprs[i]) || ast.Is[*ast.String](exprs[i])
		if c, ok := out[i].(*expr.Const); ok && isLiteral && (what == "check constraints" || what == "index predicates") {
			out[i] = expr.NewConst(types.Unknown, c.Value) // the select list has made it a text
		}
		if x.mode.NoRoutines && CallsRoutines(out[i]) {
			return nil, ErrNeedsSession
		}
	}
	return out, nil
}

// BindAssigned is like BindOver for an expression whose value is assigned to a column of the type to. If this needs a user-defined
// cast, the results contain it.
func (x *Txn) BindAssigned(t *catalog.Table, what string, e ast.Expr, to *types.T) (ast.Expr, expr.Expr, error) {
	bound, err := x.BindOver(t, what, e)
	if err == nil && bind.AssignsByUserCast(x.Catalog, bound[0].Type(), to) {
		e = bind.CastTo(e, to)
		bound, err = x.BindOver(t, what, e)
	}
	if err != nil {
		return nil, nil, err
	}
	return e, bound[0], nil
}

// PositionOfFirst returns the position of the first node of a kind in a syntax tree.
func PositionOfFirst[N ast.Expr](tree any) int {
	at := ast.NoPos
	ast.EachNode(tree, func(n any) {
		if e, ok := n.(N); ok && at == ast.NoPos {
			at = e.Position()
		}
	})
	return int(at)
}

// WithType gives a type to e if it is a literal that has none, before its assignment to the type t. Otherwise it would become a text.
// The type has no modifier and is no domain, because such a cast would cut a text that the assignment refuses.
func (x *Txn) WithType(e ast.Expr, t *types.T) (ast.Expr, error) {
	if !ast.Is[*ast.Null](e) && !ast.Is[*ast.String](e) {
		return e, nil
	}
	if t = t.Basic().ForInput(); t.Typmod < 0 {
		return bind.CastTo(e, t), nil
	}
	interval, err := x.ParseType(t.String())
	return &ast.Cast{Pos: e.Position(), X: e, Type: interval}, err
}

// ColumnIn returns a reference to a column in an expression that may have none, or nil. References in subqueries do not count.
func ColumnIn(e ast.Expr) (found *ast.ColumnRef) {
	ast.Walk(e, func(n any) bool {
		if c, ok := n.(*ast.ColumnRef); ok && found == nil {
			found = c
		}
		_, query := n.(*ast.Select)
		return !query
	})
	return found
}

// CallsRoutines reports whether an expression calls user-defined functions that are not inlined. It also returns true for casts
// to domains, because their checks may call functions.
func CallsRoutines(e expr.Expr) bool {
	return expr.Has(e, expr.MayRunUserCode)
}

// BindStored binds expressions from descriptors over a row of the table.
func (x *Txn) BindStored(t *catalog.Table, what string, sqls ...string) ([]expr.Expr, error) {
	if len(sqls) == 0 {
		return nil, nil
	}
	var trees []ast.Expr
	for _, sql := range sqls {
		e, err := x.StoredTree(t, &catalog.Expr{SQL: sql})
		if err != nil {
			return nil, err
		}
		trees = append(trees, e)
	}
	pc := x.PlanContext(ColumnsOnly(t))
	pc.ImplicitCasts = false
	pc.ForKeys = what == "index expressions" || what == "index predicates" || what == "partition key expressions"
	return x.BindIn(pc, t, what, trees)
}

// ColumnsOf returns the columns that a bound expression reads, in ascending order.
func ColumnsOf(t *catalog.Table, e expr.Expr) []catalog.AttNum {
	var out []catalog.AttNum
	expr.Walk(e, func(e expr.Expr) bool {
		if r, ok := e.(*expr.ColumnRef); ok {
			out = append(out, t.Columns[r.Ordinal].Num)
		}
		return true
	})
	slices.Sort(out)
	return slices.Compact(out)
}

// RowExpr returns the descriptor of an expression over a row of t. stored and uses are the results of Analyze. The columns also come
// from the stored tree, because bound lacks the arguments that the body of an inlined function ignores. It also has the
// inputs of virtual columns instead of these.
func (x *Txn) RowExpr(t *catalog.Table, bound expr.Expr, stored string, uses []catalog.ID) *catalog.Expr {
	var columns []catalog.AttNum
	tree, _ := ast.Decode(stored)
	ast.EachNode(tree, func(n any) {
		if c, ok := n.(*ast.RowColumn); ok {
			for _, col := range t.Live {
				if int16(col.Num) == c.Num || c.Num == 0 && t.HasVirtual() {
					columns = append(columns, col.Num)
				}
			}
		}
	})
	if t.VirtualAmong(columns...) == nil {
		columns = append(columns, ColumnsOf(t, bound)...)
	}
	slices.Sort(columns)
	return &catalog.Expr{
		SQL: stored, Columns: slices.Compact(columns), DependsOn: DependOnAll(x.NamedIn(nil, stored), uses), MayVary: MayVary(bound),
	}
}

// MayVary reports whether the result of e may depend on a setting, or on an object that a row names. For example, f::text depends on
// extra_float_digits, and to_tsvector(config, body) on a configuration. Many functions print their arguments, so MayVary tests types, not functions.
func MayVary(e expr.Expr) (found bool) {
	holdsText := func(t *types.T) bool {
		return t.Category == types.CatString || t.Category == types.CatUser && t.OID != types.OIDBytea || t.OID == types.OIDCstring
	}
	textVaries := func(t *types.T) bool {
		return t.Family == types.FamFloat || t.Family == types.FamRecord || t.OID == types.OIDBytea || t.OID == types.OIDMoney || t.IsEnum() ||
			slices.Contains([]byte{types.CatGeometric, types.CatDateTime, types.CatTimespan}, t.Category)
	}
	expr.Walk(e, func(e expr.Expr) bool {
		for _, arg := range e.Children() {
			_, isConst := arg.(*expr.Const)
			found = found || e.Type().ContainsFunc(holdsText) && arg.Type().ContainsFunc(textVaries) || !isConst && arg.Type().IsReg()
		}
		return !found
	})
	return found
}

// BindDefault binds the DEFAULT of a column and converts it to the column's type.
func (x *Txn) BindDefault(c *catalog.Column, sql string) (expr.Expr, error) {
	return x.bindDefaultIn(x.PlanContext, c, sql)
}

// CheckDefault is like BindDefault for a DEFAULT that is only stored.
func (x *Txn) CheckDefault(c *catalog.Column, sql string) error {
	_, err := x.bindDefaultIn(x.StoringContext, c, sql)
	return err
}

func (x *Txn) bindDefaultIn(contextOf func(*catalog.Table) *bind.Context, c *catalog.Column, sql string) (expr.Expr, error) {
	col := *c
	col.Num, col.Default, col.Generated, col.Virtual, col.Identity = 1, &catalog.Expr{SQL: sql}, nil, false, 0
	t := &catalog.Table{ID: 1, Name: "\x00default", Columns: []catalog.Column{col}}
	t.Primary = catalog.Index{ID: 1, Hidden: true}
	l, err := bind.Statement(x.Ctx, contextOf(t), &ast.Insert{Table: &ast.TableRef{Name: ast.ObjectName{Name: t.Name, Pos: ast.NoPos}}})
	if err != nil {
		if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.DatatypeMismatch {
			return nil, x.defaultMismatch(c, sql, e)
		}
		return nil, err
	}
	if ins, ok := l.Root.(*plan.Insert); ok {
		if v, ok := ins.Source.(*plan.Values); ok && len(v.Rows) == 1 && len(v.Rows[0]) == 1 {
			subquery := false
			expr.Transform(v.Rows[0][0], func(e expr.Expr) expr.Expr {
				_, is := e.(*expr.Subquery)
				subquery = subquery || is
				return e
			})
			if subquery {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in DEFAULT expression")
			}
			return v.Rows[0][0], nil
		}
	}
	return nil, sqlstate.New(sqlstate.InternalError, "unexpected form of a default")
}

func (x *Txn) defaultMismatch(c *catalog.Column, sql string, e *sqlstate.Error) error {
	bound, err := x.BindStored(&catalog.Table{ID: 1, Name: "\x00default"}, "DEFAULT expressions", sql)
	if err != nil {
		return e
	}
	return sqlstate.New(sqlstate.DatatypeMismatch, "column %q is of type %s but default expression is of type %s",
		c.Name, c.Type.Plain(), bound[0].Type().Plain()).WithHint("You will need to rewrite or cast the expression.")
}

// SetDefault sets the DEFAULT of a column.
func (x *Txn) SetDefault(col *catalog.Column, e ast.Expr) error {
	if x.isNull(e, col.Type) {
		col.Default, col.DefaultOID = nil, 0
		return nil
	}
	if c := ColumnIn(e); c != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use column reference in DEFAULT expression").At(int(c.Pos))
	}
	stored, uses, invalid := x.Analyze(nil, e, col.Type)
	if code := sqlstate.CodeOf(invalid); code == sqlstate.UndefinedTable || code == sqlstate.InvalidSchemaName {
		return invalid // for example, the sequence in nextval does not exist
	}
	tree := stored
	if invalid != nil {
		tree = ast.Encode(e) // the error of CheckDefault has precedence
	}
	if err := x.CheckDefault(col, tree); err != nil {
		switch se, _ := err.(*sqlstate.Error); sqlstate.CodeOf(err) {
		case sqlstate.WindowingError, sqlstate.GroupingError, sqlstate.FeatureNotSupported:
			return se.At(int(e.Position()))
		}
		return err
	}
	if invalid != nil {
		return invalid
	}
	col.Default = &catalog.Expr{SQL: stored, DependsOn: DependOnAll(x.NamedIn(nil, stored), uses)}
	if col.DefaultOID == 0 {
		return x.NewIDs(&col.DefaultOID)
	}
	return nil
}

// isNull reports whether e is a NULL that PostgreSQL does not store as the default of a column of type t. PostgreSQL stores a
// NULL for a domain, because it replaces the domain's own default. It also stores one for a type with a modifier, such as a
// length limit.
func (x *Txn) isNull(e ast.Expr, t *types.T) bool {
	if t.IsDomain() {
		return false
	}
	inherent := t.OID == types.OIDInterval // a constant of this type has the modifier itself
	for {
		switch n := e.(type) {
		case *ast.Null:
			return t.Typmod == -1 || inherent
		case *ast.Cast:
			from, err := bind.ResolveType(x.Ctx, x.Catalog, n.Type)
			if err != nil || from.OID != t.OID || from.Typmod != t.Typmod {
				return false
			}
			e = n.X
		default:
			return false
		}
	}
}

// ParseType parses the name of a type.
func (x *Txn) ParseType(text string) (*ast.TypeName, error) {
	e, err := x.Session.PlanContext().Parser.ParseExpr("NULL::" + text)
	if err != nil {
		return nil, err
	}
	if c, ok := e.(*ast.Cast); ok {
		return c.Type, nil
	}
	return nil, sqlstate.New(sqlstate.SyntaxError, "malformed type name %q", text)
}

// Header returns the header of a new object that the current user owns.
func (x *Txn) Header(id catalog.ID, name string, schema *catalog.Schema) catalog.Header {
	return catalog.Header{ID: id, Name: name, Database: x.Catalog.Path.Database, Schema: schema.ID, Owner: x.Session.UserID()}
}
