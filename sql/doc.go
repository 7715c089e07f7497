// Package sql implements database sessions. A session takes statements from a client connection through the parser, the planner
// and the executor to a transaction, and returns rows, a command tag or an error.
//
//	Server   what the sessions of a node share
//	Session  one client connection
//
// # Parts of a session
//
// A Session owns its parts, and Server.assemble connects them. No part knows the Session. However, three callbacks lead back to
// it, for code that runs inside a statement: system functions, routines and query.Scope.
//
//	session.State       settings, roles, memory, the open transaction, the client
//	observe.Recorder    activity, logs, statistics, traces
//	session.Variables   SET and SHOW
//	access.Checker      privileges
//	query.Planner       plans and their cache
//	query.Executor      executions
//	query.Past          AS OF SYSTEM TIME
//	remote.Gateway      work for other nodes                  exchange.go
//	routine.Runner      functions, procedures and triggers
//	advisory.Locks      advisory locks
//	largeobject.Files   open large objects
//	notify.Session      LISTEN and NOTIFY
//	walsender.Sender    replication connections and slots
//	host.Session        system views and functions
//	preparedStatements  prepared statements                   prepared.go
//	portals             portals and cursors                   portal.go, cursor.go
//	block               commits, rollbacks and savepoints     transaction.go, twophase.go
//	retrier             repetitions after conflicts           retry.go
//	ddl                 schema changes                        ddl.go
//	utility.Runner      COPY, VACUUM, BACKUP and others
//
// Packages that call back into a session declare what they need as an interface. Package host implements most of these.
// routinehost.go and subscriptionhost.go have those that execute statements.
//
// # Life of a statement
//
// A simple query and the messages of the extended protocol become portals, and run in the same way:
//
//	Query                            Parse, Bind, Execute, Sync
//	  Planner.Parse                    Planner.Parse, Planner.Compile
//	  runSimple                        Bind: parameters -> portal
//	  bindDirect: plan -> portal       Execute
//	          \                       /
//	           executePortal  <------+    (execute.go)
//	             startPortal             begins the transaction and opens the plan
//	             runPortal               Cursor.Next -> Client.Batch, until the end
//	             finishStatement         Client.Complete; commits if the implicit transaction ends here
//	           Sync                      commits what is still open outside of a block (implicit.go)
//
// Statements without a plan (SET, BEGIN, COPY, DDL and others) run in startUtility instead. utility.go has their table.
//
// # Transactions
//
// A transaction block has four states: none, implicit (for several statements in one message), open and failed. After a conflict,
// the retrier repeats the statement or the transaction if the client has not yet received anything of it. All errors pass through
// Session.failed, which turns them into *sqlstate.Error.
package sql
