// Package function executes the DDL for functions and procedures, and for the objects that are built from them: aggregates, operators,
// operator classes, casts and event triggers.
package function
