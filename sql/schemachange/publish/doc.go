// Package publish executes the DDL of logical replication: publications and subscriptions.
package publish
