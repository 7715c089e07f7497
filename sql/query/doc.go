// Package query plans the statements of a session, and starts their execution.
//
//	Node      what the sessions of a node share: the caches of plans and syntax trees
//	Planner   text -> syntax tree -> Plan
//	Executor  Plan -> running execution, in the open transaction
//	Past      AS OF SYSTEM TIME
//
// Planner.Compile finds a plan in the cache, or makes it with bind.Statement and opt.Optimize. The key is the text of the statement
// with all settings that its meaning depends on. A plan is valid until the catalog or the statistics change.
//
// Every execution begins with Executor.Enter, and runs in a context from Executor.newContext. Two shortcuts serve statements on single
// rows: Planner.Shared reuses the plan of a query that differs only in its literals, and Executor.RunPoint reads or writes a row by
// its primary key without operators. The setting spanlite.fast_paths turns off all shortcuts.
package query
