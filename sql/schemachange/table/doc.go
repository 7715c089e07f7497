// Package table executes CREATE TABLE, ALTER TABLE, and the DDL for indexes and triggers.
//
// # Life of ALTER TABLE
//
//  1. Alter finds the relation, and checks its owner and that its kind has the actions. It chooses the lock. A single action that
//     must read a large table may run while others use it (runsOnline in online.go).
//  2. ApplyActions sorts the actions by their pass. Each changes a copy of the descriptor, and notes in the Alteration what the
//     rows need: a rewrite, a check or a new index.
//  3. Alteration.finish does this work for all actions together, and stores the descriptor.
//  4. Each partition or child gets the actions that recurse to it, from step 2 (recursion.go). Then it gets its parts of new
//     constraints (PassDown, inheritChecks).
//  5. A table with children gets its new foreign keys only now, because they may reference these children (referenceLast).
//
// # Adding an action
//
// Add a kind to package ast, and a row to alterActions (alteractions.go). TestAlterActions fails if the row is missing, or does not
// say whether the action recurses. A new action takes the schema lock and does not run online, unless its row or runsOnline says
// otherwise. ALTER INDEX, ALTER TYPE and ALTER DOMAIN share the kinds of actions, but do not use the table.
package table
