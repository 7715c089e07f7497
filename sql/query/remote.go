package query

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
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

// ReadsVirtual reports whether a plan reads a system view.
func ReadsVirtual(p *plan.Physical) bool {
	return slices.ContainsFunc(p.Relations, func(r catalog.Relation) bool {
		_, virtual := r.(*catalog.Virtual)
		return virtual
	})
}

// Draw is a number that an agent has taken from a version of a sequence.
type Draw struct {
	Sequence types.OID
	Version  uint32
	Value    int64
}

// drawsMax limits the draws of a statement in an agent.
const drawsMax = 1 << 15

// TakeDraws returns the draws of an agent's statement in their order, and forgets them.
func (ex *Executor) TakeDraws() (draws []Draw) {
	q := &ex.sequences
	clear(q.values)
	draws, q.draws, q.last = q.draws, nil, 0
	return draws
}

// LastDraws returns the results of currval, with that of lastval at the end.
func (ex *Executor) LastDraws() (last []Draw) {
	for _, d := range ex.sequences.draws {
		last = append(slices.DeleteFunc(last, func(earlier Draw) bool { return earlier.Sequence == d.Sequence }), d)
	}
	return last
}

// NoteDraws makes draws the results of currval and lastval.
func (ex *Executor) NoteDraws(draws []Draw) {
	for _, d := range draws {
		ex.sequences.values[d.Sequence], ex.sequences.last = d.Value, d.Sequence
	}
}

// ReuseDraws makes nextval return these numbers first. So a statement leaves no gap if the gateway repeats the work of an agent. The
// caller must pass nil at the end of the statement.
func (ex *Executor) ReuseDraws(draws []Draw) {
	q := &ex.sequences
	if q.unused = nil; len(draws) > 0 {
		q.unused = map[types.OID][]Draw{}
	}
	for _, d := range draws {
		q.unused[d.Sequence] = append(q.unused[d.Sequence], d)
	}
}

// draw fills out with the next numbers of a sequence.
func (q *sequences) draw(ctx context.Context, id types.OID, out []int64) error {
	coll, agent := q.state.Catalog(), q.state.Args.Agent
	if !agent && q.unused == nil {
		return q.schema.Nextval(ctx, coll, id, out, q.reserving(id))
	}
	seq, err := sequence.ToChange(ctx, coll, id)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if agent && (seq.Cache > 1 || len(q.draws) > drawsMax) { // numbers from the caches of two nodes would not ascend
		return q.state.RequireGateway()
	}
	for ; len(out) > 0 && len(q.unused[id]) > 0 && q.unused[id][0].Version == seq.Version; out = out[1:] {
		out[0], q.unused[id] = q.unused[id][0].Value, q.unused[id][1:]
	}
	if len(out) == 0 {
		return nil
	}
	if err := q.schema.Nextval(ctx, coll, id, out, q.reserving(id)); err != nil || !agent {
		return err
	}
	for _, value := range out {
		q.draws = append(q.draws, Draw{id, seq.Version, value})
	}
	return nil
}
