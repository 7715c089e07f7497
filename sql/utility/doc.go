// Package utility executes the statements without a plan that need neither the portals nor the transaction block of their session:
// COPY, VACUUM, LOCK TABLE, SET CONSTRAINTS, LOAD, and the statements about backups and jobs. Package sql has the table of all
// statements without a plan, and checks their common conditions.
package utility
