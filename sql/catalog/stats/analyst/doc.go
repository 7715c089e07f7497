// Package analyst keeps the planner's statistics of a node up to date. After many changes through this node, it collects new statistics,
// as PostgreSQL's autovacuum does. It also loads the statistics that other nodes have collected.
//
// An Analyst has one goroutine, which Close stops. The goroutine reads at a timestamp in the past, which avoids conflicts with writers,
// and is idle most of the time.
package analyst
