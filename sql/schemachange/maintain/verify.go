package maintain

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/datatype"
	"github.com/spanlite/spanlite/sql/schemachange/table"
)

// Verify compares the rows of a table with its constraints, partition bounds and indexes. It returns one error for each of these
// that is violated or could not be verified. The transaction of s must read a fixed snapshot.
//
// It does not use the checks of package exec, which enforce constraints while statements write. So it finds their mistakes. It
// skips constraints that are NOT VALID and indexes that are not complete.
func Verify(ctx context.Context, e *change.Node, s *change.Session, t *catalog.Table) (problems []error) {
	problems = VerifyRows(ctx, e, s, t)
	for i := range t.Indexes {
		if ix := &t.Indexes[i]; ix.State.Readable() && !t.Partitioned() {
			if err := VerifyIndex(ctx, e, s, t, ix); err != nil {
				problems = append(problems, err)
			}
		}
	}
	return problems
}

// snapshotRows reads the snapshot of the transaction. A schema change reads the newest rows instead, because it has locked out writers.
type snapshotRows struct{ change.RowHost }

func (h snapshotRows) Txn() catalog.Txn { return h.RowHost.Txn().AtSnapshot() }

// VerifyIndex is like Verify for one secondary index.
func VerifyIndex(ctx context.Context, e *change.Node, s *change.Session, t *catalog.Table, ix *catalog.Index) error {
	err := s.Maintain(t.OwnerID(), func() error {
		return backfill.CompareIndex(ctx, snapshotRows{e.NewTxn(ctx, s, s.Catalog()).Rows()}, t, ix)
	})
	return change.NoteFunctions(s.Catalog(), t.OwnerID(), err, ix)
}

// VerifyRows is like Verify without the indexes.
func VerifyRows(ctx context.Context, e *change.Node, s *change.Session, t *catalog.Table) (problems []error) {
	if t.Partitioned() {
		return nil // its partitions have the rows, and copies of its constraints and indexes
	}
	x := e.NewTxn(ctx, s, s.Catalog())
	h := snapshotRows{x.Rows()}
	// evaluated has the definitions whose expressions fn evaluates.
	verifyAs := func(role catalog.ID, fn func() error, evaluated ...any) {
		if err := s.Maintain(role, fn); err != nil {
			problems = append(problems, change.NoteFunctions(x.Catalog, role, err, evaluated...))
		}
	}
	verify := func(fn func() error, evaluated ...any) { verifyAs(t.OwnerID(), fn, evaluated...) }
	notNull := backfill.Conditions{NameRow: true}
	for _, c := range t.Columns {
		if c.NotNull && !c.Dropped {
			notNull.NotNull = append(notNull.NotNull, c.Num)
		}
	}
	verify(func() error { return backfill.Validate(ctx, h, t, &notNull) })
	for _, k := range t.Checks {
		if k.NotValid {
			continue
		}
		verify(func() error {
			bound, err := h.Bind(t, "check constraints", k.Expr.SQL)
			if err != nil {
				return err
			}
			return backfill.Validate(ctx, h, t, &backfill.Conditions{Checks: []backfill.Check{{Name: k.Name, Cond: bound[0]}}, NameRow: true})
		}, &k)
	}
	problems = append(problems, datatype.VerifyDomains(x, h.Txn(), t)...)
	for i := range t.ForeignKeys {
		if fk := &t.ForeignKeys[i]; !fk.NotValid {
			verify(func() error { return backfill.ValidateForeignKey(ctx, h, t, fk) })
		}
	}
	if parent := x.Catalog.Table(t.Parent); parent != nil && parent.Partitioned() {
		var keys []any
		owners := []catalog.ID{t.OwnerID()}
		for up := parent; up != nil; up = x.Catalog.Table(up.Parent) {
			keys, owners = append(keys, &up.Partitioning.Keys), append(owners, up.OwnerID())
		}
		verifyAs(x.Catalog.Rights().LeastPrivileged(owners...), func() error { return table.VerifyBounds(x, parent, t, t) }, keys...)
	}
	return problems
}
