package change

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A temporary table is in a schema that belongs to one session. The session searches this schema first, and drops it when it
// ends. Most temporary objects are private, and vanish with the process (sql/catalog/temporary.go). A schema that becomes shared
// gets a job (package job). If the process stops before the session drops this schema, the job lets another process do it.

// IsTemp reports whether a statement creates a temporary object.
func IsTemp(p ast.Persistence, n ast.ObjectName) bool {
	return p == ast.Temporary || n.Schema == "pg_temp"
}

// SchemaFor returns the schema for a new object, which may be temporary.
func (x *Txn) SchemaFor(p ast.Persistence, n ast.ObjectName) (*catalog.Schema, error) {
	if p == ast.Temporary {
		return x.tempSchema(n)
	}
	sc, err := x.TargetSchema(n)
	if err == nil && p == ast.Unlogged && sc.Temporary() {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "only temporary relations may be created in temporary schemas").At(int(n.Pos))
	}
	return sc, err
}

// tempSchema returns the session's schema for temporary objects. It creates the schema if necessary.
func (x *Txn) tempSchema(n ast.ObjectName) (*catalog.Schema, error) {
	if x.Session.Restricted() {
		return nil, Denied("cannot create temporary table within security-restricted operation")
	}
	own, _ := x.Catalog.ByID(x.Catalog.Path.TempSchema).(*catalog.Schema)
	if n.Schema != "" && n.Schema != "pg_temp" && (own == nil || n.Schema != own.Name) {
		other, err := x.Catalog.Schema(x.Ctx, n.Schema)
		if e, ok := err.(*sqlstate.Error); ok {
			return nil, e.At(int(n.Pos))
		} else if err != nil {
			return nil, err
		}
		if err := x.Require(other, catalog.PrivCreate); err != nil {
			return nil, err
		}
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "cannot create temporary relation in non-temporary schema").At(int(n.Pos))
	}
	x.Catalog.Temps().UseTempIDs()
	if own != nil {
		return own, nil
	}
	if db := x.Catalog.CurrentDatabase(); db != nil && !x.Holds(db, catalog.PrivTemporary) {
		return nil, Denied("permission denied to create temporary tables in database %q", db.Name)
	}
	id := &x.Catalog.Path.TempSchema // it stays the same if the schema has been dropped
	if *id == 0 {
		if err := x.NewIDs(id); err != nil {
			*id = 0
			return nil, err
		}
	}
	sc := &catalog.Schema{ID: *id, Name: catalog.TempSchemaPrefix + strconv.Itoa(int(*id)),
		Database: x.Catalog.Path.Database, Owner: catalog.RoleRoot}
	return sc, x.Catalog.Put(x.Ctx, sc)
}

// shareTemp calls catalog.Temps.ShareLinked, and adds the job if the schema becomes shared.
func (e *Node) shareTemp(ctx context.Context, coll *catalog.Collection) error {
	schema := coll.Path.TempSchema
	private := coll.Temps().IsPrivate(schema)
	if err := coll.Temps().ShareLinked(ctx); err != nil || private == coll.Temps().IsPrivate(schema) {
		return err
	}
	j, err := e.Queue.New(ctx, job.Temp)
	if err != nil {
		return err
	}
	j.Object = schema
	e.tempsMu.Lock()
	e.temps[schema] = cmp.Or(e.temps[schema], j) // an earlier transaction may have failed
	kept := e.temps[schema]
	e.tempsMu.Unlock()
	if kept != j {
		e.Queue.Release(j)
	}
	return job.Put(ctx, coll.Txn(), kept)
}

// MayMove returns an error if an object would be moved into or out of a temporary schema.
func (x *Txn) MayMove(from catalog.ID, to *catalog.Schema) error {
	if to.Temporary() || x.Catalog.IsTemporary(from) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot move objects into or out of temporary schemas")
	}
	return nil
}

// DiscardTemp drops the temporary objects of a session in its transaction. As in PostgreSQL, the schema stays.
func (e *Node) DiscardTemp(ctx context.Context, coll *catalog.Collection) error {
	var objects []catalog.Descriptor
	hasParts := false // such as the statistics objects of permanent tables
	for d := range catalog.Referring[catalog.Descriptor](coll, coll.Path.TempSchema) {
		if h := d.Head(); h.Schema != coll.Path.TempSchema {
			hasParts = hasParts || h.ID != coll.Path.TempSchema
		} else if h.OwnedBy.Table == 0 {
			objects = append(objects, d)
		}
	}
	schema := coll.ByID(coll.Path.TempSchema)
	if schema == nil || len(objects) == 0 && !hasParts {
		return nil
	}
	if !hasParts { // a search from the schema would need a round trip
		return e.silentTxn(ctx, coll).DropWithDependents(objects...)
	}
	d := e.silentTxn(ctx, coll).NewDropper()
	d.Target(schema)
	if err := d.FindDependents(); err != nil {
		return err
	}
	d.Parts = slices.DeleteFunc(d.Parts, func(p Part) bool { return p.Obj.Head().ID == schema.Head().ID })
	return d.Remove()
}

// DropTemp drops the temporary schema of a session that has ended, with its objects. schema is 0 if there is none.
func (e *Node) DropTemp(ctx context.Context, schema catalog.ID) error {
	if schema == 0 {
		return nil
	}
	if err := e.Config.Source.PublishPrivate(catalog.DropPrivate(e.Config.Source.Snapshot(), schema)); err != nil {
		return err
	}
	e.tempsMu.Lock()
	j := e.temps[schema]
	delete(e.temps, schema)
	e.tempsMu.Unlock()
	if j == nil {
		return nil
	}
	defer e.Queue.Release(j) // if DropTemp fails, the next sweep runs the job
	err := e.DropTempSchema(ctx, j)
	if errors.Is(err, job.ErrTaken) {
		err = nil
	}
	return err
}

// DropTempSchema runs a job of kind job.Temp.
func (e *Node) DropTempSchema(ctx context.Context, j *job.Job) error {
	return e.Transact(ctx, nil, func(x *Txn) error {
		x.Session = e.work(ctx, 0).Session
		if err := job.Lock(x.Ctx, x.Catalog.Txn(), j); err != nil {
			return err
		}
		if err := x.Catalog.Txn().Delete(x.Ctx, j.Key()); err != nil {
			return err
		}
		sc, err := x.Catalog.Mutable(x.Ctx, j.Object)
		if sc == nil || err != nil {
			return err
		}
		x.Catalog.Path.Database = sc.Head().Database
		return x.DropWithDependents(sc)
	})
}

// dropAtCommit drops the tables that the transaction has created with ON COMMIT DROP.
func (e *Node) dropAtCommit(ctx context.Context, coll *catalog.Collection) error {
	var dropped []catalog.Descriptor
	for _, is := range coll.EachChange {
		if t, ok := is.(*catalog.Table); ok && t.OnCommit == catalog.OnCommitDrop {
			dropped = append(dropped, t)
		}
	}
	if len(dropped) == 0 {
		return nil
	}
	return e.silentTxn(ctx, coll).DropWithDependents(dropped...)
}

// silentTxn returns a Txn without a client.
func (e *Node) silentTxn(ctx context.Context, coll *catalog.Collection) *Txn {
	return e.NewTxn(ctx, e.NewWorker(ctx, catalog.Unrecorded(coll)).Session(), coll)
}

// DropWithDependents drops objects as DROP ... CASCADE does. It checks no privileges.
func (x *Txn) DropWithDependents(targets ...catalog.Descriptor) error {
	d := x.NewDropper()
	for _, t := range targets {
		d.Target(t)
	}
	if err := d.FindDependents(); err != nil {
		return err
	}
	return d.Run(true, "")
}

// checkEmptiedAtCommit returns an error if ON COMMIT DELETE ROWS would remove referenced rows, but not those that reference them.
func checkEmptiedAtCommit(coll *catalog.Collection) error {
	var references [][2]catalog.ID // from, to
	for _, is := range coll.EachChange {
		for t, _ := is.(*catalog.Table); t != nil && t.Temporary(); t = coll.Table(t.Parent) {
			for _, fk := range t.ForeignKeys {
				references = append(references, [2]catalog.ID{t.ID, fk.RefTable})
			}
			for _, in := range t.Inbound {
				references = append(references, [2]catalog.ID{in.Table, t.ID})
			}
		}
	}
	findLeaf := func(id catalog.ID, emptied bool) *catalog.Table {
		if root := coll.Table(id); root != nil {
			for _, t := range coll.WithPartitions(root) {
				if !t.Partitioned() && (t.OnCommit == catalog.OnCommitDelete) == emptied {
					return t
				}
			}
		}
		return nil
	}
	for _, r := range references {
		if from, to := findLeaf(r[0], false), findLeaf(r[1], true); from != nil && to != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "unsupported ON COMMIT and foreign key combination").
				WithDetail("Table %q references %q, but they do not have the same ON COMMIT setting.", from.Name, to.Name)
		}
	}
	return nil
}

var onCommits = map[ast.OnCommit]byte{ast.OnCommitDrop: catalog.OnCommitDrop, ast.OnCommitDeleteRows: catalog.OnCommitDelete}

// MakeTemp sets the persistence and the ON COMMIT action of a new table.
func MakeTemp(t *catalog.Table, temp bool, onCommit ast.OnCommit) error {
	if !temp {
		if onCommit != ast.OnCommitNone {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "ON COMMIT can only be used on temporary tables")
		}
		return nil
	}
	t.Persistence, t.OnCommit = 't', onCommits[onCommit]
	return nil
}
