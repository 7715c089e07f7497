package maintain

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/table"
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
			how.verbose, err = change.OptionBool(o)
		case "concurrently":
			how.concurrently, err = change.OptionBool(o)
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

// Reindex rebuilds indexes from the rows of their tables under a schema lock. The old data are deleted after the commit. A
// primary index contains the rows themselves, so it cannot be rebuilt. Its rows are only read, which detects damaged ones.
func Reindex(x *change.Txn, stmt *ast.Reindex) error {
	how, err := reindexOptions(stmt)
	if err != nil {
		return err
	}
	if how.concurrently && !x.Session.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "REINDEX CONCURRENTLY cannot run inside a transaction block")
	}
	switch stmt.Kind {
	case "INDEX":
		how.named = true
		return reindexOne(x, stmt, how)
	case "TABLE":
		rel, err := x.Catalog.ResolveRelation(x.Ctx, bind.ObjectName(stmt.Name))
		if err != nil {
			if _, ix, _ := x.Catalog.ResolveIndex(x.Ctx, bind.ObjectName(stmt.Name)); ix == nil {
				return change.WithoutPosition(err)
			}
		}
		t, ok := rel.(*catalog.Table)
		if rel != nil && rel.DescKind() == catalog.KindVirtual && how.concurrently {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot reindex system catalogs concurrently")
		}
		if rel != nil && rel.DescKind() == catalog.KindVirtual && rel.RelKind() == 'r' {
			return x.Require(rel, catalog.PrivMaintain) // system catalogs are computed, and have no indexes
		}
		if !ok {
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", stmt.Name.Name)
		}
		if err := x.Require(t, catalog.PrivMaintain); err != nil {
			return err
		}
		if t.Partitioned() && !x.Session.RunAlone() {
			return reindexInBlock(stmt)
		}
		if len(t.Indexes) == 0 && t.HasRowID() {
			what := "to reindex"
			if how.concurrently && !t.Temporary() {
				what = "that can be reindexed concurrently"
			}
			x.Notice(sqlstate.SuccessfulCompletion, "table %q has no indexes %s", t.Name, what)
		}
		parts := x.Catalog.WithPartitions(t)
		if err := requirePartitions(x, t, parts[1:]); err != nil {
			return err
		}
		for _, part := range parts {
			if err := rebuild(x, part.ID, how, func(*catalog.Index) bool { return true }); err != nil && !(part.ID != t.ID && change.WasDropped(x.Catalog, part.ID, err)) {
				return err
			}
		}
		return nil
	}
	return reindexMany(x, stmt, how)
}

// reindexOne executes REINDEX INDEX.
func reindexOne(x *change.Txn, stmt *ast.Reindex, how reindexing) error {
	name := bind.ObjectName(stmt.Name)
	t, ix, err := x.Catalog.ResolveIndex(x.Ctx, name)
	if err != nil {
		return err
	}
	if ix == nil {
		if rel, err := x.Catalog.ResolveRelation(x.Ctx, name); rel == nil {
			return change.WithoutPosition(err)
		}
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", name.Name)
	}
	if x.Require(t, catalog.PrivMaintain) != nil {
		return change.Denied("permission denied for index %s", ix.Name)
	}
	switch {
	case t.Partitioned() && !x.Session.RunAlone():
		return reindexInBlock(stmt)
	case how.concurrently && ix.Excludes():
		return sqlstate.New(sqlstate.FeatureNotSupported, "concurrent index creation for exclusion constraints is not supported")
	}
	parts := x.Catalog.WithPartitions(t)
	if err := requirePartitions(x, t, parts[1:]); err != nil {
		return err
	}
	wanted := []catalog.ID{ix.OID}
	for _, part := range parts {
		if err := rebuild(x, part.ID, how, func(ix *catalog.Index) bool {
			if slices.Contains(wanted, ix.Parent) {
				wanted = append(wanted, ix.OID)
			}
			return slices.Contains(wanted, ix.OID)
		}); err != nil && !(part.ID != t.ID && change.WasDropped(x.Catalog, part.ID, err)) {
			return err
		}
	}
	return nil
}

// requirePartitions returns an error if REINDEX must not recurse to partitions. MAINTAIN on the named table covers the partitions
// that its owner owns.
func requirePartitions(x *change.Txn, named *catalog.Table, parts []*catalog.Table) error {
	right := func(d catalog.Descriptor) error {
		if x.Catalog.Rights().Owns(named.OwnerID(), d.Head()) {
			return nil
		}
		return x.Require(d, catalog.PrivMaintain)
	}
	for _, t := range parts {
		if err := x.RequireChild(t, right); err != nil {
			return err
		}
	}
	return nil
}

// requireMaintainer returns an error if the role may not reindex all tables of a schema or database.
func requireMaintainer(x *change.Txn, d catalog.Descriptor) error {
	if x.Catalog.Rights().HasRightsOf(x.Session.UserID(), catalog.RoleMaintain) {
		x.MarkAuthorized()
		return nil
	}
	return x.RequireOwner(d)
}

func reindexInBlock(stmt *ast.Reindex) error {
	return sqlstate.New(sqlstate.ActiveSQLTransaction, "REINDEX %s cannot run inside a transaction block", stmt.Kind)
}

// reindexMany reindexes each table of a schema or database in a separate transaction.
func reindexMany(x *change.Txn, stmt *ast.Reindex, how reindexing) error {
	if !x.Session.Alone() {
		return reindexInBlock(stmt)
	}
	if stmt.Kind == "SYSTEM" && how.concurrently {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot reindex system catalogs concurrently")
	}
	within := func(*catalog.Table) bool { return true }
	if stmt.Kind == "SCHEMA" {
		schema, err := x.Catalog.Schema(x.Ctx, stmt.Name.Name)
		if err != nil {
			return err
		}
		if err := requireMaintainer(x, schema); err != nil {
			return err
		}
		within = func(t *catalog.Table) bool { return t.Schema == schema.ID }
	} else {
		db := x.Catalog.CurrentDatabase()
		if stmt.Name.Name != "" && stmt.Name.Name != db.Name {
			return sqlstate.New(sqlstate.FeatureNotSupported, "can only reindex the currently open database")
		}
		if err := requireMaintainer(x, db); err != nil {
			return err
		}
	}
	if stmt.Kind == "SYSTEM" {
		return nil // system catalogs are computed and have no indexes
	}
	var tables []catalog.ID
	for t := range catalog.Referring[*catalog.Table](x.Catalog, x.Catalog.Path.Database) {
		if t.Database == x.Catalog.CurrentDatabase().ID && within(t) && !x.Catalog.OtherTemp(t) {
			tables = append(tables, t.ID)
		}
	}
	for _, id := range tables {
		all := func(*catalog.Index) bool { return true }
		var err error
		if t := x.Catalog.Table(id); how.concurrently || t != nil && !t.InRanges() { // the store of a session has one writer
			err = rebuild(x, id, how, all)
		} else {
			err = x.InSeparateTxn(change.Mode{}, func(y *change.Txn) error {
				y.MarkAuthorized() // the right on the schema or database covers all tables in it
				return rebuild(y, id, how, all)
			})
		}
		if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable { // dropped in the meantime
			return err
		}
	}
	return nil
}

// rebuild rebuilds those indexes of a table for which include returns true.
func rebuild(x *change.Txn, id catalog.ID, how reindexing, include func(*catalog.Index) bool) error {
	run := rebuildLocked
	if t := x.Catalog.Table(id); how.concurrently && (t == nil || !t.Temporary()) {
		run = rebuildOnline
	} else {
		how.concurrently = false
	}
	return x.Session.With(change.MaintenanceSettings, func() error { return run(x, id, how, include) })
}

// rebuildLocked rebuilds indexes under a schema lock.
func rebuildLocked(x *change.Txn, id catalog.ID, how reindexing, include func(*catalog.Index) bool) error {
	// Readers must wait only if an index gets new entries. PostgreSQL's readers wait for the lock on this index.
	mutable := func(t *catalog.Table) (*catalog.Table, error) {
		if t != nil && !slices.ContainsFunc(t.Indexes, func(ix catalog.Index) bool { return include(&ix) }) {
			return x.AtLevel(change.ShareLock).MutableTable(id)
		}
		return x.MutableTable(id)
	}
	t, err := mutable(x.Catalog.Table(id))
	if err == nil {
		t, err = mutable(t) // the table may have got an index during the wait
	}
	if err != nil {
		return err
	}
	var anew []*catalog.Index
	for i := range t.Indexes {
		if ix := &t.Indexes[i]; include(ix) && !ix.State.Changing() {
			id, err := x.NewID()
			if err != nil {
				return err
			}
			ix.ID, ix.State = uint32(id), catalog.IndexPublic
			index.SetFormat(x, t, ix)
			anew = append(anew, ix)
		}
	}
	if len(anew) == 0 {
		return backfill.Scan(x.Ctx, x.Catalog.Txn(), t, backfill.AllColumns, func(types.Row) error { return nil })
	}
	if err := backfill.Build(x.Ctx, x.Rows(), t, anew...); err != nil {
		return err
	}
	for _, ix := range anew {
		reindexed(x, ix.Name, how)
	}
	return x.Catalog.Put(x.Ctx, t)
}

func reindexed(x *change.Txn, index string, how reindexing) {
	if how.verbose {
		x.Tell("INFO", sqlstate.New(sqlstate.SuccessfulCompletion, "index \"%s\" was reindexed", index))
	}
}

// rebuildOnline rebuilds indexes one by one while others read and write the table. Each index gets a copy with the suffix
// "_ccnew", which is built like a new index. Then the index takes over the data of the copy under a short schema lock. If the
// process stops in between, the copy remains and can be dropped.
func rebuildOnline(x *change.Txn, id catalog.ID, how reindexing, include func(*catalog.Index) bool) error {
	if _, err := x.Node.AwaitMaintenance(x.Ctx, x.Catalog, id, false); err != nil {
		return err
	}
	// A primary key is not rebuilt. The statement still ends only after the present users, as in PostgreSQL.
	if t := x.Catalog.Table(id); t != nil && !t.HasRowID() && !t.Partitioned() && include(&t.Primary) {
		if err := x.AwaitUsers(id); err != nil {
			return err
		}
	}
	t := x.Catalog.Table(id)
	if t == nil {
		return change.ErrNoTable(id)
	}
	for i := range t.Indexes {
		ix := &t.Indexes[i]
		name := x.Catalog.SchemaName(t.Schema) + "." + ix.Name
		switch {
		case !include(ix) || t.Partitioned():
			continue
		case ix.Excludes():
			x.Warning(sqlstate.FeatureNotSupported, "cannot reindex exclusion constraint index \"%s\" concurrently, skipping", name)
			continue
		case ix.State.Changing() || ix.State == catalog.IndexInvalid && !how.named:
			x.Warning(sqlstate.ObjectNotInPrereqState, "skipping reindex of invalid index \"%s\"", name)
			continue
		}
		var copied catalog.ID
		err := table.Begin(x, func(y *change.Txn) (*job.Job, error) {
			t, err := y.LockTable(id)
			if err != nil {
				return nil, err
			}
			old := t.IndexByOID(ix.OID)
			if old == nil {
				return nil, table.ErrIndexGone()
			}
			if err := checkRoutines(y, t, old); err != nil {
				return nil, err
			}
			c := *old
			if c.OID, err = y.NewID(); err != nil {
				return nil, err
			}
			if c.Name, err = y.ChooseName(t.Schema, old.Name, "", "ccnew", nil); err != nil {
				return nil, err
			}
			copied, c.ID = c.OID, uint32(c.OID)
			c.Constraint, c.ConstraintOID, c.Deferrable, c.Deferred, c.Parent, c.Comment = 0, 0, false, false, 0, ""
			c.Clustered, c.ReplicaIdentity = false, false
			index.SetFormat(y, t, &c)
			t.Indexes = append(t.Indexes, c)
			return table.Attach(y, t, 0)
		})
		if err == change.ErrNeedsSession {
			err = x.InSeparateTxn(change.Mode{}, func(y *change.Txn) error {
				y.MarkAuthorized()
				return rebuild(y, id, reindexing{}, func(other *catalog.Index) bool { return other.OID == ix.OID })
			})
		} else if err == nil {
			err = x.InSeparateTxn(change.Mode{}, func(y *change.Txn) error {
				t, err := y.MutableTable(id)
				if err != nil {
					return err
				}
				old, c := t.IndexByOID(ix.OID), t.IndexByOID(copied)
				if old == nil || c == nil {
					return table.ErrIndexGone()
				}
				old.ID, old.Columns, old.Positions, old.State = c.ID, c.Columns, c.Positions, catalog.IndexPublic
				table.RemovePart(t, change.IndexPart, copied)
				return y.Catalog.Put(y.Ctx, t)
			})
		}
		if err != nil {
			return err
		}
		reindexed(x, name, how)
	}
	return nil
}

// checkRoutines returns ErrNeedsSession if an index calls user-defined functions. The mode must have NoRoutines.
func checkRoutines(x *change.Txn, t *catalog.Table, ix *catalog.Index) error {
	exprs := []*catalog.Expr{ix.Predicate}
	for _, c := range ix.Columns {
		exprs = append(exprs, c.Expr)
	}
	for _, e := range exprs {
		if e != nil {
			if _, err := x.BindStored(t, "index expressions", e.SQL); err != nil {
				return err
			}
		}
	}
	return nil
}
