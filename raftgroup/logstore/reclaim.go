package logstore

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
)

// maxFree is the maximum number of freed segment files that the log keeps for reuse. It deletes further ones.
const maxFree = 2

// Reclaim frees the oldest segment files, and returns how many it has freed. It frees a segment if the entries that are still needed fill
// at most the fraction liveMax (0 to 1) of it. It first copies these entries to the end of the log. Reclaim never frees the segment that
// was the newest when the call began. Otherwise, it could keep copying its own copies for ever.
func (l *Log) Reclaim(liveMax float64) (freed int, err error) {
	l.reclaim <- struct{}{}
	defer func() { <-l.reclaim }()
	var newest uint64
	l.mu.Lock()
	if n := len(l.mu.segments); n > 0 {
		newest = l.mu.segments[n-1].number
	}
	l.mu.Unlock()
	for {
		l.mu.Lock()
		if l.mu.err != nil || len(l.mu.segments) < 2 || l.mu.segments[0].number >= newest {
			err := l.mu.err
			l.mu.Unlock()
			return freed, err
		}
		seg := l.mu.segments[0]
		l.mu.Unlock()
		if l.liveBytes(seg.number) > int64(liveMax*float64(seg.size)) {
			return freed, nil
		}
		if err := l.free(seg); err != nil {
			return freed, err
		}
		freed++
	}
}

// liveBytes returns the size of the entries that are still needed in all segments up to the one with the given number.
func (l *Log) liveBytes(number uint64) int64 {
	var n int64
	for _, g := range l.Groups() {
		g.mu.Lock()
		if g.mu.firstAppend != 0 && g.mu.firstAppend <= number {
			for _, r := range g.mu.refs {
				if uint64(r.segment) <= number {
					n += entryHeaderSize + int64(r.length)
				}
			}
		}
		g.mu.Unlock()
	}
	return n
}

// free frees the oldest segment. It copies the data that is still needed to the end of the log, makes the copies durable, and only then
// recycles the file (invariant L4 in doc.go).
func (l *Log) free(seg *segment) error {
	for _, g := range l.Groups() {
		if err := g.forward(seg.number); err != nil {
			return err
		}
	}
	l.mu.Lock()
	for key, b := range l.mu.blobs {
		if b.segment <= seg.number {
			to, _ := l.appendFrame(kindBlob, key, len(b.data), func(dst []byte) []byte { return append(dst, b.data...) })
			l.mu.blobs[key] = blob{b.data, to.number}
		}
	}
	pos := l.mu.appended
	l.mu.Unlock()
	if err := l.Sync(pos); err != nil {
		return err
	}

	l.mu.Lock()
	l.mu.segments = l.mu.segments[1:]
	keep := len(l.mu.free) < maxFree && seg.size == l.opts.SegmentSize
	seg.chunks = nil
	file := seg.file
	l.mu.Unlock()

	err := file.Close()
	if keep {
		free := seg.name[:len(seg.name)-len(segmentSuffix)] + freeSuffix
		err = errors.Join(err, l.opts.FS.Rename(l.path(seg.name), l.path(free)))
		defer func() {
			l.mu.Lock()
			l.mu.free = append(l.mu.free, free)
			l.mu.Unlock()
		}()
	} else {
		err = errors.Join(err, l.opts.FS.Remove(l.path(seg.name)))
	}
	// Sync the directory before the next segment is freed. Then a crash can bring back at most this one segment, which directly precedes
	// the oldest remaining one. So recovery always finds consecutive segment numbers.
	err = errors.Join(err, l.dir.Sync())
	if err != nil {
		return fmt.Errorf("logstore: free %s: %w", seg.name, err)
	}
	return nil
}

// forward copies the group's state and its needed entries out of the segments up to the given number, so that these segments can be freed.
// The copies go to the end of the log.
func (g *Group) forward(number uint64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.mu.firstAppend != 0 && g.mu.firstAppend <= number
	if !old && g.mu.stateSegment > number || g.mu.stateSegment == 0 {
		return nil
	}
	// Copy the group's state record before its entries. The state says up to which index the group's log is truncated. Without it, a
	// recovery that no longer finds the freed segment could not tell entries that were truncated on purpose from entries that were lost.
	g.writeState(false)
	if !old {
		return nil
	}
	t := g.mu.state.TruncatedIndex
	for i := 0; i < len(g.mu.refs); {
		if uint64(g.mu.refs[i].segment) > number {
			i++
			continue
		}
		j := i
		var batch []*raftpb.Entry
		size := 0
		for j < len(g.mu.refs) && uint64(g.mu.refs[j].segment) <= number && size < maxFramePayload {
			size += int(g.mu.refs[j].length)
			j++
		}
		batch, err := g.entries(batch, t+1+uint64(i), t+1+uint64(j))
		if err != nil {
			return err
		}
		l := g.log
		l.mu.Lock()
		l.encodeEntries(kindRelocate, uint64(g.id), g.mu.state.Hard, batch, func(e *raftpb.Entry, r entryRef) {
			g.mu.refs[i] = r
			i++
			g.mu.lastAppend = uint64(r.segment)
		})
		l.mu.Unlock()
	}
	g.mu.firstAppend = 0
	if g.mu.lastAppend > number {
		g.mu.firstAppend = number + 1
	}
	return nil
}
