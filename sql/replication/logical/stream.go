package logical

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// Next pauses between two waits, so that a window has several transactions under load. Each range adds requests to a window, so
	// it adds rangePause to the pause, up to pauseMax.
	rangePause, pauseMax = 5 * time.Millisecond, 250 * time.Millisecond
	// windowMin and windowMax bound the length with which a stream first tries a window.
	windowMin, windowMax = 50 * time.Millisecond, time.Hour
	// defaultWindowBytes is the default of Config.WindowBytes.
	defaultWindowBytes = 16 << 20
)

// Config configures a Stream.
type Config struct {
	DB      catalog.DB
	Catalog catalog.Source
	// History reads the past. If it is nil, DB has all of it.
	History changes.History
	// Database has the tables of the stream.
	Database catalog.ID
	// After is the start. The stream has the transactions with later timestamps.
	After hlc.Timestamp
	// Tables selects the tables. It is called again after each change of the catalog. It does not get temporary tables. It gets
	// partitioned tables only for their truncations in the journal.
	Tables func(*catalog.Collection, *catalog.Table) bool
	// Journal is the timestamp after which the journal has all changes of the selected tables. Up to this time, the stream reads the
	// versions of rows. 0 means that it never reads the journal.
	Journal hlc.Timestamp
	// Journaled reports whether the journal has the selected tables of a catalog. If not, the stream reads versions. It may be nil.
	Journaled func(*catalog.Collection) bool
	// EndsWindow is called with the catalog after each of its changes, like Tables. If it returns true, the window ends with the
	// transaction that has made the change. It may be nil.
	EndsWindow func(*catalog.Collection) bool
	// WholeUpdates means that an update never becomes a delete and an insert. The order of updates then ignores unique indexes.
	WholeUpdates bool
	// WindowBytes limits the memory for the changes of one window.
	WindowBytes int
	// Pause is the minimum time between the ends of two waits of Next.
	Pause time.Duration
}

// Handler receives transactions. A transaction without changes in the selected tables is left out.
type Handler interface {
	// Begin starts the transaction with a commit timestamp. coll is the read-only catalog at this timestamp. It is the same
	// pointer until the catalog changes.
	Begin(ts hlc.Timestamp, coll *catalog.Collection) error
	// Truncate removes all rows of the tables.
	Truncate(Truncation) error
	// Row changes a row.
	Row(Row) error
	// Message passes on a message of pg_logical_emit_message.
	Message(Message) error
	// Commit ends the transaction.
	Commit(ts hlc.Timestamp) error
}

// Row is the change of one row. Old is nil for an insert, and New for a delete. Both have all columns by ordinal, including
// dropped and hidden ones. They are valid only during the call that gets them.
//
// If the change comes from the journal, Old may be NULL outside of the replica identity. The rows of an update or a delete may also have
// references there (types.Datum.IsExternal). In New, a reference stands for a large value that has not changed.
type Row struct {
	// Catalog is the catalog at the moment of the change.
	Catalog  *catalog.Collection
	Table    *catalog.Table
	Old, New types.Row
	// Rewritten says that the transaction has rewritten the table, and that New may be an old row. Such an insert is correct only
	// together with the truncation before it.
	Rewritten bool
	// Large says that the changes of the transaction exceed Config.WindowBytes. Its window has no other transaction.
	Large bool
}

// Truncation empties tables.
type Truncation struct {
	// Catalog is the catalog at the moment of the truncation.
	Catalog *catalog.Collection
	Tables  []*catalog.Table
	// Cascade and RestartIdentity are the options of the statement.
	Cascade, RestartIdentity bool
	// Derived says that the truncation comes from the versions of descriptors. It then names no partitioned tables and no options.
	Derived bool
}

// Message is a call of pg_logical_emit_message. One that is not transactional has a transaction of its own. Content is valid only
// during the call that gets it.
type Message struct {
	Transactional bool
	Prefix        string
	Content       []byte
}

// Stream delivers committed transactions in the order of their timestamps. One goroutine at a time may use it.
//
// The caller must protect the versions since Resolved from garbage collection.
type Stream struct {
	cfg    Config
	sender kv.Sender
	// resolved is the end of the last window, and epoch has the catalog at this time. epoch is nil before the first window.
	resolved hlc.Timestamp
	epoch    *epoch
	// length is the length with which the next window is tried first.
	length  time.Duration
	foreign foreignWrites
	// target is the timestamp up to which Next reads before it waits again.
	target hlc.Timestamp
	// rested is the earliest time at which the next wait may begin.
	rested time.Time
}

// NewStream returns a stream. It reads nothing yet.
func NewStream(cfg Config) *Stream {
	cfg.WindowBytes = cmp.Or(cfg.WindowBytes, defaultWindowBytes)
	if cfg.History == nil {
		cfg.History = changes.Local{Sender: cfg.DB}
	}
	return &Stream{cfg: cfg, sender: patientSender{cfg.History}, resolved: cfg.After, length: windowMax}
}

// Resolved returns the timestamp up to which all transactions have been delivered.
func (s *Stream) Resolved() hlc.Timestamp { return s.resolved }

// Catalog returns the read-only catalog as of Resolved. It is nil before the first call of Next or Read.
func (s *Stream) Catalog() *catalog.Collection {
	if s.epoch == nil {
		return nil
	}
	return s.epoch.coll
}

// readsJournal reports whether the next window comes from the journal.
func (s *Stream) readsJournal() bool {
	return s.cfg.Journal != 0 && s.resolved >= s.cfg.Journal && s.epoch.journaled
}

// Next is like Read, but follows the present. If the stream has caught up, it first waits for a commit that concerns it, or for the
// timeout. A wait can miss a commit, for example if its gateway dies. So the timeout also limits the delay of such a transaction.
func (s *Stream) Next(ctx context.Context, h Handler, timeout time.Duration) (resolved hlc.Timestamp, err error) {
	if s.epoch == nil {
		return s.Read(ctx, s.resolved, h)
	}
	if end := s.cfg.History.End(s.resolved); end != hlc.Max {
		return s.Read(ctx, end, h)
	}
	if s.resolved >= s.target {
		target, err := s.awaitCommit(ctx, time.Now().Add(timeout))
		if err != nil {
			return s.resolved, err
		}
		s.target = target
	}
	return s.Read(ctx, s.target, h)
}

// awaitCommit returns the timestamp up to which the stream should read.
func (s *Stream) awaitCommit(ctx context.Context, deadline time.Time) (hlc.Timestamp, error) {
	if wait := time.Until(s.rested); wait > 0 {
		if err := kv.Sleep(ctx, wait); err != nil {
			return 0, err
		}
	}
	spans := []keys.Span{journal.Span(s.cfg.Database)}
	if !s.readsJournal() {
		spans = append(spansOf([]*epoch{s.epoch}, false), catalog.DescriptorSpan())
	}
	ts, ranges, err := changes.Await(ctx, s.sender, spans, s.resolved, time.Until(deadline))
	s.rested = time.Now().Add(max(s.cfg.Pause, min(time.Duration(ranges)*rangePause, pauseMax)))
	now := s.cfg.DB.Now()
	if ts == 0 || ranges > 1 { // the ranges that have not answered may have later commits
		return now, err
	}
	return min(ts, now), err
}

// Read delivers the transactions of the next window, which ends at or before limit, and returns Resolved. limit must not be in
// the future. Read waits for ranges that are unavailable.
//
// If the history is gone, the error is a *kv.BeforeGCError. After any error, h may have received a part of the window. The next call
// starts at Resolved again.
func (s *Stream) Read(ctx context.Context, limit hlc.Timestamp, h Handler) (resolved hlc.Timestamp, err error) {
	if err := s.forgetForeign(ctx); err != nil {
		return s.resolved, err
	}
	if s.epoch == nil {
		if s.epoch, err = s.loadEpoch(ctx, s.resolved); err != nil {
			return s.resolved, err
		}
	}
	if limit <= s.resolved {
		return s.resolved, nil
	}
	if s.resolved < s.cfg.Journal {
		limit = min(limit, s.cfg.Journal)
	}
	w, err := s.nextWindow(ctx, min(limit, s.resolved.Add(s.length), s.cfg.History.End(s.resolved)))
	if err == nil {
		err = w.deliver(ctx, h)
	}
	if err != nil {
		return s.resolved, err
	}
	s.resolved, s.epoch = w.upTo, w.epochAt(w.upTo)
	return s.resolved, nil
}

// nextWindow reads a window that ends at or before upTo, and adapts the length of the next one.
func (s *Stream) nextWindow(ctx context.Context, upTo hlc.Timestamp) (*window, error) {
	for {
		w := &window{s: s, after: s.resolved, upTo: upTo, journaled: s.readsJournal()}
		err := w.read(ctx)
		if full, ok := errors.AsType[*fullError](err); ok {
			upTo = full.upTo
			s.length = max(upTo.Sub(s.resolved), windowMin)
			continue
		}
		if w.bytes < s.cfg.WindowBytes/4 {
			s.length = min(2*s.length, windowMax)
		}
		return w, err
	}
}

// Discard is a Handler that ignores everything.
var Discard Handler = discard{}

type discard struct{}

func (discard) Begin(hlc.Timestamp, *catalog.Collection) error { return nil }
func (discard) Message(Message) error                          { return nil }
func (discard) Truncate(Truncation) error                      { return nil }
func (discard) Row(Row) error                                  { return nil }
func (discard) Commit(hlc.Timestamp) error                     { return nil }
