// Package workload tests and measures a database with the clients of well-known benchmarks. It also checks the conditions that
// their data must meet afterwards.
//
// It uses only PostgreSQL's protocol and dialect. So the same command measures Spanlite and PostgreSQL.
//
// A Workload creates its tables (Init), gives each client an endless sequence of transactions (Client), and checks the data when
// no transaction is running (Check). Run drives the clients. It repeats transactions when the server asks for it, records
// latencies by kind of transaction, and never repeats a transaction that may have been applied.
//
//	bank.go   transfers between accounts; the total must stay the same
//	kv.go     reads and upserts of random keys
//	notify.go counters that notify, and listeners that must receive all numbers
//	ycsb.go   the Yahoo! Cloud Serving Benchmark, mixes A to F
//	tpcb.go   TPC-B as pgbench runs it
//	tpcc*.go  TPC-C: five transactions of a wholesaler, and its consistency conditions
package workload
