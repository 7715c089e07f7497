package clone

import (
	"context"
	"encoding/binary"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
)

// Part is a span of one table of an origin. It says all that another node needs to copy the span.
type Part struct {
	Span keys.Span
	// Table is the ID of the copy. Indexes maps the IDs of the indexes that it has.
	Table   uint32
	Indexes map[uint32]uint32
	// Primary is the ID of the origin's primary index.
	Primary uint32
}

// Tally counts copied data. Rows has the number of rows for each Part.Table.
type Tally struct {
	Bytes int64
	Rows  map[catalog.ID]int64
}

// Add adds more to t.
func (t *Tally) Add(more Tally) {
	t.Bytes += more.Bytes
	for table, rows := range more.Rows {
		t.addRows(table, rows)
	}
}

func (t *Tally) addRows(table catalog.ID, rows int64) {
	if t.Rows == nil {
		t.Rows = map[catalog.ID]int64{}
	}
	t.Rows[table] += rows
}

// Rename appends the key of the copy to dst. ok is false if the copy does not get the key. Keys keep their order.
func (p *Part) Rename(dst, key keys.Key) (_ keys.Key, ok bool) {
	index := p.Indexes[indexOf(key)]
	if index == 0 {
		return dst, false
	}
	return append(keys.IndexPrefix(dst, p.Table, index), key[keys.IndexPrefixLen:]...), true
}

// indexOf returns the ID of the index that has a key, or 0.
func indexOf(key keys.Key) uint32 {
	if _, rest, _ := keys.DecodeTable(key); len(rest) >= 4 {
		return binary.BigEndian.Uint32(rest)
	}
	return 0
}

// copyTo copies the part, and adds it to tally. visit may replace each pair of the origin.
func (p *Part) copyTo(ctx context.Context, from Origin, out *backfill.Copier, tally *Tally, visit func(key, value []byte) (_, _ []byte, _ error)) error {
	var renamed keys.Key
	var rows int64
	defer func() { tally.addRows(catalog.ID(p.Table), rows) }()
	return from.Scan(ctx, p.Span, func(key, value []byte) (err error) {
		if p.Indexes[indexOf(key)] == 0 {
			return nil
		}
		if tally.Bytes += int64(len(key) + len(value)); indexOf(key) == p.Primary && !rowenc.IsExternalKey(key) {
			rows++
		}
		if key, value, err = visit(key, value); err != nil {
			return err
		}
		renamed, _ = p.Rename(renamed[:0], key)
		return out.Put(renamed, value)
	})
}

// CopyParts does a share of the work of Backup.Spread.
func CopyParts(ctx context.Context, db catalog.DB, from Origin, parts []Part) (tally Tally, err error) {
	out := backfill.NewCopier(ctx, db)
	for i := 0; i < len(parts) && err == nil; i++ {
		err = parts[i].copyTo(ctx, from, out, &tally, func(key, value []byte) (_, _ []byte, _ error) { return key, value, nil })
	}
	return tally, out.Finish(err)
}
