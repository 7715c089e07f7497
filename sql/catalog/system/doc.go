// Package system provides the virtual relations: pg_catalog, information_schema and Spanlite's own spanlite_* views. Their rows
// are computed from the catalog as the reading transaction sees it, including its own uncommitted DDL.
//
// # Files
//
//	columns_gen.go  names, OIDs and columns of PostgreSQL 18's system relations;
//	                gen reads them from a running server
//	static.gz       rows that describe the system itself, such as built-in types and
//	                operators; also written by gen, and read by static.go
//	rows_gen.go     a struct for the rows of each computed relation, so that a wrong
//	                column does not compile; name a new one, and run gen
//	schemas.go      the source of each relation, or the reason why it has no rows
//	relation.go     the computation of a relation's rows, and look-up by key
//	pg_*.go         rows computed from descriptors, with one file for each subject
//	views.go        information_schema as views over pg_catalog (information_schema.sql)
//	infoschema.go   its relations about tables, columns and constraints, which must be fast
//
// # Look-up
//
// If a query compares a key column, such as oid, relname or attrelid, with constants, Scan gets this condition as a
// catalog.Lookup. The relations about tables then visit only the matching descriptors, so the cost of \d does not depend on the
// number of tables. Scan may return additional rows, because the caller filters them. TestCatalogLookups of package difftest
// compares each look-up with the scan.
//
// # Errors
//
// The functions that compute rows return no errors. The reader of a scan keeps the first one (reader.fail), which Scan returns. The
// loops over objects end with it, so a cancelled scan finishes at most the rows of the present object.
//
// # Related packages
//
// Functions that read the catalogs, such as pg_get_indexdef, are in package sysfunc.
package system
