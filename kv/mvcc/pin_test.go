package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// TestPins writes random versions in a table and drops it. Garbage collection must not change what the pins and later readers see. It
// must leave at most one version of a key for each of them, and none once the pins are gone.
func TestPins(t *testing.T) {
	const table, keyCount, end = 20000, 8, hlc.Timestamp(100)
	span := keys.Span{Start: keys.TablePrefix(nil, table), End: keys.TablePrefix(nil, table+1)}
	soak.Rounds(t, 50, func(t *testing.T, seed uint64) {
		rng, e := rand.New(rand.NewPCG(seed, 2)), testEngine(t)
		var stats Stats
		commit := func(fn func(*Cursor, *storage.Batch) error) {
			c, w := NewCursor(e, noSpills), e.NewBatch()
			require.NoError(t, fn(c, w))
			require.NoError(t, c.Close())
			require.NoError(t, w.Commit())
			w.Close()
		}
		for ts := hlc.Timestamp(1); ts < end; ts++ {
			commit(func(c *Cursor, w *storage.Batch) error {
				key := append(keys.Clone(span.Start), byte(rng.IntN(keyCount)))
				prev, err := c.Newest(key)
				if rng.IntN(3) == 0 {
					Delete(w, key, ts, prev, &stats)
				} else {
					Put(w, key, ts, fmt.Append(nil, ts), prev, &stats)
				}
				return err
			})
		}
		commit(func(_ *Cursor, w *storage.Batch) error {
			DeleteRange(w, span.Start, span.End, end, &stats)
			return nil
		})
		var pins kv.Pins
		for range 1 + rng.IntN(3) {
			pins = append(pins, kv.Pin{TS: hlc.Timestamp(1 + rng.IntN(int(end)-1)), Tables: []uint32{table - 1, table}})
		}
		collect := func(threshold hlc.Timestamp, pins kv.Pins) {
			read := func() (pages []kv.Rows) {
				commit(func(c *Cursor, _ *storage.Batch) (err error) {
					for _, ts := range append(pins.Times(table), threshold, max(threshold, end-1)) {
						pages = append(pages, kv.Rows{})
						_, err = c.Scan(span.Start, span.End, &ScanOptions{TS: ts}, &pages[len(pages)-1])
					}
					return err
				})
				return pages
			}
			before := read()
			g, err := FindGarbage(e, noSpills, span.Start, span.End, threshold, pins, 1000)
			require.NoError(t, err)
			commit(func(c *Cursor, w *storage.Batch) error { return CollectGarbage(c, w, g.Keys, &stats) })
			require.Equal(t, before, read())
			actual, err := ComputeStats(e, span.Start, span.End)
			require.NoError(t, err)
			require.Equal(t, actual, stats)
			_, dropped, err := FindDropped(NewCursor(e, noSpills), span.Start, span.End, threshold, pins)
			require.NoError(t, err)
			require.Equal(t, pins == nil, dropped)
		}
		collect(hlc.Timestamp(1+rng.IntN(int(end)-1)), pins)
		collect(end+1, pins)
		require.LessOrEqual(t, stats.Versions, int64(keyCount*(len(pins)+1)))
		collect(end+1, nil)
		require.Zero(t, stats.Versions)
	})
}
