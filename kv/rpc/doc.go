// Package rpc sends batches and administrative requests between nodes over gRPC.
//
// # Batches
//
// For each pair of nodes and Class, there is one connection with one bidirectional stream. It is opened when it is first needed,
// and then kept. Requests of all goroutines share it. Each request is a record with an id in a frame. While a frame is being
// written, further records wait in a queue, and travel together in the next frame.
//
// There is no writing goroutine and no delay timer. A goroutine that finds the stream free writes its own request and those that
// are queued meanwhile. A unary call costs five times as much CPU, so only rare requests use it.
//
//	caller ──> register id, append record ──> frame ──────────> server: decode,
//	   ^                                                        one worker per request,
//	   └── reader goroutine <── frame <── append reply record <── Store.Send
//
// The frame (frame.go) has the sender's clock, and the receiver moves its own clock forward to it. Deadlines travel as remaining
// time, and cancellation as a record. Package kv defines the encoding of batches and replies.
//
// The Dialer streams the pages of a long scan: it requests the next ones before the caller asks for them (pages.go).
//
// An exchange is a request of a higher layer on the same stream, with bytes that this package does not interpret (exchange.go).
//
// # A broken connection
//
// If a connection fails, its waiting requests end as *dist.SendError. Sent is set if the request had been written. Package dist
// knows which requests may be repeated.
//
// TCP alone detects a dead node far too late. So a stream is probed with a ping record if requests wait on it and nothing
// arrives, and it is closed after Config.SilentAfter. Other parts of the system may know earlier that the node is silent
// (Config.Silent). Then the connection is closed at once, and none is opened until heartbeats from the node arrive again.
// Requests for the node go through a third node that can still reach it, if there is one (relay.go).
//
// # Calls
//
// All other requests use one unary method, Call, with a name and bytes (calls.go). They find range 1, execute administrative
// requests, join the cluster, and read clocks. The server registers more with Service.Handle.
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
// Each stream and call names the cluster, the calling node, and the node that it wants to reach. A server with another identity
// refuses it. A stream, and a call to a node, also need the ticket of the two processes (Config.Ticket).
// TLS authenticates the nodes: Config.Credentials.
package rpc
