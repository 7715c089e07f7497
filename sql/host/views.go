package host

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/replication/subscription"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/utility"
)

var _ system.Host = (*Session)(nil)

// Extensions implements system.Host.
func (s *Session) Extensions() control.Folder { return s.Node.Queries.Schema.Config.Extensions }

// Definer implements system.Host.
func (s *Session) Definer() system.Definer { return sysfunc.DefinitionsOf(&s.Catalog) }

// Settings implements system.Host.
func (s *Session) Settings(emit func(system.Setting) error) error {
	private := s.Variables.ReadsAllSettings()
	for i := range settings.All() {
		v := &settings.All()[i]
		if !s.State.Vars.Lists(v) || v.Private && !private {
			continue
		}
		out := system.Setting{
			Name: v.Name, Value: s.State.Vars.Raw(v), Unit: v.Unit, Category: v.Category, Desc: v.Desc, Note: v.Note(),
			Context: string(v.Context), Kind: string(v.Kind), Boot: v.Boot, EnumValues: v.Values,
		}
		out.Source, out.Reset = s.State.Vars.Source(v)
		if session.IsTransactionVariable(v.Name) {
			out.Value, _ = s.Variables.Setting(v.Name)
		}
		if v.Cluster {
			stored := s.Variables.ClusterSetting(v)
			out.Value, _ = v.Stored(stored)
			if out.Reset = out.Value; stored != "" {
				out.Source = "configuration file" // as for ALTER SYSTEM in PostgreSQL
			}
		}
		if _, ofNode := s.Node.Settings[v.Name]; ofNode || v.Name == "max_connections" {
			out.Source, out.Reset, out.Note = "override", out.Value, ""
		}
		out.Min, out.Max = v.Limits()
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}

// Activity implements system.Host. It returns the sessions of all nodes that answer. Details of a session are visible only to
// roles that may cancel it.
func (s *Session) Activity(emit func(system.Activity) error) error {
	all := s.Node.AllActivities(s.State.Ctx)
	waits, err := s.Node.Cluster.Waits(s.State.Ctx)
	if err != nil {
		return err
	}
	coll := s.State.Catalog()
	for i := range all {
		a := &all[i]
		out := system.Activity{
			PID: int64(a.PID), Database: a.Database, User: a.User, Application: a.ApplicationName,
			DatabaseID: uint32(a.DatabaseID), UserID: uint32(a.UserID), Replication: a.Replication,
		}
		if s.State.MayWatch(coll, a.UserID) {
			out.QueryID, out.Sender, out.Encrypted = a.QueryID, shownSender(a.Stream), a.Encrypted
			out.WaitType, out.WaitEvent = waitEvent(a, waits)
			out.BackendStart, out.QueryStart, out.StateChanged, out.TxnStart = a.BackendStart, a.QueryStart, a.StateChange, a.TransactionStart
			if a.Replication && a.State == "active" && a.Txn == "" { // a stream is one long command, but no transaction
				out.TxnStart = time.Time{}
			}
			out.State, out.Query, out.ClientPort = a.State, a.Query, -1
			if hostPart, port, err := net.SplitHostPort(a.RemoteAddr); err == nil {
				out.ClientAddr = hostPart
				out.ClientPort, _ = strconv.ParseInt(port, 10, 64)
			}
		} else {
			out.Query = "<insufficient privilege>"
		}
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}

// waitEvent returns what a session waits for, in PostgreSQL's words: its client, another transaction's lock, or nothing.
func waitEvent(a *observe.Activity, waits []observe.WaitInfo) (kind, event string) {
	if a.State != "active" {
		return "Client", "ClientRead"
	}
	if slices.ContainsFunc(a.TableLocks, func(k catalog.TableLockInfo) bool { return !k.Granted }) {
		return "Lock", "relation"
	}
	for i := range waits {
		if waits[i].Waiter.PID != a.PID {
			continue
		}
		if _, whole := observe.LockedRelation(waits[i].Key); whole {
			return "Lock", "relation"
		}
		table, _, _ := keys.DecodeTable(waits[i].Key)
		if table == catalog.SysAdvisory {
			return "Lock", "advisory"
		}
		return "Lock", "transactionid" // lock of the transaction that has written the row
	}
	return "", ""
}

// MayRead implements system.Host. t may belong to an earlier snapshot, but statistics show the present rows. So the present version decides.
func (s *Session) MayRead(t *catalog.Table, num catalog.AttNum) bool {
	t = s.State.Catalog().Table(t.ID)
	return t != nil && s.Access.MaySelect(t, num) && !s.Access.HidesRows(t)
}

// ReplicationSlots implements system.Host.
func (s *Session) ReplicationSlots(emit func(system.ReplicationSlot) error) error {
	all, err := s.Node.Slots.List(s.State.Ctx)
	if err != nil {
		return err
	}
	now := s.State.Node.DB.Now()
	for _, slot := range all {
		out := system.ReplicationSlot{
			Name: slot.Name, Plugin: slot.Plugin, Database: slot.Database, Temporary: slot.Temporary, Status: "reserved",
			Restart: uint64(slot.Confirmed.Snapshot()), Confirmed: uint64(slot.Confirmed),
		}
		if slot.Active(now) {
			out.PID = slot.Holder.PID
		}
		switch {
		case slot.Lost:
			out.Status, out.Restart = "lost", 0
		case now.Sub(slot.Needed.Snapshot()) > s.State.Node.GCTTL:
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

// SequenceRows implements system.Host for pg_sequences.
func (s *Session) SequenceRows(ctx context.Context, seqs []*catalog.Sequence) ([]types.Row, error) {
	return s.Node.Queries.Schema.SequenceRows(ctx, seqs)
}

// Prepared implements system.Host for pg_prepared_xacts.
func (s *Session) Prepared(emit func(system.PreparedTransaction) error) error {
	list, err := s.Node.PreparedTransactions(s.State.Ctx)
	if err != nil {
		return err
	}
	coll := s.State.Catalog()
	for _, row := range list {
		if err := emit(system.PreparedTransaction{
			XID: uint32(row.Number), GID: row.GID, Prepared: row.At, Owner: catalog.NameOf(coll.ByID(row.Owner)), Database: catalog.NameOf(coll.ByID(row.Database)),
		}); err != nil {
			return err
		}
	}
	return nil
}

// Subscription implements system.SubscriptionHost.
func (s *Session) Subscription(ctx context.Context, coll *catalog.Collection, sub *catalog.Subscription) (*system.Subscription, error) {
	j, err := s.Node.Jobs.Read(ctx, coll.Txn(), sub.Job)
	if err != nil || j.Status.Ended() { // it has just been dropped
		return nil, err
	}
	r, err := subscription.Decode(j)
	if err != nil {
		return nil, err
	}
	// Without its key, the connection string stays sealed. The view must work, so that the subscription can be repaired.
	if connection, err := s.Node.Jobs.Secrets().Open(ctx, secret.Subscription, r.Connection); err == nil {
		r.Connection = connection
	}
	return &system.Subscription{
		Enabled: j.Status == job.Running, Binary: r.Binary, DisableOnError: r.DisableOnError, Streaming: r.Streaming,
		Connection: r.Connection, Slot: r.Slot,
		SynchronousCommit: r.SynchronousCommit, Publications: r.Publications, Applied: uint64(r.Applied), Skip: uint64(r.Skip),
		PID: r.PID, Sent: r.Sent, Received: r.Received, ApplyErrors: r.ApplyErrors, CopyErrors: r.CopyErrors,
	}, nil
}

// SubscribedTables implements system.SubscriptionHost.
func (s *Session) SubscribedTables(ctx context.Context, coll *catalog.Collection, sub *catalog.Subscription) ([]system.SubscribedTable, error) {
	states, err := subscription.Tables(ctx, coll.Txn(), sub.Job)
	var tables []system.SubscribedTable
	for id, slot := range states {
		tables = append(tables, system.SubscribedTable{ID: id, Ready: slot.Ready, Since: uint64(slot.Since)})
	}
	return tables, err
}

// StatementStatistics implements system.Statistics.
func (s *Session) StatementStatistics(emit func(system.Statement) error) error {
	all, coll := s.Node.Statements(s.State.Ctx, false), s.State.Catalog()
	for i := range all {
		st := &all[i]
		out := system.Statement{
			User: st.User, Database: st.Database, ID: st.ID, Text: st.Text, Known: s.State.MayWatch(coll, st.User), Calls: st.Calls, Rows: st.Rows,
			Total: st.Total, Min: st.Min, Max: st.Max, Mean: st.Mean(), Deviation: st.Deviation(),
		}
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}

// StatementEvictions implements system.Statistics.
func (s *Session) StatementEvictions() (count int64, since time.Time) {
	for _, node := range s.Node.statistics(s.State.Ctx, observe.StatisticsRequest{}) {
		count += node.Evictions
		if node.Since.After(since) {
			since = node.Since
		}
	}
	return count, since
}

// TableStatistics implements system.Statistics.
func (s *Session) TableStatistics(ctx context.Context, id catalog.ID) *stats.Table {
	return s.Node.Queries.Analyst.Table(ctx, id)
}

// TableSize implements system.Statistics.
func (s *Session) TableSize(ctx context.Context, t *catalog.Table) stats.Size {
	return s.Node.size(ctx, t)
}

// LoadStatistics implements system.Statistics.
func (s *Session) LoadStatistics(ctx context.Context) error {
	return s.Node.Queries.Analyst.LoadAll(ctx)
}

// Usage implements system.Statistics.
func (s *Session) Usage() *stats.Usage {
	var sum *stats.Usage
	for _, node := range s.Node.statistics(s.State.Ctx, observe.StatisticsRequest{Usage: true}) {
		switch {
		case node.Usage == nil:
		case sum == nil:
			sum = node.Usage
		default:
			sum.Add(node.Usage)
		}
	}
	return sum
}

// Controls reports whether the current role may see the details of a job.
func (s *Session) Controls(j *job.Job) bool {
	return utility.Controls(s.State.Catalog().Rights(), s.State.UserID, j)
}

// Statistics implements system.Host.
func (s *Session) Statistics() system.Statistics { return s }

// IndexColumn returns the definition of column n of an index.
func (s *Session) IndexColumn(t *catalog.Table, x *catalog.Index, n int) string {
	return system.IndexColumnDef(s.State.Ctx, s.State.Catalog(), s.Definer(), t, x, n, true)
}
