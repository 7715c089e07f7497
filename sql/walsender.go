package sql

import (
	"context"
	"math"
	"strconv"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// walSender connects a session with package replication. It executes the commands of replication connections, and the functions for
// slots.
type walSender struct {
	state    *session.State
	planner  *query.Planner
	store    *slot.Store
	slots    *replication.Session
	journals *replication.Journals
}

func newWalSender(s *session.State, planner *query.Planner, store *slot.Store, journals *replication.Journals) *walSender {
	w := &walSender{state: s, planner: planner, store: store, journals: journals}
	w.slots = replication.NewSession(replication.Config{
		Host: w, Slots: store, Journals: journals, Catalog: s.Node.Catalog, Database: s.Database, PID: s.Args.PID,
	})
	return w
}

func (w *walSender) EvalContext() *expr.EvalContext { return w.state.Eval }

func (w *walSender) LockTimeout() time.Duration { return w.state.Vars.Timeouts.Lock }

func (w *walSender) Present() (hlc.Timestamp, error) {
	t := w.state.Node.DB.Begin(txn.Options{Isolation: kv.ReadCommitted, ReadOnly: true, Name: "replication"})
	defer t.Close()
	defer t.Rollback(w.state.Ctx)
	if err := t.Settle(w.state.Ctx, txn.ForOutput); err != nil {
		return 0, err
	}
	return t.ReadTimestamp(), w.state.WaitUntil(t.ReadTimestamp())
}

func (w *walSender) BindFilter(coll *catalog.Collection, t *catalog.Table, stored string) (expr.Expr, error) {
	return bind.BindRowCondition(w.state.Ctx, w.planner.Context(coll, nil), t, stored)
}

func (w *walSender) Reserve(bytes int64) (release func(), err error) {
	mem := w.state.Memory.NewAccount()
	if err := mem.Grow(bytes); err != nil {
		mem.Close()
		return nil, err
	}
	return mem.Close, nil
}

// requireReplication returns an error if a role may not use slots. A slot shows the rows of all tables, whatever their privileges.
func (w *walSender) requireReplication(id catalog.ID, action, detail string) error {
	if w.state.Catalog().Rights().MayReplicate(id) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to %s", action).
		WithDetail("Only roles with the REPLICATION attribute may %s.", detail)
}

// checkReplicationLogin returns an error if the role of a replication connection lacks the privilege for it.
func (w *walSender) checkReplicationLogin() error {
	if !w.state.Args.Replication {
		return nil
	}
	return w.requireReplication(w.state.LoginUserID, "start WAL sender", "start a WAL sender process")
}

// replicationCommand executes a command of a replication connection. done is false if the text is SQL. statement_timeout does not
// apply, as in PostgreSQL.
func (s *Session) replicationCommand(text string) (done bool, err error) {
	c, err := replication.Parse(text)
	if c == nil && err == nil {
		return false, nil
	}
	s.state.BeginUntimed()
	defer s.state.Ctx.Finish()
	if err == nil {
		err = s.sender.runReplicationCommand(c)
	}
	if err == nil && s.state.Txn.Block == session.BlockNone && s.state.Txn.KV != nil {
		err = s.block.commit()
	}
	if err != nil {
		return true, s.failed(err, "")
	}
	return true, s.state.Client.Complete(session.Tag{Name: c.Tag()})
}

func (w *walSender) runReplicationCommand(c replication.Command) error {
	if err := checkTxnState(w.state, nil); err != nil {
		return err
	}
	if err := w.state.Node.Refused(); err != nil {
		return err
	}
	if err := w.checkReplicationLogin(); err != nil { // the role may have lost the attribute
		return err
	}
	switch c := c.(type) {
	case *replication.CreateSlot:
		return w.createSlot(c)
	case *replication.DropSlot:
		return w.slots.Drop(w.state.Ctx, c)
	case *replication.Start:
		return w.startReplication(c)
	}
	return w.identifySystem()
}

func (w *walSender) identifySystem() error {
	now, err := w.Present()
	if err != nil {
		return err
	}
	columns := textColumns("systemid", "timeline", "xlogpos", "dbname")
	columns[1].Type = types.Int4
	return w.state.Client.SendRows(columns, nil, []types.Row{{
		types.NewString(strconv.FormatUint(w.store.Cluster, 10)), types.NewInt(1),
		types.NewString(slot.After(now).String()), types.NewString(w.state.Args.Database),
	}})
}

func textColumns(names ...string) []session.Column {
	columns := make([]session.Column, len(names))
	for i, name := range names {
		columns[i] = session.Column{Name: name, Type: types.Text}
	}
	return columns
}

// createSlot executes CREATE_REPLICATION_SLOT. The slot keeps the versions of its snapshot, so an exported one stays valid until
// the slot moves.
func (w *walSender) createSlot(c *replication.CreateSlot) error {
	if why := w.forbidsSnapshot(c.Snapshot); why != "" {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE_REPLICATION_SLOT ... (SNAPSHOT '%s') %s", c.Snapshot, why)
	}
	at, err := w.newSlot(c)
	if err != nil {
		return err
	}
	snapshot := types.Null
	switch c.Snapshot {
	case replication.SnapshotExport:
		snapshot = types.NewString(snapshotName(at.Snapshot()))
	case replication.SnapshotUse:
		if err := w.state.OpenPast(at.Snapshot(), false); err != nil {
			return err
		}
	}
	return w.state.Client.SendRows(textColumns("slot_name", "consistent_point", "snapshot_name", "output_plugin"), nil, []types.Row{{
		types.NewString(c.Name), types.NewString(at.String()), snapshot, types.NewString(c.Plugin),
	}})
}

// forbidsSnapshot returns the rule that the state of the transaction violates for a snapshot action, or "".
func (w *walSender) forbidsSnapshot(action replication.SnapshotAction) string {
	switch {
	case action == replication.SnapshotExport && w.state.Txn.Block != session.BlockNone:
		return "must not be called inside a transaction"
	case action != replication.SnapshotUse:
	case w.state.Txn.Block != session.BlockOpen:
		return "must be called inside a transaction"
	case w.state.Txn.Isolation != kv.RepeatableRead:
		return "must be called in REPEATABLE READ isolation mode transaction"
	case w.state.Txn.Queried || w.state.Txn.AsOf != 0:
		return "must be called before any query"
	case len(w.state.Txn.Savepoints) > 0:
		return "must not be called in a subtransaction"
	}
	return ""
}

func (w *walSender) newSlot(c *replication.CreateSlot) (slot.LSN, error) {
	// A replication command also needs a transaction, in whose name it waits.
	if w.state.EnsureTxn().HasWrites() || w.state.Journal.SkippedBefore(math.MaxUint64) { // it would wait for itself
		return 0, sqlstate.New(sqlstate.ActiveSQLTransaction, "cannot create logical replication slot in transaction that has performed writes")
	}
	return w.slots.Create(w.state.SchemaContext(), c)
}

// startReplication executes START_REPLICATION. The protocol wants one CommandComplete for the stream, and another for the command.
func (w *walSender) startReplication(c *replication.Start) error {
	if w.state.Txn.Block != session.BlockNone {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "START_REPLICATION cannot run inside a transaction block")
	}
	var conn session.Duplex
	err := w.slots.Stream(w.state.Ctx, c, w.state.Vars.Timeouts.Sender, func() (_ replication.Conn, err error) {
		conn, err = w.state.Client.CopyBoth()
		return conn, err
	})
	if conn != nil {
		conn.Close()
	}
	if err != nil {
		return err
	}
	if err := w.state.Client.CopyDone(); err != nil {
		return err
	}
	return w.state.Client.Complete(session.Tag{Name: "COPY", HasCount: true})
}

// Slots returns the replication slots of the cluster.
func (srv *Server) Slots(ctx context.Context) ([]*slot.Slot, error) { return srv.slots.List(ctx) }
