// Package liveness keeps the list of the cluster's nodes: their identities, their addresses, the states that
// operators have requested, and the times of their last heartbeats.
//
// # What is durable and what is not
//
// A node's Record (addresses, locality, the requested State) is a row in range 1, at keys.System("node/<id>"). It is
// rarely written, and always by compare-and-put. No row says whether a node is live. Stores exchange heartbeats in
// raftgroup/storeliveness. These carry a small Gossip payload with the store's load, so every node has its own view
// of all stores (Registry.Observe). A store is live if its last heartbeat is recent. If it has been silent for long
// enough, kv/placement treats it as dead.
//
//	rows in range 1 --Refresh--> Registry <--Observe-- heartbeats' payloads
//	                               |  \
//	                              view  saved copy in the node's engine
//
// # Starting without range 1
//
// A node that restarts must know its peers before it can read range 1, which may need those very peers to have a
// quorum. The Registry therefore keeps a copy of all records in the node's own engine, as a store-local item.
//
// # Other system rows
//
// The package also has the id allocators and the cluster settings, because they are stored in the same way.
package liveness
