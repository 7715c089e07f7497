package sql

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/types"
)

// DeliverNotifications sends pending notifications to the client, unless a transaction is open.
func (s *Session) DeliverNotifications() {
	if s.state.Txn.Block == session.BlockNone {
		s.notifications.Deliver(s.state.Client.Notification)
	}
}

// WakeListeners makes the node read new notifications now. Another node calls it after a commit with notifications.
// It reports whether the node has listeners.
func (srv *Server) WakeListeners() bool { return srv.notify.Wake() }

func (s *Session) sendNotification(channel, payload string) error {
	if s.state.Txn.AsOf != 0 {
		return session.ReadOnlyError("NOTIFY")
	}
	if err := s.state.HoldInTxn(session.NotificationBytes + int64(len(payload))); err != nil {
		return err
	}
	return s.notifications.Notify(channel, payload)
}

func (s *Session) pgNotify(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	text := func(i int) string {
		if args[i].IsNull() {
			return ""
		}
		return string(args[i].Bytes())
	}
	return types.NewString(""), s.sendNotification(text(0), text(1))
}

// listeningChannels implements pg_listening_channels().
func (s *Session) listeningChannels() (rows []types.Row) {
	for _, c := range s.notifications.Channels() {
		rows = append(rows, types.Row{types.NewString(c)})
	}
	return rows
}
