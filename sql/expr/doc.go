// Package expr holds typed scalar expressions: their nodes, the resolution of functions and operators, and evaluation.
//
// # Life of an expression
//
//  1. The binder converts the leaves of the syntax tree to Const, Param and
//     ColumnRef nodes. It builds all other nodes through constructors: Registry.Call
//     and Registry.Operator for functions and operators, and NewCase, NewArray,
//     NewCast and others for the rest. The constructors apply PostgreSQL's type
//     conversion rules (chapter 10 of its manual). They choose among overloads, give
//     types to unknown literals and parameters, and insert casts. Their errors (42883,
//     42725, 42804 and 42846) have PostgreSQL's text.
//  2. The optimiser inspects trees with Walk, changes them with Transform, and
//     evaluates constant parts with Fold.
//  3. The executor evaluates expressions: Eval for one row, EvalBatch for a column,
//     Filter for a predicate over a batch.
//
// A tree is immutable after binding. Sessions share prepared plans, so a node holds no state of an execution. Scratch memory,
// parameters, outer rows and subquery results are in the EvalContext, which belongs to one goroutine.
//
// # Traits
//
// One analysis says what may be done with an expression. Each node reports its own Traits, and TraitsOf combines those of a tree and
// of its subqueries. A rule of the optimizer or a shortcut of the executor names the traits that forbid it:
//
//	if expr.Has(cond, expr.Varies|expr.MayFail) { ... }
//
// # Adding a kind of expression
//
// Write a type with the methods of Expr, as Deferred does in deferred.go. There is no list of kinds. The remaining type switches find
// optimizations, and their default is safe: an unknown node is not sent to other nodes, uses no index, and is not leakproof.
//
// # Batches
//
// A Function may have a Batch kernel, which processes whole vectors. Other functions are called for each row. Values of
// unselected rows are never computed, so a row that a filter has removed cannot cause an error such as a division by zero. AND
// and OR evaluate their right side only for rows that the left side has not decided.
//
// # The registry
//
// Package builtins defines the functions, operators and aggregates and builds the Registry from them. This package looks up the
// comparison operators by name, for constructs such as CASE and IN. All other knowledge about a function is in its Properties.
package expr
