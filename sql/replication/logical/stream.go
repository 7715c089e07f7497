package logical

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// journalPause is the minimum time between two windows of the journal. Under load, each window then has several transactions.
	journalPause = 5 * time.Millisecond
	// lag is how far Next stays behind the present while it reads versions. It never pushes the timestamp of a transaction that is
	// shorter than this.
	lag = 300 * time.Millisecond
	// interval is the length of a window of versions if the stream has caught up.
	interval = 250 * time.Millisecond
	// windowMin and windowMax bound the length with which a stream first tries a window.
	windowMin, windowMax = 50 * time.Millisecond, time.Hour
	// DefaultWindowBytes is the default of Config.WindowBytes.
	DefaultWindowBytes = 16 << 20
)

// Config configures a Stream.
type Config struct {
	DB      catalog.DB
	Catalog catalog.Source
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
// If the change comes from the journal, Old may be NULL outside of the replica identity.
type Row struct {
	// Catalog is the catalog at the moment of the change.
	Catalog  *catalog.Collection
	Table    *catalog.Table
	Old, New types.Row
	// Rewritten says that the transaction has rewritten the table, and that New may be an old row. Such an insert is correct only
	// together with the truncation before it.
	Rewritten bool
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

// Stream delivers committed transactions in the order of their timestamps. It has no goroutines. One goroutine at a time may use it.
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
	// woken is the time at which Next last began to read the journal.
	woken time.Time
}

// NewStream returns a stream. It reads nothing yet.
func NewStream(cfg Config) *Stream {
	cfg.WindowBytes = cmp.Or(cfg.WindowBytes, DefaultWindowBytes)
	return &Stream{cfg: cfg, sender: patientSender{cfg.DB}, resolved: cfg.After, length: windowMax}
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

// UseJournal sets Config.Journal. ts must not be before Resolved.
func (s *Stream) UseJournal(ts hlc.Timestamp) { s.cfg.Journal = ts }

// readsJournal reports whether the next window comes from the journal.
func (s *Stream) readsJournal() bool {
	return s.cfg.Journal != 0 && s.resolved >= s.cfg.Journal && s.epoch.journaled
}

// Next is like Read, but follows the present. If the stream has caught up, it first waits for at most a second. A commit in the
// journal ends this wait.
func (s *Stream) Next(ctx context.Context, h Handler) (resolved hlc.Timestamp, err error) {
	if s.epoch == nil {
		return s.Read(ctx, s.resolved, h)
	}
	if s.readsJournal() {
		limit, err := s.awaitCommit(ctx)
		if err != nil {
			return s.resolved, err
		}
		return s.Read(ctx, limit, h)
	}
	if wait := s.resolved.Add(lag + interval).Sub(s.cfg.DB.Now()); wait > 0 {
		if err := kv.Sleep(ctx, min(wait, lag+interval)); err != nil {
			return s.resolved, err
		}
	}
	return s.Read(ctx, s.cfg.DB.Now().Add(-lag), h)
}

// awaitCommit waits for a commit in the journal, and returns the timestamp up to which the stream should read.
func (s *Stream) awaitCommit(ctx context.Context) (hlc.Timestamp, error) {
	if wait := journalPause - time.Since(s.woken); wait > 0 {
		if err := kv.Sleep(ctx, wait); err != nil {
			return 0, err
		}
	}
	ts, err := changes.Await(ctx, s.sender, journal.Span(s.cfg.Database).Start, journal.KeyAt(s.cfg.Database, s.cfg.DB.Now()), s.resolved)
	s.woken = time.Now()
	return min(ts, s.cfg.DB.Now()), err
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
	w, err := s.nextWindow(ctx, min(limit, s.resolved.Add(s.length)))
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
