// Package hnsw finds the nearest neighbours of a vector in a graph in memory. It follows Malkov and Yashunin, "Efficient and Robust
// Approximate Nearest Neighbor Search Using Hierarchical Navigable Small World Graphs", TPAMI 2020.
//
// Each vector is a node with links to some near nodes. All nodes are on level 0, and each higher level has 1/M of the nodes of the
// level below. A search walks towards the query on each level, from the top. On level 0, it keeps the ef nearest nodes that it has
// seen, and ends when none of their links leads to a nearer one. So it can miss a near node, and a greater ef makes this rarer.
//
// A graph is made in two steps: Add appends nodes, and Link connects them. Afterwards it is immutable, and any number of goroutines
// may search it. Nodes are never removed. Package vectorindex stores graphs, and replaces them when rows change.
//
// Equal vectors would fill each other's lists of links and trap a search. So only one of them is linked. The others are its
// duplicates, which a search returns together with it.
package hnsw

import "slices"

// Shape has the properties that all nodes of a graph share.
type Shape struct {
	Metric     Metric
	Dimensions int
	// M is the maximum number of links of a node on each level. Level 0 permits twice as many.
	M int
}

// NodeBytes returns the approximate memory of a node with a key of the given length.
func (s Shape) NodeBytes(keyBytes int) int64 {
	const words = 8 // the arrays with one element for each node, and the average share of the higher levels
	return int64(4*(s.Dimensions+2*s.M+words) + keyBytes)
}

// blockNodes is the number of vectors in one allocation. A graph grows without copying its vectors.
const blockNodes = 256

// Graph is a set of vectors, each with a key. Nodes are numbered from 0 in the order of Add. The keys together must be shorter
// than 4 GB.
type Graph struct {
	Shape
	blocks [][]float32
	// keys has all keys, and keyEnds the end of each.
	keys    []byte
	keyEnds []uint32

	// The remaining slices cover only the nodes that Link has connected. Each list of links has a fixed size. Its first element is the
	// number of links. bottom has the lists of level 0. The lists of a node for the higher levels begin at upper[upperAt[node]].
	levels  []uint8
	bottom  []uint32
	upper   []uint32
	upperAt []uint32
	// duplicates[node] is the next node with the same vector, or 0. Node 0 is never a duplicate.
	duplicates []uint32
	// entry is a node of the highest level. Searches begin there.
	entry uint32
}

// New returns an empty graph.
func New(s Shape) *Graph { return &Graph{Shape: s} }

// Clone returns a graph to which the caller can add nodes. It shares most vectors with g.
func (g *Graph) Clone() *Graph {
	c := *g
	c.blocks = slices.Clone(g.blocks)
	if last := len(c.blocks) - 1; last >= 0 {
		c.blocks[last] = slices.Clone(c.blocks[last])
	}
	c.keys, c.keyEnds = slices.Clone(g.keys), slices.Clone(g.keyEnds)
	c.levels, c.duplicates, c.upperAt = slices.Clone(g.levels), slices.Clone(g.duplicates), slices.Clone(g.upperAt)
	c.bottom, c.upper = slices.Clone(g.bottom), slices.Clone(g.upper)
	return &c
}

// Len returns the number of nodes.
func (g *Graph) Len() int { return len(g.keyEnds) }

// Bytes returns the sum of NodeBytes for all nodes.
func (g *Graph) Bytes() int64 { return int64(g.Len())*g.NodeBytes(0) + int64(len(g.keys)) }

// Add appends a node and copies its arguments. The vector must have the graph's dimensions, and must have passed Metric.Prepare.
func (g *Graph) Add(key []byte, vector []float32) {
	switch n := g.Len(); {
	case n == 0:
		g.blocks = append(g.blocks, nil) // many graphs are smaller than a block
	case n%blockNodes == 0:
		g.blocks = append(g.blocks, make([]float32, 0, blockNodes*g.Dimensions))
	}
	last := &g.blocks[len(g.blocks)-1]
	*last = append(*last, vector...)
	g.keys = append(g.keys, key...)
	g.keyEnds = append(g.keyEnds, uint32(len(g.keys)))
}

// Key returns the key of a node. The caller must not change it.
func (g *Graph) Key(node uint32) []byte {
	start, end := uint32(0), g.keyEnds[node]
	if node > 0 {
		start = g.keyEnds[node-1]
	}
	return g.keys[start:end:end]
}

// Vector returns the vector of a node. The caller must not change it.
func (g *Graph) Vector(node uint32) []float32 {
	at := int(node%blockNodes) * g.Dimensions
	return g.blocks[node/blockNodes][at : at+g.Dimensions]
}

// addLists sets the level of the next node, and allocates its empty lists.
func (g *Graph) addLists(level int) {
	g.levels, g.duplicates = append(g.levels, uint8(level)), append(g.duplicates, 0)
	g.upperAt = append(g.upperAt, uint32(len(g.upper)))
	g.bottom = append(g.bottom, make([]uint32, 2*g.M+1)...)
	g.upper = append(g.upper, make([]uint32, level*(g.M+1))...)
}

// list returns a node's list of links for a level: the number of links, followed by all slots.
func (g *Graph) list(node uint32, level int) []uint32 {
	if level == 0 {
		size := 2*g.M + 1
		return g.bottom[int(node)*size:][:size]
	}
	size := g.M + 1
	return g.upper[int(g.upperAt[node])+(level-1)*size:][:size]
}

// links returns the neighbours of a node on a level.
func (g *Graph) links(node uint32, level int) []uint32 {
	list := g.list(node, level)
	return list[1 : 1+list[0]]
}
