// Package object executes the statements that apply to many kinds of objects: DROP, COMMENT, RENAME, SET SCHEMA and OWNER TO. It also
// creates the objects that contain others: databases, schemas and extensions.
package object
