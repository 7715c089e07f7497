package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server/peer"
)

// Open starts the clock above all timestamps that the node has used before. The caller must then run KeepBound.
func (k *Keeper) Open(ctx context.Context) error {
	bound, mark, err := readClockFile(k.FS, k.Dir)
	if err != nil {
		return fmt.Errorf("--store=%s: %w", k.Dir, err)
	}
	k.mark.Store(mark)
	if err := k.compareClock(ctx, bound); err != nil {
		return err
	}
	if bound, err = k.checkClockBound(ctx, bound); err != nil {
		return err
	}
	if err := k.passClockBound(ctx, bound); err != nil {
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
	k.bound = f
	return nil
}

// ClockFile is the file with an upper bound of all timestamps that this node has issued. After a restart, the clock starts above
// the bound, even if the machine's clock was set back. The mark counts how often the bound was raised, so it shows that a store has
// gone back in time (package roster). Both are little-endian. A file without a mark has the mark 0.
//
//	+-----------+----------+
//	| bound u64 | mark u64 |
//	+-----------+----------+
const ClockFile = "clock-bound"

// Every boundEvery, the node stores a bound that is boundAhead in the future. Both times are short, because a restart after a
// crash waits until the bound has passed.
const (
	boundAhead = 900 * time.Millisecond
	boundEvery = 400 * time.Millisecond
)

// passClockBound waits until the clock is above the stored bound. Setting the clock forward instead would also move the clocks of
// other nodes forward, and promises that last until a timestamp, such as support, would last longer. passClockBound does this
// only if the machine's clock was set back, because the wait could then be very long.
func (k *Keeper) passClockBound(ctx context.Context, bound hlc.Timestamp) error {
	ahead := time.Duration(bound.Micros()-k.Clock.Physical()) * time.Microsecond
	switch {
	case ahead <= 0:
	case ahead > boundAhead+k.MaxOffset:
		k.Log.Warn("the machine's clock was set back since the last run, so the node continues from its last timestamp; check NTP", aboutClock, "by", ahead)
	default:
		if kv.Sleep(ctx, ahead) != nil {
			return context.Cause(ctx)
		}
	}
	k.Clock.Update(bound)
	return nil
}

// readClockFile returns the contents of ClockFile, or zeros if there is none.
func readClockFile(fs vfs.FS, dir string) (bound hlc.Timestamp, mark uint64, err error) {
	f, err := fs.Open(fs.PathJoin(dir, ClockFile))
	if errors.Is(err, os.ErrNotExist) {
		return 0, 0, nil // a new store
	} else if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	switch {
	case err != nil:
		return 0, 0, err
	case len(b) == 16:
		mark = binary.LittleEndian.Uint64(b[8:])
	case len(b) != 8:
		return 0, 0, fmt.Errorf("%s is damaged: %d bytes", ClockFile, len(b))
	}
	return hlc.Timestamp(binary.LittleEndian.Uint64(b)), mark, nil
}

func encodeClockFile(bound hlc.Timestamp, mark uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(bound)), mark)
}

// ReadMark returns the stored mark.
func ReadMark(fs vfs.FS, dir string) (uint64, error) {
	_, mark, err := readClockFile(fs, dir)
	return mark, err
}

// Mark returns the last mark that is durable.
func (k *Keeper) Mark() uint64 { return k.mark.Load() }

// WriteBound stores a bound durably. It keeps the mark.
func WriteBound(fs vfs.FS, dir string, ts hlc.Timestamp) error {
	mark, err := ReadMark(fs, dir)
	if err != nil {
		return err
	}
	return storage.ReplaceFile(fs, dir, ClockFile, encodeClockFile(ts, mark))
}

// raiseClockBound stores a bound that is boundAhead in the future. It overwrites the open file f, which costs much less than a new
// file. A crash leaves the old or the new bytes, because they are in one sector.
func (k *Keeper) raiseClockBound(f vfs.File) error {
	k.DiskWatch.Begin(time.Now())
	defer func() { k.DiskWatch.End(time.Now()) }()
	bound, mark := k.Clock.Peek().Add(boundAhead), k.mark.Load()+1
	if _, err := f.WriteAt(encodeClockFile(bound, mark), 0); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return err
	}
	k.Clock.SetBound(bound)
	k.mark.Store(mark)
	return nil
}

// KeepBound updates the stored bound until ctx ends or a write fails.
func (k *Keeper) KeepBound(ctx context.Context) error {
	f := k.bound
	defer f.Close()
	for next := tick.After(boundEvery); ; {
		select {
		case <-next:
			next = tick.After(boundEvery) // before the sync, so that the next one follows a slow one at once
			if err := k.raiseClockBound(f); err != nil {
				return fmt.Errorf("store the clock bound: %w", err)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// A clock bound is discarded if it comes from a wrong clock. If a node starts alone while its machine's clock is years
// ahead, it cannot notice this, and stores a bound that is years ahead too. When the clock is corrected, the node would start at
// this bound, and the other nodes would refuse its messages for years.
//
// The bound only prevents that a timestamp is issued twice. It is not needed if no timestamp from the wrong time has left the
// node. The clocks of the other nodes show whether one has: nodes refuse messages that are ahead by more than hopeless, so
// if a node has accepted such a timestamp, its own clock is ahead too.

// checkClockBound returns the bound that the clock must pass. Usually, this is the stored bound. If the stored bound is far in
// the future, checkClockBound asks all other nodes and waits for their answers. If no node has accepted a timestamp from that
// time, it returns zero.
func (k *Keeper) checkClockBound(ctx context.Context, bound hlc.Timestamp) (hlc.Timestamp, error) {
	latest := hlc.FromMicros(k.Clock.Physical()).Add(hopeless)
	if bound <= latest {
		return bound, nil
	}
	addrs := k.Known
	if len(addrs) == 0 {
		return bound, nil
	}
	// If this node has the only replica of a range, it may have written timestamps from the wrong time.
	only := false
	if err := replica.List(k.Engine, func(s replica.Summary) error {
		only = only || len(s.Desc.Replicas) == 1
		return nil
	}); err != nil || only {
		return bound, err
	}
	for warned := false; ; warned = true {
		silent := ""
		for _, addr := range addrs {
			at, err := peer.CallWithin[hlc.Timestamp](ctx, compareWait, k.Dialer.CallAddr, addr, Call, peer.None{})
			switch {
			case err != nil:
				silent = addr
			case at > latest.Add(hopeless):
				return bound, nil // the cluster has accepted timestamps from the wrong time
			}
		}
		if silent == "" {
			k.Log.Warn("the machine's clock was far ahead in the last run; no other node has followed it, so this node starts", aboutClock, "bound", bound.Time())
			return 0, nil
		}
		if !warned {
			k.WaitFor(fmt.Sprintf("The clock of this node was wrong when it ran last. It waits for the node at %s to confirm that no other node has followed.", silent))
			k.Log.Warn("the machine's clock was far ahead in the last run, so this node cannot start until all others confirm that they have not followed it", aboutClock,
				"bound", bound.Time(), "silent", silent, "otherwise", "stop this node and run '"+k.RebuildCommand(addrs[0])+"'")
		}
		if kv.Sleep(ctx, 500*time.Millisecond) != nil {
			return 0, context.Cause(ctx)
		}
	}
}
