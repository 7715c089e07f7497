// Package sysfunc implements the system functions that read the catalog, such as pg_get_viewdef, has_table_privilege
// and pg_table_size. It also resolves names for the reg* types (Names).
//
// A function is an entry in a table of functions.go, which has its signature and its body.
//
// The session that calls the functions implements Host. Functions that change the session or ask other nodes are in package sql.
package sysfunc
