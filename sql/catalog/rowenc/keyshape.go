package rowenc

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// KeyShape finds the end of one column in the keys of an index.
type KeyShape struct {
	t    *types.T
	kind keyKind
	desc bool
}

// KeyShape returns the shape of the i-th column of an index.
func (c *Codec) KeyShape(x *catalog.Index, i int) KeyShape {
	k := &c.index(x).cols[i]
	return KeyShape{k.t, k.kind, k.desc}
}

// Len returns the length of the column at the start of b.
func (s KeyShape) Len(b []byte) (int, error) { return skipKey(b, s.t, s.kind, s.desc) }

// Code returns the shape as a byte for another node. It returns false if the length depends on a type of the catalog.
func (s KeyShape) Code() (byte, bool) {
	switch s.kind {
	case keyArray, keyRecord, keyRange, keyMultirange, keyTree:
		return 0, false
	}
	return byte(s.kind)<<1 | flipOf(s.desc)&1, true
}

// KeyShapeOf reverses Code.
func KeyShapeOf(code byte) (KeyShape, bool) {
	s := KeyShape{kind: keyKind(code >> 1), desc: code&1 != 0}
	_, ok := s.Code()
	return s, ok
}

var markers = [...]byte{markNullFirst, markValue, markNullLast, markNullLast + 1}

// KeyRange returns the range [from, to) of all encodings of a key column, with or without NULL. The caller must not modify it.
func KeyRange(withNull bool) (from, to []byte) {
	if withNull {
		return markers[0:1:1], markers[3:4:4]
	}
	return markers[1:2:2], markers[2:3:3]
}
