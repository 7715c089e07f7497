// Package sql implements database sessions. A session takes statements from a client connection through the parser, the planner
// and the executor to a transaction, and returns rows, a command tag or an error.
//
//	Server   what the sessions of a node share: the plan cache, the catalog, memory
//	Session  one client connection, with its settings, transaction, statements and cursors
//	Client   receives the output of a Session; package pgwire implements it
//
// # Life of a statement
//
// A simple query and the messages of the extended protocol become portals, and run in the same way:
//
//	Query                            Parse, Bind, Execute, Sync
//	  parser.Parse                     parser.Parse, compileStatement
//	  runSimple                        Bind: parameters -> portal
//	  bindDirect: plan -> portal       Execute
//	          \                       /
//	           executePortal  <------+    (execute.go)
//	             startPortal             begins the transaction and opens the plan
//	             runPortal               Cursor.Next -> Client.Batch, until the end
//	             finishStatement         Client.Complete; commits if the implicit transaction ends here
//	           Sync                      commits what is still open outside of a block (implicit.go)
//
// Statements without a plan (SET, BEGIN, COPY, DDL and others) run in executeUtility instead.
//
// compileStatement finds the plan in the cache, or makes it with bind.Statement and opt.Optimize. The key is the text of the statement
// with all settings that its meaning depends on. A plan is valid until the catalog or the statistics change. Two shortcuts
// serve statements on single rows: queryShared (sharedplan.go) reuses the plan of a query that differs only in its literals, and
// runPoint (point.go) reads or writes a row by its primary key without operators. The setting spanlite.fast_paths turns off all
// shortcuts.
//
// # Transactions
//
// A transaction block has four states (transaction.go): none, implicit (for several statements in one message), open and failed.
// After a conflict, the session repeats the statement or the transaction by itself if the client has not yet received anything
// of it (mayRetry, repeat.go). Otherwise the client gets 40001 and has to repeat the transaction. All errors pass through
// Session.failed, which turns them into *sqlstate.Error.
//
// # Logging
//
// Each message of the client runs between beginMessage and endMessage, which log it if the settings ask for this
// (statementlog.go). autoexplain.go logs plans, and lockwatch.go waits for locks. With the default settings, none of them
// allocates, locks or reads the clock.
//
// # Frames
//
// Functions, triggers and expressions of the catalog run in a frame (frame.go). The frame determines the current role, what the
// code may do, and whether its statements take new snapshots. Session.within enters and leaves a frame, also after errors.
//
// # Hosts
//
// Other packages do parts of the work for a session. Each declares what it needs from the session as an interface:
//
//	sql/routine         functions, procedures, triggers       routinehost.go
//	sql/expr/sysfunc         functions that read the catalog       functionhost.go
//	sql/catalog/system  system views                          viewhost.go
//	sql/schemachange    DDL                                   schemahost.go
//	sql/notify          LISTEN and NOTIFY                     notifyhost.go
package sql
