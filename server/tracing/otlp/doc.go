// Package otlp adds the work of a cluster to the distributed traces of its clients, and exports it with OpenTelemetry.
//
// A client names one of its spans in a comment or a setting (sql/observe/tracing.go). Its statement then gets these spans:
//
//	UPDATE                      gateway       Tracer.Statement
//	├─ plan
//	├─ send Get                               Tracer.Transport
//	│  └─ range Get             leaseholder   Tracer.Store
//	│     └─ lock wait
//	└─ commit                   gateway
//	   └─ send Put, EndTxn
//	      └─ range Put, EndTxn  leaseholder
//	         └─ replicate
//
// The context of the statement carries the current span to the requests. A batch carries it to another node (kv.Header.TraceParent).
// Each node exports its own spans. If the gateway is the leaseholder, there is no span "send".
//
// # Costs and limits
//
// The Tracer wraps the store and the transport. A node without a Tracer has no wrappers, and pays nothing.
//
// Any user may ask for traces. So a statement and a role have a budget of spans, and the queue of the exporter has a limit. Spans
// beyond these are dropped. A role that uses up its budget does not affect the others. The collector never delays a
// statement.
//
// # Secrets
//
// Spans leave the database. They have no constants, parameters, keys, comments or texts of errors.
package otlp
