// Package table executes CREATE TABLE, ALTER TABLE, and the DDL for indexes and triggers. alteractions.go has a row for each action of
// ALTER TABLE. recursion.go applies an action to partitions and other children. online.go changes a table while others use it.
package table
