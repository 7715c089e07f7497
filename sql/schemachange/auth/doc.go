// Package auth executes the DDL for roles and privileges: CREATE ROLE, GRANT, default privileges, DROP OWNED, and the settings of roles
// and databases.
package auth
