// Package scan reads the rows of tables and indexes.
//
// A scan decodes the pages of a source, such as spans of an index or the rows that a search finds (scan.go). The operators above it never
// see its type. They offer it work as a run.Hint, and the scan reaches them through Engine.
//
// # Pushdown
//
// A scan that is longer than its first page sends its conditions, the list of wanted columns, and the partial aggregation above
// it, if any, to the leaseholders (program.go). Leaseholders on other nodes return results instead of rows, and several ranges
// are read at the same time (remote.go). If this node is the leaseholder, idle processors or the operators above the scan do
// the work (see "Several processors").
//
// A hash join with a small right side adds its keys to the conditions of the scan on its left. So leaseholders
// discard most rows that have no partner. In the same way, a sort with a limit adds a bound for its key (sortbound.go).
// Leaseholders also return only the best rows of each page for such a sort (topn.go), and only a sample for ANALYZE.
//
// A scan of many ranges proceeds in rounds. Each round is one batch with a page from each of up to 16 ranges. So the coordinator
// needs only one goroutine, and can move its snapshot between rounds. The price is that each round takes as long as its slowest
// range. Locking reads, scans in key order and scans for a LIMIT read one range at a time.
//
// # Several processors
//
// Idle processors read for a statement, with forks of its transaction (run.State.StartTask). They take pieces of a long scan, to which they
// also apply the conditions and the partial aggregation (parallel.go). They also take parts of the keys of look-up joins and
// index scans (rowfetch.go), and parts of a large sort. None of this changes the rows or their order.
package scan
