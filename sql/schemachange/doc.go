// Package schemachange executes DDL. execute.go has the table of statements. Each entry is a function in the package for its kind
// of object, such as table, view or function. It takes a change.Txn, which resolves names, takes locks and checks privileges.
//
// # Transactions
//
// DDL is transactional. A statement changes descriptors in the user's transaction through catalog.Collection, so the transaction
// sees its own changes at once. Others see them after the commit. The session then calls AfterCommit, which publishes the changes
// to the node's catalog snapshot and informs the other nodes (package lease). Collection.Release comes last.
//
// # Schema locks
//
// A statement that changes a table, view or sequence acquires a schema lock. Its level is that of PostgreSQL (change.Level). The default is
// ACCESS EXCLUSIVE, and table/alteractions.go has the levels of ALTER TABLE. change.Txn.SchemaLock has these steps:
//
//  1. It waits for the transactions that use the table in a conflicting mode. It blocks nobody meanwhile.
//  2. It locks the row of the table's descriptor, so that only one schema change of the table runs at a time.
//  3. It locks the table on every node (catalog.TableLock, Peers). New conflicting users now wait until the schema change commits or
//     rolls back. If earlier ones remain after a short pause, it releases both locks and starts over.
//  4. It moves the snapshot of its own transaction to the present (change.Txn.CatchUp), so that its scans see everything
//     that the others have committed.
//
// While lease.Source.Sole holds, as it usually does on a single node, only step 2 sends a request.
//
// From SHARE on, no row can change between the first scan and the publication of the new version. A new index therefore misses no
// write, and a verified constraint stays valid. When the commit is acknowledged, all other nodes use the new version.
//
// Below ACCESS EXCLUSIVE, some transactions continue with the earlier version. Three rules make this safe:
//
//   - A statement registers each table before it touches a row there (sql/plan/tableuse.go). It may do so while it runs, for a
//     partition (query.Executor.EnterLate) and for the other table of a foreign key (sql/exec/write/fk.go).
//   - A transaction cannot begin a use or strengthen it with a version that has been replaced (catalog.Collection.UseAs).
//   - A change at such a level removes no data that the earlier version reads. Older snapshots ignore its indexes
//     (catalog.Locks.AsFirstRead).
//
// Changes of comments and privileges need only the lock on the descriptor. A statement that makes an object depend on
// another one locks the descriptor of that one in shared mode (change/concurrent.go). A statement starts over if the previous holder of a
// lock has changed an object that it names (change/recheck.go).
//
// # Round trips
//
// TestRoundTrips counts them from a node without leases. Each change ends with four: two for the commit, one to call the other nodes,
// and one in which these read the versions. The call brings the new descriptors, and releases the schema locks. A transaction
// that also writes rows may need one more call before its commit (change.Node.ExpectCommit).
//
// CREATE TABLE first locks its schema, then its name while it takes its IDs, and then the name of each index. ADD COLUMN first needs six:
//
//   - Steps 1 to 3 above need one each.
//   - After step 2, it refreshes the catalog. An earlier holder of the lock may have created a dependent object.
//   - After step 3, it reads the prepared transactions. A user may have ended by PREPARE TRANSACTION.
//   - It reads the descriptor last. An earlier read would make a second attempt fail after another change.
//
// # Writing data
//
// Some statements write a new index, or rewrite a table because of a new primary key, a changed column type or a volatile
// default. They write these data under index IDs that no published version of the table has. The writes are plain batches outside
// of the transaction (package backfill). They leave no intents, have no size limit, and need no undo if the transaction rolls
// back. Table.ValidFrom prevents a transaction with an older snapshot from reading such data. COPY and CREATE TABLE AS fill
// a new table in the same way (change/loader.go).
//
// TRUNCATE gives all indexes new IDs and writes no rows.
//
// The old data are deleted in the background after the commit. The job for this commits together with the statement. Another job
// deletes the new data if the transaction does not commit (package job). So no data remain if a process ends.
//
// # Online changes
//
// CREATE INDEX, and adding a constraint, run without a schema lock if the table is not small and the statement is not in a
// transaction block. They use several transactions while others read and write the table (table/online.go). A job records
// the progress. If its process ends, another one continues. Without CONCURRENTLY, CREATE INDEX first tries a faster build, which
// has no job. It succeeds only if nobody writes the table meanwhile, and no long transaction uses it.
//
// ALTER COLUMN ... TYPE needs neither steps nor a job. It takes its schema lock after the rewrite, and then applies the changes that
// others have made meanwhile (table/retype.go).
//
// # Partitioned tables
//
// The parent stores the bounds of its partitions. Each partition has its own copy of the parent's indexes, constraints and
// triggers (table/partitionparts.go). ATTACH does not block the users of the parent (table/partitionof.go). table/detach.go has
// the steps of DETACH CONCURRENTLY, and table/recursion.go the recursion to partitions and other children.
//
// # Copies
//
// CREATE DATABASE ... TEMPLATE, UNDROP TABLE and RESTORE copy descriptors and data under new IDs, from the present, the past or a
// backup (package clone).
//
// # Temporary tables and materialized views
//
// See change/temp.go and view/refresh.go.
//
// # Limits
//
// A statement that rewrites a table blocks all its other users, except for an online change of a column's type. Two changes of
// one descriptor always wait for each other, even if PostgreSQL's levels are compatible. A cycle of waits is a deadlock, which
// the transactions' deadlock detector ends.
//
// Stored expressions and queries identify objects by number, so a rename changes only the renamed object (change/stored.go).
//
// # Verification
//
// spanlite debug check compares the rows of each table with its constraints and indexes. It reads each database at one timestamp
// (sql/verify.go, sql/schemachange/maintain/verify.go). It uses the code that validates new constraints and builds indexes. So it finds
// the mistakes of sql/exec/write, but not those in the encoding of rows, which both share. TestConstraints
// (internal/suite/testcluster) calls it after random concurrent DML and DDL.
package schemachange
