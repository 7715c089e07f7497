// Package store manages all replicas of one engine. It opens, creates and removes them. It splits and merges ranges, moves
// replicas and leases between stores, and updates the range directory. No other package creates or removes ranges.
//
// # Pieces
//
//	Send ──> table (by range id, no lock) ──> kv/replica ──> raftgroup
//	                 ^                            │ hooks: split, merge, removal,
//	                 │ lifecycle.go               │ lease, descriptor, checksum
//	                 └────────────────────────────┘
//
//	events ──> queues (by range; few workers each) ──> admin operations
//	             directory  publish descriptors          directory.go
//	             split      too large or too busy ranges split.go
//	             replicate  moves of kv/placement        change.go
//	             gc         versions, abandoned intents  gc.go
//	             merge      empty, idle, frozen ranges   merge.go
//	             consistency compare replicas            consistency.go
//	             remove     replicas without a range     lifecycle.go
//
// Events announce work, for example a new lease, a changed descriptor, a number of writes, or a silent store. In addition, a slow
// scan over all ranges (Config.ScanInterval) finds work that was missed. An idle range costs only an entry in the table.
// The store measures the load of the other ranges (load.go, meter.go).
//
// # Protocols
//
// DESIGN.md explains three things: why creation, split, merge and removal survive crashes; how the range directory, which can be
// out of date, becomes correct again; and how a range is unfrozen if its merge was interrupted.
//
// # Goroutines
//
// Start, splits and the checksum hook start goroutines, and Close stops them. These are the workers of the queues (9 or more), pulse (load
// figures and silent stores, once a second), scan, watchSpace (the disk), and one for each running checksum. Hooks run on the
// goroutines of raftgroup and never wait for the network.
package store
