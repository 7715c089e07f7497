// Package rowcache keeps parts of a store's keys in memory, so that reads need not search the LSM tree. DESIGN.md has the argument
// for its correctness.
//
// # Model
//
//	directory ─> shelf ─> page [start, end): the newest entry of every key in this span
//	                      page
//	             shelf ─> page
//
// A page is complete. So it also answers that a key does not exist, and it serves scans. Nothing is known about the keys between
// two pages. ScyllaDB's row cache has the same idea, with a flag for each gap between two rows.
//
// The owner of the Cache reads missing pages from its engine (Fill), and reports each write after the engine has it (Put, Remove,
// Drop). If the pages exceed their budget, the CLOCK algorithm evicts those that nobody has read lately.
//
// # Concurrency
//
// All methods of Cache are safe for concurrent use, but the writes of one key must be reported one after the other. A read sees
// each write whose report has returned. A read of several keys is not atomic.
//
// Reads take only the lock of their page. Cache.mu orders changes of the directory. It may be taken with the lock of a page held,
// but not the other way round.
package rowcache
