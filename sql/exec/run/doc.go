// Package run has what all operators of package exec share.
//
//	Operator   the contract: Open, Next and Close, and the two messages from a reader, Demand and Hint
//	State      one execution: its context, its view of the transaction, and its workers
//	RowStore   copies of rows that count as memory and may go to disk; HashTable finds them by key
//	Decoder    turns stored rows into batches
//
// An execution has two views of its transaction. Queries read through State.AtSnapshot, which may hide the writes of the statement. The
// checks of keys and constraints read through State.WithWrites. Only one goroutine may use a transaction, so workers read through forks
// (workers.go).
package run
