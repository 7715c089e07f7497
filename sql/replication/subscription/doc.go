// Package subscription makes a database follow the publications of a PostgreSQL server or of another Spanlite cluster.
//
// A subscription consists of three things:
//
//	catalog.Subscription          its name and owner
//	a job (package job)           its Options as the payload, and its Progress; the job is paused if the subscription is disabled
//	catalog.SysSubscribedTables   a TableState for each local table that it writes
//
// Package schemachange executes the statements. Each of them changes the job, which restarts the Worker. The Worker runs on one
// node, and has two phases.
//
// # Copy
//
// The Worker first copies the tables that are new (copy.go). It creates a temporary slot at the publisher, which gives it a
// snapshot and the position of this snapshot in the stream of changes. One local transaction writes the rows of a table, and
// stores the position in its TableState. So a table is copied completely or not at all, and different tables may come from
// different snapshots.
//
// # Apply
//
// Then the Worker reads the slot of the subscription, which is older than all these snapshots (stream.go). It applies a change
// unless the table's snapshot had it (apply.go):
//
//	slot ──────┬────────────────┬──────────────────>  positions (LSN)
//	           copy of a        copy of b
//	table a    └── applied ────────────────────────>
//	table b                     └── applied ───────>
//
// Each change becomes an INSERT, UPDATE or DELETE of an ordinary session (relation.go). As long as more changes are waiting,
// several remote transactions share one local transaction, and similar changes share one statement (group.go). A remote
// transaction is never divided.
//
// Each change is applied exactly once. The local transaction also stores the position in the job, and fails if the job has
// another owner by now. The publisher learns only of stored positions. After any failure, the next Worker begins at the stored
// one.
//
// # Privileges
//
// Only superusers own subscriptions. The owner of a table controls code that runs when the table is written: triggers, defaults,
// checks and index expressions. So each statement runs as the table's owner and in a security-restricted operation, as in
// PostgreSQL 16. But the authority to write the rows comes from the superuser. So the statement itself needs no privileges on its
// table or the table's schema, and ignores the table's policies. The owner's code has no such exemption. The statement
// may also call functions without EXECUTE, if the owner could get the same effect from a copy of their source.
//
// Partitions can have other owners than their table. The statement then runs as an owner whose rights all other owners have. Without
// such an owner, it has the rights of PUBLIC. Each trigger, even a deferred one, runs as the owner of the table for which it was created.
// A trigger does not see the settings that code of another role has changed.
//
// The protocol is described in the chapters "Streaming Replication Protocol" and "Logical Replication Message Formats" of
// PostgreSQL's manual.
package subscription
