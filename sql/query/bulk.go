package query

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// BulkTxn writes the rows of a COPY, CREATE TABLE AS or materialized view outside of the transaction, as sorted tables. It is
// used only under these conditions:
//
//   - The transaction itself has created or truncated the table. So no committed descriptor contains the table's new primary
//     index, and nobody else can access the data before the commit.
//   - The table has no keys, indexes, triggers or partitions, and is not temporary.
//   - The isolation level is not REPEATABLE READ, because the snapshot must move forward to contain the rows.
//   - No savepoint is open, because rolling back to it would not remove the rows. The same holds for a write mark, which would not hide them.
type BulkTxn struct {
	run.Writer
	Loader *change.Loader
	rows   int
}

// BulkFor returns the bulk writer for a table, or nil if the transaction must write the rows itself. The caller must close the
// loader.
func (ex *Executor) BulkFor(t *catalog.Table, ddl *change.Session) *BulkTxn {
	if !ex.state.FastPaths() || ex.state.Txn.Isolation == kv.RepeatableRead || len(ex.state.Txn.Savepoints) > 0 || ex.state.Txn.KV.HasMarks() ||
		!t.Primary.Hidden || t.Partitioned() || len(t.Indexes) > 0 || len(t.ForeignKeys) > 0 || len(t.Triggers) > 0 {
		return nil
	}
	if old, ok := ex.state.Txn.Catalog.Original(t.ID).(*catalog.Table); ok && old != nil && old.Primary.ID == t.Primary.ID {
		return nil
	}
	return &BulkTxn{Writer: ex.state.Txn.KV, Loader: ex.node.Schema.NewLoader(ex.state.Ctx, ddl, t)}
}

// bulkRowsMin is the number of rows that the transaction writes itself. So a small table needs no job that guards its rows.
const bulkRowsMin = 1000

// bulkRowBytesMax is the maximum size of a row for the loader. The transaction writes larger rows, and refuses those above its limit.
const bulkRowBytesMax = 1 << 20

// Write implements run.Writer. Only the blind writes of new rows go to the loader.
func (b *BulkTxn) Write(ctx context.Context, w txn.Write) error {
	if w.Blind && !w.Delete {
		if b.rows++; b.rows > bulkRowsMin && len(w.Value) <= bulkRowBytesMax {
			return b.Loader.Put(w.Key, w.Value)
		}
	}
	return b.Writer.Write(ctx, w)
}

// Fill implements change.Client.Fill, and returns the number of rows.
func (ex *Executor) Fill(
	ctx context.Context, ddl *change.Session, t *catalog.Table, st ast.Statement, args routine.Arguments, result *types.Row,
) (int64, error) {
	c, err := ex.Enter(st, func(bool) (*Plan, error) {
		if t.Materialized() {
			return ex.planner.bindRefresh(st)
		}
		defer ex.planner.SkipInPath(t.ID)()
		return ex.planner.BindWith(st, args, false)
	})
	if err != nil {
		return 0, err
	}
	mem := ex.state.Memory.NewAccount()
	defer mem.Close()
	x := ex.Observed(ex.Context(args.Values, mem), c, ex.recorder.MessageText())
	defer ex.resume(args.At, c, x)()
	// At SERIALIZABLE, a bulk load would fail whenever others write the tables that the query reads.
	var bulk *BulkTxn
	modifies := func(w *plan.PCTE) bool { return w.Modifies }
	if ex.state.Txn.Isolation == kv.ReadCommitted && !c.Plan.CallsMayWrite && !slices.ContainsFunc(c.Plan.CTEs, modifies) {
		bulk = ex.BulkFor(t, ddl)
	}
	if bulk == nil {
		var returned oneRow
		n, err := exec.Run(ctx, c.Plan, x, &returned)
		if result != nil {
			*result = returned.row
		}
		return n, err
	}
	defer bulk.Loader.Close()
	x.Txn.Writer = bulk
	n, err := exec.Run(ctx, c.Plan, x, nil)
	if err != nil {
		return 0, err
	}
	return n, bulk.Loader.Finish()
}
