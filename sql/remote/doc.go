// Package remote runs statements, and parts of their plans, on the nodes that have their tables.
//
// A client may connect to any node, which becomes its gateway. If the gateway is n1 and the table orders is on n2, each read and each lock
// of a statement is a round trip. A function with 20 queries needs at least 20 round trips, and a join may pull a million rows over the
// network to return ten. So the gateway sends the statement to the data:
//
//	gateway n1                                        n2
//	Gateway.Run ── text, parameters, settings, ────> Node.Serve
//	               state of the transaction          a remote executor plans and runs the statement
//	            <── rows, writes, locks, reads ─────
//
// A remote executor is a session without a client. Traces and the type in this package call it "agent". It has the login and the settings
// of the client's session, and the same catalog (catalog.Snapshot.Fingerprint). It continues the client's transaction in a copy, which is
// called a delegate (txn.Delegation). So it uses the ordinary planner, privileges, triggers and memory accounts, and no plan is ever
// encoded. A request has all that the remote executor needs, and no state outlives the answer.
//
// # Where a statement runs
//
// The gateway decides for each execution. It uses what it knows about the leaseholders, the nodes that serve the ranges of each table
// (sites.go):
//
//  1. If all tables are on one other node, the whole statement runs there. A write outside of a transaction block also commits there
//     (txn.CommitPermit).
//  2. Otherwise, the gateway looks for parts of a large query that read many rows on one node and return few, and sends each such part to
//     its node. An aggregation, or an ORDER BY with LIMIT, over a partitioned table runs on all nodes that have partitions, together with
//     the joins below it (partitions.go, limits.go). All parts run at the same time, and the gateway then runs the rest of the plan.
//  3. Otherwise, if the statement reads most of its bytes on one other node, the whole statement runs there.
//
// A request for a part still carries the text of the whole statement, and names the part by the ID of its top plan node. This works only if
// the remote executor arrives at exactly the gateway's plan. So the request also has a hash of that plan.
//
// The plan of SELECT f(), CALL or DO does not show which tables the code will use. The gateway learns them from earlier executions
// (profile.go). If the gateway stores no data itself, it spreads read-only statements over all replicas, and not just the leaseholder
// (readers.go). If a session has the setting spanlite.untrusted, all its statements run on the gateway.
//
// Two other techniques also save round trips: leaseholders can filter and aggregate the rows of a scan (package scan), and a statement can
// fetch rows before it needs them (sql/exec/dryrun.go, sql/exec/write/prefetch.go). They serve the cases that this package does not: a
// table whose ranges are on several nodes, small statements over tables on several nodes, and statements that must run on their gateway.
//
// # Fallback
//
// Some statements need state that only the client's session has, such as a cursor. If a remote executor cannot finish a statement, it
// declines: it undoes its work, and the gateway runs the statement itself. The gateway does the same if the answer is lost. If the
// statement was permitted to commit, the gateway first finds out whether it has.
//
// But a statement should not run twice. That doubles its time, and if the first run has waited for a lock, the second run sees other rows.
// So the gateway does not send a statement if its plan or its earlier executions show that it needs the client's session. And the answer
// can carry all common effects back: notices, notifications, numbers drawn from sequences, deferred triggers and checks (deferred.go), the
// changes for logical replication, and errors (agent.isFinal).
//
// A remote executor still declines in these cases:
//
//   - The statement has met a conflict after which the gateway may retry it.
//   - The node lacks a resource, or cannot reach a leaseholder.
//   - A table lock or a schema change interferes (see below), or the node has lost its catalog lease.
//   - The answer would be too large.
//   - The statement needs the client's session (session.State.RequireGateway).
//
// If the answer was too large, or if the statement needed the client's session, the remote executor would probably decline the next
// execution too. So the gateway runs the next executions itself, and watches whether they need the session.
//
// A statement may have drawn numbers from sequences with nextval. If the remote executor declines the statement, it returns these numbers
// to their sequences, unless other sessions have called nextval since. If the statement fails or is cancelled, the numbers stay used, and
// currval in the client's session must return them. So after a cancellation, the gateway waits a moment for the answer that lists them.
//
// # Table locks
//
// While the remote executor works, it holds the statement's weak table locks on its own node (catalog.Use). If a function needs a table
// that another transaction has locked, the remote executor waits. It declines if this wait is part of a deadlock.
//
// The request lists the weak locks that the transaction holds on the gateway. A conflicting table lock cannot be granted before these end, so
// the remote executor ignores that lock (catalog.Locks.Delegate). A remote executor that may commit gets no such list, because its commit can
// outlive the gateway. Nor does one that runs a part of a plan. These decline if a table of their plan is locked.
//
// The answer lists the remote executor's weak locks, and the gateway then takes them on its node. A schema change or LOCK TABLE may come in
// between. The gateway detects this, and discards the answer (catalog.Locks.AdoptUses).
package remote
