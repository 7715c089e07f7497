package rpc

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// book is a backend with the keys 0 to bookPages-1. Each page has one row, whose value depends on its key and on the timestamp. The
// key locked, unless it is 0, fails reads that must not wait.
type book struct {
	echo
	locked byte
}

const bookPages = 20

func bookValue(key byte, t *kv.TxnMeta) []byte {
	return bytes.Repeat([]byte{key, byte(t.ReadTS)}, pooledBytesMin)
}

func (e *book) Send(_ context.Context, b *kv.Batch) error {
	o := &b.Ops[0]
	key, next := o.Key[0], o.Key[0]+1
	if o.Reverse {
		key, next = o.EndKey[0]-1, o.EndKey[0]-1
	}
	if key != 0 && key == e.locked && b.Wait == kv.WaitError {
		return &kv.LockNotAvailableError{}
	}
	o.Rows.Append(keys.Key{key}, bookValue(key, b.Txn), 1)
	if o.Key[0]+1 < o.EndKey[0] {
		o.Resume = keys.Key{next}
	}
	return nil
}

// readBook reads and checks all pages. It calls change before each.
func readBook(t *testing.T, p *pair, change func(page int, b *kv.Batch)) {
	txn := kv.TxnMeta{ID: kv.TxnID{byte(rand.Uint32())}, ReadTS: 1}
	start, end := keys.Key{0}, keys.Key{bookPages}
	for page := range bookPages {
		b := &kv.Batch{
			RangeID: 5, Txn: &txn, Now: p.clock.Now(),
			Ops: []kv.Op{{Kind: kv.OpScan, Key: start, EndKey: end, MaxBytes: pageBytesMax, Rows: new(kv.Rows)}},
		}
		change(page, b)
		if err := p.d.Send(t.Context(), 2, b); err != nil {
			t.Error(err)
			return
		}
		o, want := &b.Ops[0], byte(page)
		if o.Reverse {
			want, end = bookPages-1-want, o.Resume
		} else {
			start = o.Resume
		}
		key, value, _, _, _ := o.Rows.Next(0)
		if o.Rows.Count != 1 || key[0] != want || !bytes.Equal(value, bookValue(want, &txn)) || (o.Resume == nil) != (page == bookPages-1) {
			t.Errorf("page %d is wrong", page)
			return
		}
	}
}

// TestPages checks how many pages of a scan are requested ahead.
func TestPages(t *testing.T) {
	for _, c := range []struct {
		name   string
		locked byte
		change func(page int, b *kv.Batch)
		ahead  int
	}{
		{name: "forward", ahead: bookPages - 2},
		{name: "reverse", change: func(_ int, b *kv.Batch) { b.Ops[0].Reverse = true }, ahead: bookPages - 2},
		{name: "a lock", locked: 10, ahead: bookPages - 4},
		{name: "a new snapshot", change: func(page int, b *kv.Batch) { b.Txn.ReadTS = hlc.Timestamp(1 + page/10) }, ahead: bookPages - 4},
		{name: "a write", change: func(page int, b *kv.Batch) {
			if page == 10 {
				b.Txn.Anchor = keys.Key("k")
			}
		}, ahead: 8},
		{name: "small pages", change: func(_ int, b *kv.Batch) { b.Ops[0].MaxBytes = 1 << 20 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newPair(t, func(cfg *Config) {
				cfg.SilentAfter = 20 * time.Hour // keeps the monitor from expiring scans
			})
			p.svc.SetStore(&book{*p.echo, c.locked})
			if c.change == nil {
				c.change = func(int, *kv.Batch) {}
			}
			readBook(t, p, c.change)
			require.EqualValues(t, c.ahead, p.d.Metrics().PagesAhead.Load())
		})
	}
}

// TestManyScans runs more scans than may stream, and checks that abandoned ones are forgotten.
func TestManyScans(t *testing.T) {
	p := newPair(t)
	p.svc.SetStore(&book{echo: *p.echo})
	var wg sync.WaitGroup
	for range 3 * scansMax {
		wg.Go(func() { readBook(t, p, func(page int, b *kv.Batch) { b.Txn.ReadTS = hlc.Timestamp(1 + page/10) }) })
	}
	wg.Wait()
	c, err := p.d.conn(2, ClassKV)
	require.NoError(t, err)
	st, err := c.stream(t.Context())
	require.NoError(t, err)
	st.expireScans(time.Now().Add(2 * scanPauseMax))
	st.mu.Lock()
	defer st.mu.Unlock()
	require.Empty(t, st.scans)
	require.Zero(t, st.taken)
}
