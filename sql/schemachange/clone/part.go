package clone

import (
	"context"
	"encoding/binary"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
)

// Part is a span of one table of an origin. It says all that another node needs to copy the span.
type Part struct {
	Span keys.Span
	// Table is the ID of the copy. Indexes maps the IDs of the indexes that it has.
	Table   uint32
	Indexes map[uint32]uint32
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

// copyTo copies the part. visit may replace each pair of the origin.
func (p *Part) copyTo(ctx context.Context, from Origin, out *backfill.Copier, visit func(key, value []byte) (_, _ []byte, _ error)) error {
	var renamed keys.Key
	return from.Scan(ctx, p.Span, func(key, value []byte) (err error) {
		if p.Indexes[indexOf(key)] == 0 {
			return nil
		}
		if key, value, err = visit(key, value); err != nil {
			return err
		}
		renamed, _ = p.Rename(renamed[:0], key)
		return out.Put(renamed, value)
	})
}

// CopyParts does a share of the work of Backup.Spread. It returns the number of copied bytes.
func CopyParts(ctx context.Context, db catalog.DB, from Origin, parts []Part) (bytes int64, err error) {
	out := backfill.NewCopier(ctx, db)
	for i := 0; i < len(parts) && err == nil; i++ {
		err = parts[i].copyTo(ctx, from, out, func(key, value []byte) (_, _ []byte, _ error) {
			bytes += int64(len(key) + len(value))
			return key, value, nil
		})
	}
	return bytes, out.Finish(err)
}
