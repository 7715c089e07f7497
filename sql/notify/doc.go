// Package notify implements LISTEN and NOTIFY across the nodes of a cluster.
//
// A notification is a row that its transaction writes (rows.go). It becomes visible if the transaction commits, at the commit
// timestamp. Each node with listeners reads new rows in rounds (hub.go). A round reads at the current timestamp T. No transaction
// can commit below a timestamp that was read (package kv/tscache). The rows with timestamps after the last round and up to T are
// therefore complete. Their timestamps have the order of the commits (catalog.InOrder). Commits need no global lock, and
// transactions without notifications have no additional cost.
//
// A round reads only the key range that can contain new rows. The key of a row begins with the time at which its commit began.
// Each commit belongs to a lane with a time window. It succeeds within this window or not at all (kv.EndTxn.Deadline). Rows that
// appeared after the last round are therefore at most one window older than it. The prompt lane has a short window, so rounds are
// cheap. A commit that misses the window is repeated in the late lane, which has a long window and few rows.
//
// Wake-up messages to the nodes with listeners reduce the delay, but are not required. Every node with listeners also reads at least once in
// every tailInterval.
//
// A listener's query waits for a round if its own node has committed an unread notification for it (Session.CatchUp).
//
// LISTEN waits for a round that begins after it. Every transaction that commits after LISTEN has returned has a later timestamp
// than this round, regardless of clock differences.
//
// Rows older than notificationTTL are deleted. A node that could not read for nearly this time may have missed some, so it
// disconnects its listeners. Each listener therefore receives every notification or loses its connection.
package notify
