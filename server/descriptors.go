package server

// descriptors divides the file descriptors that the process may use. If a node cannot open a file of its store, it must stop, so
// connections must not use up all descriptors. An eighth is reserved for everything that is not in this struct: the log, Raft
// snapshots, the clock file, and connections to other nodes.
type descriptors struct {
	// tables is for sorted tables that the state engine keeps open.
	tables int
	// spill is for temporary files of queries.
	spill int
	// nodes is for connections from other nodes, and web for those to the HTTP listener.
	nodes, web int
	// sql is for connections of SQL sessions. pending is for further SQL clients that are logging in.
	sql, pending int
}

// manyDescriptors is used if the limit is unknown or there is none.
const manyDescriptors = 1 << 20

// shareDescriptors divides the file descriptors of a process.
func shareDescriptors(limit int) descriptors {
	d := descriptors{
		tables: max(min(1000, limit/4), limit/16), spill: min(4096, limit/8), nodes: max(min(1024, limit/8), limit/16),
		web: min(1024, limit/16), pending: min(1000, limit/16),
	}
	d.sql = limit - limit/8 - d.tables - d.spill - d.nodes - d.web - d.pending
	return d
}
