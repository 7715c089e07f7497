package logical

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication/journal"
)

// replay delivers the records of the transactions with one timestamp.
type replay struct {
	*output
	// before is the epoch just before the timestamp.
	before *epoch
	reader journal.Reader
	// now is the catalog after the records so far. now.tables is set only while now equals before. edit has the descriptors that
	// are not yet in now, or is nil.
	now  *epoch
	edit *catalog.SnapshotEdit
	// selected remembers the results of Config.Tables for now.
	selected map[*catalog.Table]bool
}

// deliverJournal passes the transactions of a window of the journal to h.
func (w *window) deliverJournal(ctx context.Context, h Handler) error {
	out := &output{s: w.s, h: h}
	if w.large {
		return w.replay(ctx, out, w.upTo, func(chunk func(*change) error) error {
			return eachChange(ctx, w.s.sender, journal.Span(w.s.cfg.Database), w.after, w.upTo, chunk)
		})
	}
	for list := range byTimestamp(w.changes) {
		err := w.replay(ctx, out, list[0].ts, func(chunk func(*change) error) (err error) {
			for i := 0; i < len(list) && err == nil; i++ {
				err = chunk(&list[i])
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// replay delivers the transactions with a timestamp. each passes their chunks to a function, in the order of the keys.
func (w *window) replay(ctx context.Context, out *output, ts hlc.Timestamp, each func(func(*change) error) error) error {
	out.ts, out.epoch, out.begun = ts, w.epochAt(ts), false
	before := w.epochAt(ts.Prev())
	r := &replay{output: out, before: before, now: before}
	err := each(func(c *change) error {
		if journal.Begins(c.key) {
			if err := r.reader.End(); err != nil {
				return err
			}
			r.now, r.edit, r.selected = r.before, nil, nil
		}
		return r.reader.Read(c.value, func(rec *journal.Record) error { return r.record(ctx, rec) })
	})
	if err == nil {
		err = r.reader.End()
	}
	if err != nil || !out.begun {
		return err
	}
	return out.h.Commit(ts)
}

func (r *replay) record(ctx context.Context, rec *journal.Record) error {
	if rec.Kind == journal.KindDescriptor {
		return r.descriptor(catalog.ID(rec.Number), rec.Fields[0])
	}
	if r.edit != nil {
		snapshot := r.edit.Finish(r.ts)
		r.now = &epoch{snapshot: snapshot, coll: catalog.NewDetached(r.s.cfg.Catalog, snapshot, r.s.cfg.Database)}
		r.edit, r.selected = nil, nil
	}
	switch rec.Kind {
	case journal.KindRow:
		return r.changedRow(rec)
	case journal.KindTruncate:
		return r.truncation(rec)
	case journal.KindLoad:
		if t := r.epoch.table(catalog.ID(rec.Number)); t != nil {
			return r.allRows(ctx, t)
		}
		return nil
	}
	if err := r.begin(); err != nil {
		return err
	}
	return r.h.Message(Message{Transactional: rec.Number != 0, Prefix: string(rec.Fields[0]), Content: rec.Fields[1]})
}

func (r *replay) descriptor(id catalog.ID, encoded []byte) error {
	if r.edit == nil {
		r.edit = r.now.snapshot.Edit()
	}
	if len(encoded) == 0 {
		r.edit.Remove(id)
		return nil
	}
	d, err := catalog.DecodeDescriptor(slices.Clone(encoded))
	if err == nil {
		r.edit.Put(d)
	}
	return err
}

// table returns a table as of the present record, or nil if it is not selected.
func (r *replay) table(id catalog.ID) (*catalog.Table, error) {
	if r.now == r.before {
		if t := r.before.table(id); t != nil {
			return t, nil
		}
	}
	switch d := r.now.snapshot.ByID(id).(type) {
	case *catalog.Unreadable:
		return nil, d.Err()
	case *catalog.Table:
		selected, known := r.selected[d]
		if !known {
			if r.selected == nil {
				r.selected = map[*catalog.Table]bool{}
			}
			selected = r.s.cfg.Tables(r.now.coll, d)
			r.selected[d] = selected
		}
		if selected {
			return d, nil
		}
	}
	return nil, nil
}

func (r *replay) changedRow(rec *journal.Record) error {
	t, err := r.table(catalog.ID(rec.Number))
	if t == nil {
		return err
	}
	row := Row{Catalog: r.now.coll, Table: t}
	if f := rec.Fields[:2]; len(f[0]) > 0 {
		if r.old, err = decode(r.old, t, f[0], f[1]); err != nil {
			return err
		}
		row.Old = r.old
	}
	if f := rec.Fields[2:]; len(f[0]) > 0 {
		if r.new, err = decode(r.new, t, f[0], f[1]); err != nil {
			return err
		}
		row.New = r.new
	}
	if err := r.begin(); err != nil {
		return err
	}
	return r.h.Row(row)
}

func (r *replay) truncation(rec *journal.Record) error {
	tr := Truncation{Catalog: r.now.coll, Cascade: rec.Number&journal.Cascade != 0, RestartIdentity: rec.Number&journal.RestartIdentity != 0}
	for _, id := range rec.Tables() {
		t, err := r.table(id)
		if err != nil {
			return err
		}
		if t != nil {
			tr.Tables = append(tr.Tables, t)
		}
	}
	if tr.Tables == nil {
		return nil
	}
	if err := r.begin(); err != nil {
		return err
	}
	return r.h.Truncate(tr)
}
