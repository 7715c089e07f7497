package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// reindexing has the options of REINDEX.
type reindexing struct {
	verbose, concurrently bool
	// named means that the statement names an index. Only then does CONCURRENTLY rebuild an invalid one.
	named bool
}

func reindexOptions(stmt *ast.Reindex) (how reindexing, err error) {
	for _, o := range stmt.Options {
		switch name := strings.ToLower(o.Name); name {
		case "verbose":
			how.verbose, err = optionBool(o)
		case "concurrently":
			how.concurrently, err = optionBool(o)
		case "tablespace":
			err = sqlstate.Unsupported("option %q of REINDEX", name)
		default:
			err = sqlstate.New(sqlstate.SyntaxError, "unrecognized REINDEX option %q", o.Name).At(int(o.Pos))
		}
		if err != nil {
			return how, err
		}
	}
	how.concurrently = how.concurrently || stmt.Concurrently
	return how, nil
}

// reindex rebuilds indexes from the rows of their tables under a schema lock. The old data are deleted after the commit. A
// primary index contains the rows themselves, so it cannot be rebuilt. Its rows are only read, which detects damaged ones.
func (x *statement) reindex(stmt *ast.Reindex) error {
	how, err := reindexOptions(stmt)
	if err != nil {
		return err
	}
	if how.concurrently && !x.s.ClaimTransaction() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "REINDEX CONCURRENTLY cannot run inside a transaction block")
	}
	switch stmt.Kind {
	case "INDEX":
		how.named = true
		return x.reindexOne(stmt, how)
	case "TABLE":
		rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(stmt.Name))
		if err != nil {
			if _, ix, _ := x.coll.ResolveIndex(x.ctx, bind.ObjectName(stmt.Name)); ix == nil {
				return unplaced(err)
			}
		}
		t, ok := rel.(*catalog.Table)
		if rel != nil && rel.DescKind() == catalog.KindVirtual && how.concurrently {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot reindex system catalogs concurrently")
		}
		if !ok {
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", stmt.Name.Name)
		}
		if err := x.requireOwner(t); err != nil {
			return err
		}
		if t.Partitioned() && !x.s.ClaimTransaction() {
			return reindexInBlock(stmt)
		}
		if len(t.Indexes) == 0 && t.HasRowID() {
			what := "to reindex"
			if how.concurrently {
				what = "that can be reindexed concurrently"
			}
			x.notice(sqlstate.SuccessfulCompletion, "table %q has no indexes %s", t.Name, what)
		}
		parts := x.coll.WithPartitions(t)
		if err := x.requireChildren(parts[1:]); err != nil {
			return err
		}
		for _, part := range parts {
			if err := x.rebuild(part.ID, how, func(*catalog.Index) bool { return true }); err != nil {
				return err
			}
		}
		return nil
	}
	return x.reindexMany(stmt, how)
}

// reindexOne executes REINDEX INDEX.
func (x *statement) reindexOne(stmt *ast.Reindex, how reindexing) error {
	name := bind.ObjectName(stmt.Name)
	t, ix, err := x.coll.ResolveIndex(x.ctx, name)
	if err != nil {
		return err
	}
	if ix == nil {
		if rel, err := x.coll.ResolveRelation(x.ctx, name); rel == nil {
			return unplaced(err)
		}
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", name.Name)
	}
	if err := x.requireIndexOwner(t, ix); err != nil {
		return err
	}
	switch {
	case t.Partitioned() && !x.s.ClaimTransaction():
		return reindexInBlock(stmt)
	case how.concurrently && ix.Constraint == catalog.ConstraintExclusion:
		return sqlstate.New(sqlstate.FeatureNotSupported, "concurrent index creation for exclusion constraints is not supported")
	}
	parts := x.coll.WithPartitions(t)
	if err := x.requireChildren(parts[1:]); err != nil {
		return err
	}
	wanted := []catalog.ID{ix.OID}
	for _, part := range parts {
		if err := x.rebuild(part.ID, how, func(ix *catalog.Index) bool {
			if slices.Contains(wanted, ix.Parent) {
				wanted = append(wanted, ix.OID)
			}
			return slices.Contains(wanted, ix.OID)
		}); err != nil {
			return err
		}
	}
	return nil
}

func reindexInBlock(stmt *ast.Reindex) error {
	return sqlstate.New(sqlstate.ActiveSQLTransaction, "REINDEX %s cannot run inside a transaction block", stmt.Kind)
}

// reindexMany reindexes each table of a schema or database in a separate transaction.
func (x *statement) reindexMany(stmt *ast.Reindex, how reindexing) error {
	if !x.s.Alone() {
		return reindexInBlock(stmt)
	}
	within := func(*catalog.Table) bool { return true }
	if stmt.Kind == "SCHEMA" {
		schema, err := x.coll.Schema(x.ctx, stmt.Name.Name)
		if err != nil {
			return err
		}
		if err := x.requireOwner(schema); err != nil {
			return err
		}
		within = func(t *catalog.Table) bool { return t.Schema == schema.ID }
	} else {
		db := x.coll.CurrentDatabase()
		if stmt.Name.Name != db.Name {
			return sqlstate.New(sqlstate.FeatureNotSupported, "can only reindex the currently open database")
		}
		if err := x.requireOwner(db); err != nil {
			return err
		}
	}
	if stmt.Kind == "SYSTEM" {
		return nil // system catalogs are computed and have no indexes
	}
	var tables []catalog.ID
	for d := range x.coll.All {
		if t, ok := d.(*catalog.Table); ok && t.Database == x.coll.CurrentDatabase().ID && within(t) {
			tables = append(tables, t.ID)
		}
	}
	for _, id := range tables {
		all := func(*catalog.Index) bool { return true }
		var err error
		if how.concurrently {
			err = x.rebuildOnline(id, how, all)
		} else {
			err = x.e.transact(x.ctx, x.s, func(y *statement) error {
				y.authorized = true // the owner of the schema or database may reindex all tables in it
				return y.rebuild(id, how, all)
			})
		}
		if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable { // dropped in the meantime
			return err
		}
	}
	return nil
}

// rebuild rebuilds those indexes of a table for which include returns true.
func (x *statement) rebuild(id catalog.ID, how reindexing, include func(*catalog.Index) bool) error {
	if how.concurrently {
		return x.rebuildOnline(id, how, include)
	}
	t, err := x.mutableTable(id)
	if err != nil {
		return err
	}
	var anew []*catalog.Index
	for i := range t.Indexes {
		if ix := &t.Indexes[i]; include(ix) && !ix.State.Changing() {
			id, err := x.newID()
			if err != nil {
				return err
			}
			ix.ID, ix.State = uint32(id), catalog.IndexPublic
			x.setFormat(ix)
			anew = append(anew, ix)
		}
	}
	if len(anew) == 0 {
		return backfill.Scan(x.ctx, x.coll.Txn(), t, func(types.Row) error { return nil })
	}
	if err := backfill.Build(x.ctx, x.rows(), t, anew...); err != nil {
		return err
	}
	for _, ix := range anew {
		x.reindexed(ix.Name, how)
	}
	return x.coll.Put(x.ctx, t)
}

func (x *statement) reindexed(index string, how reindexing) {
	if how.verbose {
		x.tell("INFO", sqlstate.New(sqlstate.SuccessfulCompletion, "index \"%s\" was reindexed", index))
	}
}

// rebuildOnline rebuilds indexes one by one while others read and write the table. Each index gets a copy with the suffix
// "_ccnew", which is built like a new index. Then the index takes over the data of the copy under a short schema lock. If the
// process stops in between, the copy remains and can be dropped.
func (x *statement) rebuildOnline(id catalog.ID, how reindexing, include func(*catalog.Index) bool) error {
	t := x.coll.Table(id)
	if t == nil {
		return errNoTable(id)
	}
	for i := range t.Indexes {
		ix := &t.Indexes[i]
		name := x.coll.SchemaName(t.Schema) + "." + ix.Name
		switch {
		case !include(ix) || t.Partitioned():
			continue
		case ix.Constraint == catalog.ConstraintExclusion:
			x.warning(sqlstate.FeatureNotSupported, "cannot reindex exclusion constraint index \"%s\" concurrently, skipping", name)
			continue
		case ix.State.Changing() || ix.State == catalog.IndexInvalid && !how.named:
			x.warning(sqlstate.FeatureNotSupported, "cannot reindex invalid index \"%s\" concurrently, skipping", name)
			continue
		}
		var copied catalog.ID
		err := x.begin(func(y *statement) (*job.Job, error) {
			t, err := y.lockTable(id)
			if err != nil {
				return nil, err
			}
			old := t.IndexByOID(ix.OID)
			if old == nil {
				return nil, errIndexGone()
			}
			if err := y.checkRoutines(t, old); err != nil {
				return nil, err
			}
			c := *old
			if c.OID, err = y.newID(); err != nil {
				return nil, err
			}
			if c.Name, err = y.chooseName(t.Schema, old.Name, "", "ccnew", nil); err != nil {
				return nil, err
			}
			copied, c.ID = c.OID, uint32(c.OID)
			c.Constraint, c.ConstraintOID, c.Deferrable, c.Deferred, c.Parent, c.Comment = 0, 0, false, false, 0, ""
			c.Clustered, c.ReplicaIdentity = false, false
			y.setFormat(&c)
			t.Indexes = append(t.Indexes, c)
			return y.attach(t, 0)
		})
		if err == errNeedsSession {
			err = x.e.transact(x.ctx, x.s, func(y *statement) error {
				y.authorized = true
				return y.rebuild(id, reindexing{}, func(other *catalog.Index) bool { return other.OID == ix.OID })
			})
		} else if err == nil {
			err = x.e.transact(x.ctx, x.s, func(y *statement) error {
				t, err := y.mutableTable(id)
				if err != nil {
					return err
				}
				old, c := t.IndexByOID(ix.OID), t.IndexByOID(copied)
				if old == nil || c == nil {
					return errIndexGone()
				}
				old.ID, old.Columns, old.Positions, old.State = c.ID, c.Columns, c.Positions, catalog.IndexPublic
				t.Indexes = slices.DeleteFunc(t.Indexes, func(i catalog.Index) bool { return i.OID == copied })
				return y.coll.Put(y.ctx, t)
			})
		}
		if err != nil {
			return err
		}
		x.reindexed(name, how)
	}
	return nil
}

// checkRoutines returns errNeedsSession if an index calls user-defined functions.
func (x *statement) checkRoutines(t *catalog.Table, ix *catalog.Index) error {
	exprs := []*catalog.Expr{ix.Predicate}
	for _, c := range ix.Columns {
		exprs = append(exprs, c.Expr)
	}
	for _, e := range exprs {
		if e != nil {
			if _, err := x.bindStored(t, "index expressions", e.SQL); err != nil {
				return err
			}
		}
	}
	if x.callsRoutines {
		return errNeedsSession
	}
	return nil
}
