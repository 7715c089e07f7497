package notify

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/txn"
)

// lane determines the window of a commit: the time after its start within which it must succeed.
type lane uint8

const (
	promptLane lane = iota
	lateLane
)

const (
	promptWindow = 500 * time.Millisecond
	lateWindow   = time.Minute
	// commitAttempts is the maximum number of attempts to commit within the window.
	commitAttempts = 10
)

func (l lane) window() time.Duration {
	if l == promptLane {
		return promptWindow
	}
	return lateWindow
}

// firstKey returns the first key of the commits that began at t or later.
func (l lane) firstKey(t hlc.Timestamp) keys.Key {
	return catalog.SystemKey(catalog.SysNotifications, uint64(l)<<63|uint64(max(t.Micros(), 0)))
}

// span returns the keys of the commits that began at t or later.
func (l lane) span(t hlc.Timestamp) keys.Span {
	s := keys.Span{Start: l.firstKey(t), End: lateLane.firstKey(0)}
	if l == lateLane {
		s.End = catalog.SystemSpan(catalog.SysNotifications).End
	}
	return s
}

// notification is one NOTIFY.
type notification struct {
	database catalog.ID
	pid      uint32
	channel  string
	payload  string
}

// rowFormat is the first byte of a row. A row contains notifications of one transaction, in order:
//
//	+-----------+--------------+---------+----------------+-----------------+---------+---------+
//	| format u8 | database u32 | pid u32 | channel len u8 | payload len u16 | channel | payload | ...
//	+-----------+--------------+---------+----------------+-----------------+---------+---------+
const rowFormat = 2

const headBytes = 11 // size of a notification without its text

// rowBytesFull is the size in bytes at which a row is full and gets no more notifications.
const rowBytesFull = 64 << 10

func (n *notification) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(n.database))
	b = binary.BigEndian.AppendUint32(b, n.pid)
	b = append(b, uint8(len(n.channel)))
	b = binary.BigEndian.AppendUint16(b, uint16(len(n.payload)))
	b = append(b, n.channel...)
	return append(b, n.payload...)
}

var errMalformed = errors.New("notify: malformed notification")

// eachNotification calls f for the notifications in a row.
func eachNotification(row []byte, f func(notification)) error {
	if len(row) == 0 || row[0] != rowFormat {
		return errMalformed
	}
	for r := unpack.NewReader(row[1:], errMalformed); r.Len() > 0; {
		database, pid, channel, payload := r.Uint(4), r.Uint(4), r.Uint(1), r.Uint(2)
		text := string(r.Take(int(channel + payload)))
		if r.Err() != nil {
			return r.Err()
		}
		f(notification{database: catalog.ID(database), pid: uint32(pid), channel: text[:channel], payload: text[channel:]})
	}
	return nil
}

// encode encodes notifications as rows.
func encode(list []notification) (rows [][]byte) {
	for i := range list {
		if last := len(rows) - 1; last < 0 || len(rows[last]) >= rowBytesFull {
			size := 1
			for k := i; k < len(list) && size < rowBytesFull; k++ {
				size += headBytes + len(list[k].channel) + len(list[k].payload)
			}
			rows = append(rows, append(make([]byte, 0, size), rowFormat))
		}
		last := &rows[len(rows)-1]
		*last = list[i].append(*last)
	}
	return rows
}

// rowKey returns the key of the i-th row of a transaction.
func rowKey(l lane, began hlc.Timestamp, id kv.TxnID, i int) keys.Key {
	return binary.BigEndian.AppendUint32(append(l.firstKey(began), id[:]...), uint32(i))
}

// commitWith commits t with rows of notifications. It tries the prompt lane first and then the late lane. leased returns the end
// of the node's catalog lease. leased is nil if t has used no tables.
func (h *Hub) commitWith(ctx context.Context, t *txn.Txn, rows [][]byte, leased func() (hlc.Timestamp, error)) error {
	t.SetReadOnly(false) // a read-only transaction may send notifications
	for attempt, l := 1, promptLane; ; attempt, l = attempt+1, lateLane {
		began := h.cfg.DB.Now()
		until := began.Add(l.window())
		if leased != nil {
			deadline, err := leased()
			if err != nil {
				return err
			}
			if deadline != 0 {
				until = min(until, deadline)
			}
		}
		t.SetWindow(began, until)
		for i, row := range rows {
			if err := t.Put(ctx, rowKey(l, began, t.ID(), i), row); err != nil {
				return err
			}
		}
		err := t.Commit(ctx)
		if !kv.IsLate(err) || !t.Open() || attempt == commitAttempts {
			return err
		}
		for i := range rows {
			if err := t.Delete(ctx, rowKey(l, began, t.ID(), i)); err != nil {
				return err
			}
		}
	}
}

// groupCommit commits the notifications of transactions that have nothing else to commit. While one commit runs, new
// notifications form the next group. The transactions of a group share the cost of a commit. Each is answered only when its own
// notifications are durable.
//
// The order of commits is preserved. If a transaction begins after another one was answered, it is in a later group, on this node
// or another one. This group commits at a later timestamp (catalog.InOrder). Transactions of one group run concurrently, so they
// have no order.
type groupCommit struct {
	hub    *Hub
	wanted chan struct{}

	mu      sync.Mutex
	closed  bool
	waiting []*groupMember
}

type groupMember struct {
	rows [][]byte
	// txn is the transaction that writes the rows. It is set when take removes the member from groupCommit.waiting.
	txn  txn.Handle
	done chan error
}

// groupBytesMax is the maximum size of a group's rows in bytes.
const groupBytesMax = 1 << 20

// cancelGrace is the time for which a cancelled statement waits for a commit that has begun. Afterwards the outcome is reported
// as unknown.
const cancelGrace = 100 * time.Millisecond

// commit commits rows and returns when they are durable.
func (g *groupCommit) commit(ctx context.Context, rows [][]byte) error {
	m := &groupMember{rows: rows, done: make(chan error, 1)}
	if !g.hub.start() || !g.join(m) {
		return errClosed
	}
	signal(g.wanted)
	select {
	case err := <-m.done:
		return err
	case <-ctx.Done():
	}
	if g.leave(m) {
		return context.Cause(ctx)
	}
	select {
	case err := <-m.done:
		return err
	case <-time.After(cancelGrace):
		return &txn.UnknownOutcomeError{Txn: m.txn, Cause: &kv.AmbiguousError{Cause: context.Cause(ctx)}}
	}
}

func (g *groupCommit) join(m *groupMember) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.waiting = append(g.waiting, m)
	}
	return !g.closed
}

// leave removes m from the waiting members. It returns false if a commit already includes m.
func (g *groupCommit) leave(m *groupMember) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.Index(g.waiting, m)
	if i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
	}
	return i >= 0
}

// run commits the groups one after the other until ctx ends.
func (g *groupCommit) run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-g.wanted:
		case <-ctx.Done():
		}
		for {
			t := g.hub.cfg.DB.Begin(txn.Options{Isolation: kv.ReadCommitted, Name: "notifications"})
			members := g.take(t.Handle())
			if len(members) == 0 {
				t.Close()
				break
			}
			err := g.hub.commitWith(ctx, t, joinRows(members), nil)
			t.Close()
			for _, m := range members {
				m.done <- err
			}
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	for _, m := range g.waiting {
		m.done <- errClosed
	}
	g.waiting = nil
}

// take returns the members of the next group. h is the transaction that commits them.
func (g *groupCommit) take(h txn.Handle) []*groupMember {
	g.mu.Lock()
	defer g.mu.Unlock()
	n, size := 0, 0
	for ; n < len(g.waiting) && size < groupBytesMax; n++ {
		m := g.waiting[n]
		m.txn = h
		for _, row := range m.rows {
			size += len(row)
		}
	}
	members := slices.Clone(g.waiting[:n])
	g.waiting = slices.Delete(g.waiting, 0, n)
	return members
}

// joinRows merges the rows of several members into few rows.
func joinRows(members []*groupMember) (rows [][]byte) {
	if len(members) == 1 {
		return members[0].rows
	}
	for _, m := range members {
		for _, row := range m.rows {
			if last := len(rows) - 1; last >= 0 && len(rows[last]) < rowBytesFull {
				rows[last] = append(rows[last], row[1:]...)
			} else {
				rows = append(rows, row)
			}
		}
	}
	return rows
}
