// Package plpgsql parses PL/pgSQL, the procedural language of functions, procedures and DO blocks. PostgreSQL's manual describes
// it in the chapter "PL/pgSQL". The package only parses. Package sql/routine runs the code.
//
// PL/pgSQL embeds SQL. An expression is whatever could follow SELECT, and statements that are not PL/pgSQL's own are SQL
// statements. Parse also parses all embedded SQL, so that CREATE FUNCTION reports syntax errors. Names are resolved when the code
// runs.
package plpgsql
