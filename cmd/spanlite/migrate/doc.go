// Package migrate moves a database from PostgreSQL, the source, to Spanlite, the target, while its application runs. It is a client of
// both servers. pg_dump reads the definitions, and subscriptions carry the rows.
//
// At any time, one side is the leader, and the application writes to it. The other side is the follower. It is read-only, and
// subscribes to the leader.
//
//	check, load     one transaction creates the roles and the schema on the target; a check rolls it back (check.go, load.go)
//	trust           ordinary roles must not gain the rights of the command (trust.go, confine.go)
//	follow          the follower subscribes, copies the tables, and applies the changes (stream.go)
//	carry           sequences, large objects and some tables are in no stream, so the command copies those that differ (carry.go)
//	compare         the dumps of both sides, and a checksum of each table (compare.go)
//	switch          the sides exchange their parts; the return to PostgreSQL is the same procedure (switch.go, fence.go)
//	alter           changes the schema of both sides, and guards that of Spanlite (alter.go)
//	finish          removes all that the migration has added (finish.go)
//
// The role on PostgreSQL need not be a superuser (limited.go, relay.go).
//
// # State
//
// The command keeps nothing on its own machine. Each side has the schema spanlite_migration with two tables. The table state has
// facts by name. The table mark has one row, which is in the stream: when a new value arrives, all earlier commits have arrived.
//
// Each step looks at the servers and does what is missing, so the command may be killed at any moment. The fact "leader" on the source
// decides a switch. migration.reconcile makes both sides agree with this fact. So it completes a switch that was decided, and undoes any
// other one.
//
// Invariant: at most one subscription is enabled. Otherwise, a change would return to the side that has made it.
package migrate
