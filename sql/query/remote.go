package query

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has what package remote needs of plans and sequences.

// IsReproducible reports whether the text of c's statement, with the present settings, still has the meaning of c.
func (pl *Planner) IsReproducible(c *Plan) bool {
	return !c.private && c.settings == pl.pathKey() && c.literals.Agrees(&pl.state.Vars.Conversion)
}

// Serial identifies c among the plans of its node.
func (c *Plan) Serial() uint64 { return c.serial }

// NeedsGateway reports whether a plan reads a system view, or calls a function that needs the session of the client.
func NeedsGateway(p *plan.Physical) bool {
	return p.Traits.Any(expr.NeedsGateway) || slices.ContainsFunc(p.Relations, func(r catalog.Relation) bool {
		_, virtual := r.(*catalog.Virtual)
		return virtual
	})
}

// Draw is the last number that a statement has taken from a sequence.
type Draw struct {
	Sequence types.OID
	Value    int64
}

// drawnRun has the latest numbers of a sequence that a remote executor has drawn without a gap.
type drawnRun struct {
	seq         *catalog.Sequence
	first, last int64
}

// Draws returns the results of currval in a remote executor, with that of lastval at the end.
func (ex *Executor) Draws() (draws []Draw) {
	for _, r := range ex.sequences.drawn {
		draws = append(draws, Draw{types.OID(r.seq.ID), r.last})
	}
	return draws
}

// LastDraws is like Draws for all statements of a session. It returns nil if lastval is not defined.
func (ex *Executor) LastDraws() (draws []Draw) {
	q := ex.Currvals()
	if q.last == 0 {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(q.values)) {
		if id != q.last {
			draws = append(draws, Draw{id, q.values[id].value})
		}
	}
	return append(draws, Draw{q.last, q.values[q.last].value})
}

// Writes returns the state that the writes of the session share.
func (ex *Executor) Writes() *write.Session { return &ex.env.Session }

// NoteDraws makes draws the results of currval and lastval.
func (ex *Executor) NoteDraws(draws []Draw) {
	for _, d := range draws {
		ex.Currvals().draw(d.Sequence, d.Value)
	}
}

// ReleaseReserved gives back the numbers that a failed remote executor has reserved, but not drawn. It precedes UndoDraws.
func (ex *Executor) ReleaseReserved(ctx context.Context) {
	ex.sequences.schema.Release(ctx, &ex.sequences.reservation)
}

// UndoDraws gives the numbers of a remote executor back, unless others have drawn since. So the gateway can repeat the statement without a gap.
func (ex *Executor) UndoDraws(ctx context.Context) {
	q := &ex.sequences
	for _, r := range q.drawn {
		q.schema.Undo(ctx, r.seq, r.first, r.last)
	}
}

// draw fills out with the next numbers of a sequence.
func (q *sequences) draw(ctx context.Context, id types.OID, out []int64) error {
	coll := q.state.Catalog()
	if !q.state.Args.RemoteExecutor {
		if seq, err := sequence.Of(coll, id); err == nil && (seq.Cache > 1 || seq.Cycle) {
			_ = q.state.RequireGateway()                               // the profile of the statement learns that a remote executor would decline
			if _, used := q.currvals.get(id); !used && seq.Cache > 1 { // as in PostgreSQL, a new session notices a setval, even on another node
				q.schema.DropCache(seq)
			}
		}
		return q.schema.Nextval(ctx, coll, id, out, q.reserving(id))
	}
	if err := cmp.Or(ctx.Err(), coll.UseRelation(ctx, catalog.ID(id), catalog.UseWrite)); err != nil {
		return err
	}
	seq, err := sequence.Of(coll, id)
	if err != nil || seq.Cache > 1 || seq.Cycle { // numbers from the caches of two nodes would not ascend, and a cycle cannot be undone
		return q.state.RequireGateway()
	}
	if err := q.schema.Nextval(ctx, coll, id, out, q.reserving(id)); err != nil {
		return err
	}
	var run drawnRun
	if i := slices.IndexFunc(q.drawn, func(r drawnRun) bool { return r.seq.ID == seq.ID }); i >= 0 {
		run = q.drawn[i]
		q.drawn = slices.Delete(q.drawn, i, i+1)
	}
	for _, value := range out {
		if run.seq != seq || value != run.last+seq.Increment {
			run = drawnRun{seq: seq, first: value}
		}
		run.last = value
	}
	q.drawn = append(q.drawn, run)
	return nil
}
