package storedtree

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Resolve turns a syntax tree into the form that ast.Encode stores. It identifies all objects, and replaces literals by constants.
// The notes are those of binding the tree. The tree cannot be bound again afterwards.
func (codec Codec) Resolve(notes *Notes, tree ast.Node) error {
	r := resolver{codec, notes}
	if err := r.checkSharedLiterals(tree); err != nil {
		return err
	}
	ast.EachNode(tree, r.nameOutput)
	ast.EachNode(tree, r.listVersions)
	if err := writeCasts(r.Notes, tree); err != nil {
		return err
	}
	ast.ReplaceExprs(tree, r.replaceByMeaning)
	ast.EachNode(tree, r.expandShorthands)
	ast.EachNode(tree, r.identify)
	ast.EachNode(tree, r.listColumns)
	r.markUsed(tree)
	ast.EachNode(tree, omitName)
	eachOperator(tree, func(op *ast.Operator) { op.Schema = "" })
	ast.ReplaceExprs(tree, r.separateComparisons)
	ast.ReplaceExprs(tree, r.constant)
	return nil
}

// resolver has the steps of Resolve. Most of them are called for each node.
type resolver struct {
	codec Codec
	*Notes
}

// nameOutput gives a result column an alias. Its name may come from a function, type or field, and must survive a rename of these.
func (r resolver) nameOutput(node any) {
	if t, ok := node.(*ast.Target); ok && t.As == "" {
		if name := cmp.Or(r.names[t], ast.OutputName(t.Expr)); !ast.Is[*ast.Star](t.Expr) && name != ast.NoOutputName {
			t.As = name
		}
	}
}

// replaceByMeaning returns the meaning of e, which inherits the bound form of e. Later steps need it to expand (e).*.
func (r resolver) replaceByMeaning(e ast.Expr) ast.Expr {
	meant := r.meaning(e)
	if x := r.Exprs[e]; x != nil {
		r.Exprs[meant] = x
	}
	return meant
}

// meaning returns f(x) for (x).f if f is a function, row.f for f(row) if f is a field, and a cast for f(x) if f is an extension's type.
func (r resolver) meaning(e ast.Expr) ast.Expr {
	switch meant := r.meanings[e].(type) {
	case *ast.FuncCall:
		if f, ok := e.(*ast.Field); ok {
			meant.Args[0] = f.X // it may have been replaced, too
		}
		return r.meaning(meant) // the call may be a cast
	case *ast.Field:
		meant.X = e.(*ast.FuncCall).Args[0]
		return meant
	case *ast.Cast:
		meant.X = e.(*ast.FuncCall).Args[0]
		return meant
	}
	return e
}

// expandShorthands replaces NATURAL by USING, and stars by their fields or columns. A select list keeps the stars of FROM items.
func (r resolver) expandShorthands(node any) {
	switch n := node.(type) {
	case *ast.SelectCore:
		n.Targets = r.expandTargets(n.Targets)
	case *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge:
		list, _ := ast.ReturningOf(n)
		*list = r.expandTargets(*list)
	case *ast.Row:
		n.Elems = r.expandList(n.Elems)
	case *ast.Values:
		for i := range n.Rows {
			n.Rows[i] = r.expandList(n.Rows[i])
		}
	case *ast.Join:
		if n.Natural {
			n.Natural, n.Using = false, r.Merged[n]
			if len(n.Using) == 0 && n.Kind == ast.InnerJoin {
				n.Kind = ast.CrossJoin
			}
		}
	}
}

func (r resolver) expandTargets(list []*ast.Target) (out []*ast.Target) {
	for _, t := range list {
		fields := r.fieldsOf(t.Expr)
		if fields == nil {
			out = append(out, t)
		}
		for _, f := range fields {
			out = append(out, &ast.Target{Pos: t.Pos, Expr: f, As: ast.OutputName(f)})
		}
	}
	return out
}

func (r resolver) expandList(list []ast.Expr) (out []ast.Expr) {
	for _, e := range list {
		fields := r.fieldsOf(e)
		if star, ok := e.(*ast.Star); ok && fields == nil {
			fields = r.columnsOf(star)
		}
		if fields == nil {
			fields = []ast.Expr{e}
		}
		out = append(out, fields...)
	}
	return out
}

// columnsOf returns the columns that t.* stands for. It returns nil if two of them have the same name.
func (r resolver) columnsOf(star *ast.Star) (refs []ast.Expr) {
	seen := map[string]bool{}
	for _, c := range r.Columns[star] {
		if seen[c.Name] {
			return nil
		}
		ref := &ast.ColumnRef{Pos: star.Pos, Parts: append(slices.Clone(star.Parts), c.Name)}
		r.Columns[ref], r.Exprs[ref] = []NotedColumn{c}, &expr.ColumnRef{Ordinal: int(c.ID), T: c.T}
		refs, seen[c.Name] = append(refs, ref), true
	}
	return refs
}

// fieldsOf returns the fields that (x).*, parameter.*, old.* or new.* stands for. It returns nil for other expressions.
func (r resolver) fieldsOf(e ast.Expr) (fields []ast.Expr) {
	switch e := e.(type) {
	case *ast.FieldStar:
		if x := r.Exprs[e.X]; x != nil {
			for _, f := range x.Type().Fields {
				fields = append(fields, &ast.Field{Pos: e.Pos, X: e.X, Name: f.Name, Attribute: AttributeOf(x.Type(), f.Name)})
			}
		}
	case *ast.Star:
		if t := r.Fields[e]; t != nil {
			for _, f := range t.Fields {
				parts := append(parameter(e.Parts), f.Name)
				fields = append(fields, &ast.ColumnRef{Pos: e.Pos, Parts: parts, Attribute: AttributeOf(t, f.Name)})
			}
		}
		for _, c := range r.Columns[e] {
			if c.ofRuleRow() {
				fields = append(fields, &ast.ColumnRef{Pos: e.Pos, Parts: []string{c.Item, c.Name}, Attribute: c.Attribute})
			}
		}
	}
	return fields
}

// ofRuleRow reports whether the column belongs to the row old or new of a rule.
func (c NotedColumn) ofRuleRow() bool { return c.From == nil && c.Attribute != nil }

// parameter returns the stored form of the name of a parameter, which the name of the function may qualify.
func parameter(parts []string) []string {
	if len(parts) == 2 {
		return []string{ast.OwnFunction, parts[1]}
	}
	return slices.Clone(parts)
}

// identify adds the OIDs and numbers that the binder has not written into the tree.
func (r resolver) identify(node any) {
	switch n := node.(type) {
	case *ast.TableRef:
		if rel := r.Relations[n]; rel != nil {
			n.Source = r.codec.sourceOf(rel)
		}
	case *ast.FuncTable:
		for i := range n.Funcs {
			r.identifyResult(&n.Funcs[i])
		}
	case *ast.Row:
		if x, ok := r.Exprs[n].(*expr.RowExpr); ok && x.Converted != nil && len(n.Elems) == len(x.Fields) && catalog.ID(x.Converted.OID) >= catalog.FirstUserID {
			n.Source = &ast.Source{OID: ast.OID(x.Converted.OID)}
			for _, f := range x.Converted.Fields {
				n.Source.Columns = append(n.Source.Columns, ast.Label{Num: f.Num})
			}
		}
	case *ast.FuncCall:
		if n.OID == 0 && len(r.codec.Registry.Functions(n.Name.Name)) > 0 {
			n.Name.Schema = catalog.PgCatalogName
		}
	case *ast.Field:
		if x := r.Exprs[n.X]; x != nil && n.Attribute == nil {
			n.Attribute = AttributeOf(x.Type(), n.Name)
		}
	case *ast.Star:
		if _, ok := r.Exprs[n].(*expr.Param); ok {
			n.Parts = parameter(n.Parts)
		}
	case *ast.ColumnRef:
		r.identifyColumn(n)
	}
}

func (r resolver) identifyResult(f *ast.FuncTableItem) {
	f.Source = new(r.Results[f])
	f.Source.Label.Name = cmp.Or(f.Source.Label.Name, ast.OutputName(f.Func)) // the binder skips some parts, such as unused windows
}

func (r resolver) identifyColumn(ref *ast.ColumnRef) {
	last := len(ref.Parts) - 1
	switch x := r.Exprs[ref].(type) {
	case *expr.Param:
		ref.Parts = parameter(ref.Parts)
	case *expr.FieldSelect:
		if _, ok := x.Arg.(*expr.Param); ok && last > 0 {
			ref.Attribute = AttributeOf(x.Arg.Type(), ref.Parts[last])
			ref.Parts = append(parameter(ref.Parts[:last]), ref.Parts[last])
		}
	case *expr.ColumnRef:
		if cols := r.Columns[ref]; len(cols) == 1 && cols[0].ofRuleRow() {
			ref.Attribute = cols[0].Attribute
			if cols[0].Item != "" {
				ref.Parts = []string{cols[0].Item, cols[0].Name}
			}
		}
	}
}

// listColumns gives an INSERT the list of the columns for which it has values.
func (r resolver) listColumns(node any) {
	list := func(ins *ast.Insert, target *ast.TableRef) {
		if len(ins.Columns) > 0 || ins.Source == nil || target.Source == nil {
			return
		}
		n := r.Widths[target]
		if v := ins.Values(); v != nil {
			n = len(v.Rows[0])
		}
		for _, c := range target.Source.Columns[:min(n, len(target.Source.Columns))] {
			ins.Columns = append(ins.Columns, &ast.InsertColumn{Name: c.Name})
		}
	}
	switch n := node.(type) {
	case *ast.Insert:
		if n.Table != nil {
			list(n, n.Table)
		}
	case *ast.Merge:
		for _, w := range n.Whens {
			if ins, ok := w.Action.(*ast.Insert); ok {
				list(ins, n.Table)
			}
		}
	}
}

// markUsed sets ast.Label.Used.
func (r resolver) markUsed(tree ast.Node) {
	used, joined := map[ast.Attribute]bool{}, map[string]bool{}
	ast.EachNode(tree, func(node any) {
		switch n := node.(type) {
		case *ast.Join:
			for _, u := range n.Using {
				joined[u.Text] = true
			}
		case ast.Expr:
			for _, c := range r.Columns[n] {
				if c.Attribute != nil {
					used[*c.Attribute] = true
				}
			}
		}
	})
	ast.EachNode(tree, func(node any) {
		t, ok := node.(*ast.FuncTable)
		if !ok {
			return
		}
		for i := range t.Funcs {
			s := t.Funcs[i].Source
			for j, c := range s.Columns {
				s.Columns[j].Used = s.OID != 0 && (joined[c.Name] || used[ast.Attribute{Type: s.OID, Num: c.Num}])
			}
		}
	})
}

// omitName removes the names that an OID or number replaces. So equal expressions have equal trees, even after a rename.
func omitName(node any) {
	switch n := node.(type) {
	case *ast.TableRef:
		if n.Source != nil {
			n.Name = ast.ObjectName{}
		}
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
			n.Name.Schema = "" // the name remains, because the functions of an extension have the OID of the extension
		}
	case *ast.Field:
		if n.Attribute != nil {
			n.Name = ""
		}
	}
}

// constant replaces a literal by a constant of the type to which the binder has converted it.
func (r resolver) constant(e ast.Expr) ast.Expr {
	if _, ok := e.(*ast.String); !ok {
		return e
	}
	if c, ok := r.Exprs[e].(*expr.Const); ok && c.Converted != nil && c.Converted.T.Category != types.CatString {
		if k := constOf(c.Converted); k != nil {
			return k
		}
	}
	return e
}

// constOf returns the stored form of a constant, or nil if it is NULL or its type is not known.
func constOf(c *expr.Const) *ast.Const {
	t := c.T.Basic()
	k := &ast.Const{Type: ast.OID(t.OID), Typmod: t.Typmod}
	switch {
	case t.OID == types.OIDUnknown || t.Kind == 'p' || c.Value.IsNull():
		return nil
	case t.IsReg():
		k.Object = ast.OID(c.Value.Int())
	default:
		k.Value = rowenc.EncodeMissing(t, c.Value)
	}
	return k
}

// ResolveOverRow is like Resolve for an expression over the row of a table. md has the columns of the bound expression.
func (codec Codec) ResolveOverRow(notes *Notes, md *plan.Metadata, e ast.Expr) (ast.Expr, error) {
	root, whole := &ast.Target{Expr: e}, notes.Exprs[e]
	if err := codec.Resolve(notes, root); err != nil {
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
		if _, row := notes.Rows[e]; row {
			return &ast.RowColumn{}
		}
		if x, ok := notes.Exprs[e].(*expr.ColumnRef); ok {
			if c := md.Columns[x.Ordinal]; c.Rel != nil && c.Ord >= 0 {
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

// listVersions adds the default names of the rows old and new that a statement uses to its tree.
func (r resolver) listVersions(node any) {
	list, versions := ast.ReturningOf(node)
	if len(*list) == 0 {
		return
	}
	for _, v := range r.Versions[(*list)[0]] {
		if !slices.ContainsFunc(*versions, func(o *ast.RowVersion) bool { return o.New == v.New }) {
			*versions = append(*versions, v)
		}
	}
}

// sourceOf returns the identity and the labels of a relation.
func (codec Codec) sourceOf(rel catalog.Relation) *ast.Source {
	h := rel.Head()
	s := &ast.Source{Label: ast.ObjectName{Schema: codec.Catalog.SchemaName(h.Schema), Name: h.Name}}
	_, system := rel.(*catalog.Virtual)
	if !system {
		s.OID = ast.OID(h.ID)
	}
	for _, c := range rel.Cols() {
		switch {
		case c.Dropped || c.Hidden:
		case system:
			s.Columns = append(s.Columns, ast.Label{Name: c.Name})
		default:
			s.Columns = append(s.Columns, ast.Label{Num: int16(c.Num), Name: c.Name})
		}
	}
	return s
}

// AttributeOf identifies a field of a composite type. It returns nil for an anonymous record, for a built-in type, and if there is
// no such field.
func AttributeOf(t *types.T, name string) *ast.Attribute {
	t = t.Basic()
	if t.Kind != 'c' || catalog.ID(t.OID) < catalog.FirstUserID {
		return nil
	}
	for _, f := range t.Fields {
		if f.Name == name {
			return &ast.Attribute{Type: ast.OID(t.OID), Num: f.Num}
		}
	}
	return nil
}

// IdentifyParts identifies the fields in an assignment to a part of a column, such as c[1].f. t is the type of the column.
func IdentifyParts(col *ast.InsertColumn, t *types.T) {
	for i := range col.Indirection {
		part := &col.Indirection[i]
		if part.Field == "" {
			continue
		}
		t = t.Basic()
		if t.IsArray() {
			t = t.Elem.Basic()
		}
		at := slices.IndexFunc(t.Fields, func(f types.Field) bool { return f.Name == part.Field })
		if at < 0 {
			return
		}
		part.Attribute, t = AttributeOf(t, part.Field), t.Fields[at].Type
	}
}

// IdentifyType adds the OID and the schema to the name of a user-defined type.
func IdentifyType(n *ast.TypeName, t *types.T) {
	if len(n.ArrayBounds) > 0 {
		t = t.Elem
	}
	if types.ByOID(t.OID) != nil && types.OfExtension(t) == "" && t.Schema == "" {
		return
	}
	n.OID = ast.OID(t.OID)
	if n.Name.Schema == "" && t.Schema != "" {
		n.Name.Schema = t.Schema
	}
}
