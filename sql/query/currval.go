package query

import (
	"slices"

	"github.com/spanlite/spanlite/sql/types"
)

// Currvals has a session's results of currval and lastval.
//
// A rollback does not restore them, but the automatic repetition of work must. Take "INSERT INTO items VALUES (currval('orders_id_seq'));
// INSERT INTO orders ...". A second attempt would otherwise give the item to the order of the first attempt, which does not exist.
type Currvals struct {
	values map[types.OID]currval
	last   types.OID // the sequence of lastval
	// undo has the value of each sequence before its first change in a scope. Each checkpoint begins a scope. scope is the number of the
	// present one, and scopes is the highest number so far.
	undo          []savedCurrval
	scope, scopes uint64
}

// currval is a value, and the scope that has it in the undo list.
type currval struct {
	value int64
	scope uint64
}

type savedCurrval struct {
	seq     types.OID
	old     currval
	defined bool
}

// CurrvalCheckpoint is a state to which Currvals can return.
type CurrvalCheckpoint struct {
	undo  int
	outer uint64 // the scope before the checkpoint
	last  types.OID
}

func (c *Currvals) get(seq types.OID) (value int64, defined bool) {
	v, defined := c.values[seq]
	return v.value, defined
}

// set changes the result of currval.
func (c *Currvals) set(seq types.OID, value int64) {
	if old, defined := c.values[seq]; !defined || old.scope != c.scope {
		c.undo = append(c.undo, savedCurrval{seq, old, defined})
	}
	c.values[seq] = currval{value, c.scope}
}

// draw changes the results of currval and lastval.
func (c *Currvals) draw(seq types.OID, value int64) {
	c.set(seq, value)
	c.last = seq
}

func (c *Currvals) forget() {
	clear(c.values)
	c.last, c.undo = 0, c.undo[:0]
}

// BeginTransaction gives up all checkpoints, and returns a new one that needs no Release.
func (c *Currvals) BeginTransaction() CurrvalCheckpoint {
	c.undo = c.undo[:0]
	return c.Checkpoint()
}

// Checkpoint returns the present state, for RollbackTo. The caller must call Release when its work ends.
func (c *Currvals) Checkpoint() CurrvalCheckpoint {
	at := CurrvalCheckpoint{len(c.undo), c.scope, c.last}
	c.scopes++
	c.scope = c.scopes
	return at
}

// ChangedSince reports whether a value has been set since a checkpoint.
func (c *Currvals) ChangedSince(at CurrvalCheckpoint) bool { return len(c.undo) > at.undo }

// RollbackTo restores the state of a checkpoint, which stays valid.
func (c *Currvals) RollbackTo(at CurrvalCheckpoint) {
	from := min(at.undo, len(c.undo))
	for _, s := range slices.Backward(c.undo[from:]) {
		if s.defined {
			c.values[s.seq] = s.old
		} else {
			delete(c.values, s.seq)
		}
	}
	c.undo, c.last = c.undo[:from], at.last
}

// Release gives up the newest checkpoint. It keeps only the undo records that the scope before it lacks.
func (c *Currvals) Release(at CurrvalCheckpoint) {
	from := min(at.undo, len(c.undo))
	kept := c.undo[:from]
	for _, s := range c.undo[from:] {
		c.values[s.seq] = currval{c.values[s.seq].value, at.outer}
		if !s.defined || s.old.scope != at.outer {
			kept = append(kept, s)
		}
	}
	c.undo, c.scope = kept, at.outer
}
