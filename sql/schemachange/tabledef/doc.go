// Package tabledef builds the components of a table's descriptor from their syntax: columns, constraints, partition bounds, storage
// parameters, sequences and statistics objects. CREATE TABLE and ALTER TABLE share it. It reads and writes no rows.
package tabledef
