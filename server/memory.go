package server

// MemoryLimit returns the recommended heap limit for the process of a node: two thirds of the memory that it may use.
func MemoryLimit() int64 { return memoryShare(3, 256<<20) * 2 }

// RowCacheBytes returns the present size of the row cache, which is part of Go's heap.
func (n *Node) RowCacheBytes() int64 { return n.disk.engine.RowCacheMetrics().Bytes }
