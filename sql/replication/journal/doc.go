// Package journal records each change of a transaction, in order, for replication slots. The versions of rows are not enough,
// because they have only the result of a transaction.
//
// # Records
//
// A transaction appends a record for each changed row, truncation and message (Writer). The records are rows of a system table, which
// the transaction writes like any others. So they commit or roll back with it, and get its commit timestamp. Package logical reads
// their history.
//
// Before a change, a transaction also records the descriptors that it has changed so far. A reader adds them to the catalog from
// before the commit. The result is the catalog of the change's moment.
//
// An update records only the reference to a large value that it keeps, and consumers get PostgreSQL's marker for an unchanged value.
// A reader could not always load the value: the store lacks it if the transaction has both written and replaced it.
//
// # Followed tables
//
// The descriptor of a database says which tables its slots follow (catalog.Followed). A statement asks once for each table that it
// writes. Other tables get no records.
//
// A transaction may have left out changes because its catalog was older than a slot. So a new slot first changes the descriptor, and
// then waits for these transactions (Writer.SkippedBefore). It starts after their commits. PostgreSQL's slots wait in the same way.
//
// # Trimming
//
// Trim deletes old records without regard to the slots. Readers of the history still see them. Garbage collection removes them when
// no slot protects their timestamps any more.
package journal
