package run

import (
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/txn"
)

// KeyPager reads the rows of lists of keys one page at a time. A batch of keys may stand for gigabytes of rows, so operators must not
// collect them all.
//
// A list of narrow rows is one page. If a page fills up, the work for the remaining keys is lost, although they stay locked. So from
// then on, the pager asks only for as many keys as are likely to fit.
type KeyPager struct {
	// keysMax is the number of keys for the next page. It is 0 until a page has filled up.
	keysMax int
}

// keyReader is State.GetRows or State.GetEach.
type keyReader func(r *State, ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error

// GetEach is Txn.GetMany as a keyReader.
func (r *State) GetEach(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	return r.AtSnapshot().GetMany(r.Ctx, ks, lock, f)
}

// KeyPageBytes returns the size at which a page of a KeyPager is full. It is usually that of a round of Txn.GetMany.
func (r *State) KeyPageBytes() int {
	return int(r.FirstPageBytes()) * (txn.DefaultPageBytes / pageBytesFirst)
}

var errPageFull = errors.New("exec: the page is full")

// Read replaces the contents of page by the rows of the first done keys. done is at least 1, unless ks is empty.
func (p *KeyPager) Read(r *State, get keyReader, ks [][]byte, lock txn.Locking, page *kv.Rows) (done int, err error) {
	if p.keysMax > 0 {
		ks = ks[:min(len(ks), p.keysMax)]
	}
	page.Reset()
	bytesMax := r.KeyPageBytes()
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
		// Aim at a third of the limit. This leaves room for larger rows, and fits into the page of ScanNearby.
		fitting := done * (bytesMax / 3) / max(len(page.Buf), 1)
		p.keysMax = max(min(fitting, 2*done), 1)
		return done, r.Canceled()
	}
	return done, nil
}
