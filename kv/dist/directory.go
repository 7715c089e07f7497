package dist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// prefetchRanges is the number of rows that one read of the range directory returns. Neighbouring ranges are likely to be needed
// next.
const prefetchRanges = 16

// ErrNoRange means that no known node could say which range has a key. The Sender retries, as for a range that does not answer.
var ErrNoRange = errors.New("dist: range not found in the directory")

// lookupOp returns the first range of an operation. This is the range of its Key. For a reverse scan, it is the range with the
// keys just below its EndKey.
func (s *Sender) lookupOp(ctx context.Context, o *kv.Op) (*entry, error) {
	if o.Reverse && o.EndKey != nil {
		return s.lookup(ctx, o.EndKey, true)
	}
	return s.lookup(ctx, o.Key, false)
}

// cachedRange returns the cached range that contains key. If the flag before is set, it instead returns the range that contains the keys
// just below key.
func (s *Sender) cachedRange(key keys.Key, before bool) *entry {
	e := s.cache.get(key)
	if before && (e == nil || bytes.Equal(e.desc.Start, key)) {
		e = s.cache.getBefore(key)
	}
	return e
}

func (s *Sender) lookup(ctx context.Context, key keys.Key, before bool) (*entry, error) {
	if e := s.cachedRange(key, before); e != nil {
		return e, nil
	}
	// After a split, the range directory is updated with a delay. Meanwhile this node may know the new bounds of the left range, while no
	// descriptor covers the right range. So retry as long as no range is found.
	a := attempt{began: time.Now()}
	for {
		e, err := s.readDirectory(ctx, key, before, nil, false)
		if !errors.Is(err, ErrNoRange) {
			return e, err
		}
		a.cause = err
		if err := s.pause(ctx, &a, keys.MetaRangeID); err != nil {
			return nil, err
		}
	}
}

// locate returns the first range that the operation o touches, from the cache or else from the range directory. Unlike lookupOp, it does
// not retry. It gives up once the batch has waited for Config.MaxWait in total.
func (s *Sender) locate(ctx context.Context, o *kv.Op, a *attempt) (*entry, error) {
	key, before := o.Key, false
	if o.Reverse && o.EndKey != nil {
		key, before = o.EndKey, true
	}
	if e := s.cachedRange(key, before); e != nil {
		return e, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.MaxWait-time.Since(a.began))
	defer cancel()
	return s.readDirectory(ctx, key, before, nil, false)
}

// refreshMax is the timeout for reading a range's descriptor again from the range directory, after the range has not answered. The timeout
// is short because range 1, which stores the directory, may be unavailable too.
const refreshMax = time.Second

// refresh updates the cache from the range directory, after the cached range e could not serve the operation o. It ignores errors, because
// the next attempt to send o will report them.
func (s *Sender) refresh(ctx context.Context, e *entry, o *kv.Op, a *attempt, consistent bool) {
	ctx, cancel := context.WithTimeout(ctx, min(refreshMax, s.cfg.MaxWait-time.Since(a.began)))
	defer cancel()
	key, before := o.Key, false
	if o.Reverse && o.EndKey != nil {
		key, before = o.EndKey, true
	}
	_, _ = s.readDirectory(ctx, key, before, e, consistent)
}

// readDirectory reads the descriptors of key's range and of the following ranges from the range directory, and adds them to the cache. It
// returns the cache entry for key. If the caller already has a cache entry that has proved to be out of date, it passes this entry as
// stale, so that it does not get the same one back.
func (s *Sender) readDirectory(ctx context.Context, key keys.Key, before bool, stale *entry, consistent bool) (*entry, error) {
	first := bytes.Compare(key, keys.SystemEnd) < 0 || before && bytes.Equal(key, keys.SystemEnd)
	if first {
		return s.findFirstRange(ctx, stale)
	}
	select {
	case s.reading <- struct{}{}:
		defer func() { <-s.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	// Check the cache again. Another goroutine may have read the descriptor while this one waited for its turn.
	if e := s.cachedRange(key, before); e != nil && e != stale {
		return e, nil
	}
	s.metrics.DirectoryReads.Add(1)
	for {
		if err := s.scanDirectory(ctx, key, before, consistent); err != nil {
			return nil, fmt.Errorf("read the range directory: %w", err)
		}
		e := s.cachedRange(key, before)
		if e != nil && (e != stale || consistent) {
			return e, nil
		}
		if consistent {
			return nil, fmt.Errorf("%w: key %x", ErrNoRange, key)
		}
		consistent = true
	}
}

func (s *Sender) scanDirectory(ctx context.Context, key keys.Key, before, consistent bool) error {
	start := keys.Meta(key)
	if !before {
		start = keys.Next(start) // rows are stored under the end keys of ranges, which are exclusive
	}
	var rows kv.Rows
	b := kv.Batch{Ops: []kv.Op{{
		Kind: kv.OpScan, Key: start, EndKey: keys.MetaMax, MaxRows: prefetchRanges, Rows: &rows,
	}},
		Inconsistent: !consistent}
	if err := s.Send(ctx, &b); err != nil {
		return err
	}
	for pos := 0; ; {
		_, value, _, next, ok := rows.Next(pos)
		if !ok {
			return nil
		}
		d := new(kv.RangeDescriptor)
		if err := d.Decode(value); err != nil {
			return err
		}
		s.cache.insert(d)
		pos = next
	}
}

// findFirstRange finds the descriptor of range 1, which stores the range directory. It asks this store and then all known nodes. It returns
// the first answer that is newer than the outdated cache entry in the parameter stale.
func (s *Sender) findFirstRange(ctx context.Context, stale *entry) (*entry, error) {
	take := func(d *kv.RangeDescriptor) *entry {
		if d == nil {
			return nil
		}
		s.cache.insert(d)
		if e := s.cache.get(keys.KeyMin); e != nil && e != stale {
			return e
		}
		return nil
	}
	if s.cfg.LocalFirstRange != nil {
		if e := take(s.cfg.LocalFirstRange()); e != nil {
			return e, nil
		}
	}
	var cause error
	if s.cfg.Transport != nil && s.cfg.Nodes != nil {
		for _, n := range s.cfg.Nodes() {
			d, err := s.cfg.Transport.FirstRange(ctx, n)
			if err != nil {
				if ctx.Err() != nil {
					return nil, ctx.Err()
				}
				cause = err
				continue
			}
			if e := take(d); e != nil {
				return e, nil
			}
		}
	}
	if e := s.cache.get(keys.KeyMin); e != nil {
		return e, nil
	}
	if cause != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrNoRange, keys.MetaRangeID, cause)
	}
	return nil, fmt.Errorf("%w: %s", ErrNoRange, keys.MetaRangeID)
}

// Learn adds a descriptor to the cache, for example after a split.
func (s *Sender) Learn(d *kv.RangeDescriptor) { s.cache.insert(d) }
