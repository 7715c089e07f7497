package changefeed

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// A table whose primary key is deferrable, temporal or case-insensitive stores its rows under hidden row IDs. A transaction can pass a key
// from one such row to another, but a consumer takes only one message for each key and timestamp. So the feed holds back the changes that
// give up a key, and joins them with those that take it.

// heldBytesMax limits the held rows of a transaction that does not fit in a window. Beyond it, the feed sends the whole table instead.
const heldBytesMax = 64 << 20

// heldChanges has the held changes of one transaction. The zero value is empty.
type heldChanges struct {
	list  []*heldChange
	byKey map[heldKey]*heldChange
	bytes int64
}

// heldKey is a key in JSON, with the index of its topic.
type heldKey struct {
	topic int
	json  string
}

// heldChange has the rows with a key before and after the transaction. Either may be nil.
type heldChange struct {
	topic    int
	leaf     *catalog.Table
	old, new types.Row
}

func (c *heldChange) isPending() bool { return c.old != nil || c.new != nil }

// at returns the change of a key, which it creates if necessary.
func (h *heldChanges) at(key heldKey, leaf *catalog.Table) *heldChange {
	c := h.byKey[key]
	if c == nil {
		if h.byKey == nil {
			h.byKey = map[heldKey]*heldChange{}
		}
		c = &heldChange{topic: key.topic, leaf: leaf}
		const changeBytes = 128
		h.list, h.byKey[key], h.bytes = append(h.list, c), c, h.bytes+changeBytes+int64(len(key.json))
	}
	return c
}

// keep returns a copy of a row, and counts its memory.
func (h *heldChanges) keep(row types.Row) types.Row {
	kept := make(types.Row, len(row))
	for i, d := range row {
		kept[i] = d.Clone()
		h.bytes += d.Size()
	}
	return kept
}

// takeOld removes and returns the row that has given up a key, or nil if there is none.
func (h *heldChanges) takeOld(key heldKey) (old types.Row) {
	if c := h.byKey[key]; c != nil {
		old, c.old = c.old, nil
	}
	return old
}
