// Package backfill processes the existing rows of a table for a schema change. It verifies them against new constraints, writes
// the entries of new indexes, and rewrites or copies tables.
//
// The package does not change descriptors and takes no schema locks. Package schemachange does both, and implements Host. Index
// expressions run as the owner of the table (Host.Maintain).
package backfill

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Host is the schema change that processes rows. Only one goroutine uses it.
type Host interface {
	// Txn returns the transaction that reads the rows.
	Txn() catalog.Txn
	// Table returns the table with the given ID, or nil if it does not exist.
	Table(id catalog.ID) *catalog.Table
	// SchemaName returns the name of a schema, for error messages.
	SchemaName(id catalog.ID) string
	EvalContext() *expr.EvalContext
	// Bind binds expressions from descriptors over a row of t. label describes such expressions in error messages, for example
	// "check constraints".
	Bind(t *catalog.Table, label string, exprs ...string) ([]expr.Expr, error)
	// Exclusion returns the operators of an exclusion constraint.
	Exclusion(ix *catalog.Index) (expr.Exclusion, error)
	// Text returns an expression from a descriptor as SQL, for error messages.
	Text(t *catalog.Table, e *catalog.Expr) string
	// Maintain calls fn as the owner of a table and in a security-restricted operation.
	Maintain(owner catalog.ID, fn func() error) error
}

// AllColumns makes Scan read whole rows.
func AllColumns(catalog.AttNum) bool { return true }

// Scan reads a table in a transaction and calls fn for each row. The row's columns are in the order of the table. The row is
// valid only during the call. Scan reads only the wanted columns, and the others are NULL.
func Scan(ctx context.Context, txn catalog.Txn, t *catalog.Table, wanted func(catalog.AttNum) bool, fn func(row types.Row) error) error {
	if own, ok := txn.(interface{ IsTemporary([]byte) bool }); ok && !t.InRanges() && !own.IsTemporary(t.Span().Start) {
		return catalog.ErrOtherTemp()
	}
	var ords []int
	row := make(types.Row, len(t.Columns))
	for i := range t.Columns {
		row[i] = types.Null
		if c := &t.Columns[i]; !c.Dropped && wanted(c.Num) {
			ords = append(ords, i)
		}
	}
	codec := rowenc.Of(t)
	dec := codec.NewDecoder(&t.Primary, ords)
	decode := func(key, value []byte) (err error) {
		for i, ord := range ords {
			if row[ord], err = dec.Datum(i, key, value); err != nil {
				return fmt.Errorf("table %q: %w", t.Name, err)
			}
		}
		return codec.LoadRow(ctx, txn, row)
	}
	return catalog.ScanAll(ctx, txn, rowenc.RowSpan(t), func(key, value []byte) error {
		err := decode(key, value)
		// Each read of a catalog.Txn may see newer versions. So an external value counts as damaged only while its row is locked.
		if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.Code == sqlstate.DataCorrupted {
			if value, ok, err = txn.Get(ctx, key, kv.LockShare); !ok || err != nil {
				return err
			}
			err = decode(key, bytes.Clone(value))
		}
		if err != nil {
			return err
		}
		return fn(row)
	})
}
