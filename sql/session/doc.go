// Package session has the state that all parts of a database session share. It neither plans nor executes statements.
//
//	Node       what the sessions of a node share: the store, the catalog, memory
//	State      one session
//	  Identity   its database and roles, and the Frame of the running code
//	  Txn        its transaction block, with the open transaction
//	  Context    the context of the running statement
//	  Memory     its share of the node's memory
//	  Client     the receiver of its output
//	Variables  SET, RESET and SHOW, including the roles and the modes of the transaction
//
// A feature of sessions is a package that keeps its own state, and gets a *State for the rest. Package sql connects these
// parts, and tells them when a transaction or a savepoint ends.
//
// # Frames
//
// Functions, triggers and expressions of the catalog run in a frame. The frame determines the current role and what the code may
// do. State.Within enters and leaves a frame, also after errors.
package session
