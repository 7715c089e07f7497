package schemachange

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func (x *statement) createIndex(stmt *ast.CreateIndex) error {
	if err := x.checkMethod(stmt); err != nil {
		return err
	}
	if stmt.Concurrently && !x.s.ClaimTransaction() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE INDEX CONCURRENTLY cannot run inside a transaction block")
	}
	if !stmt.Concurrently && !x.mayCommitInSteps() {
		return x.createIndexLocked(stmt)
	}
	rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(stmt.Table))
	if err != nil {
		return unplaced(err)
	}
	t, ok := rel.(*catalog.Table)
	if !ok {
		return noIndexOn(rel)
	}
	if err := x.requireOwner(t); err != nil {
		return err
	}
	if err := x.requireCreateIn(t.Schema); err != nil {
		return err
	}
	if t.Partitioned() {
		if stmt.Concurrently {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot create index on partitioned table %q concurrently", t.Name)
		}
		return x.createPartitionedIndex(t, stmt)
	}
	if x.watched {
		return x.createIndexLocked(stmt)
	}
	done, err := x.quickly(t, func(y *statement) error { return y.createIndexLocked(stmt) })
	if !done && err == nil && !stmt.Concurrently {
		done, err = x.createIndexOptimistically(stmt)
	}
	if !done && err == nil {
		err = x.createIndexOnline(stmt)
	}
	if err != nil && stmt.Concurrently && t.Persistence != 't' {
		x.leaveInvalid(stmt, err)
	}
	return err
}

// leaveInvalid creates an invalid index if the rows of the table have made CREATE INDEX CONCURRENTLY fail. As in PostgreSQL, the
// user can correct the rows and run REINDEX. Nobody maintains an invalid index, so no schema lock is needed.
func (x *statement) leaveInvalid(stmt *ast.CreateIndex, cause error) {
	if code := string(sqlstate.CodeOf(cause)); !strings.HasPrefix(code, "22") && !strings.HasPrefix(code, "23") && !strings.HasPrefix(code, "P0") {
		return // the classes of data exceptions, violated constraints and errors of PL/pgSQL
	}
	// The client gets cause in any case. If the definition of the index is at fault, this transaction fails too and leaves nothing.
	_ = x.e.transact(x.ctx, x.s, func(y *statement) error {
		y.unlocked = true
		t, ix, err := y.defineIndex(stmt)
		if t == nil || err != nil {
			return err
		}
		ix.State = catalog.IndexInvalid
		t.Indexes = append(t.Indexes, *ix)
		return y.coll.Put(y.ctx, t)
	})
}

// createIndexLocked builds the index under a schema lock.
func (x *statement) createIndexLocked(stmt *ast.CreateIndex) error {
	t, err := x.indexTable(stmt)
	if t == nil || err != nil {
		return err
	}
	before := t.Clone().(*catalog.Table)
	ix, err := x.newIndex(t, stmt)
	if err != nil {
		return err
	}
	t.Indexes = append(t.Indexes, *ix)
	if err := backfill.Build(x.ctx, x.rows(), t, &t.Indexes[len(t.Indexes)-1]); err != nil {
		return err
	}
	if err := x.coll.Put(x.ctx, t); err != nil || stmt.Only {
		return err
	}
	return x.passDown(before, x.requireOwner)
}

// defineIndex returns the result of indexTable, and the new index. It does not add the index to the table.
func (x *statement) defineIndex(stmt *ast.CreateIndex) (*catalog.Table, *catalog.Index, error) {
	t, err := x.indexTable(stmt)
	if t == nil || err != nil {
		return nil, nil, err
	}
	ix, err := x.newIndex(t, stmt)
	return t, ix, err
}

// indexTable returns the table to index, for modification. It returns nil if the index exists and the statement has IF NOT
// EXISTS.
func (x *statement) indexTable(stmt *ast.CreateIndex) (*catalog.Table, error) {
	rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(stmt.Table))
	if err != nil {
		return nil, unplaced(err)
	}
	old, ok := rel.(*catalog.Table)
	if !ok {
		return nil, noIndexOn(rel)
	}
	if err := x.requireOwner(old); err != nil {
		return nil, err
	}
	if err := x.requireCreateIn(old.Schema); err != nil {
		return nil, err
	}
	if stmt.Name != "" {
		if ok, err := x.claimName(old.Schema, stmt.Name, stmt.IfNotExists); !ok {
			return nil, err
		}
	}
	return x.mutableTable(old.ID)
}

func noIndexOn(rel catalog.Relation) error {
	return sqlstate.New(sqlstate.WrongObjectType, "cannot create index on relation %q", rel.Head().Name).
		WithDetail("This operation is not supported for %ss.", rel.DescKind())
}

// distinctLabel appends word to the parts of an index's name. It adds a number if the word is already present.
func distinctLabel(label []string, word string) []string {
	name := word
	for i := 1; slices.Contains(label, name); i++ {
		name = word + strconv.Itoa(i)
	}
	return append(label, name)
}

// labelOf returns the part of an index's generated name that stands for an expression.
func labelOf(e ast.Expr) string {
	if name := bind.OutputName(e); name != "?column?" {
		return name
	}
	return "expr"
}

// plainColumn returns el as a plain column if its expression is a column. A COLLATE clause of the expression becomes that of the
// index.
func plainColumn(el *ast.IndexElem) *ast.IndexElem {
	plain := *el
	for {
		c, ok := plain.Expr.(*ast.Collate)
		if !ok {
			break
		}
		if plain.Expr = c.X; plain.Collation.IsZero() {
			plain.Collation = c.Collation
		}
	}
	if ref, ok := plain.Expr.(*ast.ColumnRef); ok && len(ref.Parts) == 1 {
		plain.Column, plain.Expr = ref.Parts[0], nil
	}
	return &plain
}

// newIndex returns the descriptor of a new index of t.
func (x *statement) newIndex(t *catalog.Table, stmt *ast.CreateIndex) (*catalog.Index, error) {
	ix := &catalog.Index{Name: stmt.Name, Unique: stmt.Unique, NullsNotDistinct: stmt.NullsNotDistinct, Options: params(stmt.With)}
	if stmt.Method != methodBtree {
		ix.Method = stmt.Method
	}
	if err := checkTablespace(stmt.Space); err != nil {
		return nil, err
	}
	var label []string
	for _, el := range stmt.Elems {
		c := catalog.IndexColumn{Desc: el.Direction == ast.SortDesc, OpClass: el.OpClass.Name}
		c.NullsFirst = el.Nulls == ast.NullsFirst || el.Nulls == ast.NullsDefault && c.Desc
		el = plainColumn(el)
		if el.Column != "" {
			if catalog.SystemColumn(el.Column) != nil {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "index creation on system columns is not supported")
			}
			col, _, ok := t.ColumnByName(el.Column)
			if !ok || col.Hidden {
				return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", el.Column)
			}
			c.Num, c.Type = col.Num, col.Type
			label = distinctLabel(label, col.Name)
		} else {
			label = distinctLabel(label, labelOf(el.Expr))
			if err := x.indexExpression(t, &c, el.Expr); err != nil {
				return nil, err
			}
			if c.Type.OID == types.OIDRecord {
				return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type record", label[len(label)-1])
			}
		}
		collation, err := bind.Collation(x.ctx, x.coll, el.Collation, c.Source(t))
		if err != nil {
			return nil, unplaced(err)
		}
		c.Collation = collation
		if err := x.indexWeights(t, &c); err != nil {
			return nil, err
		}
		if err := x.refuseUserClass(ix.Method, el.OpClass); err != nil {
			return nil, err
		}
		if err := x.setOpClass(ix.Method, &c); err != nil {
			return nil, err
		}
		if err := x.setClassOptions(ix.Method, &c, el); err != nil {
			return nil, err
		}
		if err := checkOrdering(ix.Method, el); err != nil {
			return nil, err
		}
		ix.Columns = append(ix.Columns, c)
	}
	x.chooseLayout(ix)
	x.setFormat(ix)
	for _, el := range stmt.Include {
		col, _, ok := t.ColumnByName(el.Column)
		switch {
		case el.Column == "":
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "expressions are not supported in included columns")
		case !ok || col.Hidden:
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", el.Column)
		}
		ix.Include = append(ix.Include, col.Num)
		label = distinctLabel(label, col.Name)
	}
	if stmt.Where != nil {
		bound, err := x.bindOver(t, "index predicates", stmt.Where)
		if err != nil {
			return nil, err
		}
		p, err := expr.ToBool(x.s.EvalContext().Settings, bound[0], "WHERE")
		if err != nil {
			return nil, err
		}
		if expr.VolatilityOf(p) != expr.Immutable {
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in index predicate must be marked IMMUTABLE")
		}
		stored, uses, err := x.analyze(t, stmt.Where, types.Bool)
		if err != nil {
			return nil, err
		}
		ix.Predicate = x.rowExpr(t, p, stored, uses)
	}
	if err := coversPartitionKey(t, ix); err != nil {
		return nil, err
	}
	var err error
	if ix.Name == "" {
		ix.Name, err = x.chooseName(t.Schema, t.Name, strings.Join(label, "_"), "idx", nil)
		if err != nil {
			return nil, err
		}
	}
	if ix.OID, err = x.newID(); err != nil {
		return nil, err
	}
	ix.ID = uint32(ix.OID)
	return ix, nil
}

// isCallable reports whether an ID belongs to a user-defined function or operator. The binder may inline their calls.
func (x *statement) isCallable(id catalog.ID) bool {
	switch x.coll.ByID(id).(type) {
	case *catalog.Function, *catalog.Operator:
		return true
	}
	return false
}

// indexExpression makes c a column of an index over an expression.
func (x *statement) indexExpression(t *catalog.Table, c *catalog.IndexColumn, e ast.Expr) error {
	bound, err := x.bindOver(t, "index expressions", e)
	if err != nil {
		return err
	}
	if expr.VolatilityOf(bound[0]) != expr.Immutable {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "functions in index expression must be marked IMMUTABLE")
	}
	known := expr.ToKnown(x.s.EvalContext().Settings, bound[0])
	c.Type, c.Expr = known.Type(), nil
	stored, uses, err := x.analyze(t, e, nil)
	if err != nil {
		return err
	}
	if ref, ok := known.(*expr.ColumnRef); ok && !slices.ContainsFunc(uses, x.isCallable) { // such as date(d), if d is a date
		c.Num = t.Columns[ref.Ordinal].Num
		return nil
	}
	c.Expr = x.rowExpr(t, known, stored, uses)
	return nil
}
