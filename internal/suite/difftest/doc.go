// Package difftest sends the same statements to PostgreSQL and to Spanlite and compares the answers. So a test needs only SQL,
// without expected results.
//
// # What is compared
//
// These parts of each answer are compared:
//
//   - whether the statement succeeds, and its command tag
//   - the names, types, modifiers and sizes of the columns
//   - the rows as text and, for queries, in the binary format
//   - notices
//   - the SQLSTATE, message, detail, hint and position of an error
//
// The order of rows matters only if the statement has ORDER BY. OIDs of users' types are not compared. The last digits of floats
// may differ, because PostgreSQL uses the mathematical functions of the C library, and Spanlite those of Go.
//
// # Inputs
//
//	testdata/diff/*.sql   statements by feature (file.go has the format)
//	testdata/matrix       statements that many roles run, to compare privileges (matrix_test.go)
//	testdata/tpch         the queries of TPC-H; SQL creates the data on both servers
//	random.go             random queries for a fixed schema, from a seed; random_forms.go has the less common forms
//
// TestPlans generates schemas and statements, and runs each statement with many plans (plans_test.go).
//
// TestWrites generates triggers, constraints and partitions, and makes each change in many forms (writes_test.go).
//
// TestSchemaChanges generates sequences of schema changes on populated tables, and also compares the dumps (schemachanges_test.go).
//
// TestSchedules generates routines and triggers, and runs the statements of several sessions step by step (schedules_test.go).
//
// # Recordings
//
// Each file testdata/diff/*.out has PostgreSQL's answers to the statements of the file beside it. TestFiles checks them while it
// compares the servers. TestRecorded compares only Spanlite with them, and needs no PostgreSQL. TestRecordings compares only
// PostgreSQL, and writes them with -rewrite.
//
// # Indirect queries
//
// Bugs often involve several features. So TestFiles runs each query again in another way (ways_test.go): prepared, through a
// cursor, in a view, a function or a subquery, with parameters instead of literals, and so on. The text of the query determines
// the way. TestVariedFiles runs each query in all ways. The directive @direct exempts a query.
//
// Each file also runs with spanlite.fast_paths = off, so the general path and its shortcuts must give the same answers. It runs once more
// with a small spanlite.write_buffer_keys, so the answers must not depend on the size of a transaction either. A last run has
// spanlite.force_retries, so a repeated statement must find no trace of its first attempt.
//
// TestTemporaryFiles runs the files with temporary tables, and TestFilesAfterStranger with the plans that another session has cached
// (states_test.go). TestPlans and TestWrites vary the same states.
//
// The flag -database has options for CREATE DATABASE, such as "template template0 locale_provider icu icu_locale 'en'".
//
// TestProtocol sends random sequences of protocol messages instead of statements (protocol_test.go).
//
// TestCluster runs some of the files on three nodes while ranges are split and leases move (cluster_test.go).
//
// # PostgreSQL's regression suite
//
// TestRegress runs the regression suites of PostgreSQL 18, PL/pgSQL and the extensions (regress_test.go).
// testdata/pgregress/source.sh finds them in PGSOURCE, or in the package sources of the distribution. The comparison is less strict: rows,
// command tags and SQLSTATEs. To run one file, set SPANLITE_PGREGRESS to the folder that the script prints, and use
// -run TestRegress/int4.
//
// # PostgreSQL's isolation suite
//
// TestIsolation runs the specs of the isolation suite on one node and on three (isolation_test.go). Package
// internal/suite/isolation judges the output. To run one spec, set SPANLITE_ISOLATION to the folder isolation beside that of
// the regression suite, and use -run TestIsolation/one-node/fk-deadlock.
//
// # Intended differences
//
// If the answers to a statement are meant to differ, the file says so and gives the reason. The test fails if they no longer
// differ.
//
// # Upgrades
//
// TestEarlierRelease begins each file on the program of an earlier release, and continues with the present one (upgrade_test.go).
//
// # PostgreSQL
//
// The tests start PostgreSQL 18 in a temporary folder (oracle.go). They are skipped if it is not installed. internal/suite/logictest is
// similar, but has recorded answers and several connections, and needs no PostgreSQL.
package difftest
