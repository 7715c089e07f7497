package table

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// CreateIndex runs CREATE INDEX. A statement that may not commit in steps builds the index under a schema lock. Any other tries
// three strategies, from the cheapest to the most general:
//
//  1. Under a schema lock, if the table is small and soon free.
//  2. Without a lock until the end, if nobody writes the table meanwhile. CONCURRENTLY skips this.
//  3. Online, as a job.
func CreateIndex(x *change.Txn, stmt *ast.CreateIndex) error {
	if err := index.CheckMethod(x, stmt); err != nil {
		return err
	}
	if stmt.Concurrently && !x.Session.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE INDEX CONCURRENTLY cannot run inside a transaction block")
	}
	if !stmt.Concurrently && !x.MayCommitInSteps() {
		return CreateIndexLocked(x, stmt)
	}
	t, err := tableToIndex(x, stmt)
	if err != nil {
		return err
	}
	if t.Partitioned() {
		if stmt.Concurrently {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot create index on partitioned table %q concurrently", t.Name)
		}
		return createPartitionedIndex(x, t, stmt)
	}
	if x.Events.Watched {
		return CreateIndexLocked(x, stmt)
	}
	done, err := x.TryUnderSchemaLock(t, func(y *change.Txn) error { return CreateIndexLocked(y, stmt) })
	if !done && err == nil && !stmt.Concurrently {
		done, err = createIndexOptimistically(x, stmt)
	}
	if !done && err == nil {
		err = createIndexOnline(x, stmt)
	}
	if err != nil && stmt.Concurrently && !t.Temporary() {
		leaveInvalid(x, stmt, err)
	}
	return err
}

// leaveInvalid creates an invalid index if the rows of the table have made CREATE INDEX CONCURRENTLY fail. As in PostgreSQL, the
// user can correct the rows and run REINDEX. Nobody maintains an invalid index, so no schema lock is needed.
func leaveInvalid(x *change.Txn, stmt *ast.CreateIndex, cause error) {
	if code := string(sqlstate.CodeOf(cause)); !strings.HasPrefix(code, "22") && !strings.HasPrefix(code, "23") && !strings.HasPrefix(code, "P0") {
		return // the classes of data exceptions, violated constraints and errors of PL/pgSQL
	}
	// The client gets cause in any case. If the definition of the index is at fault, this transaction fails too and leaves nothing.
	_ = x.InSeparateTxn(change.Mode{NoSchemaLocks: true}, func(y *change.Txn) error {
		t, ix, err := defineIndex(y, stmt)
		if t == nil || err != nil {
			return err
		}
		ix.State = catalog.IndexInvalid
		return y.Catalog.Put(y.Ctx, t)
	})
}

// CreateIndexLocked builds the index under a schema lock.
func CreateIndexLocked(x *change.Txn, stmt *ast.CreateIndex) error {
	return buildIndex(x, stmt, func(*catalog.Table) error { return nil })
}

// buildIndex creates an index and its entries in this transaction. It calls built before it stores the table.
func buildIndex(x *change.Txn, stmt *ast.CreateIndex, built func(*catalog.Table) error) error {
	x = x.AtLevel(change.ShareLock)
	t, ix, err := defineIndex(x, stmt)
	if t == nil || err != nil {
		return err
	}
	before := catalog.Clone(t)
	before.Indexes = before.Indexes[:len(before.Indexes)-1]
	if err := backfill.Build(x.Ctx, x.Rows(), t, ix); err != nil {
		return err
	}
	if err := built(t); err != nil {
		return err
	}
	if err := x.Catalog.Put(x.Ctx, t); err != nil || stmt.Only {
		return err
	}
	return PassDown(x, before)
}

// defineIndex returns a copy of the table with the new index, and this index. It returns nil if the index exists and the statement
// has IF NOT EXISTS.
func defineIndex(x *change.Txn, stmt *ast.CreateIndex) (*catalog.Table, *catalog.Index, error) {
	t, err := tableToIndex(x, stmt)
	if err != nil {
		return nil, nil, err
	}
	if stmt.Name != "" {
		if ok, err := x.ClaimName(t.Schema, stmt.Name, stmt.IfNotExists); !ok {
			return nil, nil, err
		}
	}
	if t, err = x.MutableTable(t.ID); err != nil {
		return nil, nil, err
	}
	// A statement that has committed the index of a partition cannot start over, so nothing else repeats these checks after the wait.
	if named, err := tableToIndex(x, stmt); err != nil {
		return nil, nil, err
	} else if named.ID != t.ID {
		return nil, nil, sqlstate.New(sqlstate.SerializationFailure, "table %q was replaced concurrently", named.Name)
	}
	ix, err := index.New(x, t, stmt)
	if err != nil {
		return nil, nil, err
	}
	t.Indexes = append(t.Indexes, *ix)
	return t, &t.Indexes[len(t.Indexes)-1], nil
}

// tableToIndex resolves the table of a statement, and checks the privileges.
func tableToIndex(x *change.Txn, stmt *ast.CreateIndex) (*catalog.Table, error) {
	rel, err := x.Relation(stmt.Table)
	if err != nil {
		return nil, err
	}
	t, ok := rel.(*catalog.Table)
	if !ok {
		return nil, noIndexOn(rel)
	}
	if err := x.RequireOwner(t); err != nil {
		return nil, err
	}
	return t, x.RequireCreateIn(t.Schema)
}

func noIndexOn(rel catalog.Relation) error {
	return sqlstate.New(sqlstate.WrongObjectType, "cannot create index on relation %q", rel.Head().Name).
		WithDetail("This operation is not supported for %ss.", rel.DescKind())
}
