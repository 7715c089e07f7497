// Package change has what all DDL statements share. A Txn is the transaction of one statement. It resolves names, takes locks, checks
// privileges and follows dependencies. A Node has the state that outlives statements, such as the queue of jobs.
//
// The package executes no statement itself. The packages beside it have a function for each, and package schemachange lists them.
package change
