package participant

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/txn/locktable"
)

// resolveFirst interrupts the request until the intents of a committed transaction in span are resolved. c describes one of these
// intents. Locking or overwriting the intents would cost more than resolving them first.
func (e *evaluation) resolveFirst(c *kv.Conflict, span keys.Span) error {
	e.st.triedResolve, e.st.toResolve = true, &resolvable{c.Holder, span}
	return replica.ErrConflict
}

// skipAhead is the minimum number of rows that a scan with SKIP LOCKED reads at a time.
const skipAhead = 64

// dropLargePage frees the page of a locking scan that must wait, unless it is small.
func (st *request) dropLargePage() {
	if st.waiting && cap(st.rows.Buf) > 16<<10 {
		st.rows = kv.Rows{}
	}
}

// lockingScan locks each row before it returns it, and reads the newest versions.
//
// With SKIP LOCKED, only the returned rows count as read. Skipped rows and the gaps between rows do not. Otherwise, workers of a
// job queue at SERIALIZABLE would conflict because of jobs that other workers have taken.
func (e *evaluation) lockingScan(o *kv.Op, s *mvcc.ScanOptions) error {
	o.Until = e.p.guarantee(e.b.Txn.ID, e.req.Lease.Until)
	skip := e.b.Wait == kv.WaitSkipLocked
	e.readOptions(&s.ReadOptions, hlc.Max)
	s.SkipConflicts = skip
	maxRows := s.MaxRows
	start, end := o.Key, o.EndKey
	taken := int64(0)
	newestTaken := hlc.Timestamp(0)
	defer e.st.dropLargePage()
	// Several pages are needed only if rows can be skipped.
	for {
		page := &e.st.rows
		page.Reset()
		if maxRows > 0 {
			s.MaxRows = maxRows - taken
			if skip {
				s.MaxRows = max(s.MaxRows, skipAhead)
			}
		}
		resume, err := e.c.Scan(start, end, s, page)
		if err != nil {
			return err
		}
		if n, one := e.c.Unresolved(); n >= manyIntents && !e.st.triedResolve {
			return e.resolveFirst(&one, o.Span())
		}
		resume = cloneKey(resume)
		bare := !e.c.MetIntents()
		if skip && !bare {
			if err := e.suspectSkipped(start, end); err != nil {
				return err
			}
		}
		for pos := 0; ; {
			key, value, ts, next, ok := page.Next(pos)
			if !ok {
				break
			}
			if maxRows > 0 && taken == maxRows {
				resume = keys.Clone(key)
				if o.Reverse {
					resume = keys.Next(key)
				}
				break
			}
			var granted bool
			if bare && !o.NoWrite {
				granted, err = e.p.locks.AcquireRead(&e.st.waiter, key, e.b.Txn, o.Lock, o.Seq, e.b.Wait, locktable.Read{TS: ts, Bare: true, Until: o.Until})
			} else {
				granted, err = e.p.acquire(e.st, e.b, o, key)
			}
			if err != nil {
				if busy := e.p.suspectHolder(err); busy && skip {
					pos = next
					continue
				}
				return err
			}
			if !granted {
				e.st.waiting = true
				return replica.ErrConflict
			}
			o.Rows.Append(key, value, ts)
			taken++
			newestTaken = max(newestTaken, ts)
			if skip {
				e.req.Cache.AddPoint(key, max(e.req.ReadTS, ts), e.reader())
			}
			pos = next
		}
		o.Resume = resume
		if resume == nil || maxRows > 0 && taken >= maxRows || s.MaxBytes > 0 {
			break
		}
		o.Resume = nil
		if o.Reverse {
			end = resume
		} else {
			start = resume
		}
	}
	if skip {
		o.TS = newestTaken
		if o.Lock == kv.LockKeyShare { // the rows can change, but the snapshot may move to o.TS
			e.noteScan(o, max(e.req.ReadTS, o.TS))
		}
		return nil
	}
	first, last := o.Key, o.EndKey
	if o.Resume != nil {
		if o.Reverse {
			first = o.Resume
		} else {
			last = o.Resume
		}
	}
	newest, err := mvcc.NewestInSpan(e.p.r.Engine(), first, last, e.req.ReadTS)
	if err != nil {
		return err
	}
	if !e.req.NoIntents && e.p.committed.count.Load() > 0 {
		err := mvcc.ScanIntents(e.c, first, last, func(i *mvcc.Intent) bool {
			if t, _ := e.p.committed.get(i); t != nil {
				newest = max(newest, t.WriteTS)
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	o.TS = newest
	e.noteScan(o, max(e.req.ReadTS, newest))
	return nil
}
