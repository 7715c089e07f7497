// Package sim searches for bugs. It runs a cluster in virtual time (package cluster) with random faults and random clients.
// Then it checks what the clients have observed (package history).
//
// # A run
//
//	Config{Seed} ──> nemesis   partitions, one-way cuts, crashes with loss of unsynced data,
//	                           power cuts, steps of wall clocks, drift, pauses, migrations,
//	                           stalled disks, slow links, lease moves, splits, merges,
//	                           replica moves, decommissions, drains, upgrades,
//	                           placement policies, hot spots that split ranges,
//	                           sick nodes: pauses, delay, loss and little bandwidth;
//	                           in TestIdentity: copied and earlier disks, new addresses
//
//	             ──> clients   of ten workloads, at one isolation level
//	                           lists      dependency cycles (G0 to G2), strict serializability
//	                           registers  linearizability of single rows
//	                           bank       a sum that must not change, and an index
//	                           pairs      a joint commit is in all of its ranges or in none
//	                           groups     predicates (phantoms), acknowledged rows
//	                           marks      sequential and monotonic reads on any nodes
//	                           tickets    updates of a hot row, whose commits overlap
//	                           stale      follower reads: consistent, recent, repeatable
//	                           triangles  dependency cycles with commits in the past
//	                           late       commits in the past spare the snapshots of follower reads
//	                           relay      real-time order of sessions on different nodes
//
//	                           or of three others (Config.Scans, 4 of 13 seeds)
//	                           scans      locking reads of all strengths agree with plain reads
//	                           queue      SKIP LOCKED returns only new jobs, and each one once
//	                           search     a GIN index agrees with its table in one snapshot
//
//	                           or of one (TestPrivileges, TestTurns)
//	                           privileges no node accepts a privilege after its REVOKE
//	                           turns      counters under advisory locks or guard rows lose no update
//
// Meanwhile, the replicas of all ranges are watched (redundancy). No change may reduce the replicas of a range below the number
// that it should have.
//
// At the end, all faults stop, and each node must serve requests again. The final state is read and compared with the
// acknowledged writes. The outcome of a commit is unknown after an error in class 08 or 57P, after 40003, and after a broken
// connection. All other outcomes must be exact.
//
// # Time
//
// At every level, a transaction must see all that had committed when it began, and no statement may fail for an uncertain read. SERIALIZABLE
// must be strict, and a snapshot of REPEATABLE READ must see no later commit. The intervals of the nodes are also compared directly.
//
// Wrong wall clocks do not make the clocks of nodes differ. Only a lasting delay does: a node lags by the time that a message needs from the
// timekeeper. Clients can notice this only if a commit is faster. So half of the seeds have one distant node and a near quorum
// (Config.Distance), with different delays in the two directions. The monotonic clocks drift in all runs.
//
// # Sick nodes
//
// A slow node breaks no guarantee, so no history shows its harm. TestSickNode has two other checkers. One bounds the latency of the
// clients of healthy nodes. The other requires that /health and the doctor name the node with the planted fault, and no other.
//
// # The seed
//
// A failure prints the command that repeats the run. Under make sim, the seed determines the whole course, including the order of
// goroutines. Equal fingerprints show this, and TestSameCourse checks it. Under a plain go test, goroutines run in parallel,
// and the seed determines only the faults and the clients. Package testcluster lists what remains random.
//
// To study a failure, repeat it with FLAGS=-log=file for the logs of the nodes, or FLAGS=-trace=file for all traffic.
// Added print statements do not change the course. If two runs of a seed differ, the first difference in their traces shows why.
//
// # Long runs
//
// A run of TestLong is one cluster hour. It has two bursts of 20 s, each followed by a quiet period. In a quiet period, each
// client has a transaction about once a minute, and a node may be away for minutes. Old versions expire, and dead stores are
// replaced. A quiet hour of three nodes needs about 11 s of CPU time. In the same time, the short runs of TestRandom cause many more
// faults.
//
// # Can it fail?
//
// A build with the tag "mutation" (make mutations) can disable one protection at a time. Package invariant lists them, for
// example refreshes, the timestamp cache, and syncs. TestMutations requires that each missing protection is detected. When you
// add a protection to the protocol, add a mutation too. These anomalies are typical:
//
//	skip-refresh, skip-timestamp-cache, forget-reads   G-single
//	trust-locks                                        G2
//	eternal-lease                                      not linearizable
//	trust-receipts                                     the sum of the pairs
//	forget-locks                                       the bank's sum
//	skip-sync                                          a failure that no history shows
//	early-ack                                          lost write
//	ignore-intents                                     incompatible order
//	ignore-uncertainty, whole-lease                    stale read
//	narrow-interval, skip-wait                         stale read, G-realtime
//	skip-snapshot-wait, hide-snapshots                 future read
//	ignore-term                                        lost write
//	forget-closed, ignore-closed                       a stale read that cannot be repeated
//	skip-commit-wait, skip-recall, forget-read-leases         stale read
//	forget-replicas                                    lost redundancy
//	trust-stores                                       an earlier disk that is not refused
//
// A workload finds only the faults of the statements that it sends, and a mutation only tests a protection that exists. So the
// workload lists uses every form of read and write, and package interleave enumerates their combinations without faults.
//
// The mutation ignore-term does more than disable a check: if a command is lost because a lease has ended, it is proposed again
// under the next lease. Otherwise, the mutation would have no effect, because a lease cannot end and begin again between
// evaluation and proposal.
//
// The ideas come from FoundationDB's simulation, CockroachDB's kvnemesis, and Jepsen.
package sim
