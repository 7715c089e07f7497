package write

import "github.com/spanlite/spanlite/sql/types"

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

// record records the change of a row. old is nil for an insert, and row for a delete.
func (w *writer) record(old, row types.Row) error {
	if ok, err := w.isFollowed(); !ok {
		return err
	}
	return w.r.Journal.Row(w.r.Ctx, w.t, old, row)
}
