package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/kv/timesync"
	"github.com/spanlite/spanlite/server/peer"
)

// Open starts the clock above all timestamps that the node has used before. others has the addresses of the other nodes. The caller
// must then run KeepBound.
func (k *Keeper) Open(ctx context.Context, others []string) error {
	saved, err := readClockFile(k.FS, k.Dir)
	if err == nil && len(others) == 0 {
		err = replica.List(k.Engine, func(s replica.Summary) error {
			if s.Desc.RangeID == keys.MetaRangeID && len(s.Desc.Replicas) == 1 {
				k.Clock.SetAlone()
			}
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("--store=%s: %w", k.Dir, err)
	}
	k.mark.Store(saved.Mark)
	k.wantedEra.Store(saved.Era)
	k.newEra = make(chan struct{}, 1)
	if !k.Clock.Alone() {
		k.learnTime(ctx, saved.Bound, others)
	}
	if err := k.passClockBound(ctx, saved.Bound); err != nil {
		return err
	}
	if err := WriteBound(k.FS, k.Dir, k.Clock.Peek()); err != nil {
		return fmt.Errorf("--store=%s: %w", k.Dir, err)
	}
	f, err := k.FS.OpenReadWrite(k.FS.PathJoin(k.Dir, ClockFile), vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("--store=%s: %w", k.Dir, err)
	}
	if err := k.raiseClockBound(f); err != nil {
		return fmt.Errorf("--store=%s: %w", k.Dir, errors.Join(err, f.Close()))
	}
	k.file = f
	return nil
}

// ClockFile is the file with an upper bound of all timestamps that this node has issued. After a restart, the clock starts above
// the bound, even if the machine's clock was set back. The mark counts how often the bound was raised, so it shows that a store has
// gone back in time (package roster). The era is the highest one that the node has seen (package timesync). All are little-endian.
//
//	+-----------+----------+---------+
//	| bound u64 | mark u64 | era u64 |
//	+-----------+----------+---------+
const ClockFile = "clock-bound"

// Every boundEvery, the node stores a bound that is boundAhead in the future. Both times are short, because a restart after a
// crash waits until the bound has passed.
const (
	boundAhead = 900 * time.Millisecond
	boundEvery = 400 * time.Millisecond
)

// askWait is how long a starting node waits for the time of other nodes. Heartbeats bring it later anyway.
const askWait = 500 * time.Millisecond

// learnTime sets the clock of a node with peers. The machine's wall clock may be wrong, so it only decides whether the bound has passed.
func (k *Keeper) learnTime(ctx context.Context, bound hlc.Timestamp, others []string) {
	k.Clock.Adjust(func(i *hlc.Interval) {
		stored := k.Clock.Unskipped(bound)
		i.Earliest = max(i.Earliest, min(max(i.At+i.WallLead, stored-boundAhead), stored))
	})
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	var wg sync.WaitGroup
	for _, addr := range others {
		wg.Go(func() {
			if s, err := peer.Call[hlc.Stamp](ctx, k.Send, addr, Call, peer.None{}); err == nil && s.Synchronized() && k.Clock.Receive(s) == nil {
				cancel()
			}
		})
	}
	wg.Wait()
}

// passClockBound waits until the clock is above the stored bound. A lone node does not wait if the machine's clock was set back,
// because this could take very long.
func (k *Keeper) passClockBound(ctx context.Context, bound hlc.Timestamp) error {
	ahead := time.Duration(bound.Micros()-k.Clock.Physical()) * time.Microsecond
	switch {
	case ahead <= 0:
	case ahead > 2*boundAhead && k.Clock.Alone():
		k.Log.Warn("the machine's clock was set back since the last run, so the node continues from its last timestamp; check NTP", aboutClock, "by", ahead)
	case ahead > 2*boundAhead:
		k.Log.Warn("this node has used later timestamps than the others have now, so its start waits; check NTP", aboutClock, "for", ahead)
		fallthrough
	default:
		if kv.Sleep(ctx, ahead) != nil {
			return context.Cause(ctx)
		}
	}
	k.Clock.Update(bound)
	return nil
}

// contents has the fields of ClockFile.
type contents struct {
	Bound     hlc.Timestamp
	Mark, Era uint64
}

// readClockFile returns zeros for a new store.
func readClockFile(fs vfs.FS, dir string) (c contents, err error) {
	f, err := fs.Open(fs.PathJoin(dir, ClockFile))
	if errors.Is(err, os.ErrNotExist) {
		return c, nil
	} else if err != nil {
		return c, err
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		return c, err
	}
	if n, err := binary.Decode(b, binary.LittleEndian, &c); err != nil || n != len(b) {
		return c, fmt.Errorf("%s is damaged: %d bytes", ClockFile, len(b))
	}
	return c, nil
}

func (c contents) encode() []byte {
	b, _ := binary.Append(nil, binary.LittleEndian, c) // all fields have a fixed size
	return b
}

// ReadMark returns the stored mark.
func ReadMark(fs vfs.FS, dir string) (uint64, error) {
	c, err := readClockFile(fs, dir)
	return c.Mark, err
}

// Era implements timesync.Disk.
func (k *Keeper) Era() timesync.Era { return timesync.Era(k.era.Load()) }

// StoreEra implements timesync.Disk.
func (k *Keeper) StoreEra(era timesync.Era) {
	k.wantedEra.Store(uint64(era))
	select {
	case k.newEra <- struct{}{}:
	default:
	}
}

// Mark returns the last mark that is durable.
func (k *Keeper) Mark() uint64 { return k.mark.Load() }

// WriteBound stores a bound durably. It keeps the other fields.
func WriteBound(fs vfs.FS, dir string, ts hlc.Timestamp) error {
	c, err := readClockFile(fs, dir)
	if err != nil {
		return err
	}
	c.Bound = ts
	return storage.ReplaceFile(fs, dir, ClockFile, c.encode())
}

// raiseClockBound stores a bound that is boundAhead in the future. It overwrites the open file f, which costs much less than a new
// file. A crash leaves the old or the new bytes, because they are in one sector.
func (k *Keeper) raiseClockBound(f vfs.File) error {
	k.DiskWatch.Begin(time.Now())
	defer func() { k.DiskWatch.End(time.Now()) }()
	c := contents{k.Clock.Peek().Add(boundAhead), k.mark.Load() + 1, k.wantedEra.Load()}
	if _, err := f.WriteAt(c.encode(), 0); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return err
	}
	k.Clock.SetBound(c.Bound)
	k.mark.Store(c.Mark)
	k.era.Store(c.Era)
	return nil
}

// KeepBound updates the stored bound until ctx ends or a write fails.
func (k *Keeper) KeepBound(ctx context.Context) error {
	f := k.file
	defer f.Close()
	for next := tick.After(boundEvery); ; {
		select {
		case <-next:
			next = tick.After(boundEvery) // before the sync, so that the next one follows a slow one at once
		case <-k.newEra:
		case <-ctx.Done():
			return nil
		}
		if err := k.raiseClockBound(f); err != nil {
			return fmt.Errorf("store the clock bound: %w", err)
		}
	}
}
