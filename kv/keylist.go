package kv

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
)

// KeysInSpan returns the keys of o.KeyList that are in the operation's span. It returns nil only if o.KeyList is nil.
func (o *Op) KeysInSpan() []keys.Key {
	from, _ := slices.BinarySearchFunc(o.KeyList, o.Key, bytes.Compare)
	n, _ := slices.BinarySearchFunc(o.KeyList[from:], o.EndKey, bytes.Compare)
	return o.KeyList[from : from+n]
}

// appendKeyList encodes Op.KeyList: the number of keys, u32, and each key as bytes.
func appendKeyList(dst []byte, ks []keys.Key) []byte {
	dst = appendU32(dst, uint32(len(ks)))
	for _, key := range ks {
		dst = appendBytes(dst, key)
	}
	return dst
}

// keyList reads what appendKeyList has written. The result is not nil.
func (r *WireReader) keyList() []keys.Key {
	ks := make([]keys.Key, r.Count(4))
	for i := range ks {
		ks[i] = r.Bytes()
		if i > 0 && bytes.Compare(ks[i-1], ks[i]) >= 0 {
			r.fail("listed keys do not ascend")
		}
	}
	return ks
}
