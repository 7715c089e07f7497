// Package server implements a node. It starts the layers from bottom to top, and stops them from top to bottom.
//
// # The pieces of a node, in the order in which Start creates them
//
//	listeners        sockets first, so that an occupied port is a clear error
//	pgwire.Server    connections, and http.Server: /health, /metrics, the console. Until
//	                 the start is complete, they only say what the node waits for (clients.go)
//	storage.Engine   the state engine; its folder lock keeps other processes out
//	grpc.Server      raftgroup/transport and kv/rpc; runs before the node has an
//	                 identity, so that it can be initialised
//	roster.Roster    refuses a copied store, and finds the other nodes (package roster)
//	hlc.Clock        compared with other nodes' clocks, and started above every
//	                 timestamp used before a restart (package clock)
//	identity         from the engine, from a new cluster, or by joining one (join.go)
//	store.Store      replicas over raftgroup.Host; NewParticipant connects kv/replica
//	                 with txn/participant
//	dist.Sender      routes batches
//	txn.DB           transactions
//	lease.Source     the catalog
//	sql.Server       sessions
//
// # Parts
//
// A Node gives each part what it needs in a struct. No part in another package knows the Node.
//
//	peer.Set            the other nodes, and calls to them
//	clock.Keeper        the bound of the clock, and comparisons with other clocks
//	locks.Prober        deadlocks between nodes; locks.Finder searches for lost locks
//	schemalock.Manager  locks on tables, on all nodes
//	upgrade.Upgrader    the finalisation of upgrades
//	backupjob.Service   backups, schedules and restores
//	cluster             facts about the cluster for SQL and the console
//	admin               drains, decommissions and operations on ranges
//
// # Goroutines
//
// Each layer has its own goroutines and waits for them in Close. This package starts the following ones for each node, and Stop
// waits for them:
//
//	three accept loops    for nodes, SQL clients and HTTP
//	Registry.Run          refreshes the records of the nodes
//	Roster.Run            greets silent nodes, and ends this node if one refuses it
//	Keeper.KeepBound      raises the stored bound of the clock
//	Keeper.Watch          compares the clock with those of other nodes
//	watchForRecovery      ends the node if the others were recovered without it
//	keepBallast           creates the ballast file
//	retention.Keeper.Run  limits the history of a node in memory
//	protectSnapshots      keeps the old versions that long transactions read
//	watchFreeSpace        warns of a disk that fills up
//	watchDiskWait         warns of a disk that hangs
//	certificates.warn     warns of certificates that expire
//	Watcher.Run           logs silent nodes and under-replication (package clusterwatch)
//	Journal.Run           stores events (package events)
//	history.Record        samples the metrics
//	sampleVitals          measures how long ranges and nodes have been in a bad state, for findings
//
// Node.spawn also runs tasks that can end before the node stops. Examples are the finalisation of an upgrade,
// searches for deadlocks and lost locks, the watch over another node's schema lock, the exchange of the keys for secrets, and reads
// for findings, metrics and reports.
//
// # Access
//
// Other nodes and administrators use the same port and the same calls (calls.go, admin.go). AdminClient is the client of these
// calls. If the cluster uses certificates, only nodes and root can connect to this port.
//
// SQL clients are authenticated by the rules in the setting hba_rules (package login). By default, a client needs the certificate
// or the password of its role.
//
// The console has log-ins like those of SQL clients (package console). /health, /may-stop and /metrics are open to all (http.go).
// Without certificates, the console accepts only requests to an address or to one of the node's own names. So no foreign web page
// can read it through a visitor's browser.
//
// The audit log (audit.go) records log-ins and changes.
package server
