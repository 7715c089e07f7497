// Package write changes rows. Each change passes through one pipeline (pipeline.go), whose model is PostgreSQL's nodeModifyTable.c.
//
//	INSERT, COPY   UPDATE, DELETE   MERGE   SingleRow   action of a foreign key
//	      └───────────────┴───────────┼─────────┴─────────────────┘
//	                                change
//	  prepare    routing, BEFORE triggers, generated columns, policies, constraints on one row
//	  (queue)
//	  writeAll   unique keys; ON CONFLICT may skip the change, or turn it into an update
//	  store      row, index entries, journal, counters; queues AFTER triggers and foreign keys
//	  report     WITH CHECK OPTION, command tag, RETURNING
//
// A step that each change needs belongs in pipeline.store. At the end of the statement, State.Finish runs the actions and checks of foreign
// keys, and the AFTER triggers (after.go). Deferred has those that wait for the commit, and Load those of a COPY.
//
// A change carries all that differs between the parts of a statement, such as the set columns and the policies (target). A writer knows
// only how its table is stored.
//
// # Reading in order to write
//
// The query of a statement does not see the statement's writes. So an operator reads its whole input first if it could meet them.
// The input of UPDATE and DELETE has locked the rows, and has tested them again if they have changed, as PostgreSQL does at READ COMMITTED.
//
// Triggers and volatile functions do see the writes. If they can observe the order of rows, the pipeline writes each change before it
// prepares the next. If the input has effects too, the operator reads it row by row, at a snapshot that hides the writes (changeOp.init).
//
// # Round trips
//
// Otherwise, changes wait in a queue, so that one round locks and reads their unique keys. Most inserts leave even this to the
// transaction (newkeys.go). The checks of foreign keys form batches (fkcheck.go). ON CONFLICT and the actions of foreign keys lock their
// keys in advance (prefetch.go, fkahead.go), without waiting for a row. So they wait in the same order as in PostgreSQL. New rows
// also share the search for their exclusion constraints (exclusionbatch.go). Old rows share one read of their kept values (kept.go).
//
// # Not done here
//
// Schema changes and restores write whole tables without this package (sql/schemachange/backfill).
package write
