package logical

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// Scan calls fn for each row that a table has at ts. t must be the version of the table at this time. The row is like Row.New.
// Scan waits for ranges that are unavailable.
func Scan(ctx context.Context, db kv.Sender, t *catalog.Table, ts hlc.Timestamp, fn func(types.Row) error) error {
	var row types.Row
	return scan(ctx, patientSender{db}, t, ts, func(key, value []byte) (err error) {
		if row, err = load(ctx, catalog.PastTxn{Sender: patientSender{db}, At: ts}, row, t, key, value); err != nil {
			return err
		}
		return fn(row)
	})
}

func scan(ctx context.Context, sender kv.Sender, t *catalog.Table, ts hlc.Timestamp, fn func(key, value []byte) error) error {
	return catalog.ScanAll(ctx, catalog.PastTxn{Sender: sender, At: ts}, rowenc.RowSpan(t), fn)
}

// unavailablePause is the time between two attempts to read from an unavailable range.
const unavailablePause = 100 * time.Millisecond

// patientSender repeats a batch with one read until its ranges are available.
type patientSender struct{ db kv.Sender }

func (s patientSender) Send(ctx context.Context, b *kv.Batch) error {
	op, rows := b.Ops[0], kv.Rows{}
	if op.Rows != nil {
		rows = *op.Rows
	}
	for {
		err := s.db.Send(ctx, b)
		if _, ok := errors.AsType[*kv.UnavailableError](err); !ok {
			return err
		}
		if err := kv.Sleep(ctx, unavailablePause); err != nil {
			return err
		}
		b.Ops[0] = op
		if op.Rows != nil {
			*op.Rows = rows
		}
	}
}
