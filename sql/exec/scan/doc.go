// Package scan reads the rows of tables and indexes.
//
// A scan decodes the pages of a source, such as spans of an index or the rows that a search finds (scan.go). The operators above it never
// see its type. They offer it work as a run.Hint, and the scan reaches them through Engine.
//
// # Seeking
//
// The bounds of a scan become a keySet, which has a list of values or a range for each leading column of the index. If the set has
// about as many spans as values, the scan lists and reads them. Otherwise it seeks (seek.go): it reads a few keys, and the set says
// for each whether it is a member, and where the next member can be. This serves lists on several columns, columns without a
// condition, and DISTINCT. Each seek passes a stored key and a part of the set, so the smaller of the two bounds the work. Where members
// are dense, the reads grow and the scan becomes sequential. The method follows Leslie et al., "Efficient Search of Multidimensional
// B-Trees", 1995.
//
// The leaseholder seeks, so a page of members needs one round. The gateway applies the same steps to the rows that it receives. So it
// seeks itself where a filter cannot run, as among the transaction's own writes.
//
// A scan that seeks counts as a read of the gaps too. It takes no locks, because it meets rows that are not members. The operator above
// it locks them.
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
