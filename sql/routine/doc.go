// Package routine runs functions, procedures, triggers and DO blocks for a session.
//
// Simple functions in SQL never come here, because the binder replaces their calls by their bodies.
// The statements of all other bodies run one after the other in the transaction of the caller:
//
//	sqlbody.go      bodies in SQL
//	sqlset.go       set functions in SQL, which compute their rows on demand
//	source.go       the rows of a running query, for loops and set functions
//	interpreter.go  bodies in PL/pgSQL, which package plpgsql parses
//	triggers.go     trigger functions, with the rows and names that they see
//
// The variables of a PL/pgSQL routine are parameters of its statements, by name. So the planner and the executor run these
// statements as they run all others. A Runner keeps the plans.
//
// Each query of a volatile routine takes a new snapshot. A stable routine uses that of its caller.
//
// A Runner belongs to one session, its Host. The Host plans statements, changes the role, and owns the transaction and the
// cursors.
//
// # Frames
//
// Code runs in a frame (sql/session/frame.go): the current role and what the code may do. session.State.Within is the only way into a
// frame and back out. As in PostgreSQL, triggers, checks, defaults and the functions in views run as the role that runs the statement.
// An AFTER trigger runs as the role that has made the change, even if it is deferred. SECURITY DEFINER functions and the actions of
// foreign keys run as the owner. So do index expressions while an index is built, and the query of REFRESH MATERIALIZED VIEW. These two
// run in a security-restricted operation: the owner's code cannot leave anything in the session that would later run with the rights of
// the role that maintains the table. The changes of a subscription run in the same way. Their statements are exempt from the privileges
// and policies of the one table that they write, but the owner's code is not (query.Planner.ContextExempting). Each trigger runs as the
// owner of its own table, also if it is deferred (sql/subscriptionhost.go). Other background jobs call no user-defined functions.
// ANALYZE calls none either, because it computes indexed expressions without a session (sql/exec/analyzeexpressions.go).
//
// A statement that contains a query, such as EXPLAIN or CREATE TABLE AS, gets its caller's parameters and variables as
// routine.Arguments. It binds the query with Planner.BindWith, and starts it with Executor.Enter, as a portal does.
//
// A CALL or DO outside of a transaction block may end transactions. It does not run as a query, because a query would keep the first
// transaction open (sql/routine/call.go). A cursor of PL/pgSQL is a cursor of the session, and a variable holds its name.
package routine
