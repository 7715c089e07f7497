// Package pgwire implements version 3 of the PostgreSQL protocol. It translates between messages and calls of a Session, and does
// not interpret SQL.
//
// # Model
//
// A Server accepts connections. Each connection has one goroutine, which reads messages, calls the session, and collects the
// answers in an output buffer. The buffer is written when it exceeds 32 KB. It is also written after Sync, Flush or Query, if the
// client has sent nothing more. The answers to a pipeline therefore need only one system call.
//
// The first output in the middle of a statement can cost a round trip to other nodes (Session.OutputIsCostly). In that case, the
// buffer grows to 192 KB before it is written, because the statement may end by then.
//
//	socket -> reader (one buffer) -> conn.dispatch -> Session
//	socket <- writer (one buffer) <- conn (sql.Client) <-+
//
// During a replication stream, one goroutine of the session receives while others send (copyboth.go).
//
// The messages that determine throughput (Bind, Execute, DataRow, CommandComplete) are encoded and decoded by hand without
// allocations. The others use pgproto3.
//
// # Invariants
//
//   - After an error in the extended protocol, all messages up to Sync are ignored, except those of a running COPY.
//   - ReadyForQuery is sent exactly once for each Query and each Sync. It contains the correct transaction status.
//   - Memory for a message is allocated only as its bytes arrive. If a message exceeds the limit, the connection ends with an
//     error that contains the limit.
//   - A connection must log in within AuthTimeout, and gets little memory before that. The listener limits the number of such
//     connections. It detects a successful log-in because the connection clears the socket's deadline.
//   - Server.Close ends every connection with 57P01 and returns after the last goroutine has ended.
//
// See the chapter "Frontend/Backend Protocol" of the PostgreSQL 18 manual.
package pgwire
