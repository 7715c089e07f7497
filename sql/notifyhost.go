package sql

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// notifyHost implements notify.Host.
type notifyHost Session

var _ notify.Host = (*notifyHost)(nil)

func (h *notifyHost) Wake()                         { (*Session)(h).wake() }
func (h *notifyHost) Terminate(err *sqlstate.Error) { (*Session)(h).terminate(err) }

// DeliverNotifications sends pending notifications to the client, unless a transaction is open.
func (s *Session) DeliverNotifications() {
	if s.txn.block == blockNone {
		s.notices.Deliver(s.client.Notification)
	}
}

// WakeListeners makes the node read new notifications now. Another node calls it after a commit with notifications.
func (srv *Server) WakeListeners() { srv.notify.Wake() }

// notifyStatement executes LISTEN, UNLISTEN and NOTIFY.
func (s *Session) notifyStatement(st ast.Statement) error {
	switch st := st.(type) {
	case *ast.Listen:
		s.notices.Listen(st.Channel)
	case *ast.Unlisten:
		s.notices.Unlisten(st.Channel)
	case *ast.Notify:
		return s.sendNotification(st.Channel, st.Payload)
	}
	return nil
}

func (s *Session) sendNotification(channel, payload string) error {
	if s.txn.asOf != 0 {
		return readOnlyError("NOTIFY")
	}
	if err := s.holdInTxn(notificationBytes + int64(len(payload))); err != nil {
		return err
	}
	return s.notices.Notify(channel, payload)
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
	for _, c := range s.notices.Channels() {
		rows = append(rows, types.Row{types.NewString(c)})
	}
	return rows
}
