// Package rpc sends batches and administrative requests between nodes over gRPC.
//
// A node sends many small batches, and a unary gRPC call for each would cost five times as much CPU as a message on an open stream.
// So all batches for a node share a stream, and only rare requests use unary calls.
//
// # Batches
//
// For each pair of nodes and each Class, there is one connection with one bidirectional stream. It is opened when it is first needed,
// and then stays open. Each request is a record with an id, and records travel in frames. While one frame is being written, further
// records wait in a queue. For example, if ten goroutines send at once, the first request goes alone, and the other nine can share
// the next frame.
//
// There is no writing goroutine and no delay timer. A goroutine that finds the stream free writes its own request, and then the
// requests that were queued meanwhile.
//
//	caller ──> register id, append record ──> frame ──────────> server: decode,
//	   ^                                                        one worker per request,
//	   └── reader goroutine <── frame <── append reply record <── Store.Send
//
// Each frame (frame.go) carries the sender's clock, and the receiver moves its own clock forward to that value. A deadline travels as
// the remaining time, and a cancellation as a record of its own. Package kv defines the encoding of batches and replies.
//
// For a long scan, the Dialer requests the next pages before the caller asks for them (pages.go).
//
// Higher layers can send their own requests on the same stream. Such a request is called an exchange, and this package does not
// interpret its bytes (exchange.go).
//
// # A broken connection
//
// If a connection fails, its waiting requests end with a *dist.SendError. The field Sent is set if the request had been written, and
// so may have been executed. Package dist knows which requests may be repeated.
//
// TCP alone detects a dead node far too late. So if requests are waiting on a stream and nothing arrives, the stream is probed with a
// ping record, and is closed after Config.SilentAfter. The heartbeats between stores may show earlier that the node is silent
// (Config.Silent). Then the connection is closed at once, and no new one is opened until heartbeats from the node arrive again.
// Meanwhile, the Dialer asks other nodes to forward the requests for the silent node (relay.go).
//
// An abnormally slow node may answer pings, but not requests. So the Dialer also closes the connection if requests still wait for such
// a node after its leases should have moved (Config.SickFor).
//
// # Calls
//
// All other requests use one unary method, Call, with a name and bytes (calls.go). They find range 1, execute administrative
// requests, join the cluster, and read clocks. The server registers more with Service.Handle.
//
// A node whose disk hangs, or that is abnormally slow, counts as silent so that its ranges get new leaseholders. But such an unfit node
// may still serve its own clients, whose sessions must obey table locks and appear in pg_stat_activity. Dialer.CallUnfit reaches an unfit
// node over a separate connection, which stays open as long as the node's heartbeats arrive (Config.Unfit).
//
// # No generated code
//
// The service has two methods whose messages are byte strings, so there is no .proto file. The service description is written by
// hand. A codec named "spanlite" (the gRPC content subtype) passes the bytes through. It must be in gRPC's process-wide registry,
// because this is the only way for a server to choose a codec for each method. Do not set grpc.ForceServerCodec on a server with
// this service.
//
// # Admission
//
// Each stream and each call names the cluster, the calling node, and the node that it wants to reach. A server with another identity
// refuses it. A stream, or a call to a particular node, must also present a ticket: a text that the two processes share once each has
// accepted the other's identity (Config.Ticket). TLS authenticates the nodes (Config.Credentials).
package rpc
