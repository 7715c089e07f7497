package write

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/replication/journal"
)

// Host does the work that depends on the roles and the catalog of a session.
type Host interface {
	// RowID returns a new hidden row ID for a table without a primary key.
	RowID(ctx context.Context, table *catalog.Table) (int64, error)
	// MaySelect reports whether the current role may read a column, or the whole table if num is 0. Error details omit values
	// that the role may not read.
	MaySelect(t *catalog.Table, num catalog.AttNum) bool
	// HidesRows reports whether row-level security hides rows of a table from the current role. Error details then show no
	// values.
	HidesRows(t *catalog.Table) bool
	// AsOwner calls fn as the owner of t, and counts it as a trigger of t. The function fn evaluates expressions with ec.
	AsOwner(ec *expr.EvalContext, t *catalog.Table, fn func() error) error
	// RunAction plans and runs the action of a foreign key as a nested statement, so that rules apply to it.
	RunAction(ec *expr.EvalContext, a *Action) error
	// UseLate registers the transaction as a writer of a table, with plan.TableWrite.LateUses. It returns false if w is out of date.
	UseLate(w *plan.TableWrite, routed bool) (bool, error)
	// UseForCheck is catalog.Collection.UseForCheck.
	UseForCheck(t *catalog.Table) (*catalog.Table, error)
	// PlanActions plans the actions of the foreign keys that reference t, with the present catalog. They are in Related of the result.
	PlanActions(t *catalog.Table) (*plan.TableWrite, error)
	// Firing is called before each AFTER trigger of the outermost statement, and with left 0 after the last one. done and left count
	// its triggers. The host may reserve numbers of sequences for them.
	Firing(done, left int)
	// SchemaName returns the name of a schema, which constraint errors contain.
	SchemaName(id catalog.ID) string
	// IndexColumn returns the definition of an index column that is an expression, for the details of errors. n starts at 1.
	IndexColumn(t *catalog.Table, x *catalog.Index, n int) string
}

// Session is the part of the context that all writes of a session share.
type Session struct {
	Host     Host
	Triggers Triggers
	// Deferred collects the checks of deferred constraints until the end of the transaction.
	Deferred *Deferred
	// Journal records the changed rows for replication slots.
	Journal *journal.Writer

	// turn is the last turn of the latest change (after.go).
	turn int
	// firing is set while a statement fires its AFTER triggers.
	firing bool
	// postponing has the running pipelines that have postponed a row.
	postponing []*pipeline
}

// Options is the part of an execution's context that only writes need.
type Options struct {
	*Session
	// Load is set if several executions count as one statement.
	Load *Load
	// Last says that the caller commits the transaction next. The commit may then check the new keys of the statement.
	Last bool
}

// State passes the writes of a statement to the transaction, and collects the work that follows from them.
type State struct {
	*run.State
	*Options
	// owner is the role of the running action of a foreign key, or 0.
	owner catalog.ID
	// late means that the execution runs deferred checks, which cannot be deferred again.
	late bool
	// schemes caches the partitioning schemes of the written tables.
	schemes map[*catalog.Table]*partitioning.Scheme
	// Hide means that the statement reads after it has begun to write, as it does with WITH queries that write. It must not see its
	// own writes, so it takes a write mark (run.State.ChooseMark). written then has the keys that it has written, each with its Part.
	Hide    bool
	written map[string]plan.PhysNode
	// Part is the plan of the main query or WITH query that is writing.
	Part plan.PhysNode
	// first is the first part of the statement that has begun.
	first *pipeline
	// constraints has the checks and actions that Finish runs.
	constraints constraintQueue
	// prefetch has the keys that are locked in advance for a batch of upserts or of actions of foreign keys.
	prefetch prefetch
	// events holds the pending AFTER triggers, and toDefer those that wait for the end of the transaction.
	events, toDefer []TriggerEvent
	// rows holds the transition tables of the statement.
	rows    map[tableEvent]*ChangedRows
	writers map[writerKey]*writer
	// writeCounts has the number of writes of the transaction before the statement, and the number of writes by the
	// statement itself, without those of the functions and triggers that it calls.
	writeCounts struct{ before, own int }
	// deferred is the number of events that the transaction had deferred before the statement. It is set only if the context is
	// restricted.
	deferred int
	// keyCheck applies to the next inserted rows. claimed is set if the statement, or a trigger that it fires, may have claimed keys
	// or read early.
	keyCheck keyCheck
	claimed  bool
}

// Start prepares r for a statement. It keeps only the writers of an earlier execution of the same plan.
func (r *State) Start(shared *run.State, o *Options) {
	*r = State{State: shared, Options: o, schemes: r.schemes, writers: r.writers}
	for _, w := range r.writers {
		w.vectors, w.pinned, w.following, w.used = nil, nil, notAsked, false
	}
	r.noteUses()
	n := 0
	if r.Plan.Kind != plan.KindSelect {
		n++
	}
	for _, c := range r.Plan.CTEs {
		if c.Modifies {
			n++
		}
	}
	// If a WITH query of a SELECT writes, the SELECT must not see these writes.
	r.Hide = n > 1 || n == 1 && r.Plan.Kind == plan.KindSelect
	r.constraints.r = r
	if r.Restricted {
		r.deferred = o.Deferred.events()
	}
	r.writeCounts.before = r.Txn.Writes()
}

// wrote returns the number of writes of the transaction since the statement began.
func (r *State) wrote() int { return r.Txn.Writes() - r.writeCounts.before }

// ForeignWrites returns the number of writes by the functions and triggers that the statement has called.
func (r *State) ForeignWrites() int { return r.wrote() - r.writeCounts.own }

// mapEntryBytes is the memory of a key in a set, without its bytes.
const mapEntryBytes = 32

// noteRow records the key of a written or deleted row for HasRow. An INSERT without WITH queries never asks.
func (r *State) noteRow(key []byte) error {
	if p := r.Plan; r.written == nil || p.Kind == plan.KindInsert && len(p.CTEs) == 0 {
		return nil
	}
	r.written[string(key)] = r.Part
	return r.Mem.Grow(mapEntryBytes + int64(len(key)))
}

// HasRow reports whether a part of the statement has already written or deleted the row with a key. It knows only hidden writes.
// That suffices, because a statement with several writing parts hides all of them.
func (r *State) HasRow(rowKey []byte) bool { return r.PartWithRow(rowKey) != nil }

// PartWithRow is like HasRow, but returns the part, or nil.
func (r *State) PartWithRow(rowKey []byte) plan.PhysNode { return r.written[string(rowKey)] }

// asOwner calls fn as the owner of a table.
func (r *State) asOwner(t *catalog.Table, fn func() error) error {
	defer func(outer catalog.ID) { r.owner = outer }(r.owner)
	r.owner = t.OwnerID()
	return r.Host.AsOwner(r.Eval, t, fn)
}

// TrackRows makes HasRow work until end is called.
func (r *State) TrackRows() (end func()) {
	r.written = make(map[string]plan.PhysNode)
	return func() { r.written = nil }
}
