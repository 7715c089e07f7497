// Package sysfunc implements the system functions that read the catalog, such as pg_get_viewdef, has_table_privilege,
// pg_table_size and format_type. It also resolves names for the reg* types (Names).
//
// The session that calls the functions implements Host. Functions that change the session or ask other nodes are in package sql.
package sysfunc
