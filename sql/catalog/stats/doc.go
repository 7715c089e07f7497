// Package stats contains the statistics of tables. ANALYZE collects them, and the optimizer uses them for its estimates.
//
// A Table contains the number of rows. For each column it contains the fraction of NULLs, the number of distinct values, the most
// common values with their frequencies, and an equi-depth histogram of the other values. PostgreSQL's pg_statistic is similar
// (Piatetsky-Shapiro and Connell, "Accurate Estimation of the Number of Tuples Satisfying a Condition", 1984). Statistics are
// estimates and may be missing or outdated. Only performance depends on them.
//
// Indexed expressions have the same statistics as columns (see ExpressionCollector).
//
// The Cache of a node also counts the operations on each table (Activity). From these it estimates the current size of a table,
// and decides when plans and statistics are outdated. Package sql then collects new statistics.
package stats
