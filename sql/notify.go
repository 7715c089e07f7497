package sql

import "github.com/spanlite/spanlite/sql/session"

// DeliverNotifications sends pending notifications to the client, unless a transaction is open.
func (s *Session) DeliverNotifications() {
	if s.state.Txn.Block == session.BlockNone {
		s.notifications.Deliver(s.state.Client.Notification)
	}
}

// WakeListeners makes the node read new notifications now. Another node calls it after a commit with notifications.
// It reports whether the node has listeners.
func (srv *Server) WakeListeners() bool { return srv.notify.Wake() }

// NotificationUsage implements host.Local.
func (srv *Server) NotificationUsage() (usage float64) {
	srv.eachSession(func(s *Session) { usage = max(usage, s.notifications.Usage()) })
	return usage
}
