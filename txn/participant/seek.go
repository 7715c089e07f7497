package participant

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
)

// seeker is a kv.RowFilter that chooses which parts of a span to read. The whole span up to resume counts as read.
type seeker interface {
	// Seek appends a page of the span to out. read appends at most the given number of rows of a part. Both have the limits and the
	// resume key of mvcc.Cursor.Scan.
	Seek(span keys.Span, maxRows, maxBytes int64, read func(keys.Span, int64, *kv.Rows) (keys.Key, error), out *kv.Rows) (resume keys.Key, err error)
}

// scanOrSeek reads a page of a scan without locks.
func (e *evaluation) scanOrSeek(o *kv.Op, s *mvcc.ScanOptions) (resume keys.Key, err error) {
	f, seeks := s.Filter.(seeker)
	if !seeks {
		return e.c.Scan(o.Key, o.EndKey, s, o.Rows)
	}
	c, each := e.c, *s
	each.Filter = nil
	return f.Seek(keys.Span{Start: o.Key, End: o.EndKey}, s.MaxRows, s.MaxBytes, func(part keys.Span, rows int64, dst *kv.Rows) (keys.Key, error) {
		each.MaxRows = rows
		resume, err := c.Scan(part.Start, part.End, &each, dst)
		c.Filtered += dst.Count
		return resume, err
	}, o.Rows)
}
