package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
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

// This file lets a replica without the lease serve reads. On its own, such a follower cannot know whether it has all writes that a read
// must see. So it asks the leaseholder for a promise, called a read permit. An example is "the log up to entry 50 has all writes of table
// 100 up to timestamp 95". If this timestamp is in the past, the permit is a closed timestamp. If it is in the future, the permit is a read
// lease (readlease.go). DESIGN.md shows why the results are correct (I15).

const (
	// closeLagMin is the minimum age of a timestamp that is closed for follower reads. So a closed timestamp never pushes the commit of a
	// transaction that runs for less than this time.
	closeLagMin = time.Second
	// closeStep limits how often a follower asks the leaseholder to close a timestamp for one table. Each requested timestamp must be at
	// least closeStep above the previous one.
	closeStep = 250 * time.Millisecond
	// askTimeout is the timeout of a follower's request to the leaseholder for a closed timestamp or a read lease.
	askTimeout = 5 * time.Second
	// tablesMax is the maximum number of tables for which a follower remembers closed timestamps and read leases. Beyond this number, it
	// forgets them for all tables, and requests them again on demand.
	tablesMax = 1024
	// blocksMax limits the list of spans that a follower must not serve, because the leaseholder is about to write them (follower.blocks).
	// The limit is needed because each read searches this list. Beyond blocksMax, the follower blocks all keys instead, until the writes
	// have finished.
	blocksMax = 512

	// demandMin is how often a table must be read within readLeaseTime before a follower asks for a read lease. With fewer reads, the read
	// lease would not be worth its cost of a few messages a second.
	demandMin = 8
	// readsPerRecall decides whether a follower renews its read lease, the right to serve current reads of a table. It must have served at
	// least this many reads for each write of the table. The reason is that the leaseholder must announce each write to the follower
	// (kv.OpRecall). That message delays the write, and costs about as much as a local read saves.
	//
	// A follower with fewer reads goes without a read lease for a while. This pause doubles each time, from pauseMin to pauseMax.
	readsPerRecall     = 2
	pauseMin, pauseMax = time.Second, 30 * time.Second
	// unblockAfter limits how often a follower asks whether a write has finished. Once the leaseholder has announced a write of a key, the
	// follower cannot serve that key until it hears that the write is done. If a client reads the key meanwhile, the follower renews its
	// read lease early, because the reply lists the finished writes. Two such renewals are at least unblockAfter apart.
	unblockAfter = 20 * time.Millisecond
)

// readPermit allows a follower to serve reads of span up to the timestamp ts, once it has applied the Raft log up to index. It is a closed
// timestamp or a read lease. The leaseholder guarantees that the log up to index contains all writes in span at or below ts. The only
// exceptions are writes that the leaseholder announces to the follower beforehand (kv.OpRecall).
type readPermit struct {
	span  keys.Span
	ts    hlc.Timestamp
	index raftgroup.Index
	// leased is true if the permit is a read lease, under which the leaseholder announces each write to the follower. Otherwise the permit
	// is a closed timestamp: ts is in the past, and all later writes are above it.
	leased bool
}

// closedBy converts the result of a kv.OpClose into a readPermit, under which a follower serves reads up to the closed timestamp.
func closedBy(o *kv.Op) readPermit {
	return readPermit{span: o.Span(), ts: o.TS, index: raftgroup.Index(o.Result)}
}

// until returns the highest timestamp at which the permit lets a follower read the span s. It returns zero if s is not completely within
// the permit's span.
func (p *readPermit) until(s keys.Span) hlc.Timestamp {
	if p.ts == 0 || !p.span.Contains(s.Start) || bytes.Compare(s.End, p.span.End) > 0 {
		return 0
	}
	return p.ts
}

// followedTable is a follower's state for reads of one table in this range. It holds the table's closed timestamps or read leases, and the
// counters that decide when to request new ones. follower.mu guards it.
type followedTable struct {
	// usable is the permit (a closed timestamp or a read lease) under which this follower serves reads now. The field next is a newer
	// permit that the follower cannot use yet, because it has not applied the Raft log up to next.index. Once it has, next replaces usable.
	// If there is no newer permit, next.index is zero.
	usable, next readPermit
	// asking is true while a request for a closed timestamp or a read lease is in flight. closing is the last timestamp that the replica
	// has asked the leaseholder to close.
	asking  bool
	closing hlc.Timestamp
	// stale is true if this replica, as the leaseholder, has served bounded-staleness reads of this table. Such reads should not wait for a
	// lease transfer. So before a transfer, closeBeforeTransfer closes a timestamp for the table. This replica can then serve the reads as
	// a follower does, without the lease.
	stale bool

	// These counters decide whether the follower's read lease is worth its cost. They count the reads that clients have attempted on this
	// follower (wanted), the reads that it could serve (served), and the writes that the leaseholder has announced (recalls). The field
	// counted is the time at which counting began.
	counted                 hlc.Timestamp
	wanted, served, recalls int
	// asked is when the replica last asked for a read lease. If a read lease was refused or not worth its cost, the replica does not ask
	// again before pausedUntil. pause is the length of the last such back-off.
	asked, pausedUntil hlc.Timestamp
	pause              time.Duration
}

// worthRenewing reports whether a follower should renew its read lease, the right to serve current reads of a table. A read lease slows
// down writes, because the leaseholder must announce each write to the follower. So the follower must have served at least readsPerRecall
// reads for each announced write.
//
// The most recent write is left out of this comparison. The follower cannot serve the written key until the reply to a renewal says that
// the write has finished. If clients read only this key, the follower has had no chance to serve reads since that write.
func (t *followedTable) worthRenewing() bool { return t.served >= readsPerRecall*(t.recalls-1) }

// block is a span that the leaseholder is about to write, as it has announced with a kv.OpRecall. The follower must not serve reads of the
// span until it has applied the write.
type block struct {
	span keys.Span
	// These fields describe a write that the leaseholder has announced to this follower:
	//
	//   - number: the sequence number of the announcement (kv.OpRecall).
	//   - from: the lowest timestamp that the write can get. Reads below it are not blocked.
	//   - index: the Raft log index that the follower must apply before it serves the keys again. It is zero until the leaseholder reports
	//     that the write has finished.
	number uint64
	from   hlc.Timestamp
	index  raftgroup.Index
}

// follower is the state that a replica needs to serve reads without the range's lease. The zero value has neither closed timestamps nor
// read leases, and so serves no reads.
type follower struct {
	// lastRewrite is the log index of the last command that may have changed or removed existing data, instead of only adding versions. An
	// example is the resolution of an intent. A follower read takes no latches, so it must be repeated if it overlaps with such a command.
	// lastRewrite is set before the command changes the engine.
	lastRewrite atomic.Uint64

	// mu guards the fields below. Lock order: acquire mu before Replica.mu.
	mu     sync.Mutex
	tables map[uint32]*followedTable // by leaseUnit
	// grantorID and revoked protect the follower from delayed messages, which could grant it a read lease that is no longer valid.
	// grantorID identifies the present leaseholder, and the follower ignores grants from earlier ones. The leaseholder can also revoke all
	// read leases. revoked is the sequence number of the last such message, and the follower ignores grants that were sent before it.
	grantorID hlc.Timestamp
	revoked   uint64
	// reads is the follower's own timestamp cache, for the reads that it serves under read leases. When the leaseholder announces a write,
	// the follower answers with the keys' last read timestamps, so that the write moves above them.
	reads  *tscache.Cache
	blocks []block
}

// snapshotsUnit is a fake table id for two system keys that many transactions read, keys.Snapshots and keys.LateCommits. Followers get read
// leases per table, so they need such an id to serve these keys. No real table has this id.
const snapshotsUnit = math.MaxUint32

// leaseUnit returns the id of the table for which a follower needs a closed timestamp or a read lease in order to serve key. Two system
// keys get the fake table id snapshotsUnit. ok is false if followers never serve the key.
func leaseUnit(key keys.Key) (unit uint32, ok bool) {
	if unit, _, ok = keys.DecodeTable(key); !ok && bytes.HasPrefix(key, keys.Snapshots) {
		return snapshotsUnit, true
	}
	return unit, ok
}

// unitSpan returns the keys that one closed timestamp or read lease covers: the part of a table that lies in the range d. The parameter
// unit is the table's id. It can also be snapshotsUnit, which stands for the system keys keys.Snapshots and keys.LateCommits. The result ok
// is false if the span is empty.
func unitSpan(d *kv.RangeDescriptor, unit uint32) (span keys.Span, ok bool) {
	prefix := keys.TablePrefix(nil, unit)
	if unit == snapshotsUnit {
		prefix = keys.Snapshots
	}
	span = keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
	if bytes.Compare(span.Start, d.Start) < 0 {
		span.Start = d.Start
	}
	if bytes.Compare(span.End, d.End) > 0 {
		span.End = d.End
	}
	return span, bytes.Compare(span.Start, span.End) < 0
}

// tableLocked returns the follower's state for the table with the given id, and creates the state if necessary. It also activates the
// table's newest closed timestamp or read lease, if the replica has now applied enough of the Raft log to use it.
func (f *follower) tableLocked(unit uint32, applied raftgroup.Index) *followedTable {
	t := f.tables[unit]
	if t == nil {
		if f.tables == nil || len(f.tables) >= tablesMax {
			f.tables = make(map[uint32]*followedTable)
		}
		t = new(followedTable)
		f.tables[unit] = t
	}
	if t.next.index != 0 && t.next.index <= applied {
		t.usable, t.next = t.next, readPermit{}
	}
	return t
}

// readsThePast reports whether a follower may serve b at a closed timestamp. The batch must have kv.Header.AnyReplica, consist of
// non-locking reads, and have no uncertainty interval.
func readsThePast(b *kv.Batch) bool {
	return b.AnyReplica && b.Txn != nil && b.Txn.UncertaintyLimit <= b.Txn.ReadTS && kv.PlainReads(b.Ops)
}

// ReadAsFollower executes a batch of reads without the range's lease, if a closed timestamp or a read lease covers the reads. The batch
// must have kv.Header.LocalReplica or AnyReplica. ReadAsFollower never waits.
//
// If served is false, the leaseholder must execute the batch. This replica may then request a closed timestamp or a read lease in the
// background, for later reads.
func (r *Replica) ReadAsFollower(ctx context.Context, b *kv.Batch) (served bool, err error) {
	if b.Txn == nil || !kv.PlainReads(b.Ops) {
		return false, nil
	}
	for i := range b.Ops {
		if b.Ops[i].Check() != nil {
			return false, nil
		}
	}
	observed := b.Observed
	if served, err = r.tryRead(ctx, b, true); err == errRewritten {
		served, err = r.tryRead(ctx, b, false)
	}
	if !served {
		b.Observed = observed
	} else if f := r.cfg.Hooks.FollowerRead; f != nil && err == nil {
		f(b, rowsReturned(b))
	}
	return served, err
}

// errRewritten means that a follower read must be repeated on a snapshot of the engine. The read has used the row cache while the replica
// applied a command that did more than add new versions. So its result may be inconsistent.
var errRewritten = errors.New("replica: the read needs a snapshot of the engine")

// tryRead makes one attempt to serve a batch on a follower. If the parameter cached is true, it reads through the row cache. Otherwise it
// reads a snapshot of the engine.
//
// The read holds no latches, so the replica may apply commands meanwhile. A command that only adds versions does no harm, because these
// versions are above the read. But a command that replaces an intent by a version updates the row cache in two steps, and a read between
// them would see neither. So tryRead returns errRewritten if a read of the cache overlaps with any command that does more than add
// versions.
func (r *Replica) tryRead(ctx context.Context, b *kv.Batch, cached bool) (served bool, err error) {
	shape, lastRewrite := r.shape.Load(), r.follower.lastRewrite.Load()
	if r.checkBounds(b) != nil {
		return false, nil
	}
	req := newRequest(r, b)
	defer req.recycle()
	applied, ok := r.admitRead(req, cached)
	if req.snapshot != nil {
		defer req.snapshot.Close()
	}
	if !ok {
		return false, nil
	} else if cached && lastRewrite > uint64(applied) {
		return false, errRewritten
	}
	err = r.evaluate(ctx, req)
	// Leave the read to the leaseholder if it has met an intent. Do the same if data may have been removed during the read, by a split, a
	// Raft snapshot, the replica's removal or garbage collection.
	_, met := errors.AsType[*kv.IntentError](err)
	switch {
	case cached && r.follower.lastRewrite.Load() != lastRewrite:
		r.p.Finish(req, errRewritten)
		return false, errRewritten
	case met || shape%2 != 0 || r.shape.Load() != shape || r.refuse.Load() != nil || req.ReadTS <= r.GCThreshold():
		r.p.Finish(req, errNotServed)
		return false, nil
	}
	r.p.Finish(req, err)
	return true, err
}

var errNotServed = errors.New("replica: the follower cannot serve the read")

// reshape keeps this replica from serving follower reads until the returned function done is called. Follower reads that are already
// running also discard their results. Call it before a split or a Raft snapshot removes or replaces the replica's data.
func (r *Replica) reshape() (done func()) {
	r.shape.Add(1)
	return func() { r.shape.Add(1) }
}

// admitRead reports whether this follower may serve a read request. It may if it has applied all writes that the request can see, which a
// closed timestamp or a read lease must guarantee. If so, it prepares req for evaluation. Under a read lease, it also records the reads in
// the follower's timestamp cache, so that later writes move above them.
//
// If cached is false, the request reads a snapshot of the engine instead of the row cache.
func (r *Replica) admitRead(req *Request, cached bool) (applied raftgroup.Index, ok bool) {
	f, b, clock := &r.follower, req.Batch, r.cfg.Clock
	f.mu.Lock()
	defer f.mu.Unlock()
	r.mu.Lock()
	applied, req.NoIntents = r.mu.state.index, r.mu.state.stats.Intents == 0
	r.mu.Unlock()
	limit := max(b.Txn.ReadTS, b.Txn.UncertaintyLimit)
	clock.Update(b.Txn.ReadTS)
	now, blocked := clock.Peek(), f.blockedLocked(b.Ops, limit, applied)
	ok, leased := !blocked, false
	for i, last := 0, uint32(0); i < len(b.Ops); i++ {
		o := &b.Ops[i]
		unit, known := leaseUnit(o.Key)
		if !known {
			return 0, false
		}
		t := f.tableLocked(unit, applied)
		until := t.usable.until(o.Span())
		covered := limit <= until || until != 0 && invariant.Mutated(invariant.IgnoreClosed)
		ok, leased = ok && covered, leased || t.usable.leased
		if unit == last || !cached {
			continue
		}
		if last = unit; covered && !blocked {
			t.served++
		}
		if b.AnyReplica {
			r.maybeAskToCloseLocked(unit, t, until, b.Txn.ReadTS, now)
		} else {
			r.maybeAskForLeaseLocked(unit, t, now, blocked)
		}
	}
	if !ok {
		return 0, false
	}
	req.ReadTS, req.Cached, req.Spills = b.Txn.ReadTS, cached, r.Spills()
	if !cached {
		req.snapshot = r.cfg.Engine.NewSnapshot()
	}
	// End the read's uncertainty interval at this node's present time. Raft messages have moved this node's clock above all writes that the
	// replica has applied. So a value with a higher timestamp can only arrive after the read has begun, and the read may ignore it.
	//
	// A leaseholder can end the uncertainty interval even earlier: at its clock reading when the transaction first visited it (an observed
	// timestamp). A follower cannot, because it learns of writes late. For example, a write at 12 may already be acknowledged while the
	// follower's clock still shows 10.
	b.Observed = clock.Peek()
	if leased {
		f.noteReadsLocked(b.Ops, max(req.ReadTS, min(limit, b.Observed)))
	}
	return applied, true
}

// blockedLocked reports whether ops read a key for which the leaseholder has announced a write that this follower may not have applied yet.
// Only writes that can get a timestamp at or below ts count.
func (f *follower) blockedLocked(ops []kv.Op, ts hlc.Timestamp, applied raftgroup.Index) bool {
	for i := range f.blocks {
		k := &f.blocks[i]
		if k.index != 0 && k.index <= applied || ts < k.from {
			continue
		}
		for j := range ops {
			o := &ops[j]
			if k.span.Overlaps(o.Span()) && (o.Mode != kv.ScanKeys || slices.ContainsFunc(o.KeysInSpan(), k.span.Contains)) {
				return true
			}
		}
	}
	return false
}

func (f *follower) noteReadsLocked(ops []kv.Op, ts hlc.Timestamp) {
	if len(ops) > recallSpansMax {
		all := coveringSpan(ops)
		f.reads.AddSpan(all.Start, all.End, ts, kv.TxnID{})
		return
	}
	for i := range ops {
		switch o := &ops[i]; {
		case o.EndKey == nil:
			f.reads.AddPoint(o.Key, ts, kv.TxnID{})
		case o.Mode == kv.ScanKeys && len(o.KeyList) <= recallSpansMax:
			for _, key := range o.KeysInSpan() {
				f.reads.AddPoint(key, ts, kv.TxnID{})
			}
		default:
			f.reads.AddSpan(o.Key, o.EndKey, ts, kv.TxnID{})
		}
	}
}

// HasReadLease reports whether this follower has an unexpired read lease for key's table, and so will probably serve current reads of it.
// The call counts as a read when the follower decides whether to request or renew a read lease.
func (r *Replica) HasReadLease(key keys.Key) bool {
	unit, ok := leaseUnit(key)
	if !ok || !r.ContainsKey(key) {
		return false
	}
	f, now := &r.follower, r.cfg.Clock.Peek()
	f.mu.Lock()
	defer f.mu.Unlock()
	applied, _ := r.AppliedIndex()
	t := f.tableLocked(unit, applied)
	r.maybeAskForLeaseLocked(unit, t, now, false)
	return t.usable.ts > now
}

// maybeAskForLeaseLocked counts an attempt to read a table on this follower. If there are enough reads and few enough writes, it requests
// or renews a read lease in the background. The parameter blocked is true if the follower cannot serve this read because the leaseholder
// has announced a write of its keys.
func (r *Replica) maybeAskForLeaseLocked(unit uint32, t *followedTable, now hlc.Timestamp, blocked bool) {
	left := max(t.usable.ts, t.next.ts).Sub(now)
	if left < 0 && now.Sub(t.counted) > readLeaseTime {
		t.counted, t.wanted, t.served, t.recalls = now, 0, 0, 0
	}
	if t.wanted++; r.cfg.EagerReadLeases {
		t.wanted, t.recalls = demandMin, 0
	}
	switch {
	case t.asking || now < t.pausedUntil:
		return
	case left > readLeaseTime/2:
		if !blocked || now.Sub(t.asked) < unblockAfter || !t.worthRenewing() {
			return
		}
	case t.wanted < demandMin:
		return
	case !t.worthRenewing():
		t.pause = min(max(2*t.pause, pauseMin), pauseMax)
		t.pausedUntil = now.Add(left + t.pause)
		return
	default:
		if t.served > 0 {
			t.pause /= 2
		}
		t.counted, t.wanted, t.served, t.recalls = now, 0, 0, 0
	}
	o := kv.Op{Kind: kv.OpReadLease}
	if t.usable.leased {
		o.RefreshFrom = r.follower.grantorID
	}
	t.asked = now
	r.askLocked(unit, t, kv.Header{GatewayNode: r.cfg.Node}, o)
}

// maybeAskToCloseLocked asks the leaseholder, in the background, to close a later timestamp for a table. It does so if the table's present
// closed timestamp does not cover a read at ts, or will soon be too old for such reads.
//
// The requested timestamp is halfway between ts and now. This is a compromise. A later closed timestamp would stay useful for longer, but
// would also push more writers to later commit timestamps.
func (r *Replica) maybeAskToCloseLocked(unit uint32, t *followedTable, closed, ts, now hlc.Timestamp) {
	target := min(ts.Add(now.Sub(ts)/2), now.Add(-closeLagMin))
	if target >= ts && closed < ts.Add(target.Sub(ts)/2) && !t.asking && t.next.index == 0 && target >= t.closing.Add(closeStep) {
		t.closing = target
		r.askLocked(unit, t, kv.Header{ReadTS: target}, kv.Op{Kind: kv.OpClose})
	}
}

// askLocked requests a closed timestamp (OpClose) or a read lease (OpReadLease) for a table from the leaseholder, in the background. It
// stores the answer in t. It does not retry after a failure, because a later read will ask again.
func (r *Replica) askLocked(unit uint32, t *followedTable, h kv.Header, o kv.Op) {
	span, ok := unitSpan(r.desc.Load(), unit)
	if !ok || r.cfg.Hooks.Background == nil {
		return
	}
	o.Key, o.EndKey, t.asking = span.Start, span.End, true
	r.cfg.Hooks.Background(func(ctx context.Context, s kv.Sender) {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		b := kv.Batch{Header: h, Ops: []kv.Op{o}}
		// Ignore an answer from another range, which is possible after a split or merge. The log index in such an answer refers to that
		// range's Raft log.
		answered := s.Send(ctx, &b) == nil && b.RangeID == r.cfg.RangeID
		f, o := &r.follower, &b.Ops[0]
		f.mu.Lock()
		defer f.mu.Unlock()
		switch t.asking = false; {
		case o.Kind == kv.OpClose && answered:
			t.next = closedBy(o)
		case o.Kind == kv.OpReadLease && !(answered && o.Found && r.acceptLeaseLocked(t, unit, o)):
			t.pausedUntil = r.cfg.Clock.Peek().Add(pauseMin)
		}
	})
}

// acceptLeaseLocked stores the read lease that the leaseholder has granted in its answer o. It returns false if the read lease is invalid,
// for example because it was revoked meanwhile or comes from an earlier leaseholder.
func (r *Replica) acceptLeaseLocked(t *followedTable, unit uint32, o *kv.Op) bool {
	f := &r.follower
	s, err := decodeRecallState(o.Value)
	if err != nil || r.followLocked(s) != nil || s.issued < f.revoked {
		return false
	}
	// A follower can use a read lease only after it has applied the Raft log up to the index that the grant names. If an earlier grant is
	// still waiting for its index, keep that one and drop the new one. Each renewal names a higher index, so a lagging follower that always
	// switched to the newest grant might never reach any of them.
	applied, _ := r.AppliedIndex()
	if f.tableLocked(unit, applied); !t.next.leased {
		t.next = readPermit{span: o.Span(), ts: o.TS, index: s.index, leased: true}
	}
	return true
}

var (
	errOldGrantor     = errors.New("replica: the recall is from an earlier leaseholder")
	errUnknownHistory = errors.New("replica: the node does not know the time, so it cannot bound its earlier reads")
)

// followLocked processes s, the progress report that the leaseholder sends with each read lease and each announcement of a write. The
// report says which announced writes have finished. The follower serves their keys again once it has applied them.
//
// If the report comes from a new leaseholder, the follower first drops its old read leases. If it comes from a former leaseholder,
// followLocked returns an error.
func (r *Replica) followLocked(s recallState) error {
	f := &r.follower
	switch {
	case s.grantorID < f.grantorID:
		return errOldGrantor
	case s.grantorID == f.grantorID:
	case !r.cfg.Clock.Synchronized():
		return errUnknownHistory
	default: // the leaseholder is new, or this replica has restarted and forgotten its reads; so each key counts as read just now
		f.dropLeasesLocked()
		f.grantorID, f.revoked, f.reads, f.blocks = s.grantorID, 0, tscache.New(r.cfg.Clock.Now()), nil
	}
	applied, _ := r.AppliedIndex()
	for i := range f.blocks {
		if k := &f.blocks[i]; k.index == 0 && k.number <= s.done {
			k.index = s.index
		}
	}
	f.blocks = slices.DeleteFunc(f.blocks, func(k block) bool { return k.index != 0 && k.index <= applied })
	return nil
}

func (f *follower) dropLeasesLocked() {
	for _, t := range f.tables {
		for _, p := range [...]*readPermit{&t.usable, &t.next} {
			if p.leased {
				*p = readPermit{}
			}
		}
	}
}

// answerRecall handles the leaseholder's announcement of a write (a batch of kv.OpRecall) on a follower with read leases. The follower
// stops serving the keys, and answers with the timestamps at which it last read them. The leaseholder uses the same kind of message to
// revoke all read leases, and then sets Op.Commit in the first operation. The follower then drops all its read leases.
func (r *Replica) answerRecall(b *kv.Batch) error {
	f, first := &r.follower, &b.Ops[0]
	s, err := decodeRecallState(first.Value)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := r.followLocked(s); err != nil {
		return err
	}
	if first.Commit {
		if s.issued > f.revoked {
			f.revoked = s.issued
			f.dropLeasesLocked()
		}
		first.TS = r.cfg.Clock.Now()
		return nil
	}
	for i, last := 0, uint32(0); i < len(b.Ops); i++ {
		o := &b.Ops[i]
		if o.EndKey == nil {
			o.TS, _ = f.reads.GetPoint(o.Key)
		} else {
			o.TS, _ = f.reads.GetSpan(o.Key, o.EndKey)
		}
		f.blocks = append(f.blocks, block{span: keys.Span{Start: keys.Clone(o.Key), End: bytes.Clone(o.EndKey)}, number: s.issued, from: first.RefreshFrom})
		if unit, _ := leaseUnit(o.Key); unit != last && f.tables[unit] != nil {
			f.tables[unit].recalls++
			last = unit
		}
	}
	if len(f.blocks) > blocksMax {
		newest := slices.MaxFunc(f.blocks, func(a, b block) int { return cmp.Compare(a.number, b.number) })
		f.blocks = []block{{span: everything, number: newest.number}}
	}
	return nil
}

// RecallFromNobody answers the leaseholder's announcement of a write (kv.OpRecall) on a store that no longer has a replica of the range.
// The answer must be at or above all follower reads that the removed replica has served. Their timestamps are lost, but all of them are in
// the past, so the present time is a safe answer.
func RecallFromNobody(clock *hlc.Clock, b *kv.Batch) error {
	if !clock.Synchronized() {
		return errUnknownHistory
	}
	for i := range b.Ops {
		b.Ops[i].TS = clock.Now()
	}
	return nil
}

// noteTables remembers the tables of a bounded-staleness read that the leaseholder serves itself. Before a lease transfer,
// closeBeforeTransfer closes a timestamp for these tables, so that such reads can continue during the transfer.
func (r *Replica) noteTables(b *kv.Batch) {
	f := &r.follower
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range b.Ops {
		if table, _, ok := keys.DecodeTable(b.Ops[i].Key); ok {
			f.tableLocked(table, 0).stale = true
		}
	}
}

// closeBeforeTransfer keeps bounded-staleness reads from waiting for a lease transfer. Once the transfer has begun, this replica can serve
// such reads only as a follower does, below a closed timestamp. It has none yet, because a leaseholder needs none. So closeBeforeTransfer
// closes a timestamp for each table that has had such reads (noteTables).
func (r *Replica) closeBeforeTransfer(ctx context.Context) {
	f := &r.follower
	f.mu.Lock()
	known := maps.Clone(f.tables)
	maps.DeleteFunc(known, func(_ uint32, t *followedTable) bool { return !t.stale })
	f.mu.Unlock()
	d := r.desc.Load()
	b := kv.Batch{ReadTS: r.cfg.Clock.Now().Add(-closeLagMin), Wait: kv.WaitError}
	var tables []*followedTable
	for _, table := range slices.Sorted(maps.Keys(known)) {
		if span, ok := unitSpan(d, table); ok {
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpClose, Key: span.Start, EndKey: span.End})
			tables = append(tables, known[table])
		}
	}
	// Ignore a failure to close the timestamps, because it must not prevent the lease transfer. The only effect is that some reads go to
	// the next leaseholder.
	if len(b.Ops) == 0 || !r.IsLeaseholder() || r.Send(ctx, &b) != nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, t := range tables {
		t.next = closedBy(&b.Ops[i])
	}
}
