// Package stackdepth limits recursion that depends on the user's input.
//
// Go ends the process if the stack of a goroutine exceeds its maximum (1 GB on 64-bit machines). No recover can prevent this. So
// functions whose recursion depends on user input call Check, as PostgreSQL's functions call check_stack_depth. There are three
// kinds of such recursion:
//
//   - Building trees. The binder replaces views and functions by their bodies. Parsers and functions that nest values have a fixed
//     maximum depth instead.
//   - Walking trees. This needs no checks if building the tree had them: a walk has more than a hundred times the stack that Limit
//     allowed for building.
//   - Running functions, triggers and foreign key actions, which execute statements within statements.
//
// Check measures the stack instead of counting levels. So different kinds of nesting, such as a function in a view in a trigger,
// share one limit.
package stackdepth

import (
	"github.com/spanlite/spanlite/sql/heaplimit"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Limit is the maximum stack size in bytes for which Check succeeds.
const Limit = 8 << 20

// shallowBytesMax replaces Limit while the heap is near its limit, because the stacks of all sessions are part of it.
const shallowBytesMax = 128 << 10

// Check returns PostgreSQL's error 54001 if the calling goroutine uses more than Limit bytes of stack. It returns 53200 if a deep stack
// must not grow for lack of memory. It takes about a nanosecond.
func Check() error {
	switch n := used(); {
	case n > Limit:
		return errTooDeep
	case n > shallowBytesMax && heaplimit.Near():
		return heaplimit.Err()
	}
	return nil
}

var errTooDeep = sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").
	WithHint("The statement, or the functions, views and triggers that it uses, nest too deeply.")
