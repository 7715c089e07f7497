// Package catalog contains the definitions of databases, schemas, tables, indexes, sequences, views, types and roles. It stores
// them, and resolves names for transactions.
//
// # Model
//
//	descriptor   the definition of one object at one version: a struct such as
//	             *Table. The user's transaction writes it to system tables
//	             (write.go). codec.go describes the formats.
//	Snapshot     an immutable copy of the whole catalog in memory, with look-up
//	             by ID and by name (snapshot.go)
//	Source       the node's current Snapshot and its generation; package lease
//	             implements it for a cluster
//	Collection   the catalog as one transaction sees it: a Snapshot plus the
//	             transaction's own uncommitted changes (collection.go, names.go)
//
// Every node has the whole catalog in memory. Ten thousand tables need about 20 MB. In return, name resolution and dependency
// searches never read the key space. Nor does pg_catalog, unless it must show definitions that have changed since a snapshot (shown.go).
//
// Snapshots share their structure (copy-on-write B-trees), so the cost of a
// change is proportional to its size. Searches use an index of the IDs that each descriptor contains (references.go). An update reads only the
// rows that have changed since the last one (update.go).
//
// # Life of a name
//
// The binder calls Collection.ResolveRelation, which searches the transaction's own changes and then the node's Snapshot. If the
// name is in neither, another node may have created it recently. The method then looks it up in the key space at the
// transaction's timestamp. If it exists there, the Source updates its Snapshot. The resulting *Table is immutable and shared by
// all sessions.
//
// # Versions
//
// A plan is valid as long as the objects that it has read do not change (Reads). The session compares them only after
// Source.Generation has changed, so the usual check is one atomic load. Before the session executes a
// plan, it passes its tables and views to Collection.UseAs. This registers the transaction as a user of these table versions until it
// ends. A schema change acquires a schema lock (Table.Lock), and waits for the users with which its level conflicts. The other
// users continue with their version. Package lease extends this rule to a cluster.
//
// # Identifiers
//
// A descriptor's ID is its OID in pg_catalog and never changes. IDs below FirstUserID are assigned by this package or, for
// built-in types and relations, by PostgreSQL. Indexes and constraints have their own OIDs from the same counter. In addition, an
// index has a number that identifies its data (Index.ID). It changes when the data are rewritten. The counter wraps
// around, and allocate.go says when an ID is used again.
//
// # Related packages
//
// Package schemachange executes DDL statements, system contains the virtual relations, and rowenc the row formats. This package
// computes the privileges of a role. Except for USAGE on schemas, its callers enforce them.
package catalog
