package exec

import (
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/txn"
)

// keyPager reads the rows of lists of keys one page at a time. A batch of keys may stand for gigabytes of rows, so operators must not
// collect them all.
//
// A list of narrow rows is one page. If a page fills up, the work for the remaining keys is lost, although they stay locked. So from
// then on, the pager asks only for as many keys as are likely to fit.
type keyPager struct {
	// keysMax is the number of keys for the next page. It is 0 until a page has filled up.
	keysMax int
}

// keyReader is run.getRows or run.getEach.
type keyReader func(r *run, ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error

// getEach is Txn.GetMany as a keyReader.
func (r *run) getEach(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	return r.txn().GetMany(r.ctx, ks, lock, f)
}

// keyPageBytes returns the size at which a page of a keyPager is full. It is usually that of a round of Txn.GetMany.
func (r *run) keyPageBytes() int {
	return int(r.firstPageBytes()) * (txn.DefaultPageBytes / pageBytesFirst)
}

var errPageFull = errors.New("exec: the page is full")

// read replaces the contents of page by the rows of the first done keys. done is at least 1, unless ks is empty.
func (p *keyPager) read(r *run, get keyReader, ks [][]byte, lock txn.Locking, page *kv.Rows) (done int, err error) {
	if p.keysMax > 0 {
		ks = ks[:min(len(ks), p.keysMax)]
	}
	page.Reset()
	bytesMax := r.keyPageBytes()
	err = get(r, ks, lock, func(i int, value []byte, ts hlc.Timestamp) error {
		if value == nil {
			return nil
		}
		page.Append(ks[i], value, ts)
		if len(page.Buf) >= bytesMax {
			ks = ks[:i+1]
			return errPageFull
		}
		return nil
	})
	full := errors.Is(err, errPageFull)
	if err != nil && !full {
		return 0, err
	}
	done = len(ks)
	if full || p.keysMax > 0 {
		// Aim at a third of the limit. This leaves room for larger rows, and fits into the page of scanNearby.
		fitting := done * (bytesMax / 3) / max(len(page.Buf), 1)
		p.keysMax = max(min(fitting, 2*done), 1)
		return done, r.canceled()
	}
	return done, nil
}
