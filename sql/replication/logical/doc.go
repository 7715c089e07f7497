// Package logical turns the history of keys into a stream of transactions with changed rows. PostgreSQL calls this logical
// decoding. Logical replication and change feeds consume the stream.
//
// # Positions
//
// The position of a transaction is its commit timestamp. A stream starts at any timestamp whose versions still exist, on any node.
// A snapshot at this timestamp (Scan) has exactly the transactions that the stream leaves out. Transactions with the same
// timestamp arrive as one.
//
// # Windows
//
// A Stream reads one window of time after the other (package kv/changes). It first reads the changes of the catalog, which say
// which keys belong to which table at each moment (epoch.go). Then it reads the changes of these keys, and sorts them by timestamp
// (window.go). If they need too much memory, the window becomes shorter. A transaction that does not fit alone needs no sorting,
// and is read directly from the store (transaction.go).
//
// A stream that has caught up waits at the leaseholders of the keys that it reads, until a transaction commits there (Stream.Next).
//
// # Two sources
//
// Slots read the journal (journal.go, package journal). It has each change, in order, with the catalog of its moment.
//
// Other streams read the versions of the rows. Change feeds do this, because they can begin in the past, and cost writers nothing.
// So does pgoutput while one of its publications is missing. Only slots
// need order.go and Row.Rewritten. The rest of this comment is about streams that read versions.
//
// # Rows
//
// The store has the result of a transaction, but not its statements. So each row changes at most once in a transaction, and a
// change of the primary key is a delete and an insert. The order is truncations, deletes, updates, inserts. A consumer with the
// same unique indexes can apply the changes in this order; see orderUpdates.
//
// # Schema changes
//
// Rows are decoded with the catalog as of the commit of their transaction. Some statements write rows outside of their
// transaction, in a new primary index. The stream treats them as follows:
//
//	the table is new                             inserts of all rows
//	UNDROP TABLE has brought it back             a truncation, and inserts of all rows
//	it was truncated or loaded (Table.Reloads)   a truncation, and inserts of all rows
//	ALTER TABLE has rewritten it                 nothing, as in PostgreSQL
//	the same, and its rows have changed          a truncation, and inserts of all rows
package logical
