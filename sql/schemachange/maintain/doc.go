// Package maintain executes the statements that write the data of a table again: TRUNCATE, CLUSTER and REINDEX. It also verifies a table
// against its indexes and constraints.
package maintain
