// Package datatype executes the DDL for types: enums, ranges, composite types, domains and base types.
package datatype
