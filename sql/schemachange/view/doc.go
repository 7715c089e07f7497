// Package view executes the DDL that stores queries: views, materialized views, CREATE TABLE AS, rules and row security policies.
package view
