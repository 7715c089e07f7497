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
// values alias the memory of the scan below, so a consumer that keeps rows copies them (run.RowStore).
//
// # Packages
//
//	run      the contract of operators, the state of an execution, and stores of rows
//	search   finds rows in inverted indexes
//	scan     reads tables and indexes, also at the leaseholder
//	write    changes rows
//	exec     the relational operators, subqueries and cursors
//
// A new operator is a file with a type that implements run.Operator, and a case in execution.buildNode. limit.go is a short example.
//
// # Snapshots
//
// Each execution has a timestamp and a write mark (run/snapshot.go). A Cursor keeps both while other statements run (suspend.go).
//
// # Locks and effects
//
// SELECT ... FOR UPDATE locks the rows that it returns. Its operator (lockrows.go) stands above the sort and below the limit, and
// locks only as many rows as its reader asks for.
//
// Expressions are evaluated for a batch of rows at a time. Expressions with side effects, such as taking a sequence number or a
// lock, are evaluated only for the rows that are returned, and in their order (effects.go). The rows of a batch before a failing
// row are returned before its error (run/failure.go).
//
// Correlated queries on the tables of other nodes read in advance for a batch of outer rows (dryrun.go).
//
// # Memory
//
// Memory that grows with the data is accounted for in the query's memory.Account. Operators that exceed work_mem use temporary files:
//
//   - Sorts write sorted runs. So do aggregates with DISTINCT or ORDER BY.
//   - Hash joins, hashed aggregation, DISTINCT and set operations partition their input into files by hash (spill*.go).
//   - Stored results that are read in order or repeatedly are written in chunks (run/paging.go). Examples are WITH queries, window
//     partitions, inner sides of nested loops, large groups of merge joins, and subqueries. The input of a statement that writes is
//     stored in the same way, and so are the wide rows that a look-up join finds. Chunks and batches of wide rows are short.
//
// Some things always stay in memory: the state of an aggregate such as string_agg, the keys of a hash table,
// the result of a sort with a limit, and the narrow rows that a look-up join finds for one batch. If they exceed the limit of the
// query or the node, the statement fails with 53200. Results of correlated queries are cached up to work_mem (memoize.go). A scan or
// a filter that runs for many outer rows hashes its input, if that fits in work_mem (scan/rescan.go).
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
