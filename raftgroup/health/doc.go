// Package health finds stores that are alive but slow. It calls them sick.
//
// A store that swaps, has lost most of its processor time, or sits behind a bad switch still answers its heartbeats. So it keeps its
// leases, and each statement that needs one of them is as slow as the store. The store often cannot notice this, because its own
// clock, disk and queues look normal. Huang et al. call this a gray failure (HotOS 2017). Its peers can notice it, so they judge it,
// as in IASO (Panda et al., ATC 2019).
//
// For example, the network of s1 begins to delay all messages by 300 ms. s2 finds s1 slow, because s3 answers in 1 ms. s3 finds
// the same. s1 suspects nobody, because both of its peers are equally slow. After two seconds, all three know that s1 is sick.
//
// # The judgement
//
// Each store measures how long its peers take to answer its heartbeats. A heartbeat also says how long the sender's disk takes for a
// sync. The sum is the time for which a write would have to wait for this peer. The judgement has four steps:
//
//  1. The observer subtracts the part of this time that the peer's past and its distance explain. The rest is the peer's delay
//     (peer.delay).
//  2. In each period of about half a second, the peer counts as slow if its delay is large, and four times that of a majority of the
//     stores. So no peer counts as slow if all stores are slow, or if the observer itself is.
//  3. The observer suspects a peer that was slow in three of its last eight periods, or very slow three times in 18 s. So a single
//     pause has no effect, however long it is. Each heartbeat lists the sender's suspects.
//  4. A store is Sick while most stores suspect it, or most stores of its region do. Every store counts these votes itself. Once one
//     store suspects a peer, weaker evidence is enough for the votes of the others (peer.doubted).
//
// A store that is no longer sick is Recovering for some time, and gets no leases meanwhile. This time doubles with each relapse. So
// leases do not move back and forth if a store is sick again and again.
//
// # Limits
//
// A verdict needs two votes, and a majority of fast stores. So in a cluster of two stores, neither is ever sick. A verdict would not
// help there anyway, because each write needs both stores. If only the link between two stores is slow, neither is sick
// (Monitor.SlowLinks). A store that is slow because it is busy is not sick either, because its load would follow its leases to the
// next store (Report.Backlog).
//
// A wrong verdict can cost performance, but breaks no guarantee. Package raftgroup acts on the verdicts.
package health
