package tabledef

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Like returns the columns and constraints of the table in a LIKE clause, as if they had been written in the statement.
func Like(x *change.Txn, l *ast.LikeClause) ([]ast.TableElement, error) {
	if of, err := x.Catalog.LookupComposite(x.Ctx, bind.ObjectName(l.Table)); of != nil || err != nil {
		if err == nil {
			err = x.RequireType(x.Catalog.TypeByOID(types.OID(of.ID)))
		}
		if err != nil {
			return nil, err
		}
		return AttributeDefs(x, of)
	}
	src, err := x.Catalog.ResolveRelation(x.Ctx, bind.ObjectName(l.Table))
	if err != nil {
		return nil, err
	}
	if src.DescKind() == catalog.KindSequence {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "relation %q is invalid in LIKE clause", src.Head().Name).
			WithDetail("This operation is not supported for sequences.").At(int(l.Table.Pos))
	}
	if err := x.Require(src, catalog.PrivSelect); err != nil {
		return nil, err
	}
	if src, err = x.Attempt.Read(x, src); err != nil {
		return nil, err
	}
	t, isTable := src.(*catalog.Table)
	included := includedBy(l)
	var out []ast.TableElement
	for _, c := range src.Cols() {
		if c.Dropped || c.Hidden {
			continue
		}
		def, err := ColumnDef(x, t, &c, included)
		if err != nil {
			return nil, err
		}
		out = append(out, def)
	}
	if !isTable {
		return out, nil
	}
	if included["constraints"] {
		for _, c := range t.Checks {
			e, err := x.StoredTree(t, &c.Expr)
			if err != nil {
				return nil, err
			}
			out = append(out, &ast.TableConstraint{Pos: ast.NoPos, Name: c.Name, Kind: ast.ConstraintCheck, Expr: e, NoInherit: c.NoInherit, NotEnforced: c.NotEnforced})
		}
	}
	if pk := t.PrimaryKey(); pk != nil && included["indexes"] { // it decides how the rows are stored, so CopyLike would be too late
		k := &ast.TableConstraint{Pos: ast.NoPos, Kind: ast.ConstraintPrimaryKey, Period: pk.Period,
			Deferral: ast.Deferral{Deferrable: pk.Deferrable, Deferred: pk.Deferred}}
		for _, c := range pk.Columns {
			k.Columns = append(k.Columns, ast.Name{Pos: ast.NoPos, Text: t.Column(c.Num).Name})
		}
		for _, n := range pk.Include {
			k.Include = append(k.Include, ast.Name{Pos: ast.NoPos, Text: t.Column(n).Name})
		}
		out = append(out, k)
	}
	return out, nil
}

// AttributeDefs returns the attributes of a composite type as definitions of columns.
func AttributeDefs(x *change.Txn, of *catalog.Type) (defs []ast.TableElement, _ error) {
	for _, c := range of.Composite.Columns {
		if c.Dropped {
			continue
		}
		def, err := ColumnDef(x, nil, &c, nil)
		if err != nil {
			return nil, err
		}
		defs = append(defs, def)
	}
	return defs, nil
}

// includedBy returns the properties that a LIKE clause copies.
func includedBy(l *ast.LikeClause) map[string]bool {
	included := map[string]bool{}
	for _, o := range l.Options {
		verb, what, _ := strings.Cut(o, " ")
		if what == "all" {
			for _, w := range []string{"comments", "compression", "constraints", "defaults", "generated", "identity", "indexes", "statistics", "storage"} {
				included[w] = verb == "including"
			}
		}
		included[what] = verb == "including"
	}
	return included
}

// CopyLike copies what LIKE clauses include besides columns, checks and the primary key: indexes, statistics objects and comments.
// t is the new table, which has no rows.
func CopyLike(x *change.Txn, t *catalog.Table, elements []ast.TableElement) error {
	for _, el := range elements {
		l, ok := el.(*ast.LikeClause)
		if !ok {
			continue
		}
		rel, err := x.Catalog.LookupRelation(x.Ctx, bind.ObjectName(l.Table))
		if err != nil {
			return err
		}
		included := includedBy(l)
		if rel != nil && included["comments"] {
			for _, c := range rel.Cols() {
				if own, _, ok := t.ColumnByName(c.Name); ok && !c.Dropped {
					own.Comment, own.Required.Comment = c.Comment, c.Required.Comment
				}
			}
		}
		src, ok := rel.(*catalog.Table)
		if !ok {
			continue
		}
		if included["indexes"] {
			if err := copyIndexes(x, src, t, included["comments"]); err != nil {
				return err
			}
		}
		for _, k := range src.Checks {
			if own := t.CheckByName(k.Name); own != nil && included["comments"] && included["constraints"] {
				own.Comment = k.Comment
			}
		}
		for _, s := range src.Statistics {
			if !included["statistics"] {
				break
			}
			s.Schema, s.Columns = t.Schema, t.NumsOf(src, s.Columns)
			slices.Sort(s.Columns)
			parts := change.ColumnNames(t, s.Columns)
			s.Exprs = slices.Clone(s.Exprs)
			for i := range s.Exprs {
				s.Exprs[i] = *Moved(&s.Exprs[i], src, t)
				parts = strings.TrimPrefix(parts+"_expr", "_")
			}
			s.Name = statisticsName(x, t, parts)
			if !included["comments"] {
				s.Comment = ""
			}
			if s.OID, err = x.NewID(); err != nil {
				return err
			}
			t.Statistics = append(t.Statistics, s)
		}
	}
	return nil
}

// copyIndexes copies the indexes of src except for the primary key, and the comments on all indexes.
func copyIndexes(x *change.Txn, src, t *catalog.Table, comments bool) error {
	for px := range src.AllIndexes {
		if px.Hidden || !px.State.Readable() {
			continue
		}
		own := t.PrimaryKey()
		if px.Constraint != 'p' {
			ix, err := IndexPart(x, src, px, t)
			if err != nil {
				return err
			}
			ix.Parent = 0
			t.Indexes = append(t.Indexes, *ix)
			own = &t.Indexes[len(t.Indexes)-1]
		}
		own.ColumnNames = px.ColumnNames
		if comments {
			own.Comment = px.Comment
		}
	}
	return nil
}

// copiedOptions returns the options of an identity column's sequence for its copy. Like in PostgreSQL, the copy has type bigint.
func copiedOptions(seq *catalog.Sequence) []ast.Option {
	out := []ast.Option{{Pos: ast.NoPos, Name: "as", Value: &ast.String{Value: "bigint"}}, {Pos: ast.NoPos, Name: "cycle", Value: &ast.Bool{Value: seq.Cycle}}}
	for _, o := range []struct {
		name  string
		value int64
	}{{"cache", seq.Cache}, {"increment", seq.Increment}, {"maxvalue", seq.Max}, {"minvalue", seq.Min}, {"start", seq.Start}} {
		out = append(out, ast.Option{Pos: ast.NoPos, Name: o.name, Value: &ast.Number{Text: strconv.FormatInt(o.value, 10)}})
	}
	return out
}

// ColumnDef returns the definition of a column of t. included contains the properties to copy. t is nil for a view.
func ColumnDef(x *change.Txn, t *catalog.Table, c *catalog.Column, included map[string]bool) (*ast.ColumnDef, error) {
	tn, err := x.ParseType(types.FormatType(c.Type, c.Type.Typmod, true))
	if err != nil {
		return nil, err
	}
	def := &ast.ColumnDef{Pos: ast.NoPos, Name: c.Name, Type: tn}
	if included["storage"] {
		def.Storage = nameOf(storageModes, c.StorageMode())
	}
	if included["compression"] {
		def.Compression = nameOf(compressionMethods, c.Compression)
	}
	if l := x.Catalog.CollationByID(c.Collation); l != nil {
		def.Collation = ast.ObjectName{Pos: ast.NoPos, Schema: x.Catalog.SchemaName(l.Schema), Name: l.Name}
	}
	add := func(kind ast.ConstraintKind) *ast.ColumnConstraint {
		k := &ast.ColumnConstraint{Pos: ast.NoPos, Kind: kind, Always: c.Identity == 'a'}
		def.Constraints = append(def.Constraints, k)
		return k
	}
	if c.RejectsNull() {
		k := add(ast.ConstraintNotNull)
		k.Name, k.NoInherit = c.Required.Name, c.Required.NoInherit
	}
	switch {
	case c.Identity != 0:
		if included["identity"] {
			k := add(ast.ConstraintIdentity)
			if seq, ok := x.Catalog.ByID(c.Sequence).(*catalog.Sequence); ok {
				k.Sequence = copiedOptions(seq)
			}
		}
	case c.Default != nil && included["defaults"]:
		add(ast.ConstraintDefault).Expr, err = x.StoredTree(t, c.Default)
	case c.Generated != nil && included["generated"]:
		k := add(ast.ConstraintGenerated)
		k.Virtual = c.Virtual
		k.Expr, err = x.StoredTree(t, c.Generated)
	}
	return def, err
}
