// Package replication is the publishing side of PostgreSQL's logical replication: the commands of replication connections, the
// output plug-ins, and the stream to a consumer.
//
//	logical.Stream -> decoder -> plug-in -> sender -> Conn -> consumer
//	                                          ^                  |
//	                  slot.Lease <------------+---- feedback ----+
//
// # Positions
//
// There is no write-ahead log. A position (slot.LSN) is a timestamp, and is the same on all nodes. For a transaction with the
// commit timestamp T, the stream has these positions:
//
//	Begin      T          also the "commit LSN" in the messages of pgoutput
//	change i   T-2³²+i    see changeRoom
//	Commit     T+1        the "end LSN"
//
// A consumer that continues at P gets the transactions with T >= P, as in PostgreSQL.
//
// # No gap, no duplicate
//
// The server reports a position P only when it has sent all transactions below P, and no other can commit below P:
//
//   - Commit and keep-alive messages name positions in windows that package logical has read, and such windows are final. A
//     keep-alive in the middle of a transaction has an earlier position than this transaction.
//   - A new slot, and one that pg_replication_slot_advance moves, first makes its position final (Session.closeHistory). Otherwise a
//     transaction that began earlier could commit below the position after the call has returned.
//   - The slot never moves beyond the position that was sent, whatever the consumer reports.
//
// A new slot waits for the transactions that have left changes out of the journal (Journals.follow). A slot from before the upgrade
// does the same, and then notes the time in slot.Slot.Journal. It reads the versions of rows up to this time, and the journal
// afterwards.
//
// The snapshot of a slot at P is the timestamp P-1. So each transaction is either in the snapshot or in the stream.
//
// A slot stores its position once a second. After a crash, the consumer may again receive transactions that it has confirmed since
// then, as in PostgreSQL. A consumer that names its own position gets no duplicates.
//
// See chapters 55.4, 55.5 and 55.9 of the PostgreSQL 15 manual.
package replication
