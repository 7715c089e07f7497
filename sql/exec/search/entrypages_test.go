package search

import (
	"bytes"
	"testing"

	"github.com/spanlite/spanlite/kv"
)

// FuzzEntryPacker checks that an entry survives a packer that was sent to another node, and that no bytes make the decoders panic.
func FuzzEntryPacker(f *testing.F) {
	f.Add([]byte("row"), []byte{1, 0, 7})
	f.Add([]byte{0x80, 0xff}, []byte{200})
	f.Fuzz(func(t *testing.T, row, value []byte) {
		_, _ = DecodePacker(row)
		var malformed entryList
		malformed.page.Append(nil, value, 0)
		for malformed.step(); malformed.row != nil; {
			malformed.step()
		}

		const prefix = "word"
		packer, err := DecodePacker((&entryPacker{prefix: len(prefix)}).Encode(nil)[1:])
		if err != nil {
			t.Fatal(err)
		}
		var page kv.Rows
		if _, err := packer.Next(append([]byte(prefix), row...), value, &page); err != nil || packer.Finish(&page) != nil {
			return
		}
		l := entryList{page: page}
		if l.step(); !bytes.Equal(l.row, row) || !bytes.Equal(l.value, value) {
			t.Errorf("%q and %q have become %q and %q", row, value, l.row, l.value)
		}
	})
}
