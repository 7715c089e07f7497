package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
)

// GapError says that layers are missing, so that later moments cannot be restored although they were backed up.
type GapError struct {
	// The changes after From and up to To are missing. From is zero if no layer precedes the gap.
	From, To hlc.Timestamp
	// End is the last moment that is lost because of the gap. It equals To if no layer follows the gap.
	End hlc.Timestamp
}

func (e *GapError) Error() string {
	text := fmt.Sprintf("the backups have a gap: the changes from %s to %s are missing", FormatTime(e.From), FormatTime(e.To))
	if e.From == 0 {
		text = "the backups have a gap: the full backup for " + FormatTime(e.To) + " is missing or unfinished"
	}
	if e.End > e.To {
		text += ", so the later backups up to " + FormatTime(e.End) + " cannot be restored"
	}
	return text
}

// gaps returns the gaps, oldest first. written is a moment up to which layers have been written, or zero. The time between two full
// layers is no gap, because nothing says that it was ever covered.
func (ls Layers) gaps(written hlc.Timestamp) (gaps []GapError) {
	periods := ls.Restorable()
	var reach hlc.Timestamp
	for _, l := range ls.byStart() {
		if !slices.ContainsFunc(periods, func(i Interval) bool { return i.Contains(l.UpTo) }) {
			if l.After > reach || len(gaps) == 0 {
				gaps = append(gaps, GapError{From: reach, To: l.After})
			}
			gaps[len(gaps)-1].End = max(gaps[len(gaps)-1].End, l.UpTo)
		}
		reach = max(reach, l.UpTo)
	}
	if written > reach {
		gaps = append(gaps, GapError{reach, written, written})
	}
	return gaps
}

// latest returns the end of the layer that LATEST names. It is zero if there is no such object.
func (l *Location) latest(ctx context.Context) (hlc.Timestamp, error) {
	m, err := l.readManifest(ctx, latestName)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return m.UpTo, nil
}

// advanceLatest makes LATEST name a complete layer, unless it names a newer one. If two processes do this at once, the older layer
// may win. Only the loss of the newer one then goes unnoticed, until the next layer is written.
func (l *Location) advanceLatest(ctx context.Context, m *Manifest) error {
	known, err := l.latest(ctx)
	if _, damaged := errors.AsType[*DamageError](err); err != nil && !damaged || known >= m.UpTo {
		return err
	}
	return l.putManifest(ctx, latestName, &Manifest{Layer: m.Layer, Format: labelFormat, Cluster: m.Cluster})
}

// survey returns the complete layers and their gaps. written is a moment up to which the caller knows that layers were written, or
// zero.
func (l *Location) survey(ctx context.Context, written hlc.Timestamp) (Layers, []GapError, error) {
	latest, err := l.latest(ctx) // before the listing, which then has this layer
	if err != nil {
		return nil, nil, err
	}
	// A listing is not atomic. It can miss both a new incremental layer and the archive layers that Prune has deleted for it.
	for previous := []GapError(nil); ; {
		layers, err := l.Layers(ctx)
		if err != nil {
			return nil, nil, err
		}
		gaps := layers.gaps(max(written, latest))
		if len(gaps) == 0 || slices.EqualFunc(gaps, previous, func(a, b GapError) bool { return a.From == b.From && a.To == b.To }) {
			return layers, gaps, nil
		}
		previous = gaps
	}
}

// Latest returns the snapshot of the newest moment that was backed up. If a gap precedes this moment, Latest returns a *GapError.
// With allowGap, it returns the last moment that can be restored instead, and sets Snapshot.Gap.
func (l *Location) Latest(ctx context.Context, allowGap bool) (*Snapshot, error) {
	layers, gaps, err := l.survey(ctx, 0)
	if err != nil {
		return nil, err
	}
	var gap *GapError
	end := layers.end()
	if i := slices.IndexFunc(gaps, func(g GapError) bool { return g.End > end }); i >= 0 {
		gap = &gaps[i]
	}
	if gap != nil && (!allowGap || end == 0) {
		return nil, gap
	}
	s, err := l.at(ctx, end)
	if err == nil {
		s.Gap = gap
	}
	return s, err
}
