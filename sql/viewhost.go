package sql

import (
	"net"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/types"
)

// viewHost implements system.Host for the session that reads a system view.
type viewHost Session

var _ system.Host = (*viewHost)(nil)

// Definer implements system.Host.
func (h *viewHost) Definer() system.Definer { return sysfunc.DefinitionsOf((*functionHost)(h)) }

// Settings implements system.Host.
func (h *viewHost) Settings(emit func(system.Setting) error) error {
	s := (*Session)(h)
	private := s.readsAllSettings()
	for i := range settings.All() {
		v := &settings.All()[i]
		if !s.vars.Lists(v) || v.Private && !private {
			continue
		}
		out := system.Setting{
			Name: v.Name, Value: s.vars.Raw(v), Unit: v.Unit, Category: v.Category, Desc: v.Desc,
			Context: string(v.Context), Kind: string(v.Kind), Boot: v.Boot, EnumValues: v.Values,
		}
		out.Source, out.Reset = s.vars.Origin(v)
		if v.Cluster {
			out.Value, _ = v.Stored(s.clusterSetting(v))
			out.Reset = out.Value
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
func (h *viewHost) Activity(emit func(system.Activity) error) error {
	s := (*Session)(h)
	all := s.srv.clusterActivities(&s.ctx)
	waits, err := s.waits(&s.ctx)
	if err != nil {
		return err
	}
	coll := s.collection()
	for i := range all {
		a := &all[i]
		out := system.Activity{
			PID: int64(a.PID), Database: a.Database, User: a.User, Application: a.ApplicationName,
			DatabaseID: uint32(a.DatabaseID), UserID: uint32(a.UserID), Replication: a.Replication,
		}
		if s.mayWatch(coll, a.UserID) {
			out.QueryID, out.Sender = a.QueryID, shownSender(a.Stream)
			out.WaitType, out.WaitEvent = waitEvent(a, waits)
			out.BackendStart, out.QueryStart, out.StateChanged, out.TxnStart = a.BackendStart, a.QueryStart, a.StateChange, a.TransactionStart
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
func waitEvent(a *Activity, waits []WaitInfo) (kind, event string) {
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
		table, _, _ := keys.DecodeTable(waits[i].Key)
		if table == catalog.SysAdvisory {
			return "Lock", "advisory"
		}
		return "Lock", "transactionid" // lock of the transaction that has written the row
	}
	return "", ""
}

// PreparedStatements implements system.Host.
func (h *viewHost) PreparedStatements(emit func(system.PreparedStatement) error) error {
	for _, ps := range h.prepared {
		out := system.PreparedStatement{Name: ps.name, Statement: ps.text, FromSQL: ps.fromSQL, PreparedAt: ps.at, Executions: ps.executions, CustomPlans: ps.custom}
		if ps.fromSQL {
			out.Statement = ps.source
		}
		if ps.compiled != nil {
			for _, t := range ps.compiled.params {
				out.ParamTypes = append(out.ParamTypes, types.OID(t.OID))
			}
		}
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}

// Cursors implements system.Host.
func (h *viewHost) Cursors(emit func(system.Cursor) error) error {
	for _, p := range h.portals {
		if p.cursor == nil {
			continue
		}
		if err := emit(system.Cursor{Name: p.name, Statement: p.text, Holdable: p.cursor.held, Binary: p.cursor.binary, Scrollable: !p.cursor.noScroll, Created: p.cursor.declared}); err != nil {
			return err
		}
	}
	return nil
}

// MayRead implements system.Host.
func (h *viewHost) MayRead(t *catalog.Table, num catalog.AttNum) bool {
	s := (*Session)(h)
	return s.maySelect(t, num) && !s.hidesRows(t)
}
