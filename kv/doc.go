// Package kv defines the interface between the transaction layer and the ranges. It has Batch and its Ops, the Sender interface,
// transaction metadata and records, range descriptors, and the typed control errors.
//
// # The life of a batch
//
// A coordinator (package txn) creates a Batch and gives it to kv/dist.Sender. The Sender looks up the range of each key, splits
// the batch if necessary, and sends each part to the leaseholder. If the leaseholder is in this process, the batch is passed by
// pointer. Otherwise kv/rpc encodes it.
//
// The replica (kv/replica) then does the following:
//
//  1. It checks its lease.
//  2. It waits for latches and locks (txn/participant).
//  3. It evaluates the request against the MVCC state (kv/mvcc).
//  4. If there are writes, it proposes them to its Raft group (raftgroup).
//  5. It stores the results in the batch.
//
// If the batch is for a single range with a local leaseholder, all of this happens on the caller's goroutine.
//
// # Memory
//
// The caller owns the Batch, its Ops, and the Rows buffers in them. Results that are byte slices are valid until the caller
// reuses the Batch. Lower layers keep no reference after Send returns. The encoding for the network (codec.go) follows these
// structs, not the other way round.
//
// # Bulk writes
//
// A replica ingests a large command as a sorted table if its keys are new (kv/storage/bulk.go). Data that nobody can reach yet is
// written as versions, outside of the transaction (backfill.Writer). Other large writes are spilled versions ("Large
// transactions" in txn/DESIGN.md).
//
// # History
//
// A range keeps old versions for --gc-ttl or the gc_ttl of its table, and as long as a protection needs them (kv/store/gc.go). Each node
// protects the snapshots of its long transactions (server/retention). Only full disks on most replicas, or an operator
// (server/reclaim.go), shorten the history.
// Each replica compacts its span after a large collection.
package kv
