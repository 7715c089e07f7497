// Package access checks the privileges of the session's role on the relations of a statement. The access
// control lists are in sql/catalog/acl.go. The privileges for schema changes are checked in sql/schemachange/change/permission.go.
//
// Privileges are checked when a statement is bound. The plan is valid only for this role and this state of the catalog. A REVOKE
// therefore also affects prepared statements and cached plans.
package access
