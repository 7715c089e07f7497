package run

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/txn"
)

// A query must not see the writes that its transaction makes while the query runs. Take SELECT copy_row(id) FROM t, whose function
// inserts into t. If the scan saw these rows, it would never end.
//
// So the snapshot of an execution has two parts, like one of PostgreSQL. Its timestamp selects the versions of other transactions, and
// is the active one of the transaction (txn/calls.go). Its write mark selects the own writes, like a command ID.
//
//	code                                   timestamp at READ COMMITTED    write mark
//	statement of the client                new                            new
//	query of a volatile function           new                            new
//	query of a stable function             its caller's                   its caller's
//	check or action of a foreign key       newest                         none
//
// A mark makes the transaction keep the writes that later ones replace. So an execution takes one only if a later write is possible.
//
// A query of the system catalogs keeps one version of the catalog (catalog.Shown). An execution also copies the transaction's own changes of the
// catalog, if they can change before it reads them.

// Visible is the part of a snapshot that a query passes on to its stable functions.
type Visible struct {
	// mark is the last own write that the reads see. It is nil if they cannot meet a later one.
	mark txn.Mark
	// definitions is the catalog that the system catalogs show. It is nil if the query cannot read them, or only through a function that runs
	// before the transaction changes the catalog again.
	definitions *catalog.Collection
}

// AtSnapshot returns the transaction at the snapshot of the execution.
func (r *State) AtSnapshot() Txn {
	t := r.WithWrites()
	t.At.Writes = r.visible.mark
	if r.Cache != nil {
		t.From = r.Cache
	}
	return t
}

// WithWrites is like AtSnapshot, but its reads see all writes. The checks of keys and constraints must use it.
func (r *State) WithWrites() Txn { return r.Txn }

// ChooseMark chooses the write mark, before the first read. rereads says that the execution itself reads after it has written.
func (r *State) ChooseMark(rereads bool) {
	switch p := r.Plan; {
	case r.visible.mark != nil:
	case r.Txn.At.Writes != nil: // the query has taken its snapshot before the execution
		r.visible.mark, r.Txn.At.Writes = r.Txn.At.Writes.Share(), nil
	case r.Stable && r.innermost.mark != nil:
		r.visible.mark = r.innermost.mark.Share()
	case rereads, (len(p.Relations) > 0 || p.Traits.Any(expr.ReadsSnapshot)) && p.MayCallUserCode(): // a stable function can call a volatile one
		r.visible.mark = r.Txn.Mark()
	}
}

// HideLaterWrites takes a write mark, unless the execution has one.
func (r *State) HideLaterWrites() { r.ChooseMark(true) }

// ChooseDefinitions chooses the catalog that the system catalogs show, before the first read. suspended says that other statements may
// run before the execution ends.
func (r *State) ChooseDefinitions(suspended bool) (err error) {
	p, coll := r.Plan, r.Virtual.Catalog
	if chosen := r.visible.definitions; chosen != nil || coll == nil {
		if chosen != nil && suspended && p.ReadsDefinitions {
			r.visible.definitions = chosen.Frozen()
		}
		return nil
	}
	// The transaction itself may change the catalog before the execution has read it.
	mayChange := suspended && p.Traits.Any(expr.ReadsSnapshot|expr.CallsSession) || p.ReadsDefinitions && (suspended || p.Traits.Any(expr.MayWrite))
	switch {
	case r.Stable && r.innermost.definitions != nil:
		r.visible.definitions = r.innermost.definitions
	case mayChange:
		r.visible.definitions = coll.Frozen()
	}
	if p.ReadsDefinitions {
		r.visible.definitions, err = r.visible.definitionsAt(r.Ctx, r.Txn, coll)
	}
	return err
}

// definitionsAt returns the catalog at the active snapshot of t. coll is the catalog of the transaction.
func (v Visible) definitionsAt(ctx context.Context, t Snapshots, coll *catalog.Collection) (*catalog.Collection, error) {
	if err := t.Settle(ctx, txn.ForOrder); err != nil {
		return nil, err
	}
	return coll.Shown.AtSnapshot(ctx, cmp.Or(v.definitions, coll))
}

// QueryCatalog returns the catalog at the snapshot of the innermost query, for a function that reads definitions. coll is the catalog of t.
func (e *Env) QueryCatalog(ctx context.Context, t *txn.Txn, coll *catalog.Collection) (*catalog.Collection, error) {
	if t == nil {
		return cmp.Or(e.innermost.definitions, coll), nil
	}
	return e.innermost.definitionsAt(ctx, t, coll)
}

// Definitions returns the catalog that the system catalogs show to the execution. Its plan must have ReadsDefinitions.
func (r *State) Definitions() *catalog.Collection { return r.visible.definitions }

// CloseMark releases the write mark after the last read.
func (r *State) CloseMark() {
	if r.visible.mark != nil {
		r.visible.mark.Close()
		r.visible.mark = nil
	}
}

// ChangedSinceMark reports whether the transaction has a newer version of a row than the one that the execution reads.
func (r *State) ChangedSinceMark(key []byte) (bool, error) {
	if r.visible.mark == nil {
		return false, nil
	}
	return r.visible.mark.Changed(r.Ctx, key)
}

// DeletedSinceMark reports whether the transaction has deleted a row that the execution reads. A move to another key does not count.
// It may lock the row FOR KEY SHARE.
func (r *State) DeletedSinceMark(key []byte) (bool, error) {
	if changed, err := r.ChangedSinceMark(key); !changed || err != nil {
		return false, err
	}
	key, err := r.Txn.FindRow(r.Ctx, key, r.visible.mark, txn.Locking{})
	if key == nil || err != nil {
		return false, err
	}
	_, exists, err := r.WithWrites().Get(r.Ctx, key, txn.Locking{Strength: kv.LockKeyShare, NoWrite: true})
	return !exists, err
}

// AcceptMovedRow is called with the new key of a row that another transaction has moved while the execution was about to lock it. It returns
// true, for txn.View.GetFollowing. The statement may now write this key, which can lie ahead of its scan.
func (r *State) AcceptMovedRow([]byte) bool {
	r.HideLaterWrites()
	return true
}

// Call is a running call of a function or trigger.
type Call struct {
	env   *Env
	outer Visible
	mark  txn.Mark
}

// MarkForCall sets the write mark for the queries of a function in t. The caller must call Leave on the result.
//
// A volatile function has none, because each of its queries takes its own. A stable function has that of the calling query. If an
// expression of PL/pgSQL calls it, there is no such query, so it takes a new one.
func (e *Env) MarkForCall(t *txn.Txn, stable bool) Call {
	c := Call{env: e, outer: e.innermost}
	if !stable {
		e.innermost = Visible{}
	} else if c.outer.mark == nil {
		c.mark = t.Mark()
		e.innermost.mark = c.mark
	}
	return c
}

// Leave ends the call.
func (c Call) Leave() {
	c.env.innermost = c.outer
	if c.mark != nil {
		c.mark.Close()
	}
}

// InnermostMark returns the write mark that a stable function has at the moment. It may be nil.
func (e *Env) InnermostMark() txn.Mark { return e.innermost.mark }
