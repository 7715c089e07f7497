// Package memory accounts for the memory of SQL, so that no honest workload ends a node.
//
// # Model
//
// All accounts of a node form one tree:
//
//	Pool of the node ─┬─ Pool of a role ── Pool of a session ─┬─ Account of a statement: hash tables, sorts, stored rows
//	                  │                                       ├─ Account of the session: portals, settings, the write buffer
//	                  │                                       └─ large values that functions have made
//	                  └─ Account of a cache or a job
//
// An owner calls [Account.Grow] before it allocates, and [Account.Shrink] or [Account.Close] afterwards. The account takes blocks from its
// pool, which adds them to each pool above it. A role or a session may take only a part of what the others leave free. If Grow fails
// (53200), the owner uses a temporary file, does without a cache, or fails.
//
// The sizes are estimates of the memory that grows with the data. Fixed buffers, such as one batch for each operator, do not count.
//
// # Values
//
// The result of a function has no owner. It may be in a vector, in a variable or in an argument of a call that has not returned. So it
// counts until the garbage collector frees it (values.go). Its charge cannot end with the batch, because expressions in PL/pgSQL and
// on single rows have none. A longer charge would refuse loops that need little memory. A shorter one would miss deep recursion.
//
// # Not done here
//
// Package heaplimit watches the real heap, as the last resort for memory that has no account. The limit of the catalog is a rule about
// stored descriptors: each node must load them, and cannot refuse. A role that sets out to exhaust the memory can do so, as in PostgreSQL.
//
// The division into pools and accounts follows DataFusion's MemoryPool and MemoryReservation.
package memory
