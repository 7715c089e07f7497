package kv

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
)

// Listed returns the keys of o.Only that are in the operation's span. It returns nil only if o.Only is nil.
func (o *Op) Listed() []keys.Key {
	from, _ := slices.BinarySearchFunc(o.Only, o.Key, bytes.Compare)
	n, _ := slices.BinarySearchFunc(o.Only[from:], o.EndKey, bytes.Compare)
	return o.Only[from : from+n]
}

// appendListed encodes Op.Only: the number of keys, u32, and each key as bytes.
func appendListed(dst []byte, ks []keys.Key) []byte {
	dst = appendU32(dst, uint32(len(ks)))
	for _, key := range ks {
		dst = appendBytes(dst, key)
	}
	return dst
}

// listed reads what appendListed has written. The result is not nil.
func (r *wireReader) listed() []keys.Key {
	ks := make([]keys.Key, r.count(4))
	for i := range ks {
		if ks[i] = r.bytes(); i > 0 && bytes.Compare(ks[i-1], ks[i]) >= 0 {
			r.fail("listed keys do not ascend")
		}
	}
	return ks
}
