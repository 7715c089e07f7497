package subscription

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// A local transaction takes no further remote one after batchChangesMax changes or batchTimeMax, so that its locks are short.
	batchChangesMax = 4000
	batchTimeMax    = 200 * time.Millisecond
	// waitingBytesMax bounds the changes that wait in groups.
	waitingBytesMax = 4 << 20
	// idleInterval is the interval at which the position is stored while it advances without changes.
	idleInterval = time.Second
)

// applier applies the changes of one stream.
type applier struct {
	*attempt
	session Session
	stream  *stream
	tables  map[catalog.ID]TableState
	// relations are the published tables by their OIDs at the publisher.
	relations map[uint32]*relation
	// stored is the position in the job. reached is the position up to which all messages have been handled.
	stored, reached LSN
	// skip is Progress.Skip. Each transaction up to singleUntil gets its own local transaction.
	skip, singleUntil LSN
	// sent is the publisher's time of the last message. reachedAt is its time at the position reached.
	sent, reachedAt time.Time
	// remote is the commit position of the open remote transaction, or 0. last is that of the latest one.
	remote, last LSN
	batch        batch
}

// batch is a local transaction. The zero value means that there is none.
type batch struct {
	coll  *catalog.Collection
	began time.Time
	// first is the commit position of its first remote transaction.
	first   LSN
	changes int
	// used are the relations whose tables the transaction has looked up.
	used map[*relation]bool
	// waiting are the tables whose groups have received changes since the last flush. waitingBytes is the size of these changes.
	waiting      []*target
	waitingBytes int64
}

// relation is a published table.
type relation struct {
	*remoteTable
	// table is the local table as of a generation of the catalog. target is nil until a change needs it.
	table      *catalog.Table
	generation uint64
	target     *target
}

// applyChanges applies the changes of the slot until an error occurs.
func (a *attempt) applyChanges(ctx context.Context) error {
	for singleUntil := LSN(0); ; {
		p := &applier{attempt: a, relations: map[uint32]*relation{}, singleUntil: singleUntil}
		err := p.serve(ctx)
		if p.batch.first == 0 || p.batch.first == p.last || ctx.Err() != nil || errors.Is(err, job.ErrTaken) || curesItself(err) {
			return err
		}
		// The error has also undone earlier transactions. Apply them again, so that the subscription stops exactly at the failing
		// transaction.
		singleUntil = p.last
	}
}

func (p *applier) serve(ctx context.Context) (err error) {
	if p.session, err = p.db.Open(ctx, p.sub); err != nil {
		return err
	}
	defer p.session.Close()
	if err := p.load(ctx); err != nil {
		return err
	}
	publisher, err := p.connect(ctx)
	if err != nil {
		return err
	}
	defer publisher.Close()
	defer p.stream.close()
	if err := p.commit(ctx); err != nil { // shows the session to operators
		return err
	}
	idle := time.NewTicker(idleInterval)
	defer idle.Stop()
	for err == nil {
		select {
		case m, ok := <-p.stream.messages:
			if !ok {
				return p.stream.err
			}
			err = p.handle(ctx, m)
			p.stream.release(m)
		case <-idle.C:
			if p.remote == 0 && p.reached > p.stored {
				err = p.commit(ctx)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

// connect starts the stream at the stored position.
func (p *applier) connect(ctx context.Context) (*Publisher, error) {
	const attempts, pause = 10, 100 * time.Millisecond
	for i := 1; ; i++ {
		publisher, err := Connect(ctx, p.run.Runner.Secrets(), p.sub.Name, p.options.Connection)
		if err != nil {
			return nil, err
		}
		if p.stream, err = publisher.stream(ctx, p.options, p.stored); err == nil {
			return publisher, nil
		}
		publisher.Close()
		// The publisher needs a moment to notice that our previous connection has ended.
		if i == attempts || remoteCode(err) != sqlstate.ObjectInUse || kv.Sleep(ctx, pause) != nil {
			return nil, err
		}
	}
}

// load reads the state of the subscription.
func (p *applier) load(ctx context.Context) error {
	coll, err := p.session.Begin()
	if err != nil {
		return err
	}
	j, err := p.run.Runner.Read(ctx, coll.Txn(), p.run.Job.ID)
	if err != nil {
		return err
	}
	record, err := Decode(j)
	if err != nil {
		return err
	}
	p.stored, p.reached, p.skip = record.Applied, record.Applied, record.Skip
	if p.tables, err = Tables(ctx, coll.Txn(), j.ID); err != nil {
		return err
	}
	return p.session.Commit()
}

// handle processes a message. It commits the local transaction if that is due.
func (p *applier) handle(ctx context.Context, m *message) error {
	p.sent = m.sent
	if err := p.dispatch(ctx, m); err != nil {
		return p.describe(err)
	}
	b := &p.batch
	if b.coll == nil || p.remote != 0 {
		return nil
	}
	if len(p.stream.messages) == 0 || b.changes >= batchChangesMax || time.Since(b.began) >= batchTimeMax || b.coll.HasChanges() ||
		p.last <= p.singleUntil || p.session.Defers() { // deferred triggers fire at the end of their own remote transaction
		return p.describe(p.commit(ctx))
	}
	return nil
}

// describe adds the position for ALTER SUBSCRIPTION ... SKIP to an error.
func (p *applier) describe(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("remote transaction finished at %s: %w", p.last, err)
}

func (p *applier) dispatch(ctx context.Context, m *message) error {
	switch m.kind {
	case typeInfo, originInfo:
		return nil
	case relationInfo:
		p.relations[m.relations[0]] = &relation{remoteTable: m.table}
		return p.flush() // the changes with the old description come first
	case keepalive:
		if p.remote == 0 {
			p.reached, p.reachedAt = max(p.reached, m.lsn), m.sent
		}
		return nil
	}
	if (m.kind == beginMessage) != (p.remote == 0) {
		return sqlstate.New(sqlstate.ProtocolViolation, "unexpected logical replication message of type %q", m.kind)
	}
	switch {
	case m.kind == beginMessage:
		p.remote, p.last = m.lsn, m.lsn
	case m.kind == commitMessage:
		p.remote, p.reached, p.reachedAt = 0, max(p.reached, m.lsn), m.committed
	case p.remote == p.skip, p.remote < p.stored:
	case m.kind == truncateRows:
		return p.truncate(ctx, m)
	default:
		return p.change(ctx, m)
	}
	return nil
}

// begin begins a local transaction if there is none.
func (p *applier) begin() (err error) {
	if p.batch.coll == nil {
		p.batch = batch{began: time.Now(), first: p.remote, used: map[*relation]bool{}}
		p.batch.coll, err = p.session.Begin()
	}
	return err
}

// commit stores the position, together with the changes before it.
func (p *applier) commit(ctx context.Context) error {
	if err := p.begin(); err != nil {
		return err
	}
	if err := p.flush(); err != nil {
		return err
	}
	update := updating("applying changes", func(s *Progress) {
		s.Applied, s.PID = p.reached, p.session.PID()
		if !p.sent.IsZero() {
			s.Sent, s.Received = p.sent, time.Now()
		}
		if s.Skip < s.Applied {
			s.Skip = 0
		}
	})
	err := p.run.CheckpointIn(ctx, p.batch.coll.Txn(), func(s *job.State) {
		if update(s); !p.reachedAt.IsZero() {
			s.HighWater = hlc.FromTime(p.reachedAt)
		}
	})
	if err != nil {
		return err
	}
	if err := p.session.Commit(); err != nil {
		return err
	}
	p.batch, p.stored = batch{}, p.reached
	p.stream.confirm(p.stored)
	return nil
}

// relation returns a published table with its local table. It returns nil if the open remote transaction does not apply to it.
func (p *applier) relation(ctx context.Context, oid uint32) (*relation, error) {
	r := p.relations[oid]
	if r == nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "no relation map entry for remote relation ID %d", oid)
	}
	if err := p.begin(); err != nil {
		return nil, err
	}
	if coll := p.batch.coll; !p.batch.used[r] {
		generation := coll.Generation()
		t, err := use(ctx, coll, func() (*catalog.Table, error) { return Target(ctx, coll, r.name) })
		if err != nil {
			return nil, fmt.Errorf("logical replication target: %w", err)
		}
		if t != r.table || generation != r.generation {
			r.table, r.generation, r.target = t, generation, nil
		}
		p.batch.used[r] = true
	}
	// A table that the publisher has added waits for REFRESH PUBLICATION.
	if s := p.tables[r.table.ID]; !s.Ready || p.remote < s.Since {
		return nil, nil
	}
	return r, nil
}

// change applies an insert, an update or a delete.
func (p *applier) change(ctx context.Context, m *message) error {
	r, err := p.relation(ctx, m.relations[0])
	if r == nil {
		return err
	}
	b := &p.batch
	if r.target == nil {
		if r.target, err = newTarget(ctx, b.coll, p.session, r.remoteTable, r.table); err != nil {
			return err
		}
	}
	g := r.target
	if err := errors.Join(g.check(m.old), g.check(m.row)); err != nil {
		return err
	}
	b.changes++
	if g.mayWait(m) {
		return p.enqueue(g, m)
	}
	if err := p.flush(); err != nil {
		return err
	}
	if m.kind == insertMessage {
		return g.describe(g.applyRows(m.kind, [][]field{m.row}))
	}
	return g.describe(g.change(m))
}

// enqueue adds a change to the group of its table.
func (p *applier) enqueue(g *target, m *message) error {
	b := &p.batch
	if len(g.waiting.rows) == 0 {
		b.waiting = append(b.waiting, g)
	}
	if err := g.add(m); err != nil {
		return g.describe(err)
	}
	b.waitingBytes += m.size
	if b.waitingBytes > waitingBytesMax {
		return p.flush()
	}
	return nil
}

// describe adds the table to an error.
func (g *target) describe(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("table \"%s.%s\": %w", g.remote.name.Schema, g.remote.name.Name, err)
}

// flush applies the changes that wait in groups.
func (p *applier) flush() error {
	b := &p.batch
	for _, g := range b.waiting {
		if err := g.flush(); err != nil {
			return g.describe(err)
		}
	}
	b.waiting, b.waitingBytes = nil, 0
	return nil
}

// truncate empties the tables in one statement, because they may refer to each other. As in PostgreSQL, it never cascades to
// tables that the publisher has not named.
func (p *applier) truncate(ctx context.Context, m *message) error {
	var tables []string
	var emptied []*catalog.Table
	for _, oid := range m.relations {
		r, err := p.relation(ctx, oid)
		if err != nil {
			return err
		}
		if r != nil {
			tables = append(tables, from(r.table, r.name))
			emptied = append(emptied, p.batch.coll.WithPartitions(r.table)...)
		}
	}
	if err := p.flush(); err != nil || tables == nil {
		return err
	}
	if err := p.session.FireDeferred(emptied); err != nil { // TRUNCATE refuses tables with pending triggers
		return err
	}
	text := "TRUNCATE " + strings.Join(tables, ", ")
	if m.restartIdentity {
		text += " RESTART IDENTITY"
	}
	run, err := p.session.Prepare(nil, text, nil) // the session fires each trigger as the owner of its table
	if err != nil {
		return err
	}
	clear(p.batch.used) // the tables get new versions
	return run(nil, nil)
}
