package sql

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/txn"
)

// At READ COMMITTED, each statement has its own snapshot. If the statement has read a value that may have been written before it
// began, it starts over with a later snapshot. So does a statement that has waited for a row whose primary key has changed
// (txn.NeedsNewSnapshot). This applies to the statements of clients and to those of PL/pgSQL functions.

// beginning is the state before a statement, to which the session returns before the statement starts over.
type beginning struct {
	s        *Session
	output   OutputMark
	notices  notify.Mark
	advisory advisoryMark
	writes   int
	files    fileTime
	// savepoint undoes the writes of the statement, if undoes is true. Otherwise only a statement without writes can start over.
	savepoint subtransaction
	undoes    bool
	// ended is Session.endedInside.
	ended bool
}

// beforeStatement returns the state before a statement. undoes says that the statement must be able to start over after it has
// written.
func (s *Session) beforeStatement(undoes bool) beginning {
	b := beginning{
		s: s, output: s.client.Mark(), notices: s.notices.Mark(), advisory: s.markAdvisory(), writes: s.txn.kv.Writes(), ended: s.endedInside,
		files: s.txn.files.now,
	}
	if b.undoes = undoes && s.txn.kv != nil && s.txn.kv.Isolation() == kv.ReadCommitted; b.undoes {
		b.savepoint = s.beginSubtransaction()
	}
	return b
}

// mayWrite reports whether a statement can change data, directly or in a function.
func mayWrite(p *plan.Physical) bool { return !p.ReadOnly || p.CallsMayWrite }

// finished releases the savepoint. The statement can no longer start over.
func (b *beginning) finished() {
	if b.undoes {
		b.savepoint.forget()
	}
}

// startOver is called when the statement has failed with err. If it returns true, it has undone the effects of the statement,
// which can run again. Otherwise it has changed nothing.
func (b *beginning) startOver(err error, attempt int) bool {
	s, t := b.s, b.s.txn.kv
	if attempt >= retriesMax || !txn.NeedsNewSnapshot(err) || s.ctx.cause() != nil || s.endedInside != b.ended || s.txn.asOf != 0 ||
		t == nil || !t.Open() || t.Isolation() != kv.ReadCommitted || !b.undoes && t.Writes() != b.writes ||
		s.txn.files.movedSince(b.files) || !b.rewind() {
		b.finished()
		return false
	}
	s.countRetry(err)
	s.notices.RollbackTo(b.notices)
	s.closeFiles(func(f *largeObjectFile) bool { return f.opened > b.files })
	return !b.undoes || b.savepoint.Rollback(err) == nil
}

// rewind removes the answers and the session-level advisory locks of the statement. It returns false if this is impossible.
func (b *beginning) rewind() bool { return b.s.client.Rewind(b.output) && b.s.undoAdvisory(b.advisory) }
