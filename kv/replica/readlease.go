package replica

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tscache"
	"github.com/spanlite/spanlite/raftgroup"
)

// This file is the leaseholder's side of read leases, and follower.go is the other side. DESIGN.md has the protocol and its proof.
//
// A read lease lets a follower, its holder, serve reads of the present for one table. The leaseholder then no longer sees all reads. It
// could commit k at timestamp 8, although the holder has just read k at 10. So before the leaseholder evaluates a write, it announces the
// written keys to each holder (kv.OpRecall). The holder stops serving these keys, and reports when it has last read them. In the example,
// the write moves to 11.

const (
	// readLeaseTime is how long a read lease lets a follower serve current reads. It is thus also the longest time that a write waits if
	// that follower has died. A healthy range lease always has more time left than this. So if the leaseholder crashes, all its read leases
	// expire before a successor takes over.
	readLeaseTime = 600 * time.Millisecond
	// readLeaseMin is the shortest time for which a follower is granted the right to serve current reads (a read lease). The range's
	// replicated state stores an upper limit for the expiry of all read leases. If less than readLeaseMin remains until that limit, the
	// leaseholder raises the limit through Raft before it grants a read lease.
	readLeaseMin = readLeaseTime * 3 / 4
	// refusalTime is how long a follower gets no read leases after it has failed to answer the announcement of a write. Such a failure
	// delays the write until the read lease expires. Without this penalty, a follower that can send but not receive would delay writes
	// again and again.
	refusalTime = 10 * time.Second
	// overdue is how long a follower may take to answer the announcement of a write, before the leaseholder stops renewing its read leases.
	// If no answer comes, the write must wait until those read leases expire, and a renewal would prolong this wait.
	overdue = 100 * time.Millisecond
	// recallSpansMax is the maximum number of keys or spans in one recall, the message that announces a write to a follower. If the write
	// has more, the recall names a single span that covers them all.
	recallSpansMax = 64
)

// expiryLimitLatch is the span of a pseudo key, which is used only as a latch. raiseExpiryLimit holds this latch while it replicates a new
// upper limit for the expiry of read leases.
var expiryLimitLatch = keys.Span{Start: keys.Key{0x05}}

// recallState tells a follower with read leases which of the announced (recalled) writes have finished, so that it can serve their keys
// again. The leaseholder sends it with each recall, and with each grant of a read lease. Its encoding is:
//
//	grantorID(8) issued(8) done(8) index(8), little-endian
type recallState struct {
	// grantorID identifies the leaseholder that has sent the message. It is a timestamp from the start of that leaseholder's lease, so a
	// later leaseholder has a higher ID.
	grantorID hlc.Timestamp
	// These fields tell a follower which announced writes have finished. The leaseholder numbers its announcements, starting at 1. The
	// field issued is the highest number so far. All writes with numbers up to the field done have finished, and are in the Raft log up to
	// the field index.
	issued, done uint64
	index        raftgroup.Index
}

func (s recallState) encode() (b []byte) {
	for _, field := range [...]uint64{uint64(s.grantorID), s.issued, s.done, uint64(s.index)} {
		b = binary.LittleEndian.AppendUint64(b, field)
	}
	return b
}

func decodeRecallState(b []byte) (recallState, error) {
	if len(b) != 32 {
		return recallState{}, errors.New("replica: malformed state of recalls")
	}
	field := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	return recallState{hlc.Timestamp(field(0)), field(1), field(2), raftgroup.Index(field(3))}, nil
}

// grantor is the leaseholder's side of read leases, which let followers serve current reads. It grants them, tracks their expiry, and
// announces writes to the followers that hold them. Each lease of the range has a new grantor. It is safe for concurrent use.
type grantor struct {
	r         *Replica
	grantorID hlc.Timestamp
	cache     *tscache.Cache
	// active is false if no follower can have a read lease, from this leaseholder or an earlier one. Writes then need not be announced, and
	// skip the mutex.
	active atomic.Bool
	// waited is true once this lease has lasted for hlc.CommitWait. A write must stay invisible to clients until hlc.CommitWait has passed
	// since its timestamp. The previous leaseholder may have written just before this lease began. So a new lease delays its first requests
	// for this long.
	waited atomic.Bool

	// mu guards the fields below. Lock order: acquire mu before Replica.mu.
	mu sync.Mutex
	// inherited is the time until which followers may still hold read leases from an earlier leaseholder. Writes wait until this time has
	// passed. It is zero if there are no such read leases.
	inherited hlc.Timestamp
	// expiryLimit is the time beyond which no read lease of this leaseholder may last. The next leaseholder will not know the read leases,
	// so it reads this limit from the replicated state, and delays its writes until then. Therefore a higher limit must be replicated
	// before it is stored here. Revoking all read leases resets the limit to 0. The field revocations counts these resets.
	expiryLimit hlc.Timestamp
	revocations int
	// proposed is the latest limit on the expiry of read leases (expiryLimit) that this leaseholder has proposed to Raft. nextExpiry is a
	// time before which no read lease expires, so that there is no need to look for expired ones earlier.
	proposed, nextExpiry hlc.Timestamp
	holders              map[keys.NodeID]*holder
	// These fields track the writes that were announced to followers with read leases. The announcements are numbered from 1.
	//
	//   - issued: the last number so far.
	//   - done: the number up to which all announced writes have finished.
	//   - open: the numbers of the unfinished writes, in ascending order.
	issued, done uint64
	open         []uint64
}

// holder is the leaseholder's record of one follower that holds read leases. grantor.mu guards it.
type holder struct {
	node   keys.NodeID
	leases map[uint32]*readLease // by leaseUnit
	// refusedUntil is the time until which this follower gets no read leases, because it has failed to answer the announcement of a write.
	// Meanwhile, writes send it no messages, and instead wait for its remaining read leases to expire.
	refusedUntil hlc.Timestamp
	// awaited is the number of unanswered messages that announce writes to this follower. The field awaitedSince is the time since which
	// the follower has answered none of them.
	awaited      int
	awaitedSince hlc.Timestamp
}

// readLease is the leaseholder's record that a follower may serve reads of a span, up to an expiry timestamp (readLease.until).
//
// A grant has two steps. First, the leaseholder creates the record with the expiry zero, and from then on announces writes in the span to
// the follower. Then it waits for the writes that were already running, sets the expiry, and answers the follower.
type readLease struct {
	span  keys.Span
	until hlc.Timestamp
	// asked is when the follower last requested this read lease. If the request is never granted, this record is removed readLeaseTime
	// later.
	asked hlc.Timestamp
}

// newGrantor returns the manager of read leases for a new lease of the range, which begins at start. It reads from the replicated state how
// long the previous leaseholder's read leases may last, so that writes can wait for them.
func (r *Replica) newGrantor(start hlc.Timestamp, cache *tscache.Cache) *grantor {
	g := &grantor{r: r, grantorID: r.cfg.Clock.Now(), cache: cache}
	stored, _, err := r.cfg.Engine.Get(nil, keys.RangeLocal(r.cfg.RangeID, suffixReadLeases))
	expiryLimit := g.grantorID.Add(readLeaseTime + hlc.MaxWidth) // the latest that is possible
	if err == nil {
		expiryLimit, _ = decodeNumber[hlc.Timestamp](stored)
	}
	if expiryLimit >= start && !invariant.Mutated(invariant.ForgetReadLeases) {
		g.inherited = expiryLimit
		g.active.Store(true)
	}
	return g
}

// grantReadLease executes a kv.OpReadLease, with which a follower asks for the right to serve current reads of a table. If the leaseholder
// refuses, the operation's Found is false.
func (r *Replica) grantReadLease(ctx context.Context, b *kv.Batch) error {
	o := &b.Ops[0]
	o.Found = false
	if err := r.checkBounds(b); err != nil {
		return err
	}
	if err := r.CheckLease(ctx); err != nil {
		return err
	}
	g := r.grantor.Load()
	unit, ok := leaseUnit(o.Key)
	if !ok || g == nil || r.cfg.Hooks.MayGrant == nil || !r.cfg.Hooks.MayGrant(r.desc.Load(), b.GatewayNode) {
		return nil
	}
	h, l, renewed := g.register(b.GatewayNode, unit, o.Span(), o.RefreshFrom)
	if l == nil {
		return nil
	}
	// Wait for the writes that began before the read lease was registered, because the follower was not told of them. They still hold their
	// latches, so any request that latches the whole span waits for them. Use an OpClose as this request. It closes only the timestamp 1,
	// far in the past, so it has no other effect.
	if !renewed && !invariant.Mutated(invariant.GrantBesideWrites) {
		barrier := kv.Batch{ReadTS: 1, Ops: []kv.Op{{Kind: kv.OpClose, Key: o.Key, EndKey: o.EndKey}}}
		if err := r.Send(ctx, &barrier); err != nil {
			return err
		}
	}
	if err := g.raiseExpiryLimit(ctx); err != nil {
		return err
	}
	r.group.Load().g.SendNotices() // the holder can use the answer only after it has applied the index in it
	g.mu.Lock()
	defer g.mu.Unlock()
	if o.Found = h.leases[unit] == l && h.refusedUntil < r.cfg.Clock.Peek() && g.expiryLimit != 0 && r.grantor.Load() == g; o.Found {
		l.until = max(l.until, g.expiryLimit)
		g.nextExpiry = min(g.nextExpiry, l.until)
		o.TS, o.Value = l.until, g.stateLocked().encode()
	}
	return nil
}

// register finds or creates the record of a follower's read lease for one table. From then on, writes in span are announced to that
// follower. It returns nil if the follower must not get the read lease now.
//
// The result renewed is true if the request only extends an unexpired read lease that this leaseholder has granted. To check this, register
// needs grantorID, which identifies the leaseholder from which the follower has its present read lease. For a renewal, the caller need not
// wait for the writes in progress, because the follower was already told of them.
func (g *grantor) register(node keys.NodeID, unit uint32, span keys.Span, grantorID hlc.Timestamp) (h *holder, l *readLease, renewed bool) {
	now := g.r.cfg.Clock.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.expireLocked(now)
	if h = g.holders[node]; h == nil {
		if h = (&holder{node: node, leases: map[uint32]*readLease{}}); g.holders == nil {
			g.holders = map[keys.NodeID]*holder{}
		}
		g.holders[node] = h
	}
	l = h.leases[unit]
	switch {
	case now <= h.refusedUntil, h.awaited > 0 && now.Sub(h.awaitedSince) > overdue, l != nil && !(bytes.Equal(l.span.Start, span.Start) && bytes.Equal(l.span.End, span.End)):
		return nil, nil, false
	case l == nil:
		l = &readLease{span: keys.Span{Start: keys.Clone(span.Start), End: keys.Clone(span.End)}}
		h.leases[unit] = l
	}
	l.asked, g.nextExpiry = now, min(g.nextExpiry, now.Add(readLeaseMin))
	g.active.Store(true)
	return h, l, l.until != 0 && grantorID == g.grantorID
}

// raiseExpiryLimit makes sure that the leaseholder may grant read leases for at least readLeaseMin from now. The range's replicated state
// stores a time beyond which no read lease lasts, and raiseExpiryLimit moves this time forward through Raft if necessary. The next
// leaseholder will not know the individual read leases, so it delays its writes until this time has passed.
func (g *grantor) raiseExpiryLimit(ctx context.Context) error {
	r := g.r
	var next hlc.Timestamp
	var revocations int
	needed := func(now hlc.Timestamp) bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		next, revocations = max(now.Add(readLeaseTime), g.inherited), g.revocations
		if g.expiryLimit >= now.Add(readLeaseMin) || r.grantor.Load() != g {
			return false
		}
		g.proposed = next
		return true
	}
	if !needed(r.cfg.Clock.Now()) {
		return nil
	}
	p, err := r.runExclusive(ctx, 0, &expiryLimitLatch, func(_ *kv.RangeDescriptor, now hlc.Timestamp) (*command, error) {
		if !needed(now) {
			return nil, nil
		}
		return r.expiryLimitCommand(next), nil
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	if p != nil && err == nil && revocations == g.revocations {
		g.expiryLimit = max(g.expiryLimit, next)
	}
	return err
}

// expiryLimitCommand returns a command that stores the timestamp beyond which no read lease lasts.
func (r *Replica) expiryLimitCommand(expiryLimit hlc.Timestamp) *command {
	b := r.cfg.Engine.NewBatch()
	defer b.Close()
	b.Put(keys.RangeLocal(r.cfg.RangeID, suffixReadLeases), binary.LittleEndian.AppendUint64(nil, uint64(expiryLimit)))
	return &command{kind: cmdWrite, writes: bytes.Clone(b.Repr())}
}

// stateLocked returns the progress report that the leaseholder adds to each message to a follower with read leases. It tells which of the
// announced writes have finished, so that the follower can serve their keys again.
//
// While the outcome of a multi-range commit is unknown (Doubts), the report lists no further writes as finished. The versions of such a
// commit may still be removed, so followers must not serve them.
func (g *grantor) stateLocked() recallState {
	if g.r.doubts.list.Load() == nil {
		if g.done = g.issued; len(g.open) > 0 && !invariant.Mutated(invariant.EndRecallsEarly) {
			g.done = g.open[0] - 1
		}
	}
	applied, _ := g.r.AppliedIndex()
	return recallState{grantorID: g.grantorID, issued: g.issued, done: g.done, index: applied}
}

// expireLocked removes the read leases that have expired. The follower may have served reads of any key up to the expiry, and will not
// report them. So expireLocked updates the timestamp cache as if the read lease's whole span had been read at the time of the expiry.
func (g *grantor) expireLocked(now hlc.Timestamp) {
	if now <= g.nextExpiry {
		return
	}
	if g.inherited != 0 && g.inherited < now {
		g.cache.AddSpan(everything.Start, everything.End, g.inherited, kv.TxnID{})
		g.inherited = 0
	}
	g.nextExpiry = cmp.Or(g.inherited, hlc.Max)
	for _, h := range g.holders {
		for unit, l := range h.leases {
			if end := cmp.Or(l.until, l.asked.Add(readLeaseTime)); end >= now {
				g.nextExpiry = min(g.nextExpiry, end)
				continue
			}
			g.cache.AddSpan(l.span.Start, l.span.End, l.until, kv.TxnID{})
			delete(h.leases, unit)
		}
	}
	g.active.Store(g.nextExpiry != hlc.Max)
}

// recall identifies the announcement of one write to the followers that hold read leases for its keys. These followers do not serve the
// keys until they learn that the write has finished. The zero value means that no follower had to be told.
type recall struct {
	g      *grantor
	number uint64
}

// end marks an announced write as finished. The followers with read leases learn this from the leaseholder's next message, and can then
// serve the write's keys again. Call it once the write is applied, or can no longer be applied under this lease.
func (c recall) end() {
	if g := c.g; g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.open = slices.DeleteFunc(g.open, func(number uint64) bool { return number == c.number })
	}
}

// message is a batch of kv.OpRecall, which announces a write to one follower with read leases.
type message struct {
	to    *holder
	batch kv.Batch
	// until is the latest expiry of the follower's read leases that cover the written keys. The flag silent is true if the follower has
	// failed to answer this announcement of a write, or an earlier one.
	until  hlc.Timestamp
	silent bool
}

// needsRecall reports whether the leaseholder must contact the followers with read leases before it executes o. This applies to writes of
// rows, and to OpLastRead, which needs the timestamps of the followers' reads. It does not apply to the resolution of an intent, because a
// follower never serves a key with an intent.
func needsRecall(o *kv.Op) bool {
	how := o.Kind.Latching()
	return (how == kv.LatchWrite || how == kv.LatchBackfill) && o.Kind.RowUse() != kv.ResolvesRows || o.Kind == kv.OpLastRead
}

// recallWrites announces the keys that a request is about to write to all followers that have read leases for them. The request must hold
// its latches. Afterwards, the timestamp cache includes the followers' reads of these keys. No follower serves the keys again before it has
// applied the writes.
func (g *grantor) recallWrites(ctx context.Context, req *Request) error {
	if !g.active.Load() || invariant.Mutated(invariant.SkipRecall) ||
		!slices.ContainsFunc(req.Batch.Ops, func(o kv.Op) bool { return needsRecall(&o) }) {
		return nil
	}
	if err := g.awaitInherited(ctx); err != nil {
		return err
	}
	var from hlc.Timestamp
	if t := req.Batch.Txn; t != nil {
		from = t.WriteTS
	}
	var messages []*message
	g.mu.Lock()
	for _, node := range slices.Sorted(maps.Keys(g.holders)) {
		if m := g.holders[node].messageFor(req.Batch.Ops); m != nil {
			messages = append(messages, m)
		}
	}
	if messages != nil {
		g.issued++
		g.open, req.recall = append(g.open, g.issued), recall{g, g.issued}
		g.addressLocked(messages, from)
	}
	g.mu.Unlock()
	if messages == nil {
		return nil
	}
	return req.Batch.Step("recall", func() error { return g.deliver(ctx, messages) })
}

// messageFor builds the message that announces the writes in ops to the follower h. The message names only keys that h's read leases cover.
// The result is nil if there are no such keys.
func (h *holder) messageFor(ops []kv.Op) (m *message) {
	if len(h.leases) == 0 {
		return nil
	}
	add := func(o *kv.Op, l *readLease) {
		if l == nil || !l.span.Overlaps(o.Span()) {
			return
		}
		if m == nil {
			m = &message{to: h}
		}
		m.batch.Ops, m.until = append(m.batch.Ops, kv.Op{Kind: kv.OpRecall, Key: o.Key, EndKey: o.EndKey}), max(m.until, l.until)
		if len(m.batch.Ops) > recallSpansMax {
			all := coveringSpan(m.batch.Ops)
			m.batch.Ops = append(m.batch.Ops[:0], kv.Op{Kind: kv.OpRecall, Key: all.Start, EndKey: all.End})
		}
	}
	for i := range ops {
		switch o := &ops[i]; {
		case !needsRecall(o):
		case o.EndKey != nil:
			for _, l := range h.leases {
				add(o, l)
			}
		default:
			if unit, ok := leaseUnit(o.Key); ok {
				add(o, h.leases[unit])
			}
		}
	}
	return m
}

// coveringSpan returns the smallest span with the keys of all operations.
func coveringSpan(ops []kv.Op) (all keys.Span) {
	last := &ops[0]
	for i := range ops {
		o := &ops[i]
		if all.Start == nil || bytes.Compare(o.Key, all.Start) < 0 {
			all.Start = o.Key
		}
		if bytes.Compare(o.EndKey, all.End) > 0 {
			all.End = o.EndKey
		}
		if bytes.Compare(o.Key, last.Key) > 0 {
			last = o
		}
	}
	if bytes.Compare(last.Key, all.End) >= 0 {
		all.End = keys.Next(last.Key)
	}
	return all
}

// addressLocked prepares the messages that announce a write to followers: it fills in their headers, and counts them as in flight. The
// given timestamp is the lowest one that the write can get, and is sent with each message.
func (g *grantor) addressLocked(messages []*message, from hlc.Timestamp) {
	state, now := g.stateLocked().encode(), g.r.cfg.Clock.Peek()
	for _, m := range messages {
		m.batch.RangeID, m.batch.Now, m.silent = g.r.cfg.RangeID, now, now <= m.to.refusedUntil
		m.batch.Ops[0].Value, m.batch.Ops[0].RefreshFrom = state, from
		if m.to.awaited++; m.to.awaited == 1 {
			m.to.awaitedSince = now
		}
		if m.until == 0 { // the grant may be on its way
			m.until = now.Add(readLeaseTime)
		}
	}
}

// deliver sends the announcements of a write to the followers in parallel. Each follower answers with the times at which it last read the
// keys, and deliver records these reads in the timestamp cache. If a follower does not answer, deliver waits until that follower's read
// leases have expired.
func (g *grantor) deliver(ctx context.Context, messages []*message) error {
	clock := g.r.cfg.Clock
	send := func(m *message) {
		patience := max(m.until.Sub(clock.Peek()), readLeaseTime/2)
		if invariant.Mutated(invariant.IgnoreSilentHolders) {
			patience /= 20
		}
		if !m.silent {
			bounded, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			m.silent = g.r.cfg.Hooks.Recall(bounded, m.to.node, &m.batch) != nil
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if m.to.awaited--; !m.silent {
			m.to.awaitedSince = clock.Peek()
		}
	}
	var wg sync.WaitGroup
	for _, m := range messages[1:] {
		wg.Go(func() { send(m) })
	}
	send(messages[0])
	if wg.Wait(); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var expiry hlc.Timestamp
	for _, m := range messages {
		if m.silent {
			expiry = max(expiry, g.refuse(m.to))
			continue
		}
		for i := range m.batch.Ops {
			o := &m.batch.Ops[i]
			if clock.Update(o.TS); invariant.Mutated(invariant.ForgetFollowerReads) {
				continue
			}
			if o.EndKey == nil {
				g.cache.AddPoint(o.Key, o.TS, kv.TxnID{})
			} else {
				g.cache.AddSpan(o.Key, o.EndKey, o.TS, kv.TxnID{})
			}
		}
	}
	if invariant.Mutated(invariant.IgnoreSilentHolders) {
		return nil
	}
	return g.await(ctx, expiry)
}

// refuse penalizes a follower that has not answered the announcement of a write. For the duration refusalTime, the follower gets no new or
// renewed read leases. The result is the time at which its last read lease expires.
func (g *grantor) refuse(h *holder) (until hlc.Timestamp) {
	g.mu.Lock()
	defer g.mu.Unlock()
	h.refusedUntil = g.r.cfg.Clock.Peek().Add(refusalTime)
	for unit, l := range h.leases {
		if until = max(until, l.until); l.until == 0 {
			delete(h.leases, unit)
		}
	}
	return until
}

// awaitInherited waits until all read leases that earlier leaseholders may have granted have expired. This leaseholder does not know their
// holders, so it cannot announce writes to them.
func (g *grantor) awaitInherited(ctx context.Context) error {
	g.mu.Lock()
	g.expireLocked(g.r.cfg.Clock.Now())
	inherited := g.inherited
	g.mu.Unlock()
	return g.await(ctx, inherited)
}

// await waits until the clock has passed the given timestamp, and then removes the followers' read leases that have expired. It does
// nothing if the timestamp is zero.
func (g *grantor) await(ctx context.Context, until hlc.Timestamp) error {
	if until == 0 {
		return nil
	}
	if err := g.r.cfg.Clock.WaitUntil(ctx, until); errors.Is(err, hlc.ErrUnsynchronized) {
		return &kv.UnavailableError{RangeID: g.r.cfg.RangeID, Cause: err}
	} else if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.expireLocked(g.r.cfg.Clock.Now())
	return nil
}

// endReadLeases revokes all read leases before a lease transfer, and records in the replicated state that none is left. So the next
// leaseholder's writes need not wait for them to expire. The caller must hold the latches of all keys, and the semaphore Replica.admin.
func (r *Replica) endReadLeases(ctx context.Context, term raftgroup.Term) error {
	if invariant.Mutated(invariant.ForgetReadLeases) {
		return nil // this imitates a transfer by raftgroup, which tests rarely reach
	}
	granted, err := r.grantor.Load().revoke(ctx)
	if !granted || err != nil || r.Frozen() {
		return err
	}
	p := &pending{}
	p.proposal.Owner = p
	return r.run(ctx, p, r.expiryLimitCommand(0), term, nil, nil)
}

// revoke ends the read leases of all followers, before a split, merge or transfer gives the keys to another leaseholder. Afterwards, this
// node's clock is above all reads that followers have served. The caller must hold the latches of all keys, and the semaphore
// Replica.admin. g may be nil.
//
// The range's replicated state stores a time beyond which no read lease lasts, and the next leaseholder delays its writes until then. This
// stored time stays as it is. If it may still be in the future, revoke returns true, and the caller can then reset it (endReadLeases).
func (g *grantor) revoke(ctx context.Context) (granted bool, err error) {
	if g == nil || invariant.Mutated(invariant.KeepReadLeases) {
		return g != nil, nil
	}
	if err := g.awaitInherited(ctx); err != nil {
		return false, err
	}
	var messages []*message
	g.mu.Lock()
	// Keep new read leases from being granted, by setting the latest permitted expiry to 0. A grant would first have to raise this limit
	// again. It cannot do so yet, because that needs the semaphore Replica.admin, which the caller holds.
	granted, g.expiryLimit = g.proposed >= g.r.cfg.Clock.Peek(), 0
	g.revocations++
	for _, node := range slices.Sorted(maps.Keys(g.holders)) {
		if m := g.holders[node].messageFor([]kv.Op{{Kind: kv.OpClear, Key: everything.Start, EndKey: everything.End}}); m != nil {
			m.batch.Ops = []kv.Op{{Kind: kv.OpRecall, Key: keys.Key{0}, EndKey: everything.End, Commit: true}}
			messages = append(messages, m)
		}
	}
	g.issued++
	g.addressLocked(messages, 0)
	g.mu.Unlock()
	if messages == nil {
		return granted, nil
	}
	if err := g.deliver(ctx, messages); err != nil {
		return false, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range messages {
		clear(m.to.leases)
	}
	return granted, nil
}
