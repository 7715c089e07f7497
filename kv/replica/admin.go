package replica

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/latch"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup"
)

// runExclusive runs one administrative operation, such as a split, and excludes all others meanwhile. The replica must have the lease.
// runExclusive calls fn to build a command, proposes the command, and waits until it is applied. fn returns nil if there is nothing to
// propose. If expect is not 0, the range descriptor must have this generation.
//
// If the caller passes a span, runExclusive holds a write latch on it throughout, so that no request runs there. The operation must then
// not see writes that may still be undone. So runExclusive first waits for the outcome of each interrupted multi-range commit that has
// written to this range (Doubts).
func (r *Replica) runExclusive(ctx context.Context, expect uint64, quiet *keys.Span, fn func(d *kv.RangeDescriptor, now hlc.Timestamp) (*command, error)) (*pending, error) {
	if err := r.lockAdmin(ctx); err != nil {
		return nil, err
	}
	defer r.unlockAdmin()
	for {
		now := r.cfg.Clock.Now()
		if f := r.refuse.Load(); f != nil && !(r.Frozen() && isFrozenError(f.err)) {
			return nil, f.err
		}
		if _, ok := r.lease(now, 0); !ok {
			if err := r.awaitLease(ctx, now, 0); err != nil {
				return nil, err
			}
		}
		var guard *latch.Guard
		if quiet != nil {
			var err error
			if guard, err = r.latch(ctx, []latch.Latch{{Span: *quiet, Write: true}}, nil); err != nil {
				return nil, err
			}
		}
		g := r.grantor.Load()
		if quiet == &everything {
			if _, err := g.revoke(ctx); err != nil {
				r.release(guard)
				return nil, err
			}
		}
		now = r.cfg.Clock.Now()
		l, ok := r.lease(now, 0)
		if !ok || r.grantor.Load() != g {
			r.release(guard)
			continue
		}
		if r.runningLockSearch() != nil { // the lease has begun after lockAdmin
			r.release(guard)
			if err := r.awaitLockSearch(ctx); err != nil {
				return nil, err
			}
			continue
		}
		d := r.desc.Load()
		if expect != 0 && d.Generation != expect {
			r.release(guard)
			return nil, &kv.RangeMismatchError{RangeID: r.cfg.RangeID, Descs: []*kv.RangeDescriptor{d}}
		}
		if doubts := r.allDoubts(); quiet != nil && doubts != nil {
			r.release(guard)
			if err := r.resolveDoubts(ctx, doubts); err != nil {
				return nil, err
			}
			continue
		}
		c, err := fn(d, now)
		if err != nil || c == nil {
			r.release(guard)
			return nil, err
		}
		p := &pending{locks: c.locks}
		p.proposal.Owner = p
		err = r.run(ctx, p, c, l.Term, guard, c.changes)
		if _, ambiguous := err.(*kv.AmbiguousError); !ambiguous {
			r.release(guard)
		}
		return p, err
	}
}

// runningLockSearch returns nil unless this leaseholder is still asking the gateways for the row locks of its predecessor. The result is then a
// channel that is closed at the end of this search.
func (r *Replica) runningLockSearch() <-chan struct{} {
	restored := r.rowLocks.restored.Load()
	if restored == nil {
		return nil
	}
	select {
	case <-*restored:
		return nil
	default:
		return *restored
	}
}

// awaitLockSearch waits until the leaseholder knows the row locks of its predecessor. A transfer, a split or a merge must pass them all on.
func (r *Replica) awaitLockSearch(ctx context.Context) error {
	if restored := r.runningLockSearch(); restored != nil {
		select {
		case <-restored:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (r *Replica) lockAdmin(ctx context.Context) error {
	if err := r.awaitLockSearch(ctx); err != nil {
		return err
	}
	select {
	case r.admin <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (r *Replica) unlockAdmin() { <-r.admin }

func (r *Replica) release(g *latch.Guard) {
	if g != nil {
		r.latches.Release(g)
	}
}

func isFrozenError(err error) bool { return errors.Is(err, errFrozen) }

// Split splits the range at key. The left part keeps the range id and the replica ids. The right part becomes the range newRange
// on the same stores, and its replica ids start at 1. Split returns when this replica has applied the split. The caller updates
// the range directory.
//
// expect is the generation that the caller has seen, or 0 for any. If the generation differs, Split returns a RangeMismatchError.
// Other errors are those of Send.
func (r *Replica) Split(ctx context.Context, key keys.Key, newRange keys.RangeID, expect uint64) (left, right *kv.RangeDescriptor, err error) {
	early := &earlyCount{key: key}
	defer r.counting.CompareAndSwap(early, nil)
	if err := r.countEarly(ctx, expect, early); err != nil {
		return nil, nil, err
	}
	p, err := r.runExclusive(ctx, expect, &everything, func(d *kv.RangeDescriptor, now hlc.Timestamp) (*command, error) {
		if bytes.Compare(key, d.Start) <= 0 || bytes.Compare(key, d.End) >= 0 {
			return nil, fmt.Errorf("replica: split of %s at %x, which is not inside the range: %w", d, key,
				&kv.RangeMismatchError{RangeID: d.RangeID, Descs: []*kv.RangeDescriptor{d}})
		}
		for _, rd := range d.Replicas {
			if rd.Role != kv.Voter && rd.Role != kv.Learner {
				return nil, fmt.Errorf("replica: split of %s during a membership change", d)
			}
		}
		s := SplitTrigger{Left: *d, Floor: now}
		s.Left.End = keys.Clone(key)
		s.Left.Generation++
		s.Right = kv.RangeDescriptor{RangeID: newRange, Start: s.Left.End, End: d.End, Generation: s.Left.Generation}
		for i, rd := range d.Replicas {
			rd.Replica = keys.ReplicaID(i + 1)
			s.Right.Replicas = append(s.Right.Replicas, rd)
		}
		s.Right.NextReplicaID = keys.ReplicaID(len(d.Replicas) + 1)
		var err error
		if s.RightStats, err = r.rightStats(d, early); err != nil {
			return nil, err
		}
		return &command{kind: cmdSplit, trigger: s.encode(nil)}, nil
	})
	if err != nil {
		return nil, nil, err
	}
	if invariant.Mutated(invariant.EarlyAck) && p.right == nil {
		return nil, nil, errors.New("replica: the split is not applied yet")
	}
	return p.desc, p.right, nil
}

// exactSplitBytes is the largest range that a split scans while it blocks all requests. A split must scan its right side to compute that
// side's MVCC statistics, which takes about 0.1 s per 64 MB on an idle machine. A larger range is scanned beforehand, while it still serves
// requests (earlyCount).
const exactSplitBytes = 4 << 20

// earlyCount computes the statistics of the right side of a split in advance, while the range still serves requests. It counts the data in
// a snapshot of the engine, and adds the writes that are applied after the snapshot. So the split need not block requests during a long
// scan.
type earlyCount struct {
	key keys.Key
	// generation and term are the range's descriptor generation and lease term at the time of the scan that precedes a split. If either has
	// changed since, the scanned statistics may be wrong, and the split computes them again. The generation is 0 if there was no such scan.
	generation uint64
	term       raftgroup.Term

	mu    sync.Mutex
	right Stats
}

// countEarly computes the MVCC statistics of the right side of a planned split in advance, so that the split need not block requests for a
// long scan. It scans a snapshot of the engine, and stores the result in c. It does nothing for a range of at most exactSplitBytes.
func (r *Replica) countEarly(ctx context.Context, expect uint64, c *earlyCount) error {
	if all := r.Stats(); all.Bytes() <= exactSplitBytes {
		return nil
	}
	var snap *storage.Snapshot
	var end keys.Key
	_, err := r.runExclusive(ctx, expect, &everything, func(d *kv.RangeDescriptor, _ hlc.Timestamp) (*command, error) {
		if d.Contains(c.key) && r.counting.CompareAndSwap(nil, c) {
			snap, end, c.generation, c.term = r.cfg.Engine.NewSnapshot(), d.End, d.Generation, r.Lease().Term
		}
		return nil, nil
	})
	if snap == nil {
		return err
	}
	right, err := mvcc.ComputeStats(snap, c.key, end)
	c.add(right)
	return errors.Join(err, snap.Close())
}

func (c *earlyCount) add(s Stats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.right.Add(s)
}

// written adds a request's writes to the statistics that were computed in advance for the right side of a planned split. The request must
// be applied, and must still hold its latches. Its statistics do not distinguish the two sides, so they are divided in proportion. For
// example, if 3 of its 4 writes are on the right side, that side gets 3/4.
func (c *earlyCount) written(req *Request) {
	var all, right int64
	for i := range req.Batch.Ops {
		if o := &req.Batch.Ops[i]; o.Kind.IsWrite() {
			all++
			if bytes.Compare(o.Key, c.key) >= 0 {
				right++
			}
		}
	}
	if right == 0 {
		return
	}
	s, part := &req.Stats, func(n int64) int64 { return n * right / all }
	c.add(Stats{
		Keys: part(s.Keys), Versions: part(s.Versions), Tombstones: part(s.Tombstones),
		KeyBytes: part(s.KeyBytes), ValueBytes: part(s.ValueBytes), RangeTombstones: part(s.RangeTombstones),
	})
}

// rightStats returns the MVCC statistics of the right side of a split. To save a long scan, it uses the statistics that were computed in
// advance, if they are still valid. These may be slightly wrong, so rightStats counts the intents again. The number of intents must be
// exact, because readers do not look for intents if it is zero. The caller must have latched all keys.
func (r *Replica) rightStats(d *kv.RangeDescriptor, c *earlyCount) (Stats, error) {
	if c.generation == 0 || c.generation != d.Generation || c.term != r.Lease().Term {
		return mvcc.ComputeStats(r.cfg.Engine, c.key, d.End)
	}
	intents, err := mvcc.CountIntents(r.cfg.Engine, c.key, d.End)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.right.Intents, c.right.IntentBytes = intents.Intents, intents.IntentBytes
	return c.right, err
}

// FindSplitKey returns a key that splits the range into two parts of about equal size. It returns nil if the range cannot be
// split.
func (r *Replica) FindSplitKey(ctx context.Context) (keys.Key, error) {
	d := r.desc.Load()
	if d == nil {
		return nil, nil
	}
	start := d.Start
	if bytes.Compare(start, keys.SystemEnd) < 0 {
		start = keys.SystemEnd // the directory and system rows are never split
	}
	if bytes.Compare(start, d.End) >= 0 {
		return nil, nil
	}
	s := r.Stats()
	return mvcc.FindSplitKey(r.cfg.Engine, start, d.End, (s.KeyBytes+s.ValueBytes)/2)
}

// Freeze is the first step of merging this range into its left neighbour. It stops all requests and membership changes. Unfreeze
// reverts it, as long as the merge has not happened.
func (r *Replica) Freeze(ctx context.Context) (Frozen, error) {
	var locks []byte
	p, err := r.runExclusive(ctx, 0, &everything, func(d *kv.RangeDescriptor, now hlc.Timestamp) (*command, error) {
		for _, rd := range d.Replicas {
			if rd.Role != kv.Voter {
				return nil, fmt.Errorf("replica: freeze of %s during a membership change", d)
			}
		}
		locks = r.p.ExportLocks(everything)
		return &command{kind: cmdFreeze, trigger: binary.LittleEndian.AppendUint64(nil, uint64(now))}, nil
	})
	if err != nil {
		return Frozen{}, err
	}
	return Frozen{Index: p.proposal.Index, Stats: r.Stats(), locks: locks, gcThreshold: r.GCThreshold()}, nil
}

// Frozen is the information about the right range that Merge needs.
type Frozen struct {
	// Index is the Raft log index of the freeze command. Every replica of the right range must have applied it before Merge is called.
	Index raftgroup.Index
	Stats Stats

	locks       []byte
	gcThreshold hlc.Timestamp
}

// Unfreeze lets the range serve requests again.
func (r *Replica) Unfreeze(ctx context.Context) error {
	_, err := r.runExclusive(ctx, 0, nil, func(*kv.RangeDescriptor, hlc.Timestamp) (*command, error) {
		if !r.Frozen() {
			return nil, nil
		}
		return &command{kind: cmdUnfreeze}, nil
	})
	return err
}

// Merge merges the frozen right neighbour into this range, including its locks. Both ranges must have replicas on the same stores. All
// replicas of right must have applied frozen.Index.
//
// The parameter term is the term of this range's lease before the freeze. Merge fails if the term has changed since, because another
// leaseholder may have unfrozen the right range in between.
func (r *Replica) Merge(ctx context.Context, term raftgroup.Term, right *kv.RangeDescriptor, frozen Frozen) (*kv.RangeDescriptor, error) {
	// Raise this range's GC threshold to that of the right range. Otherwise the merged range would accept reads of old versions that the
	// right range has already removed.
	if err := r.SetGCThreshold(ctx, frozen.gcThreshold); err != nil {
		return nil, err
	}
	p, err := r.runExclusive(ctx, 0, &everything, func(d *kv.RangeDescriptor, now hlc.Timestamp) (*command, error) {
		if l := r.Lease(); l.Term != term {
			return nil, r.notLeaseholder(l)
		}
		if !bytes.Equal(d.End, right.Start) {
			return nil, fmt.Errorf("replica: merge of %s and %s, which are not adjacent", d, right)
		}
		if len(d.Replicas) != len(right.Replicas) {
			return nil, fmt.Errorf("replica: merge of %s and %s, which are on different stores", d, right)
		}
		for _, rd := range d.Replicas {
			if o, ok := right.Replica(rd.Store); !ok || o.Role != rd.Role || rd.Role != kv.Voter {
				return nil, fmt.Errorf("replica: merge of %s and %s, which are on different stores", d, right)
			}
		}
		// After the merge, no write may get a timestamp below a read that the right range has served. So the merged range will treat all
		// keys of the right range as read at this node's present time (MergeTrigger.Floor).
		//
		// This node's present time is above all reads of the right range. That range has served no reads since it was frozen. A message
		// from its leaseholder has arrived here since the freeze, and has moved this node's hybrid logical clock above those reads.
		m := MergeTrigger{Left: *d, Right: *right, FrozenIndex: frozen.Index, RightStats: frozen.Stats, Floor: now}
		m.Left.End = right.End
		m.Left.Generation = max(d.Generation, right.Generation) + 1
		return &command{kind: cmdMerge, trigger: m.encode(nil), locks: frozen.locks}, nil
	})
	if err != nil {
		return nil, err
	}
	return p.desc, nil
}

// ReplicaChange is one step of a membership change. ChangeReplicas chooses the id of a new replica.
type ReplicaChange struct {
	Type  raftgroup.ChangeType
	Node  keys.NodeID
	Store keys.StoreID
}

// ChangeReplicas changes the members of the range. A single change takes one Raft entry, and several changes go through a joint
// configuration. The result is the descriptor after the first entry. AddVoter promotes the learner if the store has one. If expect is not
// 0, the descriptor must have this generation.
//
// The members of a frozen range cannot change, because they must match the members of the left neighbour into which the range is being
// merged.
func (r *Replica) ChangeReplicas(ctx context.Context, changes []ReplicaChange, expect uint64) (*kv.RangeDescriptor, error) {
	p, err := r.runExclusive(ctx, expect, nil, func(d *kv.RangeDescriptor, _ hlc.Timestamp) (*command, error) {
		if r.Frozen() {
			return nil, &kv.UnavailableError{RangeID: r.cfg.RangeID, Cause: errFrozen}
		}
		next := *d
		next.Replicas = append([]kv.ReplicaDescriptor(nil), d.Replicas...)
		c := &command{kind: cmdMembers}
		for _, ch := range changes {
			rd, exists := d.Replica(ch.Store)
			if !exists {
				if ch.Type == raftgroup.RemoveMember {
					return nil, fmt.Errorf("replica: %s has no replica on %s", d, ch.Store)
				}
				rd = kv.ReplicaDescriptor{Node: ch.Node, Store: ch.Store, Replica: next.NextReplicaID}
				next.NextReplicaID++
				next.Replicas = append(next.Replicas, rd)
			}
			c.changes = append(c.changes, raftgroup.MemberChange{Type: ch.Type, Replica: rd.Replica, Store: ch.Store})
		}
		if len(c.changes) == 0 {
			return nil, nil
		}
		c.trigger = next.Encode(nil)
		return c, nil
	})
	if err != nil {
		return nil, err
	}
	if p == nil {
		return r.desc.Load(), nil
	}
	return p.desc, nil
}

// TransferLease transfers the Raft leadership and the lease to the replica on another store. It first writes the in-memory row locks to the
// Raft log, so that the next leaseholder has them too.
func (r *Replica) TransferLease(ctx context.Context, to keys.StoreID) error {
	d := r.desc.Load()
	if d == nil {
		return r.notLeaseholder(raftgroup.Lease{})
	}
	target, ok := d.Replica(to)
	if !ok || target.Role != kv.Voter && target.Role != kv.VoterIncoming {
		return fmt.Errorf("replica: %s has no voter on %s", d, to)
	}
	if target.Replica == r.cfg.ReplicaID {
		return nil
	}
	if err := r.lockAdmin(ctx); err != nil {
		return err
	}
	defer r.unlockAdmin()
	r.closeBeforeTransfer(ctx)
	r.transferring.Store(true)
	defer r.transferring.Store(false)
	// Latch all keys, so that no request takes or releases a row lock between the export of the locks and the lease transfer.
	guard, err := r.latch(ctx, []latch.Latch{{Span: everything, Write: true}}, nil)
	if err != nil {
		return err
	}
	defer r.release(guard)
	l, held := r.lease(r.cfg.Clock.Now(), 0)
	if !held {
		return r.notLeaseholder(l)
	}
	if r.runningLockSearch() != nil { // the lease has begun after lockAdmin
		return fmt.Errorf("%w: the leaseholder still collects the row locks of its predecessor", raftgroup.ErrTransferFailed)
	}
	g := r.group.Load().g
	if err := g.CheckTransfer(ctx, target.Replica); err != nil {
		return err
	}
	if err := r.endReadLeases(ctx, l.Term); err != nil {
		return err
	}
	err = r.handOver(ctx, l.Term)
	mayBeLogged := err == nil || kv.IsAmbiguous(err)
	if err == nil {
		err = g.TransferLeader(ctx, target.Replica)
	}
	if err != nil && mayBeLogged {
		// The next leaseholder takes the handover for the last state of this lease. So this lease must grant no more locks.
		g.EndLease(l.Term)
	}
	return err
}

// Handover writes the leaseholder's in-memory row locks to the Raft log, so that the next leaseholder has them. It is for tests with a single
// replica. The caller must end the lease before any other lock is granted (I13).
func (r *Replica) Handover(ctx context.Context) error {
	if err := r.lockAdmin(ctx); err != nil {
		return err
	}
	defer r.unlockAdmin()
	l, held := r.lease(r.cfg.Clock.Now(), 0)
	if !held {
		return r.notLeaseholder(l)
	}
	return r.handOver(ctx, l.Term)
}

// handOver writes the row locks to the Raft log, in pieces that each fit into a command (handover.go).
func (r *Replica) handOver(ctx context.Context, term raftgroup.Term) error {
	if r.Frozen() && r.p.LockCount() == 0 {
		return nil // a frozen range accepts no such command
	}
	locks := r.p.ExportLocks(everything)
	piece := handoverPiece{total: len(locks)}
	for piece.data = range slices.Chunk(locks, r.cfg.MaxCommandBytes/2) {
		if err := r.logLocks(ctx, term, cmdHandover, piece.encode()); err != nil {
			return err
		}
		piece.offset += len(piece.data)
	}
	return nil
}

// logLocks proposes a command about row locks, and waits until this replica has applied it.
func (r *Replica) logLocks(ctx context.Context, term raftgroup.Term, kind commandKind, trigger []byte) error {
	p := &pending{}
	p.proposal.Owner = p
	return r.run(ctx, p, &command{kind: kind, trigger: trigger}, term, nil, nil)
}

// AnnounceLostLocks tells the other replicas that the leaseholder may take away locks whose guarantee ends before ts, and then calls release. Use
// it to take a lock from a holder that may be alive. Otherwise only this node would know of the loss, and after its crash the next leaseholder would
// give the lock back (I13).
func (r *Replica) AnnounceLostLocks(ctx context.Context, ts hlc.Timestamp, release func()) error {
	return r.announce(ctx, cmdLostLocks, func() []byte { return binary.LittleEndian.AppendUint64(nil, uint64(ts)) }, release)
}

// AnnounceHeldLocks tells the other replicas which locks the leaseholder has now. If it crashes, its successor then knows that these locks have
// survived all earlier changes of the lease (PreviousLease.Held). The function list encodes them.
func (r *Replica) AnnounceHeldLocks(ctx context.Context, list func() []byte) error {
	if err := r.CheckLease(ctx); err != nil {
		return err
	}
	if err := r.lockAdmin(ctx); err != nil { // a split or a merge must not overtake the list
		return err
	}
	defer r.unlockAdmin()
	return r.announce(ctx, cmdHeldLocks, list, func() {})
}

// announce logs a command about locks, and then calls after. Announcements run one at a time. So a list that follows a loss in the log
// cannot have the lost locks.
func (r *Replica) announce(ctx context.Context, kind commandKind, trigger func() []byte, after func()) error {
	select {
	case r.rowLocks.announcing <- struct{}{}:
		defer func() { <-r.rowLocks.announcing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	l, held := r.lease(r.cfg.Clock.Now(), 0)
	if !held {
		return r.notLeaseholder(l)
	}
	if err := r.logLocks(ctx, l.Term, kind, trigger()); err != nil {
		return err
	}
	after()
	return nil
}

// SetGCThreshold raises the timestamp at or below which reads are refused. The garbage collection queue calls it before it
// removes versions with OpGC.
func (r *Replica) SetGCThreshold(ctx context.Context, ts hlc.Timestamp) error {
	// Block one-phase commits that span several ranges (joint commits) while the GC threshold rises. Such a commit writes its versions
	// before its outcome is known, and removes them if it fails. Suppose that it writes k@10 on top of k@5, and that the threshold rises to
	// 12. Garbage collection would remove k@5 as overwritten. If the commit then failed, k would have no value left.
	_, err := r.runExclusive(ctx, 0, &jointCommits, func(*kv.RangeDescriptor, hlc.Timestamp) (*command, error) {
		if ts <= r.GCThreshold() {
			return nil, nil
		}
		return &command{kind: cmdThreshold, trigger: binary.LittleEndian.AppendUint64(nil, uint64(ts))}, nil
	})
	return err
}

// Checksum makes every replica compute a checksum of its state at the same index. Each replica passes the id to Hooks.Checksum.
func (r *Replica) Checksum(ctx context.Context, id uint64) (raftgroup.Index, error) {
	p, err := r.runExclusive(ctx, 0, nil, func(*kv.RangeDescriptor, hlc.Timestamp) (*command, error) {
		return &command{kind: cmdChecksum, trigger: binary.LittleEndian.AppendUint64(nil, id)}, nil
	})
	if err != nil {
		return 0, err
	}
	return p.proposal.Index, nil
}

// ComputeChecksum returns the SHA-256 of a replica's replicated state in snap. It leaves out the tombstone that an earlier replica of the
// range may have left on this store. If pace is set, ComputeChecksum calls it after about every 64 KB with the number of bytes. pace may
// wait, and an error from it ends the computation.
//
// The checksum includes the applied index. So all replicas must take snap at the same index, which Hooks.Checksum ensures.
func ComputeChecksum(ctx context.Context, snap *storage.Snapshot, desc *kv.RangeDescriptor, pace func(int) error) (sum [32]byte, err error) {
	h := sha256.New()
	var n [8]byte
	read := 0
	add := func(b []byte) {
		binary.LittleEndian.PutUint64(n[:], uint64(len(b)))
		h.Write(n[:])
		h.Write(b)
		read += len(b)
	}
	skip := storage.AppendKey(nil, keys.RangeLocal(desc.RangeID, suffixTombstone))
	for _, span := range keys.ReplicatedSpans(desc.RangeID, desc.Start, desc.End) {
		o := pebble.IterOptions{LowerBound: storage.AppendKey(nil, span.Start), UpperBound: storage.AppendKey(nil, span.End)}
		it, err := snap.NewIter(&o)
		if err != nil {
			return sum, storage.ReadError(err)
		}
		for it.First(); it.Valid(); it.Next() {
			v, err := it.ValueAndErr()
			if err != nil {
				return sum, errors.Join(storage.ReadError(err), it.Close())
			}
			if bytes.Equal(it.Key(), skip) {
				continue
			}
			add(it.Key())
			add(v)
			if read >= 64<<10 {
				err := ctx.Err()
				if err == nil && pace != nil {
					err = pace(read)
				}
				if err != nil {
					return sum, errors.Join(err, it.Close())
				}
				read = 0
			}
		}
		if err := it.Close(); err != nil {
			return sum, storage.ReadError(err)
		}
		tombstones, err := mvcc.RangeTombstones(snap, span.Start, span.End)
		if err != nil {
			return sum, err
		}
		for _, t := range tombstones {
			add(t.Start)
			add(t.End)
			add(binary.LittleEndian.AppendUint64(nil, uint64(t.TS)))
		}
	}
	h.Sum(sum[:0])
	return sum, nil
}
