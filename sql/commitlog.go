package sql

import (
	"strings"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
)

// This file records recent commits. A serialization failure is caused by a version of a row, which contains only the timestamp of
// its transaction. The commit log maps this timestamp to the transaction.

// commitsKept is the size of the commit log. It covers the last seconds of a busy gateway.
const commitsKept = 1024

// commitLog is a ring buffer with the last writing transactions of this node.
type commitLog struct {
	mu   sync.Mutex
	ring [commitsKept]committedTxn
	next int
}

type committedTxn struct {
	ts                       hlc.Timestamp
	pid                      uint32
	userID                   catalog.ID
	user, application, query string
	started                  time.Time
}

// noteCommit records the session's transaction, which has committed at ts.
func (s *Session) noteCommit(ts hlc.Timestamp) {
	a := &s.activity // only this goroutine writes it
	query := a.query
	if endsBlock(query) {
		query = a.previous
	}
	if len(query) == activityQueryBytesMax {
		query = strings.Clone(query) // do not keep the rest of a large text in memory
	}
	l := &s.srv.commits
	l.mu.Lock()
	l.ring[l.next] = committedTxn{ts, s.args.PID, s.loginUserID, s.args.User, s.vars.ApplicationName, query, s.txn.started}
	l.next = (l.next + 1) % commitsKept
	l.mu.Unlock()
}

// endsBlock reports whether a statement is COMMIT or END. It checks only the first word.
func endsBlock(query string) bool {
	word := strings.TrimLeft(query, " \t\r\n")
	if i := strings.IndexAny(word, " \t\r\n;"); i >= 0 {
		word = word[:i]
	}
	return strings.EqualFold(word, "commit") || strings.EqualFold(word, "end")
}

// Committer returns the transaction of this node that committed at ts, if it is still in the log.
func (srv *Server) Committer(ts hlc.Timestamp) (TxnInfo, bool) {
	l := &srv.commits
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.ring {
		if c := &l.ring[i]; c.ts == ts && ts != 0 {
			return TxnInfo{Node: srv.cfg.Node, PID: c.pid, User: c.user, UserID: c.userID, Application: c.application, State: "committed",
				Query: hideSecrets(c.query), Started: c.started}, true
		}
	}
	return TxnInfo{}, false
}
