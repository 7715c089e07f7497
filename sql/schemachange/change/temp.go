package change

import (
	"context"
	"errors"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A temporary table is in a schema that belongs to one session. The session searches this schema first, and drops it when it
// ends. The schema is created together with its first table and a job (package job). If the process stops before the session
// drops its schema, the job lets another process do it.
//
// Temporary tables have ordinary descriptors, so creating one costs as much as any schema change.

// IsTemp reports whether a statement creates a temporary object.
func IsTemp(p ast.Persistence, n ast.ObjectName) bool {
	return p == ast.Temporary || n.Schema == "pg_temp"
}

// SchemaFor returns the schema for a new object, which may be temporary.
func (x *Txn) SchemaFor(p ast.Persistence, n ast.ObjectName) (*catalog.Schema, error) {
	if !IsTemp(p, n) {
		return x.TargetSchema(n)
	}
	if p == ast.Unlogged {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "only temporary relations may be created in temporary schemas").At(int(n.Pos))
	}
	return x.tempSchema(n)
}

// tempSchema returns the session's schema for temporary objects. It creates the schema if necessary.
func (x *Txn) tempSchema(n ast.ObjectName) (*catalog.Schema, error) {
	if x.Session.Restricted() {
		return nil, Denied("cannot create temporary table within security-restricted operation")
	}
	own, _ := x.Catalog.ByID(x.Catalog.Path.TempSchema).(*catalog.Schema)
	if n.Schema != "" && n.Schema != "pg_temp" && (own == nil || n.Schema != own.Name) {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "cannot create temporary relation in non-temporary schema").At(int(n.Pos))
	}
	if own != nil {
		return own, nil
	}
	if db := x.Catalog.CurrentDatabase(); db != nil && !x.Holds(db, catalog.PrivTemporary) {
		return nil, Denied("permission denied to create temporary tables in database %q", db.Name)
	}
	id, err := x.NewID()
	if err != nil {
		return nil, err
	}
	sc := &catalog.Schema{Header: catalog.Header{ID: id, Name: catalog.TempSchemaPrefix + strconv.Itoa(int(id)),
		Database: x.Catalog.Path.Database, Owner: catalog.RoleRoot}}
	if err := x.Catalog.Put(x.Ctx, sc); err != nil {
		return nil, err
	}
	j, err := x.Node.Queue.New(x.Ctx, job.Temp)
	if err != nil {
		return nil, err
	}
	j.Object = id
	x.Node.tempsMu.Lock()
	x.Node.temps[id] = j
	x.Node.tempsMu.Unlock()
	x.Catalog.Path.TempSchema = id
	return sc, job.Put(x.Ctx, x.Catalog.Txn(), j)
}

// MayMove returns an error if an object would be moved into or out of a temporary schema.
func (x *Txn) MayMove(from catalog.ID, to *catalog.Schema) error {
	if to.Temporary() || x.Catalog.IsTemporary(from) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot move objects into or out of temporary schemas")
	}
	return nil
}

// DropTemp drops a session's temporary objects and their schema in a separate transaction. It is called when the session ends or
// discards them.
func (e *Node) DropTemp(ctx context.Context, schema catalog.ID) error {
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
		return x.dropWithDependents(sc)
	})
}

// dropAtCommit drops the tables that the transaction has created with ON COMMIT DROP. It returns them, so that their rows can be
// deleted.
func (e *Node) dropAtCommit(ctx context.Context, coll *catalog.Collection) ([]catalog.Descriptor, error) {
	var dropped []catalog.Descriptor
	for _, is := range coll.EachChange {
		if t, ok := is.(*catalog.Table); ok && t.OnCommit == catalog.OnCommitDrop {
			dropped = append(dropped, t)
		}
	}
	if len(dropped) == 0 {
		return nil, nil
	}
	return dropped, e.NewTxn(ctx, e.work(ctx, 0).Session, coll).dropWithDependents(dropped...)
}

// dropWithDependents drops objects as DROP ... CASCADE does. It checks no privileges.
func (x *Txn) dropWithDependents(targets ...catalog.Descriptor) error {
	d := x.NewDropper()
	for _, t := range targets {
		d.Target(t)
	}
	if err := d.FindDependents(); err != nil {
		return err
	}
	return d.Run(true, "")
}

// EmptyTemp deletes all rows of a session's temporary tables with ON COMMIT DELETE ROWS. The session calls it between two
// transactions, when nobody reads or writes the tables.
func (e *Node) EmptyTemp(ctx context.Context, schema catalog.ID, tables []catalog.ID) error {
	var b kv.Batch
	for _, id := range tables {
		t, ok := e.Config.Source.Snapshot().ByID(id).(*catalog.Table)
		if !ok || t.Schema != schema {
			continue
		}
		span := t.Span()
		b.Ops = append(b.Ops, kv.Op{Kind: kv.OpDeleteRange, Key: span.Start, EndKey: span.End})
	}
	if len(b.Ops) == 0 {
		return nil
	}
	return e.Config.DB.Send(ctx, &b)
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
