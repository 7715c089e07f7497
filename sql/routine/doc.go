// Package routine runs functions, procedures, triggers and DO blocks for a session.
//
// Simple functions in SQL never come here, because the binder replaces their calls by their bodies.
// The statements of all other bodies run one after the other in the transaction of the caller:
//
//	sqlbody.go      bodies in SQL
//	interpreter.go  bodies in PL/pgSQL, which package plpgsql parses
//	triggers.go     trigger functions, with the rows and names that they see
//
// The variables of a PL/pgSQL routine are parameters of its statements, by name. So the planner and the executor run these
// statements as they run all others. A Runner keeps the plans.
//
// A Runner belongs to one session, its Host. The Host plans statements, changes the role, and owns the transaction and the
// cursors.
package routine
