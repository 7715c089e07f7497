package notify

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// PostgreSQL's limits, in bytes.
const (
	channelBytesMax = 63   // NAMEDATALEN - 1
	payloadBytesMax = 7999 // NOTIFY_PAYLOAD_MAX_LENGTH - 1
)

// Host is the connection of a Session. Any goroutine may call its methods.
type Host interface {
	// Wake interrupts the connection's wait for its client. The connection then calls Session.Deliver.
	Wake()
	// Terminate ends the connection with an error.
	Terminate(err *sqlstate.Error)
}

// Session contains the channels of a database session, the pending LISTEN, UNLISTEN and NOTIFY statements of its transaction, and
// the notifications that wait for its client. Only one goroutine may use it at a time. The hub adds notifications to its inbox.
type Session struct {
	hub      *Hub
	host     Host
	database catalog.ID
	pid      uint32
	inbox    inbox

	// sent are the notifications of the transaction, without duplicates. If there are many, seen contains them too.
	sent []notification
	seen map[notification]bool
	// changes are the transaction's LISTEN and UNLISTEN statements.
	changes []change
	// channels are the channels to which the session listens, sorted by name.
	channels []string
	// added and dropped are the channels that the current commit changes.
	added, dropped []string
}

// change is a LISTEN or UNLISTEN statement. UNLISTEN with the channel "" means all channels.
type change struct {
	listen  bool
	channel string
}

// NewSession returns the session with process ID pid in a database.
func (h *Hub) NewSession(host Host, database catalog.ID, pid uint32) *Session {
	return &Session{hub: h, host: host, database: database, pid: pid}
}

// Listen makes the session listen to a channel if the transaction commits.
func (s *Session) Listen(channel string) {
	s.changes = append(s.changes, change{true, truncated(channel)})
}

// Unlisten makes the session stop listening to a channel if the transaction commits. The channel "" means all.
func (s *Session) Unlisten(channel string) {
	s.changes = append(s.changes, change{false, truncated(channel)})
}

// truncated truncates an identifier to PostgreSQL's maximum length.
func truncated(name string) string {
	if len(name) <= channelBytesMax {
		return name
	}
	end := channelBytesMax
	for end > 0 && name[end]&0xc0 == 0x80 {
		end--
	}
	return name[:end]
}

// Notify sends a notification if the transaction commits. Duplicates within a transaction are sent once.
func (s *Session) Notify(channel, payload string) error {
	switch {
	case channel == "":
		return sqlstate.New(sqlstate.InvalidParameterValue, "channel name cannot be empty")
	case len(channel) > channelBytesMax:
		return sqlstate.New(sqlstate.InvalidParameterValue, "channel name too long")
	case len(payload) > payloadBytesMax:
		return sqlstate.New(sqlstate.InvalidParameterValue, "payload string too long")
	}
	s.send(notification{database: s.database, pid: s.pid, channel: channel, payload: payload})
	return nil
}

// Take removes the notifications of the transaction, and returns their channels and payloads.
func (s *Session) Take() (sent [][2]string) {
	for _, n := range s.sent {
		sent = append(sent, [2]string{n.channel, n.payload})
	}
	s.RollbackTo(Mark{})
	return sent
}

// dedupAbove is the number of notifications above which a map is used to find duplicates.
const dedupAbove = 16

func (s *Session) send(n notification) {
	if s.seen == nil {
		if slices.Contains(s.sent, n) {
			return
		}
		if len(s.sent) >= dedupAbove {
			s.seen = make(map[notification]bool, 2*dedupAbove)
			for _, o := range s.sent {
				s.seen[o] = true
			}
		}
	}
	if s.seen != nil {
		if s.seen[n] {
			return
		}
		s.seen[n] = true
	}
	s.sent = append(s.sent, n)
}

// Mark is a position in a transaction, for savepoints. The zero value is the start of the transaction.
type Mark struct{ sent, changes int }

// Mark returns the current position.
func (s *Session) Mark() Mark { return Mark{len(s.sent), len(s.changes)} }

// RollbackTo undoes all calls of Listen, Unlisten and Notify since a mark.
func (s *Session) RollbackTo(m Mark) {
	s.sent, s.changes = s.sent[:m.sent], s.changes[:m.changes]
	s.seen = nil
}

// Pending reports whether the transaction has called Listen, Unlisten or Notify.
func (s *Session) Pending() bool { return len(s.sent)+len(s.changes) > 0 }

// Sends reports whether the transaction has notifications. If so, it must be committed with Commit.
func (s *Session) Sends() bool { return len(s.sent) > 0 }

// Channels returns the channels to which the session listens, sorted by name.
func (s *Session) Channels() []string { return s.channels }

// changed returns the channels to which the session listens if the transaction commits.
func (s *Session) changed() []string {
	to := slices.Clone(s.channels)
	for _, c := range s.changes {
		i, found := slices.BinarySearch(to, c.channel)
		switch {
		case c.listen && !found:
			to = slices.Insert(to, i, c.channel)
		case !c.listen && c.channel == "":
			to = to[:0]
		case !c.listen && found:
			to = slices.Delete(to, i, i+1)
		}
	}
	return to
}

// Prepare registers the new channels with the hub before the transaction commits, because nothing may fail afterwards.
func (s *Session) Prepare(ctx context.Context) error {
	if len(s.changes) == 0 {
		return nil
	}
	to := s.changed()
	for _, c := range to {
		if _, found := slices.BinarySearch(s.channels, c); !found {
			s.added = append(s.added, c)
		}
	}
	for _, c := range s.channels {
		if _, found := slices.BinarySearch(to, c); !found {
			s.dropped = append(s.dropped, c)
		}
	}
	if len(s.added) == 0 {
		return nil
	}
	return s.hub.awaitRound(ctx, s, s.added)
}

// Commit commits transaction t with its notifications. leased returns the last timestamp at which t may commit, or 0 if there is no limit.
// Transactions with nothing else to commit share a commit without a limit, unless their session has advisory locks.
func (s *Session) Commit(ctx context.Context, t *txn.Txn, hasLocks bool, leased func() (hlc.Timestamp, error)) error {
	rows := encode(s.sent)
	if hasLocks || !t.Traceless() || t.Isolation() == kv.Serializable && t.Used() {
		return s.hub.commitWith(ctx, t, rows, leased)
	}
	if err := s.hub.group.commit(ctx, rows); err != nil {
		return err
	}
	return t.Commit(ctx)
}

// End is called at the end of the transaction. If it has committed, the changes of channels take effect, and the listeners are
// woken.
func (s *Session) End(committed bool) {
	if !s.Pending() && len(s.added) == 0 {
		return
	}
	switch {
	case !committed:
		if len(s.added) > 0 {
			s.hub.unlisten(s, s.added...)
		}
	default:
		if len(s.dropped) > 0 {
			s.hub.unlisten(s, s.dropped...)
		}
		if len(s.changes) > 0 {
			s.channels = s.changed()
		}
		if len(s.sent) > 0 {
			s.hub.committed(s.sent)
		}
	}
	s.sent, s.changes, s.added, s.dropped, s.seen = s.sent[:0], s.changes[:0], nil, nil, nil
	if cap(s.sent) > 64*dedupAbove {
		s.sent = nil
	}
}

// CatchUp waits until the inbox has the notifications that this node has committed, which include the session's own. As in
// PostgreSQL, the client then receives them before ReadyForQuery.
func (s *Session) CatchUp() {
	if len(s.channels) == 0 || !s.hub.hasUnread(s) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.hub.awaitRound(ctx, s, nil) // if this fails, the notifications arrive later
}

// UnlistenAll stops listening to all channels at once, outside of transactions.
func (s *Session) UnlistenAll() {
	if len(s.channels) > 0 {
		s.hub.unlisten(s, s.channels...)
		s.channels = nil
	}
}
