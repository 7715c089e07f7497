// Package upgrade finalises upgrades. Package clusterversion explains the cluster version. There are two steps:
//
//  1. Each node raises the format of its store. The earlier release refuses the store from then on, and the node admits no node of
//     that release to the cluster.
//  2. A node raises its cluster version when it knows that all stores have the new format.
//
// A node that has done the first step asks all others to do it, until it can do the second one. So a finalisation that has begun on
// one node ends on all, whatever crashes in between.
package upgrade
