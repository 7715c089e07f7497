// Package health finds stores that are alive but slow.
//
// A store that swaps, has lost most of its processor time, or sits behind a bad switch still answers its heartbeats. So it keeps
// its leases, and each statement that needs one of them takes as long as the store does. The store often cannot notice this: its
// own clock, disk and queues look normal. Huang et al. call this a gray failure (HotOS 2017). Its peers can notice it, so they
// judge it, as in IASO (Panda et al., ATC 2019).
//
// # The judgement
//
// Each store measures how long its peers take to answer its heartbeats. The heartbeats also say how long the sender's disk takes
// for a sync. Together, these are what a write would have to wait for. The judgement has four steps:
//
//  1. A peer's delay is the part of this time that the peer's past and its distance do not explain (peer.delay).
//  2. A peer is slow in a period of about half a second if its delay is large, and four times that of a majority of the stores.
//     So no store is slow if all of them are, or if the observer is.
//  3. The observer suspects a peer that was slow in three of its last eight periods, or very slow three times in 18 s. So a single
//     pause has no effect, however long it is. Each heartbeat lists the sender's suspects.
//  4. A store is Sick while most stores suspect it, or most stores of its region. Every store counts these votes itself. If one store
//     suspects it, those that get no answers from it vote against it too.
//
// For example, the network of s1 begins to delay all messages by 300 ms. s2 finds s1 slow, because s3 answers in 1 ms. s3 finds
// the same. s1 suspects nobody, because both of its peers are equally slow. After two seconds, all three know that s1 is sick.
//
// A store that is no longer sick is Recovering for some time, and gets no leases. This time doubles with each relapse. So leases do not
// move back and forth if a store is sick again and again.
//
// # Limits
//
// A verdict needs two votes and a fast majority. So a cluster of two stores has no sick ones, which could not help it anyway: each
// write needs both. If only the link between two stores is slow, neither is sick (Monitor.SlowLinks). A store that is slow because it
// is busy is not sick either, since its load would follow its leases (Report.Backlog).
//
// No guarantee depends on a verdict. Package raftgroup acts on it.
package health
