// Package exec runs physical plans.
//
// # The model
//
//	Operator   a node of the plan in execution. It pulls batches from the operators below.
//	Cursor     the root of an execution. The session pulls rows from it (portals), or Run
//	           passes them to a Sink (everything else).
//	Point      the short path for statements on single rows by primary key. It has no
//	           operators and no input batches, and does not allocate once it is warm.
//
// Rows travel in column batches of up to types.BatchSize rows. A batch belongs to the operator that returned it, and is valid
// until the next call of that operator. A consumer may narrow the selection of a batch but must not change its vectors. Byte
// values alias the memory of the scan below, so a consumer that keeps rows copies them (rowStore).
//
// A scan decodes the pages of a source, such as spans of an index or the rows that a search finds (scan.go).
//
// # Reading in order to write
//
// A statement does not see its own writes. UPDATE, DELETE and INSERT ... SELECT therefore read all of their input before they
// write (the Halloween problem). They lock the rows to be changed. If the bounds of the scan are the whole condition, the scan
// locks the rows. Otherwise they are locked by key afterwards, and a row that has changed in between is tested again, as
// PostgreSQL does at READ COMMITTED.
//
// SELECT ... FOR UPDATE locks the rows that it returns. Its operator (lockrows.go) stands above the sort and below the limit, and
// locks only as many rows as its reader asks for.
//
// Uniqueness is checked by locking reads of the new keys, many at a time. Most inserts postpone or omit these reads (newkeys.go).
// Foreign keys are checked, and their actions run, at the end of the statement.
//
// Expressions are evaluated for a batch of rows at a time. Expressions with side effects, such as taking a sequence number or a
// lock, are evaluated only for the rows that are returned, and in their order (effects.go). The rows of a batch before a failing
// row are returned before its error (failure.go).
//
// # Round trips
//
// The rows of a statement share their requests. The checks of foreign keys form batches (fkcheck.go). ON CONFLICT and the actions of
// foreign keys lock their keys in advance (prefetch.go, fkahead.go). None of these batches waits for a row, so they keep the order in
// which PostgreSQL waits. Correlated queries on other nodes' tables read in advance for a batch of outer rows (rehearse.go).
//
// # Memory
//
// Memory that grows with the data is accounted for in the query's memory.Account. Operators that exceed work_mem use temporary files:
//
//   - Sorts write sorted runs.
//   - Hash joins, hashed aggregation, DISTINCT and set operations partition their input into files by hash (spill*.go).
//   - Stored results that are read in order or repeatedly are written in chunks (paging.go). Examples are WITH queries, window
//     partitions, inner sides of nested loops, large groups of merge joins, and subqueries. The input of a statement that writes is
//     stored in the same way, and so are the wide rows that a look-up join finds. Chunks and batches of wide rows are short.
//
// Some things always stay in memory: the input of aggregates with DISTINCT or ORDER BY within one group, the keys of a hash table,
// the result of a sort with a limit, and the narrow rows that a look-up join finds for one batch. If they exceed the limit of the
// query or the node, the statement fails with 53200. Results of correlated queries are cached up to work_mem (memoize.go). A scan or
// a filter that runs for many outer rows hashes its input, if that fits in work_mem (rescan.go).
//
// # Pushdown
//
// A scan that is longer than its first page sends its conditions, the list of wanted columns, and the partial aggregation above
// it, if any, to the leaseholders (pushdown.go). Leaseholders on other nodes return results instead of rows, and several ranges
// are read at the same time (remotescan.go). If this node is the leaseholder, idle processors or the operators above the scan do
// the work (see "Several processors").
//
// A hash join with a small right side adds its keys to the conditions of the scan on its left (joinkeys.go). So leaseholders
// discard most rows that have no partner. In the same way, a sort with a limit adds a bound for its key (sortbound.go).
// Leaseholders also return only the best rows of each page for such a sort (topn.go), and only a sample for ANALYZE (analyze.go).
//
// A scan of many ranges proceeds in rounds. Each round is one batch with a page from each of up to 16 ranges. So the coordinator
// needs only one goroutine, and can move its snapshot between rounds. The price is that each round takes as long as its slowest
// range. Locking reads, scans in key order and scans for a LIMIT read one range at a time.
//
// # Inverted indexes
//
// A scan of an inverted index gets its rows from a finder (finder.go), which merges and probes the lists of entries of several keys
// (entrylist.go). Their pages come packed from the leaseholder (entrypages.go). search.go makes the finder a source of the scan.
// rowfetch.go reads the table rows by lists of keys, in tasks and with pushdown.
//
// # Several processors
//
// Idle processors read for a statement, with forks of its transaction (crew.go). They take pieces of a long scan, to which they
// also apply the conditions and the partial aggregation (parallel.go). They also take parts of the keys of look-up joins and
// index scans (parallellookup.go, rowfetch.go), and parts of a large sort (parallelsort.go). If a scan is not divided, for example
// because its rows are on other nodes, one goroutine reads the next page ahead (readahead.go). None of this changes the rows or
// their order.
//
// # Reuse
//
// A small query leaves its operators and their buffers in its plan, for the next execution (reuse.go).
//
// # Not done here
//
// Joins and sorts run at the gateway. One goroutine builds a hash table and assembles the rows of a join. Aggregates over a
// partitioned table are computed at the gateway, not at the leaseholders of each partition.
package exec
