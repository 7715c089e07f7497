package hnsw

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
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
	d := decoder{src: src}
	vector := make([]float32, g.Dimensions)
	for len(d.src) > 0 {
		if g.Len() == total || !g.decodeNode(&d, vector, total) {
			return errMalformed
		}
	}
	if g.Len() == total && !g.linksStayOnLevels() {
		return errMalformed
	}
	return nil
}

func (g *Graph) decodeNode(d *decoder, vector []float32, total int) bool {
	keyBytes := d.number(len(d.src))
	if d.failed || len(d.src) < keyBytes+4*len(vector) {
		return false
	}
	DecodeVector(vector, d.src[keyBytes:])
	node := uint32(g.Len())
	g.Add(d.src[:keyBytes], vector)
	d.src = d.src[keyBytes+4*len(vector):]
	duplicate, top := d.number(total-1), d.number(levelMax)
	g.addLists(top)
	g.duplicates[node] = uint32(duplicate)
	if g.levels[node] > g.levels[g.entry] {
		g.entry = node
	}
	for level := range top + 1 {
		list := g.list(node, level)
		list[0] = uint32(d.number(len(list) - 1))
		for i := range list[0] {
			list[1+i] = uint32(d.number(total - 1))
		}
	}
	return !d.failed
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

type decoder struct {
	src    []byte
	failed bool
}

// number reads a number of at most limit. If there is none, it sets failed and returns 0.
func (d *decoder) number(limit int) int {
	n, size := binary.Uvarint(d.src)
	if size <= 0 || n > uint64(limit) {
		d.failed = true
		return 0
	}
	d.src = d.src[size:]
	return int(n)
}
