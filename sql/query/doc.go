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
// # Plans for parameters
//
// Planner.ChoosePlan gives each execution one of three kinds of plans:
//
//	generic   for all values of the parameters
//	variant   for a class of values, such as "$1 is not null" or "$2 selects 64 times more rows than assumed"
//	custom    for one execution, with the values as constants
//
// The optimizer defines the classes by the questions that it leaves in a plan (plan.Question). The answers to the switches of the generic plan
// select a variant, whose questions about sizes may select another one. The node keeps the variants. They are made from the answers
// and not from values, so no session can influence the plan that another one gets.
//
// Questions rely on statistics, and some methods need constants. So each session also has a record of the work that its executions of a
// kept plan have done. A twentieth of this work pays for trials of custom plans. These continue while they differ from the kept plan and save
// more than their planning, and end after five in a row that do not. So neither choice is final, and the trials of a good plan cost little.
// PostgreSQL compares only estimates, and only until it has once preferred the generic plan.
//
// The generic plan for a table with very many partitions is expensive and seldom used. Planner.Compile returns only a sketch of it, until an
// execution needs many of them.
//
// # Executions
//
// An execution begins with Executor.Enter, or with RoutinePlanner.Use in a function. It runs in a context from Executor.newContext.
//
// Two shortcuts serve short statements. Planner.Shared reuses the plan of a simple query that differs only in its literals, as if they were
// parameters. Executor.RunPoint reads or writes a row by its primary key without operators. The setting spanlite.fast_paths turns off all shortcuts.
package query
