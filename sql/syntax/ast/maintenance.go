package ast

// Explain is EXPLAIN. The old syntax (EXPLAIN ANALYZE VERBOSE) also gives options.
type Explain struct {
	Pos
	Options   []Option
	Statement Statement
}

// Vacuum is VACUUM or, with AnalyzeOnly set, ANALYZE.
type Vacuum struct {
	Pos
	AnalyzeOnly bool
	Options     []Option
	Tables      []VacuumTable
}

// VacuumTable is a table in VACUUM or ANALYZE, with an optional list of columns.
type VacuumTable struct {
	Pos
	Name    ObjectName
	Columns []Name
	// Only excludes partitions and inheriting tables.
	Only bool
}

// Checkpoint is CHECKPOINT.
type Checkpoint struct{ Pos }

// Reindex is REINDEX INDEX | TABLE | SCHEMA | DATABASE | SYSTEM.
type Reindex struct {
	Pos
	Kind         string // in upper case
	Name         ObjectName
	Concurrently bool
	Options      []Option
}

// Cluster is CLUSTER. Table is zero for all tables.
type Cluster struct {
	Pos
	Table   ObjectName
	Index   string
	Options []Option
}
