package write

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file writes each change of a row to the journal if a replication slot follows the table (package journal).

// following says whether a statement records the changes of a table.
type following uint8

const (
	notAsked following = iota
	followed
	notFollowed
)

func (w *writer) isFollowed() (bool, error) {
	if w.following == notAsked {
		follows, err := w.r.Journal.Follows(w.r.Ctx, w.t)
		if err != nil {
			return false, err
		}
		if w.following = notFollowed; follows {
			w.following = followed
		}
	}
	return w.following == followed, nil
}

// replace is like writer.replace, and also records the change.
func (t *target) replace(was rowImage, stored types.Row, oldKey []byte, now rowImage) error {
	w, old, row := t.w, was.row, now.row
	if err := w.replace(was, stored, oldKey, now); err != nil {
		return err
	}
	if ok, err := w.isFollowed(); !ok {
		return err
	}
	if old != nil && stored != nil && !w.recordsAllValues(old, row) {
		old, row = t.withReferences(old, stored, row)
	}
	return w.r.Journal.Row(w.r.Ctx, w.t, old, row)
}

// recordsAllValues reports whether the journal needs all external values of an update or a delete. A change of a key needs them because
// the filter of a publication can turn it into an insert. The columns of keyOrds include the replica identity.
func (w *writer) recordsAllValues(old, row types.Row) bool {
	return w.t.ReplicaIdentity == catalog.IdentityFull || row != nil && !identicalIn(w.keyOrds, old, row) ||
		slices.ContainsFunc(w.plan.Above, func(lv plan.PartitionLevel) bool { return lv.Table.ReplicaIdentity == catalog.IdentityFull })
}

// withReferences returns copies of the rows of a change, with references for the external values that consumers do not get. So the record
// does not depend on the values that the statement happens to load. As in PostgreSQL, the SET list sends an unchanged value again.
func (t *target) withReferences(old, stored, row types.Row) (_, _ types.Row) {
	old, row = slices.Clone(old), slices.Clone(row)
	for ord, reference := range stored {
		if !reference.IsExternal() || old[ord].IsNull() || slices.Contains(t.w.keyOrds, ord) {
			continue
		}
		assigned := slices.ContainsFunc(t.set, func(s plan.Computed) bool { return s.Ord == ord })
		if row != nil && !assigned && types.Identical(old[ord], row[ord]) {
			row[ord] = reference
		}
		old[ord] = reference
	}
	return old, row
}
