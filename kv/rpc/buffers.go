package rpc

import (
	"bytes"
	"math/bits"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/longbytes"
)

// This file reuses the memory of scans. Each page passes through three large buffers: the server's rows, the frame that it sends,
// and the frame that the Dialer receives. Allocating and growing them would cost as much as the scan itself.

// Buffers from pooledBytesMin to pooledBytesMax are reused.
const pooledBytesMin, pooledBytesMax = 16 << 10, 8 << 20

// buffers has a pool of *[]byte for each bit length of their capacity. rowsPool has *kv.Rows.
var (
	buffers  [bits.UintSize]sync.Pool
	rowsPool = sync.Pool{New: func() any { return new(kv.Rows) }}
)

// newBuffer returns an empty buffer with room for n bytes.
func newBuffer(n int) []byte {
	if n < pooledBytesMin || n > pooledBytesMax {
		return make([]byte, 0, n)
	}
	class := bits.Len(uint(n))
	if b, ok := buffers[class].Get().(*[]byte); ok && cap(*b) >= n {
		return (*b)[:0]
	}
	return make([]byte, 0, min(n+n/8, 1<<class-1))
}

// freeBuffer returns b to its pool. The caller must not use b afterwards.
func freeBuffer(b []byte) {
	if cap(b) >= pooledBytesMin && cap(b) <= pooledBytesMax {
		kept := b
		buffers[bits.Len(uint(cap(b)))].Put(&kept)
	}
}

// withRoom returns dst, or a larger copy of it if the rows of the scan in b would not fit.
func withRoom(dst []byte, b *kv.Batch) []byte {
	const otherFields = 1 << 10
	if len(b.Ops) != 1 || b.Ops[0].Rows == nil {
		return dst
	}
	if n := len(dst) + len(b.Ops[0].Rows.Buf) + otherFields; n > cap(dst) {
		return longbytes.Append(newBuffer(n), dst)
	}
	return dst
}

// isScan reports whether b consists of one scan.
func isScan(b *kv.Batch) bool { return len(b.Ops) == 1 && b.Ops[0].Kind == kv.OpScan }

// release frees the frame of a successful reply, if b is a scan. Decoding has copied the rows. Only Resume still refers to the
// frame, so release copies it first.
func (r reply) release(b *kv.Batch) {
	if cap(r.frame) >= pooledBytesMin && isScan(b) {
		b.Ops[0].Resume = bytes.Clone(b.Ops[0].Resume)
		freeBuffer(r.frame)
	}
}
