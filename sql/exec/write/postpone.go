package write

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
)

// The success of SET id = id + 1 must not depend on the order in which the plan finds the rows. So an UPDATE postpones a row whose new key
// belongs to a row that it has yet to change. At its end, it writes each postponed row after the rows that give up its keys.
//
// The journal and the actions of foreign keys need this order too. A subscriber checks its keys after each row. And a referencing row
// would follow two changes if the action of the taker ran before that of the giver.
//
// No such order exists if rows exchange their keys. One of them is then vacated: it is removed first, and inserted last. PostgreSQL
// refuses such a statement.
//
// A postponed row is not in the table yet, although its BEFORE triggers have run. If a trigger or a volatile function uses the table
// meanwhile, it sees a state that no order of the rows would give. The statement then fails with the first conflict, as in PostgreSQL.

// postponed has the changes that wait for a key.
type postponed struct {
	// comesAfter reports whether the statement may reach a row after the input row at a position.
	comesAfter func(rowKey []byte, position int) (bool, error)
	changes    []change
	// byRow has the position of each change by the key of its old row.
	byRow map[string]int
	// conflict is the unique violation of the first change. observed says that a function has used the table since.
	conflict error
	observed bool
}

var errKeyFreed = errors.New("write: the unique key has become free")

// postponeOrFail handles a change whose new key k belongs to another row. It returns errKeyFreed if another transaction has just
// removed that row.
func (p *pipeline) postponeOrFail(c *change, k *uniqueKey) (err error) {
	q, pending := p.postponed, false
	if q != nil && k.holder != nil && !c.vacated {
		if _, pending = q.byRow[string(k.holder)]; !pending {
			pending, err = q.comesAfter(k.holder, c.position)
		}
	}
	if err != nil {
		return err
	}
	if !pending && k.holder != nil {
		if err := k.awaitHolder(c.to.w); err != nil || k.holder == nil {
			return cmp.Or(err, errKeyFreed)
		}
	}
	if !pending {
		return c.to.w.duplicate(k.index, c.row)
	}
	if q.byRow == nil {
		q.byRow, q.conflict = make(map[string]int), c.to.w.duplicate(k.index, c.row)
		p.r.postponing = append(p.r.postponing, p)
	}
	size := c.copyValues()
	c.newKeys = slices.Clone(c.newKeys)
	q.byRow[string(c.key)], q.changes = len(q.changes), append(q.changes, *c)
	return p.r.Mem.Grow(size)
}

// noteUses is called for each execution that starts. It marks the pipelines whose postponed rows the execution would miss.
func (r *State) noteUses() {
	for _, p := range r.postponing {
		writes := func(t *catalog.Table) bool { return t.ID == p.root.w.t.ID || p.parts[t.ID] != nil }
		p.postponed.observed = p.postponed.observed || !r.Stable && slices.ContainsFunc(r.Plan.Tables, writes)
	}
}

// stopPostponing removes p from the list of noteUses.
func (p *pipeline) stopPostponing() {
	p.r.postponing = slices.DeleteFunc(p.r.postponing, func(other *pipeline) bool { return other == p })
}

// err returns the first conflict if a function has used the table since. q may be nil.
func (q *postponed) err() error {
	if q == nil || !q.observed {
		return nil
	}
	return q.conflict
}

// writePostponed writes the postponed changes. A key that is still taken is now an error.
//
// The order comes from a depth-first search. It has its own stack, because a chain can be as long as the list.
func (p *pipeline) writePostponed() (err error) {
	q := p.postponed
	if q == nil || q.changes == nil {
		return nil
	}
	p.stopPostponing()
	p.postponed = nil
	// examined counts the keys of each change that the search has followed.
	examined, queued := make([]int, len(q.changes)), make([]bool, len(q.changes))
	for first := range q.changes {
		for path := []int{first}; !queued[first] && err == nil; {
			i := path[len(path)-1]
			c := &q.changes[i]
			if examined[i] == len(c.newKeys) {
				queued[i], path = true, path[:len(path)-1]
				err = p.requeue(*c)
				continue
			}
			k := &c.newKeys[examined[i]]
			examined[i]++
			switch giver, ok := q.byRow[string(k.holder)]; {
			case !ok || queued[giver]:
			case examined[giver] == 0:
				path = append(path, giver)
			case c.to.w.cascadesFrom(k.index): // the giver is on the path, so the actions have no valid order
				err = c.to.w.duplicate(k.index, c.row)
			default:
				err = p.vacate(&q.changes[giver])
			}
		}
	}
	if err != nil {
		return err
	}
	return p.flush()
}

// requeue returns a postponed change to the queue.
func (p *pipeline) requeue(c change) error {
	if err := p.findNewKeys(&c); err != nil { // a vacated row has given up its unchanged keys too
		return err
	}
	if p.queue = append(p.queue, c); len(p.queue) < queueRows {
		return p.r.Canceled()
	}
	return p.flush()
}

// vacate removes the old row of a change ahead of the rest, so that other rows can take its keys and triggers do not see it.
func (p *pipeline) vacate(c *change) error {
	if c.vacated {
		return nil
	}
	if err := p.flush(); err != nil {
		return err
	}
	if err := p.checkOld(c); err != nil {
		return err
	}
	if err := p.load(c, run.All); err != nil {
		return err
	}
	if err := p.noteDeparture(c, true); err != nil {
		return err
	}
	if err := p.r.readKept(c); err != nil {
		return err
	}
	err := c.from.replace(c.before(), c.stored, c.key, rowImage{})
	c.vacated, c.vacatedAt = true, p.r.Txn.Meta().Seq
	return err
}

// cascadesFrom reports whether a foreign key with ON UPDATE CASCADE may reference an index of the table.
func (w *writer) cascadesFrom(x *catalog.Index) bool {
	cascades := func(t *catalog.Table) bool {
		return slices.ContainsFunc(t.Inbound, func(in catalog.InboundKey) bool {
			fk := (&fkAction{w: w.plan, in: in}).foreignKey()
			return fk != nil && !fk.NotEnforced && fk.OnUpdate == catalog.FKCascade && (t != w.t || t.IndexByOID(fk.RefIndex) == x)
		})
	}
	return !w.triggersOff() && (cascades(w.t) || slices.ContainsFunc(w.plan.Above, func(lv plan.PartitionLevel) bool { return cascades(lv.Table) }))
}
