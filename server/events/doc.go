// Package events makes the log of a node readable, and keeps its important lines in the cluster.
//
// All layers log with log/slog and know nothing of this package. Their records pass through a Log:
//
//	slog.Logger --> Log: adds the node, holds back repetitions --+--> the handler of the program
//	                                                             |
//	                             if the record has "event" ------+--> Journal --> catalog.SysEvents
//
// # Events
//
// An event is a log record with the attribute "event", whose value is a Kind. The attribute "subject" names the node, range or
// object. One call writes both the line and the row, so they always agree:
//
//	log.Warn("a backup has failed", "event", "job", "subject", name, "error", err)
//
// Several nodes can observe the same fact, such as the silence of another node. All of them log it, so that each log is complete.
// Only one records the event, and the others use Log.Witness. Package clusterwatch chooses this node.
//
// # Repetitions
//
// Callers need no rate limits of their own. A message that repeats is held back and counted. Its last record appears later with the
// attribute "repeated". So a message must be constant, with the variable parts in attributes, unless it is an event. Events
// also have a budget for each kind and user, so that the flood of one user does not hold back the events of others.
// Events of the kind Drop are never held back.
//
// # The journal
//
// A Journal keeps events in memory until it has written them. A caller never waits for the cluster, and events from a time without a
// quorum appear when the quorum returns. They are lost if the process ends earlier, but the log still has them. Each kind has its
// own limit, so frequent kinds do not displace rare ones. At the limit, the user with the most events loses the oldest one. So a
// flood displaces its own events, and every other user keeps at least an equal share of the limit.
//
// Events are not an audit trail, because they are summarised and written after the fact. The audit log is complete.
package events
