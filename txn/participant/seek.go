package participant

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
)

// scanOrSeek reads a page of a scan without locks.
func (e *evaluation) scanOrSeek(o *kv.Op, s *mvcc.ScanOptions) (resume keys.Key, err error) {
	f, seeks := s.Filter.(kv.SeekFilter)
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
