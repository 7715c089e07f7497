package hnsw

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/unpack"
)

// A graph is stored as its nodes in order. Package vectorindex adds the version of the format. Numbers are
// uvarints, and elements are little-endian.
//
//	+------------+-----+--------------+-----------+-------+--------------------------------+
//	| key length | key | elements     | next      | level | for each level from 0:         |
//	|            |     | 4 bytes each | duplicate |       | number of links, their targets |
//	+------------+-----+--------------+-----------+-------+--------------------------------+

var errMalformed = errors.New("hnsw: malformed graph")

// AppendVector appends the stored form of a vector.
func AppendVector(dst []byte, vector []float32) []byte {
	for _, x := range vector {
		dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(x))
	}
	return dst
}

// DecodeVector fills a vector from the beginning of src, which must be long enough.
func DecodeVector(vector []float32, src []byte) {
	for i := range vector {
		vector[i] = math.Float32frombits(binary.LittleEndian.Uint32(src[4*i:]))
	}
}

// AppendNode appends the stored form of a node. The caller must have called Link.
func (g *Graph) AppendNode(dst []byte, node uint32) []byte {
	key := g.Key(node)
	dst = append(binary.AppendUvarint(dst, uint64(len(key))), key...)
	dst = AppendVector(dst, g.Vector(node))
	dst = binary.AppendUvarint(dst, uint64(g.duplicates[node]))
	dst = binary.AppendUvarint(dst, uint64(g.levels[node]))
	for level := range int(g.levels[node]) + 1 {
		links := g.links(node, level)
		dst = binary.AppendUvarint(dst, uint64(len(links)))
		for _, target := range links {
			dst = binary.AppendUvarint(dst, uint64(target))
		}
	}
	return dst
}

// Decode adds the results of AppendNode to g. total is the number of nodes of the stored graph. The caller may search g once
// all of them are decoded without an error.
func (g *Graph) Decode(src []byte, total int) error {
	g.bottom = slices.Grow(g.bottom, (total-g.Len())*(2*g.M+1))
	d := unpack.NewReader(src, errMalformed)
	vector := make([]float32, g.Dimensions)
	for d.Len() > 0 {
		if g.Len() == total || !g.decodeNode(&d, vector, total) {
			return errMalformed
		}
	}
	if g.Len() == total && !g.linksStayOnLevels() {
		return errMalformed
	}
	return nil
}

func (g *Graph) decodeNode(d *unpack.Reader, vector []float32, total int) bool {
	key, elements := d.Bytes(), d.Take(4*len(vector))
	if d.Err() != nil {
		return false
	}
	DecodeVector(vector, elements)
	node, lastNode := uint32(g.Len()), uint64(total-1)
	g.Add(key, vector)
	duplicate, top := d.Uvarint(lastNode), int(d.Uvarint(levelMax))
	g.addLists(top)
	g.duplicates[node] = uint32(duplicate)
	if g.levels[node] > g.levels[g.entry] {
		g.entry = node
	}
	for level := range top + 1 {
		list := g.list(node, level)
		list[0] = uint32(d.Uvarint(uint64(len(list) - 1)))
		for i := range list[0] {
			list[1+i] = uint32(d.Uvarint(lastNode))
		}
	}
	return d.Err() == nil
}

// linksStayOnLevels reports whether the target of each link has a list for the level of the link.
func (g *Graph) linksStayOnLevels() bool {
	for node, top := range g.levels {
		for level := top; level > 0; level-- {
			if slices.ContainsFunc(g.links(uint32(node), int(level)), func(target uint32) bool { return g.levels[target] < level }) {
				return false
			}
		}
	}
	return true
}
