package query

import (
	"context"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// sequences implements nextval and similar functions for a session.
type sequences struct {
	state    *session.State
	access   *access.Checker
	schema   *change.Node
	currvals Currvals
	// reservation has the numbers for the AFTER triggers that are firing.
	reservation sequence.Reservation
	// drawn has one run for each sequence that a remote executor has used. The most recent one is last.
	drawn []drawnRun
}

// firing implements write.Host.Firing.
func (q *sequences) firing(done, left int) {
	if q.reservation.Repeat(done, left); left == 0 {
		q.release()
	}
}

func (q *sequences) release() {
	if !q.state.Args.RemoteExecutor || q.state.Ctx.Err() == nil { // otherwise ReleaseReserved follows
		q.schema.Release(q.state.Ctx, &q.reservation)
	}
}

// reserving returns the Reservation for a sequence, or nil if its counter is on this node, where a number needs no round trip.
func (q *sequences) reserving(seq types.OID) *sequence.Reservation {
	if !q.reservation.Active() {
		return nil
	}
	if key := sequence.Key(catalog.ID(seq), 0); q.reservation.Empty() && q.state.Txn.KV.Local(key, keys.Next(key), false) && !q.state.Vars.Parallel.Force {
		return nil
	}
	return &q.reservation
}

// Nextval implements expr.Sequences.
func (q *sequences) Nextval(ctx context.Context, seq types.OID, out []int64) error {
	if err := q.access.CheckSequence(seq, catalog.PrivUsage|catalog.PrivUpdate); err != nil {
		return err
	}
	return q.NextIdentity(ctx, seq, out)
}

// NextIdentity implements expr.Sequences.
func (q *sequences) NextIdentity(ctx context.Context, seq types.OID, out []int64) error {
	if err := q.checkSequenceWritable(seq, "nextval()"); err != nil {
		return err
	}
	if err := q.draw(ctx, seq, out); err != nil {
		return err
	}
	q.currvals.draw(seq, out[len(out)-1])
	return nil
}

// Currval implements expr.Sequences.
func (q *sequences) Currval(ctx context.Context, seq types.OID) (int64, error) {
	if err := q.access.CheckSequence(seq, catalog.PrivUsage|catalog.PrivSelect); err != nil {
		return 0, err
	}
	v, ok := q.currvals.get(seq)
	if !ok {
		_ = q.state.RequireGateway()
		name := catalog.NameOf(q.state.Catalog().ByID(catalog.ID(seq)))
		return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "currval of sequence \"%s\" is not yet defined in this session", name)
	}
	return v, nil
}

// Setval implements expr.Sequences.
func (q *sequences) Setval(ctx context.Context, seq types.OID, value int64, isCalled bool) error {
	if err := q.access.CheckSequence(seq, catalog.PrivUpdate); err != nil {
		return err
	}
	if err := q.checkSequenceWritable(seq, "setval()"); err != nil {
		return err
	}
	if err := q.state.RequireGateway(); err != nil {
		return err
	}
	q.release()
	q.state.Effects.Irrevocably() // earlier work would draw other numbers if it were repeated
	if err := q.schema.Setval(ctx, q.state.Catalog(), seq, value, isCalled); err != nil {
		return err
	}
	if isCalled {
		q.currvals.set(seq, value)
	}
	return nil
}

// Lastval implements expr.Sequences.
func (q *sequences) Lastval(ctx context.Context) (int64, error) {
	last := q.currvals.last
	if last == 0 || q.state.Catalog().ByID(catalog.ID(last)) == nil {
		_ = q.state.RequireGateway()
		return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "lastval is not yet defined in this session")
	}
	if err := q.access.CheckSequence(last, catalog.PrivUsage|catalog.PrivSelect); err != nil {
		return 0, err
	}
	return q.currvals.values[last].value, nil
}

// checkSequenceWritable returns an error if the transaction is read-only, unless the sequence is temporary.
func (q *sequences) checkSequenceWritable(seq types.OID, function string) error {
	if !q.state.ReadOnly() {
		return nil
	}
	if d := q.state.Catalog().ByID(catalog.ID(seq)); d != nil && d.Head().Schema == q.state.Catalog().Path.TempSchema {
		return nil
	}
	return session.ReadOnlyError(function)
}
