package kv

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/longbytes"
)

// ErrCorrupt means that the bytes were not written by an encoder of a known version. All errors of the decoders in this package
// wrap it.
var ErrCorrupt = errors.New("kv: corrupt encoding")

// WireReader reads an encoding field by field. After the first error, each further read returns zero, so decoders check for an
// error only at the end. Integers are little-endian. Byte slices refer to the input.
type WireReader struct {
	b   []byte
	err error
}

// NewWireReader returns a reader of b.
func NewWireReader(b []byte) WireReader { return WireReader{b: b} }

// Len returns the number of bytes that are left. It is zero after an error.
func (r *WireReader) Len() int { return len(r.b) }

func (r *WireReader) fail(what string) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s", ErrCorrupt, what)
	}
	r.b = nil
}

// U8 reads a byte.
func (r *WireReader) U8() uint8 {
	if len(r.b) < 1 {
		r.fail("truncated")
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v
}

// U32 reads an integer of four bytes.
func (r *WireReader) U32() uint32 {
	if len(r.b) < 4 {
		r.fail("truncated")
		return 0
	}
	v := binary.LittleEndian.Uint32(r.b)
	r.b = r.b[4:]
	return v
}

// U64 reads an integer of eight bytes.
func (r *WireReader) U64() uint64 {
	if len(r.b) < 8 {
		r.fail("truncated")
		return 0
	}
	v := binary.LittleEndian.Uint64(r.b)
	r.b = r.b[8:]
	return v
}

// I64 reads a signed integer of eight bytes.
func (r *WireReader) I64() int64 { return int64(r.U64()) }

// TS reads a timestamp.
func (r *WireReader) TS() hlc.Timestamp { return hlc.Timestamp(r.U64()) }

// Bytes reads a byte string with its length. The result is never nil.
func (r *WireReader) Bytes() []byte {
	n := r.U32()
	if uint64(n) > uint64(len(r.b)) {
		r.fail("length beyond the end")
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

// Take reads n bytes.
func (r *WireReader) Take(n int) []byte {
	if n > len(r.b) {
		r.fail("truncated")
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

// optBytes reads a byte string that appendOptBytes has written. It distinguishes nil from empty.
func (r *WireReader) optBytes() []byte {
	switch r.U8() {
	case 0:
		return nil
	case 1:
		return r.Bytes()
	}
	r.fail("bad presence byte")
	return nil
}

// Count reads the length of a list. elementMin is the minimum size of an element in bytes. It limits how much memory a corrupt
// length can allocate.
func (r *WireReader) Count(elementMin int) int {
	n := r.U32()
	if uint64(n)*uint64(elementMin) > uint64(len(r.b)) {
		r.fail("list longer than the input")
		return 0
	}
	return int(n)
}

// Enum reads one byte and checks that it does not exceed last.
func (r *WireReader) Enum(last uint8, what string) uint8 {
	v := r.U8()
	if v > last {
		r.fail("unknown " + what)
		return 0
	}
	return v
}

func (r *WireReader) bool() bool { return r.Enum(1, "boolean") == 1 }

// Version reads the version byte at the start of an encoding.
func (r *WireReader) Version(want uint8, what string) {
	if v := r.U8(); r.err == nil && v != want {
		r.fail(fmt.Sprintf("%s of unknown version %d", what, v))
	}
}

// Done returns the first error. It also returns an error if bytes are left.
func (r *WireReader) Done() error {
	if r.err == nil && len(r.b) > 0 {
		r.fail(fmt.Sprintf("%d trailing bytes", len(r.b)))
	}
	return r.err
}

func appendU32(dst []byte, v uint32) []byte { return binary.LittleEndian.AppendUint32(dst, v) }
func appendU64(dst []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(dst, v) }

func appendBytes(dst, v []byte) []byte {
	return longbytes.Append(appendU32(dst, uint32(len(v))), v)
}

func appendString(dst []byte, v string) []byte {
	return append(appendU32(dst, uint32(len(v))), v...)
}

func appendOptBytes(dst, v []byte) []byte {
	if v == nil {
		return append(dst, 0)
	}
	return appendBytes(append(dst, 1), v)
}

func appendBool(dst []byte, v bool) []byte {
	if v {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendSpans(dst []byte, spans []keys.Span) []byte {
	dst = appendU32(dst, uint32(len(spans)))
	for _, s := range spans {
		dst = appendOptBytes(appendBytes(dst, s.Start), s.End)
	}
	return dst
}

func (r *WireReader) spans() []keys.Span {
	n := r.Count(5)
	if n == 0 {
		return nil
	}
	s := make([]keys.Span, n)
	for i := range s {
		s[i] = keys.Span{Start: r.Bytes(), End: r.optBytes()}
	}
	return s
}
