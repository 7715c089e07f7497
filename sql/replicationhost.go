package sql

import (
	"context"
	"strconv"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file connects a session with package replication, and executes the commands of replication connections.

// replicationHost implements replication.Host.
type replicationHost Session

func (h *replicationHost) EvalContext() *expr.EvalContext { return &h.eval.ec }

func (h *replicationHost) Present() (hlc.Timestamp, error) {
	t := h.srv.cfg.DB.Begin(txn.Options{Isolation: kv.ReadCommitted, ReadOnly: true, Name: "replication"})
	defer t.Close()
	defer t.Rollback(&h.ctx)
	if err := t.Settle(&h.ctx); err != nil {
		return 0, err
	}
	return t.ReadTimestamp(), (*Session)(h).waitUntil(t.ReadTimestamp())
}

func (h *replicationHost) BindFilter(coll *catalog.Collection, t *catalog.Table, stored string) (expr.Expr, error) {
	return bind.BindRowCondition(&h.ctx, (*Session)(h).planContext(coll, nil), t, stored)
}

func (h *replicationHost) Reserve(bytes int64) (release func(), err error) {
	mem := exec.NewMonitor(h.memory, 0)
	if err := mem.Grow(bytes); err != nil {
		mem.Close()
		return nil, err
	}
	return mem.Close, nil
}

// maxSlotAge returns the setting spanlite.max_slot_age.
func (srv *Server) maxSlotAge() time.Duration {
	return settings.SlotAge(catalog.SystemSetting(srv.cfg.Catalog.Snapshot().ByID(catalog.ClusterSettings), settings.MaxSlotAge))
}

// reviewSlots applies committed changes of the catalog to the slots: a dropped database, and the settings of the cluster.
func (s *Session) reviewSlots(coll *catalog.Collection) {
	concerned := false
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		concerned = is == nil && was != nil && was.DescKind() == catalog.KindDatabase ||
			catalog.SystemSetting(was, settings.MaxSlotAge) != catalog.SystemSetting(is, settings.MaxSlotAge)
		return !concerned
	})
	if !concerned {
		return
	}
	if err := s.srv.slots.Review(&s.ctx); err != nil {
		s.srv.cfg.Logger.Warn("the replication slots cannot be adapted to a dropped database or a new setting, so they may keep old versions longer; check pg_replication_slots", "error", err)
	}
}

// ActiveSlots implements schemachange.Session.
func (s *schemaSession) ActiveSlots(ctx context.Context, database catalog.ID) (int, error) {
	return s.srv.slots.CountActive(ctx, database)
}

// requireReplication returns an error if a role may not use slots. A slot shows the rows of all tables, whatever their privileges.
func (s *Session) requireReplication(id catalog.ID, what string) error {
	if s.collection().MayReplicate(id) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser or replication role to %s", what)
}

// checkReplicationLogin returns an error if the role of a replication connection lacks the privilege for it.
func (s *Session) checkReplicationLogin() error {
	if !s.args.Replication {
		return nil
	}
	return s.requireReplication(s.loginUserID, "start walsender")
}

// replicationCommand executes a command of a replication connection. done is false if the text is SQL. statement_timeout does not
// apply, as in PostgreSQL.
func (s *Session) replicationCommand(text string) (done bool, err error) {
	c, err := replication.Parse(text)
	if c == nil && err == nil {
		return false, nil
	}
	s.ctx.begin(0, nil)
	defer s.ctx.finish()
	s.eval.startStatement(time.Now())
	if err == nil {
		err = s.runReplicationCommand(c)
	}
	if err != nil {
		return true, s.failed(err, "")
	}
	return true, s.client.Complete(Tag{Name: c.Tag()})
}

func (s *Session) runReplicationCommand(c replication.Command) error {
	if err := s.checkTxnState(nil); err != nil {
		return err
	}
	if err := s.srv.refused(); err != nil {
		return err
	}
	if err := s.checkReplicationLogin(); err != nil { // the role may have lost the attribute
		return err
	}
	switch c := c.(type) {
	case *replication.CreateSlot:
		return s.createSlot(c)
	case *replication.DropSlot:
		return s.slots.Drop(&s.ctx, c)
	case *replication.Start:
		return s.startReplication(c)
	}
	return s.identifySystem()
}

func (s *Session) identifySystem() error {
	now, err := (*replicationHost)(s).Present()
	if err != nil {
		return err
	}
	columns := textColumns("systemid", "timeline", "xlogpos", "dbname")
	columns[1].Type = types.Int4
	return s.sendRows(&s.unnamedPortal, columns, []types.Row{{
		types.NewString(strconv.FormatUint(s.srv.slots.Cluster, 10)), types.NewInt(1),
		types.NewString(slot.After(now).String()), types.NewString(s.args.Database),
	}})
}

func textColumns(names ...string) []Column {
	columns := make([]Column, len(names))
	for i, name := range names {
		columns[i] = Column{Name: name, Type: types.Text}
	}
	return columns
}

// createSlot executes CREATE_REPLICATION_SLOT. The slot keeps the versions of its snapshot, so an exported one stays valid until
// the slot moves.
func (s *Session) createSlot(c *replication.CreateSlot) error {
	if why := s.forbidsSnapshot(c.Snapshot); why != "" {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE_REPLICATION_SLOT ... (SNAPSHOT '%s') %s", c.Snapshot, why)
	}
	at, err := s.newSlot(c)
	if err != nil {
		return err
	}
	snapshot := types.Null
	switch c.Snapshot {
	case replication.SnapshotExport:
		snapshot = types.NewString(snapshotName(at.Snapshot()))
	case replication.SnapshotUse:
		if err := s.openPast(at.Snapshot(), false); err != nil {
			return err
		}
	}
	return s.sendRows(&s.unnamedPortal, textColumns("slot_name", "consistent_point", "snapshot_name", "output_plugin"), []types.Row{{
		types.NewString(c.Name), types.NewString(at.String()), snapshot, types.NewString(c.Plugin),
	}})
}

// forbidsSnapshot returns the rule that the state of the transaction violates for a snapshot action, or "".
func (s *Session) forbidsSnapshot(action replication.SnapshotAction) string {
	switch {
	case action == replication.SnapshotExport && s.txn.block != blockNone:
		return "must not be called inside a transaction"
	case action != replication.SnapshotUse:
	case s.txn.block != blockOpen:
		return "must be called inside a transaction"
	case s.txn.isolation != kv.RepeatableRead:
		return "must be called in REPEATABLE READ isolation mode transaction"
	case s.txn.queried || s.txn.asOf != 0:
		return "must be called before any query"
	case len(s.txn.savepoints) > 0:
		return "must not be called in a subtransaction"
	}
	return ""
}

func (s *Session) newSlot(c *replication.CreateSlot) (slot.LSN, error) {
	if s.txn.kv != nil && s.txn.kv.HasWrites() {
		return 0, sqlstate.New(sqlstate.ActiveSQLTransaction, "cannot create logical replication slot in transaction that has performed writes")
	}
	return s.slots.Create(&s.ctx, c)
}

// startReplication executes START_REPLICATION. The protocol wants one CommandComplete for the stream, and another for the command.
func (s *Session) startReplication(c *replication.Start) error {
	if s.txn.block != blockNone {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "START_REPLICATION cannot run inside a transaction block")
	}
	var conn Duplex
	err := s.slots.Stream(&s.ctx, c, s.vars.SenderTimeout, func() (_ replication.Conn, err error) {
		conn, err = s.client.CopyBoth()
		return conn, err
	})
	if conn != nil {
		conn.Close()
	}
	if err != nil {
		return err
	}
	if err := s.client.CopyDone(); err != nil {
		return err
	}
	return s.client.Complete(Tag{Name: "COPY", HasCount: true})
}

// Slots returns the replication slots of the cluster.
func (srv *Server) Slots(ctx context.Context) ([]*slot.Slot, error) { return srv.slots.List(ctx) }

// ReplicationSlots implements system.Host.
func (h *viewHost) ReplicationSlots(emit func(system.ReplicationSlot) error) error {
	all, err := h.srv.slots.List(&h.ctx)
	if err != nil {
		return err
	}
	now := h.srv.cfg.DB.Now()
	for _, s := range all {
		out := system.ReplicationSlot{
			Name: s.Name, Plugin: s.Plugin, Database: s.Database, Temporary: s.Temporary, Status: "reserved",
			Restart: uint64(s.Confirmed.Snapshot()), Confirmed: uint64(s.Confirmed),
		}
		if s.Active(now) {
			out.PID = s.Holder.PID
		}
		switch ttl := h.srv.cfg.GCTTL; {
		case s.Lost:
			out.Status, out.Restart = "lost", 0
		case ttl != 0 && now.Sub(s.Needed.Snapshot()) > ttl:
			out.Status = "extended"
		}
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}

// shownSender returns the state of a replication connection for pg_stat_replication. st is nil if it does not stream.
func shownSender(st *replication.Status) *system.Sender {
	if st == nil {
		return &system.Sender{State: "startup"}
	}
	out := &system.Sender{
		State: "catchup", Sent: uint64(st.Sent), Written: uint64(st.Written.LSN), Flushed: uint64(st.Flushed.LSN), Applied: uint64(st.Applied.LSN),
		WriteLag: st.Written.Lag, FlushLag: st.Flushed.Lag, ApplyLag: st.Applied.Lag, Replied: st.Replied,
	}
	if st.CaughtUp {
		out.State = "streaming"
	}
	return out
}
