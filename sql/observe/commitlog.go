package observe

import (
	"strings"

	"github.com/spanlite/spanlite/kv/hlc"
)

// This file records recent commits. A serialization failure is caused by a version of a row, which contains only the timestamp of
// its transaction. The commit log maps this timestamp to the transaction.

// commitsKept is the size of the commit log. It covers the last seconds of a busy gateway.
const commitsKept = 1024

// commitLog has the recent commits of a node. It is divided by timestamp, so that sessions rarely need the same lock.
type commitLog [16]Ring[committedTxn]

// at returns the part for a timestamp. The multiplication mixes its bits.
func (l *commitLog) at(ts hlc.Timestamp) *Ring[committedTxn] {
	return &l[uint64(ts)*0x9e3779b97f4a7c15>>60]
}

type committedTxn struct {
	ts   hlc.Timestamp
	info TxnInfo
}

// NoteCommit records the session's transaction, which has committed at ts.
func (r *Recorder) NoteCommit(ts hlc.Timestamp) {
	s, a := r.state, &r.activity // only this goroutine writes them
	query := a.query
	if endsBlock(query) {
		query = a.previous
	}
	if len(query) == activityQueryBytesMax {
		query = strings.Clone(query) // do not keep the rest of a large text in memory
	}
	r.node.commits.at(ts).Add(committedTxn{ts, TxnInfo{
		Node: s.Node.ID, PID: s.Args.PID, User: s.Args.User, UserID: s.LoginUserID, Application: s.Vars.ApplicationName,
		State: "committed", Query: query, Started: s.Txn.Date,
	}})
}

// endsBlock reports whether a statement is COMMIT or END. It checks only the first word.
func endsBlock(query string) bool {
	word := strings.TrimLeft(query, " \t\r\n")
	if i := strings.IndexAny(word, " \t\r\n;"); i >= 0 {
		word = word[:i]
	}
	return strings.EqualFold(word, "commit") || strings.EqualFold(word, "end")
}

// Committer returns the transaction of this node that committed at ts, or nil if it is not in the log.
func (n *Node) Committer(ts hlc.Timestamp) *TxnInfo {
	c := n.commits.at(ts).Find(func(c *committedTxn) bool { return c.ts == ts })
	if c == nil || ts == 0 {
		return nil
	}
	c.info.Query = hideSecrets(c.info.Query)
	return &c.info
}
