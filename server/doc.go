// Package server implements a node. It starts the layers from bottom to top, and stops them from top to bottom.
//
// # The parts of a node, in the order in which Start opens them
//
//	process    the configuration, the log, certificates and goroutines. It opens the sockets
//	           first, so that an occupied port is a clear error (process.go)
//	clients    pgwire.Server and http.Server. Until the start is complete, they only say what
//	           the node waits for (clients.go, http.go)
//	disk       storage.Engine, whose lock keeps other processes out, and the clock (disk.go)
//	network    gRPC for Raft and calls. The roster refuses a copied store, the clock is compared
//	           with those of other nodes, and a new node gets its identity (network.go, join.go)
//	cluster    store.Store with the replicas, dist.Sender, and the registry of nodes (store.go)
//	admin      drains, decommissions and operations on ranges (admin.go)
//	diagnosis  findings and reports, which need no quorum (findings.go, report.go)
//	gateway    txn.DB, the catalog, jobs and sql.Server (gateway.go)
//
// The constructor of a part takes the earlier parts that it needs. Some layers also call upwards: a replica asks whether a
// transaction is still running, for example. Such calls go through the type upper, whose pointers are nil until their parts are
// complete. Each part registers the calls that it answers (calls.go). No part in another package knows the Node.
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
//	Synchronizer.Run      maintains the interval of the cluster's time (kv/timesync)
//	watchForRecovery      ends the node if the others were recovered without it
//	sweepGatewayNodes     removes the gateway nodes that have ended (gatewaynode.go)
//	convertFiles          gives the files of an encrypted store the newest key
//	watchKey              checks that the key of an encrypted store can still be read
//	keepBallast           creates the ballast file
//	retention.Keeper.Run  limits the history of a node in memory
//	protectSnapshots      keeps the old versions that long transactions read
//	watchFreeSpace        warns of a disk that fills up
//	watchDiskWait         warns of a disk that hangs
//	certificates.warn     warns of certificates that expire
//	Watcher.Run           logs silent nodes and under-replication (package clusterwatch)
//	Journal.Run           stores events (package events)
//	standby.Node.Serve    follows the role of the cluster, if it has or is a standby
//	history.Record        samples the metrics
//	sampleVitals          measures recent statements, and how long ranges and nodes have been in a bad state, for findings
//
// process.spawn also runs tasks that can end before the node stops. Examples are the finalisation of an upgrade,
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
// The console has log-ins like those of SQL clients (package console). /health, /primary, /may-stop and /metrics are open to all (http.go).
// Without certificates, the console accepts only requests to an address or to one of the node's own names. So no foreign web page
// can read it through a visitor's browser.
//
// The audit log (audit.go) records log-ins and changes.
//
// # Backups
//
// A location holds layers: all rows at one timestamp, or all versions in an interval of time (server/backup). Incremental backups and
// continuous archiving differ only in the length of this interval. A job coordinates each layer, and the leaseholders write its files
// (server/backupjob/layer.go). A restore merges the layers that lead to the wanted moment. It refuses a gap (server/backup/gap.go). A
// schedule also checks its location, and can restore it as a test (server/rehearse.go).
//
// # Metrics and traces
//
// Each layer counts in a struct of atomic numbers, which server/metrics reads on request. The context of a traced statement carries its
// span, and a batch carries it to the leaseholder. server/tracing/otlp wraps the store and the transport to record the requests, so a
// node without traces pays nothing.
//
// # Logs and events
//
// All layers log with log/slog. The node's handler adds its name and holds back repetitions. A record with the attribute event also
// becomes a row of a system table, which a goroutine writes later (server/events). Each node compares the cluster with what it has last
// reported, and logs silent nodes, under-replication and repairs (server/clusterwatch).
//
// # Findings
//
// A node collects facts from heartbeats, from the other nodes and, if there is a quorum, from the system tables (server/findings.go).
// Pure checks turn them into findings (server/doctor), which the console and spanlite doctor show. spanlite debug zip adds logs and
// profiles, from which server/report removes rows and secrets.
package server
